/** A watch's position. Users store it as a cursor string, so all later releases must be able to parse that format. */
export interface WatchPosition {
  /** The parliament's id; null for a bare decree number, which is valid in any parliament. */
  readonly parliament: string | null
  /**
   * All changes up to this decree were handled. Null if the consumer was partway through a full listing of the watched
   * keys, which must then be read again.
   */
  readonly decree: number | null
}

/**
 * Formats a cursor. It starts with a letter so that it is not mistaken for a number, and needs no escaping in URLs or
 * shells.
 */
export const cursorOf = (parliament: string | null, decree: number | null): string =>
  `p${parliament}.${decree ?? 'state'}`

/**
 * A cursor stored in a file may come back with JSON quotes, or with a newline or byte order mark, which `trim` removes.
 */
const CURSOR = /^"?p([0-9a-f]{32})\.(?:(\d{1,16})|state)"?$/

/**
 * Reads the option `after` of a watch.
 *
 * @returns null if it is neither a cursor nor the number of a decree
 */
export function placeOf(after: unknown): WatchPosition | null {
  if (typeof after === 'number')
    return Number.isSafeInteger(after) && after >= 0 ? { parliament: null, decree: after } : null
  const [, parliament, digits] = (typeof after === 'string' && CURSOR.exec(after.trim().toLowerCase())) || []
  if (parliament === undefined) return null
  if (digits === undefined) return { parliament, decree: null }
  return Number.isSafeInteger(Number(digits)) ? { parliament, decree: Number(digits) } : null
}

/** A position within a decree, for a consumer that has handled only some of its changes. */
export interface CountedPosition extends WatchPosition {
  readonly decree: number
  /** How many changes of the next decree were also handled. */
  readonly count: number
}

/** Matches the end of `CURSOR+COUNT`. A space is accepted too, since an unescaped plus in a URL query becomes one. */
const COUNT = /[+ ](\d{1,9})(?="?$)/

/**
 * Parses the `after` option of a read of past changes.
 *
 * @returns null if it is invalid, or a cursor that names no decree
 */
export function countedPlaceOf(after: unknown): CountedPosition | null {
  const [cursor, count = 0] = typeof after === 'string' ? after.trim().split(COUNT) : [after]
  const place = placeOf(cursor)
  return place === null || place.decree === null ? null : { ...place, decree: place.decree, count: Number(count) }
}
