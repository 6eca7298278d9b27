import { randomBytes, timingSafeEqual } from 'node:crypto'
import { once } from 'node:events'
import { createServer, type IncomingMessage } from 'node:http'
import type { AddressInfo } from 'node:net'
import { chamberPages } from '@paxon/god'
import { type HttpAnswer, isLoopback } from '@paxon/messenger'
import { CITIZEN_FRAME_BYTES_MAX, ParliamentError } from '@paxon/wire'
import { WebSocketServer } from 'ws'
import { hostPortText, isWildcard } from '../input/value-parsers.ts'
import { type RelayOptions, relay } from './relay.ts'

/** The maximum number of relayed WebSockets. A browser tab needs one per priest, and up to three more. */
const RELAYS_MAX = 256
/** Generous, because a browser sends the cookies of every program that was ever served from localhost. */
const HEADER_BYTES_MAX = 64 * 1024
const NOT_FOUND: HttpAnswer = { status: 404, body: 'not found\n' }

interface ConsoleOptions extends RelayOptions {
  readonly listen: { readonly host: string; readonly port: number }
  /** The folder with the page's files. */
  readonly site: string
  readonly founders: readonly string[]
}

/**
 * Starts the web console's server. Static files are open to anybody on this machine. `/parliament.json` needs the
 * link's token as a bearer token, and a WebSocket to `/NAME/citizen` needs it in the `nonce` parameter, since browsers
 * cannot set WebSocket headers.
 * @throws ParliamentError USAGE if it cannot listen
 */
export async function serveConsole(options: ConsoleOptions): Promise<{ link: string; close: () => void }> {
  const { listen, site, priests, founders } = options
  const token = randomBytes(16).toString('hex')
  // With no priests listed, the page's content security policy allows connections to this server only.
  const facts = () => ({ priests: [], hasSecret: false, changes: [] })
  const files = chamberPages({ site, token: null, origin: () => '', facts, change: async () => {} })

  function answerTo(request: IncomingMessage): HttpAnswer {
    const [path = ''] = (request.url ?? '').split('?')
    if (!isFromOwnPage(request)) return { status: 403, body: 'open the link that "parliament console" has printed\n' }
    if (request.method !== 'GET' && request.method !== 'HEAD') return { status: 405, body: 'only GET, HEAD\n' }
    const file = files.onGet(path) ?? NOT_FOUND
    if (path !== '/parliament.json') return file
    if (!isSame(request.headers.authorization, `Bearer ${token}`)) return { status: 401, body: 'the token is wrong\n' }
    priests.refresh()
    const known = { priests: [...priests.urls].map(([name, url]) => ({ name, url })), parliament: priests.parliament }
    return { ...file, body: JSON.stringify({ ...facts(), ...known, founders, isDiscreet: true, isRelayed: true }) }
  }

  /**
   * Returns the address of the priest that a WebSocket request names, or undefined if it is unauthorized or names no
   * known priest.
   */
  function priestFor(request: IncomingMessage): string | undefined {
    const [path, query] = (request.url ?? '').split('?')
    if (!isFromOwnPage(request) || !isSame(new URLSearchParams(query).get('nonce'), token)) return undefined
    return [...priests.urls].find(([name]) => path === `/${encodeURIComponent(name)}/citizen`)?.[1]
  }

  const sockets = new WebSocketServer({ noServer: true, maxPayload: CITIZEN_FRAME_BYTES_MAX })
  const server = createServer({ maxHeaderSize: HEADER_BYTES_MAX }, (request, response) => {
    const { status, headers, body } = answerTo(request)
    response.writeHead(status, { 'content-type': 'text/plain; charset=utf-8', ...headers }).end(body)
  })
  server.on('upgrade', (request, socket, head) => {
    const url = priestFor(request)
    if (url !== undefined && sockets.clients.size < RELAYS_MAX)
      return sockets.handleUpgrade(request, socket, head, (page) => relay(page, url, options))
    const status = url === undefined ? '403 Forbidden' : '503 Service Unavailable'
    socket.on('error', () => {}).end(`HTTP/1.1 ${status}\r\nContent-Length: 0\r\n\r\n`, () => socket.destroy())
  })
  await once(server.listen(listen), 'listening').catch(({ code }) => {
    throw new ParliamentError('USAGE', `cannot listen on ${hostPortText(listen)} (${code}): give another --listen`)
  })
  const { port } = server.address() as AddressInfo
  return {
    link: `http://${hostPortText({ host: isWildcard(listen.host) ? '127.0.0.1' : listen.host, port })}/#token=${token}`,
    close: () => {
      for (const page of sockets.clients) page.terminate()
      server.close().closeAllConnections()
    },
  }
}

/**
 * Guards against DNS rebinding and cross-site requests: Host must be loopback, and Origin, if present, must match it.
 * Browsers send Origin with every WebSocket and cross-site fetch. Any port is accepted, since `ssh -L` may change it.
 */
function isFromOwnPage({ headers: { host = '', origin } }: IncomingMessage): boolean {
  const name = host.replace(/:\d{1,5}$/, '').replace(/^\[(::1)\]$/, '$1')
  return isLoopback(name) && (origin === undefined || origin === `http://${host}`)
}

function isSame(given: string | null | undefined, expected: string): boolean {
  const bytes = Buffer.from(given ?? '')
  return bytes.length === expected.length && timingSafeEqual(bytes, Buffer.from(expected))
}
