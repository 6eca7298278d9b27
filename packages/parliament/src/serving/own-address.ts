import { MemoryHub, MemoryNetwork, type Network, systemClock, withTls } from '@paxon/messenger'

const HOST = 'own-god.invalid'

/**
 * The in-memory address of a priest's built-in god. Behind NAT, a machine often cannot reach its own public address.
 */
export const OWN_GOD = `wss://${HOST}:1`

/**
 * Wraps a network to route {@link OWN_GOD} in memory. It also calls `onOther` if a connection to this priest's own
 * public `url` is answered by another process. That happens if the priest was given another machine's host, and that
 * machine starts later.
 */
export function watchingOwnAddress(inner: Network, url: string, onOther: () => void): Network {
  /**
   * The nonces of our own connections to `url` that our listener has not seen yet. There can be several if `url` is
   * listed more than once.
   */
  const underWay = new Set<string | null | undefined>()
  const inside = new MemoryNetwork(new MemoryHub({ later: (ms, call) => systemClock.after(ms, call) }), HOST)
  return {
    dial(options, done) {
      if (options.url === OWN_GOD) return inside.dial(options, done)
      if (options.door !== 'god' || withTls(options.url) !== url) return inner.dial(options, done)
      underWay.add(options.nonce)
      return inner.dial(options, (connection, failure) => {
        done(connection, failure)
        if (underWay.delete(options.nonce) && connection !== null) onOther()
      })
    },
    listen(options, done) {
      const { god } = options.doors
      if (god === undefined) return inner.listen(options, done)
      inside.listen({ host: HOST, port: 1, doors: { god }, onGet: () => null }, () => {})
      const watched: typeof god = {
        maxFrameBytes: god.maxFrameBytes,
        maxConnections: god.maxConnections,
        admits: (address) => god.admits?.(address) !== false,
        onEnded: (connection) => god.onEnded?.(connection),
        onConnection: (connection) => {
          underWay.delete(connection.nonce)
          god.onConnection(connection)
        },
      }
      inner.listen({ ...options, doors: { ...options.doors, god: watched } }, done)
    },
  }
}
