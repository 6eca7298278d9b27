import {
  type Ballot,
  birthOf,
  type Decree,
  type Founding,
  type Identity,
  type LedgerRecord,
  type Message,
  nameOf,
} from '@paxon/synod'
import { B1Checker, B3Checker, InvariantChecker } from '../src/checkers/conditions.ts'
import { Verdict } from '../src/outcome.ts'

const seat = (name: string, digit: string): Identity => ({
  name: nameOf(name),
  incarnation: 1,
  birth: birthOf(digit.repeat(16)),
})
const [alpha, beta, gamma] = [seat('alpha', '1'), seat('beta', '2'), seat('gamma', '3')]
const PRIESTS = [alpha, beta, gamma]
const founding: Founding = {
  parliament: '0f'.repeat(16),
  roll: PRIESTS.map((priest) => ({ ...priest, weight: 1 })),
  alpha: 8,
  law: { name: 'kv', version: 1 },
  format: 1,
}
const FIRST: Ballot = { round: 1, by: alpha }
const SECOND: Ballot = { round: 2, by: beta }
const X: Decree = new TextEncoder().encode('x')
const Y: Decree = new TextEncoder().encode('y')

/** What the ledger of one priest holds. */
interface Held {
  readonly records: LedgerRecord[]
  /** The latest vote for decree 1; null for none. */
  readonly vote: { readonly ballot: Ballot; readonly decree: Decree } | null
  readonly passedTo: number
}

const lastVote = (ballot: Ballot, vote: Held['vote'] = null): Message => {
  const votes = vote === null ? [] : [{ ballot: vote.ballot, from: 1, decrees: [vote.decree] }]
  return { type: 'LastVote', ballot, after: 0, passedTo: 0, from: 1, to: null, votes, passed: [] }
}
const begin = (ballot: Ballot, quorum: readonly Identity[], decree = X): Message => ({
  type: 'BeginBallot',
  ballot,
  quorum,
  from: 1,
  decrees: [decree],
  upTo: 0,
})
const promised = (ballot: Ballot): LedgerRecord => ({ type: 'NextBal', ballot })
const voted = (ballot: Ballot, decree = X): LedgerRecord => ({ type: 'Voted', ballot, from: 1, decrees: [decree] })

/**
 * A correct run. Alpha proposes x as decree 1, and only gamma votes for it. Beta begins a higher ballot with gamma, has
 * to propose x again, and passes it.
 */
function correctRun() {
  const first = { ballot: FIRST, decree: X }
  const second = { ballot: SECOND, decree: X }
  const tried = (ballot: Ballot): LedgerRecord => ({ type: 'LastTried', ballot })
  const sent: [Identity, Message][] = [
    [alpha, { type: 'NextBallot', ballot: FIRST, after: 0 }],
    [gamma, lastVote(FIRST)],
    [alpha, begin(FIRST, [alpha, gamma])],
    [gamma, { type: 'Voted', ballot: FIRST, from: 1, to: 1 }],
    [beta, { type: 'NextBallot', ballot: SECOND, after: 0 }],
    [gamma, lastVote(SECOND, first)],
    [beta, begin(SECOND, [beta, gamma])],
    [gamma, { type: 'Voted', ballot: SECOND, from: 1, to: 1 }],
  ]
  const held = new Map<Identity, Held>([
    [alpha, { records: [tried(FIRST), promised(FIRST)], vote: null, passedTo: 0 }],
    [beta, { records: [tried(SECOND), promised(SECOND), voted(SECOND)], vote: second, passedTo: 1 }],
    [gamma, { records: [promised(FIRST), voted(FIRST), promised(SECOND), voted(SECOND)], vote: second, passedTo: 0 }],
  ])
  return { sent, held }
}

function found({ sent, held }: ReturnType<typeof correctRun>, rolledBack: readonly Identity[] = []): string | null {
  const verdict = new Verdict(() => {})
  const invariants = new InvariantChecker(verdict)
  for (const [who, message] of sent) invariants.messageSent(who, message)
  const addLedger = (who: Identity) => {
    const { records, vote, passedTo } = held.get(who) ?? { records: [], vote: null, passedTo: 0 }
    invariants.addLedger(who, records, vote === null ? [] : [{ number: 1, ...vote, passed: passedTo > 0 }], passedTo)
  }
  for (const who of rolledBack) {
    addLedger(who)
    invariants.ledgerRolledBack(who.birth)
    held.set(who, { records: [], vote: null, passedTo: 0 })
  }
  for (const who of PRIESTS) addLedger(who)
  invariants.check(founding, held.get(beta)?.passedTo === 1 ? [X] : [])
  return verdict.why
}

