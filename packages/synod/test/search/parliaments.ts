import type { Chance } from './chance.ts'
import type { Setup } from './schedule.ts'

export interface Kind {
  /** Its share of the runs. */
  readonly weight: number
  readonly priests: readonly number[]
  readonly hasLedgerFaults: boolean
  readonly hasRollChanges: boolean
}

/**
 * The kinds of parliament. Most bugs show soonest among three priests, but only among five can two majorities share a single priest
 * that neither president is, or two priests miss a whole ballot together.
 */
export const KINDS: readonly Kind[] = [
  { weight: 7, priests: [3], hasLedgerFaults: false, hasRollChanges: false },
  { weight: 4, priests: [5], hasLedgerFaults: false, hasRollChanges: false },
  { weight: 4, priests: [3], hasLedgerFaults: true, hasRollChanges: false },
  { weight: 2, priests: [4, 5, 5], hasLedgerFaults: true, hasRollChanges: false },
  { weight: 4, priests: [2, 3, 3], hasLedgerFaults: false, hasRollChanges: true },
  { weight: 2, priests: [3, 4, 5], hasLedgerFaults: true, hasRollChanges: true },
]

/** Draws the settings of a parliament. */
export function drawSetup(kind: Kind, chance: Chance, hasStepChecks: boolean): Setup {
  const { hasLedgerFaults, hasRollChanges } = kind
  const priests = chance.pick(kind.priests)
  const spares = hasRollChanges ? Math.min(priests - 1, chance.pick([1, 2])) : 0
  // From levels 6 and 7 on, the core sends more in its answers to heartbeats.
  const firstLevel = chance.pick([1, 6, 7])
  return {
    founders: priests - spares,
    spares,
    hasLedgerFaults,
    // A change of the roll takes alpha decrees, and a run has only a few dozen.
    alpha: chance.pick(hasLedgerFaults || hasRollChanges ? [1, 2, 3, 4] : [1, 2, 3, 8, 64]),
    rankMs: chance.pick([0, 10, 100]),
    pageDecrees: chance.pick([1, 3, 100]),
    // The middling sizes give pages of two and of three decrees.
    bounds: {
      pageBytes: chance.pick([1, 1, 25, 40, 1_000, 1_000]),
      ...(chance.happens(0.25) ? tightBounds(chance) : {}),
    },
    thresholds: drawnThresholds(chance),
    firstLevel,
    latestLevel: firstLevel + (chance.happens(0.25) ? 1 : 0),
    lastResorts: chance.happens(0.1) ? 1 : 0,
    // A law that lags matters most when it has to tell the core of a new roll.
    hasSlowLaws: chance.happens(hasRollChanges ? 0.5 : 0.25),
    hasLongIterations: chance.happens(0.25),
    // A whole kind is mute, so that these runs have rare situations of their own to go on from.
    hasMuteNewcomers: hasRollChanges && !hasLedgerFaults,
    hasStepChecks,
  }
}

/** The small and the middling value of each threshold. */
export const THRESHOLDS: Readonly<Record<string, readonly number[]>> = {
  BYTES_AT_FIRST: [4, 40],
  BYTES_AT_LEAST: [2, 20],
  CAPACITY_MIN: [2, 8],
  DECREES_LEARNT_MAX: [1, 4],
  REPORT_MS: [0, 50],
  REQUESTS_PER_BEAT_MAX: [2, 4],
  ROUNDS_MAX: [2, 4],
  // A clock stands still between two acts, so only 0 makes every round slow.
  SLOW_ROUND_MS: [0, 0],
  STALLED_RECORDS_MAX: [2, 6],
}

function drawnThresholds(chance: Chance): Setup['thresholds'] {
  const drawn = Object.entries(THRESHOLDS).filter(() => chance.happens(0.4))
  return Object.fromEntries(drawn.map(([name, values]) => [name, chance.pick(values)]))
}

/** Limits so low that a few small decrees reach them. */
const tightBounds = (chance: Chance): Setup['bounds'] => ({
  aheadWindows: chance.pick([1, 2, 16]),
  aheadBytes: chance.pick([3, 10, 1_000]),
  lagWindows: chance.pick([0, 1, 2]),
  underWayBytes: chance.pick([2, 8, 1_000]),
  chosenBytes: chance.pick([1, 5, 1_000]),
  lastVoteBytes: chance.pick([1, 20, 1_000]),
  inquiries: chance.pick([1, 2, 10_000]),
})
