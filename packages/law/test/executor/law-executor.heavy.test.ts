import * as fc from 'fast-check'
import {
  bytesOf,
  CountingLaw,
  inquiry,
  OLIVE_DAY,
  opening,
  Parliament,
  petition,
  put,
  textOf,
} from '../../../../testing/law/helpers.ts'
import {
  BrokenLawError,
  encodeEnvelope,
  KeyValueLaw,
  type Law,
  LawExecutor,
  NewerLevelError,
  SESSIONS_MAX,
  UNACKED_ANSWERS_MAX,
} from '../../src/index.ts'

function founded() {
  const law = new CountingLaw()
  const parliament = new Parliament(law)
  return { law, parliament, executor: parliament.executor }
}
const answered = (number: number, text: string) => ({ kind: 'answered', number, bytes: bytesOf(text) })

describe('petitions', () => {
  test('a session has the number of the decree that opened it', () => {
    const { parliament, executor } = founded()
    parliament.pass(OLIVE_DAY)
    expect(parliament.pass(opening())).toEqual({ kind: 'session', number: 2 })
    expect(parliament.pass(petition(2, 1, 'a'))).toEqual(answered(3, '1:3:0:a'))
    expect(executor.sessionCount).toBe(1)
  })

  test('a retry is carried out once, and answered with its first number and answer', () => {
    const { law, parliament } = founded()
    parliament.pass(opening())
    const first = parliament.pass(petition(1, 1, 'a'))
    parliament.pass(petition(1, 2, 'b'))
    expect(first).toEqual(answered(2, '1:2:0:a'))
    expect(parliament.pass(petition(1, 1, 'a'))).toEqual(first)
    expect(parliament.pass(petition(1, 1, 'a', { time: 99 }))).toEqual(first)
    expect(law.count).toBe(2)
  })

  test('petitions that overtake each other are each carried out once', () => {
    const { law, parliament } = founded()
    parliament.pass(opening())
    const third = parliament.pass(petition(1, 3, 'c'))
    const first = parliament.pass(petition(1, 1, 'a'))
    expect([third, first]).toEqual([answered(2, '1:2:0:c'), answered(3, '2:3:0:a')])
    expect(parliament.pass(petition(1, 3, 'c'))).toEqual(third)
    expect(parliament.pass(petition(1, 1, 'a'))).toEqual(first)
    expect(law.count).toBe(2)
  })

  test('an acknowledged petition is never carried out, even if it never was before', () => {
    const { law, parliament } = founded()
    parliament.pass(opening())
    parliament.pass(petition(1, 1, 'a'))
    parliament.pass(petition(1, 5, 'e', { acked: 3 }))
    expect(parliament.pass(petition(1, 1, 'a'))).toEqual({ kind: 'acknowledged' })
    expect(parliament.pass(petition(1, 2, 'b'))).toEqual({ kind: 'acknowledged' })
    expect(parliament.pass(petition(1, 3, 'c'))).toEqual({ kind: 'acknowledged' })
    expect(parliament.pass(petition(1, 6, 'f', { acked: 6 }))).toEqual({ kind: 'acknowledged' })
    expect(law.count).toBe(2)
  })

  test('a late petition with a lower acked brings nothing back', () => {
    const { parliament } = founded()
    parliament.pass(opening())
    parliament.passAll([petition(1, 1, 'a'), petition(1, 2, 'b', { acked: 1 })])
    expect(parliament.pass(petition(1, 3, 'c', { acked: 0 })).kind).toBe('answered')
    expect(parliament.pass(petition(1, 1, 'a', { acked: 0 }))).toEqual({ kind: 'acknowledged' })
  })

  test('sessions do not share their answers', () => {
    const { parliament } = founded()
    parliament.passAll([opening(), opening()])
    expect(parliament.pass(petition(1, 1, 'a'))).toEqual(answered(3, '1:3:0:a'))
    expect(parliament.pass(petition(2, 1, 'a'))).toEqual(answered(4, '2:4:0:a'))
  })

  test('a petition in a session that never was is not carried out', () => {
    const { law, parliament } = founded()
    parliament.pass(opening())
    for (const session of [0, 2, 9]) expect(parliament.pass(petition(session, 1, 'a'))).toEqual({ kind: 'ended' })
    expect(law.count).toBe(0)
  })
})

