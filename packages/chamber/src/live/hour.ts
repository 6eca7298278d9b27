import { type PriestSamples, SAMPLE_MS, SAMPLED_MS, type Sample } from '@paxon/wire'

// Resamples the metrics of several priests onto one time axis with equal steps.

/** The samples of one run of a priest's process, with times on the browser's clock. */
export interface Life extends Omit<PriestSamples, 'now'> {
  readonly priest: string
}

/** A value for each step; null where it is not known. */
export type Curve = readonly (number | null)[]

export interface PriestCurves {
  readonly reads: Curve
  readonly refusals: Curve
  readonly syncMs: Curve
  readonly rss: Curve
}

export interface Hour {
  /** The end time of each step. */
  readonly times: readonly number[]
  /** Writes, reads and refusals are per second. */
  readonly writes: Curve
  readonly usedBytes: Curve
  /** The most frequent cause of refusals in each step; empty if there were none. */
  readonly causes: readonly string[]
  /** The most frequent cause over all steps. */
  readonly cause: string
  readonly priests: ReadonlyMap<string, PriestCurves>
}

/** The time axis starts at the first sample, but spans at least this long. */
const SPAN_MS_MIN = 60_000

/**
 * Shifts a priest's samples to the browser's clock. Only their age is used, so clock skew and jumps do not matter.
 * @param arrivedAt when the browser received the answer
 */
export function lifeOf(priest: string, { life, now, samples, views }: PriestSamples, arrivedAt: number): Life {
  const shift = arrivedAt - now
  return {
    priest,
    life,
    samples: samples.map((sample) => ({ ...sample, from: sample.from + shift, to: sample.to + shift })),
    views: views.map((view) => ({ ...view, at: view.at + shift })),
  }
}

/** The portion of a sample that falls within one chart step. */
interface Part {
  readonly sample: Sample
  readonly ms: number
  readonly share: number
  /** The applied decree number at the part's start and end, interpolated linearly. */
  readonly decrees: readonly [from: number, to: number]
}

/** @param end the end time of the last step */
export function hourOf(lives: readonly Life[], end: number, spanMs = SAMPLED_MS): Hour {
  const first = Math.min(end - SPAN_MS_MIN, ...lives.flatMap(({ samples }) => samples[0]?.from ?? []))
  const count = Math.ceil(Math.min(spanMs, end - first) / SAMPLE_MS)
  const times = Array.from({ length: count }, (_, step) => end - (count - 1 - step) * SAMPLE_MS)
  const names = [...new Set(lives.map(({ priest }) => priest))]
  const parts = new Map(
    names.map((name) => {
      const samples = lives.flatMap((life) => (life.priest === name ? life.samples : []))
      return [name, partsOf(samples, end - count * SAMPLE_MS, count)]
    }),
  )
  const steps = times.map((_, step) => [...parts.values()].map((ofPriest) => ofPriest[step] ?? []))
  const furthest = (all: Part[]) => all.sort((a, b) => a.sample.decree - b.sample.decree).at(-1)?.sample
  return {
    times,
    writes: writesOf(steps),
    usedBytes: steps.map((step) => furthest(step.filter(isKnown).flat())?.usedBytes ?? null),
    causes: steps.map((step) => mainCause(step.flat())),
    cause: mainCause(steps.flat(2)),
    priests: new Map([...parts].map(([name, ofPriest]) => [name, curvesOf(ofPriest)])),
  }
}

/**
 * Returns the text for the main cause of refused requests in the chart's time step `step`. If that step had none, names
 * the main cause over the whole chart, or returns null if the user is pointing at the step.
 */
export function causeAt(
  { causes, cause }: Hour,
  step: number,
  isPointedAt: boolean,
): { text: string; isPast: boolean } | null {
  if (causes[step]) return { text: `mostly ${causes[step]}`, isPast: false }
  return cause && !isPointedAt ? { text: `earlier mostly ${cause}`, isPast: true } : null
}

