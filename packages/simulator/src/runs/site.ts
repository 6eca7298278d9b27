import type { Disk, SimulatedDisk } from '@paxon/ledger'
import { ExpiryChecker } from '../checkers/expiry.ts'
import { HistoryChecker } from '../checkers/history.ts'
import { LeaseChecker } from '../checkers/leases.ts'
import { Messagebooks } from '../checkers/messagebooks.ts'
import { Monitor } from '../checkers/monitor.ts'
import { Timeline } from '../checkers/timeline.ts'
import { Faults } from '../faults/faults.ts'
import { Messengers } from '../faults/message-faults.ts'
import { type CitizenPlan, GOD, type Plan, RIVAL } from '../faults/plan.ts'
import { type Outcome, Verdict } from '../outcome.ts'
import { RARE_CASES, type RareCase } from '../rare-cases.ts'
import { Chance } from '../world/chance.ts'
import { type LastRead, SimulatedCitizen } from '../world/citizens.ts'
import { FaultyLaw } from '../world/faulty-law.ts'
import { GodHost } from '../world/god-host.ts'
import { History } from '../world/history.ts'
import { SimulatedHolder } from '../world/holders.ts'
import { PriestHost, type World } from '../world/hosts.ts'
import { LargeValues } from '../world/law.ts'
import { LibraryHolder } from '../world/library-holders.ts'
import { PrefixLimiter } from '../world/limiters.ts'
import { Links } from '../world/link-delays.ts'
import { SimulatedOperator } from '../world/operator.ts'
import { Repeater } from '../world/repeaters.ts'
import { Scheduler } from '../world/scheduler.ts'
import { Trace } from '../world/trace.ts'
import { SimulatedWatcher } from '../world/watchers.ts'
import { ExpiringWriter } from '../world/writers.ts'

export interface RunOptions {
  readonly seed: number
  /** Called with each line of the run's log. */
  readonly onLine?: ((line: string) => void) | undefined
  /** Modifies the plan generated from the seed. The run then has only the `drawnLimits` that this function adds. */
  readonly changePlan?: ((plan: Plan) => Plan) | undefined
  /** For tests that plant a fault between a priest and its disk. */
  readonly wrapDisk?: ((disk: SimulatedDisk) => Disk) | undefined
}

/** How many programs watch all keys, in runs whose law is the built-in one. */
const WATCHERS = 2

/** The machines, gods, faults and clients of one run, as its plan describes them. Nothing is started here. */
export class Site {
  readonly world: World
  readonly plan: Plan
  /** All machines, in service or not. */
  readonly machines: readonly PriestHost[]
  /** The names on the roll: the founders, until the operator has finished changing it. */
  roll: readonly string[]
  readonly operator: SimulatedOperator | null
  readonly faults: Faults
  readonly citizens: readonly SimulatedCitizen[]
  readonly holders: readonly (SimulatedHolder | LibraryHolder)[]
  readonly writers: readonly ExpiringWriter[]
  readonly limiters: readonly PrefixLimiter[]
  readonly repeaters: readonly Repeater[]
  readonly watchers: readonly SimulatedWatcher[]
  /** Makes the calls that must succeed after the end of the faults. It knows the addresses of all priests. */
  readonly lastCitizen: SimulatedCitizen
  /** Returns a new client that calls only when it is told to. */
  readonly citizen: (who: Pick<CitizenPlan, 'name' | 'at' | 'learn'>) => SimulatedCitizen
  readonly history = new History()
  readonly god: GodHost
  readonly rival: GodHost | null
  recoveryMs: number | null = null
  undecided = 0

  constructor(plan: Plan, { seed, onLine, wrapDisk = (disk) => disk }: RunOptions) {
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
    this.world.monitor.onProposal = ({ ballot, from, decrees }) => this.world.timeline.proposed(ballot, from, decrees)
    const names = plan.priests.map(({ name }) => name)
    this.roll = names
    this.god = new GodHost(this.world, { host: GOD, names, alpha: plan.alpha }, chance.split(GOD))
    this.rival = plan.rival && new GodHost(this.world, { host: RIVAL, ...plan.rival }, chance.split(RIVAL))
    const gods = this.rival === null ? [this.god] : [this.god, this.rival]
    this.faults = new Faults(this.world, this.machines, gods, chance.split('strikes'))
    const parts = { hosts: this.machines, god: this.god, faults: this.faults }
    this.operator = plan.rollChanges && new SimulatedOperator(this.world, plan.rollChanges, parts, chance.split('roll'))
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
    this.citizen = (who) => {
      const of: CitizenPlan = { ...who, inFlight: 1, thinkMs: 0, deadlineMs: [0, 0], reconnectMs: null }
      // A change of the roll may have given a priest another address since the run began.
      const at = this.machines.filter(({ name }) => of.at.includes(name)).map(({ url }) => url)
      return new SimulatedCitizen(this.world, of, at, this.history, lastRead, chance.split(of.name))
    }
    this.lastCitizen = this.citizen({ name: 'last', at: [...urls.keys()], learn: true })
  }

  get users() {
    return [...this.citizens, ...this.holders, ...this.watchers, ...this.writers, ...this.limiters, ...this.repeaters]
  }

  get hosts(): readonly PriestHost[] {
    return this.machines.filter(({ isInService }) => isInService)
  }

  get legislators(): readonly PriestHost[] {
    return this.machines.filter(({ name }) => this.roll.includes(name))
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
}

/** Returns fresh checkers for one parliament. */
export const checkersOf = ({
  plan,
  scheduler,
  verdict,
  trace,
  reached,
}: Pick<World, 'plan' | 'scheduler' | 'verdict' | 'trace' | 'reached'>) => ({
  timeline: new Timeline(scheduler, reached),
  monitor: new Monitor(verdict, trace, plan, reached),
  leases: new LeaseChecker(verdict),
  expiry: new ExpiryChecker(verdict),
  histories: new HistoryChecker(verdict, plan.snapshots?.history, plan.programs?.shortOfRoom),
  messagebooks: new Messagebooks(plan),
})

/**
 * Resolves once the microtask queue is empty: a `nextTick` scheduled from a microtask runs after all other microtasks.
 */
const drainMicrotasks = (): Promise<void> => new Promise((resolve) => process.nextTick(resolve))
