import { createHash } from 'node:crypto'
import { decreeJson, deleteBody, encodeEnvelope, KeyValueLaw, putBody } from '@paxon/law'
import { type Decree, OLIVE_DAY, type Run } from '@paxon/synod'
import * as fc from 'fast-check'
import { DecreeTexts } from '../../src/messagebook/decree-texts.ts'
import { bytesOf, fieldsOf } from '../../src/messagebook/lines.ts'

const decreeOf = (body: Uint8Array): Decree =>
  encodeEnvelope({ kind: 'decree', session: 1, seq: 1, acked: 0, time: 5, body })
const put = (value: string): Decree => decreeOf(putBody('k', value))

/** The decrees of a line with these runs, parsed. */
function pairs(texts: DecreeTexts, ...runs: Run[]): unknown {
  const parts = fieldsOf({ type: 'PassedDecrees', ballot: null, upTo: 0, runs }, texts)
  return JSON.parse(Buffer.concat(bytesOf(['{', ...parts, '}'])).toString()).decrees
}

test('each decree stands in a line as its JSON, also the second time, and when its number is another', async () => {
  const decree = fc.oneof(
    { weight: 4, arbitrary: fc.stringMatching(/^\w*$/).map(put) },
    fc.string({ unit: 'grapheme' }).map(put),
    fc.constantFrom(OLIVE_DAY, new Uint8Array(5), decreeOf(deleteBody('k')), put('"\\\n\u0001')),
  )
  const run = fc.record({ from: fc.integer({ min: 1, max: 20 }), decrees: fc.array(decree, { maxLength: 4 }) })
  await fc.assert(
    fc.property(fc.array(run, { maxLength: 4 }), (first) => {
      const texts = new DecreeTexts('whole', KeyValueLaw.NAME)
      for (const runs of [first, first, first.map(({ from, decrees }) => ({ from: from + 1, decrees }))])
        expect(pairs(texts, ...runs)).toEqual(
          runs.flatMap(({ from, decrees }) => decrees.map((one, i) => [from + i, decreeJson(one, KeyValueLaw.NAME)])),
        )
    }),
  )
})

test('the text of a run is made once, and forgotten after 4 MiB of others', () => {
  const texts = new DecreeTexts('whole', KeyValueLaw.NAME)
  const run = { from: 1, decrees: [put('v')] }
  const text = texts.ofRun(run)
  const long = put('v'.repeat(1_000_000))
  for (let i = 0; i < 4; i++) texts.ofRun({ from: 2 + i, decrees: [long] })
  expect(texts.ofRun({ ...run })).toBe(text)
  for (let i = 4; i < 6; i++) texts.ofRun({ from: 2 + i, decrees: [long] })
  expect(texts.ofRun(run)).not.toBe(text)
})

test('the salt of an account is left out, also with a law of your own', () => {
  const terms = { read: [], write: [''], rate: null, bandwidth: null, salts: ['ab'.repeat(32)] }
  const decrees = [encodeEnvelope({ kind: 'account', after: 5, name: 'billing', terms }), put('v')]
  expect(pairs(new DecreeTexts('whole', 'bank'), { from: 7, decrees })).toMatchObject([
    [7, { body: { op: 'account', name: 'billing', terms: { salts: 1 } } }],
    [8, { b64: expect.any(String) }],
  ])
})

test('digests are the SHA-256 of the exact bytes, in hex', () => {
  const decrees = [put('v'), put('v'.repeat(100_000)), OLIVE_DAY]
  expect(pairs(new DecreeTexts('digest', KeyValueLaw.NAME), { from: 7, decrees })).toEqual(
    decrees.map((decree, i) => [7 + i, createHash('sha256').update(decree).digest('hex')]),
  )
})

test('a decree of a custom law stands there as base64, an olive-day as null', () => {
  expect(pairs(new DecreeTexts('whole', 'mine'), { from: 7, decrees: [put('v'), OLIVE_DAY] })).toEqual([
    [7, { b64: Buffer.from(put('v')).toString('base64') }],
    [8, null],
  ])
})
