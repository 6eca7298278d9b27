import { CLOCK_RATES, GOD, type Plan, SMALL_PAGE_BYTES } from '../faults/plan.ts'
import { Chance } from '../world/chance.ts'
import { JOBS, type Job, type ProgramsPlan, type ServicePlan } from './services.ts'

/** The fraction of seeds that have an extra run with programs. It takes about half as long as the main run. */
const SHARE = 1 / 5
const LONG_TTL_MS = 12_000
/**
 * Among runs that truncate ledgers, the fraction in which priests keep so little change history that a disconnected
 * program cannot catch up from it.
 */
const SHORT_HISTORY_SHARE = 3 / 4
const SHORT_HISTORY = {
  alpha: 2,
  pageBytes: SMALL_PAGE_BYTES,
  snapshots: { snapshotIntervals: { decrees: 8, bytes: 2_000 }, history: 1 },
} as const
const ABSENCE_MS = [2_500, 5_000] as const

export const drawsPrograms = (seed: number): boolean => new Chance(`${seed}`).split('has programs').happens(SHARE)

/**
 * Derives the plan for the run with programs: the same machines and faults, the current release's built-in store, and
 * no other clients.
 */
export function planOfPrograms(plan: Plan): Plan {
  const chance = new Chance(`${plan.seed}`).split('plan of programs')
  const hasShortHistory = plan.snapshots !== null && chance.split('history').happens(SHORT_HISTORY_SHARE)
  // Make faults rarer, most of all in runs with a short change history: many decrees must pass before any history is
  // dropped.
  const rarer = chance.logBetween(hasShortHistory ? 10 : 1, 15)
  const programs = drawPrograms(plan, chance, hasShortHistory)
  const { afterMs = 0, forMs = 0 } = programs.outage ?? {}
  return {
    ...plan,
    programs,
    // Readmitting a priest costs α (pipeline depth) no-op decrees, so a large α would dominate the run time.
    alpha: Math.min(plan.alpha, 64),
    ...(hasShortHistory && SHORT_HISTORY),
    citizens: [],
    leases: { locks: 0, holders: [] },
    writers: [],
    limiters: [],
    repeaters: [],
    sharers: [],
    largeValues: null,
    lawError: null,
    rollChanges: null,
    lastingFaults: null,
    gray: null,
    patient: null,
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
      forMs > 0 && chance.happens(0.5)
        ? afterMs + forMs
        : Math.max(afterMs + forMs, chance.between(hasShortHistory ? 7_000 : 4_000, 9_000)),
  }
}

function drawPrograms({ priests, links, snapshots }: Plan, chance: Chance, hasShortHistory: boolean): ProgramsPlan {
  // Estimate a write's latency: three round trips if a follower forwards it. The TTL below is at least ten times that,
  // as the manual recommends.
  const writeMs = 6 * (links.latencyMs + links.jitterMs) + 3 * Math.max(...priests.map(({ disk }) => disk.syncMs))
  const hasOutage = chance.happens(0.3) && !hasShortHistory
  // A program may needlessly wait for a lease to expire, which shows as a stall only if the TTL is long. Most TTLs are
  // short, since each run ends by waiting for all leases to expire.
  const wishedTtlMs = hasOutage && chance.happens(0.4) ? LONG_TTL_MS : chance.logBetween(1_000, 5_000)
  const ttlMs = Math.round(Math.max(10 * writeMs, wishedTtlMs))
  // Use few kinds of jobs per run, so that programs share jobs and contend.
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
      cutMs: [10, 2 * ttlMs],
      jobs: jobs.filter((job) => (i === 0 && job === 'write') || of.happens(0.7)),
      flaws: {
        'is slow': share() / 2,
        throws: share() / 3,
        'catches everything': share(),
        'writes too much': share(),
        'ignores its signal': of.pick([0, 0.3, 1]),
      },
      thinkMs: of.logBetween(100, 1_500),
      deadlineMs: Math.round(Math.max(10 * writeMs, of.logBetween(500, 10_000))),
      lifeMs: of.logBetween(1_500, 40_000),
      awayMs: of.logBetween(10, 4_000),
    }
  })
  return {
    services: hasShortHistory ? services.map(withAbsence) : services,
    ttlMs,
    aheadMs: chance.happens(0.3) && !hasShortHistory ? chance.between(0, 6_000) : 0,
    shortOfRoom: snapshots !== null && chance.happens(0.25) ? chance.pick(names) : null,
    outage: hasOutage ? { afterMs: chance.between(500, 4_000), forMs: chance.between(0.7, 1.5) * ttlMs } : null,
  }
}

/**
 * Forces a mirror (a client's live copy of keys) to reload. The first service writes steadily. The second keeps the
 * mirror, and is disconnected until the priests have dropped the changes that it missed.
 */
function withAbsence(service: ServicePlan, index: number): ServicePlan {
  const steady = { ...service, freezeEveryMs: null, cutEveryMs: null, lifeMs: 600_000, thinkMs: 150 }
  if (index === 0) return { ...steady, flaws: { ...service.flaws, 'is slow': 0 } }
  if (index > 1) return service
  const jobs: readonly Job[] = ['mirror', ...service.jobs.filter((job) => job === 'consume')]
  return { ...steady, jobs, flaws: { ...service.flaws, throws: 0 }, cutEveryMs: 2_000, cutMs: ABSENCE_MS }
}
