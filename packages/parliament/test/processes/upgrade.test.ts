import { LAST_OF_LOWER_LEVEL } from './released.js'
import { testUpgrade } from './upgrading.js'

/** The one live upgrade here that raises the feature level. Those from other releases are in ../upgrades. */

describe(`${LAST_OF_LOWER_LEVEL.release}, with leases, locks and keys that expire,`, () =>
  testUpgrade(LAST_OF_LOWER_LEVEL, 'serve', { byTheManual: true }))
