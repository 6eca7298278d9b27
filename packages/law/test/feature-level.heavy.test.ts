import { bytesOf, jsonOf, opening, petition } from '../../../testing/law/helpers.ts'
import {
  type DecreeOutcome,
  ENTRY_BYTES,
  encodeEnvelope,
  isRefusal,
  KeyValueLaw,
  LATEST_LEVEL,
  LawExecutor,
  limitBody,
  MEMORY_MAX_DEFAULT,
  putBody,
  readLimitAnswer,
  readPutAnswer,
  SESSION_ID_MIN,
} from '../src/index.ts'

// Some cases need about 10 s of a processor.
jest.setTimeout(120_000)

const raise = (level: number) => encodeEnvelope({ kind: 'raise', level })
const openingWithId = (uniqueId: number) => encodeEnvelope({ kind: 'session', time: 0, uniqueId })

function passAll(executor: LawExecutor, decrees: readonly Uint8Array[]): DecreeOutcome[] {
  return decrees.map((decree) => executor.apply(executor.number + 1, decree))
}

const answerOf = (outcome: DecreeOutcome | undefined): Uint8Array =>
  outcome?.kind === 'answered' ? outcome.bytes : bytesOf(`not answered but ${outcome?.kind}`)

test('below level 2 the answers are those of the first release, for which a raise is unreadable', () => {
  const decrees = [
    openingWithId(SESSION_ID_MIN + 7),
    petition(SESSION_ID_MIN + 7, 1, putBody('a', 'lost')),
    petition(1, 1, putBody('a', '1')),
    petition(1, 2, limitBody(2 ** 30)),
  ]
  const [before, now] = [new LawExecutor(new KeyValueLaw()), new LawExecutor(new KeyValueLaw())]
  const then = passAll(before, [...decrees, bytesOf('no decree')])
  expect(then.map(({ kind }) => kind)).toEqual(['session', 'ended', 'answered', 'answered', 'unreadable'])
  expect(jsonOf(answerOf(then[3]))).toEqual({
    refused: 'not an operation of this law: "op" is none of put, delete, cas',
  })
  passAll(now, [...decrees, raise(2)])
  expect(now.digest).toBe(before.digest)
  expect([before.level, now.level]).toEqual([1, 2])
})

test('below level 3 a save is answered, and counts in the digests, like a decree that cannot be read', () => {
  const decrees = [raise(2), encodeEnvelope({ kind: 'save' })]
  const before = new LawExecutor(new KeyValueLaw(), undefined, 2)
  const now = new LawExecutor(new KeyValueLaw())
  expect(passAll(before, decrees)[1]).toEqual({ kind: 'unreadable' })
  expect(passAll(now, decrees)[1]).toEqual({ kind: 'unreadable' })
  const unknown = new LawExecutor(new KeyValueLaw())
  passAll(unknown, [raise(2), bytesOf('unknown')])
  expect([before.digest, now.digest]).toEqual([unknown.digest, unknown.digest])
  expect(passAll(now, [raise(3), encodeEnvelope({ kind: 'save' })])[1]).toEqual({ kind: 'save' })
})

test('a program stops at a raise that it does not know, and has not carried it out', () => {
  const executor = new LawExecutor(new KeyValueLaw())
  expect(() => executor.apply(1, raise(LATEST_LEVEL + 1))).toThrow(/feature level/)
  expect(executor.number).toBe(0)
})

test('the level never falls, and is a part of the snapshot', () => {
  const executor = new LawExecutor(new KeyValueLaw())
  expect(passAll(executor, [raise(2), raise(1)])).toEqual([
    { kind: 'raised', level: 2 },
    { kind: 'raised', level: 2 },
  ])
  const other = new LawExecutor(new KeyValueLaw())
  const first = other.snapshot()
  other.restore(executor.snapshot())
  expect([other.level, other.number]).toEqual([2, 2])
  other.restore(first)
  expect(other.level).toBe(1)
})

test('from level 2 on a session may have an id of its own, which no number of a decree can equal', () => {
  const executor = new LawExecutor(new KeyValueLaw(), { seats: [], alpha: 1, level: 2 })
  const id = SESSION_ID_MIN + 7
  const [byId, byNumber, again] = passAll(executor, [openingWithId(id), opening(), openingWithId(id)])
  expect(byId).toEqual({ kind: 'session', number: 1, id })
  expect(byNumber).toEqual({ kind: 'session', number: 2 })
  expect(again).toEqual({ kind: 'ended' })
  const [first, retried, foreign] = passAll(executor, [
    petition(id, 1, putBody('a', '1')),
    petition(id, 1, putBody('a', '2')),
    petition(1, 1, putBody('a', '3')),
  ])
  expect(retried).toEqual(first)
  expect(foreign).toEqual({ kind: 'ended' })
})

describe('the memory limit', () => {
  const put = (executor: LawExecutor, seq: number, key: string, value: string) => {
    const [outcome] = passAll(executor, [petition(1, seq, putBody(key, value), { acked: seq - 1 })])
    return readPutAnswer(answerOf(outcome))
  }
  const limit = (executor: LawExecutor, seq: number, bytes: number) => {
    const [outcome] = passAll(executor, [petition(1, seq, limitBody(bytes), { acked: seq - 1 })])
    return readLimitAnswer(answerOf(outcome))
  }
  const MIB = 1024 * 1024

  test('a parliament that is founded at level 2 has one, which a decree changes', () => {
    const executor = new LawExecutor(new KeyValueLaw(), { seats: [], alpha: 1, level: 2 })
    passAll(executor, [opening()])
    const large = 'x'.repeat(MIB)
    let seq = 0
    while (!isRefusal(put(executor, ++seq, `k${seq}`, large))) expect(seq).toBeLessThan(200)
    expect(seq).toBe(Math.floor(MEMORY_MAX_DEFAULT / (MIB + ENTRY_BYTES + 3)) + 1)
    expect(isRefusal(put(executor, ++seq, 'k1', 'small'))).toBe(false)
    expect(limit(executor, ++seq, 2 * MEMORY_MAX_DEFAULT)).toMatchObject({ limit: 2 * MEMORY_MAX_DEFAULT })
    expect(isRefusal(put(executor, ++seq, 'more', large))).toBe(false)
  })

  test('a parliament that was raised keeps the old limits until a decree sets one', () => {
    const executor = new LawExecutor(new KeyValueLaw(8, 1_000))
    passAll(executor, [opening(), raise(2)])
    expect(put(executor, 1, 'a', 'x'.repeat(1_000))).toMatchObject({ refused: expect.stringContaining('1000 char') })
    expect(limit(executor, 2, MIB)).toEqual({ limit: MIB, used: 0 })
    expect(put(executor, 3, 'a', 'x'.repeat(1_000))).toEqual({ version: 5 })
  })

  test('what is counted follows puts, deletes and snapshots, with two bytes for each character beyond Latin-1', () => {
    const executor = new LawExecutor(new KeyValueLaw(), { seats: [], alpha: 1, level: 2 })
    passAll(executor, [opening()])
    put(executor, 1, 'a', '12345')
    put(executor, 2, 'a', 'é€')
    expect(limit(executor, 3, MIB)).toEqual({ limit: MIB, used: ENTRY_BYTES + 1 + 4 })
    const other = new LawExecutor(new KeyValueLaw())
    other.restore(executor.snapshot())
    expect(limit(other, 4, 2 * MIB)).toEqual({ limit: 2 * MIB, used: ENTRY_BYTES + 1 + 4 })
  })
})
