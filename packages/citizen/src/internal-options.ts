// Options for other parts of Paxon. They are symbols that `paxon` does not export.

/**
 * Makes `list` keep the priest's snapshot of the keys alive with a timer. Normally the snapshot expires if the reader
 * pauses for a minute, as the CLI may when its output pipe is full.
 */
export const HELD_VIEW = Symbol('held view')

/** Makes `list` and `page` give a `lifetime` to the keys that have a lease or a TTL. */
export const LIFETIMES = Symbol('lifetimes')

/** Marks a watch that a priest relays to an HTTP caller, and the citizen through which it relays their calls. */
export const RELAYED = Symbol('relayed')

/** Makes `past` read each key as of a decree of its own. Its value is an `EachBefore`. */
export const EACH_BEFORE = Symbol('each before')
