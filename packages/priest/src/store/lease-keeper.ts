import { EXPIRED_MAX, isRenewal, type KeyValueLaw, readQuestion } from '@paxon/law'
import type { Clock } from '@paxon/messenger'
import { type Ballot, compareBallots, sameBallot } from '@paxon/synod'
import { type Level, ParliamentError } from '@paxon/wire'
import type { LawKeeper } from '../law/law-keeper.js'
import { numberOf, type OwnDecrees, type Proposer } from '../own-decrees.js'
import { LeaseTimes } from './lease-times.js'

/** The leases in the state of the law. */
export type LeasesOfLaw = Pick<KeyValueLaw, 'leasesFrom' | 'hasLease' | 'isUnfinished'>

export interface LeaseKeeperOptions {
  readonly keeper: Pick<LawKeeper, 'verdict' | 'number' | 'namedBallot'>
  readonly clock: Clock
  readonly own: OwnDecrees
}

/** What the president does for a linearizable inquiry besides answering it. Nobody waits for such an answer. */
export interface ReadEffect {
  /** What it counts against the limits in bytes, besides the body. */
  readonly bytes: number
  readonly refusal: ParliamentError | null
  /** If not, the inquiry waits. */
  isPossible(): boolean
  /** A majority has confirmed the president. @returns false if the inquiry has to wait, and be confirmed once more */
  carryOut(): boolean
}

/** What a renewal counts for each lease. Its list is in the heap, which has less room than there is for bodies. */
const RENEWED_BYTES = 64

/** If the last look at the clock was longer ago than this, the process stood still for the rest of the time, ms. */
const STEP_MS_MAX = 200

/** A decree of the president's own that was not carried out yet, and which leases it ends. */
interface UnderWay {
  readonly number: number
  readonly leases: ReadonlySet<number>
}

/**
 * The president's part of leases. It notes when each lease was renewed, and proposes to end those whose TTL is over.
 * docs/internals/PROTOCOL.md says why each of these rules is there:
 *
 * - Each ballot gives all leases their whole TTL once more, from when the law has named it.
 * - While there are leases, the first decree of a ballot names it. From there on the law ignores what lower ballots
 *   have proposed to end. So nothing is renewed before the law has carried that decree out.
 * - If the law has named a higher ballot, which only an earlier roll had promised, the president first goes above it.
 * - While a decree that ends a lease is under way, renewals of that lease wait for its outcome.
 */
export class LeaseKeeper implements Proposer {
  private readonly law: LeasesOfLaw
  private readonly options: LeaseKeeperOptions
  private readonly time: RunningTime
  /** The fields below hold only for this ballot, and are reset with the next. */
  private ballot: Ballot | null = null
  private isNamed = false
  /** What the decree that is being proposed ends; null at any other time. */
  private proposing: ReadonlySet<number> | null = null
  private underWay: UnderWay | null = null
  /** By {@link RunningTime}. */
  private leases = new LeaseTimes()
  /** The last lease that was added to `leases`. */
  private knownTo = 0
  /** No lease ends before this time. */
  private nextEndAt = Number.POSITIVE_INFINITY

  constructor(law: LeasesOfLaw, options: LeaseKeeperOptions) {
    this.law = law
    this.options = options
    this.time = new RunningTime(options.clock)
  }

  /** Null for a question that renews no leases. @param asker as for {@link renew} */
  renewalBy(question: Uint8Array, level: Level, asker: string | null): ReadEffect | null {
    const read = isRenewal(question) ? readQuestion(question) : ''
    return typeof read === 'object' && 'renew' in read ? this.renewalOf(read.renew, level, asker) : null
  }

  /** A method of its own, so that the variables of these closures are not allocated for other questions. */
  private renewalOf(leases: readonly number[], level: Level, asker: string | null): ReadEffect {
    return {
      bytes: RENEWED_BYTES * leases.length,
      refusal: level === 'linearizable' ? null : notRenewedAt(level),
      isPossible: () => this.mayRenew(leases),
      carryOut: () => this.renew(leases, asker),
    }
  }

