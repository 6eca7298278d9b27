import { join } from 'node:path'
import { FIRST_OF_THIS_LEVEL, LAST, RELEASES } from './released.js'
import { testWayBack } from './way-back.js'

/** On the day of a release, the last one is this build itself. So the one before it is named too. */
const EARLIER = [FIRST_OF_THIS_LEVEL.release, '0.12.0', LAST.release]

// For a backup each priest saves a snapshot. In ../upgrades this build also cuts the ledgers.
describe.each(RELEASES.filter(({ release }) => EARLIER.includes(release)))('from $release and back:', (release) =>
  testWayBack(release, (cluster) => cluster.json('backup', '--to', join(cluster.folder, 'backup'))),
)
