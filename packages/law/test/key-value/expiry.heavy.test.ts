import { bytesOf, jsonOf, opening, textOf } from '../../../../testing/law/helpers.ts'
import {
  type BallotNumber,
  DELETED_MAX,
  decodeEnvelope,
  decreeText,
  encodeEnvelope,
  firstStateInPieces,
  firstStateOf,
  getQuestion,
  KEY_TTL_MS_MAX,
  KeyValueLaw,
  LawExecutor,
  LEASES_ROOM_BYTES,
  leaseBody,
  levelOfOperation,
  limitBody,
  lockBody,
  readTime,
  type TransactOperation,
  transactBody,
} from '../../src/index.ts'
import { Store } from './store.ts'

const ALPHA: BallotNumber = [1, 'alpha', 1]
const BETA: BallotNumber = [2, 'beta', 1]
const HOUR = 3_600_000

/** Passes whole decrees, each at the parliament time that a test gives it. */
class Parliament {
  readonly law = new KeyValueLaw()
  readonly executor: LawExecutor
  private session = 0
  private seq = 0

  constructor(snapshot?: Uint8Array, level = 4) {
    this.executor = new LawExecutor(this.law, { seats: [], alpha: 1, level })
    if (snapshot !== undefined) this.executor.restore(snapshot)
    this.pass(opening())
    this.session = this.executor.number
  }

  pass = (decree: Uint8Array) => this.executor.apply(this.executor.number + 1, decree)
  sweep = (ballot: BallotNumber, time: number) => this.pass(encodeEnvelope({ kind: 'sweep', ballot, time }))

  write(time: number, ...then: TransactOperation[]): unknown {
    const { session, seq } = this
    this.seq += 1
    const body = transactBody({ then })
    const outcome = this.pass(encodeEnvelope({ kind: 'decree', session, seq: seq + 1, acked: seq, time, body }))
    return outcome.kind === 'answered' ? jsonOf(outcome.bytes) : outcome
  }

  get(key = 'k'): { value: string | null; ttlMs?: number } {
    return jsonOf(this.law.query(getQuestion(key), this.executor.time)) as never
  }
}

/** Alpha has swept at time 0, and the key k is written at time 100 for so long. */
function withKey(ttlMs: number): Parliament {
  const parliament = new Parliament()
  parliament.sweep(ALPHA, 0)
  parliament.write(100, { put: 'k', value: 'v', ttlMs })
  return parliament
}

describe('a key with a time to live', () => {
  test('is there until a sweep after its end deletes it, and watchers hear of that', () => {
    const parliament = withKey(500)
    const told = jest.fn()
    parliament.law.onChanges = told
    expect(parliament.get()).toEqual({ value: 'v', version: 3, ttlMs: 500 })
    expect(parliament.sweep(ALPHA, 600)).toEqual({ kind: 'swept', keys: 0 })
    parliament.write(1_500, { get: 'other' })
    expect(parliament.get()).toEqual({ value: 'v', version: 3, ttlMs: 1 })
    expect(parliament.sweep(ALPHA, 601)).toEqual({ kind: 'swept', keys: 1 })
    expect(told.mock.calls).toEqual([[6, [{ key: 'k', value: null, version: 6 }], null]])
    expect(parliament.law.use).toMatchObject({ keys: 0, usedBytes: 0 })
    expect(parliament.law.expiringCount).toBe(0)
  })

  test.each<[string, TransactOperation, string | null]>([
    ['a longer one', { put: 'k', value: 'w', ttlMs: 5_000 }, 'w'],
    ['none', { put: 'k', value: 'w' }, 'w'],
    ['the one that it had', { put: 'k', value: 'w', keepTtl: true }, null],
  ])('that is written again with %s goes by that', (_, step, value) => {
    const parliament = withKey(500)
    parliament.write(550, step)
    parliament.sweep(ALPHA, 700)
    expect(parliament.get().value).toBe(value)
  })

  test('keeps it when a transaction that has changed it is refused', () => {
    const parliament = withKey(500)
    const before = parliament.law.snapshot()
    const steps = [{ put: 'k', value: 'w' }, { put: 'new', value: '', ttlMs: 1 }, { delete: 'k' }]
    expect(parliament.write(200, ...steps, { put: 'x', value: '', lease: 99 })).toHaveProperty('refused')
    expect(parliament.law.snapshot()).toEqual(before)
    expect(parliament.sweep(ALPHA, 700)).toEqual({ kind: 'swept', keys: 1 })
  })

  test('is deleted with at most 999 others by one sweep, the earliest first', () => {
    const parliament = withKey(900)
    for (let i = 0; i < DELETED_MAX; i++) parliament.write(100, { put: `z${i}`, value: '', ttlMs: 1 + (i % 7) })
    expect(parliament.sweep(ALPHA, 1_500)).toEqual({ kind: 'swept', keys: DELETED_MAX })
    expect([parliament.get().value, parliament.law.overdueMs()]).toEqual(['v', 500])
    expect(parliament.sweep(ALPHA, 1_500)).toEqual({ kind: 'swept', keys: 1 })
  })
})

