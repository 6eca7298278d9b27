import type { Citizen, Got } from '@paxon/citizen'
import { abridged } from './value-texts.ts'

/** Rows per page. */
export const ROWS = 25
/** How many characters of a value a row keeps. A value can be 1 MiB. */
const LETTERS_MAX = 200

export type KeyRow =
  /** A folder: `key` is a prefix that ends with a slash. */
  | { readonly key: string; readonly isFolder: true }
  | {
      readonly key: string
      readonly isFolder: false
      readonly version: number
      /** The value, truncated. */
      readonly value: string
      readonly ttl: Ttl | null
      readonly lease: number | null
    }

/** A key's remaining TTL at `readAt`. */
export interface Ttl extends Pick<KeyQuestion, 'ballot'> {
  readonly leftMs: number
  readonly readAt: number
}

/** Returns the remaining TTL at `now`. TTLs do not run down while there is no president. */
export const leftOf = ({ leftMs, readAt, ballot }: Ttl, now: number): number =>
  ballot === null ? leftMs : leftMs - (now - readAt)

export interface KeyPage {
  readonly rows: readonly KeyRow[]
  /** Where the next page begins; null for the last one. */
  readonly next: string | null
}

export interface KeyQuestion {
  readonly prefix: string
  /** The previous page's `next`; null for the first page. */
  readonly from: string | null
  /** The read level. Without a majority, only `local` reads are answered. */
  readonly level: 'linearizable' | 'local'
  /** Previously read rows, whose values are reread only if they changed. */
  readonly known: readonly KeyRow[]
  /** The president's ballot, or null without a president. When it changes, TTLs are reread. */
  readonly ballot: string | null
  readonly now: () => number
}

/**
 * Reads one page of keys. If the keys under the prefix exceed a page, those with a further slash are grouped into
 * folders. Folder contents are skipped, so a million keys cost no more than a hundred.
 */
export async function readKeys(citizen: Citizen, question: KeyQuestion): Promise<KeyPage> {
  const { prefix, level, known, ballot, now } = question
  /** The version of each key, and null for a folder. */
  const found = new Map<string, number | null>()
  for (let from = question.from; found.size <= ROWS;) {
    const range = from === null ? { prefix } : { prefix, from }
    const { entries, next } = await citizen.page(range, { values: false, limit: ROWS + 1, level })
    const hasFolders = from !== null || entries.length > ROWS
    for (const { key, version } of entries) {
      const end = hasFolders ? key.indexOf('/', prefix.length) : -1
      found.set(end < 0 ? key : key.slice(0, end + 1), end < 0 ? version : null)
      // Skip past the folder: `0` is the character after `/`.
      from = end < 0 ? key : `${key.slice(0, end)}0`
    }
    if (next === null) break
  }
  const all = [...found]
  const rows = all.slice(0, ROWS).map(async ([key, version]): Promise<KeyRow[]> => {
    if (version === null) return [{ key, isFolder: true }]
    const same = known.find((row) => row.key === key)
    if (same?.isFolder === false && same.version === version && (same.ttl === null || same.ttl.ballot === ballot))
      return [same]
    const got = await citizen.get(key, { level })
    if (got.value === null) return []
    const value = abridged(got.value, LETTERS_MAX)
    const ttl = got.ttlMs === undefined ? null : { leftMs: got.ttlMs, readAt: now(), ballot }
    return [{ key, isFolder: false, version: got.version, value, ttl, lease: got.lease ?? null }]
  })
  return { rows: (await Promise.all(rows)).flat(), next: all[ROWS]?.[0] ?? null }
}

/** The state of a key that a conditional write expects. `version` is null if the key does not exist. */
export type Basis = Pick<Got, 'version' | 'lease'>

/**
 * Writes or deletes a key, unless it has changed since it was read. The key keeps its lease and TTL.
 * @param value null to delete the key
 * @param ttlMs applies only to a new key
 * @returns the decree number, or null if the key had changed and nothing was written
 */
export async function changeKey(
  citizen: Citizen,
  key: string,
  { version, lease }: Basis,
  value: string | null,
  ttlMs?: number,
): Promise<number | null> {
  if (version === null && value !== null) {
    const { ok, decree } = await citizen.cas(key, { ifAbsent: true, to: value, ttlMs })
    return ok ? decree : null
  }
  const step = value === null ? { delete: key } : { put: key, value, lease, keepTtl: true }
  const isSame = version === null ? { key, is: null } : { key, version }
  const { ok, decree } = await citizen.transact({ if: [isSame], then: [step] })
  return ok ? decree : null
}

/**
 * Returns the line ending that `value` uses. A text field normalizes endings to `\n`, so they must be restored.
 * @returns null for mixed endings, where saving would change unedited lines
 */
export function lineEndOf(value: string): string | null {
  const ends = new Set(value.match(/\r\n|\r|\n/g))
  return ends.size > 1 ? null : ([...ends][0] ?? '\n')
}
