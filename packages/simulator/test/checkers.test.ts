import { encodeEnvelope, putBody } from '@paxon/law'
import {
  type Ballot,
  type Birth,
  birthOf,
  type Decree,
  type DurableState,
  emptyDurableState,
  type Founding,
  type Identity,
  type Message,
  nameOf,
  RangeMap,
  type Seat,
} from '@paxon/synod'
import { type LawState, ParliamentError, type PriestStatus } from '@paxon/wire'
import { legislator } from '../../../testing/wire/status.ts'
import { AgreementChecker, checkDigests, FoundingChecker } from '../src/checkers/agreement.ts'
import { AnswerChecker } from '../src/checkers/answers.ts'
import { DurabilityChecker, RollbackChecker } from '../src/checkers/durability.ts'
import { Messagebooks } from '../src/checkers/messagebooks.ts'
import { RollModel } from '../src/checkers/roll-model.ts'
import { checkIdentities, checkToldRolls, SeatChecker } from '../src/checkers/seats.ts'
import { Verdict } from '../src/outcome.ts'
import type { Call, Ended, Wish } from '../src/world/history.ts'
import { additionBody } from '../src/world/law.ts'

const newVerdict = () => new Verdict(() => {})
const text = (from: string): Decree => new TextEncoder().encode(from)
const birth = (digit: number): Birth => birthOf(`${digit}`.padStart(16, '0'))
const who = (name: string, of: number, incarnation = 1): Identity => ({
  name: nameOf(name),
  incarnation,
  birth: birth(of),
})
const [alpha, beta] = [who('alpha', 1), who('beta', 2)]
const ballot = (round: number, by = alpha): Ballot => ({ round, by: { name: by.name, incarnation: by.incarnation } })

const seat = (name: string, of: number): Seat => ({ ...who(name, of), weight: 1 })
const ROLL = [seat('alpha', 1), seat('beta', 2), seat('gamma', 3)]
const founding = (parliament: string, ...roll: Seat[]): Founding => ({
  parliament,
  roll,
  alpha: 2,
  law: { name: 'witness', version: 1 },
  format: 1,
})
const readmit = (name: string, of: number) => encodeEnvelope({ kind: 'readmit', name, birth: birth(of) })

describe('agreement', () => {
  it('is broken by two decrees with the same number, wherever they are seen', () => {
    const verdict = newVerdict()
    const agreement = new AgreementChecker(verdict)
    agreement.hasPassed(1, text('x'), 'alpha')
    agreement.hasPassed(1, text('x'), 'beta')
    agreement.hasPassed(2, text('y'), 'alpha')
    expect(verdict.why).toBeNull()
    agreement.hasPassed(1, text('y'), 'gamma')
    expect(verdict.why).toMatch(/number 1\b.*alpha.*gamma/)
  })

  it('is broken by a petition that is executed twice, but not by a replay of the ledger', () => {
    const verdict = newVerdict()
    const agreement = new AgreementChecker(verdict)
    agreement.lawExecuted(4, text('x'), 'x', 'alpha')
    agreement.lawExecuted(4, text('x'), 'x', 'alpha')
    expect(verdict.why).toBeNull()
    agreement.lawExecuted(6, text('x'), 'x', 'alpha')
    expect(verdict.why).toMatch(/petition x .*decree 6\b.*decree 4\b/)
  })

  it('is broken by laws that execute different decrees under one number', () => {
    const verdict = newVerdict()
    const agreement = new AgreementChecker(verdict)
    agreement.lawExecuted(4, text('x'), null, 'alpha')
    agreement.lawExecuted(4, text('y'), null, 'beta')
    expect(verdict.why).toMatch(/alpha.*beta.*decree 4\b/)
  })

  it('is broken by different digests after the same decree, and by a law that is not good', () => {
    const status = (name: string, applied: number, digit: string, state: LawState = 'good') =>
      legislator(name, { passed: applied, applied, law: { state, decrees: '0'.repeat(16), answers: digit.repeat(16) } })
    const found = (...statuses: PriestStatus[]) => {
      const verdict = newVerdict()
      checkDigests(statuses, verdict)
      return verdict.why
    }
    expect(found(status('alpha', 7, '1'), status('beta', 7, '1'), status('gamma', 6, '2'))).toBeNull()
    expect(found(status('alpha', 7, '1'), status('beta', 7, '2'))).toMatch(/decree 7\b.*alpha.*beta/)
    expect(found(status('alpha', 7, '1', 'rebuilding'))).toMatch(/alpha.*rebuilding/)
  })
})

