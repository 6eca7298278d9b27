import type { KeyValueLaw } from '@paxon/law'
import type { Decree } from '@paxon/synod'
import { ParliamentError } from '@paxon/wire'
import { StoreChecker } from '../checkers/store.ts'
import { checkWatches } from '../checkers/watches.ts'
import { Evictions } from '../faults/evictions.ts'
import { CLOCK_RATES, type ProgramStrike } from '../faults/plan.ts'
import type { Chance } from '../world/chance.ts'
import type { PriestHost, World } from '../world/hosts.ts'
import { attempt, type ProgramPlan, SimulatedProgram, steady } from '../world/programs.ts'
import { SimulatedWatcher } from '../world/watchers.ts'
import { book } from './booking.ts'
import { Consumers } from './consuming.ts'
import { contend } from './contending.ts'
import { keys, LONG_MS } from './keys.ts'
import { lead, locks, NODES, OFFICE, register, runOnce, type Terms } from './locking.ts'
import { ENDS, type Goal, Program, Scene, TIMER_MS } from './program.ts'
import { history, mirror, past, read, watchBriefly } from './reading.ts'
import { Replay } from './replay.ts'
import type { Job, ProgramsPlan, ServicePlan } from './services.ts'
import { share } from './sharing.ts'
import { stream } from './streaming.ts'
import { CELLS, ORDERS, write } from './writing.ts'

/**
 * The longest allowed time in which no program is leader. The count restarts while an old leader's callback still runs,
 * or a dead program holds the lock.
 */
const LEADERLESS_MS = 8_000
/** The time allowed for a call to settle or a job to progress, in addition to waiting out dead programs' leases. */
const SETTLING_MS = 60_000
/** How much later than its TTL a lease may end. */
const LEASE_END_MS = 2_000
const LOOK_MS = 250

/** Starts, ends and checks the programs of a run. Its own citizen is used after the faults. */
export class Programs extends SimulatedProgram<ProgramPlan> {
  readonly evictions = new Evictions()
  private readonly scene: Scene
  private readonly services: readonly ServicePlan[]
  private readonly hosts: readonly PriestHost[]
  private readonly started: Program[] = []
  /** Each service's current program, with the checks that its jobs have caught up. */
  private readonly running = new Map<ServicePlan, { readonly program: Program; readonly goals: readonly Goal[] }>()
  private readonly consumers = new Consumers()
  private readonly repairs: (() => void)[] = []
  private readonly watchers = new Map<ServicePlan, SimulatedWatcher>()
  private readonly stores = new Map<PriestHost, KeyValueLaw>()
  private readonly terms: Terms = new Map()

  constructor(world: World, { services, ttlMs }: ProgramsPlan, hosts: readonly PriestHost[], chance: Chance) {
    const plan = { name: 'judge', at: [], learn: true, clockRate: 1, freezeEveryMs: null, freezeMs: [0, 0] } as const
    const urls = hosts.map(({ url }) => url)
    super(world, plan, urls, chance)
    this.scene = new Scene(world, ttlMs)
    this.services = services
    this.hosts = hosts
    for (const host of hosts) host.onStore = (store) => this.stores.set(host, store)
  }

  override begin(): void {
    for (const service of this.services) this.start(service)
  }

  /** Stops freezing, disconnecting and ending programs, and starts every service that is down. */
  override finish(): void {
    this.scene.isCalm = true
    for (const repair of this.repairs) repair()
    for (const service of this.services) this.start(service)
    for (const program of [...this.started, ...this.watchers.values()]) program.finish()
  }

  /** Carries out an aimed fault. @param name a program, or for a handover a priest */
  strike(strike: ProgramStrike, name: string, ms: number): void {
    if (strike === 'handover') return void attempt(this.citizen.preside(name, { deadlineMs: Math.ceil(ms) }))
    if (strike === 'sessions evicted') return this.evictions.evict(this.chance.pick([0, 0, 1, 2]))
    const program = this.started.find(({ plan }) => plan.name === name)
    if (strike === 'client ends') return program?.endEarly()
    if (program === undefined || program.plan.freezeEveryMs === null) return
    // The client looks at the wall clock ten times in a TTL, and at least once a second.
    if (strike === 'client sleeps') program.process.sleep(Math.min(1_000, this.scene.ttlMs / 10) + TIMER_MS)
    else program.process.pause()
    this.world.scheduler.after(ms, () => program.process.resume())
  }

