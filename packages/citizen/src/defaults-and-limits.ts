/** The limits and defaults of the client library. docs/reference/LIMITS.md lists those that users meet. */
import { drawable, ENVELOPE_HEAD_BYTES_MAX } from '@paxon/law'
import { SEATS_MAX } from '@paxon/synod'
import { DECREE_BYTES_MAX } from '@paxon/wire'

/** The maximum size in bytes of a body for `propose` or a question for `inquire`. */
export const BODY_BYTES_MAX = DECREE_BYTES_MAX - ENVELOPE_HEAD_BYTES_MAX

/** The default deadline of a call. */
export const DEADLINE_MS = 10_000
export const DEADLINE_MS_MAX = 3_600_000

/** The default TTL of a lease or lock. */
export const LEASE_TTL_MS = 10_000

/**
 * The maximum reads in flight. The limit applies separately to reads that need a majority and to reads that one priest
 * answers alone. Writes are limited by UNACKED_ANSWERS_MAX.
 */
export let INQUIRIES_MAX = 1_024
/**
 * The maximum bytes of unanswered writes, equal to a president's in-flight limit. The last write may exceed it. Further
 * writes wait in the client: if one times out there, it has certainly not happened.
 */
export let PETITION_BYTES_MAX = 4 * 1024 * 1024
/**
 * A session can have UNACKED_ANSWERS_MAX unacknowledged writes. This many of those slots are reserved for releasing
 * locks and leases.
 */
export const RELEASES_ROOM = 24
/** After the account's rate limit has delayed a write, `update` calls are not pipelined for this long. */
export const UNCHAINED_MS = 60_000
/** A call whose function takes longer than this asks for no turn at its keys, since others' writes wait meanwhile. */
export let QUICK_MS = 300
/** The maximum unanswered calls, queued or in flight. Further calls fail with OVERLOADED. */
export let CALLS_MAX = 11_024
/** The maximum bytes in the bodies and questions of those calls. A call that would exceed it fails with OVERLOADED. */
export let CALL_BYTES_MAX = 256 * 1024 * 1024
/**
 * Requests are batched into a frame until it reaches this size. One more request of the largest size still keeps the
 * frame below CITIZEN_FRAME_BYTES_MAX.
 */
export let FRAME_FILL_BYTES = 512 * 1024
/** A generous estimate for the JSON of one request. */
export const REQUEST_HEAD_BYTES = 200
/** The maximum addresses learnt from priests: the size of the largest parliament. */
export const LEARNT_MAX = SEATS_MAX

/**
 * The timeout for connecting, and again for the handshake. It starts at the minimum, so that a few frozen priests do
 * not use up a short deadline, and grows to the maximum for distant priests.
 */
export const CONNECT_MS_MIN = 400
export const CONNECT_MS_MAX = 1_000
/** The handshake timeout doubles up to this after each failed round, so that slow priests are reached too. */
export const WELCOME_MS_MAX = 5_000
/**
 * When all priests have too many clients, calls fail after this many rounds of dialling (150 to 300 ms). That gives a
 * priest time to notice that a client has just left.
 */
export const FULL_ROUNDS = 5
/** A watch ends if some priests refuse it and the others are silent for this long, which allows for a restart. */
export const REFUSED_MS = 5_000
/** A citizen switches from a priest that cannot help to another one at most once in this time. */
export let SWITCH_EVERY_MS = 500
/** A citizen that cannot reach the president uses a priest that forwards, and tries again after this time. */
export let PRESIDENT_RETRY_MS = 10_000
/**
 * After this many forwarded calls within PRESIDENT_RETRY_MS, a citizen connects directly to the president. It moves
 * back once it has been less busy for CALM_MS.
 */
export let BUSY_CALLS = 16
/**
 * The timeout of a call's first attempt, kept short so that a priest without a majority cannot use up the deadline. It
 * doubles after each timeout, so that a slow parliament is not flooded with retries.
 */
export let FIRST_TIMEOUT_MS = 1_000
/**
 * The first timeout of a write is raised to this multiple of the previous write's latency. On slow disks, an early
 * retry would only add another decree.
 */
export const DECREE_TIMEOUTS = 3
/** If a priest has not answered this long after an attempt's timeout, it has lost the request or is down. */
export let GRACE_MS = 500
/**
 * A citizen that awaits a reply asks its priest for its status after this much silence. If that goes unanswered for as
 * long again, it switches priests.
 */
