import { ballotJsonText, legislatorText, type Message } from '@paxon/synod'
import { ByteReader, decodeFrame, encodeFrameOf, type FrameParts } from './frame.js'
import { MESSAGES_MAX, PEER_FRAME_BYTES_MAX } from './limits.js'
import {
  ballotIn,
  decreesIn,
  FIELDS,
  type Fields,
  isObject,
  isWhole,
  quorumIn,
  readFields,
  sizesOf,
  unexpected,
  writeFields,
} from './message-fields.js'
import { isColumn } from './schemas.js'

/** What one priest sends another in one frame. */
export interface PeerFrame {
  readonly messages: readonly Message[]
  /** Requests and replies of citizens, and digests of the law, which are not decoded here; none of them is empty. */
  readonly forwarded: readonly Uint8Array[]
}

type MessageType = Message['type']
type MessageOf<T extends MessageType> = Extract<Message, { readonly type: T }>

const { whole, wholeOrNull, perMille, flag, ballot, ballotOrNull, quorum, role, refused, runs, voteRuns } = FIELDS
const { optionalWhole, optionalFlag } = FIELDS
const run = { from: FIELDS.firstNumber, decrees: FIELDS.decrees }

/**
 * The messages of the protocol as they are sent. `synod` declares their types, and this table follows them: a field
 * that is missing here, is not in the type, or has another type does not compile. The order of the fields is their
 * order in a frame.
 */
export const MESSAGES: { readonly [T in MessageType]: Fields<MessageOf<T>> } = {
  NextBallot: { ballot, after: whole },
  LastVote: {
    ballot,
    after: whole,
    passedTo: whole,
    from: whole,
    to: wholeOrNull,
    votes: voteRuns,
    passed: runs,
  },
  BeginBallot: { ballot, quorum, upTo: whole, ...run },
  Voted: { ballot, from: whole, to: whole },
  Success: { ballot, upTo: whole },
  Refused: { ballot, of: refused, promised: ballot, hears: flag },
  Failed: { ballot },
  Beat: { ballot, beat: whole, majority: flag, upTo: whole, batch: whole },
  BeatAnswer: {
    ballot,
    beat: whole,
    stalled: flag,
    heldTo: whole,
    full: perMille,
    answers: flag,
    hasRoom: flag,
    lawBehind: whole,
    batch: whole,
    durableTo: optionalWhole,
    isWatched: optionalFlag,
  },
  Ask: { round: whole, heldTo: whole },
  AskAnswer: { round: whole, role, hears: ballotOrNull, promised: ballotOrNull, heldTo: whole },
  Handover: { ballot, heldTo: whole },
  PageWanted: { after: whole },
  SeatWanted: {
    heldTo: whole,
    lawAt: optionalWhole,
    beat: optionalWhole,
    answers: optionalFlag,
    hasRoom: optionalFlag,
  },
  Page: { passedTo: whole, ...run },
}

export function encodePeerFrame({ messages, forwarded: carried }: PeerFrame): FrameParts {
  const bytes: Uint8Array[] = []
  const texts = messages.map((message) => frequentMessageText(message, bytes) ?? messageText(message, bytes))
  if (carried.length === 0) return encodeFrameOf(`{"messages":[${texts.join()}]}`, bytes)
  const lengths = carried.map((part) => part.length)
  return encodeFrameOf(`{"messages":[${texts.join()}],"carried":[${lengths.join()}]}`, [...bytes, ...carried])
}

/** @throws BadFrame for a frame that is not valid */
export function decodePeerFrame(frame: Uint8Array): PeerFrame {
  const { head, bytes } = decodeFrame(frame)
  const reader = new ByteReader(bytes)
  if (!isObject(head)) throw unexpected('the head', 'an object')
  const { messages, carried = [] } = head
  if (!Array.isArray(messages) || messages.length > MESSAGES_MAX)
    throw unexpected('messages', `a list of up to ${MESSAGES_MAX}`)
  if (!isColumn(carried, PEER_FRAME_BYTES_MAX, MESSAGES_MAX) || carried.includes(0))
    throw unexpected('carried', `a list of up to ${MESSAGES_MAX} lengths`)
  const decoded = {
    messages: messages.map((json, i) => frequentMessageIn(json, reader) ?? messageIn(json, `messages.${i}`, reader)),
    forwarded: carried.map((length) => reader.take(length)),
  }
  reader.end()
  return decoded
}

/** The JSON of any message. @param bytes takes its decrees */
export function messageText(message: Message, bytes: Uint8Array[]): string {
  const fields: Fields<Message> = MESSAGES[message.type]
  return JSON.stringify(writeFields(fields, message, { type: message.type }, bytes))
}

/** @param place where the message is in the head @throws BadFrame */
export function messageIn(json: unknown, place: string, bytes: ByteReader): Message {
  const type = isObject(json) ? json.type : undefined
  if (!isMessageType(type)) throw unexpected(`${place}.type`, 'a message that this version knows')
  const fields: Fields<Message> = MESSAGES[type]
  return readFields(fields, json, place, bytes, { type })
}

const isMessageType = (type: unknown): type is MessageType => typeof type === 'string' && Object.hasOwn(MESSAGES, type)

/**
 * BeginBallot and Voted go to and fro for each batch of decrees, up to 100,000 times a second, so both are written
 * and read by hand as well. A test draws every kind of message and compares the two ways.
 *
 * @returns null for other messages
 */
export function frequentMessageText(message: Message, bytes: Uint8Array[]): string | null {
  switch (message.type) {
    case 'Voted':
      return `{"type":"Voted","ballot":${ballotJsonText(message.ballot)},"from":${message.from},"to":${message.to}}`
    case 'BeginBallot': {
      const quorum = message.quorum.map((one) => `"${legislatorText(one)}"`).join()
      const { lengths, olive } = sizesOf(message.decrees, bytes)
      const some = lengths === undefined ? '' : `,"lengths":[${lengths.join()}]`
      const olives = olive === undefined ? '' : `,"olive":${olive}`
      return `{"type":"BeginBallot","ballot":${ballotJsonText(message.ballot)},"quorum":[${quorum}],"upTo":${message.upTo},"from":${message.from}${some}${olives}}`
    }
    default:
      return null
  }
}

/** @returns null for other messages, and for one with a wrong field: {@link messageIn} then says what is wrong */
export function frequentMessageIn(json: unknown, bytes: ByteReader): Message | null {
  if (!isObject(json)) return null
  switch (json.type) {
    case 'Voted': {
      const { from, to } = json
      const ballot = ballotIn(json.ballot)
      return ballot !== undefined && isWhole(from) && isWhole(to) ? { type: 'Voted', ballot, from, to } : null
    }
    case 'BeginBallot': {
      const { upTo, from } = json
      const ballot = ballotIn(json.ballot)
      const quorum = quorumIn(json.quorum)
      if (ballot === undefined || quorum === undefined || !isWhole(upTo) || !isWhole(from) || from === 0) return null
      const decrees = decreesIn(json, from, bytes)
      return decrees === undefined ? null : { type: 'BeginBallot', ballot, quorum, upTo, from, decrees }
    }
    default:
      return null
  }
}
