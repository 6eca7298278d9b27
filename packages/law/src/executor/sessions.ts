import { type ByteReader, ByteWriter, decodeUtf8, encodeUtf8, PIECE_BYTES } from '../encoding.js'
import type { DecreeEnvelope } from './envelope.js'
import { type Answered, KeptAnswers } from './kept-answers.js'
import { isOwner } from './owner.js'

export type { Answered }

/**
 * Sessions: how a retry is recognised. A citizen numbers its petitions, and repeats one with the same number if it got
 * no answer. The answer to each petition is kept until the citizen acknowledges it, so that a petition that arrives
 * again is answered and not carried out again.
 */

/** The most open sessions. When one more is opened, the one that was unused for longest ends. */
export const SESSIONS_MAX = 10_000
/** The most unacknowledged answers of a session. One more petition is refused with SESSION_FULL. */
export const UNACKED_ANSWERS_MAX = 1_024
/**
 * A session is full once its kept answers have this many bytes. The last answer may exceed it, since the answer of a
 * law has no limit.
 */
export const SESSION_BYTES_MAX = 16 * 1024 * 1024
/** The most bytes of kept answers in all sessions. Beyond them the sessions that were unused for longest end. */
export const ANSWERS_BYTES_MAX = 256 * 1024 * 1024

/** In a snapshot this stands where the id of a session would, which is never 0. The owner follows, and then the id. */
export const OWNER_FOLLOWS = 0

/**
 * Whether this is the last petition of a citizen that ends in order. It acknowledges itself, so the law of every
 * release drops all answers of the session, and carries out nothing.
 */
export const isFarewell = ({ seq, acked, body }: Pick<DecreeEnvelope, 'seq' | 'acked' | 'body'>): boolean =>
  seq === acked && body.length === 0

/** The session of one citizen. */
export class Session {
  /** Its own id, or the number of the decree that opened it (see SESSION_ID_MIN). */
  readonly id: number
  /** The entry of the rights that opened it; null for the shared secret. */
  readonly owner: string | null
  /** Only {@link Sessions} changes them, since it counts their bytes. */
  readonly answers = new KeptAnswers()
  /** The neighbours in the order of last use. */
  older: Session | null = null
  newer: Session | null = null

  constructor(id: number, owner: string | null) {
    this.id = id
    this.owner = owner
  }

  /**
   * Recognises a retry by its seq.
   * @returns the answer to the first attempt, or `acknowledged` where it is no longer kept; null for a first attempt
   */
  answerToRetry(seq: number): Answered | 'acknowledged' | null {
    if (seq <= this.answers.acked) return 'acknowledged'
    return this.answers.get(seq) ?? null
  }

  /** The decree that has carried out a petition. Undefined if none has, or if its answer is no longer kept. */
  decreeOf(seq: number): number | undefined {
    return this.answers.get(seq)?.number
  }

  /**
   * Whether there is no room for the answer to this petition. The next petition after the acknowledged ones is accepted
   * even if too many bytes are kept: without its answer the citizen cannot acknowledge any of the others.
   */
  isFullFor(seq: number): boolean {
    const { size, bytes, acked } = this.answers
    return size >= UNACKED_ANSWERS_MAX || (bytes >= SESSION_BYTES_MAX && seq !== acked + 1)
  }
}

/**
 * All open sessions, in the order of their last use. That order follows the decrees, so that the same sessions end on
 * every priest. It is a linked list because a Map gets slow when its first keys are removed again and again: it has to
 * step over the gaps.
 */
export class Sessions {
  private readonly byId = new Map<number, Session>()
  private oldest: Session | null = null
  private newest: Session | null = null
  /** The size of the kept answers in all sessions. */
  private bytes = 0

  get count(): number {
    return this.byId.size
  }

  has(id: number): boolean {
    return this.byId.has(id)
  }

  /** @param id must not be that of an open session */
  open(id: number, owner: string | null = null): Session {
    if (this.oldest !== null && this.byId.size >= SESSIONS_MAX) this.end(this.oldest)
    const session = new Session(id, owner)
    this.byId.set(id, session)
    this.linkNewest(session)
    return session
  }

  /**
   * Finds a session and makes it the last used one. Undefined if it has ended or never existed, and for all but its
   * owner: ids are easy to guess, and others could read its kept answers or use up its next seq.
   */
  use(id: number, owner: string | null = null): Session | undefined {
    const session = this.newest?.id === id ? this.newest : this.byId.get(id)
    if (session === undefined || session.owner !== owner) return undefined
    if (session !== this.newest) {
      this.unlink(session)
      this.linkNewest(session)
    }
    return session
  }

