import { decodeUtf8, encodeUtf8, INTEGER_BYTES, readInteger, writeInteger } from '../encoding.js'
import { type AccountEnvelope, accountChangeText, readAccountChange } from './accounts.js'
import { DATE_BYTES, type DateNote, envelopeAt, writeDate } from './date.js'
import { isOwned, type Owned, ownerBytesOf, readOwned, writeOwner } from './owner.js'
import { type AmendEnvelope, amendmentBytes, readAmendment } from './terms.js'

/**
 * What a decree carries beside the body for the law. The president encodes it once; to the protocol, the ledgers and
 * the wire it is only bytes.
 *
 * All numbers are integers from 0 to 2^53 - 1. `time` is parliament time in ms. An envelope is never empty, since the
 * empty decree is the olive-day decree.
 */
export type Envelope =
  | DecreeEnvelope
  | SessionEnvelope
  | InquireEnvelope
  | ReadmitEnvelope
  | RaiseEnvelope
  | SaveEnvelope
  | PresidesEnvelope
  | ExpireEnvelope
  | SweepEnvelope
  | WantEnvelope
  | EnrolEnvelope
  | SettleEnvelope
  | AmendEnvelope
  | ForgetEnvelope
  | AccountEnvelope

/** A petition of a citizen. */
export interface DecreeEnvelope extends Owned {
  readonly kind: 'decree'
  /** The id of the session, or the number of the decree that opened it. */
  readonly session: number
  /** Counts the petitions of the session, from 1. A retry has the seq of the first attempt. */
  readonly seq: number
  /** The citizen has the answers to all petitions up to this seq, and will not retry them. */
  readonly acked: number
  readonly time: number
  /** What the law carries out. */
  readonly body: Uint8Array
}

/** Opens a session. The number of this decree becomes the number of the session. */
export interface SessionEnvelope extends Owned {
  readonly kind: 'session'
  readonly time: number
  /**
   * Different for each session, so that two citizens never take the same decree for theirs. 0 where an old ledger has
   * none. From {@link SESSION_ID_MIN} on it is also the id of the session.
   */
  readonly uniqueId: number
}

/**
 * From feature level 2 on a session may have an id of its own, from 2^52 to 2^53 - 1. The number of a decree can be
 * given out twice, when a whole parliament is restored from a copy. A citizen would then go on in a session that
 * belongs to another one, and its petitions would be taken for retries and not be carried out.
 */
export const SESSION_ID_MIN = 2 ** 52

/** An inquiry at level `decree`: the law answers it at exactly this decree number. It needs no session. */
export interface InquireEnvelope {
  readonly kind: 'inquire'
  readonly time: number
  /**
   * Different for each inquiry, so that two citizens never take the same decree for theirs. 0 where an old ledger has
   * none.
   */
  readonly uniqueId: number
  /** The question to the law. */
  readonly body: Uint8Array
}

/**
 * Gives the seat of a name to another ledger: that of a priest that lost its first one. A president proposes it on its
 * own. Like an olive-day decree it has no time.
 */
export interface ReadmitEnvelope {
  readonly kind: 'readmit'
  readonly name: string
  /** The birth of the ledger, 16 hex digits. */
  readonly birth: string
}

/**
 * Raises the feature level of the parliament, see feature-level.ts. A president proposes it on its own once every
 * priest supports the level. It has no time, and priests of the first release do not read it.
 */
export interface RaiseEnvelope {
  readonly kind: 'raise'
  readonly level: number
}

/**
 * Asks all priests to save a snapshot of the state as of this decree. A president proposes it on its own. It changes
 * nothing, has no time, and is not read below feature level 3.
 */
export interface SaveEnvelope {
  readonly kind: 'save'
}

/** The number of a ballot, as three parts that are compared in this order. */
export type BallotNumber = readonly [round: number, name: string, incarnation: number]

/**
 * A president's first decree, at feature level 3: it names its ballot, so that an {@link ExpireEnvelope} of an earlier
 * president that passes later has no effect. It has no time.
 */
export interface PresidesEnvelope {
  readonly kind: 'presides'
  readonly ballot: BallotNumber
}

/**
 * Ends leases that were not renewed, at feature level 3. Only a president proposes it. It has no time. Without any
 * leases it only goes on with those that ended before (see KeyValueLaw.isEnding).
 */
