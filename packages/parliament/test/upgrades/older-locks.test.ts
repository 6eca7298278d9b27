import { pathToFileURL } from 'node:url'
import { Citizen } from '@paxon/citizen'
import { eventually } from '../../../../testing/eventually.js'
import { clientFileOf } from '../../../../testing/processes/releases.js'
import { Terminal } from '../processes/terminal.js'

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

const terminal = Terminal.forEachTest()

test('an older client sees readers, waits for them like a writer, and hears that its lock was freed', async () => {
  const { url: at } = await terminal.raiseOnePriest()
  const citizen = await Citizen.connect({ at })
  const readers = await Promise.all([1, 2].map(() => citizen.acquire('l', { mode: 'shared', ttlMs: 600_000 })))
  const args = ['--input-type=module', '-e', OLD_PROGRAM, pathToFileURL(clientFileOf('1718b970')).href, at]
  const old = terminal.cluster.launch([process.execPath, ...args])
  const said = () => old.until('a line of the older client', () => old.said.shift()?.text)
  try {
    expect([await said(), await said()]).toEqual(['2', 'null'])
    await eventually('it waits', async () => (await citizen.lockStatus('l')).waitingCount === 1 || null)
    await Promise.all(readers.map((reader) => reader.release()))
    expect(await citizen.freeLock('l', { token: Number(await said()) })).toMatchObject({ freed: 1 })
    expect(await said()).toBe('LEASE_ENDED')
  } finally {
    citizen.close()
  }
})
