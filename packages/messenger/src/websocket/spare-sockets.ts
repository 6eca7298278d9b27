import { hostOf } from '../connection-rate-limit.ts'

interface Host<Socket> {
  readonly name: string
  /** The oldest first. */
  readonly sockets: Set<Socket>
}

/** The sockets that may be evicted for new ones, grouped by host. Each method takes constant time. */
export class SpareSockets<Socket> {
  private readonly bySocket = new Map<Socket, Host<Socket>>()
  private readonly byName = new Map<string, Host<Socket>>()
  /**
   * `ranks[n]` holds the hosts with more than n sockets. No set is empty, so the last holds the hosts with the most.
   */
  private readonly ranks: Set<Host<Socket>>[] = []

  get size(): number {
    return this.bySocket.size
  }

  add(socket: Socket, address: string): void {
    const name = hostOf(address)
    const host = this.byName.getOrInsertComputed(name, () => ({ name, sockets: new Set() }))
    const { size } = host.sockets
    this.ranks[size] = (this.ranks[size] ?? new Set()).add(host)
    host.sockets.add(socket)
    this.bySocket.set(socket, host)
  }

  /** Removes `socket`, if present. */
  delete(socket: Socket): void {
    const host = this.bySocket.get(socket)
    if (host === undefined) return
    this.bySocket.delete(socket)
    host.sockets.delete(socket)
    this.ranks[host.sockets.size]?.delete(host)
    if (this.ranks.at(-1)?.size === 0) this.ranks.pop()
    if (host.sockets.size === 0) this.byName.delete(host.name)
  }

  /** Removes and returns the oldest socket of the host with the most sockets. */
  takeOne(): Socket | undefined {
    const [host] = this.ranks.at(-1) ?? []
    const [oldest] = host?.sockets ?? []
    if (oldest !== undefined) this.delete(oldest)
    return oldest
  }
}
