import { createHash } from 'node:crypto'
import { KeyValueLaw, type Law } from '@paxon/law'
import { DISK_RESERVE_BYTES, type Disk, readLedger, type SimulatedDisk } from '@paxon/ledger'
import { type Decree, stepChecks } from '@paxon/synod'
import { ParliamentError, stretch } from '@paxon/wire'
import { checkDigests } from './checkers/agreement.ts'
import { AnswerChecker } from './checkers/answers.ts'
import { ExpiryChecker } from './checkers/expiry.ts'
import { HistoryChecker } from './checkers/history.ts'
import { LeaseChecker } from './checkers/leases.ts'
import { keyIsLinearizable } from './checkers/linearizability.ts'
import { Messagebooks } from './checkers/messagebooks.ts'
import { Monitor } from './checkers/monitor.ts'
import { checkPrefixLimits } from './checkers/prefix-limits.ts'
import { checkRepeats } from './checkers/repeats.ts'
import { checkReplies } from './checkers/replies.ts'
import { checkIdentities, checkToldRolls } from './checkers/seats.ts'
import { Timeline } from './checkers/timeline.ts'
import { checkWatches } from './checkers/watches.ts'
import { CopiesPhase, drawsCopies, planOfCopies } from './copies-phase.ts'
import { runDepositionPhase } from './deposition-phase.ts'
import { drawPlan } from './faults/draw-plan.ts'
import { drawsDuels, duelKindOf, planOfDuels } from './faults/duels.ts'
import { Faults, LastingFaults } from './faults/faults.ts'
import { Messengers } from './faults/message-faults.ts'
import { type CitizenPlan, GOD, type Plan, RIVAL } from './faults/plan.ts'
import { type GraySite, runGrayPhase } from './gray-phase.ts'
import { type Outcome, Verdict } from './outcome.ts'
import { drillKindOf, planOfDrill } from './programs/drill-plan.ts'
import { drawsPrograms, planOfPrograms } from './programs/plan.ts'
import { Programs } from './programs/programs.ts'
import type { ProgramsPlan } from './programs/services.ts'
import { RARE_CASES, type RareCase } from './rare-cases.ts'
import { drawsRestore, RestoreRun } from './restore-run.ts'
import { Administrator, drawsAccounts, planOfAccounts } from './world/accounts.ts'
import { Chance } from './world/chance.ts'
import { type LastRead, SimulatedCitizen } from './world/citizens.ts'
import { Deploys, drawsDeploys, planOfDeploys } from './world/deploys.ts'
import { FaultyLaw } from './world/faulty-law.ts'
import { GodHost } from './world/god-host.ts'
import { type Call, callText, History } from './world/history.ts'
import { SimulatedHolder } from './world/holders.ts'
import { PriestHost, type World } from './world/hosts.ts'
import { LargeValues, SimulatedLaw } from './world/law.ts'
import { LibraryHolder } from './world/library-holders.ts'
import { PrefixLimiter } from './world/limiters.ts'
import { Links } from './world/link-delays.ts'
import { SimulatedOperator } from './world/operator.ts'
import { Repeater } from './world/repeaters.ts'
import { forbidRealTime, Scheduler } from './world/scheduler.ts'
import { Trace } from './world/trace.ts'
import { SimulatedWatcher } from './world/watchers.ts'
import { ExpiringWriter } from './world/writers.ts'
import { giveUpWrongAnswers } from './world/wrong-answers.ts'

export interface RunOptions {
  readonly seed: number
  /** Called with each line of the run's log. */
  readonly onLine?: ((line: string) => void) | undefined
  /** Modifies the plan generated from the seed. */
  readonly changePlan?: ((plan: Plan) => Plan) | undefined
  /** For tests that plant a fault between a priest and its disk. */
  readonly wrapDisk?: ((disk: SimulatedDisk) => Disk) | undefined
}

/** The virtual time within which a parliament must be founded if there are no faults. */
const FOUNDING_MS = 10_000
/** The virtual time allowed after the faults for each test write to pass, and then for the ledgers to become equal. */
const PROGRESS_MS = 10_000
/** The virtual time within which priests that lost their ledgers must be voting members again. */
const READMISSION_MS = 10_000
/** The virtual time allowed to complete a pending roll change and then another one. */
const ROLL_CHANGES_MS = 30_000
/** How much later than its TTL a lease may end after the end of all faults. */
const LEASES_END_MS = 2_000
/** How many programs watch all keys, in runs whose law is the built-in one. */
const WATCHERS = 2
/**
 * The virtual time allowed after the faults for watchers to receive all decrees. A watcher may need 12 s to notice that
 * its priest is behind, and the next priest 5 s to report that nothing has changed.
 */
const WATCHERS_MS = 40_000
/**
 * How often a value may cross a link: forwarded to the president, proposed, reported in a LastVote after a failover,
 * and proposed again.
 */
const WAYS_MAX = 4
/** How many decrees must pass after the end of all faults. */
const LAST_PUTS = 3
/** How long a run continues after the faults if half of the ledgers or more may be lost. */
const AFTERMATH_MS = 4_000
/**
 * The virtual time allowed for simulated applications to finish. Each of their steps has its own timeout, so only a
 * simulator bug reaches this one.
 */
const PROGRAMS_MS = 3_600_000
const STEADY_BYTES_PER_MS = 100_000
/** The interval at which expensive conditions are checked. */
const CHECK_MS = 150

