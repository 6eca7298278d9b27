import type { Stored } from '../calls/law-calls.ts'

// The result types of a citizen's basic calls.

/** The result of `put`. */
export interface Put {
  /** The number of the decree that wrote the value. */
  readonly decree: number
  /** The new version of the key, for `cas` with `ifVersion`. It equals `decree`. */
  readonly version: number
}

/** The result of `delete`. */
export interface Deleted {
  /** The number of the decree. */
  readonly decree: number
  /** Whether the key existed. */
  readonly deleted: boolean
}

/** The result of `get`. */
export type Got<Value = string> = Stored<Value> & {
  /**
   * The answer reflects all decrees up to this number. Pass it as `atLeast` to read a state at least this recent
   * elsewhere.
   */
  readonly decree: number
  /** The name of the priest that answered. */
  readonly by: string
  /** The id of the key's lease, if any. */
  readonly lease?: number
}
