import { createHash } from 'node:crypto'
import { Bank } from '../../../../testing/law/bank.ts'
import { textOf } from '../../../../testing/law/helpers.ts'
import {
  type AmendEnvelope,
  callBody,
  decodeEnvelope,
  defineLaw,
  type Envelope,
  encodeDated,
  encodeEnvelope,
  FunctionsLaw,
  firstStateOf,
  KeyValueLaw,
  LawExecutor,
  putBody,
  RevisionError,
} from '../../src/index.ts'

const amend = (after: number, mode: AmendEnvelope['mode'], ...commands: string[]): Envelope => ({
  kind: 'amend',
  after,
  mode,
  commands,
})
const DEPOSIT = {
  kind: 'decree',
  session: 1,
  seq: 1,
  acked: 0,
  time: 0,
  body: callBody('command', 'deposit', ['ada', 100]),
} satisfies Envelope

/** Decree 1 has opened a session. */
function setUp(level = 6, law = Bank.makeLaw()) {
  const executor = new LawExecutor(law, { seats: [], alpha: 1, level })
  const pass = (envelope: Envelope): string => {
    const outcome = executor.apply(executor.number + 1, encodeEnvelope(envelope))
    return outcome.kind === 'answered' ? textOf(outcome.bytes) : outcome.kind
  }
  pass({ kind: 'session', time: 0, uniqueId: 0 })
  return { executor, pass }
}

test('the bytes of feature level 6, which lower levels do not read', () => {
  const decree = amend(0, 'running', 'transfer')
  const bytes = encodeEnvelope(decree)
  expect(textOf(bytes)).toBe('\u0001\u000f[0,"running",["transfer"]]')
  expect([decodeEnvelope(bytes), decodeEnvelope(Uint8Array.of(...bytes, 32))]).toEqual([decree, null])
  const { executor, pass } = setUp()
  expect([decree, DEPOSIT].map(pass)).toEqual(['amended', '{"error":"bad call","why":"it is not in force"}'])
  expect(Buffer.from(executor.snapshot()).includes('[2,"running",["transfer"],0]')).toBe(true)
  expect([decree, DEPOSIT].map(setUp(5).pass)).toEqual(['unreadable', '{"wrote":"fa27988726b08307"}'])
})

test('the witnesses stay until a decree names others, also in a snapshot', () => {
  const decree: Envelope = { kind: 'amend', after: 0, mode: 'running', commands: null, witnesses: ['a'] }
  expect(textOf(encodeEnvelope(decree))).toBe('\u0001\u000f[0,"running",null,["a"]]')
  const { executor, pass } = setUp()
  expect([decree, amend(2, 'paused')].map(pass)).toEqual(['amended', 'save'])
  expect(Buffer.from(executor.snapshot()).includes('[3,"paused",[],3,["a"]]')).toBe(true)
  const other = setUp().executor
  other.restore(executor.snapshot())
  expect(other.terms.witnesses).toEqual(['a'])
})

// Version 0.5.0 has computed these hashes and digests from the same decrees.
test.each([
  ['a defined law', Bank.makeLaw(), DEPOSIT.body, 'da30d1fc43b3cda6 120ff20f3cf985b9 3d7045dd09d238d0'],
  ['the store', new KeyValueLaw(), putBody('k', 'v'), '8f76cb0372500803 c03665ff23b7f9e2 49f12b46b99af771'],
])('at feature level 6, the decrees, answers and snapshots of %s keep their bytes', (_, law, body, pinned) => {
  const write = (seq: number): Envelope => ({ ...DEPOSIT, seq, time: seq, body, owner: 'ada' })
  const ballot = [1, 'alpha', 1] as const
  const change = [
    amend(0, 'running', 'transfer'),
    write(2),
    amend(6, 'paused'),
    write(3),
    amend(6, 'running'),
    amend(8, 'paused briefly'),
    amend(11, 'running', 'deposit'),
  ]
  const envelopes: Envelope[] = [
    { kind: 'session', time: 0, uniqueId: 0, owner: 'ada' },
    write(1),
    { kind: 'sweep', time: 1, ballot },
    { kind: 'expire', ballot, leases: [3] },
    { kind: 'inquire', time: 1, uniqueId: 0, body: callBody('question', 'balance', ['ada']) },
    ...(law instanceof KeyValueLaw ? [] : change),
    write(3),
  ]
  const executor = new LawExecutor(law, { seats: [], alpha: 1, level: 6 })
  const snapshots = createHash('sha256')
  for (const decree of encodeDated(envelopes, { date: 1_800_000_000_000, decreeBytesMax: 1_000 })) {
    expect(['unreadable', 'ended']).not.toContain(executor.apply(executor.number + 1, decree).kind)
    snapshots.update(executor.snapshot())
  }
  expect(`${executor.decreesDigest} ${executor.digest} ${snapshots.digest('hex').slice(0, 16)}`).toBe(pinned)
})

