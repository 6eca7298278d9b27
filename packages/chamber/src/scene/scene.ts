import { type Ballot, type BallotOnRecord, compareBallots, type Decree, sameBallot, sameDecree } from '@paxon/synod'
import type { LetterInScene, SceneEvent } from './events.js'

/** One decree in a ledger. */
export interface Line {
  readonly number: number
  readonly decree: string
  /** The ballot of the priest's latest vote for this number; null if it learnt the decree without a vote. */
  readonly ballot: Ballot | null
  readonly hasPassed: boolean
}

/**
 * Why a living priest does not answer the page. One that has `ended` was not killed from the page. The other priests
 * miss one that is `absent`, and hear one that is only `out of sight`. With `no answer`, nobody can tell which it is.
 */
export type Absence = 'cut off' | 'killed' | 'frozen' | 'ended' | 'absent' | 'out of sight' | 'no answer'

export interface PriestInScene {
  readonly name: string
  readonly isPresent: boolean
  readonly absence?: Absence | null
  readonly role: 'none' | 'stands' | 'presides'
  /** The ballot in which it stands or presides. */
  readonly ballot: Ballot | null
  /** The highest ballot that it has promised. */
  readonly promised: Ballot | null
  /** Only for a living priest that does not tell its promise: the president that it hears, or null. */
  readonly follows?: string | null
  /** In the order of their numbers. */
  readonly ledger: readonly Line[]
  /** A living priest does not answer, so its ledger may have gone further than these lines. */
  readonly isLastSeen?: boolean
}

/** What stands in the middle of the ring: two lines, and a dot for each priest. */
export interface Tally {
  readonly title: string
  readonly note: string
  /** The priests whose dots are filled. */
  readonly counted: readonly string[]
}

/** Everything that can be seen at one moment. It is never changed: {@link after} makes the next one. */
export interface Scene {
  readonly priests: readonly PriestInScene[]
  /** Letters on their way, in the order in which they were sent. */
  readonly letters: readonly (LetterInScene & { readonly isHeld: boolean })[]
  /** The ballots of each decree number, for the conditions. */
  readonly ballots: ReadonlyMap<number, readonly BallotOnRecord[]>
  /** Each of these groups of priests gets no letter from the others. */
  readonly cuts?: readonly (readonly string[])[]
  /** A living parliament tells too little for `ballots`, and has this instead. */
  readonly tally?: Tally | null
  /** Why no decree passes in a living parliament. */
  readonly pause?: 'election' | 'no majority' | null
}

/** Older decrees are forgotten, so that a scene stays small however long its source speaks. */
const DECREES_MAX = 64

export const emptyScene = (priests: readonly string[]): Scene => ({
  priests: priests.map(newPriest),
  letters: [],
  ballots: new Map(),
})

const newPriest = (name: string): PriestInScene => ({
  name,
  isPresent: false,
  role: 'none',
  ballot: null,
  promised: null,
  ledger: [],
})

/** The scene after one event. */
export function after(scene: Scene, event: SceneEvent): Scene {
  switch (event.type) {
    case 'entered':
      return withPriest(scene, event.priest, ({ ledger }) => ({
        isPresent: true,
        role: 'none',
        ballot: null,
        ledger: ledger.flatMap((line) => rememberedLine(line, event.passedTo)),
      }))
    case 'left':
      return withPriest(scene, event.priest, () => ({ isPresent: false, role: 'none', ballot: null }))
    case 'cut':
      return { ...scene, cuts: [event.side] }
    case 'sent':
      return { ...scene, letters: [...scene.letters, { ...event.letter, isHeld: false }] }
    case 'arrived':
    case 'lost':
      return { ...scene, letters: scene.letters.filter(({ id }) => id !== event.letter) }
    case 'held':
    case 'released': {
      const isHeld = event.type === 'held'
      return { ...scene, letters: scene.letters.map((one) => (one.id === event.letter ? { ...one, isHeld } : one)) }
    }
    case 'stands':
    case 'presides':
      return withPriest(scene, event.priest, () => ({ role: event.type, ballot: event.ballot }))
    case 'resigned':
      return withPriest(scene, event.priest, () => ({ role: 'none', ballot: null }))
    case 'promised':
      return withPriest(scene, event.priest, ({ promised }) => ({ promised: higher(promised, event.ballot) }))
    case 'begun':
      return withBallots(scene, event.from, event.decrees, (ballots, decree) =>
        begun(ballots, event.ballot, decree, new Set(event.quorum)),
      )
    case 'voted':
      return voted(scene, event)
    case 'passed':
      return withPriest(scene, event.priest, ({ ledger }) => {
        const { number, decree } = event
        const before = ledger.find((line) => line.number === number)
        return { ledger: withLine(ledger, { number, decree, ballot: before?.ballot ?? null, hasPassed: true }) }
      })
  }
}

