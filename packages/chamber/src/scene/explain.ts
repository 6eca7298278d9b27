import { ballotText, sameBallot } from '@paxon/synod'
import type { LetterInScene, SceneEvent } from './events.js'
import type { Frame } from './recording.js'
import type { Scene } from './scene.js'

/**
 * What happens in a step, for somebody who does not know the protocol.
 * @param before the scene before the step
 */
export function explanation({ events }: Frame, before: Scene): string | null {
  const said = cause(events, before)
  return said === null ? null : asSentence(said)
}

/** What a letter is for. */
export const purpose = (letter: LetterInScene): string => asSentence(arrival(letter))

/** So many decrees of a letter are named. */
const DECREES_NAMED = 3

/** What a letter says, a line for each fact. */
export function contents(letter: LetterInScene, { ballots, priests }: Scene): string[] {
  const { from, to, kind, ballot, numbers, text } = letter
  const head = [`${kind}: ${from} → ${to}`, purpose(letter), ...(ballot ? [`Ballot ${ballotText(ballot)}`] : [])]
  if (numbers === undefined) return [...head, text]
  const decreeAt = (number: number) => {
    // A LastVote is about earlier ballots than its own, which has not begun when it is sent.
    const begun = ballots.get(number)?.find((one) => kind !== 'LastVote' && ballot && sameBallot(one.ballot, ballot))
    if (begun !== undefined) return new TextDecoder().decode(begun.decree)
    return priests.find(({ name }) => name === from)?.ledger.find((line) => line.number === number)?.decree ?? '…'
  }
  const decrees = numbers.slice(-DECREES_NAMED).map((number) => `Decree ${number}: ${decreeAt(number)}`)
  return [...head, ...(decrees.length === 0 ? ['It names no decree.'] : decrees)]
}

/** Names are written small, but not at the beginning of a sentence. */
export const asSentence = (text: string): string => text.slice(0, 1).toUpperCase() + text.slice(1)

/** A step begins with what somebody does or hears. What follows from it comes after it. */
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
        // At the beginning all enter at once.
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

/** A messagebook has lines about what a priest only writes. */
function written(events: readonly SceneEvent[]): string | null {
  for (const event of events) {
    if (event.type === 'passed') return `${event.priest} writes that decree ${event.number} has passed.`
    if (event.type === 'voted') return `${event.priest} votes for decree ${event.from}.`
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

/** What the last promise or the last vote of a quorum leads to. */
function outcome({ kind, to }: LetterInScene, events: readonly SceneEvent[]): string {
  for (const event of events) {
    if (kind === 'LastVote' && event.type === 'presides') return ` That is enough: ${to} presides.`
    if (kind === 'Voted' && event.type === 'passed') return ` That is enough: decree ${event.number} has passed.`
  }
  return ''
}
