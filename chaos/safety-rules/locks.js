/** @type {readonly import('./entries.js').SafetyRule[]} */
export const LOCKS = []
