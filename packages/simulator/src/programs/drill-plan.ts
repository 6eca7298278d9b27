import { LATEST_LEVEL, LIVE_LEVEL } from '@paxon/law'
import { drawLeases, drawPriest, drawRollChanges, NAMES } from '../faults/draw-plan.ts'
import { isLedgerFault } from '../faults/ledger-faults.ts'
import {
  CLOCK_RATES,
  FAULTS,
  HEAVY_STRIKES,
  type Plan,
  SMALL_PAGE_BYTES,
  STRIKES,
  type WriterPlan,
} from '../faults/plan.ts'
import { planOfAccounts } from '../world/accounts.ts'
import { Chance } from '../world/chance.ts'
import { planOfDeploys } from '../world/deploys.ts'
import { planOfPrograms } from './plan.ts'
import { DRILL_JOBS, JOBS, type Job, type ServicePlan } from './services.ts'

/** The fraction of drills without any fault. In these, each call must succeed, however busy its key or lock is. */
const QUIET_SHARE = 0.1
/** The fractions of drills with programs that stay at the lower feature level, and that have each heavy strike. */
const HELD_SHARE = 0.15
const HEAVY_SHARE = 0.15
const NEVER_MS = 1e9
/** The jobs that depend most on sessions, leases and retries get more drills. */
const FAVOURED: readonly Job[] = ['write', 'keys', 'keys', 'keys', 'share', 'share']
/**
 * These jobs reach the rare cases of two at once, and disturb no other job. So one service may have each of them
 * besides the jobs of its drill, in this fraction of the drills.
 */
const BESIDE = [
  ['watch', 0.4],
  ['stream', 0.3],
] as const
const DRAWN_JOBS: readonly Job[] = [...JOBS, ...DRILL_JOBS, ...FAVOURED]

/** The fractions of drills that have the clients of an extra run instead of programs. Those take longer. */
const OTHER_KINDS = { accounts: 0.05, restore: 0.025, deploys: 0.015, roll: 0.025 } as const

export function drillKindOf(seed: number): keyof typeof OTHER_KINDS | 'programs' {
  const chance = new Chance(`${seed}`).split('kind of drill')
  return (
    (['accounts', 'restore', 'deploys', 'roll'] as const).find((kind) => chance.happens(OTHER_KINDS[kind])) ??
    'programs'
  )
}

/**
 * Derives the plan of a drill: a few seconds in which programs with few jobs contend, and faults are aimed at their
 * requests. It leaves out all that costs time and concerns only ballots or ledgers.
 */
export function planOfDrill(usual: Plan): Plan {
  const [plan, kind] = [withPrograms(usual), drillKindOf(usual.seed)]
  if (kind === 'accounts') return { ...plan, programs: null, secret: planOfAccounts(usual).secret }
  if (kind === 'deploys') return { ...planOfDeploys(plan), programs: null }
  if (kind === 'roll') return withRollChanges(plan, usual)
  return kind === 'programs' ? atSomeLevel(withHeavyStrikes(plan)) : plan
}

/** Holds some parliaments at the lowest feature level that priests serve, as during an upgrade. */
function atSomeLevel(plan: Plan): Plan {
  const isHeld = new Chance(`${plan.seed}`).split('level of a drill').happens(HELD_SHARE)
  return isHeld ? { ...plan, foundingLevel: LIVE_LEVEL, holdLevel: LIVE_LEVEL } : plan
}

function withHeavyStrikes(plan: Plan): Plan {
  const { drill, programs } = plan
  if (!drill?.strikes.length || programs === null) return plan
  const chance = new Chance(`${plan.seed}`).split('heavy strikes')
  const heavy = HEAVY_STRIKES.filter(() => chance.happens(HEAVY_SHARE))
  const strikes = drill.strikes.flatMap((strike) => [strike, ...heavy])
  const services = programs.services.map((service) =>
    heavy.includes('client sleeps') ? { ...service, freezeEveryMs: NEVER_MS } : service,
  )
  return { ...plan, drill: { ...drill, strikes }, programs: { ...programs, services } }
}

/** Returns a plan in which the roll changes under a client and the holders of short leases. */
function withRollChanges(drill: Plan, usual: Plan): Plan {
  const chance = new Chance(`${usual.seed}`).split('roll of a drill')
  const at = drill.priests.map(({ name }) => name)
  const citizens = usual.citizens.slice(0, 1).map((citizen) => ({ ...citizen, at, inFlight: 1 }))
  const plan = { ...drill, programs: null, alpha: 2, citizens, counters: 0 }
  const { locks = 1, holders = [] } = drawLeases(plan, chance, 1).leases ?? {}
  const brief = { ttlMs: 1_000, holdMs: 200, patienceMs: 1_000, freezeEveryMs: null }
  const leases = { locks, holders: holders.slice(0, 2).map((holder) => ({ ...holder, ...brief })) }
  return { ...plan, leases, limiters: [], ...drawRollChanges(plan, chance, 1) }
}

