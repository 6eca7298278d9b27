import type { Citizen, Got } from '@paxon/citizen'

/** So many rows has a page. */
export const ROWS = 25
/** A value may have a mebibyte. So much of it is kept for a row. */
const LETTERS_MAX = 200

export type KeyRow =
  /** It stands for all keys that begin with it, and ends with a slash. */
  | { readonly key: string; readonly isFolder: true }
  | {
      readonly key: string
      readonly isFolder: false
      readonly version: number
      /** The beginning of the value. */
      readonly value: string
      readonly ttl: Ttl | null
      readonly lease: number | null
    }

/** What was left of a time to live when it was read. */
export interface Ttl extends Pick<KeyQuestion, 'ballot'> {
  readonly leftMs: number
  readonly readAt: number
}

/** The time of a key stands still while nobody presides. */
export const leftOf = ({ leftMs, readAt, ballot }: Ttl, now: number): number =>
  ballot === null ? leftMs : leftMs - (now - readAt)

export interface KeyPage {
  readonly rows: readonly KeyRow[]
  /** Where the next page begins; null for the last one. */
  readonly next: string | null
}

export interface KeyQuestion {
  readonly prefix: string
  /** The `next` of the page before; null for the first. */
  readonly from: string | null
  /** Without a majority only `local` is answered. */
  readonly level: 'linearizable' | 'local'
  /** Rows that were read before. Their values are not read again unless they have changed. */
  readonly known: readonly KeyRow[]
  /** Of the president; null while nobody presides. When it changes, times to live are read again. */
  readonly ballot: string | null
  readonly now: () => number
}

/**
 * Reads one page. Where the keys with the prefix do not fit on one, those with a further slash are gathered in folders.
 * It skips over each folder, so it costs the same among a million keys as among a hundred.
 */
export async function readKeys(citizen: Citizen, question: KeyQuestion): Promise<KeyPage> {
  const { prefix, level, known, ballot, now } = question
  /** The version of each key, and null for a folder. */
  const found = new Map<string, number | null>()
  for (let from = question.from; found.size <= ROWS; ) {
    const range = from === null ? { prefix } : { prefix, from }
    const { entries, next } = await citizen.page(range, { values: false, limit: ROWS + 1, level })
    const hasFolders = from !== null || entries.length > ROWS
    for (const { key, version } of entries) {
      const end = hasFolders ? key.indexOf('/', prefix.length) : -1
      found.set(end < 0 ? key : key.slice(0, end + 1), end < 0 ? version : null)
      // A zero follows the slash among the characters.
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
    const value = got.value.length > LETTERS_MAX ? `${got.value.slice(0, LETTERS_MAX)}…` : got.value
    const ttl = got.ttlMs === undefined ? null : { leftMs: got.ttlMs, readAt: now(), ballot }
    return [{ key, isFolder: false, version: got.version, value, ttl, lease: got.lease ?? null }]
  })
  return { rows: (await Promise.all(rows)).flat(), next: all[ROWS]?.[0] ?? null }
}

/** What a change of a key rests on. The version is null for a key that does not exist. */
export type Basis = Pick<Got, 'version' | 'lease'>

/**
 * Writes or deletes a key, unless somebody has changed it since it was read. It keeps its lease and its time to live.
 * @param value null deletes it
 * @param ttlMs only for a key that does not exist yet
 * @returns the number of the decree; null if the key has changed, and nothing was written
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
  // Below feature level 4 a read does not tell the lease. `keepTtl` is refused there, so no lease is lost.
  const step = value === null ? { delete: key } : { put: key, value, lease, keepTtl: true }
  const isSame = version === null ? { key, is: null } : { key, version }
  const { ok, decree } = await citizen.transact({ if: [isSame], then: [step] })
  return ok ? decree : null
}

/**
 * How the lines of a value end. A text field turns each end into `\n`, so they have to be put back.
 * @returns null where they differ, and an edit would change lines that nobody has touched
 */
export function lineEndOf(value: string): string | null {
  const ends = new Set(value.match(/\r\n|\r|\n/g))
  return ends.size > 1 ? null : ([...ends][0] ?? '\n')
}