describe('the clock of the keys', () => {
  test('does not follow parliament time when a decree of an hour later passes by B3', () => {
    const parliament = withKey(60_000)
    parliament.write(HOUR, { put: 'late', value: '' })
    parliament.sweep(BETA, HOUR)
    parliament.sweep(BETA, HOUR + 1_000)
    expect(parliament.get()).toMatchObject({ value: 'v', ttlMs: 59_100 })
  })

  test('is not moved by the first sweep of a ballot, also of one that was named before', () => {
    const parliament = withKey(500)
    parliament.pass(encodeEnvelope({ kind: 'presides', ballot: BETA }))
    parliament.sweep(BETA, 1_900)
    expect(parliament.get().ttlMs).toBe(600)
  })

  test('moves by 2 s at most, and a key that was written in such a gap has its whole time', () => {
    const parliament = withKey(5_000)
    parliament.write(HOUR, { put: 'in the gap', value: '', ttlMs: 10 })
    parliament.sweep(ALPHA, HOUR + 5)
    expect([parliament.get().ttlMs, parliament.get('in the gap').ttlMs]).toEqual([3_100, 10])
  })

  test.each([
    [7, 2_000],
    [8, 65_000],
  ])('at level %i, one sweep moves it by %i ms at most, and a new key counts from there', (level, capMs) => {
    const parliament = new Parliament(undefined, level)
    parliament.sweep(ALPHA, 0)
    parliament.write(0, { put: 'k', value: '', ttlMs: HOUR })
    parliament.write(HOUR, { put: 'in the gap', value: '', ttlMs: 10 })
    parliament.sweep(ALPHA, HOUR + 5)
    expect([parliament.get().ttlMs, parliament.get('in the gap').ttlMs]).toEqual([HOUR - capMs, 10])
  })

  test('ends no key early that was written in a gap just before the raise to level 8', () => {
    const parliament = new Parliament(undefined, 7)
    parliament.sweep(ALPHA, 0)
    parliament.write(50_000, { put: 'k', value: '', ttlMs: 5_000 })
    parliament.pass(encodeEnvelope({ kind: 'raise', level: 8 }))
    expect([55_000, 57_001].map((time) => parliament.sweep(ALPHA, time))).toMatchObject([{ keys: 0 }, { keys: 1 }])
  })

  test('from level 8 on, adds nothing to new keys for a decree that is ahead of the new president', () => {
    const parliament = new Parliament(undefined, 8)
    parliament.write(HOUR, { put: 'by B3', value: '' })
    parliament.sweep(BETA, 0)
    parliament.write(5, { put: 'k', value: '', ttlMs: 500 })
    expect(parliament.law.sweptAt).toBe(HOUR)
    expect([500, 501].map((ms) => parliament.sweep(BETA, HOUR + ms))).toMatchObject([{ keys: 0 }, { keys: 1 }])
  })

  test('ignores the sweeps of a deposed president', () => {
    const parliament = withKey(500)
    parliament.sweep(BETA, 100)
    for (const time of [1_000, 2_000]) expect(parliament.sweep(ALPHA, time)).toEqual({ kind: 'swept', keys: 0 })
    expect(parliament.get().ttlMs).toBe(600)
  })

  test('counts no time twice when a sweep passes after a later one', () => {
    const parliament = withKey(1_500)
    for (const time of [1_000, 200, 1_000]) parliament.sweep(ALPHA, time)
    expect(parliament.get().ttlMs).toBe(600)
  })

  test('goes on from a snapshot as it would have without', () => {
    const parliament = withKey(1_500)
    parliament.sweep(ALPHA, 1_000)
    const restored = new LawExecutor(new KeyValueLaw(), { seats: [], alpha: 1, level: 4 })
    restored.restore(parliament.executor.snapshot())
    const sweep = encodeEnvelope({ kind: 'sweep', ballot: ALPHA, time: 1_601 })
    expect(restored.builtIn?.use).toEqual(parliament.law.use)
    expect(restored.apply(restored.number + 1, sweep)).toEqual({ kind: 'swept', keys: 1 })
    parliament.pass(sweep)
    expect(restored.snapshot()).toEqual(parliament.executor.snapshot())
  })

  test('stands still in a backup, and goes on with the low ballots of the restored parliament', async () => {
    const old = withKey(1_500)
    old.sweep([77, 'beta', 1], 100)
    const first = { number: 1_000, seats: [] }
    const { snapshot } = firstStateOf(old.executor.snapshot(), first)
    const { pieces } = await firstStateInPieces([old.executor.snapshot()], {
      ...first,
      law: 'key-value',
      endLeases: true,
    })
    const read: Uint8Array[] = []
    for await (const piece of pieces) read.push(piece.slice())
    expect(new Uint8Array(Buffer.concat(read))).toEqual(snapshot)
    const parliament = new Parliament(snapshot)
    parliament.sweep(ALPHA, 5_000)
    expect(parliament.sweep(ALPHA, 6_600)).toEqual({ kind: 'swept', keys: 0 })
    expect(parliament.sweep(ALPHA, 6_601)).toEqual({ kind: 'swept', keys: 1 })
  })
})

