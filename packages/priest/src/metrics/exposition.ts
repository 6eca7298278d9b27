import type { Durations } from './counts.ts'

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

export function histogram(name: string, { buckets, sumMs }: Durations, help: string): Metric {
  let total = 0
  const samples = buckets.map(({ boundMs, count }) => {
    total += count
    return [`_bucket{le="${Number.isFinite(boundMs) ? boundMs / 1_000 : '+Inf'}"}`, total] as const
  })
  return metric(name, 'histogram', help, [...samples, ['_sum', sumMs / 1_000], ['_count', total]])
}

export const textOf = async (metrics: readonly Metric[]): Promise<string> =>
  metrics.filter((lines) => lines !== '').join('\n')