export interface ExpireEnvelope {
  readonly kind: 'expire'
  /** The ballot of the president that proposes it. */
  readonly ballot: BallotNumber
  /** At most {@link EXPIRED_MAX}. */
  readonly leases: readonly number[]
}

/**
 * Moves the clock of the keys and deletes those that are due, at feature level 4. Only a president proposes it. It
 * names no keys: it may pass late, after one of them was written again.
 */
export interface SweepEnvelope {
  readonly kind: 'sweep'
  readonly time: number
  /** The ballot of the president that proposes it. */
  readonly ballot: BallotNumber
}

/**
 * The first step of a change of the roll, at feature level 4: a citizen says which names shall have seats. Like the
 * other two steps it has no time.
 */
export interface WantEnvelope {
  readonly kind: 'want'
  /** The last decree that changed the wanted names or the names on the roll. After another one this has no effect. */
  readonly after: number
  readonly names: readonly string[]
}

/** The second step: the president makes the roll equal to the wanted names. */
export interface EnrolEnvelope {
  readonly kind: 'enrol'
  /** The decree that wanted them. */
  readonly after: number
  /** The ledgers of the wanted names that have no seat yet. */
  readonly newcomers: readonly { readonly name: string; readonly birth: string }[]
}

/** The third step: the president has seen that the new roll needs the old one no more. */
export interface SettleEnvelope {
  readonly kind: 'settle'
  /** The decree that changed the roll. */
  readonly after: number
}

/**
 * Acknowledges, for their citizens, the answers that were given up to this decree, at feature level 7. Only a president
 * proposes it. It has no time, and does no harm if it passes late or twice.
 */
export interface ForgetEnvelope {
  readonly kind: 'forget'
  readonly upTo: number
}

/** The most leases that a president lets end with one decree. */
export const EXPIRED_MAX = 1_000

/** The first byte. Envelopes with another one are not read. */
const VERSION = 1

/** The second byte. New kinds of envelopes take the next numbers; 14 and 17 are owners, and 32 is a date. */
const DECREE = 1
const SESSION = 2
/** An inquiry whose `uniqueId` is 0. */
const INQUIRE_WITHOUT_ID = 3
const READMIT = 4
const INQUIRE = 5
const RAISE = 6
const SAVE = 7
const PRESIDES = 8
const EXPIRE = 9
const WANT = 10
const ENROL = 11
const SETTLE = 12
const SWEEP = 13
const AMEND = 15
const FORGET = 16
const ACCOUNT = 18
const KIND_BYTES: Readonly<Record<Envelope['kind'], number>> = {
  decree: DECREE,
  session: SESSION,
  inquire: INQUIRE,
  readmit: READMIT,
  raise: RAISE,
  save: SAVE,
  presides: PRESIDES,
  expire: EXPIRE,
  want: WANT,
  enrol: ENROL,
  settle: SETTLE,
  sweep: SWEEP,
  amend: AMEND,
  forget: FORGET,
  account: ACCOUNT,
}

// The order is: version, kind, time (of petitions, sessions, inquiries and sweeps), the other numbers of the kind, and
// the body.
const TIME_AT = 2
const SHORT_HEAD_BYTES = TIME_AT + INTEGER_BYTES
const SESSION_AT = SHORT_HEAD_BYTES
const UNIQUE_ID_AT = SHORT_HEAD_BYTES
const HEAD_WITH_ID_BYTES = UNIQUE_ID_AT + INTEGER_BYTES
const SEQ_AT = SESSION_AT + INTEGER_BYTES
const ACKED_AT = SEQ_AT + INTEGER_BYTES
const DECREE_HEAD_BYTES = ACKED_AT + INTEGER_BYTES

/** Decrees about the roll have words in ASCII after their version and kind. */
type RollEnvelope = ReadmitEnvelope | WantEnvelope | EnrolEnvelope | SettleEnvelope
const WORDS_AT = 2
const WORDS: Readonly<Record<RollEnvelope['kind'], RegExp>> = {
  readmit: /^[0-9a-f]{16} [a-z][a-z0-9-]{0,30}$/,
  want: /^(?:0|[1-9]\d{0,15})(?: [a-z][a-z0-9-]{0,30}){1,31}$/,
  enrol: /^[1-9]\d{0,15}(?: [0-9a-f]{16}:[a-z][a-z0-9-]{0,30}){0,31}$/,
  settle: /^[1-9]\d{0,15}$/,
}

