import type { PriestOptions } from '@paxon/priest'
import type { ProgramsPlan } from '../programs/services.ts'
import type { MessengersPlan } from './message-faults.ts'

/** All parameters of a run. The plan is generated from the seed, and printed on failure. */
export interface Plan {
  readonly seed: number
  readonly alpha: number
  /** The size of a ledger's pages (segment files). */
  readonly pageBytes: number
  /** The founding priests. */
  readonly priests: readonly PriestPlan[]
  /** Null if the names on the roll never change. Nothing else in the plan depends on it. */
  readonly rollChanges: RollChangesPlan | null
  readonly citizens: readonly CitizenPlan[]
  /** The secret that priests and citizens share; null for none. */
  readonly secret: string | null
  /**
   * Whether clients authenticate with an entry of the rights file where possible, so that their sessions and leases
   * have an owner.
   */
  readonly usesRights: boolean
  /** The number of keys that citizens read and write. */
  readonly registers: number
  readonly counters: number
  /** Null if all values are small. */
  readonly largeValues: LargeValuesPlan | null
  /** The limits that are options of a priest; null for their defaults. */
  readonly limits: LimitsPlan | null
  /** The limits of `limits.ts` that are not as in production, by name. All priests and clients have the same. */
  readonly drawnLimits?: Readonly<Record<string, number>>
  /** Null if nobody takes leases or locks. */
  readonly leases: LeasesPlan | null
  /**
   * Programs that write expiring keys and counters. Only runs with leases have any, and nothing else in the plan
   * depends on them.
   */
  readonly writers: readonly WriterPlan[]
  /** Programs that set size limits on prefixes and write under them. Only runs with leases have any. */
  readonly limiters: readonly WriterPlan[]
  /** Programs that repeat tagged writes from new sessions. Only runs with leases have any. */
  readonly repeaters: readonly WriterPlan[]
  /** More holders of the same locks, which also share, steal and free them. Only runs with leases have any. */
  readonly sharers: readonly HolderPlan[]
  /** Null except in the extra run that tests the client library with application programs. */
  readonly programs: ProgramsPlan | null
  /** Only in the extra run with duels. */
  readonly duels?: DuelsPlan
  /** Only in a drill. */
  readonly drill?: DrillPlan
  /** Only in the extra run in which machines are reverted, cloned and moved. */
  readonly copiesMachines?: boolean
  /** Null if no law goes wrong. */
  readonly lawError: LawErrorPlan | null
  /** Null for the product's default intervals, which are so long that no run saves a snapshot or truncates a ledger. */
  readonly snapshots: SnapshotsPlan | null
  /** The probability that a priest starting during the faults runs an older release. */
  readonly olderReleaseShare: number
  /** The feature level of the founding, if it is one at which priests serve nothing until they have raised it. */
  readonly foundingLevel?: number
  /** The feature level at which all priests hold the parliament. */
  readonly holdLevel?: number
  readonly links: LinksPlan
  readonly messengers: MessengersPlan
  /** The mean number of milliseconds between two faults of a kind. Kinds that are missing never happen. */
  readonly faults: Readonly<Partial<Record<Fault, number>>>
  /** Whether some damage to files happens under a running priest. Otherwise the priest is always killed first. */
  readonly damagesLive?: boolean
  /** Whether faults happen from the start, or only once the parliament is founded. */
  readonly faultsFrom: 'start' | 'founding'
  /** How long a fault lasts, for example how long a killed priest stays down or a link stays cut. */
  readonly faultMs: readonly [low: number, high: number]
  readonly pauseMs: readonly [low: number, high: number]
  /** The time from the founding until god (the supervisor) stops for good; null for never. */
  readonly godLeavesMs: number | null
  /** Null if no faults outlast the safety phase (see `safetyMs`). */
  readonly lastingFaults: LastingFaultsPlan | null
  /** Null if the run has no phase of gray failures (lasting faults under load). */
  readonly gray: GrayPlan | null
  /**
   * One priest with longer timeouts, which keeps presiding after a successor is elected, to provoke stale reads; null
   * for none.
   */
  readonly patient: PatientPlan | null
  /** A second god (supervisor) that races to found the parliament; null for none. */
  readonly rival: RivalPlan | null
  /**
   * A god is killed after a random number of calls into its code. This is the range of that number, chosen anew for
   * each start. Null if only the 'god killed' fault kills it.
   */
  readonly godCalls: readonly [low: number, high: number] | null
  /**
   * Whether half of the ledgers or more may be lost or damaged at a time. A parliament does not tolerate that, so such
   * a run checks agreement and does not require progress.
   */
  readonly mayLoseMajority: boolean
  /** The length of the safety phase, in which faults happen while citizens make calls. */
  readonly safetyMs: number
}

