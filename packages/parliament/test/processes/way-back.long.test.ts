import { join } from 'node:path'
import { FIRST_OF_THIS_LEVEL } from './released.js'
import { testWayBack } from './way-back.js'

// For a backup each priest saves a snapshot. In ../upgrades this build also cuts the ledgers.
describe(`from ${FIRST_OF_THIS_LEVEL.release} and back:`, () =>
  testWayBack(FIRST_OF_THIS_LEVEL, (cluster) => cluster.json('backup', '--to', join(cluster.folder, 'backup'))))
