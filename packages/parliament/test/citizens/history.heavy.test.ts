import type { PastStore } from '@paxon/archive'
import type { Citizen, Entry } from '@paxon/citizen'
import { abandonBody, acquireBody, KeyValueLaw, leaseBody } from '@paxon/law'
import { citizenOf, failure, said, settled } from '../../../../testing/citizen/citizen.ts'
import { collect } from '../../../../testing/citizen/past-states.ts'
import { RightsIsland } from '../../../../testing/citizen/rights-island.ts'
import { drawer, type Host, type HostOptions } from '../../../../testing/priest/host.ts'
import { Island } from '../../../../testing/priest/island.ts'
import { storeOf } from '../../../../testing/priest/past-store.ts'
import { putAbsent } from '../../src/importing/put-absent.ts'

/** What `history` and `export` read from the ledgers of real priests in memory. */

const ALL = ['alpha', 'beta', 'gamma']

const changesIn = (store: PastStore) => [...store.advance(store.to, () => true)].flat()

/** A lease that nobody renews. */
const shortLease = async (citizen: Citizen) => (await citizen.propose(leaseBody(2_000))).decree

function randomWrite(citizen: Citizen, draw: (below: number) => number): Promise<unknown> {
  const [key, other] = [`k/${draw(3)}/${draw(3)}`, `k/${draw(3)}/Π`]
  const value = `${draw(1_000)}\n`.repeat(draw(600))
  const writes = [
    () => citizen.put(key, value),
    () => citizen.put(other, value),
    () => citizen.put(key, value, { ttlMs: 1 + draw(200) }),
    () => citizen.delete(key),
    () => citizen.deletePrefix(key.slice(0, 4)),
    () => citizen.cas(key, { ifAbsent: true, to: value }),
    () => citizen.increment(`k/${draw(3)}/count`),
    () =>
      citizen.transact({
        if: [{ key, is: null }],
        then: [{ put: key, value }, { delete: other }],
        else: [{ put: other, value }, { delete: other }],
      }),
    async () => citizen.put(`k/leased/${draw(9)}`, value, { lease: await shortLease(citizen) }),
    async () => {
      const lease = await citizen.lease()
      await citizen.put(key, value, { lease })
      await lease.end()
    },
  ]
  return writes[draw(writes.length)]?.() ?? Promise.resolve()
}

test.each([1, 2, 3, 4])('seed %d: the history is what a watch saw, and each state what a list gave', async (seed) => {
  const chance = drawer(seed)
  const draw = (below: number) => Math.floor(chance() * below)
  const island = new Island(...ALL)
  const start = (host: Host) => {
    host.date = () => island.clock.now()
    void host.start({ history: host.name === 'alpha' ? 'all' : 0, snapshotIntervals: { decrees: 30 + 5 * seed } })
  }
  const hosts = ALL.map((name) => island.host(name))
  island.god()
  hosts.forEach(start)
  await island.until(() => hosts.every(({ status }) => status.president !== null))
  const citizen = citizenOf(island, ALL)
  const watcher = citizenOf(island, [island.follower.name])
  const events = watcher.watch({ prefix: 'k/' })
  await settled(island, events.next())
  const seen: { decree: number; key: string; value: string | null }[] = []
  const watching = (async () => {
    for await (const event of events)
      if (event.kind === 'change')
        seen.push(...event.changes.map(({ key, value }) => ({ decree: event.decree, key, value })))
  })()
  const lists = new Map<number, readonly Entry[]>()
  const killAt = draw(60)
  let comparedAfterCuts = 0
  for (let round = 0; round < 80; round++) {
    const writes = Promise.all([randomWrite(citizen, draw), randomWrite(citizen, draw)])
    if (round === killAt) {
      await island.pass(1)
      const { president } = island
      president.kill()
      start(president)
    }
    await settled(island, writes)
    const { decree, entries } = await settled(island, citizen.page({ prefix: 'k/' }))
    lists.set(decree, entries)
    if (round % 20 === 15) {
      const host = island.host(ALL[(round + seed) % 3] ?? '')
      host.kill()
      host.disk.crash()
      start(host)
    }
    if (round % 20 !== 19) continue
    await island.pass(1_100)
    for (const host of hosts) {
      const store = storeOf(host)
      const { from, to } = store
      expect(to).toBeGreaterThanOrEqual(decree)
      const expected = seen.filter(({ decree }) => decree >= from && decree <= to)
      const stored = changesIn(storeOf(host))
      expect(stored).toMatchObject(expected)
      expect(host.status.historyFrom).toBe(from)
      const late = citizenOf(island, [host.name])
      const again = late.watch({ prefix: 'k/' }, { after: from - 1 })
      const seenAgain: typeof seen = []
      while (seenAgain.length < expected.length) {
        const { value: event } = await settled(island, again.next())
        expect(event?.kind).not.toBe('state')
        for (const { key, value, version } of event?.kind === 'change' ? event.changes : [])
          seenAgain.push({ decree: version, key, value })
      }
      expect(seenAgain).toEqual(expected)
      const inFolder = stored.map(({ previous, ttlMs, lease, ...six }) => six)
      const key = `k/${round % 3}/Π`
      for (const what of [{ prefix: 'k/' }, { key }]) {
        const told = await settled(island, collect(late.history(what)))
        expect(told.filter(({ decree }) => decree <= to)).toEqual(
          inFolder.filter((each) => 'prefix' in what || each.key === key),
        )
      }
      late.close()
      for (const [at, listed] of [...lists].filter(([at]) => at >= from - 1)) {
        Array.from(store.advance(at))
        expect([...store.keys('k/')]).toMatchObject(listed)
        if (from > 1) comparedAfterCuts += 1
      }
    }
  }
  for (const [at, listed] of lists) {
    const model = new Map(seen.filter(({ decree }) => decree <= at).map(({ key, value }) => [key, value]))
    expect(new Map([...model].filter(([, value]) => value !== null))).toEqual(
      new Map(listed.map(({ key, value }) => [key, value])),
    )
  }
  expect(comparedAfterCuts).toBeGreaterThan(10)
  const operations = new Set(changesIn(storeOf(island.host('alpha'))).map(({ operation }) => operation))
  expect([...operations].sort().join(' ')).toBe('cas delete deletePrefix increment leaseEnd put transact ttl')
  citizen.close()
  watcher.close()
  await watching
})