export interface PriestPlan {
  readonly name: string
  /** The priest's clock speed relative to virtual time. */
  readonly clockRate: number
  /** The duration of one event loop iteration. */
  readonly iterationMs: number
  /** Null if processing takes no time. */
  readonly processor: ProcessorPlan | null
  readonly disk: DiskPlan
  /** The gods (supervisors) that the priest tries, in order. */
  readonly gods: readonly string[]
  readonly lastResort?: boolean
}

/** Faults that are aimed at each change of the ballot (duels.ts). */
export interface DuelsPlan {
  /** Whether the clock of a deposed president may run far more slowly than leases allow. */
  readonly hasSlowClocks: boolean
  /** The probability that a president is killed as it is cut off. */
  readonly killShare: number
}

/** Faults that are aimed at the moments of requests and decrees (ambush.ts). */
export interface DrillPlan {
  /** Empty for a drill without faults. */
  readonly strikes: readonly Strike[]
  /** The fraction of the kinds of moments at which this run may strike. */
  readonly momentShare: number
  /** The mean number of decrees that must pass after a strike until the next one. */
  readonly restDecrees: number
}

/**
 * A page that is full after a few batches. Its header, seals, mark and checkpoint take 20 KiB. A page that cannot hold
 * them is extended by 64 KiB, so a smaller size would make new pages and cuts rare.
 */
export const SMALL_PAGE_BYTES = 24 * 1024

/** Faults of one priest that also happen at random times. */
export const PRIEST_STRIKES = [
  'kill',
  'leave',
  'power loss',
  'pause',
  'isolation',
  'hung sync',
  'absence',
  'failed sync',
] as const
/** Faults that only the programs of a run can carry out. */
export const PROGRAM_STRIKES = ['client frozen', 'client ends', 'handover'] as const
export const STRIKES = [
  ...PRIEST_STRIKES,
  ...PROGRAM_STRIKES,
  // The clients of such a priest still reach it.
  'cut from its peers',
  'deaf to its peers',
  'mute to its peers',
  'reset by its peers',
  'lost replies',
  'late replies',
  'late requests',
  'lost requests',
  'client cut off',
] as const
/** Faults that a drill has much of, or nothing, since it takes several to hit a program that holds something. */
export const HEAVY_STRIKES = ['client sleeps', 'sessions evicted'] as const
export type Strike = (typeof STRIKES | typeof HEAVY_STRIKES)[number]
export type ProgramStrike = (typeof PROGRAM_STRIKES | typeof HEAVY_STRIKES)[number]

/** How a simulated operator changes the roll during the faults. */
export interface RollChangesPlan {
  /** Machines that are out of service at first. */
  readonly spares: readonly PriestPlan[]
  /** The maximum number of commands, and the mean pause before each. */
  readonly commands: number
  readonly pauseMs: number
  /** The range of the commands' deadlines. */
  readonly deadlineMs: readonly [low: number, high: number]
  /** The fewest priests that a roll may have. */
  readonly seatsMin: number
  /** The probability that a removed priest is destroyed immediately instead of staying as a learner. */
  readonly destroyShare: number
  /** The factor by which faults are made rarer. At the full rate, few changes would get far. */
  readonly rarerFaults: number
  /** The probability of an extra fault right after each step of a change. */
  readonly strikeShare: number
  /** The minimum length of the phase with faults. */
  readonly safetyMs: number
  /** How many transient priests register with god after each of its starts and never return. */
  readonly visitors: number
  /** Whether new priests reuse the addresses of destroyed priests and of `visitors`. */
  readonly reusesAddresses: boolean
}