  acknowledge(session: Session, upTo: number): void {
    const { answers } = session
    const before = answers.bytes
    answers.acknowledge(upTo)
    this.bytes -= before - answers.bytes
  }

  /** Whether {@link forget} would drop an answer. */
  hasAnswersUpTo(decree: number): boolean {
    return [...this.byId.values()].some(({ answers }) => answers.answeredBy(decree) > answers.acked)
  }

  /** Drops the answers up to this decree. Their sessions stay, so a late retry is recognised, and not carried out. */
  forget(upTo: number): void {
    for (const session of this.byId.values()) this.acknowledge(session, session.answers.answeredBy(upTo))
  }

  /**
   * Keeps an answer in the session that was used last. To make room for it, other sessions may end, those unused for
   * longest first.
   */
  keep(session: Session, seq: number, answer: Answered): void {
    const { answers } = session
    const before = answers.bytes
    answers.set(seq, answer)
    this.bytes += answers.bytes - before
    while (this.bytes > ANSWERS_BYTES_MAX && this.oldest !== null && this.oldest !== session) this.end(this.oldest)
  }

  /** All sessions as of this call as bytes, which are written while they are drawn. */
  inPieces(): Iterable<Uint8Array> {
    const sessions: SavedSession[] = []
    for (let session = this.oldest; session !== null; session = session.newer) {
      const { acked, size, records } = session.answers
      sessions.push({ id: session.id, owner: session.owner, acked, size, records })
    }
    return piecesOf(sessions)
  }

  /** Reads back what {@link inPieces} wrote. @throws RangeError if the bytes are no sessions */
  static read(from: ByteReader): Sessions {
    const sessions = new Sessions()
    for (let left = from.integer(SESSIONS_MAX); left > 0; left--) {
      const first = from.integer()
      const owner = first === OWNER_FOLLOWS ? readOwner(from) : null
      const id = owner === null ? first : from.integer()
      if (sessions.has(id)) throw new RangeError(`session ${id} occurs twice`)
      const session = sessions.open(id, owner)
      session.answers.acknowledge(from.integer())
      let last = session.answers.acked
      for (let answersLeft = from.integer(UNACKED_ANSWERS_MAX); answersLeft > 0; answersLeft--) {
        const seq = from.integer()
        if (seq <= last)
          throw new RangeError(`seq ${seq} occurs twice, acknowledged, or out of order, in session ${id}`)
        last = seq
        const answered = from.integer()
        const bytes = from.bytes(from.integer())
        session.answers.set(seq, { kind: 'answered', number: answered, bytes })
      }
      sessions.bytes += session.answers.bytes
    }
    return sessions
  }

  private end(session: Session): void {
    this.byId.delete(session.id)
    this.bytes -= session.answers.bytes
    this.unlink(session)
  }

  /** Must not be called for the newest session. That needs no move to the front, and never ends to make room. */
  private unlink(session: Session): void {
    if (session.older === null) this.oldest = session.newer
    else session.older.newer = session.newer
    if (session.newer !== null) session.newer.older = session.older
  }

  private linkNewest(session: Session): void {
    session.older = this.newest
    session.newer = null
    if (this.newest === null) this.oldest = session
    else this.newest.newer = session
    this.newest = session
  }
}

function readOwner(from: ByteReader): string {
  const owner = decodeUtf8(from.bytes(from.integer()))
  if (!isOwner(owner)) throw new RangeError('the owner of a session is not a valid name')
  return owner
}

interface SavedSession {
  readonly id: number
  readonly owner: string | null
  readonly acked: number
  readonly size: number
  readonly records: Uint8Array
}

function* piecesOf(sessions: readonly SavedSession[]): Generator<Uint8Array, undefined> {
  let writer = new ByteWriter()
  writer.integer(sessions.length)
  for (const { id, owner, acked, size, records } of sessions) {
    if (owner !== null) {
      writer.integer(OWNER_FOLLOWS)
      writer.integer(owner.length)
      writer.bytes(encodeUtf8(owner))
    }
    writer.integer(id)
    writer.integer(acked)
    writer.integer(size)
    for (let at = 0; at < records.length; at += PIECE_BYTES) {
      writer.bytes(records.subarray(at, at + PIECE_BYTES))
      if (writer.size < PIECE_BYTES) continue
      yield writer.done()
      writer = new ByteWriter()
    }
  }
  yield writer.done()
}
