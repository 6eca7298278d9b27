import { drawable } from '../drawn-limits.ts'
import { type ByteReader, ByteWriter, decodeUtf8, encodeUtf8, PIECE_BYTES } from '../encoding.ts'
import { SESSION_ID_MIN } from './envelope.ts'
import { type Answered, KeptAnswers, VOID } from './kept-answers.ts'
import { isOwner } from './owner.ts'

export type { Answered }

/**
 * Sessions deduplicate retries. A citizen numbers its petitions, and retries an unanswered one with the same number
 * (`seq`). Each answer is kept until the citizen acknowledges it, so that a retry gets the kept answer instead of being
 * applied again.
 *
 * A session is opened by a decree of its own, or by any of its petitions if a priest has *offered* it. An offer is a
 * random id and `opensFrom`, the number of the next decree that the priest would apply. A late petition must not open
 * an ended session again, which would have lost its answers. So the eviction of an offered session withdraws all
 * offers up to its own. Those are no newer than the last use of the least recently used session.
 */

/** The maximum number of open sessions. Opening another evicts the least recently used one. */
export const SESSIONS_MAX = 10_000
/** The maximum number of unacknowledged answers in a session. Further petitions are refused with SESSION_FULL. */
export let UNACKED_ANSWERS_MAX = 1_024
/**
 * A session is full once its kept answers reach this size. The last answer may exceed it, since a law's answers have no
 * size limit.
 */
export const SESSION_BYTES_MAX = 16 * 1024 * 1024
/** The maximum size of the kept answers in all sessions. Beyond it, the least recently used sessions are evicted. */
export const ANSWERS_BYTES_MAX = 256 * 1024 * 1024

/**
 * In a snapshot, marks a session that has an owner. It stands where the id (never 0) would be, and is followed by the
 * owner's name and the id.
 */
export const OWNER_FOLLOWS = 0
/**
 * In a snapshot, stands where the count of sessions would be, once any offer was taken or withdrawn. It is followed by
 * `Sessions.withdrawnTo` and the count, and each session then has its `opensFrom` behind its id.
 */
export const OFFERS_FOLLOW = 2 ** 32

/** The session of one citizen. */
export class Session {
  /** A random id, or the number of the decree that opened the session (see `SESSION_ID_MIN`). */
  readonly id: number
  /** The account or rights-file entry that opened the session; null for the parliament's main secret. */
  owner: string | null
  /** The `opensFrom` of its offer; 0 if a decree of its own has opened it. */
  readonly opensFrom: number
  /** The answers kept for retries. Only {@link Sessions} may change them, since it tracks their total size. */
  readonly answers = new KeptAnswers()
  /** Links in the least-recently-used list of sessions. */
  older: Session | null = null
  newer: Session | null = null

  constructor(id: number, owner: string | null, opensFrom = 0) {
    this.id = id
    this.opensFrom = opensFrom
    this.owner = owner
  }

  /** Whether the session only keeps its place until it is evicted; see {@link Sessions.endAllOf}. */
  get hasEnded(): boolean {
    return this.opensFrom > 0 && this.answers.acked === Number.MAX_SAFE_INTEGER
  }

  /**
   * Recognises a retry by its seq.
   * @returns the answer to the first attempt, or `acknowledged` where it is no longer kept or `seq` is void; null for a
   * first attempt
   */
  answerToRetry(seq: number): Answered | 'acknowledged' | null {
    if (seq <= this.answers.acked) return 'acknowledged'
    const answer = this.answers.get(seq) ?? null
    return answer?.number === VOID ? 'acknowledged' : answer
  }

  /**
   * Returns the number of the decree that applied petition `seq`, or undefined if none has or its answer was dropped.
   */
  decreeOf(seq: number): number | undefined {
    const number = this.answers.get(seq)?.number
    return number === VOID ? undefined : number
  }

  /**
   * Whether a petition that names `seq` as earlier may be applied. It may once that one was applied, or once it and all
   * before it are acknowledged. A void `seq` is not enough: it stood for still earlier writes, which may be open.
   */
  isPast(seq: number): boolean {
    return seq <= this.answers.acked || this.answers.isLastAnswered(seq) || this.decreeOf(seq) !== undefined
  }

