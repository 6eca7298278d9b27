import {
  type Answered,
  type DecreeOutcome,
  type LawExecutor,
  type Membership,
  readTime,
  TERMS_LEVEL,
  type Unanswered,
} from '@paxon/law'
import type { Ledger } from '@paxon/ledger'
import type { Clock } from '@paxon/messenger'
import {
  type Ballot,
  type BindingDigest,
  type Birth,
  type Decree,
  nameOf,
  type RollPlan,
  type Seat,
} from '@paxon/synod'
import type { PriestStatus, RollState } from '@paxon/wire'
import type { Log } from '../logging/log.js'
import { type Digest, Digests, digestText } from './digest-comparison.js'
import {
  type Halt,
  hasFailed,
  isHalted,
  type KeeperState,
  type LawGuard,
  releasedState,
  unguarded,
} from './law-state.js'
import { LawRebuild } from './replay.js'
import { errorOf, restoreLaw } from './restore-law.js'
import { rollPlanOf, rollStateOf } from './roll-conversions.js'

export interface LawKeeperOptions {
  readonly me: Birth
  /** As the log calls the law. */
  readonly lawName: string
  readonly executor: LawExecutor
  /** A snapshot of the executor from before it applied any decree. */
  readonly firstState: Uint8Array
  /** Only a law of the user's own has one. */
  readonly guard?: LawGuard | undefined
  readonly ledger: Ledger
  readonly clock: Clock
  /** The roll in force. */
  readonly roll: () => readonly Seat[]
  readonly log: Log
  /** This priest's own digests have changed; all peers must get them. */
  readonly onDigests: (digests: readonly Digest[]) => void
  /** The law has carried out a decree: for the first time, or again while it is rebuilt. */
  readonly onCarriedOut?: (number: number, decree: Decree, outcome: DecreeOutcome) => void
  /** The law is about to be rebuilt: what it has saved is wrong. @param mayBeEdited it contradicts the agreed past */
  readonly onWrong?: (mayBeEdited: boolean) => void
  /** The outcome of a decree that passed while the law was rebuilt. */
  readonly onApplied: (number: number, outcome: DecreeOutcome) => void
  readonly onState: (state: KeeperState) => void
  /** The decrees of this ledger are not those of a majority: this birth must not vote any more. */
  readonly onDoubt: (why: string) => void
  readonly onBroken: (error: Error) => void
}

/** Digests are compared at each multiple of this, at each new second of parliament time, and when the law is idle. */
const COMPARE_EVERY = 1_024
/** The law counts as idle after this time without a decree, ms. */
const REST_MS = 100
/**
 * The shortest time between two comparisons for a new second of parliament time, ms. While a priest catches up, days of
 * parliament time pass in an instant.
 */
const SECOND_MS_MIN = 500

/**
 * Applies passed decrees to the law, and compares digests of the decrees and of the law's answers with the other
 * priests:
 *
 * - If a majority has passed other decrees, the ledger of this priest is in doubt, and it must not vote any more.
 * - If a majority's laws gave other answers to the same decrees, or have saved another state, the law is put back to
 *   the last snapshot that a majority shares and rebuilt from the ledger, once.
 * - If its answers differ again, or no majority agrees on any, the user's law is not deterministic, and answers nothing
 *   any more.
 *
 * A law of the user's own is also held to its agreed past. It counts as `rebuilding` until it has reproduced
 * that, and is halted if it cannot.
 */
export class LawKeeper {
  /** The reason for the state `halted` or `waiting for a snapshot`. */
  halt: Halt | null = null
  private readonly guard: LawGuard
  /** The last decree of which a peer has sent digests. */
  private lastReceived = 0
  private readonly options: LawKeeperOptions
  private readonly digests: Digests
  private rebuild: LawRebuild | null = null
  private lawState: KeeperState = 'good'
  /** It was rebuilt because its answers differed. If they differ again, it is not deterministic. */
  private wasRebuilt = false
  /** It was rebuilt because its state differed, and none of its snapshots has agreed with a majority since. */
  private wasStateRebuilt = false
  /** The law may have a lower level again while it is rebuilt. */
  private highestLevel = 0
  /**
   * The last decree given to `apply`. The ledger may hold later ones that have passed; a rebuild must not run ahead of
   * this.
   */
  private requestedTo: number
  /** The last decree whose outcome was returned or passed to `onApplied`. */
  private reportedTo: number
  /** The roll as of `reportedTo`. The executor has an earlier one while the law is rebuilt. */
  private membership: Membership
  private lastRecorded = 0
  /** When digests were last compared for a new second of parliament time, by this priest's clock. */
  private secondComparedAt = Number.NEGATIVE_INFINITY
  /** The largest parliament time in a decree that the law had applied before a rebuild, or that has passed since. */
  private timeBeforeRebuild = 0
  private idle: { readonly number: number; readonly since: number } = { number: 0, since: 0 }

