import { createServer, type IncomingMessage, type ServerResponse, STATUS_CODES } from 'node:http'
import type { Socket } from 'node:net'
import type { Duplex } from 'node:stream'
import { REQUIRES_TLS, SUBPROTOCOL } from '@paxon/wire'
import { type WebSocket, WebSocketServer } from 'ws'
import { systemClock } from '../clocks.ts'
import {
  CLOSE_TIMEOUT_MS,
  type Door,
  type DoorName,
  FULL,
  type HttpAnswer,
  type ListenError,
  type Listener,
  type ListenOptions,
  NETWORK_CLOSE,
  POST_BYTES_MAX,
  TOO_MANY_NEW,
} from '../network.ts'
import { HANDSHAKES_WAITING, HandshakeQueue } from '../tls/handshake-queue.ts'
import { acceptTls } from '../tls/server.ts'
import { ArrivingFrames } from './arriving-frames.ts'
import { WebSocketConnection } from './connection.ts'
import { hasRoomFor, pathOf, serveHttp } from './http-exchange.ts'
import type { WebSocketSettings } from './options.ts'
import { SpareSockets } from './spare-sockets.ts'

/**
 * The maximum size of request headers. Priests and citizens send about 300 bytes, but a browser adds the cookies of
 * every program ever served from the same host, such as localhost, at any port.
 */
const HEADER_BYTES_MAX = 64 * 1024
/**
 * The limit on sockets that carry no WebSocket, such as those of unfinished, GET and rejected requests. Beyond it, the
 * host with the most such sockets has its oldest one closed. Sockets queued for a TLS handshake are counted separately.
 */
export const SPARE_SOCKETS = 1_024

const DOOR_NAMES = ['peer', 'citizen', 'god'] as const satisfies DoorName[]
const PLAIN_TEXT = { 'content-type': 'text/plain; charset=utf-8', connection: 'close' }

/** An endpoint with its open connections. */
interface OpenDoor {
  readonly name: DoorName
  readonly door: Door
  readonly server: WebSocketServer
  readonly connections: Set<WebSocketConnection>
}