/** A raise and a forget have one number after their version and kind. */
const NUMBER_AT = 2
const ONE_NUMBER_BYTES = NUMBER_AT + INTEGER_BYTES

/** A save has its version and kind, and nothing else. */
const SAVE_BYTES = 2
/** The ballot of a president: its round, its incarnation, the length of its name, and the name in ASCII. */
const ROUND_AT = 2
const INCARNATION_AT = ROUND_AT + INTEGER_BYTES
const NAME_LENGTH_AT = INCARNATION_AT + INTEGER_BYTES
const NAME_AT = NAME_LENGTH_AT + 1
/** A sweep has its time before its ballot, which therefore begins so much later. */
const SWEEP_SHIFT = INTEGER_BYTES
const NAME = /^[a-z][a-z0-9-]{0,30}$/

/** The most bytes that an envelope adds to its body, beside its owner and its date. */
export const ENVELOPE_HEAD_BYTES_MAX = DECREE_HEAD_BYTES

/** @throws RangeError if a number is no integer or out of range, or a birth or name is malformed */
export function encodeEnvelope(envelope: Envelope): Uint8Array {
  const bytes = new Uint8Array(lengthOf(envelope))
  write(bytes, 0, envelope)
  return bytes
}

/**
 * Encodes several envelopes into one buffer, which is cheaper to make and to copy from than a buffer for each.
 * @returns views of that buffer
 * @throws RangeError as {@link encodeEnvelope} does
 */
export const encodeEnvelopes = (envelopes: readonly Envelope[]): Uint8Array[] => encodeDated(envelopes, null)

/** As {@link encodeEnvelopes}, with a date before each envelope that can change a key. */
export function encodeDated(envelopes: readonly Envelope[], note: DateNote | null): Uint8Array[] {
  let length = 0
  for (const envelope of envelopes) length += lengthOf(envelope) + (getsDate(envelope, note) ? DATE_BYTES : 0)
  const buffer = new ArrayBuffer(length)
  const bytes = new Uint8Array(buffer)
  let at = 0
  return envelopes.map((envelope) => {
    const from = at
    at = write(bytes, getsDate(envelope, note) ? writeDate(bytes, from, note.date) : from, envelope)
    return new Uint8Array(buffer, from, at - from)
  })
}

const getsDate = (envelope: Envelope, note: DateNote | null): note is DateNote =>
  note !== null &&
  (envelope.kind === 'decree' || envelope.kind === 'sweep' || envelope.kind === 'expire') &&
  lengthOf(envelope) + DATE_BYTES <= note.decreeBytesMax

function lengthOf(envelope: Envelope): number {
  switch (envelope.kind) {
    case 'decree':
      return ownerBytesOf(envelope.owner, envelope.stamp) + DECREE_HEAD_BYTES + envelope.body.length
    case 'session':
      return (
        ownerBytesOf(envelope.owner, envelope.stamp) + (envelope.uniqueId === 0 ? SHORT_HEAD_BYTES : HEAD_WITH_ID_BYTES)
      )
    case 'inquire':
      return inquireHeadBytes(envelope) + envelope.body.length
    case 'readmit':
    case 'want':
    case 'enrol':
    case 'settle':
    case 'amend':
    case 'account':
      return WORDS_AT + wordBytesOf(envelope).length
    case 'raise':
    case 'forget':
      return ONE_NUMBER_BYTES
    case 'save':
      return SAVE_BYTES
    case 'presides':
      return NAME_AT + envelope.ballot[1].length
    case 'expire':
      return NAME_AT + envelope.ballot[1].length + INTEGER_BYTES * envelope.leases.length
    case 'sweep':
      return SWEEP_SHIFT + NAME_AT + envelope.ballot[1].length
  }
}

const inquireHeadBytes = ({ uniqueId }: InquireEnvelope): number =>
  uniqueId === 0 ? SHORT_HEAD_BYTES : HEAD_WITH_ID_BYTES

function wordBytesOf(envelope: RollEnvelope | AmendEnvelope | AccountEnvelope): Uint8Array {
  if (envelope.kind === 'account') return encodeUtf8(accountChangeText(envelope))
  return envelope.kind === 'amend' ? amendmentBytes(envelope) : encodeUtf8(textOf(envelope))
}

