import type { CallOptions, Citizen, HeldLocks, LastingOptions } from '@paxon/citizen'
import { LATEST_LEVEL } from '@paxon/law'
import { isOutage, ParliamentError } from '@paxon/wire'
import type { Holder, Place, StoreModel } from '../checkers/store-model.ts'
import type { Reliance } from '../checkers/timeline.ts'
import type { Watched } from '../checkers/watches.ts'
import { CLOCK_RATES } from '../faults/plan.ts'
import type { RareCase } from '../rare-cases.ts'
import { Chance } from '../world/chance.ts'
import type { World } from '../world/hosts.ts'
import type { SimulatedProcess } from '../world/process.ts'
import { SimulatedProgram } from '../world/programs.ts'
import type { Replay } from './replay.ts'
import type { Flaw, ServicePlan } from './services.ts'

const LULLS = { everyMs: 1_200, afterMs: 500 } as const

/** State shared by the programs of a run, for checking only. Programs communicate through the parliament. */
export class Scene {
  readonly world: World
  readonly ttlMs: number
  /**
   * Whether the faults have ended. From then on, new callbacks behave well, and only long-running calls such as `lead`
   * are started again.
   */
  isCalm = false
  /** The highest decree number returned to any program. Later calls must see that decree. */
  told = 0
  /** How many calls have begun. */
  calls = 0
  /** The prefixes that `putAll` has written and nobody has begun to delete, oldest first. */
  readonly prefixes: string[] = []
  /** Checks to run at the end. Each returns what is wrong, or null. */
  readonly checks: Objection[] = []
  /** What a program has last read of some keys, so that conditions on them often hold. */
  readonly lastSeen = new Map<string, { readonly value: string | null; readonly version: number | null }>()
  /** The locks that programs have got, oldest first, as conditions of a transaction. */
  readonly grants: { readonly held: string; readonly token: number }[] = []
  /** The calls that add 1 to the contended key. */
  readonly additions: Call<number>[] = []
  /** For each call of `freeLock`, whether it names a holder. */
  readonly freed: ((holder: StoreModel['taken'][number]) => boolean)[] = []
  /** What the programs' own watches were told. */
  readonly watches: Watched[] = []
  private readonly habits = new Map<string, boolean>()

  constructor(world: World, ttlMs: number) {
    this.world = world
    this.ttlMs = ttlMs
  }

  /** Whether this is a drill, in which programs use more options. */
  get isDrill(): boolean {
    return this.world.plan.drill !== undefined
  }

  /** The feature level that programs may rely on. */
  get level(): number {
    return this.world.plan.holdLevel ?? LATEST_LEVEL
  }

  /** About how long a write takes if a follower forwards it. */
  get writeMs(): number {
    const { links, priests } = this.world.plan
    return 6 * links.latencyMs + 3 * links.jitterMs + Math.max(...priests.map(({ disk }) => disk.syncMs))
  }

  /** Whether the run has no faults and no slow callbacks, so that nothing excuses a call that fails or a lost lock. */
  get isQuiet(): boolean {
    return this.world.plan.drill?.strikes.length === 0
  }

  /** How much longer all jobs rest. In some drills they often do, since clocks and leases behave otherwise when idle. */
  get lullMs(): number {
    if (!this.isDrill || !this.habit('has lulls', 0.3)) return 0
    const atMs = this.world.scheduler.now % LULLS.everyMs
    return atMs < LULLS.afterMs ? 0 : LULLS.everyMs - atMs
  }

  /** Whether the programs of this run have a habit. Runs without it reach the states that it would disturb. */
  habit(name: string, share: number): boolean {
    return this.habits.getOrInsertComputed(name, () => new Chance(`${this.world.plan.seed}`).split(name).happens(share))
  }

  /**
   * Whether every priest certainly still has the whole history of key changes. False if the plan damages files, since a
   * priest may not notice such a loss until it reads the file.
   */
  get hasWholeHistory(): boolean {
    const { plan, histories } = this.world
    return (plan.faults.damage ?? plan.faults['snapshot damage']) === undefined && histories.look() === 0
  }
}

/** Returns what is wrong, or null. */
type Objection = (replay: Replay, store: StoreModel) => string | null

/** Whether a holder has this value. A program that gives none cannot be told from others with its token. */
export const isOwn = (place: Place, value: string | undefined): boolean => place.value === (value ?? place.value)

/** The final write of a run, which puts `tag` at `cells/last` and `orders/last`. */
interface LastWrite {
  readonly citizen: Citizen
  readonly tag: string
  readonly decree: number
}

