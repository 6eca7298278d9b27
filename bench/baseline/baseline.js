import { fork } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { WebSocket } from 'ws'
import { makeCertificate } from '../../testing/certificate.js'
import { keyOf } from '../measure.js'
import { VALUE } from '../values.js'
import { encodeRequests } from './requests.js'

/** Large values go in several messages, so that the processes work at the same time. */
const MESSAGE_BYTES = 128 * 1024

/**
 * The least that any replicated system must do: three processes that send writes over `ws` with a checksum and sync
 * them to disk, without a consensus protocol. Values travel as their bytes. The product shares no code with it.
 *
 * @param {string} folder for the three files, which must not exist yet
 * @param {boolean} withTls on all connections
 * @returns {Promise<import('../measure.js').Side>}
 */
export async function startBaseline(folder, withTls) {
  mkdirSync(folder)
  const { cert = '', key = '', ca = '' } = withTls ? makeCertificate(folder) : {}
  const leader = start('leader.js', join(folder, 'leader'), cert, key)
  const url = await nextMessage(leader)
  const followers = ['one', 'two'].map((name) => start('follower.js', url, join(folder, name), ca))
  await nextMessage(leader)
  const socket = new WebSocket(url, { ca, perMessageDeflate: false, generateMask: () => {} })
  await once(socket, 'open')
  return {
    pids: [leader, ...followers].map((child) => child.pid),
    load: (inFlight, seconds, value = VALUE) => load(socket, inFlight, seconds, value),
    async stop() {
      const children = [leader, ...followers].filter((child) => child.exitCode === null)
      const gone = Promise.all(children.map((child) => once(child, 'exit')))
      for (const child of children) child.disconnect()
      await gone
    },
  }
}

/** @param {string[]} args */
const start = (file, ...args) => fork(join(import.meta.dirname, file), args)

/** @returns {Promise<string>} */
function nextMessage(child) {
  return new Promise((resolve, reject) => {
    child.once('message', resolve)
    child.once('exit', (code) => reject(new Error(`a process of the baseline ended with exit code ${code}`)))
  })
}

/** @param {WebSocket} socket @returns {Promise<import('../measure.js').Measured>} */
function load(socket, inFlight, seconds, value) {
  const latenciesMs = []
  const begin = performance.now()
  const end = begin + seconds * 1000
  let sent = 0
  let answered = 0
  let sentAt = begin

  function send(count) {
    sentAt = performance.now()
    const requests = []
    for (let left = count; left > 0; left--) {
      sent += 1
      requests.push({ id: sent, key: keyOf(sent), value })
      if (left === 1 || requests.length * value.length >= MESSAGE_BYTES) socket.send(encodeRequests(requests.splice(0)))
    }
  }

  return new Promise((resolve, reject) => {
    const lost = () => reject(new Error('the leader of the baseline closed the connection'))
    socket.once('close', lost)
    socket.on('message', function onMessage(data) {
      const count = JSON.parse(data.toString()).length
      const now = performance.now()
      answered += count
      latenciesMs.push(now - sentAt)
      if (now < end) return send(count)
      if (answered < sent) return
      socket.off('message', onMessage).off('close', lost)
      resolve({ perSecond: (answered / (now - begin)) * 1000, decrees: answered, latenciesMs })
    })
    send(inFlight)
  })
}
