import { DISK_RESERVE_BYTES, readLedger } from '@paxon/ledger'
import type { Chance } from '../world/chance.ts'
import type { GodHost } from '../world/god-host.ts'
import type { PriestHost, World } from '../world/hosts.ts'
import { Ambush, type AmbushSite } from './ambush.ts'
import { Duels } from './duels.ts'
import { isLedgerFault, type LedgerFault, LedgerFaults } from './ledger-faults.ts'
import type { DrillPlan, Fault, LastingFault } from './plan.ts'

/** The most disk operations that complete before a 'stop in a write' fault stops the disk. */
const OPERATIONS_MAX = 6
/** The restart delay for a priest that goes down after all faults have ended. */
const RESTART_MS = 100
/** How often to check whether a disk has stopped in a write. */
const CHECK_MS = 1
/** The faults that may be injected right after a step of a roll change, and their delay. */
const TIMELY_FAULTS = ['kill', 'kill', 'power loss', 'power loss of all', 'isolation', 'cut', 'pause'] as const
const TIMELY_MS = [0.1, 300] as const
/** The share of the damage to ledgers that waits for the next decree to pass. */
const AT_PASSING_SHARE = 1 / 3

/** Injects the plan's faults into hosts and links until {@link Faults.end}. */
export class Faults {
  private readonly world: World
  private readonly machines: readonly PriestHost[]
  private readonly gods: readonly GodHost[]
  readonly ledgerFaults: LedgerFaults
  private readonly chance: Chance
  private readonly timelyChance: Chance
  /** How often each fault happened. */
  readonly counts: Partial<Record<Fault, number>> = {}
  /** Set by a run with programs. */
  strikeProgram: AmbushSite['strikeProgram'] = () => {}
  private hasEnded = false
  /** Functions that end the active faults. */
  private readonly repairs = new Set<() => void>()

  constructor(world: World, hosts: readonly PriestHost[], gods: readonly GodHost[], chance: Chance) {
    this.world = world
    this.machines = hosts
    this.gods = gods
    this.ledgerFaults = new LedgerFaults(world, hosts, gods)
    this.chance = chance
    this.timelyChance = chance.split('timely')
    world.monitor.onRollStep = () => this.strikeSoon()
    for (const host of hosts) host.onDown = () => this.restartLater(host)
    for (const god of gods) god.onDown = () => this.repairLater(() => god.start())
  }

  private get hosts(): readonly PriestHost[] {
    return this.machines.filter(({ isInService }) => isInService)
  }

  begin(): void {
    const { faults, rollChanges } = this.world.plan
    const rarer = rollChanges?.rarerFaults ?? 1
    for (const [fault, meanMs] of Object.entries(faults)) this.schedule(fault as Fault, meanMs * rarer)
    if (this.world.plan.duels !== undefined) this.beginDuels()
    if (this.world.plan.drill !== undefined) this.beginAmbush(this.world.plan.drill)
  }

  private beginAmbush(plan: DrillPlan): void {
    const site: AmbushSite = {
      hosts: () => this.hosts,
      hasEnded: () => this.hasEnded,
      repairLater: (repair, ms) => this.repairLater(repair, ms),
      strike: (fault, host) => this.strike(fault, this.chance, host),
      strikeProgram: this.strikeProgram,
    }
    const ambush = new Ambush(this.world, plan, site, this.chance.split('ambush'))
    this.world.timeline.onMoment = (moment) => ambush.meet(moment)
    for (const host of this.machines)
      host.onLogged = (event) => event !== undefined && ambush.meet({ kind: `logs ${event}`, priest: host.name })
  }

  private beginDuels(): void {
    const site = {
      hosts: () => this.hosts,
      hasEnded: () => this.hasEnded,
      repairLater: (repair: () => void, ms: number) => this.repairLater(repair, ms),
      kill: (host: PriestHost) => this.strike('kill', this.chance, host),
    }
    const duels = new Duels(this.world, site, this.chance.split('duels'))
    for (const host of this.machines) host.onLogged = (event) => duels.logged(host, event)
    const president = this.hosts.find(({ name, status }) => status?.president === name)
    if (president !== undefined) duels.logged(president, 'presides')
  }