/** Checks that a job has caught up after the faults. @returns what is still missing, or null */
export type Goal = (last: LastWrite) => Promise<string | null>

/** An error that a program's callback throws on purpose. */
export class OwnError extends Error {}

/** One call to the client library. */
export class Call<T = unknown> {
  readonly number: number
  /** The call's unique id. Written values begin with it, which links decrees to calls. */
  readonly tag: string
  readonly what: string
  /** The highest decree number returned to any program before this call began. */
  readonly after: number
  /** The messages passed to the call's `onError`. */
  readonly reports: string[] = []
  /** Null while the call is pending, and forever if its program was killed. */
  ending: { readonly result: T } | { readonly error: ParliamentError | OwnError } | null = null
  /** Whether this call, if it succeeds, decides the fate of its client's earlier writes of unknown outcome. */
  settlesEarlier = false
  /** For a call of unknown outcome, the first such call to succeed. */
  settledBy: Call | null = null

  constructor(scene: Scene, by: string, what: string) {
    this.number = ++scene.calls
    this.tag = `${by}-${this.number}`
    this.what = what
    this.after = scene.told
  }

  get result(): T | undefined {
    return this.ending !== null && 'result' in this.ending ? this.ending.result : undefined
  }

  get error(): ParliamentError | OwnError | undefined {
    return this.ending !== null && 'error' in this.ending ? this.ending.error : undefined
  }

  /** What the program may conclude about the call's writes. */
  get outcome(): 'done' | 'none' | 'unknown' {
    const { ending } = this
    if (ending === null) return 'unknown'
    return 'result' in ending ? 'done' : ending.error instanceof ParliamentError ? ending.error.outcome : 'none'
  }

  /**
   * Describes the call without error messages. The result goes into the hash that identifies a run, which rewording a
   * message must not change.
   */
  toString(): string {
    const { ending, error, tag, what } = this
    const failure = error instanceof ParliamentError ? `${error.code} (${error.outcome})` : 'its own error'
    const said = ending === null ? 'open' : error === undefined ? (JSON.stringify(this.result) ?? 'done') : failure
    return `${tag} ${what} → ${said}`
  }
}

/** The number of the call that has written a value. */
export const callOf = (value: string): number => Number(value.split('-')[1])

/**
 * The ways a program ends. `abort` cancels its calls, but leaves its process and citizen alive. `abort and close` and
 * `abort and exit` then wait for all calls to settle before they close or exit.
 */
export const ENDS = ['kill', 'close', 'dispose', 'abort', 'abort and close', 'abort and exit'] as const
export type End = (typeof ENDS)[number]

/** The duration of a slow callback, which can exceed most deadlines and TTLs. */
const SLOW_MS = [10, 6_000] as const

/** The grace period after its deadline for a call to settle, or to report to `onError` why it waits. */
const LATE_MS = 1_000
/** How late the library's timers may be, since they are set in whole milliseconds. */
export const TIMER_MS = 2

/** One process of a service, from start to exit. Its jobs make their library calls through it. */
export class Program extends SimulatedProgram<ServicePlan> {
  declare readonly plan: ServicePlan
  declare readonly process: SimulatedProcess
  declare readonly citizen: Citizen
  readonly scene: Scene
  /** The pending calls, each mapped to whether it runs until the program ends. */
  readonly open = new Map<Call, boolean>()
  /** Whether shutdown has begun. */
  isEnding = false
  /** Whether the program was killed or closed its citizen, so that it cannot release locks. */
  isGone = false
  /** Ends the program immediately, unless the faults are over. It is restarted as usual. */
  endEarly: () => void = () => {}
  private readonly shutdown = new AbortController()
  /** The calls that have ended with an unknown outcome. */
  private readonly uncertain: Call[] = []
  private onSettled = () => {}

  constructor(scene: Scene, plan: ServicePlan, urls: readonly string[], chance: Chance) {
    super(scene.world, plan, urls, chance)
    this.scene = scene
  }

  /**
   * Returns options for the long-running calls `lead`, `register` and `consume`. If no parliament is founded by the
   * call's deadline, checks that the call has told `onError` why it waits.
   */
  lasting(call: Call): LastingOptions {
    const { monitor } = this.world
    const onError = ({ code, message }: ParliamentError) => {
      call.reports.push(message)
      this.note(`${call.tag} hears of ${code}`, message)
    }
    const isExcused = () => call.reports.length > 0 || this.isEnding || monitor.founding !== null
    if (!isExcused()) this.atDeadline(call, () => (isExcused() ? null : 'it has not said why it waits'))
    return { ttlMs: this.scene.ttlMs, signal: this.shutdown.signal, onError }
  }

