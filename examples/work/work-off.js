import { setTimeout as sleep } from 'node:timers/promises'

/**
 * Calls `work({ key, value }, lock)` for each key under `prefix`, one at a time, and deletes the key when its work has
 * finished. Any number of workers can do this at once. `work` can run twice, and must throw unless it has finished.
 *
 * The call resolves once `signal` has aborted and the current item is done. It rejects if the citizen is closed.
 * `pauseMs` is the pause after an error and between two scans of the prefix, and `ttlMs` is the TTL of each lock.
 */
export async function workOff(citizen, prefix, work, { signal, pauseMs = 1_000, ttlMs, onError = console.error }) {
  const pause = () => sleep(pauseMs, null, { signal }).catch(() => {})

  async function fail(error) {
    if (signal.aborted) return
    if (error?.code === 'CLOSED') throw error
    onError(error)
    await pause()
  }

  async function attempt(key) {
    // Locks and keys have separate names, so the lock can be named after its item. The client renews it.
    const lock = await citizen.acquire(key, { waitMs: 0, ttlMs, signal })
    if (lock === null) return
    try {
      // Read under the lock, because another worker may have finished the item since it was listed.
      const { value, version } = await citizen.get(key, { signal })
      if (value === null) return
      await work({ key, value }, lock)
      // `lock.signal` aborts before the lock expires on the server. Without this check, the delete could succeed for
      // work that was abandoned.
      lock.signal.throwIfAborted()
      // An item that was written again meanwhile has a new version, and stays for the next scan.
      await citizen.transact({ if: [{ key, version }], then: [{ delete: key }] }, { lock })
    } finally {
      await lock.release()
    }
  }

  async function scan() {
    for await (const { key } of citizen.list({ prefix }, { values: false, signal })) {
      if (signal.aborted) return
      await attempt(key).catch(fail)
    }
    await pause()
  }

  while (!signal.aborted) await scan().catch(fail)
}