/** Simulates one parliament from one seed, from the founding to the final checks. */
export async function simulate(options: RunOptions): Promise<Outcome> {
  const outcome = await outcomeOf(new SeedRun(options), 'run')
  const { seed, changePlan } = options
  if (outcome.ending !== 'clean' || changePlan !== undefined) return outcome
  // Some seeds have extra runs. Each runs without logging, and is repeated with logging if it fails.
  const extras = [
    drawsDeploys(seed) && simulateDeploys,
    drawsPrograms(seed) && simulatePrograms,
    drawsAccounts(seed) && simulateAccounts,
    drawsRestore(seed) && simulateRestore,
    drawsDuels(outcome.plan) && simulateDuels,
    drawsCopies(outcome.plan) && simulateCopies,
  ].filter((extra) => extra !== false)
  const runs = [outcome]
  for (const extra of extras) {
    const run = await extra({ seed })
    if (run.ending !== 'clean') return await extra(options)
    runs.push(run)
  }
  const reached = RARE_CASES.filter((name) => runs.some((run) => run.reached.includes(name)))
  if (runs.length === 1) return { ...outcome, reached }
  const traces = runs.map(({ trace }) => trace).join('')
  return { ...outcome, reached, trace: createHash('sha256').update(traces).digest('hex').slice(0, 16) }
}

/** Runs a seed's machines and faults with careless client programs, even if {@link simulate} would skip that run. */
export const simulatePrograms = ({ changePlan = (plan) => plan, ...options }: RunOptions): Promise<Outcome> =>
  outcomeOf(new SeedRun({ ...options, changePlan: (plan) => changePlan(planOfPrograms(plan)) }), 'runPrograms')

/** Runs a seed's drill: a short run with programs, whose faults are aimed at requests, leases and retries. */
export function simulateDrill({ changePlan = (plan) => plan, ...options }: RunOptions): Promise<Outcome> {
  const runs = {
    programs: 'runPrograms',
    accounts: 'runAccounts',
    restore: 'runRestore',
    deploys: 'runDeploys',
    roll: 'run',
  } as const
  const run = new SeedRun({ ...options, changePlan: (plan) => changePlan(planOfDrill(plan)) })
  return outcomeOf(run, runs[drillKindOf(options.seed)])
}

/** What `parliament simulate` can run for a seed, by its flag. */
export const RUNS = { whole: simulate, programs: simulatePrograms, drills: simulateDrill } as const

/** Runs the machines and faults of a seed with a law that is deployed, edited and rolled back. */
export const simulateDeploys = (options: RunOptions): Promise<Outcome> =>
  outcomeOf(new SeedRun({ ...options, changePlan: planOfDeploys }), 'runDeploys')

/** Runs a seed's machines and faults while accounts are changed and revoked. */
export const simulateAccounts = (options: RunOptions): Promise<Outcome> =>
  outcomeOf(new SeedRun({ ...options, changePlan: planOfAccounts }), 'runAccounts')

/** Runs a seed's machines and faults while the parliament is replaced under programs that use `followRestore`. */
export const simulateRestore = (options: RunOptions): Promise<Outcome> =>
  outcomeOf(new SeedRun({ ...options, changePlan: planOfPrograms }), 'runRestore')

/**
 * Runs a seed's machines while presidents are deposed again and again, even if {@link simulate} would skip that run.
 */
export function simulateDuels(options: RunOptions): Promise<Outcome> {
  const kind = duelKindOf(options.seed)
  const [planOfClients, run] =
    kind === 'accounts'
      ? ([planOfAccounts, 'runAccounts'] as const)
      : kind === 'programs'
        ? ([planOfPrograms, 'runPrograms'] as const)
        : ([(plan: Plan) => plan, 'run'] as const)
  return outcomeOf(new SeedRun({ ...options, changePlan: (plan) => planOfClients(planOfDuels(plan, kind)) }), run)
}

/** Runs a seed's machines, and then reverts, clones and moves them. The seed must have several priests. */
export const simulateCopies = (options: RunOptions): Promise<Outcome> =>
  outcomeOf(new SeedRun({ ...options, changePlan: planOfCopies }), 'run')

async function outcomeOf(
  run: SeedRun,
  kind: 'run' | `run${'Accounts' | 'Deploys' | 'Programs' | 'Restore'}`,
): Promise<Outcome> {
  const crash = (error: unknown) =>
    run.world.verdict.crash(error instanceof Error ? (error.stack ?? error.message) : String(error))
  // When an internal assertion of the client library fails, the library recovers and only emits this warning. Count
  // that as a crash.
  const warned = (warning: NodeJS.ErrnoException) => warning.code === 'PAXON_LINK_RESET' && crash(warning)
  process.on('unhandledRejection', crash).on('warning', warned)
  const allowRealTime = forbidRealTime()
  const wereChecksOn = stepChecks.areOn
  stepChecks.areOn = true
  try {
    await run[kind]()
  } catch (error) {
    crash(error)
  } finally {
    allowRealTime()
    stepChecks.areOn = wereChecksOn
  }
  // Yield to the event loop so that Node reports unhandled rejections. The run uses virtual time, and has not yielded
  // once.
  await new Promise((resolve) => setImmediate(resolve))
  process.off('unhandledRejection', crash).off('warning', warned)
  return run.outcome()
}

