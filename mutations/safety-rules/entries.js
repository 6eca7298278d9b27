import { PAST_FAULTS } from '../past-faults.js'
import { PLANTED_BUGS } from '../planted-bugs.js'

/**
 * An entry takes out the rule of one row of docs/internals/SAFETY.md, and names a test that must then fail.
 *
 * @typedef {Pick<import('../past-faults.js').PastFault, 'name' | 'edit' | 'also' | 'test'>} SafetyRule
 */

/**
 * Returns the entry of a rule that the project once lacked.
 * @param {string} name
 * @returns {SafetyRule}
 */
export const pastFault = (name) => named(PAST_FAULTS, name)

/**
 * Returns the entry of a rule that a planted bug of the search takes out.
 * @param {string} name
 * @param {SafetyRule['test']} test
 * @returns {SafetyRule}
 */
export const plantedBug = (name, test) => ({ ...named(PLANTED_BUGS, name), test })

/**
 * @template {{ name: string }} Row
 * @param {readonly Row[]} table
 * @param {string} name
 */
function named(table, name) {
  const row = table.find((row) => row.name === name)
  if (row === undefined) throw new Error(`No past fault or planted bug has the name ${name}.`)
  return row
}
