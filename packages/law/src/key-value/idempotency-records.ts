import { KEPT_RESULT_CHARS_MAX, RECORD_MS, RECORDS_BYTES_MAX } from '../limits.ts'
import type { Answer } from '../operations/answers.ts'
import { isVersion, isWhole } from '../operations/fields.ts'
import {
  ID_REUSED,
  type LostAnswer,
  NO_ROOM_FOR_RECORD,
  type OnceRefusal,
  REPEATED,
  type Tag,
} from '../operations/idempotency.ts'
import type { Operation } from '../operations/operations.ts'

/** What the law remembers of an operation with a tag (operations/idempotency.ts). Replaced, never mutated. */
interface IdempotencyRecord extends Tag {
  /** The account or rights-file entry that sent the operation; null for the main secret. */
  readonly owner: string | null
  /** The decree that carried it out. */
  readonly decree: number
  /** The last decree that had its tag. */
  readonly askedIn: number
  /** The reading of the TTL clock after which a sweep drops the record. */
  readonly endsAt: number
  /** The answer, as JSON. */
  readonly result: string
}

/** The memory of a record without its result, as measured in V8. */
const RECORD_BYTES = 250
/** Expiry times are rounded up to this, so that a steady stream of records needs one sweep a second. */
const STEP_MS = 1_000
/** The most records that one sweep looks at. */
const SWEPT_MAX = 20_000

const bytesOf = (resultChars: number): number => RECORD_BYTES + 2 * resultChars

/**
 * The records by which the key-value law carries out a tagged operation only once. They have a budget of their own, so
 * they neither fill the store nor are refused when it is full. No record is dropped before its time.
 */
export class IdempotencyRecords {
  /** Oldest first. */
  private readonly byId = new Map<string, IdempotencyRecord>()
  private readonly bytesByOwner = new Map<string | null, number>()
  private bytes = 0
  /** When the oldest record ends, on the TTL clock; infinite without records. */
  firstEnd = Number.POSITIVE_INFINITY

  get size(): number {
    return this.byId.size
  }

  get usedBytes(): number {
    return this.bytes
  }

  /**
   * Carries out an operation and records its answer, unless its id has a record already or there is no room for one.
   * @param reading the TTL clock at decree `number`
   */
  once(
    tag: Tag,
    operation: Operation,
    { owner, number, reading }: { readonly owner: string | null; readonly number: number; readonly reading: number },
    carryOut: () => Answer,
  ): Answer | OnceRefusal {
    const known = this.byId.get(tag.id)
    if (known !== undefined) {
      if (known.owner !== owner || known.fingerprint !== tag.fingerprint) return { refused: ID_REUSED }
      this.byId.set(known.id, { ...known, askedIn: number })
      const { decree, askedIn, result } = known
      return { refused: REPEATED, decree, askedIn, answer: answerIn(result, operation) }
    }
    if (!this.hasRoomFor(owner)) return { refused: NO_ROOM_FOR_RECORD }
    const answer = carryOut()
    const { id, fingerprint } = tag
    const result = resultOf(answer, operation)
    this.add({ id, fingerprint, owner, decree: number, askedIn: number, endsAt: endAfter(reading), result })
    return answer
  }

  /**
   * An account may add a record only while its own take less than what is free. So one account fills at most half of
   * the budget, and a newcomer always finds room.
   */
  private hasRoomFor(owner: string | null): boolean {
    const free = RECORDS_BYTES_MAX - this.bytes - bytesOf(KEPT_RESULT_CHARS_MAX)
    return free >= (owner === null ? 0 : (this.bytesByOwner.get(owner) ?? 0))
  }

  /**
   * Drops the record of the decree that began `lease`, unless a decree after `askedIn` has had its tag.
   * @returns whether it was dropped
   */
  withdraw({ id }: Tag, lease: number, askedIn: number): boolean {
    const known = this.byId.get(id)
    if (known?.decree !== lease || known.askedIn !== askedIn) return false
    this.drop([known])
    return true
  }

  /**
   * Drops the records that have ended.
   * @param isLease whether a decree has begun a lease that is still alive. Its record stays, since a request can wait
   * for a lock longer than a record lasts
   */
  sweep(reading: number, isLease: (decree: number) => boolean): void {
    if (this.firstEnd >= reading) return
    const due: IdempotencyRecord[] = []
    for (const record of this.byId.values()) {
      if (record.endsAt >= reading || due.length === SWEPT_MAX) break
      due.push(record)
    }
    this.drop(due)
    for (const record of due) if (isLease(record.decree)) this.add({ ...record, endsAt: endAfter(reading) })
  }

  /** Drops the records of an account that was removed, so that a new account of that name gets none of its answers. */
  dropAllOf(owner: string): void {
    if (this.bytesByOwner.has(owner)) this.drop([...this.byId.values()].filter((record) => record.owner === owner))
  }

  private add(record: IdempotencyRecord): void {
    if (this.byId.size === 0) this.firstEnd = record.endsAt
    this.byId.set(record.id, record)
    this.count(record.owner, bytesOf(record.result.length))
  }

  private drop(records: readonly IdempotencyRecord[]): void {
    for (const { id, owner, result } of records) {
      this.byId.delete(id)
      this.count(owner, -bytesOf(result.length))
    }
    this.firstEnd = this.byId.values().next().value?.endsAt ?? Number.POSITIVE_INFINITY
  }

  private count(owner: string | null, more: number): void {
    const own = (this.bytesByOwner.get(owner) ?? 0) + more
    if (own === 0) this.bytesByOwner.delete(owner)
    else this.bytesByOwner.set(owner, own)
    this.bytes += more
  }

  /** Returns the lines of a snapshot, as of this call: `[true,id,fingerprint,owner,decree,askedIn,endsAt,result]`. */
  lines(): Iterable<readonly unknown[]> {
    return linesOf([...this.byId.values()])
  }

  /** Adds a line of a snapshot. @returns false if it is malformed */
  read([, id, fingerprint, owner, decree, askedIn, endsAt, result]: readonly unknown[]): boolean {
    if (typeof id !== 'string' || typeof fingerprint !== 'string' || typeof result !== 'string') return false
    if (!isVersion(decree) || !isVersion(askedIn) || !isWhole(endsAt) || this.byId.has(id)) return false
    if (owner !== null && typeof owner !== 'string') return false
    this.add({ id, fingerprint, owner, decree, askedIn, endsAt, result })
    return true
  }
}

function* linesOf(records: readonly IdempotencyRecord[]): Generator<readonly unknown[], undefined> {
  for (const { id, fingerprint, owner, decree, askedIn, endsAt, result } of records)
    yield [true, id, fingerprint, owner, decree, askedIn, endsAt, result]
}

const endAfter = (reading: number): number => Math.ceil((reading + RECORD_MS) / STEP_MS) * STEP_MS

/** Encodes an answer for its record. A successful cas answers with its own value, which a repeat brings along. */
function resultOf(answer: Answer, { op }: Operation): string {
  const ok = !('ok' in answer) || answer.ok
  const result = JSON.stringify(op === 'cas' && ok ? { ...answer, value: undefined } : answer)
  if (result.length <= KEPT_RESULT_CHARS_MAX) return result
  const [first = {}] = 'results' in answer ? answer.results : []
  const { version }: { readonly version?: number | null } = first
  return JSON.stringify({ lost: true, ok, version: version ?? undefined } satisfies LostAnswer)
}

function answerIn(result: string, operation: Operation): object {
  const answer: { readonly ok?: boolean } = JSON.parse(result)
  return operation.op === 'cas' && answer.ok ? { ...answer, value: operation.to } : answer
}
