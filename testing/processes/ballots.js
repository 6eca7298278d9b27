/**
 * Reads the figure that `audit --decree` draws from the ledgers.
 * @param {string} output
 * @returns {string[][]} for each ballot, the priests that have voted in it
 */
export const votersIn = (output) =>
  (output.match(/^\d+:[\w.]+ {2}.*$/gm) ?? []).map((ballot) => ballot.match(/(?<=[[(])\w+/g) ?? [])
