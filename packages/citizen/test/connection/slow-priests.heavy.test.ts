import type { CitizenRequest, ErrorCode } from '@paxon/wire'
import { errorReply, FakeParliament, FakePriest, type Script } from '../../../../testing/citizen/fake-priest.ts'
import { World } from '../../../../testing/citizen/world.ts'
import type { Citizen } from '../../src/index.ts'

/** Priests that do not answer, or too late, while no single call waits long enough to be overdue. */

/** The citizen has asked alpha before; beta is there too. */
async function atAlpha() {
  const world = new World()
  const parliament = new FakeParliament()
  const [alpha, beta] = [new FakePriest(world, 'alpha', parliament), new FakePriest(world, 'beta', parliament)]
  const citizen = world.citizen({ at: [alpha.url, beta.url] })
  await world.until(citizen.put('a', '0'))
  await world.pass(2_000)
  const answer = (request: CitizenRequest | undefined) => {
    const reply = request === undefined ? null : alpha.answer(request)
    if (reply !== null) alpha.say(reply)
  }
  return { world, alpha, beta, citizen, answer }
}

/** A priest whose process runs, and which answers no call. */
const onlyStatus: Script = (request, priest) => (request.type === 'status' ? priest.answer(request) : null)

const getWithin = (deadlineMs: number, world: World, citizen: Citizen) => world.until(citizen.get('a', { deadlineMs }))

/** Gives up after 400 ms. */
function getAndAbort(world: World, citizen: Citizen) {
  const giving = new AbortController()
  const stop = world.after(400, () => giving.abort())
  return world.until(citizen.get('a', { signal: giving.signal })).finally(stop)
}

test.each([
  ['ends at its deadline', (world: World, citizen: Citizen) => getWithin(1_000, world, citizen)],
  ['is aborted', getAndAbort],
])('a priest that hangs is left, though each call %s', async (_, get) => {
  const { world, alpha, citizen } = await atAlpha()
  alpha.script = () => null
  for (let i = 0; i < 4; i++) await get(world, citizen).catch(() => {})
  expect(await get(world, citizen)).toMatchObject({ by: 'beta' })
})

test('a priest that is late gets nothing more, and is left as soon as there is something to ask', async () => {
  const { world, alpha, beta, citizen } = await atAlpha()
  alpha.script = onlyStatus
  await expect(getWithin(1_000, world, citizen)).rejects.toMatchObject({ code: 'UNREACHABLE' })
  await world.pass(60_000)
  expect([world.pending, beta.met]).toEqual([0, 0])
  await world.until(citizen.put('a', '1', { deadlineMs: 100 }))
  expect([alpha.asked('petition').length, beta.asked('petition').length]).toEqual([1, 1])
})

test('a priest that hangs is left even if nothing more can be written to it', async () => {
  const { world, citizen } = await atAlpha()
  world.hub.cut('citizen-1', 'alpha')
  const value = 'x'.repeat(1_000_000)
  for (let i = 0; i < 4; i++) {
    const puts = Array.from({ length: 8 }, () => citizen.put('b', value, { deadlineMs: 400 }))
    await world.until(Promise.allSettled(puts))
  }
  expect(await getWithin(1_000, world, citizen)).toMatchObject({ by: 'beta' })
})

test('a priest that takes a second for its answers is not left', async () => {
  const { world, alpha, beta, citizen, answer } = await atAlpha()
  alpha.script = (request) => {
    if (request.type === 'status') return alpha.answer(request)
    world.after(1_000 - (world.now() % 1_000), () => answer(request))
    return null
  }
  for (let i = 0; i < 50; i++) await getWithin(100, world, citizen).catch(() => {})
  expect([alpha.met, beta.met]).toEqual([1, 0])
})

test.each([
  ['a call is ended', 1_000],
  ['a priest is given up', 10_000],
])('when the citizen itself has stopped, what has arrived is read before %s', async (_, deadlineMs) => {
  const { world, alpha, beta, citizen, answer } = await atAlpha()
  alpha.script = onlyStatus
  // The answer arrives at the time at which the alarm rings, and is read after it.
  const readAfter = Math.min(deadlineMs, 1_500)
  world.after(readAfter, () => answer(alpha.asked('inquiry')[0]))
  const askedAt = world.now()
  expect(await world.until(citizen.get('a', { deadlineMs }))).toMatchObject({ by: 'alpha' })
  expect([world.now() - askedAt, beta.met]).toEqual([readAfter, 0])
})

test('when all priests are slow the citizen does not switch all the time', async () => {
  const { world, alpha, beta, citizen } = await atAlpha()
  for (const priest of [alpha, beta])
    priest.script = (request) => (request.type === 'hello' ? priest.answer(request) : null)
  const end = world.now() + 60_000
  while (world.now() < end) await getWithin(50, world, citizen).catch(() => {})
  expect(alpha.met + beta.met).toBeGreaterThan(10)
  expect(alpha.met + beta.met).toBeLessThanOrEqual(41)
})

