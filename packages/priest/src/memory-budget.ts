import { type KeyValueLaw, MEMORY_MAX_DEFAULT } from '@paxon/law'

/*
 * How the heap is divided, where L is the store's memory limit. The heap is at least 2 L. The store and the data kept
 * for clients may together use 11/8 L. The rest is for requests, connections and the garbage collector.
 *
 * The data kept for clients is watches, and old copies of the store that snapshots and paginated lists still read.
 * Watches have priority, since their memory cannot be taken back. bench/scenarios/client-memory.js measures the worst
 * cases.
 */

type Store = Pick<KeyValueLaw, 'use'>

/**
 * The size that the memory budgets are fractions of: the largest of the store's limit, the default limit and the
 * store's current usage. The heap must be big enough for each of these, even if the limit was lowered or there is none.
 */
const scaleOf = ({ use }: Store): number => Math.max(MEMORY_MAX_DEFAULT, use.limitBytes ?? 0, use.usedBytes)

/**
 * The most memory for all watches together: 32 MiB at the default limit. The old copies of the store that paginated
 * lists read get the same amount.
 */
export const shareOf = (store: Store): number => scaleOf(store) / 4

/** The memory for watches and old copies of the store together: 48 MiB if the store is full at the default limit. */
export const roomBeside = (store: Store): number => (11 / 8) * scaleOf(store) - store.use.usedBytes
