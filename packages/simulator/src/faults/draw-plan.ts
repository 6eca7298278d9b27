import { FIRST_LEVEL, LIVE_LEVEL } from '@paxon/law'
import { BOUNDS, TIMING } from '@paxon/synod'
import { Chance, portable } from '../world/chance.ts'
import type { MessengersPlan } from './message-faults.ts'
import {
  type CitizenPlan,
  CLOCK_RATES,
  FAULTS,
  type Fault,
  GOD,
  type HolderPlan,
  LASTING_FAULTS,
  type LastingFault,
  type LinksPlan,
  type Plan,
  type PriestPlan,
  RIVAL,
  type RivalPlan,
  SMALL_PAGE_BYTES,
  type WriterPlan,
} from './plan.ts'

export const NAMES = ['alpha', 'beta', 'gamma', 'delta', 'epsilon']
const SPARE_NAMES = ['zeta', 'eta', 'theta', 'iota']
const SAFETY_MS = [2_000, 15_000] as const
/** The product's default α (pipeline depth). */
const ALPHA = 4_096

/** The default fraction of runs that get a special condition, such as slow processors or low limits. */
const SHARE = 1 / 8
/** Runs with large values are rarer, since they take three times as long. */
const LARGE_VALUES_SHARE = 1 / 12
/** The names of the random streams for special conditions. Renaming one changes the run that each seed produces. */
const PURPOSES = {
  largeValues: 'bulk',
  distance: 'ways',
  lasting: 'siege',
  limits: 'full',
  lawError: 'error',
  leases: 'leases',
  release: 'release',
  processors: 'quota',
  snapshots: 'snapshots',
  rollChanges: 'roll',
  writers: 'writers',
  limiters: 'limiters',
  repeaters: 'repeaters',
  sharers: 'sharers',
  addresses: 'old hosts',
} as const
const VALUE_BYTES = [64 * 1024, 1024 * 1024] as const
const BYTES_IN_ALL = [1024 * 1024, 5 * 1024 * 1024] as const
const DISK_BYTES_PER_MS = [50_000, 500_000] as const
const LINK_BYTES_PER_MS = [250, 1_000_000] as const
/** Over a slower link, clients' large writes would time out before reaching any priest. */
const CLIENT_BYTES_PER_MS_MIN = 10_000
const GRAY_SHARE = 1 / 6
const PATIENT_SHARE = 1 / 4
/**
 * The range of the round trip that one priest is told to expect, which makes its timeouts four to seven times as long.
 * The upper end is the most that a priest accepts.
 */
const PATIENT_ROUND_TRIP_MS = [1_200, 2_000] as const
/**
 * A link latency so high that the president starts a heartbeat round for new reads before the previous round has ended.
 */
const OVERLAP_LATENCY_MS = 6
/** The range of throughputs for slow links. The lower end is the slowest supported link, 512 kbit/s. */
const NARROW_BYTES_PER_MS = [64, 4_000] as const
/** The factor by which runs with low limits divide the product's limits. */
const LIMITS_DIVISOR = [500, 16_000] as const
const SMALL_PAGES_SHARE = 1 / 3
const LOW_LIMITS_ALPHA_MAX = 64
const CUT_ALPHA_MAX = 64
const LAW_ERROR_FROM_MAX = 60
const WATCHED_LAW_ERROR_SHARE = 1 / 2
const REBUILD_MS_MAX = 3_000
/** Half of the runs have snapshots and truncation, since these affect everything that reads a ledger. */
const SNAPSHOTS_SHARE = 1 / 2
const SNAPSHOT_DECREES = [2, 100] as const
const SNAPSHOT_BYTES = [200, 50_000] as const
const HISTORY_BYTES = [1, 256 * 1024] as const
/**
 * The range of CPU time per call into a process. Even at the upper end, a busy president of five priests uses well
 * under half of the smallest CPU quota (`PROCESSOR_SHARE`).
 */