describe('foundings', () => {
  it('never give a priest a seat in two parliaments', () => {
    const verdict = newVerdict()
    const foundings = new FoundingChecker(verdict)
    foundings.hasPassed(founding('p', ...ROLL), 'alpha')
    foundings.hasPassed(founding('p', ...[...ROLL].reverse()), 'beta')
    foundings.hasPassed(founding('q', seat('alpha', 7), seat('delta', 4)), 'delta')
    expect(verdict.why).toBeNull()
    foundings.hasPassed(founding('r', seat('beta', 2)), 'beta')
    expect(verdict.why).toMatch(/^beta .*\bp \(alpha\).*\br \(beta\)/)
  })

  it('of one parliament are the same everywhere', () => {
    const verdict = newVerdict()
    const foundings = new FoundingChecker(verdict)
    foundings.hasPassed(founding('p', ...ROLL), 'alpha')
    foundings.hasPassed({ ...founding('p', ...ROLL), alpha: 3 }, 'beta')
    expect(verdict.why).toMatch(/alpha and beta.*parliament p\b/)
  })
})

describe('seats', () => {
  const next = (by: Identity, round = 1): Message => ({ type: 'NextBallot', ballot: ballot(round, by), after: 0 })
  const voted = (by: Identity): Message => ({ type: 'Voted', ballot: ballot(1, by), from: 5, to: 5 })
  const newChecker = (...roll: Seat[]) => {
    const verdict = newVerdict()
    const model = new RollModel(founding('p', ...roll))
    return { verdict, model, seats: new SeatChecker(verdict, (of) => model.hadSeat(of)) }
  }

  it('are needed to vote, and are given by a decree that has passed', () => {
    const { verdict, model, seats } = newChecker(...ROLL)
    model.follow(readmit('gamma', 9))
    seats.messageSent(who('gamma', 9), voted(alpha))
    expect(verdict.why).toBeNull()
    seats.messageSent(who('beta', 8), voted(alpha))
    expect(verdict.why).toMatch(new RegExp(`^beta .*${birth(8)}.*Voted.*seat`))
  })

  it.each([
    ['nobody but the president', null, /^decree 1 .*no majority/],
    ['a ledger after it has lost its seat', who('gamma', 3), /^decree 3 .*no majority/],
    ['a ledger before its seat counts', who('gamma', 9), /^decree 1 .*no majority/],
    ['a majority of each roll', beta, /^$/],
  ])('decide whether a decree has a majority, for which voted %s', (_, voter, why) => {
    const { verdict, model, seats } = newChecker(...ROLL)
    for (const decree of [readmit('gamma', 9), text(''), text('')]) model.follow(decree)
    if (voter !== null) seats.messageSent(voter, { type: 'Voted', ballot: ballot(1), from: 1, to: 3 })
    seats.checkMajorities(model)
    expect(verdict.why ?? '').toMatch(why)
  })

  it('never make one incarnation of two births', () => {
    const { verdict, seats } = newChecker(...ROLL, seat('gamma', 9))
    seats.messageSent(who('gamma', 3), next(who('gamma', 3)))
    seats.messageSent(who('gamma', 9, 2), next(who('gamma', 9, 2), 2))
    expect(verdict.why).toBeNull()
    seats.messageSent(who('gamma', 9), next(who('gamma', 9), 3))
    expect(verdict.why).toMatch(new RegExp(`^gamma .*${birth(3)}.*${birth(9)}`))
  })

  it('make each readmitted priest the next incarnation, and belong to a birth only once', () => {
    const decrees = [readmit('gamma', 9), new Uint8Array(0), readmit('gamma', 8), readmit('gamma', 9)]
    const found = (...priests: Identity[]) => {
      const verdict = newVerdict()
      checkIdentities(new RollModel(founding('p', ...ROLL), decrees), priests, verdict)
      return verdict.why
    }
    expect(found(alpha, who('gamma', 8, 3))).toBeNull()
    expect(found(who('gamma', 9, 2))).toMatch(/gamma\.2.*gamma\.3/)
  })
})

