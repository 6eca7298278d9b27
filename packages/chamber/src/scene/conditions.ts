import {
  type BallotOnRecord,
  type BrokenInvariant,
  ballotText,
  breachesOfB1,
  breachesOfB2,
  breachesOfB3,
  compareBallots,
  maxVote,
} from '@paxon/synod'
import { asSentence } from './explain.ts'
import { IDEAS } from './ideas.ts'
import { listed } from './labels.ts'
import type { Scene } from './scene.ts'

/** A condition of the paper, whether it holds in a scene, and why. */
export interface Verdict {
  readonly name: string
  /** The condition in words. */
  readonly claim: string
  /** Null if the source lacks the data to decide. */
  readonly holds: boolean | null
  /** Why the condition holds, or what breaks it. */
  readonly why: string
}

const B3 = 'A ballot keeps the decree that its quorum voted for last.'
const NOT_TOLD = 'One priest does not hear of every vote. The command audit judges all priests together.'

interface Decided {
  readonly number: number
  readonly ballots: readonly BallotOnRecord[]
}

/**
 * Checks a scene against conditions B1 to B3 (the paper, section 2.1) with the predicates of `@paxon/synod`, and
 * against their consequence: no two ledgers disagree.
 *
 * @param isComplete whether the scene was built from every vote, which checking B3 requires
 * @param ideas the names of the conditions to include. Broken ones are always included.
 */
export function verdicts(scene: Scene, isComplete = true, ideas: readonly string[] = IDEAS): Verdict[] {
  const all = [...scene.ballots].map(([number, ballots]): Decided => {
    return { number, ballots: [...ballots].sort((a, b) => compareBallots(a.ballot, b.ballot)) }
  })
  const latest = all.sort((a, b) => a.number - b.number).at(-1)
  const judge = (
    name: string,
    claim: string,
    breaches: (ballots: readonly BallotOnRecord[]) => readonly { readonly text: string }[],
    reason: (latest: Decided) => string,
  ): Verdict => {
    const breach = all.flatMap(({ number, ballots }) =>
      breaches(ballots).map(({ text }) => `Decree ${number}: ${text}.`),
    )[0]
    const why = breach ?? (latest === undefined ? 'No ballot has begun yet.' : reason(latest))
    return { name, claim, holds: breach === undefined, why }
  }
  const conditions = [
    judge('B1', 'Each ballot has a number of its own.', breachesOfB1, whyB1),
    judge('B2', 'Any two quorums have a priest in common.', breachesOfB2, whyB2),
    isComplete ? judge('B3', B3, breachesOfB3, whyB3) : { name: 'B3', claim: B3, holds: null, why: NOT_TOLD },
  ]
  const isProved = conditions.every(({ name, holds }) => holds && ideas.includes(name))
  return [
    ...conditions.filter(({ name, holds }) => holds === false || ideas.includes(name)),
    agreement(scene, isProved),
  ]
}

/** Returns a heading for the verdicts, which claims safety only if all of them hold. */
export function headingOf(all: readonly Verdict[]): string {
  if (all.some(({ holds }) => holds === false)) return 'What has broken'
  return all.every(({ holds }) => holds) ? 'Why nothing breaks' : 'What can be judged'
}

const whyB1 = ({ number, ballots }: Decided): string =>
  `Decree ${number} has had the ballot${ballots.length === 1 ? '' : 's'} ${listed(ballots.map(({ ballot }) => ballotText(ballot)))}. Names keep the numbers apart.`

function whyB2({ number, ballots }: Decided): string {
  const known = ballots.flatMap(({ ballot, quorum }) => (quorum === null ? [] : [{ ballot, quorum }]))
  const [before, last] = known.slice(-2)
  if (before === undefined) return `The quorums of the ballots on decree ${number} are not known here.`
  if (last === undefined)
    return `Decree ${number} has had one ballot, ${ballotText(before.ballot)}, with the quorum ${listed(before.quorum)}.`
  const common = [...last.quorum].filter((priest) => before.quorum.has(priest))
  return `${asSentence(listed(common))} ${common.length === 1 ? 'is' : 'are'} in the quorums of both ${ballotText(before.ballot)} and ${ballotText(last.ballot)}.`
}

function whyB3({ number, ballots }: Decided): string {
  const last = ballots.at(-1)
  if (last === undefined || last.quorum === null)
    return `The quorum of the last ballot on decree ${number} is not known here.`
  const bound = maxVote(last.ballot, last.quorum, ballots)
  const text = ballotText(last.ballot)
  return bound === null
    ? `Nobody in the quorum of ${text} had voted on decree ${number} before, so its president was free to choose.`
    : `The quorum of ${text} voted last in ${ballotText(bound.ballot)}, so ${text} has the same decree.`
}

/** Checks the paper's theorem 2: all ledgers agree on the passed decrees. */
function agreement({ priests }: Scene, isProved: boolean): Verdict {
  const name = 'Agreement'
  const claim = 'No two ledgers hold different decrees as passed.'
  const first = new Map<number, { readonly by: string; readonly decree: string }>()
  for (const { name: by, ledger } of priests) {
    for (const { number, decree, hasPassed } of ledger) {
      if (!hasPassed) continue
      const other = first.get(number)
      if (other === undefined) first.set(number, { by, decree })
      else if (other.decree !== decree) {
        const why = `Decree ${number} is “${other.decree}” for ${other.by}, and “${decree}” for ${by}.`
        return { name, claim, holds: false, why }
      }
    }
  }
  const why =
    first.size === 0
      ? 'No decree has passed yet.'
      : isProved
        ? 'This follows from B1, B2 and B3.'
        : 'This holds for every decree seen so far.'
  return { name, claim, holds: true, why }
}

/** The invariants by which the paper's appendix proves the protocol. */
const INVARIANTS: readonly (readonly [name: BrokenInvariant['invariant'], claim: string])[] = [
  ['I1', 'What a priest holds as passed has the votes of a majority.'],
  ['I2', 'A priest begins only ballots of its own, and none twice.'],
  ['I3', 'A ledger has its priest’s latest vote, and a promise that is not below it.'],
  ['I4', 'Every LastVote that a president has collected is still true.'],
  ['I5', 'A president asks for votes only when it has the LastVotes of its whole quorum.'],
  ['I6', 'B1, B2 and B3 hold, and every quorum is a majority.'],
  ['I7', 'Every message that was sent stays true.'],
]

export const invariantVerdicts = (broken: readonly BrokenInvariant[]): Verdict[] =>
  INVARIANTS.map(([name, claim]) => {
    const breach = broken.find(({ invariant }) => invariant === name)
    return { name, claim, holds: breach === undefined, why: breach?.text ?? claim }
  })