  /**
   * Whether petition `seq` must be refused because too many answers are kept. The oldest unacknowledged petition is
   * exempt from the byte limit. Acknowledgements are cumulative, so without its answer the citizen could never free the
   * later ones.
   */
  isFullFor(seq: number): boolean {
    const { size, bytes, acked } = this.answers
    return size >= UNACKED_ANSWERS_MAX || (bytes >= SESSION_BYTES_MAX && seq !== acked + 1)
  }
}

/**
 * All open sessions, in least-recently-used order. That order depends only on the decrees, so every priest evicts the
 * same sessions. It is a linked list because a Map gets slow when its first keys are deleted repeatedly: iteration has
 * to skip the gaps.
 */
export class Sessions {
  private readonly byId = new Map<number, Session>()
  private oldest: Session | null = null
  private newest: Session | null = null
  /** The size of the kept answers in all sessions. */
  private bytes = 0
  /** No offer with an `opensFrom` up to this number opens a session. */
  private withdrawnTo: number

  constructor(withdrawnTo = 0) {
    this.withdrawnTo = withdrawnTo
  }

  get count(): number {
    return this.byId.size
  }

  has(id: number): boolean {
    return this.byId.has(id)
  }

  /** Opens a session, evicting the least recently used one if necessary. `id` must not be in use. */
  open(id: number, owner: string | null = null, opensFrom = 0): Session {
    if (this.oldest !== null && this.byId.size >= SESSIONS_MAX) this.end(this.oldest)
    const session = new Session(id, owner, opensFrom)
    this.byId.set(id, session)
    this.linkNewest(session)
    return session
  }

  /**
   * Returns a session and marks it as most recently used. Returns undefined if it has ended, never existed, or has
   * another owner. Ids can be guessed, so without the owner check others could read its answers or use up its sequence
   * numbers.
   */
  use(id: number, owner: string | null = null): Session | undefined {
    const session = this.newest?.id === id ? this.newest : this.byId.get(id)
    if (session === undefined || session.owner !== owner || session.hasEnded) return undefined
    if (session !== this.newest) {
      this.unlink(session)
      this.linkNewest(session)
    }
    return session
  }

  /** Like {@link use}, but opens the session with decree `number` if its offer still holds. */
  useOffered(id: number, owner: string | null, opensFrom: number, number: number): Session | undefined {
    const session = this.byId.get(id)
    // Two offers that share their random id by chance are still told apart by `opensFrom`.
    if (session !== undefined) return session.opensFrom === opensFrom ? this.use(id, owner) : undefined
    if (opensFrom <= this.withdrawnTo) return undefined
    // No priest makes such an offer. The session's end would withdraw future offers, or it would take an id that the
    // president is about to give to another client.
    if (opensFrom > number || id === 0 || id >= SESSION_ID_MIN) return undefined
    return this.open(id, owner, opensFrom)
  }

