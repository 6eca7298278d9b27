import { God } from '@paxon/god'
import { MemoryNetwork } from '@paxon/messenger'
import { nameOf } from '@paxon/synod'
import type { Chance } from './chance.ts'
import { GOD_PORT, PEER_PORT, traceLog, type World } from './hosts.ts'
import { ProcessNetwork, SimulatedProcess } from './process.ts'
import { sendVisitors } from './visitors.ts'

/** The parliament that a god (supervisor) is to found. */
interface GodPlan {
  readonly host: string
  readonly names: readonly string[]
  readonly alpha: number
}

/** A machine that runs a god (supervisor). God stores nothing, so nothing survives a restart. */
export class GodHost {
  /** Called when god is killed for reaching the plan's limit on calls into its code (`godCalls`). */
  onDown: () => void = () => {}
  private readonly world: World
  private plan: GodPlan
  private readonly chance: Chance
  private running: { readonly process: SimulatedProcess; readonly network: MemoryNetwork } | null = null
  private starts = 0
  private hasLeft = false
  private isKilledByPlan = true
  private hasFounded = false
  private stopped: string | null = null

  constructor(world: World, plan: GodPlan, chance: Chance) {
    this.world = world
    this.plan = plan
    this.chance = chance
    world.links.addHost(plan.host)
  }

  /** The founding priests. */
  get names(): readonly string[] {
    return this.plan.names
  }

  /** Whether god has ever founded the parliament or seen it founded. */
  get isFounded(): boolean {
    return this.hasFounded
  }

  /** Why god has given up founding since its last start; null if it has not. */
  get stoppedReason(): string | null {
    return this.stopped
  }

  /** Starts god unless it is running or has left. */
  start(): void {
    if (this.running !== null || this.hasLeft) return
    const { scheduler, links, verdict } = this.world
    const { host, names, alpha } = this.plan
    const { secret, foundingLevel } = this.world.plan
    this.starts += 1
    this.stopped = null
    const chance = this.chance.split(`life ${this.starts}`)
    const process = new SimulatedProcess(scheduler, 1, 0)
    const network = new MemoryNetwork(links.hub, host)
    this.running = { process, network }
    this.scheduleKill(process)
    const god = new God({
      names: names.map(nameOf),
      alpha,
      foundingLevel,
      host,
      port: GOD_PORT,
      ...(secret === null ? {} : { secret }),
      network: new ProcessNetwork(network, process, null),
      clock: process.clock,
      chance: chance.next,
      randomHex: chance.split('hex').hex,
      // God uses only the four methods of a Log, though its option has the type of a pino logger.
      logger: traceLog(this.world, host),
      listener: {
        onMet: () => {},
        onLost: () => {},
        onFounded: (founding) => {
          this.hasFounded = true
          this.world.monitor.founded(founding, host)
        },
        onStopped: (why) => this.gaveUp(why),
        onDown: async () => {},
      },
    })
    god.enter().catch((error: unknown) => verdict.crash(`${host} could not start: ${String(error)}`))
    sendVisitors(this.world, { god: `ws://${host}:${GOD_PORT}`, port: PEER_PORT }, chance.split('visitors'))
  }

  kill(): void {
    this.running?.process.kill()
    this.running?.network.kill()
    this.running = null
  }

  /**
   * Restarts god without its list of founding priests, so that it only relays addresses. Otherwise, if destroyed
   * founders came back with empty disks, god could found a second parliament with them.
   */
  dropNames(): void {
    if (this.names.length === 0) return
    this.plan = { ...this.plan, names: [] }
    if (this.running === null) return
    this.kill()
    this.start()
  }

  /** Stops killing god after a random number of calls into its code (the plan's `godCalls`). */
  endPlannedKills(): void {
    this.isKilledByPlan = false
    this.running?.process.killAfter(Number.POSITIVE_INFINITY, () => {})
  }

  /** Stops god for the rest of the run. */
  leave(): void {
    this.world.trace.log(this.world.scheduler.now, '*', `${this.plan.host} leaves`)
    this.hasLeft = true
    this.kill()
  }

  private scheduleKill(process: SimulatedProcess): void {
    const { godCalls } = this.world.plan
    if (godCalls === null || !this.isKilledByPlan) return
    const [low, high] = godCalls
    process.killAfter(this.chance.integer(low, high), () => {
      this.world.trace.log(this.world.scheduler.now, '*', `${this.plan.host} killed`)
      this.kill()
      this.onDown()
    })
  }

  /**
   * Checks that god gave up founding for a valid reason. Either the priests voted for a different roll from a rival
   * god, or a priest has lost its ledger, so that god cannot tell which parliament it belongs to.
   */
  private gaveUp(why: string): void {
    this.stopped = why
    const { plan, verdict, monitor } = this.world
    const isOtherRoll = plan.rival !== null && plan.rival.names.length !== plan.priests.length
    if (!isOtherRoll && !monitor.hasLostFounding) verdict.wrong(`${this.plan.host} gave up founding: ${why}`)
  }
}
