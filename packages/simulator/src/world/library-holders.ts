import type { HeldLock, HeldLocks } from '@paxon/citizen'
import { ParliamentError } from '@paxon/wire'
import type { OwnLease } from '../checkers/leases.ts'
import type { HolderPlan } from '../faults/plan.ts'
import type { Chance } from './chance.ts'
import type { World } from './hosts.ts'
import type { SimulatedProcess } from './process.ts'
import { SimulatedProgram } from './programs.ts'

/** How many locks a program requests concurrently. The requests share leases, and may be for the same lock. */
const TASKS = 3
const LEAD_SHARE = 0.2
const LIST_SHARE = 0.2

/** A program that takes locks with the client library, as users do. Its clock drifts, and its process may be frozen. */
export class LibraryHolder extends SimulatedProgram<HolderPlan> {
  private readonly locks: number
  /** The random stream that chooses which library call takes a lock. */
  private readonly calls: Chance
  private uses = 0

  /** @param urls the priests' addresses that the holder starts with @param locks the number of locks */
  constructor(world: World, plan: HolderPlan, urls: readonly string[], locks: number, chance: Chance) {
    super(world, plan, urls, chance)
    this.locks = locks
    this.calls = chance.split('calls')
  }

  override begin(): void {
    for (let task = 0; task < TASKS; task++) void this.takeLocks(this.chance.split(task))
    super.begin()
  }

  /** Closes the citizen, so that nothing renews the program's leases. */
  override finish(): void {
    super.finish()
    this.close()
  }

  private async takeLocks(chance: Chance): Promise<void> {
    while (!this.isFinished) {
      await this.pass(chance.waitMs(this.plan.thinkMs))
      await this.takeOne(chance)
    }
  }

  /** Takes a lock and holds it for a while. If it is lost, the program immediately requests another. */
  private async takeOne(chance: Chance): Promise<void> {
    const { plan, citizen } = this
    if (this.isFinished) return
    const lock = `lock${chance.integer(1, this.locks)}`
    const { shares, ttlMs } = plan
    if (shares !== undefined && chance.happens(shares.free)) return await this.free(lock, chance)
    if (shares !== undefined && chance.happens(shares.steal)) {
      this.world.leases.mayBeTaken(lock)
      await orNull(citizen.locks.request(lock, { steal: true, ttlMs }, (held) => this.hold(held, chance)))
      return
    }
    const value = shares !== undefined && chance.happens(shares.read) ? `${plan.name}-${++this.uses}` : undefined
    const mode = value === undefined ? 'exclusive' : 'shared'
    if (mode === 'exclusive' && this.calls.happens(LEAD_SHARE)) return await this.lead(lock, chance)
    if (mode === 'exclusive' && this.calls.happens(LIST_SHARE)) return await this.takeSeveral(lock, chance)
    const held = await orNull(citizen.acquire(lock, { ttlMs, waitMs: chance.waitMs(plan.patienceMs), mode, value }))
    if (held === null) return
    await this.hold(held, chance, value)
    await held.release()
  }

  /** Registers a key and campaigns with `lead`, until the program has been leader once or a timeout expires. */
  private async lead(lock: string, chance: Chance): Promise<void> {
    const { name, ttlMs, patienceMs, holdMs } = this.plan
    const stop = new AbortController()
    const options = { ttlMs, signal: stop.signal, onError: () => {} }
    const stopTimer = this.process.clock.after(chance.waitMs(patienceMs + holdMs), () => stop.abort())
    void orNull(this.citizen.register(`candidate of ${lock}`, name, options).then(({ done }) => done))
    await orNull(this.citizen.lead(lock, (held) => this.hold(held, chance), options))
    stopTimer()
    stop.abort()
  }

  /** Takes two locks, which may be the same, for a limited time. */
  private async takeSeveral(lock: string, chance: Chance): Promise<void> {
    const { ttlMs, patienceMs, holdMs } = this.plan
    const options = { ttlMs, waitMs: chance.waitMs(patienceMs), holdMs: 1 + this.calls.waitMs(2 * holdMs) }
    const work = ({ tokens, signal }: HeldLocks) =>
      Promise.all(Object.entries(tokens).map(([name, token]) => this.hold({ name, token, signal }, chance)))
    await orNull(this.citizen.lock([lock, `lock${this.calls.integer(1, this.locks)}`], work, options))
  }

  /** Forcibly frees the lock from one of its holders, which may have released it by then. */
  private async free(lock: string, chance: Chance): Promise<void> {
    const { citizen } = this
    const holders = (await orNull(citizen.lockStatus(lock)))?.holders ?? []
    if (holders.length === 0) return
    const { token, lease } = chance.pick(holders)
    await this.pass(chance.waitMs(this.plan.thinkMs))
    this.world.leases.mayBeTaken(lock)
    await orNull(citizen.freeLock(lock, { token, lease }))
  }

  /** @param value identifies a shared holder; undefined for an exclusive lock */
  private async hold(held: Granted, chance: Chance, value?: string): Promise<void> {
    const { plan } = this
    const { name: lock } = held
    const own = new LibraryLock(plan.name, held, this.process, value)
    this.world.leases.granted(own, lock, held.token)
    const { scheduler, trace } = this.world
    trace.log(scheduler.now, plan.name, `holds ${lock} with token ${held.token}, by the library`)
    held.signal.addEventListener('abort', () => {
      if (!own.isReleased) void this.takeOne(chance)
    })
    await this.pass(chance.waitMs(plan.holdMs))
    own.isReleased = true
  }

  private pass(ms: number): Promise<void> {
    return new Promise((done) => this.process.clock.after(ms, done))
  }
}

type Granted = Pick<HeldLock, 'name' | 'token' | 'signal'>

/**
 * Awaits a call. Returns null if it fails with a `ParliamentError`, or with the `AbortError` that reports that its lock
 * was taken away.
 */
const orNull = <T>(call: Promise<T>): Promise<T | null> =>
  call.catch((error: unknown) => {
    if (error instanceof ParliamentError || (error instanceof DOMException && error.name === 'AbortError')) return null
    throw error
  })

/** A lock as seen by a program that stops working when the lock's signal aborts. */
export class LibraryLock implements OwnLease {
  /** The library does not expose the lease number. */
  readonly lease = null
  readonly owner: string
  readonly isReader: boolean
  readonly value: string | undefined
  isReleased = false
  private readonly held: Granted
  private readonly process: SimulatedProcess

  constructor(owner: string, held: Granted, process: SimulatedProcess, value: string | undefined) {
    this.owner = owner
    this.isReader = value !== undefined
    this.value = value
    this.held = held
    this.process = process
  }

  /**
   * Whether the program relies on the lock. False while it is frozen, since it cannot notice a lost lock then; fencing
   * tokens protect its writes in that case.
   */
  get isSafe(): boolean {
    return !this.isReleased && !this.held.signal.aborted && this.process.isAlert
  }
}
