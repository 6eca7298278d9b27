import type { Message } from '@paxon/synod'
import { counted } from '@paxon/wire'

/** One decree in a ledger: its number and its text. */
export type LedgerLine = readonly [number: number, decree: string]

/** One step of the Synod demo. `synod --json` prints each as one line. */
export type StoryEvent =
  | {
      readonly event: 'opens'
      readonly seed: number
      readonly priests: readonly string[]
      readonly ballots: number
      readonly voteYes: number
      readonly present: number
      readonly unreliable: number
    }
  /**
   * A ballot begins, with randomly chosen roles. `number` counts the demo's ballots, and `no` lists the present priests
   * that will not vote.
   */
  | {
      readonly event: 'ballot'
      readonly number: number
      readonly president: string
      readonly present: readonly string[]
      readonly absent: readonly string[]
      readonly no: readonly string[]
    }
  /** A priest stands for president, presides, is refused, resigns or catches up. */
  | { readonly event: 'notices'; readonly priest: string; readonly text: string }
  /** A priest writes to its ledger. The record is durable before the priest sends anything that depends on it. */
  | { readonly event: 'writes'; readonly priest: string; readonly text: string }
  | { readonly event: 'says'; readonly priest: string; readonly to: readonly string[]; readonly text: string }
  | { readonly event: 'loses'; readonly from: string; readonly to: string; readonly text: string }
  | {
      readonly event: 'hears'
      readonly priest: string
      readonly from: string
      readonly type: Message['type']
      readonly text: string
    }
  /** A priest receives a BeginBallot and declines to vote, which is allowed (the paper, section 2.3). */
  | { readonly event: 'votes no'; readonly priest: string; readonly from: string; readonly text: string }
  | { readonly event: 'petition'; readonly priest: string; readonly decree: string }
  | { readonly event: 'passed'; readonly priest: string; readonly number: number; readonly decree: string }
  /** `why` says how the ballot failed; it is null if the citizen's decree passed. */
  | {
      readonly event: 'ended'
      readonly number: number
      readonly succeeded: boolean
      readonly why: string | null
      readonly ledgers: Readonly<Record<string, readonly LedgerLine[]>>
    }
  /** `broken` lists the violations of the paper's invariants I1 to I7. Any entry is a bug. */
  | {
      readonly event: 'closes'
      readonly succeeded: number
      readonly decrees: readonly LedgerLine[]
      readonly figures: readonly { readonly decree: number; readonly lines: readonly string[] }[]
      readonly broken: readonly string[]
    }

/** Formats an event as lines of text. Consequences are indented further than their cause. */
export function storyText(event: StoryEvent): string[] {
  switch (event.event) {
    case 'opens':
      return [
        `${counted(event.priests.length, 'priest')} ${event.priests.length === 1 ? 'acts' : 'act'} out ${counted(event.ballots, 'ballot')} (seed ${event.seed}).`,
        `In each ballot a priest is present with probability ${percent(event.present)}, and then votes with probability ${percent(event.voteYes)}.`,
        ...(event.unreliable > 0 ? [messengersText(percent(event.unreliable))] : []),
      ]
    case 'ballot':
      return [
        '',
        `Ballot ${event.number}. The lot decides that ${event.president} conducts it.`,
        `  present: ${event.present.join(', ')}; absent: ${event.absent.join(', ') || 'nobody'}; will not vote: ${event.no.join(', ') || 'nobody'}`,
      ]
    case 'notices':
      return [`  ${event.priest} ${event.text}`]
    case 'writes':
      return [`    ${event.priest} writes in its ledger: ${event.text}`]
    case 'says':
      return [`    ${event.priest} says to ${whom(event.priest, event.to)}: ${event.text}`]
    case 'loses':
      return [`    the messenger from ${event.from} to ${event.to} loses ${event.text}`]
    case 'hears':
      return [hearsText(event)]
    case 'votes no':
      return [hearsText(event), `    ${event.priest} does not vote`]
    case 'petition':
      return [`  a citizen asks ${event.priest} for: ${event.decree}`]
    case 'passed':
      return [`    ${event.priest} knows that decree ${event.number} has passed: ${event.decree}`]
    case 'ended':
      return [
        `${endText(event)} The ledgers now:`,
        ...Object.entries(event.ledgers).map(([name, lines]) => `  ${name}: ${ledgerText(lines)}`),
      ]
    case 'closes':
      return [
        '',
        resultText(event),
        'The ballots of each decree follow, as in Figure 1 of the paper. A (name) in parentheses voted and is not in the quorum.',
        ...event.figures.flatMap(({ decree, lines }) => [
          '',
          `The ballots of decree ${decree}:`,
          ...lines.map((line) => `  ${line}`),
        ]),
        '',
        ...brokenText(event),
      ]
  }
}

/** Like {@link storyText}, but without messages, ledgers and figures. */
export function shortStoryText(event: StoryEvent): string[] {
  switch (event.event) {
    case 'writes':
    case 'says':
    case 'loses':
    case 'hears':
    case 'votes no':
      return []
    case 'ended':
      return [endText(event)]
    case 'closes':
      return ['', resultText(event), ...brokenText(event)]
    default:
      return storyText(event)
  }
}

const endText = ({ number, succeeded, why }: StoryEvent & { readonly event: 'ended' }): string =>
  `Ballot ${number} ${succeeded ? 'succeeded' : `failed: ${why}`}.`

const resultText = ({ succeeded, decrees }: StoryEvent & { readonly event: 'closes' }): string =>
  `${counted(succeeded, 'ballot')} passed what was asked for; ${counted(decrees.length, 'decree')} in all.`

const brokenText = ({ broken }: StoryEvent & { readonly event: 'closes' }): readonly string[] =>
  broken.length === 0
    ? ['B1, B2 and B3 hold for all ballots, and I1 to I7 for everything that was said and written.']
    : broken

const hearsText = ({ priest, from, text }: { priest: string; from: string; text: string }): string =>
  `  ${priest} hears ${from === priest ? 'itself' : from}: ${text}`

const messengersText = (share: string): string =>
  `Messengers lose ${share} of the letters, repeat ${share} and deliver ${share} late.`

const percent = (share: number): string => `${Math.round(share * 100)} %`

const whom = (from: string, to: readonly string[]): string =>
  to.map((name) => (name === from ? 'itself' : name)).join(', ')

const ledgerText = (lines: readonly LedgerLine[]): string =>
  lines.map(([number, decree]) => `${number} ${decree}`).join('; ') || 'empty'
