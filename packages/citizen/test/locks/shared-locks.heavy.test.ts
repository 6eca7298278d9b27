import type { Citizen, ListedLock, WebLock } from '@paxon/citizen'
import { leaseBody, lockBody, shareBody } from '@paxon/law'
import { MemoryNetwork } from '@paxon/messenger'
import { citizenOf, failure, said, settled } from '../../../../testing/citizen/citizen.ts'
import { LiveWatch, OpenWatches } from '../../../../testing/internals.ts'
import { Island } from '../../../../testing/priest/island.ts'

/** Shared locks, freeing, and the Web Locks API, with real priests. */

const NAMES = ['alpha', 'beta', 'gamma'] as const
const HOUR = 3_600_000
const never = () => new Promise<never>(() => {})

async function setUp() {
  const island = await Island.founded(...NAMES)
  const at = (host: string) => citizenOf(island, NAMES, { network: new MemoryNetwork(island.hub, host) })
  const cut = (host: string) => {
    for (const name of NAMES) island.hub.cut(host, name)
  }
  return { island, ada: at('ada'), bob: at('bob'), cut, soon: <T>(call: Promise<T>) => settled(island, call) }
}

async function locksOf(citizen: Citizen, prefix?: string): Promise<ListedLock[]> {
  const all: ListedLock[] = []
  for await (const lock of citizen.listLocks({ prefix })) all.push(lock)
  return all
}

/** The name of the error of a request, once it has rejected. */
function outcomeOf(request: Promise<unknown>): { name?: string } {
  const outcome: { name?: string } = {}
  request.catch(({ name }: Error) => Object.assign(outcome, { name }))
  return outcome
}

afterEach(() => jest.restoreAllMocks())

test('readers hold a lock together, and freeing one of them lets no writer in beside the other', async () => {
  const { island, ada, bob, soon } = await setUp()
  const first = await soon(bob.acquire('l'))
  const reading = Promise.all([1, 2].map(() => ada.acquire('l', { mode: 'shared' })))
  await island.pass(300)
  const writing = bob.acquire('l')
  await island.pass(300)
  await soon(first.release())
  const readers = await soon(reading)
  const { holders, waitingCount } = await soon(bob.lockStatus('l'))
  const { token = 0, lease } = holders[0] ?? {}
  expect([readers.map((reader) => reader.token), waitingCount]).toEqual([[token, token], 1])
  expect(await failure(island, bob.freeLock('l', { token }))).toEqual(said('BAD_REQUEST', 'none', /lease.*all/))
  expect(await soon(bob.freeLock('l', { token, lease }))).toMatchObject({ freed: 1 })
  await island.pass(4_000)
  expect(readers.map(({ signal }) => signal.aborted).sort()).toEqual([false, true])
  expect(await soon(bob.lockStatus('l'))).toMatchObject({ holders: [{ token, mode: 'shared' }], waitingCount: 1 })
  const { decree } = await soon(bob.freeLock('l', { token, all: true }))
  expect((await soon(writing)).token).toBe(decree)
  expect(await soon(bob.freeLock('l', { token }))).toMatchObject({ freed: 0 })
})

test('the other locks of a lease stay when one is freed', async () => {
  const { island, ada, bob, soon } = await setUp()
  const [one, other] = await soon(Promise.all([ada.acquire('one'), ada.acquire('other')]))
  await soon(bob.freeLock('one', { token: one.token }))
  await island.pass(4_000)
  expect([one.signal.reason?.code, other.signal.aborted]).toEqual(['LEASE_ENDED', false])
  expect(await soon(Promise.all([one.release(), other.release()]))).toEqual([false, true])
})

test('a waiter is told of its own grant only', async () => {
  const { island, ada, bob, soon } = await setUp()
  const events = jest.spyOn(LiveWatch.prototype, 'receive')
  const first = await soon(bob.acquire('l'))
  const all = Promise.all(Array.from({ length: 20 }, () => ada.lock('l', () => {}, { ttlMs: HOUR })))
  await island.pass(500)
  await soon(first.release())
  await soon(all)
  expect(events.mock.calls.filter(([{ is }]) => is === 'change')).toHaveLength(20)
})

