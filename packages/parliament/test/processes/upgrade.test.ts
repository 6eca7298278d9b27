import { LAST } from '../../../../testing/processes/releases.js'
import { testUpgrade } from './upgrading.ts'

describe(`a parliament of ${LAST.release}, with leases, locks and keys that expire,`, () => testUpgrade('serve'))
