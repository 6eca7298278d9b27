/** How long anything may take on a busy machine. */
export const DEADLINE_MS = 20_000
/** The limit for a whole test, which waits for many things in turn. */
export const TEST_MS = 120_000
const LOOK_MS = 20

/** Calls `look` until it gives something other than null. @throws Error after DEADLINE_MS */
export async function eventually<T>(what: string, look: () => Promise<T | null> | T | null): Promise<T> {
  const deadline = performance.now() + DEADLINE_MS
  for (;;) {
    const found = await look()
    if (found !== null) return found
    if (performance.now() > deadline) throw new Error(`${what}: not within ${DEADLINE_MS} ms`)
    await new Promise((resolve) => setTimeout(resolve, LOOK_MS))
  }
}

/** Waits for a promise. @throws Error after DEADLINE_MS, which names what did not happen */
export async function soon<T>(what: string, promise: Promise<T>): Promise<T> {
  let cancel = () => {}
  const late = new Promise<never>((_, reject) => {
    const timer = setTimeout(() => reject(new Error(`${what}: not within ${DEADLINE_MS} ms`)), DEADLINE_MS)
    cancel = () => clearTimeout(timer)
  })
  try {
    return await Promise.race([promise, late])
  } finally {
    cancel()
  }
}
