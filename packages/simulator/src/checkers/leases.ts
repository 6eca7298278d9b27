import { decodeEnvelope, KeyValueLaw, LawExecutor, RENEWED_MAX } from '@paxon/law'
import type { Decree } from '@paxon/synod'
import type { Verdict } from '../outcome.ts'
import { bodyOf, readJson } from '../world/law.ts'

/** A lease as its owner sees it. */
export interface OwnLease {
  /** The lease's number; null if the client library does not expose it. */
  readonly lease: number | null
  readonly owner: string
  /** Whether the owner holds its lock in shared mode. */
  readonly isReader?: boolean
  /** The value sent with the lock request. It distinguishes readers that have the same token. */
  readonly value?: string | undefined
  /** Whether the owner still relies on the lease: it is neither given up nor expired by the owner's clock. */
  readonly isSafe: boolean
}

/** A lease whose owner renews it itself, and therefore knows its number. */
type KnownLease = OwnLease & { readonly lease: number }

interface Grant {
  readonly to: OwnLease
  readonly lock: string
  readonly token: number
}

interface Place {
  readonly lease: number
  readonly value: string
  readonly shared?: true
}
interface LockState {
  readonly holders: readonly (Place & { readonly token: number })[]
  readonly waiting: readonly Place[]
}
/** A lock holder according to the decrees. */
interface Granted extends Place {
  /** Whether the lock was forcibly freed or stolen from this holder. */
  isTaken: boolean
}
/** The fields of a decree's request that this checker needs. */
interface Asked {
  readonly op?: string
  readonly lock?: string
  readonly lease?: number
  readonly token?: number
}

/**
 * Checks leases and locks from their owners' view. Two owners never rely on the same lock together, unless both are
 * readers or it was freed or stolen. No lease ends while its owner relies on it. Tokens increase, and waiters get a
 * lock in order.
 */
export class LeaseChecker {
  private readonly verdict: Verdict
  /** The grants that owners have reported, by lock. */
  private readonly grants = new Map<string, Grant[]>()
  private readonly leases = new Map<number, KnownLease>()
  private readonly renewals: { readonly of: KnownLease; readonly decree: number; readonly lives: boolean }[] = []
  /**
   * Locks that somebody has tried to free or steal. Two owners may then rightly believe that they hold the lock, so
   * such overlaps are judged at the end, from the decrees.
   */
  private readonly contested = new Set<string>()
  private readonly overlaps: (readonly [later: Grant, earlier: Grant])[] = []
  /** Leases that a renewal reported as ended while their owners still relied on them. */
  private readonly endedEarly: { readonly of: KnownLease; readonly decree: number }[] = []

  constructor(verdict: Verdict) {
    this.verdict = verdict
  }

  /** Records that somebody is about to free or steal this lock. */
  mayBeTaken(lock: string): void {
    this.contested.add(lock)
  }

  begun(own: KnownLease): void {
    const { lease, owner } = own
    if (this.leases.has(lease)) this.verdict.wrong(`${owner} got lease ${lease}, which another one has`)
    this.leases.set(lease, own)
  }

  /** Checks that no owner still relies on these leases, which a law has just expired. */
  expired(leases: readonly number[], decree: number): void {
    for (const lease of leases) {
      const own = this.leases.get(lease)
      if (own?.isSafe)
        this.verdict.wrong(`decree ${decree} ended lease ${lease} of ${own.owner}, which was renewed in time`)
    }
  }

  /** Records a renewal's reply: whether the lease was alive as of `decree`. */
  renewed(of: KnownLease, decree: number, lives: boolean): void {
    this.renewals.push({ of, decree, lives })
    if (lives || !of.isSafe) return
    if (this.contested.size > 0) this.endedEarly.push({ of, decree })
    else this.verdict.wrong(endedEarlyText(of))
  }

  /** Records that an owner has learned that it holds this lock. */
  granted(to: OwnLease, lock: string, token: number): void {
    const before = this.grants.get(lock) ?? []
    const grant = { to, lock, token }
    for (const other of before) {
      if (!other.to.isSafe || (to.isReader && other.to.isReader)) continue
      if (this.contested.has(lock)) this.overlaps.push([grant, other])
      else this.verdict.wrong(overlapText(grant, other))
    }
    this.grants.set(lock, [...before, grant])
  }