const CALL_MS = [0.01, 0.1] as const
const PROCESSOR_SHARE = [0.12, 0.6] as const
/** The round trip between two priests that are far apart. */
const ROUND_TRIP_MS = [60, 300] as const
const TTL_MS = [1_000, 5_000] as const
/** How much rarer faults are in runs with leases. At the full rate, few presidents would last as long as a lease. */
const RARER_FAULTS = [2, 30] as const
/** The length of the fault phase in runs with leases: long enough for many locks to change hands. */
const LEASES_SAFETY_MS = [8_000, 25_000] as const
/** The fraction of runs with roll changes. Runs with two gods are excluded, which leaves about a third of all runs. */
const ROLL_CHANGES_SHARE = 3 / 8
/**
 * The number of roll changes if α (pipeline depth) is large. It is low because each change fills α decree numbers with
 * no-ops, which the checkers all examine.
 */
const LARGE_ALPHA_COMMANDS = 2

/**
 * The number of priests that register with god once and vanish. Gods and priests remember 64 addresses, so some runs
 * exceed that limit and some do not.
 */
const VISITORS = [56, 70] as const

/** Generates the plan for a seed. */
export function drawPlan(seed: number): Plan {
  const chance = new Chance(`${seed}`).split('plan')
  const usual = drawUsual(seed, chance)
  const sized = { ...usual, ...drawLargeValues(usual, chance) }
  const gray = { ...sized, ...drawGray(sized, chance.split('gray')) }
  const plan = { ...gray, ...drawPatient(gray, chance.split('patience')) }
  const leased = { ...plan, ...drawLeases(plan, chance) }
  const special = {
    ...leased,
    ...drawLawError(leased, chance),
    ...drawDistance(plan, chance),
    ...drawSmallPages(plan, chance.split('small pages')),
    ...drawLimits(plan, chance),
    ...drawSnapshots(plan, chance),
    ...drawProcessors(plan, chance),
    ...drawLastingFaults(plan, chance),
    ...drawReleases(chance),
  }
  return {
    ...special,
    ...drawRollChanges(special, chance),
    writers: drawWriters(special, chance.split(PURPOSES.writers), 'e'),
    limiters: drawWriters(special, chance.split(PURPOSES.limiters), 'p'),
    repeaters: drawWriters(special, chance.split(PURPOSES.repeaters), 'i'),
    sharers: drawSharers(special, chance),
  }
}

/** Generates the base plan, without the special conditions. */
function drawUsual(seed: number, chance: Chance): Plan {
  const names = NAMES.slice(0, drawPriests(chance.split('priests')))
  const priests = names.map((name) => drawPriest(name, chance.split(name)))
  return {
    seed,
    alpha: drawAlpha(chance.split('alpha')),
    pageBytes: chance.split('pages').pick([SMALL_PAGE_BYTES, 32 * 1024, 64 * 1024]),
    priests,
    rollChanges: null,
    secret: chance.split('secret').happens(1 / 3) ? 'open sesame, please' : null,
    usesRights: chance.split('rights').happens(1 / 2),
    ...drawCitizens(names, chance.split('citizens')),
    largeValues: null,
    limits: null,
    leases: null,
    writers: [],
    limiters: [],
    repeaters: [],
    sharers: [],
    programs: null,
    lawError: null,
    snapshots: null,
    olderReleaseShare: 0,
    links: drawLinks(chance.split('wire')),
    messengers: drawMessengers(chance.split('messengers')),
    lastingFaults: null,
    gray: null,
    patient: null,
    rival: null,
    damagesLive: chance.split('live damage').happens(3 / 4),
    godCalls: null,
    ...drawFaults(chance.split('faults')),
    ...drawRival(names, priests, chance.split('race')),
  }
}

function drawPriests(chance: Chance): number {
  const draw = chance.next()
  return draw < 0.06 ? 1 : draw < 0.66 ? 3 : 5
}

/**
 * Chooses α (pipeline depth). It is mostly small, so that the pipeline often fills and roll changes take effect soon.
 */
function drawAlpha(chance: Chance): number {
  const draw = chance.next()
  if (draw < 0.25) return ALPHA
  return draw < 0.6 ? chance.pick([1, 2, 3, 8]) : Math.round(chance.logBetween(4, 64))
}

