import { attachedBytes, encodeAttached, isAttachedForm } from '../attached-texts.ts'
import { joined, PIECE_BYTES } from '../encoding.ts'
import {
  COUNTERS_LEVEL,
  DISOWNING_LEVEL,
  EXPIRY_LEVEL,
  FIRST_LEVEL,
  HISTORY_LEVEL,
  IDEMPOTENCY_LEVEL,
  LOCK_QUOTAS_LEVEL,
  PACKED_RECORDS_LEVEL,
} from '../feature-level.ts'
import { invariant } from '../invariant.ts'
import { KEY_VALUE, type Law, type Restoring } from '../law.ts'
import {
  DELETED_MAX,
  KEYS_MAX,
  LEASES_ROOM_BYTES,
  MEMORY_MAX_DEFAULT,
  TRANSACT_ANSWER_BYTES_MAX,
  UNITS_MAX,
} from '../limits.ts'
import type { Answer, GetAnswer } from '../operations/answers.ts'
import type { Reason } from '../operations/fields.ts'
import { REPEATED, type Tag, tagOf } from '../operations/idempotency.ts'
import {
  type Abandon,
  type Acquire,
  type AnyLockRequest,
  type LeaseAnswer,
  type LockAnswer,
  leaseEnded,
} from '../operations/lease-operations.ts'
import { type Operation, type Put, readOperation, rowOfOperation } from '../operations/operations.ts'
import { type Question, readQuestion } from '../operations/questions.ts'
import type { RangeCondition } from '../operations/range-condition.ts'
import {
  type EarlierPetitions,
  isCounterCondition,
  type Transact,
  type TransactAnswer,
  type TransactIncrement,
  type TransactOperation,
  type TransactResult,
  withVersions,
} from '../operations/transactions.ts'
import { encodeJson, encodePutAnswer, jsonLength } from '../plain-json.ts'
import { incremented, isWithinBounds } from './counters.ts'
import { bytesOf, ENTRY_BYTES, Entries, type Entry, EXPIRY_BYTES, endOf } from './entries.ts'
import { IdempotencyRecords, type RecordBudgetUse } from './idempotency-records.ts'
import { readingOf, swept, UNSWEPT } from './key-clock.ts'
import { keyOf } from './key-order.ts'
import { spanOfRange } from './key-spans.ts'
import { Leases, leaseBytes } from './leases.ts'
import { type Moment, placeBytes } from './locks.ts'
import { pageOfKeys, pageOfLocks, pageOfRenewals } from './pages.ts'
import { PrefixLimits } from './prefix-limits.ts'
import type { QuotaUse } from './quota-lists.ts'
import { piecesOf } from './snapshot-lines.ts'
import { StoreReader } from './store-reader.ts'

/** A decree's change to a key, as reported to watches. `value` is null if the key was deleted. */
export interface KeyChange {
  readonly key: string
  readonly value: string | null
  /** The number of the decree. */
  readonly version: number
}
/**
 * A lock's holders after a decree. A holder's `token` is the number of the decree that granted it the lock, so new
 * holders have this decree's number.
 */
export interface LockChange {
  readonly lock: string
  readonly holders: readonly { readonly token: number; readonly value: string; readonly lease: number }[]
}
export type Change = KeyChange | LockChange

/** A key with its value and version, and its remaining TTL and lease if it has them. */
export interface StoredKey {
  readonly key: string
  readonly value: string
  readonly version: number
  readonly ttlMs?: number
  readonly lease?: number
}

/** A key and its entry before a write, kept to undo the write or report the change. */
interface Written {
  readonly key: string
  readonly before: Readonly<Omit<Entry, 'sortKey'>> | undefined
}

const NO_ENTRY: GetAnswer = { value: null, version: null }

/**
 * The built-in law: a key-value store in which each value has a version. The folder `operations` defines the JSON of
 * its decrees, questions and answers.
 */
export class KeyValueLaw implements Law {
  static readonly NAME = KEY_VALUE
  readonly name = KeyValueLaw.NAME
  readonly version = 1
  private readonly keysMax: number | null
  private readonly unitsMax: number
  private entries = new Entries()
  /** The total UTF-16 code units of all keys and values. */
  private units = 0
  /** The estimated memory of all entries. */
  private bytes = 0
  private level = FIRST_LEVEL
  /** The memory limit for keys, leases and locks; null if the constructor's limits apply instead. */
  private bytesMax: number | null = null
  private prefixes = new PrefixLimits()
  private leases = new Leases(this.prefixes)
  private records = new IdempotencyRecords()
  private clock = UNSWEPT
  /** The writes of the current decree; null unless a transaction or `onChanges` needs them. */
  private written: Written[] | null = null

  /**
   * Called once while applying a decree that changed something, with each changed key and lock listed once. `operation`
   * is the one that made the changes. The callback must not throw, or apply a decree to this law.
   */
  onChanges: ((number: number, changes: readonly Change[], operation?: Operation | null) => void) | null = null
  /** @internal Whether `onChanges` also reports locks. Each change of a lock lists all of its holders. */
  tellsLocks = true
  /** @internal Called with a key's old value and version before it is overwritten or deleted. */
  onReplacing: ((key: string, value: string, version: number) => void) | null = null

