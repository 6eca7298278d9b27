import { ballotText, sameBallot } from '@paxon/synod'
import type { LetterInScene, SceneEvent } from './events.ts'
import type { Frame } from './recording.ts'
import type { Scene } from './scene.ts'

/**
 * Explains a step for a reader who does not know the protocol.
 * @param before the scene before the step
 */
export function explanation({ events }: Frame, before: Scene): string | null {
  const said = cause(events, before)
  return said === null ? null : asSentence(said)
}

export const purpose = (letter: LetterInScene): string => asSentence(arrival(letter))

const DECREES_NAMED = 3

/** Describes a message, one line per fact. */
export function contents(letter: LetterInScene, { ballots, priests }: Scene): string[] {
  const { from, to, kind, ballot, numbers, text } = letter
  const head = [`${kind}: ${from} → ${to}`, purpose(letter), ...(ballot ? [`Ballot ${ballotText(ballot)}`] : [])]
  if (numbers === undefined) return [...head, text]
  const decreeAt = (number: number) => {
    // Look up what the message's ballot proposed. Not for a LastVote, which reports votes from earlier ballots: take
    // those from the sender's ledger.
    const begun = ballots.get(number)?.find((one) => kind !== 'LastVote' && ballot && sameBallot(one.ballot, ballot))
    if (begun !== undefined) return new TextDecoder().decode(begun.decree)
    return priests.find(({ name }) => name === from)?.ledger.find((line) => line.number === number)?.decree ?? '…'
  }
  const decrees = numbers.slice(-DECREES_NAMED).map((number) => `Decree ${number}: ${decreeAt(number)}`)
  return [...head, ...(decrees.length === 0 ? ['It names no decree.'] : decrees)]
}

/** Capitalizes the first letter, since priest names are lowercase. */
export const asSentence = (text: string): string => text.slice(0, 1).toUpperCase() + text.slice(1)

/** Describes the event that triggered a step. Its consequences come later in `events`. */
function cause(events: readonly SceneEvent[], before: Scene): string | null {
  for (const event of events)
    if (event.type === 'stands') return `${event.priest} stands for president in ballot ${ballotText(event.ballot)}.`
  for (const event of events) {
    switch (event.type) {
      case 'arrived': {
        const letter = before.letters.find(({ id }) => id === event.letter)
        if (letter !== undefined) return `${arrival(letter)}${outcome(letter, events)}`
        break
      }
      case 'sent': {
        const isToSeveral = events.some((one) => one.type === 'sent' && one.letter.to !== event.letter.to)
        return arrival(isToSeveral ? { ...event.letter, to: 'the others' } : event.letter)
      }
      case 'begun':
        return `${event.ballot.by.name} proposes decree ${event.from}: “${event.decrees.join('”, “')}”.`
      case 'entered': {
        // Skip the initial step, in which all priests enter together.
        const isAlone = !events.some((one) => one.type === 'entered' && one.priest !== event.priest)
        if (isAlone) return `${event.priest} enters the chamber.`
        break
      }
      case 'left':
        return `${event.priest} leaves the chamber.`
      case 'held':
        return 'The messenger holds a letter back.'
      case 'released':
        return 'The messenger goes on with a letter.'
    }
  }
  return events.some(({ type }) => type === 'lost') ? 'A letter is lost.' : written(events)
}

/** Describes a step that only writes to a ledger, as occurs in message traces. */
function written(events: readonly SceneEvent[]): string | null {
  for (const event of events) {
    if (event.type === 'passed') return `${event.priest} writes that decree ${event.number} has passed.`
    if (event.type === 'voted') return `${event.priest} votes for decree ${event.from}.`
    if (event.type === 'resigned') return `${event.priest} gives up its ballot.`
    if (event.type === 'promised') return `${event.priest} promises ballot ${ballotText(event.ballot)}.`
  }
  return null
}

function arrival({ from, to, kind, ballot }: LetterInScene): string {
  const of = ballotText(ballot)
  const isOwn = from === to
  switch (kind) {
    case 'NextBallot':
      return isOwn ? `${to} promises its own ballot ${of}.` : `${from} asks ${to} to promise ballot ${of}.`
    case 'LastVote':
      return isOwn
        ? `${to} counts its own promise.`
        : `${from} promises ballot ${of}, and tells ${to} what it voted for last.`
    case 'BeginBallot':
      return `${from} asks ${to} to vote in ballot ${of}.`
    case 'Voted':
      return isOwn ? `${to} counts its own vote.` : `${from} tells ${to} that it has voted in ballot ${of}.`
    case 'Success':
      return `${from} tells ${to} what has passed.`
    case 'Refused':
    case 'RefusedBeat':
      return `${from} refuses ballot ${of}, because it has promised a higher one.`
    case 'Failed':
      return `${from} tells ${to} that it has given up ballot ${of}.`
    case 'PageWanted':
      return `${from} lacks decrees, and asks ${to} for them.`
    case 'Page':
      return `${from} sends ${to} decrees that have passed.`
    default:
      return `${from} sends ${to} a letter: ${kind}.`
  }
}

/** Describes the result if this promise or vote completes a quorum. */
function outcome({ kind, to }: LetterInScene, events: readonly SceneEvent[]): string {
  for (const event of events) {
    if (kind === 'LastVote' && event.type === 'presides') return ` That is enough: ${to} presides.`
    if (kind === 'Voted' && event.type === 'passed') return ` That is enough: decree ${event.number} has passed.`
  }
  return ''
}
