import { ACQUIRE_LEVEL, DELETED_MAX, lockQuestion } from '@paxon/law'
import type { Name } from '@paxon/synod'
import { type CitizenRequest, decodeRollAnswer, encodeReplies, encodeRollAnswer, utf8 } from '@paxon/wire'
import {
  errorReply,
  FakeParliament,
  FakePriest,
  type Script,
  serving,
  withStore,
} from '../../../testing/citizen/fake-priest.ts'
import { failure, World } from '../../../testing/citizen/world.ts'
import { Citizen, type Lease, type WriteOptions } from '../src/index.ts'

const OTHER = 'f'.repeat(32)
const ttlMs = 60_000
const LOST = { code: 'LEASE_ENDED', outcome: 'none' }
const REPLACED = { code: 'WRONG_PARLIAMENT', outcome: 'none' }
const GONE = { code: 'STATE_GONE', outcome: 'none' }

/** Ada follows restores. Bob knows only `next`, the parliament that `replace` puts in the place of hers. */
function setUp(script = serving, level?: number) {
  const world = new World(1)
  const priest = (name: string, of: FakeParliament) => new FakePriest(world, name, of, { script })
  const [old, next] = [new FakeParliament(undefined, level), new FakeParliament(OTHER, level)]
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
    return alpha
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
  const [arrival, opening] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()]
  const wait = () => {
    arrival.resolve()
    return opening.promise
  }
  return { reached: arrival.promise, open: opening.resolve, wait }
}

const has = (text: string) => (request: CitizenRequest) =>
  request.type === 'petition' && Buffer.from(request.body).includes(text)

/** The former parliament carries out the petitions with `text`, unless `passes` is false, and never answers them. */
const unanswering =
  (text: string, passes: boolean): Script =>
  (request, priest, connection) => {
    if (priest.parliament.id === OTHER || !has(text)(request)) return serving(request, priest, connection)
    if (passes) priest.answer(request)
    return null
  }

