import { encodeEnvelope, type Law, LawExecutor, UNACKED_ANSWERS_MAX, voidingBody } from '../../src/index.ts'

const NO_BYTES = new Uint8Array(0)

/** An executor with the session 1, whose law answers with `answerBytes` bytes. */
function setUp(level: number, answerBytes = 1) {
  const law: Law = {
    name: 'any',
    version: 1,
    apply: () => new Uint8Array(answerBytes),
    query: () => NO_BYTES,
    snapshot: () => NO_BYTES,
    restore: () => {},
  }
  const executor = new LawExecutor(law, { seats: [], alpha: 1, level })
  const pass = (envelope: Parameters<typeof encodeEnvelope>[0]) =>
    executor.apply(executor.number + 1, encodeEnvelope(envelope)).kind
  pass({ kind: 'session', time: 0, uniqueId: 0 })
  const write = (seq: number, acked = 0, body: Uint8Array = NO_BYTES) =>
    pass({ kind: 'decree', session: 1, seq, acked, time: 0, body })
  return { executor, pass, write, voidAll: (seqs: number[], acked = 0) => write(acked, acked, voidingBody(seqs)) }
}

test('a void number is never applied, also after a snapshot, and the other numbers are untouched', () => {
  const { executor, write, voidAll } = setUp(10)
  write(3)
  expect(voidAll([5, 3, 2, 2, 0])).toBe('acknowledged')
  executor.restore(executor.snapshot())
  expect([1, 2, 3, 4, 5].map((seq) => write(seq))).toEqual([
    'answered',
    'acknowledged',
    'answered',
    'answered',
    'acknowledged',
  ])
})

test('level 9 ignores the list, as 0.14.0 does', () => {
  const { write, voidAll } = setUp(9)
  expect([voidAll([2]), write(2)]).toEqual(['acknowledged', 'answered'])
})

test('a session that is full of large answers still voids', () => {
  const { write, voidAll } = setUp(10, 9 * 2 ** 20)
  expect([2, 3, 4].map((seq) => write(seq))).toEqual(['answered', 'answered', 'full'])
  expect([voidAll([4]), write(1), write(4, 3)]).toEqual(['acknowledged', 'answered', 'acknowledged'])
})

test('a session keeps no more records than a snapshot can hold', () => {
  const { executor, write, voidAll } = setUp(10)
  expect(voidAll(Array.from({ length: UNACKED_ANSWERS_MAX }, (_, i) => i + 1))).toBe('acknowledged')
  expect([voidAll([2_000]), voidAll([2_000], 1)]).toEqual(['full', 'acknowledged'])
  expect(write(2, 2, new Uint8Array(14).fill(255))).toBe('acknowledged')
  executor.restore(executor.snapshot())
})

test('forgetting old answers acknowledges no open number below a void one, and passes over void ones', () => {
  const { executor, pass, write, voidAll } = setUp(10)
  const forget = () => pass({ kind: 'forget', upTo: executor.number })
  voidAll([2])
  forget()
  expect([write(1), write(3)]).toEqual(['answered', 'answered'])
  forget()
  expect(write(3)).toBe('acknowledged')
})
