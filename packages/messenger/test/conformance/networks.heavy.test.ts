import { randomBytes } from 'node:crypto'
import WebSocket from 'ws'
import { Authority } from '../../../../testing/messenger/authority.ts'
import { BrowserNetwork, type BrowserSocketClass } from '../../src/browser/network.ts'
import {
  AuthenticatedNetwork,
  type Mac,
  MemoryHub,
  MemoryNetwork,
  type Network,
  nodeMac,
  systemClock,
  TlsNetwork,
  WebSocketNetwork,
  webMac,
} from '../../src/index.ts'
import { loopbackSetting, type Setting } from './scene.ts'
import { networkConformance } from './suite.ts'

const withSecret = (inner: Network, mac: Mac = nodeMac): Network =>
  new AuthenticatedNetwork(inner, {
    secret: 'open sesame, please',
    clock: systemClock,
    randomHex: (bytes) => randomBytes(bytes).toString('hex'),
    mac,
  })

function memorySetting(wrap: (network: Network) => Network): Setting {
  const hub = new MemoryHub({ later: systemClock.after })
  hub.cut('dialler.test', 'silent.test')
  new MemoryNetwork(hub, 'silent.test')
  return {
    host: wrap(new MemoryNetwork(hub, 'host.test')),
    dialler: wrap(new MemoryNetwork(hub, 'dialler.test')),
    url: (port) => `ws://host.test:${port}`,
    silentUrl: async () => 'ws://silent.test:1',
    get: async (port, path) => hub.get(`ws://host.test:${port}${path}`),
    tearDown: async () => {},
  }
}

networkConformance('memory', async () => memorySetting((network) => network))

networkConformance('memory, with a secret,', async () => memorySetting(withSecret))

networkConformance('WebSocket', () => {
  const network = new WebSocketNetwork()
  return loopbackSetting({ host: network, dialler: network })
})

networkConformance('WebSocket, with a secret proved by a browser,', () =>
  loopbackSetting({
    host: withSecret(new WebSocketNetwork()),
    dialler: withSecret(new WebSocketNetwork(), webMac),
  }),
)

const authority = new Authority()
const tls = { ...authority.issue(), ca: authority.cert, allowPlain: true }

networkConformance('WebSocket, with TLS and a secret,', async () => {
  const network = withSecret(new TlsNetwork(new WebSocketNetwork(), tls, { clock: systemClock }))
  const setting = await loopbackSetting({ host: network, dialler: network })
  return { ...setting, url: (port) => `wss://127.0.0.1:${port}` }
})

/** ws has everything that a page's WebSocket has, though its types say more. */
const pageSockets = WebSocket as unknown as BrowserSocketClass

networkConformance("a browser's", () =>
  loopbackSetting({ host: new WebSocketNetwork(), dialler: new BrowserNetwork({}, pageSockets), isPage: true }),
)
