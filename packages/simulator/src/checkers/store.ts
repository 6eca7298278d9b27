import {
  type BallotNumber,
  type Change,
  type DecreeEnvelope,
  decodeEnvelope,
  getQuestion,
  joined,
  type KeyValueLaw,
  LawExecutor,
  type LockState,
  type Operation,
  readOnceRefusal,
  readOperation,
  type SweepEnvelope,
  TTL_BALLOT_LEVEL,
  tagOf,
} from '@paxon/law'
import { type Decree, sameDecree } from '@paxon/synod'
import type { Verdict } from '../outcome.ts'
import { bodyOf, readJson, reportingKeyValueLaw } from '../world/law.ts'
import { difference, type Entry, mayGrant, permitsOf, StoreModel, shown } from './store-model.ts'
import { idOf, type Timeline } from './timeline.ts'

/** The replay continues from its own snapshot this often, so that anything that a snapshot omits shows soon. */
const RESTORE_EVERY = 23
/** A snapshot in pieces begins this often, and ends when the next one begins. */
const SAVE_EVERY = 11
/** The law counts whole milliseconds. */
const ROUNDING_MS = 2

/** A snapshot that was begun after decree `number`, and the bytes that it had at that moment. */
interface Saving {
  readonly number: number
  readonly right: Uint8Array
  readonly taken: Uint8Array[]
  readonly rest: IteratorObject<Uint8Array>
}

/**
 * Replays the decrees in the built-in law and in a {@link StoreModel}, and compares each answer and each change. It
 * also checks that no lease and no key runs out of time faster than the priests' clocks allow.
 */
export class StoreChecker {
  readonly model = new StoreModel()
  private readonly timeline: Timeline
  private readonly level: number
  private readonly verdict: Verdict
  private readonly clockRate: number
  private law: KeyValueLaw
  private executor: LawExecutor
  private changes: readonly Change[] = []
  /** The decree of each write, by session and number. */
  private readonly written = new Map<string, number>()
  /** By session, the highest number that any of its decrees has acknowledged. */
  private readonly acked = new Map<number, number>()
  /** By decree, when the first attempt of its write arrived. */
  private readonly askedAt = new Map<number, number>()
  /** The least remaining time that each TTL has shown. */
  private readonly leftMs = new WeakMap<object, number>()
  /** Whether the current decree is a sweep or an expiry that has taken effect. */
  private hasTakenEffect = false
  /** The highest round of a president that has named its ballot in a decree. */
  private namedRound = 0
  /** The last sweep that has taken effect, with the latest time of its ballot. */
  private lastSweep = { ballot: '', time: 0 }
  private hasLimits = false
  private hasForgotten = false
  private saving: Saving | null = null

  /** @param clockRate the speed of the fastest clock among the priests */
  constructor(timeline: Timeline, level: number, clockRate: number, verdict: Verdict) {
    this.timeline = timeline
    this.level = level
    this.clockRate = clockRate
    this.verdict = verdict
    ;[this.law, this.executor] = this.newLaw()
  }

  private newLaw(): [KeyValueLaw, LawExecutor] {
    const law = reportingKeyValueLaw(
      (leases, number) => this.expired(number, leases),
      () => {
        this.hasTakenEffect = true
      },
    )
    law.onChanges = (_, changes) => {
      this.changes = changes
    }
    return [law, new LawExecutor(law, { seats: [], alpha: 1, level: this.level })]
  }

  check(decrees: readonly Decree[]): void {
    for (const [index, decree] of decrees.entries()) {
      const number = index + 1
      this.changes = []
      this.hasTakenEffect = false
      const outcome = this.executor.apply(number, decree)
      const envelope = decree.length === 0 ? null : decodeEnvelope(decree)
      this.hasForgotten ||= envelope?.kind === 'forget'
      if (envelope?.kind === 'presides' || envelope?.kind === 'expire' || envelope?.kind === 'sweep')
        this.named(number, envelope.ballot)
      if (envelope?.kind === 'sweep' && this.hasTakenEffect) this.swept(number, envelope)
      if (envelope?.kind === 'decree')
        this.acked.set(envelope.session, Math.max(envelope.acked, this.acked.get(envelope.session) ?? 0))
      if (envelope?.kind === 'decree' && outcome.kind === 'answered' && outcome.number === number)
        this.applied(number, envelope, outcome.bytes)
      this.compareChanges(number)
      if (number % RESTORE_EVERY === 0) this.restore(number)
      this.save(number)
      if (!this.verdict.isClean) return
    }
    this.endSaving()
  }

