import { Chance } from '../world/chance.ts'
import type { PriestHost, World } from '../world/hosts.ts'
import { drawLeases, drawRollChanges } from './draw-plan.ts'
import { type CitizenPlan, GOD, type Plan } from './plan.ts'

/*
 * Realistic faults cause about four ballots in a run, and hardly ever two that compete. Duels cause an election every
 * second or so, and strike at the moments when ballots overlap.
 */

/** What the clients of a run with duels do. Only `plain` and `roll` have slow clocks, which would void any lease. */
const DUEL_KINDS = ['plain', 'plain', 'plain', 'roll', 'roll', 'locks', 'accounts', 'programs'] as const
export type DuelKind = (typeof DUEL_KINDS)[number]

/** The kind of a seed's extra run with duels. */
export const duelKindOf = (seed: number): DuelKind => new Chance(`${seed}`).split('kind of duels').pick(DUEL_KINDS)

/** Whether a seed has an extra run with duels. A sole priest has nobody to duel with. */
export const drawsDuels = ({ seed, priests }: Plan): boolean =>
  priests.length > 1 && new Chance(`${seed}`).split('has duels').happens(1 / 2)

const DUELS_MS = 12_000
/** How long a link of a deposed president stalls, and how long a candidate's disk hangs. */
const LINK_MS = [200, 2_500] as const
const DISK_MS = [10, 1_000] as const
/** How soon a new president is cut off, and how soon again if it outlasts that. */
const FIRST_STRIKE_MS = [20, 300] as const
const NEXT_STRIKE_MS = 2_500
/** A president with a slow clock notices late that it has lost its majority, and so overlaps with its successors. */
const SLOW_CLOCK = { factor: 0.1, ms: 3_000 } as const

/** Derives the plan of a run with duels. It leaves out what costs time and causes no election. */
export function planOfDuels(plan: Plan, kind: DuelKind): Plan {
  const chance = new Chance(`${plan.seed}`).split('plan of duels')
  const hasSlowClocks = kind === 'plain' || kind === 'roll'
  const names = plan.priests.map(({ name }) => name)
  // Each priest has a client that stays there and waits long, so that a deposed president has writes in flight.
  const citizenAt = (name: string, index: number): CitizenPlan => ({
    name: `c${index + 1}`,
    at: [name],
    learn: false,
    reconnectMs: null,
    inFlight: 4,
    thinkMs: chance.logBetween(300, 900),
    deadlineMs: [2_000, 5_000],
  })
  const base: Plan = {
    ...plan,
    duels: { hasSlowClocks, killShare: chance.pick([0.1, 0.25, 0.5]) },
    alpha: kind === 'roll' ? chance.pick([1, 2, 3]) : chance.pick([3, 8, 64]),
    priests: plan.priests.map((priest) => ({
      ...priest,
      processor: null,
      gods: [GOD],
      disk: { ...priest.disk, bytesPerMs: null, slowProbability: 0 },
    })),
    citizens: names.map(citizenAt),
    links: { ...plan.links, distanceMs: {}, bytesPerMs: 100_000, clientBytesPerMs: 100_000, spikeProbability: 0 },
    messengers: { ...plan.messengers, lose: 0 },
    faults: {},
    faultsFrom: 'founding',
    safetyMs: DUELS_MS,
    olderReleaseShare: 0,
    mayLoseMajority: false,
    writers: [],
    limiters: [],
    repeaters: [],
    sharers: [],
    rollChanges: null,
    leases: null,
    largeValues: null,
    limits: null,
    lawError: null,
    lastingFaults: null,
    gray: null,
    patient: null,
    rival: null,
    godCalls: null,
  }
  if (kind === 'roll') return { ...base, ...drawRollChanges(base, chance, 1) }
  return kind === 'locks' ? { ...base, ...drawLeases(base, chance, 1), safetyMs: DUELS_MS } : base
}

/** What {@link Duels} needs from the other faults. */
export interface DuelSite {
  readonly hosts: () => readonly PriestHost[]
  readonly hasEnded: () => boolean
  /** Calls `repair` after `ms`, or when all faults end. */
  readonly repairLater: (repair: () => void, ms: number) => void
  readonly kill: (host: PriestHost) => void
}

/** Cuts off each new president soon, lets candidates' disks hang, and lets stalled links recover in a burst. */
export class Duels {
  private readonly world: World
  private readonly site: DuelSite
  private readonly chance: Chance
  /** For each priest, the functions that end the stalls of the links to it. */
  private readonly stallsTo = new Map<PriestHost, (() => void)[]>()
  /** The number of presidencies so far. */
  private terms = 0

  constructor(world: World, site: DuelSite, chance: Chance) {
    this.world = world
    this.site = site
    this.chance = chance
  }

  /** Called with each event that a priest logs. */
  logged(host: PriestHost, event: unknown): void {
    if (this.site.hasEnded()) return
    if (event === 'stood') this.stood(host)
    else if (event === 'presides') this.deposeAfter(this.chance.logBetween(...FIRST_STRIKE_MS), host, ++this.terms)
  }

  /** The messages that have piled up for a candidate arrive while its own ballot is not synced yet. */
  private stood(host: PriestHost): void {
    const { chance, site } = this
    if (chance.happens(0.5)) {
      this.log(`the disk of ${host.name} hangs`)
      host.disk.hang()
      site.repairLater(() => host.disk.release(), chance.logBetween(...DISK_MS))
    }
    if (chance.happens(0.7)) for (const end of this.stallsTo.get(host)?.splice(0) ?? []) end()
  }

  private deposeAfter(ms: number, host: PriestHost, term: number): void {
    this.world.scheduler.after(ms, () => {
      if (term !== this.terms || this.site.hasEnded()) return
      this.depose(host)
      this.deposeAfter(NEXT_STRIKE_MS, host, term)
    })
  }

  private depose(host: PriestHost): void {
    const { chance, site } = this
    const { hasSlowClocks = false, killShare = 0 } = this.world.plan.duels ?? {}
    this.log(`the links of ${host.name} stall`)
    for (const other of site.hosts().filter((each) => each !== host)) {
      this.stall(other, host)
      this.stall(host, other)
    }
    if (hasSlowClocks && chance.happens(0.8)) {
      this.log(`the clock of ${host.name} runs slowly`)
      site.repairLater(host.slowClock(SLOW_CLOCK.factor), SLOW_CLOCK.ms)
    }
    if (chance.happens(killShare)) site.kill(host)
  }

  private stall(from: PriestHost, to: PriestHost): void {
    const mend = this.world.links.cut(from.hostname, to.hostname)
    this.site.repairLater(mend, this.chance.between(...LINK_MS))
    this.stallsTo.getOrInsert(to, []).push(mend)
  }

  private log(text: string): void {
    this.world.trace.log(this.world.scheduler.now, '*', text)
  }
}
