import type { KeyBounds } from './range-condition.ts'

/**
 * The common types of this folder's tables: `OPERATIONS`, `STEPS` and `QUESTIONS`. Other packages use their rows
 * instead of naming operations themselves. Nothing in this folder needs the law's state, so clients can load it alone.
 * docs/internals/HACKING.md says how to add a row.
 */

export interface Row<T> {
  /**
   * The feature level that introduced this operation, step or question. Below it, the law treats its name as unknown.
   */
  readonly level: number
  /** Returns everything that the request reads and writes. The caller's rights must allow each access. */
  accesses(of: T): readonly Access[]
}

/** What kind of thing a request reads or writes, worded for the message that denies access. */
export type Subject = 'the key' | 'the lock' | 'the keys with the prefix' | 'the locks with the prefix'

export type Access =
  /** A write includes a read, since its answer may show the value. */
  | { readonly kind: 'read' | 'write'; readonly subject: Subject; readonly name: string }
  /** Reads the keys with `prefix` from `from` (inclusive) to `to` (exclusive). */
  | { readonly kind: 'range'; readonly prefix: string; readonly from: string; readonly to: string }
  /** Creates a lease, which is useful only to a client that may write. */
  | { readonly kind: 'lease' }
  /**
   * An administrative action, which needs the parliament's main secret. `what` completes the error message "may not …".
   */
  | { readonly kind: 'govern'; readonly what: string }

export const reads = (subject: Subject, name: string): Access[] => [{ kind: 'read', subject, name }]
export const readsRange = ({ prefix = '', from, to }: KeyBounds): Access[] =>
  from === undefined || to === undefined
    ? reads('the keys with the prefix', prefix)
    : [{ kind: 'range', prefix, from, to }]
export const writes = (subject: Subject, name: string): Access[] => [{ kind: 'write', subject, name }]

/**
 * The fields that are printed for an operation, with their types. They are validated when a message trace is read from
 * a file.
 */
export type Shown<T> = {
  readonly [Field in T extends unknown ? keyof T : never]?: 'string' | 'number'
}

/** The names of the rows of a table, in their order. */
export const namesOf = <Table extends object>(table: Table) => Object.keys(table) as (keyof Table & string)[]