/** Returns fresh checkers for one parliament. */
const checkersOf = ({
  plan,
  scheduler,
  verdict,
  trace,
  reached,
}: Pick<World, 'plan' | 'scheduler' | 'verdict' | 'trace' | 'reached'>) => ({
  timeline: new Timeline(scheduler),
  monitor: new Monitor(verdict, trace, plan, reached),
  leases: new LeaseChecker(verdict),
  expiry: new ExpiryChecker(verdict),
  histories: new HistoryChecker(verdict, plan.snapshots?.history, plan.programs?.shortOfRoom),
  messagebooks: new Messagebooks(plan),
})

class SeedRun {
  readonly world: World
  private readonly plan: Plan
  /** All machines, in service or not. */
  private readonly machines: readonly PriestHost[]
  /** The names on the roll: the founders, until the operator has finished changing it. */
  private roll: readonly string[]
  private readonly operator: SimulatedOperator | null
  private readonly faults: Faults
  private readonly citizens: readonly SimulatedCitizen[]
  private readonly holders: readonly (SimulatedHolder | LibraryHolder)[]
  private readonly writers: readonly ExpiringWriter[]
  private readonly limiters: readonly PrefixLimiter[]
  private readonly repeaters: readonly Repeater[]
  private readonly watchers: readonly SimulatedWatcher[]
  /** Makes the calls that must succeed after the end of the faults. It knows the addresses of all priests. */
  private readonly lastCitizen: SimulatedCitizen
  private readonly citizenWithoutPlan: GraySite['citizen']
  private readonly history = new History()
  private readonly god: GodHost
  private readonly rival: GodHost | null
  private recoveryMs: number | null = null
  private undecided = 0

  constructor({ seed, onLine, changePlan = (plan) => plan, wrapDisk = (disk) => disk }: RunOptions) {
    const plan = changePlan(drawPlan(seed))
    const chance = new Chance(`${seed}`)
    const trace = new Trace(onLine ?? null)
    const scheduler = new Scheduler(trace, plan.programs && drainMicrotasks)
    const verdict = new Verdict(() => scheduler.stop())
    const reached = new Set<RareCase>()
    this.plan = plan
    this.world = {
      plan,
      scheduler,
      links: new Links(scheduler, plan.links, chance.split('wires')),
      messengers: new Messengers(scheduler, plan.messengers, chance.split('messengers')),
      ...checkersOf({ plan, scheduler, verdict, trace, reached }),
      verdict,
      trace,
      reached,
      largeValues: new LargeValues(plan.largeValues, chance.split('bulk')),
      faultyLaw:
        plan.lawError &&
        new FaultyLaw(plan.lawError, this.history.calls, (text) => trace.log(scheduler.now, '*', text)),
      wrapDisk,
    }
    const priests = [...plan.priests, ...(plan.rollChanges?.spares ?? [])]
    this.machines = priests.map((priest) => new PriestHost(this.world, priest, chance.split(priest.name)))
    this.world.monitor.hosts = this.machines
    this.world.monitor.onProposal = ({ ballot, decrees }) => this.world.timeline.proposed(ballot.by.name, decrees)
    const names = plan.priests.map(({ name }) => name)
    this.roll = names
    this.god = new GodHost(this.world, { host: GOD, names, alpha: plan.alpha }, chance.split(GOD))
    this.rival = plan.rival && new GodHost(this.world, { host: RIVAL, ...plan.rival }, chance.split(RIVAL))
    const gods = this.rival === null ? [this.god] : [this.god, this.rival]
    this.faults = new Faults(this.world, this.machines, gods, chance.split('strikes'))
    const site = { hosts: this.machines, god: this.god, faults: this.faults }
    this.operator = plan.rollChanges && new SimulatedOperator(this.world, plan.rollChanges, site, chance.split('roll'))
    const lastRead: LastRead = new Map()
    const urls = new Map(this.machines.map(({ name, url }) => [name, url]))
    // Roll changes may destroy every priest that a client knows. So a client that does not discover new priests gets
    // all addresses, as DNS would provide.
    const urlsOf = (at: readonly string[], follows: boolean) =>
      [...new Set(follows || plan.rollChanges === null ? at : [...at, ...urls.keys()])].flatMap(
        (name) => urls.get(name) ?? [],
      )
    const citizen = (of: CitizenPlan) => {
      const at = urlsOf(of.at, of.learn && of.reconnectMs === null)
      return new SimulatedCitizen(this.world, of, at, this.history, lastRead, chance.split(of.name))
    }
    this.citizens = plan.citizens.map(citizen)
    this.holders = (plan.leases === null ? [] : [...plan.leases.holders, ...plan.sharers]).map((holder) => {
      const at = urlsOf(holder.at, holder.learn)
      const { locks = 0 } = plan.leases ?? {}
      const Holder = holder.usesLibrary ? LibraryHolder : SimulatedHolder
      return new Holder(this.world, holder, at, locks, chance.split(holder.name))
    })
    this.writers = (plan.leases === null ? [] : plan.writers).map(
      (writer) => new ExpiringWriter(this.world, writer, urlsOf(writer.at, writer.learn), chance.split(writer.name)),
    )
    // Setting a prefix limit requires the parliament's main secret.
    this.limiters = (plan.leases === null ? [] : plan.limiters).map(
      (of) => new PrefixLimiter(this.world, of, urlsOf(of.at, of.learn), chance.split(of.name), plan.secret),
    )
    this.repeaters = (plan.leases === null ? [] : plan.repeaters).map(
      (of) => new Repeater(this.world, of, [...urls.values()], chance.split(of.name)),
    )
    this.watchers = (plan.leases?.holders ?? []).slice(0, WATCHERS).map((like, i) => {
      const name = `w${i + 1}`
      const at = urlsOf(like.at, false)
      return new SimulatedWatcher(this.world, { ...like, name }, at, chance.split(name))
    })
    this.citizenWithoutPlan = (who) => {
      const of: CitizenPlan = { ...who, inFlight: 1, thinkMs: 0, deadlineMs: [0, 0], reconnectMs: null }
      // A change of the roll may have given a priest another address since the run began.
      const at = this.machines.filter(({ name }) => of.at.includes(name)).map(({ url }) => url)
      return new SimulatedCitizen(this.world, of, at, this.history, lastRead, chance.split(of.name))
    }
    this.lastCitizen = this.citizenWithoutPlan({ name: 'last', at: [...urls.keys()], learn: true })
  }

