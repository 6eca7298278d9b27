import { INTEGER_BYTES, joined, readInteger, writeInteger } from '../encoding.ts'

/**
 * The law's answer to a petition, and the number of the decree that applied it. For a retry, that is the decree of the
 * first attempt.
 */
export interface Answered {
  readonly kind: 'answered'
  readonly number: number
  /** The answer. Must not be modified, since the same bytes are kept for retries. */
  readonly bytes: Uint8Array
}

/**
 * The overhead charged per kept answer. It decides which sessions are evicted, so it must be the same on all priests.
 */
const ANSWER_OVERHEAD_BYTES = 256

/** A record's layout: the seq, the decree number, the answer's length, and then the answer. */
const NUMBER_AT = INTEGER_BYTES
const LENGTH_AT = 2 * INTEGER_BYTES
const HEAD_BYTES = 3 * INTEGER_BYTES
/** A new buffer's spare capacity is this many bytes plus a quarter of its contents. */
const SPARE_BYTES = 512

/** The decree number in the record of a petition that was voided before it was applied. No decree has it. */
export const VOID = 0

const NO_BYTES = new Uint8Array(0)

/**
 * The answers that a session keeps for retries until its client acknowledges them, ordered by sequence number (seq).
 *
 * They are packed into one buffer: clients that die leave answers behind, and a million of them as objects would fill
 * the heap. Written bytes are never modified, so a snapshot can read them while later decrees are applied.
 */
export class KeptAnswers {
  private buffer: Uint8Array = NO_BYTES
  /** The records occupy `buffer` from offset `from` up to `to`. */
  private from = 0
  private to = 0
  private count = 0
  private ackedTo = 0
  /** An upper bound on the seqs of the records. */
  private lastSeq = 0
  /** The seq of the answer that was stored last. */
  private lastAnswered = 0

  /** The seq up to which the citizen has acknowledged all answers. Never decreases. */
  get acked(): number {
    return this.ackedTo
  }

  get size(): number {
    return this.count
  }

  /** The size charged against the sessions' byte limits, including the overhead per answer. */
  get bytes(): number {
    return this.to - this.from + this.count * (ANSWER_OVERHEAD_BYTES - HEAD_BYTES)
  }

  /** A view of the current records, in the format that snapshots use. */
  get records(): Uint8Array {
    return this.buffer.subarray(this.from, this.to)
  }

  get(seq: number): Answered | undefined {
    const { buffer } = this
    const at = this.placeOf(seq)
    if (at === this.to || readInteger(buffer, at) !== seq) return undefined
    const bytes = buffer.subarray(at + HEAD_BYTES, this.endOf(at))
    return { kind: 'answered', number: readInteger(buffer, at + NUMBER_AT), bytes }
  }

  /** Whether `seq` was answered last. Unlike {@link get}, this needs no search. */
  isLastAnswered(seq: number): boolean {
    return seq === this.lastAnswered
  }

  /** Stores an answer. `seq` must be above `acked`, and must not have an answer yet. */
  set(seq: number, { number, bytes }: Answered): void {
    const length = HEAD_BYTES + bytes.length
    let at = this.placeOf(seq)
    if (at < this.to || at + length > this.buffer.length) at = this.moveWithGap(at, length)
    else this.to += length
    writeInteger(this.buffer, at, seq)
    writeInteger(this.buffer, at + NUMBER_AT, number)
    writeInteger(this.buffer, at + LENGTH_AT, bytes.length)
    this.buffer.set(bytes, at + HEAD_BYTES)
    this.count += 1
    if (seq > this.lastSeq) this.lastSeq = seq
    if (number !== VOID) this.lastAnswered = seq
  }

  /**
   * Adds a `VOID` record for each of `seqs` that is above `acked` and has no record. The buffer is copied only once.
   * @returns false if that would make more than `sizeMax` records, in which case none is added
   */
  void(seqs: readonly number[], sizeMax: number): boolean {
    const records = new Map<number, Uint8Array>()
    for (let at = this.from; at < this.to; at = this.endOf(at))
      records.set(readInteger(this.buffer, at), this.buffer.subarray(at, this.endOf(at)))
    for (const seq of seqs) {
      if (seq <= this.ackedTo || records.has(seq)) continue
      // The other fields stay 0: the number `VOID`, and the length of the answer.
      const record = new Uint8Array(HEAD_BYTES)
      writeInteger(record, 0, seq)
      records.set(seq, record)
    }
    if (records.size > sizeMax) return false
    if (records.size === this.count) return true
    this.buffer = joined([...records].sort(([a], [b]) => a - b).map(([, record]) => record))
    this.from = 0
    this.to = this.buffer.length
    this.count = records.size
    this.lastSeq = Math.max(...records.keys())
    return true
  }

  /**
   * Drops the answers up to sequence number `upTo`. A late or retried petition may carry an outdated `upTo`, which is
   * ignored.
   */
  acknowledge(upTo: number): void {
    if (upTo <= this.ackedTo) return
    this.ackedTo = upTo
    while (this.from < this.to && readInteger(this.buffer, this.from) <= upTo) {
      this.from = this.endOf(this.from)
      this.count -= 1
    }
    if (this.buffer.length > 1.5 * (this.to - this.from) + 2 * SPARE_BYTES) this.moveWithGap(this.to, 0)
  }

  /**
   * Returns the seq to acknowledge in order to drop the answers given by decrees up to `decree`. Stops at the first
   * answer from a later decree. A void number does not count, since an older petition may still be open.
   */
  answeredBy(decree: number): number {
    let seq = this.ackedTo
    for (let at = this.from; at < this.to && readInteger(this.buffer, at + NUMBER_AT) <= decree; at = this.endOf(at))
      if (readInteger(this.buffer, at + NUMBER_AT) !== VOID) seq = readInteger(this.buffer, at)
    return seq
  }

  /**
   * Returns the offset at which the record of `seq` is or belongs. Only retries and reordered petitions need a search.
   */
  private placeOf(seq: number): number {
    if (seq > this.lastSeq) return this.to
    let at = this.from
    while (at < this.to && readInteger(this.buffer, at) < seq) at = this.endOf(at)
    return at
  }

  private endOf(record: number): number {
    return record + HEAD_BYTES + readInteger(this.buffer, record + LENGTH_AT)
  }

  /** Copies the records to a new buffer, leaving a gap at `at`. Returns the gap's offset in the new buffer. */
  private moveWithGap(at: number, gapBytes: number): number {
    const { buffer, from, to } = this
    const gapAt = at - from
    this.from = 0
    this.to = to - from + gapBytes
    this.buffer = new Uint8Array(this.to + Math.floor((to - from) / 4) + SPARE_BYTES)
    if (from < at) this.buffer.set(buffer.subarray(from, at))
    if (at < to) this.buffer.set(buffer.subarray(at, to), gapAt + gapBytes)
    return gapAt
  }
}
