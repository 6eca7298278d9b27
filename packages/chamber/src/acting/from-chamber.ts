import type { DemoEvent, Letter } from '@paxon/simulator'
import { type Decree, isOliveDay, legislatorText, messageText, type Name, type Run } from '@paxon/synod'
import type { LetterInScene, SceneEvent } from '../scene/events.ts'

/** Converts a simulator event to scene events. */
export function fromChamber(event: DemoEvent): SceneEvent[] {
  switch (event.type) {
    case 'entered':
    case 'left':
      return [event]
    case 'sent':
      return [...begunBy(event.letter), { type: 'sent', letter: letterInScene(event.letter) }]
    case 'arrived':
    case 'lost':
    case 'held':
    case 'released':
      return [{ type: event.type, letter: event.letter.id }]
    case 'passed':
      return [{ ...event, decree: textOf(event.decree) }]
    case 'wrote':
      return written(event.priest, event.record)
    case 'noticed':
      return noticed(event.priest, event.notice)
  }
}

const letterInScene = ({ id, from, to, message }: Letter): LetterInScene => ({
  id,
  from,
  to,
  kind: message.type,
  ballot: 'ballot' in message ? message.ballot : null,
  numbers: numbersIn(message),
  text: messageText(message),
})

const numbersOf = ({ from, decrees }: Run): number[] => decrees.map((_, place) => from + place)

function numbersIn(message: Letter['message']): number[] {
  switch (message.type) {
    case 'BeginBallot':
    case 'Page':
      return numbersOf(message)
    case 'LastVote':
      return [...message.passed, ...message.votes].flatMap(numbersOf)
    case 'Voted':
      return Array.from({ length: message.to - message.from + 1 }, (_, place) => message.from + place)
    case 'Success':
      return [message.upTo]
    default:
      return []
  }
}

const textOf = (decree: Decree): string => (isOliveDay(decree) ? 'olive-day' : new TextDecoder().decode(decree))

const textsOf = ({ decrees }: Run): string[] => decrees.map(textOf)

function begunBy({ message }: Letter): SceneEvent[] {
  if (message.type !== 'BeginBallot' || message.decrees.length === 0) return []
  const { ballot, from, quorum } = message
  return [{ type: 'begun', ballot, from, decrees: textsOf(message), quorum: quorum.map(legislatorText) }]
}

function written(priest: Name, record: (DemoEvent & { readonly type: 'wrote' })['record']): SceneEvent[] {
  if (record.type === 'NextBal') return [{ type: 'promised', priest, ballot: record.ballot }]
  if (record.type !== 'Voted') return []
  return [{ type: 'voted', priest, ballot: record.ballot, from: record.from, decrees: textsOf(record) }]
}

function noticed(priest: Name, notice: (DemoEvent & { readonly type: 'noticed' })['notice']): SceneEvent[] {
  switch (notice.event) {
    case 'stood':
      return [{ type: 'stands', priest, ballot: notice.ballot }]
    case 'presides':
      return [{ type: 'presides', priest, ballot: notice.ballot }]
    case 'resigned':
      return [{ type: 'resigned', priest }]
    default:
      return []
  }
}
