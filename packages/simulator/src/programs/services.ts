/** The programs of a run, and what happens to them. */
export interface ProgramsPlan {
  readonly services: readonly ServicePlan[]
  /** Of all locks and registrations. */
  readonly ttlMs: number
  /** For how long the programs run before the priests are started. */
  readonly aheadMs: number
  /** The priest whose disk is so full that it keeps as little history as it can; null for none. */
  readonly shortOfRoom: string | null
  /** When no priest can be reached, counted from the founding, and for how long; null for never. */
  readonly outage: { readonly afterMs: number; readonly forMs: number } | null
}

/** A program that is started again some time after each of its ends. */
export interface ServicePlan {
  readonly name: string
  /** The priests whose addresses it gets, and whether it learns the others. */
  readonly at: readonly string[]
  readonly learn: boolean
  readonly clockRate: number
  /** The mean time between two freezes of its process, null for never, and how long one takes. */
  readonly freezeEveryMs: number | null
  readonly freezeMs: readonly [low: number, high: number]
  /** The mean time between two faults of its own connections, null for never, and how long one lasts. */
  readonly cutEveryMs: number | null
  readonly cutMs: readonly [low: number, high: number]
  /** What it does, all at the same time and with one citizen. */
  readonly jobs: readonly Job[]
  /** How likely each of its functions has a flaw. */
  readonly flaws: Readonly<Record<Flaw, number>>
  /** The mean pause between two calls of a job. */
  readonly thinkMs: number
  readonly deadlineMs: number
  /** The mean times for which it runs, and for which it stays away. */
  readonly lifeMs: number
  readonly awayMs: number
}

export const JOBS = ['write', 'mirror', 'history', 'past', 'consume', 'lead', 'register', 'locks', 'runOnce'] as const
export type Job = (typeof JOBS)[number]

export type Flaw = 'is slow' | 'throws' | 'catches everything' | 'writes too much' | 'ignores its signal'
