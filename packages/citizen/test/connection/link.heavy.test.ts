import { type CitizenReply, CLOSE, encodeReplies } from '@paxon/wire'
import {
  errorReply,
  FakeParliament,
  FakePriest,
  type FakePriestOptions,
  forwardsTo,
  type Script,
  serving,
  withoutPresident,
} from '../../../../testing/citizen/fake-priest.ts'
import { failure, World } from '../../../../testing/citizen/world.ts'
import { expectWarnings } from '../../../../testing/warnings.ts'
import { Link } from '../../src/connection/link.ts'
import type { PriestConnection } from '../../src/connection/priest-connection.ts'

function setUp(options: FakePriestOptions = {}) {
  const world = new World()
  const parliament = new FakeParliament()
  const priest = (name: string) => new FakePriest(world, name, parliament, options)
  return { world, parliament, alpha: priest('alpha'), beta: priest('beta'), gamma: priest('gamma') }
}

const urls = (...priests: FakePriest[]) => priests.map(({ url }) => url)
const everyone = { alpha: 'ws://alpha:4701', beta: 'ws://beta:4701', gamma: 'ws://gamma:4701' }

describe('a citizen connects', () => {
  test('only when there is something to ask', async () => {
    const { world, alpha } = setUp()
    world.citizen({ at: alpha.url })
    await world.pass(1_000)
    expect(alpha.met).toBe(0)
  })

  test('to the first given address, and when that fails to the next one at once', async () => {
    const { world, alpha, beta, gamma } = setUp()
    const citizen = world.citizen({ at: urls(alpha, beta, gamma) })
    await world.until(citizen.put('a', '1'))
    alpha.kill()
    await world.until(citizen.put('a', '2'))
    expect([alpha.met, beta.met, gamma.met, world.now()]).toEqual([1, 1, 0, 0])
  })

  test('to a third priest when two hang, within a short deadline', async () => {
    const { world, alpha, beta, gamma } = setUp()
    for (const priest of [alpha, beta]) priest.script = () => null
    const citizen = world.citizen({ at: urls(alpha, beta, gamma), deadlineMs: 2_000 })
    expect(await world.until(citizen.get('a'))).toMatchObject({ by: 'gamma' })
    expect(world.now()).toBe(800)
  })

  test('to a priest that is far away and needs longer than the first round allows', async () => {
    const world = new World(250)
    const parliament = new FakeParliament()
    const [alpha, beta] = [new FakePriest(world, 'alpha', parliament), new FakePriest(world, 'beta', parliament)]
    const citizen = world.citizen({ at: urls(alpha, beta) })
    expect(await world.until(citizen.get('a'))).toMatchObject({ by: 'alpha' })
    alpha.script = (request) =>
      request.type === 'hello' ? alpha.answer(request) : errorReply(request.id, 'NO_PRESIDENT')
    expect(await world.until(citizen.get('a'))).toMatchObject({ by: 'beta' })
  })

  test('to a busy priest that needs two seconds for its welcome', async () => {
    const { world, alpha } = setUp()
    alpha.script = (request) => {
      const reply = alpha.answer(request)
      if (request.type !== 'hello' || reply === null) return reply
      const connection = [...alpha.connections].at(-1)
      world.after(2_000, () => connection?.send(encodeReplies([reply])))
      return null
    }
    const citizen = world.citizen({ at: alpha.url })
    expect(await world.until(citizen.get('a'))).toMatchObject({ by: 'alpha' })
  })

  test('if a priest has a place; when all are full, calls fail within 0.3 s and say so', async () => {
    const { world, alpha, beta } = setUp({ places: 1 })
    const first = world.citizen({ at: alpha.url })
    await world.until(Promise.all([first, world.citizen({ at: beta.url })].map((citizen) => citizen.get('a'))))
    const late = world.citizen({ at: urls(alpha, beta) })
    const call = late.put('a', '1')
    await expect(world.until(call)).rejects.toMatchObject({
      code: 'OVERLOADED',
      outcome: 'none',
      message: expect.stringContaining('full'),
    })
    expect(world.now()).toBeLessThanOrEqual(300)
    const next = late.get('a')
    await world.pass(100)
    first.close()
    expect(await world.until(next)).toMatchObject({ by: 'alpha' })
  })

  test('as soon as a priest has a place, while another one does not answer', async () => {
    const { world, alpha, beta } = setUp({ places: 1 })
    beta.kill()
    const first = world.citizen({ at: alpha.url })
    await world.until(first.get('a'))
    const call = world.citizen({ at: urls(alpha, beta) }).get('a')
    await world.pass(1_000)
    first.close()
    expect(await world.until(call)).toMatchObject({ by: 'alpha' })
  })

  test('to learnt addresses when all given ones have failed, and then to the given ones again', async () => {
    const { world, alpha, beta, gamma } = setUp({ priests: everyone })
    const citizen = world.citizen({ at: alpha.url })
    await world.until(citizen.put('a', '1'))
    for (const priest of [alpha, beta]) priest.kill()
    expect(await world.until(citizen.get('a'))).toMatchObject({ by: 'gamma' })
    gamma.kill()
    alpha.restart()
    expect(await world.until(citizen.get('a'))).toMatchObject({ by: 'alpha' })
  })

  test('only to given addresses with learn: false', async () => {
    const { world, alpha, beta } = setUp({ priests: everyone, president: 'beta' })
    const citizen = world.citizen({ at: alpha.url, learn: false })
    await world.until(citizen.put('a', '1'))
    alpha.kill()
    expect(await failure(world, citizen.get('a'))).toEqual({ code: 'UNREACHABLE', outcome: 'none' })
    expect(beta.met).toBe(0)
  })

  test('to one of the priests by chance, and stays there with its lease, its mirror and a few writes', async () => {
    const { world, alpha, beta, gamma } = setUp({ priests: everyone })
    for (const priest of [alpha, beta, gamma]) forwardsTo(priest, gamma)
    for (const chance of [0.1, 0.5, 0.9]) {
      const citizen = world.citizen({ at: urls(alpha, beta, gamma), chance: () => chance })
      const lease = await world.until(citizen.lease({ ttlMs: 1_000 }))
      await world.until(Promise.all([citizen.put('a', '1', { lease }), citizen.mirror({ key: 'a' }).ready]))
    }
    await world.pass(12_000)
    expect([alpha.met, beta.met, gamma.met]).toEqual([1, 1, 1])
  })

  test('to one priest if that is the only one in reach, whoever presides', async () => {
    const { world, alpha, beta, gamma } = setUp({ priests: everyone, president: 'beta' })
    for (const priest of [beta, gamma]) priest.kill()
    const citizen = world.citizen({ at: alpha.url })
    for (let i = 0; i < 5; i++) await world.until(citizen.put('a', `${i}`))
    await world.pass(60_000)
    await world.until(citizen.get('a'))
    expect(alpha.met).toBe(1)
  })

  test('to the president while it is busy, and to its first priest again when it is calm', async () => {
    const { world, alpha, beta } = setUp({ priests: everyone })
    forwardsTo(alpha, beta)
    const citizen = world.citizen({ at: alpha.url })
    await world.keepBusy(citizen)
    expect([alpha.connections.size, beta.connections.size]).toEqual([0, 1])
    await world.pass(61_000)
    await world.until(citizen.put('a', '1'))
    await world.pass(100)
    expect([alpha.connections.size, beta.connections.size]).toEqual([1, 0])
  })

  test('to the president only if it can be reached, which it tries every 10 s', async () => {
    const { world, alpha, beta } = setUp({ priests: everyone })
    forwardsTo(alpha, beta)
    beta.kill()
    const citizen = world.citizen({ at: alpha.url })
    for (let i = 0; i < 30; i++) {
      await world.until(citizen.put('a', `${i}`))
      await world.pass(500)
    }
    expect([alpha.met, beta.met]).toEqual([1, 0])
    beta.restart()
    await world.until(citizen.put('a', 'x'))
    await world.pass(10_000)
    await world.keepBusy(citizen)
    expect(beta.connections.size).toBe(1)
  })

  test("to the president's address only every 10 s if that leads to a follower", async () => {
    const { world, alpha, beta, gamma } = setUp({ priests: { ...everyone, beta: everyone.gamma } })
    for (const priest of [alpha, gamma]) forwardsTo(priest, beta)
    const citizen = world.citizen({ at: alpha.url })
    while (world.now() < 15_000) await world.keepBusy(citizen)
    expect(gamma.met).toBe(2)
  })

  test('only once where all priests share one address, whoever presides', async () => {
    const { world, alpha, beta } = setUp({ priests: { alpha: everyone.alpha, beta: everyone.alpha } })
    forwardsTo(alpha, beta)
    const citizen = world.citizen({ at: alpha.url })
    for (let i = 0; i < 20; i++) {
      await world.until(citizen.put('a', `${i}`))
      await world.pass(1_000)
    }
    expect(alpha.met).toBe(1)
  })

  test('to addresses that a priest named before its parliament was founded, once it has answered', async () => {
    const { world, alpha, beta } = setUp({ priests: everyone })
    alpha.script = (request) => {
      const reply = alpha.answer(request)
      return reply?.type === 'welcome' ? { ...reply, parliament: null } : reply
    }
    const citizen = world.citizen({ at: alpha.url })
    await world.until(citizen.put('a', '1'))
    alpha.kill()
    expect(await world.until(citizen.get('a'))).toMatchObject({ value: '1', by: 'beta' })
    expect(beta.asked('hello')).toMatchObject([{ parliament: alpha.parliament.id }])
  })

  test('to only one of two priests that name each other as president', async () => {
    const { world, alpha, beta } = setUp({ priests: everyone })
    alpha.president = beta.name
    beta.president = alpha.name
    const citizen = world.citizen({ at: alpha.url })
    for (let i = 0; i < 20; i++) {
      await world.until(citizen.get('a'))
      await world.pass(1_000)
    }
    expect([alpha.met, beta.met]).toEqual([1, 0])
  })
})

