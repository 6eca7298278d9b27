import type { Citizen } from '@paxon/citizen'
import { citizenOf, failure, said, settled } from '../../../../testing/citizen/citizen.js'
import { Island } from '../../../../testing/priest/island.js'

/** Calls that need a higher feature level than the parliament has. */

const ALL = ['alpha', 'beta', 'gamma']
const OLD = { latestLevel: 1 }

const needingLevel = (citizen: Citizen) => [
  citizen.page({}),
  citizen.transact({ then: [{ put: 'a', value: '1' }] }),
  citizen.limitMemory(2 ** 28),
  citizen.lock('jobs', () => {}),
  citizen.watch({ prefix: '' }).next(),
  citizen.mirror({ prefix: '' }).ready,
  citizen.backup().next(),
]

/** An island of the first release, of which alpha and beta have just started with the new one. */
async function upgraded() {
  const island = await Island.foundedWith(OLD, ...ALL)
  for (const name of ALL) island.host(name).kill()
  for (const name of ['alpha', 'beta']) void island.host(name).start()
  return { island, citizen: citizenOf(island, ['alpha', 'beta']) }
}

test.each([0, 1_500])('they wait for the level to rise, if the last priest starts %i ms later', async (ms) => {
  const { island, citizen } = await upgraded()
  const results = Promise.allSettled(needingLevel(citizen))
  await island.pass(ms)
  void island.host('gamma').start()
  expect((await settled(island, results)).filter(({ status }) => status === 'rejected')).toEqual([])
})

test('they are refused once a priest turns out to be too old', async () => {
  const { island, citizen } = await upgraded()
  void island.host('gamma').start(OLD)
  const reason = expect.objectContaining(said('BAD_REQUEST', 'none', /gamma/))
  const results = await settled(island, Promise.allSettled(needingLevel(citizen)), 4_000)
  expect(results).toEqual(results.map(() => ({ status: 'rejected', reason })))
})

test('at its deadline a call names the priest for which the level waits', async () => {
  const { island, citizen } = await upgraded()
  expect(await failure(island, citizen.page({}, { deadlineMs: 2_500 }))).toEqual(said('BEHIND', 'none', /gamma/))
})