describe('the model of the roll', () => {
  const want = (after: number, ...names: string[]) => encodeEnvelope({ kind: 'want', after, names })
  const enrol = (after: number, ...newcomers: Identity[]) => encodeEnvelope({ kind: 'enrol', after, newcomers })
  const settle = (after: number) => encodeEnvelope({ kind: 'settle', after })
  const modelOf = (...decrees: Decree[]) => new RollModel({ ...founding('p', ...ROLL), format: 4 }, decrees)
  const replaced = [want(0, 'alpha', 'delta'), enrol(1, who('delta', 4))]

  it('changes α decrees later, and gives a name that returns its next incarnation', () => {
    const model = modelOf(...replaced, settle(2), want(2, 'beta'), enrol(4, who('beta', 5)))
    expect([3, 4, 6, 7].map((number) => model.of(number))).toMatchObject([
      ROLL,
      [alpha, who('delta', 4)],
      [alpha, who('delta', 4)],
      [who('beta', 5, 2)],
    ])
    expect([2, 3].map((of) => model.isWantedAgain(birth(of)))).toEqual([true, false])
  })

  it('ignores a step that is out of turn, and a birth that has had a seat', () => {
    expect(modelOf(want(0, 'alpha'), want(1, 'beta'), enrol(1)).latest).toEqual(ROLL)
    expect(modelOf(...replaced, want(2, 'alpha'), enrol(3)).latest).toHaveLength(2)
    expect(modelOf(...replaced, settle(2), want(2, 'beta'), enrol(4, beta)).latest).toHaveLength(2)
  })

  it.each([
    [3, ['alpha', 'delta'], /^$/],
    [2, ['alpha', 'delta'], /not settled.*reported as done/],
    [1, ['alpha', 'beta', 'gamma'], /reported as done/],
    [3, ['alpha'], /was told alpha$/],
  ])('judges a change that was reported as done at decree %i with the roll %j', (decree, names, why) => {
    const verdict = newVerdict()
    const seats = names.map((name) => ({ name, since: 1 }))
    checkToldRolls(
      modelOf(...replaced, settle(2)),
      [{ status: { decree, seats }, wish: { remove: ['beta'] } }],
      verdict,
    )
    expect(verdict.why ?? '').toMatch(why)
  })
})

