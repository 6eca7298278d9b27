import { ParliamentError } from '@paxon/wire'
import type { OwnLease } from '../checkers/leases.ts'
import type { HolderPlan } from '../faults/plan.ts'
import type { Chance } from './chance.ts'
import type { World } from './hosts.ts'
import { bodyOf, readJson } from './law.ts'
import type { SimulatedProcess } from './process.ts'
import { SimulatedProgram } from './programs.ts'

/** The fraction of the TTL for which a holder relies on a lease, counted from sending the last answered renewal. */
const SAFE_PART = 4 / 5
/** A lease is renewed this many times in its TTL. */
const RENEWALS = 4
/** How often a waiting holder checks whether it got the lock. */
const LOOK_MS = 20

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

  /** Takes a lease and a lock, holds them for a while, and then unlocks, ends the lease, or abandons both. */
  private async takeOne(): Promise<void> {
    const { plan, chance } = this
    const lock = `lock${chance.integer(1, this.locks)}`
    const sentAt = this.process.clock.now()
    const begun = await this.propose<{ lease: number }>({ op: 'lease', ttl: plan.ttlMs })
    if (begun?.lease === undefined) return
    const held = new HeldLease(plan, begun.lease, this.process.clock, sentAt)
    this.world.leases.begun(held)
    this.renewLater(held, lock)
    this.uses += 1
    const request = { op: 'lock', lock, lease: held.lease, permits: 1, value: `${plan.name}-${this.uses}`, wait: true }
    const locked = await this.propose<{ token: number | null }>(request)
    if (typeof locked?.token === 'number') this.granted(held, lock, locked.token)
    const patience = this.process.clock.now() + chance.waitMs(plan.patienceMs)
    while (held.token === null && held.isSafe && this.process.clock.now() < patience) await this.pass(LOOK_MS)
    if (held.token !== null) await this.pass(chance.waitMs(plan.holdMs))
    held.giveUp()
    // 'nothing' simulates a dead holder, which just stops renewing.
    const end = chance.pick(['unlock', 'unlock', 'unlock', 'end', 'end', 'nothing'] as const)
    if (end === 'nothing' || this.isFinished) return
    await this.propose(end === 'end' ? { op: end, lease: held.lease } : { op: end, lock, lease: held.lease })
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
    const inquired = await this.settled(this.citizen.inquire(question, { deadlineMs: this.plan.ttlMs }))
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
    const proposed = await this.settled(this.citizen.propose(bodyOf(operation), { deadlineMs: this.plan.ttlMs }))
    return proposed === null ? null : readJson<Answer>(proposed.answer)
  }

  /** Awaits a call, and returns null if it fails with a `ParliamentError`. */
  private async settled<T>(call: Promise<T>): Promise<T | null> {
    try {
      return await call
    } catch (error) {
      if (error instanceof ParliamentError) return null
      throw error
    }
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