describe('bulk crosses the links between priests only once', () => {
  const LARGE = 'x'.repeat(1_000_000)
  const bytesAt = (priest: FakePriest) => priest.asked('petition').reduce((sum, { body }) => sum + body.length, 0)

  async function atFollower() {
    const scene = setUp({ priests: everyone, president: 'beta' })
    forwardsTo(scene.alpha, scene.beta)
    const citizen = scene.world.citizen({ at: scene.alpha.url })
    await scene.world.until(citizen.put('a', '0'))
    return { ...scene, citizen }
  }

  test.each([
    ['a large write goes', [LARGE]],
    ['a burst of writes goes', Array(100).fill('x'.repeat(10_000))],
  ])('%s to the president, in the order of the calls', async (_, values) => {
    const { world, alpha, beta, citizen } = await atFollower()
    const written = await world.until(Promise.all(['1', ...values, '2'].map((value) => citizen.put('a', value))), 0)
    const decrees = written.map(({ decree }) => decree)
    expect(decrees).toEqual(decrees.toSorted((a, b) => a - b))
    expect(bytesAt(alpha)).toBeLessThan(66_000)
    expect([alpha.connections.size, beta.connections.size]).toEqual([0, 1])
  })

  test('a citizen stays there while it writes large values, and then returns', async () => {
    const { world, alpha, beta, citizen } = await atFollower()
    for (const value of [LARGE, LARGE, LARGE, '1', '2']) {
      await world.until(citizen.put('a', value))
      await world.pass(40_000)
    }
    expect([alpha.met, beta.met, beta.connections.size]).toEqual([2, 1, 0])
  })

  test('a renewal tells the citizen of a new president', async () => {
    const { world, alpha, beta, gamma, citizen } = await atFollower()
    await world.until(citizen.lease())
    for (const priest of [alpha, gamma]) forwardsTo(priest, gamma)
    await world.pass(10_000)
    await world.until(citizen.put('a', LARGE))
    expect([beta.met, gamma.asked('petition').length]).toEqual([0, 1])
  })

  test('a citizen does not move to a priest that no longer presides', async () => {
    const { world, alpha, beta, citizen } = await atFollower()
    for (const priest of [alpha, beta]) forwardsTo(priest, alpha)
    await world.until(citizen.put('a', LARGE), 0)
    expect([beta.met, bytesAt(beta)]).toEqual([1, 0])
  })

  test('a citizen that reads large values moves too', async () => {
    const { world, beta, citizen } = await atFollower()
    await world.until(world.citizen({ at: beta.url }).put('a', LARGE))
    for (let n = 0; n < 2; n++) await world.until(citizen.get('a'))
    expect(beta.asked('inquiry')).toHaveLength(1)
  })

  test.each([
    [10_000, 500],
    [300, 30],
  ])('with a deadline of %d ms, a president out of reach costs %d ms, and only once', async (deadlineMs, ms) => {
    const { world, beta, citizen } = await atFollower()
    beta.script = () => null
    await world.until(citizen.put('a', LARGE, { deadlineMs }), ms)
    await world.pass(20_000)
    await world.until(citizen.put('a', LARGE), 0)
    expect(beta.met).toBe(2)
  })

  test('a president that could not be reached does not keep the citizen from the next one', async () => {
    const { world, alpha, beta, gamma, citizen } = await atFollower()
    beta.kill()
    for (const priest of [alpha, gamma]) forwardsTo(priest, gamma)
    await world.until(citizen.put('a', LARGE), 0)
    await world.pass(500)
    await world.until(citizen.put('a', LARGE), 0)
    expect(gamma.asked('petition')).toHaveLength(1)
  })

  test('a large write does not lead back to a president that could not help', async () => {
    const { world, alpha, beta } = setUp({ priests: everyone, president: 'beta' })
    const citizen = world.citizen({ at: urls(beta, alpha) })
    await world.until(citizen.put('a', '0'))
    beta.script = (request) => (request.type === 'hello' ? beta.answer(request) : errorReply(request.id, 'BEHIND'))
    await world.until(citizen.get('a', { level: 'local' }))
    await world.until(citizen.put('a', LARGE), 0)
    expect(beta.met).toBe(1)
  })
})

