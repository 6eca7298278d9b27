/**
 * What the decrees, frames and records of a parliament may look like. A priest must not use a form that another priest
 * cannot read: the two would answer the same decree differently. So the level is a part of the replicated state, and a
 * decree raises it once every priest supports the next one. docs/internals/PROTOCOL.md has the rules.
 *
 * - 1: the first release.
 * - 2: sessions have ids that cannot repeat, and the key-value law limits the memory of its keys and values.
 * - 3: the law is saved as snapshots, so that ledgers can be cut; and the key-value law has transactions, leases and
 *   locks.
 * - 4: priests can be added to the roll and removed from it; and the key-value law has keys that expire, and counters.
 * - 5: the key-value law limits the memory of prefixes.
 * - 6: decrees have dates, and a law of the user's own can be changed safely.
 * - 7: answers that nobody acknowledges expire, a law can have revisions, and Success may wait for the next proposal.
 * - 8: sweeps may lie a minute apart, priests tell each other what a copy of their history needs, values may be
 *   attached to their JSON, and the chain of a ledger builds on its checksums.
 * - 9: the state has accounts, and writes can be chained.
 */
export const FIRST_LEVEL = 1
/** The highest level that this program supports. */
export const LATEST_LEVEL = 9
/** From this level on a decree can set the memory limit of the key-value law. */
export const MEMORY_LIMIT_LEVEL = 2
/** From this level on the key-value law has transactions. */
export const TRANSACTIONS_LEVEL = 3
/** From this level on the key-value law has leases and locks, and other questions than `get`. */
export const LEASES_LEVEL = 3
/** From this level on snapshots are saved, and ledgers may be cut: an older priest could never catch up with one. */
export const SNAPSHOTS_LEVEL = 3
/** From this level on the names on the roll may change. */
export const MEMBERSHIP_LEVEL = 4
/** From this level on locks can be shared, stolen, freed and listed. */
export const LOCK_MODES_LEVEL = 4
/** From this level on keys may expire and be incremented, and leases have room above the memory limit. */
export const EXPIRY_LEVEL = 4
/** From this level on sessions and leases may have an owner, without which rights could not protect them. */
export const RIGHTS_LEVEL = 4
/** From this level on a president notes its date in the decrees that can change a key. */
export const DATES_LEVEL = 6
/** From this level on a decree can limit the memory of the keys with a prefix. */
export const PREFIX_LIMITS_LEVEL = 5
/** From this level on a law of the user's own has terms, and ledgers keep the digests that a majority has shared. */
export const TERMS_LEVEL = 6
/** From this level on a decree can drop old answers from the sessions. */
export const FORGETTING_LEVEL = 7
/** From this level on the terms have a revision, which a migration raises. */
export const REVISIONS_LEVEL = 7
/** From this level on sweeps are rare while no key is due, and a new ledger copies the history of the others. */
export const HISTORY_LEVEL = 8
/** From this level on the key-value law reads and writes the form of attached-texts.ts. */
export const ATTACHED_LEVEL = 8
/** From this level on the chain of a ledger takes the checksum of a long record in place of its bytes. */
export const SHORT_CHAIN_LEVEL = 8
/** From this level on a condition of a transaction can name an earlier petition of its session. */
export const CHAINS_LEVEL = 9
/** From this level on decrees can add accounts, and requests have the stamps of these. */
export const ACCOUNTS_LEVEL = 9