export function drawPriest(name: string, chance: Chance): PriestPlan {
  const disk = chance.split('disk')
  return {
    name,
    clockRate: chance.between(...CLOCK_RATES),
    iterationMs: chance.happens(0.3) ? chance.logBetween(0.01, 2) : 0,
    processor: null,
    disk: {
      syncMs: disk.logBetween(0.1, 16),
      slowProbability: disk.happens(0.5) ? disk.between(0, 0.02) : 0,
      slowMs: disk.logBetween(10, 500),
      bytesPerMs: null,
      shortWrites: disk.happens(0.2),
    },
    gods: [GOD],
    lastResort: chance.split('last resort').happens(0.1),
  }
}

function drawCitizens(names: readonly string[], chance: Chance): Pick<Plan, 'citizens' | 'registers' | 'counters'> {
  const keys = chance.integer(2, 8)
  const counters = chance.integer(0, Math.floor(keys / 2))
  const count = chance.integer(1, 6)
  const citizens = Array.from({ length: count }, (_, i) => drawCitizen(`c${i + 1}`, names, chance.split(i)))
  return { citizens, registers: keys - counters, counters }
}

function drawCitizen(name: string, names: readonly string[], chance: Chance): CitizenPlan {
  const low = chance.logBetween(150, 3_000)
  return {
    name,
    at: chance.happens(0.5) ? names : [chance.pick(names)],
    learn: chance.happens(0.6),
    inFlight: chance.pick([1, 1, 1, 2, 4]),
    thinkMs: chance.logBetween(15, 400),
    deadlineMs: [low, low * chance.between(1, 3)],
    reconnectMs: chance.happens(0.5) ? chance.logBetween(500, 5_000) : null,
  }
}

const drawLinks = (chance: Chance): LinksPlan => ({
  latencyMs: chance.logBetween(0.05, 20),
  jitterMs: chance.logBetween(0.05, 20),
  spikeMs: chance.logBetween(20, 1_000),
  spikeProbability: chance.happens(0.5) ? chance.between(0, 0.01) : 0,
  bytesPerMs: chance.happens(0.2) ? chance.logBetween(20, 1_000) : 100_000,
  distanceMs: {},
  kernelBytes: chance.pick([0, 64, 256, 4_096]) * 1024,
})

function drawMessengers(chance: Chance): MessengersPlan {
  const rate = () => (chance.happens(0.5) ? chance.logBetween(0.001, 0.15) : 0)
  return { lose: rate(), repeat: rate(), delay: rate(), delayMs: chance.logBetween(5, 2_000) }
}

/** Chooses a random subset of the kinds of faults, so that each kind is also tested without most of the others. */
function drawFaults(
  chance: Chance,
): Pick<Plan, 'faults' | 'faultsFrom' | 'faultMs' | 'pauseMs' | 'godLeavesMs' | 'safetyMs' | 'mayLoseMajority'> {
  const faults: Partial<Record<Fault, number>> = {}
  const density = chance.between(0.1, 0.7)
  for (const fault of FAULTS) {
    const draws = chance.split(fault)
    if (draws.happens(density)) faults[fault] = draws.logBetween(250, 10_000)
  }
  const low = chance.logBetween(5, 800)
  return {
    faults,
    faultsFrom: chance.happens(0.15) ? 'start' : 'founding',
    faultMs: [low, low * chance.between(1, 5)],
    pauseMs: [100, chance.logBetween(200, 5_000)],
    godLeavesMs: chance.happens(0.4) ? chance.between(0, 4_000) : null,
    mayLoseMajority: chance.split('budget').happens(0.15),
    safetyMs: SAFETY_MS[0] * portable((SAFETY_MS[1] / SAFETY_MS[0]) ** (chance.next() ** 5)),
  }
}

/**
 * Sometimes adds a second god (supervisor). Both race to found from the start, and may be killed between any two steps.
 * They must never found two parliaments with the same priests.
 */
