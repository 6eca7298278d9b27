/** Where a watch is. Users store it as a cursor, so its text must stay readable for all later releases. */
export interface Place {
  /** Null for a bare number, which counts in any parliament. */
  readonly parliament: string | null
  /** All changes up to this decree were handled. Null within a state, which has to begin again. */
  readonly decree: number | null
}

/** It begins with a letter, so that nothing takes it for a number, and needs no escapes in a URL or a shell. */
export const cursorOf = (parliament: string | null, decree: number | null): string =>
  `p${parliament}.${decree ?? 'state'}`

/** A cursor that was kept in a file may come back with a line end, a byte order mark, or the quotes of JSON. */
const CURSOR = /^"?p([0-9a-f]{32})\.(?:(\d{1,16})|state)"?$/

/** Reads the option `after` of a watch. @returns null if it is neither a cursor nor the number of a decree */
export function placeOf(after: unknown): Place | null {
  if (typeof after === 'number')
    return Number.isSafeInteger(after) && after >= 0 ? { parliament: null, decree: after } : null
  const [, parliament, digits] = (typeof after === 'string' && CURSOR.exec(after.trim().toLowerCase())) || []
  if (parliament === undefined) return null
  if (digits === undefined) return { parliament, decree: null }
  return Number.isSafeInteger(Number(digits)) ? { parliament, decree: Number(digits) } : null
}

/** A place within a decree, where a consumer is that has handled only a part of it. */
export interface CountedPlace extends Place {
  readonly decree: number
  /** So many changes of the next decree were handled too. */
  readonly count: number
}

/** A consumer stores `CURSOR+COUNT`. In the query of a URL, that plus becomes a space unless it is escaped. */
const COUNT = /[+ ](\d{1,9})(?="?$)/

/**
 * Reads the option `after` of a history.
 * @returns null for anything else, also for the cursor of an unfinished state
 */
export function countedPlaceOf(after: unknown): CountedPlace | null {
  const [cursor, count = 0] = typeof after === 'string' ? after.trim().split(COUNT) : [after]
  const place = placeOf(cursor)
  return place === null || place.decree === null ? null : { ...place, decree: place.decree, count: Number(count) }
}
