import { type Ballot, type BallotOnRecord, compareBallots, type Decree, sameBallot, sameDecree } from '@paxon/synod'
import type { LetterInScene, SceneEvent } from './events.ts'

/** One decree in a ledger. */
export interface Line {
  readonly number: number
  readonly decree: string
  /** The ballot of the priest's latest vote for this number; null if it learnt the decree without a vote. */
  readonly ballot: Ballot | null
  readonly hasPassed: boolean
}

/**
 * Why a priest of a running parliament does not answer the page:
 *
 * - `ended`: its process exited without being killed from the page.
 * - `absent`: the other priests cannot reach it either.
 * - `out of sight`: the other priests can reach it.
 * - `no answer`: the cause is unknown.
 */
export type Absence = 'cut off' | 'killed' | 'frozen' | 'ended' | 'absent' | 'out of sight' | 'no answer'

export interface PriestInScene {
  readonly name: string
  readonly isPresent: boolean
  readonly absence?: Absence | null
  readonly role: 'none' | 'stands' | 'presides'
  /** The ballot in which the priest is a candidate or president. */
  readonly ballot: Ballot | null
  /** The highest ballot that it has promised. */
  readonly promised: Ballot | null
  /**
   * The president that the priest follows, or null. Set only in the live console, as a substitute if the priest's
   * status lacks its promised ballot.
   */
  readonly follows?: string | null
  /** The priest's decrees, sorted by number. */
  readonly ledger: readonly Line[]
  /** Whether the priest has stopped answering, so `ledger` may be out of date. */
  readonly isLastSeen?: boolean
}

/** The display in the centre of the drawing: two lines of text, and a dot per priest. */
export interface Tally {
  readonly title: string
  readonly note: string
  /** The priests whose dots are filled. */
  readonly counted: readonly string[]
}

/** An immutable snapshot of everything that is drawn. {@link after} computes the next one. */
export interface Scene {
  readonly priests: readonly PriestInScene[]
  /** The messages in flight, in sending order. */
  readonly letters: readonly (LetterInScene & { readonly isHeld: boolean })[]
  /** The ballots for each decree number, used to check conditions B1 to B3. */
  readonly ballots: ReadonlyMap<number, readonly BallotOnRecord[]>
  /** The groups of priests that are partitioned from the others. */
  readonly cuts?: readonly (readonly string[])[]
  /** The vote display for a running parliament, which reports too little to fill `ballots`. */
  readonly tally?: Tally | null
  /** Why a running parliament cannot pass decrees. */
  readonly pause?: 'election' | 'no majority' | null
}

/** Older decrees are dropped, so that scenes stay small in long recordings. */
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

/** Returns the scene that results from applying `event`. */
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

/** Returns a ledger line as a restarted priest remembers it. Above `passedTo`, only its own votes survive. */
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
      // A decree stays marked as passed if the priest votes for the same decree again in a later ballot.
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
 * Adds a ballot to `ballots`, or fills in its quorum.
 * @param quorum null if the ballot is known only from a vote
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
