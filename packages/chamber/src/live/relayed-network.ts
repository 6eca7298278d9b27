import { addressesFrom } from '@paxon/citizen'
import { type Network, WebSocketNetwork } from '@paxon/messenger'
import { CLOSE } from '@paxon/wire'

/**
 * Reaches the priests through `parliament console`, which has the secret. The console sends an empty frame once it has
 * verified the priest, or else closes the connection with the reason.
 * @param relay the console's address, `ws://host:port`
 */
export function relayedNetwork(
  relay: string,
  token: string,
  priests: readonly { readonly name: string; readonly url: string }[],
): Network {
  const inner = new WebSocketNetwork()
  return {
    listen: (options, done) => inner.listen(options, done),
    dial(options, done) {
      const name = priests.find(({ url }) => addressesFrom(url).includes(options.url))?.name ?? ''
      const fail = (why: string, code?: number) =>
        done(null, { kind: code === CLOSE.UNPROVED ? 'unproved' : 'unreachable', message: `${options.url}: ${why}` })
      let giveUp = inner.dial(
        { ...options, url: `${relay}/${encodeURIComponent(name)}`, nonce: token },
        (connection) => {
          if (connection === null) return fail('the console does not answer')
          const late = setTimeout(() => connection.close(1000, 'no answer in time'), DIAL_PARTS * options.timeoutMs)
          const settle = () => {
            clearTimeout(late)
            giveUp = connection.onClose = connection.onFrame = () => {}
          }
          giveUp = () => {
            settle()
            connection.terminate()
          }
          connection.onClose = ({ code, reason }) => {
            settle()
            fail(reason, code)
          }
          connection.onFrame = () => {
            settle()
            done(connection, null)
          }
        },
      )
      return () => giveUp()
    },
  }
}

/** The number of dial timeouts to allow: one each for connecting, TLS and authentication, as without a relay. */
const DIAL_PARTS = 3
