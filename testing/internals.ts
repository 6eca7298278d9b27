/** What a package does not export, and the tests of another one need. */

export { SendQueue } from '../packages/citizen/src/calls/send-queue.js'
export { LiveWatch } from '../packages/citizen/src/watches/live-watch.js'
export { OpenWatches } from '../packages/citizen/src/watches/watch.js'
export { readIsland } from '../packages/god/src/island/island-file.js'
export { ROUTES } from '../packages/http/src/routes.js'
export { PIECE_BYTES } from '../packages/ledger/src/snapshots/snapshot-file.js'
export { certificatesIn, privateKeyIn } from '../packages/messenger/src/tls/pem.js'
export { SPARE_SOCKETS } from '../packages/messenger/src/websocket/listen.js'
export { FORGET_MS } from '../packages/priest/src/god/address-book.js'
export { FAULT_PAUSE_MS } from '../packages/priest/src/logging/fault-log.js'
export { metricsPage } from '../packages/priest/src/metrics/metrics.js'
export { President } from '../packages/synod/src/president/president.js'
