import { Citizen } from '@paxon/citizen'
import { decodeEnvelope, encodeEnvelope, LawExecutor, setLimits } from '@paxon/law'
import { MemoryNetwork } from '@paxon/messenger'
import { citizenOf } from '../../../../testing/citizen/citizen.ts'
import type { Host } from '../../../../testing/priest/host.ts'
import { Island } from '../../../../testing/priest/island.ts'
import { TestGod } from '../../../../testing/priest/test-god.ts'
import { ParliamentTime } from '../../src/law/parliament-time.ts'
import { Sweeper } from '../../src/store/key-expiry-sweeper.ts'

let island: Island
let citizen: Citizen
beforeEach(async () => {
  island = await Island.founded('alpha', 'beta', 'gamma')
  const network = new MemoryNetwork(island.hub, 'citizen')
  const at = island.names.map((name) => island.host(name).url)
  citizen = new Citizen({ network, clock: island.clock, chance: () => 0, at })
})
afterEach(() => {
  citizen.close()
  jest.restoreAllMocks()
})

async function answer<T>(call: Promise<T>): Promise<T> {
  let isSettled = false
  const settle = () => {
    isSettled = true
  }
  call.then(settle, settle)
  await island.until(() => isSettled, 20_000)
  return await call
}

const keys = () => island.president.status.store?.keys

/** @returns how long it took until the store was empty */
async function emptied(since = island.clock.now()): Promise<number> {
  await island.until(() => keys() === 0)
  return island.clock.now() - since
}

/** Makes each law take writes with a TTL for those of an earlier president. */
function asIfOfPredecessor(): void {
  const { apply } = LawExecutor.prototype
  jest.spyOn(LawExecutor.prototype, 'apply').mockImplementation(function (this: LawExecutor, number, decree) {
    const write = decodeEnvelope(decree)
    const hasTtl = write?.kind === 'decree' && write.ballot !== undefined
    return apply.call(this, number, hasTtl ? encodeEnvelope({ ...write, ballot: [1, 'a', 1] }) : decree)
  })
}

test("a president whose sweeps a stalled predecessor's write has voided goes on ending keys and leases", async () => {
  const lease = await answer(citizen.lease({ ttlMs: 1_000 }))
  await answer(citizen.put('leased', '', { lease }))
  const host = island.president
  const { ballot } = host.status
  asIfOfPredecessor()
  const sentAt = island.clock.now()
  await answer(citizen.put('k', '', { ttlMs: 2_000 }))
  await island.until(() => host.status.store?.keys === 1)
  expect(island.clock.now() - sentAt).toBeGreaterThanOrEqual(2_000)
  expect(island.clock.now() - sentAt).toBeLessThan(2_500)
  expect([lease.signal.aborted, host.status.ballot === ballot]).toEqual([false, false])
  citizen.close()
  await emptied()
})

test("leases still end after a stalled predecessor's write that leaves no key with a TTL", async () => {
  const lease = await answer(citizen.lease({ ttlMs: 1_000 }))
  await answer(citizen.put('leased', '', { lease }))
  asIfOfPredecessor()
  await answer(citizen.transact({ if: [{ key: 'k', version: 1 }], then: [{ put: 'k', value: '', ttlMs: 2_000 }] }))
  const host = island.president
  citizen.close()
  await island.pass(2_500)
  expect(host.status.store?.keys).toBe(0)
})

test('a write names its ballot also if its TTL is spelled with an escape', async () => {
  const apply = jest.spyOn(LawExecutor.prototype, 'apply')
  const body = Buffer.from('{"op":"transact2","then":[{"put":"k","value":"","ttl\\u004ds":1}]}')
  await answer(citizen.propose(body))
  const writes = apply.mock.calls.map(([, decree]) => decodeEnvelope(decree)).filter((one) => one?.kind === 'decree')
  expect(writes[0]).toHaveProperty('ballot')
})

test.each([1, 300, 2_500])('a key for %i ms ends after that time, and within 200 ms more', async (ttlMs) => {
  await answer(citizen.put('earlier', '', { ttlMs: 1 }))
  await emptied()
  await island.pass(3_000)
  const sentAt = island.clock.now()
  await answer(citizen.put('k', 'v', { ttlMs }))
  const ms = await emptied(sentAt)
  expect(ms).toBeGreaterThan(ttlMs)
  expect(ms).toBeLessThan(ttlMs + 200)
})

