import { decreeOf } from '../../../testing/synod/transcript.ts'
import { DecreeLog } from '../src/decrees/decree-log.ts'
import { type Ballot, BOUNDS, birthOf, emptyDurableState, nameOf, Rolls, TIMING } from '../src/index.ts'
import { BrokenInvariantError } from '../src/invariant.ts'
import { LegislatorContext } from '../src/legislator-context.ts'
import { type BallotInHand, InheritedPetitions, newBallotInHand } from '../src/president/ballot-in-hand.ts'
import { oliveDays, Proposer } from '../src/president/proposals.ts'
import { Voter } from '../src/voter.ts'
import { presidedOver } from './support/scenarios.ts'

/** The parts of a legislator, used as no correct core uses them. */

const me = { name: nameOf('alpha'), incarnation: 1, birth: birthOf('1'.repeat(16)) }
const SEATS = [{ ...me, weight: 1 }]
const ballot = (round: number): Ballot => ({ round, by: me })
const run = (from: number, text: string) => ({ from, decrees: [decreeOf(text)] })

/** The only legislator, which has tried and promised ballot 5. Another roll decides from decree 4 on. */
function parts() {
  const rolls = new Rolls({ founding: SEATS, alpha: 8, lawAt: 0, changes: [{ from: 4, seats: SEATS }] })
  const promised = { lastTried: ballot(5), nextBal: ballot(5) }
  const context = new LegislatorContext({ me, rolls, timing: TIMING, bounds: BOUNDS, batch: 0, ...promised })
  const log = new DecreeLog(context, emptyDurableState())
  const proposer = new Proposer(context, log, new Voter(context, log))
  const before = { lastBeat: 0, inheritedPetitions: new InheritedPetitions(context) }
  const inHand = newBallotInHand(context, log, ballot(5), before)
  const lastVote = { ballot: ballot(5), after: 0, passedTo: 0, from: 1, to: null, votes: [], passed: [] }
  const promise = () => inHand.lastVotes.add(me, { type: 'LastVote', ...lastVote })
  const vote = () =>
    inHand.lastVotes.add(me, { type: 'LastVote', ...lastVote, votes: [{ ballot: ballot(4), ...run(1, 'a') }] })
  const propose = (from: number, count = 1) => {
    inHand.nextNumber = from
    proposer.proposeFree(inHand, [oliveDays(count)])
  }
  return { context, log, promise, propose, vote }
}

type Act = (of: ReturnType<typeof parts>) => unknown
const nothing: Act = () => {}

test.each<[what: string, before: Act, wrong: Act]>([
  ['a ballot is tried twice', nothing, ({ context }) => context.write({ type: 'LastTried', ballot: ballot(5) })],
  ['a promise falls', nothing, ({ context }) => context.write({ type: 'NextBal', ballot: ballot(4) })],
  [
    'a vote is below a promise',
    ({ context }) => context.write({ type: 'Voted', ballot: ballot(5), ...run(1, 'a') }),
    ({ context }) => context.write({ type: 'Voted', ballot: ballot(4), ...run(2, 'a') }),
  ],
  [
    'a number that has passed gets a vote',
    ({ log }) => log.learn(run(1, 'a')),
    ({ log }) => log.recordVotes(run(1, 'b'), ballot(5), 1),
  ],
  [
    'a number that has passed gets another decree',
    ({ log }) => [log.learn(run(2, 'a')), log.learn(run(2, 'a'))],
    ({ log }) => log.learn(run(2, 'b')),
  ],
  [
    'what has passed is taken back',
    ({ log }) => [log.learn(run(1, 'a')), log.writePassedTo(true)],
    ({ log }) => Object.assign(log, { passedTo: 0 }).writePassedTo(true),
  ],
  ['a decree is proposed without the LastVotes of a majority', nothing, ({ propose }) => propose(1)],
  ['a number is proposed twice', ({ promise, propose }) => [promise(), propose(1)], ({ propose }) => propose(1)],
  [
    'a number that has passed is proposed',
    ({ promise, log }) => [promise(), log.learn(run(1, 'a'))],
    ({ propose }) => propose(1),
  ],
  ['a vote of a lower ballot is passed over', ({ vote }) => vote(), ({ propose }) => propose(1)],
  [
    'an earlier ballot proposes',
    ({ promise, context }) => [promise(), context.write({ type: 'LastTried', ballot: ballot(6) })],
    ({ propose }) => propose(1),
  ],
  [
    'a vote is told and not written',
    nothing,
    ({ context }) => context.sendAfterSync(me.name, { type: 'Voted', ballot: ballot(6), from: 1, to: 1 }),
  ],
  [
    'a ballot is tried and not written',
    nothing,
    ({ context }) => context.sendAfterSync(me.name, { type: 'NextBallot', ballot: ballot(6), after: 0 }),
  ],
  ['a record counts as synced that was not written', nothing, ({ context }) => context.markSynced(1, 1)],
  ['a run has two rolls', ({ promise, propose }) => [promise(), propose(1, 2)], ({ propose }) => propose(3, 2)],
])('the core throws before %s', (_what, before, wrong) => {
  const legislator = parts()
  before(legislator)
  expect(() => wrong(legislator)).toThrow(BrokenInvariantError)
})

