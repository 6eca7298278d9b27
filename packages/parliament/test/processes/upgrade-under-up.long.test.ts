import { LAST } from './released.js'
import { testUpgrade } from './upgrading.js'

describe(`an island of ${LAST.release}`, () => testUpgrade('up'))
