import { setTimeout as pause } from 'node:timers/promises'

/** The pause before work is repeated doubles from `first` to `max`. Work that succeeds or lasts `max` resets it. */
const PAUSE_MS = { first: 1_000, max: 60_000 }

/**
 * Works on this worker's share of the partitions, until `signal` aborts. All workers compute the shares from the same
 * list. While they see different lists, the lock of a partition still keeps two from working on it.
 * @param work gets the number of a partition and its lock, and runs until `lock.signal` aborts
 */
export async function share(citizen, { me, count, work, signal, ttlMs }) {
  const registration = await citizen.register(`workers/${me}`, '', { signal, ttlMs })
  const workers = citizen.mirror({ prefix: 'workers/' }, { signal, deadlineMs: 3_600_000 })
  const stops = new Map()
  const running = new Set()

  /** Retry after errors. Otherwise one bad partition would crash each worker that takes it over. */
  async function keepWorking(partition, lock) {
    let pauseMs = PAUSE_MS.first
    while (!lock.signal.aborted) {
      const begunAt = performance.now()
      try {
        await work(partition, lock)
        pauseMs = PAUSE_MS.first
      } catch (error) {
        if (!lock.signal.aborted) console.error(`partition ${partition}:`, error)
      }
      if (performance.now() - begunAt >= PAUSE_MS.max) pauseMs = PAUSE_MS.first
      await pause(pauseMs, null, { signal: lock.signal }).catch(() => {})
      pauseMs = Math.min(2 * pauseMs, PAUSE_MS.max)
    }
  }

  function begin(partition) {
    const stop = new AbortController()
    const options = { value: me, signal: stop.signal, ttlMs }
    const leading = citizen.lead(`partitions/${partition}`, (lock) => keepWorking(partition, lock), options)
    stops.set(partition, stop)
    running.add(leading)
    // `lead` rejects only on permanent errors, so the rejection is left unhandled to end this process.
    leading.finally(() => running.delete(leading))
  }

  function rebalance(keys) {
    for (let partition = 0; partition < count; partition++) {
      if (keys[partition % keys.length] !== `workers/${me}`) {
        stops.get(partition)?.abort()
        stops.delete(partition)
      } else if (!stops.has(partition)) begin(partition)
    }
  }

  workers.onChange(() => rebalance([...workers.keys()].sort()))
  await Promise.all([workers.done, registration.done]).finally(() => rebalance([]))
  await Promise.all(running)
}
