import type { Clock } from './clocks.js'

/** A token bucket: how many connections are accepted at once, and how many a second after that. */
interface Rate {
  readonly atOnce: number
  readonly perSecond: number
}

/** New connections at one door, from all hosts together. docs/reference/LIMITS.md lists these limits. */
export const CONNECTION_RATE: Rate = { atOnce: 2_048, perSecond: 1_000 }
/** New connections from one host. One that never stops connecting leaves most of the door's rate to others. */
export const CONNECTION_RATE_OF_HOST: Rate = { atOnce: 1_536, perSecond: 250 }
/** A door with more places than this accepts more connections at once, in proportion. The rates stay. */
const USUAL_PLACES = 1_024
/** How many hosts are counted at one door. With more, the one that connected longest ago is forgotten. */
export const HOSTS_COUNTED_MAX = 1_024

/**
 * Limits how many new connections one door accepts. Each takes a token of its host's bucket and one of the door's.
 * Both are large enough for all priests and citizens of a parliament to reconnect at once. A host that opens
 * connections without end costs only that many handshakes, and leaves room for others.
 */
export class ConnectionRateLimit {
  private readonly clock: Clock
  private readonly all: Bucket
  private readonly rateOfHost: Rate
  /** In the order in which they connected last. */
  private readonly ofHosts = new Map<string, Bucket>()

  /** @param places how many connections the door may have */
  constructor(clock: Clock, places = USUAL_PLACES) {
    const scaled = (rate: Rate): Rate => ({ ...rate, atOnce: rate.atOnce * Math.max(1, places / USUAL_PLACES) })
    this.clock = clock
    this.all = new Bucket(scaled(CONNECTION_RATE), clock.now())
    this.rateOfHost = scaled(CONNECTION_RATE_OF_HOST)
  }

  /** Whether one more connection from this address is accepted now. A refused one takes no token. */
  admit(address: string): boolean {
    const now = this.clock.now()
    const ofHost = this.bucketOf(hostOf(address), now)
    if (!ofHost.hasOne(now) || !this.all.hasOne(now)) return false
    ofHost.take()
    this.all.take()
    return true
  }

  private bucketOf(host: string, now: number): Bucket {
    const bucket = this.ofHosts.get(host) ?? new Bucket(this.rateOfHost, now)
    this.ofHosts.delete(host)
    this.ofHosts.set(host, bucket)
    const [oldest] = this.ofHosts.keys()
    if (this.ofHosts.size > HOSTS_COUNTED_MAX && oldest !== undefined) this.ofHosts.delete(oldest)
    return bucket
  }
}

class Bucket {
  private readonly rate: Rate
  private tokens: number
  private countedAt: number

  constructor(rate: Rate, now: number) {
    this.rate = rate
    this.tokens = rate.atOnce
    this.countedAt = now
  }

  hasOne(now: number): boolean {
    const since = Math.max(0, now - this.countedAt)
    this.countedAt = now
    this.tokens = Math.min(this.rate.atOnce, this.tokens + (since * this.rate.perSecond) / 1_000)
    return this.tokens >= 1
  }

  take(): void {
    this.tokens -= 1
  }
}

/**
 * The host that an address counts for. Of an IPv6 address these are the first 64 bits, since a network usually owns
 * all below them.
 */
export function hostOf(address: string): string {
  const mapped = /^::ffff:(\d+\.\d+\.\d+\.\d+)$/i.exec(address)?.[1]
  if (mapped !== undefined) return mapped
  if (!address.includes(':')) return address
  const [left = [], right] = address.split('::').map((side) => (side === '' ? [] : side.split(':')))
  // `::` stands for as many groups of zeros as are missing to make eight groups.
  const zeros = right === undefined ? 0 : Math.max(0, 8 - left.length - right.length)
  return [...left, ...Array<string>(zeros).fill('0'), ...(right ?? [])].slice(0, 4).join(':')
}