  constructor(options: LawKeeperOptions) {
    this.options = options
    this.guard = options.guard ?? unguarded(options.executor)
    this.digests = new Digests({
      ...options,
      guard: () => (this.level >= TERMS_LEVEL && this.lawState === 'good' ? this.guard : null),
    })
    this.requestedTo = this.reportedTo = options.executor.number
    this.membership = options.executor.membership
  }

  get state(): KeeperState {
    return this.lawState
  }

  /** The last decree whose outcome is known. While the law is rebuilt, its executor is behind this. */
  get number(): number {
    return this.reportedTo
  }

  /** For `parliament status`. */
  get status(): NonNullable<PriestStatus['law']> {
    const { decreesDigest, digest } = this.options.executor
    return { state: releasedState(this.lawState), decrees: decreesDigest, answers: digest }
  }

  /** The feature level that the parliament has reached. */
  get level(): number {
    this.highestLevel = Math.max(this.highestLevel, this.options.executor.level)
    return this.highestLevel
  }

  /** Who has a seat and who shall have one, as of decree `number`. It is the same object until a decree changes it. */
  get roll(): RollState {
    return rollStateOf(this.membership)
  }

  /** The same for the core; null while the feature level allows no changes. */
  get plan(): RollPlan | null {
    return rollPlanOf(this.membership, this.level)
  }

  /** The highest ballot that a president has named in the law. Lower ones end no leases. */
  get namedBallot(): Ballot | null {
    const named = this.options.executor.namedBallot
    return named && { round: named[0], by: { name: nameOf(named[1]), incarnation: named[2] } }
  }

  /** Whether the law has carried out a sweep of {@link namedBallot}. */
  get isSwept(): boolean {
    return this.options.executor.isSwept
  }

  /** This priest's own digests at the last few numbers. */
  get ownDigests(): readonly Digest[] {
    return this.guard.isChecked ? this.digests.own : []
  }

  /** See {@link Digests.disputedAt}. */
  get disputedAt(): number | null {
    return this.lawState === 'good' ? this.digests.disputedAt : null
  }

  /** Parliament time of the law, ms; never falls. */
  get time(): number {
    return Math.max(this.timeBeforeRebuild, this.options.executor.time)
  }

  /** @returns null while the law is rebuilt: the outcome comes later, through `onApplied` */
  apply(number: number, decree: Decree): DecreeOutcome | null {
    if (isHalted(this.lawState)) return null
    this.requestedTo = number
    if (this.rebuild !== null) {
      this.timeBeforeRebuild = Math.max(this.timeBeforeRebuild, readTime(decree) ?? 0)
      this.rebuild.decreePassed(number, decree)
      return null
    }
    const before = this.options.executor.time
    const outcome = this.carryOut(number, decree)
    if (outcome === null) return null
    if (this.lawState === 'good' || this.lawState === 'rebuilding') this.options.onCarriedOut?.(number, decree, outcome)
    const isAmended = this.options.executor.terms.amendedAt === number
    if (number % COMPARE_EVERY === 0 || isAmended || this.isSecondDue(before)) this.recordDigest()
    // The comparison may have shown that this outcome is wrong, and begun a rebuild.
    if (this.rebuild !== null) return null
    this.report(number)
    return outcome
  }

  /** @returns null if the outcome contradicts the agreed past */
  private carryOut(number: number, decree: Decree): DecreeOutcome | null {
    const outcome = this.guard.apply(number, decree)
    if (outcome === null || this.lawState !== 'good') this.review()
    return outcome
  }

