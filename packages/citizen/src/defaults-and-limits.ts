/** The limits and defaults of the client library. Each is in docs/reference/LIMITS.md or docs/internals/BOUNDS.md. */
import { ENVELOPE_HEAD_BYTES_MAX } from '@paxon/law'
import { SEATS_MAX } from '@paxon/synod'
import { DECREE_BYTES_MAX } from '@paxon/wire'

/** The most bytes that `propose` and `inquire` take. */
export const BODY_BYTES_MAX = DECREE_BYTES_MAX - ENVELOPE_HEAD_BYTES_MAX

/** The deadline of a call that names none. */
export const DEADLINE_MS = 10_000
export const DEADLINE_MS_MAX = 3_600_000

/** The time of a lease, and of a lock, that names none. */
export const LEASE_TTL_MS = 10_000

/** The most open reads that need a majority, and likewise of the others. Writes have UNACKED_ANSWERS_MAX. */
export const INQUIRIES_MAX = 1_024
/**
 * The most bytes of unanswered petitions, which is what a president has under way. The last one may exceed it. Further
 * ones wait in the client, where a missed deadline has the outcome `none`.
 */
export const PETITION_BYTES_MAX = 4 * 1024 * 1024
/** Of the UNACKED_ANSWERS_MAX answers that the law keeps for a session, so many are left to releases. */
export const RELEASES_ROOM = 24
/** Updates are not chained for so long after the limit of the account has held up a write. */
export const UNCHAINED_MS = 60_000
/** Calls without an answer, whether they wait or are at a priest. Further ones are OVERLOADED. */
export const CALLS_MAX = 11_024
/** A frame is sent at this size, so that one more body of any size keeps it below CITIZEN_FRAME_BYTES_MAX. */
export const FRAME_FILL_BYTES = 512 * 1024
/** A generous estimate for the JSON of one request. */
export const REQUEST_HEAD_BYTES = 200
/** Addresses learnt from priests. A parliament has no more priests than that. */
export const LEARNT_MAX = SEATS_MAX

/**
 * How long a connection may take to be made, and then again the welcome. The first value is the start, so that a few
 * frozen priests do not use up a short deadline; the time grows up to the second one for priests that are far away.
 */
export const CONNECT_MS_MIN = 400
export const CONNECT_MS_MAX = 1_000
/** The wait for a welcome doubles up to this after each failed round, so that slow priests are reached too. */
export const WELCOME_MS_MAX = 5_000
/** Calls fail after so many rounds of full priests (150 to 300 ms), in which a closed client frees its place. */
export const FULL_ROUNDS = 5
/** A watch ends if some priests refuse it and the others are silent for this long, which allows for a restart. */
export const REFUSED_MS = 5_000
/** A citizen switches from a priest that cannot help to another one at most once in this time. */
export const SWITCH_EVERY_MS = 500
/** A citizen that cannot reach the president uses a priest that forwards, and tries again after this time. */
export const PRESIDENT_RETRY_MS = 10_000
/** A citizen moves to the president after so many forwarded calls within that time, and back after CALM_MS. */
export const BUSY_CALLS = 16
/**
 * The time for the first attempt, which is short so that a priest without a majority cannot use up the deadline. It
 * doubles after each attempt that was too slow, so that a slow parliament does not get ever more repeats.
 */
export const FIRST_TIMEOUT_MS = 1_000
/** A first attempt gets this many times the last write's time, since on slow disks each repeat adds a decree. */
export const DECREE_TIMEOUTS = 3
/** A priest that answers later than this after its timeout has lost the request, or is gone. */
export const GRACE_MS = 500
/** After this much silence a waiting citizen probes its priest, and after as much again it goes to another. */
export const PROBE_MS = 200
/** That time doubles after each false alarm, up to this many times its length, and halves after each calm time. */
export const PATIENCE_FACTOR_MAX = 8
export const CALM_MS = 60_000
/**
 * While a frame of more than this size may be on its way to a priest, the priest cannot answer. More bytes of open
 * writes go to the president, and so many bytes of an answer count as one more of BUSY_CALLS.
 */
export const LARGE_FRAME_BYTES = 64 * 1024
/** How fast such a frame travels at least: 1 Mbit/s. */
export const SLOW_BYTES_PER_MS = 125
/** While a large answer may be arriving, other calls wait up to this long. 1 MiB takes 8 s at 1 Mbit/s. */
export const SILENCE_MS_MAX = 8_000
/** Priests are to answer this long before the deadline (a tenth of it at most), so that the answer is in time. */
export const MARGIN_MS = 100

/** A watch asks for more changes as long as the program has fewer unread bytes of them. */
export const WATCH_ROOM_BYTES = 512 * 1024
/** That room doubles up to this while the program keeps up, since a few large values would use all of it. */
export const WATCH_ROOM_BYTES_MAX = 2 * 1024 * 1024
/** No room grows while a citizen has more watches, since all of their readers may stall at once. */
export const GROWING_WATCHES_MAX = 4
/** Older priests send without being asked, and so do all for mirrors. With more unread bytes they are told to stop. */
export const WATCH_LAG_BYTES_MAX = 4 * 1024 * 1024

/** A mirror is in touch while a majority has confirmed that it has everything that had passed this long ago, ms. */
export const IN_TOUCH_MS = 5_000

/** A watch waits this long, or half of its deadline, for a majority to confirm its first state, ms. */
export const UNCONFIRMED_AFTER_MS = 3_000

/** The most locks in one call of `lock`. Each is a condition of a fenced write, so some room must be left there. */
export const LOCKS_AT_ONCE_MAX = 100