/** A slow processor with a CPU quota, as in a container. */
export interface ProcessorPlan {
  /** CPU time per call into the process. */
  readonly callMs: number
  /** CPU time per KiB of a received frame. */
  readonly kibMs: number
  /** The fraction of each 100 ms in which the process may run. */
  readonly share: number
}

export interface DiskPlan {
  /** How long a sync or a read takes on average: each takes 0.5 to 1.5 times as long. */
  readonly syncMs: number
  /** The probability that an operation takes `slowMs` instead. */
  readonly slowProbability: number
  readonly slowMs: number
  /** The throughput of reads and writes together; null if only the number of operations counts. */
  readonly bytesPerMs: number | null
  readonly shortWrites: boolean
}

export interface CitizenPlan {
  readonly name: string
  /** The priests whose addresses the citizen starts with. */
  readonly at: readonly string[]
  /** Whether the citizen discovers the other priests' addresses. */
  readonly learn: boolean
  /** The number of concurrent calls. */
  readonly inFlight: number
  /** The mean pause between two calls. */
  readonly thinkMs: number
  /** The range of the calls' deadlines. */
  readonly deadlineMs: readonly [low: number, high: number]
  /** The mean time until the citizen replaces its client instance; null for never. */
  readonly reconnectMs: number | null
}

/** Programs that take locks, each under a lease of its own. */
export interface LeasesPlan {
  readonly locks: number
  readonly holders: readonly HolderPlan[]
}

export interface HolderPlan extends Pick<CitizenPlan, 'name' | 'at' | 'learn'> {
  /**
   * Whether the holder uses the client library's lock API. Otherwise it sends raw requests, and may abandon its leases.
   */
  readonly usesLibrary: boolean
  /** The probabilities that the holder takes a shared lock, steals a lock, or frees another's lock. Default: never. */
  readonly shares?: { readonly read: number; readonly steal: number; readonly free: number }
  /** The holder's clock speed relative to virtual time. */
  readonly clockRate: number
  readonly ttlMs: number
  /** The mean pause before taking the next lock. */
  readonly thinkMs: number
  /** The mean times for which the holder waits for a lock, and holds it. */
  readonly patienceMs: number
  readonly holdMs: number
  /** The mean time between freezes of the process (null for never), and the range of their length. */
  readonly freezeEveryMs: number | null
  readonly freezeMs: readonly [low: number, high: number]
}

export interface WriterPlan
  extends Pick<HolderPlan, 'name' | 'at' | 'learn' | 'clockRate' | 'freezeEveryMs' | 'freezeMs'> {
  /** The mean time between two writes. */
  readonly thinkMs: number
  readonly ttlMsMax: number
}

/** Links between two hosts. */
export interface LinksPlan {
  readonly latencyMs: number
  /** The maximum random latency added to each frame. */
  readonly jitterMs: number
  /** The extra latency of a spike, which hits a few frames. */
  readonly spikeMs: number
  readonly spikeProbability: number
  /** The throughput of each direction of a connection. */
  readonly bytesPerMs: number
  /** The throughput for clients and gods, if different. */
  readonly clientBytesPerMs?: number
  /** The size of the kernel's send buffer, whose bytes the sender does not see as queued. */
  readonly kernelBytes?: number
  /** Extra latency for each frame that a host sends or receives. */
  readonly distanceMs: Readonly<Record<string, number>>
}

/** Values up to the size limit of the built-in law. */
export interface LargeValuesPlan {
  /** The share of large values among all that are written to registers. */
  readonly share: number
  /** The range of their sizes. */
  readonly bytes: readonly [low: number, high: number]
  /** Once all large values together have this size, the rest are small. This keeps a run short. */
  readonly bytesInAll: number
}

