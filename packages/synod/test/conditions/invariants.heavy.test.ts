import * as fc from 'fast-check'
import { decreeOf } from '../../../../testing/synod/transcript.ts'
import {
  type Ballot,
  type BallotOnRecord,
  type BrokenInvariant,
  breachesOfI1,
  breachesOfI2,
  breachesOfI3,
  breachesOfI4,
  breachesOfI5,
  breachesOfI6,
  breachesOfI7,
  brokenInvariants,
  Chronicle,
  type LastVote,
  legislatorText,
  type MessageOnRecord,
  nameOf,
  type PriestOnRecord,
  type SynodOnRecord,
} from '../../src/index.ts'
import { BasicProtocol } from '../support/basic-protocol.ts'

/** A state that the protocol reaches when it takes these choices among the enabled actions. */
const reached = fc.array(fc.nat({ max: 9_999 }), { minLength: 5, maxLength: 100, size: 'max' }).map((choices) => {
  const protocol = new BasicProtocol()
  for (const choice of choices) protocol.act(choice)
  return protocol
})

const NEVER = decreeOf('of no ballot')
const LATE: Ballot = { round: 99, by: { name: nameOf('alpha'), incarnation: 1 } }

/** Plants a fault in a state. It returns null when the state has nothing that the fault could affect. */
type Plant = (state: SynodOnRecord) => SynodOnRecord | null

/** Replaces the first priest for which `change` returns another one. */
const inPriest =
  (change: (priest: PriestOnRecord) => Partial<PriestOnRecord> | null): Plant =>
  (state) => {
    const priest = state.priests.find((p) => change(p) !== null)
    if (priest === undefined) return null
    return { ...state, priests: state.priests.map((p) => (p === priest ? { ...p, ...change(p) } : p)) }
  }

const inBallot =
  (change: (ballot: BallotOnRecord) => Partial<BallotOnRecord> | null): Plant =>
  (state) => {
    const ballot = state.ballots.find((b) => change(b) !== null)
    if (ballot === undefined) return null
    return { ...state, ballots: state.ballots.map((b) => (b === ballot ? { ...b, ...change(b) } : b)) }
  }

const said =
  (make: (state: SynodOnRecord) => MessageOnRecord | null): Plant =>
  (state) => {
    const message = make(state)
    return message === null ? null : { ...state, messages: [...state.messages, message] }
  }

const without = (set: ReadonlySet<string>, one: string) => new Set([...set].filter((other) => other !== one))

