import { isRenewal, leaseBody, lockBody } from '@paxon/law'
import { FakeParliament, FakePriest } from '../../../../testing/citizen/fake-priest.ts'
import { failure, World } from '../../../../testing/citizen/world.ts'
import type { Citizen, HeldLock } from '../../src/index.ts'

const TTL = 10_000

/** A parliament that ends leases, and two citizens on hosts of their own. */
function setUp() {
  const world = new World(1)
  const parliament = new FakeParliament()
  parliament.endLeases(world)
  const alpha = new FakePriest(world, 'alpha', parliament)
  const [ada, bob] = [world.citizen({ at: alpha.url }), world.citizen({ at: alpha.url })]
  const cut = (host: string) => {
    world.hub.cut(host, 'alpha')
    world.hub.cut('alpha', host)
  }
  const mend = (host: string) => {
    world.hub.mend(host, 'alpha')
    world.hub.mend('alpha', host)
  }
  return { world, parliament, alpha, ada, bob, cutAda: () => cut('citizen-1'), mendAda: () => mend('citizen-1') }
}

const isHeld = async (world: World, citizen: Citizen, name = 'l') =>
  (await world.until(citizen.lockStatus(name))).holders.length > 0

/** Resolves when the signal aborts. */
const aborted = (signal: AbortSignal) =>
  new Promise<void>((resolve) => signal.addEventListener('abort', () => resolve()))

describe('lock', () => {
  test('runs the work, gives its result, and frees the lock, also when the work throws', async () => {
    const { world, ada, bob } = setUp()
    const work = async ({ name, token, signal }: HeldLock) => {
      expect(signal.aborted).toBe(false)
      expect(await ada.transact({ if: [{ held: name, token }], then: [] })).toMatchObject({ ok: true })
      expect(await bob.acquire(name, { waitMs: 0 })).toBeNull()
      return token
    }
    const first = await world.until(ada.lock('l', work))
    expect(await isHeld(world, bob)).toBe(false)
    const broken = ada.lock('l', () => {
      throw new Error('no work')
    })
    await expect(world.until(broken)).rejects.toThrow('no work')
    expect(await world.until(bob.lock('l', ({ token }) => token))).toBeGreaterThan(first)
  })

  test('has one signal, which a copy has too, and which says why even if it is first looked at after the loss', async () => {
    const { world, ada } = setUp()
    const [copied, unseen] = await world.until(Promise.all([ada.acquire('copied'), ada.acquire('unseen')]))
    const { signal } = { ...copied }
    expect(signal).toBe(copied.signal)
    // Frameworks for pages keep their state behind proxies.
    expect(new Proxy(copied, {}).signal).toBe(signal)
    expect(signal.aborted).toBe(false)
    ada.close()
    for (const lost of [signal, unseen.signal])
      expect(lost).toMatchObject({ aborted: true, reason: { code: 'CLOSED' } })
  })

  test('lets contenders work one after another, also those of one citizen, in the order in which they came', async () => {
    const { world, ada, bob } = setUp()
    const story: string[] = []
    const worker = (citizen: Citizen, me: string) =>
      citizen.lock('l', async () => {
        story.push(`${me} begins`)
        await new Promise<void>((done) => world.after(10, done))
        story.push(`${me} ends`)
      })
    const workers = [ada, ada, bob, ada, bob].map((citizen, i) => worker(citizen, String(i)))
    await world.until(Promise.all(workers))
    expect(story).toHaveLength(10)
    for (let i = 0; i < 10; i += 2) expect(story[i + 1]).toBe(story[i]?.replace('begins', 'ends'))
  })

  test('keeps out a second caller of the same citizen', async () => {
    const { world, ada } = setUp()
    const held = await world.until(ada.acquire('l'))
    const second = await world.until(ada.acquire('l', { waitMs: 0 }))
    expect([held.signal.aborted, second?.token ?? null]).toEqual([false, null])
  })

  test('is LOCKED if others hold the lock for waitMs, and leaves the queue', async () => {
    const { world, ada, bob } = setUp()
    const held = await world.until(ada.acquire('l'))
    const before = world.now()
    const waiting = bob.lock('l', () => 'never', { waitMs: 500 })
    expect(await failure(world, waiting)).toEqual({ code: 'LOCKED', outcome: 'none' })
    await expect(waiting).rejects.toThrow(/ lock "[^"]+" /)
    expect(world.now() - before).toBeGreaterThanOrEqual(500)
    expect(world.now() - before).toBeLessThan(600)
    expect(await world.until(bob.lockStatus('l'))).toMatchObject({ holders: [{ token: held.token }], waiting: [] })
  })

  test('rejects with LEASE_ENDED if the lock was lost, although the work has ended well', async () => {
    const { world, ada, bob, cutAda, mendAda } = setUp()
    const work = ada.lock('l', async ({ signal }) => {
      cutAda()
      await aborted(signal)
      mendAda()
      return 'done'
    })
    expect(await failure(world, work)).toEqual({ code: 'LEASE_ENDED', outcome: 'unknown' })
    expect(await world.until(bob.lock('l', () => 'free'))).toBe('free')
  })
})

