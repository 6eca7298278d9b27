import { setImmediate as nextIteration } from 'node:timers/promises'
import { HandshakeQueue } from '../../src/tls/handshake-queue.ts'

const ROOMY = { freeSockets: () => 1_000, onBegun() {} }

test('hosts take turns, and a handshake that was taken out uses none', async () => {
  const queue = new HandshakeQueue(ROOMY)
  const begun: string[] = []
  const add = (address: string, name: string) => queue.add(address, () => begun.push(name))
  const flood = [1, 2, 3, 4].map((n) => add('127.0.0.1', `flood ${n}`))
  add('127.0.0.2', 'gone')()
  const endQuiet = add('127.0.0.3', 'quiet')
  flood[1]?.()
  expect(queue.size).toBe(4)
  await nextIteration()
  expect(begun.splice(0)).toEqual(['flood 1', 'quiet'])
  add('127.0.0.3', 'quiet again')
  endQuiet()
  await nextIteration()
  expect(begun.splice(0)).toEqual(['flood 3', 'quiet again'])
  await nextIteration()
  expect(begun).toEqual(['flood 4'])
})

test('while connections keep arriving, a crowd goes on, and hosts with one handshake each wait for nothing', async () => {
  const queue = new HandshakeQueue(ROOMY)
  const begun = { crowd: 0, others: 0 }
  for (let iteration = 1; iteration <= 40; iteration++) {
    queue.accepted()
    queue.add('127.0.0.1', () => begun.crowd++)
    queue.add(`127.0.1.${iteration}`, () => begun.others++)
    await nextIteration()
    expect(begun.others).toBeGreaterThanOrEqual(iteration - 1)
  }
  expect(begun.crowd).toBeGreaterThanOrEqual(3)
  while (queue.size > 0) await nextIteration()
  expect(begun).toEqual({ crowd: 40, others: 40 })
})

test.each([
  ['most', 6],
  ['all', 100],
])('a process with long turns keeps up with a host that connects in %s of them', async (_, quietEvery) => {
  const queue = new HandshakeQueue(ROOMY)
  for (let iteration = 1; iteration <= 60; iteration++) {
    if (iteration % quietEvery > 0) {
      queue.accepted()
      queue.add('127.0.0.1', () => {})
    }
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 5)
    await nextIteration()
    // No more wait than arrive within one round.
    expect(queue.size).toBeLessThanOrEqual(12)
  }
  while (queue.size > 0) await nextIteration()
})