function drawRival(names: readonly string[], priests: readonly PriestPlan[], chance: Chance): Partial<Plan> {
  if (!chance.happens(0.12)) return {}
  return {
    rival: drawRivalRoll(names, chance.split('rival')),
    godCalls: chance.happens(0.8) ? [1, chance.integer(3, 60)] : null,
    priests: priests.map((priest) => ({ ...priest, gods: chance.happens(0.5) ? [GOD, RIVAL] : [RIVAL, GOD] })),
    faultsFrom: 'start',
    godLeavesMs: null,
    safetyMs: chance.logBetween(200, 5_000),
  }
}

function drawRivalRoll(names: readonly string[], chance: Chance): RivalPlan {
  const some = names.filter(() => chance.happens(0.6))
  return { names: chance.happens(0.5) || some.length === 0 ? names : some, alpha: drawAlpha(chance) }
}

/** Sometimes adds large values, and limits the throughput of disks and links. */
function drawLargeValues({ priests, links }: Plan, of: Chance): Partial<Plan> {
  const chance = of.split(PURPOSES.largeValues)
  if (!chance.happens(LARGE_VALUES_SHARE)) return {}
  const bytesPerMs = chance.logBetween(...DISK_BYTES_PER_MS)
  const linkRate = chance.split('rate').logBetween(...LINK_BYTES_PER_MS)
  return {
    largeValues: {
      share: chance.logBetween(0.1, 1),
      bytes: chance.happens(0.3) ? [VALUE_BYTES[1], VALUE_BYTES[1]] : VALUE_BYTES,
      bytesInAll: chance.logBetween(...BYTES_IN_ALL),
    },
    priests: priests.map((priest) => ({ ...priest, disk: { ...priest.disk, bytesPerMs } })),
    links: { ...links, bytesPerMs: linkRate, clientBytesPerMs: Math.max(linkRate, CLIENT_BYTES_PER_MS_MIN) },
  }
}

/** Sometimes places hosts so far apart that a round trip exceeds the heartbeat interval. */
function drawDistance({ priests, citizens, links }: Plan, of: Chance): Partial<Plan> {
  const chance = of.split(PURPOSES.distance)
  if (!chance.happens(SHARE)) return {}
  // A round trip includes each of the two hosts' distances twice.
  const equalMs = chance.logBetween(...ROUND_TRIP_MS) / 4
  const areEqual = chance.happens(0.5)
  const distanceMs = Object.fromEntries([
    ...priests.map(({ name }) => [
      name,
      areEqual ? equalMs : chance.between(ROUND_TRIP_MS[0] / 4, ROUND_TRIP_MS[1] / 4),
    ]),
    ...citizens.map(({ name }) => [name, chance.between(0, ROUND_TRIP_MS[1] / 4)]),
  ])
  // A president resigns after an election timeout without answers. So shorten latency spikes until a round trip plus
  // one spike fits within that timeout.
  const apartMs = 2 * Math.max(...priests.map(({ name }) => distanceMs[name] ?? 0))
  const roundTripMs = 2 * (apartMs + links.latencyMs + links.jitterMs)
  return { links: { ...links, distanceMs, spikeMs: Math.min(links.spikeMs, TIMING.electionMs - roundTripMs) } }
}

/**
 * Sometimes splits long messages into pages (chunks) of one decree, so that a LastVote needs several pages. Lowering
 * all limits together does not achieve that, since too few decrees are then in flight.
 */
function drawSmallPages({ alpha, largeValues, gray }: Plan, chance: Chance): Partial<Plan> {
  if (!chance.happens(SMALL_PAGES_SHARE) || (largeValues ?? gray) !== null || alpha > LOW_LIMITS_ALPHA_MAX) return {}
  return { limits: { bounds: { pageBytes: 1 }, requestLimits: {} } }
}

