import type { KeyChange } from '@paxon/law'
import type { Entry } from '../keys/list.ts'

/** An event of a watch, as of its `decree`. To resume after it, give its `cursor` as the option `after`. */
export type WatchEvent<Value = string, Change = KeyChange> =
  /** All watched keys as of a decree. A large state is split over several events. */
  | {
      readonly kind: 'state'
      readonly decree: number
      readonly cursor: string
      readonly entries: readonly Entry<Value>[]
      /** True for the first event of a state. Discard what you knew: some changes may have been skipped. */
      readonly first: boolean
      /** True if more events of this state follow. */
      readonly more: boolean
      /** Set if no majority confirmed this initial state within 3 s, so it may be stale. The later changes follow. */
      readonly unconfirmed?: true
    }
  /** All changes that one decree made. The `value` of a deleted key is null. */
  | { readonly kind: 'change'; readonly decree: number; readonly cursor: string; readonly changes: readonly Change[] }
  /** Reports that nothing else has changed up to this decree. Sent every 5 s. */
  | { readonly kind: 'seen'; readonly decree: number; readonly cursor: string }
