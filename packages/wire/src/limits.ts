/** Limits of frames and of what they carry. docs/reference/LIMITS.md lists those that users meet. */
import { drawable } from '@paxon/law'

/** The maximum size of a frame between priests. */
export const PEER_FRAME_BYTES_MAX = 16 * 1024 * 1024
/** The maximum size of the handshake frame between priests. */
export const HELLO_BYTES_MAX = 64 * 1024
/** The maximum size of a frame from a citizen. */
export const CITIZEN_FRAME_BYTES_MAX = 2 * 1024 * 1024
/** The maximum size of a frame to or from god (the supervisor). */
export const GOD_FRAME_BYTES_MAX = 256 * 1024
/** The maximum size of a frame's JSON header. */
export const HEAD_BYTES_MAX = 1024 * 1024
/** The maximum number of messages in a frame. */
export const MESSAGES_MAX = 4_096
/** The maximum number of decrees in a run (a consecutive range), and in a whole frame. */
export const RUN_MAX = 65_536
/** The maximum size of a decree, not counting the ballot that a write with a TTL names. */
export const DECREE_BYTES_MAX = 1_200_000
/** The flow-control credit that a watch event uses in addition to its body. */
export const EVENT_ROOM_BYTES = 100
/**
 * A priest keeps a copy of the store for a paged read until 60 s after the last page. After this long without a page, a
 * slow reader reads one key to keep that copy alive.
 */
export let KEEP_STATE_MS = 20_000
/** The maximum number of keys that one turn holds below feature level 11. */
export let TURN_KEYS_MAX = 32
/** The most keys and ranges that one turn holds from then on, and the bytes of their JSON together. */
export const WIDE_TURN_KEYS_MAX = 2_048
export const TURN_RANGES_MAX = 16
export const TURN_BYTES_MAX = 256 * 1024
/** A client's name, host and release are each truncated to this many characters. */
export const CLIENT_WORD_CHARS_MAX = 80
/** The maximum number of leases in a hello, or in a query for clients. */
export const LEASES_NAMED_MAX = 10_000
/**
 * A `more` request with this id grants flow-control credit to the whole connection rather than one watch. The
 * connection's window is at least `WINDOW_BYTES`.
 */
export const ALL_WATCHES = 0
export let WINDOW_BYTES = 128 * 1024

/**
 * With less free disk space, a priest refuses new writes. Duplicates the ledger's reserve, which browsers cannot
 * import.
 */
export const DISK_RESERVE_BYTES = 64 * 1024 * 1024

drawable((draw) => {
  KEEP_STATE_MS = draw('KEEP_STATE_MS', KEEP_STATE_MS)
  TURN_KEYS_MAX = draw('TURN_KEYS_MAX', TURN_KEYS_MAX)
  WINDOW_BYTES = draw('WINDOW_BYTES', WINDOW_BYTES)
})
