import type { CallOptions, Citizen, LastingOptions } from '@paxon/citizen'
import { ParliamentError } from '@paxon/wire'
import type { RareCase } from '../rare-cases.js'
import type { Chance } from '../world/chance.js'
import type { World } from '../world/hosts.js'
import type { SimulatedProcess } from '../world/process.js'
import { SimulatedProgram } from '../world/programs.js'
import type { Replay } from './replay.js'
import type { Flaw, ServicePlan } from './services.js'

/** What the programs of a run share. Only the checks use it: programs talk to each other through the parliament. */
export class Scene {
  readonly world: World
  readonly ttlMs: number
  /** The faults have ended. Functions that begin now have no flaws, and only the calls that last are made again. */
  isCalm = false
  /** The last decree of which any program was told, so a call that begins now must see it. */
  told = 0
  /** How many calls have begun. */
  calls = 0
  /** The prefixes that `putAll` has written and nobody has begun to delete, the oldest first. */
  readonly prefixes: string[] = []
  /** Each returns what is wrong, or null. They are asked when the run is over. */
  readonly checks: ((replay: Replay) => string | null)[] = []

  constructor(world: World, ttlMs: number) {
    this.world = world
    this.ttlMs = ttlMs
  }

  /** Whether every priest can still tell every change. Damage may show only when somebody reads the file. */
  get hasWholeHistory(): boolean {
    const { plan, histories } = this.world
    return (plan.faults.damage ?? plan.faults['snapshot damage']) === undefined && histories.look() === 0
  }
}

/** The last write of a run, which gives `tag` to the key `last` among the cells and the orders. */
interface LastWrite {
  readonly citizen: Citizen
  readonly tag: string
  readonly decree: number
}

/** What a job must reach once the faults have ended. @returns what is still missing, or null */
export type Goal = (last: LastWrite) => Promise<string | null>

/** What a function of a program throws by itself. */
export class OwnError extends Error {}

/** One call of the library. */
export class Call<T = unknown> {
  readonly number: number
  /** No other call has it, so values that begin with it show in the decrees who wrote them. */
  readonly tag: string
  readonly what: string
  /** The last decree of which any program had been told when it began. */
  readonly after: number
  /** The messages that its `onError` has got. */
  readonly reports: string[] = []
  /** Null while it is open, and for ever if its program was killed. */
  ending: { readonly result: T } | { readonly error: ParliamentError | OwnError } | null = null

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

  /** What the program may conclude about its writes. */
  get outcome(): 'done' | 'none' | 'unknown' {
    const { ending } = this
    if (ending === null) return 'unknown'
    return 'result' in ending ? 'done' : ending.error instanceof ParliamentError ? ending.error.outcome : 'none'
  }

  /** The trace covers this, so it has no text of an error. */
  toString(): string {
    const { ending, error, tag, what } = this
    const failure = error instanceof ParliamentError ? `${error.code} (${error.outcome})` : 'its own error'
    const said = ending === null ? 'open' : error === undefined ? (JSON.stringify(this.result) ?? 'done') : failure
    return `${tag} ${what} → ${said}`
  }
}

/** The number of the call that has written a value. */
export const callOf = (value: string): number => Number(value.split('-')[1])

/** How a program ends. After `abort` it stays there with an open citizen; the last two first wait for all its calls. */
export const ENDS = ['kill', 'close', 'dispose', 'abort', 'abort and close', 'abort and exit'] as const
export type End = (typeof ENDS)[number]

/** A slow function takes up to this long, which is more than most deadlines and TTLs. */
const SLOW_MS = [10, 6_000] as const

/** How much later than its deadline a call may settle, or tell `onError` why it does not. */
const LATE_MS = 1_000

