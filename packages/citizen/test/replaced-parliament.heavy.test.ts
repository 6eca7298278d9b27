import { utf8 } from '@paxon/wire'
import { FakeParliament, FakePriest, serving } from '../../../testing/citizen/fake-priest.js'
import { failure, World } from '../../../testing/citizen/world.js'
import type { Citizen } from '../src/index.js'
import { settleable } from '../src/signals.js'

const OTHER = 'f'.repeat(32)
const ttlMs = 60_000
const LOST = { code: 'LEASE_ENDED', outcome: 'none' }

/** Ada follows restores. Bob knows only `next`, the parliament that `replace` puts in the place of hers. */
function setUp() {
  const world = new World(1)
  const priest = (name: string, of: FakeParliament) => new FakePriest(world, name, of, { script: serving })
  const [old, next] = [new FakeParliament(undefined, 4), new FakeParliament(OTHER, 4)]
  let alpha = priest('alpha', old)
  const ada = world.citizen({ at: alpha.url, followRestore: true })
  const bob = world.citizen({ at: priest('beta', next).url })
  const stop = async () => {
    alpha.kill()
    await world.pass(10)
  }
  const replace = async () => {
    await stop()
    alpha = priest('alpha', next)
    await world.until(ada.get('any'))
  }
  /** Does the same in both parliaments, so that they give out the same numbers. */
  const inBoth = <T>(act: (citizen: Citizen, name: string) => Promise<T>) =>
    world.until(Promise.all([act(ada, 'old'), act(bob, 'new')]))
  const isHeld = async (name: string) => (await world.until(bob.lockStatus(name))).holders.length > 0
  const valueAt = async (key: string) => (await world.until(bob.get(key))).value
  return { world, old, next, ada, bob, stop, replace, inBoth, isHeld, valueAt }
}

/** A function's first run waits at `reached` until `open` is called. */
function gate() {
  const [arrival, opening] = [settleable(), settleable()]
  const wait = () => {
    arrival.resolve()
    return opening.promise
  }
  return { reached: arrival.promise, open: opening.resolve, wait }
}

describe('after a restore', () => {
  test('atomically does not combine the reads of two parliaments', async () => {
    const { world, old, next, ada, replace } = setUp()
    await world.until(ada.putAll(Object.entries({ a: '50', b: '50' })))
    next.restore(old)
    await world.until(ada.putAll(Object.entries({ a: '20', b: '80' })))
    const { reached, open, wait } = gate()
    const sum = ada.atomically(async (tx) => {
      const { value } = await tx.get('a')
      await wait()
      return Number(value) + Number((await tx.get('b')).value)
    })
    await world.until(reached)
    await replace()
    open()
    expect(await world.until(sum)).toBe(100)
  })

  test('a lock that was released after the backup is freed, and comes back with a higher token', async () => {
    const { world, old, next, ada, replace } = setUp()
    const first = await world.until(ada.acquire('job', { ttlMs }))
    next.restore(old)
    await world.until(first.release())
    const later = await world.until(ada.lock('job', ({ token }) => token, { ttlMs }))
    await replace()
    await world.pass(100)
    expect((await world.until(ada.acquire('job', { ttlMs, waitMs: 0 })))?.token).toBeGreaterThan(later)
  })

  test.each(['at its release', 'after a fifth of its TTL'])(
    'a held lock is lost at once, and freed %s',
    async (when) => {
      const { world, old, next, ada, replace, isHeld } = setUp()
      const held = await world.until(ada.acquire('job', { ttlMs }))
      next.restore(old)
      await replace()
      expect(held.signal.reason).toMatchObject({ code: 'LEASE_ENDED' })
      expect(await failure(world, ada.put('k', 'v', { lock: held }))).toEqual(LOST)
      await world.pass(ttlMs / 6)
      expect(await isHeld('job')).toBe(true)
      if (when === 'at its release') expect(await world.until(held.release())).toBe(false)
      else await world.pass(ttlMs / 30)
      expect(await isHeld('job')).toBe(false)
    },
  )

  test.each(['released', 'not released'])('a lock that was lost in the outage and %s is freed', async (how) => {
    const { world, old, next, ada, stop, replace, isHeld } = setUp()
    const held = await world.until(ada.acquire('job'))
    next.restore(old)
    await stop()
    await world.pass(20_000)
    if (how === 'released') await world.until(held.release())
    await replace()
    await world.pass(2_000)
    expect(await isHeld('job')).toBe(false)
  })

  test('a plain lease lives on, and the calls of the outage succeed', async () => {
    const { world, old, next, ada, stop, replace, valueAt } = setUp()
    const lease = await world.until(ada.lease())
    await world.until(ada.lock('job', () => {}))
    next.restore(old)
    await stop()
    const calls = Promise.all([
      ada.put('node', 'up', { lease }),
      ada.update('n', (value) => `${value}+`),
      ada.expire('n', { ttlMs }),
      ada.json('j/').put('k', 1),
      ada.putAll([['k', 'v']]),
      ada.lock('other', () => {}),
    ])
    await replace()
    await world.until(calls)
    await world.pass(ttlMs / 2)
    expect([lease.signal.aborted, await valueAt('node'), await valueAt('n')]).toEqual([false, 'up', 'null+'])
    expect(await world.until(lease.end())).toBe(true)
  })

  test('runOnce records work that has not used its signal, if the backup shows that it had begun', async () => {
    const { world, old, next, ada, bob, replace } = setUp()
    const { reached, open, wait } = gate()
    const running = ada.runOnce('job', () => wait().then(() => 'first'))
    await world.until(reached)
    next.restore(old)
    await replace()
    open()
    await world.until(running)
    expect(await world.until(bob.runOnce('job', () => 'second'))).toEqual({ ran: false, result: 'first' })
  })
})

