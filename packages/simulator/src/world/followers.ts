import type { HeldLock, Mirror, Tx } from '@paxon/citizen'
import { CHAIN, FENCED, KEYS, LOCK, PAIR, type SwitchChecker, valueFrom } from '../checkers/switches.ts'
import type { ServicePlan } from '../programs/services.ts'
import type { Chance } from './chance.ts'
import type { World } from './hosts.ts'
import { attempt, SimulatedProgram } from './programs.ts'

/** How long a program may work between two steps of a call. It is long, so that many calls span the switch. */
const WORK_MS = [5, 5_000] as const

type FollowerPlan = ServicePlan & { readonly followRestore: true; readonly ttlMs: number }

/** A program that keeps its client while its parliament is replaced. It reads, updates, locks and mirrors keys. */
export class FollowingProgram extends SimulatedProgram<FollowerPlan> {
  private readonly checker: SwitchChecker
  private readonly mirror: Mirror
  private tags = 0
  /** The locks of the former parliament that the program has not released. */
  private readonly formerLocks = new Set<HeldLock>()
  /** Whether a write has succeeded that the new parliament has applied, so that the client must have switched. */
  private hasSwitched = false
  /** The jobs that have yet to succeed with a call that began after the switch. */
  readonly owed = new Set<string>()
  private running = 0

  constructor(world: World, plan: FollowerPlan, urls: readonly string[], chance: Chance, checker: SwitchChecker) {
    super(world, plan, urls, chance)
    this.checker = checker
    this.mirror = this.citizen.mirror({ prefix: '' }, { deadlineMs: MIRROR_MS })
  }

  override begin(): void {
    super.begin()
    void this.repeat('read', (chance) => this.readPair(chance))
    void this.repeat('write', (chance) => this.writePair(chance))
    void this.repeat('update', (chance) => this.update(chance))
    void this.repeat('lock', (chance) => this.lock(chance))
  }

  /** Whether all jobs have ended, which they do after `finish`, once they have succeeded in the new parliament. */
  get hasEnded(): boolean {
    return this.running === 0
  }

  get mirrored(): string {
    return KEYS.map((key) => this.mirror.get(key) ?? null).join()
  }

  private async repeat(job: string, call: (chance: Chance) => Promise<unknown>): Promise<void> {
    const chance = this.chance.split(job)
    this.owed.add(job)
    this.running += 1
    while (!this.isFinished || this.owed.has(job)) {
      await this.wait(chance.waitMs(this.plan.thinkMs))
      const isAfterSwitch = this.hasSwitched
      const result = await attempt(call(chance))
      const text = `${job} → ${result}`
      this.world.trace.addText(text)
      this.world.trace.log(this.world.scheduler.now, this.plan.name, text)
      if (isAfterSwitch && result !== null) this.owed.delete(job)
    }
    this.running -= 1
  }

  private async readPair(chance: Chance): Promise<string> {
    const read = async (tx: Tx) => {
      const left = await tx.get(PAIR[0])
      await this.work(chance)
      return [left.value, (await tx.get(PAIR[1])).value]
    }
    const values = await this.citizen.atomically(read, { deadlineMs: SLOW_CALL_MS })
    this.checker.pairRead(this.plan.name, values)
    return values.join()
  }

  private async writePair(chance: Chance): Promise<string> {
    const write = async (tx: Tx) => {
      const value = valueFrom(this.tag(), (await tx.get(PAIR[0])).value)
      if (chance.happens(0.5)) await this.work(chance)
      for (const key of PAIR) tx.put(key, value)
      return value
    }
    return this.wrote(await this.citizen.atomically(write, { deadlineMs: SLOW_CALL_MS }))
  }

  private async update(chance: Chance): Promise<string> {
    const change = async (value: string | null) => {
      if (chance.happens(0.5)) await this.work(chance)
      return valueFrom(this.tag(), value)
    }
    return this.wrote((await this.citizen.update(CHAIN, change, { deadlineMs: SLOW_CALL_MS })).value ?? '')
  }

  /** Takes the lock and writes under it, also after its signal has aborted. @returns null if no write has succeeded */
  private async lock(chance: Chance): Promise<string | null> {
    const { citizen, checker, plan } = this
    const tag = this.tag()
    const held = await citizen.acquire(LOCK, { ttlMs: plan.ttlMs, value: tag })
    if (checker.granterOf(tag, held.token) === 'former') this.formerLocks.add(held)
    let written: string | null = null
    for (let writes = chance.integer(1, 2); writes > 0; writes--) {
      await this.work(chance)
      const value = valueFrom(this.tag(), tag)
      if ((await attempt(citizen.put(FENCED, value, { lock: held }))) !== null) written = this.wrote(value)
    }
    this.formerLocks.delete(held)
    await held.release()
    return written && `${written} with token ${held.token}`
  }

  /** Checks a write that has succeeded. If the new parliament has applied it, all former locks must be lost by now. */
  private wrote(value: string): string {
    const { verdict, reached } = this.world
    const writer = this.checker.writerOf(value)
    if (writer === undefined) verdict.wrong(`the write of ${value} has succeeded, and no parliament has applied it`)
    this.hasSwitched ||= writer === 'new'
    for (const { signal, token } of this.hasSwitched ? this.formerLocks : []) {
      reached.add('a lock is held when its parliament is replaced')
      if (!signal.aborted)
        verdict.wrong(`the lock of ${this.plan.name} with token ${token} has outlived its parliament`)
    }
    return value
  }

  private tag(): string {
    return `${this.plan.name}-${++this.tags}`
  }

  private work(chance: Chance): Promise<void> {
    return this.wait(this.isFinished ? 0 : chance.logBetween(...WORK_MS))
  }

  private wait(ms: number): Promise<void> {
    return new Promise((done) => this.process.clock.after(ms, done))
  }
}

/** The deadline of calls that include the program's own work. */
const SLOW_CALL_MS = 15_000
const MIRROR_MS = 3_600_000