  /**
   * Acts on what the agreed past says now.
   * @param isFresh the law was just built from the ledger, so a rebuild would not help
   */
  review(isFresh = this.wasRebuilt || this.rebuild !== null): void {
    if (this.lawState === 'in doubt') return
    const { halt, isChecked } = this.guard
    if (halt === null) {
      const state = isChecked && this.rebuild === null ? 'good' : 'rebuilding'
      if (this.lawState !== state && !hasFailed(this.lawState)) this.setState(state)
    } else if (halt.kind === 'differs' && !isFresh && !hasFailed(this.lawState))
      this.beginRebuild(differsUpTo(halt.from.number), halt.from)
    else if (halt.kind !== this.halt?.kind) this.haltFor(halt)
  }

  private haltFor(halt: Halt): void {
    const { lawName, log, onDigests } = this.options
    const { kind, why } = halt
    const waits = kind === 'needs a snapshot'
    const err = halt.kind === 'throws' ? (halt.error.cause ?? halt.error) : undefined
    log[waits ? 'warn' : 'error'](
      { event: 'law halted', law: lawName, kind, why, err },
      `halts the law ${lawName}: ${why}`,
    )
    this.halt = halt
    this.rebuild?.stop()
    this.digests.forgetOwn()
    onDigests([])
    this.setState(waits ? 'waiting for a snapshot' : 'halted')
  }

  /** Sends the digests as of the last decree, without waiting until the law is idle. */
  compareNow(): void {
    if (this.rebuild === null && this.options.executor.number > this.lastRecorded) this.recordDigest()
  }

  private report(number: number): void {
    this.reportedTo = number
    this.membership = this.options.executor.membership
  }

  /**
   * Whether the last decree began a new second of parliament time, which is the same decree on all priests. Without
   * this, the digests of a parliament with a decree every 150 ms would rarely be compared: it is never idle, and takes
   * minutes to reach the next multiple of 1,024.
   */
  private isSecondDue(before: number): boolean {
    const { executor, clock } = this.options
    if (Math.floor(executor.time / 1_000) === Math.floor(before / 1_000)) return false
    const now = clock.now()
    if (now - this.secondComparedAt < SECOND_MS_MIN) return false
    this.secondComparedAt = now
    return true
  }

  /** Must not be called unless the state is `good`. */
  inquire(question: Uint8Array, asker: string | null = null): Answered | Unanswered {
    return this.options.executor.inquire(question, asker)
  }

  /** A peer has sent all digests that it keeps of itself. */
  receiveDigests(from: Birth, digests: readonly Digest[]): void {
    this.digests.receive(from, digests)
    this.lastReceived = Math.max(this.lastReceived, digests.at(-1)?.number ?? 0)
    this.compareDigests()
  }

  tick(now: number): void {
    this.rebuild?.readOn()
    const { number } = this.options.executor
    // That peer may be about to leave, and wait for ours.
    if (this.options.guard && number === this.lastReceived) this.compareNow()
    if (this.rebuild !== null || number !== this.idle.number) this.idle = { number, since: now }
    else if (number > this.lastRecorded && now - this.idle.since >= REST_MS) this.recordDigest()
  }

  stop(): void {
    this.rebuild?.stop()
  }

  /**
   * Puts the law back to its first state, because the priest opens its ledger again.
   * @returns false if the law threw, in which case the priest is told to stop
   */
  reset(): boolean {
    const { executor, firstState, onBroken } = this.options
    const error = errorOf(() => executor.restore(firstState))
    if (error !== null) onBroken(error)
    return error === null
  }

  private recordDigest(): void {
    if (this.lawState === 'in doubt' || isHalted(this.lawState) || !this.guard.isChecked) return
    this.lastRecorded = this.options.executor.number
    this.digests.record(digestOf(this.options.executor))
    this.options.onDigests(this.digests.own)
    this.compareDigests()
  }

  private compareDigests(): void {
    if (this.lawState === 'in doubt') return
    const found = this.digests.compare()
    if (found === null) return
    const { number, comparison } = found
    if (comparison.kind === 'other decrees') return this.doubt(number)
    if (this.lawState !== 'good') return
    if (comparison.kind === 'no agreement')
      return this.notDeterministic(`no majority agrees on its answers to decrees 1 to ${number}`)
    if (comparison.kind !== 'other answers') return
    if (this.wasRebuilt) this.notDeterministic(differsAfterRebuild(number))
    else this.beginRebuild(differsUpTo(number), comparison.theirs)
  }