function withPrograms(usual: Plan): Plan {
  const chance = new Chance(`${usual.seed}`).split('plan of a drill')
  const isQuiet = chance.happens(QUIET_SHARE)
  const sometimes = (share: number) => !isQuiet && chance.happens(share)
  const names = NAMES.slice(0, chance.pick([1, 3, 3, 3, 3, 3, 3, 3, 3, 3, 3, 5]))
  // With equal clocks, the checks of TTLs need no margin.
  const hasDrift = chance.happens(0.5)
  const clockRate = () => (hasDrift ? chance.pick([...CLOCK_RATES, 1]) : 1)
  const isRace = isQuiet && chance.happens(0.4)
  const drawn = Array.from({ length: chance.integer(1, 3) }, () => chance.pick(DRAWN_JOBS))
  const jobs = isRace ? (['contend'] as const) : [...new Set(drawn)]
  const needsWrites = jobs.some((job) => ['mirror', 'history', 'past', 'consume', 'watch', 'read'].includes(job))
  const ttlMs = chance.pick([1_000, 1_000, 1_500])
  const safetyMs = isRace ? 700 : chance.logBetween(1_500, 4_000)
  const thinkMs = chance.logBetween(25, 150) * jobs.length
  const beside = BESIDE.flatMap(([job, share]) => (!isRace && chance.happens(share) ? [job] : []))
  const services = Array.from({ length: chance.integer(2, 3) }, (_, i): ServicePlan => {
    const share = () => chance.pick([0, 0, 0, 0.1, 0.3])
    const own = [...new Set([...jobs.filter(() => i < 2 || chance.happens(0.7)), ...(i === 1 ? beside : [])])]
    return {
      name: `p${i + 1}`,
      at: chance.happens(0.5) ? names : [chance.pick(names)],
      learn: chance.happens(0.7),
      clockRate: clockRate(),
      freezeEveryMs: sometimes(0.5) ? NEVER_MS : null,
      freezeMs: [0, 0],
      cutEveryMs: null,
      cutMs: [0, 0],
      jobs: needsWrites && i === 0 ? [...new Set([...own, chance.pick(['write', 'write', 'keys'] as const)])] : own,
      flaws: {
        'is slow': isQuiet ? 0 : share() / 2,
        throws: share() / 2,
        'catches everything': share(),
        'writes too much': share() / 2,
        'ignores its signal': chance.pick([0, 0.3, 1]),
      },
      thinkMs,
      deadlineMs: isQuiet ? 10_000 : Math.round(chance.logBetween(300, 5_000)),
      lifeMs: sometimes(0.3) ? safetyMs : NEVER_MS,
      awayMs: chance.logBetween(10, 500),
    }
  })
  const guests = (name: string, share: number): WriterPlan[] => {
    const steady = { at: names, learn: true, clockRate: 1, freezeEveryMs: null, freezeMs: [0, 0] } as const
    return chance.happens(share) ? [{ ...steady, name, thinkMs: 60, ttlMsMax: ttlMs }] : []
  }
  // With few kinds of strikes, the same one often comes twice in a row.
  const strikeShare = chance.pick([0, 0.1, 0.3, 0.5])
  const strikes = STRIKES.filter(() => chance.happens(strikeShare))
  const harmsLedgers = sometimes(0.1)
  const history = Math.round(chance.logBetween(1, 64 * 1024))
  const requestLimits = { waitingMax: chance.integer(2, 20), answersKeptMs: chance.logBetween(1_500, 3_000) }
  return {
    ...planOfPrograms(usual),
    drill: {
      strikes: isQuiet ? [] : [...strikes, chance.pick(['kill', 'leave', 'handover', 'cut from its peers'] as const)],
      momentShare: chance.pick([0.2, 0.5, 1]),
      restDecrees: chance.logBetween(4, 30),
    },
    programs: { services, ttlMs, aheadMs: 0, shortOfRoom: null, outage: null },
    alpha: chance.pick([2, 8, 32]),
    pageBytes: SMALL_PAGE_BYTES,
    priests: names.map((name) => {
      const priest = drawPriest(name, chance.split(name))
      const disk = { ...priest.disk, syncMs: chance.logBetween(0.2, 8), slowProbability: 0, shortWrites: false }
      return { ...priest, clockRate: clockRate(), disk }
    }),
    links: {
      latencyMs: isRace ? 3 : chance.logBetween(0.2, 10),
      jitterMs: chance.logBetween(0.05, 5),
      spikeMs: 0,
      spikeProbability: 0,
      bytesPerMs: 100_000,
      // A caller that is further away than its rivals loses every race, unless it gets a turn.
      distanceMs: isRace ? { 'p1.1': 10 } : {},
    },
    messengers: sometimes(0.15) ? usual.messengers : { lose: 0, repeat: 0, delay: 0, delayMs: 0 },
    limits: sometimes(0.15) ? { bounds: {}, requestLimits } : sometimes(0.5) ? usual.limits : null,
    snapshots: chance.happens(0.4)
      ? { snapshotIntervals: { decrees: Math.round(chance.logBetween(8, 60)), bytes: 50_000 }, history }
      : null,
    limiters: guests('limiter', 0.08),
    repeaters: guests('repeater', 0.2),
    faults: harmsLedgers ? { [chance.pick(FAULTS.filter(isLedgerFault))]: safetyMs / 2 } : {},
    faultMs: [5, chance.logBetween(50, 1_500)],
    pauseMs: [100, 1_500],
    foundingLevel: LATEST_LEVEL,
    safetyMs,
  }
}
