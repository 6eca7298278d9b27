import { setTimeout as pause } from 'node:timers/promises'

/** Checks for due runs until `signal` aborts. Call it on every instance. */
export async function keepSchedule(citizen, job, work, { checkMs, signal }) {
  let pauseMs = checkMs
  while (!signal?.aborted) {
    try {
      await runDue(citizen, job, work)
      pauseMs = checkMs
    } catch (error) {
      // The next check retries the same run. Back off to spare whatever has failed.
      console.error(`job ${job.name}:`, error)
      pauseMs = Math.min(2 * pauseMs, 16 * checkMs)
    }
    await pause(pauseMs, null, { signal }).catch(() => {})
  }
}

/** Does each run of a job that is due and not yet done, oldest first. */
export async function runDue(citizen, { name, everyMs, offsetMs = 0 }, work, now = Date.now()) {
  const key = `jobs/${name}`
  const held = await citizen.acquire(key, { waitMs: 0 })
  if (held === null) return // Another instance is at work.

  const firstAfter = (time) => (Math.floor((time - offsetMs) / everyMs) + 1) * everyMs + offsetMs
  const saveProgress = (time) => citizen.put(key, new Date(time).toISOString(), { lock: held })
  try {
    const { value: doneUntil } = await citizen.get(key)
    if (doneUntil === null) return await saveProgress(now) // The job is new, so it has missed nothing.
    if (Number.isNaN(Date.parse(doneUntil))) throw new Error(`${key} does not contain a date`)

    for (let due = firstAfter(Date.parse(doneUntil)); due <= now; due += everyMs) {
      held.signal.throwIfAborted()
      await work(new Date(due), held)
      held.signal.throwIfAborted() // The work may have stopped halfway because the lock was lost.
      await saveProgress(due)
    }
  } finally {
    await held.release()
  }
}