describe('what changes nothing', () => {
  test('an olive-day', () => {
    const { law, parliament, executor } = founded()
    expect(parliament.pass(OLIVE_DAY)).toEqual({ kind: 'olive-day' })
    expect([law.count, executor.number, executor.time]).toEqual([0, 1, 0])
  })

  test('bytes that are no envelope', () => {
    const { law, parliament, executor } = founded()
    expect(parliament.pass(bytesOf('no envelope at all'))).toEqual({ kind: 'unreadable' })
    expect([law.count, executor.number, executor.time]).toEqual([0, 1, 0])
  })

  test('an inquiry: answered from the law as of exactly its number', () => {
    const { parliament, executor } = founded()
    parliament.passAll([opening(), petition(1, 1, 'a')])
    expect(parliament.pass(inquiry(bytesOf('how many')))).toEqual(answered(3, '1?how many'))
    parliament.pass(petition(1, 2, 'b'))
    expect(executor.inquire(bytesOf('now'))).toEqual(answered(4, '2?now'))
  })
})

test('time never falls, is taken from every kind of envelope, and stands still on olive-days', () => {
  const { parliament, executor } = founded()
  const times = [
    opening(5),
    OLIVE_DAY,
    inquiry(bytesOf(''), 8),
    petition(1, 1, 'a', { time: 7 }),
    petition(1, 2, 'b', { time: 9 }),
    petition(99, 1, 'no session', { time: 10 }),
  ].map((decree) => {
    parliament.pass(decree)
    return executor.time
  })
  expect(times).toEqual([5, 5, 8, 8, 9, 10])
  expect(parliament.pass(petition(1, 3, 'c', { time: 1 }))).toEqual(answered(7, '3:7:10:c'))
})

test.each([0, 1, 3])('decrees are carried out number by number: after 1 comes 2, not %d', (number) => {
  const { parliament, executor } = founded()
  parliament.pass(OLIVE_DAY)
  expect(() => executor.apply(number, OLIVE_DAY)).toThrow(RangeError)
  expect(executor.number).toBe(1)
})

describe('bounds', () => {
  test(`a petition beyond ${UNACKED_ANSWERS_MAX} unacknowledged answers is not carried out until some are acknowledged`, () => {
    const { law, parliament } = founded()
    parliament.pass(opening())
    for (let seq = 1; seq <= UNACKED_ANSWERS_MAX; seq++)
      expect(parliament.pass(petition(1, seq, 'x')).kind).toBe('answered')
    const next = UNACKED_ANSWERS_MAX + 1
    expect(parliament.pass(petition(1, next, 'y'))).toEqual({ kind: 'full' })
    expect(parliament.pass(petition(1, 7, 'x'))).toEqual(answered(8, '7:8:0:x'))
    expect(law.count).toBe(UNACKED_ANSWERS_MAX)
    expect(parliament.pass(petition(1, next, 'y', { acked: 1 })).kind).toBe('answered')
    expect(parliament.pass(petition(1, next + 1, 'z', { acked: 1 }))).toEqual({ kind: 'full' })
  })

  test('acknowledging far ahead empties a session whose seqs have wide gaps', () => {
    const { parliament } = founded()
    parliament.pass(opening())
    for (let i = 1; i <= UNACKED_ANSWERS_MAX; i++) parliament.pass(petition(1, i * 1e9, 'x'))
    expect(parliament.pass(petition(1, 5e15, 'y', { acked: UNACKED_ANSWERS_MAX * 1e9 })).kind).toBe('answered')
    for (let i = 1; i < UNACKED_ANSWERS_MAX; i++)
      expect(parliament.pass(petition(1, 5e15 + i, 'z')).kind).toBe('answered')
    expect(parliament.pass(petition(1, 6e15, 'z'))).toEqual({ kind: 'full' })
  })

  test(`session ${SESSIONS_MAX + 1} ends the longest unused one`, () => {
    const { parliament, executor } = founded()
    for (let i = 0; i < SESSIONS_MAX; i++) parliament.pass(opening())
    parliament.pass(petition(1, 1, 'used, so 2 is the longest unused'))
    parliament.pass(petition(3, 1, 'full, ended or repeated: any petition is a use'))
    const newest = parliament.pass(opening())
    expect(executor.sessionCount).toBe(SESSIONS_MAX)
    expect(parliament.pass(petition(2, 1, 'x'))).toEqual({ kind: 'ended' })
    expect(parliament.pass(petition(1, 2, 'x')).kind).toBe('answered')
    parliament.pass(opening())
    expect(parliament.pass(petition(4, 1, 'x'))).toEqual({ kind: 'ended' })
    expect(parliament.pass(petition(3, 2, 'x')).kind).toBe('answered')
    if (newest.kind !== 'session') throw new Error('not opened')
    expect(parliament.pass(petition(newest.number, 1, 'x')).kind).toBe('answered')
  })
})