  /**
   * Compares the owners' replies with the decrees.
   * @param level the feature level of the founding
   * @param mayLive whether a lease's TTL is so long that it may outlast the run
   */
  check(decrees: readonly Decree[], level: number, mayLive = (_lease: number) => false): void {
    const replay = new LeaseReplay(this.verdict, level, [...new Set([...this.grants.keys(), ...this.contested])])
    for (const [index, decree] of decrees.entries()) replay.apply(index + 1, decree)
    for (const grant of [...this.grants.values()].flat())
      if (replay.find(grant) === undefined)
        this.verdict.wrong(
          `${grant.to.owner} was told that it holds ${grant.lock} with token ${grant.token}, and the law did not grant it`,
        )
    // Two owners may rely on a lock together if it was freed or stolen from either of them. That includes the owner
    // that learned of its grant later, since the news may arrive long after the loss.
    for (const both of this.overlaps)
      if (!both.some((grant) => replay.find(grant)?.isTaken)) this.verdict.wrong(overlapText(...both))
    for (const { of, decree } of this.endedEarly)
      if (!replay.wasDeprivedAt(of.lease, decree)) this.verdict.wrong(endedEarlyText(of))
    // These owners renew without `queues`. The reply then says that a lease has ended as soon as one of
    // the lease's locks was freed or stolen.
    for (const { of, decree, lives } of this.renewals)
      if (lives !== (replay.livedAt(of.lease, decree) && !replay.wasDeprivedAt(of.lease, decree)))
        this.verdict.wrong(`${of.owner} was told that lease ${of.lease} ${lives ? 'lives' : 'has ended'} at ${decree}`)
    const left = [...replay.living].find((lease) => !mayLive(lease))
    if (left !== undefined) this.verdict.wrong(`lease ${left} has not ended, although nobody renews it any more`)
  }
}

const overlapText = ({ to, lock, token }: Grant, other: Grant): string =>
  `${to.owner} got ${lock} with token ${token}, while ${other.to.owner} holds it with token ${other.token}`

const endedEarlyText = ({ lease, owner }: KnownLease): string =>
  `lease ${lease} of ${owner} has ended, which was renewed in time`

/** Replays all decrees, and checks every lock and lease after each one. */
class LeaseReplay {
  readonly living = new Set<number>()
  private readonly verdict: Verdict
  private readonly locks: readonly string[]
  private readonly executor: LawExecutor
  private readonly states = new Map<string, LockState>()
  private readonly lastTokens = new Map<string, number>()
  /** The holders that were granted a lock, keyed by token and lock name. */
  private readonly grants = new Map<string, Granted[]>()
  /** For each lease, the first decree that freed or stole one of its locks. */
  private readonly deprivedAt = new Map<number, number>()
  private readonly endedAt = new Map<number, number>()

  constructor(verdict: Verdict, level: number, locks: readonly string[]) {
    this.verdict = verdict
    this.locks = locks
    this.executor = new LawExecutor(new KeyValueLaw(), { seats: [], alpha: 1, level })
  }

  /** Returns the grant in the decrees that matches one reported by an owner, if any. */
  find({ to, lock, token }: Grant): Granted | undefined {
    return this.grants
      .get(`${token} ${lock}`)
      ?.find(
        ({ lease, value, shared }) => (to.lease ?? lease) === lease && (shared ? to.value === value : !to.isReader),
      )
  }

  wasDeprivedAt(lease: number, decree: number): boolean {
    return (this.deprivedAt.get(lease) ?? Number.POSITIVE_INFINITY) <= decree
  }

  livedAt(lease: number, decree: number): boolean {
    return lease <= decree && (this.endedAt.get(lease) ?? Number.POSITIVE_INFINITY) > decree
  }