test('a change has its entry of the rights and the date of its own president; idling writes nothing', async () => {
  const island = await RightsIsland.with({ ada: { write: ['k'] } })
  const [early, late] = ['2001-01-01T00:00:00.000Z', '2030-01-01T00:00:00.000Z']
  const { president, follower } = island
  for (const name of ALL) island.host(name).date = () => Date.parse(name === president.name ? late : early)
  const ada = island.as('ada')
  await settled(island, ada.put('k', '1'))
  president.kill()
  await settled(island, ada.put('k', '2', { ttlMs: 10 }))
  await island.pass(200)
  await settled(island, island.as('shared', follower).put('k', '3', { lease: await settled(island, shortLease(ada)) }))
  await island.pass(2_500)
  expect(changesIn(storeOf(follower)).map(({ time, who, operation }) => [time, who, operation])).toEqual([
    [late, 'ada', 'put'],
    [early, 'ada', 'put'],
    [early, null, 'ttl'],
    [early, null, 'put'],
    [early, null, 'leaseEnd'],
  ])
  const { passed } = follower.status
  await island.pass(3_000)
  expect(follower.status.passed).toBe(passed)
  island.closeCitizens()
})

test('a key whose lease is abandoned is deleted by the end of a lease', async () => {
  const island = await Island.founded(...ALL)
  const citizen = citizenOf(island, ALL)
  const request = { lock: 'l', ttl: 60_000, permits: 1, value: '', wait: true, shared: false, handle: 7 }
  const { decree: lease } = await settled(island, citizen.propose(acquireBody(request)))
  await settled(island, citizen.put('k', '', { lease }))
  await settled(island, citizen.propose(abandonBody(7)))
  await island.pass(2_500)
  expect(changesIn(storeOf(island.follower)).map(({ operation }) => operation)).toEqual(['put', 'leaseEnd'])
  citizen.close()
})

test('if the calendar is before 1970, a write passes without a date', async () => {
  const island = await Island.founded('alpha')
  island.president.date = () => -1
  const citizen = citizenOf(island, ['alpha'])
  await settled(island, citizen.put('k', '1'))
  await island.pass(200)
  expect(changesIn(storeOf(island.president))).toMatchObject([{ time: null, value: '1' }])
  citizen.close()
})

test('a law that has only the name of the built-in one is refused at its snapshot', async () => {
  const island = await Island.foundedWith({ law: new KeyValueLaw(1), snapshotIntervals: { decrees: 5 } }, 'alpha')
  const citizen = citizenOf(island, ['alpha'])
  for (const key of 'abcdefg') await failure(island, citizen.put(key, '1'))
  await island.pass(500)
  expect(() => changesIn(storeOf(island.president))).toThrow(/law of your own/)
  citizen.close()
})

