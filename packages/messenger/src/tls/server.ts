import type { IncomingMessage, Server } from 'node:http'
import type { Socket } from 'node:net'
import { createServer, type TLSSocket } from 'node:tls'
import { pathOf } from '../websocket/http-exchange.ts'
import type { HandshakeQueue } from './handshake-queue.ts'
import type { ListenTls } from './option-types.ts'

/** The first byte of a TLS handshake. An HTTP request starts with a letter instead. */
const HANDSHAKE = 0x16
/** How much a client may send while its handshake is queued, since thousands may wait. A ClientHello is about 2 KiB. */
const HELLO_BYTES_MAX = 16 * 1024

/**
 * Paths also served without TLS, since probes and Prometheus rarely have the CA certificate. They expose no keys or
 * values.
 */
const ALSO_PLAIN = /^\/(?:live|ready|metrics)(?:\?|$)/

export interface Acceptor {
  /** Whether a request must be refused because it came without TLS. A refusal is reported to `onFailure`. */
  refuses(request: IncomingMessage, isUpgrade: boolean): boolean
  /** Closes the connections not yet handed to the HTTP server. */
  close(): void
}

/**
 * Lets an HTTP server serve TLS and plain connections on one port. `server` itself must listen on the port, since Node
 * enforces an HTTP server's timeouts only then. Call this before adding other `connection` listeners.
 *
 * @param limitMs how long a client may take to begin its handshake, and then to complete it
 * @param onSecured called after the handshake, with the TLS socket that replaces the TCP socket
 */
export function acceptTls(
  server: Server,
  tls: ListenTls,
  limitMs: number,
  onSecured: (socket: Socket, secured: TLSSocket) => void,
  handshakes: HandshakeQueue,
): Acceptor {
  const httpListeners = server.listeners('connection')
  let identity = tls.identity()
  const tlsServer = createServer(identity)
  /**
   * The connections not yet handed to the HTTP server. They are keyed by remote and local address, since a TLS socket
   * does not expose its underlying TCP socket.
   */
  const arrivals = new Map<string, Arrival>()

  server.removeAllListeners('connection').on('connection', arrived)
  tlsServer.on('secureConnection', (secured) => {
    const arrival = arrivals.get(endsOf(secured))
    if (arrival === undefined) return void secured.destroy()
    secured.allowHalfOpen = true
    onSecured(arrival.socket, secured)
    arrival.serve(secured)
  })
  tlsServer.on('tlsClientError', ({ reason }: Error & { readonly reason?: string }, secured) => {
    if (reason !== undefined) arrivals.get(endsOf(secured))?.fail(`its handshake was refused (${reason})`)
    secured.destroy()
  })
  return { refuses, close }

  function arrived(socket: Socket): void {
    const ends = endsOf(socket)
    const remote = remoteOf(socket)
    let isHandshaking = false
    let leaveQueue = () => {}
    const end = () => {
      isHandshaking = false
      leaveQueue()
      clearTimeout(late)
      socket.off('close', end)
      if (arrivals.get(ends) === arrival) arrivals.delete(ends)
    }
    const arrival: Arrival = {
      socket,
      end,
      serve(served) {
        end()
        for (const listener of httpListeners) listener.call(server, served)
      },
      fail(why) {
        // Do not report a client that never began a handshake, such as a TCP health probe.
        if (isHandshaking) tls.onFailure(remote, why)
        end()
        socket.destroy()
      },
    }
    const limit = () => setTimeout(() => arrival.fail(`its handshake took more than ${limitMs} ms`), limitMs)
    let late = limit()
    arrivals.set(ends, arrival)
    // A client that just disconnects is not a TLS failure: its dial may have timed out while this process was busy. A
    // client that rejects the certificate reports that itself.
    socket.on('error', () => {}).once('close', end)
    socket.once('readable', () => {
      const first: Buffer | null = socket.read()
      if (first === null) return void socket.destroy()
      socket.unshift(first)
      if (first[0] !== HANDSHAKE) return arrival.serve(socket)
      isHandshaking = true
      // An HTTP server allows half-open sockets, but a handshake cannot complete once the client has closed its side.
      socket.allowHalfOpen = false
      // Time in the handshake queue does not count against the client's timeout.
      clearTimeout(late)
      const putHelloBack = holdHello(socket, arrival)
      leaveQueue = handshakes.add(socket.remoteAddress ?? '', () => {
        putHelloBack()
        late = limit()
        beginHandshake(socket)
      })
    })
  }

  function beginHandshake(socket: Socket): void {
    // The socket may be destroyed but still queued, since its `close` event fires later.
    if (socket.destroyed) return
    if (identity !== tls.identity()) {
      identity = tls.identity()
      tlsServer.setSecureContext(identity)
    }
    tlsServer.emit('connection', socket)
  }

  function refuses(request: IncomingMessage, isUpgrade: boolean): boolean {
    const { socket, method } = request
    if (tls.allowsPlain || 'encrypted' in socket) return false
    if (!isUpgrade && (method === 'GET' || method === 'HEAD') && ALSO_PLAIN.test(pathOf(request))) return false
    tls.onFailure(remoteOf(socket), 'it came without TLS, and was told to use wss:// or https://')
    return true
  }

  function close(): void {
    for (const { end, socket } of arrivals.values()) {
      end()
      socket.destroy()
    }
  }
}

/**
 * Reads and buffers what a client sends while its handshake is queued. Node reports a client's disconnect only after
 * all its bytes have been read. Without reading, the queue would waste handshakes on clients that have left.
 *
 * @returns a function that puts the bytes back for the handshake
 */
function holdHello(socket: Socket, arrival: Arrival): () => void {
  let hello = Buffer.alloc(0)
  const read = () => {
    for (let piece: Buffer | null = socket.read(); piece !== null; piece = socket.read())
      hello = Buffer.concat([hello, piece])
    if (hello.length > HELLO_BYTES_MAX) arrival.fail(`its hello has more than ${HELLO_BYTES_MAX} bytes`)
  }
  const leave = () => {
    arrival.end()
    socket.destroy()
  }
  socket.on('readable', read).once('end', leave)
  return () => socket.off('readable', read).off('end', leave).unshift(hello)
}

/** A connection that has sent nothing yet, or is in its handshake. */
interface Arrival {
  readonly socket: Socket
  /** Hands the socket to the HTTP server. */
  serve(socket: Socket): void
  fail(why: string): void
  end(): void
}

const remoteOf = (socket: Socket): string => `${socket.remoteAddress}:${socket.remotePort}`
const endsOf = (socket: Socket): string => `${remoteOf(socket)} ${socket.localAddress}`
