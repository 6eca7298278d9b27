import { IncomingMessage, type Server, type ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import type { HttpConnection, HttpExchange, HttpService } from '../http-service.js'

/**
 * An idle connection is closed after this time. Proxies keep theirs for a minute, and have to close first: they would
 * not know what has come of a request that they sent at that moment.
 */
const HTTP_IDLE_MS = 75_000

/** Requests on one connection whose answers wait behind another one. With one more, the connection is closed. */
const PIPELINED_MAX = 16

/** What stands before the path of a target in absolute form, as clients send it to proxies. */
const AUTHORITY = /^(?:http|ws)s?:\/\/([^/?]*)\/?/i

/** The path and the query. */
const targetOf = ({ url = '' }: IncomingMessage): string => url.replace(AUTHORITY, '/')

export const pathOf = (request: IncomingMessage): string => targetOf(request).split('?', 1)[0] ?? ''

/**
 * The class for the requests of a server. Java's client and `curl --http2` offer an upgrade to HTTP/2 with each
 * request, and Node would treat those like the requests for a WebSocket. Version 20 has no option to decline.
 * @param paths only these take an upgrade
 */
export function requestClassFor(paths: readonly string[]): typeof IncomingMessage {
  return class extends IncomingMessage {
    declare private offersUpgrade: boolean

    get upgrade(): boolean {
      return this.offersUpgrade && (this.method === 'CONNECT' || paths.includes(pathOf(this)))
    }

    set upgrade(offers: boolean) {
      this.offersUpgrade = offers
    }
  }
}

/** The answers of each connection that Node has not given to its socket, since one before them is unfinished. */
const pipelined = new WeakMap<Socket, ServerResponse[]>()

const waitingAt = (socket: Socket): ServerResponse[] =>
  pipelined.get(socket)?.filter((response) => response.socket === null && !response.writableFinished) ?? []

/**
 * One packet can hold thousands of requests, and Node would keep them all.
 * @returns false if the connection is closed
 */
export function hasRoomFor({ socket }: IncomingMessage, response: ServerResponse): boolean {
  if (response.socket !== null) pipelined.delete(socket)
  else if (!socket.destroyed) {
    const waiting = [...waitingAt(socket), response]
    pipelined.set(socket, waiting)
    if (waiting.length > PIPELINED_MAX) socket.destroy()
  }
  return !socket.destroyed
}

/**
 * Prepares a server for a service.
 * @param onKept the socket is no spare one any more
 * @returns gives a request to the service, and says whether it was one of the service's
 */
export function serveHttp(
  server: Server,
  service: HttpService,
  allowOrigins: readonly string[],
  onKept: (socket: Socket) => void,
): (request: IncomingMessage, response: ServerResponse) => boolean {
  server.maxConnections += service.maxConnections
  server.requestTimeout = Math.max(server.requestTimeout, service.requestTimeoutMs)
  server.keepAliveTimeout = HTTP_IDLE_MS
  const connections = new WeakMap<Socket, HttpConnection>()
  return (request, response) => {
    if (!targetOf(request).startsWith(service.prefix)) return false
    const { socket, headers } = request
    let connection = connections.get(socket)
    if (connection === undefined) {
      connection = connectionOver(socket, onKept)
      connections.set(socket, connection)
    }
    const isOriginAllowed = headers.origin === undefined || allowOrigins.includes(headers.origin)
    service.onExchange(new NodeExchange(connection, request, response, isOriginAllowed))
    return true
  }
}

function connectionOver(socket: Socket, onKept: (socket: Socket) => void): HttpConnection {
  const connection: HttpConnection = {
    remote: `${socket.remoteAddress}:${socket.remotePort}`,
    get bufferedBytes() {
      if (socket.destroyed) return 0
      return waitingAt(socket).reduce((bytes, response) => bytes + response.writableLength, socket.writableLength)
    },
    keep() {
      // Nothing is sent to a request that waits, so only the kernel can notice that its machine has gone.
      socket.setKeepAlive(true, HTTP_IDLE_MS)
      onKept(socket)
    },
    terminate: () => void socket.destroy(),
    onClose: () => {},
  }
  socket.once('close', () => connection.onClose())
  return connection
}

class NodeExchange implements HttpExchange {
  readonly connection: HttpConnection
  readonly method: string
  readonly target: string
  readonly isOriginAllowed: boolean
  private readonly request: IncomingMessage
  private readonly response: ServerResponse

  constructor(connection: HttpConnection, request: IncomingMessage, response: ServerResponse, isAllowed: boolean) {
    this.connection = connection
    this.method = request.method ?? ''
    this.target = targetOf(request)
    this.isOriginAllowed = isAllowed
    this.request = request
    this.response = response
  }

  header(name: string): string | undefined {
    const { url = '', headers } = this.request
    const value = (name === 'host' ? AUTHORITY.exec(url)?.[1] : undefined) ?? headers[name]
    return typeof value === 'string' ? value : undefined
  }

  read(onPart: (part: Uint8Array) => void, onEnd: () => void): void {
    if (this.request.readableEnded) onEnd()
    else this.request.on('data', onPart).on('end', onEnd)
  }

  begin(status: number, headers: string[]): void {
    this.response.writeHead(status, headers)
  }

  write(body: Uint8Array | string): boolean {
    return this.response.write(body)
  }

  onceDrained(call: () => void): void {
    this.response.once('drain', call)
  }

  end(body?: Uint8Array | string): void {
    this.response.end(body)
  }
}