const FAULTS: readonly [invariant: BrokenInvariant['invariant'], what: string, plant: Plant][] = [
  ['I1', 'an outcome that no ballot had', inPriest(({ outcome }) => (outcome === null ? null : { outcome: NEVER }))],
  [
    'I1',
    'an outcome of a ballot without enough votes',
    (state) => {
      const ballot = state.ballots.find(
        (b) => !state.ballots.some((o) => o.decree.join() === b.decree.join() && state.isMajority(o.voters)),
      )
      return ballot === undefined ? null : inPriest(() => ({ outcome: ballot.decree }))(state)
    },
  ],
  [
    'I2',
    'a ballot of another tried',
    inPriest(({ name, lastTried }) => (name === 'alpha' ? null : lastTried && { lastTried: LATE })),
  ],
  [
    'I2',
    'a ballot that was begun and is forgotten',
    inPriest(({ slip }) => (slip.status === 'polling' ? { lastTried: null, slip: { status: 'idle' } } : null)),
  ],
  [
    'I2',
    'a ballot that is begun twice',
    inPriest(({ slip }) => (slip.status === 'polling' ? { slip: { ...slip, status: 'trying' } } : null)),
  ],
  [
    'I3',
    'a vote forgotten',
    inPriest(({ prevVote, outcome }) => (prevVote !== null && outcome === null ? { prevVote: null } : null)),
  ],
  [
    'I3',
    'a vote for another decree',
    inPriest(({ prevVote }) => prevVote && { prevVote: { ...prevVote, decree: NEVER } }),
  ],
  ['I3', 'a vote above the promise', inPriest(({ prevVote }) => prevVote && { nextBal: null })],
  [
    'I4',
    'a vote below a promise that a LastVote was given in',
    (state) => {
      const silent = state.priests.flatMap(({ slip }) =>
        slip.status !== 'trying' ? [] : slip.prevVotes.flatMap(({ by, vote }) => (vote === null ? by : [])),
      )
      if (silent.length === 0) return null
      const ballot = { round: 1, by: { name: nameOf('a'), incarnation: 1 } }
      const quorum = new Set(state.priests.map(({ name }) => name))
      return { ...state, ballots: [...state.ballots, { ballot, decree: NEVER, quorum, voters: new Set(silent) }] }
    },
  ],
  [
    'I4',
    'a promise forgotten that a LastVote was given in',
    (state) => {
      const whose = state.priests.flatMap(({ slip }) =>
        slip.status === 'idle' ? [] : slip.prevVotes.map(({ by }) => by),
      )[0]
      return whose === undefined ? null : inPriest(({ name }) => (name === whose ? { nextBal: null } : null))(state)
    },
  ],
  [
    'I5',
    'a quorum without the LastVote of one',
    inPriest(({ slip }) =>
      slip.status === 'polling' ? { slip: { ...slip, prevVotes: slip.prevVotes.slice(1) } } : null,
    ),
  ],
  [
    'I5',
    'a vote counted that was not cast',
    (state) => {
      const polling = state.priests.find(({ slip }) => slip.status === 'polling')
      const ballot = state.ballots.find((b) => b.ballot === polling?.lastTried)
      if (polling?.slip.status !== 'polling' || ballot === undefined || ballot.voters.size === state.priests.length)
        return null
      const slip = { ...polling.slip, voters: new Set(state.priests.map(({ name }) => name)) }
      return inPriest(({ name }) => (name === polling.name ? { slip } : null))(state)
    },
  ],
  [
    'I5',
    'another decree polled for than begun',
    inPriest(({ slip }) => (slip.status === 'polling' ? { slip: { ...slip, decree: NEVER } } : null)),
  ],
  [
    'I6',
    'a ballot number used twice',
    (state) =>
      state.ballots.length === 0 ? null : { ...state, ballots: [...state.ballots, ...state.ballots.slice(0, 1)] },
  ],
  [
    'I6',
    'a quorum that is no majority',
    inBallot(({ quorum }) => ({ quorum: new Set([...(quorum ?? [])].slice(0, 1)) })),
  ],
  [
    'I6',
    'another decree than that of the latest vote of the quorum',
    (state) => {
      const voted = state.ballots.find(({ voters }) => voters.size > 0)
      if (voted === undefined) return null
      const quorum = new Set(state.priests.map(({ name }) => name))
      return {
        ...state,
        ballots: [...state.ballots, { ballot: LATE, decree: NEVER, quorum, voters: new Set<string>() }],
      }
    },
  ],
  ['I7', 'a NextBallot that was not tried', said(() => ({ type: 'NextBallot', ballot: LATE }))],
  [
    'I7',
    'a LastVote that leaves out a vote',
    (state) => {
      const [voter] = state.ballots.flatMap(({ voters }) => [...voters])
      if (voter === undefined) return null
      const promised = inPriest(({ name }) => (name === voter ? { nextBal: LATE } : null))(state) ?? state
      return said(() => ({ type: 'LastVote', ballot: LATE, by: voter, vote: null }))(promised)
    },
  ],
  [
    'I7',
    'a promise forgotten that a LastVote told of',
    (state) => {
      const told = state.messages.find(({ type }) => type === 'LastVote')
      if (told?.type !== 'LastVote') return null
      return inPriest(({ name }) => (name === told.by ? { nextBal: null } : null))(state)
    },
  ],
  [
    'I7',
    'a BeginBallot for another decree',
    said(({ ballots }) =>
      ballots[0] === undefined ? null : { type: 'BeginBallot', ballot: ballots[0].ballot, decree: NEVER },
    ),
  ],
  [
    'I7',
    'a Voted without a vote',
    (state) => {
      const message = state.messages.find(({ type }) => type === 'Voted')
      if (message?.type !== 'Voted') return null
      return inBallot(({ ballot, voters }) =>
        ballot === message.ballot ? { voters: without(voters, message.by) } : null,
      )(state)
    },
  ],
  ['I7', 'a Success of what nobody has as passed', said(() => ({ type: 'Success', decree: NEVER }))],
]

const PREDICATES = {
  I1: breachesOfI1,
  I2: breachesOfI2,
  I3: breachesOfI3,
  I4: breachesOfI4,
  I5: breachesOfI5,
  I6: breachesOfI6,
  I7: breachesOfI7,
}