test('a law that extends the built-in one is refused before it has a snapshot', async () => {
  const island = await Island.foundedWith({ law: new (class extends KeyValueLaw {})(1) }, 'alpha')
  const citizen = citizenOf(island, ['alpha'])
  for (const key of 'ab') await failure(island, citizen.put(key, '1'))
  await island.pass(2_500)
  expect(() => changesIn(storeOf(island.president))).toThrow(/law of your own/)
  citizen.close()
})

test('a ledger that has replaced a damaged one is refused while it is empty, and read once it has caught up', async () => {
  const island = await Island.founded(...ALL)
  const citizen = citizenOf(island, ALL)
  await settled(island, citizen.put('k', '1'))
  citizen.close()
  const { follower } = island
  const others = ALL.map((name) => island.host(name)).filter((host) => host !== follower)
  follower.kill()
  follower.restore(new Map([...follower.copy(), [`island/${follower.name}/ledger/00000099.page`, Uint8Array.of(1)]]))
  expect(() => storeOf(follower)).toThrow(/damaged/)
  for (const host of others) host.freeze()
  await settled(island, follower.start())
  expect(() => storeOf(follower)).toThrow(/caught up/)
  for (const host of others) host.thaw()
  await island.until(() => follower.status.role === 'legislator', 60_000)
  expect(changesIn(storeOf(follower))).toMatchObject([{ key: 'k', value: '1' }])
})

describe('a cut ledger', () => {
  let host: Host
  const failing = (code: string, times: number) => {
    let left = times
    return (path: string) => {
      if (path.endsWith('.snapshot') && left-- > 0) throw Object.assign(new Error(code), { code, syscall: 'open' })
    }
  }
  beforeEach(async () => {
    const island = await Island.foundedWith({ history: 0, snapshotIntervals: { decrees: 10 } }, 'alpha')
    const citizen = citizenOf(island, ['alpha'])
    host = island.president
    while ((host.status.keptFrom ?? 1) === 1) await settled(island, citizen.put('k', 'x'.repeat(20_000)))
    citizen.close()
    await island.pass(500)
  })

  test('is refused if a snapshot shows that its last pages are lost', () => {
    const pages = [...host.copy().keys()].filter((path) => path.endsWith('.page')).sort()
    for (const page of pages.slice(2)) host.disk.remove(page)
    expect(() => storeOf(host)).toThrow(/lacks the decrees/)
  })

  test('is read from the older of its two snapshots', () => {
    const numbers = (host.disk.list('island/alpha/snapshots') ?? [])
      .filter((name) => name.endsWith('.snapshot'))
      .map((name) => Number.parseInt(name, 10))
    expect([numbers.length, storeOf(host).from]).toEqual([2, Math.min(...numbers) + 1])
  })

  test('is read although its priest replaces a snapshot just then', () => {
    expect(storeOf(host, failing('ENOENT', 1)).from).toBe(storeOf(host).from)
  })

  test('is not called damaged if the user may not read its snapshots', () => {
    expect(() => storeOf(host, failing('EACCES', 99))).toThrow(/EACCES/)
  })
})

test('an import of absent keys loses no concurrent increment, and says when it ends halfway', async () => {
  const island = await Island.founded(...ALL)
  const [importer, rival] = [citizenOf(island, ALL), citizenOf(island, ALL)]
  const keys = Array.from({ length: 600 }, (_, i) => `n/${i}`)
  const counting = Promise.all(keys.toReversed().map((key) => rival.increment(key)))
  const { written, skipped } = await settled(island, putAbsent(importer, new Map(keys.map((key) => [key, '100']))))
  await settled(island, counting)
  const { entries } = await settled(island, rival.page({ prefix: 'n/' }))
  const count = (wanted: string) => entries.filter(({ value }) => value === wanted).length
  expect([count('101'), count('1'), written + skipped]).toEqual([written, skipped, 600])
  expect(Math.min(written, skipped)).toBeGreaterThan(0)
  await settled(island, rival.limitPrefix('full/', 300))
  const tooMany = new Map([
    ['full/a', ''],
    ['full/b', ''],
  ])
  expect(await failure(island, putAbsent(importer, tooMany))).toEqual(said('REFUSED_BY_LAW', 'unknown', /1 of the 2/))
  expect(await failure(island, putAbsent(importer, tooMany))).toEqual(said('REFUSED_BY_LAW', 'none'))
  importer.close()
  rival.close()
})