  private get users() {
    return [...this.citizens, ...this.holders, ...this.watchers, ...this.writers, ...this.limiters, ...this.repeaters]
  }

  private get hosts(): readonly PriestHost[] {
    return this.machines.filter(({ isInService }) => isInService)
  }

  private get legislators(): readonly PriestHost[] {
    return this.machines.filter(({ name }) => this.roll.includes(name))
  }

  async runDeploys(): Promise<void> {
    const { world, hosts, faults, god } = this
    const deploys = new Deploys(world, hosts, new Chance(`${this.plan.seed}`).split('team'))
    god.start()
    for (const host of hosts) host.start()
    if (!(await this.until(() => god.isFounded, FOUNDING_MS, 'no parliament was founded'))) return
    faults.begin()
    await deploys.run(() => {
      faults.end()
      world.messengers.becomeReliable()
      for (const host of hosts) host.upgrade()
      for (const host of hosts) host.restartIfDamaged()
      return !faults.ledgerFaults.hasLostMajority
    })
  }

  async runAccounts(): Promise<void> {
    const { world, hosts, faults, god, plan } = this
    const administrator = new Administrator(world, hosts, new Chance(`${plan.seed}`).split('administrator'))
    god.start()
    for (const host of hosts) host.start()
    if (!(await this.until(() => god.isFounded, FOUNDING_MS, 'no parliament was founded'))) return
    faults.begin()
    administrator.begin()
    await world.scheduler.runUntil(() => false, plan.safetyMs)
    if (!world.verdict.isClean) return
    faults.end()
    world.messengers.becomeReliable()
    for (const host of hosts) host.upgrade()
    administrator.finish()
    if (faults.ledgerFaults.hasLostMajority || !(await this.toleratesLiveDamage()) || !(await this.becomesWhole()))
      return
    let isDone = false
    void administrator.conclude().then(() => {
      isDone = true
    })
    if (await this.until(() => isDone, PROGRAMS_MS, 'the accounts could not be checked')) this.checkReplies()
  }

  async runRestore(): Promise<void> {
    const { world, hosts, faults, god } = this
    const worldWith = (plan: Plan) => ({ ...world, plan, ...checkersOf({ ...world, plan }) })
    const restore = new RestoreRun(world, { hosts, god, faults, worldWith })
    god.start()
    for (const host of hosts) host.start()
    if (!(await this.until(() => god.isFounded, FOUNDING_MS, 'no parliament was founded'))) return
    await restore.run()
    this.checkReplies()
  }

  async runPrograms(): Promise<void> {
    const { world, hosts, plan } = this
    if (plan.programs === null) throw new Error('the plan has no programs')
    const programs = new Programs(world, plan.programs, hosts, new Chance(`${plan.seed}`).split('programs'))
    const run = this.runWith.bind(this, programs, plan.programs)
    await (plan.drill?.strikes.includes('sessions evicted') ? programs.evictions.during(run) : run())
  }