describe('a law that breaks its contract is named, and believed no more', () => {
  class Breaking extends CountingLaw {
    override apply(decree: Uint8Array, number: number, time: number): Uint8Array {
      if (textOf(decree) === 'throw') throw new TypeError('oh')
      if (textOf(decree) === 'promise') return Promise.resolve() as unknown as Uint8Array
      return super.apply(decree, number, time)
    }
    override query(question: Uint8Array): Uint8Array {
      if (textOf(question) === 'throw') throw new TypeError('oh')
      if (textOf(question) === 'promise') return Promise.resolve() as unknown as Uint8Array
      if (textOf(question) === 'groups') throw /(?<a>)/.exec('')?.groups
      return super.query(question)
    }
  }
  const { executor: sound } = new Parliament(new CountingLaw())
  sound.apply(1, OLIVE_DAY)
  const saved = sound.snapshot()
  const broken = (decree: Uint8Array) => {
    const parliament = new Parliament(new Breaking())
    parliament.pass(opening())
    const before = parliament.executor.snapshot()
    const attempt = () => parliament.executor.apply(2, decree)
    return { executor: parliament.executor, attempt, before }
  }

  test.each([
    ['throws at a decree', petition(1, 1, 'throw'), 'the law counting (version 1) threw at decree 2'],
    [
      'answers a promise',
      petition(1, 1, 'promise'),
      'the law counting (version 1) gave an answer that is not a Uint8Array at decree 2',
    ],
  ])('%s', (_, decree, message) => {
    const { executor, attempt, before } = broken(decree)
    expect(attempt).toThrow(message)
    expect(attempt).toThrow(BrokenLawError)
    expect(() => executor.apply(2, OLIVE_DAY)).toThrow(BrokenLawError)
    expect(() => executor.inquire(bytesOf('x'))).toThrow(BrokenLawError)
    expect(() => executor.snapshot()).toThrow(BrokenLawError)
    executor.restore(before)
    expect(executor.apply(2, OLIVE_DAY)).toEqual({ kind: 'olive-day' })
  })

  test.each([
    ['throws', 'throw', 'oh'],
    ['gives a promise', 'promise', 'the result of query() is not a Uint8Array'],
    [
      'throws a value that cannot be turned into text',
      'groups',
      'the law threw a value that cannot be turned into text',
    ],
  ])('where it %s at a question nothing is broken: that has no answer, as a decree neither', (_, question, message) => {
    const { executor } = new Parliament(new Breaking())
    const unanswered = { kind: 'unanswered', why: expect.objectContaining({ message }) }
    expect(executor.inquire(bytesOf(question))).toEqual(unanswered)
    expect(executor.apply(1, inquiry(bytesOf(question)))).toEqual(unanswered)
    expect(executor.apply(2, opening())).toEqual({ kind: 'session', number: 2 })
  })

  const promise = () => Promise.reject(new Error('later')) as never
  test.each<[string, keyof Law, (executor: LawExecutor) => void, string]>([
    [
      'a snapshot',
      'snapshot',
      (executor) => executor.snapshot(),
      'gave a snapshot that is not a Uint8Array at decree 1',
    ],
    [
      'to restore itself',
      'restore',
      (executor) => executor.restore(saved),
      'returned a promise from restore() at decree 1',
    ],
  ])('promises %s', (_, method, use, message) => {
    const law = Object.assign(new CountingLaw(), { [method]: promise })
    const { executor } = new Parliament(law)
    executor.apply(1, OLIVE_DAY)
    expect(() => use(executor)).toThrow(`the law counting (version 1) ${message}`)
    expect(() => executor.apply(2, OLIVE_DAY)).toThrow(BrokenLawError)
  })

  test('priests whose laws throw different messages at the same question have the same digest', () => {
    const digests = ['on node 20', 'on node 22'].map((words) => {
      const law = new CountingLaw()
      law.query = () => {
        throw new Error(words)
      }
      const { executor } = new Parliament(law)
      executor.apply(1, inquiry(bytesOf('')))
      return executor.digest
    })
    expect(digests[1]).toBe(digests[0])
  })

  test('what it threw is the cause', () => {
    try {
      broken(petition(1, 1, 'throw')).attempt()
      throw new Error('it did not throw')
    } catch (error) {
      if (!(error instanceof BrokenLawError)) throw error
      expect(error.number).toBe(2)
      expect(error.cause).toEqual(new TypeError('oh'))
    }
  })
})

