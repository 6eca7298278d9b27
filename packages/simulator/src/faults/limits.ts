import { drawable, setLimits } from '@paxon/law'
import { drawThresholds } from '@paxon/synod'
import { Chance } from '../world/chance.ts'
import type { Plan } from './plan.ts'

/** Marks a limit beyond which calls are refused or time out. A run in which every call must succeed leaves it alone. */
const REFUSES = 'refuses'

type Row = readonly [small: number, middling: number, effect?: typeof REFUSES]

/**
 * The other values that a run may give to a limit, size or interval. A run lasts seconds and writes values of a few
 * bytes, so with those of production a watch would never run out of credit, and a snapshot would have one piece.
 * `checks/limits-drawn.test.ts` requires a row here, or a reason, for each constant of the priest and the client.
 */
export const LIMITS = {
  // synod
  BYTES_AT_FIRST: [200, 4_000],
  BYTES_AT_LEAST: [100, 2_000],
  CAPACITY_MIN: [2, 8],
  DECREES_LEARNT_MAX: [1, 8],
  REPORT_MS: [10, 60],
  REQUESTS_PER_BEAT_MAX: [2, 4],
  ROUNDS_MAX: [2, 4],
  SLOW_ROUND_MS: [0, 1],
  STALLED_RECORDS_MAX: [2, 6],

  // law
  CHUNK_BYTES: [16_384, 32_768],
  EARLIER_MAX: [1, 4],
  EXPIRED_MAX: [1, 2],
  LIST_ENTRIES_MAX: [2, 12],
  // The name of an operation must stay in its JSON.
  LONG_CHARS: [10, 16],
  PAGE_BYTES_MAX: [300, 2_000],
  PIECE_BYTES: [16, 500],
  RENEWED_MAX: [1, 3],
  SWEPT_MAX: [1, 5],
  UNACKED_ANSWERS_MAX: [28, 64],
  UNSHARED_MAX: [1, 4],
  YOUNG_MAX: [1, 4],

  // wire
  KEEP_STATE_MS: [50, 300],
  TURN_KEYS_MAX: [1, 2, REFUSES],
  WINDOW_BYTES: [512, 4_096],

  // priest: requests
  ALL_REPLIES_BYTES_MAX: [8_000, 100_000, REFUSES],
  BUDGETS_MAX: [1, 2],
  CITIZEN_BYTES_MAX: [1_000, 20_000, REFUSES],
  CITIZEN_REPLIES_BYTES_MAX: [8_000, 60_000, REFUSES],
  CLIENT_TURN_SPANS_MAX: [2, 6, REFUSES],
  CLIENT_TURNS_MAX: [1, 3, REFUSES],
  DELAYED_MS: [5, 50, REFUSES],
  EXPIRE_MS: [5, 30],
  FIRST_ANSWER_BYTES: [50, 500],
  FIRST_PAGE_BYTES: [200, 5_000],
  FLEET_WATCHERS_MIN: [2, 3],
  FORWARDED_BYTES_MAX: [200, 4_000],
  FRAME_BODY_BYTES: [1, 1_000],
  FRAME_MESSAGES_MAX: [1, 4],
  GATHER_MS: [0, 1],
  GATHERING_MS: [5, 20],
  GATHERING_WATCHERS_MIN: [1, 2],
  ITERATION_BYTES: [100, 4_000],
  LINK_UNREAD_BYTES_MAX: [200, 4_000],
  LOSSES_MAX: [1, 2],
  OPEN_REQUESTS_MAX: [10, 40, REFUSES],
  PARKED_AFTER_MS: [5, 30],
  PARKED_BYTES_MAX: [400, 4_000, REFUSES],
  PARKED_MAX: [3, 12, REFUSES],
  PERIOD_MS: [100, 500],
  READS_BYTES_MAX: [300, 10_000],
  REPLIES_BYTES_MAX: [2_000, 30_000, REFUSES],
  ROUND_BYTES: [200, 4_000],
  STEP_BYTES_MAX: [1, 1_000],
  TURN_SPANS_MAX: [4, 12, REFUSES],
  TURNS_MAX: [2, 4, REFUSES],
  UNREAD_BYTES_MAX: [200, 5_000],
  UNSENT_BYTES_MAX: [200, 3_000],
  VITAL_MAX: [2, 8, REFUSES],
  WAITERS_MAX: [2, 8, REFUSES],
  WRITE_WINDOW_BYTES: [1, 4_000],

  // priest: watches, history and expiry
  COPIES_MAX: [1, 3, REFUSES],
  COPY_MS: [400, 2_000, REFUSES],
  CROWD: [0, 1],
  EVENT_CHARS: [1, 200],
  FAR_BYTES: [500, 8_000],
  FAR_CITIZENS_MAX: [1, 2, REFUSES],
  LATEST_BYTES_MAX: [400, 5_000],
  READ_BYTES: [1, 500],
  SEEN_MS: [30, 300],
  SEEN_MS_MIN: [10, 100],
  STRETCH_BYTES: [1, 1_000],
  STUCK_MS: [100, 500, REFUSES],
  SWEEP_DUE_MS: [5, 20],
  SWEEP_IDLE_MS: [100, 400],
  SWEEP_IDLE_MS_MAX: [1_000, 3_000],
  SWEEPS_MAX: [1, 2],
  UNWATCHED_BYTES_MAX: [0, 100],

  // priest: the law, catching up and snapshots
  COMPARE_EVERY: [4, 32],
  LEDGER_LEAD_BYTES: [100, 5_000],
  PAGE_BYTES: [500, 5_000],
  PAGE_DECREES: [2, 16],
  PIECE_BYTES_MAX: [500, 4_000],
  REBUILD_BYTES: [1, 2_000],
  RECENT_BYTES: [500, 20_000],
  RECENT_BYTES_MAX: [500, 10_000],
  RECENT_MAX: [2, 32],
  REPLAY_BYTES: [200, 4_000],
  REPLAY_MS_MAX: [20, 500],
  REST_MS: [5, 30],
  RETRY_MS: [200, 1_000],
  SECOND_MS_MIN: [20, 150],
  WAITING_BYTES_MAX: [1_000, 20_000],
  WAITING_MAX: [4, 64],

  // citizen: calls and the link
  BUSY_CALLS: [2, 6],
  CALL_BYTES_MAX: [4_000, 60_000, REFUSES],
  CALLS_MAX: [12, 60, REFUSES],
  CALM_MS: [200, 2_000],
  CURSORS_MAX: [1, 4, REFUSES],
  FIRST_TIMEOUT_MS: [60, 300, REFUSES],
  FRAME_FILL_BYTES: [1, 1_000],
  GRACE_MS: [30, 150, REFUSES],
  HORIZON_MS: [2, 20],
  INQUIRIES_MAX: [2, 8],
  LARGE_FRAME_BYTES: [200, 2_000],
  OFFER_MS: [20, 500],
  PETITION_BYTES_MAX: [200, 3_000],
  PREFIXES_MAX: [0, 1],
  PRESIDENT_RETRY_MS: [300, 2_000],
  PROBE_MS: [20, 80, REFUSES],
  SWITCH_EVERY_MS: [20, 150],

  // citizen: updates, locks and watches
  BACKLOG_CHANGES: [2, 12],
  BACKLOG_CHARS: [20, 400],
  CALLS_PER_READ: [1, 2],
  CHARS_AT_ONCE: [1, 200],
  CHARS_MAX: [20, 200],
  GROWING_WATCHES_MAX: [0, 1],
  GROWTH_MAX: [2, 3],
  HOLD_UP_MS: [20, 200, REFUSES],
  LAPSED_MAX: [1, 3],
  OFFERED_MAX: [1, 3],
  QUICK_MS: [30, 100, REFUSES],
  REFRESH_MS: [50, 300],
  REQUESTS_PER_FRAME: [1, 2],
  SHARING_LOCKS_MAX: [1, 2],
  SPARE_MS: [1, 20, REFUSES],
  UNCONFIRMED_AFTER_MS: [50, 500, REFUSES],
  UPDATES_MAX: [2, 6],
  WATCH_LAG_BYTES_MAX: [600, 6_000],
  WATCH_ROOM_BYTES: [150, 1_000],
  WATCH_ROOM_BYTES_MAX: [300, 3_000],
  WRITES_AT_ONCE: [1, 6],
} as const satisfies Record<string, Row>