describe('appendix: the invariant that proves the basic protocol consistent', () => {
  test('I1 to I7 hold after every action of the basic protocol', async () => {
    let cast = 0
    let passed = 0
    await fc.assert(
      fc.property(fc.array(fc.nat({ max: 9_999 }), { minLength: 40, maxLength: 120, size: 'max' }), (choices) => {
        const protocol = new BasicProtocol()
        for (const choice of choices) {
          protocol.act(choice)
          expect(brokenInvariants(protocol)).toEqual([])
        }
        cast += protocol.votesCast > 0 ? 1 : 0
        passed += protocol.priests.some(({ outcome }) => outcome !== null) ? 1 : 0
      }),
    )
    expect(cast).toBeGreaterThan(20)
    expect(passed).toBeGreaterThan(3)
  })

  test('a ballot that was given up is judged like one in hand', async () => {
    let struck = 0
    await fc.assert(
      fc.property(reached, (state) => {
        const polling = state.priests.filter(({ slip }) => slip.status === 'polling')
        struck += polling.length
        expect(brokenInvariants({ ...state, earlier: polling })).toEqual([])
        const faulty = polling.map((priest) => ({ ...priest, slip: { ...priest.slip, decree: NEVER, prevVotes: [] } }))
        expect(breachesOfI5({ ...state, earlier: faulty })).toHaveLength(polling.length)
        const fellBack = { ...state, priests: state.priests.map((priest) => ({ ...priest, nextBal: null })) }
        const idle = fellBack.priests.map((priest) => ({ ...priest, slip: { status: 'idle' as const } }))
        if (polling.length > 0) expect(breachesOfI4({ ...fellBack, priests: idle, earlier: polling })).not.toEqual([])
      }),
      { numRuns: 150 },
    )
    expect(struck).toBeGreaterThan(0)
  })

  test('LastVotes of priests whose ledgers are unknown are not judged', async () => {
    await fc.assert(
      fc.property(reached, (state) => {
        const [first] = state.priests
        const others = state.priests.filter((priest) => priest !== first).map((p) => ({ ...p, outcome: null }))
        const messages = state.messages.filter(({ type }) => type === 'LastVote')
        const forgotten = state.ballots.map((b) => ({ ...b, voters: without(b.voters, first?.name ?? '') }))
        const known = { ...state, priests: others, messages, ballots: forgotten }
        expect([...breachesOfI4(known), ...breachesOfI7(known)]).toEqual([])
      }),
      { numRuns: 150 },
    )
  })

  test.each(FAULTS)('%s notices %s', async (invariant, _, plant) => {
    let struck = 0
    await fc.assert(
      fc.property(reached, (state) => {
        const faulty = plant(state)
        if (faulty === null) return
        struck += 1
        expect(PREDICATES[invariant](faulty)).not.toEqual([])
        expect(brokenInvariants(faulty).map((breach) => breach.invariant)).toContain(invariant)
      }),
      { numRuns: 150, endOnFailure: true },
    )
    expect(struck).toBeGreaterThan(0)
  })
})

const [alpha, beta] = ['alpha', 'beta'].map((name) => ({ name: nameOf(name), incarnation: 1 }))
const by = (who: typeof alpha, round: number): Ballot => {
  if (who === undefined) throw new Error('nobody')
  return { round, by: who }
}
const quorum = [alpha, beta].flatMap((one) => one ?? [])
const X = decreeOf('x')

const chronicle = (numbers?: ReadonlySet<number>) =>
  new Chronicle({
    seatOf: (_, one) => legislatorText(one),
    isMajority: (_, priests) => priests.size > 1,
    isInOrder: true,
    mayBegin: (priest, ballot) => priest === ballot.by.name,
    ...(numbers === undefined ? {} : { numbers }),
  })

const lastVote = (ballot: Ballot): LastVote => ({
  type: 'LastVote',
  ballot,
  after: 0,
  passedTo: 0,
  from: 1,
  to: null,
  votes: [],
  passed: [],
})

/** alpha passes x as decree 1 with beta. @param unheard the LastVotes of these do not arrive */
function passing(unheard: readonly string[] = [], numbers?: ReadonlySet<number>): Chronicle {
  const told = chronicle(numbers)
  const ballot = by(alpha, 1)
  told.recordDurable('alpha', { type: 'LastTried', ballot })
  told.sent('alpha', { type: 'NextBallot', ballot, after: 0 })
  for (const name of ['alpha', 'beta']) {
    told.recordDurable(name, { type: 'NextBal', ballot })
    told.sent(name, lastVote(ballot))
    if (!unheard.includes(name)) told.received('alpha', name, lastVote(ballot))
  }
  told.sent('alpha', { type: 'BeginBallot', ballot, from: 1, decrees: [X], quorum, upTo: 0 })
  told.recordDurable('alpha', { type: 'Begun', ballot, from: 1, quorum })
  for (const name of ['alpha', 'beta']) {
    told.recordDurable(name, { type: 'Voted', ballot, from: 1, decrees: [X] })
    told.sent(name, { type: 'Voted', ballot, from: 1, to: 1 })
    told.received('alpha', name, { type: 'Voted', ballot, from: 1, to: 1 })
  }
  told.sent('alpha', { type: 'Success', ballot, upTo: 1 })
  return told
}

