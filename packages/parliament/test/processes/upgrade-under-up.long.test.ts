import { LAST } from '../../../../testing/processes/releases.js'
import { testUpgrade } from './upgrading.ts'

describe(`an island of ${LAST.release}`, () => testUpgrade('up'))