  apply(number: number, decree: Decree): void {
    const outcome = this.executor.apply(number, decree)
    const envelope = decodeEnvelope(decree)
    if (envelope?.kind !== 'decree' && envelope?.kind !== 'expire') return
    let asked: Asked = {}
    if (envelope.kind === 'decree' && outcome.kind === 'answered' && outcome.number === number) {
      const { lease } = readJson<{ lease?: number }>(outcome.bytes)
      if (lease === number) this.living.add(lease)
      asked = readJson<Asked>(envelope.body)
    }
    if (this.living.size === 0) return
    for (const rest = [...this.living]; rest.length > 0;) {
      const { leases: now } = this.ask<{ leases: unknown[] }>({ renew: rest.slice(0, RENEWED_MAX), queues: true })
      for (const lease of rest.splice(0, now.length).filter((_, index) => now[index] === null)) {
        this.living.delete(lease)
        this.endedAt.set(lease, number)
      }
    }
    for (const lock of this.locks) this.look(lock, number, asked.lock === lock ? asked : {})
  }

  private look(lock: string, number: number, asked: Asked): void {
    const before = this.states.get(lock) ?? { holders: [], waiting: [] }
    const now = this.ask<LockState>({ lock })
    const { holders, waiting } = now
    this.states.set(lock, now)
    const areReaders = holders.every(({ shared }) => shared)
    if (holders.length > 1 && !areReaders) this.verdict.wrong(`decree ${number} gives ${lock} to a second holder`)
    if (waiting[0] !== undefined && (holders.length === 0 || (areReaders && waiting[0].shared)))
      this.verdict.wrong(`after decree ${number}, lease ${waiting[0].lease} waits for ${lock} and could have it`)
    for (const { lease } of [...holders, ...waiting])
      if (!this.living.has(lease))
        this.verdict.wrong(`after decree ${number}, lease ${lease} has ended and has ${lock}`)
    for (const holder of without(before.holders, holders)) this.lost(lock, holder, number, asked)
    const hasLeft = (lease: number) => !this.living.has(lease) || (asked.op === 'unlock' && asked.lease === lease)
    const queue = before.waiting.filter(({ lease }) => !hasLeft(lease))
    const last = this.lastTokens.get(lock) ?? 0
    for (const holder of without(holders, before.holders)) {
      const { lease, token } = holder
      if (token !== number || token <= last)
        this.verdict.wrong(`decree ${number} grants ${lock} with token ${token}, after token ${last}`)
      this.lastTokens.set(lock, token)
      const key = `${token} ${lock}`
      this.grants.getOrInsert(key, []).push({ ...holder, isTaken: false })
      const first = asked.op === 'steal' && asked.lease === lease ? undefined : queue.shift()
      if (first !== undefined && first.lease !== lease)
        this.verdict.wrong(`decree ${number} grants ${lock} to lease ${lease}, and lease ${first.lease} was first`)
    }
    const skipped = queue.find(({ lease }, at) => waiting[at]?.lease !== lease)
    if (skipped !== undefined)
      this.verdict.wrong(`decree ${number} takes from lease ${skipped.lease} its place in the queue of ${lock}`)
  }

  /** Checks that decree `number` justifies this holder's loss of the lock. */
  private lost(lock: string, { lease, token }: LockState['holders'][number], number: number, asked: Asked): void {
    if (!this.living.has(lease) || (asked.op === 'unlock' && asked.lease === lease)) return
    const isNamed = asked.op === 'free' && asked.lease === lease && asked.token === token
    if (!isNamed && asked.op !== 'steal')
      return this.verdict.wrong(`decree ${number} takes ${lock} from lease ${lease}, which it does not name`)
    const granted = this.grants.get(`${token} ${lock}`)?.find((each) => each.lease === lease)
    if (granted !== undefined) granted.isTaken = true
    if (!this.deprivedAt.has(lease)) this.deprivedAt.set(lease, number)
  }

  private ask<Answer>(question: object): Answer {
    const answered = this.executor.inquire(bodyOf(question))
    if (answered.kind !== 'answered') throw answered.why
    return readJson<Answer>(answered.bytes)
  }
}

const without = (these: LockState['holders'], those: LockState['holders']): LockState['holders'] =>
  these.filter(({ lease, token }) => !those.some((other) => other.lease === lease && other.token === token))