/** Sometimes divides the product's size limits by one factor, so that a few bytes have the effect of 1 MiB. */
function drawLimits({ alpha, largeValues, gray, patient }: Plan, of: Chance): Partial<Plan> {
  const chance = of.split(PURPOSES.limits)
  // Not with a large α (pipeline depth): a new president must then propose thousands of no-op decrees, and low limits
  // let only a few pass at a time.
  if (!chance.happens(SHARE) || largeValues !== null || alpha > LOW_LIMITS_ALPHA_MAX) return {}
  const share = 1 / chance.logBetween(...LIMITS_DIVISOR)
  const scaled = (bytes: number) => Math.ceil(bytes * share)
  return {
    limits: {
      bounds: {
        pageBytes: scaled(BOUNDS.pageBytes),
        underWayBytes: scaled(BOUNDS.underWayBytes),
        chosenBytes: scaled(BOUNDS.chosenBytes),
        aheadBytes: scaled(BOUNDS.aheadBytes),
        inquiries: chance.integer(1, 50),
      },
      requestLimits: {
        waitingMax: chance.integer(1, 50),
        waitingBytesMax: Math.round(chance.logBetween(200, 10_000)),
        // How long a priest keeps answers for retried writes. A retry that comes later waits until its deadline. So
        // keep the default in runs with gray failures, where that wait would look like a stall. Keep it also if one
        // priest has long timeouts, since an election could outlast the answers.
        answersKeptMs: gray === null && patient === null ? chance.logBetween(1_500, 6_000) : undefined,
      },
    },
  }
}

/** Sometimes gives all priests slow processors for the whole run, including elections. */
function drawProcessors({ priests, largeValues }: Plan, of: Chance): Partial<Plan> {
  const chance = of.split(PURPOSES.processors)
  if (!chance.happens(SHARE) || largeValues !== null) return {}
  const callMs = chance.logBetween(...CALL_MS)
  const processor = { callMs, kibMs: callMs * chance.between(0, 1), share: chance.logBetween(...PROCESSOR_SHARE) }
  return { priests: priests.map((priest) => ({ ...priest, processor })) }
}

/**
 * Sometimes makes one priest's law go wrong, so that the priest must rebuild it while the parliament runs. That is more
 * likely in runs with leases, since only they have watches.
 */
function drawLawError({ priests, leases, gray }: Plan, of: Chance): Partial<Plan> {
  const chance = of.split(PURPOSES.lawError)
  // Not with a single priest: it is its own majority, so its wrong answer would become the agreed one. After a restart
  // the law would compute a different answer, and the priest would rightly halt it.
  if (!chance.happens(leases === null ? SHARE : WATCHED_LAW_ERROR_SHARE) || priests.length === 1) return {}
  return {
    lawError: {
      priest: chance.pick(priests).name,
      from: chance.integer(1, LAW_ERROR_FROM_MAX),
      // A wrong value alone might be noticed only in the gray phase, whose bounds allow for no rebuild.
      harms: chance.pick(['an answer', 'a value and an answer', gray === null ? 'a value' : 'a value and an answer']),
      rebuildMs: chance.happens(0.5) ? chance.between(0, REBUILD_MS_MAX) : 0,
    },
  }
}

/**
 * Sometimes enables frequent snapshots. Not with a large α (pipeline depth): each ledger keeps its last 2α decrees, so
 * nothing would be truncated.
 */
function drawSnapshots({ alpha }: Plan, of: Chance): Partial<Plan> {
  const chance = of.split(PURPOSES.snapshots)
  if (!chance.happens(SNAPSHOTS_SHARE) || alpha > CUT_ALPHA_MAX) return {}
  return {
    snapshots: {
      snapshotIntervals: {
        decrees: Math.round(chance.logBetween(...SNAPSHOT_DECREES)),
        bytes: Math.round(chance.logBetween(...SNAPSHOT_BYTES)),
      },
      history: Math.round(chance.logBetween(...HISTORY_BYTES)),
    },
  }
}

/** Sometimes mixes releases: any restart may upgrade or downgrade a priest. Such a run may begin with old data. */
function drawReleases(of: Chance): Partial<Plan> {
  const chance = of.split(PURPOSES.release)
  if (!chance.happens(SHARE)) return {}
  const olderReleaseShare = chance.between(0.2, 0.9)
  return chance.happens(0.75)
    ? { olderReleaseShare, foundingLevel: chance.integer(FIRST_LEVEL, LIVE_LEVEL - 1) }
    : { olderReleaseShare }
}