/** @throws RangeError */
function textOf(envelope: RollEnvelope): string {
  const words = wordsOf(envelope)
  const text = words.join(' ')
  if (!WORDS[envelope.kind].test(text) || words.some((word) => `${word}`.includes(' ')))
    throw new RangeError(`"${text}" is not what a decree "${envelope.kind}" says`)
  return text
}

function wordsOf(envelope: RollEnvelope): (string | number)[] {
  switch (envelope.kind) {
    case 'readmit':
      return [envelope.birth, envelope.name]
    case 'want':
      return [envelope.after, ...envelope.names]
    case 'enrol':
      return [envelope.after, ...envelope.newcomers.map(({ name, birth }) => `${birth}:${name}`)]
    case 'settle':
      return [envelope.after]
  }
}

/** @returns the offset after the envelope */
function write(bytes: Uint8Array, from: number, envelope: Envelope): number {
  bytes[from] = VERSION
  const owned = envelope.kind === 'decree' || envelope.kind === 'session' ? envelope : undefined
  const at = owned?.owner === undefined ? from : writeOwner(bytes, from, owned.owner, owned.stamp)
  bytes[at] = VERSION
  bytes[at + 1] = KIND_BYTES[envelope.kind]
  if (envelope.kind === 'readmit' || 'after' in envelope) {
    const text = wordBytesOf(envelope)
    bytes.set(text, at + WORDS_AT)
    return at + WORDS_AT + text.length
  }
  if (envelope.kind === 'raise' || envelope.kind === 'forget') {
    writeInteger(bytes, at + NUMBER_AT, envelope.kind === 'raise' ? envelope.level : envelope.upTo)
    return at + ONE_NUMBER_BYTES
  }
  if (envelope.kind === 'save') return at + SAVE_BYTES
  if (envelope.kind === 'presides') return writeBallot(bytes, at, envelope.ballot)
  if (envelope.kind === 'expire') {
    if (envelope.leases.length > EXPIRED_MAX) throw new RangeError(`${EXPIRED_MAX} leases can end with one decree`)
    let to = writeBallot(bytes, at, envelope.ballot)
    for (const lease of envelope.leases) {
      writeInteger(bytes, to, lease)
      to += INTEGER_BYTES
    }
    return to
  }
  writeInteger(bytes, at + TIME_AT, envelope.time)
  switch (envelope.kind) {
    case 'sweep':
      return writeBallot(bytes, at + SWEEP_SHIFT, envelope.ballot)
    case 'decree':
      writeInteger(bytes, at + SESSION_AT, envelope.session)
      writeInteger(bytes, at + SEQ_AT, envelope.seq)
      writeInteger(bytes, at + ACKED_AT, envelope.acked)
      bytes.set(envelope.body, at + DECREE_HEAD_BYTES)
      return at + DECREE_HEAD_BYTES + envelope.body.length
    case 'session':
      if (envelope.uniqueId === 0) return at + SHORT_HEAD_BYTES
      writeInteger(bytes, at + UNIQUE_ID_AT, envelope.uniqueId)
      return at + HEAD_WITH_ID_BYTES
    case 'inquire': {
      const bodyAt = at + inquireHeadBytes(envelope)
      if (envelope.uniqueId === 0) bytes[at + 1] = INQUIRE_WITHOUT_ID
      else writeInteger(bytes, at + UNIQUE_ID_AT, envelope.uniqueId)
      bytes.set(envelope.body, bodyAt)
      return bodyAt + envelope.body.length
    }
  }
}

/** @returns the offset after it */
function writeBallot(bytes: Uint8Array, at: number, [round, name, incarnation]: BallotNumber): number {
  if (!NAME.test(name) || round < 1 || incarnation < 1)
    throw new RangeError(`${round}:${name}.${incarnation} is not a ballot`)
  writeInteger(bytes, at + ROUND_AT, round)
  writeInteger(bytes, at + INCARNATION_AT, incarnation)
  bytes[at + NAME_LENGTH_AT] = name.length
  bytes.set(encodeUtf8(name), at + NAME_AT)
  return at + NAME_AT + name.length
}

/**
 * Reads an envelope, which has exactly one encoding. Null for bytes that are none. The body is a view: whoever keeps it
 * keeps the whole buffer in memory. A date before the envelope is skipped.
 */