test('a copy of the state keeps its keys and their ends while the law goes on', () => {
  const parliament = withKey(500)
  const copy = parliament.law.copy()
  const before = copy.snapshot()
  parliament.write(200, { put: 'k', value: 'w', ttlMs: 5 })
  parliament.sweep(ALPHA, 300)
  expect(copy.snapshot()).toEqual(before)
  expect(copy.sweep(9, 601, false)).toBe(1)
})

test('a sweep has one encoding, with its time', () => {
  const sweep = { kind: 'sweep', ballot: BETA, time: 17 } as const
  const bytes = encodeEnvelope(sweep)
  expect([decodeEnvelope(bytes), readTime(bytes)]).toEqual([sweep, 17])
  expect(decreeText(bytes, 'key-value')).toContain('2:beta')
  for (let length = 1; length < bytes.length; length++) expect(decodeEnvelope(bytes.subarray(0, length))).toBeNull()
  expect(decodeEnvelope(Uint8Array.of(...bytes, 97))).toBeNull()
})

describe('increment', () => {
  test('begins at 0, and only the one that creates the key gives it a time to live', () => {
    const parliament = new Parliament()
    parliament.sweep(ALPHA, 0)
    const result = (time: number, by: number) => parliament.write(time, { increment: 'n', by, ttlMs: 1_000 })
    expect(result(100, 5)).toEqual({ ok: true, results: [{ value: 5, version: 3, ttlMs: 1_000 }] })
    expect(result(400, -7)).toEqual({ ok: true, results: [{ value: -2, version: 4, ttlMs: 700 }] })
    parliament.sweep(ALPHA, 1_101)
    expect(result(1_200, 1)).toEqual({ ok: true, results: [{ value: 1, version: 6, ttlMs: 1_000 }] })
  })

  test('keeps the lease of a key, which `get` tells', () => {
    const store = new Store(new KeyValueLaw(), 4)
    const lease = store.lease()
    store.put('n', '1', lease)
    store.transact({ then: [{ increment: 'n', ttlMs: 5 }] })
    expect(store.ask(getQuestion('n'))).toEqual({ value: '2', version: 3, lease })
    store.end(lease)
    expect(store.keys()).toEqual([])
  })

  test.each(['', 'one', '1.5', '1e3', ' 1', '01', '-0', '+1', '1\n', '9007199254740992', '9007199254740991'])(
    'of %j refuses the whole decree',
    (value) => {
      const store = new Store(new KeyValueLaw(), 4)
      store.put('n', value)
      const refused = store.transact({ then: [{ put: 'other', value: '' }, { increment: 'n' }] })
      expect(refused).toEqual({ refused: expect.stringContaining('"n"') })
      expect(store.keys()).toEqual(['n'])
    },
  )
})

