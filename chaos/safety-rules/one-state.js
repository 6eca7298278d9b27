/** @type {readonly import('./entries.js').SafetyRule[]} */
export const ONE_STATE = []
