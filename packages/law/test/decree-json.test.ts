import * as fc from 'fast-check'
import { bytesOf, inquiry, OLIVE_DAY, opening, petition } from '../../../testing/law/helpers.ts'
import {
  casBody,
  decreeJson,
  decreeJsonString,
  decreeText,
  deleteBody,
  encodeEnvelope,
  endBody,
  freeBody,
  getQuestion,
  KeyValueLaw,
  leaseBody,
  listQuestion,
  putBody,
  SESSION_ID_MIN,
  shareBody,
  stealBody,
  transactBody,
  unlockBody,
} from '../src/index.ts'

const json = (decree: Uint8Array, law = 'key-value') => JSON.stringify(decreeJson(decree, law))

test.each([
  ['put', putBody('k', 'v'), '{"op":"put","key":"k","value":"v"}', 'put k v'],
  ['delete', deleteBody('k'), '{"op":"delete","key":"k"}', 'delete k'],
  ['cas if', casBody('k', { if: 'a', to: 'b' }), '{"op":"cas","key":"k","to":"b","if":"a"}', 'cas k b'],
  [
    'cas ifVersion',
    casBody('k', { ifVersion: 3, to: 'b' }),
    '{"op":"cas","key":"k","to":"b","ifVersion":3}',
    'cas k b',
  ],
  [
    'cas ifAbsent',
    casBody('k', { ifAbsent: true, to: 'b' }),
    '{"op":"cas","key":"k","to":"b","ifAbsent":true}',
    'cas k b',
  ],
  ['leased put', putBody('k', 'v', 5), '{"op":"put","lease":5,"key":"k","value":"v"}', 'put k v for lease 5'],
  ['lease', leaseBody(5_000), '{"op":"lease","ttl":5000}', 'lease for 5000 ms'],
  ['end', endBody(5), '{"op":"end","lease":5}', 'end lease 5'],
  ['unlock', unlockBody('l', 5), '{"op":"unlock","lock":"l","lease":5}', 'unlock l for lease 5'],
  [
    'share',
    shareBody('l', { lease: 5, value: '', wait: true }),
    '{"op":"share","lock":"l","lease":5,"value":"","wait":true}',
    'share l for lease 5',
  ],
  ['steal', stealBody('l', 5, ''), '{"op":"steal","lock":"l","lease":5,"value":""}', 'steal l for lease 5'],
  ['free', freeBody('l', 5, 7), '{"op":"free","lock":"l","lease":5,"token":7}', 'free l of lease 5 with token 7'],
  [
    'transact',
    transactBody({ then: [{ get: 'k' }] }),
    '{"op":"transact","if":[],"then":[{"get":"k"}],"else":[]}',
    'transact {"if":[],"then":[{"get":"k"}],"else":[]}',
  ],
  ['a body that the law refuses', bytesOf('?'), '{"b64":"Pw=="}', 'b64 Pw=='],
])('a petition: %s', (_, body, bodyJson, text) => {
  const decree = petition(4, 2, body, { acked: 1, time: 99 })
  expect(json(decree)).toBe(`{"session":4,"seq":2,"acked":1,"time":99,"body":${bodyJson}}`)
  expect(decreeText(decree, 'key-value')).toBe(text)
})

test.each([
  ['session', opening(7), '{"op":"session"}', 'session'],
  ['inquire', inquiry(getQuestion('k'), 7), '{"op":"inquire","key":"k"}', 'inquire k'],
  [
    'list',
    inquiry(listQuestion({ prefix: 'k' }), 7),
    '{"op":"inquire","list":{"prefix":"k"}}',
    'inquire {"list":{"prefix":"k"}}',
  ],
  ['a question that the law refuses', inquiry(bytesOf('?'), 7), '{"op":"inquire","b64":"Pw=="}', 'inquire b64 Pw=='],
])('what needs no session: %s', (_, decree, bodyJson, text) => {
  expect(json(decree)).toBe(`{"session":null,"seq":null,"acked":null,"time":7,"body":${bodyJson}}`)
  expect(decreeText(decree, 'key-value')).toBe(text)
})