/** Limits so low that small decrees and few citizens reach them. */
export type LimitsPlan = Required<Pick<PriestOptions, 'bounds' | 'requestLimits'>>

/** Frequent snapshots and a short history, so that ledgers are truncated many times in a run. */
export type SnapshotsPlan = Required<Pick<PriestOptions, 'history'>> & {
  readonly snapshotIntervals: { readonly decrees: number; readonly bytes: number }
}

/** One priest's law goes wrong at one decree. */
export interface LawErrorPlan {
  readonly priest: string
  /** The law errs on the first decree at or after this number. */
  readonly from: number
  /**
   * A wrong answer shows in the next digest (checksum) of answers. A wrong value alone shows only in a later answer or
   * snapshot, or never. Default: an answer.
   */
  readonly harms?: 'an answer' | 'a value' | 'a value and an answer'
  /** How long the disk delays the first read of a rebuild, so that clients leave the priest meanwhile. Default: 0. */
  readonly rebuildMs?: number
}

/** A phase after the random faults, in which a minority of the priests stays faulty and decrees must still pass. */
export interface LastingFaultsPlan {
  /** One fault per priest that the parliament can spare. */
  readonly faults: readonly LastingFault[]
  /** How many decrees must pass. */
  readonly puts: number
  /** The pause between those decrees. */
  readonly pauseMs: number
}

/** Gray failures: lasting faults injected into a healthy parliament under load. The fields are chosen independently. */
export interface GrayPlan {
  /** Each fault hits a different priest, as long as a majority is left. */
  readonly faults: readonly LastingFault[]
  /** Whether the first fault hits the president rather than a random priest. */
  readonly strikesPresident: boolean
  /** Extra fsync latency for one priest of the remaining majority. */
  readonly slowSyncMs: number
  /** The throughput between priests. */
  readonly bytesPerMs: number
  /** The size of one large value, or 0, and when it is written. */
  readonly valueBytes: number
  readonly valueAfterMs: number
}

/** One priest whose timeouts are much longer than those of the others, since it expects a longer round trip. */
export interface PatientPlan {
  readonly priest: string
  readonly roundTripMs: number
}

/** A second god (supervisor), which tries to found a parliament of `names`. */
export interface RivalPlan {
  readonly names: readonly string[]
  readonly alpha: number
}

/** The recurring faults. Each name also seeds a random stream, so renaming one changes all runs. */
export const FAULTS = [
  'kill',
  'power loss',
  'power loss of all',
  'stop in a write',
  'failed sync',
  'hung sync',
  'slow disk',
  'full disk',
  'pause',
  'leave',
  'absence',
  'god killed',
  'cut',
  'one-way cut',
  'isolation',
  'reset',
  'black hole',
  'damage',
  'wipe',
  'wipe of two',
  'put back',
  'snapshot damage',
] as const
export type Fault = (typeof FAULTS)[number]

/** Faults that persist in a phase in which decrees must still pass. */
export const LASTING_FAULTS = [
  'down',
  'killed again and again',
  'isolated',
  'isolated again and again',
  'cut off from some priests',
  'unable to receive',
  'unable to send',
  'waiting for a hung disk',
  'slowed by its disk',
  'out of disk space',
  'paused',
  'absent',
] as const
export type LastingFault = (typeof LASTING_FAULTS)[number]

/** The host names of the first god (supervisor) and its rival. */
export const GOD = 'god'
export const RIVAL = 'rival'
/** The range of clock speeds relative to virtual time. */
export const CLOCK_RATES = [0.9, 1.1] as const

/** The secret of a rights entry that may write all keys. */
export const ENTRY_SECRET = 'open sesame for clients'

/** Returns the secret that clients connect with: that of a rights file entry if the plan asks, else the main one. */
export const clientSecretOf = ({ secret, usesRights }: Plan): string | null =>
  secret !== null && usesRights ? ENTRY_SECRET : secret