export function decodeEnvelope(decree: Uint8Array): Envelope | null {
  const at = envelopeAt(decree)
  if (decree[at] === VERSION && decree[at + 1] === DECREE) return readPetition(decree, at)
  const bytes = withoutDate(decree)
  if (bytes[0] === VERSION && isOwned(bytes)) return readOwnedEnvelope(bytes)
  if (bytes[0] === VERSION && bytes[1] === READMIT) return readWords('readmit', bytes)
  if (bytes[0] === VERSION && bytes[1] === WANT) return readWords('want', bytes)
  if (bytes[0] === VERSION && bytes[1] === ENROL) return readWords('enrol', bytes)
  if (bytes[0] === VERSION && bytes[1] === SETTLE) return readWords('settle', bytes)
  if (bytes[0] === VERSION && (bytes[1] === RAISE || bytes[1] === FORGET)) return readOneNumber(bytes)
  if (bytes[0] === VERSION && bytes[1] === AMEND) return readAmendment(bytes.subarray(WORDS_AT))
  if (bytes[0] === VERSION && bytes[1] === ACCOUNT) return readAccountChange(decodeUtf8(bytes.subarray(WORDS_AT)) ?? '')
  if (bytes[0] === VERSION && bytes[1] === SAVE) return bytes.length === SAVE_BYTES ? { kind: 'save' } : null
  if (bytes[0] === VERSION && (bytes[1] === PRESIDES || bytes[1] === EXPIRE)) return readPresidents(bytes)
  if (bytes[0] === VERSION && bytes[1] === SWEEP) return readSweep(bytes)
  const time = readTime(decree)
  if (time === null) return null
  switch (bytes[1]) {
    case SESSION:
      return { kind: 'session', time, uniqueId: readUniqueId(bytes) }
    case INQUIRE:
      return {
        kind: 'inquire',
        time,
        uniqueId: readInteger(bytes, UNIQUE_ID_AT),
        body: bytes.subarray(HEAD_WITH_ID_BYTES),
      }
    default:
      return { kind: 'inquire', time, uniqueId: 0, body: bytes.subarray(SHORT_HEAD_BYTES) }
  }
}

const withoutDate = (decree: Uint8Array): Uint8Array =>
  envelopeAt(decree) === 0 ? decree : decree.subarray(DATE_BYTES)

const readUniqueId = (bytes: Uint8Array): number =>
  bytes.length < HEAD_WITH_ID_BYTES ? 0 : readInteger(bytes, UNIQUE_ID_AT)

/** Most envelopes are petitions, so this is written for speed: each number is read only once. */
function readPetition(bytes: Uint8Array, at: number): DecreeEnvelope | null {
  if (bytes.length < at + DECREE_HEAD_BYTES) return null
  const time = readInteger(bytes, at + TIME_AT)
  const session = readInteger(bytes, at + SESSION_AT)
  const seq = readInteger(bytes, at + SEQ_AT)
  const acked = readInteger(bytes, at + ACKED_AT)
  if (Math.max(time, session, seq, acked) > Number.MAX_SAFE_INTEGER) return null
  return { kind: 'decree', session, seq, acked, time, body: bytes.subarray(at + DECREE_HEAD_BYTES) }
}

function readOwnedEnvelope(bytes: Uint8Array): DecreeEnvelope | SessionEnvelope | null {
  const owned = readOwned(bytes)
  const inner =
    owned === null || isOwned(owned.inner) || envelopeAt(owned.inner) > 0 ? null : decodeEnvelope(owned.inner)
  if (owned === null || (inner?.kind !== 'decree' && inner?.kind !== 'session')) return null
  const { owner, stamp } = owned
  if (inner.kind === 'session') return { ...inner, owner, ...(stamp !== undefined && { stamp }) }
  const { kind, session, seq, acked, time, body } = inner
  if (stamp === undefined) return { kind, session, seq, acked, time, body, owner }
  return { kind, session, seq, acked, time, body, owner, stamp }
}

function readWords(kind: RollEnvelope['kind'], bytes: Uint8Array): RollEnvelope | null {
  const text = decodeUtf8(bytes.subarray(WORDS_AT)) ?? ''
  if (!WORDS[kind].test(text)) return null
  const [first = '', ...rest] = text.split(' ')
  if (kind === 'readmit') return { kind, name: rest.join(), birth: first }
  const after = Number(first)
  if (!Number.isSafeInteger(after)) return null
  if (kind === 'settle') return { kind, after }
  if (kind === 'want') return { kind, after, names: rest }
  const newcomers = rest.map((word) => word.split(':')).map(([birth = '', name = '']) => ({ name, birth }))
  return { kind, after, newcomers }
}

