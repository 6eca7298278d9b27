import { spawn } from 'node:child_process'
import { createInterface } from 'node:readline'
import { pathToFileURL } from 'node:url'
import { Citizen } from '@paxon/citizen'
import { eventually, soon } from '../../../../testing/eventually.js'
import { Release } from './released.js'
import { Terminal } from './terminal.js'

/** The library of the second release meets locks that are shared and freed. */

const OLD_PROGRAM = `
const { Citizen } = await import(process.argv[1])
const citizen = await Citizen.connect({ at: process.argv[2] })
console.log((await citizen.lockStatus('l')).holders.length)
console.log(await citizen.acquire('l', { waitMs: 0, permits: 5 }))
const { token, signal } = await citizen.acquire('l')
signal.onabort = () => console.log(signal.reason.code)
console.log(token)
`

const terminal = new Terminal()
const release = new Release('1718b970')
afterAll(async () => {
  await terminal.clear()
  release.remove()
})

test('an older client sees readers, waits for them like a writer, and hears that its lock was freed', async () => {
  const { url: at } = await terminal.raiseOnePriest()
  const citizen = await Citizen.connect({ at })
  const readers = await Promise.all([1, 2].map(() => citizen.acquire('l', { mode: 'shared', ttlMs: 600_000 })))
  const args = ['--input-type=module', '-e', OLD_PROGRAM, pathToFileURL(release.citizen).href, at]
  const old = spawn(process.execPath, args, { stdio: ['ignore', 'pipe', 'inherit'] })
  const lines = createInterface({ input: old.stdout })[Symbol.asyncIterator]()
  const said = async () => (await soon('a line of the older client', lines.next())).value
  try {
    expect([await said(), await said()]).toEqual(['2', 'null'])
    await eventually('it waits', async () => (await citizen.lockStatus('l')).waitingCount === 1 || null)
    await Promise.all(readers.map((reader) => reader.release()))
    expect(await citizen.freeLock('l', { token: Number(await said()) })).toMatchObject({ freed: 1 })
    expect(await said()).toBe('LEASE_ENDED')
  } finally {
    old.kill('SIGKILL')
    citizen.close()
  }
})