test('there is a sweep each second while a key has a TTL, and none before or after', async () => {
  const proposed = jest.spyOn(Sweeper.prototype, 'proposed')
  const sweeps = () => proposed.mock.calls.length
  await answer(citizen.put('stays', ''))
  await island.pass(1_500)
  expect(sweeps()).toBe(0)
  await answer(citizen.put('k', 'v', { ttlMs: 60_000 }))
  await island.pass(3_500)
  expect(sweeps()).toBe(4)
  await answer(citizen.delete('k'))
  await island.pass(2_000)
  expect(sweeps()).toBe(4)
})

const WEEK_MS = 7 * 86_400_000

test.each([
  [WEEK_MS, 61_000, 1],
  [1_000_000, 12_000, 2],
])('with a key for %i ms, the next %i ms have %i sweeps, which count that time', async (ttlMs, ms, count) => {
  await answer(citizen.put('k', 'v', { ttlMs }))
  const proposed = jest.spyOn(Sweeper.prototype, 'proposed')
  await island.pass(ms)
  await answer(citizen.increment('without a TTL'))
  expect(proposed).toHaveBeenCalledTimes(count)
  expect((await answer(citizen.get('k'))).ttlMs).toBeCloseTo(ttlMs - ms, -2)
})

test('writes pass between the sweeps if only one decree may be in progress, and each outlasts their interval', async () => {
  using _limits = { [Symbol.dispose]: setLimits({ SWEEP_IDLE_MS: 100, SWEEP_IDLE_MS_MAX: 100 }) }
  island = new Island('alpha', 'beta', 'gamma')
  new TestGod(island, island.names, null, 1)
  for (const name of island.names) void island.host(name).start()
  await island.until(() => island.names.every((name) => island.host(name).status.president !== null))
  island.delayMs = (from, to) => ([from, to].includes('citizen') ? 0 : 70)
  const writer = citizenOf(island, [island.president.name])
  await answer(writer.put('k', 'v', { ttlMs: 60_000 }))
  await island.pass(500)
  await answer(writer.put('stays', ''))
  expect(keys()).toBe(2)
  writer.close()
})

describe('if only one decree may be in progress', () => {
  beforeEach(async () => {
    citizen.close()
    island = new Island('alpha', 'beta', 'gamma')
    new TestGod(island, island.names, null, 1)
    for (const name of island.names) void island.host(name).start()
    await island.until(() => island.names.every((name) => island.host(name).status.president !== null))
    citizen = citizenOf(island, [island.president.name])
  })

  test('a key that is due soon after a sweep still ends within 200 ms', async () => {
    const sentAt = island.clock.now()
    await answer(citizen.put('k', 'v', { ttlMs: 300 }))
    expect(await emptied(sentAt)).toBeLessThan(500)
  })

  test('there is still a sweep each second', async () => {
    await answer(citizen.put('k', 'v', { ttlMs: 60_000 }))
    const proposed = jest.spyOn(Sweeper.prototype, 'proposed')
    await island.pass(3_500)
    expect(proposed).toHaveBeenCalledTimes(3)
  })

  test('a write passes while keys keep falling due', async () => {
    const then = Array.from({ length: 120 }, (_, i) => ({ put: `${i}`, value: '', ttlMs: 500 + 50 * i }))
    await answer(citizen.transact({ then }))
    island.delayMs = (from, to) => ([from, to].includes('citizen') ? 0 : 35)
    await island.pass(1_000)
    await answer(citizen.put('stays', '', { deadlineMs: 4_000 }))
    expect(keys()).toBeGreaterThan(60)
  })
})

