import { citizenOf, failure, said, settled } from '../../../../testing/citizen/citizen.ts'
import { Island } from '../../../../testing/priest/island.ts'

const NAMES = ['alpha', 'beta', 'gamma']

/** One priest lacks a key and a lock, since it is cut off from the others. */
async function withOneBehind({ isWiped = false } = {}) {
  const island = await Island.founded(...NAMES)
  const behind = island.follower
  const others = NAMES.filter((name) => name !== behind.name)
  await island.pass(500)
  for (const name of others) {
    island.hub.cut(name, behind.name)
    island.hub.cut(behind.name, name)
  }
  if (isWiped) {
    behind.kill()
    behind.wipe()
    void behind.start()
  }
  const writer = citizenOf(island, others)
  await settled(island, writer.put('a', '1'))
  await settled(island, writer.acquire('l', { value: 'ada' }))
  await island.pass(500)
  return { island, behind, others, reader: citizenOf(island, [behind.name, ...others]) }
}

test.each([false, true])('the first state has all that had passed (new disk: %s)', async (isWiped) => {
  const { island, reader } = await withOneBehind({ isWiped })
  const [keys, leader] = await settled(
    island,
    Promise.all([reader.watch({ key: 'a' }).next(), reader.leaders('l').next()]),
  )
  expect(keys.value).toMatchObject({ kind: 'state', entries: [{ key: 'a' }] })
  expect(keys.value).not.toHaveProperty('unconfirmed')
  expect(leader.value).toEqual({ value: 'ada', token: expect.any(Number) })
})

test('so has a state that comes in place of the changes after a cursor', async () => {
  const { island, reader } = await withOneBehind()
  const other = await Island.founded('delta')
  const foreign = await settled(other, citizenOf(other, ['delta']).watch({ key: 'a' }).next())
  const after = foreign.value?.cursor.replace(/[0-9a-f]{8}/, 'abcdef01')
  expect((await settled(island, reader.watch({ key: 'a' }, { after }).next())).value).toMatchObject({
    entries: [{ key: 'a' }],
  })
})

test.each([
  [2_000, 1_000],
  [20_000, 3_000],
])('without a majority, a deadline of %i ms gives an unconfirmed state after %i ms', async (deadlineMs, ms) => {
  const { island, behind } = await withOneBehind()
  const begunAt = island.clock.now()
  const { value } = await settled(island, citizenOf(island, [behind.name]).watch({ key: 'a' }, { deadlineMs }).next())
  expect(value).toMatchObject({ kind: 'state', entries: [], unconfirmed: true })
  expect(island.clock.now() - begunAt).toBeCloseTo(ms, -2)
})

describe('without a majority, leaders does not say that nobody leads', () => {
  async function waiting(name: string) {
    const { island, behind, others } = await withOneBehind()
    const citizen = citizenOf(island, [behind.name], { learn: false })
    const leaders = citizen.leaders(name, { deadlineMs: 2_000 })
    const ended = jest.fn()
    const first = leaders.next()
    first.then(ended, ended)
    await island.pass(5_000)
    expect(ended).not.toHaveBeenCalled()
    const heal = () => {
      for (const other of others) {
        island.hub.mend(other, behind.name)
        island.hub.mend(behind.name, other)
      }
    }
    return { island, behind, citizen, leaders, first, heal }
  }

  test.each([
    ['l', { value: 'ada', token: expect.any(Number) }],
    ['vacant', null],
  ])('and begins with the truth about %s afterwards, even if its priest was away', async (name, leader) => {
    const { island, behind, first, heal } = await waiting(name)
    behind.kill()
    await island.pass(5_000)
    heal()
    void behind.start()
    expect((await settled(island, first)).value).toEqual(leader)
  })

  test('and keeps only one watch open meanwhile', async () => {
    const { behind } = await waiting('l')
    expect(await behind.priest.metrics()).toMatch(/^paxon_watches [01]$/m)
  })

  test.each(['return', 'close'])('and %s ends the wait', async (how) => {
    const { island, citizen, leaders, first } = await waiting('l')
    void (how === 'close' ? citizen.close() : leaders.return())
    expect(await settled(island, first, 100)).toMatchObject({ done: true })
  })
})

test('only a priest with a vote gives an unconfirmed state', async () => {
  const { island, behind, reader } = await withOneBehind({ isWiped: true })
  island.president.kill()
  const { value } = await settled(island, reader.watch({ key: 'a' }).next())
  expect(value).toMatchObject({ entries: [{ key: 'a' }], unconfirmed: true })
  const alone = citizenOf(island, [behind.name]).watch({ key: 'a' }, { deadlineMs: 2_000 })
  expect(await failure(island, alone.next())).toEqual(said('UNREACHABLE', 'none'))
})

test('a write that is made just after the watch has begun comes as a change', async () => {
  const island = await Island.founded(...NAMES)
  island.delayMs = () => 2
  const citizen = citizenOf(island, [island.president.name])
  await settled(island, citizen.put('b', ''))
  const events = citizen.watch({ key: 'a' })
  const [first] = await settled(island, Promise.all([events.next(), citizen.put('a', '1')]))
  expect(first.value).toMatchObject({ entries: [] })
})

test('a state that the writes of others have not touched is kept, with the changes after it', async () => {
  const island = await Island.founded(...NAMES)
  island.delayMs = () => 2
  const [citizen, other] = [citizenOf(island, [island.follower.name]), citizenOf(island, [island.president.name])]
  await settled(island, citizen.put('b', ''))
  const { decree } = await settled(island, other.put('b', ''))
  const events = citizen.watch({ key: 'a' })
  const first = events.next()
  await island.pass(3)
  await settled(island, citizen.put('a', '1'))
  expect((await settled(island, first)).value).toMatchObject({ entries: [], decree: decree - 1 })
})

describe('a local mirror', () => {
  const local = { level: 'local' } as const

  test('has all that had passed, and is in touch, if a majority answers', async () => {
    const { island, reader } = await withOneBehind()
    const mirror = reader.mirror({ key: 'a' }, local)
    expect(
      await settled(
        island,
        mirror.ready.then(() => [mirror.get('a'), mirror.inTouch]),
      ),
    ).toEqual(['1', true])
  })

  test('begins without a majority, but never with the state of a new disk, and catches up', async () => {
    const { island, behind, others, reader } = await withOneBehind({ isWiped: true })
    const { president } = island
    president.kill()
    const [mirror, typed, touches] = [
      reader.mirror({ key: 'a' }, local),
      reader.json('').mirror({ key: 'a' }, local),
      jest.fn(),
    ]
    mirror.onTouch(touches)
    await settled(island, Promise.all([mirror.ready, typed.ready]))
    const alone = citizenOf(island, [behind.name]).mirror({ key: 'a' }, { ...local, deadlineMs: 2_000 })
    expect(await failure(island, alone.ready)).toMatchObject({ outcome: 'none' })
    await island.pass(10_000)
    expect([mirror.get('a'), typed.get('a'), mirror.inTouch, touches.mock.calls]).toEqual(['1', 1, false, []])
    void president.start()
    await settled(island, citizenOf(island, others).put('a', '2'))
    await island.until(() => mirror.inTouch && mirror.get('a') === '2')
    expect(touches.mock.calls).toEqual([[true]])
  })
})
