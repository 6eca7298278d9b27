import { once } from 'node:events'
import { connect, createServer } from 'node:net'
import { setTimeout as pause } from 'node:timers/promises'

/**
 * Starts a proxy on 127.0.0.1 that delays everything, as a long link does.
 * @param {number} roundTripMs
 * @returns {Promise<{ url: string, port: number, cut: (isCut: boolean) => void, close: () => void }>} it listens at
 *   `url`, and leads to `port` once that is set. While it is cut, it loses all that is sent.
 */
export async function farAway(roundTripMs, port = 0) {
  const sockets = new Set()
  let isCut = false

  /** Hands on what one socket reads to another, and its end too, each after half a round trip. */
  function delay(from, to, notBefore) {
    let line = Promise.resolve()
    sockets.add(from)
    const later = (act) => {
      const dueAt = Math.max(performance.now(), notBefore) + roundTripMs / 2
      line = line
        .then(() => (dueAt > performance.now() ? pause(Math.max(0, dueAt - performance.now())) : null))
        .then(() => isCut || act())
    }
    from.on('data', (bytes) => later(() => to().write(bytes)))
    from.on('close', () => later(() => to().end()))
    from.on('close', () => sockets.delete(from))
    from.on('error', () => {})
  }

  const endAll = () => {
    for (const socket of sockets) socket.destroy()
  }
  const proxy = {
    url: '',
    port,
    cut(isCutNow) {
      // A connection that has lost bytes is of no use afterwards.
      if (isCut && !isCutNow) endAll()
      isCut = isCutNow
    },
    close() {
      isCut = true
      server.close()
      endAll()
    },
  }
  const server = createServer({ noDelay: true }, (near) => {
    let far = null
    const reach = () => {
      if (far !== null) return far
      far = connect({ host: '127.0.0.1', port: proxy.port, noDelay: true })
      delay(far, () => near, 0)
      return far
    }
    // The handshake of TCP would have taken a round trip.
    delay(near, reach, performance.now() + roundTripMs)
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  proxy.url = `wss://127.0.0.1:${server.address().port}`
  return proxy
}
