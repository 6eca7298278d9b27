import type { Network } from '@paxon/messenger'
import { CLOSE } from '@paxon/wire'
import { FakeParliament, FakePriest, serving } from '../../../../testing/citizen/fake-priest.ts'
import { failure, World } from '../../../../testing/citizen/world.ts'
import type { Citizen, CitizenOptions } from '../../src/index.ts'

const OTHER = 'f'.repeat(32)
const key = { key: 'a' }

/** A citizen that has written and watches at the first of three priests. */
async function setUp(options: Partial<CitizenOptions> = {}) {
  const world = new World()
  const parliament = new FakeParliament()
  const start = (name: string, of = parliament) => new FakePriest(world, name, of, { script: serving })
  const priests = [start('alpha'), start('beta'), start('gamma')] as const
  const citizen = world.citizen({ at: priests.map(({ url }) => url), ...options })
  for (const value of '123') await world.until(citizen.put('a', value))
  const events = citizen.watch(key)
  await world.until(events.next())
  /** Another parliament takes the place of the first, at these addresses. The others are dead. */
  const restore = (...names: string[]) => {
    for (const priest of priests) priest.kill()
    const other = new FakeParliament(OTHER)
    return names.map((name) => start(name, other))
  }
  return { world, priests, citizen, events, restore }
}

describe('after a restore', () => {
  test.each([
    [['alpha', 'beta', 'gamma'], 100],
    [['alpha', 'beta'], 6_000],
    [['beta', 'gamma'], 6_000],
    [['beta'], 6_000],
  ])('at %p, watches end within %i ms and calls say why they fail', async (names, ms) => {
    const { world, citizen, events, restore } = await setUp()
    restore(...names)
    expect(await failure(world, events.next())).toEqual({ code: 'WRONG_PARLIAMENT', outcome: 'none' })
    expect(world.now()).toBeLessThan(ms)
    expect(await failure(world, citizen.get('a'))).toEqual({ code: 'WRONG_PARLIAMENT', outcome: 'none' })
  })

  test('watches, new calls and calls that were under way name the cure', async () => {
    const { world, priests, citizen, events, restore } = await setUp()
    for (const priest of priests) priest.script = () => null
    const messageOf = (call: Promise<unknown>) => call.then(String, (error) => error.message)
    const underWay = [events.next(), citizen.get('a')].map(messageOf)
    await world.pass(1)
    restore('alpha', 'beta', 'gamma')
    for (const message of [...underWay, messageOf(citizen.put('a', '1'))])
      expect(await world.until(message)).toMatch(/restart this program.*followRestore/)
  })

  test('with another secret and a dead address, a watch ends too', async () => {
    const { world, events, restore } = await setUp()
    for (const priest of restore('alpha', 'beta'))
      priest.script = (_request, _priest, connection) => {
        connection.close(CLOSE.UNPROVED, 'another secret')
        return null
      }
    expect(await failure(world, events.next())).toMatchObject({ code: 'WRONG_SECRET' })
  })

  test('with followRestore, a watch that finds the other parliament takes the calls along', async () => {
    const { world, citizen, events, restore } = await setUp({ followRestore: true })
    const [beta] = restore('beta')
    expect((await world.until(events.next())).value).toMatchObject({ kind: 'state', first: true })
    await world.until(citizen.put('b', '1'))
    expect(beta?.requests.map(({ type }) => type).slice(-2)).toEqual(['session', 'petition'])
    expect(beta?.asked('petition')).toHaveLength(1)
  })

  test('with followRestore, a call that finds it takes the watches along, which forget their decrees', async () => {
    const { world, priests, citizen, events } = await setUp({ followRestore: true })
    const [alpha] = priests
    const [forCalls] = alpha.connections
    const other = new FakePriest(world, 'delta', new FakeParliament(OTHER), { script: serving })
    for (const priest of priests) priest.script = (request, _priest, connection) => serving(request, other, connection)
    forCalls?.terminate()
    await world.until(citizen.get('a'))
    expect((await world.until(events.next(), 1_000)).value).toMatchObject({ kind: 'state', first: true })
    expect(alpha.asked('watch')[1]).toMatchObject({ after: null, seen: 0 })
  })

  test('followRestore does not lead to a parliament that is only at a learnt address', async () => {
    const world = new World()
    const priests = { alpha: 'ws://alpha:4701', beta: 'ws://beta:4701' }
    const alpha = new FakePriest(world, 'alpha', new FakeParliament(), { script: serving, priests })
    new FakePriest(world, 'beta', new FakeParliament(OTHER), { script: serving })
    const events = world.citizen({ at: alpha.url, followRestore: true }).watch(key)
    await world.until(events.next())
    alpha.kill()
    expect(await failure(world, events.next())).toMatchObject({ code: 'WRONG_PARLIAMENT' })
  })
})

