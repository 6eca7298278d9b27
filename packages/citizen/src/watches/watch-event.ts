import type { KeyChange } from '@paxon/law'
import type { Entry } from '../keys/list.js'

/** What a watch yields. Each event shows the keys as of its `decree`, and `after` takes its `cursor`. */
export type WatchEvent<Value = string, Change = KeyChange> =
  /** What there is as of a decree. A long state comes in several events. */
  | {
      readonly kind: 'state'
      readonly decree: number
      readonly cursor: string
      readonly entries: readonly Entry<Value>[]
      /** Here a state begins. Forget what you knew: some changes may have been left out. */
      readonly first: boolean
      /** More of this state follows. */
      readonly more: boolean
      /** No majority has confirmed this first state in time, so it may be old. The changes since then follow. */
      readonly unconfirmed?: true
    }
  /** All that one decree has changed. The `value` of a deleted key is null. */
  | { readonly kind: 'change'; readonly decree: number; readonly cursor: string; readonly changes: readonly Change[] }
  /** Nothing else has changed up to this decree. It comes every 5 s. */
  | { readonly kind: 'seen'; readonly decree: number; readonly cursor: string }