describe('when nobody answers', () => {
  test('the pauses between rounds double from 20 to 500 ms, half of each random; an answer makes them short again', async () => {
    const { world, alpha, beta } = setUp()
    const dials: number[] = []
    alpha.script = (request) => {
      if (request.type === 'hello') dials.push(world.now())
      alpha.cut()
      return null
    }
    beta.kill()
    const citizen = world.citizen({ at: urls(alpha, beta), chance: () => 0.5 })
    const calls = citizen.get('a')
    await world.pass(3_000)
    const pauses = dials.slice(1).map((time, i) => time - (dials[i] ?? 0))
    expect(pauses.slice(0, 7)).toEqual([15, 30, 60, 120, 240, 375, 375])
    alpha.script = (request) => alpha.answer(request)
    await world.until(calls)
    const before = world.now()
    alpha.cut()
    await world.until(citizen.get('a'))
    expect(world.now() - before).toBe(15)
  })

  test('it stops connecting when no call waits any more', async () => {
    const { world, alpha } = setUp()
    alpha.kill()
    const citizen = world.citizen({ at: alpha.url })
    expect(await failure(world, citizen.get('a', { deadlineMs: 1_000 }))).toMatchObject({ code: 'UNREACHABLE' })
    await world.pass(1_000)
    expect(world.pending).toBe(0)
  })

  test('a priest that accepts the connection and sends nothing is left for the next one', async () => {
    const { world, alpha, beta } = setUp()
    alpha.script = () => null
    const citizen = world.citizen({ at: urls(alpha, beta) })
    expect(await world.until(citizen.get('a'))).toMatchObject({ by: 'beta' })
    expect(world.now()).toBe(400)
  })

  test.each([
    ['a newer version', 90],
    ['version 0', 0],
  ])('a priest that speaks %s is left for the next one', async (_, version) => {
    const { world, alpha, beta } = setUp()
    alpha.script = (request) => {
      const reply = alpha.answer(request)
      return reply?.type === 'welcome' ? { ...reply, version } : reply
    }
    const citizen = world.citizen({ at: urls(alpha, beta) })
    expect(await world.until(citizen.get('a'))).toMatchObject({ by: 'beta' })
  })

  test('a priest that answers before its welcome is left for the next one', async () => {
    const { world, alpha, beta } = setUp()
    alpha.script = (request) => (request.type === 'hello' ? errorReply(1, 'DISK_FULL') : null)
    const citizen = world.citizen({ at: urls(alpha, beta) })
    expect(await world.until(citizen.get('a'))).toMatchObject({ by: 'beta' })
  })

  test('if the only priest closes the connection for a wrong parliament, the call fails with that at its deadline', async () => {
    const { world, alpha } = setUp()
    alpha.script = (_, __, connection) => {
      connection.close(CLOSE.WRONG_PARLIAMENT, 'another parliament')
      return null
    }
    const citizen = world.citizen({ at: alpha.url })
    expect(await failure(world, citizen.get('a'))).toEqual({ code: 'WRONG_PARLIAMENT', outcome: 'none' })
  })
})

