import { decodeEnvelope, decreeText, encodeEnvelope, KeyValueLaw, LawExecutor, putBody } from '../../src/index.ts'

const forget = (upTo: number) => encodeEnvelope({ kind: 'forget', upTo })
const petition = (seq: number) =>
  encodeEnvelope({ kind: 'decree', session: 1, seq, acked: 0, time: 0, body: putBody('k', `${seq}`) })

test('the decree has fixed bytes and a text', () => {
  expect([...forget(0)].slice(0, 2)).toEqual([1, 16])
  expect(decodeEnvelope(forget(2 ** 40))).toEqual({ kind: 'forget', upTo: 2 ** 40 })
  expect(decreeText(forget(31), 'key-value')).toMatch(/^forget .* 31$/)
})

test.each([
  [6, [1, 2, 3], 'unreadable', [2, 3, 4]],
  [7, [1, 2, 3], 'forgotten', ['acknowledged', 'acknowledged', 4]],
  [7, [1, 3, 2], 'forgotten', ['acknowledged', 3, 4]],
])('at level %d, no retry of %j is carried out, and younger answers stay', (level, seqs, kind, retried) => {
  const executor = new LawExecutor(new KeyValueLaw(), { seats: [], alpha: 1, level })
  const pass = (decree: Uint8Array) => executor.apply(executor.number + 1, decree)
  pass(encodeEnvelope({ kind: 'session', time: 0, uniqueId: 0 }))
  for (const seq of seqs) pass(petition(seq))
  expect(executor.canForget(3)).toBe(level === 7)
  expect(pass(forget(3))).toEqual({ kind })
  expect(executor.canForget(3)).toBe(false)
  executor.restore(executor.snapshot())
  const outcomes = seqs.map((seq) => pass(petition(seq)))
  expect(outcomes.map((each) => (each.kind === 'answered' ? each.number : each.kind))).toEqual(retried)
})