describe('a holder that is cut off', () => {
  test('is told before anybody else can get the lock, and an abort is final', async () => {
    const { world, ada, bob, cutAda, mendAda } = setUp()
    const held = await world.until(ada.acquire('l', { ttlMs: TTL }))
    await world.pass(3 * TTL)
    expect(held.signal.aborted).toBe(false)
    const bobs = bob.acquire('l')
    const cutAt = world.now()
    cutAda()
    await world.until(aborted(held.signal))
    const toldAfter = world.now() - cutAt
    expect(toldAfter).toBeLessThanOrEqual(0.8 * TTL)
    expect(toldAfter).toBeGreaterThan(TTL / 2)
    expect(held.signal.reason).toMatchObject({ code: 'LEASE_ENDED', message: expect.stringMatching(/did not answer/) })
    const { token } = await world.until(bobs)
    expect(token).toBeGreaterThan(held.token)
    expect(world.now() - cutAt).toBeGreaterThan(toldAfter + 0.1 * TTL)
    mendAda()
    await world.pass(TTL)
    expect(held.signal.aborted).toBe(true)
    expect(await world.until(held.release())).toBe(false)
    expect(await isHeld(world, bob)).toBe(true)
  })

  test('is told in time although the answer to its last renewal was slow', async () => {
    const { world, alpha, ada, bob, cutAda } = setUp()
    const held = await world.until(ada.acquire('l', { ttlMs: TTL }))
    // The priest renews the lease at once, but its answer takes longer than the holder's margin of a fifth of the TTL.
    const renewed = new Promise<void>((resolve) => {
      alpha.script = (request) => {
        const reply = alpha.answer(request)
        if (reply === null || request.type !== 'inquiry' || !isRenewal(request.body)) return reply
        alpha.script = (later) => (later.type === 'inquiry' && isRenewal(later.body) ? null : alpha.answer(later))
        world.after(0.3 * TTL, () => {
          alpha.say(reply)
          world.after(10, resolve)
        })
        return null
      }
    })
    await world.until(renewed)
    cutAda()
    alpha.script = (request) => alpha.answer(request)
    expect(held.signal.aborted).toBe(false)
    while (await isHeld(world, bob)) await world.pass(100)
    expect(held.signal.aborted).toBe(true)
  })

  test('does not take a late report of its earlier hold for a new grant', async () => {
    const { world, alpha, ada, bob } = setUp()
    const first = await world.until(ada.acquire('l', { ttlMs: TTL }))
    const renewed = new Promise<() => void>((resolve) => {
      alpha.script = (request) => {
        const reply = alpha.answer(request)
        if (reply === null || request.type !== 'inquiry' || !isRenewal(request.body)) return reply
        alpha.script = (later) => alpha.answer(later)
        resolve(() => alpha.say(reply))
        return null
      }
    })
    const answerRenewal = await world.until(renewed)
    await world.until(first.release())
    await world.until(bob.acquire('l'))
    // Ada waits with the same lease, which the answer still shows as the holder.
    const second = ada.acquire('l', { ttlMs: TTL, waitMs: 1_000 })
    await world.pass(100)
    answerRenewal()
    expect((await world.until(second))?.token).toBeUndefined()
  })

  test('is told at the next check after its machine has slept, although timers stood still', async () => {
    const { world, ada } = setUp()
    const held = await world.until(ada.acquire('l', { ttlMs: TTL }))
    world.sleep(TTL)
    await world.pass(1_000)
    expect(held.signal.reason.message).toMatch(/stood still/)
  })

  test('gets another lock under a lease that lives, also if it asks as soon as it is told', async () => {
    const { world, ada, bob } = setUp()
    const held = await world.until(ada.acquire('l', { ttlMs: TTL }))
    const another = aborted(held.signal).then(() => ada.acquire('other', { ttlMs: TTL }))
    const atOnce = new Promise<HeldLock>((resolve, reject) => {
      held.signal.addEventListener('abort', () => ada.acquire('third', { ttlMs: TTL }).then(resolve, reject))
    })
    // The parliament still counts the old lease, whose last fifth is not over.
    world.sleep(0.85 * TTL)
    for (const { name, signal } of await world.until(Promise.all([another, atOnce]))) {
      const bobs = bob.acquire(name, { waitMs: 3 * TTL })
      expect(await world.until(bobs)).toBeNull()
      expect(signal.aborted).toBe(false)
    }
  })

  test('learns of a lease that the parliament has ended from the answer to its next renewal', async () => {
    const { world, parliament, ada } = setUp()
    const lease = await world.until(ada.lease({ ttlMs: TTL }))
    parliament.expire(lease.id)
    await world.pass(TTL / 2)
    expect(lease.signal.aborted).toBe(true)
    expect(await world.until(lease.end())).toBe(false)
  })
})

