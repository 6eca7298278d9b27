import { EXPIRED_MAX, isRenewal, type KeyValueLaw, readQuestion, TIMED_EXPIRE_LEVEL } from '@paxon/law'
import type { Clock } from '@paxon/messenger'
import { type Ballot, sameBallot } from '@paxon/synod'
import { type Level, ParliamentError } from '@paxon/wire'
import type { LawKeeper } from '../law/law-keeper.ts'
import type { ParliamentTime } from '../law/parliament-time.ts'
import { numberOf, type OwnDecrees, type Proposer } from '../own-decrees.ts'
import { LeaseTimes } from './lease-times.ts'

/** The leases in the state of the law. */
export type LeasesOfLaw = Pick<KeyValueLaw, 'leasesFrom' | 'hasLease' | 'isUnfinished'>

export interface LeaseKeeperOptions {
  readonly keeper: Pick<LawKeeper, 'verdict' | 'number' | 'level' | 'namedBallot'>
  readonly time: Pick<ParliamentTime, 'now'>
  readonly clock: Clock
  readonly own: OwnDecrees
}

/**
 * A lease renewal, which the president performs as a side effect of a linearizable read. Such a read is not urgent, so
 * it may wait for the next regular heartbeat round.
 */
export interface ReadEffect {
  /** Bytes charged against the request limits in addition to the body. */
  readonly bytes: number
  readonly refusal: ParliamentError | null
  /** Whether the effect can be performed at present. If not, the inquiry waits. */
  isPossible(): boolean
  /**
   * Performs the effect, once a majority has confirmed the president. @returns false if the inquiry must wait and be
   * confirmed again
   */
  carryOut(): boolean
}

/**
 * Bytes that each lease in a renewal counts toward the request limits. The parsed list lives on the JS heap, which is
 * scarcer than the buffers that hold request bodies.
 */
const RENEWED_BYTES = 64

/** At most this many ms count between two readings of the lease clock. Anything longer is taken for a process pause. */
const STEP_MS_MAX = 200

/**
 * A lease decree in flight. For an `expire` decree, `leases` lists those that it ends. For `presides`, which only
 * records the president's ballot, it is empty.
 */
interface UnderWay {
  readonly number: number
  readonly leases: ReadonlySet<number>
}

/**
 * The president's side of leases: tracks renewals in memory, and proposes to end the leases whose TTL has elapsed.
 * docs/internals/PROTOCOL.md explains these rules:
 * - If there are leases, a new president first records its ballot in the law, with the decree `presides`. The law then
 *   ignores expiries proposed by lower ballots.
 * - Nothing is renewed until that decree is applied. Every lease's TTL then restarts.
 * - After a roll change, the law may have recorded a ballot above the president's. The president then first starts a
 *   higher one.
 * - While a decree that ends a lease is in flight, renewals of that lease wait for its outcome.
 */
export class LeaseKeeper implements Proposer {
  private readonly law: LeasesOfLaw
  private readonly options: LeaseKeeperOptions
  private readonly time: RunningTime
  /** The ballot that the fields below belong to. They are reset when it changes. */
  private ballot: Ballot | null = null
  private isNamed = false
  /** The leases ended by the decree that `advance` is proposing; null outside that call. */
  private proposing: ReadonlySet<number> | null = null
  private underWay: UnderWay | null = null
  /** Lease deadlines, on the {@link RunningTime} clock. */
  private leases = new LeaseTimes()
  /** The highest lease id that has been added to `leases`. */
  private knownTo = 0
  /** No lease ends before this time. */
  private nextEndAt = Number.POSITIVE_INFINITY

  constructor(law: LeasesOfLaw, options: LeaseKeeperOptions) {
    this.law = law
    this.options = options
    this.time = new RunningTime(options.clock)
  }

  /** Returns the renewal that a query asks for; null if it renews no leases. @param asker as for {@link renew} */
  renewalBy(question: Uint8Array, level: Level, asker: string | null): ReadEffect | null {
    const read = isRenewal(question) ? readQuestion(question) : ''
    return typeof read === 'object' && 'renew' in read ? this.renewalOf(read.renew, level, asker) : null
  }

  /** Kept separate from `renewalBy`, so that ordinary queries do not pay for allocating these closures' context. */
  private renewalOf(leases: readonly number[], level: Level, asker: string | null): ReadEffect {
    return {
      bytes: RENEWED_BYTES * leases.length,
      refusal: level === 'linearizable' ? null : notRenewedAt(level),
      isPossible: () => this.mayRenew(leases),
      carryOut: () => this.renew(leases, asker),
    }
  }

  /** Whether these leases can be renewed at present. If not, the renewal waits for a decree or a rebuild. */
  mayRenew(leases: readonly number[]): boolean {
    this.followBallot()
    const { keeper } = this.options
    // A law that is being rebuilt has an old state, which cannot tell whether a lease's owner may still renew it.
    if (!keeper.verdict.mayRead) return false
    // If all these leases have ended, there is nothing to wait for. A lease's id is the number of the decree that
    // creates it, so an id above the last applied decree is a future lease, not an ended one.
    const hasEnded = (lease: number) => lease <= keeper.number && !this.law.hasLease(lease)
    if (leases.every(hasEnded)) return true
    if (!this.isNamed) return false
    const { underWay } = this
    return underWay === null || !leases.some((lease) => underWay.leases.has(lease))
  }