  private async runWith(programs: Programs, { aheadMs, outage, shortOfRoom }: ProgramsPlan): Promise<void> {
    const { world, hosts, faults, god, plan } = this
    const { scheduler, verdict, links, monitor } = world
    hosts.find(({ name }) => name === shortOfRoom)?.fillDisk(1.5 * DISK_RESERVE_BYTES)
    scheduler.after(0, () => programs.begin())
    await scheduler.runUntil(() => false, aheadMs)
    god.start()
    for (const host of hosts) host.start()
    if (!(await this.until(() => god.isFounded, FOUNDING_MS, 'no parliament was founded'))) return
    faults.strikeProgram = (...strike) => programs.strike(...strike)
    faults.begin()
    for (const user of this.users) user.begin()
    if (outage !== null) scheduler.after(outage.afterMs, () => faults.stopAll(outage.forMs))
    await scheduler.runUntil(() => false, plan.safetyMs)
    if (!verdict.isClean) return
    faults.end()
    world.messengers.becomeReliable()
    // The progress deadlines count from here, so turn off random slowness.
    links.steadyBytesPerMs = STEADY_BYTES_PER_MS
    for (const { diskLatency } of hosts) diskLatency.steadyExtraMs = 0
    scheduler.after(0, () => programs.finish())
    for (const user of this.users) user.finish()
    if (faults.ledgerFaults.hasLostMajority) return this.checkWithoutProgress()
    if (!(await this.toleratesLiveDamage())) return
    if (!(await this.until(this.putAnswered(), PROGRESS_MS, 'no decree passed'))) return
    const areSeated = this.checkedRarely(() => this.areSeated())
    if (!(await this.until(areSeated, READMISSION_MS, 'not all priests have seats again'))) return
    let last: number | null = null
    void programs.conclude().then(() => {
      last = Math.max(...hosts.map(({ status }) => status?.applied ?? 0))
    })
    if (!(await this.until(() => last !== null, PROGRAMS_MS, 'the programs did not come to an end'))) return
    const areEqual = this.checkedRarely(() => this.areEqual())
    if (!(await this.until(areEqual, PROGRESS_MS, 'the ledgers did not become equal'))) return
    const decrees = this.passedDecrees()
    programs.check(decrees.slice(0, last ?? 0), monitor.founding?.format ?? 1)
    this.checkRawWrites(decrees)
    this.checkInvariants()
    this.checkMessagebooks()
    this.checkDigestsAndReplies()
  }

  async run(): Promise<void> {
    const { plan, faults } = this
    const { scheduler, verdict } = this.world
    this.god.start()
    this.rival?.start()
    for (const host of this.hosts) host.start()
    if (plan.faultsFrom === 'start') faults.begin()
    else if (!(await this.until(() => this.god.isFounded, FOUNDING_MS, 'no parliament was founded'))) return
    if (plan.faultsFrom === 'founding') faults.begin()
    // Keep god (the supervisor) running if the roll changes, since new priests find the others through it.
    if (plan.godLeavesMs !== null && this.operator === null) this.removeGodAfter(plan.godLeavesMs)
    for (const user of this.users) user.begin()
    this.operator?.begin()
    await scheduler.runUntil(() => false, Math.max(plan.safetyMs, plan.rollChanges?.safetyMs ?? 0))
    if (!verdict.isClean) return
    this.rival?.leave()
    faults.end()
    this.world.messengers.becomeReliable()
    for (const host of this.machines) host.upgrade()
    this.operator?.finish()
    for (const user of this.users) user.finish()
    if (plan.rival !== null && !(await this.decidesRace())) return
    if (faults.ledgerFaults.hasLostMajority) return this.checkWithoutProgress()
    await giveUpWrongAnswers(this.world, this.hosts)
    if (!(await this.toleratesLiveDamage())) return
    if (!(await this.concludesRollChanges())) return
    if (!(await this.toleratesLastingFaults())) return
    if (!(await this.toleratesGrayFailures())) return
    if (!(await this.toleratesDepositions())) return
    if (!(await this.toleratesCopies())) return
    if (!(await this.makesProgress())) return
    this.checkAnswers()
    this.checkInvariants()
    this.checkMessagebooks()
    this.checkDigestsAndReplies()
  }

  private checkDigestsAndReplies(): void {
    checkDigests(
      this.hosts.flatMap(({ status }) => status ?? []),
      this.world.verdict,
    )
    this.checkReplies()
  }

  private checkReplies(): void {
    const { verdict, timeline, monitor } = this.world
    checkReplies(timeline, monitor.agreement.withoutGaps, monitor.founding?.format ?? 1, this.newLaw(), verdict)
  }

  private newLaw(): Law {
    return this.plan.leases === null ? new SimulatedLaw() : new KeyValueLaw()
  }

  /**
   * Waits for the result of a race between two gods (supervisors) to found the parliament, after the rival god has
   * left. Priests may have voted for a different roll that the rival proposed. Then the first god must give up or join
   * that parliament, and the run ends here.
   *
   * @returns whether all priests are on the roll
   */
  private async decidesRace(): Promise<boolean> {
    const { god, hosts } = this
    const areSeated = () => this.faults.ledgerFaults.allHadSeats || hosts.every((host) => host.isSeated)
    const hasJoinedRival = () => god.isFounded && this.world.monitor.founding?.roll.length !== hosts.length
    const isDecided = () => areSeated() || hasJoinedRival() || god.stoppedReason !== null
    const otherwise = 'god neither founded a parliament of all priests, nor joined that of its rival, nor gave up'
    if (!(await this.until(isDecided, FOUNDING_MS, otherwise))) return false
    this.checkLedgers()
    return this.world.verdict.isClean && areSeated()
  }

  /**
   * Checks safety only: a parliament that lost a majority of its ledgers may never pass another decree, but must not
   * contradict itself.
   */
  private async checkWithoutProgress(): Promise<void> {
    const { scheduler, verdict, monitor } = this.world
    await scheduler.runUntil(() => !verdict.isClean, AFTERMATH_MS)
    this.checkLedgers()
    this.checkInvariants()
    this.checkMessagebooks()
    // Some decrees may be lost, so answers cannot be compared with them.
    this.excuseFaultyLaw(() => true)
    if (verdict.isClean) this.checkLinearizability(monitor.agreement.executedAs)
  }

  private checkMessagebooks(): void {
    const destroyed = this.machines.filter(({ isInService }) => !isInService).map(({ name }) => name)
    this.world.messagebooks.check(this.world.verdict, destroyed)
  }

