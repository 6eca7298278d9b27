import * as fc from 'fast-check'
import { CountingLaw, opening, petition, textOf } from '../../../../testing/law/helpers.ts'
import { ByteReader } from '../../src/encoding.ts'
import { type Answered, KeptAnswers } from '../../src/executor/kept-answers.ts'
import { ANSWERS_BYTES_MAX, LawExecutor, SESSION_BYTES_MAX } from '../../src/index.ts'

const answer = (number: number): Answered => ({
  kind: 'answered',
  number,
  bytes: new Uint8Array(number % 50).fill(number),
})

function entriesOf(records: Uint8Array): [seq: number, answer: Answered][] {
  const entries: [number, Answered][] = []
  for (const from = new ByteReader(records); from.left > 0;)
    entries.push([from.integer(), { kind: 'answered', number: from.integer(), bytes: from.bytes(from.integer()) }])
  return entries
}

const step = fc.oneof(
  fc.record({ do: fc.constant('answer' as const), ahead: fc.oneof(fc.integer({ min: 1, max: 40 }), fc.nat(5000)) }),
  fc.record({ do: fc.constant('acknowledge' as const), ahead: fc.oneof(fc.nat(20), fc.nat(3000)) }),
)

test('keeps the answers that a Map would keep, near and far ahead of the acknowledged ones', async () => {
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 200 }), (steps) => {
      const answers = new KeptAnswers()
      const model = new Map<number, Answered>()
      let acked = 0
      for (const [i, { do: what, ahead }] of steps.entries()) {
        const seq = acked + ahead
        const { records } = answers
        const recordsBefore = Buffer.from(records)
        if (what === 'acknowledge') {
          acked = seq
          answers.acknowledge(seq)
          for (const old of [...model.keys()]) if (old <= acked) model.delete(old)
        } else if (ahead > 0 && !model.has(seq)) {
          model.set(seq, answer(i))
          answers.set(seq, answer(i))
        }
        expect(recordsBefore.equals(records)).toBe(true)
        expect(answers.acked).toBe(acked)
        expect(answers.size).toBe(model.size)
        expect(answers.bytes).toBe([...model.values()].reduce((sum, { bytes }) => sum + 256 + bytes.length, 0))
        expect(entriesOf(answers.records)).toEqual([...model].sort(([a], [b]) => a - b))
        for (const near of [acked + 1, seq + 1, ...model.keys()]) expect(answers.get(near)).toEqual(model.get(near))
      }
    }),
  )
})

test('the memory of acknowledged answers is given back', () => {
  const answers = new KeptAnswers()
  for (let seq = 1; seq <= 1_000; seq++) answers.set(seq, answer(seq))
  answers.acknowledge(999)
  expect(answers.records.buffer.byteLength).toBeLessThan(1_100)
})

test('what is acknowledged late changes nothing', () => {
  const answers = new KeptAnswers()
  answers.set(7, answer(1))
  answers.acknowledge(5)
  answers.acknowledge(3)
  expect(answers.acked).toBe(5)
  expect(answers.get(7)).toEqual(answer(1))
})

test('a citizen may acknowledge the largest number there is', () => {
  const answers = new KeptAnswers()
  answers.set(2, answer(1))
  answers.set(5000, answer(2))
  answers.acknowledge(2 ** 53 - 2)
  answers.set(2 ** 53 - 1, answer(3))
  expect(entriesOf(answers.records)).toEqual([[2 ** 53 - 1, answer(3)]])
  answers.acknowledge(2 ** 53 - 1)
  expect(entriesOf(answers.records)).toEqual([])
})

test('nor does an answer stand twice where what is acknowledged is just below it', () => {
  for (let below = 1; below <= 9; below++) {
    const answers = new KeptAnswers()
    const seq = 2 ** 53 - below
    answers.acknowledge(seq - 1)
    answers.set(seq, answer(1))
    expect(entriesOf(answers.records)).toEqual([[seq, answer(1)]])
  }
})

const MIB = 1024 * 1024
const ANSWER = new Uint8Array(4 * MIB)

/** Answers a body that is a number with so many bytes. */
class LavishLaw extends CountingLaw {
  override apply(decree: Uint8Array): Uint8Array {
    this.count++
    return ANSWER.subarray(0, Number(textOf(decree)))
  }
}

const pass = (executor: LawExecutor, decree: Uint8Array) => executor.apply(executor.number + 1, decree)
const ask = (executor: LawExecutor, session: number, seq: number, bytes: number, acked = 0) =>
  pass(executor, petition(session, seq, `${bytes}`, { acked })).kind

test('a session whose kept answers take 16 MiB is full until some are acknowledged; retries are still answered', () => {
  const executor = new LawExecutor(new LavishLaw())
  pass(executor, opening())
  for (let seq = 1; seq <= 4; seq++) expect(ask(executor, 1, seq, 4 * MIB)).toBe('answered')
  expect(4 * ANSWER.length).toBe(SESSION_BYTES_MAX)
  expect(ask(executor, 1, 5, 1)).toBe('full')
  expect(ask(executor, 1, 2, 1)).toBe('answered')
  expect(ask(executor, 1, 6, 1, 1)).toBe('answered')
})

test('a full session carries out the petition without which nothing can be acknowledged', () => {
  const executor = new LawExecutor(new LavishLaw())
  pass(executor, opening())
  for (let seq = 2; seq <= 5; seq++) expect(ask(executor, 1, seq, 4 * MIB)).toBe('answered')
  expect(ask(executor, 1, 6, 1)).toBe('full')
  expect(ask(executor, 1, 1, 1)).toBe('answered')
  expect(ask(executor, 1, 6, 1, 5)).toBe('answered')
})

test('an answer without bytes takes room too', () => {
  const executor = new LawExecutor(new LavishLaw())
  pass(executor, opening())
  for (let seq = 1; seq <= 3; seq++) ask(executor, 1, seq, 4 * MIB)
  ask(executor, 1, 4, 4 * MIB - 5 * 256)
  expect(ask(executor, 1, 5, 0)).toBe('answered')
  expect(ask(executor, 1, 6, 0)).toBe('full')
})

test('beyond 256 MiB of kept answers the sessions unused for longest end, and the same ones after a restore', () => {
  const executor = new LawExecutor(new LavishLaw())
  const sessions = ANSWERS_BYTES_MAX / SESSION_BYTES_MAX
  for (let i = 0; i < sessions + 2; i++) pass(executor, opening())
  // 1 is left empty; all but 2 are filled, 3 MiB short of all that may be kept, and 3 is used last.
  for (let session = sessions + 2; session >= 3; session--) {
    for (let seq = 1; seq <= 4; seq++) ask(executor, session, seq, 4 * MIB - 256)
  }
  ask(executor, 3, 5, 0, 1)
  expect(executor.sessionCount).toBe(sessions + 2)
  const copy = new LawExecutor(new LavishLaw())
  copy.restore(executor.snapshot())
  for (const each of [executor, copy]) {
    expect(ask(each, 3, 6, 3 * MIB, 1)).toBe('answered')
    expect(each.sessionCount).toBe(sessions + 2)
    // Now there is no room: 1 and 2, which hold nothing, and the longest unused that holds something have to go.
    expect(ask(each, 3, 7, 3 * MIB, 1)).toBe('answered')
    expect(each.sessionCount).toBe(sessions - 1)
    for (const session of [1, 2, sessions + 2]) expect(ask(each, session, 9, 0)).toBe('ended')
    expect(ask(each, sessions + 1, 9, 0, 4)).toBe('answered')
  }
  expect(copy.digest).toBe(executor.digest)
}, 30_000)
