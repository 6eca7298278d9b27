import * as fc from 'fast-check'
import { bytesOf } from '../../../testing/law/helpers.ts'
import { encodeAsking, encodeAttached, isAttachedForm, parseAttached } from '../src/attached-texts.ts'
import {
  ATTACHED_LEVEL,
  asPlainJson,
  attachedCas,
  attachedPut,
  attachedQuestion,
  attachedTransaction,
  casBody,
  decreeText,
  encodeEnvelope,
  getQuestion,
  hasMore,
  KeyValueLaw,
  levelOfOperation,
  listQuestion,
  maySetTtl,
  putBody,
  readOperation,
  transactBody,
} from '../src/index.ts'

function lawAt(level: number): KeyValueLaw {
  const law = new KeyValueLaw()
  law.founded(level)
  return law
}

const QUOTES = '"'.repeat(32)
const bytes = (latin1: string) => new Uint8Array(Buffer.from(latin1, 'latin1'))
const PUT = '{"op":"put","key":"k","value":""}'

const key = fc.constantFrom('a', 'b', 'é\n', QUOTES, 'k'.repeat(1_024))
const value = fc
  .tuple(
    fc.string({ unit: fc.constantFrom('"', '\\', '\0', 'v', 'ÿ', '\ufeff', '😀', '\ud800', '\ufffd'), maxLength: 4 }),
    fc.constantFrom(1, 32, 1_024),
  )
  .map(([text, times]) => text.repeat(times))
const steps = fc.array(
  fc.oneof(
    fc.record({ put: key, value, ttlMs: fc.constant(5) }, { requiredKeys: ['put', 'value'] }),
    fc.record({ get: key }),
    fc.record({ delete: key }),
    fc.record({ increment: key, by: fc.constant(-1) }),
  ),
  { maxLength: 5 },
)
const change = fc.oneof(fc.record({ to: value, if: value }), fc.record({ to: value, ifAbsent: fc.constant(true) }))
const bothForms = fc.oneof(
  fc.tuple(key, value).map((put) => [putBody(...put), attachedPut(...put)] as const),
  fc.tuple(key, change).map((cas) => [casBody(...cas), attachedCas(...cas)] as const),
  fc
    .record({ if: fc.array(fc.record({ key, is: fc.option(value) }), { maxLength: 2 }), then: steps, else: steps })
    .map((transaction) => [transactBody(transaction), attachedTransaction(transaction)] as const),
)

const seenIn = (body: Uint8Array) => [
  readOperation(body),
  levelOfOperation(body),
  maySetTtl(body),
  decreeText(encodeEnvelope({ kind: 'decree', session: 1, seq: 1, acked: 0, time: 0, body }), KeyValueLaw.NAME),
]
const same = (one: Uint8Array, other: Uint8Array) => expect(Buffer.compare(one, other)).toBe(0)

test('both forms are the same operation, and give the same answers and state', async () => {
  const agree = fc.property(fc.array(bothForms), key, (pairs, asked) => {
    const [plain, attached] = [lawAt(ATTACHED_LEVEL), lawAt(ATTACHED_LEVEL)]
    for (const [at, [json, body]] of pairs.entries()) {
      expect(seenIn(body)).toEqual(seenIn(json))
      same(asPlainJson(body), json)
      same(asPlainJson(attached.apply(body, at + 1)), plain.apply(json, at + 1))
    }
    same(attached.snapshot(), plain.snapshot())
    same(asPlainJson(attached.query(attachedQuestion({ op: 'get', key: asked }))), plain.query(getQuestion(asked)))
    const list = { prefix: '', from: asked, limit: 2 }
    const [page, plainPage] = [attached.query(attachedQuestion({ list })), plain.query(listQuestion(list))]
    same(asPlainJson(page), plainPage)
    expect(hasMore(page)).toBe(hasMore(plainPage))
  })
  await fc.assert(agree, { seed: 1, numRuns: 300 })
})