test.each([false, true])(
  'a priest of another parliament changes nothing while one of its own answers (followRestore: %p)',
  async (followRestore) => {
    const { world, priests, citizen, events, restore } = await setUp({ followRestore })
    restore('gamma')
    const [alpha] = priests
    alpha.restart()
    for (let i = 0; i < 8; i++) {
      expect((await world.until(events.next())).value).toMatchObject({ kind: 'state' })
      expect(await world.until(citizen.get('a'))).toMatchObject({ value: '3' })
      await world.pass(1_000)
      alpha.cut()
    }
  },
)

describe('a citizen that was given one address outlives all priests that it first knew', () => {
  const call = (world: World, citizen: Citizen) => world.until(citizen.get('a'))
  const watch = (world: World, citizen: Citizen) => world.until(citizen.watch(key).next())

  test.each([
    ['calls', 'calls', call, call],
    ['watches', 'watches', watch, watch],
    ['calls', 'watches', call, watch],
    ['watches', 'calls', watch, call],
  ])('a later welcome on the connection for %s serves its %s', async (_first, _then, first, then) => {
    const world = new World()
    const parliament = new FakeParliament()
    const alpha = new FakePriest(world, 'alpha', parliament, { script: serving, president: 'alpha' })
    const delta = new FakePriest(world, 'delta', parliament, { script: serving })
    const citizen = world.citizen({ at: alpha.url })
    parliament.pass()
    await first(world, citizen)
    alpha.welcomeAgain({ delta: delta.url })
    await world.pass(10)
    alpha.kill()
    await then(world, citizen)
    expect(delta.asked(then === call ? 'inquiry' : 'watch')).not.toEqual([])
  })

  test('a priest that hears no president does not make it forget addresses', async () => {
    const world = new World()
    const parliament = new FakeParliament()
    const alpha = new FakePriest(world, 'alpha', parliament, { president: 'alpha' })
    const delta = new FakePriest(world, 'delta', parliament)
    const citizen = world.citizen({ at: alpha.url })
    await call(world, citizen)
    alpha.welcomeAgain({ delta: delta.url })
    alpha.president = null
    alpha.welcomeAgain({ alpha: alpha.url, beta: 'ws://beta:4701' })
    await world.pass(10)
    alpha.kill()
    expect(await call(world, citizen)).toMatchObject({ by: 'delta' })
  })

  test('calls go to a president that was not there at first', async () => {
    const world = new World()
    const parliament = new FakeParliament()
    const alpha = new FakePriest(world, 'alpha', parliament, { president: 'alpha' })
    const delta = new FakePriest(world, 'delta', parliament, { president: 'delta' })
    const citizen = world.citizen({ at: alpha.url })
    await call(world, citizen)
    alpha.welcomeAgain({ alpha: alpha.url, delta: delta.url })
    alpha.script = (request) => delta.answer(request)
    await world.keepBusy(citizen)
    await call(world, citizen)
    expect(delta.asked('inquiry')).toHaveLength(1)
  })
})

describe('where TLS fails', () => {
  /** A citizen for which TLS fails at the addresses in `failing`. Nobody listens at beta's. */
  function citizenWithTls(...names: string[]) {
    const world = new World()
    const alpha = new FakePriest(world, 'alpha', new FakeParliament(), { script: serving })
    const at = names.map((name) => alpha.url.replace('alpha', name))
    const failing = new Set([alpha.url])
    const inner = world.network()
    const network: Network = {
      listen() {},
      dial: (options, done) =>
        failing.has(options.url)
          ? world.after(0, () => done(null, { kind: 'tls', message: 'expired' }))
          : inner.dial(options, done),
    }
    return { world, alpha, failing, citizen: world.citizen({ at, network }) }
  }
  const refusal = { code: 'UNREACHABLE', message: expect.stringContaining('expired') }

  test('at all addresses of a new citizen, its call fails at once', async () => {
    const { world, citizen } = citizenWithTls('alpha')
    await expect(world.until(citizen.get('a'), 100)).rejects.toMatchObject(refusal)
  })

  test('and another address is dead, the call waits for that one, and then names the cause', async () => {
    const { world, citizen } = citizenWithTls('alpha', 'beta')
    await expect(world.until(citizen.get('a'))).rejects.toMatchObject(refusal)
    expect(world.now()).toBeGreaterThanOrEqual(10_000)
  })

  test('after the citizen was connected, a watch waits until that is mended', async () => {
    const { world, alpha, failing, citizen } = citizenWithTls('alpha')
    failing.clear()
    const events = citizen.watch(key)
    await world.until(events.next())
    failing.add(alpha.url)
    alpha.kill()
    let hasEnded = false
    events.next().catch(() => {
      hasEnded = true
    })
    await world.pass(30_000)
    expect(hasEnded).toBe(false)
    citizen.close()
  })
})