export let PROBE_MS = 200
/**
 * PROBE_MS doubles, up to this factor, each time a priest that seemed dead answers after all. It halves after each
 * CALM_MS without such a false alarm.
 */
export const PATIENCE_FACTOR_MAX = 8
export let CALM_MS = 60_000
/**
 * The size above which a transfer counts as large:
 * - After sending a larger frame, the citizen gives the priest extra time to answer.
 * - With more than this in unanswered writes, the citizen moves to the president.
 * - An answer counts as one extra call toward BUSY_CALLS for every 64 KiB.
 */
export let LARGE_FRAME_BYTES = 64 * 1024
/** The lowest speed assumed for a large frame: 1 Mbit/s. */
export const SLOW_BYTES_PER_MS = 125
/** While a large answer may be arriving, other calls wait up to this long. 1 MiB takes 8 s at 1 Mbit/s. */
export const SILENCE_MS_MAX = 8_000
/**
 * A priest is asked to answer this long before the call's deadline, so that the answer arrives in time. For short
 * deadlines, a tenth of the deadline is used instead.
 */
export const MARGIN_MS = 100

/** A watch's flow control window: it requests more changes while fewer bytes are unread. */
export let WATCH_ROOM_BYTES = 512 * 1024
/** A watch's window doubles up to this while the program keeps up, since a few large values would fill it. */
export let WATCH_ROOM_BYTES_MAX = 2 * 1024 * 1024
/**
 * A citizen with more watches than this does not grow their flow control windows. That bounds the unread changes in
 * memory if all readers stall at once.
 */
export let GROWING_WATCHES_MAX = 4
/** A watch with more unread bytes is paused. Needed because mirrors have no flow control. */
export let WATCH_LAG_BYTES_MAX = 4 * 1024 * 1024

/** A mirror is `inTouch` while it is known to be at most this many ms out of date, as confirmed by a majority. */
export const IN_TOUCH_MS = 5_000

/**
 * How many ms a watch waits for a majority to confirm that its initial state is current. Capped at half of its
 * deadline.
 */
export let UNCONFIRMED_AFTER_MS = 3_000

/**
 * The maximum locks in one call of `lock`. A write under these locks is a transaction with one condition per lock, and
 * must leave room for its own steps.
 */
export const LOCKS_AT_ONCE_MAX = 100

drawable((draw) => {
  INQUIRIES_MAX = draw('INQUIRIES_MAX', INQUIRIES_MAX)
  PETITION_BYTES_MAX = draw('PETITION_BYTES_MAX', PETITION_BYTES_MAX)
  QUICK_MS = draw('QUICK_MS', QUICK_MS)
  CALLS_MAX = draw('CALLS_MAX', CALLS_MAX)
  CALL_BYTES_MAX = draw('CALL_BYTES_MAX', CALL_BYTES_MAX)
  FRAME_FILL_BYTES = draw('FRAME_FILL_BYTES', FRAME_FILL_BYTES)
  SWITCH_EVERY_MS = draw('SWITCH_EVERY_MS', SWITCH_EVERY_MS)
  PRESIDENT_RETRY_MS = draw('PRESIDENT_RETRY_MS', PRESIDENT_RETRY_MS)
  BUSY_CALLS = draw('BUSY_CALLS', BUSY_CALLS)
  FIRST_TIMEOUT_MS = draw('FIRST_TIMEOUT_MS', FIRST_TIMEOUT_MS)
  GRACE_MS = draw('GRACE_MS', GRACE_MS)
  PROBE_MS = draw('PROBE_MS', PROBE_MS)
  CALM_MS = draw('CALM_MS', CALM_MS)
  LARGE_FRAME_BYTES = draw('LARGE_FRAME_BYTES', LARGE_FRAME_BYTES)
  WATCH_ROOM_BYTES = draw('WATCH_ROOM_BYTES', WATCH_ROOM_BYTES)
  WATCH_ROOM_BYTES_MAX = draw('WATCH_ROOM_BYTES_MAX', WATCH_ROOM_BYTES_MAX)
  GROWING_WATCHES_MAX = draw('GROWING_WATCHES_MAX', GROWING_WATCHES_MAX)
  WATCH_LAG_BYTES_MAX = draw('WATCH_LAG_BYTES_MAX', WATCH_LAG_BYTES_MAX)
  UNCONFIRMED_AFTER_MS = draw('UNCONFIRMED_AFTER_MS', UNCONFIRMED_AFTER_MS)
})
