import {
  type BallotNumber,
  EXPIRED_MAX,
  type ExpireEnvelope,
  encodeEnvelope,
  isRenewal,
  type KeyValueLaw,
  type PresidesEnvelope,
  readQuestion,
} from '@paxon/law'
import type { Clock } from '@paxon/messenger'
import { type Ballot, compareBallots, type Decree, type LegislatorCore, sameBallot, type Tag } from '@paxon/synod'
import type { LawKeeper } from '../law/law-keeper.js'
import { LeaseTimes } from './lease-times.js'

/** The leases in the state of the law. */
export type LeasesOfLaw = Pick<KeyValueLaw, 'leasesFrom' | 'hasLease' | 'isUnfinished'>

export interface LeaseKeeperOptions {
  readonly core: Pick<LegislatorCore, 'presides' | 'presidingBallot' | 'petitionRoom'>
  readonly law: Pick<LawKeeper, 'state' | 'number' | 'namedBallot'>
  /** Null where the law has none. */
  readonly leases: LeasesOfLaw | null
  readonly clock: Clock
  /** Gives the core a decree of the president's own. {@link LeaseKeeper.proposed} is called meanwhile. */
  readonly propose: (decree: Decree) => void
  /** Lets the core try a ballot above this one. */
  readonly goAbove: (ballot: Ballot) => void
}

/** Marks the decrees of {@link LeaseKeeper}. Those of requests have tags from 1 on. */
export const OWN_TAG: Tag = 0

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
export class LeaseKeeper {
  private readonly options: LeaseKeeperOptions
  private readonly time: RunningTime
  /** All that follows is of this ballot. */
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

  constructor(options: LeaseKeeperOptions) {
    this.options = options
    this.time = new RunningTime(options.clock)
  }

  /** The leases that a question renews; null for any other question. */
  renewedBy(question: Uint8Array): readonly number[] | null {
    if (this.options.leases === null || !isRenewal(question)) return null
    const renewal = readQuestion(question)
    return typeof renewal === 'object' && 'renew' in renewal ? renewal.renew : null
  }

  /** Whether these leases can be renewed now. If not, the renewal waits for a decree that is under way. */
  mayRenew(leases: readonly number[]): boolean {
    this.followBallot()
    const { law, leases: ofLaw } = this.options
    // They have ended, so there is nothing to wait for. A lease has the number of its decree, so the law cannot know of
    // one with a higher number than its last decree.
    const hasEnded = (lease: number) => lease <= law.number && !ofLaw?.hasLease(lease)
    if (law.state === 'good' && leases.every(hasEnded)) return true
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
    // One that is not known yet gets its whole TTL when it is.
    for (const lease of leases)
      if (asker === null || this.options.leases?.hasLease(lease, asker)) this.leases.renew(lease, now)
    return true
  }

  /** Called at the end of each turn: proposes what is due. It does nothing while there is no lease. */
  advance(): void {
    const { core, law, leases } = this.options
    if (leases === null) return
    // The law that was wrong may have lacked a lease that the rebuilt one has.
    if (law.state !== 'good') return this.forgetLeases()
    this.followBallot()
    const { ballot } = this
    if (ballot === null) return
    this.addNew(leases)
    if (this.leases.size === 0 && !leases.isUnfinished) return
    const now = this.time.now()
    const mayBeDue = !this.isNamed || now >= this.nextEndAt || leases.isUnfinished
    if (!mayBeDue || this.underWay !== null || core.petitionRoom === 0) return
    const { round, by } = ballot
    const named: BallotNumber = [round, by.name, by.incarnation]
    if (!this.isNamed) {
      const higher = this.higherBallot()
      return higher === null ? this.propose({ kind: 'presides', ballot: named }) : this.options.goAbove(higher)
    }
    const ended = this.ended(leases, now)
    if (ended.length > 0 || leases.isUnfinished) this.propose({ kind: 'expire', ballot: named, leases: ended })
  }

  private propose(envelope: PresidesEnvelope | ExpireEnvelope): void {
    this.proposing = new Set(envelope.kind === 'expire' ? envelope.leases : [])
    this.options.propose(encodeEnvelope(envelope))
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
    if (this.isNamed || this.higherBallot() !== null) return true
    this.isNamed = true
    // A new roll promises this ballot later than the old one did, and may have had a president of its own until then.
    this.leases.renewAll(this.time.now())
    return true
  }

  /** The ballot that the law has named, if it is above this president's; otherwise null. */
  private higherBallot(): Ballot | null {
    const { namedBallot } = this.options.law
    return compareBallots(namedBallot, this.ballot) > 0 ? namedBallot : null
  }

  /** Whatever is known of an earlier ballot counts for nothing: another president may have renewed leases since. */
  private followBallot(): void {
    const { core } = this.options
    const ballot = core.presides ? core.presidingBallot : null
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

  private addNew(leases: LeasesOfLaw): void {
    for (const { lease, ttl } of leases.leasesFrom(this.knownTo + 1)) {
      const now = this.time.now()
      this.knownTo = lease
      this.leases.add(lease, ttl, now)
      this.nextEndAt = Math.min(this.nextEndAt, now + ttl)
    }
  }

  /** The leases whose TTL is over. */
  private ended(leases: LeasesOfLaw, now: number): number[] {
    const ended: number[] = []
    if (now < this.nextEndAt) return ended
    this.nextEndAt = Number.POSITIVE_INFINITY
    this.leases.keep((number, endsAt) => {
      if (endsAt <= now && !leases.hasLease(number)) return false
      this.nextEndAt = Math.min(this.nextEndAt, endsAt)
      if (endsAt <= now && ended.length < EXPIRED_MAX) ended.push(number)
      return true
    })
    return ended
  }
}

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