  /**
   * Ends the sessions of a removed account, with their kept answers. An offered one keeps its place until it is
   * evicted, without an owner and with every seq used up. Dropping it now would withdraw the fresh offers of other
   * clients.
   */
  endAllOf(owner: string): void {
    for (const session of this.byId.values()) {
      if (session.owner !== owner) continue
      session.owner = null
      this.acknowledge(session, Number.MAX_SAFE_INTEGER)
      if (session.opensFrom === 0) this.end(session)
    }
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

  /**
   * Drops the answers of decrees up to `upTo`. The sessions stay, so a late retry is still recognised and not applied.
   */
  forget(upTo: number): void {
    for (const session of this.byId.values()) this.acknowledge(session, session.answers.answeredBy(upTo))
  }

  /**
   * Stores an answer in `session`, which must be the most recently used. Evicts the least recently used sessions while
   * the total exceeds `ANSWERS_BYTES_MAX`.
   */
  keep(session: Session, seq: number, answer: Answered): void {
    const before = session.answers.bytes
    session.answers.set(seq, answer)
    this.grown(session, before)
  }

  /**
   * Voids those of `seqs` that were neither applied nor acknowledged. Each takes the slot that its answer would have
   * taken, so a client that keeps to `UNACKED_ANSWERS_MAX` always has room, whatever the size of its answers.
   * @returns false if there is no room, in which case nothing is void
   */
  void(session: Session, seqs: readonly number[]): boolean {
    const before = session.answers.bytes
    const hasRoom = session.answers.void(seqs, UNACKED_ANSWERS_MAX)
    this.grown(session, before)
    return hasRoom
  }

  private grown(session: Session, bytesBefore: number): void {
    this.bytes += session.answers.bytes - bytesBefore
    while (this.bytes > ANSWERS_BYTES_MAX && this.oldest !== null && this.oldest !== session) this.end(this.oldest)
  }

  /** Captures all sessions as of this call, and returns them as lazily encoded chunks. */
  inPieces(): Iterable<Uint8Array> {
    const sessions: SavedSession[] = []
    for (let session = this.oldest; session !== null; session = session.newer) {
      const { acked, size, records } = session.answers
      sessions.push({ id: session.id, owner: session.owner, opensFrom: session.opensFrom, acked, size, records })
    }
    return piecesOf(sessions, this.withdrawnTo)
  }

  /** Reads what {@link inPieces} wrote. @throws RangeError if the bytes are malformed */
  static read(from: ByteReader): Sessions {
    const countOrMark = from.integer()
    const hasOffers = countOrMark === OFFERS_FOLLOW
    const sessions = new Sessions(hasOffers ? from.integer() : 0)
    for (let left = sessionCount(hasOffers ? from.integer() : countOrMark); left > 0; left--) {
      const first = from.integer()
      const owner = first === OWNER_FOLLOWS ? readOwner(from) : null
      const id = owner === null ? first : from.integer()
      if (sessions.has(id)) throw new RangeError(`session ${id} occurs twice`)
      const session = sessions.open(id, owner, hasOffers ? from.integer() : 0)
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
    this.withdrawnTo = Math.max(this.withdrawnTo, session.opensFrom)
    this.bytes -= session.answers.bytes
    this.unlink(session)
  }

  private unlink(session: Session): void {
    if (session.older === null) this.oldest = session.newer
    else session.older.newer = session.newer
    if (session.newer === null) this.newest = session.older
    else session.newer.older = session.older
  }

  private linkNewest(session: Session): void {
    session.older = this.newest
    session.newer = null
    if (this.newest === null) this.oldest = session
    else this.newest.newer = session
    this.newest = session
  }
}

/** Checks the count of sessions in a snapshot. @throws RangeError */
export function sessionCount(count: number): number {
  if (count > SESSIONS_MAX) throw new RangeError(`a snapshot has at most ${SESSIONS_MAX} sessions, and not ${count}`)
  return count
}

function readOwner(from: ByteReader): string {
  const owner = decodeUtf8(from.bytes(from.integer()))
  if (!isOwner(owner)) throw new RangeError('the owner of a session is not a valid name')
  return owner
}

interface SavedSession {
  readonly id: number
  readonly owner: string | null
  readonly opensFrom: number
  readonly acked: number
  readonly size: number
  readonly records: Uint8Array
}

function* piecesOf(sessions: readonly SavedSession[], withdrawnTo: number): Generator<Uint8Array, undefined> {
  let writer = new ByteWriter()
  const hasOffers = withdrawnTo > 0 || sessions.some(({ opensFrom }) => opensFrom > 0)
  if (hasOffers) for (const number of [OFFERS_FOLLOW, withdrawnTo]) writer.integer(number)
  writer.integer(sessions.length)
  for (const { id, owner, opensFrom, acked, size, records } of sessions) {
    if (owner !== null) {
      writer.integer(OWNER_FOLLOWS)
      writer.integer(owner.length)
      writer.bytes(encodeUtf8(owner))
    }
    writer.integer(id)
    if (hasOffers) writer.integer(opensFrom)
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

drawable((draw) => {
  UNACKED_ANSWERS_MAX = draw('UNACKED_ANSWERS_MAX', UNACKED_ANSWERS_MAX)
})
