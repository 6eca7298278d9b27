// Options that only other parts of Paxon give. They are symbols, which `paxon` does not export.

/** A list keeps its view until its loop ends, since the command may wait long for its pipe. */
export const HELD_VIEW = Symbol('held view')

/** A priest reads this watch for a caller over HTTP. */
export const RELAYED = Symbol('relayed')
