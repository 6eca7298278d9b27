import { join } from 'node:path'
import { FIRST_OF_THIS_LEVEL, RELEASES } from './released.js'
import { testWayBack } from './way-back.js'

// For a backup each priest saves a snapshot. In ../upgrades this build also cuts the ledgers.
describe.each(RELEASES.slice(RELEASES.indexOf(FIRST_OF_THIS_LEVEL)))('from $release and back:', (release) =>
  testWayBack(release, (cluster) => cluster.json('backup', '--to', join(cluster.folder, 'backup'))),
)