test('decrees that pass late neither end a pause nor are carried out in it', () => {
  const decrees = [amend(0, 'paused'), amend(0, 'running', 'deposit'), DEPOSIT, amend(2, 'running', 'deposit'), DEPOSIT]
  expect(decrees.map(setUp().pass)).toEqual([
    'save',
    'out of turn',
    'paused',
    'amended',
    '{"wrote":"fa27988726b08307"}',
  ])
})

test('a snapshot has the terms, and a parliament that is restored from it has none', () => {
  const { executor, pass } = setUp()
  pass(amend(0, 'paused'))
  const other = setUp().executor
  other.restore(executor.snapshot())
  expect(other.terms).toEqual({ amendedAt: 2, mode: 'paused', commands: [], pausedAt: 2, revision: 1 })
  other.restore(firstStateOf(executor.snapshot(), { number: 100, seats: [] }).snapshot)
  expect(other.terms).toEqual({ amendedAt: 0, mode: 'running', commands: null, pausedAt: 0, revision: 1 })
})

describe('revisions', () => {
  const MIGRATION: Envelope = { kind: 'amend', after: 0, mode: 'running', commands: ['deposit'], revision: 2 }
  const second = (gift = 1) => defineLaw({ ...Bank, revision: 2, migrate: (state) => state.set('ada', gift) })

  test('have these bytes, which level 6 does not read, and stay in the first state of another parliament', () => {
    expect(textOf(encodeEnvelope(MIGRATION))).toBe('\u0001\u000f[0,"running",["deposit"],null,2]')
    expect(setUp(6).pass(MIGRATION)).toBe('unreadable')
    const { executor, pass } = setUp(7, FunctionsLaw.of(second()))
    expect([MIGRATION, MIGRATION].map(pass)).toEqual(['save', 'out of turn'])
    const { snapshot } = firstStateOf(executor.snapshot(), { number: 10, seats: [] })
    expect(Buffer.from(snapshot).includes('[0,"running",null,0,null,2]')).toBe(true)
  })

  test('what migrate writes is compared', () => {
    const both = [1, 2].map((gift) => setUp(7, FunctionsLaw.of(second(gift))))
    for (const { pass } of both) pass(MIGRATION)
    expect(new Set(both.map(({ executor }) => executor.digest)).size).toBe(2)
  })

  test.each([5, 7])('at level %i no call sees a state of another revision', (level) => {
    const { executor, pass } = setUp(level, FunctionsLaw.of(second()))
    expect(executor.inquire(callBody('question', 'balance', ['ada'])).kind).toBe('unanswered')
    expect(() => pass(DEPOSIT)).toThrow(RevisionError)
  })

  test.each([{ revision: 0 }, { revision: 1.5 }, { revision: '2' }, { migrate() {} }, { revision: 2, migrate: {} }])(
    '%p is refused',
    (fields) => expect(() => defineLaw({ ...Bank, ...(fields as object) })).toThrow(TypeError),
  )

  test('revision 1 adds no field, and makeLaw refuses a later one, which it would lose', () => {
    expect(Object.keys(defineLaw({ ...Bank, revision: 1 }))).toEqual([
      'name',
      'version',
      'commands',
      'questions',
      'makeLaw',
    ])
    expect(() => second().makeLaw()).toThrow(/revision 2/)
  })
})

test.each([
  [5, 0],
  [6, 900],
])('at level %i a question by decree sees the time %i, and leaves none behind', (level, time) => {
  const { executor, pass } = setUp(level, defineLaw({ ...Bank, questions: { now: (state) => state.time } }).makeLaw())
  const body = callBody('question', 'now', [])
  expect(JSON.parse(pass({ kind: 'inquire', time: 900, uniqueId: 1, body })).result).toBe(time)
  const later = executor.inquire(body)
  expect(later.kind === 'answered' && JSON.parse(textOf(later.bytes)).result).toBe(0)
})
