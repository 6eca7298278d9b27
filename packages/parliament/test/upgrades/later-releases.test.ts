import { LAST_OF_LOWER_LEVEL, RELEASES } from '../processes/released.js'
import { testUpgrade } from '../processes/upgrading.js'
import { testWayBack } from '../processes/way-back.js'

/** The live upgrades that ../processes leaves out. */

describe('86f9fde1, which has no serve,', () => testUpgrade({ release: '86f9fde1', level: 4 }, 'up'))

describe.each(RELEASES.filter((each) => each !== LAST_OF_LOWER_LEVEL))('$release', (each) => testUpgrade(each))

describe.each(RELEASES.filter(({ level }) => level >= 8))('back to $release from cut ledgers', (each) =>
  testWayBack(each, (cluster) => cluster.age()),
)