function mainCause(parts: readonly Part[]): string {
  const counts = new Map<string, number>()
  for (const { sample, share } of parts)
    counts.set(sample.cause, (counts.get(sample.cause) ?? 0) + sample.refusals * share)
  return [...counts].sort(([, a], [, b]) => b - a)[0]?.[0] ?? ''
}

/** Returns the earliest sample during which a priest applied `decree`, or null if no sample covers it. */
export function sampleWith(decree: number, lives: readonly Life[]): Sample | null {
  const [first] = lives
    .flatMap(({ samples }) => samples.find((one) => one.decree >= decree) ?? [])
    .sort((a, b) => a.to - b.to)
  return first !== undefined && first.decree - first.decrees < decree ? first : null
}

/** Splits samples into `count` chart steps. Samples are not aligned to steps, so most straddle two. */
function partsOf(samples: readonly Sample[], begin: number, count: number): Part[][] {
  const steps = Array.from({ length: count }, (): Part[] => [])
  for (const sample of samples) {
    const length = sample.to - sample.from
    const decreeAt = (time: number) => sample.decree - (sample.decrees * (sample.to - time)) / length
    for (let step = Math.max(0, Math.floor((sample.from - begin) / SAMPLE_MS)); step < count; step++) {
      const from = Math.max(sample.from, begin + step * SAMPLE_MS)
      const to = Math.min(sample.to, begin + (step + 1) * SAMPLE_MS)
      if (to <= from) break
      steps[step]?.push({ sample, ms: to - from, share: (to - from) / length, decrees: [decreeAt(from), decreeAt(to)] })
    }
  }
  return steps
}

const sum = (parts: readonly Part[], of: (part: Part) => number): number =>
  parts.reduce((total, part) => total + of(part), 0)

/** Whether a priest's samples cover at least half of a step. If not, the chart has a gap. */
const isKnown = (parts: readonly Part[]): boolean => sum(parts, ({ ms }) => ms) >= SAMPLE_MS / 2

function curvesOf(steps: readonly Part[][]): PriestCurves {
  const curve = (of: (parts: Part[]) => number) => steps.map((parts) => (isKnown(parts) ? of(parts) : null))
  const rate = (field: 'reads' | 'refusals') =>
    curve((parts) => (1_000 * sum(parts, ({ sample, share }) => sample[field] * share)) / sum(parts, ({ ms }) => ms))
  const most = (field: 'syncUs' | 'rss', unit = 1) =>
    curve((parts) => Math.max(...parts.map(({ sample }) => sample[field])) / unit)
  return { reads: rate('reads'), refusals: rate('refusals'), syncMs: most('syncUs', 1_000), rss: most('rss') }
}

/**
 * Returns the writes per second. Every priest applies every write, so one surviving priest suffices. A write counts
 * when the first priest applies it, so a priest that catches up later adds nothing.
 * @param steps the sample parts, by step and then by priest
 */
function writesOf(steps: readonly (readonly Part[][])[]): Curve {
  let reached = 0
  const earlier: number[] = []
  return steps.map((step, at) => {
    // `reached` is the highest decree already counted. Start from the most advanced priest, or a lagging priest's old
    // decrees would count as new writes.
    if (at === 0) reached = Math.max(0, ...step.flatMap(([first]) => first?.decrees[0] ?? []))
    const added = ({ sample, decrees: [from, to] }: Part) =>
      (Math.max(0, to - Math.max(from, reached)) * sample.writes) / (sample.decrees || 1)
    // Prefer priests that keep up. The sample of one that is catching up spans old decrees too, so its share of writes
    // among decrees may not fit this step.
    const keepsUp = ({ sample }: Part) => sample.decree - sample.decrees >= (earlier.at(-2) ?? 0)
    const steady = step.filter((parts) => isKnown(parts) && parts.every(keepsUp))
    earlier.push(reached)
    const writes = Math.max(0, ...(steady.length > 0 ? steady : step).map((parts) => sum(parts, added)))
    reached = Math.max(reached, ...step.flat().map(({ decrees }) => decrees[1]))
    return step.some(isKnown) ? (1_000 * writes) / SAMPLE_MS : null
  })
}