describe('when a priest cannot help', () => {
  test('another one is asked, and the first one still answers what it was asked', async () => {
    const { world, alpha, beta } = setUp()
    const citizen = world.citizen({ at: urls(alpha, beta) })
    await world.until(citizen.put('a', '0'))
    alpha.script = (request) => {
      if (request.type === 'inquiry') return errorReply(request.id, 'NO_PRESIDENT')
      return request.type === 'petition' ? null : alpha.answer(request)
    }
    const put = citizen.put('a', '1')
    expect(await world.until(citizen.get('a'))).toMatchObject({ by: 'beta' })
    expect(alpha.connections.size).toBe(1)
    const petition = alpha.asked('petition').at(-1)
    const reply = petition === undefined ? null : alpha.answer(petition)
    if (reply !== null) alpha.say(reply)
    expect(await world.until(put)).toEqual({ decree: 3, version: 3 })
    await world.pass(0)
    expect(alpha.connections.size).toBe(0)
    expect(alpha.asked('petition').length + beta.asked('petition').length).toBe(2)
  })

  test('without a majority anywhere the citizen switches at most twice a second', async () => {
    const { world, alpha, beta, gamma } = setUp({
      script: (request, priest) =>
        request.type === 'hello' ? priest.answer(request) : errorReply(request.id, 'NO_PRESIDENT'),
    })
    const citizen = world.citizen({ at: urls(alpha, beta, gamma) })
    const calls = Array.from({ length: 50 }, () => failure(world, citizen.get('a')))
    for (const call of calls) expect(await call).toEqual({ code: 'NO_PRESIDENT', outcome: 'none' })
    const met = [alpha.met, beta.met, gamma.met]
    expect(Math.min(...met)).toBeGreaterThan(1)
    expect(met.reduce((a, b) => a + b)).toBeLessThanOrEqual(21)
  })

  test('its address is dialled again, since a balancer may lead to another one', async () => {
    const { world, alpha, beta } = setUp()
    const citizen = world.citizen({ at: alpha.url })
    await world.until(citizen.put('a', '1'))
    const [cutOff] = alpha.connections
    alpha.script = (request, _, connection) =>
      connection === cutOff && request.type !== 'hello' ? errorReply(request.id, 'NO_PRESIDENT') : beta.answer(request)
    expect(await world.until(citizen.get('a'))).toMatchObject({ value: '1' })
  })

  test('and there is no other, it is asked again on the same connection', async () => {
    const { world, alpha } = setUp()
    alpha.script = (request) =>
      request.type === 'inquiry' && world.now() < 2_000 ? errorReply(request.id, 'NO_PRESIDENT') : alpha.answer(request)
    const meet = jest.spyOn(alpha, 'meet')
    await world.until(world.citizen({ at: alpha.url }).get('a'))
    expect([...alpha.connections].map((each) => each === meet.mock.calls[0]?.[0])).toEqual([true])
  })

  test('and the others cannot be reached, the citizen stays', async () => {
    const { world, alpha, beta, gamma } = setUp()
    for (const priest of [beta, gamma]) priest.kill()
    alpha.script = (request) =>
      request.type === 'inquiry' && world.now() < 2_000 ? errorReply(request.id, 'BEHIND') : alpha.answer(request)
    const meet = jest.spyOn(alpha, 'meet')
    await world.until(world.citizen({ at: urls(alpha, beta, gamma) }).get('a'))
    expect([...alpha.connections].map((each) => each === meet.mock.calls[0]?.[0])).toEqual([true])
  })

  test('for OVERLOADED, the citizen stays: the president is overloaded, whoever forwards', async () => {
    const { world, alpha, beta } = setUp()
    alpha.script = (request) =>
      request.type === 'inquiry' && world.now() < 2_000 ? errorReply(request.id, 'OVERLOADED') : alpha.answer(request)
    await world.until(world.citizen({ at: urls(alpha, beta) }).get('a'))
    expect(beta.met).toBe(0)
  })
})

