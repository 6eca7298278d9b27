/// <reference lib="esnext.disposable" preserve="true" />
import type { Clock } from '@paxon/messenger'
import { ParliamentError } from '@paxon/wire'
import { onAbort } from '../calls/sending-and-retries.ts'
import { LockTakenError } from '../errors.ts'
import { momentOf, msSince } from '../moment.ts'
import { PREMISES, type Premises } from '../premises.ts'
import type { LockReply } from './acquisition.ts'
import { type Claim, type KeptLease, LOST_AFTER } from './lease-renewer.ts'

/** A lock that this program holds. */
export interface HeldLock {
  /** The name of the lock. */
  readonly name: string
  /**
   * The fencing token: the number of the decree that granted the lock. It is higher than those of earlier holders. Send
   * it with your writes to other systems, and have them reject a token lower than one they have seen.
   */
  readonly token: number
  /**
   * Aborts when the lock is lost. Stop working then. `signal.reason` is a `ParliamentError` with the cause.
   * - If the lock cannot be renewed, the signal aborts a fifth of `ttlMs` before anybody else can get the lock.
   * - If somebody frees or steals the lock, there is no advance warning: the signal aborts by the next renewal.
   * - With `followRestore`, it aborts when the citizen switches to another parliament.
   * - In `lead`, it also aborts when the work has ended, with the code `ABORTED`.
   */
  readonly signal: AbortSignal
  /**
   * Releases the lock. Never rejects. If the parliament does not answer within `deadlineMs` (10 s at most), or has full
   * disks, the library retries in the background until the citizen is closed. At worst the lock becomes free after
   * `ttlMs`.
   *
   * @returns whether the lock was held without interruption until now. If the release has not passed yet, true means
   * only that the lease had not expired; somebody may still have freed or stolen the lock. False if the release is
   * refused because this client's rights were revoked.
   */
  release(): Promise<boolean>
  /** Releases the lock at the end of an `await using` block. */
  [Symbol.asyncDispose](): Promise<void>
}

/** The state of one lease's request for a lock: queued, granted or lost. */
export class OwnPlace implements Claim {
  readonly name: string
  readonly lease: KeptLease
  readonly call: string
  /** Called when the lock is granted, or the lease is lost. */
  onSettled: (() => void) | null = null
  /** Called when somebody else frees or steals the lock. */
  onTaken: (() => void) | null = null
  /** Called when the lock is lost for any reason. */
  onLost: (() => void) | null = null
  onUnused: (() => void) | null = null
  /**
   * The decree that put this request in the lock's queue. A lock's token is the number of the decree that granted it.
   * So a token lower than this was granted to an earlier request, and is ignored.
   */
  queuedIn = Number.POSITIVE_INFINITY
  token: number | null = null
  isLeaving = false
  /** Whether somebody freed or stole the lock, so that the lease neither holds it nor waits for it. */
  isTaken = false
  /**
   * The number of the decree that last stole this lock. If we hear of our grant only afterwards, a token lower than
   * this shows that the lock is already gone.
   */
  #stolenIn = 0
  readonly #isForWork: boolean
  #whyLost: ParliamentError | null = null
  #loss: AbortController | null = null

  constructor(name: string, lease: KeptLease, isForWork: boolean, call = 'a lock') {
    this.#isForWork = isForWork
    this.name = name
    this.lease = lease
    this.call = call
  }

  get isInUse(): boolean {
    return this.#isForWork && this.token !== null && !this.isLeaving
  }

  get isLost(): boolean {
    return this.#whyLost !== null
  }

  /** Created lazily, since in Node an `AbortSignal` is the most expensive part of taking a lock. */
  get signal(): AbortSignal {
    this.#loss ??= new AbortController()
    if (this.isLost) this.#loss.abort(this.#whyLost)
    return this.#loss.signal
  }

  /** Aborts `signal` without marking the lock as lost. */
  finish(why: ParliamentError): void {
    this.#loss ??= new AbortController()
    this.#loss.abort(this.#whyLost ?? why)
  }