test('the bytes of the form never change, since priests compare them', () => {
  expect(attachedPut('k', QUOTES)).toEqual(bytes(`${PUT}\xff\0\0\x20${QUOTES}\xff`))
  expect(encodeAttached(['', QUOTES])).toEqual(bytes(`["",""]\xff\0\0\0\xff\0\0\x20${QUOTES}\xff`))
  expect(encodeAsking([''])).toEqual(bytes('[""]\xff'))
  const texts = [QUOTES.slice(1), QUOTES, 'v'.repeat(1_023), 'v'.repeat(1_024), `${QUOTES}\ud800`]
  expect(texts.map((text) => isAttachedForm(encodeAttached([text])))).toEqual([false, true, false, true, false])
})

test('below its level the form is refused as older releases refuse it', () => {
  const answer = lawAt(ATTACHED_LEVEL - 1).apply(attachedPut('k', QUOTES), 1)
  expect(answer).toEqual(bytesOf('{"refused":"not a JSON object in UTF-8"}'))
})

test.each([
  ['no UTF-8', '\xff\0\0\x01\xc3\xff'],
  ['a surrogate', '\xff\0\0\x03\xed\xa0\x80\xff'],
  ['an overlong character', '\xff\0\0\x02\xc0\xa2\xff'],
  ['too great a length', '\xff\0\0\x02v\xff'],
  ['too small a length', '\xff\0\0\x01vv\xff'],
  ['half of a length', '\xff\0\xff'],
  ['a text without a place', '\xff\0\0\x01v\xff\0\0\x01v\xff'],
])('a decree with %s is refused', (_, tail) => {
  expect(parseAttached(lawAt(ATTACHED_LEVEL).apply(bytes(PUT + tail), 1))).toEqual({
    refused: 'not an operation of this law: its attached texts are not UTF-8, or do not fit their lengths and places',
  })
})

test('the limits of values and of costly JSON hold in this form too', () => {
  expect(readOperation(encodeAttached({ op: 'put', key: 'k', value: 'v'.repeat(2 ** 20 + 1) }))).toMatch(/^a value is/)
  expect(readOperation(bytes(`${'['.repeat(100_000)}\xff`), 9)).toMatch(/more than 1024 values$/)
})

test('an event that is too long for the form stays JSON', () => {
  const texts = ['€'.repeat(400_000), '€'.repeat(400_000), QUOTES]
  same(encodeAttached(texts), bytesOf(JSON.stringify(texts)))
})

test('changed bytes are refused and change nothing, or mean what their JSON means', async () => {
  const byte = fc.oneof(fc.nat(255), fc.constantFrom(0, 0x22, 0xff))
  const edit = fc.tuple(fc.oneof(fc.nat(200), fc.nat()), fc.nat(2), fc.array(byte, { maxLength: 2 }))
  const counts = { refused: 0, read: 0 }
  const holds = fc.property(bothForms, fc.array(edit, { minLength: 1, maxLength: 2 }), ([, whole], edits) => {
    let body = whole
    for (const [place, removed, added] of edits) {
      const at = place % body.length
      body = Buffer.concat([body.subarray(0, at), Buffer.from(added), body.subarray(at + removed)])
    }
    const [law, other] = [lawAt(ATTACHED_LEVEL), lawAt(ATTACHED_LEVEL)]
    const [answer, read] = [law.apply(body, 1), readOperation(body, ATTACHED_LEVEL)]
    counts[typeof read === 'string' ? 'refused' : 'read'] += 1
    if (typeof read === 'string') expect(parseAttached(answer)).toEqual({ refused: read })
    else same(asPlainJson(answer), other.apply(asPlainJson(body), 1))
    same(law.snapshot(), other.snapshot())
  })
  await fc.assert(holds, { seed: 2, numRuns: 3_000 })
  expect(Math.min(counts.refused, counts.read)).toBeGreaterThan(100)
})
