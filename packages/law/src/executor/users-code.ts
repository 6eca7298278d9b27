// Looks at what the code of a user's law has returned or thrown.

/** A law may throw anything, also values that cannot be turned into text. */
export function errorOf(thrown: unknown): Error {
  try {
    if (!(thrown instanceof Error)) return new Error(String(thrown))
    const { name, message, stack } = thrown
    return Object.assign(new Error(String(message)), { name: String(name), stack: String(stack) })
  } catch {
    return new Error('the law threw a value that cannot be turned into text')
  }
}

/** Also handles the promise's rejection, which would otherwise end the process. */
export function isPromise(given: unknown): boolean {
  if (typeof (given as Partial<Promise<void>> | null | undefined)?.then !== 'function') return false
  Promise.resolve(given).catch(() => {})
  return true
}