test('a session has its id, if it has one of its own', () => {
  const decree = encodeEnvelope({ kind: 'session', time: 7, uniqueId: SESSION_ID_MIN })
  expect(decreeJson(decree, 'key-value')).toMatchObject({ session: null, body: { op: 'session', id: SESSION_ID_MIN } })
})

test('what presidents propose has their ballot', () => {
  const [presides, expire] = [
    encodeEnvelope({ kind: 'presides', ballot: [3, 'beta', 1] }),
    encodeEnvelope({ kind: 'expire', ballot: [3, 'beta', 2], leases: [5, 6] }),
  ]
  expect(decreeJson(presides, 'key-value')).toMatchObject({ time: null, body: { op: 'presides', ballot: '3:beta' } })
  expect(decreeJson(expire, 'mine')).toMatchObject({ body: { op: 'expire', ballot: '3:beta.2', leases: [5, 6] } })
  expect([presides, expire].map((decree) => decreeText(decree, 'key-value'))).toEqual([
    'ballot 3:beta presides',
    'expire leases 5,6',
  ])
})

test('an olive-day is null', () => {
  expect(decreeJson(OLIVE_DAY, 'key-value')).toBeNull()
  expect(decreeText(OLIVE_DAY, 'key-value')).toBe('olive-day')
})

test('the bodies of another law are base64, even if they could be read', () => {
  const decree = petition(4, 2, putBody('k', 'v'))
  const b64 = Buffer.from(putBody('k', 'v')).toString('base64')
  expect(json(decree, 'mine')).toBe(`{"session":4,"seq":2,"acked":0,"time":0,"body":{"b64":"${b64}"}}`)
  expect(decreeText(decree, 'mine')).toBe(`b64 ${b64}`)
  const question = Buffer.from(getQuestion('k')).toString('base64')
  expect(json(inquiry(getQuestion('k')), 'mine')).toContain(`{"op":"inquire","b64":"${question}"}`)
  expect(decreeText(inquiry(getQuestion('k')), 'mine')).toBe(`inquire b64 ${question}`)
  expect(decreeText(opening(), 'mine')).toBe('session')
})

test('any bytes can be shown; what is no envelope as base64 of all of it', async () => {
  await fc.assert(
    fc.property(fc.uint8Array({ minLength: 1, maxLength: 80 }), (bytes) => {
      bytes[0] = 0
      const b64 = Buffer.from(bytes).toString('base64')
      expect(decreeJson(bytes, 'key-value')).toEqual({ b64 })
      expect(decreeText(bytes, 'key-value')).toBe(`b64 ${b64}`)
    }),
  )
})

test('the JSON text of a decree is the same with and without a parser', () => {
  const of = (body: Uint8Array) => encodeEnvelope({ kind: 'decree', session: 3, seq: 2, acked: 1, time: 9, body })
  const bodies = ['put k v', 'put k "v"', 'put é 𝄞'].map((text) => {
    const [, key = '', value = ''] = text.split(' ')
    return putBody(key, value)
  })
  const odd = ['{"op":"put","key":"","value":"v"}', '{"op":"put","key":"k","value":"v","x":1}', 'no JSON', '\ud800']
  for (const decree of [
    ...[...bodies, ...odd.map((text) => new TextEncoder().encode(text)), deleteBody('k')].map(of),
    encodeEnvelope({ kind: 'session', time: 1, uniqueId: 0 }),
    new Uint8Array(0),
    new Uint8Array(3),
  ])
    for (const law of [KeyValueLaw.NAME, 'other'])
      expect(decreeJsonString(decree, law)).toBe(JSON.stringify(decreeJson(decree, law)))
})

test('a write shows the earlier ones without which it has no effect', () => {
  const write = { kind: 'decree', session: 3, seq: 4, acked: 1, time: 9, body: putBody('k', 'v') } as const
  const decree = encodeEnvelope({ ...write, earlier: [2, 3] })
  expect(JSON.parse(json(decree))).toMatchObject({ seq: 4, earlier: [2, 3] })
  expect(decreeJsonString(decree, KeyValueLaw.NAME)).toBe(json(decree))
  expect(decreeJson(encodeEnvelope(write), KeyValueLaw.NAME)).not.toHaveProperty('earlier')
})
