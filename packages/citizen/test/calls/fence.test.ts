import { errorReply, onePriest, type Petition } from '../../../../testing/citizen/fake-priest.js'
import { failure } from '../../../../testing/citizen/world.js'
import { Citizen, RELAYED } from '../../src/index.js'

const UNKNOWN = { code: 'OUTCOME_UNKNOWN', outcome: 'unknown' }

/** A priest that holds back each write with one of the words in `held`, as a stalled link to the president would. */
function setUp() {
  const { world, alpha, citizen, parliament } = onePriest({}, 1)
  const held = new Set(['older', 'uncertain'])
  const delayed: Petition[] = []
  alpha.script = (request) => {
    if (request.type !== 'petition' || ![...held].some((word) => Buffer.from(request.body).includes(word)))
      return alpha.answer(request)
    delayed.push(request)
    return null
  }
  const deliver = (word: string) => {
    held.delete(word)
    for (const request of delayed) {
      const reply = Buffer.from(request.body).includes(word) ? alpha.answer(request) : null
      if (reply !== null) alpha.say(reply)
    }
  }
  /** Leaves one write open, and lets a later one end with an unknown outcome. */
  const fail = async (client = citizen) => {
    client.put('older', 'v').catch(() => {})
    expect(await failure(world, client.put('order', 'uncertain', { deadlineMs: 300 }))).toEqual(UNKNOWN)
  }
  return { world, alpha, citizen, parliament, deliver, fail }
}

test('a write of unknown outcome cannot undo a later one, although an older write is open', async () => {
  const { world, citizen, deliver, fail } = setUp()
  await fail()
  const later = citizen.put('order', 'shipped')
  world.after(200, () => deliver('older'))
  await world.until(later)
  deliver('uncertain')
  expect(await world.until(citizen.get('order'))).toMatchObject({ value: 'shipped' })
})

test.each([
  ['first', 300],
  ['last', 500],
])('of two uncertain writes, the newer is fenced too if the older fails %s', async (_, deadlineMs) => {
  const { world, citizen, deliver } = setUp()
  const uncertain = [citizen.put('other', 'uncertain', { deadlineMs })]
  citizen.put('older', 'v').catch(() => {})
  uncertain.push(citizen.put('order', 'uncertain', { deadlineMs: 400 }))
  await world.until(Promise.allSettled(uncertain))
  world.after(200, () => deliver('older'))
  await world.until(citizen.put('order', 'shipped'))
  deliver('uncertain')
  expect(await world.until(citizen.get('order'))).toMatchObject({ value: 'shipped' })
})

test('a write in a new session does not wait for the numbers of the former one', async () => {
  const { world, alpha, citizen } = setUp()
  expect(await failure(world, citizen.put('order', 'uncertain', { deadlineMs: 300 }))).toEqual(UNKNOWN)
  alpha.script = (request) =>
    request.type === 'petition' && alpha.asked('session').length === 1
      ? errorReply(request.id, 'SESSION_ENDED')
      : alpha.answer(request)
  await world.until(citizen.put('order', 'shipped'), 10)
})

test('a write that waits in vain for the older one has certainly not passed', async () => {
  const { world, citizen, parliament, fail } = setUp()
  await fail()
  const later = citizen.put('order', 'shipped', { deadlineMs: 300 })
  expect(await failure(world, later)).toEqual({ code: 'OVERLOADED', outcome: 'none' })
  expect(parliament.executed).toEqual([])
})

test('a write that began before the outcome became unknown does not wait', async () => {
  const { world, citizen } = setUp()
  citizen.put('older', 'v').catch(() => {})
  const stop = new AbortController()
  citizen.put('order', 'uncertain', { signal: stop.signal }).catch(() => {})
  await world.pass(100)
  const queued = citizen.put('queued', 'v')
  stop.abort()
  await world.until(queued, 10)
})

test('releases and ends of leases overtake the writes that wait', async () => {
  const { world, citizen, parliament, fail } = setUp()
  const [held, lease] = await world.until(Promise.all([citizen.acquire('l'), citizen.lease()]))
  await fail()
  citizen.put('order', 'shipped').catch(() => {})
  expect(await world.until(Promise.all([held.release(), lease.end()]), 10)).toEqual([true, true])
  expect(parliament.executed.join()).not.toContain('shipped')
})

test('the client of a program that embeds its priest fences like any other', async () => {
  const { world, alpha, deliver, fail } = setUp()
  const embedded = new Citizen({ at: { here: { url: alpha.url, network: world.network() } }, clock: world })
  await fail(embedded)
  world.after(200, () => deliver('older'))
  await world.until(embedded.put('order', 'shipped'))
  deliver('uncertain')
  expect(await world.until(embedded.get('order'))).toMatchObject({ value: 'shipped' })
})

test('the client of the HTTP API does not wait, since its writes come from unrelated callers', async () => {
  const { world, alpha, fail } = setUp()
  const options = { at: alpha.url, [RELAYED]: true }
  const door = world.citizen(options)
  await fail(door)
  await world.until(door.put('other', 'v'), 10)
})
