/** How long anything may take on a busy machine. */
export const DEADLINE_MS = 20_000
/** The limit for a whole test, which waits for many things in turn. */
export const TEST_MS = 120_000
const LOOK_MS = 20
const LOOK_MS_MAX = 100

/**
 * Calls `look` until it gives something other than null or false.
 * @template T
 * @param {string} what names it in the error after the deadline
 * @param {() => Promise<T | null | false> | T | null | false} look
 * @returns {Promise<T>}
 */
export async function eventually(what, look, deadlineMs = DEADLINE_MS) {
  const began = performance.now()
  for (;;) {
    const found = await look()
    if (found !== null && found !== false) return found
    const waitedMs = performance.now() - began
    if (waitedMs > deadlineMs) throw new Error(`${what}: not within ${Math.round(deadlineMs)} ms`)
    // Each look takes the processors from what it waits for, so a long wait looks less often.
    await new Promise((resolve) => setTimeout(resolve, Math.min(LOOK_MS + waitedMs / 10, LOOK_MS_MAX)))
  }
}

/**
 * Waits for a promise.
 * @template T
 * @param {string} what names it in the error after the deadline
 * @param {Promise<T>} promise
 * @returns {Promise<T>}
 */
export async function soon(what, promise, deadlineMs = DEADLINE_MS) {
  let cancel = () => {}
  /** @type {Promise<never>} */
  const late = new Promise((_, reject) => {
    const timer = setTimeout(() => reject(new Error(`${what}: not within ${deadlineMs} ms`)), deadlineMs)
    cancel = () => clearTimeout(timer)
  })
  try {
    return await Promise.race([promise, late])
  } finally {
    cancel()
  }
}
