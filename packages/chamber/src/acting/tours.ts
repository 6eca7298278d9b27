import { nameOf } from '@paxon/synod'
import type { Idea } from '../scene/ideas.ts'
import type { Stage } from './stage.ts'

/**
 * Sets the caption from the next step on. `idea` is the term or condition that the caption introduces. The page then
 * shows it, and all that precede it in `IDEAS`.
 */
type Say = (caption: string, idea?: Idea) => void

export interface Tour {
  readonly title: string
  readonly priests: number
  /** The quorum size; null for a true majority. */
  readonly quorum: number | null
  /** The step at which the page opens the tour; default 0. */
  readonly opensAt?: number
  /**
   * The tour's script. Shared links refer to steps and messages by number, so adding or removing any would break those
   * links.
   */
  readonly play: (stage: Stage, say: Say) => Generator<void>
}

export type TourName = 'decree' | 'death' | 'rivals' | 'minority'

const ALPHA = nameOf('alpha')
const BETA = nameOf('beta')
const GAMMA = nameOf('gamma')
const EPSILON = nameOf('epsilon')

const OLIVES = 'olive tax: 3 drachmas'
const GOATS = 'no goats in the temple'

/** The number of steps in {@link alphaPresides}. Later tours skip them, since they repeat the first tour's election. */
const ELECTION_STEPS = 16

/** The guided tours. They script only actions and faults: the real protocol code produces every message. */
export const TOURS: Readonly<Record<TourName, Tour>> = {
  decree: { title: 'A decree passes', priests: 3, quorum: null, play: aDecreePasses },
  death: { title: 'The president dies', priests: 3, quorum: null, opensAt: ELECTION_STEPS, play: thePresidentDies },
  rivals: { title: 'Two presidents at once', priests: 3, quorum: null, opensAt: ELECTION_STEPS, play: twoPresidents },
  minority: { title: 'A minority decides', priests: 5, quorum: 2, play: aMinorityDecides },
}

export const isTour = (text: string): text is TourName => Object.hasOwn(TOURS, text)

function* aDecreePasses(stage: Stage, say: Say): Generator<void> {
  say(
    'Three priests keep a ledger each. Paxos has one aim: all ledgers hold the same decrees, whatever fails.',
    'decree',
  )
  yield
  say(
    'Alpha hears no president, so it stands for president itself. It takes a ballot number that nobody else can use, 1:alpha (condition B1), and asks everyone for a promise.',
    'B1',
  )
  stage.stand(ALPHA)
  yield
  say(
    'A priest that promises will refuse lower ballots. It writes this in its ledger before it answers. Its answer, LastVote, also tells what it voted for last.',
  )
  yield* stage.deliverUntil(() => stage.presidents.length > 0)
  say(
    'Alpha and beta have promised. Two of three are a majority, so they are the quorum of this ballot. Alpha presides, and wears the wreath.',
  )
  yield
  say('Alpha begins with an olive-day, a decree that changes nothing.')
  yield* stage.deliver()
  say(
    'A citizen, which is a client, asks alpha for a decree. Alpha gives it the next number and asks everyone to vote.',
  )
  stage.ask(ALPHA, OLIVES)
  yield
  say(
    'Each priest writes its vote in its ledger before it answers. The line is pale, because the vote alone decides nothing.',
  )
  yield* stage.deliverUntil(() => stage.knows(ALPHA, OLIVES))
  say('A majority has voted, so the decree has passed. Whatever fails from here on, it stays.')
  yield
  yield* stage.deliver()
  say('Alpha tells the others, and then all three ledgers hold the same decrees.')
  yield* stage.deliverAll()
}

