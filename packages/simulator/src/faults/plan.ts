import type { PriestOptions } from '@paxon/priest'
import type { ProgramsPlan } from '../programs/services.js'

/** Every parameter of a run. It is drawn from the seed and printed with a failure. */
export interface Plan {
  readonly seed: number
  readonly alpha: number
  /** The size of a ledger's pages. */
  readonly pageBytes: number
  /** Those of the founding. */
  readonly priests: readonly PriestPlan[]
  /** Null if the names on the roll never change. Nothing else in the plan depends on it. */
  readonly rollChanges: RollChangesPlan | null
  readonly citizens: readonly CitizenPlan[]
  /** The secret that priests and citizens share; null for none. */
  readonly secret: string | null
  /** Whether clients use an entry of the rights where they can, so that their sessions and leases have an owner. */
  readonly usesRights: boolean
  /** The number of keys that citizens read and write. */
  readonly registers: number
  readonly counters: number
  /** Null if all values are small. */
  readonly largeValues: LargeValuesPlan | null
  /** Null for the limits of the product. */
  readonly limits: LimitsPlan | null
  /** Null if nobody takes leases or locks. */
  readonly leases: LeasesPlan | null
  /**
   * Programs that write keys that expire, and counters. Only runs with leases have any, and nothing depends on them.
   */
  readonly writers: readonly WriterPlan[]
  /** Programs that limit prefixes, and write keys there. Only runs with leases have any. */
  readonly limiters: readonly WriterPlan[]
  /** More holders of the same locks, which also share, steal and free them. Only runs with leases have any. */
  readonly sharers: readonly HolderPlan[]
  /** Null except in the run with programs, which some seeds have after their first one. */
  readonly programs: ProgramsPlan | null
  /** Null if all laws answer alike. */
  readonly lawError: LawErrorPlan | null
  /** Null for the product's, which no run reaches: then no snapshot is saved, and no ledger is cut. */
  readonly snapshots: SnapshotsPlan | null
  /** How likely each start of a priest in the safety phase runs an earlier release; 0 if all run this program. */
  readonly olderReleaseShare: number
  readonly links: LinksPlan
  readonly messengers: MessengersPlan
  /** The mean number of milliseconds between two faults of a kind. Kinds that are missing never happen. */
  readonly faults: Readonly<Partial<Record<Fault, number>>>
  /** Whether faults happen from the start, or only once the parliament is founded. */
  readonly faultsFrom: 'start' | 'founding'
  /** How long a fault lasts, for example how long a killed priest stays down or a link stays cut. */
  readonly faultMs: readonly [low: number, high: number]
  readonly pauseMs: readonly [low: number, high: number]
  /** How long after the founding god stops for good; null if it never does. */
  readonly godLeavesMs: number | null
  /** Null if all faults end with the safety phase. */
  readonly lastingFaults: LastingFaultsPlan | null
  /** Null if the run has no gray phase. */
  readonly gray: GrayPlan | null
  /** Null if all priests have the same timeouts. Otherwise the run has a phase of depositions. */
  readonly patient: PatientPlan | null
  /** A second god that founds at the same time; null if there is one god. */
  readonly rival: RivalPlan | null
  /**
   * After how many calls into its code a god is killed, drawn again for each start. Null if only the fault kills it.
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
  /** By how many milliseconds its clock advances in one virtual millisecond. */
  readonly clockRate: number
  /** How long a turn of its event loop takes. */
  readonly turnMs: number
  /** Null for one that takes no time. */
  readonly processor: ProcessorPlan | null
  readonly disk: DiskPlan
  /** The gods whose addresses it gets, in the order in which it tries them. */
  readonly gods: readonly string[]
  readonly lastResort?: boolean
}

/** An operator gives commands that change the roll, during the faults. */
export interface RollChangesPlan {
  /** Machines that are out of service at first. */
  readonly spares: readonly PriestPlan[]
  /** The most commands, and the mean pause before each. */
  readonly commands: number
  readonly pauseMs: number
  /** The range from which the deadline of each command is drawn. */
  readonly deadlineMs: readonly [low: number, high: number]
  /** The fewest seats that a roll may have. */
  readonly seatsMin: number
  /** How likely a removed priest is destroyed at once. Otherwise it goes on as a learner. */
  readonly destroyShare: number
  /** By which factor faults are rarer than the plan says: with all of them few changes would get far. */
  readonly rarerFaults: number
  /** How likely one more fault strikes right after a step of a change. */
  readonly strikeShare: number
  /** The safety phase is at least this long. */
  readonly safetyMs: number
  /** How many priests god meets after each start that never come back. */
  readonly visitors: number
  /** Whether newcomers get the addresses of destroyed priests, and have those of visitors. */
  readonly reusesAddresses: boolean
}

/** A slow processor of which a process gets only a share, like a container with a limit. */
export interface ProcessorPlan {
  /** How long a call into the process takes. */
  readonly callMs: number
  /** How long it takes for each KiB of a frame that has arrived. */
  readonly kibMs: number
  /** The part of each 100 ms for which the process may run. */
  readonly share: number
}

export interface DiskPlan {
  /** How long a sync or a read takes on average: each takes 0.5 to 1.5 times as long. */
  readonly syncMs: number
  /** How likely an operation takes `slowMs` instead. */
  readonly slowProbability: number
  readonly slowMs: number
  /** The throughput of reads and writes together; null if only the number of operations counts. */
  readonly bytesPerMs: number | null
  readonly shortWrites: boolean
}