/** One way. With that a connection takes longer to make than the first pause before a call is sent again. */
const WAY_MS = 10
/** The timeout of the first attempt (FIRST_TIMEOUT_MS), and some round trips. */
const SOON_MS = 1_500

test('a call is not sent again to the priest that could not help while the citizen connects to another one', async () => {
  const world = new World(WAY_MS)
  const parliament = new FakeParliament()
  const alpha = new FakePriest(world, 'alpha', parliament, { script: withoutPresident(world) })
  const beta = new FakePriest(world, 'beta', parliament)
  const citizen = world.citizen({ at: [alpha.url, beta.url] })
  expect(await world.until(citizen.put('a', '1'))).toMatchObject({ decree: 2 })
  expect(world.now()).toBeLessThan(SOON_MS)
})

test('a president that cannot help is not left for itself', async () => {
  const world = new World(WAY_MS)
  const parliament = new FakeParliament()
  const gamma = new FakePriest(world, 'gamma', parliament, { script: withoutPresident(world) })
  const beta = new FakePriest(world, 'beta', parliament)
  const alpha = new FakePriest(world, 'alpha', parliament, { president: 'gamma', priests: { gamma: gamma.url } })
  const citizen = world.citizen({ at: [alpha.url, gamma.url, beta.url] })
  forwardsTo(alpha, gamma)
  await world.until(citizen.put('a', '1'))
  await world.keepBusy(citizen)
  expect(gamma.connections.size).toBe(1)
  const from = world.now()
  expect(await world.until(citizen.put('a', '2'))).toMatchObject({ decree: 3 })
  expect(world.now() - from).toBeLessThan(SOON_MS)
  expect(gamma.met).toBe(1)
})

