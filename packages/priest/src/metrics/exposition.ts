import type { Durations } from './durations.ts'

// The Prometheus text format. Our metric names and help texts need no escaping.

export const CONTENT_TYPE = 'text/plain; version=0.0.4; charset=utf-8'

/** The lines of one metric. It is empty if the metric has no value. */
export type Metric = string

/** @param samples pairs of a suffix for the metric name (such as labels) and a value */
function metric(name: string, type: string, help: string, samples: readonly (readonly [string, number])[]): Metric {
  const lines = samples.map(([suffix, value]) => `${name}${suffix} ${String(value).replace(/^Infinity/, '+Inf')}\n`)
  return lines.length === 0 ? '' : `# HELP ${name} ${help}\n# TYPE ${name} ${type}\n${lines.join('')}`
}

/** @param reading null or undefined if it is not known */
export const gauge = (name: string, reading: number | boolean | null | undefined, help: string): Metric =>
  metric(name, 'gauge', help, reading === null || reading === undefined ? [] : [['', Number(reading)]])

export const counter = (name: string, count: number, help: string): Metric =>
  metric(name, 'counter', help, [['', count]])

/** @param counts keyed by label value */
export function counterBy(name: string, label: string, counts: Readonly<Record<string, number>>, help: string): Metric {
  const series = Object.entries(counts).map(([of, count]): Series => [{ [label]: of }, count])
  return labelled(name, 'counter', series, help)
}

export type Series = readonly [labels: Readonly<Record<string, string>>, value: number]

/**
 * Formats a metric with labels. Prometheus forbids duplicate series, so only the first is kept. Duplicates can arise
 * because escaping replaces every lone surrogate in a label with the same character.
 */
export function labelled(name: string, type: 'counter' | 'gauge', series: readonly Series[], help: string): Metric {
  const samples = new Map<string, number>()
  for (const [labels, value] of series) {
    const pairs = Object.entries(labels).map(([label, text]) => `${label}="${escaped(text)}"`)
    if (!samples.has(`{${pairs}}`)) samples.set(`{${pairs}}`, value)
  }
  return metric(name, type, help, [...samples])
}

const escaped = (text: string): string =>
  text
    .replace(/["\\]/g, '\\$&')
    .replace(/\n/g, '\\n')
    .replace(/\p{Cs}/gu, '\ufffd')

export const histogram = (name: string, durations: Durations, help: string): Metric =>
  metric(name, 'histogram', help, samplesOf(durations))

/** @param histograms keyed by label value */
export function histogramBy(
  name: string,
  label: string,
  histograms: ReadonlyMap<string, Durations>,
  help: string,
): Metric {
  const samples = [...histograms].flatMap(([of, durations]) => samplesOf(durations, `${label}="${escaped(of)}"`))
  return metric(name, 'histogram', help, samples)
}

function samplesOf({ buckets, sumMs }: Durations, ...labels: string[]): (readonly [string, number])[] {
  let total = 0
  const samples = buckets.map(({ boundMs, count }) => {
    total += count
    const le = `le="${Number.isFinite(boundMs) ? boundMs / 1_000 : '+Inf'}"`
    return [`_bucket{${[...labels, le]}}`, total] as const
  })
  const own = labels.length === 0 ? '' : `{${labels}}`
  return [...samples, [`_sum${own}`, sumMs / 1_000], [`_count${own}`, total]]
}

export const textOf = async (metrics: readonly Metric[]): Promise<string> =>
  metrics.filter((lines) => lines !== '').join('\n')
