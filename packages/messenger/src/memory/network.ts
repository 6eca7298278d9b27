import {
  type Connection,
  type DialFailure,
  type DialOptions,
  FULL,
  type ListenError,
  type Listener,
  type ListenOptions,
  type Network,
} from '../network.ts'
import type { MemoryHub } from './hub.ts'
import type { Later, MemoryConnection } from './link.ts'
import { MemoryListener } from './listener.ts'

/** The network of one process, on a host that others dial as `ws://host:port`. */
export class MemoryNetwork implements Network {
  private readonly hub: MemoryHub
  private readonly host: string
  /** Functions that cancel the dials in flight. */
  private readonly dials = new Set<() => void>()
  private readonly dialled = new Set<MemoryConnection>()
  private readonly listeners = new Set<MemoryListener>()
  private killed = false

  /** @param host a host name as in a URL: in lower case */
  constructor(hub: MemoryHub, host: string) {
    this.hub = hub
    this.host = host
    hub.addHost(host)
  }

  dial(options: DialOptions, done: (connection: Connection | null, failure: DialFailure | null) => void): () => void {
    const origin = { from: this.host, later: this.later }
    const cancel = dialInMemory(this.hub, origin, options, (connection, failure) => {
      this.dials.delete(cancel)
      if (connection !== null) {
        this.dialled.add(connection)
        connection.whenEnded.push(() => this.dialled.delete(connection))
      }
      done(connection, failure)
    })
    this.dials.add(cancel)
    return () => {
      this.dials.delete(cancel)
      cancel()
    }
  }

  /** Listens on this process's host. `options.host` is ignored. */
  listen(options: ListenOptions, done: (listener: Listener | null, error: ListenError | null) => void): void {
    const hub = this.hub
    const port = options.port === 0 ? hub.freePort() : options.port
    const address = `${this.host}:${port}`
    const listener = new MemoryListener(options, port, this.later, () => {
      hub.release(address, listener)
      this.listeners.delete(listener)
    })
    if (hub.claim(address, listener)) {
      this.listeners.add(listener)
      this.later(0, () => done(listener, null))
    } else {
      const error = new Error(`listen EADDRINUSE: address already in use ${address}`)
      this.later(0, () => done(null, Object.assign(error, { code: 'EADDRINUSE' })))
    }
  }

  /**
   * Simulates killing the process: its dials, listeners and connections close. The remote ends are notified, and the
   * process gets no more callbacks.
   */
  kill(): void {
    this.killed = true
    for (const cancel of this.dials) cancel()
    for (const connection of this.dialled) connection.kill()
    for (const listener of this.listeners) listener.kill()
  }

  private readonly later: Later = (ms, call) =>
    this.hub.later(ms, () => {
      if (!this.killed) call()
    })
}

/** Opens a connection through `hub`. `from` is the dialling host, and `later` schedules its process's callbacks. */
function dialInMemory(
  hub: MemoryHub,
  { from, later }: { readonly from: string; readonly later: Later },
  options: DialOptions,
  done: (connection: MemoryConnection | null, failure: DialFailure | null) => void,
): () => void {
  const url = URL.canParse(options.url) ? new URL(options.url) : null
  let settled = false
  let end: MemoryConnection | null = null
  const cancelTimeout = later(options.timeoutMs, () => fail('unreachable', `no answer in ${options.timeoutMs} ms`))
  if (url !== null && hub.hasHost(url.hostname)) {
    const { host, hostname } = url
    hub.carry(from, hostname, () => request(host, hostname))
  } else later(0, () => fail('unreachable', 'no such host'))
  return cancel

  /** Handles the connection request when it reaches the target host. */
  function request(address: string, to: string): void {
    if (settled) return
    const listener = hub.listenerAt(address)
    const door = listener?.doorFor(options.door, from)
    if (listener === undefined || door === undefined) hub.carry(to, from, () => fail('refused', 'nobody listens there'))
    else if (typeof door === 'string')
      hub.carry(to, from, () =>
        door === FULL ? fail('full', door) : fail('rejected', door, Number.parseInt(door, 10)),
      )
    else {
      const { highWaterBytes } = hub
      const { dialled, accepted } = hub.link(
        from,
        to,
        { remote: `${options.url}/${options.door}`, maxFrameBytes: options.maxFrameBytes, highWaterBytes, later },
        {
          remote: from,
          nonce: options.nonce,
          maxFrameBytes: door.maxFrameBytes,
          highWaterBytes,
          later: listener.later,
        },
      )
      end = dialled
      dialled.onAccepted = () => {
        if (settle()) done(dialled, null)
      }
      dialled.onClose = () => fail('unreachable', 'the connection broke')
      listener.accept(options.door, door, accepted)
    }
  }
  function settle(): boolean {
    if (settled) return false
    settled = true
    cancelTimeout()
    return true
  }
  function cancel(): void {
    if (settle()) end?.terminate()
  }
  function fail(kind: DialFailure['kind'], message: string, status?: number): void {
    if (!settle()) return
    end?.terminate()
    done(null, {
      kind,
      message: `${options.url}/${options.door}: ${message}`,
      ...(status === undefined ? {} : { status }),
    })
  }
}
