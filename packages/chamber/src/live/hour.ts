import { type PriestSamples, SAMPLE_MS, SAMPLED_MS, type Sample } from '@paxon/wire'

// Puts the samples of several priests on one axis of time, in steps of the same length.

/** What one priest has told of the time since one of its starts. Its times are those of the browser. */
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
  /** When each step ends. */
  readonly times: readonly number[]
  /** Writes, reads and refusals are per second. */
  readonly writes: Curve
  readonly usedBytes: Curve
  /** The most frequent cause of refusals in each step; empty if there were none. */
  readonly causes: readonly string[]
  /** The same over all steps. */
  readonly cause: string
  readonly priests: ReadonlyMap<string, PriestCurves>
}

/** The axis begins with the first sample, but is at least so long. */
const SPAN_MS_MIN = 60_000

/**
 * Only the age of a sample counts, so it does not matter what time the priest's machine has, or whether that jumps.
 * @param arrivedAt when the browser got the answer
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

/** A sample with the share of its time that lies in one step. */
interface Part {
  readonly sample: Sample
  readonly ms: number
  readonly share: number
  /** How far the law had got at both ends of this part, if its decrees came evenly. */
  readonly decrees: readonly [from: number, to: number]
}

/** @param end of the last step */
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

/** What is said of refusals beside the values of a step. If the last step has none, it is about the earlier ones. */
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

/** The sample in which the first priest has carried a decree out; null if that was before all samples. */
export function sampleWith(decree: number, lives: readonly Life[]): Sample | null {
  const [first] = lives
    .flatMap(({ samples }) => samples.find((one) => one.decree >= decree) ?? [])
    .sort((a, b) => a.to - b.to)
  return first !== undefined && first.decree - first.decrees < decree ? first : null
}

/** Priests take their samples at different moments, so a sample mostly lies in two steps. */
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

/** A step is a gap for a priest that has sampled less than half of it. */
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
 * Every priest carries out every write, so one priest that survives knows them all. A write counts when the first
 * priest has carried it out. One that catches up later adds nothing, since its decrees were reached before.
 * @param steps the parts of each priest in each step
 */
function writesOf(steps: readonly (readonly Part[][])[]): Curve {
  let reached = 0
  const earlier: number[] = []
  return steps.map((step, at) => {
    // A priest may be far behind already where the axis begins.
    if (at === 0) reached = Math.max(0, ...step.flatMap(([first]) => first?.decrees[0] ?? []))
    const added = ({ sample, decrees: [from, to] }: Part) =>
      (Math.max(0, to - Math.max(from, reached)) * sample.writes) / (sample.decrees || 1)
    // A sample that begins far behind mixes old writes with new decrees, so it counts only where there is no other.
    const keepsUp = ({ sample }: Part) => sample.decree - sample.decrees >= (earlier.at(-2) ?? 0)
    const steady = step.filter((parts) => isKnown(parts) && parts.every(keepsUp))
    earlier.push(reached)
    const writes = Math.max(0, ...(steady.length > 0 ? steady : step).map((parts) => sum(parts, added)))
    reached = Math.max(reached, ...step.flat().map(({ decrees }) => decrees[1]))
    return step.some(isKnown) ? (1_000 * writes) / SAMPLE_MS : null
  })
}