  /**
   * A majority has saved another state than this law. As long as the answers are equal, this may also be because the
   * law writes the same state in another form than those of the others, as while it is upgraded. So if it differs again
   * after it was rebuilt, it goes on answering.
   * @returns whether the law is rebuilt
   */
  stateDiffers(why: string): boolean {
    if (this.lawState !== 'good' || this.wasStateRebuilt) return false
    this.wasStateRebuilt = true
    this.beginRebuild(why, null)
    return true
  }

  /** A majority has saved the same state as this law. */
  stateAgrees(): void {
    this.wasStateRebuilt = false
  }

  private doubt(number: number): void {
    this.rebuild?.stop()
    // This text is written into the ledger.
    const why = `its decrees up to ${number} are not those that a majority passed`
    this.setState('in doubt')
    this.digests.forgetOwn()
    this.options.onDigests([])
    this.options.onDoubt(why)
  }

  private notDeterministic(why: string): void {
    const { lawName, log } = this.options
    log.error(
      { event: 'law not deterministic', law: lawName, why },
      `finds that the law ${lawName} is not deterministic: ${why}`,
    )
    this.setState('not deterministic')
  }

  /** @param theirs the digest of the majority that this law differed from; null where only its state did */
  private beginRebuild(why: string, theirs: BindingDigest | null): void {
    const { executor, ledger, clock, lawName, log, firstState, onBroken } = this.options
    const mayBeEdited = this.guard.halt?.kind === 'differs'
    this.guard.rewind()
    log.error({ event: 'law rebuilt', law: lawName, why }, `rebuilds the law ${lawName} from the ledger: ${why}`)
    if (theirs !== null) this.wasRebuilt = true
    this.highestLevel = this.level
    this.timeBeforeRebuild = executor.time
    this.setState('rebuilding')
    this.digests.forgetOwn()
    this.options.onDigests([])
    this.options.onWrong?.(mayBeEdited)
    this.rebuild = new LawRebuild({
      ledger,
      clock,
      executor,
      restore: (done) => {
        // The heap has no room for the wrong state beside the one that is read.
        executor.makeRoom(firstState)
        restoreLaw({ ledger, executor, firstState, upTo: this.reportedTo, log }, (error) => {
          if (error === null) {
            this.guard.restored()
            this.review()
          }
          done(error)
        })
      },
      requestedTo: () => this.requestedTo,
      apply: (number, decree) => {
        const outcome = this.carryOut(number, decree)
        if (outcome === null) return
        this.options.onCarriedOut?.(number, decree, outcome)
        this.appliedInRebuild(number, outcome, theirs)
      },
      onDone: () => this.rebuildDone(),
      onBroken,
    })
    this.rebuild.begin()
  }

  private appliedInRebuild(number: number, outcome: DecreeOutcome, theirs: BindingDigest | null): void {
    if (number % COMPARE_EVERY === 0) this.digests.record(digestOf(this.options.executor))
    if (number === theirs?.number) {
      const digest = digestOf(this.options.executor)
      if (digest.decrees !== theirs.decrees) return this.doubt(number)
      if (digest.answers !== theirs.answers) this.notDeterministic(differsAfterRebuild(number))
    }
    if (number <= this.reportedTo) return
    this.report(number)
    this.options.onApplied(number, outcome)
  }

  private rebuildDone(): void {
    this.rebuild = null
    if (this.lawState === 'rebuilding') {
      const { lawName, log, executor } = this.options
      log.info(
        { event: 'law is back', law: lawName },
        `has rebuilt the law ${lawName} up to decree ${executor.number}, and answers again`,
      )
      if (this.guard.isChecked) this.setState('good')
    }
    this.recordDigest()
  }

  private setState(state: KeeperState): void {
    this.lawState = state
    this.options.onState(state)
  }
}

const differsUpTo = (number: number): string => `its answers to decrees 1 to ${number} are not those of a majority`

const differsAfterRebuild = (number: number): string =>
  `rebuilt from the same decrees, it answers differently from a majority up to decree ${number}`

const digestOf = (executor: LawExecutor): Digest => ({
  number: executor.number,
  decrees: digestText(executor.decreesDigest),
  answers: digestText(executor.digest),
})