  private checkLedgers(): void {
    for (const { disk, folder, name } of this.hosts) this.world.monitor.checkLedger(disk, folder, name)
  }

  private checkInvariants(): void {
    for (const host of this.hosts) host.recordLedger()
    this.world.monitor.checkInvariants()
  }

  outcome(): Outcome {
    const { scheduler, verdict, trace, monitor, reached } = this.world
    return {
      seed: this.plan.seed,
      ending: verdict.ending,
      why: verdict.why,
      plan: this.plan,
      trace: trace.hash,
      virtualMs: Math.round(scheduler.now),
      actions: scheduler.actions,
      decrees: monitor.agreement.last,
      rollChanges: monitor.rolls()?.enrolments.length ?? 0,
      calls: {
        answered: this.history.count('answered'),
        none: this.history.count('none'),
        unknown: this.history.count('unknown'),
      },
      faults: this.faults.counts,
      reached: RARE_CASES.filter((name) => reached.has(name)),
      recoveryMs: this.recoveryMs,
      undecided: this.undecided,
      lastLines: trace.lastLines,
    }
  }

  /**
   * Stops god (the supervisor) after `ms`, but not before all ledgers hold the founding. Nothing depends on god after
   * that.
   */
  private removeGodAfter(ms: number): void {
    this.world.scheduler.after(ms, () => {
      if (this.hosts.every((host) => host.isSeated)) this.god.leave()
      else this.removeGodAfter(CHECK_MS)
    })
  }

  /**
   * Checks that decrees pass while a roll change may be waiting for new priests, and that it completes once they run.
   */
  private async concludesRollChanges(): Promise<boolean> {
    const { operator } = this
    if (operator === null) return true
    if (!(await this.until(this.putAnswered(), PROGRESS_MS, 'no decree passed'))) return false
    let isConcluded = false
    void operator.conclude().then((roll) => {
      this.roll = roll
      isConcluded = true
      operator.close()
    })
    return this.until(() => isConcluded, ROLL_CHANGES_MS, 'the change of the roll was not settled')
  }

  /**
   * Checks that decrees pass while priests still run whose files were damaged under them, and then restarts those. An
   * intact priest must apply the decrees too, since a damaged president could answer for a while although nobody
   * follows.
   */
  private async toleratesLiveDamage(): Promise<boolean> {
    const damaged = this.hosts.filter(({ runsDamaged }) => runsDamaged)
    if (damaged.length === 0) return true
    const during = `while the files of ${damaged.map(({ name }) => name).join(', ')} were damaged`
    if (!(await this.until(this.putAnswered(), PROGRESS_MS, `no decree passed ${during}`))) return false
    const appliedAt = (hosts: readonly PriestHost[]) => Math.max(...hosts.map(({ status }) => status?.applied ?? 0))
    const last = appliedAt(this.hosts)
    const isFollowed = () => appliedAt(this.hosts.filter(({ runsDamaged }) => !runsDamaged)) >= last
    if (!(await this.until(isFollowed, PROGRESS_MS, `no intact priest caught up ${during}`))) return false
    for (const host of damaged) host.restartIfDamaged()
    return true
  }

  /** Checks that decrees pass while a minority of the priests has lasting faults. */
  private async toleratesLastingFaults(): Promise<boolean> {
    const { scheduler, verdict } = this.world
    const { lastingFaults: plan } = this.plan
    const lasting = new LastingFaults(this.world, this.legislators, new Chance(`${this.plan.seed}`).split('siege'))
    if (plan === null || !lasting.begin(plan.faults)) return true
    for (let i = 0; i < plan.puts; i++) {
      if (!(await this.until(this.putAnswered(), PROGRESS_MS, `no decree passed while ${lasting.text}`))) return false
      await scheduler.runUntil(() => !verdict.isClean, plan.pauseMs)
    }
    lasting.end()
    return verdict.isClean
  }

  private async toleratesGrayFailures(): Promise<boolean> {
    const { world, legislators, hosts } = this
    if (this.plan.gray === null) return true
    if (!(await this.becomesWhole())) return false
    const site = { legislators, priestCount: hosts.length, citizen: this.citizenWithoutPlan }
    await runGrayPhase(world, this.plan.gray, site)
    return world.verdict.isClean
  }

  private async toleratesDepositions(): Promise<boolean> {
    const { world, legislators } = this
    const patient = legislators.find(({ name }) => name === this.plan.patient?.priest)
    if (patient === undefined || legislators.length < 3) return true
    if (!(await this.becomesWhole())) return false
    await runDepositionPhase(world, { legislators, patient, citizen: this.citizenWithoutPlan })
    return world.verdict.isClean
  }

  private async toleratesCopies(): Promise<boolean> {
    if (this.plan.copiesMachines !== true) return true
    const { world, hosts, citizenWithoutPlan: citizen } = this
    await new CopiesPhase(world, { hosts, citizen, becomesWhole: () => this.becomesWhole() }).run()
    return world.verdict.isClean
  }

  /** Waits until decrees pass and all priests on the roll can vote and are caught up. Returns false on failure. */
  private async becomesWhole(): Promise<boolean> {
    if (!(await this.until(this.putAnswered(), PROGRESS_MS, 'no decree passed'))) return false
    const isWhole = this.checkedRarely(() => this.areSeated() && this.hosts.every(({ status }) => status?.lag === 0))
    return this.until(isWhole, READMISSION_MS + PROGRESS_MS, 'not all priests have caught up')
  }