  /**
   * Both limits must be the same on every priest.
   * @param keysMax the maximum number of keys; by default {@link KEYS_MAX}, or unlimited if there is a memory limit
   * @param unitsMax the maximum code units of all keys and values; applies if there is no memory limit
   */
  constructor(keysMax?: number, unitsMax = UNITS_MAX) {
    this.keysMax = keysMax ?? null
    this.unitsMax = unitsMax
  }

  /** Sets the feature level at which the parliament was founded, and that level's default memory limit. */
  founded(level: number): void {
    this.level = level
    this.records.setLevel(level)
    this.bytesMax = level > FIRST_LEVEL ? MEMORY_MAX_DEFAULT : null
  }

  /**
   * Records that a decree raised the feature level. The limits do not change.
   * @param time the latest decree timestamp, in ms
   */
  raised(level: number, time = 0): void {
    // HISTORY_LEVEL raises the cap on how far one sweep (the decree that deletes expired keys) advances the TTL clock.
    // Keys written since the last sweep had their expiry computed under the old cap. Discard the time since that sweep,
    // or they could expire early.
    if (this.level < HISTORY_LEVEL && level >= HISTORY_LEVEL && this.expiringCount > 0)
      this.clock = { at: this.clock.at, sweptAt: Math.max(this.clock.sweptAt, time) }
    this.level = level
    this.records.setLevel(level)
  }

  /**
   * Applies an operation, and returns its encoded answer.
   * @param time the decree's timestamp on the parliament's own clock, in ms
   * @param asker the sender's account or rights-file entry; null for the main secret. An account sees other owners'
   * leases as ended
   * @param earlier the session's earlier petitions, to which a transaction's conditions may refer
   * @param writable the prefixes that `asker` may write, if it is an account
   */
  apply(
    decree: Uint8Array,
    number: number,
    time = 0,
    asker: string | null = null,
    earlier?: EarlierPetitions,
    writable?: readonly string[],
  ): Uint8Array {
    const read = readOperation(decree, this.level)
    if (typeof read === 'string') return encodeJson({ refused: read })
    const tag = this.level < IDEMPOTENCY_LEVEL ? null : tagOf(decree)
    if (tag === null && read.op === 'put' && !('lease' in read)) return this.applyPut(read, number)
    const operation = 'then' in read ? withVersions(read, earlier) : this.resolved(read)
    const attaches = isAttachedForm(decree)
    const carryOut = (): Answer => {
      const result = this.telling(
        number,
        () => this.carryOut(operation, { number, time }, asker, attaches, writable),
        operation,
      )
      return typeof result === 'string' ? { refused: result } : result
    }
    const answer = tag === null ? carryOut() : this.once(tag, operation, { number, time }, asker, carryOut)
    // The answer to a repeated cas has its value, which may fit into a frame only if it is attached. Other
    // repeats are short, and a transaction's values would lie too deep for the attached form.
    const mayAttach = operation.op === 'cas' && this.level >= PACKED_RECORDS_LEVEL
    if ('refused' in answer && !(mayAttach && answer.refused === REPEATED)) return encodeJson(answer)
    return attaches ? encodeAttached(answer) : encodeJson(answer)
  }

  /** @internal Turns an `abandon` into the `end` of its lease, or of lease 0, which never exists. */
  resolved(operation: Operation): Exclude<Operation, Abandon> {
    return operation.op === 'abandon' ? { op: 'end', lease: this.leases.withHandle(operation.handle) ?? 0 } : operation
  }

  /**
   * Applies an operation with a tag. A request for a lock has one record, that of its `lease` or `acquire`. The tag on
   * its other operations only names that request.
   */
  private once(tag: Tag, operation: Operation, now: Moment, owner: string | null, carryOut: () => Answer): Answer {
    const { number, time } = now
    // Another attempt may have got the lock and lost it since. A late attempt must not take it a second time.
    if (operation.op === 'lock' || operation.op === 'share')
      return this.leases.renewed(operation.lease) === null ? { refused: leaseEnded(operation.lease) } : carryOut()
    if (operation.op !== 'end')
      return this.records.once(
        tag,
        operation,
        { owner, number, reading: readingOf(this.clock, time, this.level) },
        carryOut,
      )
    const { lease, askedIn = 0 } = operation
    // Another attempt may have told its caller of a grant, so a lease that has ever got its lock is not withdrawn.
    const onlyWaits = this.hasLease(lease, owner) && this.leases.renewed(lease)?.locks.length === 0
    return onlyWaits && this.records.withdraw(tag, lease, askedIn, number) ? carryOut() : { ended: false }
  }

  /**
   * Fast path for the most frequent decree, a put without a lease. It changes one key, so no changes need collecting.
   */
  private applyPut(put: Put, version: number): Uint8Array {
    const { key, value } = put
    const refusal = this.put(key, value, version)
    if (refusal !== null) return encodeJson({ refused: refusal })
    this.onChanges?.(version, [{ key, value, version }], put)
    return encodePutAnswer(version)
  }