describe('what a priest told others', () => {
  const opened = (durableState: Partial<DurableState>, of = alpha.birth): string | null => {
    const verdict = newVerdict()
    const durability = new DurabilityChecker(verdict)
    const rest = { after: 0, passedTo: 0, from: 1, to: null, votes: [], passed: [] }
    durability.messageSent(alpha.birth, { type: 'NextBallot', ballot: ballot(2), after: 0 })
    durability.messageSent(alpha.birth, { type: 'LastVote', ballot: ballot(5), ...rest })
    durability.messageSent(alpha.birth, { type: 'Voted', ballot: ballot(3), from: 1, to: 2 })
    durability.ledgerOpened(of, { ...emptyDurableState(), ...durableState }, 'alpha')
    return verdict.why
  }
  const entries = (...ballots: (Ballot | null)[]) =>
    new RangeMap(ballots.map((voted, index) => [index + 1, { ballot: voted, decree: text('x') }]))
  const whole = { lastTried: ballot(2), nextBal: ballot(5), entries: entries(ballot(3), ballot(3)) }

  it('must be in its ledger when that is opened again', () => {
    expect(opened(whole)).toBeNull()
    expect(opened({ ...whole, nextBal: ballot(6), entries: entries(ballot(4), null) })).toBeNull()
    expect(opened({ ...whole, entries: new RangeMap(), writtenTo: 2 })).toBeNull()
  })

  it.each<[string, Partial<DurableState>, RegExp]>([
    ['a promise', { nextBal: ballot(4) }, /^alpha .*promised.*5:alpha.*4:alpha/],
    ['a ballot that it tried', { lastTried: null }, /^alpha .*tried.*2:alpha/],
    ['a vote', { entries: entries(ballot(3)) }, /^alpha .*voted.*decree 2\b.*3:alpha/],
    [
      'a vote in a later ballot',
      { entries: entries(ballot(3), ballot(2)) },
      /^alpha .*voted.*decree 2\b.*3:alpha.*2:alpha/,
    ],
  ])('is missed in the ledger: %s', (_, state, why) => expect(opened({ ...whole, ...state })).toMatch(why))

  it('includes that it vouches for no ballot below its promise', () => {
    const verdict = newVerdict()
    const checker = new DurabilityChecker(verdict)
    checker.messageSent(beta.birth, { type: 'Voted', ballot: ballot(2), from: 1, to: 1 })
    checker.vouchSent(beta, ballot(2))
    checker.vouchSent(alpha, ballot(1))
    expect(verdict.why).toBeNull()
    checker.vouchSent(beta, ballot(1))
    expect(verdict.why).toMatch(/^beta vouches for ballot 1:alpha after it has promised 2:alpha/)
  })

  it('need not be in a new ledger', () => {
    expect(opened({}, birth(7))).toBeNull()
  })
})

describe('a priest whose ledger was rolled back', () => {
  const vote: Message = { type: 'Voted', ballot: ballot(1, beta), from: 1, to: 1 }

  /** Alpha votes after a peer has told it what it remembers. */
  function vote5(remembers: number, atMs: number): { why: string | null; unnoticed: string[] } {
    const verdict = newVerdict()
    const rollback = new RollbackChecker(verdict)
    const unnoticed: string[] = []
    rollback.onUnnoticed = ({ name }) => unnoticed.push(name)
    rollback.ledgerRolledBack(alpha.birth, 2)
    rollback.ledgerOpened(alpha.birth, 0)
    rollback.helloSent(alpha.birth, 5)
    rollback.helloReceived(alpha.birth, 'beta', remembers, atMs)
    rollback.messageSent(alpha, vote)
    return { why: verdict.why, unnoticed }
  }

  it('must not vote once a peer remembers more of its ledger', () => {
    expect(vote5(6, 10)).toEqual({ why: expect.stringMatching(/^alpha .*Voted.*rolled back/), unnoticed: [] })
  })

  it.each([
    ['remembers no more', 5, 10],
    ['says so too late', 6, 900],
  ])('is removed if the peer %s', (_, remembers, atMs) => {
    expect(vote5(remembers, atMs)).toEqual({ why: null, unnoticed: ['alpha'] })
  })
})

