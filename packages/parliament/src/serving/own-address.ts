import { MemoryHub, MemoryNetwork, type Network, systemClock, withTls } from '@paxon/messenger'

const HOST = 'own-god.invalid'

/** Where a priest reaches its own god without a socket. Behind NAT, a machine often cannot dial its public address. */
export const OWN_GOD = `wss://${HOST}:1`

/**
 * A network that leads {@link OWN_GOD} to the god at its own port. It also notices when the dial to the god at the
 * priest's public address ends at another process, as with the host of another machine that starts later than this one.
 */
export function watchingOwnAddress(inner: Network, url: string, onOther: () => void): Network {
  /** The nonces of the dials that have not arrived here. There are several if the address was given more than once. */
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
