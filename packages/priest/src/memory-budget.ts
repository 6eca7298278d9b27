import { type KeyValueLaw, MEMORY_MAX_DEFAULT } from '@paxon/law'

/*
 * How the heap is shared. It is at least twice the memory limit of the store. The store and all that is kept for
 * clients beside it may take 11/8 of that limit together, and the rest is for requests, connections and the garbage
 * collector. Watches are served first, since they cannot be taken back; then the earlier states that snapshots and the
 * pages of lists still need. bench/scenarios/client-memory.js measures the worst cases.
 */

type Store = Pick<KeyValueLaw, 'use'>

/** A lower limit than the default does not mean a smaller heap. Without a limit the heap must have grown with the store. */
const scaleOf = ({ use }: Store): number => Math.max(MEMORY_MAX_DEFAULT, use.limitBytes ?? 0, use.usedBytes)

/** The most memory for all watches, and likewise for the states of all lists: 32 MiB at the default limit. */
export const shareOf = (store: Store): number => scaleOf(store) / 4

/** The memory for all that is kept beside the store: 48 MiB if it is full at the default limit. */
export const roomBeside = (store: Store): number => (11 / 8) * scaleOf(store) - store.use.usedBytes
