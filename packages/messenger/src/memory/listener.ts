import {
  type Door,
  type DoorName,
  FULL,
  type Listener,
  type ListenOptions,
  NETWORK_CLOSE,
  TOO_MANY_NEW,
} from '../network.ts'
import type { Later, MemoryConnection } from './link.ts'

/** A listening port of an in-memory host, with its endpoints (doors) and their open connections. */
export class MemoryListener implements Listener {
  readonly port: number
  /** Schedules callbacks for the listening process. */
  readonly later: Later
  private readonly options: ListenOptions
  private readonly release: () => void
  private readonly connections: Record<DoorName, Set<MemoryConnection>> = {
    peer: new Set(),
    citizen: new Set(),
    god: new Set(),
  }
  private closed: (() => void)[] = []

  /** @param release frees the port */
  constructor(options: ListenOptions, port: number, later: Later, release: () => void) {
    this.options = options
    this.port = port
    this.later = later
    this.release = release
  }

  /** Returns the endpoint for a connection from host `from`, or the HTTP status line that rejects it. */
  doorFor(name: DoorName, from: string): Door | string {
    const door = this.options.doors[name]
    if (door === undefined) return '404 Not Found'
    if (this.connections[name].size >= door.maxConnections) return FULL
    return door.admits?.(from) === false ? TOO_MANY_NEW : door
  }

  /** @param door what `doorFor` has returned */
  accept(name: DoorName, door: Door, connection: MemoryConnection): void {
    const connections = this.connections[name]
    connections.add(connection)
    connection.whenEnded.push(() => {
      connections.delete(connection)
      door.onEnded?.(connection)
      this.tellIfEmpty()
    })
    door.onConnection(connection)
  }

  get(path: string): { readonly status: number; readonly body: string } {
    return this.options.onGet(path) ?? { status: 404, body: 'not found\n' }
  }

  close(done: () => void): void {
    this.closed.push(done)
    this.release()
    for (const connection of this.all()) connection.close(NETWORK_CLOSE.GOING_AWAY, 'the listener was closed')
    this.tellIfEmpty()
  }

  /** Simulates killing the listening process. */
  kill(): void {
    this.closed = []
    this.release()
    for (const connection of this.all()) connection.kill()
  }

  private all(): MemoryConnection[] {
    return Object.values(this.connections).flatMap((connections) => [...connections])
  }

  private tellIfEmpty(): void {
    if (this.all().length > 0) return
    for (const done of this.closed) this.later(0, done)
    this.closed = []
  }
}
