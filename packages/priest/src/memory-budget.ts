import { type KeyValueLaw, MEMORY_MAX_DEFAULT } from '@paxon/law'

/*
 * How the heap is divided, where L is the store's memory limit. The heap is at least 2 L. The store, the index of
 * its idempotency records and the data kept for clients may together use 11/8 L. The rest is for requests, connections
 * and the garbage collector. The records themselves lie outside the heap (memory-check.ts).
 *
 * The data kept for clients is watches, and old copies of the store that snapshots and paginated lists still read.
 * Watches have priority, since their memory cannot be taken back. bench/scenarios/client-memory.js measures the worst
 * cases.
 */

type Store = Pick<KeyValueLaw, 'use'> & Partial<Pick<KeyValueLaw, 'recordUse'>>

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
export const roomBeside = (store: Store): number =>
  Math.max(0, (11 / 8) * scaleOf(store) - store.use.usedBytes - (store.recordUse?.heapBytes ?? 0))
