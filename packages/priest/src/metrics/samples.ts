import { type Ballot, ballotJson, sameBallot } from '@paxon/synod'
import { type PriestSamples, SAMPLE_MS, SAMPLED_MS, type Sample, type View } from '@paxon/wire'
import type { Counts } from './counts.ts'

const SAMPLES_MAX = SAMPLED_MS / SAMPLE_MS
/** How many entries of `views` are kept. One is added whenever the president or the set of absent priests changes. */
const VIEWS_MAX = 512
/** How often to check which priests are absent, ms. */
const LOOK_MS = 250

/** The priest's state that is sampled in addition to `Counts`. */
export interface SampledFacts {
  readonly ballot: () => Ballot | null
  readonly absent: () => readonly string[]
  readonly isCatchingUp: () => boolean
  readonly storeRefusals: () => number
  /** Elapsed time of the fsync in progress; null if there is none. */
  readonly syncingMs: () => number | null
  readonly memory: () => Pick<Sample, 'rss' | 'usedBytes'>
}

interface Totals extends Pick<Sample, 'decrees' | 'writes' | 'reads'> {
  /** Refusal counts by cause. */
  readonly refusals: Readonly<Record<string, number>>
}

/**
 * A priest's activity over the last hour, for the console. It diffs existing counters on loop ticks, so it needs no
 * timer and adds no cost per request. It avoids the wall clock, which may jump.
 */
export class Samples {
  private readonly life: string
  private readonly counts: Counts
  private readonly facts: SampledFacts
  private readonly samples: Sample[] = []
  private readonly views: View[] = []
  /** The current sample, which extends to the latest tick. Null before the first tick. */
  private open: { readonly from: number; to: number; before: Totals } | null = null
  private hasCaughtUp = false
  private ballot: Ballot | null = null
  private lookedAt = Number.NEGATIVE_INFINITY

  constructor(life: string, counts: Counts, facts: SampledFacts) {
    this.life = life
    this.counts = counts
    this.facts = facts
  }

  tick(exactNow: number): void {
    const now = Math.floor(exactNow)
    this.look(now)
    const { open } = this
    if (!this.hasCaughtUp) {
      // Do not count the decrees applied while catching up after a start. They passed long ago, and the console could
      // otherwise show them as a burst of new writes.
      const { decrees, writes } = this.counts
      if (open !== null) open.before = { ...open.before, decrees, writes }
      this.hasCaughtUp = this.ballot !== null && !this.facts.isCatchingUp()
    }
    // After a process pause, end the sample at the last tick before the pause and leave a gap.
    if (open !== null && now - open.to < SAMPLE_MS) {
      open.to = now
      if (now - open.from < SAMPLE_MS) return
    }
    this.samples.push(...this.underWay())
    if (this.samples.length > SAMPLES_MAX) this.samples.shift()
    this.counts.syncs.longestMs = 0
    this.open = { from: now, to: now, before: this.totals() }
  }

  told(now: number): PriestSamples {
    return { life: this.life, now: Math.floor(now), samples: [...this.samples, ...this.underWay()], views: this.views }
  }

  private look(now: number): void {
    const ballot = this.facts.ballot()
    const isSameBallot = sameBallot(ballot, this.ballot)
    if (isSameBallot && now - this.lookedAt < LOOK_MS) return
    this.lookedAt = now
    this.ballot = ballot
    const absent = this.facts.absent()
    if (isSameBallot && absent.join() === this.views.at(-1)?.absent.join()) return
    this.views.push({ at: now, ballot: ballot && ballotJson(ballot), absent })
    if (this.views.length > VIEWS_MAX) this.views.shift()
  }

  private underWay(): Sample[] {
    const { open, counts, facts } = this
    if (open === null || open.to <= open.from) return []
    const { from, to, before } = open
    const now = this.totals()
    let [refusals, most, cause] = [0, 0, '']
    for (const [name, total] of Object.entries(now.refusals)) {
      const count = total - (before.refusals[name] ?? 0)
      refusals += count
      if (count > most) [most, cause] = [count, name]
    }
    const { rss, usedBytes } = facts.memory()
    const sample = {
      from,
      to,
      decree: counts.decree,
      decrees: now.decrees - before.decrees,
      writes: now.writes - before.writes,
      reads: now.reads - before.reads,
      refusals,
      cause,
      syncUs: Math.ceil(1_000 * Math.max(counts.syncs.longestMs, facts.syncingMs() ?? 0)),
      rss,
      usedBytes,
    }
    return [sample]
  }

  private totals(): Totals {
    const { decrees, writes, requests, refused, limited } = this.counts
    const refusals = { ...refused, 'by account limits': limited, 'by the store': this.facts.storeRefusals() }
    return { decrees, writes, reads: requests.inquiry, refusals }
  }
}
