// Options for other parts of Paxon. They are symbols that `paxon` does not export.

/**
 * Makes `list` keep the priest's snapshot of the keys alive with a timer. Normally the snapshot expires if the reader
 * pauses for a minute, as the CLI may when its output pipe is full.
 */
export const HELD_VIEW = Symbol('held view')

/** Marks a watch that a priest relays to an HTTP caller, and the citizen through which it relays their calls. */
export const RELAYED = Symbol('relayed')

/**
 * An abort reason for the write of an HTTP caller that has hung up. The write is not retried. If it has not been sent
 * yet, it still gets one attempt, since a caller may send a write without waiting for the answer.
 */
export const NO_RETRY = Symbol('no retry')
