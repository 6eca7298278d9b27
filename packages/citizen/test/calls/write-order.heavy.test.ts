import type { Citizen } from '@paxon/citizen'
import { EARLIER_MAX, UNACKED_ANSWERS_MAX, WRITE_ORDER_LEVEL } from '@paxon/law'
import { citizenOf, settled } from '../../../../testing/citizen/citizen.ts'
import { errorReply, onePriest, type Petition } from '../../../../testing/citizen/fake-priest.ts'
import { Island } from '../../../../testing/priest/island.ts'

type Write = (citizen: Citizen) => Promise<{ readonly decree: number }>

const put: Write = (citizen) => citizen.put('job/1', '1')
const increment: Write = (citizen) => citizen.increment('job/1')
const clear: Write = (citizen) => citizen.transact({ then: [{ deletePrefix: 'job/' }] })
const WRITES: Readonly<Record<string, Write>> = {
  put,
  increment,
  'a prefix deletion': clear,
  'a put with a TTL': (citizen) => citizen.put('job/1', '2', { ttlMs: 60_000 }),
  'a typed put': (citizen) => citizen.json('job/').put('1', 3),
  delete: (citizen) => citizen.delete('job/1'),
  cas: (citizen) => citizen.cas('job/1', { ifAbsent: true, to: '4' }),
  'the else of transact': (citizen) =>
    citizen.transact({ if: [{ key: 'x', is: 'y' }], then: [], else: [{ put: 'job/1', value: '5' }] }),
}

/** Begins `first`, and `second` just after the president has died with the first. @returns their decrees */
async function aroundDeath(first: Write, second: Write, holdLevel?: number): Promise<number[]> {
  const island = await Island.foundedWith({ holdLevel }, 'alpha', 'beta', 'gamma')
  await island.pass(1_500)
  island.delayMs = () => 2
  const { president, follower } = island
  const citizen = citizenOf(island, [follower.name, ...island.names.filter((name) => name !== follower.name)])
  await settled(island, citizen.put('other', ''))
  const earlier = first(citizen)
  await island.pass(2)
  president.kill()
  const results = await settled(island, Promise.all([earlier, second(citizen)]), 30_000)
  citizen.close()
  return results.map(({ decree }) => decree)
}

describe.each(Object.entries(WRITES))('if the president dies, %s', (_, write) => {
  test.each([
    ['overtakes no put', put, write],
    ['is overtaken by no put', write, put],
  ])('%s of its key', async (_, first, second) => {
    const [earlier, later] = await aroundDeath(first, second)
    expect(earlier).toBeLessThan(later)
  })
})

test('below that feature level both writes pass, in any order', async () => {
  expect(new Set(await aroundDeath(put, put, WRITE_ORDER_LEVEL - 1)).size).toBe(2)
})

describe('what a write names', () => {
  /** A priest that answers a write only when the test tells it to. */
  async function setUp(options = {}) {
    const { world, alpha } = onePriest()
    const citizen = world.citizen({ at: alpha.url, ...options })
    await world.until(citizen.put('other', ''))
    alpha.script = (request) => (request.type === 'petition' ? null : alpha.answer(request))
    const sent = (): Petition[] => alpha.asked('petition').slice(1)
    const begin = async (...writes: Write[]) => {
      for (const write of writes) write(citizen).catch(() => {})
      await world.pass(5)
      return sent().map(({ earlier }) => earlier ?? [])
    }
    return { world, alpha, citizen, sent, begin }
  }

  test('the last put of its key, and for a put the increments since', async () => {
    const { begin } = await setUp()
    const elsewhere: Write = (citizen) => citizen.put('jobs', '')
    const named = await begin(put, put, elsewhere, increment, increment, put, clear, increment)
    expect(named).toEqual([[], [2], [], [3], [3], [3, 5, 6], [7], [8, 7]])
  })

  test('for a transaction with many prefixes, the writes of their common prefix, which one scan finds', async () => {
    const { begin } = await setUp()
    const putting = (key: string) => (citizen: Citizen) => citizen.put(key, '')
    const clearing = (count: number) => (citizen: Citizen) =>
      citizen.transact({ then: Array.from({ length: count }, (_, i) => ({ deletePrefix: `job/${count - i}/` })) })
    const keys = ['job/1/a', 'job/x', 'jobs'].map(putting)
    expect(await begin(...keys, clearing(2), clearing(500), putting('job/500/a'), putting('jobs/'))).toEqual([
      ...[[], [], []],
      ...[[2], [5, 2, 3]],
      ...[[6], []],
    ])
  })

  test('in a retry, the write before one that has failed', async () => {
    const { world, alpha, sent, begin } = await setUp()
    await begin(put, put, put)
    alpha.say(errorReply(sent()[1].id, 'FORBIDDEN'))
    alpha.say(errorReply(sent()[2].id, 'OVERLOADED'))
    await world.pass(100)
    expect(sent().slice(2)).toMatchObject([{ earlier: [3] }, { seq: 4, earlier: [2] }])
  })

  test('if they are too many, it waits until enough have ended', async () => {
    const { alpha, sent, begin } = await setUp()
    expect(await begin(...Array(EARLIER_MAX + 1).fill(increment), put)).toHaveLength(EARLIER_MAX + 1)
    alpha.say(alpha.answer(sent()[0]))
    expect((await begin()).at(-1)).toHaveLength(EARLIER_MAX)
  })

  test('it enters the next session only behind an earlier write that is still in the last', async () => {
    const { alpha, sent, begin } = await setUp()
    await begin(put, increment)
    const [first, second] = sent()
    alpha.say(errorReply(second.id, 'SESSION_ENDED'))
    expect(await begin()).toHaveLength(2)
    alpha.say(errorReply(first.id, 'SESSION_ENDED'))
    await begin()
    expect(sent().slice(2)).toMatchObject([
      { id: first.id, seq: 1 },
      { id: second.id, seq: 2, earlier: [1] },
    ])
  })

  test('a stream of puts fills the session without waiting for an answer', async () => {
    const { begin } = await setUp()
    expect((await begin(...Array(UNACKED_ANSWERS_MAX / 2).fill(put))).length).toBe(UNACKED_ANSWERS_MAX / 2)
  })
})
