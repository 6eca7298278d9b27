import { INTEGER_BYTES, readInteger, writeInteger } from '../encoding.js'

/**
 * The law's answer to a petition, and the number of the decree that was carried out. For a retry that is the number of
 * the first attempt.
 */
export interface Answered {
  readonly kind: 'answered'
  readonly number: number
  /** Must not be changed, since they are kept for retries. */
  readonly bytes: Uint8Array
}

/** What an answer counts beside its bytes. It decides which sessions end, so it must be the same on all priests. */
const ANSWER_OVERHEAD_BYTES = 256

/** A record has the seq, the number of the decree and the length of the answer, and then the answer. */
const NUMBER_AT = INTEGER_BYTES
const LENGTH_AT = 2 * INTEGER_BYTES
const HEAD_BYTES = 3 * INTEGER_BYTES
/** A new buffer has room for this much more, and for a quarter of what is in it. */
const SPARE_BYTES = 512

const NO_BYTES = new Uint8Array(0)

/**
 * The unacknowledged answers of a session, as records in one buffer in the order of their seqs.
 *
 * A client that dies leaves its last answers here, and all sessions together may have a million. As objects they would
 * fill the heap. Bytes that were written are never changed, so a snapshot can use them while decrees go on.
 */
export class KeptAnswers {
  private buffer = NO_BYTES
  /** Where the records begin and end. */
  private from = 0
  private to = 0
  private count = 0
  private ackedTo = 0
  /** No record has a higher seq. */
  private lastSeq = 0

  /** The citizen has acknowledged all petitions up to this seq. Never falls. */
  get acked(): number {
    return this.ackedTo
  }

  get size(): number {
    return this.count
  }

  /** What the answers count against the limits. */
  get bytes(): number {
    return this.to - this.from + this.count * (ANSWER_OVERHEAD_BYTES - HEAD_BYTES)
  }

  /** All answers as of now, in the form that they have in a snapshot. */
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

  /** @param seq above `acked`, and without an answer */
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
  }

  /**
   * Forgets the answers up to this seq. Does nothing for a lower one than before, which late and repeated petitions
   * still carry.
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

  /** The highest seq up to which no kept answer is from a later decree than this one. */
  answeredBy(decree: number): number {
    let seq = this.ackedTo
    for (let at = this.from; at < this.to && readInteger(this.buffer, at + NUMBER_AT) <= decree; at = this.endOf(at))
      seq = readInteger(this.buffer, at)
    return seq
  }

  /** Where the record of this seq is, or would be. Only retries, and petitions that were overtaken, need a search. */
  private placeOf(seq: number): number {
    if (seq > this.lastSeq) return this.to
    let at = this.from
    while (at < this.to && readInteger(this.buffer, at) < seq) at = this.endOf(at)
    return at
  }

  private endOf(record: number): number {
    return record + HEAD_BYTES + readInteger(this.buffer, record + LENGTH_AT)
  }

  /** Copies the records to a new buffer, with a gap at this place. @returns where the gap is there */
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
