import { bytesOf, jsonOf, textOf } from '../../../../testing/law/helpers.ts'
import {
  casBody,
  chainedTransaction,
  encodeEnvelope,
  endBody,
  jsonPartOf,
  KeyValueLaw,
  LawExecutor,
  leaseBody,
  levelOfOperation,
  putBody,
  transactBody,
} from '../../src/index.ts'
import { TRANSACT_LEVELS, TRANSACT_OPS } from '../../src/operations/transactions.ts'

const chained = (after: number, value: string) =>
  chainedTransaction({ if: [{ key: 'k', after }], then: [{ put: 'k', value }], else: [] })

/** A law with the sessions 1 and 2. */
function setUp(level = 9) {
  const executor = new LawExecutor(new KeyValueLaw(), { seats: [], alpha: 1, level })
  const pass = (decree: Uint8Array) => executor.apply(executor.number + 1, decree)
  for (let i = 0; i < 2; i++) pass(encodeEnvelope({ kind: 'session', time: 0, uniqueId: 0 }))
  const petition = (seq: number, body: Uint8Array, { session = 1, acked = 0 } = {}) => {
    const outcome = pass(encodeEnvelope({ kind: 'decree', session, seq, acked, time: 0, body }))
    return outcome.kind === 'answered' ? jsonOf(outcome.bytes) : outcome.kind
  }
  return { executor, pass, petition }
}

const FAILED = { ok: false, results: [] }

test('a chained write has fixed bytes, and needs feature level 9', () => {
  const body = chained(7, 'v')
  expect(textOf(jsonPartOf(body))).toBe(
    '{"op":"transact3","if":[{"key":"k","after":7}],"then":[{"put":"k","value":"v"}],"else":[]}',
  )
  expect(levelOfOperation(body)).toBe(9)
  expect(setUp(8).petition(1, body)).toEqual({
    refused:
      'not an operation of this law: "op" is none of put, delete, cas, limit, transact, lease, end, lock, unlock, transact2, share, steal, free, limitPrefix',
  })
})

test('each write of a chain passes with its own version, also across a snapshot', () => {
  const { executor, petition } = setUp()
  petition(1, putBody('k', 'a'))
  expect(petition(2, chained(1, 'b'))).toEqual({ ok: true, results: [{ version: 4 }] })
  executor.restore(executor.snapshot())
  petition(3, putBody('other', ''))
  expect(petition(4, chained(2, 'c'))).toEqual({ ok: true, results: [{ version: 6 }] })
})

test.each(TRANSACT_OPS.filter((op) => TRANSACT_LEVELS[op] >= 9))('%s has chained conditions', (op) => {
  const { petition } = setUp(TRANSACT_LEVELS[op])
  petition(1, putBody('k', 'a'))
  const body = bytesOf(JSON.stringify({ op, if: [{ key: 'k', after: 1 }], then: [] }))
  expect(petition(2, body)).toEqual({ ok: true, results: [] })
})

test('it fails if a rival has written the same value, before or after its predecessor', () => {
  const { petition } = setUp()
  petition(1, putBody('k', 'a'), { session: 2 })
  expect(petition(1, casBody('k', { ifAbsent: true, to: 'a' }))).toMatchObject({ ok: false })
  expect(petition(2, chained(1, 'b'))).toEqual(FAILED)
  petition(3, putBody('k', 'a'))
  petition(2, putBody('k', 'a'), { session: 2 })
  expect(petition(4, chained(3, 'b'))).toEqual(FAILED)
})

test('it fails if it overtakes its predecessor, and so does its later copy', () => {
  const { petition } = setUp()
  expect(petition(2, chained(1, 'b'))).toEqual(FAILED)
  petition(1, putBody('k', 'a'))
  expect(petition(2, chained(1, 'b'))).toEqual(FAILED)
})

test('it fails if its predecessor is of another session, acknowledged or forgotten, or if it names none or itself', () => {
  const { executor, pass, petition } = setUp()
  petition(1, putBody('k', 'a'))
  expect(petition(2, chained(1, 'b'), { session: 2 })).toEqual(FAILED)
  expect(petition(2, chained(1, 'b'), { acked: 1 })).toEqual(FAILED)
  petition(3, putBody('k', 'a'))
  pass(encodeEnvelope({ kind: 'forget', upTo: executor.number }))
  expect([petition(4, chained(3, 'b')), petition(5, chained(0, 'b')), petition(6, chained(6, 'b'))]).toEqual(
    Array(3).fill(FAILED),
  )
})

test('it fails if the key has ended in between, with its lease or its time', () => {
  const { pass, petition } = setUp()
  const sweep = (time: number) => pass(encodeEnvelope({ kind: 'sweep', time, ballot: [1, 'alpha', 1] }))
  petition(1, leaseBody(1_000))
  petition(2, putBody('k', 'a', 3))
  petition(3, endBody(3))
  expect(petition(4, chained(2, 'b'))).toEqual(FAILED)
  sweep(0)
  petition(5, transactBody({ then: [{ put: 'k', value: 'a', ttlMs: 5 }] }))
  expect(sweep(100)).toEqual({ kind: 'swept', keys: 1 })
  expect(petition(6, chained(5, 'b'))).toEqual(FAILED)
})

test.each([
  '{"op":"transact3","if":[{"key":"k","after":-1}],"then":[]}',
  '{"op":"transact3","if":[{"key":"k","after":"1"}],"then":[]}',
  '{"op":"transact3","if":[{"key":"k","after":1,"is":null}],"then":[]}',
  '{"op":"transact3","if":[{"after":1}],"then":[]}',
  '{"op":"transact2","if":[{"key":"k","after":1}],"then":[]}',
])('%s is refused', (body) => {
  expect(setUp().petition(1, bytesOf(body))).toHaveProperty('refused')
})
