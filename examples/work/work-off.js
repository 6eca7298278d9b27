import { setTimeout as sleep } from 'node:timers/promises'

/** Marks an error of the work, which could otherwise be mistaken for one of the worker's own client. */
class WorkError extends Error {}

/**
 * Calls `work({ key, value }, lock)` for each key under `prefix`, one at a time, and deletes the key when its work has
 * finished. Any number of workers can do this at once. `work` can run twice, and must throw unless it has finished.
 *
 * The call resolves once `signal` has aborted and the current item is done. It rejects if the citizen is closed.
 * `pauseMs` is the pause after an error and between two scans of the prefix, and `ttlMs` is the TTL of each lock.
 */
export async function workOff(citizen, prefix, work, { signal, pauseMs = 1_000, ttlMs, onError = console.error }) {
  const pause = () => sleep(pauseMs, null, { signal }).catch(() => {})
  // The keys whose last attempt has failed here, the oldest failure first.
  const failed = new Set()

  /** Handles an error of the worker's own calls. */
  async function fail(error) {
    if (signal.aborted) return
    if (error?.code === 'CLOSED') throw error
    onError(error)
    await pause()
  }

  /** Returns false if the attempt has failed, and then only after a pause. */
  async function takeTurn(key) {
    try {
      await attempt(key)
      return true
    } catch (error) {
      // Move the key to the end, also if the attempt has failed before it got the lock.
      failed.delete(key)
      failed.add(key)
      if (error instanceof WorkError) {
        onError(error.cause)
        await pause()
      } else await fail(error)
      return false
    }
  }

  async function attempt(key) {
    // Locks and keys have separate names, so the lock can be named after its item. The client renews it.
    const lock = await citizen.acquire(key, { waitMs: 0, ttlMs, signal })
    if (lock === null) return
    failed.delete(key)
    try {
      // Read under the lock, because another worker may have finished the item since it was listed.
      const { value, version } = await citizen.get(key, { signal })
      if (value === null) return
      try {
        await work({ key, value }, lock)
      } catch (cause) {
        throw new WorkError('The work has failed.', { cause })
      }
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
    const [failedBefore, listed] = [[...failed], new Set()]
    for await (const { key } of citizen.list({ prefix }, { values: false, signal })) {
      if (signal.aborted) return
      if (failed.has(key)) listed.add(key)
      else await takeTurn(key)
    }
    for (const key of failedBefore) if (!listed.has(key)) failed.delete(key)
    // Each failure costs a pause, so stop at the first one. New items then wait for only one such pause.
    for (const key of failedBefore) if (signal.aborted || (listed.has(key) && !(await takeTurn(key)))) break
    await pause()
  }

  while (!signal.aborted) await scan().catch(fail)
}
