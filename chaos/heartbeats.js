import { fork } from 'node:child_process'
import { WebSocket, WebSocketServer } from 'ws'

/**
 * The least that an idle president must do: it sends a heartbeat to two other processes every 50 ms, and reads their
 * answers. All three end with the process that forked this one.
 */
const BEAT_MS = 50
const FOLLOWERS = 2

const [leaderUrl] = process.argv.slice(2)
process.on('disconnect', () => process.exit())
if (leaderUrl === undefined) lead()
else follow()

function lead() {
  const server = new WebSocketServer({ host: '127.0.0.1', port: 0 }, () => {
    for (let i = 0; i < FOLLOWERS; i++) fork(new URL(import.meta.url), [`ws://127.0.0.1:${server.address().port}`])
  })
  server.on('connection', (follower) => {
    follower.on('message', (answer) => JSON.parse(answer))
    if (server.clients.size === FOLLOWERS) process.send('ready')
  })
  let beat = 0
  setInterval(() => {
    beat += 1
    for (const follower of server.clients) follower.send(JSON.stringify({ beat }))
  }, BEAT_MS)
}

function follow() {
  const leader = new WebSocket(leaderUrl)
  leader.on('message', (beat) => leader.send(JSON.stringify({ heard: JSON.parse(beat).beat })))
  leader.on('error', () => process.exit())
}
