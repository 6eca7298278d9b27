/** The plan for the simulated applications that test the client library, and for the faults that they meet. */
export interface ProgramsPlan {
  readonly services: readonly ServicePlan[]
  /** The TTL of all locks and registrations. */
  readonly ttlMs: number
  /** How long the programs run before the priests start. */
  readonly aheadMs: number
  /** The priest whose disk is so full that it keeps as little history as it can; null for none. */
  readonly shortOfRoom: string | null
  /** An outage of all priests, starting `afterMs` after the founding; null for none. */
  readonly outage: { readonly afterMs: number; readonly forMs: number } | null
}

/** A program that is restarted some time after each exit. */
export interface ServicePlan {
  readonly name: string
  /** The priests whose addresses the service starts with, and whether it discovers the others. */
  readonly at: readonly string[]
  readonly learn: boolean
  readonly clockRate: number
  /** The mean time between freezes of the process (null for never), and the range of their length. */
  readonly freezeEveryMs: number | null
  readonly freezeMs: readonly [low: number, high: number]
  /** The mean time between stalls of the service's connections (null for never), and the range of their length. */
  readonly cutEveryMs: number | null
  readonly cutMs: readonly [low: number, high: number]
  /** The jobs, which run concurrently and share one citizen. */
  readonly jobs: readonly Job[]
  /** The probability of each flaw in a callback. */
  readonly flaws: Readonly<Record<Flaw, number>>
  /** The mean pause between two calls of a job. */
  readonly thinkMs: number
  readonly deadlineMs: number
  /** The mean uptime and downtime. */
  readonly lifeMs: number
  readonly awayMs: number
}

export const JOBS = ['write', 'mirror', 'history', 'past', 'consume', 'lead', 'register', 'locks', 'runOnce'] as const
/** The jobs that only drills have. */
export const DRILL_JOBS = ['keys', 'share', 'read', 'watch', 'contend', 'book', 'stream'] as const
export type Job = (typeof JOBS | typeof DRILL_JOBS)[number]

export type Flaw = 'is slow' | 'throws' | 'catches everything' | 'writes too much' | 'ignores its signal'