  /** Returns options for a short call. Some get a signal that aborts at a random time. */
  limits(chance: Chance): CallOptions {
    const { isCalm, isDrill, isQuiet } = this.scene
    const { signal } = this.shutdown
    if (isDrill && !isCalm && !isQuiet && chance.happens(0.15))
      return { signal, deadlineMs: chance.logBetween(5, this.plan.deadlineMs), failFast: chance.happens(0.3) }
    if (isCalm || !chance.happens(0.1)) return { signal }
    const own = new AbortController()
    this.process.clock.after(chance.logBetween(0.1, this.plan.deadlineMs), () => own.abort())
    return { signal: own.signal }
  }

  /** Makes a call and records how it ends. Never rejects. */
  async call<T>(what: string, make: (call: Call<T>) => Promise<T>, { lasts = false } = {}): Promise<Call<T>> {
    const call = new Call<T>(this.scene, this.plan.name, what)
    const uncertain = this.uncertain.filter(({ settledBy }) => settledBy === null)
    this.open.set(call, lasts)
    try {
      call.ending = { result: await make(call) }
      this.scene.told = Math.max(this.scene.told, Object(call.result).decree ?? 0)
    } catch (error) {
      if (error instanceof ParliamentError || error instanceof OwnError) call.ending = { error }
      else this.world.verdict.crash(`${call.tag} ${what} has thrown ${error instanceof Error ? error.stack : error}`)
    }
    this.open.delete(call)
    if (call.outcome === 'unknown') this.uncertain.push(call)
    if (call.outcome === 'done' && call.settlesEarlier) this.settle(uncertain, call)
    if (this.scene.isQuiet && call.error instanceof ParliamentError && isOutage(call.error.code) && !this.isEnding)
      this.world.verdict.noProgress(`${call}, although nothing has failed: ${call.error.message}`)
    this.note(String(call), call.error?.message)
    if (this.open.size === 0) this.onSettled()
    return call
  }

  private settle(uncertain: readonly Call[], by: Call): void {
    const { decree } = Object(by.result)
    for (const call of uncertain.filter(({ settledBy }) => settledBy === null)) {
      call.settledBy = by
      // While disks are full, a read settles nothing. Drills have no such fault.
      if (this.scene.isDrill && call.settlesEarlier) this.world.timeline.uncertain.push({ mark: call.tag, decree })
    }
  }

  /** Returns what is wrong if the program has relied on a lease at `at`. It must stop a fifth of the TTL early. */
  objectionToTrust({ leases }: StoreModel, lease: number, at: number): string | null {
    const ageMs = (at - this.world.timeline.renewedAt(lease, at)) * this.plan.clockRate
    const trustedMs = 0.8 * (leases.after(lease, lease) ?? 0) + TIMER_MS
    return ageMs <= trustedMs ? null : `it relied on lease ${lease} ${ageMs} ms after its last renewal had arrived`
  }

  /** Fails the run unless the call settles by its deadline. */
  mustSettle(call: Call): void {
    this.atDeadline(call, () => 'it has not settled at its deadline')
  }

  /**
   * If the call is still pending after its deadline, fails the run with what `objection` returns, unless that is null.
   * Programs that get frozen are exempt.
   */
  private atDeadline(call: Call, objection: () => string | null): void {
    if (this.plan.freezeEveryMs !== null) return
    this.process.clock.after(this.plan.deadlineMs + LATE_MS, () => {
      const why = call.ending === null ? objection() : null
      if (why !== null) this.world.verdict.noProgress(`${call}: ${why}`)
    })
  }

  /** Repeats `step` with pauses until the program ends. Without `lasts`, it also stops when the faults end. */
  async repeat(
    chance: Chance,
    step: () => Promise<unknown>,
    { lasts = false, thinkMs = this.plan.thinkMs } = {},
  ): Promise<void> {
    while (!this.isEnding && (lasts || !this.scene.isCalm)) {
      await step()
      await this.wait(chance.waitMs(thinkMs) + this.scene.lullMs)
    }
  }

