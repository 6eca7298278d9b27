import type { ManualClock, MemoryHub } from '@paxon/messenger'
import type { Name } from '@paxon/synod'

/** What hosts, gods and citizens use of the island that they are on. */
export interface Surroundings {
  readonly clock: ManualClock
  readonly hub: MemoryHub
  readonly chance: () => number
  readonly names: readonly Name[]
  until(isTrue: () => boolean, ms?: number): Promise<void>
}