test('the commands of a law are checked again, since one that the new law lacks would halt the priests', async () => {
  const world = new World(1)
  const priest = (id: string, command: readonly string[]) => {
    const alpha = new FakePriest(world, 'alpha', new FakeParliament(id))
    alpha.script = (request) => {
      const reply = alpha.answer(request)
      const told =
        request.type === 'inquiry' ? { command, question: [], hasTerms: true } : { result: 'done', wrote: '' }
      return reply?.type === 'answer' && request.type !== 'session'
        ? { ...reply, body: utf8(JSON.stringify(told)) }
        : reply
    }
    return alpha
  }
  const old = priest('a'.repeat(32), ['deposit', 'gift'])
  type Commands = Record<'deposit' | 'gift', () => string>
  const { commands } = world
    .citizen({ at: old.url, followRestore: true })
    .law<{ commands: Commands; questions: Record<never, never> }>()
  await world.until(Promise.all([commands.deposit(), commands.gift()]))
  old.kill()
  await world.pass(10)
  const [deposit, gift] = [commands.deposit(), commands.gift()]
  const next = priest(OTHER, ['deposit'])
  expect(await failure(world, gift)).toEqual({ code: 'BAD_REQUEST', outcome: 'none' })
  expect(await world.until(deposit)).toBe('done')
  expect(next.asked('petition')).toHaveLength(1)
})

describe('after a new founding, where equal numbers mean other things,', () => {
  test('an update does not write what it has computed from the former value', async () => {
    const { world, ada, replace, inBoth, valueAt } = setUp()
    await inBoth((citizen, name) => citizen.put('k', name))
    const { reached, open, wait } = gate()
    const updating = ada.update('k', (value) => wait().then(() => `${value}+`))
    await world.until(reached)
    await replace()
    open()
    await world.until(updating)
    expect(await valueAt('k')).toBe('new+')
  })

  test('an update does not start from the value that an earlier one has left in the queue', async () => {
    const { world, ada, replace, inBoth } = setUp()
    await inBoth((citizen, name) => citizen.put('k', name))
    await world.until(ada.putAll(Object.entries({ a: '', b: '', c: '' })))
    const { reached, open, wait } = gate()
    const first = ada.update('k', (value) => wait().then(() => value))
    await world.until(reached)
    const second = ada.update('k', (value) => wait().then(() => value))
    await replace()
    const third = ada.update('k', (value) => value)
    await world.pass(10)
    open()
    expect((await world.until(Promise.all([third, first, second])))[0].value).toBe('new')
  })

  test("a lease is lost, and neither ends nor uses another client's", async () => {
    const { world, ada, replace, inBoth, stop } = setUp()
    const [hers, his] = await inBoth((citizen) => citizen.lease())
    expect(hers.id).toBe(his.id)
    await stop()
    const queued = ada.put('k', 'v', { lease: hers })
    queued.catch(() => {})
    await replace()
    expect(await failure(world, queued)).toEqual(LOST)
    expect(await failure(world, ada.transact({ then: [{ put: 'k', value: 'v', lease: hers }] }))).toEqual(LOST)
    expect(hers.signal.aborted).toBe(true)
    expect(await world.until(hers.end())).toBe(false)
    expect(await world.until(his.end())).toBe(true)
  })

  test("a lock neither fences a write with another client's token, nor frees that client's lock", async () => {
    const { world, ada, replace, inBoth, isHeld } = setUp()
    const [hers, his] = await inBoth((citizen) => citizen.acquire('job'))
    expect(hers.token).toBe(his.token)
    await replace()
    expect(await failure(world, ada.put('k', 'v', { lock: hers }))).toEqual(LOST)
    expect(await world.until(hers.release())).toBe(false)
    await world.pass(5_000)
    expect(await isHeld('job')).toBe(true)
  })

  test('a list and a page do not go on in a view with the same decree number', async () => {
    const { world, ada, replace, inBoth } = setUp()
    const fill = (name: string) => [...'abcdefghijkl'].map((key) => [key, name.repeat(50_000)] as const)
    await inBoth((citizen, name) => citizen.putAll(fill(name)))
    const { next } = await world.until(ada.page({}, { limit: 1 }))
    const entries = ada.list({})
    await world.until(entries.next())
    await replace()
    const gone = { code: 'STATE_GONE', outcome: 'none' }
    expect(await failure(world, ada.page({}, { after: next ?? '' }))).toEqual(gone)
    const again = await world.until(ada.page({}, { limit: 1 }))
    expect(again.next).toBe(next)
    await world.until(ada.page({}, { limit: 1, after: next ?? '' }))
    const readOn = async () => {
      for await (const { value } of entries) expect(value.slice(0, 3)).toBe('old')
    }
    expect(await failure(world, readOn())).toEqual(gone)
  })
})
