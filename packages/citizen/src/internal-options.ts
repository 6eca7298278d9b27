// Options for other parts of Paxon. They are symbols that `paxon` does not export.

/**
 * Makes `list` keep the priest's copy of the state alive by timer until the loop ends, since the CLI may block on a
 * pipe.
 */
export const HELD_VIEW = Symbol('held view')

/** Marks a watch that a priest relays to an HTTP caller. */
export const RELAYED = Symbol('relayed')
