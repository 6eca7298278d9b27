import { commandGod, endIsland, God, Island as RealIsland, refound, restore, setPresence } from '@paxon/god'
import { AuthenticatedNetwork, MemoryHub, Messenger, WebSocketNetwork } from '@paxon/messenger'
import { Priest } from '@paxon/priest'
import { TestParliament } from '@paxon/simulator'
import { TIMING } from '@paxon/synod'
import { citizenOf, settled } from '../../../testing/citizen/citizen.ts'
import { Island } from '../../../testing/priest/island.ts'
import { writeCharter } from '../src/charter/write-charter.ts'
import { PaxonStore } from '../src/entries/express-rate-limit.ts'
import { PaxonCoordinator } from '../src/entries/node-cron.ts'
import { PaxonProvider } from '../src/entries/openfeature.ts'
import { found } from '../src/serving/found.ts'
import { serve } from '../src/serving/serve.ts'

/** The options of what `paxon` offers beside `Citizen`. */

const colour = { colour: 'green' }
const priest = (more = {}) => new Priest({ name: 'alpha', dir: 'nowhere', ...more })
const secret = 'a secret that is long enough for god'
const citizen = { transact() {} }

test.each<[string, () => unknown]>([
  ['Priest', () => priest(colour)],
  ...['listen', 'tls', 'timing', 'bounds', 'requestLimits', 'snapshotIntervals'].map((group) => [
    `${group} of a Priest`,
    () => priest({ [group]: { ...(group === 'listen' && { port: 0 }), ...colour } }),
  ]),
  ['ready', () => priest().ready(colour)],
  ['leave', () => priest().leave(colour)],
  ['setSecrets', () => priest().setSecrets(colour)],
  ['setSecrets of God', () => new God({ secret }).setSecrets({ secret, ...colour })],
  ['setTls', () => priest().setTls(colour)],
  ['TestParliament', () => TestParliament.start(colour)],
  ['AuthenticatedNetwork', () => new AuthenticatedNetwork(new WebSocketNetwork(), colour)],
  ...[God, RealIsland, MemoryHub, Messenger, WebSocketNetwork].map((Class) => [Class.name, () => new Class(colour)]),
  ...[PaxonStore, PaxonCoordinator, PaxonProvider].map((Class) => [Class.name, () => new Class(citizen, colour)]),
  ...[setPresence, commandGod, endIsland, restore, refound, writeCharter, serve, found].map((call) => [
    call.name,
    () => call(colour),
  ]),
])('%s refuses an option that it does not have', async (_, call) => {
  const refusal = { code: 'BAD_REQUEST', outcome: 'none', message: expect.stringContaining('"colour"') }
  await expect(Promise.try(call)).rejects.toMatchObject(refusal)
})

test('a priest refuses an option http that is not a door', () => {
  expect(() => priest({ http: true })).toThrow('httpDoor')
})

test('leave refuses an option through its promise', async () => {
  await expect(priest().leave(colour)).rejects.toMatchObject({ code: 'BAD_REQUEST' })
})

test.each([true, false])('setTls cannot change allowPlain from %s, but may repeat it', (allowPlain) => {
  const one = priest({ tls: { allowPlain } })
  expect(() => one.setTls({ allowPlain: !allowPlain })).toThrow('allowPlain')
  expect(() => one.setTls({ allowPlain })).not.toThrow()
})

test('a priest leaves if it is given the name of a signal, as by process.on', async () => {
  await expect(priest().leave('SIGTERM')).resolves.toBeUndefined()
})

test('a time that is given as undefined has its default', async () => {
  const timing = Object.fromEntries(Object.keys(TIMING).map((name) => [name, undefined]))
  const island = await Island.foundedWith({ timing }, 'alpha', 'beta', 'gamma')
  expect(await settled(island, citizenOf(island, ['alpha']).put('k', 'v'))).toHaveProperty('version')
})