describe('answers to citizens', () => {
  const petition = (seq: number, body: Uint8Array) =>
    encodeEnvelope({ kind: 'decree', session: 1, seq, acked: 0, time: 0, body })
  const newChecker = () =>
    new AnswerChecker(
      [
        encodeEnvelope({ kind: 'session', time: 0, uniqueId: 0 }),
        petition(1, putBody('k0', 'a')),
        petition(2, additionBody('n0', 2, 'x')),
        petition(1, putBody('k0', 'a')),
        petition(3, putBody('k0', 'b')),
      ],
      1,
    )
  const found = (wish: Wish, ended: Ended, seen = 0): string | null => {
    const verdict = newVerdict()
    const call: Call = { wish, by: 'c1', began: 1, seen, ended: { at: 2, how: ended } }
    newChecker().check([call], verdict)
    return verdict.why
  }
  const get: Wish = { kind: 'get', key: 'k0', level: 'local' }
  const put: Wish = { kind: 'put', key: 'k0', token: 'a' }
  const total: Wish = { kind: 'total', key: 'n0', level: 'local' }

  it('name the decree as which a petition was first executed', () => {
    expect([...newChecker().executedAs]).toEqual([
      ['a', 2],
      ['x', 3],
      ['b', 5],
    ])
  })

  it('are right if they agree with the state after their decree', () => {
    expect(found(put, { kind: 'answered', reply: { decree: 2, version: 2 } })).toBeNull()
    expect(found(get, { kind: 'answered', reply: { decree: 4, value: 'a', version: 2 } })).toBeNull()
    expect(found(total, { kind: 'answered', reply: { decree: 2, value: 0 } })).toBeNull()
  })

  it.each([
    ['of its client, begun later', 'c1', 3, /decree 5, after the later call c1/],
    ['of its client, begun meanwhile', 'c1', 1, /^$/],
    ['of another client', 'c2', 3, /^$/],
  ])('judge a write of unknown outcome that passes after a write %s', (_, by, began, why) => {
    const verdict = newVerdict()
    const unknown: Ended = { kind: 'unknown', error: new ParliamentError('OUTCOME_UNKNOWN', '') }
    const answered: Ended = { kind: 'answered', reply: { decree: 2, version: 2 } }
    const calls: Call[] = [
      { wish: { ...put, token: 'b' }, by: 'c1', began: 0, seen: 0, ended: { at: 2, how: unknown } },
      { wish: put, by, began, seen: 0, ended: { at: 4, how: answered } },
    ]
    newChecker().check(calls, verdict)
    expect(verdict.why ?? '').toMatch(why)
  })

  const refused = new ParliamentError('NO_PRESIDENT', '')
  it.each<[string, Wish, Ended, number, RegExp]>([
    [
      'a petition was executed as another decree',
      put,
      { kind: 'answered', reply: { decree: 4, version: 4 } },
      0,
      /decree 2$/,
    ],
    [
      'no ledger has the petition',
      { ...put, token: 'z' },
      { kind: 'answered', reply: { decree: 2, version: 2 } },
      0,
      /decree \(none\)$/,
    ],
    ['a petition without effect was executed', put, { kind: 'none', error: refused }, 0, /no effect.* decree 2$/],
    [
      'the value was another one after that decree',
      get,
      { kind: 'answered', reply: { decree: 5, value: 'a', version: 2 } },
      0,
      /after decree 5\b/,
    ],
    [
      'the citizen had already seen a later state',
      get,
      { kind: 'answered', reply: { decree: 4, value: 'a', version: 2 } },
      5,
      /seen decree 5$/,
    ],
  ])('are wrong if %s', (_, wish, ended, seen, why) => expect(found(wish, ended, seen)).toMatch(why))
})

describe('messagebooks', () => {
  const PLAN = { seed: 8, faults: {}, largeValues: null }
  const optionsFor = (plan: ConstructorParameters<typeof Messagebooks>[0]) =>
    new Messagebooks(plan).optionsOf('alpha', () => false)

  it('must not contain a step that the protocol did not allow', () => {
    const entered = {
      type: 'Entered',
      parliament: 'p',
      birth: '0'.repeat(16),
      start: 1,
      learner: false,
      roll: ['alpha'],
    }
    const lines = [
      { ...entered, alpha: 8, lastTried: null, nextBal: null, passedTo: 0 },
      { dir: 'sent', from: 'alpha', to: 'alpha', type: 'Voted', ballot: [1, 'alpha'], numbers: [1, 1] },
    ]
    const books = new Messagebooks(PLAN)
    const file = books.optionsOf('alpha', () => false).openBookFile?.('')
    for (const [i, line] of lines.entries())
      file?.append([Buffer.from(`${JSON.stringify({ v: 1, seq: i + 1, at: 0, me: 'alpha', ...line })}\n`)])
    const verdict = newVerdict()
    books.check(verdict)
    expect(verdict.why).toMatch(/^messagebooks: line 2 of alpha .*step 4/)
  })

  it('are kept in some seeds, and never if ledgers may be rolled back', () => {
    expect(optionsFor(PLAN)).toMatchObject({ messagebook: 'whole' })
    expect(optionsFor({ ...PLAN, seed: 9 })).toEqual({})
    expect(optionsFor({ ...PLAN, faults: { 'put back': 100 } })).toEqual({})
  })
})
