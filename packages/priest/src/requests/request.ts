import {
  type DecreeOutcome,
  ENVELOPE_HEAD_BYTES_MAX,
  type Envelope,
  FIRST_LEVEL,
  ownerBytesOf,
  readAccountChange,
  SESSION_ID_MIN,
} from '@paxon/law'
import { invariant, type Name, type Tag, type Vouch } from '@paxon/synod'
import { type CitizenReply, type CitizenRequest, DECREE_BYTES_MAX, type Outcome, ParliamentError } from '@paxon/wire'
import { lawPaused } from '../law/amendments.js'
import type { LawKeeper } from '../law/law-keeper.js'
import type { Requester } from '../requester.js'
import { staleStamp } from '../rights/account-limits.js'
import type { Client } from '../scheduler.js'
import type { ReadEffect } from '../store/lease-keeper.js'

/** What the request table takes: everything that needs the president or the law. */
export type RequestMessage = Extract<
  CitizenRequest,
  { type: 'petition' | 'session' | 'inquiry' | 'save' | 'roll' | 'want' | 'accounts' }
>

/** A request on its way to its one reply; request-table.ts describes the way. */
export interface PendingRequest {
  readonly requester: Requester
  readonly client: Client
  /** The entry of the rights that it is from, as the priest of its citizen has found; null for the shared secret. */
  readonly owner: string | null
  /** Where the owner is an account: the version whose secret its citizen has proved. */
  readonly stamp: number | undefined
  /** The president has counted it against the limits of its account. */
  isCharged?: true
  /** Its body is a view into the frame in which it arrived, until {@link releaseFrame} copies it. */
  message: RequestMessage
  /** It came with attached texts, and this priest has turned it into JSON. */
  isDetached?: true
  /** What it counts against limits in bytes. */
  bytes: number
  /** By this priest's clock, ms. */
  readonly deadline: number
  /** Identifies it towards the core, or towards the priest that it was forwarded to; null while it waits. */
  tag: Tag | null
  /** The number of the decree that it became; null until it is proposed here. */
  number: number | null
  /** When it was last given to the core or forwarded, by this priest's clock, ms. */
  sentAt: number
  /** The president that it was forwarded to. */
  forwardedTo: Name | null
  /** It has had its reply. */
  done: boolean
  /** It was still open when deadlines were last checked. */
  wasOpenAtLastCheck: boolean
  /** The decree that the law must have applied before it answers this inquiry. */
  atLeast: number
  effect: ReadEffect | null
  /** Of the priest that has forwarded this inquiry. The field in the message does not count: a citizen can write it. */
  readonly vouch: Vouch | null
  /** A renewal or a check, within the room that its citizen has for these. It waits for no other request. */
  isVital: boolean
  /** What its answer counts in the window of its citizen while it is forwarded. */
  expectedBytes: number
}

/** What a request counts beside its body. */
const HEAD_BYTES = 64

export const pendingRequest = (
  requester: Requester,
  asked: RequestMessage,
  deadline: number,
  owner: string | null = null,
  vouch: Vouch | null = null,
  stamp?: number,
): PendingRequest => ({
  requester,
  client: clientOf(requester, asked),
  owner,
  stamp,
  message: asked,
  bytes: ('body' in asked ? asked.body.length : 0) + HEAD_BYTES,
  deadline,
  tag: null,
  number: null,
  sentAt: Number.NEGATIVE_INFINITY,
  forwardedTo: null,
  done: false,
  wasOpenAtLastCheck: false,
  atLeast: 0,
  effect: null,
  vouch,
  isVital: false,
  expectedBytes: 0,
})

/**
 * If another priest forwards the request, this is the session of a petition, and for an inquiry the number that this
 * priest has given to the connection, with a minus. All other requests that one priest forwards count as those of one
 * client, as do its inquiries before 0.8.
 */
function clientOf(requester: Requester, asked: RequestMessage): Client {
  if (!requester.isPriest) return requester
  if (asked.type === 'petition') return asked.session
  return asked.type === 'inquiry' && asked.client !== undefined ? -asked.client : requester
}

/** It is answered from this priest's own law, without the president. */
export const isLocalInquiry = (asked: RequestMessage): boolean =>
  asked.type === 'inquiry' && (asked.level === 'local' || asked.level === 'at-least')

/** The state as of an earlier decree, and the priest that keeps a copy of it. */
type EarlierState = { readonly by: Name; readonly decree: number }

export const earlierStateOf = (asked: RequestMessage): EarlierState | undefined =>
  asked.type === 'inquiry' ? asked.copy : undefined

/** It is proposed as a decree; a linearizable inquiry is confirmed by a majority instead. */
export function becomesDecree(asked: RequestMessage): boolean {
  if (asked.type === 'inquiry') return asked.level === 'decree'
  return asked.type === 'accounts' ? asked.change !== undefined : asked.type !== 'roll'
}