  /**
   * Runs `during`, in which the program relies on something until `signal` aborts.
   * @param objection judges the last decree that had been applied while it did, and the time of that reliance
   */
  relying<T>(
    call: Call,
    signal: AbortSignal,
    objection: (store: StoreModel, last: NonNullable<Reliance['last']>) => string | null,
    during: () => Promise<T>,
  ): Promise<T> {
    // A frozen program cannot notice a loss. Fencing tokens protect its writes.
    const reliance: Reliance = { signal, isAwake: () => this.process.isAlert, last: null }
    this.check(call, (_, store) => reliance.last && objection(store, reliance.last))
    return this.world.timeline.whileRelying(reliance, during)
  }

  /** Relies on locks. Each must be held meanwhile. If one is freed or stolen, its signal must abort within the TTL. */
  holding<T>(
    call: Call,
    tokens: HeldLocks['tokens'],
    signal: AbortSignal,
    value: string | undefined,
    during: () => Promise<T>,
  ) {
    const objection = (store: StoreModel, { decree, at }: NonNullable<Reliance['last']>) => {
      for (const [name, token] of Object.entries(tokens)) {
        const isMine = (holder: Holder) => holder.token === token && isOwn(holder, value)
        const mine = store.lockAfter(decree, name).holders.filter(isMine)
        const [why, ...others] = mine.map(({ lease }) => this.objectionToTrust(store, lease, at))
        if (why && !others.includes(null) && value !== undefined) return why
        if (mine.length > 0) continue
        const taken = store.taken.findLast((each) => each.lock === name && each.decree <= decree && isMine(each))
        if (taken === undefined || at - this.world.timeline.appliedAt(taken.decree) > this.scene.ttlMs / CLOCK_RATES[0])
          return `it relied on ${name} with token ${token} at ${at} ms, and did not hold it after decree ${decree}`
      }
      return null
    }
    this.scene.grants.push(...Object.entries(tokens).map(([held, token]) => ({ held, token })))
    return this.relying(call, signal, objection, during)
  }

  /** Decides at random whether the current callback has this flaw. */
  draws(flaw: Flaw, chance: Chance): boolean {
    return !this.scene.isCalm && chance.happens(this.plan.flaws[flaw])
  }

  /** Makes a callback misbehave at random: it may be slow, and may throw. */
  async stumble(chance: Chance, signal?: AbortSignal): Promise<void> {
    const throws = this.draws('throws', chance)
    if (this.draws('is slow', chance))
      await this.wait(chance.logBetween(...SLOW_MS), this.draws('ignores its signal', chance) ? undefined : signal)
    if (throws) throw new OwnError('a planned failure')
  }

  /** Resolves after a time, which may be infinite, or when the signal aborts. */
  wait(ms: number, signal?: AbortSignal): Promise<void> {
    return new Promise((resolve) => {
      if (signal?.aborted) return resolve()
      const done = () => {
        signal?.removeEventListener('abort', done)
        resolve()
      }
      if (ms < Number.POSITIVE_INFINITY) this.process.clock.after(ms, done)
      signal?.addEventListener('abort', done)
    })
  }

  /** Adds `text` to the trace hash and the log. @param remark is logged but not hashed */
  note(text: string, remark?: string): void {
    const { trace, scheduler } = this.world
    trace.addText(text)
    trace.log(scheduler.now, this.plan.name, remark === undefined ? text : `${text}: ${remark}`)
  }

  /** Registers a check of `call` for the end of the run. @param objection returns what is wrong, or null */
  check(call: Call, objection: Objection): void {
    this.scene.checks.push((replay, store) => {
      const why = objection(replay, store)
      return why === null ? null : `${call}: ${why}`
    })
  }

  /** Records a rare case as reached if `isShown` holds at the end of the run. */
  reaches(name: RareCase, isShown: (replay: Replay) => boolean = () => true): void {
    const { reached } = this.world
    this.scene.checks.push((replay) => {
      if (!reached.has(name) && isShown(replay)) reached.add(name)
      return null
    })
  }

  wrong(call: Call, why: string): void {
    this.world.verdict.wrong(`${call}: ${why}`)
  }

  /** Ends the program. A frozen program ends only once it resumes. */
  end(how: End): void {
    this.process.run(async () => {
      this.isEnding = true
      this.note(`ends by ${how}`)
      if (how.startsWith('abort')) this.shutdown.abort()
      if (how === 'abort') return
      if (how === 'dispose') await this.call('dispose', () => this.citizen[Symbol.asyncDispose]())
      if (how.startsWith('abort') && this.open.size > 0)
        await new Promise<void>((resolve) => {
          this.onSettled = resolve
        })
      this.isGone = true
      if (how === 'kill' || how === 'abort and exit') this.kill()
      else this.close()
    })
  }
}