/** Starts one HTTP server for all endpoints (doors). The request path selects the endpoint. */
export function listenForWebSockets(
  options: ListenOptions,
  settings: WebSocketSettings,
  done: (listener: Listener | null, error: ListenError | null) => void,
): void {
  const doors = new Map<string, OpenDoor>()
  const spareSockets = new SpareSockets<Duplex>()
  const { socketsMax = Number.POSITIVE_INFINITY } = options
  let sockets = 0
  const handshakes = new HandshakeQueue({ freeSockets: () => socketsMax - sockets, onBegun: makeRoom })
  const arriving = new ArrivingFrames(settings.arrivingBytesMax)
  // The server's socket limit, to which each endpoint's limit is added below. `SPARE_SOCKETS` (sockets without a
  // WebSocket) counts twice, because an evicted socket takes a moment to close.
  let maxConnections = 2 * SPARE_SOCKETS + HANDSHAKES_WAITING
  for (const name of DOOR_NAMES) {
    const door = options.doors[name]
    if (door === undefined) continue
    doors.set(`/${name}`, { name, door, server: webSocketServer(door), connections: new Set() })
    maxConnections += door.maxConnections
  }

  /** The requests that offer an upgrade. Node may keep only 1,000 headers, so `Upgrade` may be missing from them. */
  const upgradeOffers = new WeakSet<IncomingMessage>()
  const server = createServer({
    // Java's client and `curl --http2` offer an upgrade to HTTP/2 with each request.
    shouldUpgradeCallback(request) {
      upgradeOffers.add(request)
      return DOOR_NAMES.some((name) => pathOf(request) === `/${name}`)
    },
    maxHeaderSize: HEADER_BYTES_MAX,
    headersTimeout: settings.requestTimeoutMs,
    requestTimeout: settings.requestTimeoutMs,
    connectionsCheckingInterval: settings.requestTimeoutMs,
  })
  server.maxConnections = maxConnections
  const { http } = options
  const serve = http && serveHttp(server, http, settings.allowOrigins, (socket) => spareSockets.delete(socket))
  const tls = options.tls && acceptTls(server, options.tls, settings.requestTimeoutMs, onSecured, handshakes)
  server.on('connection', onAccepted)
  server.on('request', onRequest)
  server.on('upgrade', onUpgrade)
  // Node's own 417 would keep the connection, which is unsafe after a declined upgrade (see `onRequest`).
  server.on('checkExpectation', (_, response) => response.writeHead(417, { connection: 'close' }).end())
  server.once('error', onListenError)
  let cancelCheck = () => {}
  // Use a large backlog, since a client that finds it full retries only after a second.
  server.listen({ host: options.host, port: options.port, backlog: SPARE_SOCKETS }, onListening)

  function onListenError(error: ListenError): void {
    done(null, error)
  }

  function onListening(): void {
    server.off('error', onListenError)
    // Later errors come from accept running out of file descriptors. Ignore them: one client is lost, but the port
    // stays open.
    server.on('error', () => {})
    checkUnfinished()
    const address = server.address()
    done({ port: typeof address === 'object' && address !== null ? address.port : options.port, close }, null)
  }

  /**
   * Periodically closes connections on which a frame has stopped arriving midway. `systemClock` calls back only after
   * pending I/O is read, so a client is not blamed when this process was busy.
   */
  function checkUnfinished(): void {
    cancelCheck = systemClock.after(settings.frameTimeoutMs, () => {
      for (const { connections } of doors.values()) for (const connection of connections) connection.endUnfinished()
      checkUnfinished()
    })
  }

  function close(closed: () => void): void {
    cancelCheck()
    server.close(() => closed())
    server.closeAllConnections()
    tls?.close()
    for (const { connections } of doors.values()) {
      for (const connection of connections) connection.close(NETWORK_CLOSE.GOING_AWAY, 'the listener was closed')
    }
  }

  function onAccepted(socket: Socket): void {
    handshakes.accepted()
    sockets += 1
    socket.once('close', () => {
      sockets -= 1
    })
    onSocket(socket)
  }

  /** Registers a socket as evictable, so that clients that connect and send nothing cannot lock others out. */
  function onSocket(socket: Socket): void {
    spareSockets.add(socket, socket.remoteAddress ?? '')
    socket.once('close', () => spareSockets.delete(socket))
    if (sockets > socketsMax) spareSockets.takeOne()?.destroy()
    else makeRoom()
  }

  function makeRoom(): void {
    if (spareSockets.size - handshakes.size > SPARE_SOCKETS) spareSockets.takeOne()?.destroy()
  }

  function onSecured(socket: Socket, secured: Socket): void {
    spareSockets.delete(socket)
    onSocket(secured)
  }

  function onRequest(request: IncomingMessage, response: ServerResponse): void {
    if (!hasRoomFor(request, response)) return
    // Node drops what arrives just behind a declined upgrade, so the client could mistake a later answer for its own.
    if (upgradeOffers.has(request)) response.shouldKeepAlive = false
    const wantsWebSocket = request.headers.upgrade?.toLowerCase() === 'websocket'
    if (tls?.refuses(request, wantsWebSocket)) return void response.writeHead(400, PLAIN_TEXT).end(`${REQUIRES_TLS}\n`)
    if (serve?.(request, response)) return
    const allow = options.onPost === undefined ? 'GET, HEAD' : 'GET, HEAD, POST'
    const answer = (given: HttpAnswer | null) => {
      const { status, body, headers = {} } = given ?? { status: 404, body: 'not found\n' }
      response.writeHead(status, { ...PLAIN_TEXT, allow, ...headers })
      response.end(body)
    }
    // For HEAD, Node leaves out the body.
    const isGet = request.method === 'GET' || request.method === 'HEAD'
    const later = isGet ? options.onGetLater?.(pathOf(request)) : null
    if (later) later.then(answer, () => response.destroy())
    else if (isGet) answer(options.onGet(pathOf(request)))
    else if (request.method === 'POST' && options.onPost !== undefined)
      answerPost(request, options.onPost).then(answer, () => response.destroy())
    else answer({ status: 405, body: `only ${allow}\n` })
  }

  function onUpgrade(request: IncomingMessage, socket: Duplex, head: Buffer): void {
    if (tls?.refuses(request, true)) return reject(socket, `400 ${REQUIRES_TLS}`)
    const open = doors.get(pathOf(request))
    if (open === undefined) {
      reject(socket, statusLine(404))
      return
    }
    // While a body is due, Node hands over a wrapper instead of the socket, whose unsent bytes would not be counted.
    const status = socket === request.socket ? rejectionOf(request, open, settings) : statusLine(400)
    if (status !== null) reject(socket, status)
    else open.server.handleUpgrade(request, socket, head, (webSocket) => accept(open, webSocket, request))
  }

  function accept({ name, door, connections }: OpenDoor, webSocket: WebSocket, request: IncomingMessage): void {
    // Register this handler before `WebSocketConnection` adds its own. The connection then no longer counts towards the
    // endpoint's limit when its `onClose` runs.
    webSocket.once('close', () => {
      connections.delete(connection)
      arriving.forget(connection)
      door.onEnded?.(connection)
    })
    const { socket } = request
    spareSockets.delete(socket)
    const remote = `${socket.remoteAddress}:${socket.remotePort}`
    const connection = new WebSocketConnection(
      webSocket,
      socket,
      'accepted',
      remote,
      settings.highWaterBytes,
      nonceOf(request),
    )
    connections.add(connection)
    if (name === 'citizen') socket.on('data', () => arriving.count(connection))
    door.onConnection(connection)
  }
}

