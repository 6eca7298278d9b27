import type { Message } from '@paxon/synod'
import { utf8 } from './bytes.ts'
import {
  BadFrame,
  BodySplitter,
  encodeFrameAround,
  type FrameParts,
  HEAD_AT,
  headEnd,
  parseHead,
  tryDecode,
} from './frame.ts'
import { MESSAGES_MAX, PEER_FRAME_BYTES_MAX } from './limits.ts'
import { FIELDS, type Fields, isObject, readFields, unexpected } from './message-fields.ts'
import { MessageLayout } from './message-layout.ts'
import { COMMA, LIST_END, OBJECT_END, Scanner } from './scanner.ts'
import { isColumn } from './schemas.ts'

/** What one priest sends another in one frame. */
export interface PeerFrame {
  readonly messages: readonly Message[]
  /** Opaque, non-empty payloads: citizens' requests and replies, and the law's checksums. */
  readonly forwarded: readonly Uint8Array[]
}

type MessageType = Message['type']
type MessageOf<T extends MessageType> = Extract<Message, { readonly type: T }>

const { whole, wholeOrNull, perMille, flag, ballot, ballotOrNull, quorum, role, refused, runs, voteRuns } = FIELDS
const { optionalWhole, optionalFlag } = FIELDS
const run = { from: FIELDS.firstNumber, decrees: FIELDS.decrees }

/**
 * The wire format of the Paxos messages, with fields in frame order. `synod` declares their types: a field that is
 * missing here, extra or wrongly typed does not compile.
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
  Beat: { ballot, beat: whole, majority: flag, upTo: whole, batch: whole, readBackFor: optionalWhole },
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
    syncMs: optionalWhole,
    canRelieve: optionalFlag,
    isLastResort: optionalFlag,
    isReading: optionalFlag,
    isDamaged: optionalFlag,
  },
  Ask: { round: whole, heldTo: whole },
  AskAnswer: {
    round: whole,
    role,
    hears: ballotOrNull,
    promised: ballotOrNull,
    heldTo: whole,
    isLastResort: optionalFlag,
  },
  Handover: { ballot, heldTo: whole },
  PageWanted: { after: whole },
  SeatWanted: {
    heldTo: whole,
    lawAt: optionalWhole,
    beat: optionalWhole,
    answers: optionalFlag,
    hasRoom: optionalFlag,
    isReading: optionalFlag,
    isDamaged: optionalFlag,
  },
  Page: { passedTo: whole, ...run },
}

const LAYOUTS = Object.entries(MESSAGES).map(([type, fields]) => new MessageLayout(type, fields))
const LAYOUT_OF = Object.fromEntries(LAYOUTS.map((layout) => [layout.type, layout])) as Record<
  MessageType,
  MessageLayout
>

const START = '{"messages":['
const START_BYTES = utf8(START)

export function encodePeerFrame({ messages, forwarded: carried }: PeerFrame): FrameParts {
  const bytes: Uint8Array[] = []
  let texts = ''
  for (const message of messages) texts += (texts && ',') + LAYOUT_OF[message.type].write(message, bytes)
  if (carried.length === 0) return encodeFrameAround(`${START}${texts}]}`, bytes)
  const lengths = carried.map((part) => part.length)
  return encodeFrameAround(`${START}${texts}],"carried":[${lengths.join()}]}`, [...bytes, ...carried])
}

/** @throws BadFrame for a frame that is not valid */
export function decodePeerFrame(frame: Uint8Array): PeerFrame {
  const usual = tryDecode(scanned, frame)
  return usual === null || usual instanceof BadFrame ? parsed(frame) : usual
}

/**
 * The fast path: decodes a frame that has only messages in canonical form, or returns null. A test compares it with
 * `parsed`.
 */
function scanned(frame: Uint8Array): PeerFrame | null {
  const end = headEnd(frame)
  const scanner = new Scanner(frame, HEAD_AT)
  if (!scanner.skip(START_BYTES)) return null
  const reader = new BodySplitter(frame, end)
  const messages: Message[] = []
  do {
    const message = LAYOUTS.find(({ start }) => scanner.skip(start))?.scan(scanner, reader)
    if (message === undefined) return null
    messages.push(message)
  } while (messages.length < MESSAGES_MAX && scanner.skipByte(COMMA))
  if (!scanner.skipByte(LIST_END) || !scanner.skipByte(OBJECT_END) || scanner.at !== end) return null
  reader.end()
  return { messages, forwarded: [] }
}

/** The slow path: decodes any frame with the JSON parser. All error messages come from here. */
function parsed(frame: Uint8Array): PeerFrame {
  const end = headEnd(frame)
  const head = parseHead(frame, end)
  const reader = new BodySplitter(frame, end)
  if (!isObject(head)) throw unexpected('the head', 'an object')
  const { messages, carried = [] } = head
  if (!Array.isArray(messages) || messages.length > MESSAGES_MAX)
    throw unexpected('messages', `a list of up to ${MESSAGES_MAX}`)
  if (!isColumn(carried, PEER_FRAME_BYTES_MAX, MESSAGES_MAX) || carried.includes(0))
    throw unexpected('carried', `a list of up to ${MESSAGES_MAX} lengths`)
  const decoded = {
    messages: messages.map((json, i) => messageIn(json, `messages.${i}`, reader)),
    forwarded: carried.map((length) => reader.take(length)),
  }
  reader.end()
  if (carried.length === 0) for (const message of decoded.messages) LAYOUT_OF[message.type].learn(message)
  return decoded
}

/** @param place the message's path in the header, for errors @throws BadFrame */
function messageIn(json: unknown, place: string, bytes: BodySplitter): Message {
  const type = isObject(json) ? json.type : undefined
  if (!isMessageType(type)) throw unexpected(`${place}.type`, 'a message that this version knows')
  const fields: Fields<Message> = MESSAGES[type]
  return readFields(fields, json, place, bytes, { type })
}

const isMessageType = (type: unknown): type is MessageType => typeof type === 'string' && Object.hasOwn(MESSAGES, type)
