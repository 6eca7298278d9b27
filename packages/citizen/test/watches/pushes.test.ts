import { EMPTY_QUESTION } from '@paxon/law'
import { errorReply, FakeParliament, FakePriest, serving } from '../../../../testing/citizen/fake-priest.ts'
import { World } from '../../../../testing/citizen/world.ts'

/** A mirror that is ready, at time 0 unless frames are delayed. Its priest then answers no more reads. */
async function setUp(delayMs = 0) {
  const world = new World(delayMs)
  const parliament = new FakeParliament()
  parliament.pass()
  const priest = new FakePriest(world, 'alpha', parliament, { script: serving })
  const citizen = world.citizen({ at: priest.url })
  const mirror = citizen.mirror({ key: 'a' })
  await world.until(mirror.ready)
  const after = priest.asked('inquiry').at(-1)?.id ?? 0
  priest.script = (request, ...rest) => (request.type === 'inquiry' ? null : serving(request, ...rest))
  const push = (fields: { ms: number; after?: number }) => {
    priest.say({ type: 'current', decree: 1, after, ...fields })
    return world.pass(0)
  }
  /** Returns the time at which the mirror is out of touch. */
  const lostAt = async () => {
    while (mirror.inTouch) await world.pass(10)
    return world.wallNow()
  }
  return { world, priest, citizen, mirror, after, push, lostAt }
}

test('a push counts from when its read began, less a tenth for drift, however late it arrives', async () => {
  const { world, push, lostAt } = await setUp()
  await world.pass(2_400)
  await push({ ms: 1_000 })
  expect(await lostAt()).toBe(900 + 5_000)
})

test('a push that has waited while the machine slept is as old as the wall clock says', async () => {
  const { world, push, lostAt } = await setUp()
  await world.pass(1_000)
  world.sleep(2_000)
  await push({ ms: 2_000 })
  expect(await lostAt()).toBe(1_800 + 5_000)
})

test.each([
  ['whose read would have begun in the future', (after: number) => ({ after, ms: 3_000 })],
  ['that counts from an earlier request', (after: number) => ({ after: after - 1, ms: 2_000 })],
  ['that counts from a request which was never made', (after: number) => ({ after: after + 1, ms: 2_000 })],
])('a push %s is ignored', async (_, fields) => {
  const { world, after, push, lostAt } = await setUp()
  await world.pass(2_000)
  await push(fields(after))
  expect(await lostAt()).toBe(5_000)
})

test('a push whose read may have begun before a mirror does not make that one ready', async () => {
  const { world, citizen, push } = await setUp()
  await world.pass(1_000)
  const second = citizen.mirror({ key: 'a' })
  await world.pass(100)
  await push({ ms: 900 })
  expect(second.inTouch).toBe(false)
  second.close()
})

test('a push that is a little older than the last confirmation does not replace it', async () => {
  const { world, push, lostAt } = await setUp()
  await world.pass(1_000)
  await push({ ms: 1_000 })
  await world.pass(100)
  await push({ ms: 700 })
  expect(await lostAt()).toBe(900 + 5_000)
})

test('the answer to a slow call does not replace the newer confirmation of a push', async () => {
  const { world, priest, citizen, mirror, push } = await setUp()
  const touches: boolean[] = []
  mirror.onTouch((inTouch) => touches.push(inTouch))
  priest.script = (request, ...rest) =>
    request.type === 'inquiry' && request.body.length > EMPTY_QUESTION.length && world.now() < 5_000
      ? errorReply(request.id, 'OVERLOADED')
      : serving(request, ...rest)
  const read = citizen.get('a long key')
  for (const ms of [1_500, 3_000, 4_500, 6_000]) {
    await world.pass(1_500)
    await push({ ms })
  }
  await world.until(read)
  await world.pass(3_000)
  expect(touches).toEqual([])
})

test('on a slow link, the check after a push leaves as much time for a change of priest as any other', async () => {
  const { world, priest, push } = await setUp(150)
  const askedAt = world.now() - 300
  const count = priest.asked('inquiry').length
  await world.pass(1_000)
  await push({ ms: 1_000 })
  while (priest.asked('inquiry').length === count) await world.pass(10)
  // Half of the 5 s, less the 300 ms that the last check took.
  expect(world.now() - 150 - (askedAt + 900)).toBe(2_200)
})

test('a push does not confirm a mirror that its new priest has not begun to serve', async () => {
  const { world, priest, citizen, push, lostAt } = await setUp()
  priest.script = (request) => priest.answer(request)
  priest.cut()
  await world.pass(1_000)
  await world.until(citizen.get('b'))
  await world.pass(1_000)
  await push({ after: priest.asked('inquiry').at(-1)?.id ?? 0, ms: 1_000 })
  expect(await lostAt()).toBe(5_000)
})