/**
 * The decree that a request becomes.
 * @param time parliament time, ms
 * @param level the feature level of the parliament
 * @param nextUnique the next number that no other priest uses, for requests without a session
 */
export function envelopeOf(
  { message: asked, owner, stamp }: PendingRequest,
  time: number,
  level: number,
  nextUnique: () => number,
): Envelope {
  switch (asked.type) {
    case 'session': {
      const hasOwnId = asked.ownId === true && level > FIRST_LEVEL
      const uniqueId = hasOwnId ? sessionIdOf(nextUnique()) : nextUnique()
      if (owner !== null && stamp !== undefined) return { kind: 'session', time, uniqueId, owner, stamp }
      return owner === null ? { kind: 'session', time, uniqueId } : { kind: 'session', time, uniqueId, owner }
    }
    case 'petition': {
      const { session, seq, acked, body } = asked
      if (owner !== null && stamp !== undefined)
        return { kind: 'decree', session, seq, acked, time, body, owner, stamp }
      if (owner !== null) return { kind: 'decree', session, seq, acked, time, body, owner }
      return { kind: 'decree', session, seq, acked, time, body }
    }
    case 'inquiry':
      return { kind: 'inquire', time, uniqueId: nextUnique(), body: asked.body }
    case 'save':
      return { kind: 'save' }
    case 'want':
      return { kind: 'want', after: asked.after, names: asked.names }
    case 'accounts': {
      const change = readAccountChange(asked.change ?? '')
      invariant(change !== null, 'a change of an account is checked when it is submitted')
      return change
    }
    case 'roll':
      throw new RangeError('a question about the roll becomes no decree')
  }
}

const sessionIdOf = (unique: number): number => SESSION_ID_MIN + (unique % SESSION_ID_MIN)

/**
 * Called for each open request whenever deadlines are checked. The body of a request is a view into its frame, of up to
 * 2 MiB from a citizen and 16 MiB from a priest, and everything else in that frame may have been answered at once. A
 * request that is still open at the second check, 100 to 200 ms after it arrived, may hold on to at most twice the
 * bytes that it is counted with: otherwise its body is copied and the frame can be freed. Most requests are answered
 * sooner and are never copied.
 */
export function releaseFrame(request: PendingRequest): void {
  if (!request.wasOpenAtLastCheck) {
    request.wasOpenAtLastCheck = true
    return
  }
  const { message: asked } = request
  if (!('body' in asked) || asked.body.buffer.byteLength <= 2 * request.bytes) return
  request.message = { ...asked, body: new Uint8Array(asked.body) }
}

/** The most messages in one frame: their heads together stay well below HEAD_BYTES_MAX. */
const FRAME_MESSAGES_MAX = 1_024
/**
 * Once a frame has this many bytes of bodies, the next message goes into another frame. One more body of any size still
 * fits.
 */
const FRAME_BODY_BYTES = 2 * 1024 * 1024

/** Divides messages that leave together into frames that their receiver can read; usually there is one. */
export function splitIntoFrames<T extends CitizenRequest | CitizenReply>(messages: readonly T[]): T[][] {
  const frames: T[][] = []
  let frame: T[] = []
  let bodyBytes = 0
  for (const message of messages) {
    // The prefixes in a status can take a third of the longest head, and so can the commands of a law.
    if (
      'change' in message ||
      ('status' in message && (message.status.store?.prefixes || message.status.rights || message.status.ownLaw))
    ) {
      frames.push([message])
      frame = []
      bodyBytes = 0
      continue
    }
    if (frame.length === 0) frames.push(frame)
    frame.push(message)
    if ('body' in message) bodyBytes += message.body.length
    if (frame.length < FRAME_MESSAGES_MAX && bodyBytes < FRAME_BODY_BYTES) continue
    frame = []
    bodyBytes = 0
  }
  return frames
}

/*
 * Errors of single requests. Their outcome says whether the decree may still pass: `none` unless the code or the
 * constructor says otherwise. Errors for load are in request-limits.ts.
 */

export const outcomeUnknown = (message: string): ParliamentError => new ParliamentError('OUTCOME_UNKNOWN', message)

export const noPresident = (me: Name): ParliamentError =>
  new ParliamentError('NO_PRESIDENT', `${me} hears no president; nothing was proposed`)

export const noMajority = (): ParliamentError => new ParliamentError('NO_MAJORITY', 'no majority answered in time')

/** With a larger body a decree would be too large for peers to read. */
export const BODY_BYTES_MAX = DECREE_BYTES_MAX - ENVELOPE_HEAD_BYTES_MAX

