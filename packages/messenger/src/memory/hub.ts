import { checkOptionsOf, type OptionNames } from '@paxon/wire'
import { type EndOptions, type Later, MemoryLink, type Way } from './link.ts'
import type { MemoryListener } from './listener.ts'

export interface MemoryHubOptions {
  /**
   * Schedules all callbacks of the network, and must never run one synchronously. The hub has no randomness, so this
   * function alone determines the order of events.
   */
  readonly later: Later
  /** Returns the one-way latency in ms (≥ 0) of a frame of this size. Called for each frame. Default: 0. */
  readonly delayMs?: (from: string, to: string, bytes: number) => number
  /** With more bytes in flight, a connection's `send` returns false. Default: 1 MiB. */
  readonly highWaterBytes?: number
  /**
   * Limits each connection's throughput, per direction. `now` must read the clock that `later` uses. Default: no limit.
   */
  readonly rate?: { now(): number; bytesPerMs(from: string, to: string): number }
  /** The simulated kernel buffer: this many bytes in flight per connection do not count as buffered. Default: 0. */
  readonly kernelBytes?: number
}

const OPTIONS: OptionNames<MemoryHubOptions> = {
  later: true,
  delayMs: true,
  highWaterBytes: true,
  rate: true,
  kernelBytes: true,
}

/**
 * An in-memory network of hosts, with fault injection on the links between them. Each simulated process uses it through
 * a `MemoryNetwork`. All callbacks run through `later`, which alone determines their order.
 */
export class MemoryHub {
  readonly later: Later
  readonly highWaterBytes: number
  private readonly delayMs: (from: string, to: string, bytes: number) => number
  private readonly options: MemoryHubOptions
  private readonly hosts = new Set<string>()
  private readonly listeners = new Map<string, MemoryListener>()
  private readonly links = new Map<MemoryLink, { readonly from: string; readonly to: string }>()
  private readonly cuts = new Set<string>()
  private lastPort = 49_151

  constructor(options: MemoryHubOptions) {
    checkOptionsOf('a MemoryHub', options, OPTIONS)
    this.options = options
    this.later = options.later
    this.delayMs = options.delayMs ?? (() => 0)
    this.highWaterBytes = options.highWaterBytes ?? 1024 * 1024
  }

  /**
   * Silently partitions the network in one direction. Dials that need it get no answer, and open links deliver nothing
   * that way, not even close frames. Data in flight waits until `mend` is called.
   */
  cut(from: string, to: string): void {
    this.cuts.add(wayName(from, to))
  }

  mend(from: string, to: string): void {
    this.cuts.delete(wayName(from, to))
    this.later(0, () => {
      for (const link of this.linksBetween(from, to)) link.deliver()
    })
  }

  /** Breaks all links between two hosts. Data in flight is lost, and both ends see close code 1006. */
  reset(a: string, b: string): void {
    for (const link of this.linksBetween(a, b)) link.reset()
  }

  /**
   * Drops everything sent over the existing links between two hosts, like a firewall that has lost their state. Neither
   * end is notified until the returned function breaks the links. New links work.
   */
  blackhole(a: string, b: string): () => void {
    const lost = this.linksBetween(a, b)
    for (const link of lost) link.becomeBlackHole()
    return () => {
      for (const link of lost) link.reset()
    }
  }

  /** The answer to a GET request; null if nobody listens there. */
  get(url: string): { readonly status: number; readonly body: string } | null {
    const { host, pathname } = new URL(url)
    return this.listeners.get(host)?.get(pathname) ?? null
  }

  addHost(host: string): void {
    this.hosts.add(host)
  }

  hasHost(host: string): boolean {
    return this.hosts.has(host)
  }

  /** @param address `host:port` */
  listenerAt(address: string): MemoryListener | undefined {
    return this.listeners.get(address)
  }

  /** Registers a listener. Returns false if another one has this address. */
  claim(address: string, listener: MemoryListener): boolean {
    if (this.listeners.has(address)) return false
    this.listeners.set(address, listener)
    return true
  }

  release(address: string, listener: MemoryListener): void {
    if (this.listeners.get(address) === listener) this.listeners.delete(address)
  }

  freePort(): number {
    return ++this.lastPort
  }

  /** Delivers one handshake message after the network delay. It is lost if that direction is cut on arrival. */
  carry(from: string, to: string, arrived: () => void): void {
    const way = this.way(from, to)
    this.later(way.delayMs(0), () => {
      if (!way.isCut()) arrived()
    })
  }

  link(from: string, to: string, dialled: EndOptions, accepted: EndOptions): MemoryLink {
    const link = new MemoryLink({
      later: this.later,
      there: this.way(from, to),
      back: this.way(to, from),
      dialled,
      accepted,
    })
    this.links.set(link, { from, to })
    let ends = 2
    const forget = () => {
      ends--
      if (ends === 0) this.links.delete(link)
    }
    link.dialled.whenEnded.push(forget)
    link.accepted.whenEnded.push(forget)
    return link
  }

  private way(from: string, to: string): Way {
    const name = wayName(from, to)
    const { rate, kernelBytes = 0 } = this.options
    return {
      rate: rate === undefined ? null : { now: () => rate.now(), bytesPerMs: () => rate.bytesPerMs(from, to) },
      kernelBytes,
      delayMs: (bytes) => this.delayMs(from, to, bytes),
      isCut: () => this.cuts.has(name),
    }
  }

  private linksBetween(a: string, b: string): MemoryLink[] {
    const between = [...this.links].filter(([, { from, to }]) => (from === a && to === b) || (from === b && to === a))
    return between.map(([link]) => link)
  }
}

function wayName(from: string, to: string): string {
  return `${from} ${to}`
}
