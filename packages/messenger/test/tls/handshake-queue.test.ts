import { setImmediate as nextTurn } from 'node:timers/promises'
import { HandshakeQueue } from '../../src/tls/handshake-queue.js'

test('hosts take turns, and a handshake that was taken out uses none', async () => {
  const queue = new HandshakeQueue()
  const begun: string[] = []
  const add = (address: string, name: string) => queue.add(address, () => begun.push(name))
  const flood = [1, 2, 3, 4].map((n) => add('127.0.0.1', `flood ${n}`))
  add('127.0.0.2', 'gone')()
  const endQuiet = add('127.0.0.3', 'quiet')
  flood[1]?.()
  await nextTurn()
  expect(begun.splice(0)).toEqual(['flood 1', 'quiet'])
  add('127.0.0.3', 'quiet again')
  endQuiet()
  await nextTurn()
  expect(begun.splice(0)).toEqual(['flood 3', 'quiet again'])
  await nextTurn()
  expect(begun).toEqual(['flood 4'])
})