test('priests that hear no president do not get ever longer timeouts one after another (simulator seeds 22203331, 22204315)', async () => {
  const world = new World(WAY_MS)
  const parliament = new FakeParliament()
  const deaf = ['alpha', 'beta', 'gamma'].map(
    (name) => new FakePriest(world, name, parliament, { script: withoutPresident(world) }),
  )
  const delta = new FakePriest(world, 'delta', parliament)
  const citizen = world.citizen({ at: [...deaf, delta].map(({ url }) => url) })
  expect(await world.until(citizen.put('a', '1'))).toMatchObject({ decree: 2 })
  expect(world.now()).toBeLessThan(deaf.length * SOON_MS)
})

test('nor does a priest that was overloaded before (simulator seed 22500749)', async () => {
  const world = new World(WAY_MS)
  const parliament = new FakeParliament()
  const deaf = withoutPresident(world)
  let refusals = 6
  const alpha = new FakePriest(world, 'alpha', parliament, {
    script: (request, priest, connection) => {
      if (request.type === 'hello' || refusals === 0) return deaf(request, priest, connection)
      refusals -= 1
      return errorReply(request.id, 'OVERLOADED')
    },
  })
  const beta = new FakePriest(world, 'beta', parliament)
  const citizen = world.citizen({ at: [alpha.url, beta.url] })
  expect(await world.until(citizen.put('a', '1'))).toMatchObject({ decree: 2 })
  expect(world.now()).toBeLessThan(2 * SOON_MS)
})

test('a call that waits for long at the previous priest does not keep others from a priest that can help', async () => {
  const world = new World(WAY_MS)
  const parliament = new FakeParliament()
  const priests = ['alpha', 'beta', 'gamma'].map((name) => new FakePriest(world, name, parliament))
  const deaf = new Set<FakePriest>()
  for (const priest of priests)
    priest.script = (request) => {
      if (request.type !== 'inquiry') return priest.answer(request)
      if (request.level === 'linearizable')
        return deaf.has(priest) ? errorReply(request.id, 'NO_PRESIDENT') : priest.answer(request)
      world.after(request.left, () => priest.say(errorReply(request.id, 'BEHIND')))
      return null
    }
  const citizen = world.citizen({ at: priests.map(({ url }) => url) })
  const waits = citizen.get('a', { atLeast: 1_000, deadlineMs: 600_000 })
  await world.pass(70_000)
  const holder = priests.findIndex((priest) => priest.asked('inquiry').some(({ left }) => left > 60_000))
  const [first, second, third] = [...priests.slice(holder), ...priests.slice(0, holder)]
  for (const priest of [first, second]) if (priest !== undefined) deaf.add(priest)
  const from = world.now()
  expect(await world.until(citizen.get('a'))).toMatchObject({ by: third?.name })
  expect(world.now() - from).toBeLessThan(2 * SOON_MS)
  citizen.close()
  await expect(waits).rejects.toMatchObject({ code: 'CLOSED' })
})

test('a decree does not become doubtful because its priest was left, and then the next one too', async () => {
  const world = new World(WAY_MS)
  const parliament = new FakeParliament()
  const deaf = withoutPresident(world)
  const priests = ['alpha', 'beta', 'gamma'].map((name) => new FakePriest(world, name, parliament))
  const citizen = world.citizen({ at: priests.map(({ url }) => url) })
  await world.until(citizen.put('a', '0'))
  for (const priest of priests)
    priest.script = (request, ...there) =>
      request.type === 'inquiry' ? errorReply(request.id, 'NO_PRESIDENT') : deaf(request, ...there)
  const get = failure(world, citizen.get('a', { deadlineMs: 1_200 }))
  const put = failure(world, citizen.put('a', '1', { deadlineMs: 1_200 }))
  expect(await Promise.all([get, put])).toEqual([
    { code: 'NO_PRESIDENT', outcome: 'none' },
    { code: 'NO_PRESIDENT', outcome: 'none' },
  ])
})

test.each(['put', 'get'] as const)(
  'in a parliament that needs 3.5 s for each decree every %s is answered, however many follow',
  async (kind) => {
    const TAKES_MS = 3_500
    const world = new World(WAY_MS)
    const parliament = new FakeParliament()
    const priests = ['alpha', 'beta', 'gamma'].map((name) => new FakePriest(world, name, parliament))
    const citizen = world.citizen({ at: priests.map(({ url }) => url) })
    await world.until(citizen.put('a', '1'))
    for (const priest of priests)
      priest.script = (request, _, connection) => {
        if (!('left' in request)) return priest.answer(request)
        const say = (reply: CitizenReply | null) => reply !== null && connection.send(encodeReplies([reply]))
        const late = request.type === 'inquiry' ? 'NO_MAJORITY' : 'OUTCOME_UNKNOWN'
        if (request.left < TAKES_MS) world.after(request.left, () => say(errorReply(request.id, late)))
        world.after(TAKES_MS, () => {
          const reply = priest.answer(request)
          if (request.left >= TAKES_MS) say(reply)
        })
        return null
      }
    const calls: Promise<unknown>[] = []
    for (let n = 0; n < 100; n++) {
      calls.push(kind === 'put' ? citizen.put('a', `${n}`) : citizen.get('a'))
      await world.pass(100)
    }
    await world.until(Promise.all(calls))
  },
)