const statusLine = (status: number): string => `${status} ${STATUS_CODES[status]}`

/** The HTTP status with which a WebSocket request is rejected, or null. */
function rejectionOf(request: IncomingMessage, open: OpenDoor, settings: WebSocketSettings): string | null {
  const { origin } = request.headers
  const isAllowed = origin === undefined || (open.name === 'citizen' && settings.allowOrigins.includes(origin))
  if (!isAllowed) return statusLine(403)
  if (!offersOurProtocol(request)) return statusLine(400)
  if (open.connections.size >= open.door.maxConnections) return FULL
  return open.door.admits?.(request.socket.remoteAddress ?? '') === false ? TOO_MANY_NEW : null
}

function webSocketServer(door: Door): WebSocketServer {
  const options = {
    noServer: true,
    clientTracking: false,
    perMessageDeflate: false,
    maxPayload: door.maxFrameBytes,
    closeTimeout: CLOSE_TIMEOUT_MS,
    handleProtocols: () => SUBPROTOCOL,
  }
  return new WebSocketServer(options)
}

/** Reads the body and passes it to `onPost`. Rejects if the client aborts the request. */
async function answerPost(request: IncomingMessage, onPost: NonNullable<ListenOptions['onPost']>): Promise<HttpAnswer> {
  const parts: Buffer[] = []
  let length = 0
  // Keep the connection open when the body is too large, or the client would not receive the 413.
  for await (const part of request.iterator({ destroyOnReturn: false })) {
    parts.push(part)
    length += part.length
    if (length > POST_BYTES_MAX) return { status: 413, body: `more than ${POST_BYTES_MAX} bytes\n` }
  }
  return await onPost(pathOf(request), {
    origin: request.headers.origin ?? null,
    body: Buffer.concat(parts).toString('utf8'),
  })
}

function nonceOf(request: IncomingMessage): string | null {
  return new URLSearchParams((request.url ?? '').split('?')[1] ?? '').get('nonce')
}

function offersOurProtocol(request: IncomingMessage): boolean {
  const offered = request.headers['sec-websocket-protocol'] ?? ''
  return offered.split(',').some((name) => name.trim() === SUBPROTOCOL)
}

/** Rejects a WebSocket request. The HTTP server has released the socket, so its errors and closing are handled here. */
function reject(socket: Duplex, status: string): void {
  socket.on('error', () => {})
  socket.once('finish', () => socket.destroy())
  socket.end(`HTTP/1.1 ${status}\r\nConnection: close\r\nContent-Length: 0\r\n\r\n`)
}