  private carryOut(
    operation: Exclude<Operation, Abandon>,
    now: Moment,
    asker: string | null,
    attaches: boolean,
    writable?: readonly string[],
  ): Answer | Reason {
    const foreign = asker === null ? null : this.answerForForeignLease(operation, asker, writable)
    if (foreign !== null) return foreign
    const { leases } = this
    const { number } = now
    switch (operation.op) {
      case 'put': {
        const { key, value } = operation
        const lease = 'lease' in operation ? operation.lease : 0
        return this.put(key, value, number, lease) ?? { version: number }
      }
      case 'delete':
        return { deleted: this.delete(operation.key) }
      case 'cas': {
        const { key, to } = operation
        const entry = this.entries.get(key)
        if (!matches(operation, entry)) return { ok: false, ...this.stored(entry, now.time) }
        return this.put(key, to, number) ?? { ok: true, value: to, version: number }
      }
      case 'limit':
        this.bytesMax = operation.bytes
        return { limit: operation.bytes, used: this.bytes + this.leases.bytes }
      case 'limitRecords':
        return this.records.limit(operation.bytes)
      case 'limitPrefix':
        return this.prefixes.set(operation, this.level, this.entries, leases)
      case 'lease':
        return this.beginLease(operation, number, asker, writable)
      case 'acquire':
        return this.acquire(operation, now, asker, writable)
      case 'end': {
        const { lease } = operation
        const ended = leases.has(lease)
        leases.end(lease, now)
        if (ended) this.deleteKeysOf(lease, DELETED_MAX)
        return { ended }
      }
      case 'lock':
      case 'share':
      case 'steal':
        return this.requestLock(operation, now)
      case 'free':
        return { freed: leases.free(operation, now) }
      case 'freeToken':
        return leases.freeToken(operation, now)
      case 'unlock':
        return { released: leases.release(operation.lock, operation.lease, now) }
      default:
        return this.transact(operation, now, attaches)
    }
  }

  private beginLease(
    { ttl, quota, handle }: Pick<Acquire, 'ttl' | 'quota' | 'handle'>,
    lease: number,
    asker: string | null,
    writable?: readonly string[],
  ): LeaseAnswer | Reason {
    if (handle !== undefined && this.leases.withHandle(handle) !== undefined) return 'another lease has this "handle"'
    const prefixes = writable ?? (quota === undefined ? [] : [quota])
    const refusal = this.refusalByLeaseQuota(asker, prefixes) ?? this.refusalForLeases(leaseBytes(asker))
    if (refusal === null) this.leases.grant(lease, ttl, asker, handle)
    return refusal ?? { lease }
  }

  private requestLock(request: AnyLockRequest, now: Moment): LockAnswer | Reason {
    const refusalFor = (bytes: number) => this.refusalByLockQuota(request, bytes) ?? this.refusalForLeases(bytes)
    return this.leases.request(request, now, refusalFor)
  }

  private acquire(asked: Acquire, now: Moment, asker: string | null, writable?: readonly string[]): Answer | Reason {
    const { lock, permits, value, wait, shared, seen = now.number } = asked
    const request = { op: shared ? 'share' : 'lock', lock, lease: now.number, permits, value, wait } as const
    if (this.leases.isFailedTry(request)) return { token: null }
    const begun = this.beginLease(asked, now.number, asker, writable)
    // A late attempt must not get the lock after a repeat has told their caller that the request is over.
    if (typeof begun === 'string' || seen < this.records.givenUpIn) return begun
    const placed = this.requestLock(request, now)
    if (typeof placed !== 'string') return { ...begun, ...placed }
    this.leases.end(now.number, now)
    return placed
  }

  /**
   * If `operation` uses a lease that `asker` does not own, or releases what `asker` may no longer write, answers as if
   * that lease had ended. Otherwise returns null.
   */
  private answerForForeignLease(
    operation: Operation,
    asker: string,
    writable?: readonly string[],
  ): Answer | Reason | null {
    const refusalOf = (user: Operation | TransactOperation) =>
      'lease' in user && !this.hasLease(user.lease, asker) ? leaseEnded(user.lease) : null
    if ('then' in operation) {
      const ok = this.allHold(operation.if)
      if (typeof ok === 'string') return ok
      const steps = ok ? operation.then : operation.else
      return steps.map(refusalOf).find((refusal) => refusal !== null) ?? null
    }
    const refusal = refusalOf(operation)
    const { ifForeignLease = refusal } = rowOfOperation(operation)
    return refusal === null && !this.releasesBeyond(operation, writable) ? null : ifForeignLease
  }

  /**
   * @internal Whether `operation` ends a lease that has a key or lock outside an account's prefixes `writable`, or
   * frees such a lock. Leaving a lock's queue frees nothing.
   */
  releasesBeyond(operation: Operation, writable?: readonly string[]): boolean {
    if (writable === undefined || this.level < DISOWNING_LEVEL) return false
    if (operation.op === 'end') return !this.leases.isWithin(operation.lease, writable)
    if (operation.op !== 'unlock' || writable.some((prefix) => operation.lock.startsWith(prefix))) return false
    return this.leases.holdersOf(operation.lock).some(({ lease }) => lease === operation.lease)
  }

  /** @internal Takes from a removed account what it owns by name. */
  disown(account: string): void {
    this.leases.orphan(account)
    this.records.dropAllOf(account)
  }

  /** Writes a key and returns null, or changes nothing and returns the reason for the refusal. */
  private put(key: string, value: string, version: number, lease = 0): Reason | null {
    if (lease !== 0 && !this.leases.has(lease)) return leaseEnded(lease)
    const entry = this.entries.get(key)
    if (entry === undefined) {
      const refusal = this.refusalForKeys(this.entries.size + 1)
      if (refusal !== null) return refusal
    }
    const more = value.length + (entry === undefined ? key.length : -entry.value.length)
    const bytes = bytesOf(key, value, 0)
    const moreBytes = bytes - (entry?.bytes ?? 0)
    const refusal =
      this.prefixes.refusalFor(key, moreBytes) ?? this.refusalForSize(this.units, more, this.bytes, moreBytes)
    if (refusal !== null) return refusal
    this.write(key, entry, value, version, bytes, lease, 0)
    return null
  }