function restored(executor: LawExecutor) {
  const law = new CountingLaw()
  const copy = new LawExecutor(law)
  copy.restore(executor.snapshot())
  return { law, copy }
}

test('after a snapshot and a restart a repeated petition is answered, not carried out again', () => {
  const parliament = new Parliament(new CountingLaw())
  parliament.pass(opening())
  const first = parliament.pass(petition(1, 1, 'a', { time: 50 }))
  parliament.pass(petition(1, 3, 'c'))
  parliament.pass(petition(1, 4, 'd', { acked: 1 }))
  const { law, copy } = restored(parliament.executor)
  expect(copy.apply(5, petition(1, 1, 'a'))).toEqual({ kind: 'acknowledged' })
  expect(copy.apply(6, petition(1, 3, 'c'))).toEqual({ kind: 'answered', number: 3, bytes: bytesOf('2:3:50:c') })
  expect(law.count).toBe(3)
  expect(first.kind).toBe('answered')
})

test('number, time, digest and sessions are restored together with the law', () => {
  const parliament = new Parliament(new CountingLaw())
  parliament.passAll([opening(3), petition(1, 1, 'a', { time: 4 }), OLIVE_DAY])
  const { executor } = parliament
  const { copy } = restored(executor)
  expect([copy.number, copy.time, copy.digest, copy.sessionCount]).toEqual([3, 4, executor.digest, 1])
  expect(copy.decreesDigest).toBe(executor.decreesDigest)
  expect(copy.snapshot()).toEqual(executor.snapshot())
})

test('the order of last use is restored, so that the same session ends on every priest', () => {
  const parliament = new Parliament(new CountingLaw())
  const { executor } = parliament
  for (let i = 0; i < 10_000; i++) parliament.pass(opening())
  parliament.pass(petition(1, 1, 'a'))
  const { copy } = restored(executor)
  for (const each of [executor, copy]) {
    each.apply(10_002, opening())
    expect(each.apply(10_003, petition(1, 2, 'b')).kind).toBe('answered')
    expect(each.apply(10_004, petition(2, 1, 'c'))).toEqual({ kind: 'ended' })
  }
  expect(copy.digest).toBe(executor.digest)
})

test('answers that were restored do not keep the snapshot in memory', () => {
  const parliament = new Parliament(new CountingLaw())
  parliament.passAll([opening(), petition(1, 1, 'a')])
  const snapshot = parliament.executor.snapshot()
  const copy = new LawExecutor(new CountingLaw())
  copy.restore(snapshot)
  const outcome = copy.apply(3, petition(1, 1, 'a'))
  if (outcome.kind !== 'answered') throw new Error('not answered')
  expect(textOf(outcome.bytes)).toBe('1:2:0:a')
  expect(outcome.bytes.buffer).not.toBe(snapshot.buffer)
})

test('a citizen that acknowledges nearly the largest number there is leaves a state that can be saved', () => {
  const parliament = new Parliament(new CountingLaw())
  const seq = Number.MAX_SAFE_INTEGER - 3
  parliament.passAll([opening(), petition(1, seq, 'a', { acked: seq - 1 })])
  const { copy } = restored(parliament.executor)
  expect(copy.apply(3, petition(1, seq, 'a'))).toEqual({ kind: 'answered', number: 2, bytes: bytesOf('1:2:0:a') })
})

