import { ballotText } from './ballot.ts'
import { type Decree, isOliveDay, type Run } from './decree.ts'
import { foundingBallotText } from './founding/founding.ts'
import type { LastVote, Message } from './messages.ts'
import { type Legislator, legislatorText } from './names.ts'
import type { LedgerRecord } from './records.ts'

/** Formats decrees, messages and records as short strings, shared by logs, traces and tests. */

/** Display limits: the longest decree that is shown verbatim, and how many decrees of a run are shown. */
const DECREE_CHARS = 40
const RUN_DECREES = 4

/** Visible characters of any script, and the joiner within an emoji. U+FFFD stands for bytes that are not UTF-8. */
const PRINTABLE = /^(?:(?!\uFFFD)[\p{L}\p{M}\p{N}\p{P}\p{S} ]|(?<=\p{S}|\uFE0F)\u200D)*$/u

/** Formats a decree verbatim if it is a short printable text, otherwise as its length. */
export function decreeText(decree: Decree): string {
  if (isOliveDay(decree)) return 'olive-day'
  const text = decree.length > 3 * DECREE_CHARS ? null : new TextDecoder('utf-8', { ignoreBOM: true }).decode(decree)
  return text !== null && text.length <= DECREE_CHARS && PRINTABLE.test(text) ? text : `${decree.length} bytes`
}

/** Formats a range of numbers as `3` or `3-5`. */
export const numbersText = (from: number, to: number): string => (from === to ? `${from}` : `${from}-${to}`)

/** Formats consecutive decrees as `3 x`, `3-5 x, y, z` or `3-1000 x, y, z, v, …`. */
export function runText(run: Run): string {
  const { from, decrees } = run
  if (decrees.length === 0) return 'nothing'
  const shown = decrees.slice(0, RUN_DECREES).map(decreeText)
  const rest = decrees.length > RUN_DECREES ? ', …' : ''
  return `${numbersText(from, from + decrees.length - 1)} ${shown.join(', ')}${rest}`
}

const namesText = (legislators: readonly Legislator[]): string => legislators.map(legislatorText).join(' ')

export function messageText(message: Message): string {
  switch (message.type) {
    case 'NextBallot':
      return `NextBallot ${ballotText(message.ballot)}, after ${message.after}`
    case 'LastVote':
      return `LastVote ${ballotText(message.ballot)}, ${lastVoteText(message)}`
    case 'BeginBallot':
      return `BeginBallot ${ballotText(message.ballot)}: ${runText(message)}; quorum ${namesText(message.quorum)}; passed up to ${message.upTo}`
    case 'Voted':
      return `Voted ${ballotText(message.ballot)}: ${numbersText(message.from, message.to)}`
    case 'Success':
      return `Success ${ballotText(message.ballot)}: passed up to ${message.upTo}`
    case 'Refused':
      return `Refused ${message.of} ${ballotText(message.ballot)}: promised ${ballotText(message.promised)}${message.hears ? ', and hears it' : ''}`
    case 'Failed':
      return `Failed ${ballotText(message.ballot)}`
    case 'Beat':
      return `Beat ${message.beat} of ${ballotText(message.ballot)}${message.majority ? '' : ', without a majority'}; passed up to ${message.upTo}`
    case 'BeatAnswer':
      return `BeatAnswer ${message.beat} of ${ballotText(message.ballot)}, holds up to ${message.heldTo}${message.stalled ? ', stalled' : ''}${message.answers ? '' : ', its law answers nothing'}${message.hasRoom ? '' : ', its disk is nearly full'}${message.lawBehind > 0 ? `, its law is ${message.lawBehind} behind` : ''}`
    case 'Ask':
      return `Ask ${message.round}, holds up to ${message.heldTo}`
    case 'AskAnswer':
      return `AskAnswer ${message.round}, ${message.role === 'learner' ? 'a learner, ' : ''}hears ${message.hears === null ? 'nobody' : ballotText(message.hears)}, holds up to ${message.heldTo}`
    case 'Handover':
      return `Handover ${ballotText(message.ballot)}`
    case 'PageWanted':
      return `PageWanted after ${message.after}`
    case 'Page':
      return `Page: ${runText(message)}; passed up to ${message.passedTo}`
    case 'SeatWanted':
      return `SeatWanted, holds up to ${message.heldTo}`
  }
}

function lastVoteText(page: LastVote): string {
  const parts = [
    `for ${page.to === null ? `${page.from} on` : numbersText(page.from, page.to)}`,
    `passed up to ${page.passedTo}`,
    ...page.votes.map((run) => `voted in ${ballotText(run.ballot)} for ${runText(run)}`),
    ...page.passed.map((run) => `passed ${runText(run)}`),
  ]
  if (page.votes.length === 0 && page.passed.length === 0) parts.push('no vote')
  return parts.join('; ')
}

export function recordText(record: LedgerRecord): string {
  switch (record.type) {
    case 'LastTried':
      return `lastTried ${ballotText(record.ballot)}`
    case 'NextBal':
      return `nextBal ${ballotText(record.ballot)}`
    case 'Voted':
      return `vote in ${ballotText(record.ballot)} for ${runText(record)}`
    case 'Learnt':
      return `learnt ${runText(record)}`
    case 'PassedTo':
      return `passed up to ${record.number}`
    case 'Begun':
      return `begun ${ballotText(record.ballot)} from ${record.from} by the LastVotes of ${namesText(record.quorum)}`
    case 'FoundingPromised':
      return `founding promise ${foundingBallotText(record.ballot)}`
    case 'FoundingVoted':
      return `founding vote in ${foundingBallotText(record.ballot)} for parliament ${record.founding.parliament}`
    case 'Founded':
      return `founded: parliament ${record.founding.parliament}`
    case 'Addresses':
      return `addresses of ${[...record.addresses.keys()].join(' ')}`
    case 'PeerLedgers':
      return `how far the ledgers of ${record.peers.length} peers have got`
    case 'Agreed':
      return `a majority has shared the answers up to ${record.agreed.digest?.number ?? 0}`
    case 'Seated':
      return `seated as incarnation ${record.incarnation}`
    case 'Doubted':
      return `in doubt: ${record.why}`
  }
}
