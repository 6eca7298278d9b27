/** Limits of frames and of what they carry. docs/reference/LIMITS.md and docs/internals/BOUNDS.md list them. */

/** One frame between priests. */
export const PEER_FRAME_BYTES_MAX = 16 * 1024 * 1024
/** The first frame each way between priests. */
export const HELLO_BYTES_MAX = 64 * 1024
/** One frame from a citizen. */
export const CITIZEN_FRAME_BYTES_MAX = 2 * 1024 * 1024
/** One frame to or from god. */
export const GOD_FRAME_BYTES_MAX = 256 * 1024
/** The JSON head of any frame. */
export const HEAD_BYTES_MAX = 1024 * 1024
/** Messages in one frame. */
export const MESSAGES_MAX = 4_096
/** Decrees in one run, and in all runs of one frame. */
export const RUN_MAX = 65_536
/** The bytes of one decree. */
export const DECREE_BYTES_MAX = 1_200_000
/** What an event takes of the room of its watch, beside the bytes of its body. */
export const EVENT_ROOM_BYTES = 100
/** A priest keeps a state for 60 s after its last page. A slow reader asks for one key after this time, ms. */
export const KEEP_STATE_MS = 20_000
/** The name, the host and the release of a client are each cut to so many characters. */
export const CLIENT_WORD_CHARS_MAX = 80
/** The leases that a hello names, and those that a question for clients asks about. */
export const LEASES_NAMED_MAX = 10_000
/** The id by which `more` gives room to all watches of a connection together, and the least such room. */
export const ALL_WATCHES = 0
export const WINDOW_BYTES = 128 * 1024

/**
 * A priest with less room on its disk takes no new writes. It equals the ledger's reserve, which a browser cannot
 * import.
 */
export const DISK_RESERVE_BYTES = 64 * 1024 * 1024
