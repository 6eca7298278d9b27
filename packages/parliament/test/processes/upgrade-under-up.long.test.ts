import { LAST } from '../../../../testing/processes/releases.js'
import { testUpgrade } from './upgrading.js'

describe(`an island of ${LAST.release}`, () => testUpgrade('up'))