describe('waiting', () => {
  test('ends at once when the signal aborts, and the place in the queue is given up', async () => {
    const { world, ada, bob } = setUp()
    const held = await world.until(ada.acquire('l'))
    const user = new AbortController()
    const waiting = bob.acquire('l', { signal: user.signal })
    await world.pass(100)
    expect((await world.until(ada.lockStatus('l'))).waiting).toHaveLength(1)
    const before = world.now()
    user.abort()
    expect(await failure(world, waiting)).toEqual({ code: 'ABORTED', outcome: 'none' })
    expect(world.now()).toBe(before)
    await world.pass(10)
    expect((await world.until(ada.lockStatus('l'))).waiting).toEqual([])
    await world.until(held.release())
    expect(await isHeld(world, ada)).toBe(false)
  })

  test('does not begin if the signal has aborted before', async () => {
    const { world, parliament, ada } = setUp()
    const refused = ada.acquire('l', { signal: AbortSignal.abort() })
    expect(await failure(world, refused)).toEqual({ code: 'ABORTED', outcome: 'none' })
    await world.pass(100)
    expect(parliament.executed).toEqual([])
  })

  test('goes on with another lease if the first one is lost', async () => {
    const { world, parliament, ada, bob } = setUp()
    const held = await world.until(ada.acquire('l'))
    const waiting = bob.acquire('l')
    await world.pass(100)
    const [lease] = parliament.executed.flatMap((body) => /"lock".*"lease":(\d+)/.exec(body)?.[1] ?? []).slice(-1)
    parliament.expire(Number(lease))
    await world.pass(TTL)
    await world.until(held.release())
    expect((await world.until(waiting)).token).toBeGreaterThan(held.token)
  })
})

test('calls for many locks end by their own deadlines while no priest answers', async () => {
  const { world, ada, cutAda } = setUp()
  await world.until(ada.put('k', '1'))
  cutAda()
  const start = world.now()
  const tookMs = (deadlineMs: number, name: string) =>
    ada.acquire(name, { deadlineMs }).then(
      () => Number.NaN,
      () => world.now() - start,
    )
  const calls = [9_000, 2_000, 2_000, 2_050, 4_000, 4_000].map((ms, i) => tookMs(ms, `l${i}`))
  const took = await world.until(Promise.all(calls))
  for (const [i, ms] of [9_000, 2_000, 2_000, 2_050, 4_000, 4_000].entries()) {
    expect(took[i]).toBeGreaterThan(ms - 100)
    expect(took[i]).toBeLessThanOrEqual(ms)
  }
})

test('a lock is given back within its deadline, and becomes free although nobody answered', async () => {
  const { world, ada, bob, cutAda, mendAda } = setUp()
  const options = { ttlMs: 60_000, deadlineMs: 500 }
  const other = await world.until(ada.acquire('other', options))
  let end = 0
  const work = ada.lock(
    'l',
    () => {
      cutAda()
      end = world.now()
      return 'done'
    },
    options,
  )
  expect(await world.until(work)).toBe('done')
  expect(world.now() - end).toBeLessThanOrEqual(500)
  mendAda()
  await world.until(bob.acquire('l', options), 30_000)
  expect(other.signal.aborted).toBe(false)
})