/** A parliament whose majority answers too late for any timeout. */
const tooSlow =
  (world: World): Script =>
  (request, priest) => {
    if (!('left' in request)) return priest.answer(request)
    const code = request.type === 'inquiry' ? 'NO_MAJORITY' : 'OUTCOME_UNKNOWN'
    world.after(request.left, () => priest.say(errorReply(request.id, code)))
    return null
  }

test('quick changes of president do not lengthen the timeout of a priest that is cut off', async () => {
  const world = new World(WAY_MS)
  const parliament = new FakeParliament()
  const priests = ['alpha', 'beta', 'gamma'].map((name) => new FakePriest(world, name, parliament))
  const citizen = world.citizen({ at: priests.map(({ url }) => url) })
  await world.until(citizen.put('a', '0'))
  let changes = 5
  let cutOff: FakePriest | null = null
  for (const priest of priests)
    priest.script = (request, ...there) => {
      if (request.type !== 'petition') return priest.answer(request)
      if (changes > 0) {
        changes -= 1
        world.after(50, () => priest.say(errorReply(request.id, 'OUTCOME_UNKNOWN')))
        return null
      }
      cutOff ??= priest
      return priest === cutOff ? withoutPresident(world)(request, ...there) : priest.answer(request)
    }
  const from = world.now()
  await world.until(citizen.put('a', '1'))
  expect(world.now() - from).toBeLessThan(2 * SOON_MS)
})

/** After a slow time of `slowMs` a priest keeps one petition for long. Then it is cut off, and so are `others` more. */
async function cutOffWithPetition(slowMs: number, others: number) {
  const world = new World(WAY_MS)
  const parliament = new FakeParliament()
  const names = ['alpha', 'beta', 'gamma', 'delta', 'epsilon']
  const priests = names.map((name) => new FakePriest(world, name, parliament))
  const citizen = world.citizen({ at: priests.map(({ url }) => url) })
  await world.until(citizen.put('a', '0'))
  for (const priest of priests) priest.script = tooSlow(world)
  const patient = citizen.put('a', 'patient', { deadlineMs: 120_000 })
  await world.pass(slowMs)
  const lefts = priests.map((priest) => Math.max(...priest.asked('petition').map(({ left }) => left)))
  const holder = lefts.indexOf(Math.max(...lefts))
  for (const [i, priest] of [...priests.slice(holder), ...priests.slice(0, holder)].entries())
    priest.script = i <= others ? withoutPresident(world) : (request) => priest.answer(request)
  return { world, citizen, patient }
}

test('a petition that has waited for long does not keep others from a third priest, and is answered there too', async () => {
  const { world, citizen, patient } = await cutOffWithPetition(40_000, 1)
  const from = world.now()
  await world.until(citizen.get('a'))
  await world.until(patient)
  expect(world.now() - from).toBeLessThan(3 * SOON_MS)
})

test('nor does it take up the room that later petitions need in the session', async () => {
  const { world, citizen, patient } = await cutOffWithPetition(20_000, 0)
  const from = world.now()
  for (let n = 0; n < 15; n++) {
    await world.until(Promise.all(Array.from({ length: 100 }, () => citizen.put('a', `${n}`))))
    expect(world.now() - from).toBeLessThan(3 * SOON_MS)
  }
  await world.until(patient)
})

test.each([
  ['reset', 0, 0],
  ['reset', 5_000, 0],
  ['blackhole', 5_000, 500],
] as const)('behind a balancer, a %s after %d ms holds writes up for %d ms at most', async (fault, afterMs, mostMs) => {
  const { world, parliament } = setUp()
  const balancer = new FakePriest(world, 'balancer', parliament, { priests: everyone, president: 'gamma' })
  for (const name of Object.keys(everyone)) world.hub.cut('ada', name)
  const citizen = world.citizen({ at: balancer.url, network: world.network('ada') })
  for (let round = 0; round < 3; round++) {
    await world.until(citizen.put('a', '1'))
    await world.pass(afterMs)
    world.hub[fault]('ada', 'balancer')
    await world.until(citizen.put('a', '2'), mostMs)
  }
  expect(balancer.met).toBe(4)
})

