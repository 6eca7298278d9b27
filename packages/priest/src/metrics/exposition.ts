/// <reference path="./prom-client.d.ts" />
// The package's index takes 60 ms and 12 MB to load, and its default metrics start timers that cannot be stopped.
import Registry from 'prom-client/lib/registry.js'
import type { Durations } from './counts.js'

export const CONTENT_TYPE: string = Registry.PROMETHEUS_CONTENT_TYPE

/** A metric with its present values, in the form in which a registry of prom-client reads it. */
export interface Metric {
  readonly name: string
  readonly help: string
  readonly type: 'gauge' | 'counter' | 'histogram'
  readonly values: readonly {
    readonly value: number
    readonly labels?: Readonly<Record<string, string | number>>
    readonly metricName?: string
  }[]
}

/** Null and undefined: it is not known, and the metric is left out. */
type Reading = number | boolean | null | undefined

const valuesOf = (reading: Reading) => (reading === null || reading === undefined ? [] : [{ value: Number(reading) }])

export const gauge = (name: string, reading: Reading, help: string): Metric => ({
  name,
  help,
  type: 'gauge',
  values: valuesOf(reading),
})

export const counter = (name: string, count: number, help: string): Metric => ({
  ...gauge(name, count, help),
  type: 'counter',
})

/** @param counts by the value of the label */
export const counterBy = (
  name: string,
  label: string,
  counts: Readonly<Record<string, number>>,
  help: string,
): Metric => ({
  name,
  help,
  type: 'counter',
  values: Object.entries(counts).map(([of, value]) => ({ value, labels: { [label]: of } })),
})

export function histogram(name: string, { buckets, sumMs }: Durations, help: string): Metric {
  let total = 0
  const values = buckets.map(({ boundMs, count }) => {
    total += count
    const le = Number.isFinite(boundMs) ? boundMs / 1_000 : '+Inf'
    return { metricName: `${name}_bucket`, labels: { le }, value: total }
  })
  const sums = [
    { metricName: `${name}_sum`, value: sumMs / 1_000 },
    { metricName: `${name}_count`, value: total },
  ]
  return { name, help, type: 'histogram', values: [...values, ...sums] }
}

/** The text format of Prometheus. The registry is not the global one, which belongs to a program that embeds a priest. */
export function textOf(metrics: readonly Metric[]): Promise<string> {
  const registry = new Registry()
  for (const metric of metrics)
    if (metric.values.length > 0) registry.registerMetric({ name: metric.name, get: () => metric })
  return registry.metrics()
}