/** What is found wrong with the correct run after a change to a ledger or to the messages. */
const planted = (change: (run: ReturnType<typeof correctRun>) => void): string | null => {
  const run = correctRun()
  change(run)
  return found(run)
}
const holds = (who: Identity, change: (held: Held) => Partial<Held>) => (run: ReturnType<typeof correctRun>) => {
  const held = run.held.get(who)
  if (held !== undefined) run.held.set(who, { ...held, ...change(held) })
}

describe('I1 to I7 over a whole run', () => {
  test('hold for a correct run, and also if a ledger is rolled back to nothing afterwards', () => {
    expect(found(correctRun())).toBeNull()
    expect(found(correctRun(), [gamma])).toBeNull()
    expect(found(correctRun(), [alpha, beta])).toBeNull()
  })

  test.each<[string, (run: ReturnType<typeof correctRun>) => void, RegExp]>([
    [
      'I1: a decree passed without the votes of a majority',
      (run) => {
        run.sent.splice(7, 1)
        holds(gamma, ({ records }) => ({ records: records.slice(0, 3), vote: { ballot: FIRST, decree: X } }))(run)
      },
      /^I1 for decree 1: .*2{16}/,
    ],
    [
      'I2: a priest tried the ballot of another one',
      holds(gamma, ({ records }) => ({ records: [{ type: 'LastTried', ballot: { round: 3, by: beta } }, ...records] })),
      /^I2 .*3{16}.*3:beta/,
    ],
    [
      'I2: a priest began a ballot that is higher than the last one it tried',
      holds(beta, ({ records }) => ({ records: [...records, { type: 'LastTried', ballot: { round: 1, by: beta } }] })),
      /^I2 .*2{16}.*2:beta.*1:beta/,
    ],
    ['I3: a ledger has forgotten a vote', holds(gamma, () => ({ vote: null })), /^I3 .*3{16}/],
    [
      'I3: a vote was for another decree than the ballot proposed',
      holds(gamma, () => ({ vote: { ballot: SECOND, decree: Y } })),
      /^I3 .*3{16}.*2:beta/,
    ],
    [
      'I3: a promise is lower than the latest vote',
      holds(gamma, ({ records }) => ({ records: [...records, promised(FIRST)] })),
      /^I3 .*3{16}.*2:beta.*1:alpha/,
    ],
    [
      'I7: a LastVote hides a vote, and its author votes in that ballot later',
      (run) => run.sent.splice(5, 1, [gamma, lastVote(SECOND)]),
      /^I7 .*3{16}.*2:beta.*1:alpha/,
    ],
    [
      'I4: a LastVote contains a vote that was never cast',
      (run) =>
        run.sent.splice(1, 1, [
          gamma,
          lastVote(FIRST, { ballot: { round: 1, by: { ...alpha, incarnation: 0 } }, decree: Y }),
        ]),
      /^I4 .*1:alpha.*3{16}/,
    ],
    [
      'I5: a quorum includes a priest without a LastVote, in a ballot that ended long ago',
      (run) => {
        run.sent.splice(1, 1)
        run.sent.push([alpha, { type: 'NextBallot', ballot: { round: 3, by: alpha }, after: 0 }])
        holds(alpha, ({ records }) => ({
          records: [...records, { type: 'LastTried', ballot: { round: 3, by: alpha } }],
        }))(run)
      },
      /^I5 .*1{16}.*1:alpha.*3{16}/,
    ],
    [
      'I6: a quorum is no majority, which breaks B2',
      (run) => run.sent.splice(6, 1, [beta, begin(SECOND, [beta])]),
      /^I6 .*B2/,
    ],
    [
      'I4, I6: a vote was never told, which breaks B3',
      (run) => {
        run.sent.splice(5, 3, [gamma, lastVote(SECOND)], [beta, begin(SECOND, [beta, gamma], Y)])
        holds(beta, ({ records }) => ({
          records: [...records.slice(0, 2), voted(SECOND, Y)],
          vote: { ballot: SECOND, decree: Y },
          passedTo: 0,
        }))(run)
        holds(gamma, ({ records }) => ({ records: records.slice(0, 3), vote: { ballot: FIRST, decree: X } }))(run)
      },
      /^I[46] /,
    ],
    [
      'I2, I7: a ledger has no record of a ballot that its priest began',
      holds(beta, ({ records }) => ({ records: records.slice(1) })),
      /^I[27] /,
    ],
    [
      'I1, I5, I7: no ledger holds a vote that was told',
      holds(gamma, ({ records }) => ({ records: records.slice(0, 3), vote: { ballot: FIRST, decree: X } })),
      /^I[15] /,
    ],
  ])('%s', (_, change, why) => {
    expect(planted(change)).toMatch(why)
  })
})

