import { MemoryHub } from '@paxon/messenger'
import type { LinksPlan } from '../faults/plan.js'
import type { Chance } from './chance.js'
import type { Scheduler } from './scheduler.js'

/**
 * Above this many queued bytes a connection reports backpressure. It is low so that small frames cause backpressure
 * too.
 */
const HIGH_WATER_BYTES = 64 * 1024

/**
 * The links between hosts: how long frames take, and which links are cut. Several faults may cut the same link at a
 * time.
 */
export class Links {
  readonly hub: MemoryHub
  private readonly scheduler: Scheduler
  private readonly plan: LinksPlan
  private readonly chance: Chance
  private readonly hosts = new Set<string>()
  /** By link, the number of faults that cut it. */
  private readonly cuts = new Map<string, number>()
  /** By link, the time until which it is busy with earlier frames. */
  private readonly busyUntil = new Map<string, number>()

  constructor(scheduler: Scheduler, plan: LinksPlan, chance: Chance) {
    this.scheduler = scheduler
    this.plan = plan
    this.chance = chance
    this.hub = new MemoryHub({
      later: (ms, call) => scheduler.after(ms, call),
      delayMs: (from, to, bytes) => this.delayMs(from, to, bytes),
      highWaterBytes: HIGH_WATER_BYTES,
    })
  }

  addHost(host: string): void {
    this.hosts.add(host)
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

  private delayMs(from: string, to: string, bytes: number): number {
    const { latencyMs, jitterMs, spikeMs, spikeProbability, bytesPerMs, distanceMs } = this.plan
    const { now } = this.scheduler
    const link = `${from} ${to}`
    const sent = Math.max(now, this.busyUntil.get(link) ?? 0) + bytes / bytesPerMs
    this.busyUntil.set(link, sent)
    const spike = spikeProbability > 0 && this.chance.happens(spikeProbability) ? spikeMs : 0
    const apartMs = latencyMs + (distanceMs[from] ?? 0) + (distanceMs[to] ?? 0)
    return sent - now + apartMs + this.chance.next() * jitterMs + spike
  }
}
