import type { ClientRequestArgs } from 'node:http'
import type { Socket } from 'node:net'
import type { TLSSocket } from 'node:tls'
import { definedOf, type Optional, SUBPROTOCOL, says } from '@paxon/wire'
import WebSocket from 'ws'
import { BrowserConnection, type BrowserSocket } from '../browser/network.js'
import { limitExchange, systemClock } from '../clocks.js'
import {
  CLOSE_TIMEOUT_MS,
  type Connection,
  type DialFailure,
  type DialOptions,
  FULL,
  type ListenError,
  type Listener,
  type ListenOptions,
  type Network,
} from '../network.js'
import { dialTls, tlsCauseOf, tlsFailureText } from '../tls/client.js'
import { connectToHost, type DialError } from './connect.js'
import { WebSocketConnection } from './connection.js'
import { dialInTurn } from './dial-queue.js'
import { listenForWebSockets } from './listen.js'
import { slowLookupText } from './name-lookup.js'
import { DEFAULT_SETTINGS, dialLimitMs, dialledUrl, INVALID_ADDRESS, type WebSocketSettings } from './options.js'

/** Connections over WebSocket, in Node. One port serves all doors, which differ by their path, and GET requests. */
export class WebSocketNetwork implements Network {
  private readonly settings: WebSocketSettings

  constructor(settings: Optional<WebSocketSettings> = {}) {
    this.settings = { ...DEFAULT_SETTINGS, ...definedOf(settings) }
  }

  dial(options: DialOptions, done: (connection: Connection | null, failure: DialFailure | null) => void): () => void {
    const dial = (ended: typeof done) => dialWebSocket(options, this.settings, ended)
    // Priests and god have few connections to make, and must not wait for clients in the same process.
    return options.door === 'citizen' ? dialInTurn(dialledUrl(options).url, dial, done) : dial(done)
  }

  /** `::` stands for all addresses, of IPv4 too. Where the system has no IPv6 it stands for those of IPv4. */
  listen(options: ListenOptions, done: (listener: Listener | null, error: ListenError | null) => void): void {
    listenForWebSockets(options, this.settings, (listener, error) => {
      if (options.host === '::' && error?.code === 'EAFNOSUPPORT') this.listen({ ...options, host: '0.0.0.0' }, done)
      else done(listener, error)
    })
  }
}

/** One timeout holds for the whole dial: looking up the name, connecting and the handshake. */
function dialWebSocket(
  options: DialOptions,
  settings: WebSocketSettings,
  done: (connection: Connection | null, failure: DialFailure | null) => void,
): () => void {
  const { url, requested } = dialledUrl(options)
  if (requested === null) {
    const soon = setImmediate(done, null, { kind: 'unreachable', message: `${url}: ${INVALID_ADDRESS}` })
    return () => clearImmediate(soon)
  }

  let settled = false
  let stopConnecting = () => {}
  let secured: TLSSocket | undefined
  const limitMs = dialLimitMs(options)
  const late = () => fail('unreachable', slowLookupText(url) ?? `no answer in ${limitMs} ms`)
  const cancelLate = limitExchange(systemClock, limitMs, late)
  const webSocket = new WebSocket(requested, SUBPROTOCOL, {
    ...clientOptions(options),
    createConnection: connect as unknown as WebSocket.ClientOptions['createConnection'],
  })
  let socket: Socket | undefined
  webSocket.once('upgrade', (response) => {
    socket = response.socket
  })
  webSocket.once('open', () => {
    if (!settle()) return
    const { highWaterBytes } = settings
    if (socket !== undefined) done(new WebSocketConnection(webSocket, socket, 'dialled', url, highWaterBytes), null)
    // Bun 1.3 puts a module of its own in the place of ws, which shows no more of its socket than a browser does.
    else
      done(
        new BrowserConnection(webSocket as unknown as BrowserSocket, url, options.maxFrameBytes, highWaterBytes),
        null,
      )
  })
  webSocket.once('unexpected-response', (_request, response) => {
    const status = `${response.statusCode} ${response.statusMessage}`
    if (says('requires-tls', response.statusMessage))
      fail('tls', 'this port requires TLS, so write wss:// in the address, or give a command --charter')
    else if (status === FULL) fail('full', status)
    else fail('rejected', status, definedOf({ status: response.statusCode }))
  })
  // terminate() causes an error too, and an error that nobody handles would end the process.
  webSocket.on('error', failWith)
  return giveUp

  /** Node's HTTP client calls this, and waits for the socket. */
  function connect(to: ClientRequestArgs, connected: (error: Error | null, socket?: Socket) => void): void {
    const host = String(to.host)
    stopConnecting = connectToHost(host, Number(to.port), options.record ?? 0, (error, socket) => {
      if (socket === null) return connected(error)
      if (url.startsWith('wss:')) secure(socket, host, connected)
      else connected(null, socket)
    })
  }
  /** Newer Nodes end a request with "socket hang up" if it gets a socket whose handshake is still under way. */
  function secure(plain: Socket, host: string, connected: (error: null, socket: Socket) => void): void {
    const socket = dialTls(plain.setNoDelay(), host, options.authorities)
    secured = socket
    stopConnecting = () => socket.destroy()
    socket.on('error', failWith).once('secureConnect', () => {
      stopConnecting = () => {}
      connected(null, socket)
    })
  }
  function failWith(error: DialError): void {
    const ofTls = tlsFailureText(error, secured)
    if (ofTls === null) fail(kindOf(error), error.errors?.map(({ message }) => message).join(', ') ?? error.message)
    else fail('tls', ofTls, { tlsCause: tlsCauseOf(error) })
  }
  function settle(): boolean {
    if (settled) return false
    settled = true
    cancelLate()
    stopConnecting()
    return true
  }
  function giveUp(): void {
    if (settle()) webSocket.terminate()
  }
  function fail(kind: DialFailure['kind'], message: string, more: Partial<DialFailure> = {}): void {
    if (!settle()) return
    webSocket.terminate()
    done(null, { kind, message: `${url}: ${message}`, ...more })
  }
}

function clientOptions({
  maxFrameBytes,
  authorities,
}: DialOptions): WebSocket.ClientOptions & { closeTimeout: number; tls: object } {
  return {
    // Only Bun 1.3 reads this, since it makes the connection itself.
    tls: definedOf({ ca: authorities, rejectUnauthorized: true }),
    perMessageDeflate: false,
    maxPayload: maxFrameBytes,
    closeTimeout: CLOSE_TIMEOUT_MS,
  }
}

/** An error without a code, or with one of the HTTP parser, means that a server answered which is not one of ours. */
function kindOf(error: DialError): DialFailure['kind'] {
  if ((error.errors ?? [error]).some(({ code }) => code === 'ECONNREFUSED')) return 'refused'
  return error.code === undefined || error.code.startsWith('HPE_') ? 'rejected' : 'unreachable'
}
