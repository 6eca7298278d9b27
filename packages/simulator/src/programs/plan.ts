import { CLOCK_RATES, GOD, type Plan } from '../faults/plan.js'
import { Chance } from '../world/chance.js'
import { JOBS, type ProgramsPlan, type ServicePlan } from './services.js'

/** So many seeds have a run with programs. It takes about as long as the first run of a seed. */
const SHARE = 1 / 7
const LONG_TTL_MS = 12_000

export const drawsPrograms = (seed: number): boolean => new Chance(`${seed}`).split('has programs').happens(SHARE)

/** The machines and faults of a plan, with the built-in store of this release and programs as its only clients. */
export function planOfPrograms(plan: Plan): Plan {
  const chance = new Chance(`${plan.seed}`).split('plan of programs')
  const rarer = chance.logBetween(1, 15)
  const programs = drawPrograms(plan, chance)
  const { afterMs = 0, forMs = 0 } = programs.outage ?? {}
  return {
    ...plan,
    programs,
    // Each new seat costs α olive-days, which would take most of the time.
    alpha: Math.min(plan.alpha, 64),
    citizens: [],
    leases: { locks: 0, holders: [] },
    writers: [],
    limiters: [],
    sharers: [],
    largeValues: null,
    lawError: null,
    rollChanges: null,
    lastingFaults: null,
    gray: null,
    rival: null,
    godCalls: null,
    godLeavesMs: null,
    olderReleaseShare: 0,
    mayLoseMajority: false,
    priests: plan.priests.map((priest) => ({ ...priest, processor: null, gods: [GOD] })),
    links: { ...plan.links, distanceMs: {} },
    faults: Object.fromEntries(Object.entries(plan.faults).map(([fault, everyMs]) => [fault, everyMs * rarer])),
    faultsFrom: 'founding',
    safetyMs:
      forMs > 0 && chance.happens(0.5) ? afterMs + forMs : Math.max(afterMs + forMs, chance.between(4_000, 9_000)),
  }
}

function drawPrograms({ priests, links, snapshots }: Plan, chance: Chance): ProgramsPlan {
  // A write may be forwarded, so it takes three round trips. The manual asks for a TTL of ten writes.
  const writeMs = 6 * (links.latencyMs + links.jitterMs) + 3 * Math.max(...priests.map(({ disk }) => disk.syncMs))
  const hasOutage = chance.happens(0.3)
  // Only a long TTL shows whether somebody has waited for a lease to run out. Most are short, since runs wait for them.
  const wishedTtlMs = hasOutage && chance.happens(0.4) ? LONG_TTL_MS : chance.logBetween(1_000, 5_000)
  const ttlMs = Math.round(Math.max(10 * writeMs, wishedTtlMs))
  // With few kinds of jobs in a run, several programs have the same ones and get in each other's way.
  const jobs = JOBS.filter((job) => job === 'write' || chance.happens(0.5))
  const names = priests.map(({ name }) => name)
  const services = Array.from({ length: chance.integer(2, 4) }, (_, i): ServicePlan => {
    const of = chance.split(i)
    const share = () => of.pick([0, 0, 0.1, 0.3, 1])
    return {
      name: `p${i + 1}`,
      at: of.happens(0.5) ? names : [of.pick(names)],
      learn: of.happens(0.6),
      clockRate: of.between(...CLOCK_RATES),
      freezeEveryMs: of.happens(0.4) ? of.logBetween(1_000, 10_000) : null,
      freezeMs: [ttlMs / 4, 2 * ttlMs],
      cutEveryMs: of.happens(0.4) ? of.logBetween(300, 5_000) : null,
      jobs: jobs.filter((job) => (i === 0 && job === 'write') || of.happens(0.7)),
      flaws: {
        'is slow': share() / 2,
        throws: share() / 3,
        'catches everything': share(),
        'writes too much': share(),
        'ignores its signal': share(),
      },
      thinkMs: of.logBetween(100, 1_500),
      deadlineMs: Math.round(Math.max(10 * writeMs, of.logBetween(500, 10_000))),
      lifeMs: of.logBetween(1_500, 40_000),
      awayMs: of.logBetween(10, 4_000),
    }
  })
  return {
    services,
    ttlMs,
    aheadMs: chance.happens(0.3) ? chance.between(0, 6_000) : 0,
    shortOfRoom: snapshots !== null && chance.happens(0.25) ? chance.pick(names) : null,
    outage: hasOutage ? { afterMs: chance.between(500, 4_000), forMs: chance.between(0.7, 1.5) * ttlMs } : null,
  }
}