  /**
   * A priest goes on applying decrees while it writes a snapshot, and none of them may show in it. Of every second
   * snapshot, the checker takes a piece after each decree. Of the others it takes none until the end.
   */
  private save(number: number): void {
    const { saving, executor } = this
    if (number % SAVE_EVERY === 0) {
      this.endSaving()
      const rest = Iterator.from(executor.snapshotInPieces())
      this.saving = { number, rest, taken: [], right: executor.snapshot() }
    } else if (saving !== null && saving.number % 2 === 0) {
      const piece = saving.rest.next()
      if (!piece.done) saving.taken.push(piece.value)
    }
  }

  private endSaving(): void {
    if (this.saving === null) return
    const { number, rest, taken, right } = this.saving
    if (!sameDecree(joined([...taken, ...rest]), right))
      this.verdict.wrong(`the snapshot of decree ${number} changes if more decrees are applied while it is written`)
  }

  private applied(number: number, write: DecreeEnvelope, bytes: Uint8Array): void {
    const { session, body } = write
    const acked = this.acked.get(session) ?? 0
    this.written.set(idOf(write), number)
    this.askedAt.set(number, this.timeline.attemptsOf(write)[0]?.arrivedAt ?? 0)
    const operation = readOperation(body, this.executor.level)
    const answer = readJson<{ refused?: unknown; ok?: boolean }>(bytes)
    // A refused transaction may have been carried out in part, and must have been undone.
    if (answer.refused !== undefined && typeof operation !== 'string' && 'then' in operation) this.compareKeys(number)
    // Other checkers judge repeats of tagged writes and refusals for lack of room. Here they must change nothing.
    const lacksRoom = this.hasLimits && /bytes/.test(`${answer.refused}`)
    if (typeof operation === 'string' || lacksRoom) return
    const [tag, what] = [tagOf(body), `the answer to ${textOfOperation(operation)}`]
    if (tag !== null && (operation.op === 'acquire' || operation.op === 'end'))
      return this.expect(number, what, answer, this.model.applyTagged(number, tag.id, operation))
    if (readOnceRefusal(bytes) !== null) return
    this.hasLimits ||= operation.op === 'limit' || operation.op === 'limitPrefix'
    // A chained write may also fail because the answer to its predecessor was dropped.
    const decreeOf = (seq: number) =>
      !answer.ok && (seq <= acked || this.hasForgotten) ? undefined : this.written.get(idOf({ session, seq }))
    const right = this.model.apply(number, operation, decreeOf)
    if (right !== null) this.expect(number, what, answer, right)
  }

  private named(number: number, [round]: BallotNumber): void {
    if (round < this.namedRound && this.hasTakenEffect)
      this.verdict.wrong(`decree ${number} of round ${round} takes effect after round ${this.namedRound} was named`)
    this.namedRound = Math.max(this.namedRound, round)
  }

  private expired(number: number, leases: readonly number[]): void {
    const { model } = this
    this.hasTakenEffect = true
    for (const lease of leases) {
      const since = Math.max(this.askedAt.get(lease) ?? 0, this.timeline.renewedAt(lease))
      const [ttlMs, ageMs] = [model.leases.after(number, lease), this.ageAt(number, since)]
      if (ttlMs === null || ageMs < ttlMs)
        this.verdict.wrong(`decree ${number} ends lease ${lease} of ${ttlMs} ms, which was renewed ${ageMs} ms ago`)
      model.end(number, lease)
    }
    for (const [name, lock] of model.locks.allAfter(number)) if (mayGrant(lock)) model.grant(number, name, lock)
  }

  /**
   * Checks the time that each key has left, so that a clock that runs fast shows long before a key expires. Only the
   * time between two sweeps of one ballot may count, since no process has measured any other.
   */
  private swept(number: number, sweep: SweepEnvelope): void {
    const ballot = sweep.ballot.join()
    const since = ballot === this.lastSweep.ballot ? this.lastSweep.time : sweep.time
    const measuredMs = Math.max(0, sweep.time - since)
    this.lastSweep = { ballot, time: since + measuredMs }
    const gone = new Set(this.changes.flatMap((change) => ('key' in change ? [change.key] : [])))
    for (const [key, { ttl }] of this.model.keys.allAfter(number)) {
      if (ttl === null) continue
      const leftMs = gone.has(key) ? 0 : this.leftOf(key)
      const ageMs = this.ageAt(number, this.askedAt.get(ttl.from) ?? 0)
      const stepMs = (this.leftMs.get(ttl) ?? 0) - leftMs
      if (stepMs < 0 || stepMs > measuredMs + ROUNDING_MS)
        this.verdict.wrong(`decree ${number} takes ${stepMs} ms from ${key}, and its president measured ${measuredMs}`)
      // Below that level, a key may expire early by the overlap of two terms.
      if (leftMs + ageMs < ttl.ms && this.executor.level >= TTL_BALLOT_LEVEL)
        this.verdict.wrong(`decree ${number} leaves ${key} ${leftMs} ms of ${ttl.ms}, ${ageMs} ms after its write`)
      this.leftMs.set(ttl, leftMs)
      if (gone.has(key)) this.model.keys.set(number, key, null)
    }
  }

