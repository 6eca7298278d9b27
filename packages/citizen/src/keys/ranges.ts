import { isBefore, type KeyBounds } from '@paxon/law'
import { quoted } from '@paxon/wire'

// Queues, turns and conflicts take ranges beside keys. There a range has a name that no key can have.

/** The second half of a surrogate pair, with which no key can begin. */
const RANGE_MARK = '\udc00'

export const nameOfRange = ({ prefix, from, to }: KeyBounds): string =>
  RANGE_MARK + JSON.stringify({ prefix, from, to })

/** Returns the range that a name stands for; null for a key. */
export const rangeNamed = (name: string): KeyBounds | null =>
  name.startsWith(RANGE_MARK) ? JSON.parse(name.slice(RANGE_MARK.length)) : null

/** Describes a key or a range for an error. */
export const textOfName = (name: string): string =>
  name.startsWith(RANGE_MARK) ? `the range ${name.slice(RANGE_MARK.length)}` : quoted(name)

export const isInRange = ({ prefix = '', from = '', to }: KeyBounds, key: string): boolean =>
  key.startsWith(prefix) && !isBefore(key, from) && (to === undefined || isBefore(key, to))