function* thePresidentDies(stage: Stage, say: Say): Generator<void> {
  const { chamber } = stage
  yield* alphaPresides(stage, say)
  say(
    'Alpha presides, as in the first tour, and a citizen asks it for a decree. The messenger to gamma is slow, so gamma hears nothing of it.',
  )
  stage.ask(ALPHA, OLIVES)
  const [slow] = stage.hold(({ to, message }) => to === GAMMA && message.type === 'BeginBallot')
  yield
  yield* stage.deliverUntil(() => stage.knows(ALPHA, OLIVES))
  say('Alpha and beta have voted, so the decree has passed. Only alpha knows it.')
  yield
  say('Alpha dies before it can tell anybody.')
  chamber.leave(ALPHA)
  if (slow !== undefined) chamber.lose(slow)
  yield
  say('Gamma hears no president any more, and stands. It has never heard of the decree.')
  stage.stand(GAMMA)
  yield
  say(
    'Any two majorities share a priest (condition B2), so gamma must hear from one who voted for the decree. Here it is beta, whose LastVote tells gamma.',
    'B2',
  )
  yield* stage.deliverUntil(() => stage.hasVotedFor(GAMMA, OLIVES))
  say(
    'Condition B3: gamma must propose what its quorum voted for last. So a decree that has passed can only pass again.',
    'B3',
  )
  yield
  yield* stage.deliverAll()
  say('Alpha comes back. What it had written is still in its ledger, and it learns the rest from the others.')
  stage.enter(ALPHA)
  yield
  yield* stage.deliverAll()
}

function* twoPresidents(stage: Stage, say: Say): Generator<void> {
  const { chamber } = stage
  yield* alphaPresides(stage, say)
  say(
    'Alpha presides, but gamma has not heard from it for a while. Alpha may be dead or only slow, so gamma stands too, with a higher ballot. Its letter to alpha is delayed.',
    'B3',
  )
  stage.stand(GAMMA)
  const slow = stage.hold(({ to }) => to === ALPHA)
  yield
  yield* stage.deliverUntil(() => stage.presidents.length > 1)
  slow.push(...stage.hold(({ from, to }) => from === GAMMA && to === ALPHA))
  say('Beta has promised gamma’s ballot. Now two priests wear the wreath, and each believes that it alone presides.')
  yield
  say('A citizen asks alpha for a decree. Alpha proposes it, and votes for it.')
  stage.ask(ALPHA, OLIVES)
  yield
  say(
    'Alpha needs one more vote, but beta and gamma have promised a higher ballot. Whatever majority alpha turns to, one of them is in it (B2), and refuses.',
  )
  yield* stage.deliverUntil(() => stage.presidents.length === 1)
  say('Alpha hears of the other president, and resigns.')
  yield
  yield* stage.deliver()
  say('Another citizen asks gamma. Its decree passes, because a majority follows it.')
  stage.ask(GAMMA, GOATS)
  yield
  yield* stage.deliverUntil(() => !stage.hasVotedFor(ALPHA, OLIVES))
  say('Alpha learns what has passed as decree 2. It takes the place of alpha’s own vote, which never found a majority.')
  yield
  yield* stage.deliverAll()
  say('The late letters arrive, and change nothing. All ledgers agree.')
  for (const id of slow) chamber.release(id)
  yield
  yield* stage.deliverAll()
  stage.wait()
  yield* stage.deliverAll()
}

function* aMinorityDecides(stage: Stage, say: Say): Generator<void> {
  say(
    'Here a condition is switched off: these five priests are content with a quorum of two. Gamma is on a voyage.',
    'B3',
  )
  stage.chamber.leave(GAMMA)
  yield
  say('A storm cuts the island in two, and no letter gets through. Alpha stands for president on one side.')
  stage.cut([ALPHA, BETA])
  stage.stand(ALPHA)
  yield
  yield* stage.deliver()
  say(
    'Alpha presides with two promises, and passes a decree with two votes. The proof of Paxos rests on seven invariants, and I6 is broken already: this quorum is not a majority.',
    'invariants',
  )
  stage.ask(ALPHA, OLIVES)
  yield
  yield* stage.deliverAll()
  say('On the other side epsilon stands. Nobody there has heard of alpha’s decrees.')
  stage.stand(EPSILON)
  yield
  yield* stage.deliverUntil(() => stage.presidents.length > 1)
  say(
    'The quorums of the two ballots have no priest in common: B2 is broken. Nobody could tell epsilon what had passed, so it is free to choose.',
  )
  yield
  yield* stage.deliver()
  say('A citizen asks epsilon for another decree.')
  stage.ask(EPSILON, GOATS)
  yield
  yield* stage.deliverAll()
  say(
    'Two different decrees have passed under one number, and the ledgers will never agree again. This is why a quorum must be a majority.',
  )
  yield
}

function* alphaPresides(stage: Stage, say: Say): Generator<void> {
  say('Alpha stands for president, gets its promises, and passes an olive-day, as in the first tour.', 'B1')
  stage.stand(ALPHA)
  yield
  yield* stage.deliverAll()
}