  /**
   * May inject a fault right after a step of a roll change. Randomly timed faults would seldom hit that short window.
   */
  strikeSoon(): void {
    const { plan, scheduler } = this.world
    const chance = this.timelyChance
    if (this.hasEnded || !chance.happens(plan.rollChanges?.strikeShare ?? 0)) return
    scheduler.after(chance.logBetween(...TIMELY_MS), () => {
      if (!this.hasEnded) this.strike(chance.pick(TIMELY_FAULTS), chance)
    })
  }

  /** Kills all priests, and keeps them down for `forMs`. */
  stopAll(forMs: number): void {
    if (this.hasEnded) return
    this.log('outage')
    for (const host of this.hosts) {
      const reconnect = this.world.links.isolate(host.hostname, true)
      host.kill()
      this.repairLater(() => {
        reconnect()
        host.start()
      }, forMs)
    }
  }

  /** Ends all faults and starts every host that is down. */
  end(): void {
    this.hasEnded = true
    this.world.timeline.onMoment = null
    this.log('all faults end')
    for (const repair of [...this.repairs]) repair()
    for (const host of this.hosts) host.start()
    for (const god of this.gods) {
      god.endPlannedKills()
      god.start()
    }
  }

  private restartLater(host: PriestHost): void {
    this.repairLater(() => host.start(), this.hasEnded ? RESTART_MS : this.drawFaultMs())
  }

  private schedule(fault: Fault, meanMs: number): void {
    const chance = this.chance.split(fault)
    const next = () => {
      this.world.scheduler.after(chance.waitMs(meanMs), () => {
        if (this.hasEnded) return
        const mayWait = fault === 'damage' && this.world.plan.damagesLive
        if (mayWait && chance.happens(AT_PASSING_SHARE)) this.damageAtNextPassing(chance)
        else if (isLedgerFault(fault)) this.strikeLedgers(fault, chance)
        else this.strike(fault, chance)
        next()
      })
    }
    next()
  }

  /**
   * Damages the running president's ledger just as a decree has passed, and kills the other priests before they learn
   * that. Randomly timed faults would seldom leave a damaged ledger as the only one that knows of a passed decree.
   */
  private damageAtNextPassing(chance: Chance): void {
    const { monitor, scheduler } = this.world
    monitor.onFirstApplied = () => {
      monitor.onFirstApplied = () => {}
      scheduler.after(0, () => {
        const president = this.hosts.find(({ presides }) => presides)
        if (this.hasEnded || president === undefined) return
        this.strikeLedgers('damage', chance, president)
        if (!president.runsDamaged) return
        for (const other of this.hosts) if (other !== president) this.strike('kill', chance, other)
      })
    }
  }

  private strikeLedgers(fault: LedgerFault, chance: Chance, running?: PriestHost): void {
    const harmed = this.ledgerFaults.strike(fault, chance, running)
    // `harmed` is empty if the fault was skipped, for example because the parliament could not tolerate it.
    if (harmed.length > 0) this.count(fault)
    for (const host of harmed) if (!host.runsDamaged) this.restartLater(host)
  }

  private count(fault: Fault): void {
    this.counts[fault] = (this.counts[fault] ?? 0) + 1
  }