test.each([0, 1])(
  'a lock that could not be given back is free after the outage, with %i other locks',
  async (others) => {
    const { world, alpha, ada, bob } = setUp()
    const options = { ttlMs: 3_600_000, deadlineMs: 500 }
    const held = await world.until(ada.acquire('l', options))
    for (let i = 0; i < others; i++) await world.until(ada.acquire(`other ${i}`, options))
    const honest = alpha.script
    alpha.script = () => null
    await world.until(held.release())
    await world.pass(60_000)
    alpha.script = honest
    await world.until(bob.acquire('l'), 10_000)
  },
)

test('a lock that could not be given back is free after the outage, if another one was asked for at that moment', async () => {
  const { world, alpha, ada, bob } = setUp()
  const options = { ttlMs: 3_600_000, deadlineMs: 500 }
  const held = await world.until(ada.acquire('l', options))
  const honest = alpha.script
  alpha.script = () => null
  // Both calls fail in the same iteration, and the other lock gets the same lease.
  const other = ada.get('k', { deadlineMs: 500 }).catch(() => ada.acquire('other', { ...options, deadlineMs: 60_000 }))
  await world.until(held.release())
  alpha.script = honest
  await world.until(other)
  await world.until(bob.acquire('l'), 10_000)
})

test.each(['before', 'after'])(
  'a lost lock released %s a move to another parliament ends no lease there',
  async (when) => {
    const { world, alpha } = setUp()
    const ada = world.citizen({ at: alpha.url, followRestore: true })
    const held = await world.until(ada.acquire('l'))
    alpha.kill()
    await world.pass(2 * TTL)
    if (when === 'before') await world.until(held.release())
    const { parliament } = new FakePriest(world, 'alpha', new FakeParliament('b'.repeat(32)))
    await world.until(ada.put('k', 'v'))
    await world.until(held.release())
    await world.pass(2 * TTL)
    expect(parliament.executed.filter((body) => body.includes('"op":"end"'))).toEqual([])
  },
)

test('a lock that is granted after its caller had given up becomes free again', async () => {
  const { world, alpha, ada, bob } = setUp()
  // Ada has another lock, so its lease lives on.
  const other = await world.until(ada.acquire('other'))
  const honest = alpha.script
  const kept: (() => void)[] = []
  // The request for the lock arrives, but is only carried out long after its caller has given up. The client's later
  // petitions are lost until then, so the parliament cannot know that the request is outdated.
  alpha.script = (request, priest, connection) => {
    if (request.type !== 'petition') return honest(request, priest, connection)
    const body = Buffer.from(request.body)
    if (body.includes('"op":"lock"')) kept.push(() => honest(request, priest, connection))
    return null
  }
  expect(await failure(world, ada.acquire('l', { deadlineMs: 500 }))).toEqual({
    code: 'OUTCOME_UNKNOWN',
    outcome: 'unknown',
  })
  await world.pass(10)
  kept[0]?.()
  alpha.script = honest
  expect(await isHeld(world, bob)).toBe(true)
  await world.pass(TTL / 2)
  expect(await isHeld(world, bob)).toBe(false)
  expect(other.signal.aborted).toBe(false)
})

test('acquire and release cost two decrees, since locks share a lease; renewals cost none', async () => {
  const { world, parliament, alpha, ada } = setUp()
  await world.until(ada.lock('first', () => {}))
  const before = parliament.executed.length
  for (let i = 0; i < 5; i++) await world.until(ada.lock(`l${i}`, () => {}))
  expect(parliament.executed).toHaveLength(before + 10)
  const held = await world.until(Promise.all(Array.from({ length: 50 }, (_, i) => ada.acquire(`l${i}`))))
  const leases = await world.until(Promise.all(Array.from({ length: 50 }, () => ada.lease())))
  const passed = parliament.number
  const { length } = alpha.asked('inquiry')
  await world.pass(TTL)
  expect(parliament.number).toBe(passed)
  expect(alpha.asked('inquiry').length - length).toBeLessThanOrEqual(5)
  for (const { signal } of [...held, ...leases]) expect(signal.aborted).toBe(false)
})