  private start(service: ServicePlan): void {
    if (this.running.has(service)) return
    const { scene, world } = this
    const name = `${service.name}.${this.started.length + 1}`
    const chance = this.chance.split(name)
    const urls = this.hosts.filter((host) => service.at.includes(host.name)).map(({ url }) => url)
    const program = new Program(scene, { ...service, name }, urls, chance)
    program.note(`starts to ${service.jobs.join(', ')}`)
    program.begin()
    this.cutNowAndThen(program, chance.split('cuts'))
    const goals = service.jobs.flatMap((job) => this.startJob(job, program, chance.split(job), service) ?? [])
    this.started.push(program)
    this.running.set(service, { program, goals })
    const end = () => {
      if (scene.isCalm || this.running.get(service)?.program !== program) return
      this.running.delete(service)
      program.end(chance.pick(ENDS))
      world.scheduler.after(chance.waitMs(service.awayMs), () => scene.isCalm || this.start(service))
    }
    world.scheduler.after(chance.waitMs(service.lifeMs), end)
    program.endEarly = end
  }

  /**
   * Stalls a program's connections at random times. Sometimes only the replies stall, so that writes pass without the
   * program knowing.
   */
  private cutNowAndThen(program: Program, chance: Chance): void {
    const { scheduler, links, trace } = this.world
    const { name, cutEveryMs, cutMs } = program.plan
    if (cutEveryMs === null) return
    scheduler.after(chance.waitMs(cutEveryMs), () => {
      if (this.scene.isCalm || program.isGone) return
      const isBothWays = chance.happens(0.5)
      trace.log(scheduler.now, '*', `${name} is ${isBothWays ? 'isolated' : 'unable to receive'}`)
      const repair = links.isolate(name, isBothWays)
      this.repairs.push(repair)
      scheduler.after(chance.logBetween(...cutMs), () => {
        if (this.scene.isCalm) return
        // Either reset the connections, losing the stalled frames, or let those frames arrive late.
        if (chance.happens(0.5)) for (const host of this.hosts) links.hub.reset(name, host.hostname)
        repair()
        this.cutNowAndThen(program, chance)
      })
    })
  }

  private startJob(job: Job, program: Program, chance: Chance, service: ServicePlan): Goal | undefined {
    if (job === 'mirror') return mirror(program, chance)
    if (job === 'consume') return this.consumers.consume(program, chance)
    if (job === 'register') return register(program, chance, service.name)
    if (job === 'watch') watchBriefly(program, chance.split('briefly'))
    if (job === 'watch') return this.watch(service, chance)
    if (job === 'lead') return lead(program, chance, this.terms)
    const others = { write, history, past, locks, runOnce, keys, share, read, contend, book, stream }
    others[job](program, chance)
    return undefined
  }

  /** Starts a watch of all keys beside a service. It outlasts the service's programs. */
  private watch(service: ServicePlan, chance: Chance): Goal {
    const urls = this.hosts.map(({ url }) => url)
    const watcher =
      this.watchers.get(service) ?? new SimulatedWatcher(this.world, steady(`${service.name}.w`), urls, chance)
    if (!this.watchers.has(service)) watcher.begin()
    this.watchers.set(service, watcher)
    return async ({ decree }) => (watcher.decree >= decree ? null : 'its watch is behind')
  }

  /**
   * Checks that the programs make progress, ends them, and waits until their leases must have expired. Call it once
   * decrees pass again.
   */
  async conclude(): Promise<void> {
    const { scene, citizen, world } = this
    const leaseMs = scene.ttlMs / CLOCK_RATES[0] + LEASE_END_MS
    const withinMs = SETTLING_MS + leaseMs
    await Promise.all([this.somebodyLeads(leaseMs), this.until(withinMs, async () => this.openCall(false))])
    const tag = `last-${++scene.calls}`
    let decree = 0
    const request = { then: [CELLS, ORDERS].map((prefix) => ({ put: `${prefix}last`, value: tag })) }
    await this.until(withinMs, async () => {
      decree = (await citizen.transact(request)).decree
      return null
    })
    for (const { program, goals } of this.running.values())
      for (const goal of goals)
        await this.until(withinMs, async () => {
          const missing = await goal({ citizen, tag, decree })
          return missing && `${program.plan.name}: ${missing}`
        })
    for (const { program } of this.running.values()) program.end(this.chance.pick(ENDS))
    for (const watcher of this.watchers.values()) watcher.close()
    await this.wait(0)
    await this.until(withinMs, async () => this.openCall(true))
    while (world.messengers.areLate) await this.wait(LOOK_MS)
    // Each new president restarts the lease timers, so wait again if the president has changed.
    const presidents = () => this.hosts.map(({ status }) => JSON.stringify(status?.ballot)).join()
    for (let before = ''; before !== presidents(); await this.outlast(leaseMs)) before = presidents()
    world.trace.log(world.scheduler.now, '*', 'all programs have ended a TTL ago')
  }

