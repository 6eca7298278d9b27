import type { Citizen } from '@paxon/citizen'
import { LATEST_LEVEL, LIVE_LEVEL } from '@paxon/law'
import { citizenOf, failure, said, settled } from '../../../../testing/citizen/citizen.ts'
import { FakeParliament, FakePriest } from '../../../../testing/citizen/fake-priest.ts'
import { World } from '../../../../testing/citizen/world.ts'
import { Island } from '../../../../testing/priest/island.ts'

/** Calls that need a higher feature level than the parliament has. */

const ALL = ['alpha', 'beta', 'gamma']
const OLD = { latestLevel: LATEST_LEVEL - 1 }

const NEW = { ifRanges: [{ prefix: 'a/', count: 0, newest: 0 }], then: [] }
const needingLevel = (citizen: Citizen) => [citizen.transact(NEW)]

/** An island below the latest level, of which alpha and beta have just started with this release. */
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
  const reason = expect.objectContaining(said('BAD_REQUEST', 'none', new RegExp(`level ${LATEST_LEVEL}.*gamma`)))
  const results = await settled(island, Promise.allSettled(needingLevel(citizen)), 4_000)
  expect(results).toEqual(results.map(() => ({ status: 'rejected', reason })))
})

test('at its deadline a call names the priest for which the level waits', async () => {
  const { island, citizen } = await upgraded()
  const call = citizen.transact(NEW, { deadlineMs: 2_500 })
  expect(await failure(island, call)).toEqual(said('BEHIND', 'none', /gamma/))
})

describe('a priest that announces too low a level', () => {
  function setUp() {
    const [world, parliament] = [new World(1), new FakeParliament()]
    const [alpha, beta] = ['alpha', 'beta'].map((name) => new FakePriest(world, name, parliament))
    const { script } = alpha
    alpha.script = (...asked) => {
      const reply = script(...asked)
      return reply?.type === 'welcome' ? { ...reply, level: LIVE_LEVEL - 1 } : reply
    }
    const askedOfLaw = () => ['session', 'petition', 'inquiry'].flatMap((type) => alpha.asked(type))
    return { world, alpha, beta, askedOfLaw }
  }

  test('is passed over, and the writes keep their order', async () => {
    const { world, alpha, beta, askedOfLaw } = setUp()
    for (const at of [
      [alpha.url, beta.url],
      [beta.url, alpha.url],
    ]) {
      const citizen = world.citizen({ at })
      const calls = [citizen.get('a', { level: 'local' }), citizen.put('a', '1'), citizen.put('a', '2')]
      await world.until(Promise.all(calls))
      expect(await world.until(citizen.get('a'))).toMatchObject({ value: '2' })
    }
    expect([alpha.asked('hello').length > 0, askedOfLaw()]).toEqual([true, []])
  })

  test('tells its status, while other calls fail at their deadline with the way forward', async () => {
    const { world, alpha, askedOfLaw } = setUp()
    const citizen = world.citizen({ at: alpha.url, deadlineMs: 2_000 })
    for (const call of [() => citizen.put('a', ''), () => citizen.get('a')])
      await expect(world.until(call())).rejects.toMatchObject(said('BEHIND', 'none', /level 9.*hold-level.*UPGRADES/))
    expect(await world.until(citizen.status())).toMatchObject({ name: 'alpha' })
    expect(askedOfLaw()).toEqual([])
  })
})