  private strike(fault: Exclude<Fault, LedgerFault>, chance: Chance, host = chance.pick(this.hosts)): void {
    const { links } = this.world
    this.count(fault)
    this.log(fault === 'power loss of all' || fault === 'god killed' ? fault : `${fault}: ${host.name}`)
    switch (fault) {
      case 'kill':
        host.kill()
        return this.restartLater(host)
      case 'power loss':
        return this.losePower(host)
      case 'power loss of all':
        for (const each of this.hosts) this.losePower(each)
        return
      case 'stop in a write':
        host.stopInWrite(chance.integer(1, OPERATIONS_MAX))
        return this.losePowerOnceStopped(host)
      case 'failed sync':
        this.repairs.add(() => host.disk.failNoSync())
        return host.failNextSync()
      case 'hung sync':
        host.disk.hang()
        return this.repairLater(() => host.disk.release())
      case 'slow disk':
        host.diskLatency.slowdown = chance.logBetween(2, 100)
        return this.repairLater(() => {
          host.diskLatency.slowdown = 1
        })
      case 'full disk':
        host.fillDisk(chance.happens(0.5) ? chance.logBetween(1, DISK_RESERVE_BYTES) : 0)
        return this.repairLater(() => host.freeDiskSpace())
      case 'pause':
        return this.pause(host, chance)
      case 'leave':
        return host.leave()
      case 'absence':
        host.setPresent(false)
        return this.repairLater(() => host.setPresent(true))
      case 'god killed': {
        const god = chance.pick(this.gods)
        god.kill()
        return this.repairLater(() => god.start())
      }
      case 'cut': {
        const other = chance.pick(this.hosts)
        const repairs = [links.cut(host.hostname, other.hostname), links.cut(other.hostname, host.hostname)]
        return this.repairLater(() => {
          for (const repair of repairs) repair()
        })
      }
      case 'one-way cut':
        return this.repairLater(links.cut(host.hostname, chance.pick(this.hosts).hostname))
      case 'isolation':
        return this.repairLater(links.isolate(host.hostname, true))
      case 'reset':
        return links.hub.reset(host.hostname, chance.pick(this.hosts).hostname)
      case 'black hole':
        // A black hole (connections that silently drop all data) lasts until all faults end. If it were as short as
        // other faults, no priest would notice it.
        this.repairs.add(links.hub.blackhole(host.hostname, chance.pick(this.hosts).hostname))
    }
  }

  /** Powers the host off for a while. Its connections go silent, without a reset, until it is back. */
  private losePower(host: PriestHost): void {
    const reconnect = this.world.links.isolate(host.hostname, true)
    host.losePower()
    this.repairLater(() => {
      reconnect()
      host.start()
    })
  }

  private pause(host: PriestHost, chance: Chance): void {
    const reconnect = this.world.links.isolate(host.hostname, false)
    const [low, high] = this.world.plan.pauseMs
    host.pause()
    this.repairLater(
      () => {
        reconnect()
        host.resume()
      },
      chance.between(low, high),
    )
  }

  /** Takes the machine down as soon as its disk has stopped in the middle of a write. */
  private losePowerOnceStopped(host: PriestHost): void {
    const check = () => {
      if (host.disk.operationsLeft === Number.POSITIVE_INFINITY) return
      if (host.disk.operationsLeft <= 0) this.losePower(host)
      else if (!this.hasEnded) this.world.scheduler.after(CHECK_MS, check)
    }
    this.repairs.add(() => {
      // A disk that has already stopped never calls back, so the priest needs a restart.
      if (host.disk.operationsLeft <= 0) host.losePower()
      host.disk.operationsLeft = Number.POSITIVE_INFINITY
    })
    check()
  }

  /** Calls `repair` after `ms`, or when all faults end if that is earlier. */
  private repairLater(repair: () => void, ms = this.drawFaultMs()): void {
    const once = () => {
      if (this.repairs.delete(once)) repair()
    }
    this.repairs.add(once)
    this.world.scheduler.after(ms, once)
  }

  private drawFaultMs(): number {
    const [low, high] = this.world.plan.faultMs
    return this.chance.between(low, high)
  }

  private log(text: string): void {
    this.world.trace.log(this.world.scheduler.now, '*', text)
  }
}

/** The length of each on or off phase of an intermittent fault. */
const PHASE_MS = [100, 3_000] as const
const SLOWDOWN = 100

/**
 * Injects faults into a minority of the priests until {@link LastingFaults.end}. The others are a healthy, connected
 * majority, so decrees must still pass.
 */
export class LastingFaults {
  /** How often intermittently isolated priests have been reconnected. */
  reconnections = 0
  private readonly world: World
  private readonly hosts: readonly PriestHost[]
  private readonly chance: Chance
  private readonly repairs: (() => void)[] = []
  private readonly descriptions: string[] = []
  private isOn = false

