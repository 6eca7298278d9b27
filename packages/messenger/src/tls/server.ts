import type { IncomingMessage, Server } from 'node:http'
import type { Socket } from 'node:net'
import { createServer, type TLSSocket } from 'node:tls'
import { pathOf } from '../websocket/http-exchange.js'
import type { HandshakeQueue } from './handshake-queue.js'
import type { ListenTls } from './option-types.js'

/** The first byte of a handshake. That of an HTTP request is a letter. */
const HANDSHAKE = 0x16
/** What a client may send before its turn, since thousands may wait. A hello has about 2 KiB. */
const HELLO_BYTES_MAX = 16 * 1024

/** Probes and Prometheus ask for these, and are rarely given an authority. They show no key and no value. */
const ALSO_PLAIN = /^\/(?:live|ready|metrics)(?:\?|$)/

export interface Acceptor {
  /** Whether a request must be refused because it came without TLS. That is reported. */
  refuses(request: IncomingMessage, isUpgrade: boolean): boolean
  /** Ends the connections that the HTTP server does not know yet. */
  close(): void
}

/**
 * Lets an HTTP server serve TLS and plain connections at one port. It goes on listening itself, since a server that is
 * only handed its sockets enforces none of its time limits. To be called before others listen for `connection`.
 *
 * @param limitMs how long a client may take to begin its handshake, and then to complete it
 * @param onSecured from now on the requests of this connection come from another socket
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
  /** By both of their ends, since nothing else leads from a socket of TLS to the one below it. */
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
        // A probe that only connects has done nothing wrong.
        if (isHandshaking) tls.onFailure(remote, why)
        end()
        socket.destroy()
      },
    }
    const limit = () => setTimeout(() => arrival.fail(`its handshake took more than ${limitMs} ms`), limitMs)
    let late = limit()
    arrivals.set(ends, arrival)
    // A client that leaves without a reason is no failure of TLS: its dial may have timed out while this process was
    // busy. One that refuses the certificate reports that itself.
    socket.on('error', () => {}).once('close', end)
    socket.once('readable', () => {
      const first: Buffer | null = socket.read()
      if (first === null) return void socket.destroy()
      socket.unshift(first)
      if (first[0] !== HANDSHAKE) return arrival.serve(socket)
      isHandshaking = true
      // An HTTP server keeps a socket open after its client's end, but a handshake cannot be completed then.
      socket.allowHalfOpen = false
      // The wait for its turn is not the client's fault.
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
    // A socket tells of its end only later in the turn.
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
 * Reads what a client sends while it waits for its turn. A socket tells of its end only once all of that is read, so
 * the queue would otherwise spend handshakes on clients that have hung up.
 * @returns puts the bytes back for the handshake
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
  /** Gives it to the HTTP server. */
  serve(socket: Socket): void
  fail(why: string): void
  end(): void
}

const remoteOf = (socket: Socket): string => `${socket.remoteAddress}:${socket.remotePort}`
const endsOf = (socket: Socket): string => `${remoteOf(socket)} ${socket.localAddress}`
