import { MemoryHub } from '@paxon/messenger'
import type { LinksPlan } from '../faults/plan.ts'
import type { Chance } from './chance.ts'
import type { Scheduler } from './scheduler.ts'

/**
 * Above this many queued bytes a connection reports backpressure. It is low so that small frames cause backpressure
 * too.
 */
const HIGH_WATER_BYTES = 64 * 1024
const STEADY_CLIENT_BYTES_PER_MS = 100_000

/**
 * The links between hosts: how long frames take, and which links are cut. Several faults may cut the same link at a
 * time.
 */
export class Links {
  readonly hub: MemoryHub
  private readonly plan: LinksPlan
  private readonly chance: Chance
  private readonly hosts = new Set<string>()
  /** The number of active cuts on each link. */
  private readonly cuts = new Map<string, number>()
  private readonly priests = new Set<string>()
  /** How many extra ms the frames to some hosts take. */
  readonly lagMs = new Map<string, number>()
  /** If set, links between priests have this throughput, and latency spikes are off. */
  steadyBytesPerMs: number | null = null
  bytesBetweenPriests = 0

  constructor(scheduler: Scheduler, plan: LinksPlan, chance: Chance) {
    this.plan = plan
    this.chance = chance
    this.hub = new MemoryHub({
      later: (ms, call) => scheduler.after(ms, call),
      delayMs: (from, to, bytes) => this.delayMs(from, to, bytes),
      highWaterBytes: HIGH_WATER_BYTES,
      kernelBytes: plan.kernelBytes ?? 0,
      rate: { now: () => scheduler.now, bytesPerMs: (from, to) => this.bytesPerMs(from, to) },
    })
  }

  addHost(host: string): void {
    this.hosts.add(host)
  }

  addPriestHost(host: string): void {
    this.hosts.add(host)
    this.priests.add(host)
  }

  /** Cuts the link in one direction. @returns a function that repairs it */
  cut(from: string, to: string): () => void {
    const link = `${from} ${to}`
    const cuts = this.cuts.get(link) ?? 0
    this.cuts.set(link, cuts + 1)
    if (cuts === 0) this.hub.cut(from, to)
    let isCut = true
    return () => {
      if (!isCut) return
      isCut = false
      const left = (this.cuts.get(link) ?? 1) - 1
      this.cuts.set(link, left)
      if (left === 0) this.hub.mend(from, to)
    }
  }

  /** Cuts all links to a host, and with `both` also those from it. @returns a function that repairs them */
  isolate(host: string, both: boolean): () => void {
    const repairs: (() => void)[] = []
    for (const other of this.hosts) {
      if (other === host) continue
      repairs.push(this.cut(other, host))
      if (both) repairs.push(this.cut(host, other))
    }
    return () => {
      for (const repair of repairs) repair()
    }
  }

  private arePriests(from: string, to: string): boolean {
    return this.priests.has(from) && this.priests.has(to)
  }

  private bytesPerMs(from: string, to: string): number {
    const { bytesPerMs, clientBytesPerMs = bytesPerMs } = this.plan
    if (this.arePriests(from, to)) return this.steadyBytesPerMs ?? bytesPerMs
    return this.steadyBytesPerMs === null ? clientBytesPerMs : STEADY_CLIENT_BYTES_PER_MS
  }

  private delayMs(from: string, to: string, bytes: number): number {
    const { latencyMs, jitterMs, spikeMs, spikeProbability, distanceMs } = this.plan
    if (this.arePriests(from, to)) this.bytesBetweenPriests += bytes
    const isSpike = this.steadyBytesPerMs === null && spikeProbability > 0 && this.chance.happens(spikeProbability)
    const apartMs = latencyMs + (distanceMs[from] ?? 0) + (distanceMs[to] ?? 0)
    return apartMs + (this.lagMs.get(to) ?? 0) + this.chance.next() * jitterMs + (isSpike ? spikeMs : 0)
  }
}
