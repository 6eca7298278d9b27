/**
 * What the tables of this folder have in common: `OPERATIONS`, `STEPS` and `QUESTIONS`. Other packages read their rows
 * and name no operation themselves. Nothing in this folder needs the state of the law, so clients load it alone.
 * docs/internals/HACKING.md says how to add a row.
 */

export interface Row<T> {
  /** The feature level from which on the law knows it. Below that it is answered like any unknown name. */
  readonly level: number
  /** All that it reads and writes. An entry of the rights must be allowed each of these. */
  accesses(of: T): readonly Access[]
}

/** What a name stands for, as a refusal calls it. */
export type Subject = 'the key' | 'the lock' | 'the keys with the prefix' | 'the locks with the prefix'

export type Access =
  /** A write includes a read, since its answer may show the value. */
  | { readonly kind: 'read' | 'write'; readonly subject: Subject; readonly name: string }
  /** Reads the keys with a prefix that are not before `from`, and before `to`. */
  | { readonly kind: 'range'; readonly prefix: string; readonly from: string; readonly to: string }
  /** Begins a lease, which is of use only to somebody who may write. */
  | { readonly kind: 'lease' }
  /** Needs the secret of the parliament itself. `what` follows "may not" in the refusal. */
  | { readonly kind: 'govern'; readonly what: string }

export const reads = (subject: Subject, name: string): Access[] => [{ kind: 'read', subject, name }]
export const writes = (subject: Subject, name: string): Access[] => [{ kind: 'write', subject, name }]

/** The fields that the text for people shows, with their types. A reader of messagebooks checks these. */
export type Shown<T> = {
  readonly [Field in T extends unknown ? keyof T : never]?: 'string' | 'number'
}

/** The names of the rows of a table, in their order. */
export const namesOf = <Table extends object>(table: Table) => Object.keys(table) as (keyof Table & string)[]
