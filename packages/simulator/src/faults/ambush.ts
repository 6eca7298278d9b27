import type { Moment } from '../checkers/timeline.ts'
import type { Chance } from '../world/chance.ts'
import type { PriestHost, World } from '../world/hosts.ts'
import type { DrillPlan, PRIEST_STRIKES, ProgramStrike, Strike } from './plan.ts'

/*
 * A request spends a few milliseconds in each of its states, so a fault at a random time mostly meets an idle
 * parliament. An ambush waits for a moment in the handling of a request or a decree, and strikes those who are involved.
 */

/** The probability of a strike at the first moment of a kind. It falls with each further one. */
const FIRST_SHARE = 0.4
/** From less than a round trip to more than an election and a short TTL. */
const LASTS_MS = [
  [2, 200],
  [200, 1_000],
  [700, 2_000],
] as const

/** What an {@link Ambush} needs from the other faults. */
export interface AmbushSite {
  readonly hosts: () => readonly PriestHost[]
  readonly hasEnded: () => boolean
  readonly repairLater: (repair: () => void, ms: number) => void
  readonly strike: (fault: (typeof PRIEST_STRIKES)[number], host: PriestHost) => void
  readonly strikeProgram: (strike: ProgramStrike, name: string, ms: number) => void
}

/** Strikes at moments, and prefers the kinds of moments that are rare in this run. */
export class Ambush {
  private readonly world: World
  private readonly plan: DrillPlan
  private readonly site: AmbushSite
  private readonly chance: Chance
  /** How often each kind of moment has occurred; null for a kind that this run ignores. */
  private readonly counts = new Map<string, number | null>()
  /** Functions that end the stalls which wait for a moment. */
  private readonly waiting = new Set<() => void>()
  /** The kinds of moments that have occurred since the last of those stalls began. */
  private readonly passed = new Set<string>()
  /** The decree that must be applied before the next strike. */
  private restsUntil: number

  constructor(world: World, plan: DrillPlan, site: AmbushSite, chance: Chance) {
    this.world = world
    this.plan = plan
    this.site = site
    this.chance = chance
    this.restsUntil = chance.waitMs(plan.restDecrees)
  }

  meet(moment: Moment): void {
    const { chance, plan, counts } = this
    const { scheduler, timeline } = this.world
    if (this.site.hasEnded()) return
    if (this.waiting.size > 0 && /^(proposes|logs)/.test(moment.kind)) this.mayEndStalls(moment)
    if (!counts.has(moment.kind)) counts.set(moment.kind, chance.happens(plan.momentShare) ? 0 : null)
    const count = counts.get(moment.kind) ?? null
    if (count === null || plan.strikes.length === 0 || timeline.applied < this.restsUntil) return
    counts.set(moment.kind, count + 1)
    if (!chance.happens(FIRST_SHARE / (1 + count))) return
    // Sometimes there is no rest, so that the next strike meets the recovery from this one.
    this.restsUntil = timeline.applied + (chance.happens(0.35) ? 0 : chance.waitMs(plan.restDecrees))
    const roundTripMs = 2 * (this.world.plan.links.latencyMs + this.world.plan.links.jitterMs)
    do {
      const strike = chance.pick(plan.strikes)
      const afterMs = chance.happens(0.5) ? 0 : chance.between(0, 2 * roundTripMs)
      scheduler.after(afterMs, () => this.site.hasEnded() || this.strike(strike, moment))
    } while (chance.happens(0.3))
  }

  /**
   * May deliver the stalled frames at a kind of moment that is new in this run or since the stall, such as the proposal
   * to end a lease. Often the disks hang meanwhile, so that the frames meet a decree in flight.
   */
  private mayEndStalls({ kind }: Moment): void {
    const { chance, site, waiting, passed } = this
    if (passed.has(kind)) return
    passed.add(kind)
    if (!chance.happens(this.counts.has(kind) ? 0.05 : 0.5)) return
    this.world.trace.log(this.world.scheduler.now, '*', `stalls end as a priest ${kind}`)
    for (const end of waiting) this.world.scheduler.after(0, end)
    if (chance.happens(0.5)) return
    const ms = chance.logBetween(20, 300)
    for (const { disk } of site.hosts()) {
      disk.hang()
      site.repairLater(() => disk.release(), ms)
    }
  }

  private strike(strike: Strike, { kind, priest, client }: Moment): void {
    const { chance, site } = this
    const { links, trace, scheduler } = this.world
    const hosts = site.hosts()
    const involved = hosts.find(({ name }) => name === priest) ?? chance.pick(hosts)
    const president = hosts.find(({ presides }) => presides) ?? involved
    const host = chance.pick([involved, involved, involved, president, president, chance.pick(hosts)])
    const victim = client ?? chance.pick([priest, ...this.world.timeline.clients.slice(-5)])
    const [low, high] = chance.pick(LASTS_MS)
    const ms = chance.logBetween(low, high)
    const peers = hosts.filter((each) => each !== host).map(({ hostname }) => hostname)
    /** Stalls links for `ms` or until some moment. Then their frames arrive, unless `before` resets them. */
    const stall = (pairs: readonly (readonly [from: string, to: string])[], before = () => {}) => {
      const mends = pairs.map(([from, to]) => links.cut(from, to))
      const waits = chance.happens(0.4)
      const end = () => {
        if (waits && !this.waiting.delete(end)) return
        before()
        for (const mend of mends) mend()
      }
      if (waits) this.waiting.add(end)
      if (waits) this.passed.clear()
      site.repairLater(end, waits ? LASTS_MS[2][1] : ms)
    }
    const inward = peers.map((peer) => [peer, host.hostname] as const)
    const outward = peers.map((peer) => [host.hostname, peer] as const)
    const reset = () => links.hub.reset(victim, involved.hostname)
    const cutOff = () => stall(hosts.flatMap(({ hostname: at }) => [[victim, at] as const, [at, victim] as const]))
    const text = `${strike} for ${Math.round(ms)} ms (${host.name}, ${victim})`
    trace.log(scheduler.now, '*', `as ${priest} ${kind}: ${text}`)
    switch (strike) {
      case 'cut from its peers':
        return stall([...inward, ...outward])
      case 'deaf to its peers':
        return stall(inward)
      case 'mute to its peers':
        return stall(outward)
      case 'reset by its peers':
        for (const peer of peers) links.hub.reset(host.hostname, peer)
        return
      case 'lost replies':
        return stall([[involved.hostname, victim]], reset)
      case 'late replies':
        return stall([[involved.hostname, victim]])
      case 'late requests':
        return stall([[victim, involved.hostname]])
      case 'lost requests':
        return reset()
      case 'client cut off':
        return cutOff()
      case 'client sleeps':
        site.strikeProgram(strike, victim, ms)
        // A machine often wakes before its network does, so that no priest tells it what it has lost.
        return void scheduler.after(ms - 1, () => site.hasEnded() || chance.happens(0.5) || cutOff())
      case 'sessions evicted':
      case 'client frozen':
      case 'client ends':
        return site.strikeProgram(strike, victim, ms)
      case 'handover':
        return site.strikeProgram(strike, chance.pick(hosts).name, ms)
      default:
        site.strike(strike, host)
    }
  }
}
