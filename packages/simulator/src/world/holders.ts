import type { LeaseAnswer, LockAnswer } from '@paxon/law'
import type { OwnLease } from '../checkers/leases.ts'
import type { HolderPlan } from '../faults/plan.ts'
import type { Chance } from './chance.ts'
import type { World } from './hosts.ts'
import { bodyOf, readJson } from './law.ts'
import type { SimulatedProcess } from './process.ts'
import { attempt, SimulatedProgram } from './programs.ts'

/** The fraction of the TTL for which a holder relies on a lease, counted from sending the last answered renewal. */
const SAFE_PART = 4 / 5
/** A lease is renewed this many times in its TTL. */
const RENEWALS = 4
/** How often a waiting holder checks whether it got the lock. */
const LOOK_MS = 20
/** The share of the locks that are asked for together with their lease. */
const ACQUIRE_SHARE = 0.5

/** The reply to a renewal. An entry is null if its lease has ended. */
interface Renewed {
  readonly leases: readonly ({ readonly locks: readonly { lock: string; token: number }[] } | null)[]
}

/**
 * A program that takes one lock after another with raw requests, each under its own lease. Its clock drifts, and its
 * process may be frozen.
 */
export class SimulatedHolder extends SimulatedProgram<HolderPlan> {
  private readonly locks: number
  private uses = 0

  /** @param urls the priests' addresses that the holder starts with @param locks the number of locks */
  constructor(world: World, plan: HolderPlan, urls: readonly string[], locks: number, chance: Chance) {
    super(world, plan, urls, chance)
    this.locks = locks
  }

  override begin(): void {
    void this.takeLocks()
    super.begin()
  }

  private async takeLocks(): Promise<void> {
    while (!this.isFinished) {
      await this.pass(this.chance.waitMs(this.plan.thinkMs))
      if (!this.isFinished) await this.takeOne()
    }
  }

  /** Takes a lease and a lock, holds them for a while, and then unlocks, ends the lease, or just leaves both. */
  private async takeOne(): Promise<void> {
    const { plan, chance } = this
    const lock = `lock${chance.integer(1, this.locks)}`
    this.uses += 1
    const request = { lock, permits: 1, value: `${plan.name}-${this.uses}`, wait: true }
    // Below its feature level `acquire` is refused, and the holder goes on to its next use.
    const handle = chance.happens(ACQUIRE_SHARE) ? 1 + Number.parseInt(chance.hex(6), 16) : undefined
    const first = handle === undefined ? { op: 'lease' } : { op: 'acquire', ...request, handle }
    const sentAt = this.process.clock.now()
    const begun = await this.propose<Partial<LeaseAnswer & LockAnswer>>({ ...first, ttl: plan.ttlMs })
    if (begun === null && handle !== undefined) await this.propose({ op: 'abandon', handle })
    if (begun?.lease === undefined) return
    const { lease } = begun
    const held = new HeldLease(plan, lease, this.process.clock, sentAt)
    this.world.leases.begun(held)
    this.renewLater(held, lock)
    const locked = handle === undefined ? await this.propose<LockAnswer>({ op: 'lock', ...request, lease }) : begun
    if (typeof locked?.token === 'number') this.granted(held, lock, locked.token)
    const patience = this.process.clock.now() + chance.waitMs(plan.patienceMs)
    while (held.token === null && held.isSafe && this.process.clock.now() < patience) await this.pass(LOOK_MS)
    if (held.token !== null) await this.pass(chance.waitMs(plan.holdMs))
    held.giveUp()
    // 'nothing' simulates a dead holder, which just stops renewing.
    const end = chance.pick(['unlock', 'unlock', 'unlock', 'end', 'end', 'nothing'] as const)
    if (end === 'nothing' || this.isFinished) return
    if (end === 'unlock') await this.propose({ op: end, lock, lease })
    else await this.end(held, handle === undefined ? { op: end, lease } : { op: 'abandon', handle })
  }

  /** Sends an operation after whose decree the lease must have ended. */
  private async end(held: HeldLease, operation: object): Promise<void> {
    const proposed = await attempt(this.citizen.propose(bodyOf(operation), { deadlineMs: this.plan.ttlMs }))
    if (proposed !== null) this.world.leases.renewed(held, proposed.decree, false)
  }

  private renewLater(held: HeldLease, lock: string): void {
    this.process.clock.after(this.plan.ttlMs / RENEWALS, () => {
      if (!held.isSafe || this.isFinished) return
      this.renewLater(held, lock)
      void this.renew(held, lock)
    })
  }

  private async renew(held: HeldLease, lock: string): Promise<void> {
    const sentAt = this.process.clock.now()
    const question = bodyOf({ renew: [held.lease] })
    const inquired = await attempt(this.citizen.inquire(question, { deadlineMs: this.plan.ttlMs }))
    if (inquired === null) return
    const { leases } = readJson<Renewed>(inquired.answer)
    const renewed = leases[0] ?? null
    this.world.leases.renewed(held, inquired.decree, renewed !== null)
    if (renewed === null) return held.giveUp()
    held.renewed(sentAt)
    for (const { lock: name, token } of renewed.locks) if (name === lock) this.granted(held, lock, token)
  }

  private granted(held: HeldLease, lock: string, token: number): void {
    if (!held.isSafe || held.token !== null) return
    held.token = token
    this.world.leases.granted(held, lock, token)
    const { scheduler, trace } = this.world
    trace.log(scheduler.now, this.plan.name, `holds ${lock} with token ${token} under lease ${held.lease}`)
  }

  private async propose<Answer>(operation: object): Promise<Answer | null> {
    const proposed = await attempt(this.citizen.propose(bodyOf(operation), { deadlineMs: this.plan.ttlMs }))
    return proposed === null ? null : readJson<Answer>(proposed.answer)
  }

  private pass(ms: number): Promise<void> {
    return new Promise((done) => this.process.clock.after(ms, done))
  }
}

/** A lease as its owner sees it. Once considered lost, no later answer revives it. */
class HeldLease implements OwnLease {
  readonly lease: number
  readonly owner: string
  /** The lock's fencing token; null until the lock is granted. */
  token: number | null = null
  private readonly safeMs: number
  private readonly clock: SimulatedProcess['clock']
  private safeUntil: number
  private isGivenUp = false

  constructor({ name, ttlMs }: HolderPlan, lease: number, clock: SimulatedProcess['clock'], sentAt: number) {
    this.lease = lease
    this.owner = name
    this.safeMs = ttlMs * SAFE_PART
    this.clock = clock
    this.safeUntil = sentAt + this.safeMs
  }

  get isSafe(): boolean {
    return !this.isGivenUp && this.clock.now() < this.safeUntil
  }

  /** @param sentAt when the successful renewal was sent */
  renewed(sentAt: number): void {
    if (this.isSafe) this.safeUntil = Math.max(this.safeUntil, sentAt + this.safeMs)
    else this.giveUp()
  }

  giveUp(): void {
    this.isGivenUp = true
  }
}
