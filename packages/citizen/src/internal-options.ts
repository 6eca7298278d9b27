// Options for other parts of Paxon. They are symbols that `paxon` does not export.

/**
 * Makes `list` refresh the priest's snapshot on a timer until the loop ends. Normally only reading refreshes it, but
 * the CLI may block on a full pipe for longer than the snapshot is kept.
 */
export const HELD_VIEW = Symbol('held view')

/** Marks a watch that a priest relays to an HTTP caller. */
export const RELAYED = Symbol('relayed')