/** The private parts of a core that presides. */
interface Internals {
  readonly log: DecreeLog
  readonly context: LegislatorContext
  readonly president: { readonly inHand: BallotInHand }
  readonly inquiries: { readonly rounds: [object]; checkInvariants(): void }
}

/** Each row damages the state of a president that has x in flight and a read waiting, and then lets it take a step. */
test.each<[rule: string, damage: (core: Internals) => unknown]>([
  ['heldTo <= missingAfter', ({ log }) => Object.assign(log, { heldTo: log.passedTo + 1 })],
  ['known, then written, then synced', ({ log }) => Object.assign(log, { passedToSynced: log.passedTo + 1 })],
  ['leaves the buffer', ({ log }) => Reflect.get(log, 'entries').set(log.heldTo, log.entry(log.passedTo + 1))],
  ['present and have passed', ({ log }) => Object.assign(log, { passedTo: 3, knownTo: 3 })],
  ['only a ballot has decrees in flight', ({ president }) => Object.assign(president, { slips: null })],
  ['tried last', ({ context }) => context.write({ type: 'LastTried', ballot: ballot(9) })],
  ['promises a higher ballot', ({ context }) => context.write({ type: 'NextBal', ballot: ballot(9) })],
  ['announces only', ({ president }) => Object.assign(president.inHand, { announcedTo: 9 })],
  ['that it has proposed passes', ({ log }) => log.pass(log.passedTo + 1, log.passedTo + 1)],
  ['votes for its own', ({ log }) => log.recordVotes(run(log.passedTo + 1, 'y'), ballot(1), 0)],
  ['an inherited petition', ({ president }) => president.inHand.inheritedPetitions.add(9, decreeOf('y'), 9)],
  ['has not used', ({ log }) => [log.recordVotes(run(3, 'y'), ballot(1), 0), log.pass(3, 3)]],
  ['where it knows the roll', ({ president }) => Object.assign(president.inHand, { nextNumber: 1_000_000 })],
  ['a heartbeat that was sent', ({ inquiries }) => Object.assign(inquiries.rounds[0], { beat: 1_000 })],
  ['an empty buffer', ({ log }) => [Reflect.get(log, 'entries').clear(), Object.assign(log, { entryBytes: 1 })]],
  ['a read waits only', ({ inquiries }) => Object.assign(inquiries.rounds[0], { atLeast: 9 })],
])('the checks after a step find a state that breaks the rule: %s', (rule, damage) => {
  const chamber = presidedOver()
  chamber.petition('alpha', 'x')
  chamber.inquire('alpha')
  const core = chamber.core('alpha')
  damage(core as unknown as Internals)
  expect(() => core.step({ type: 'Watched', isWatched: false }, core.dueAt)).toThrow(rule)
})

/** A step would repair these states before it checks them, so each row calls the check itself. */
test.each<[rule: string, damage: (core: Internals) => unknown]>([
  ['belongs to the ballot in hand', ({ inquiries }) => Object.assign(inquiries.rounds[0], { ballot: ballot(9) })],
  ['only while there is a ballot', ({ president }) => Object.assign(president, { slips: null })],
])('the checks of the reads find a state that breaks the rule: %s', (rule, damage) => {
  const chamber = presidedOver()
  chamber.inquire('alpha')
  chamber.inquire('alpha')
  const core = chamber.core('alpha') as unknown as Internals
  core.inquiries.checkInvariants()
  damage(core)
  expect(() => core.inquiries.checkInvariants()).toThrow(rule)
})