test('a lock takes another lease if the one that it would share has ended', async () => {
  const { world, parliament, ada } = setUp()
  await world.until(ada.lock('l', () => {}))
  const lease = /"op":"lock".*"lease":(\d+)/.exec(parliament.executed.join('\n'))?.[1]
  parliament.expire(Number(lease))
  expect(await world.until(ada.lock('l', () => 'done'))).toBe('done')
})

test('as many as there are permits hold a lock together', async () => {
  const { world, ada } = setUp()
  const first = await world.until(ada.acquire('l', { permits: 2, value: 'one' }))
  const second = await world.until(ada.acquire('l', { permits: 2, value: 'two' }))
  expect(second.token).toBeGreaterThan(first.token)
  expect(await world.until(ada.acquire('l', { permits: 2, waitMs: 0 }))).toBeNull()
  expect(await world.until(ada.lockStatus('l'))).toMatchObject({
    permits: 2,
    holders: [{ value: 'one' }, { value: 'two' }],
  })
})

test('a closed citizen aborts what it holds; the parliament frees it after its time', async () => {
  const { world, ada, bob } = setUp()
  const held = await world.until(ada.acquire('l'))
  ada.close()
  expect(held.signal.aborted).toBe(true)
  expect(await world.until(held.release())).toBe(false)
  expect((await world.until(bob.acquire('l'))).token).toBeGreaterThan(held.token)
})

test('a lease that has begun while the citizen was closed is refused, and leaves no timer', async () => {
  const { world, ada } = setUp()
  await world.until(ada.put('k', 'v'))
  // Both are answered together, and the program closes the citizen before the library has read the second answer.
  const put = ada.put('k', 'w').then(() => ada.close())
  const lease = ada.lease()
  expect(await failure(world, Promise.all([lease, put]))).toEqual({ code: 'CLOSED', outcome: 'unknown' })
  await world.pass(10)
  // That of the parliament, which looks for leases to end.
  expect(world.pending).toBe(1)
})

test('await using ends a lease and gives a lock back', async () => {
  const { world, ada, bob } = setUp()
  const [lease, held] = await world.until(Promise.all([ada.lease(), ada.acquire('l')]))
  await world.until(ada.put('k', 'v', { lease }))
  await world.until(Promise.all([lease[Symbol.asyncDispose](), held[Symbol.asyncDispose]()]))
  expect(await world.until(bob.get('k'))).toMatchObject({ value: null })
  expect(await isHeld(world, bob)).toBe(false)
})

test('after a sleep, a lock that was lost has aborted before the program is given another one', async () => {
  const { world, ada } = setUp()
  const short = await world.until(ada.acquire('short'))
  await world.until(ada.acquire('long', { ttlMs: 100 * TTL }))
  world.sleep(TTL)
  expect(await world.until(ada.lock('other', () => short.signal.aborted, { ttlMs: 100 * TTL }))).toBe(true)
})

test('lockStatus says when it may have left out some who wait', async () => {
  const { world, ada, bob } = setUp()
  const queueUp = async () => {
    const { decree: lease } = await ada.propose(leaseBody(TTL))
    await ada.propose(lockBody('l', { lease, permits: 1, value: '', wait: true }))
  }
  const wait = (length: number) => world.until(Promise.all(Array.from({ length }, queueUp)))
  await wait(500)
  const { waiting, moreMayWait } = await world.until(bob.lockStatus('l'))
  expect([waiting.length, moreMayWait]).toEqual([499, false])
  await wait(2)
  const full = await world.until(bob.lockStatus('l'))
  expect([full.waiting.length, full.moreMayWait]).toEqual([500, true])
})

