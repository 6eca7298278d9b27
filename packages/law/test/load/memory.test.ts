import { bytesOf, CountingLaw, opening, petition, textOf } from '../../../../testing/law/helpers.ts'
import { memoryInUse, retainedBytes } from '../../../../testing/memory.ts'
import { encodeDated, getQuestion, KeyValueLaw, LawExecutor, putBody, readGetAnswer } from '../../src/index.ts'

const MIB = 1024 * 1024
const PART_BYTES = 40

/** Answers with a view. */
class ViewLaw extends CountingLaw {
  private readonly view: (decree: Uint8Array) => Uint8Array

  constructor(view: (decree: Uint8Array) => Uint8Array) {
    super()
    this.view = view
  }

  override apply(decree: Uint8Array): Uint8Array {
    return this.view(decree)
  }
}

/** A petition of session 1, proposed together with one of a MiB. */
const besideLong = (seq: number, body: Uint8Array): Uint8Array => {
  const head = { kind: 'decree', session: 1, acked: 0, time: 0 } as const
  const [decree] = encodeDated(
    [
      { ...head, seq, body },
      { ...head, seq: seq + 1, body: new Uint8Array(MIB) },
    ],
    null,
  )
  return decree ?? new Uint8Array(0)
}

function executorOf(view: (decree: Uint8Array) => Uint8Array): LawExecutor {
  const executor = new LawExecutor(new ViewLaw(view))
  executor.apply(1, opening())
  return executor
}

function answerTo(executor: LawExecutor, decree: Uint8Array): Uint8Array {
  const outcome = executor.apply(executor.number + 1, decree)
  if (outcome.kind !== 'answered') throw new Error(outcome.kind)
  return outcome.bytes
}

test('where an answer is a view of its decree, the rest of the decree is not kept in memory', () => {
  let executor: LawExecutor | null = executorOf((decree) => decree.subarray(0, PART_BYTES))
  for (let seq = 1; seq <= 300; seq++) answerTo(executor, petition(1, seq, new Uint8Array(MIB)))
  const retained = retainedBytes(() => {
    executor = null
  })
  // Not 300 MiB; the engine may give a few buffers back late.
  expect(retained).toBeLessThan(16 * MIB)
})

/** Keeps all that it is given. */
class KeepingLaw extends CountingLaw {
  readonly kept: Uint8Array[] = []

  override apply(decree: Uint8Array, number: number, time: number): Uint8Array {
    this.kept.push(decree)
    return super.apply(decree, number, time)
  }

  override query(question: Uint8Array): Uint8Array {
    this.kept.push(question)
    return super.query(question)
  }
}

test.each<[string, (executor: LawExecutor, seq: number) => void]>([
  ['decrees', (executor, seq) => void answerTo(executor, besideLong(seq, bytesOf(`decree ${seq}`)))],
  ['questions', (executor) => void executor.inquire(new Uint8Array(MIB).subarray(0, 10))],
])('a law that keeps its %s keeps nothing else in memory that came with them', (_, give) => {
  const law = new KeepingLaw()
  const executor = new LawExecutor(law)
  executor.apply(1, opening())
  for (let seq = 1; seq <= 300; seq++) give(executor, seq)
  expect(law.kept).toHaveLength(300)
  expect(retainedBytes(() => law.kept.splice(0))).toBeLessThan(16 * MIB)
})

test.each([
  ['a part of its decree', (decree: Uint8Array) => decree.subarray(2, 2 + PART_BYTES)],
  ['a few bytes of it', (decree: Uint8Array) => decree.subarray(0, 3)],
  ['none of them', (decree: Uint8Array) => decree.subarray(0, 0)],
  ['a Buffer of Node’s pool', (decree: Uint8Array) => Buffer.concat([Buffer.from('one'), decree.subarray(0, 30)])],
  ['the start of a large buffer', () => new Uint8Array(MIB).subarray(0, PART_BYTES)],
])('an answer that is %s is kept as a copy, and given again at a retry', (_, view) => {
  const executor = executorOf(view)
  const body = bytesOf('a long body, from which the answer is taken'.repeat(20))
  const decree = petition(1, 1, body)
  const answer = answerTo(executor, decree)
  expect(answer.buffer.byteLength).toBe(answer.length)
  expect([...answer]).toEqual([...new ViewLaw(view).apply(body)])
  expect(answerTo(executor, decree)).toEqual(answer)
})

test('a law may answer in one buffer again and again: what is kept for retries stays as it was', () => {
  const buffer = new Uint8Array(5)
  const executor = executorOf((decree) => {
    buffer.set(decree)
    return buffer
  })
  const decrees = [petition(1, 1, 'first'), petition(1, 2, 'again')]
  for (const decree of decrees) answerTo(executor, decree)
  expect(decrees.map((decree) => textOf(answerTo(executor, decree)))).toEqual(['first', 'again'])
})

/** Long texts can lie outside V8's heap. */
function usedMib(): number {
  const { heapUsed, external } = memoryInUse()
  return (heapUsed + external) / MIB
}

test('a key holds no memory of the values that it had', () => {
  const law = new KeyValueLaw()
  const keys = Array.from({ length: 64 }, (_, i) => `a key of some length ${i}`)
  const long = 'v'.repeat(MIB - 100)
  for (const [i, key] of keys.entries()) law.apply(putBody(key, long), 2 * i + 1)
  const withLong = usedMib()
  for (const [i, key] of keys.entries()) law.apply(putBody(key, 'short'), 200 + i)
  expect(withLong - usedMib()).toBeGreaterThan(56)
  const answer = readGetAnswer(law.query(getQuestion(keys[63] ?? '')))
  expect(answer).toEqual({ value: 'short', version: 263 })
})