describe('B1 over all messages of a run', () => {
  const propose = (ballot: Ballot, from: number, ...decrees: Decree[]): Message => ({
    type: 'BeginBallot',
    ballot,
    from,
    decrees,
    quorum: [],
    upTo: 0,
  })
  const found = (...messages: [Identity, Message][]): string | null => {
    const verdict = new Verdict(() => {})
    const b1 = new B1Checker(verdict)
    for (const [from, message] of messages) b1.messageSent(from, message)
    return verdict.why
  }

  test('a ballot belongs to one priest', () => {
    expect(found([alpha, { type: 'NextBallot', ballot: FIRST, after: 0 }])).toBeNull()
    expect(found([beta, { type: 'NextBallot', ballot: FIRST, after: 0 }])).toMatch(/^beta .*1:alpha/)
  })

  test('a ballot proposes one decree for each number', () => {
    const messages: [Identity, Message][] = [
      [alpha, propose(FIRST, 1, X, Y)],
      [alpha, propose(FIRST, 2, Y)],
      [beta, propose(SECOND, 2, X)],
    ]
    expect(found(...messages)).toBeNull()
    expect(found(...messages, [alpha, propose(FIRST, 2, X)])).toMatch(/1:alpha.*number 2$/)
  })

  test('a priest only votes for what the ballot proposed', () => {
    const vote = (to: number): Message => ({ type: 'Voted', ballot: FIRST, from: 1, to })
    expect(found([alpha, propose(FIRST, 1, X)], [beta, vote(1)])).toBeNull()
    expect(found([alpha, propose(FIRST, 1, X)], [beta, vote(2)])).toMatch(/^beta .*decree 2\b.*1:alpha/)
  })
})

describe('B3 over all messages of a run', () => {
  const THIRD: Ballot = { round: 3, by: gamma }
  const text = (from: string): Decree => new TextEncoder().encode(from)
  const propose = (ballot: Ballot, decree: string, ...quorum: Identity[]): Message => ({
    type: 'BeginBallot',
    ballot,
    from: 1,
    decrees: [text('-'), text(decree)],
    quorum,
    upTo: 0,
  })
  const vote = (ballot: Ballot): Message => ({ type: 'Voted', ballot, from: 1, to: 2 })

  /** What is wrong with decree 2 of ballot 3:gamma, whose quorum is beta and gamma, after a vote for x in 1:alpha. */
  function third(decree: string, between: (b3: B3Checker) => void = () => {}, voter = beta): string | null {
    const verdict = new Verdict(() => {})
    const b3 = new B3Checker(verdict)
    b3.messageSent(alpha, propose(FIRST, 'x', alpha, beta))
    b3.messageSent(voter, vote(FIRST))
    between(b3)
    b3.messageSent(gamma, propose(THIRD, decree, beta, gamma))
    return verdict.why
  }

  test('a ballot proposes the decree of the latest vote in its quorum', () => {
    expect(third('x')).toBeNull()
    expect(third('y')).toMatch(/^B3: .*3:gamma.*beta gamma.*\by as decree 2\b.*x in 1:alpha$/)
  })

  test('votes of priests outside the quorum do not count', () => {
    expect(third('y', undefined, alpha)).toBeNull()
  })

  test('the latest vote counts, not the first', () => {
    const second = (b3: B3Checker) => {
      const ballot = { round: 2, by: gamma }
      b3.messageSent(gamma, propose(ballot, 'y', alpha, gamma))
      b3.messageSent(beta, vote(ballot))
    }
    expect(third('y', second)).toBeNull()
    expect(third('x', second)).toMatch(/^B3: .*2:gamma$/)
  })

  test('there may be later votes that were never sent: those of a president, and those for a president that was gone', () => {
    const ballotOf = (by: Identity) => (b3: B3Checker) =>
      b3.messageSent(by, propose({ round: 2, by }, 'y', alpha, gamma))
    expect(third('y', ballotOf(gamma))).toBeNull()
    expect(third('y', ballotOf(alpha))).toBeNull()
    expect(third('z', ballotOf(alpha))).toMatch(/^B3: /)
  })

  test('a president may have voted in its own ballot and reached nobody, which only its next LastVote shows', () => {
    const remembered = (b3: B3Checker) => {
      const votes = [{ ballot: { round: 2, by: gamma }, from: 2, decrees: [text('y')] }]
      const rest = { after: 0, passedTo: 0, from: 1, to: null, passed: [] }
      b3.messageSent(gamma, { type: 'LastVote', ballot: THIRD, votes, ...rest })
    }
    expect(third('y', remembered)).toBeNull()
    expect(third('x', remembered)).toMatch(/^B3: .*2:gamma$/)
  })

  test('votes do not count if their ledger was lost or rolled back', () => {
    const reborn = { ...beta, birth: birthOf('9'.repeat(16)) }
    expect(third('y', (b3) => b3.ledgerRolledBack(beta.birth))).toBeNull()
    expect(third('y', (b3) => b3.messageSent(reborn, { type: 'PageWanted', after: 0 }))).toBeNull()
  })
})
