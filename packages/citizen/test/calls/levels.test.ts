import type { Citizen } from '@paxon/citizen'
import { citizenOf, failure, said, settled } from '../../../../testing/citizen/citizen.ts'
import { Island } from '../../../../testing/priest/island.ts'

/** Calls that need a higher feature level than the parliament has. */

const ALL = ['alpha', 'beta', 'gamma']
const OLD = { latestLevel: 9 }

const needingLevel = (citizen: Citizen) => [
  citizen.transact({ if: [{ key: 'n', below: 1 }], then: [] }),
  citizen.transact({ then: [{ put: 'a', value: '1', keepLease: true }] }),
  citizen.transact({ then: Array(129).fill({ get: 'a' }) }),
]

/** An island at level 9, of which alpha and beta have just started with this release. */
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
  const reason = expect.objectContaining(said('BAD_REQUEST', 'none', /level 10.*gamma/))
  const results = await settled(island, Promise.allSettled(needingLevel(citizen)), 4_000)
  expect(results).toEqual(results.map(() => ({ status: 'rejected', reason })))
})

test('at its deadline a call names the priest for which the level waits', async () => {
  const { island, citizen } = await upgraded()
  const call = citizen.transact({ if: [{ key: 'n', above: 1 }], then: [] }, { deadlineMs: 2_500 })
  expect(await failure(island, call)).toEqual(said('BEHIND', 'none', /gamma/))
})

test('a client that was connected at level 9 uses level 10 once it is reached', async () => {
  const { island, citizen } = await upgraded()
  const lease = await settled(island, citizen.lease())
  await settled(island, citizen.put('k', '', { lease }))
  const fill = () =>
    citizen.atomically((tx) => {
      for (let i = 0; i < 2_048; i++) tx.put(`k${i}`, '')
    })
  expect(await failure(island, fill())).toMatchObject(said('BAD_REQUEST', 'none', /more than 128/))
  void island.host('gamma').start()
  await island.until(() => ALL.every((name) => island.host(name).status.level === 10))
  await island.pass(500)
  await settled(island, Promise.all([fill(), citizen.update('k', () => 'new')]))
  expect(await settled(island, citizen.get('k'))).toMatchObject({ value: 'new', lease: lease.id })
})
