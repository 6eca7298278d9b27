import type { Durations } from './counts.js'

// The text format of Prometheus. No name, label or help comes from a client or has a character that needs an escape.

export const CONTENT_TYPE = 'text/plain; version=0.0.4; charset=utf-8'

/** The lines of one metric. It is empty if the metric has no value. */
export type Metric = string

/** @param samples each is what follows the name, and a value */
function metric(name: string, type: string, help: string, samples: readonly (readonly [string, number])[]): Metric {
  const lines = samples.map(([suffix, value]) => `${name}${suffix} ${String(value).replace(/^Infinity/, '+Inf')}\n`)
  return lines.length === 0 ? '' : `# HELP ${name} ${help}\n# TYPE ${name} ${type}\n${lines.join('')}`
}

/** @param reading null or undefined if it is not known */
export const gauge = (name: string, reading: number | boolean | null | undefined, help: string): Metric =>
  metric(name, 'gauge', help, reading === null || reading === undefined ? [] : [['', Number(reading)]])

export const counter = (name: string, count: number, help: string): Metric =>
  metric(name, 'counter', help, [['', count]])

/** @param counts by the value of the label */
export function counterBy(name: string, label: string, counts: Readonly<Record<string, number>>, help: string): Metric {
  const samples = Object.entries(counts).map(([of, count]) => [`{${label}="${of}"}`, count] as const)
  return metric(name, 'counter', help, samples)
}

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
