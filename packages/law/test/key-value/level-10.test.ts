import { bytesOf, jsonOf, textOf } from '../../../../testing/law/helpers.ts'
import {
  type BallotNumber,
  type Condition,
  decodeEnvelope,
  encodeEnvelope,
  getQuestion,
  KeyValueLaw,
  LawExecutor,
  leaseBody,
  levelOfOperation,
  limitPrefixBody,
  putBody,
  readOperation,
  readTime,
  type Transaction,
  transactBody,
} from '../../src/index.ts'
import { effectsOf, lifeAfter } from '../../src/key-value/lifetimes.ts'

/** What feature level 10 adds to the store, and that level 9 answers as before. */

function storeAt(level: number) {
  const law = new KeyValueLaw()
  law.founded(level)
  let number = 0
  const apply = (body: Uint8Array, asker: string | null = null) => jsonOf(law.apply(body, ++number, 0, asker))
  return {
    apply,
    transact: (transaction: Transaction, asker?: string) => apply(transactBody(transaction), asker),
    raw: (operation: object) => apply(bytesOf(JSON.stringify(operation))),
    get: (key: string) => jsonOf(law.query(getQuestion(key))),
  }
}

const gets = (length: number) => Array.from({ length }, () => ({ get: 'k' }))

test.each<[Transaction, string]>([
  [{ if: [{ key: 'n', above: -1, below: 5 }], then: [] }, '"if":[{"key":"n","below":5,"above":-1}],"then":[]'],
  [
    { then: [{ put: 'k', value: 'v', keepTtl: true, keepLease: true }] },
    '"if":[],"then":[{"put":"k","value":"v","keepLease":true,"keepTtl":true}]',
  ],
  [{ then: gets(129) }, `"if":[],"then":[${Array(129).fill('{"get":"k"}')}]`],
])('the new form %# has fixed bytes, and is unknown at level 9', (transaction, fields) => {
  const body = transactBody(transaction)
  expect([textOf(body), levelOfOperation(body)]).toEqual([`{"op":"transact4",${fields},"else":[]}`, 10])
  expect(storeAt(9).apply(body)).toEqual({
    refused:
      'not an operation of this law: "op" is none of put, delete, cas, limit, transact, lease, end, lock, unlock, transact2, share, steal, free, limitPrefix, transact3',
  })
})

test.each([9, 10])('at level %i, the older operations know none of the new forms', (level) => {
  const { apply, raw, get } = storeAt(level)
  const op = 'transact3'
  expect(raw({ op, then: gets(129) })).toEqual({
    refused: 'the transaction has 129 conditions and operations, and may have 128',
  })
  expect(raw({ op, if: [{ key: 'n', below: 1 }], then: [] })).toEqual({
    refused:
      '"if" 1 of the transaction: it is neither "key" with either "is" (a value or null) or "version" (a whole number from 1), nor "held" with "token"',
  })
  apply(leaseBody(1_000))
  apply(putBody('k', '', 3))
  raw({ op, then: [{ put: 'k', value: '', keepLease: true }] })
  expect(get('k')).toEqual({ value: '', version: 5 })
})

describe('a condition on a counter', () => {
  test.each<[string | null, object, boolean]>([
    [null, { below: 1 }, true],
    [null, { below: 0 }, false],
    [null, { above: -1 }, true],
    [null, { above: 0 }, false],
    ['9', { below: 10 }, true],
    ['10', { below: 10 }, false],
    ['10', { above: 9 }, true],
    ['-3', { above: -4, below: -2 }, true],
    ['-4', { above: -4, below: -2 }, false],
    ['-2', { above: -4, below: -2 }, false],
  ])('with the value %j and %j is %s', (value, bounds, ok) => {
    const { apply, transact } = storeAt(10)
    if (value !== null) apply(putBody('n', value))
    expect(transact({ if: [{ key: 'n', ...bounds } as Condition], then: [] })).toEqual({ ok, results: [] })
  })

  test.each(['', 'x', '007', '1.5', '9007199254740992'])('runs no branch if the value is %j', (value) => {
    const { apply, transact, get } = storeAt(10)
    apply(putBody('n', value))
    const steps = [{ put: 'k', value: '' }]
    for (const asker of [undefined, 'ada'])
      expect(transact({ if: [{ key: 'n', below: 1 }], then: steps, else: steps }, asker)).toEqual({
        refused: 'the value of the key "n" is no whole number up to 2^53 - 1, so a condition cannot compare it',
      })
    expect(get('k')).toEqual({ value: null, version: null })
  })

  test.each([{ below: 1.5 }, { above: '1' }, { below: null }, { below: 1, is: '' }, { above: 1, after: 1 }])(
    'is malformed with %j',
    (fields) => {
      expect(storeAt(10).raw({ op: 'transact4', if: [{ key: 'n', ...fields }], then: [] })).toEqual({
        refused:
          '"if" 1 of the transaction: "below" and "above" are whole numbers, and go with none of "is", "version", "after" and "held"',
      })
    },
  )
})

