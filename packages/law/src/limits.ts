// The limits of the key-value store. They affect the law's answers, so all priests must have the same ones, and a
// change needs a new feature level. docs/reference/LIMITS.md lists those that users meet.
import { drawable } from './drawn-limits.ts'

/** The longest key, in bytes of UTF-8. */
export const KEY_BYTES_MAX = 1_024
/** The longest value, in bytes of UTF-8. */
export const VALUE_BYTES_MAX = 1_048_576
/** The longest TTL of a key: 366 days. */
export const KEY_TTL_MS_MAX = 366 * 86_400_000

/** The most conditions and operations that a transaction may have together. */
export const TRANSACTION_SIZE_MAX = 2_048
/** The same below feature level 10. */
export const SHORT_TRANSACTION_SIZE_MAX = 128
/** The most keys that the range conditions of one transaction may cover together. Every priest visits each of them. */
export const RANGE_KEYS_MAX = 10_000

/** The most entries in one answer to a list. */
export let LIST_ENTRIES_MAX = 10_000
/** The maximum number of leases in one renewal. */
export let RENEWED_MAX = 1_000

/** The smallest memory limit: with less, hardly a value would fit. */
export const MEMORY_MAX_LEAST = 1024 * 1024
/** The most prefixes that may have a memory limit of their own. */
export const PREFIX_LIMITS_MAX = 4_096
/** The same below feature level 11. So many prefixes may have any length. */
export const FEW_PREFIX_LIMITS_MAX = 64
/** The maximum total size of more prefixes than that, as JSON. All of them must fit into one status. */
export const LIMITED_PREFIXES_BYTES_MAX = 256 * 1024
/** The most quotas in a short list, such as a routine status or the entry of one account. It has the fullest ones. */
export const QUOTAS_LISTED_MAX = 64

/**
 * The default memory limit of a parliament founded at feature level 2 or above. If V8's heap filled up, every priest
 * would crash, and crash again at each start. The smallest common host, with 512 MiB, gives a heap of 256 MiB. The
 * replicated state must not exceed half of it, since requests and the garbage collector need the rest.
 */
export const MEMORY_MAX_DEFAULT = 128 * 1024 * 1024
/**
 * From feature level 4 on, leases and locks may use this much memory however full the store is, so that too many keys
 * cannot block locking. It is enough for 10,000 locks with short names, each with its own lease.
 */
export const LEASES_ROOM_BYTES = 8 * 1024 * 1024
/**
 * The maximum number of keys in a parliament founded at feature level 1, until a decree sets a memory limit. The first
 * release kept the keys in a Map, which could not hold many more.
 */
export const KEYS_MAX = 8_000_000
/**
 * The maximum UTF-16 code units of all keys and values in a parliament founded at feature level 1, until a decree sets
 * a memory limit.
 */
export const UNITS_MAX = 1_000_000_000
/**
 * The maximum number of keys that one decree deletes through a transaction, a lease's end or TTL expiry. Deleting a
 * million in one decree would stall every priest.
 */
export const DELETED_MAX = 1_000
/** The most bytes that the answer to a transaction may have. */
export const TRANSACT_ANSWER_BYTES_MAX = 1.5 * 1024 * 1024

/** The shortest TTL of a lease. A shorter one would not outlast an election, which takes about a second. */
export const LEASE_TTL_MS_MIN = 1_000
/** The longest time to live of a lease: a day. */
export const LEASE_TTL_MS_MAX = 86_400_000
/** The maximum size of a lock's name or a holder's value, in UTF-8 bytes of its JSON without the quotes. */
export const LOCK_TEXT_BYTES_MAX = 1_024
/** The maximum number of concurrent holders of a lock. */
export const PERMITS_MAX = 1_000

/**
 * The maximum number of locks that a lease may hold or wait for. It bounds a renewal's answer, which lists those held.
 */
export const LOCKS_OF_LEASE_MAX = 1_000
/** The most leases that may wait for a lock. */
export const WAITING_MAX = 10_000

/** How long the law remembers an operation that must take effect only once, in ms. */
export const RECORD_MS = 600_000
/** The memory for these records, unless a decree sets another budget. It is apart from the memory limit of the store. */
export const RECORDS_BYTES_MAX = 64 * 1024 * 1024
/** The largest budget that a decree can set. Records have addresses of 32 bits. */
export const RECORDS_BYTES_MOST = 2 * 1024 * 1024 * 1024
/** The further memory for the records of locks and leases, so that writes never shut out a lock. */
export const LEASE_RECORDS_BYTES_MAX = 8 * 1024 * 1024
/** The longest answer that such a record keeps, in characters of JSON. */
export const KEPT_RESULT_CHARS_MAX = 4_096

drawable((draw) => {
  LIST_ENTRIES_MAX = draw('LIST_ENTRIES_MAX', LIST_ENTRIES_MAX)
  RENEWED_MAX = draw('RENEWED_MAX', RENEWED_MAX)
})