describe('a reading of the history at a priest', () => {
  async function filled(count: number, options: HostOptions = {}, names = ['alpha']) {
    const island = await Island.foundedWith(options, ...names)
    for (const name of names) island.host(name).date = () => island.clock.now()
    const citizen = citizenOf(island, names)
    const soon = <T>(call: Promise<T>) => settled(island, call)
    const decrees: number[] = []
    const write = async (more: number, bytes = 50_000) => {
      for (let i = 0; i < more; i++) decrees.push((await soon(citizen.put('k', 'x'.repeat(bytes)))).decree)
    }
    await write(count)
    /** Reads one change, and the rest after `meanwhile`. @returns their decrees, or the error */
    async function interrupted(meanwhile: () => unknown, signal?: AbortSignal) {
      const history = citizen.history({ key: 'k' }, { signal })
      const { value: first } = await soon(history[Symbol.asyncIterator]().next())
      await meanwhile()
      return failure(
        island,
        collect(history).then((rest) => [first, ...rest].map(({ decree }) => decree)),
      )
    }
    return { island, alpha: island.host('alpha'), citizen, soon, write, decrees, interrupted }
  }
  const SHORT = { history: 4_000_000, snapshotIntervals: { decrees: 20 } }

  test('says when it begins, as the status and the metric do, also after a cut', async () => {
    const { island, alpha, citizen, soon, decrees } = await filled(200, SHORT)
    await island.pass(500)
    const history = citizen.history({ key: 'k' })
    const changes = await soon(collect(history))
    const { from, since } = await history.reach()
    expect(from).toBeGreaterThan(1)
    expect(changes.map(({ decree }) => decree)).toEqual(decrees.filter((decree) => decree >= from))
    expect([since, alpha.status.historySince]).toEqual([changes[0]?.time, since])
    expect(await alpha.priest.metrics()).toContain(`paxon_history_oldest_seconds ${Date.parse(`${since}`) / 1_000}`)
    const after = (after = 0) => failure(island, collect(citizen.history({ key: 'k' }, { after })))
    expect(await after(decrees.at(-2))).toEqual(changes.slice(-1))
    expect([await after(1), await after(1e6)]).toEqual([said('STATE_GONE', 'none'), said('BAD_REQUEST', 'none')])
  })

  test('goes on at another priest, waits for a slow reader, and ends where it was called', async () => {
    const { island, alpha, write, decrees, interrupted } = await filled(40, {}, ALL)
    const got = await interrupted(async () => {
      alpha.kill()
      await write(2)
      await island.pass(11_000)
    })
    expect(got).toEqual(decrees.slice(0, 40))
  })

  test('has the reach of the priest that had the changes', async () => {
    const { island, alpha, soon, write, decrees } = await filled(0, { ...SHORT, history: 'all' }, ALL)
    alpha.kill()
    await soon(alpha.start({ ...SHORT, history: 0 }))
    while ((alpha.status.historyFrom ?? 1) <= 2) await write(10)
    const read = () => citizenOf(island, ['alpha'], { learn: true }).history({ key: 'k' }, { after: 0 })
    const history = read()
    expect((await soon(collect(history))).map(({ decree }) => decree)).toEqual(decrees)
    expect([await history.reach(), await soon(read().reach())]).toMatchObject([{ from: 1 }, { from: 1 }])
  })

  test('comes from the priest that reaches furthest back, although another is frozen', async () => {
    const { island, alpha, soon, write, decrees } = await filled(0, { ...SHORT, history: 'all' }, ALL)
    alpha.kill()
    await soon(alpha.start({ ...SHORT, history: 0 }))
    while ((alpha.status.historyFrom ?? 1) <= 2) await write(10)
    const read = async () => {
      const history = citizenOf(island, ['alpha'], { learn: true }).history({ key: 'k' })
      return [(await collect(history)).map(({ decree }) => decree), (await history.reach()).from]
    }
    expect(await soon(read())).toEqual([decrees, 1])
    island.host(island.president.name === 'beta' ? 'gamma' : 'beta').freeze()
    expect(await soon(read())).toEqual([decrees, 1])
  })

  test('never ends early without an error', async () => {
    const { island, alpha, citizen, write, interrupted } = await filled(40, SHORT)
    const stop = new AbortController()
    expect(await interrupted(() => stop.abort(), stop.signal)).toEqual(said('ABORTED', 'none'))
    expect(await interrupted(() => write(200))).toEqual(said('STATE_GONE', 'none'))
    expect(await interrupted(() => alpha.kill())).toEqual(said('UNREACHABLE', 'none'))
    await settled(island, alpha.start(SHORT))
    expect(await interrupted(() => citizen.close())).toEqual(said('CLOSED', 'none'))
  })
})
