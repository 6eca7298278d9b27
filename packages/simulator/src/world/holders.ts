import { ParliamentError } from '@paxon/wire'
import type { OwnLease } from '../checkers/leases.js'
import type { HolderPlan } from '../faults/plan.js'
import type { Chance } from './chance.js'
import type { World } from './hosts.js'
import { bodyOf, readJson } from './law.js'
import type { SimulatedProcess } from './process.js'
import { SimulatedProgram } from './programs.js'

/** The part of its TTL for which a holder may rely on a lease after it has sent the last renewal that was answered. */
const SAFE_PART = 4 / 5
/** A lease is renewed this many times in its TTL. */
const RENEWALS = 4
/** How often a holder that waits looks whether it got the lock. */
const LOOK_MS = 20

/** What a holder is told about a lease when it renews it; null once the lease has ended. */
interface Renewed {
  readonly leases: readonly ({ readonly locks: readonly { lock: string; token: number }[] } | null)[]
}

/**
 * A program that takes one lock after another, each under a lease of its own. Its process has a clock with its own rate
 * and is frozen now and then.
 */
export class SimulatedHolder extends SimulatedProgram<HolderPlan> {
  private readonly locks: number
  private uses = 0

  /** @param urls the addresses of the priests that it knows at first @param locks how many locks there are */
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

  /** Takes a lease and a lock, works for a while, and gives the lock back, ends the lease, or forgets both. */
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
    // A holder that only stops to renew its lease is like one that has died.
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

  /** Null where the call failed: the holder goes on as if it had no answer. */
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

/** A lease by the reckoning of its owner. Once it counts as lost, no later answer brings it back. */
class HeldLease implements OwnLease {
  readonly lease: number
  readonly owner: string
  /** That of the lock; null until it is granted. */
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

  /** @param sentAt when the renewal that was answered was sent */
  renewed(sentAt: number): void {
    if (this.isSafe) this.safeUntil = Math.max(this.safeUntil, sentAt + this.safeMs)
    else this.giveUp()
  }

  giveUp(): void {
    this.isGivenUp = true
  }
}