export function drawRollChanges(
  { priests, alpha, rival, lawError }: Plan,
  of: Chance,
  share = ROLL_CHANGES_SHARE,
): Partial<Plan> {
  const chance = of.split(PURPOSES.rollChanges)
  // A law's wrong answer is detected only if two other priests outvote it.
  const seatsMin = lawError === null ? 1 : 3
  if (!chance.happens(share) || rival !== null || priests.length < seatsMin) return {}
  const spares = SPARE_NAMES.slice(0, chance.integer(2, SPARE_NAMES.length)).map((name) => {
    const [spare, like] = [drawPriest(name, chance.split(name)), chance.pick(priests)]
    return { ...spare, processor: like.processor, disk: { ...spare.disk, bytesPerMs: like.disk.bytesPerMs } }
  })
  const low = chance.logBetween(200, 3_000)
  const addresses = of.split(PURPOSES.addresses)
  return {
    rollChanges: {
      spares,
      commands: alpha === ALPHA ? LARGE_ALPHA_COMMANDS : chance.integer(2, 12),
      pauseMs: chance.logBetween(20, 400),
      deadlineMs: [low, 3 * low],
      seatsMin,
      destroyShare: chance.pick([0, 0.5, 1, 1]),
      rarerFaults: chance.logBetween(1, 10),
      strikeShare: chance.pick([0, 0.3, 0.6]),
      safetyMs: chance.logBetween(2_000, 6_000),
      reusesAddresses: addresses.happens(1 / 3),
      visitors: addresses.happens(1 / 4) ? addresses.integer(...VISITORS) : 0,
    },
  }
}

/** Sometimes adds programs that take leases and locks. The law of these runs has no counters. */
export function drawLeases(
  { citizens, registers, faults, rival, largeValues }: Plan,
  of: Chance,
  share = SHARE,
): Partial<Plan> {
  const chance = of.split(PURPOSES.leases)
  if (!chance.happens(share) || rival !== null || largeValues !== null) return {}
  const locks = chance.integer(1, 3)
  const rarer = chance.logBetween(...RARER_FAULTS)
  const holders = Array.from({ length: chance.integer(2, 6) }, (_, i) => {
    const { at, learn } = chance.pick(citizens)
    return drawHolder({ name: `h${i + 1}`, at, learn }, chance.split(i))
  })
  return {
    leases: { locks, holders },
    registers: Math.max(1, registers),
    counters: 0,
    faults: Object.fromEntries(Object.entries(faults).map(([fault, everyMs]) => [fault, everyMs * rarer])),
    safetyMs: chance.logBetween(...LEASES_SAFETY_MS),
  }
}

/**
 * Plans programs that write expiring keys, each with the settings of a lease holder. The run waits only for the leases
 * to expire, so no key's TTL exceeds that holder's.
 */
function drawWriters({ leases }: Plan, chance: Chance, initial: string): readonly WriterPlan[] {
  return (leases?.holders ?? []).slice(0, chance.pick([0, 1, 2, 2])).map((like, i) => {
    const { at, learn, clockRate, freezeEveryMs, freezeMs, ttlMs: ttlMsMax } = like
    return {
      name: `${initial}${i + 1}`,
      at,
      learn,
      clockRate,
      freezeEveryMs,
      freezeMs,
      ttlMsMax,
      thinkMs: chance.logBetween(40, 1_500),
    }
  })
}

/**
 * Plans programs that share, steal and free locks. Each copies an ordinary holder's settings, since the run waits only
 * as long as those holders' TTLs for leases to expire.
 */
function drawSharers({ leases }: Plan, of: Chance): readonly HolderPlan[] {
  const chance = of.split(PURPOSES.sharers)
  const rarely = () => chance.pick([0, 0.05, 0.2])
  const shares = { read: chance.pick([0, 0.5, 0.5, 0.9]), steal: rarely(), free: rarely() }
  return (leases?.holders ?? [])
    .slice(0, chance.pick([0, 1, 2, 3]))
    .map((like, i) => ({ ...like, name: `s${i + 1}`, usesLibrary: true, shares }))
}