  /**
   * Scales a progress deadline to this run. One priest may have longer timeouts, and any step may have to wait for that
   * priest, so the deadline grows with its timeouts.
   */
  private boundOf(usualMs: number): number {
    return stretch(usualMs, this.plan.patient?.roundTripMs) + this.carryingMs
  }

  /** The extra time allowed for large values to cross slow links. */
  private get carryingMs(): number {
    const { largeValues, links, gray } = this.plan
    const { steadyBytesPerMs } = this.world.links
    const planned = largeValues === null ? 0 : largeValues.bytesInAll + largeValues.bytes[1]
    const bytes = planned + (steadyBytesPerMs === null ? 0 : (gray?.valueBytes ?? 0))
    return Math.ceil((WAYS_MAX * bytes) / (steadyBytesPerMs ?? links.bytesPerMs))
  }

  /**
   * Checks that after the faults decrees pass, pending calls end, all priests on the roll can vote, and all ledgers
   * become equal.
   */
  private async makesProgress(): Promise<boolean> {
    const began = this.world.scheduler.now
    for (let i = 0; i < LAST_PUTS; i++) {
      if (!(await this.until(this.putAnswered(), PROGRESS_MS, 'no decree passed'))) return false
      this.recoveryMs ??= Math.round(this.world.scheduler.now - began)
    }
    const deadlineMs = Math.max(...this.plan.citizens.map((citizen) => citizen.deadlineMs[1]))
    const haveEnded = () => this.citizens.every((citizen) => citizen.openCalls === 0)
    if (!(await this.until(haveEnded, deadlineMs + PROGRESS_MS, 'some calls did not end at their deadlines')))
      return false
    if (!(await this.leasesEnd())) return false
    const { last } = this.world.monitor.agreement
    const haveSeenAll = () => this.watchers.every(({ decree }) => decree >= last)
    if (!(await this.until(haveSeenAll, WATCHERS_MS, 'some watchers were not told of all decrees'))) return false
    for (const user of [...this.users, this.lastCitizen]) user.close()
    const areSeated = this.checkedRarely(() => this.areSeated())
    if (!(await this.until(areSeated, READMISSION_MS, 'not all priests have seats again'))) return false
    const areEqual = this.checkedRarely(() => this.areEqual())
    if (!(await this.until(areEqual, PROGRESS_MS, 'the ledgers did not become equal'))) return false
    // If the plan made one priest's law answer wrongly, wait until that law is rebuilt. The priests detect the error
    // once the parliament is idle.
    if (this.plan.lawError === null) return true
    // Compare the ledgers again, since another decree may pass meanwhile.
    return this.until(() => lawsAgree(this.hosts) && areEqual(), PROGRESS_MS, 'the laws did not come to agree')
  }

  /** Waits until all holders' leases have expired. The holders have stopped renewing them. */
  private async leasesEnd(): Promise<boolean> {
    const { scheduler, verdict } = this.world
    const ttls = this.plan.leases?.holders.map(({ ttlMs }) => ttlMs) ?? []
    // Wait several TTLs, since a pending call may still create a lease, and a clock may be slow.
    if (ttls.length > 0)
      await scheduler.runUntil(
        () => !verdict.isClean,
        3 * Math.max(...ttls) + stretch(LEASES_END_MS, this.plan.patient?.roundTripMs),
      )
    return verdict.isClean
  }

  /**
   * Starts a put, and retries it if it is refused, for example because a disk was full a moment ago.
   *
   * @returns a condition that holds once a put has succeeded
   */
  private putAnswered(): () => boolean {
    const { scheduler } = this.world
    const end = scheduler.now + this.boundOf(PROGRESS_MS)
    const put = () => {
      const index = this.history.calls.length
      this.lastCitizen.put('k0', end - scheduler.now)
      return index
    }
    let index = put()
    let beganMs = scheduler.now
    return () => {
      const ended = this.history.calls[index]?.ended
      if (ended?.how.kind === 'answered') return true
      if (ended != null && scheduler.now >= beganMs + CHECK_MS && scheduler.now < end) {
        beganMs = scheduler.now
        index = put()
      }
      return false
    }
  }

  /** Starts stopped priests, and returns whether all on the roll can vote, including those that lost a ledger. */
  private areSeated(): boolean {
    for (const host of this.hosts) host.start()
    return this.legislators.every(({ status, isImpaired }) => status?.state === 'legislator' && !isImpaired)
  }

  /** Whether all priests have passed and executed the same decrees, and their ledgers hold them. */
  private areEqual(): boolean {
    const numbers = new Set<number>()
    for (const { status } of this.hosts) {
      if (status === null) return false
      numbers.add(status.passed)
      numbers.add(status.applied)
    }
    if (numbers.size !== 1) return false
    for (const { disk, folder, name } of this.hosts) numbers.add(this.world.monitor.checkLedger(disk, folder, name))
    return numbers.size === 1
  }

  /** Wraps a condition that is too expensive to be checked after each action. */
  private checkedRarely(condition: () => boolean): () => boolean {
    const { scheduler } = this.world
    let next = scheduler.now
    return () => {
      if (scheduler.now < next) return false
      next = scheduler.now + CHECK_MS
      return condition()
    }
  }

