import { ballotText } from '@paxon/synod'
import { listed } from '../scene/labels.ts'
import type { Scene, Tally } from '../scene/scene.ts'
import {
  areAllAsked,
  type LivePresident,
  type LivePriest,
  pauseOf,
  presidentOf,
  sceneName,
  votesOn,
} from './live-scene.ts'

/** How long each replay step is shown. */
export const STEP_MS = 2_000

export interface ReplayStep {
  readonly letters: Scene['letters']
  readonly tally: Tally
  readonly text: string
}

/**
 * Reconstructs the messages of elections and writes from the president's status, for slow replay. It shows only
 * messages that the status proves: NextBallot and LastVote for each quorum member, BeginBallot and Voted for each
 * voter. The status does not prove that Success was sent, since other messages also tell priests what has passed.
 *
 * Decrees are not queued: each replay takes the latest one.
 */
export class LetterReplay {
  /** The current step, followed by the pending ones. */
  private steps: ReplayStep[] = []
  private shownAt = 0
  /** The last ballot and decree that were replayed, or that predate the first poll. */
  private seen: { ballot: string; decree: number | undefined } | null = null
  private letterCount = 0

  /** Returns the step to show, or null if there is none. Call it a few times per second. */
  advance(now: number, priests: readonly LivePriest[]): ReplayStep | null {
    const president = presidentOf(priests)
    if (president === null && !areAllAsked(priests)) return null
    const ballot = ballotText(president?.ballot ?? null)
    this.seen ??= { ballot, decree: president?.lastPassed?.decree }
    const [before] = this.steps
    if (now - this.shownAt >= STEP_MS) this.steps.shift()
    if (president?.quorum === undefined || pauseOf(priests) !== null) this.steps = []
    else if (ballot !== this.seen.ballot) {
      this.seen = { ballot, decree: undefined }
      this.steps = this.election(president, president.quorum)
    } else if (this.steps.length === 0 && president.lastPassed && president.lastPassed.decree !== this.seen.decree) {
      this.seen.decree = president.lastPassed.decree
      this.steps = this.write(president, president.lastPassed)
    }
    const [step] = this.steps
    if (step === undefined) return null
    if (step !== before) this.shownAt = now
    // Drop messages of priests that are not drawn: a voter may have left the roll, or returned with a new ledger.
    const drawn = priests.map(sceneName)
    return { ...step, letters: step.letters.filter(({ from, to }) => drawn.includes(from) && drawn.includes(to)) }
  }

  private election(president: LivePresident, quorum: readonly string[]): ReplayStep[] {
    const title = `ballot ${ballotText(president.ballot)}`
    return [
      {
        letters: this.letters('NextBallot', president, quorum),
        tally: { title, note: 'tried', counted: [] },
        text: `Replay of the election: ${president.name} sends NextBallot, and asks for promises.`,
      },
      {
        letters: this.letters('LastVote', president, quorum),
        tally: { title, note: 'its quorum', counted: quorum },
        text: `Replay of the election: the LastVotes of ${listed(quorum)} make the quorum.`,
      },
    ]
  }

  private write(president: LivePresident, passed: NonNullable<LivePresident['lastPassed']>): ReplayStep[] {
    const { decree, voters } = passed
    return [
      {
        letters: this.letters('BeginBallot', president, voters, decree),
        tally: { ...votesOn(passed), note: 'replay', counted: [] },
        text: `Replay of decree ${decree}: ${president.name} sends BeginBallot, and asks for votes.`,
      },
      {
        letters: this.letters('Voted', president, voters, decree),
        tally: votesOn(passed),
        text: `Replay of decree ${decree}: it passes with the votes of ${listed(voters)}.`,
      },
    ]
  }

  private letters(
    kind: 'NextBallot' | 'LastVote' | 'BeginBallot' | 'Voted',
    { name, ballot }: LivePresident,
    majority: readonly string[],
    decree?: number,
  ): Scene['letters'] {
    const isAnswer = kind === 'LastVote' || kind === 'Voted'
    const text = decree === undefined ? 'The priests do not tell what else it said.' : `It is about decree ${decree}.`
    return majority
      .filter((other) => other !== name)
      .map((other) => {
        const [from, to] = isAnswer ? [other, name] : [name, other]
        return { id: ++this.letterCount, from, to, kind, ballot, text, isHeld: false }
      })
  }
}