/** Null for a request whose body fits into a decree, together with the name of its owner. */
export function bodyTooLarge({ message: asked, owner, stamp }: PendingRequest): ParliamentError | null {
  const bytesMax = BODY_BYTES_MAX - ownerBytesOf(owner, stamp)
  if (!('body' in asked) || asked.body.length <= bytesMax) return null
  return new ParliamentError('TOO_LARGE', `a body has at most ${bytesMax} bytes`)
}

/**
 * Larger answers are not sent. One of this size, all the unread replies that another priest may have
 * (REPLIES_BYTES_MAX) and the decrees beside them still fit into what the messenger buffers for one peer. What does not
 * fit would be dropped without an error to anybody.
 */
export const ANSWER_BYTES_MAX = 2 * 1024 * 1024

/** @param decree the one that the request became, or for an inquiry the last one that the law has applied */
export function answerTooLarge({ type }: RequestMessage, decree: number, bytes: number): ParliamentError {
  const what = `the law's answer has ${bytes} bytes; at most ${ANSWER_BYTES_MAX} can be sent`
  if (type === 'inquiry') return new ParliamentError('TOO_LARGE', what)
  return new ParliamentError('TOO_LARGE', `decree ${decree} has passed, but ${what}`, 'unknown')
}

/** So much of what the law has thrown is sent, so that a thousand such replies fit into the head of one frame. */
const THROWN_CHARS_MAX = 100

export function lawThrew(lawName: string, { message }: Error): ParliamentError {
  const what = `the law ${lawName} gave no answer to this question: ${message.slice(0, THROWN_CHARS_MAX)}`
  return new ParliamentError('REFUSED_BY_LAW', what)
}

/** The law of this priest may not answer, or not yet. @param seen the decree that the citizen has seen */
export function lawBehind(
  me: Name,
  { verdict, number }: Pick<LawKeeper, 'verdict' | 'number'>,
  seen: number,
): ParliamentError {
  if (!verdict.mayRead) return new ParliamentError('BEHIND', `the law of ${me} is ${verdict.why}`)
  return new ParliamentError(
    'BEHIND',
    `the law of ${me} is at decree ${number}, and you have seen or asked for decree ${seen}`,
  )
}

/** The citizen has seen a later decree than `knownTo`, the last one that this priest knows to have passed. */
export function parliamentBehind(me: Name, knownTo: number, seen: number): ParliamentError {
  const where = `this parliament is only at decree ${knownTo}, as far as ${me} knows`
  const why = 'if you have seen a later state, it may have been restored from an older copy'
  return new ParliamentError('BEHIND', `you have seen or asked for decree ${seen}, and ${where}; ${why}`)
}

/** A later page of a list cannot be answered. @param by the priest that kept the state */
export const stateGone = ({ by, decree }: EarlierState): ParliamentError =>
  new ParliamentError(
    'STATE_GONE',
    `${by} does not keep the state as of decree ${decree} any more, or cannot be reached: begin with the first page again, or go on in the present state from after your last key`,
  )

/** The citizen has seen a decree that was never passed here, as a majority has confirmed. */
export function parliamentWentBack(at: number, seen: number): ParliamentError {
  const what = `this parliament has gone back to decree ${at}, and you have seen decree ${seen}`
  const why = 'all its ledgers were restored from older copies, and what passed since is lost'
  return new ParliamentError('WRONG_PARLIAMENT', `${what}: ${why}; connect a new citizen to go on from here`)
}

export function lawNotDeterministic(
  { me, lawName, law }: { readonly me: Name; readonly lawName: string; readonly law: Pick<LawKeeper, 'verdict'> },
  outcome: Outcome,
): ParliamentError {
  const what = law.verdict.halt
    ? `${me} has halted the law ${lawName}: ${law.verdict.halt.why}`
    : `the law ${lawName} is not deterministic: ${me} answers nothing from it any more. In a law of your own, correct the command or the migrate that ran last, keep the revision, and restart the priests`
  return new ParliamentError('LAW_NOT_DETERMINISTIC', what, outcome)
}

/** The decree has passed, and the law did not execute it as this request. @param number of that decree */
export function notExecuted(
  kind: Exclude<DecreeOutcome['kind'], 'answered' | 'unanswered' | 'session'>,
  number: number,
): ParliamentError {
  switch (kind) {
    case 'ended':
      return new ParliamentError('SESSION_ENDED', 'the session has ended; the decree may have passed before')
    case 'stale':
      return staleStamp()
    case 'paused':
      return lawPaused()
    case 'full':
      return new ParliamentError('SESSION_FULL', 'too many answers of the session are not acknowledged')
    case 'acknowledged':
      return outcomeUnknown('the answer to this petition was acknowledged before and is no longer kept')
    default:
      return new ParliamentError('BAD_REQUEST', `decree ${number} is not this petition`, 'unknown')
  }
}