/**
 * The share of its limits that a run changes. Most cases need several low limits together. But one that is low can hide
 * what lies behind another, so some runs change few. Other runs than drills keep production's more often.
 */
const DRILL_SHARES = [0, 0.3, 0.6, 0.85, 0.85, 0.95, 0.95, 1] as const
const SHARES = [0, 0, 0, 0.3, 0.6, 0.85] as const
const SMALL_SHARE = 2 / 3

/** The time in which a priest should get through all decrees of a run: half of what the recovery allows. */
const CATCH_UP_MS = 5_000
/** What the clients of a busy run write. */
const DECREES_PER_MS = 0.1
const DECREE_BYTES = 100
/** How often a run may fill the α decrees in flight with olive-days, which each change of a seat does. */
const FILLS = 4
/** About what a priest sends to each peer for one comparison of checksums. */
const COMPARISON_BYTES = 400

/**
 * The least values of the limits on one step of catching up. Each step waits for the disk, and for the network if it
 * asks a peer. With two decrees in a page, the olive-days of one new seat would take up to 2,048 round trips, and in
 * production they take one. So these limits are as small as their rows say only where the steps are quick or few.
 */
function floorsOf({ alpha, rival, safetyMs, links, priests, rollChanges }: Plan): Partial<Record<string, number>> {
  const all = [...priests, ...(rollChanges?.spares ?? [])]
  const diskMs = Math.max(...all.map(({ disk }) => disk.syncMs + disk.slowProbability * disk.slowMs))
  const apartMs = 2 * Math.max(...all.map(({ name }) => links.distanceMs[name] ?? 0))
  const oneWayMs = apartMs + links.latencyMs + links.jitterMs + links.spikeProbability * links.spikeMs
  // The peer reads, and the priest writes.
  const fetchMs = 2 * (oneWayMs + diskMs)
  const decrees = Math.max(safetyMs, rollChanges?.safetyMs ?? 0) * DECREES_PER_MS
  // Either god may found the parliament, each with its own α.
  const numbers = decrees + FILLS * Math.max(alpha, rival?.alpha ?? 0)
  const perStep = (total: number, stepMs: number) => Math.floor((total * stepMs) / CATCH_UP_MS)
  return {
    // On a narrow link, the checksums of thousands of olive-days would hold up all other messages for seconds.
    COMPARE_EVERY: perStep(numbers, COMPARISON_BYTES / links.bytesPerMs),
    PAGE_DECREES: perStep(numbers, fetchMs),
    PAGE_BYTES: perStep(decrees, fetchMs) * DECREE_BYTES,
    PIECE_BYTES_MAX: perStep(decrees, fetchMs) * DECREE_BYTES,
    REBUILD_BYTES: perStep(decrees, diskMs) * DECREE_BYTES,
    REPLAY_BYTES: perStep(decrees, diskMs) * DECREE_BYTES,
  } satisfies Partial<Record<keyof typeof LIMITS, number>>
}