test.each([
  ['its renewal', 10_000, never],
  ['the state that its watch gets', HOUR, null],
])('a waiter whose grant was freed before it heard of it learns that from %s', async (_, ttlMs, stop) => {
  const { island, ada, bob, soon } = await setUp()
  const { watchPlace } = OpenWatches.prototype
  let connect = () => {}
  const connected = stop?.() ?? new Promise<void>((done) => (connect = done))
  jest.spyOn(OpenWatches.prototype, 'watchPlace').mockImplementationOnce(async function* (this: OpenWatches, ...given) {
    await connected
    return yield* watchPlace.apply(this, given)
  })
  const first = await soon(bob.acquire('l'))
  const waiting = ada.acquire('l', { ttlMs })
  await island.pass(300)
  await soon(first.release())
  const [{ token = 0 } = {}] = (await soon(bob.lockStatus('l'))).holders
  const { decree } = await soon(bob.freeLock('l', { token }))
  connect()
  const held = await settled(island, waiting, 5_000)
  expect([held.token > decree, held.signal.aborted]).toEqual([true, false])
})

test('the pages of the list of locks show the state as of one decree', async () => {
  const { ada, soon } = await setUp()
  const { decree: lease } = await soon(ada.propose(leaseBody(HOUR)))
  const nameOf = (i: number) => `p/${1_000 + i}`.padEnd(1_000, '.')
  const request = { lease, value: 'v'.repeat(1_000), wait: true }
  await soon(Promise.all(Array.from({ length: 600 }, (_, i) => ada.propose(shareBody(nameOf(i), request)))))
  await soon(ada.propose(lockBody('q', { ...request, permits: 1 })))
  const listed = ada.listLocks({ prefix: 'p/' })
  const names = [(await soon(listed.next())).value?.name]
  await soon(ada.freeLock(nameOf(599), { token: (await soon(ada.lockStatus(nameOf(599)))).holders[0]?.token ?? 0 }))
  const readRest = async () => {
    for await (const { name } of listed) names.push(name)
  }
  await soon(readRest())
  expect(names).toEqual(Array.from({ length: 600 }, (_, i) => nameOf(i)))
  expect(await soon(locksOf(ada, 'p/'))).toHaveLength(599)
})