  /** Whether these leases can be renewed now. If not, the renewal waits for a decree that is under way. */
  mayRenew(leases: readonly number[]): boolean {
    this.followBallot()
    const { keeper } = this.options
    // A renewal of leases that have all ended need not wait. A lease has the number of its decree, so one with a higher
    // number than the law's last decree may still begin.
    const hasEnded = (lease: number) => lease <= keeper.number && !this.law.hasLease(lease)
    if (keeper.verdict.mayRead && leases.every(hasEnded)) return true
    if (!this.isNamed) return false
    const { underWay } = this
    return underWay === null || !leases.some((lease) => underWay.leases.has(lease))
  }

  /**
   * A majority has confirmed that this priest still presided after the renewal had arrived.
   * @param asker an entry of the rights renews only its own leases; null for the shared secret
   * @returns false if the renewal has to wait, and be confirmed once more
   */
  renew(leases: readonly number[], asker: string | null = null): boolean {
    if (!this.mayRenew(leases)) return false
    const now = this.time.now()
    // A lease that `addNew` has not seen yet is skipped. It gets its whole TTL there.
    for (const lease of leases) if (asker === null || this.law.hasLease(lease, asker)) this.leases.renew(lease, now)
    return true
  }

  /** Called at the end of each turn: proposes what is due. It does nothing while there is no lease. */
  advance(): void {
    const { law } = this
    const { keeper, own } = this.options
    // The law that was wrong may have lacked a lease that the rebuilt one has.
    if (!keeper.verdict.mayRead) return this.forgetLeases()
    this.followBallot()
    if (this.ballot === null) return
    this.addNew()
    if (this.leases.size === 0 && !law.isUnfinished) return
    const now = this.time.now()
    const mayBeDue = !this.isNamed || now >= this.nextEndAt || law.isUnfinished
    if (!mayBeDue || this.underWay !== null || !own.hasRoom || (!this.isNamed && own.goAboveNamed())) return
    const ballot = numberOf(this.ballot)
    const leases = this.isNamed ? this.ended(now) : []
    this.proposing = new Set(leases)
    if (!this.isNamed) own.propose(this, { kind: 'presides', ballot })
    else if (leases.length > 0 || law.isUnfinished) own.propose(this, { kind: 'expire', ballot, leases })
    this.proposing = null
  }

  /**
   * The decree that {@link advance} gave to the core has this number. If this priest goes on to a higher ballot, it may
   * propose the decree again, as one of the lower ballot. Nothing waits for that.
   */
  proposed(number: number): void {
    if (this.proposing !== null) this.underWay = { number, leases: this.proposing }
  }

  /** The law has carried out this decree. @returns whether renewals may have waited for it */
  applied(number: number): boolean {
    if (this.underWay === null || number < this.underWay.number) return false
    this.underWay = null
    if (this.isNamed || compareBallots(this.options.keeper.namedBallot, this.ballot) > 0) return true
    this.isNamed = true
    // A new roll may have had a president of its own, which renewed leases until that roll promised our ballot.
    this.leases.renewAll(this.time.now())
    return true
  }

  /** Whatever is known of an earlier ballot counts for nothing: another president may have renewed leases since. */
  private followBallot(): void {
    const { ballot } = this.options.own
    if (sameBallot(ballot, this.ballot)) return
    this.ballot = ballot
    this.isNamed = false
    this.underWay = null
    this.forgetLeases()
  }

  /** All leases of the law are added anew, each with its whole TTL. */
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

  /** The leases whose TTL is over. */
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

/** Only the president knows whether a lease was renewed in time. */
const notRenewedAt = (level: Level): ParliamentError =>
  new ParliamentError('BAD_REQUEST', `leases are renewed by a linearizable inquiry, and this one has level ${level}`)

/**
 * The time during which this process ran, ms. A process that was frozen has not read the renewals that arrived
 * meanwhile, and a clock may jump. Neither must end a lease early, so each look at the clock adds only a little.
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
