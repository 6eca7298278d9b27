// The limits of the key-value store. They decide what the law answers, so all priests must have the same ones: a change
// needs a new feature level. docs/reference/LIMITS.md has those that users meet.

/** The longest key, in bytes of UTF-8. */
export const KEY_BYTES_MAX = 1_024
/** The longest value, in bytes of UTF-8. */
export const VALUE_BYTES_MAX = 1_048_576
/** The longest time to live of a key: a year, also a leap year. */
export const KEY_TTL_MS_MAX = 366 * 86_400_000

/** The most conditions and operations that a transaction may have together. */
export const TRANSACTION_SIZE_MAX = 128

/** The most entries in one answer to a list. */
export const LIST_ENTRIES_MAX = 10_000
/** The most leases that one question renews. */
export const RENEWED_MAX = 1_000

/** The smallest memory limit: with less, hardly a value would fit. */
export const MEMORY_MAX_LEAST = 1024 * 1024
/** The most prefixes that may have a memory limit of their own. */
export const PREFIX_LIMITS_MAX = 64

/**
 * The memory limit of a parliament that is founded at feature level 2 or above. If the heap of V8 were full, each
 * priest would end, and would end again at each start. A priest on the smallest usual host, with 512 MiB, has a heap of
 * 256 MiB. The replicated state must not exceed half of it, since requests and the garbage collector need the rest.
 */
export const MEMORY_MAX_DEFAULT = 128 * 1024 * 1024
/**
 * From feature level 4 on, leases and locks may take this much memory however full the store is, so that too many keys
 * stop nobody who needs a lock. It is enough for 10,000 locks with short names, each with a lease of its own.
 */
export const LEASES_ROOM_BYTES = 8 * 1024 * 1024
/**
 * The most keys in a parliament of feature level 1, and in one that was raised from it, until a decree sets a memory
 * limit. The first release kept the keys in a Map, which could not take many more.
 */
export const KEYS_MAX = 8_000_000
/**
 * The most UTF-16 code units that all keys and values may have together in a parliament of feature level 1, and in one
 * that was raised from it, until a decree sets a memory limit.
 */
export const UNITS_MAX = 1_000_000_000
/**
 * How many keys one decree deletes at most, by transactions, by leases that end and by sweeps: a million at once would
 * hold up every priest.
 */
export const DELETED_MAX = 1_000
/** The most bytes that the answer to a transaction may have. */
export const TRANSACT_ANSWER_BYTES_MAX = 1.5 * 1024 * 1024

/** The shortest time to live of a lease: a parliament needs about a second to find another president. */
export const LEASE_TTL_MS_MIN = 1_000
/** The longest time to live of a lease: a day. */
export const LEASE_TTL_MS_MAX = 86_400_000
/** The longest name of a lock, and the longest value of who holds it, in bytes of UTF-8 as JSON without the quotes. */
export const LOCK_TEXT_BYTES_MAX = 1_024
/** The most that may hold a lock at the same time. */
export const PERMITS_MAX = 1_000

/** The most locks that a lease may hold or wait for: the answer to its renewal names those that it holds. */
export const LOCKS_OF_LEASE_MAX = 1_000
/** The most leases that may wait for a lock. */
export const WAITING_MAX = 10_000