test.each<[ErrorCode, string]>([
  ['NO_PRESIDENT', 'beta'],
  ['OVERLOADED', 'alpha'],
  ['TOO_LARGE', 'alpha'],
])('when %s comes only after the call has ended, the next goes to %s', async (code, next) => {
  const { world, alpha, citizen } = await atAlpha()
  alpha.script = (request) => {
    if (request.type === 'inquiry') world.after(request.left, () => alpha.say(errorReply(request.id, code)))
    return request.type === 'status' ? alpha.answer(request) : null
  }
  for (let i = 0; i < 3; i++) await getAndAbort(world, citizen).catch(() => {})
  alpha.script = (request) => alpha.answer(request)
  expect(await getAndAbort(world, citizen)).toMatchObject({ by: next })
})

test('a call that may wait there for long does not make the citizen stay with a priest that hangs', async () => {
  const { world, alpha, beta, citizen } = await atAlpha()
  let frozen: FakePriest | null = null
  for (const priest of [alpha, beta])
    priest.script = (request) => {
      if (request.type !== 'inquiry' || frozen !== null) return priest === frozen ? null : priest.answer(request)
      if (request.left < 4_000) return errorReply(request.id, 'NO_MAJORITY')
      frozen = priest
      return null
    }
  const patient = citizen.get('a')
  await world.pass(200)
  expect(frozen).not.toBeNull()
  await getWithin(2_000, world, citizen)
  await patient
})

/**
 * A connection of 4 Mbit/s to the citizen. A message without bytes begins or ends a connection, which frees the line.
 */
function makeSlow(world: World): void {
  let freeAt = 0
  world.delayMs = (from, _, bytes) => {
    if (from === 'citizen-1') return 1
    freeAt = bytes === 0 ? 0 : Math.max(freeAt, world.now()) + bytes / 500
    return Math.max(1, freeAt - world.now())
  }
}

test('a large answer over a slow connection does not keep other calls from being answered', async () => {
  const { world, citizen } = await atAlpha()
  await world.until(citizen.put('large', 'x'.repeat(1_000_000)))
  makeSlow(world)
  const took: number[] = []
  const get = (key: string) => {
    const askedAt = world.now()
    const note = () => took.push(world.now() - askedAt)
    citizen.get(key).then(note, note)
  }
  get('large')
  for (let i = 0; i < 50; i++) {
    await world.pass(200)
    get('a')
  }
  await world.pass(10_000)
  expect(took).toHaveLength(51)
  expect(Math.max(...took)).toBeLessThan(6_000)
})

test('once a large answer has arrived, timeouts are as short as before', async () => {
  const { world, alpha, beta, citizen } = await atAlpha()
  alpha.script = () => null
  // The call is sent again to beta. Other calls there get more time, since its answer may be large.
  expect(await world.until(citizen.get('a'))).toMatchObject({ by: 'beta' })
  alpha.script = (request) => alpha.answer(request)
  beta.script = () => null
  const askedAt = world.now()
  expect(await world.until(citizen.get('a'))).toMatchObject({ by: 'alpha' })
  expect(world.now() - askedAt).toBeLessThan(1_700)
})

test('timeouts stay long until the last of two large answers has arrived', async () => {
  const { world, alpha, beta, citizen } = await atAlpha()
  alpha.script = () => null
  beta.script = (request) => (request === beta.asked('inquiry')[1] ? null : beta.answer(request))
  const [first, second] = [citizen.get('a'), citizen.get('b')]
  expect(await world.until(first)).toMatchObject({ by: 'beta' })
  alpha.script = (request) => alpha.answer(request)
  beta.script = () => null
  await world.pass(2_000)
  beta.say(...beta.asked('inquiry').flatMap((request, at) => (at === 1 && beta.answer(request)) || []))
  expect(await world.until(second)).toMatchObject({ by: 'beta' })
})

test('many answers at once over a slow connection do not lead to repeated requests for ever', async () => {
  const { world, alpha, beta, citizen } = await atAlpha()
  await world.until(citizen.put('a', 'x'.repeat(50_000)))
  makeSlow(world)
  const took: number[] = []
  const get = () => {
    const askedAt = world.now()
    const note = () => took.push(world.now() - askedAt)
    citizen.get('a').then(note, note)
  }
  for (let i = 0; i < 20; i++) {
    get()
    await world.pass(1)
  }
  for (let i = 0; i < 200; i++) {
    get()
    await world.pass(150)
  }
  await world.pass(10_000)
  expect(took).toHaveLength(220)
  expect(Math.max(...took.slice(-20))).toBeLessThan(1_000)
  expect(alpha.asked('inquiry').length + beta.asked('inquiry').length).toBeLessThan(240)
})