/** Adds the limits of the plan's seed. Runs that measure pauses or move megabytes keep those of production. */
export function withDrawnLimits(plan: Plan): Plan {
  if ((plan.gray ?? plan.largeValues) !== null) return plan
  const chance = new Chance(`${plan.seed}`).split('drawn limits')
  const share = chance.pick(plan.drill ? DRILL_SHARES : SHARES)
  // Refused calls reach little else, so fewer of those limits are low.
  const refusingShare = plan.drill?.strikes.length === 0 ? 0 : share * chance.pick([0, 0.2, 0.6])
  const floors = floorsOf(plan)
  const drawn = Object.entries<Row>(LIMITS).flatMap(([name, [small, middling, effect]]) => {
    const own = chance.split(name)
    if (!own.happens(effect === REFUSES ? refusingShare : share)) return []
    return [[name, Math.max(own.happens(SMALL_SHARE) ? small : middling, floors[name] ?? 0)]]
  })
  const drawnLimits = Object.fromEntries(drawn)
  // A priest holds a mirror's check back for up to twice `GATHERING_MS`, which must fit into the client's timeout.
  if ('FIRST_TIMEOUT_MS' in drawnLimits) drawnLimits.GATHERING_MS ??= LIMITS.GATHERING_MS[1]
  return { ...plan, drawnLimits }
}

/** Puts a plan's limits in force until the result is disposed of. */
export const limitsInForce = ({ drawnLimits = {} }: Plan): Disposable => ({ [Symbol.dispose]: setLimits(drawnLimits) })

drawable(drawThresholds)
