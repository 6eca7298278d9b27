import { drawable } from '../drawn-limits.ts'
import { ACQUIRE_LEVEL, FIRST_LEVEL, PACKED_RECORDS_LEVEL } from '../feature-level.ts'
import { KEPT_RESULT_CHARS_MAX, LEASE_RECORDS_BYTES_MAX, RECORD_MS, RECORDS_BYTES_MAX } from '../limits.ts'
import type { Answer, LimitAnswer } from '../operations/answers.ts'
import { isVersion, isWhole } from '../operations/fields.ts'
import {
  ID_REUSED,
  isTag,
  type LostAnswer,
  NO_ROOM_FOR_RECORD,
  type OnceRefusal,
  REPEATED,
  type Tag,
} from '../operations/idempotency.ts'
import type { Operation } from '../operations/operations.ts'
import { type IdempotencyRecord, PackedRecords, packedBytesOf } from './packed-records.ts'

/** Expiry times are rounded up to this, so that a steady stream of records needs one sweep a second. */
const STEP_MS = 1_000
/** The most records that one sweep looks at. */
let SWEPT_MAX = 20_000

/** From `PACKED_RECORDS_LEVEL` on, a caller adds a record only while its own take less than this times the free room. */
const SHARE = 3

/** What a record costs below `PACKED_RECORDS_LEVEL`. */
const oldBytesOf = (resultChars: number): number => 250 + 2 * resultChars

/** How full a budget of records is. */
export interface RecordBudgetUse {
  /** Whose records it is for: those of writes, or those of locks and leases. */
  readonly of: 'writes' | 'locks'
  readonly usedBytes: number
  readonly limitBytes: number
  /** How near the caller with the most records is to being refused, which it is at 100. */
  readonly usedPercent: number
}

/** The memory that one kind of records may take, and who has taken how much. */
class Budget {
  limitBytes: number
  usedBytes = 0
  readonly byOwner = new Map<string | null, number>()

  constructor(limitBytes: number) {
    this.limitBytes = limitBytes
  }

  count(owner: string | null, more: number): void {
    const own = (this.byOwner.get(owner) ?? 0) + more
    if (own === 0) this.byOwner.delete(owner)
    else this.byOwner.set(owner, own)
    this.usedBytes += more
  }
}

/**
 * The records by which the key-value law carries out a tagged operation only once. They have budgets of their own, so
 * they neither fill the store nor are refused when it is full. No record is dropped before its time.
 */
export class IdempotencyRecords {
  private readonly records = new PackedRecords()
  private level = FIRST_LEVEL
  private writes = new Budget(RECORDS_BYTES_MAX)
  private readonly leases = new Budget(LEASE_RECORDS_BYTES_MAX)
  /** The last decree in which a tagged request has given up its lock, and so has left no record; 0 if there is none. */
  givenUpIn = 0

  /** When the oldest record ends, on the TTL clock; infinite without records. */
  get firstEnd(): number {
    return this.records.firstEnd
  }

  get use(): { readonly count: number; readonly bytes: number; readonly heapBytes: number } {
    const { size, heapBytes } = this.records
    return { count: size, bytes: this.writes.usedBytes + this.leases.usedBytes, heapBytes }
  }

  get limitBytes(): number {
    return this.writes.limitBytes + this.leases.limitBytes
  }

  /** The budgets that have records, or a limit that was set by decree. */
  get budgets(): RecordBudgetUse[] {
    const useOf = (of: RecordBudgetUse['of'], budget: Budget): RecordBudgetUse => {
      const { usedBytes, limitBytes, byOwner } = budget
      let most = usedBytes
      for (const owner of byOwner.keys()) most = Math.max(most, this.claimOf(owner, budget))
      return { of, usedBytes, limitBytes, usedPercent: Math.min(100, Math.floor((100 * most) / limitBytes)) }
    }
    const { writes, leases } = this
    return [
      ...(writes.usedBytes > 0 || writes.limitBytes !== RECORDS_BYTES_MAX ? [useOf('writes', writes)] : []),
      ...(leases.usedBytes > 0 ? [useOf('locks', leases)] : []),
    ]
  }

  /** Sets the law's feature level, which decides what a record costs. */
  setLevel(level: number): void {
    const isRecounted = this.level < PACKED_RECORDS_LEVEL && level >= PACKED_RECORDS_LEVEL
    this.level = level
    if (!isRecounted) return
    this.writes = new Budget(this.writes.limitBytes)
    for (const record of this.records.frozen()) this.count(record, 1)
  }

  /** Sets the budget for the records of writes. Records beyond it stay until their time is over. */
  limit(bytes: number): LimitAnswer {
    this.writes.limitBytes = bytes
    return { limit: bytes, used: this.writes.usedBytes }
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
    const known = this.records.get(tag.id)
    if (known !== undefined) {
      if (known.owner !== owner || known.fingerprint !== tag.fingerprint) return { refused: ID_REUSED }
      this.records.setAskedIn(known.id, number)
      const { decree, askedIn, result } = known
      return { refused: REPEATED, decree, askedIn, answer: answerIn(result, operation) }
    }
    const isPacked = this.level >= PACKED_RECORDS_LEVEL
    const isOfLease = isPacked && (operation.op === 'lease' || operation.op === 'acquire')
    const budget = isOfLease ? this.leases : this.writes
    if (this.claimOf(owner, budget) >= budget.limitBytes)
      return { refused: NO_ROOM_FOR_RECORD, ...(isPacked && { retryMs: Math.max(0, this.firstEnd - reading) }) }
    const answer = carryOut()
    // A failed try is not recorded, so that the same key can ask again.
    if (operation.op === 'acquire' && !('lease' in answer || 'refused' in answer)) {
      this.givenUpIn = number
      return answer
    }
    const { id, fingerprint } = tag
    const result = resultOf(answer, operation)
    this.add({ id, fingerprint, owner, decree: number, askedIn: number, endsAt: endAfter(reading), result, isOfLease })
    return answer
  }

