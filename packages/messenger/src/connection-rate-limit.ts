import type { Clock } from './clocks.ts'

/** A token bucket's parameters: the burst size (`atOnce`) and the refill rate. */
interface Rate {
  readonly atOnce: number
  readonly perSecond: number
}

/** The limit on new connections at one endpoint, from all hosts together. See docs/reference/LIMITS.md. */
export const CONNECTION_RATE: Rate = { atOnce: 2_048, perSecond: 1_000 }
/** The limit on new connections from one host, so that a flooding host leaves most of the endpoint's rate to others. */
export const CONNECTION_RATE_OF_HOST: Rate = { atOnce: 1_536, perSecond: 250 }
/**
 * The burst sizes above suit an endpoint that allows this many connections. A larger endpoint gets proportionally
 * larger bursts, at the same refill rate.
 */
const USUAL_PLACES = 1_024
/** How many hosts are tracked per endpoint. Beyond that, the least recently seen is evicted. */
export const HOSTS_COUNTED_MAX = 1_024

/**
 * Rate-limits new connections at one endpoint. Each connection takes a token from two buckets: its host's and the
 * endpoint's. The buckets are large enough for all priests and citizens to reconnect together. A flooding host empties
 * its own bucket first, which bounds its handshakes and leaves capacity for other hosts.
 */
export class ConnectionRateLimit {
  private readonly clock: Clock
  private readonly all: Bucket
  private readonly rateOfHost: Rate
  /** The bucket of each host, least recently seen first. */
  private readonly ofHosts = new Map<string, Bucket>()

  /** @param places the endpoint's maximum number of connections */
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
 * Returns the key that identifies a host for limits: its IPv4 address, or the first 64 bits of its IPv6 address, since
 * one network usually owns a whole /64.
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