const broken = (told: Chronicle) => brokenInvariants(told.asOf(1)).map(({ invariant, text }) => `${invariant}: ${text}`)

describe('appendix: a chronicle of what was sent, received and written', () => {
  test('the records of a correct run keep the whole invariant', () => {
    expect(broken(passing())).toEqual([])
    expect(passing().asOf(1)).toMatchObject({
      ballots: [{ decree: X, quorum: new Set(['alpha', 'beta']), voters: new Set(['alpha', 'beta']) }],
      priests: [{ outcome: X, slip: { status: 'polling', voters: new Set(['alpha', 'beta']) } }, { outcome: null }],
    })
  })

  test('I2: a priest that is first to try the ballot of another does not own it', () => {
    const told = passing()
    told.recordDurable('gamma', { type: 'LastTried', ballot: by(beta, 2) })
    expect(broken(told)).toEqual(['I2: gamma tried 2:beta, which is not its own'])
  })

  test('I5: a quorum without a LastVote is found even after the ballot was given up and a higher one was begun', () => {
    const why = ['I5: alpha polls in 1:alpha without the LastVote of beta']
    const told = passing(['beta'])
    expect(broken(told)).toEqual(why)
    told.sent('alpha', { type: 'Failed', ballot: by(alpha, 1) })
    expect(broken(told)).toEqual(why)
    told.recordDurable('alpha', { type: 'LastTried', ballot: by(alpha, 2) })
    told.sent('alpha', { type: 'NextBallot', ballot: by(alpha, 2), after: 1 })
    expect(broken(told)).toEqual(why)
  })

  test('I7: a page or a LastVote with a decree that nobody has as passed', () => {
    const told = passing()
    told.sent('beta', { type: 'Page', from: 1, decrees: [X], passedTo: 1 })
    expect(broken(told)).toEqual([])
    told.sent('beta', { type: 'Page', from: 1, decrees: [decreeOf('y')], passedTo: 1 })
    expect(broken(told)).toEqual(['I7: Success was said of y, and nobody has it as passed'])
    const other = passing()
    other.sent('gamma', { type: 'Page', from: 1, decrees: [decreeOf('y')], passedTo: 1 })
    expect(broken(other)).toEqual(['I1: no ballot succeeded with y, which gamma has as passed'])
  })

  test('I1: "passed up to" counts for what its author proposed in that ballot', () => {
    const told = passing()
    told.sent('alpha', {
      type: 'BeginBallot',
      ballot: by(alpha, 1),
      from: 2,
      decrees: [decreeOf('y')],
      quorum,
      upTo: 2,
    })
    const found = brokenInvariants(told.asOf(2)).map(({ text }) => text)
    expect(found).toEqual(['no ballot succeeded with y, which alpha has as passed'])
  })

  test('I3: a vote that is missing in the ledger', () => {
    const told = passing()
    told.setPrevVote('beta', 1, null)
    expect(broken(told)).toEqual(['I3: beta has none as its latest vote, which was 1:alpha for x'])
  })

  test('B1: after missing records, votes are not ascribed to the quorum that was noted before them', () => {
    const told = passing()
    const ballot = by(alpha, 1)
    const vote = { type: 'Voted', ballot, from: 1, decrees: [X] } as const
    told.recordDurable('alpha', { type: 'Begun', ballot, from: 1, quorum: quorum.slice(0, 1) })
    told.missing('alpha')
    told.recordDurable('alpha', vote)
    expect(broken(told)).toEqual([])
    told.recordDurable('alpha', { type: 'Begun', ballot, from: 1, quorum: quorum.slice(0, 1) })
    told.recordDurable('alpha', vote)
    expect(broken(told)).toContain('I6: B1: two ballots have the number 1:alpha')
  })

  test('only the numbers that are asked for are recorded', () => {
    expect(passing([], new Set([2])).numbers).toEqual([])
    expect(passing([], new Set([1])).numbers).toEqual([1])
  })
})