test('a citizen with failFast sends nothing of its own while its calls are answered', async () => {
  const { world, alpha } = setUp()
  const citizen = world.citizen({ at: alpha.url, failFast: true })
  await world.until(citizen.put('a', '1'))
  alpha.script = jest.fn()
  await world.pass(20_000)
  expect(alpha.script).not.toHaveBeenCalled()
})

test('an outage refuses no call of a program that was frozen since it was last found', async () => {
  const { world, alpha } = setUp()
  const citizen = world.citizen({ at: alpha.url, failFast: true })
  alpha.kill()
  await failure(world, citizen.get('a'))
  await world.pass(30_000)
  await expect(world.until(citizen.get('a'), 0)).rejects.toThrow('failFast')
  alpha.restart()
  world.sleep(5_000)
  expect(await world.until(citizen.get('a'), 1_000)).toMatchObject({ by: 'alpha' })
})

test('answers to its calls keep a citizen and its mirror in touch, and 5 s without one end that', async () => {
  const { world, parliament, alpha } = setUp({ script: serving })
  parliament.pass()
  const citizen = world.citizen({ at: alpha.url })
  const mirror = citizen.mirror({ key: 'a' })
  await world.until(mirror.ready)
  for (let n = 0; n < 10; n++) {
    await world.pass(2_000)
    expect([citizen.inTouch, mirror.inTouch]).toEqual([true, true])
    await world.until(citizen.get('a'))
  }
  expect(alpha.asked('inquiry')).toHaveLength(11)
  alpha.script = () => null
  await world.pass(5_000)
  expect([citizen.inTouch, mirror.inTouch]).toEqual([false, false])
})

test('an election makes nobody move, however long it takes', async () => {
  const { world, alpha, beta, gamma } = setUp()
  forwardsTo(alpha, gamma)
  const citizen = world.citizen({ at: urls(alpha, beta) })
  await world.until(citizen.put('a', '1'))
  alpha.president = beta.president = null
  alpha.script = (request) => {
    alpha.script = withoutPresident(world)
    return request.type === 'petition' ? errorReply(request.id, 'OUTCOME_UNKNOWN') : null
  }
  const put = citizen.put('a', '2')
  await world.pass(900)
  expect(beta.met).toBe(0)
  await world.pass(3_000)
  forwardsTo(alpha, gamma)
  await world.until(put)
  expect([beta.asked('petition'), beta.connections.size]).toEqual([[], 0])
})

test('each dial of a name begins with its next record', async () => {
  const { world, alpha } = setUp({ script: () => null })
  const network = world.network()
  const dial = jest.spyOn(network, 'dial')
  await failure(world, world.citizen({ at: alpha.url, network }).get('a'))
  expect(dial.mock.calls.slice(0, 3).map(([{ record }]) => record)).toEqual([0, 1, 2])
})

test('two of five priests that are cut off together cost one timeout', async () => {
  const priests = { ...everyone, delta: 'ws://delta:4701', epsilon: 'ws://epsilon:4701' }
  const { world, alpha, beta } = setUp({ priests, president: 'gamma' })
  for (const priest of [alpha, beta]) Object.assign(priest, { president: null, script: withoutPresident(world) })
  expect(await world.until(world.citizen({ at: alpha.url }).get('a'), SOON_MS)).toMatchObject({ by: 'gamma' })
})

describe('a broken assertion drops the connections and warns, and the call goes on', () => {
  afterEach(() => jest.restoreAllMocks())

  test.each<[string, (link: Link, ended: PriestConnection) => void]>([
    ['a welcome without a dial', (link, ended) => link.welcomed(ended)],
    ['replies from a connection that has ended', (link, ended) => link.received(ended, [])],
    ['a call that waits at such a connection', (link, ended) => link.overdue(ended, 0)],
  ])('%s', async (_, breakRule) => {
    const { mock } = jest.spyOn(Link.prototype, 'welcomed')
    const { world, alpha, beta, gamma } = setUp()
    const citizen = world.citizen({ at: urls(alpha, beta, gamma) })
    await world.until(citizen.put('a', '1'))
    alpha.kill()
    await world.until(citizen.put('a', '2'))
    beta.script = () => null
    const call = citizen.put('a', '3')
    await world.pass(10)
    expect([beta.connections.size, expectWarnings()]).toEqual([1, []])
    breakRule(mock.contexts[0], ...(mock.calls[0] as [PriestConnection]))
    await world.until(call)
    expect([beta.connections.size, gamma.met, world.now()]).toEqual([0, 1, 10])
    expect(expectWarnings('PAXON_LINK_RESET')[0]).toContain('settled')
  })
})