describe('a short TTL that is written during a long interval', () => {
  async function livedMs(meanwhile: () => unknown): Promise<number> {
    const sentAt = island.clock.now()
    await answer(citizen.put('k', 'v', { ttlMs: 4_000 }))
    await meanwhile()
    while ((await answer(citizen.get('k'))).value !== null) await island.pass(50)
    return island.clock.now() - sentAt
  }
  beforeEach(async () => {
    await answer(citizen.put('long', 'v', { ttlMs: WEEK_MS }))
    await island.pass(10_000)
  })

  test('does not get that interval added by an election', async () => {
    const advance = jest.spyOn(Sweeper.prototype, 'advance').mockImplementation(() => {})
    const ms = await livedMs(() => {
      island.president.kill()
      advance.mockRestore()
    })
    expect(ms).toBeGreaterThan(4_000)
    expect(ms).toBeLessThan(5_500)
  })

  test('nor by a president that has begun without the latest decree', async () => {
    await answer(citizen.put('latest', ''))
    const { presides } = ParliamentTime.prototype
    jest.spyOn(ParliamentTime.prototype, 'presides').mockImplementation(function (this: ParliamentTime) {
      presides.call(this, 0, [])
    })
    island.president.kill()
    await answer(citizen.get('latest'))
    expect(await livedMs(() => {})).toBeCloseTo(4_400, -3)
  })

  test('does not end early if the president is frozen and its date jumps', async () => {
    const { president } = island
    const ms = await livedMs(async () => {
      president.freeze()
      president.date = () => WEEK_MS
      await island.pass(2_500)
      president.thaw()
    })
    expect(ms).toBeGreaterThan(4_000)
  })
})

test('a write with a TTL is proposed after the first sweep was carried out, and no later write overtakes it', async () => {
  // A follower would add a round trip of its own.
  citizen.close()
  const network = new MemoryNetwork(island.hub, 'citizen')
  citizen = new Citizen({ network, clock: island.clock, chance: () => 0, at: [island.president.url] })
  await answer(citizen.put('k', 'first'))
  island.delayMs = (from, to) => (from === 'citizen' || to === 'citizen' ? 0 : 20)
  const roundTrips = async () => {
    const sentAt = island.clock.now()
    await answer(Promise.all([citizen.put('k', 'second', { ttlMs: 60_000 }), citizen.put('k', 'third')]))
    return Math.floor((island.clock.now() - sentAt) / 40)
  }
  expect([await roundTrips(), await roundTrips()]).toEqual([2, 1])
  expect(await answer(citizen.get('k'))).toEqual(expect.not.objectContaining({ ttlMs: expect.anything() }))
})

test('a new president goes on with the time that a key has left, and adds none for the election', async () => {
  const sentAt = island.clock.now()
  await answer(citizen.put('k', 'v', { ttlMs: 5_000 }))
  await island.pass(3_200)
  const killed = island.president
  killed.kill()
  await island.until(() => island.names.some((name) => name !== killed.name && presides(island.host(name))))
  const electedAt = island.clock.now()
  await island.until(() =>
    island.names.every((name) => name === killed.name || island.host(name).status.store?.keys === 0),
  )
  expect(island.clock.now() - sentAt).toBeGreaterThan(5_000)
  expect(island.clock.now() - electedAt).toBeLessThan(2_200)
})

test('a president that was once deposed with a sweep under way adds no time for the outage', async () => {
  const { president } = island
  const others = island.names.filter((name) => name !== president.name).map((name) => island.host(name))
  const writer = citizenOf(island, [president.name])
  await answer(writer.put('stays', ''))
  for (const host of others) host.freeze()
  await expect(answer(writer.put('lost', '', { ttlMs: 60_000, deadlineMs: 300 }))).rejects.toThrow()
  writer.close()
  await island.until(() => !presides(president))
  president.freeze()
  await island.pass(5_000)
  for (const host of others) host.thaw()
  await island.until(() => others.some(presides))
  president.thaw()
  await island.pass(500)
  await answer(citizen.preside(president.name))
  const now = jest.spyOn(ParliamentTime.prototype, 'now')
  await answer(citizen.put('k', 'v'))
  expect(now.mock.results.at(-1)?.value).toBeLessThan(2_500)
})

const presides = ({ name, status }: Host) => status.president === name

test('keys that are due at once are swept without a pause', async () => {
  const steps = (from: number) =>
    Array.from({ length: 125 }, (_, i) => ({ put: `${from}/${i}`, value: '', ttlMs: 500 }))
  await answer(Promise.all(Array.from({ length: 64 }, (_, from) => citizen.transact({ then: steps(from) }))))
  expect(await island.president.priest.metrics()).toContain('paxon_keys_expiring 8000')
  await island.until(() => keys() !== 8_000)
  expect(await emptied()).toBeLessThan(100)
})