  private get keysAllowed(): number {
    return this.keysMax ?? (this.bytesMax === null ? KEYS_MAX : Number.POSITIVE_INFINITY)
  }

  /** Returns a refusal if a total of `keys` keys would exceed the limit. */
  private refusalForKeys(keys: number): Reason | null {
    const keysMax = this.keysAllowed
    return keys > keysMax ? `there are ${keysMax} keys already: delete one before you put a new one` : null
  }

  /** A change that adds nothing is always allowed, so that a store above its limit can still shrink. */
  private refusalForSize(units: number, moreUnits: number, bytes: number, moreBytes: number): Reason | null {
    const { bytesMax, unitsMax } = this
    if (bytesMax === null)
      return moreUnits > 0 && units + moreUnits > unitsMax
        ? `keys and values have ${unitsMax} characters at most: delete some before you put more`
        : null
    return moreBytes > 0 && bytes + this.leases.bytes + moreBytes > bytesMax ? memoryExceeded(bytesMax) : null
  }

  /**
   * Returns a refusal if leases and locks may not grow by `moreBytes`. A parliament founded at feature level 1 may have
   * no memory limit; the default limit then applies to leases and locks alone.
   */
  private refusalForLeases(moreBytes: number): Reason | null {
    const { bytesMax, leases } = this
    if (this.level >= EXPIRY_LEVEL && leases.bytes + moreBytes <= LEASES_ROOM_BYTES) return null
    if (bytesMax !== null) return this.refusalForSize(0, 0, this.bytes, moreBytes)
    return leases.bytes + moreBytes > MEMORY_MAX_DEFAULT ? memoryExceeded(MEMORY_MAX_DEFAULT) : null
  }

  private refusalByLeaseQuota(asker: string | null, writable: readonly string[]): Reason | null {
    if (asker === null || this.level < LOCK_QUOTAS_LEVEL) return null
    return this.prefixes.refusalForLeases(asker, writable, this.leases.bytesOf(asker) + leaseBytes(asker))
  }

  /** @internal The prefix whose limit bounds the leases of a client that may write `writable`, if there is one. */
  leaseQuotaOf(writable: readonly string[]): string | undefined {
    return this.level < LOCK_QUOTAS_LEVEL ? undefined : this.prefixes.limitForLeases(writable)?.prefix
  }

  /** A steal is judged by its net effect, so that leaked locks can be taken over where no new one fits. */
  private refusalByLockQuota({ op, lock }: AnyLockRequest, moreBytes: number): Reason | null {
    if (this.level < LOCK_QUOTAS_LEVEL) return null
    const evicted = op === 'steal' ? this.leases.holdersOf(lock) : []
    const freedBytes = evicted.reduce((bytes, { value }) => bytes + placeBytes(lock, value), 0)
    return this.prefixes.refusalForLock(lock, moreBytes - freedBytes)
  }

  /** Writes a key without checking any limit. @param entry the key's entry before this write */
  private write(
    key: string,
    entry: Entry | undefined,
    value: string,
    version: number,
    bytes: number,
    lease: number,
    endsAt: number,
  ): void {
    if (this.written !== null) this.written.push({ key, before: entry && { ...entry } })
    if (entry !== undefined) this.onReplacing?.(key, entry.value, entry.version)
    const leaseBefore = entry === undefined ? 0 : entry.lease
    this.units += value.length + (entry === undefined ? key.length : -entry.value.length)
    this.count(key, bytes - (entry === undefined ? 0 : entry.bytes))
    this.entries.set(key, entry, value, version, bytes, lease, endsAt)
    if (lease !== leaseBefore) this.changeLease(key, leaseBefore, lease)
    this.checkMemory()
  }

  private count(key: string, moreBytes: number): void {
    if (moreBytes === 0) return
    this.bytes += moreBytes
    this.prefixes.count(key, moreBytes)
  }

  /**
   * Sanity-checks the memory totals. A priest that loads a snapshot recounts them from scratch. If the running totals
   * had drifted, it would refuse different writes than its peers.
   */
  private checkMemory(): void {
    const { units, entries } = this
    const ofTexts = this.bytes - ENTRY_BYTES * entries.size - EXPIRY_BYTES * entries.expiringCount
    invariant(units <= ofTexts && ofTexts <= 2 * units, 'each character of a key or value counts as one or two bytes')
    invariant(entries.size > 0 || units === 0, 'no characters are counted where there are no keys')
  }

  private changeLease(key: string, from: number, to: number): void {
    const sortKey = this.entries.get(key)?.sortKey ?? ''
    if (from !== 0) this.leases.disown(from, sortKey)
    if (to !== 0) this.leases.own(to, sortKey)
  }

  private delete(key: string): boolean {
    const entry = this.entries.get(key)
    if (entry === undefined) return false
    if (this.written !== null) this.written.push({ key, before: { ...entry } })
    this.onReplacing?.(key, entry.value, entry.version)
    this.units -= key.length + entry.value.length
    this.count(key, -entry.bytes)
    if (entry.lease !== 0) this.leases.disown(entry.lease, entry.sortKey)
    this.entries.delete(key, entry)
    this.checkMemory()
    return true
  }