  /**
   * Returns the bytes that are used, plus those that `owner` must leave free for others. It may add a record while that
   * is below the limit. So one caller fills at most three quarters of a budget, and a newcomer finds room.
   */
  private claimOf(owner: string | null, { usedBytes, byOwner }: Budget): number {
    const own = byOwner.get(owner) ?? 0
    if (this.level >= PACKED_RECORDS_LEVEL) return usedBytes + own / SHARE
    // Here an account may fill half and the main secret all, and the largest record must still fit.
    return usedBytes + (owner === null ? 0 : own) + oldBytesOf(KEPT_RESULT_CHARS_MAX) - 1
  }

  /**
   * Drops the record of the decree that began `lease`, unless a decree after `askedIn` has had its tag.
   * @param number the decree that is being applied
   * @returns whether it was dropped
   */
  withdraw({ id }: Tag, lease: number, askedIn: number, number: number): boolean {
    const known = this.records.get(id)
    if (known?.decree !== lease || known.askedIn !== askedIn) return false
    this.drop(known)
    if (this.level >= ACQUIRE_LEVEL) this.givenUpIn = number
    return true
  }

  /**
   * Drops the records that have ended.
   * @param isLease whether a decree has begun a lease that is still alive. Its record stays, since a request can wait
   * for a lock longer than a record lasts
   */
  sweep(reading: number, isLease: (decree: number) => boolean): void {
    const staying: IdempotencyRecord[] = []
    for (let count = 0; count < SWEPT_MAX && this.firstEnd < reading; count++) {
      const record = this.records.oldest
      if (record === undefined) break
      this.drop(record)
      if (isLease(record.decree)) staying.push(record)
    }
    for (const record of staying) this.add({ ...record, endsAt: endAfter(reading) })
  }

  /** Drops the records of an account that was removed, so that a new account of that name gets none of its answers. */
  dropAllOf(owner: string): void {
    this.records.deleteAllOf(owner)
    for (const budget of [this.writes, this.leases]) budget.count(owner, -(budget.byOwner.get(owner) ?? 0))
  }

  private add(record: IdempotencyRecord): void {
    this.records.add(record)
    this.count(record, 1)
  }

  private drop(record: IdempotencyRecord): void {
    this.records.delete(record)
    this.count(record, -1)
  }

  private count(record: IdempotencyRecord, sign: 1 | -1): void {
    const bytes = this.level < PACKED_RECORDS_LEVEL ? oldBytesOf(record.result.length) : packedBytesOf(record)
    const budget = record.isOfLease ? this.leases : this.writes
    budget.count(record.owner, sign * bytes)
  }

  /**
   * Returns the lines of a snapshot, as of this call. `[true,bytes]` has a budget that was set by decree, and
   * `[true,null,decree]` has `givenUpIn`. A record is
   * `[true,id,fingerprint,owner,decree,askedIn,endsAt,result]`, with a further `1` in the budget for locks and leases.
   */
  lines(): Iterable<readonly unknown[]> {
    return linesOf(this.writes.limitBytes, this.givenUpIn, this.records.frozen())
  }

  /** Adds a line of a snapshot. @returns false if it is malformed */
  read([, id, fingerprint, owner, decree, askedIn, endsAt, result, ofLease]: readonly unknown[]): boolean {
    if (isVersion(id)) {
      this.limit(id)
      return true
    }
    if (id === null && isVersion(fingerprint)) {
      this.givenUpIn = fingerprint
      return true
    }
    const tag = { id, fingerprint }
    if (!isTag(tag) || typeof result !== 'string' || result === '' || result.length > KEPT_RESULT_CHARS_MAX)
      return false
    if (!isVersion(decree) || !isVersion(askedIn) || !isWhole(endsAt) || endsAt % STEP_MS !== 0) return false
    if ((owner !== null && typeof owner !== 'string') || this.records.get(tag.id) !== undefined) return false
    this.add({
      id: tag.id,
      fingerprint: tag.fingerprint,
      owner,
      decree,
      askedIn,
      endsAt,
      result,
      isOfLease: ofLease === 1,
    })
    return true
  }
}

function* linesOf(
  limitBytes: number,
  givenUpIn: number,
  records: Iterable<IdempotencyRecord>,
): Generator<readonly unknown[], undefined> {
  if (limitBytes !== RECORDS_BYTES_MAX) yield [true, limitBytes]
  if (givenUpIn > 0) yield [true, null, givenUpIn]
  for (const { id, fingerprint, owner, decree, askedIn, endsAt, result, isOfLease } of records) {
    const line = [true, id, fingerprint, owner, decree, askedIn, endsAt, result]
    yield isOfLease ? [...line, 1] : line
  }
}

const endAfter = (reading: number): number => Math.ceil((reading + RECORD_MS) / STEP_MS) * STEP_MS

/**
 * Encodes an answer for its record. A successful cas answers with its own value, which a repeat brings along. An
 * `acquire` is recorded like a `lease`: each may repeat the other, and the state of the lock may have changed by then.
 */
function resultOf(answer: Answer, { op }: Operation): string {
  if (op === 'acquire' && 'lease' in answer) return JSON.stringify({ lease: answer.lease })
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

drawable((draw) => {
  SWEPT_MAX = draw('SWEPT_MAX', SWEPT_MAX)
})