test('a seq that stands twice or is acknowledged is no snapshot', () => {
  const parliament = new Parliament(new CountingLaw())
  parliament.passAll([opening(), petition(1, 1, 'a'), petition(1, 2, 'b')])
  const snapshot = parliament.executor.snapshot()
  // Version, number, time, two words of each digest, count of sessions; then session, acked, count of answers; then
  // answers.
  const ackedEnd = 1 + 7 * 7 + 2 * 7
  const secondSeqEnd = ackedEnd + 7 + 3 * 7 + '1:2:0:a'.length + 7
  for (const [end, before] of [
    [ackedEnd, 0],
    [secondSeqEnd, 2],
  ] as const) {
    const bytes = snapshot.slice()
    expect(bytes[end - 1]).toBe(before)
    bytes[end - 1] = 1
    expect(() => new LawExecutor(new CountingLaw()).restore(bytes)).toThrow(
      'seq 1 occurs twice, acknowledged, or out of order, in session 1',
    )
  }
})

test('a snapshot cut anywhere before the part of the law is none', () => {
  const parliament = new Parliament(new CountingLaw())
  parliament.passAll([opening(), petition(1, 1, 'a')])
  const snapshot = parliament.executor.snapshot()
  const lawAt = snapshot.length - '1'.length
  for (let end = 0; end < lawAt; end++)
    expect(() => new LawExecutor(new CountingLaw()).restore(snapshot.slice(0, end))).toThrow('the bytes end too early')
})

test('bytes that are no snapshot, or one of a later feature level, are refused, and the state is as before', async () => {
  const parliament = new Parliament(new KeyValueLaw())
  parliament.passAll([opening(), put(1, 1, 'k', 'v'), put(1, 2, 'l', 'w'), opening()])
  const { executor } = parliament
  const snapshot = executor.snapshot()
  const damaged = fc.oneof(
    fc.uint8Array({ maxLength: 60 }),
    fc.nat(snapshot.length - 1).map((end) => snapshot.slice(0, end)),
    fc.tuple(fc.nat(snapshot.length - 1), fc.nat(255)).map(([at, byte]) => {
      const bytes = snapshot.slice()
      bytes[at] = byte
      return bytes
    }),
  )
  await fc.assert(
    fc.property(damaged, (bytes) => {
      const copy = new LawExecutor(new KeyValueLaw())
      copy.restore(snapshot)
      try {
        copy.restore(bytes)
        // A changed number or letter can still be a snapshot, of another state.
        expect(copy.snapshot()).toEqual(bytes)
      } catch (error) {
        if (!(error instanceof RangeError || error instanceof NewerLevelError)) throw error
        expect(copy.snapshot()).toEqual(snapshot)
      }
    }),
    { numRuns: 2000 },
  )
})

test('the state of a feature level that the program does not support is refused, as the decree that raises it is', () => {
  const executor = new LawExecutor(new CountingLaw())
  executor.apply(1, encodeEnvelope({ kind: 'raise', level: 3 }))
  const older = new LawExecutor(new CountingLaw(), { seats: [], alpha: 1 }, 2)
  expect(() => older.restore(executor.snapshot())).toThrow(NewerLevelError)
  expect(older.number).toBe(0)
})

test('a law may keep the bytes that it is restored from, and write there: the snapshot stays as it was', () => {
  let state = new Uint8Array(1)
  const count = () => {
    state[0] = (state[0] ?? 0) + 1
    return state
  }
  const restore = (snapshot: Uint8Array<ArrayBuffer>) => {
    state = snapshot
  }
  const executor = new LawExecutor({
    name: 'counter',
    version: 1,
    apply: count,
    query: () => state,
    snapshot: () => state,
    restore,
  })
  const beginning = executor.snapshot()
  const answers = [1, 2].map(() => {
    executor.restore(beginning)
    executor.apply(1, opening())
    return executor.apply(2, petition(1, 1, 'a'))
  })
  expect(answers[1]).toEqual(answers[0])
})