test('a transaction may have 2,048 conditions and operations, each with all its fields', () => {
  const { transact, raw } = storeAt(10)
  const step = (i: number) => ({ put: `k${i}`, value: '', keepLease: true, ttlMs: 1 }) as const
  expect(transact({ then: Array.from({ length: 2_048 }, (_, i) => step(i)) })).toMatchObject({ ok: true })
  expect(raw({ op: 'transact4', then: gets(2_049) })).toEqual({
    refused: 'the transaction has 2049 conditions and operations, and may have 2048',
  })
  expect(storeAt(9).raw({ op: 'transact3', then: gets(2_048) })).toEqual({
    refused: 'not an operation of this law: its JSON is over 4096 bytes long and has more than 1024 values',
  })
})

test("a put keeps a lease, also another account's, and the history knows it", () => {
  const { apply, transact, raw, get } = storeAt(10)
  apply(leaseBody(1_000), 'ada')
  apply(putBody('k', 'a', 1), 'ada')
  const keeping = { then: [{ put: 'k', value: 'b', keepLease: true }] } as const
  transact(keeping, 'bob')
  expect(get('k')).toEqual({ value: 'b', version: 3, lease: 1 })
  const operation = readOperation(transactBody(keeping))
  const effect = effectsOf(typeof operation === 'string' ? null : operation)('k', 'b')
  expect((['-', 'l', 't', 'b'] as const).map((before) => lifeAfter(effect, before))).toEqual(['p', 'l', 'p', 'l'])
  expect(raw({ op: 'transact4', then: [{ ...keeping.then[0], lease: 1 }] })).toEqual({
    refused: '"then" 1 of the transaction: "keepLease" is true or left out, and does not go with "lease"',
  })
})

test.each([
  [9, false],
  [10, true],
])('at level %i, a counter in a full prefix gains a digit: %s', (level, gains) => {
  const { apply, transact, get } = storeAt(level)
  apply(putBody('rate/ada', '9'))
  apply(limitPrefixBody('rate/', 1))
  const full = { refused: expect.stringContaining('"rate/"') }
  const count = { increment: 'rate/ada' }
  expect(transact({ then: [count, { increment: 'rate/bob' }] })).toEqual(full)
  expect(transact({ then: [{ put: 'rate/ada', value: '99' }, count] })).toEqual(full)
  transact({ then: [count, { get: 'rate/ada' }] })
  expect(get('rate/ada')).toMatchObject({ value: gains ? '10' : '9' })
})

describe('a write with a TTL', () => {
  const ALPHA: BallotNumber = [1, 'alpha', 1]
  const BETA: BallotNumber = [2, 'beta', 1]
  const body = transactBody({ then: [{ put: 'k', value: '', ttlMs: 1_000 }] })
  const write = (ballot: BallotNumber) =>
    ({ kind: 'decree', session: 1, seq: 1, acked: 0, time: 3, body, ballot }) as const

  function parliamentAt(level: number) {
    const law = new KeyValueLaw()
    const executor = new LawExecutor(law, { seats: [], alpha: 1, level })
    const pass = (envelope: Parameters<typeof encodeEnvelope>[0]) =>
      executor.apply(executor.number + 1, encodeEnvelope(envelope))
    pass({ kind: 'session', time: 0, uniqueId: 0 })
    return { law, executor, pass, sweep: (ballot: BallotNumber, time: number) => pass({ kind: 'sweep', ballot, time }) }
  }

  test('names its ballot in fixed bytes, which level 9 cannot read', () => {
    const bytes = encodeEnvelope(write(BETA))
    const seven = (number: number) => `${number}`.padStart(14, '0')
    const head = `0113${[3, 1, 1, 0, 2, 1].map(seven).join('')}0462657461`
    expect(Buffer.from(bytes).toString('hex')).toBe(head + Buffer.from(body).toString('hex'))
    expect([decodeEnvelope(bytes), readTime(bytes)]).toEqual([write(BETA), 3])
    const owned = { ...write(BETA), owner: 'ada', stamp: 2 }
    expect(decodeEnvelope(encodeEnvelope(owned))).toEqual(owned)
    for (let length = 0; length < head.length / 2; length++) expect(decodeEnvelope(bytes.slice(0, length))).toBeNull()
    expect(parliamentAt(9).pass(write(BETA))).toEqual({ kind: 'unreadable' })
  })

  test('is not expired by the sweeps of another ballot that were in flight', () => {
    const { law, executor, pass, sweep } = parliamentAt(10)
    sweep(BETA, 10_000)
    expect(pass(write(ALPHA))).toMatchObject({ kind: 'answered' })
    executor.restore(executor.snapshot())
    for (const time of [12_000, 14_000, 16_000]) sweep(BETA, time)
    for (const time of [20_000, 21_000]) sweep([3, 'beta', 1], time)
    expect(law.expiringCount).toBe(1)
    expect(sweep([3, 'beta', 1], 21_001)).toEqual({ kind: 'swept', keys: 1 })
  })

  test('leaves the sweeps of its own ballot in force', () => {
    const { pass, sweep } = parliamentAt(10)
    sweep(BETA, 3)
    pass(write(BETA))
    expect(sweep(BETA, 1_004)).toEqual({ kind: 'swept', keys: 1 })
  })
})