  /** Runs `work`, and reports the keys and locks that it changed to {@link onChanges}. */
  private telling<T>(number: number, work: () => T, operation: Operation | null = null): T {
    if (this.onChanges === null) return work()
    const locks = this.tellsLocks ? new Set<string>() : null
    this.leases.noteChangesIn(locks)
    this.written = []
    const result = work()
    const changes = this.changesOfKeys(this.written, number)
    if (locks !== null) for (const lock of locks) changes.push(this.changeOfLock(lock))
    this.leases.noteChangesIn(null)
    this.written = null
    if (changes.length > 0) this.onChanges(number, changes, operation)
    return result
  }

  private changesOfKeys(written: readonly Written[], number: number): Change[] {
    const changes: Change[] = []
    const told = written.length > 1 ? new Set<string>() : null
    for (const { key, before } of written) {
      if (told?.has(key)) continue
      told?.add(key)
      const value = this.entries.get(key)?.value ?? null
      if (value !== null || before !== undefined) changes.push({ key, value, version: number })
    }
    return changes
  }

  private changeOfLock(lock: string): LockChange {
    return { lock, holders: this.leases.holdersOf(lock).map(({ token, value, lease }) => ({ token, value, lease })) }
  }

  private transact(
    { if: conditions, then, else: otherwise }: Transact,
    now: Moment,
    attaches: boolean,
  ): TransactAnswer | Reason {
    const ok = this.allHold(conditions)
    if (typeof ok === 'string') return ok
    const steps = ok ? then : otherwise
    const { units, bytes } = this
    this.prefixes.beginTransaction()
    const keys = this.entries.size
    const writtenBefore = this.written
    const written: Written[] = []
    this.written = written
    const results = this.resultsOf(steps, now, attaches)
    const excess = () =>
      (this.entries.size > keys ? this.refusalForKeys(this.entries.size) : null) ??
      this.prefixes.refusalOfTransaction() ??
      this.refusalForSize(units, this.units - units, bytes, this.bytes - bytes)
    // A counter that exists may always count, or a full prefix would stop a rate limit at 9 or 99. It has at most 17
    // characters, so it exceeds a limit by little.
    const onlyCounts =
      this.level >= COUNTERS_LEVEL &&
      this.entries.size === keys &&
      steps.every((step) => 'increment' in step || 'get' in step)
    const refusal = typeof results === 'string' ? results : onlyCounts ? null : excess()
    this.prefixes.endTransaction()
    if (refusal !== null) this.undo(written)
    else writtenBefore?.push(...written)
    this.written = writtenBefore
    return refusal ?? { ok, results: typeof results === 'string' ? [] : results }
  }

  /** Evaluates the conditions in order, up to the first that is false or compares a value that is not a counter. */
  private allHold(conditions: Transact['if']): boolean | Reason {
    for (const condition of conditions) {
      const holds = this.holds(condition)
      if (holds !== true) return holds
    }
    return true
  }

  private holds(condition: Transact['if'][number]): boolean | Reason {
    if ('after' in condition) return false
    if ('held' in condition) return this.leases.isHeld(condition.held, condition.token)
    if ('count' in condition) return this.isUnchanged(condition)
    const entry = this.entries.get(condition.key)
    if (isCounterCondition(condition)) return isWithinBounds(condition, entry?.value)
    return 'is' in condition ? (entry?.value ?? null) === condition.is : entry?.version === condition.version
  }

  private isUnchanged(range: RangeCondition): boolean {
    let count = 0
    let newest = 0
    const { start, end } = spanOfRange(range)
    for (const { sortKey, version } of this.entries.from(start)) {
      if (sortKey >= end) break
      if (++count > range.count) return false
      newest = Math.max(newest, version)
    }
    return count === range.count && newest === range.newest
  }

  private resultsOf(
    operations: readonly TransactOperation[],
    now: Moment,
    attaches: boolean,
  ): readonly TransactResult[] | Reason {
    const { number, time } = now
    const results: TransactResult[] = []
    let left = DELETED_MAX
    let answerBytes = 0
    for (const operation of operations) {
      if ('put' in operation) {
        const { put: key, value, lease = 0, ttlMs, keepTtl, keepLease } = operation
        if (lease !== 0 && !this.leases.has(lease)) return leaseEnded(lease)
        const entry = this.entries.get(key)
        const endsAt = keepTtl ? endOf(entry) : this.endAfter(ttlMs, time)
        this.write(
          key,
          entry,
          value,
          number,
          bytesOf(key, value, endsAt),
          keepLease ? (entry?.lease ?? 0) : lease,
          endsAt,
        )
        results.push({ version: number })
      } else if ('increment' in operation) {
        const result = this.increment(operation, now)
        if (typeof result === 'string') return result
        results.push(result)
      } else if ('delete' in operation) results.push({ deleted: this.delete(operation.delete) })
      else if ('get' in operation) {
        const result = this.stored(this.entries.get(operation.get), time)
        answerBytes += attaches ? attachedBytes(result.value) : jsonLength(result.value)
        if (answerBytes > TRANSACT_ANSWER_BYTES_MAX) return ANSWER_TOO_LONG
        results.push(result)
      } else {
        const result = this.deletePrefix(operation.deletePrefix, left)
        left -= result.deleted
        results.push(result)
      }
    }
    return results
  }