  /** Runs until `condition` holds. On timeout, fails the run with "no progress" and the message `otherwise`. */
  private async until(condition: () => boolean, usualMs: number, otherwise: string): Promise<boolean> {
    const withinMs = this.boundOf(usualMs)
    const { scheduler, verdict } = this.world
    if (await scheduler.runUntil(() => condition() || !verdict.isClean, withinMs)) return verdict.isClean
    verdict.noProgress(`${otherwise} within ${withinMs} ms of virtual time: ${this.stateText()}`)
    return false
  }

  private stateText(): string {
    return this.hosts
      .map(({ name, status }) => (status === null ? `${name} is down` : JSON.stringify(status)))
      .join('; ')
  }

  private checkAnswers(): void {
    const { monitor, verdict } = this.world
    const decrees = this.passedDecrees()
    const seated = this.hosts.filter((host) => host.isSeated || this.roll.includes(host.name))
    const rolls = monitor.rolls()
    if (monitor.founding !== null && rolls !== null) {
      checkIdentities(
        rolls,
        seated.flatMap(({ identity }) => identity ?? []),
        verdict,
      )
      checkToldRolls(rolls, this.operator?.told ?? [], verdict)
      // Skip the snapshot check if the only priest's law gave a wrong answer. No other priest outvotes it, so its
      // snapshots may differ from a correct replay.
      const law = this.newLaw()
      if (this.plan.lawError === null || this.hosts.length > 1) monitor.snapshots.check(monitor.founding, decrees, law)
    }
    const answers = new AnswerChecker(decrees, monitor.founding?.format ?? 1)
    this.excuseFaultyLaw((call) => answers.objectsTo(call))
    answers.check(this.history.calls, verdict)
    for (const { wish, ended } of this.history.calls)
      if (ended?.how.kind === 'unknown' && 'token' in wish && answers.executedAs.has(wish.token))
        this.world.reached.add('a write with an unknown outcome has passed')
    if (this.plan.leases !== null) this.world.leases.check(decrees, monitor.founding?.format ?? 1)
    if (this.writers.length > 0) this.world.expiry.check(decrees, monitor.founding?.format ?? 1)
    this.checkRawWrites(decrees)
    checkWatches(this.watchers, decrees, monitor.founding?.format ?? 1, verdict, this.world.faultyLaw)
    this.checkLinearizability(answers.executedAs)
  }

  /** Checks the programs that limit prefixes and that repeat tagged writes. */
  private checkRawWrites(decrees: readonly Decree[]): void {
    const { monitor, verdict } = this.world
    const told = this.limiters.flatMap((limiter) => limiter.told)
    if (told.length > 0) checkPrefixLimits(told, decrees, monitor.founding?.format ?? 1, verdict)
    const repeated = this.repeaters.flatMap(({ writes }) => writes)
    if (repeated.length > 0) checkRepeats(repeated, decrees, monitor.founding?.format ?? 1, verdict)
  }

  /** Counts the outcome of a call as unknown if it has the wrong answer that the faulty law was bound to give. */
  private excuseFaultyLaw(isWrong: (call: Call) => boolean): void {
    const { faultyLaw, reached } = this.world
    for (const call of this.history.calls) {
      if (call.ended === null || !faultyLaw?.mayHaveAnswered(call) || !isWrong(call)) continue
      reached.add('a client sees a corrupted value')
      const error = new ParliamentError('LAW_NOT_DETERMINISTIC', 'a faulty law has answered', 'unknown')
      call.ended = { at: call.ended.at, how: { kind: 'unknown', error } }
    }
  }

  /** @param executedAs maps each petition's token (unique id) to its decree number */
  private checkLinearizability(executedAs: ReadonlyMap<string, number>): void {
    const { verdict } = this.world
    for (const key of new Set(this.history.calls.map(({ wish }) => wish.key))) {
      const calls = this.history.calls.filter(({ wish }) => wish.key === key)
      const found = keyIsLinearizable(calls, executedAs)
      if (found === 'undecided') this.undecided += 1
      if (found === 'no') verdict.wrong(`the history of ${key} is not linearizable:\n${calls.map(callText).join('\n')}`)
    }
  }

  /**
   * Returns all decrees from number 1 on, including those that the monitor recorded before the ledgers were truncated.
   * The ledgers are equal by now, so this also checks that each holds all untruncated decrees.
   */
  private passedDecrees(): readonly Decree[] {
    const { monitor, verdict } = this.world
    const decrees = monitor.agreement.withoutGaps
    for (const { disk, folder, name } of this.hosts) {
      const reading = readLedger(disk, folder)
      let next = reading?.keptFrom ?? 1
      for (const { number, passed } of reading?.decrees() ?? []) if (passed && number === next) next += 1
      if (next !== decrees.length + 1) verdict.wrong(`the ledger of ${name} lacks decree ${next}`)
    }
    return decrees
  }
}

/**
 * Resolves once the microtask queue is empty: a `nextTick` scheduled from a microtask runs after all other microtasks.
 */
const drainMicrotasks = (): Promise<void> => new Promise((resolve) => process.nextTick(resolve))

const lawsAgree = (hosts: readonly PriestHost[]): boolean =>
  new Set(hosts.map(({ status }) => (status?.law?.state === 'good' ? status.law.answers : null))).size === 1
