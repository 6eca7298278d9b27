import * as fc from 'fast-check'
import { bytesOf, inquiry, OLIVE_DAY, opening, petition } from '../../../../testing/law/helpers.ts'
import { plainPutJson } from '../../src/decree-json.ts'
import { decreeJson, deleteBody, KeyValueLaw, putBody } from '../../src/index.ts'
import { readOperation } from '../../src/operations/operations.ts'

const text = fc.string({
  unit: fc.oneof(fc.constantFrom(...'az09 _"\\\n\u007fé😀'), fc.string({ maxLength: 1 })),
  maxLength: 90,
})

test('a put is the same bytes and says the same, plain or not', async () => {
  await fc.assert(
    fc.property(text, text, fc.nat(700), (key, value, longer) => {
      fc.pre(key.length > 0)
      const put = { op: 'put', key, value: value + 'v'.repeat(longer) }
      const body = putBody(put.key, put.value)
      expect(Buffer.from(body).toString()).toBe(JSON.stringify(put))
      expect(readOperation(body)).toEqual(JSON.parse(JSON.stringify(put)))
    }),
  )
})

test.each([
  [undefined, 'v'],
  ['k', undefined],
  ['k', 7],
  [{ length: 1 }, 'v'],
  ['', 'v'],
])('key %p with value %p is no body', (key, value) => {
  expect(() => putBody(key as string, value as string)).toThrow(RangeError)
})

const json = (decree: Uint8Array) => JSON.stringify(decreeJson(decree, KeyValueLaw.NAME))

test('a plain put is written as its JSON, wherever it lies', async () => {
  const whole = fc.oneof(
    fc.maxSafeNat(),
    fc.constantFrom(0, 9, 10, 999_999_999, 1_000_000_000, Number.MAX_SAFE_INTEGER),
  )
  const text = fc.string({ unit: fc.constantFrom(...' !#azAZ09[]~{},:-'), minLength: 1, maxLength: 40 })
  await fc.assert(
    fc.property(whole, whole, whole, whole, text, text, fc.nat(7), (session, seq, acked, time, key, value, offset) => {
      const decree = petition(session, seq, putBody(key, value), { acked, time })
      const there = new Uint8Array(offset + decree.length + 1)
      there.set(decree, offset)
      expect(plainPutJson(there.subarray(offset, offset + decree.length))).toBe(json(decree))
    }),
  )
})

test('no byte that JSON writes otherwise is taken for plain, wherever in the value it stands', () => {
  for (let byte = 0; byte < 256; byte++) {
    for (let place = 0; place < 9; place++) {
      const body = putBody('k', 'v'.repeat(9))
      body[body.length - 2 - 9 + place] = byte
      const decree = petition(4, 2, body)
      const isPlain = byte >= 0x20 && byte < 0x7f && byte !== 0x22 && byte !== 0x5c
      expect([byte, place, plainPutJson(decree)]).toEqual([byte, place, isPlain ? json(decree) : null])
    }
  }
})

test.each([
  ['an olive-day', OLIVE_DAY],
  ['a session', opening(7)],
  ['an inquiry', inquiry(bytesOf('{"op":"put","key":"k","value":"v"}'), 7)],
  ['a delete', petition(4, 2, deleteBody('k'))],
  ['no key', petition(4, 2, bytesOf('{"op":"put","key":"","value":"v"}'))],
  ['more fields', petition(4, 2, bytesOf('{"op":"put","key":"k","value":"v","x":"y"}'))],
  ['a long key', petition(4, 2, bytesOf(`{"op":"put","key":"${'k'.repeat(1_025)}","value":"v"}`))],
  ['a long value', petition(4, 2, bytesOf(`{"op":"put","key":"k","value":"${'v'.repeat(1_048_577)}"}`))],
  ['a body that is cut off', petition(4, 2, bytesOf('{"op":"put","key":"k","value":"'))],
  ['an end that is the middle too', petition(4, 2, bytesOf('{"op":"put","key":"k","value":"}'))],
  ['what is escaped', petition(4, 2, putBody('k', 'say "v"'))],
  ['no envelope', new Uint8Array(3)],
])('%s is left to others', (_, decree) => {
  expect(plainPutJson(decree)).toBeNull()
})

test.each(['v', '"', '\\', '\n', 'é', '","value":"'])(
  'a long put with %j in its key or value is read as it was written',
  (part) => {
    const long = 'v'.repeat(5_000)
    for (const [key, value] of [
      [part, long],
      ['k', part + long],
      ['k', long + part],
    ] as const)
      expect(readOperation(putBody(key, value))).toEqual({ op: 'put', key, value })
  },
)

test('an empty value is a plain put too', () => {
  const decree = petition(4, 2, putBody('k', ''))
  expect(plainPutJson(decree)).toBe(json(decree))
})