  /** A key's remaining time as of the last sweep. */
  private leftOf(key: string): number {
    return readJson<{ ttlMs?: number }>(this.law.query(getQuestion(key))).ttlMs ?? 0
  }

  /** The most time that a priest can have measured from `since` until a decree took effect. */
  private ageAt(number: number, since: number): number {
    return Math.ceil((this.timeline.appliedAt(number) - since) * this.clockRate) + ROUNDING_MS
  }

  private compareChanges(number: number): void {
    const { keys, locks } = this.model
    const told = this.changes.flatMap((change) => ('key' in change ? [[change.key, change.value] as const] : []))
    const right = [...keys.changedBy(number)].map(([key, entry]) => [key, entry?.value ?? null] as const)
    if (told.length + right.length > 0) this.expect(number, 'its changes', new Map(told), new Map(right))
    for (const [key, entry] of keys.changedBy(number)) this.compareKey(number, key, entry)
    const toldLocks = this.changes.flatMap((change) => ('lock' in change ? [change.lock] : []))
    for (const name of new Set([...toldLocks, ...locks.changedBy(number).keys()])) {
      this.compareLock(number, name)
      const [before, after] = [number - 1, number].map((each) => this.model.lockAfter(each, name).holders)
      if (!toldLocks.includes(name)) this.expect(number, `holders of ${name} that no watch is told of`, after, before)
    }
  }

  private compareKeys(number: number): void {
    for (const [key, entry] of this.model.keys.allAfter(number))
      if (entry.lease !== null || entry.ttl !== null) this.compareKey(number, key, entry)
  }

  private compareKey(number: number, key: string, entry: Entry | null): void {
    const stored = this.ask<{ ttlMs?: number }>(getQuestion(key))
    this.expect(number, key, stored, { ...shown(entry), lease: entry?.lease ?? undefined })
    if (entry?.ttl == null) return
    const { ttl } = entry
    const leftMs = this.leftOf(key)
    if (ttl.from === number ? (stored.ttlMs ?? 0) > ttl.ms : leftMs !== this.leftMs.get(ttl))
      this.verdict.wrong(
        `after decree ${number}, ${key} has ${stored.ttlMs} ms left of the ${ttl.ms} that it was given`,
      )
    this.leftMs.set(ttl, leftMs)
  }

  private compareLock(number: number, name: string): void {
    const view = (places: readonly { lease: number; value: string; token?: number; shared?: boolean }[]) =>
      places.map(({ lease, value, token, shared }) => [lease, value, token, shared === true])
    const [got, right] = [this.ask<LockState>(bodyOf({ lock: name })), this.model.lockAfter(number, name)]
    this.expect(
      number,
      `the lock ${name}`,
      [view(got.holders), view(got.waiting), got.permits],
      [view(right.holders), view(right.waiting), right.holders.length === 0 ? null : permitsOf(right)],
    )
  }

  private restore(number: number): void {
    const snapshot = this.executor.snapshot()
    ;[this.law, this.executor] = this.newLaw()
    this.executor.restore(snapshot)
    if (!sameDecree(snapshot, this.executor.snapshot()))
      this.verdict.wrong(`the snapshot of decree ${number} changes when it is restored and saved again`)
    const { locks, leases } = this.model
    this.compareKeys(number)
    for (const [name] of locks.allAfter(number)) this.compareLock(number, name)
    const living = [...this.law.leasesFrom(1)].map(({ lease, ttl }) => [lease, ttl])
    this.expect(number, 'the leases', living, leases.allAfter(number))
  }

  private ask<Answer>(question: Uint8Array): Answer {
    return readJson<Answer>(this.law.query(question, this.executor.time))
  }

  private expect(number: number, what: string, got: unknown, right: unknown): void {
    const why = difference(got, right)
    if (why !== null) this.verdict.wrong(`decree ${number} gives as ${what}: ${why}`)
  }
}

const textOfOperation = (operation: Operation): string => JSON.stringify(operation).slice(0, 600)
