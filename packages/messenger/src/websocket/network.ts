import type { ClientRequestArgs } from 'node:http'
import type { Socket } from 'node:net'
import type { TLSSocket } from 'node:tls'
import { definedOf, type Optional, SUBPROTOCOL, says } from '@paxon/wire'
import WebSocket from 'ws'
import { BrowserConnection, type BrowserSocket } from '../browser/network.ts'
import { limitExchange, systemClock } from '../clocks.ts'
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
} from '../network.ts'
import { dialTls, tlsCauseOf, tlsFailureText } from '../tls/client.ts'
import { connectToHost, type DialError } from './connect.ts'
import { WebSocketConnection } from './connection.ts'
import { queueDial } from './dial-queue.ts'
import { listenForWebSockets } from './listen.ts'
import { slowLookupText } from './name-lookup.ts'
import { dialLimitMs, dialledUrl, INVALID_ADDRESS, settingsFrom, type WebSocketSettings } from './options.ts'

/** Connections over WebSocket, in Node. One port serves GET requests and all endpoints, which differ by path. */
export class WebSocketNetwork implements Network {
  private readonly settings: WebSocketSettings

  constructor(settings: Optional<WebSocketSettings> = {}) {
    this.settings = settingsFrom(settings)
  }

  dial(options: DialOptions, done: (connection: Connection | null, failure: DialFailure | null) => void): () => void {
    const dial = (ended: typeof done) => dialWebSocket(options, this.settings, ended)
    // Only client dials are queued. Priests and god make few connections, and must not wait behind clients in the same
    // process.
    return options.door === 'citizen' ? queueDial(dialledUrl(options).url, dial, done) : dial(done)
  }

  /** The host `::` listens on all IPv6 and IPv4 addresses, and falls back to `0.0.0.0` on a system without IPv6. */
  listen(options: ListenOptions, done: (listener: Listener | null, error: ListenError | null) => void): void {
    listenForWebSockets(options, this.settings, (listener, error) => {
      if (options.host === '::' && error?.code === 'EAFNOSUPPORT') this.listen({ ...options, host: '0.0.0.0' }, done)
      else done(listener, error)
    })
  }
}

/** Opens a WebSocket. One timeout covers the DNS lookup, the TCP connection and the handshake. */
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
    // Bun 1.3 replaces `ws` with its own module, which hides the underlying socket as a browser does.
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
  // Keep listening for errors: terminate() emits one too, and an unhandled error would crash the process.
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
  /** Completes the TLS handshake before handing over the socket. Otherwise Node fails with "socket hang up". */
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
    // Only Bun 1.3 reads `tls`. Its replacement for the `ws` library connects by itself, bypassing our TLS setup.
    tls: definedOf({ ca: authorities, rejectUnauthorized: true }),
    perMessageDeflate: false,
    maxPayload: maxFrameBytes,
    closeTimeout: CLOSE_TIMEOUT_MS,
  }
}

/** Classifies a dial error. One without a code, or from the HTTP parser, means that a foreign server answered. */
function kindOf(error: DialError): DialFailure['kind'] {
  if ((error.errors ?? [error]).some(({ code }) => code === 'ECONNREFUSED')) return 'refused'
  return error.code === undefined || error.code.startsWith('HPE_') ? 'rejected' : 'unreachable'
}