  /** Returns a signal that shows whether the lock is lost at this moment. Unlike `signal`, it does not abort later. */
  get lossSignal(): AbortSignal {
    return this.isLost ? AbortSignal.abort(this.#whyLost) : new AbortController().signal
  }

  answered({ decree, token }: LockReply): void {
    if (token === null) this.queuedIn = decree
    else this.grant(token)
  }

  grant(token: number): void {
    this.token ??= token
    if (this.token < this.#stolenIn) this.#taken()
    this.onSettled?.()
  }

  held(token: number): void {
    if (token > this.queuedIn) this.grant(token)
  }

  notHeld(decree: number, isQueued: boolean | undefined): void {
    if (this.token === null ? isQueued === false && decree >= this.queuedIn : decree >= this.token) this.#taken()
  }

  stolen(decree: number): void {
    this.#stolenIn = Math.max(this.#stolenIn, decree)
    if (this.token !== null && this.token < decree) this.#taken()
  }

  #taken(): void {
    if (this.isLeaving) return
    this.isTaken = true
    this.lost(new LockTakenError())
  }

  lost(why: ParliamentError): void {
    if (this.isLost) return
    this.#whyLost = why
    if (this.isTaken) this.onTaken?.()
    this.#loss?.abort(why)
    this.onLost?.()
    this.onSettled?.()
  }
}

/**
 * Returns how many ms ago the last successful renewal of the lock's lease was sent. The lease cannot expire before this
 * reaches `ttlMs`. Only `parliament lock` uses it, and `paxon` does not export it.
 */
export const leaseAgeMs = (held: HeldLock, clock: Clock): number =>
  msSince(OwnLock.placeOf(held as OwnLock).lease.renewedAt, clock)

/**
 * The key under which a lock keeps the function that returns its place. A private field would not work: reading it
 * throws if the program has wrapped the lock in a Proxy.
 */
const PLACE_OF = Symbol('place')

export class OwnLock implements HeldLock {
  readonly name: string
  readonly token: number
  declare readonly signal: AbortSignal
  declare readonly [PLACE_OF]: () => OwnPlace
  readonly #place: OwnPlace
  #endLimit: (() => void) | null = null
  readonly #release: () => Promise<boolean>

  /** Defines `signal` on each instance instead of the prototype, so that `{ ...held }` copies it. */
  static readonly #SIGNAL = {
    enumerable: true,
    get(this: OwnLock): AbortSignal {
      return this[PLACE_OF]().signal
    },
  }

  /** @param release may be called repeatedly, and releases only once */
  constructor(place: OwnPlace, token: number, release: () => Promise<boolean>) {
    this.name = place.name
    this.token = token
    this.#place = place
    this.#release = release
    Object.defineProperty(this, PLACE_OF, { value: () => place })
    Object.defineProperty(this, 'signal', OwnLock.#SIGNAL)
    // Release a stolen lock ourselves. The program may never call `release`, and the lease would then be renewed
    // forever.
    place.onTaken = () => void this.release()
  }

  get [PREMISES](): Premises {
    return this[PLACE_OF]().lease.lockPremises
  }

  /** Internal helpers are static, to keep them off the lock object that programs receive. */
  static placeOf(held: OwnLock): OwnPlace {
    return held.#place
  }

  /**
   * Enforces `holdMs`, counted from now, by releasing the lock. We cannot just let its lease expire, since other locks
   * share that lease.
   */
  static limit(held: OwnLock, clock: Clock, holdMs: number | undefined): void {
    const place = held.#place
    if (holdMs === undefined || place.isLost) return
    const since = momentOf(clock)
    const why = `The work has run past its holdMs of ${holdMs} ms. Unless an outage has held it up, shorten it, or raise holdMs.`
    const lose = () => place.lost(new ParliamentError('LEASE_ENDED', why))
    const stop = () => {
      for (const end of endings) end()
    }
    const endings = [
      clock.after(holdMs, lose),
      clock.after(holdMs + (1 - LOST_AFTER) * place.lease.ttlMs, () => void held.release()),
      onAbort(place.lease.signal, stop),
    ]
    held.#endLimit = () => {
      held.#endLimit = null
      stop()
      // Synchronous work can exceed `holdMs` and finish before the timer fires.
      if (msSince(since, clock) >= holdMs) lose()
    }
  }

  release(): Promise<boolean> {
    this.#endLimit?.()
    return this.#release()
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.release()
  }
}
