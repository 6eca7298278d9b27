import { type KeyValueLaw, MEMORY_MAX_DEFAULT } from '@paxon/law'

/*
 * How the heap is divided. The heap is at least twice the store's memory limit. The store and everything kept for
 * clients may together use 11/8 of that limit. The rest is for requests, connections and the garbage collector.
 *
 * Of what is kept for clients, watches come first, since their memory cannot be taken back. Then come the old copies of
 * the store that snapshots and paginated lists still read. bench/scenarios/client-memory.js measures the worst cases.
 */

type Store = Pick<KeyValueLaw, 'use'>

/**
 * The size that the budgets scale with: the store's memory limit, but at least the default limit and the store's usage.
 * Lowering the limit does not shrink the heap, and a store without a limit must have a heap that fits it.
 */
const scaleOf = ({ use }: Store): number => Math.max(MEMORY_MAX_DEFAULT, use.limitBytes ?? 0, use.usedBytes)

/**
 * The most memory for all watches together: 32 MiB at the default limit. The old copies of the store that paginated
 * lists read get the same amount.
 */
export const shareOf = (store: Store): number => scaleOf(store) / 4

/** The memory for watches and old copies of the store together: 48 MiB if the store is full at the default limit. */
export const roomBeside = (store: Store): number => (11 / 8) * scaleOf(store) - store.use.usedBytes