  constructor(world: World, hosts: readonly PriestHost[], chance: Chance) {
    this.world = world
    this.hosts = hosts
    this.chance = chance
  }

  /** Describes which priest has which fault. */
  get text(): string {
    return this.descriptions.join(', ')
  }

  /**
   * Starts the faults. All other faults must have ended.
   *
   * @param order the order in which priests get faults
   * @returns false if the parliament cannot spare any priest
   */
  begin(faults: readonly LastingFault[], order = this.chance.shuffled(this.hosts)): boolean {
    // A priest with a wrong law does not count as sound, since replies need a majority whose laws agree.
    const wrong = this.world.plan.lawError?.priest
    const sound = order.filter((host) => !host.isImpaired && host.name !== wrong && this.isFounded(host))
    const spare = sound.length - Math.floor(this.hosts.length / 2) - 1
    // Priests that are not sound add nothing to the healthy majority, so they get the faults first.
    const impaired = this.hosts.filter((host) => !sound.includes(host))
    const struck = [...impaired, ...sound.slice(0, Math.max(0, spare))]
    if (spare < 0 || struck.length === 0) return false
    this.isOn = true
    for (const [index, fault] of faults.entries()) {
      const host = struck[index]
      if (host === undefined) break
      this.descriptions.push(`${host.name} is ${fault}`)
      this.world.trace.log(this.world.scheduler.now, '*', `${host.name} is ${fault} until further notice`)
      this.strike(host, fault)
    }
    return true
  }

  end(): void {
    this.isOn = false
    this.world.trace.log(this.world.scheduler.now, '*', 'all lasting faults end')
    for (const repair of this.repairs) repair()
    for (const host of this.hosts) host.start()
  }

  private strike(host: PriestHost, fault: LastingFault): void {
    const { links } = this.world
    const { hostname: name } = host
    const others = this.hosts.filter((other) => other !== host)
    switch (fault) {
      case 'down':
        return host.kill()
      case 'killed again and again':
        return this.alternate(
          () => host.kill(),
          () => host.start(),
        )
      case 'isolated':
        this.repairs.push(links.isolate(name, true))
        return
      case 'isolated again and again': {
        let reconnect = () => {}
        this.repairs.push(() => reconnect())
        return this.alternate(
          () => {
            reconnect = links.isolate(name, true)
          },
          () => {
            this.reconnections += 1
            reconnect()
          },
        )
      }
      case 'unable to receive':
        this.repairs.push(...others.map((other) => links.cut(other.hostname, name)))
        return
      case 'unable to send':
        this.repairs.push(...others.map((other) => links.cut(name, other.hostname)))
        return
      case 'cut off from some priests': {
        const some = this.chance.shuffled(others).slice(0, this.chance.integer(1, others.length - 1))
        for (const other of some) this.repairs.push(links.cut(name, other.hostname), links.cut(other.hostname, name))
        return
      }
      case 'waiting for a hung disk':
        host.disk.hang()
        this.repairs.push(() => host.disk.release())
        return
      case 'slowed by its disk':
        host.diskLatency.slowdown = SLOWDOWN
        this.repairs.push(() => {
          host.diskLatency.slowdown = 1
        })
        return
      case 'out of disk space':
        host.fillDisk(0)
        this.repairs.push(() => host.freeDiskSpace())
        return
      case 'paused':
        host.pause()
        this.repairs.push(links.isolate(name, false), () => host.resume())
        return
      case 'absent':
        host.setPresent(false)
        this.repairs.push(() => host.setPresent(true))
    }
  }

  private alternate(harm: () => void, repair: () => void): void {
    const { scheduler } = this.world
    const step = (now: () => void, next: () => void) => {
      if (!this.isOn) return
      now()
      scheduler.after(this.chance.logBetween(...PHASE_MS), () => step(next, now))
    }
    step(harm, repair)
  }

  private isFounded({ disk, folder }: PriestHost): boolean {
    return (readLedger(disk, folder)?.durableState.founding ?? null) !== null
  }
}