test.each<[object, string]>([
  [{ put: 'k', value: '', ttlMs: 0 }, 'ttlMs'],
  [{ put: 'k', value: '', ttlMs: '5' }, 'ttlMs'],
  [{ put: 'k', value: '', ttlMs: KEY_TTL_MS_MAX + 1 }, 'ttlMs'],
  [{ put: 'k', value: '', ttlMs: 5, keepTtl: true }, 'keepTtl'],
  [{ increment: 'k', by: 0.5 }, '"by"'],
  [{ increment: 'k', put: 'k', value: '' }, '"increment"'],
])('the law refuses the step %j', (step, name) => {
  const store = new Store(new KeyValueLaw(), 4)
  const answer = store.pass(bytesOf(JSON.stringify({ op: 'transact2', then: [step] })))
  expect(answer).toEqual({ refused: expect.stringContaining(name) })
})

test('a write with a TTL that a president could not recognise by its start is refused', () => {
  const store = new Store(new KeyValueLaw(), 4)
  expect(store.pass(bytesOf('{"then":[{"put":"k","value":"","ttlMs":5}],"op":"transact2"}'))).toHaveProperty('refused')
})

describe('older priests', () => {
  const body = transactBody({ then: [{ put: 'k', value: 'v', ttlMs: 5 }] })

  test('get an operation that they do not know, and never a field that they would ignore', () => {
    expect(textOf(body)).toBe('{"op":"transact2","if":[],"then":[{"put":"k","value":"v","ttlMs":5}],"else":[]}')
    expect(levelOfOperation(body)).toBe(4)
  })

  test('are answered like, below level 4', () => {
    const store = new Store()
    expect(store.pass(body)).toEqual({
      refused:
        'not an operation of this law: "op" is none of put, delete, cas, limit, transact, lease, end, lock, unlock',
    })
    store.put('k', 'v', store.lease())
    expect(store.ask(getQuestion('k'))).toEqual({ value: 'v', version: 3 })
    expect(new Parliament(undefined, 3).sweep(ALPHA, 5)).toEqual({ kind: 'unreadable' })
  })
})

test.each([
  [3, 0],
  [4, 10_000],
])('at level %i, a store that is full of keys has room for %i locks', (level, least) => {
  const store = new Store(new KeyValueLaw(), level)
  store.law.onChanges = null
  store.put('large', 'x'.repeat(1024 * 1024))
  store.pass(limitBody(1024 * 1024))
  let locks = 0
  for (; locks < 20_000; locks++) {
    const { lease } = store.pass(leaseBody(1_000)) as { lease?: number }
    const body = lease && lockBody(`job/${locks}`, { lease, permits: 1, value: '', wait: false })
    if (!body || 'refused' in (store.pass(body) as object)) break
  }
  expect(locks).toBeGreaterThanOrEqual(least)
  expect(store.law.use.usedBytes).toBeLessThan(1024 * 1025 + (least && LEASES_ROOM_BYTES))
  expect(store.put('more', '')).toHaveProperty('refused')
})