function readOneNumber(bytes: Uint8Array): RaiseEnvelope | ForgetEnvelope | null {
  if (bytes.length !== ONE_NUMBER_BYTES || !holdsInteger(bytes, NUMBER_AT)) return null
  const number = readInteger(bytes, NUMBER_AT)
  return bytes[1] === RAISE ? { kind: 'raise', level: number } : { kind: 'forget', upTo: number }
}

/** Reads what only presidents propose for themselves. */
function readPresidents(bytes: Uint8Array): PresidesEnvelope | ExpireEnvelope | null {
  const leasesAt = NAME_AT + (bytes[NAME_LENGTH_AT] ?? 0)
  const leasesBytes = bytes.length - leasesAt
  if (leasesBytes < 0 || leasesBytes % INTEGER_BYTES !== 0 || leasesBytes > EXPIRED_MAX * INTEGER_BYTES) return null
  const ballot = readBallot(bytes.subarray(0, leasesAt))
  const leases = Array.from({ length: leasesBytes / INTEGER_BYTES }, (_, i) =>
    readInteger(bytes, leasesAt + i * INTEGER_BYTES),
  )
  if (ballot === null || !leases.every(Number.isSafeInteger)) return null
  if (bytes[1] === EXPIRE) return { kind: 'expire', ballot, leases }
  return leases.length === 0 ? { kind: 'presides', ballot } : null
}

function readSweep(bytes: Uint8Array): SweepEnvelope | null {
  const ballot = readBallot(bytes.subarray(SWEEP_SHIFT))
  if (ballot === null || !holdsInteger(bytes, TIME_AT)) return null
  return { kind: 'sweep', time: readInteger(bytes, TIME_AT), ballot }
}

/** @param bytes end where the ballot does */
function readBallot(bytes: Uint8Array): BallotNumber | null {
  if (bytes.length !== NAME_AT + (bytes[NAME_LENGTH_AT] ?? 0)) return null
  const name = decodeUtf8(bytes.subarray(NAME_AT)) ?? ''
  const [round, incarnation] = [readInteger(bytes, ROUND_AT), readInteger(bytes, INCARNATION_AT)]
  const areNumbers = [round, incarnation].every((number) => Number.isSafeInteger(number) && number >= 1)
  return NAME.test(name) && areNumbers ? [round, name, incarnation] : null
}

/** The time in an envelope. Null where it has none, and for bytes that are no envelope. */
export function readTime(decree: Uint8Array): number | null {
  const bytes = withoutDate(decree)
  if (bytes[0] === VERSION && isOwned(bytes)) return readOwnedEnvelope(bytes)?.time ?? null
  return isEnvelope(bytes) ? readInteger(bytes, TIME_AT) : null
}

function isEnvelope(bytes: Uint8Array): boolean {
  if (bytes[0] !== VERSION) return false
  switch (bytes[1]) {
    case DECREE:
      return (
        bytes.length >= DECREE_HEAD_BYTES &&
        holdsInteger(bytes, TIME_AT) &&
        holdsInteger(bytes, SESSION_AT) &&
        holdsInteger(bytes, SEQ_AT) &&
        holdsInteger(bytes, ACKED_AT)
      )
    case SESSION:
      if (bytes.length === SHORT_HEAD_BYTES) return holdsInteger(bytes, TIME_AT)
      return (
        bytes.length === HEAD_WITH_ID_BYTES &&
        holdsInteger(bytes, TIME_AT) &&
        holdsInteger(bytes, UNIQUE_ID_AT) &&
        readUniqueId(bytes) > 0
      )
    case INQUIRE_WITHOUT_ID:
      return bytes.length >= SHORT_HEAD_BYTES && holdsInteger(bytes, TIME_AT)
    case INQUIRE:
      return (
        bytes.length >= HEAD_WITH_ID_BYTES &&
        holdsInteger(bytes, TIME_AT) &&
        holdsInteger(bytes, UNIQUE_ID_AT) &&
        readInteger(bytes, UNIQUE_ID_AT) > 0
      )
    case SWEEP:
      return readSweep(bytes) !== null
    default:
      return false
  }
}

const holdsInteger = (bytes: Uint8Array, at: number): boolean => readInteger(bytes, at) <= Number.MAX_SAFE_INTEGER
