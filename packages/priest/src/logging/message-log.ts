import { ballotText, type Effects, type Event, lastOf, type Message, numbersText } from '@paxon/synod'
import type { Log } from './log.ts'

/**
 * Logs, at level `debug`, each Paxos message that a step of the core receives or sends, including refusals and a
 * priest's messages to itself. A promise or vote is logged when it is made, although it is sent only once it is on
 * disk. Decrees are named by their numbers only.
 */
export function logMessages(log: Log, effects: Effects, event: Event): void {
  if (event.type === 'Received') {
    const said = describe(event.message)
    const peer = event.from.name
    if (said !== null) log.debug({ event: 'received', peer, ...said.fields }, `receives from ${peer}: ${said.text}`)
  }
  for (const { to: peer, message } of [...effects.now, ...effects.afterSync]) {
    const said = describe(message)
    if (said !== null) log.debug({ event: 'sent', peer, ...said.fields }, `sends to ${peer}: ${said.text}`)
  }
}

/** Formats a message; returns null for one that is not in the paper, such as a heartbeat. */
function describe(message: Message) {
  if (!('ballot' in message)) return null
  const { type } = message
  const said = (fields: object, text: string) => {
    const ballot = ballotText(message.ballot)
    return { fields: { type, ballot, ...fields }, text: `${type} ${ballot}, ${text}` }
  }
  switch (message.type) {
    case 'NextBallot':
      return said({ after: message.after }, `for the decrees after ${message.after}`)
    case 'LastVote': {
      const { passedTo } = message
      const count = message.votes.reduce((sum, run) => sum + run.decrees.length, 0)
      return said({ passedTo, count }, `passed up to ${passedTo}, votes for later decrees: ${count}`)
    }
    case 'BeginBallot': {
      const { from, upTo: passedTo } = message
      const to = lastOf(message)
      return said({ from, to, passedTo }, `for ${numbersText(from, to)}, passed up to ${passedTo}`)
    }
    case 'Voted':
      return said({ from: message.from, to: message.to }, `for ${numbersText(message.from, message.to)}`)
    case 'Success':
      return said({ passedTo: message.upTo }, `passed up to ${message.upTo}`)
    case 'Refused':
      return said({ promised: ballotText(message.promised) }, `since ${ballotText(message.promised)} was promised`)
    default:
      return null
  }
}