  private increment({ increment: key, by = 1, ttlMs }: TransactIncrement, now: Moment): TransactResult | Reason {
    const { number: version, time } = now
    const entry = this.entries.get(key)
    const value = incremented(key, entry?.value, by)
    if (typeof value === 'string') return value
    const endsAt = entry === undefined ? this.endAfter(ttlMs, time) : endOf(entry)
    const text = String(value)
    this.write(key, entry, text, version, bytesOf(key, text, endsAt), entry?.lease ?? 0, endsAt)
    return endsAt === 0 ? { value, version } : { value, version, ttlMs: this.leftUntil(endsAt, time) }
  }

  /** Returns the TTL clock's reading at which a key written at `time` expires; 0 for never. */
  private endAfter(ttlMs: number | undefined, time: number): number {
    return ttlMs === undefined ? 0 : readingOf(this.clock, time, this.level) + ttlMs
  }

  /** Returns the remaining TTL. It is at least 1 ms, since an expired key stays readable until a decree deletes it. */
  private leftUntil(endsAt: number, time: number): number {
    return Math.max(1, endsAt - readingOf(this.clock, time, this.level))
  }

  private deletePrefix(prefix: string, max: number): { readonly deleted: number; readonly more: boolean } {
    const keys: string[] = []
    for (const [key] of this.entries.inOrder(prefix)) {
      if (keys.length > max || !key.startsWith(prefix)) break
      keys.push(key)
    }
    const deleted = Math.min(keys.length, max)
    for (const key of keys.slice(0, deleted)) this.delete(key)
    return { deleted, more: keys.length > deleted }
  }

  private undo(written: readonly Written[]): void {
    this.written = null
    for (const { key, before } of written.toReversed()) {
      if (before === undefined) this.delete(key)
      else
        this.write(key, this.entries.get(key), before.value, before.version, before.bytes, before.lease, endOf(before))
    }
  }

  /** @returns how many keys were deleted */
  private deleteKeysOf(lease: number, max: number): number {
    const keys = this.leases.keysOf(lease, max)
    for (const key of keys) this.delete(key)
    return keys.length
  }

  /**
   * Ends leases that were not renewed. One decree has a budget, the work of deleting `DELETED_MAX` keys. A lease ends
   * as a whole, so the last one may exceed it. Within that budget the decree also grants freed locks and deletes the
   * keys of ended leases, including those left by earlier decrees.
   * @returns the leases that this call ended
   */
  expire(leases: readonly number[], number: number, time: number): readonly number[] {
    return this.telling(number, () => {
      const now = { number, time }
      const ended: number[] = []
      let left = DELETED_MAX
      for (const lease of leases) {
        if (left <= 0) break
        if (!this.leases.has(lease)) continue
        left -= this.leases.costOf(lease)
        this.leases.end(lease, now)
        ended.push(lease)
      }
      left = this.leases.grantFree(left, now)
      for (let next = this.leases.oldestEnded; next !== undefined && left > 0; next = this.leases.oldestEnded)
        left -= this.deleteKeysOf(next, left)
      return ended
    })
  }

  /**
   * Whether ended leases still have keys, or free locks have waiters. The president then proposes further `expire`
   * decrees, possibly with no leases, until the cleanup is done.
   */
  get isUnfinished(): boolean {
    return this.leases.isUnfinished
  }

  /**
   * Returns the live leases with an id of at least `number`, and their TTLs in ms. A lease's id is its decree number.
   */
  leasesFrom(number: number): Iterable<{ readonly lease: number; readonly ttl: number }> {
    return this.leases.from(number)
  }

  /**
   * Whether a lease is alive and `asker` may use it. A lease appears ended to all but the account or rights-file entry
   * that created it. Otherwise anyone could guess its id and end it, deleting its keys and freeing its locks.
   * @param asker as for {@link apply}. The main secret may use any lease
   */
  hasLease(lease: number, asker: string | null = null): boolean {
    return asker === null ? this.leases.has(lease) : this.leases.ownerOf(lease) === asker
  }

  /** @internal The names of the locks that a lease holds. */
  locksHeldBy(lease: number): string[] {
    return this.leases.renewed(lease, true)?.locks.map(({ lock }) => lock) ?? []
  }

  /** @internal Whether a lease holds a lock or waits for it. */
  hasPlace(lock: string, lease: number): boolean {
    return this.leases.hasPlace(lock, lease)
  }

  /** Whether all keys and locks of a lease begin with one of the prefixes. */
  isLeaseWithin(lease: number, prefixes: readonly string[]): boolean {
    return this.leases.isWithin(lease, prefixes)
  }

  /**
   * Applies a sweep decree: advances the TTL clock, and deletes up to `DELETED_MAX` expired keys.
   * @param time the decree's timestamp
   * @param isFirst whether this is the first sweep of its ballot
   * @returns the number of deleted keys
   */
  sweep(number: number, time: number, isFirst: boolean): number {
    this.clock = swept(this.clock, time, isFirst, this.level)
    this.records.sweep(this.clock.at, (decree) => this.leases.has(decree))
    // Times are whole ms, so a key whose expiry equals the clock may have a fraction of a ms left, and is kept.
    const due = this.entries.endingBefore(this.clock.at, DELETED_MAX)
    this.telling(number, () => {
      for (const key of due) this.delete(key)
    })
    return due.length
  }