/** One process of a service, from its start to its end. Its jobs make their calls through it. */
export class Program extends SimulatedProgram<ServicePlan> {
  declare readonly plan: ServicePlan
  declare readonly process: SimulatedProcess
  declare readonly citizen: Citizen
  readonly scene: Scene
  /** The calls that have not settled, and whether each is one that lasts until the program ends. */
  readonly open = new Map<Call, boolean>()
  /** Its end has begun. */
  isEnding = false
  /** It is killed or its citizen is closed, so it can give nothing back any more. */
  isGone = false
  /** Has it ended now, unless the faults are over. Its successor is started as after any other end. */
  endEarly: () => void = () => {}
  private readonly shutdown = new AbortController()
  private onSettled = () => {}

  constructor(scene: Scene, plan: ServicePlan, urls: readonly string[], chance: Chance) {
    super(scene.world, plan, urls, chance)
    this.scene = scene
  }

  /** The options of `lead`, `register` and `consume`. While no parliament exists, they must say why they wait. */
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

  /** The options of any other call. Some have a signal that aborts at any moment. */
  limits(chance: Chance): CallOptions {
    if (this.scene.isCalm || !chance.happens(0.1)) return { signal: this.shutdown.signal }
    const own = new AbortController()
    this.process.clock.after(chance.logBetween(0.1, this.plan.deadlineMs), () => own.abort())
    return { signal: own.signal }
  }

  /** Makes a call, and notes how it ends. It never rejects. */
  async call<T>(what: string, make: (call: Call<T>) => Promise<T>, { lasts = false } = {}): Promise<Call<T>> {
    const call = new Call<T>(this.scene, this.plan.name, what)
    this.open.set(call, lasts)
    try {
      call.ending = { result: await make(call) }
      this.scene.told = Math.max(this.scene.told, Object(call.result).decree ?? 0)
    } catch (error) {
      if (error instanceof ParliamentError || error instanceof OwnError) call.ending = { error }
      else this.world.verdict.crash(`${call.tag} ${what} has thrown ${error instanceof Error ? error.stack : error}`)
    }
    this.open.delete(call)
    this.note(String(call), call.error?.message)
    if (this.open.size === 0) this.onSettled()
    return call
  }

  /** Demands that a call settles by its deadline. */
  mustSettle(call: Call): void {
    this.atDeadline(call, () => 'it has not settled at its deadline')
  }

  /** A frozen program cannot keep to a deadline. */
  private atDeadline(call: Call, objection: () => string | null): void {
    if (this.plan.freezeEveryMs !== null) return
    this.process.clock.after(this.plan.deadlineMs + LATE_MS, () => {
      const why = call.ending === null ? objection() : null
      if (why !== null) this.world.verdict.noProgress(`${call}: ${why}`)
    })
  }

  /** Repeats a step with pauses until the program ends, and unless it `lasts` only until the faults have ended. */
  async repeat(chance: Chance, step: () => Promise<unknown>, { lasts = false } = {}): Promise<void> {
    while (!this.isEnding && (lasts || !this.scene.isCalm)) {
      await step()
      await this.wait(chance.waitMs(this.plan.thinkMs))
    }
  }

  /** Draws whether the function that begins now has a flaw. */
  draws(flaw: Flaw, chance: Chance): boolean {
    return !this.scene.isCalm && chance.happens(this.plan.flaws[flaw])
  }

  /** What any function may do on its way: take long, and throw. */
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

  /** Adds to the trace what the program has seen. @param remark only for the log */
  note(text: string, remark?: string): void {
    const { trace, scheduler } = this.world
    trace.addText(text)
    trace.log(scheduler.now, this.plan.name, remark === undefined ? text : `${text}: ${remark}`)
  }

  /** Has a call judged when the run is over. @param objection says what is wrong with it, or null */
  check(call: Call, objection: (replay: Replay) => string | null): void {
    this.scene.checks.push((replay) => {
      const why = objection(replay)
      return why === null ? null : `${call}: ${why}`
    })
  }

  /** Notes a rare case. @param isShown is asked when the run is over */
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

  /** A frozen program only ends when it goes on. */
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