describe('after a restore', () => {
  test('an update whose write was in flight does not begin again, since the backup may have it', async () => {
    const { world, old, next, ada, replace, valueAt } = setUp(unanswering('null+', true))
    const updating = ada.update('k', (value) => `${value}+`).catch((error) => error)
    await world.pass(100)
    next.restore(old)
    await replace()
    expect(await world.until(updating)).toMatchObject({ ...REPLACED, outcome: 'unknown' })
    expect(await valueAt('k')).toBe('null+')
  })

  test('the end of a lease that was in flight is repeated', async () => {
    const { world, old, next, ada, replace, valueAt } = setUp(unanswering('"end"', false))
    const lease = await world.until(ada.lease({ ttlMs }))
    await world.until(ada.put('node', 'up', { lease }))
    next.restore(old)
    void lease[Symbol.asyncDispose]()
    await world.pass(100)
    await replace()
    await world.pass(5_000)
    expect(await valueAt('node')).toBe(null)
  })

  test('a lock whose late answer was still to be confirmed is taken anew', async () => {
    let answersAcquire = false
    const renewing = Promise.withResolvers<void>()
    const script: Script = (request, priest, connection) => {
      const isRenewal = request.type === 'inquiry' && Buffer.from(request.body).includes('renew')
      if (isRenewal) renewing.resolve()
      const isMute = isRenewal || (has('"acquire"')(request) && !answersAcquire)
      return isMute && priest.parliament.id !== OTHER ? null : serving(request, priest, connection)
    }
    const { world, old, next, ada, replace, valueAt } = setUp(withStore(script), ACQUIRE_LEVEL)
    const asking = ada.acquire('l', { ttlMs: 20_000, deadlineMs: 60_000 })
    await world.pass(8_100)
    answersAcquire = true
    await world.until(renewing.promise)
    next.restore(old)
    await replace()
    await world.until(ada.put('k', 'v', { lock: await world.until(asking) }))
    expect(await valueAt('k')).toBe('v')
  })

  type Work = (lock: NonNullable<WriteOptions['lock']> | null) => Promise<void>
  test.each<[string, (citizen: Citizen, work: Work) => Promise<unknown>]>([
    ['several locks', (citizen, work) => citizen.lock(['a', 'b'], work)],
    ['a web lock', (citizen, work) => citizen.locks.request('a', work)],
    ['runOnce', (citizen, work) => citizen.runOnce('a', work)],
  ])('a write under %s fails, although the backup has the lock', async (_, under) => {
    const { world, old, next, ada, replace, valueAt } = setUp()
    const { reached, open, wait } = gate()
    const working = under(ada, async (lock) => {
      await wait()
      await ada.put('k', 'v', { lock: lock ?? undefined })
    }).catch((error) => error)
    await world.until(reached)
    next.restore(old)
    await replace()
    open()
    await world.until(working)
    expect(await valueAt('k')).toBe(null)
  })

  test('a client that is disposed of frees its lost locks', async () => {
    const { world, old, next, ada, replace, isHeld } = setUp()
    await world.until(ada.acquire('job', { ttlMs }))
    next.restore(old)
    await replace()
    await world.until(Promise.resolve(ada[Symbol.asyncDispose]()))
    expect(await isHeld('job')).toBe(false)
  })

  test('a client that is disposed of frees a lost lock when its function has ended', async () => {
    const { world, old, next, ada, replace, isHeld } = setUp()
    const { reached, open, wait } = gate()
    ada.lock('job', wait, { ttlMs }).catch(() => {})
    await world.until(reached)
    next.restore(old)
    await replace()
    const disposed = ada[Symbol.asyncDispose]()
    await world.pass(1_000)
    expect(await isHeld('job')).toBe(true)
    open()
    await world.until(disposed)
    await world.pass(100)
    expect(await isHeld('job')).toBe(false)
  })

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

  test('atomically does not commit a plain get that it has cached from the former parliament', async () => {
    const { world, old, next, ada, replace, valueAt } = setUp()
    await world.until(ada.put('k', 'backed up'))
    next.restore(old)
    await world.until(ada.put('k', 'lost'))
    const { reached, open, wait } = gate()
    let cached: ReturnType<Citizen['get']> | undefined
    const call = ada.atomically(async (tx) => {
      cached ??= ada.get('k')
      tx.put('k', `after ${(await cached).value}`)
      await wait()
    })
    await world.until(reached)
    await replace()
    open()
    expect(await failure(world, call)).toEqual({ code: 'BAD_REQUEST', outcome: 'none' })
    expect(await valueAt('k')).toBe('backed up')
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

  test('a lock is lost already when the listener of another lock releases it', async () => {
    const { world, old, next, ada, replace } = setUp()
    const first = await world.until(ada.acquire('first', { ttlMs }))
    const second = await world.until(ada.acquire('second', { ttlMs: 2 * ttlMs }))
    first.signal.addEventListener('abort', () => void second.release())
    next.restore(old)
    await replace()
    expect(await world.until(second.release())).toBe(false)
  })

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
      ada.deletePrefix('none/'),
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

describe('the commands of a law', () => {
  /** A citizen that has used both commands of its law, and whose priest has then stopped. */
  async function inOutage() {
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
    return { world, commands, replaceWith: (...names: string[]) => priest(OTHER, names) }
  }

  test('are checked again, since one that the new law lacks would halt the priests', async () => {
    const { world, commands, replaceWith } = await inOutage()
    const [deposit, gift] = [commands.deposit(), commands.gift()]
    const next = replaceWith('deposit')
    expect(await failure(world, gift)).toEqual({ code: 'BAD_REQUEST', outcome: 'none' })
    expect(await world.until(deposit)).toBe('done')
    expect(next.asked('petition')).toHaveLength(1)
  })

  test('keep their order across the switch', async () => {
    const { world, commands, replaceWith } = await inOutage()
    const deposit = commands.deposit()
    const next = replaceWith('deposit', 'gift')
    while (next.asked('hello').length < 2) await world.pass(1)
    await world.until(Promise.all([deposit, commands.gift()]))
    expect(next.parliament.executed.join()).toMatch(/deposit.*gift/)
  })
})

describe('a call stops at the switch if the former parliament has answered one of its steps:', () => {
  /**
   * Sets up a former parliament that refuses some requests for now, so that they are unsent at the switch. A petition
   * must lose its session for that, since one with a number fails at the switch anyway.
   */
  function refusing(isRefused: (request: CitizenRequest) => boolean, script: Script = serving) {
    let hasRefused = false
    return setUp((request, priest, connection) => {
      const refuses = isRefused(request) || (hasRefused && request.type === 'session')
      if (!refuses || !('left' in request) || priest.parliament.id === OTHER) return script(request, priest, connection)
      hasRefused = true
      return errorReply(request.id, request.type === 'petition' ? 'SESSION_ENDED' : 'NO_PRESIDENT')
    })
  }

  /** Serves the roll, the accounts and backups too. */
  const governing: Script = (request, priest, connection) => {
    const { name, parliament } = priest
    const answer = (id: number, body: Uint8Array) =>
      ({ type: 'answer', id, parliament: parliament.id, decree: parliament.number, by: name, body }) as const
    const roll = { seats: [{ name, incarnation: 1, since: 0 }], wanted: [name], changedAt: 0, isSettled: true }
    const terms = { read: [], write: ['shop/'], rate: null, bandwidth: null, salts: ['0'.repeat(64)] }
    switch (request.type) {
      case 'roll':
      case 'want':
        return answer(request.id, encodeRollAnswer({ ...roll, former: [], learners: [], unready: [] }))
      case 'accounts':
        return answer(request.id, utf8(JSON.stringify([[['shop', 1, [1], terms]], 1, 0])))
      case 'save':
      case 'saved':
        return answer(request.id, utf8(parliament.id))
      case 'status': {
        const reply = priest.answer(request)
        return reply?.type === 'status' ? { ...reply, status: { ...reply.status, level: 4, latestLevel: 4 } } : null
      }
      default:
        return serving(request, priest, connection)
    }
  }

  test('putAll, which must not report keys as written that the new parliament lacks', async () => {
    const { world, ada, replace, valueAt } = refusing(has('second'))
    const writing = failure(world, ada.putAll(Object.entries({ first: 'v', second: 'v' })))
    await world.pass(100)
    await replace()
    expect(await writing).toEqual({ ...REPLACED, outcome: 'unknown' })
    expect(await valueAt('second')).toBe(null)
  })

  test('deletePrefix, which would delete the keys that a restore has brought back', async () => {
    let batches = 0
    const { world, old, next, ada, replace, valueAt } = refusing((request) => has('"j/"')(request) && ++batches > 1)
    await world.until(ada.putAll(Array.from({ length: DELETED_MAX + 1 }, (_, n) => [`j/${n}`, 'v'] as const)))
    next.restore(old)
    const deleting = ada.deletePrefix('j/').catch((error) => error)
    await world.pass(100)
    await replace()
    expect(await world.until(deleting)).toMatchObject({ ...REPLACED, outcome: 'unknown' })
    expect(await valueAt('j/0')).toBe('v')
  })

  test("freeLock, which would free another client's lock", async () => {
    const { world, ada, replace, inBoth, isHeld } = refusing(has('"freeToken"'))
    const [{ token }] = await inBoth((citizen) => citizen.acquire('job'))
    const freeing = ada.freeLock('job', { token }).catch((error) => error)
    await world.pass(100)
    await replace()
    expect(await world.until(freeing)).toMatchObject(REPLACED)
    expect(await isHeld('job')).toBe(true)
  })

  test('listLocks', async () => {
    const { world, ada, replace, inBoth } = setUp()
    const names = Array.from({ length: 1_100 }, (_, n) => `${n}`.padEnd(1_000, '.'))
    await inBoth((citizen, value) => Promise.all(names.map((name) => citizen.acquire(name, { value }))))
    const locks = ada.listLocks()
    await world.until(locks.next())
    await replace()
    const readOn = async () => {
      for await (const { holders } of locks) expect(holders[0]?.value).toBe('old')
    }
    expect(await failure(world, readOn())).toEqual(GONE)
  })

  test('a backup, which would join the chunks of two states', async () => {
    const { world, ada, replace } = setUp(governing)
    const chunks = ada.backup()
    await world.until(chunks.next())
    await replace()
    expect(await failure(world, chunks.next())).toEqual(REPLACED)
  })

  test('a change of the roll, which would name the former members', async () => {
    const { world, ada, replace } = refusing(({ type }) => type === 'want', governing)
    const changing = ada.changeRoll({ add: ['delta'] }).catch((error) => error)
    await world.pass(100)
    const alpha = await replace()
    expect(await world.until(changing)).toMatchObject(REPLACED)
    expect(alpha.asked('want')).toEqual([])
  })

  test('a change of the roll that was accepted, which is not pending in the new parliament', async () => {
    const { world, ada, replace } = setUp((request, priest, connection) => {
      const reply = governing(request, priest, connection)
      if (reply?.type !== 'answer' || priest.asked('want').length === 0) return reply
      const roll = { ...decodeRollAnswer(reply.body), wanted: [priest.name, 'delta' as Name], changedAt: reply.decree }
      return { ...reply, body: encodeRollAnswer(roll) }
    })
    const changing = ada.changeRoll({ add: ['delta'] }).catch((error) => error)
    await world.pass(150)
    await replace()
    const message = expect.stringMatching(/The former parliament had accepted the change/)
    expect(await world.until(changing)).toMatchObject({ code: 'OUTCOME_UNKNOWN', message })
  })

  test('a change of an account', async () => {
    const { world, ada, replace } = refusing((request) => 'change' in request, governing)
    const limits = Citizen.accountLimits(ada)
    const [shop] = (await world.until(limits.read())).accounts
    const changing = shop && limits.replace(shop, { rate: 10, bandwidth: null }).catch((error) => error)
    await world.pass(100)
    const alpha = await replace()
    expect(await world.until(Promise.resolve(changing))).toMatchObject(REPLACED)
    expect(alpha.asked('accounts')).toEqual([])
  })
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

  test.each<[string, (citizen: Citizen, lease: Lease) => Promise<unknown>]>([
    ['beside the value of cas', (citizen, lease) => citizen.cas('k', { ifAbsent: true, to: 'v', lease })],
    ['in a put of atomically', (citizen, lease) => citizen.atomically((tx) => tx.put('k', 'v', { lease }))],
    ['as the options of such a put', (citizen, lease) => citizen.atomically((tx) => tx.put('k', 'v', lease))],
    ['in an update', (citizen, lease) => citizen.update('k', () => 'v', { lease })],
    [
      'in an else step',
      (citizen, lease) =>
        citizen.transact({ if: [{ key: 'k', is: '' }], then: [], else: [{ put: 'k', value: 'v', lease }] }),
    ],
  ])("a lease that is given %s binds no key to another client's", async (_, write) => {
    const { world, ada, replace, inBoth } = setUp()
    const [hers] = await inBoth((citizen) => citizen.lease())
    await replace()
    expect(await failure(world, write(ada, hers))).toEqual(LOST)
  })

  test("a registration takes a new lease, and leaves another client's alone", async () => {
    const { world, ada, bob, replace, valueAt } = setUp()
    const registering = ada.register('node', 'hers', { onError: () => {} })
    const [registration, his] = await world.until(Promise.all([registering, bob.lease()]))
    expect((await world.until(ada.get('node'))).lease).toBe(his.id)
    await replace()
    await world.pass(5_000)
    expect(await valueAt('node')).toBe('hers')
    await world.until(registration.end())
    expect([await valueAt('node'), await world.until(his.end())]).toEqual([null, true])
  })

  test('a displaced registration does not take a key with its former numbers for its own', async () => {
    const { world, ada, replace, inBoth, valueAt } = setUp()
    const [hers] = await inBoth((citizen, name) => citizen.register('node', name, { onError: () => {} }))
    await world.until(ada.put('node', 'of a newer instance'))
    // A `set` makes the registration read the key.
    void hers.set('displaced')
    await world.pass(100)
    await replace()
    await world.pass(5_000)
    expect(await valueAt('node')).toBe('new')
  })

  test('a page of typed keys does not go on either, although `json` is called anew', async () => {
    const { world, ada, replace, inBoth } = setUp()
    await inBoth((citizen, name) => citizen.json('j/').putAll(Object.entries({ a: name, b: name })))
    const { next } = await world.until(ada.json('j/').page({}, { limit: 1 }))
    await replace()
    expect(await failure(world, ada.json('j/').page({}, { after: next ?? '' }))).toEqual(GONE)
  })

  test("a request for a lock that has waited through the outage does not use another client's lease", async () => {
    const { world, ada, bob, stop, replace, inBoth } = setUp()
    await inBoth((citizen) => citizen.acquire('job'))
    await stop()
    const acquiring = ada.acquire('other')
    await replace()
    await world.until(acquiring)
    const [his, hers] = await world.until(Promise.all([bob.lockStatus('job'), bob.lockStatus('other')]))
    expect(hers.holders).toHaveLength(1)
    expect(hers.holders[0]?.lease).not.toBe(his.holders[0]?.lease)
  })

  test("runOnce does not record its work under another client's token", async () => {
    const { world, ada, bob, replace, valueAt } = setUp()
    const [hers, his] = [gate(), gate()]
    const running = ada.runOnce('job', hers.wait).catch((error) => error)
    void bob.runOnce('job', his.wait)
    await world.until(Promise.all([hers.reached, his.reached]))
    await replace()
    hers.open()
    expect(await world.until(running)).toMatchObject({ code: 'LEASE_ENDED' })
    expect(await valueAt('once/job')).toBe('not yet finished')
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
    expect(await failure(world, ada.page({}, { after: next ?? '' }))).toEqual(GONE)
    const again = await world.until(ada.page({}, { limit: 1 }))
    expect(again.next).toBe(next)
    await world.until(ada.page({}, { limit: 1, after: next ?? '' }))
    const readOn = async () => {
      for await (const { value } of entries) expect(value.slice(0, 3)).toBe('old')
    }
    expect(await failure(world, readOn())).toEqual(GONE)
  })
})

test.each([
  ['a restore', ['old', null]],
  ['a new founding', ['old', null, 'new']],
])("after %s, leaders tells this client's lost term from another's with the same numbers", async (how, expected) => {
  // A priest serves a watch from its own state, so that is faster than an answer from a majority.
  const { world, old, next, ada, replace, inBoth } = setUp((request, priest, connection) => {
    if (request.type === 'watch' && 'lock' in request.topic) {
      const body = priest.parliament.inquire(lockQuestion(request.topic.lock))
      return { type: 'state', id: request.id, decree: priest.parliament.number, body }
    }
    const reply = serving(request, priest, connection)
    if (reply?.type !== 'answer') return reply
    world.after(20, () => connection.send(encodeReplies([reply])))
    return null
  })
  await inBoth((citizen, value) => citizen.acquire('chief', { value }))
  if (how === 'a restore') next.restore(old)
  const shown: unknown[] = []
  void (async () => {
    for await (const leader of ada.leaders('chief')) shown.push(leader?.value ?? null)
  })()
  await world.pass(100)
  await replace()
  await world.pass(5_000)
  expect(shown).toEqual(expected)
})

test('without a switch, leaders does not show a term that this client has lost, although its watch lags', async () => {
  let repeatState = () => {}
  const { world, old, ada } = setUp((request, priest, connection) => {
    if (request.type !== 'watch') return serving(request, priest, connection)
    const body = old.inquire(lockQuestion('chief'))
    repeatState = () => connection.send(encodeReplies([{ type: 'state', id: request.id, decree: old.number, body }]))
    repeatState()
    return null
  })
  const held = await world.until(ada.acquire('chief', { value: 'ada' }))
  const shown: unknown[] = []
  void (async () => {
    for await (const leader of ada.leaders('chief')) shown.push(leader?.value ?? null)
  })()
  await world.pass(100)
  old.expire(...(await world.until(ada.lockStatus('chief'))).holders.map(({ lease }) => lease))
  while (!held.signal.aborted) await world.pass(100)
  repeatState()
  await world.pass(100)
  expect(shown).toEqual(['ada', null])
})
