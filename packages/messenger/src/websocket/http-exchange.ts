import type { IncomingMessage, Server, ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import type { HttpConnection, HttpExchange, HttpService } from '../http-service.ts'

/**
 * How long an idle HTTP connection stays open. It exceeds the minute after which proxies close theirs. If we closed
 * first, a proxy might be sending a request just then, and would not learn its outcome.
 */
const HTTP_IDLE_MS = 75_000

/** The maximum number of pipelined requests waiting on one connection. One more closes the connection. */
const PIPELINED_MAX = 16

/** Matches the scheme and host of a request target in absolute form, as clients send it to proxies. */
const AUTHORITY = /^(?:http|ws)s?:\/\/([^/?]*)\/?/i

/** The path and the query. */
const targetOf = ({ url = '' }: IncomingMessage): string => url.replace(AUTHORITY, '/')

export const pathOf = (request: IncomingMessage): string => targetOf(request).split('?', 1)[0] ?? ''

/** The pipelined responses of each connection, which wait for the socket until earlier responses finish. */
const pipelined = new WeakMap<Socket, ServerResponse[]>()

const waitingAt = (socket: Socket): ServerResponse[] =>
  pipelined.get(socket)?.filter((response) => response.socket === null && !response.writableFinished) ?? []

/**
 * Enforces `PIPELINED_MAX`. One packet can hold thousands of requests, and Node would keep them all.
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
 * Configures `server` for `service`.
 *
 * @param onKept called when the service asks that a socket not be closed to make room for new ones
 * @returns a function that passes a request to the service, or returns false if its prefix does not match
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
    const connection = connections.getOrInsertComputed(socket, () => connectionOver(socket, onKept))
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
    get hasEnded() {
      return socket.readableEnded
    },
    keep() {
      // Nothing is sent while a long request waits, so only TCP keep-alive can detect that the client's machine is
      // gone.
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

  get hasChunks(): boolean {
    return this.request.httpVersion === '1.1'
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