  /**
   * Renews leases, once a majority has confirmed that this priest still presided after the renewal arrived.
   * @param asker a rights entry, which renews only its own leases; null for the main secret
   * @returns false if the renewal must wait and be confirmed again
   */
  renew(leases: readonly number[], asker: string | null = null): boolean {
    if (!this.mayRenew(leases)) return false
    const now = this.time.now()
    // A brand-new lease may not be tracked yet, and is skipped. That is harmless, since `addNew` will give it a full
    // TTL.
    for (const lease of leases) if (asker === null || this.law.hasLease(lease, asker)) this.leases.renew(lease, now)
    return true
  }

  /**
   * Proposes a `presides` or `expire` decree if one is due. Called at the end of each iteration; does nothing without
   * leases.
   */
  advance(): void {
    const { law } = this
    const { keeper, own } = this.options
    // While the law cannot be read, as during a rebuild, forget all deadlines. The rebuilt state may have leases that
    // we never saw.
    if (!keeper.verdict.mayRead) return this.forgetLeases()
    this.followBallot()
    if (this.ballot === null) return
    this.addNew()
    if (this.leases.size === 0 && !law.isUnfinished) return
    const now = this.time.now()
    const mayBeDue = !this.isNamed || now >= this.nextEndAt || law.isUnfinished
    // Even a named ballot can be superseded while this priest presides: see `RollHistory.writeWithTtl`.
    if (!mayBeDue || this.underWay !== null || !own.hasRoom || own.goAboveNamed()) return
    const ballot = numberOf(this.ballot)
    const leases = this.isNamed ? this.ended(now) : []
    this.proposing = new Set(leases)
    const timed = keeper.level >= TIMED_EXPIRE_LEVEL && { time: this.options.time.now() }
    if (!this.isNamed) own.propose(this, { kind: 'presides', ballot })
    else if (leases.length > 0 || law.isUnfinished) own.propose(this, { kind: 'expire', ballot, leases, ...timed })
    this.proposing = null
  }

  /**
   * Records the number of the decree that {@link advance} is proposing. A later call is ignored. It means that the same
   * decree is being proposed again in a higher ballot, but its content names the old ballot, so nothing waits for it.
   */
  proposed(number: number): void {
    if (this.proposing !== null) this.underWay = { number, leases: this.proposing }
  }

  /** Called for each applied decree. @returns whether renewals may have been waiting for it */
  applied(number: number): boolean {
    if (this.underWay === null || number < this.underWay.number) return false
    this.underWay = null
    // Ask the law, since another president's decree may have won that number.
    if (this.isNamed || !sameBallot(this.options.keeper.namedBallot, this.ballot)) return true
    this.isNamed = true
    // Restart all TTLs. After a roll change, another president may have been renewing leases until just now, when the
    // new members promised our ballot.
    this.leases.renewAll(this.time.now())
    return true
  }

  /** Resets all state when the ballot changes, since another president may have renewed leases in between. */
  private followBallot(): void {
    const { ballot } = this.options.own
    if (sameBallot(ballot, this.ballot)) return
    this.ballot = ballot
    this.isNamed = false
    this.underWay = null
    this.forgetLeases()
  }

  /** Forgets all deadlines, so that `addNew` adds every lease again with its full TTL. */
  private forgetLeases(): void {
    this.leases = new LeaseTimes()
    this.knownTo = 0
    this.nextEndAt = Number.POSITIVE_INFINITY
  }

  private addNew(): void {
    for (const { lease, ttl } of this.law.leasesFrom(this.knownTo + 1)) {
      const now = this.time.now()
      this.knownTo = lease
      this.leases.add(lease, ttl, now)
      this.nextEndAt = Math.min(this.nextEndAt, now + ttl)
    }
  }

  /** Returns up to `EXPIRED_MAX` leases whose TTL has elapsed. */
  private ended(now: number): number[] {
    const ended: number[] = []
    if (now < this.nextEndAt) return ended
    this.nextEndAt = Number.POSITIVE_INFINITY
    this.leases.keep((number, endsAt) => {
      if (endsAt <= now && !this.law.hasLease(number)) return false
      this.nextEndAt = Math.min(this.nextEndAt, endsAt)
      if (endsAt <= now && ended.length < EXPIRED_MAX) ended.push(number)
      return true
    })
    return ended
  }
}

/** Renewals must be linearizable, since only the president knows whether a lease was renewed in time. */
const notRenewedAt = (level: Level): ParliamentError =>
  new ParliamentError('BAD_REQUEST', `leases are renewed by a linearizable inquiry, and this one has level ${level}`)

/**
 * A clock, in ms, that skips process pauses and clock jumps: it advances by at most `STEP_MS_MAX` between two readings.
 * Otherwise a president that wakes from a freeze would expire leases before reading their waiting renewals.
 */
class RunningTime {
  private readonly clock: Clock
  private total = 0
  private readAt: number

  constructor(clock: Clock) {
    this.clock = clock
    this.readAt = clock.now()
  }

  now(): number {
    const now = this.clock.now()
    this.total += Math.min(Math.max(0, now - this.readAt), STEP_MS_MAX)
    this.readAt = now
    return this.total
  }
}