export interface CitizenPlan {
  readonly name: string
  /** The priests whose addresses it gets. */
  readonly at: readonly string[]
  /** Whether it learns the addresses of the other priests. */
  readonly learn: boolean
  /** The number of calls that it makes at a time. */
  readonly inFlight: number
  /** The mean pause between two calls. */
  readonly thinkMs: number
  /** The range from which the deadline of each call is drawn. */
  readonly deadlineMs: readonly [low: number, high: number]
  /** The mean time after which it replaces its client; null for never. */
  readonly reconnectMs: number | null
}

/** Programs that take locks, each under a lease of its own. */
export interface LeasesPlan {
  readonly locks: number
  readonly holders: readonly HolderPlan[]
}

export interface HolderPlan extends Pick<CitizenPlan, 'name' | 'at' | 'learn'> {
  /** Whether the client library keeps its locks and leases. Otherwise it does so itself, and may forget them. */
  readonly usesLibrary: boolean
  /** How likely it takes a lock as a reader, steals it, or frees a holder instead. By default it does none of these. */
  readonly shares?: { readonly read: number; readonly steal: number; readonly free: number }
  /** By how many milliseconds its clock advances in one virtual millisecond. */
  readonly clockRate: number
  readonly ttlMs: number
  /** The mean time between two locks. */
  readonly thinkMs: number
  /** The mean time for which it waits for a lock, and for which it holds one. */
  readonly patienceMs: number
  readonly holdMs: number
  /** The mean time between two freezes of its process, null for never, and how long one takes. */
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
  /** The most that is added to the latency, drawn for each frame. */
  readonly jitterMs: number
  /** What is added to the latency of a few frames. */
  readonly spikeMs: number
  readonly spikeProbability: number
  /** The throughput of each direction of a connection. */
  readonly bytesPerMs: number
  /** The same for clients and gods, where it differs. */
  readonly clientBytesPerMs?: number
  /** How many bytes a kernel takes, so that the sender does not see them as buffered. */
  readonly kernelBytes?: number
  /** By host, what is added to the latency of each frame that it sends or receives. */
  readonly distanceMs: Readonly<Record<string, number>>
}

/** How likely a messenger loses, repeats or delays a single frame between priests (the paper, section 3.1). */
export interface MessengersPlan {
  readonly lose: number
  readonly repeat: number
  readonly delay: number
  readonly delayMs: number
}

/** Values up to the size limit of the built-in law. */
export interface LargeValuesPlan {
  /** The share of large values among all that are written to registers. */
  readonly share: number
  /** The range from which the size of each is drawn. */
  readonly bytes: readonly [low: number, high: number]
  /** Once all large values together have this size, the rest are small. This keeps a run short. */
  readonly bytesInAll: number
}

/** Limits so low that small decrees and few citizens reach them. */
export type LimitsPlan = Required<Pick<PriestOptions, 'bounds' | 'requestLimits'>>

/** Snapshots after a few decrees, and a history of a few pages, so that ledgers are cut many times in a run. */
export type SnapshotsPlan = Required<Pick<PriestOptions, 'history'>> & {
  readonly snapshotIntervals: { readonly decrees: number; readonly bytes: number }
}

/** One priest's law answers one decree differently from the others, in a way that only the digest of answers shows. */
export interface LawErrorPlan {
  readonly priest: string
  /** The error is in the answer to the first decree with this number or a larger one. */
  readonly from: number
}

/** After the safety phase fewer than half of the priests keep a fault, and decrees must pass nevertheless. */
export interface LastingFaultsPlan {
  /** One for each priest that the parliament can do without. */
  readonly faults: readonly LastingFault[]
  /** How many decrees must pass. */
  readonly puts: number
  /** The pause between two of them. */
  readonly pauseMs: number
}

/** Faults that strike a healthy parliament under load, and last. Each field is drawn independently of the others. */
export interface GrayPlan {
  /** Each strikes another priest, as long as a majority is left. */
  readonly faults: readonly LastingFault[]
  /** The first of them strikes the president. Otherwise it may strike any priest. */
  readonly strikesPresident: boolean
  /** How much longer the syncs of one priest of that majority take. */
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

/** A second god, which is to found a parliament of these priests. */
export interface RivalPlan {
  readonly names: readonly string[]
  readonly alpha: number
}

/**
 * Faults that happen again and again. Each name is also a purpose of the random numbers, so renaming one changes all
 * runs.
 */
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

/** Faults that last while decrees must pass. */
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

/** The names of the first god and of its rival, as hosts. */
export const GOD = 'god'
export const RIVAL = 'rival'
/** By how many milliseconds a clock may advance in one virtual millisecond. */
export const CLOCK_RATES = [0.9, 1.1] as const

/** The secret of an entry that may write everything. */
export const ENTRY_SECRET = 'open sesame for clients'

/** The secret with which clients connect. Priests of an older release would keep rights from working. */
export const clientSecretOf = ({ secret, usesRights, olderReleaseShare }: Plan): string | null =>
  secret !== null && usesRights && olderReleaseShare === 0 ? ENTRY_SECRET : secret
