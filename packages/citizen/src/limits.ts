/** The limits and defaults of the client library. Each is in docs/LIMITS.md. */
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

/**
 * The most inquiries in progress that need a majority, and the most calls in progress that need none. For petitions the
 * limit is what the law keeps for a session (UNACKED_ANSWERS_MAX).
 */
export const INQUIRIES_MAX = 1_024
/**
 * The most bytes of petitions that are sent and not answered; the last one may exceed it. Further ones wait here, where
 * they cost the parliament nothing and certainly come to nothing if their deadline passes. It is as much as a president
 * has under way at once.
 */
export const PETITION_BYTES_MAX = 4 * 1024 * 1024
/** Calls without an answer, whether they wait or are at a priest. Further ones are OVERLOADED. */
export const CALLS_MAX = 11_024
/**
 * A frame is sent once it has this size: with one more body of the largest size it is still below
 * CITIZEN_FRAME_BYTES_MAX.
 */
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
/**
 * The most time for the welcome alone. It doubles after each round in which every address failed, so that a citizen
 * also gets in where priests need seconds to answer.
 */
export const WELCOME_MS_MAX = 5_000
/**
 * The first pause after all addresses have failed, and before a call is sent again. It doubles up to the second value.
 */
export const PAUSE_MS_MIN = 20
export const PAUSE_MS_MAX = 500
/**
 * Calls fail if all priests are full in so many rounds, which takes 150 to 300 ms. A program that closes one client and
 * opens another may come before its old connection has ended.
 */
export const FULL_ROUNDS = 5
/**
 * A watch ends when for this time some priests have refused the citizen and nobody has answered at the other addresses.
 * It is long enough for a priest to start again.
 */
export const REFUSED_MS = 5_000
/** A citizen switches from a priest that cannot help to another one at most once in this time. */
export const SWITCH_EVERY_MS = 500
/**
 * When the president's address could not be reached, the citizen stays with its priest, which forwards the calls, and
 * tries the address again after this time.
 */
export const PRESIDENT_RETRY_MS = 10_000
/**
 * How long a priest gets for the first attempt. Each further attempt that was too slow doubles it. A priest that is cut
 * off from the majority must not use up the whole deadline while another could help; and a slow parliament must not get
 * ever more repeated requests.
 */
export const FIRST_TIMEOUT_MS = 1_000
/**
 * The first attempt of a write gets at least so many times what the last write took. Each attempt that is given up
 * still becomes a decree, so on slow disks short attempts would only wait for each other.
 */
export const DECREE_TIMEOUTS = 3
/** A priest that answers later than this after its timeout has lost the request, or is gone. */
export const GRACE_MS = 500
/**
 * After this much silence a citizen that waits for an answer asks its priest for the status. After as much again it
 * sends its calls to another priest.
 */
export const PROBE_MS = 200
/** The same for the connection of watches, on which silence is usual. */
export const WATCH_PROBE_MS = 1_000
/** Both double after each false alarm, up to this many times their length, and halve after each calm time. */
export const PATIENCE_FACTOR_MAX = 8
export const CALM_MS = 60_000
/** While a frame of more than this size may be on its way to a priest, the priest cannot answer. */
export const LARGE_FRAME_BYTES = 64 * 1024
/** How fast such a frame travels at least: 1 Mbit/s. */
export const SLOW_BYTES_PER_MS = 125
/**
 * The most time that other calls get for the sake of one that is sent again because nothing was heard after it. A large
 * answer may be on its way: 1 MiB takes that long at 1 Mbit/s.
 */
export const SILENCE_MS_MAX = 8_000
/**
 * Priests are asked to answer this long before the deadline (at most a tenth of it), so that the answer arrives in
 * time.
 */
export const MARGIN_MS = 100

/**
 * The pause before the next attempt, in ms.
 * @param failures attempts that have failed so far, from 0; each doubles the pause, up to PAUSE_MS_MAX
 * @param chance from [0, 1): half of the pause is random, so that many citizens do not all return at the same time
 */
export const retryPauseMs = (failures: number, chance: number): number =>
  Math.min(PAUSE_MS_MAX, PAUSE_MS_MIN * 2 ** failures) * (0.5 + chance / 2)

/**
 * A priest tells its watchers every 5 s that they have seen everything, as long as it hears a president. After this
 * time without a word they ask another one, ms.
 */
export const WATCH_SILENCE_MS = 12_000
/** The connection for watches is kept for this time after the last of them has ended, ms. */
export const WATCH_IDLE_MS = 10_000
/**
 * The most bytes of changes that wait for a program that reads them slowly. Then they are dropped, and it gets a fresh
 * state when it reads on.
 */
export const WATCH_LAG_BYTES_MAX = 4 * 1024 * 1024

/** A mirror is in touch while a majority has confirmed that it has everything that had passed this long ago, ms. */
export const IN_TOUCH_MS = 5_000
/** How often a citizen with mirrors asks for that, ms. */
export const CONFIRM_EVERY_MS = 1_000
/**
 * How long a priest gets for it at first, ms. A change of president fits into this time, and afterwards there is time
 * to ask another priest before the mirror is out of touch.
 */
export const CONFIRM_TIMEOUT_MS = 1_500