describe('the library', () => {
  test('gives a TTL with cas, and tells it where the condition does not hold', async () => {
    const once = () => answer(citizen.cas('once', { ifAbsent: true, to: 'ada', ttlMs: 1_000 }))
    expect(await once()).toMatchObject({ ok: true })
    expect(await once()).toMatchObject({ ok: false, value: 'ada', ttlMs: expect.any(Number) })
    await emptied()
    expect(await once()).toMatchObject({ ok: true })
  })

  test('keeps the end of a key through updates, also after a collision', async () => {
    const sentAt = island.clock.now()
    await answer(citizen.put('k', '', { ttlMs: 1_500 }))
    await island.pass(700)
    await answer(Promise.all(['a', 'b', 'c'].map((letter) => citizen.update('k', (old) => old + letter))))
    expect(await answer(citizen.get('k'))).toMatchObject({ value: 'abc' })
    expect(await emptied(sentAt)).toBeLessThan(1_700)
    await answer(citizen.put('k', ''))
    const collides = async (old: string | null) => {
      if (old === '') await citizen.put('k', 'other', { ttlMs: 500 })
      return `${old}!`
    }
    expect(await answer(citizen.update('k', collides))).toMatchObject({ value: 'other!' })
    await emptied()
  })

  test('writes nothing if a call cannot honour its ttlMs or lease', async () => {
    const [ofLock, lease] = [{ ttlMs: 1, deadlineMs: 5_000 }, await answer(citizen.lease())]
    const leased = { lease, deadlineMs: 5_000 }
    const calls = [
      citizen.cas('a', { ifAbsent: true, to: '' }, ofLock),
      citizen.update('b', () => '', ofLock),
      citizen.put('c', '', { ...ofLock, lease }),
      citizen.cas('d', { ifAbsent: true, to: '', ttlMs: 1 }, { lease }),
      citizen.increment('e', leased),
      ...[ofLock, leased].flatMap((options) => [
        citizen.putAll([['f', '']], options),
        citizen.transact({ then: [{ put: 'g', value: '' }] }, options),
        citizen.atomically((tx) => tx.put('h', ''), options),
      ]),
    ]
    const refused = { status: 'rejected', reason: { code: 'BAD_REQUEST', outcome: 'none' } }
    expect(await answer(Promise.allSettled(calls))).toMatchObject(calls.map(() => refused))
    expect(keys()).toBe(0)
  })

  test('counts each of a thousand increments of one key once', async () => {
    const sums = await answer(Promise.all(Array.from({ length: 1_000 }, () => citizen.increment('n', { by: 2 }))))
    expect(new Set(sums.map(({ value }) => value)).size).toBe(1_000)
    const last = await answer(citizen.transact({ then: [{ increment: 'n' }, { get: 'n' }] }))
    expect(last.results).toMatchObject([{ value: 2_001 }, { value: '2001' }])
  })

  test('refuses what is no TTL or no step by its name, and changes nothing', async () => {
    const wrong = (given: unknown) => given as never
    const calls = [
      ...[0, -1, '60000', Number.NaN, 4e10, null].flatMap((ttl) => [
        ['ttlMs', () => citizen.put('k', '', { ttlMs: wrong(ttl) })],
        ['ttlMs', () => citizen.cas('k', { ifAbsent: true, to: '', ttlMs: wrong(ttl) })],
        ['ttlMs', () => citizen.increment('k', { ttlMs: wrong(ttl) })],
        ['then[0].ttlMs', () => citizen.transact({ then: [{ put: 'k', value: '', ttlMs: wrong(ttl) }] })],
      ]),
      ['ttlMs', () => citizen.increment('k', wrong({ ttl: 5 }))],
      ['ttlMs', () => citizen.transact({ then: [wrong({ delete: 'k', ttlMs: 5 })] })],
      ['ttlMs', () => citizen.transact({ then: [{ put: 'k', value: '', ttlMs: 5, lease: 3 }] })],
      ['by', () => citizen.increment('k', { by: 1.5 })],
      ['then[0].by', () => citizen.transact({ then: [{ increment: 'k', by: wrong('2') }] })],
      ['object', () => citizen.increment('k', wrong(5))],
    ] as [string, () => Promise<unknown>][]
    for (const [name, call] of calls)
      await expect(answer(call())).rejects.toMatchObject({
        code: 'BAD_REQUEST',
        message: expect.stringContaining(name),
      })
    expect(keys()).toBe(0)
    await answer(citizen.put('k', 'text'))
    await expect(answer(citizen.increment('k'))).rejects.toMatchObject({ code: 'REFUSED_BY_LAW', outcome: 'none' })
  })
})
