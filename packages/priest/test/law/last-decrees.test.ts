import {
  casBody,
  type DecreeOutcome,
  encodeEnvelope,
  KeyValueLaw,
  LATEST_LEVEL,
  putBody,
  transactBody,
} from '@paxon/law'
import { LastDecrees } from '../../src/law/last-decrees.ts'

const DONE: DecreeOutcome = { kind: 'acknowledged' }
const decreeOf = (body: Uint8Array) => encodeEnvelope({ kind: 'decree', session: 1, seq: 1, acked: 0, time: 0, body })
const put = (value: string) => decreeOf(putBody('key', value))

test('the last 16 decrees are told, and a rebuilt law begins them anew', () => {
  const last = new LastDecrees(new KeyValueLaw().name)
  for (let number = 1; number <= 40; number++) last.add(number, put(`${number}`), DONE)
  expect(last.lines).toEqual(Array.from({ length: 16 }, (_, index) => [25 + index, `put key ${25 + index}`]))
  last.add(30, put('30'), DONE)
  expect(last.lines).toEqual([[30, 'put key 30']])
})

test('decrees that do nothing do not push the others out', () => {
  const last = new LastDecrees(new KeyValueLaw().name)
  last.add(1, put('a'), DONE)
  for (let number = 2; number <= 100; number++)
    last.add(number, new Uint8Array(0), number % 2 ? { kind: 'olive-day' } : { kind: 'swept', keys: 0 })
  last.add(101, new Uint8Array(0), { kind: 'swept', keys: 1 })
  expect(last.lines.map(([number]) => number)).toEqual([1, 100, 101])
})

test('a line is short, and has the steps of a transaction', () => {
  const last = new LastDecrees(new KeyValueLaw().name)
  const large = put('x'.repeat(100_000))
  const edit = transactBody({ if: [{ key: 'a', version: 1 }], then: [{ put: 'a', value: 'b' }, { delete: 'c' }] })
  for (const [index, decree] of [put('x'.repeat(1_000)), large, decreeOf(edit)].entries())
    last.add(index + 1, decree, DONE)
  const [long, larger, steps] = last.lines.map(([, text]) => text)
  expect(long).toHaveLength(160)
  expect(larger).toContain(`${large.length} bytes`)
  expect(steps).toBe('if … put a b, delete c')
})

test('a decree whose condition has failed, or that was refused, does not look like one that has written', () => {
  const law = new KeyValueLaw()
  law.founded(LATEST_LEVEL)
  const last = new LastDecrees(law.name)
  const edit = transactBody({ if: [{ key: 'key', version: 1 }], then: [{ put: 'key', value: 'b' }] })
  const swap = casBody('key', { ifVersion: 1, to: 'c' })
  for (const [index, body] of [putBody('key', 'a'), edit, edit, swap, new Uint8Array([1])].entries()) {
    const number = index + 1
    last.add(number, decreeOf(body), { kind: 'answered', number, bytes: law.apply(body, number) })
  }
  expect(last.lines.map(([, text]) => text.startsWith('failed: '))).toEqual([false, false, true, true, true])
})

test.each(['', 'x'])('a long text that begins with "%s" is cut between characters', (start) => {
  const last = new LastDecrees(new KeyValueLaw().name)
  last.add(1, put(start + '😀'.repeat(100)), DONE)
  expect(last.lines[0]?.[1]).toMatch(/😀…$/u)
})