describe('citizen.locks', () => {
  test('meets acquire in the same locks, and its lock has a token', async () => {
    const { ada, bob, soon } = await setUp()
    const seen = await soon(
      ada.locks.request('l', { mode: 'shared' }, async ({ name, mode, token }) => {
        const [writer, reader] = [bob.acquire('l', { waitMs: 0 }), bob.acquire('l', { mode: 'shared', value: 'bob' })]
        const { ok } = await ada.transact({ if: [{ held: 'l', token }], then: [] })
        return [name, mode, ok, await writer, (await reader).name]
      }),
    )
    expect(seen).toEqual(['l', 'shared', true, null, 'l'])
    expect(await soon(ada.locks.request('l', { ifAvailable: true }, (lock) => lock))).toBeNull()
    expect(await soon(ada.locks.query())).toEqual({
      held: [{ name: 'l', mode: 'shared', clientId: 'bob' }],
      pending: [],
    })
  })

  test('keeps the order of the calls, also where some must first begin a lease', async () => {
    const { ada, soon } = await setUp()
    await soon(ada.locks.request('warm', () => {}))
    const stop = new AbortController()
    outcomeOf(ada.locks.request('l', { ttlMs: 20_000 }, never))
    outcomeOf(ada.locks.request('l', { mode: 'shared', ttlMs: 30_000, signal: stop.signal }, never))
    const between = ada.locks.query()
    outcomeOf(ada.locks.request('l', never))
    const modes = async (query: typeof between) => (await soon(query)).pending.map(({ mode }) => mode)
    expect([await modes(between), await modes(ada.locks.query())]).toEqual([['shared'], ['shared', 'exclusive']])
    stop.abort()
    expect(await modes(ada.locks.query())).toEqual(['exclusive'])
  })

  test('gives a lock back after the requests that were made while it was held', async () => {
    const { ada, soon } = await setUp()
    const story: string[] = []
    const request = (name: string) => ada.locks.request(name, () => story.push(name))
    await soon(Promise.all(await soon(ada.locks.request('a', () => [request('a'), request('b')]))))
    expect(story).toEqual(['b', 'a'])
  })

  test('rejects with AbortError as soon as a lock is lost, whatever its callback does', async () => {
    const { island, ada, bob, soon } = await setUp()
    const locks: WebLock[] = []
    const hold = (citizen: Citizen, steal: boolean) =>
      outcomeOf(citizen.locks.request('l', { steal }, (lock) => locks.push(lock) && never()))
    const [first, second] = [hold(ada, false), hold(ada, true)]
    await island.pass(300)
    expect([first, second]).toEqual([{ name: 'AbortError' }, {}])
    await soon(bob.locks.request('l', { steal: true }, () => {}))
    await island.pass(4_000)
    expect([second, locks.map(({ signal }) => signal.aborted)]).toEqual([{ name: 'AbortError' }, [true, true]])
    // Nothing keeps the leases of callbacks that never end.
    await island.pass(13_000)
    expect(await island.president.priest.metrics()).toMatch(/^paxon_leases 0$/m)
  })

  test('rejects with AbortError where only the release shows that the lock was lost', async () => {
    const { ada, bob, soon } = await setUp()
    const request = ada.locks.request('l', { ttlMs: HOUR }, ({ token }) => bob.freeLock('l', { token }))
    await expect(soon(request)).rejects.toMatchObject({ name: 'AbortError' })
  })

  test('gives names that the law cannot hold locks of their own', async () => {
    const { ada, soon } = await setUp()
    const short = ['', '""', '\ud800', '\udc00', '\ufffd', '\\ud800', '\0']
    for (const name of [...short, 'x'.repeat(2_000), 'x'.repeat(2_001)]) outcomeOf(ada.locks.request(name, never))
    const { held, pending } = await soon(ada.locks.query())
    expect([held.length, pending]).toEqual([short.length + 2, []])
    expect(held.map(({ name }) => name)).toEqual(expect.arrayContaining(short))
  })

  test('while the parliament is out of reach, requests do not wait for the deadlines of all before them', async () => {
    const { island, ada, cut, soon } = await setUp()
    await soon(ada.locks.request('warm', { ttlMs: HOUR }, () => {}))
    cut('ada')
    const requests = Array.from({ length: 10 }, (_, i) => ada.locks.request(`l${i}`, { ttlMs: HOUR }, () => {}))
    const ends = await settled(island, Promise.allSettled(requests), 12_000)
    expect(ends.map((end) => end.status === 'rejected' && end.reason.outcome)).toEqual([
      'unknown',
      ...Array(9).fill('none'),
    ])
  })

  test('refuses wrong arguments with the errors of the standard, and sends nothing', async () => {
    const { island, ada } = await setUp()
    await island.pass(100)
    const { passed } = island.president.status
    const { signal } = new AbortController()
    const request = (...args: unknown[]) => outcomeOf(Reflect.apply(ada.locks.request, ada.locks, args))
    const outcomes = {
      TypeError: [['l'], ['l', {}], ['l', 5, never], ['l', { mode: 'read' }, never], ['l', { signal: {} }, never]],
      NotSupportedError: [
        ['-l', never],
        ...[{ ifAvailable: true }, { mode: 'shared' }, { signal }].map((more) => [
          'l',
          { steal: true, ...more },
          never,
        ]),
        ['l', { ifAvailable: true, signal }, never],
      ],
      RangeError: [['l', { signal: AbortSignal.abort(new RangeError()) }, never]],
      ParliamentError: [['l', { ttlMs: '5' }, never]],
    }
    const got = Object.entries(outcomes).flatMap(([name, calls]) => calls.map((args) => [request(...args), { name }]))
    await island.pass(100)
    for (const [outcome, expected] of got) expect(outcome).toEqual(expected)
    expect(island.president.status.passed).toBe(passed)
  })
})
