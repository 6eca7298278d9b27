import { getHeapStatistics } from 'node:v8'
import { counter, gauge, type Metric } from './exposition.ts'

/** Event loop lag in ms, measured by a callback that the previous scrape scheduled. */
let loopLagMs = 0

/**
 * Node's standard metrics, under prom-client's names. No background sampling runs between scrapes.
 * @param residentBytes the RSS from the priest's status
 */
export function processMetrics(residentBytes: number): Metric[] {
  const { user, system } = process.cpuUsage()
  const heap = getHeapStatistics()
  const now = performance.now()
  setImmediate(() => {
    loopLagMs = performance.now() - now
  })
  return [
    counter('process_cpu_seconds_total', (user + system) / 1e6, 'Processor time of the process, user and system.'),
    gauge('process_start_time_seconds', performance.timeOrigin / 1_000, 'When the process started, since 1970.'),
    gauge('process_resident_memory_bytes', residentBytes, 'Memory that the process holds.'),
    gauge('nodejs_heap_size_used_bytes', heap.used_heap_size, 'Heap in use.'),
    gauge('nodejs_heap_size_total_bytes', heap.total_heap_size, 'Heap that V8 has taken from the system.'),
    gauge('nodejs_heap_size_limit_bytes', heap.heap_size_limit, 'The heap size at which the process crashes.'),
    gauge('nodejs_external_memory_bytes', heap.external_memory, 'Buffers and other memory outside of the heap.'),
    gauge('nodejs_eventloop_lag_seconds', loopLagMs / 1_000, 'How long a callback waited after the last scrape.'),
    counter(
      'nodejs_eventloop_active_seconds_total',
      performance.eventLoopUtilization().active / 1_000,
      'Time in which the event loop did not wait for events.',
    ),
  ]
}