function drawHolder(who: Pick<HolderPlan, 'name' | 'at' | 'learn'>, chance: Chance): HolderPlan {
  const ttlMs = Math.round(chance.logBetween(...TTL_MS))
  return {
    ...who,
    usesLibrary: chance.split('library').happens(0.5),
    clockRate: chance.between(...CLOCK_RATES),
    ttlMs,
    thinkMs: chance.logBetween(10, 1_000),
    patienceMs: chance.logBetween(ttlMs / 2, 8 * ttlMs),
    holdMs: chance.logBetween(10, 3 * ttlMs),
    freezeEveryMs: chance.happens(0.5) ? chance.logBetween(ttlMs, 5 * ttlMs) : null,
    freezeMs: [ttlMs / 4, 2 * ttlMs],
  }
}

/** This fault has its own random stream, so that it does not shift the other faults that a seed generates. */
const FULL_DISK: LastingFault = 'out of disk space'
const FULL_DISK_PURPOSE = 'out of room'
const OTHER_LASTING_FAULTS = LASTING_FAULTS.filter((fault) => fault !== FULL_DISK)

function drawGray({ pageBytes, priests, rival }: Plan, chance: Chance): Partial<Plan> {
  if (!chance.happens(GRAY_SHARE) || priests.length === 1 || rival !== null) return {}
  const gray = {
    faults: Array.from({ length: chance.pick([0, 1, 1, 2]) }, () => chance.pick(LASTING_FAULTS)),
    strikesPresident: chance.happens(0.6),
    slowSyncMs: chance.happens(0.4) ? chance.between(100, 500) : 0,
    bytesPerMs: chance.happens(0.6) ? chance.logBetween(...NARROW_BYTES_PER_MS) : 100_000,
    valueBytes: chance.happens(0.5) ? Math.floor(chance.logBetween(...VALUE_BYTES)) : 0,
    valueAfterMs: chance.logBetween(1, 3_000),
  }
  // Each batch with a value that fills a page would begin a new one, which takes three more syncs. So on a slow disk a
  // page holds as many values as in production.
  return gray.slowSyncMs > 0 ? { gray, pageBytes: Math.max(pageBytes, pageFor(gray.valueBytes)) } : { gray }
}

const pageFor = (valueBytes: number): number => 8 * 4_096 * Math.ceil(valueBytes / 4_096)

/**
 * Sometimes gives one priest much longer timeouts, to provoke stale reads while it is deposed. Not with gray failures,
 * whose progress checks assume equal timeouts, nor with large values, which would make deposing it slow.
 */
function drawPatient({ priests, links, rival, gray, largeValues }: Plan, chance: Chance): Partial<Plan> {
  if (!chance.happens(PATIENT_SHARE) || priests.length === 1 || (rival ?? gray ?? largeValues) !== null) return {}
  return {
    patient: { priest: chance.pick(priests).name, roundTripMs: chance.integer(...PATIENT_ROUND_TRIP_MS) },
    links: { ...links, latencyMs: Math.max(links.latencyMs, chance.happens(0.75) ? OVERLAP_LATENCY_MS : 0) },
  }
}

function drawLastingFaults({ priests, rival }: Plan, of: Chance): Partial<Plan> {
  const chance = of.split(PURPOSES.lasting)
  const spare = Math.ceil(priests.length / 2) - 1
  if (!chance.happens(SHARE) || spare === 0 || rival !== null) return {}
  const fullDisk = chance.split(FULL_DISK_PURPOSE)
  const faults = Array.from({ length: chance.integer(1, spare) }, () => {
    const other = chance.pick(OTHER_LASTING_FAULTS)
    return fullDisk.happens(1 / LASTING_FAULTS.length) ? FULL_DISK : other
  })
  return { lastingFaults: { faults, puts: chance.integer(1, 4), pauseMs: chance.logBetween(10, 4_000) } }
}
