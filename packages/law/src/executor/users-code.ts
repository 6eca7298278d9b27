// Helpers that safely inspect what a user's law has returned or thrown.

/** Converts a thrown value to an Error. A law may throw anything, even a value that cannot be converted to a string. */
export function errorOf(thrown: unknown): Error {
  try {
    if (!(thrown instanceof Error)) return new Error(String(thrown))
    const { name, message, stack } = thrown
    return Object.assign(new Error(String(message)), { name: String(name), stack: String(stack) })
  } catch {
    return new Error('the law threw a value that cannot be turned into text')
  }
}

/** Whether `given` is a promise. If so, suppresses its rejection, which would otherwise crash the process. */
export function isPromise(given: unknown): boolean {
  if (typeof (given as Partial<Promise<void>> | null | undefined)?.then !== 'function') return false
  Promise.resolve(given).catch(() => {})
  return true
}