/** A priest that comes back knows of a decree above `passedTo` only that it voted for it. */
function rememberedLine(line: Line, passedTo: number): Line[] {
  if (line.number <= passedTo) return [line]
  return line.ballot === null ? [] : [{ ...line, hasPassed: false }]
}

function withPriest(scene: Scene, name: string, change: (priest: PriestInScene) => Partial<PriestInScene>): Scene {
  const known = scene.priests.some((priest) => priest.name === name)
  const priests = known ? scene.priests : [...scene.priests, newPriest(name)]
  return {
    ...scene,
    priests: priests.map((priest) => (priest.name === name ? { ...priest, ...change(priest) } : priest)),
  }
}

const higher = (a: Ballot | null, b: Ballot): Ballot => (a !== null && compareBallots(a, b) > 0 ? a : b)

function withLine(ledger: readonly Line[], line: Line): Line[] {
  const others = ledger.filter(({ number }) => number !== line.number)
  return [...others, line].sort((a, b) => a.number - b.number).slice(-DECREES_MAX)
}

function voted(scene: Scene, event: SceneEvent & { readonly type: 'voted' }): Scene {
  const { priest: name, ballot, from, decrees } = event
  const noted = withBallots(scene, from, decrees, (ballots, decree) =>
    begun(ballots, ballot, decree, null).map((one) =>
      sameBallot(one.ballot, ballot) && sameDecree(one.decree, decree)
        ? { ...one, voters: new Set([...one.voters, name]) }
        : one,
    ),
  )
  return withPriest(noted, name, ({ promised, ledger }) => {
    let lines = ledger
    for (const [place, decree] of decrees.entries()) {
      const before = ledger.find(({ number }) => number === from + place)
      // A vote in a later ballot is for the same decree, once one has passed.
      const hasPassed = before?.hasPassed === true && before.decree === decree
      lines = withLine(lines, { number: from + place, decree, ballot, hasPassed })
    }
    return { promised: higher(promised, ballot), ledger: lines }
  })
}

const bytesOf = (text: string): Decree => new TextEncoder().encode(text)

function withBallots(
  scene: Scene,
  from: number,
  decrees: readonly string[],
  change: (ballots: readonly BallotOnRecord[], decree: Decree) => readonly BallotOnRecord[],
): Scene {
  const ballots = new Map(scene.ballots)
  for (const [place, decree] of decrees.entries())
    ballots.set(from + place, change(ballots.get(from + place) ?? [], bytesOf(decree)))
  for (const number of [...ballots.keys()].sort((a, b) => a - b).slice(0, -DECREES_MAX)) ballots.delete(number)
  return { ...scene, ballots }
}

/**
 * Adds a ballot unless it is known.
 * @param quorum null where only a vote tells of the ballot so far
 */
function begun(
  ballots: readonly BallotOnRecord[],
  ballot: Ballot,
  decree: Decree,
  quorum: ReadonlySet<string> | null,
): readonly BallotOnRecord[] {
  const isThis = (one: BallotOnRecord) => sameBallot(one.ballot, ballot) && sameDecree(one.decree, decree)
  if (!ballots.some(isThis)) return [...ballots, { ballot, decree, quorum, voters: new Set<string>() }]
  return ballots.map((one) => (isThis(one) && one.quorum === null ? { ...one, quorum } : one))
}
