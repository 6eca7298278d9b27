import { AGREEMENT } from './agreement.js'
import { ANSWERS } from './answers.js'
import { DURABILITY } from './durability.js'
import { LOCKS } from './locks.js'
import { ONE_STATE } from './one-state.js'
import { READS } from './reads.js'
import { RIGHTS } from './rights.js'
import { WATCHES } from './watches.js'

/** The entries for docs/internals/SAFETY.md, in the order of its rows. */
export const SAFETY_RULES = [
  ...AGREEMENT,
  ...DURABILITY,
  ...ANSWERS,
  ...READS,
  ...LOCKS,
  ...WATCHES,
  ...RIGHTS,
  ...ONE_STATE,
]