  /** How many keys have a time to live. */
  get expiringCount(): number {
    return this.entries.expiringCount
  }

  /** @internal How many records of idempotency keys there are, their memory, and the heap that their index takes. */
  get recordUse(): IdempotencyRecords['use'] {
    return this.records.use
  }

  /** @internal The memory that the records may take in all. */
  get recordLimitBytes(): number {
    return this.records.limitBytes
  }

  /** @internal */
  get recordBudgets(): RecordBudgetUse[] {
    return this.records.budgets
  }

  /**
   * Returns how long ago, in ms, the earliest undeleted key expired; 0 if no key has expired.
   * @param time a decree timestamp; by default that of the last decree that checked for expired keys
   */
  overdueMs(time = 0): number {
    return Math.max(0, -this.dueInMs(time))
  }

  /**
   * @internal Returns the ms from the decree timestamp `time` until the next key or idempotency record expires;
   * negative if it already has, and infinite if there is none.
   */
  dueInMs(time: number): number {
    return Math.min(this.entries.firstEnd, this.records.firstEnd) - readingOf(this.clock, time, this.level)
  }

  /** @internal The timestamp from which the next sweep (the decree that deletes expired keys) measures elapsed time. */
  get sweptAt(): number {
    return this.clock.sweptAt
  }

  /**
   * Answers a read-only question.
   * @param time the latest decree timestamp, in ms
   * @param asker as for {@link apply}
   * @param quietMs how much time has gone by since `time`, which counts towards the age of a lock
   */
  query(question: Uint8Array, time = 0, asker: string | null = null, quietMs = 0): Uint8Array {
    const read = readQuestion(question, this.level)
    if (typeof read === 'string') return encodeJson({ refused: read })
    return this.answerTo(
      read,
      'lock' in read || 'locks' in read ? time + quietMs : time,
      asker,
      isAttachedForm(question),
    )
  }

  /** @internal Like {@link query}, but limits the answer to a list question to `room` bytes. */
  queryWithin(room: number | undefined, question: Uint8Array, time = 0): Uint8Array {
    const read = readQuestion(question, this.level)
    const isList = typeof read === 'object' && 'list' in read
    return isList ? pageOfKeys(this.entries, read.list, isAttachedForm(question), room) : this.query(question, time)
  }

  private answerTo(question: Question, time: number, asker: string | null, attaches: boolean): Uint8Array {
    if ('list' in question) return pageOfKeys(this.entries, question.list, attaches)
    if ('lock' in question) return encodeJson(this.leases.stateOf(question, time, this.level))
    if ('locks' in question) return pageOfLocks(this.leases.locksIn(question.locks, time))
    if ('renew' in question)
      return pageOfRenewals(
        question.renew.map((lease) =>
          this.hasLease(lease, asker) ? this.leases.renewed(lease, question.queues) : null,
        ),
      )
    const entry = this.entries.get(question.key)
    const stored = this.stored(entry, time)
    const tellsLease = entry !== undefined && entry.lease !== 0 && this.level >= EXPIRY_LEVEL
    const answer = tellsLease ? { ...stored, lease: entry.lease } : stored
    return attaches ? encodeAttached(answer) : encodeJson(answer)
  }

  private stored(entry: Entry | undefined, time: number): GetAnswer {
    if (entry === undefined) return NO_ENTRY
    const { value, version, expiry } = entry
    return expiry === null ? { value, version } : { value, version, ttlMs: this.leftUntil(expiry.endsAt, time) }
  }

  /**
   * Yields all keys with a prefix, in order. No decree may be applied during the iteration.
   * @param time the decree timestamp from which remaining TTLs are counted, in ms
   * @internal
   */
  *storedKeys(prefix: string, time: number): Generator<StoredKey, undefined> {
    for (const [key, { value, version, expiry, lease }] of this.entries.inOrder(prefix)) {
      if (!key.startsWith(prefix)) return
      const ttl = expiry && { ttlMs: this.leftUntil(expiry.endsAt, time) }
      yield { key, value, version, ...ttl, ...(lease !== 0 && { lease }) }
    }
  }

  /** How many leases have not ended. */
  get leaseCount(): number {
    return this.leases.size
  }

  /** The number of locks that are held or waited for, and the total number of waiters. */
  get lockCount(): { readonly locks: number; readonly waiters: number } {
    return this.leases.lockCount
  }

  /** How full the store is. `usedPercent` refers to whichever limit is closest, which may be the number of keys. */
  get use(): { keys: number; usedBytes: number; limitBytes: number | null; usedPercent: number } {
    const { bytesMax, entries, leases } = this
    const usedBytes = this.bytes + leases.bytes
    const ofSize =
      bytesMax === null
        ? Math.max(percentOf(this.units, this.unitsMax), percentOf(leases.bytes, MEMORY_MAX_DEFAULT))
        : percentOf(usedBytes, bytesMax)
    const usedPercent = Math.max(ofSize, percentOf(entries.size, this.keysAllowed))
    return { keys: entries.size, usedBytes, limitBytes: bytesMax, usedPercent }
  }

  /** The memory use of each prefix that has a limit, sorted by prefix. */
  get prefixUse(): QuotaUse[] {
    return this.quotasWithin([''])
  }

