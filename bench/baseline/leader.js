import { readFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { createServer as createSecureServer } from 'node:https'
import { WebSocketServer } from 'ws'
import { encodeRecord, LogFile } from './log-file.js'
import { idsOf } from './requests.js'

/**
 * Sends requests to both followers and writes them to its file, and answers them once its own file and that of one
 * follower are synced. Requests that arrive during a sync form the next batch.
 */
const FOLLOWERS = 2

const [path, cert, key] = process.argv.slice(2)
const file = new LogFile(path)
const listener = cert ? createSecureServer({ cert: readFileSync(cert), key: readFileSync(key) }) : createServer()
const server = new WebSocketServer({ server: listener.listen(0, '127.0.0.1'), perMessageDeflate: false })

/** @type {import('ws').WebSocket[]} */
const followers = []
/** @type {Buffer[]} */
let pending = []
/** Batches that are not answered yet. @type {{ upTo: number, ids: number[], client: import('ws').WebSocket }[]} */
const waiting = []
let received = 0
let syncing = false
let leaderUpTo = 0
let followerUpTo = 0
let decree = 0

/** @param {import('ws').WebSocket} client */
function write(client) {
  const ids = pending.flatMap(idsOf)
  received += ids.length
  const written = received
  const record = encodeRecord(pending)
  waiting.push({ upTo: written, ids, client })
  pending = []
  for (const follower of followers) follower.send(record)
  syncing = true
  file.append(record, () => {
    syncing = false
    leaderUpTo = written
    answer()
    if (pending.length > 0) write(client)
  })
}

function answer() {
  const upTo = Math.min(leaderUpTo, followerUpTo)
  while (waiting.length > 0 && waiting[0].upTo <= upTo) {
    const { ids, client } = waiting.shift()
    client.send(JSON.stringify(ids.map((id) => ({ id, decree: ++decree }))))
  }
}

server.on('connection', (socket, request) => {
  if (request.url === '/follower') {
    socket.on('message', (/** @type {Buffer} */ data) => {
      followerUpTo = Math.max(followerUpTo, JSON.parse(data.toString()).upTo)
      answer()
    })
    if (followers.push(socket) === FOLLOWERS) process.send('complete')
    return
  }
  socket.on('message', (/** @type {Buffer} */ data) => {
    pending.push(data)
    if (!syncing) write(socket)
  })
})
server.on('listening', () => process.send(`${cert ? 'wss' : 'ws'}://127.0.0.1:${server.address().port}`))
process.on('disconnect', () => process.exit())
