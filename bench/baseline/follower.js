import { WebSocket } from 'ws'
import { decodeRecord, LogFile } from './log-file.js'
import { idsOf } from './requests.js'

/**
 * Writes and syncs the records of the leader, and acknowledges how many requests are on disk. Records that arrive
 * during a sync are written together in the next one.
 */
const [leaderUrl, path, ca] = process.argv.slice(2)
const file = new LogFile(path)
const leader = new WebSocket(`${leaderUrl}/follower`, { ca, perMessageDeflate: false, generateMask: () => {} })

/** @type {Buffer[]} */
let pending = []
let received = 0
let syncing = false

function write() {
  const record = pending.length === 1 ? pending[0] : Buffer.concat(pending)
  const upTo = received
  pending = []
  syncing = true
  file.append(record, () => {
    syncing = false
    leader.send(JSON.stringify({ upTo }))
    if (pending.length > 0) write()
  })
}

leader.on('message', (/** @type {Buffer} */ record) => {
  received += idsOf(decodeRecord(record)).length
  pending.push(record)
  if (!syncing) write()
})
process.on('disconnect', () => process.exit())
