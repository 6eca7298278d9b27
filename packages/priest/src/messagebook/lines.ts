import {
  type Ballot,
  ballotJsonText,
  type Legislator,
  legislatorText,
  type Message,
  type Run,
  type VoteRun,
} from '@paxon/synod'
import type { DecreeTexts } from './decree-texts.ts'

/** The messages that get their own line in the messagebook. */
export type RecordedMessage = Extract<
  Message,
  { readonly type: 'NextBallot' | 'LastVote' | 'BeginBallot' | 'Voted' | 'Refused' | 'Failed' | 'Page' }
>

/**
 * The content of a `Success` line in the message trace: the decrees that have newly passed. Several kinds of message
 * can carry the commit index, and all are recorded in this form.
 */
export interface PassedDecrees {
  readonly type: 'PassedDecrees'
  readonly ballot: Ballot | null
  readonly upTo: number
  readonly runs: readonly Run[]
}

export function isRecorded(message: Message): message is RecordedMessage {
  switch (message.type) {
    case 'BeginBallot':
    case 'Voted':
    case 'NextBallot':
    case 'LastVote':
    case 'Refused':
    case 'Failed':
    case 'Page':
      return true
    default:
      return false
  }
}

/** A piece of a line. Decrees are given as bytes, so that their text is not copied for each line. */
export type Part = string | Uint8Array

/** The fields `me`, `dir`, `from` and `to` of a line. */
export function headerOf(me: Legislator, dir: 'sent' | 'received', peer: Legislator): string {
  const [from, to] = dir === 'sent' ? [me, peer] : [peer, me]
  return `"me":"${legislatorText(me)}","dir":"${dir}","from":"${legislatorText(from)}","to":"${legislatorText(to)}"`
}

/** Returns the fields of a line that follow its header. */
export function fieldsOf(content: RecordedMessage | PassedDecrees, texts: DecreeTexts): Part[] {
  const ballot = content.type === 'Page' ? null : content.ballot
  const start = `"type":"${lineType(content)}","ballot":${ballotJsonText(ballot)}`
  switch (content.type) {
    case 'BeginBallot': {
      const quorum = JSON.stringify(content.quorum.map(legislatorText))
      return [`${start},"quorum":${quorum},"decrees":`, ...listOfRuns([content], texts)]
    }
    case 'Voted':
      return [`${start},"numbers":[${content.from},${content.to}]`]
    case 'PassedDecrees':
      return [`${start},"upTo":${content.upTo},"decrees":`, ...listOfRuns(content.runs, texts)]
    case 'Page':
      return [`${start},"passedTo":${content.passedTo},"decrees":`, ...listOfRuns([content], texts)]
    case 'NextBallot':
      return [`${start},"after":${content.after}`]
    case 'LastVote': {
      const { after, passedTo, from, to } = content
      const votes = content.votes.flatMap((run) => votesOf(run, texts)).join(',')
      return [
        `${start},"after":${after},"passedTo":${passedTo},"range":[${from},${to}],"votes":[${votes}],"passed":`,
        ...listOfRuns(content.passed, texts),
      ]
    }
    case 'Refused': {
      const of = content.of === 'Beat' ? '' : `,"of":"${content.of}"`
      return [`${start},"promised":${ballotJsonText(content.promised)}${of}`]
    }
    case 'Failed':
      return [start]
  }
}

/**
 * Returns the `type` field of a line. A refused heartbeat is written as `RefusedBeat`, because the file format does not
 * allow `Refused` with `of: "Beat"`.
 */
function lineType(content: RecordedMessage | PassedDecrees): string {
  if (content.type === 'PassedDecrees') return 'Success'
  return content.type === 'Refused' && content.of === 'Beat' ? 'RefusedBeat' : content.type
}

/** Formats runs as `[[number,decree],…]`. */
function listOfRuns(runs: readonly Run[], texts: DecreeTexts): Part[] {
  const parts: Part[] = ['[']
  for (const run of runs) if (run.decrees.length > 0) parts.push(parts.length > 1 ? ',' : '', texts.ofRun(run))
  parts.push(']')
  return parts
}

const votesOf = ({ ballot, from, decrees }: VoteRun, texts: DecreeTexts): string[] =>
  decrees.map((decree, i) => `[${from + i},${ballotJsonText(ballot)},${texts.ofDecree(decree)}]`)

/** Encodes the parts for writing, joining adjacent strings. */
export function bytesOf(parts: readonly Part[]): Uint8Array[] {
  const all: Uint8Array[] = []
  let text = ''
  for (const part of parts) {
    if (typeof part === 'string') text += part
    else {
      all.push(Buffer.from(text), part)
      text = ''
    }
  }
  all.push(Buffer.from(text))
  return all
}