  /** Waits for `ms`. To save time, a drill goes on as soon as nothing is left that has a short TTL. */
  private async outlast(ms: number): Promise<void> {
    const { isDrill, ttlMs } = this.scene
    if (!isDrill) return await this.wait(ms)
    const hasLeftovers = (store: KeyValueLaw) =>
      store.isUnfinished ||
      store.dueInMs(0) < LONG_MS[0] / 2 ||
      [...store.leasesFrom(1)].some(({ ttl }) => ttl <= ttlMs)
    for (let leftMs = ms; leftMs > 0; leftMs -= LOOK_MS / 2) {
      await this.wait(LOOK_MS / 2)
      if (![...this.stores.values()].some(hasLeftovers)) return
    }
  }

  /** @returns a description of a pending call in a live program; null if there is none */
  private openCall(evenIfItLasts: boolean): string | null {
    for (const { open, process, isEnding } of this.started)
      for (const [call, lasts] of open)
        if (process.isAlive && (evenIfItLasts || isEnding || !lasts)) return `${call.tag} ${call.what} has not settled`
    return null
  }

  /**
   * Fails the run unless some program becomes leader in time. @param leaseMs how long a dead program's lease may last
   */
  private async somebodyLeads(leaseMs: number): Promise<void> {
    const { scheduler, verdict, trace } = this.world
    if (!this.services.some(({ jobs }) => jobs.includes('lead'))) return
    let excusedAt = scheduler.now
    await this.until(SETTLING_MS + leaseMs, async () => {
      const [holder] = (await this.citizen.lockStatus(OFFICE)).holders
      const terms = [...this.terms].filter(([, { process }]) => process.isAlive)
      if (terms.some(([{ token, signal }]) => token === holder?.token && !signal.aborted)) return null
      const isGone = this.started.some(({ plan, isGone }) => isGone && plan.name === holder?.value)
      if (terms.length > 0 || isGone) excusedAt = scheduler.now
      const missing = `nobody leads, and the lock is ${holder ? `with lease ${holder.lease} of ${holder.value}` : 'free'}`
      const forMs = Math.round(scheduler.now - excusedAt)
      trace.log(scheduler.now, '*', `for ${forMs} ms ${missing}`)
      if (forMs > LEADERLESS_MS) verdict.noProgress(`for ${forMs} ms ${missing}`)
      return missing
    })
  }

  /**
   * Polls `missing`, which describes what is still awaited, until it returns null. Fails the run after `withinMs`
   * without progress. Each description not seen before counts as progress.
   */
  private async until(withinMs: number, missing: () => Promise<string | null>): Promise<void> {
    const { scheduler, verdict } = this.world
    const answers = new Set<string>()
    for (let end = 0; ;) {
      const why = await missing().catch((error: unknown) => {
        if (error instanceof ParliamentError) return `a call fails with ${error.code}`
        throw error
      })
      if (why === null) return
      if (!answers.has(why)) end = scheduler.now + withinMs
      answers.add(why)
      if (scheduler.now > end) verdict.noProgress(`for ${Math.round(withinMs)} ms without faults, ${why}`)
      await this.wait(LOOK_MS)
    }
  }

  private wait(ms: number): Promise<void> {
    return new Promise((resolve) => this.process.clock.after(ms, resolve))
  }

  /** @param decrees the decrees passed when {@link conclude} returned @param level the feature level of the founding */
  check(decrees: readonly Decree[], level: number): void {
    const { verdict, leases, timeline, plan } = this.world
    const { ttlMs, freed } = this.scene
    const checker = new StoreChecker(
      timeline,
      level,
      Math.max(...plan.priests.map(({ clockRate }) => clockRate)),
      verdict,
    )
    checker.check(decrees)
    if (!verdict.isClean) return
    const [replay, store] = [new Replay(decrees, level), checker.model]
    for (const why of [this.consumers.objection(replay), ...this.scene.checks.map((check) => check(replay, store))])
      if (why !== null) verdict.wrong(why)
    leases.check(decrees, level, (lease) => (store.leases.after(lease, lease) ?? 0) > ttlMs)
    checkWatches([...this.watchers.values(), ...this.scene.watches], decrees, level, verdict)
    for (const holder of store.taken)
      if (store.operations.get(holder.decree)?.op !== 'steal' && !freed.some((names) => names(holder)))
        verdict.wrong(`decree ${holder.decree} frees ${holder.lock} of lease ${holder.lease}, which no call has named`)
    for (const [key, { ttl }] of store.keys.allAfter(replay.last))
      if (ttl !== null && ttl.ms <= ttlMs) verdict.wrong(`${key} is still there, although its TTL is long over`)
    for (const key of replay.stateAfter(replay.last, { prefix: NODES }).keys())
      verdict.wrong(`${key} is still there a TTL after its program has ended`)
  }
}