describe('await using a citizen', () => {
  test('gives back its locks and its places in queues, ends its leases, and closes it', async () => {
    const { world, ada, bob } = setUp()
    await world.until(bob.acquire('taken'))
    const held = await world.until(ada.acquire('l'))
    await world.until(ada.put('k', 'v', { lease: await world.until(ada.lease()) }))
    const waiting = ada.acquire('taken', { ttlMs: 2 * TTL }).catch((error: unknown) => error)
    const next = bob.acquire('l').then(() => held.signal.aborted)
    await world.pass(100)
    const before = world.now()
    await world.until(Promise.race([ada[Symbol.asyncDispose](), ada[Symbol.asyncDispose]()]))
    expect(world.now() - before).toBeLessThan(100)
    expect(await world.until(bob.lockStatus('l'))).toMatchObject({ holders: [{}], waiting: [] })
    expect(await world.until(next)).toBe(true)
    expect(await waiting).toMatchObject({ code: 'CLOSED' })
    expect(await world.until(bob.lockStatus('taken'))).toMatchObject({ waiting: [] })
    expect(await world.until(bob.get('k'))).toMatchObject({ value: null })
    expect(await failure(world, ada.get('k'))).toEqual({ code: 'CLOSED', outcome: 'none' })
  })

  test('finishes the calls that have begun while it still renews, and refuses new ones', async () => {
    const { world, ada, bob } = setUp()
    const later = () => new Promise<string>((resolve) => world.after(3_000, () => resolve('late')))
    const begun: Promise<unknown>[] = [ada.runOnce('job', later, { ttlMs: 1_000 }), ada.update('u', later)]
    const { signal } = await world.until(ada.acquire('l', { ttlMs: 1_000 }))
    await world.pass(100)
    const json = ada.json('j/')
    begun.push(
      ada.put('k', 'v'),
      json.update('u', later),
      ada.putAll(Array.from({ length: 600 }, (_, n) => [`${n}`, 'v'])),
    )
    const ended = Promise.all([...begun, ada[Symbol.asyncDispose]()])
    expect(signal.aborted).toBe(true)
    for (const call of [
      () => ada.put('k', 'w'),
      () => ada.update('k', later),
      () => json.put('k', 1),
      () => ada.acquire('m'),
    ])
      expect(await failure(world, call())).toEqual({ code: 'CLOSED', outcome: 'none' })
    await world.pass(2_500)
    expect(await world.until(bob.lockStatus('l'))).toMatchObject({ holders: [{}] })
    await world.until(ended, 1_000)
    expect(await world.until(bob.runOnce('job', later))).toEqual({ ran: false, result: 'late' })
  })

  test('does not wait for the session of a write that was aborted', async () => {
    const { world, alpha, ada } = setUp()
    alpha.script = (request) => (request.type === 'session' ? null : alpha.answer(request))
    const abort = new AbortController()
    world.after(100, () => abort.abort())
    await failure(world, ada.put('k', 'v', { signal: abort.signal }))
    await expect(world.until(ada[Symbol.asyncDispose](), 100)).resolves.toBeUndefined()
  })

  test('ends a lease that was just being begun', async () => {
    const { world, alpha, ada } = setUp()
    const [lease] = await world.until(Promise.allSettled([ada.lease(), ada[Symbol.asyncDispose]()]))
    expect(lease).toMatchObject({ reason: { code: 'CLOSED' } })
    expect(alpha.parliament.executed.map((body) => JSON.parse(body).op)).toEqual(['lease', 'end'])
  })

  test('keeps time to give its other locks back when the function of one never ends', async () => {
    const { world, ada, bob } = setUp()
    await world.until(ada.acquire('other'))
    void ada.runOnce('job', () => new Promise(() => {}))
    await world.pass(100)
    await world.until(ada[Symbol.asyncDispose](), 10_000)
    const holders = async (name: string) => (await world.until(bob.lockStatus(name))).holders.length
    expect([await holders('job'), await holders('other')]).toEqual([1, 0])
  })

  test('does not cut short the end of a lease that is under way', async () => {
    const { world, ada, bob } = setUp()
    const lease = await world.until(ada.lease())
    await world.until(ada.put('k', 'v', { lease }))
    const ended = lease.end()
    await world.until(ada[Symbol.asyncDispose]())
    expect(await ended).toBe(true)
    expect(await world.until(bob.get('k'))).toMatchObject({ value: null })
  })

  test('ends without an error within 10 s where no priest answers', async () => {
    const { world, alpha } = setUp()
    const patient = world.citizen({ at: alpha.url, deadlineMs: 3_600_000 })
    await world.until(patient.acquire('l', { ttlMs: 3_600_000 }))
    alpha.kill()
    await expect(world.until(patient[Symbol.asyncDispose](), 10_001)).resolves.toBeUndefined()
  })
})
