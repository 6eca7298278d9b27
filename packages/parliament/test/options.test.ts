import { refound, restore, setPresence } from '@paxon/god'
import { Priest } from '@paxon/priest'
import { TestParliament } from '@paxon/simulator'
import { TIMING } from '@paxon/synod'
import { citizenOf, settled } from '../../../testing/citizen/citizen.ts'
import { Island } from '../../../testing/priest/island.ts'
import { expectWarnings } from '../../../testing/warnings.ts'

/** The options of what `paxon` offers beside `Citizen`. */

const colour = { colour: 'green' }
const priest = () => new Priest({ name: 'alpha', dir: 'nowhere' })

// Each is refused for another of its options, so that nothing is started or written.
test.each<[string, () => unknown]>([
  ['a Priest', () => new Priest({ name: 'alpha', dir: 'nowhere', history: -1, ...colour })],
  ['ready', () => priest().ready({ deadlineMs: -1, ...colour })],
  ['a TestParliament', () => TestParliament.start({ priests: 0, ...colour })],
  ['setPresence', () => setPresence({ god: '', name: 'alpha', present: true, ...colour })],
  ['restore', () => restore({ file: new Uint8Array(0), dir: 'nowhere', ...colour })],
  ['refound', () => refound({ folders: [], dir: 'nowhere', ...colour })],
])('%s warns once of a field that it ignores', async (name, call) => {
  for (const _ of [1, 2]) await expect((async () => await call())()).rejects.toMatchObject({ outcome: 'none' })
  const warning = expect.stringMatching(`${name} .*"colour"`)
  expect(expectWarnings('PAXON_IGNORED_OPTION')).toEqual([warning])
})

test('a time that is given as undefined has its default', async () => {
  const timing = Object.fromEntries(Object.keys(TIMING).map((name) => [name, undefined]))
  const island = await Island.foundedWith({ timing }, 'alpha', 'beta', 'gamma')
  expect(await settled(island, citizenOf(island, ['alpha']).put('k', 'v'))).toHaveProperty('version')
})
