import { type KeyValueLaw, MEMORY_MAX_DEFAULT } from '@paxon/law'

/*
 * How the heap is divided. The heap is at least twice the store's memory limit. The store and everything kept for
 * clients may together use 11/8 of that limit; the rest is for requests, connections and the garbage collector. Watches
 * have priority, since they cannot be revoked; then come the old states that snapshots and paginated lists still need.
 * bench/scenarios/client-memory.js measures the worst cases.
 */

type Store = Pick<KeyValueLaw, 'use'>

/**
 * The size that budgets scale with. A limit below the default does not imply a smaller heap, and without a limit the
 * heap must have grown with the store.
 */
const scaleOf = ({ use }: Store): number => Math.max(MEMORY_MAX_DEFAULT, use.limitBytes ?? 0, use.usedBytes)

/** The most memory for all watches, and likewise for the states of all lists: 32 MiB at the default limit. */
export const shareOf = (store: Store): number => scaleOf(store) / 4

/** The memory for everything kept besides the store: 48 MiB if the store is full at the default limit. */
export const roomBeside = (store: Store): number => (11 / 8) * scaleOf(store) - store.use.usedBytes
