import { join } from 'node:path'
import { LAST } from './released.js'
import { testWayBack } from './way-back.js'

// For a backup each priest saves a snapshot. In ../upgrades this build also cuts the ledgers.
describe(`the last release, ${LAST.release}:`, () =>
  testWayBack(LAST, (cluster) => cluster.json('backup', '--to', join(cluster.folder, 'backup'))))