  /** @internal The part of {@link prefixUse} whose prefixes begin with one of `starts`. */
  quotasWithin(starts: readonly string[]): QuotaUse[] {
    return this.prefixes.within(starts).map(({ prefix, usedBytes, lockBytes: counted, limitBytes }) => {
      const lockBytes = this.level < LOCK_QUOTAS_LEVEL ? 0 : counted
      const usedPercent = percentOf(Math.max(usedBytes, lockBytes), limitBytes)
      if (lockBytes === 0) return { prefix, usedBytes, limitBytes, usedPercent }
      return { prefix, usedBytes, limitBytes, lockBytes, usedPercent }
    })
  }

  /** @internal The memory of an account's leases, excluding their locks. */
  leaseBytesOf(account: string): number {
    return this.leases.bytesOf(account)
  }

  /**
   * A running total of the memory that decrees have replaced. A {@link copy} keeps replaced data alive, so the growth
   * of this total since the copy roughly bounds the copy's memory cost.
   */
  get replacedBytes(): number {
    return this.entries.replacedBytes + this.leases.replacedBytes
  }

  /** Like {@link replacedBytes}, for copies made with {@link copyOfKeys}. */
  get replacedBytesOfKeys(): number {
    return this.entries.replacedBytes
  }

  /**
   * Copies the keys, leases and locks in constant time. Decrees applied to the original or the copy do not affect the
   * other. The copy has no idempotency records.
   */
  copy(): KeyValueLaw {
    const copy = this.copyOfKeys(true)
    copy.leases = this.leases.copy(copy.prefixes)
    return copy
  }

  /**
   * Returns a copy without leases and locks, which is valid only for reading keys.
   * @param hasCache whether it speeds up lookups of single keys, which takes most of a new copy's memory
   */
  copyOfKeys(hasCache = false): KeyValueLaw {
    const copy = new KeyValueLaw(this.keysMax ?? undefined, this.unitsMax)
    copy.entries = this.entries.copy(hasCache)
    copy.units = this.units
    copy.bytes = this.bytes
    copy.clock = this.clock
    copy.level = this.level
    copy.bytesMax = this.bytesMax
    copy.prefixes = new PrefixLimits(this.prefixes.uses)
    return copy
  }

  /**
   * Serialises the state as one JSON array per line:
   *
   * 1. A header with the law's name and version. From feature level 2 on it adds the level and the memory limit. The
   *    TTL clock follows if it has started or prefixes have limits. Last comes `[prefix,bytes]` for each such limit.
   * 2. The lines of {@link Leases.lines}, and those of {@link IdempotencyRecords.lines}.
   * 3. `[key,value,version]` for each key, in UTF-8 order. A key with a lease or a TTL has the lease, or 0, as a fourth
   *    value. A key with a TTL has its expiry time as a fifth.
   */
  snapshot(): Uint8Array {
    return joined(piecesOf(this.lines(this.records.lines())))
  }

  /** Returns {@link snapshot} as of this call, in lazily encoded chunks. Decrees may be applied meanwhile. */
  snapshotInPieces(): Iterable<Uint8Array> {
    return piecesOf(this.copy().lines(this.records.lines()))
  }

  private *lines(records: Iterable<readonly unknown[]>): Generator<readonly unknown[], undefined> {
    const { name, version, level, bytesMax } = this
    const { at, sweptAt } = this.clock
    const limits = this.prefixes.uses.map(({ prefix, limitBytes }) => [prefix, limitBytes])
    const clock = at + sweptAt + limits.length === 0 ? [] : [at, sweptAt]
    yield level === FIRST_LEVEL ? [name, version] : [name, version, level, bytesMax, ...clock, ...limits]
    yield* this.leases.lines()
    yield* records
    for (const run of this.entries.inRuns(PIECE_BYTES)) for (const entry of run) yield lineOf(entry)
  }

  restore(snapshot: Uint8Array): void {
    const restoring = this.restoreInPieces()
    restoring.add(snapshot)
    restoring.finish()
  }

  /** @internal */
  restoreInPieces(): Restoring {
    const reader = new StoreReader(this)
    return {
      add: (piece) => reader.add(piece),
      finish: () => {
        const store = reader.finish()
        this.prefixes = store.prefixes
        this.leases = store.leases
        this.records = store.records
        this.entries = store.entries
        this.clock = store.clock
        this.units = store.units
        this.bytes = store.bytes
        this.level = store.level
        this.bytesMax = store.bytesMax
      },
    }
  }
}

function lineOf({ sortKey, value, version, lease, expiry }: Entry): readonly unknown[] {
  const key = keyOf(sortKey)
  if (expiry !== null) return [key, value, version, lease, expiry.endsAt]
  return lease === 0 ? [key, value, version] : [key, value, version, lease]
}

const percentOf = (used: number, max: number): number => (max > 0 ? Math.floor((100 * used) / max) : 100)

const memoryExceeded = (bytesMax: number): Reason =>
  `keys and values may take ${bytesMax} bytes of memory, and this would exceed it: delete some, or set a higher limit`

const ANSWER_TOO_LONG = `the values that a transaction gets may have ${TRANSACT_ANSWER_BYTES_MAX} bytes: get fewer at once`

function matches(cas: Extract<Operation, { op: 'cas' }>, entry: Entry | undefined): boolean {
  if ('ifAbsent' in cas) return entry === undefined
  if ('if' in cas) return entry?.value === cas.if
  return entry?.version === cas.ifVersion
}
