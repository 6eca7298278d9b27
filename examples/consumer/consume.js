/** After these the program tries again from the stored cursor. The calls have tried for a while by then. */
const AGAIN = ['LEASE_ENDED', 'UNREACHABLE', 'NO_PRESIDENT', 'NO_MAJORITY', 'OUTCOME_UNKNOWN', 'SESSION_ENDED']

/**
 * Handles each change of a prefix exactly once, however many instances of a service call this, until `signal` aborts.
 * The very first call begins with the changes after it.
 * @param name of the lock, and of the key for the cursor. Neither it nor the results may be within the prefix.
 * @param handle gets the changes of one decree, and returns up to 126 steps of a transaction. It may be called again
 *   for the same changes, so whatever else it does happens at least once.
 * @param onGap is called if changes are lost, since they are older than the history. If it throws, the cursor stays.
 */
export async function consume(citizen, { name, prefix, handle, onGap, signal }) {
  async function whileHeld(lock) {
    let { value: cursor, version } = await citizen.get(name)
    const options = { after: cursor ?? undefined, signal: AbortSignal.any([lock.signal, signal]) }
    for await (const event of citizen.watch({ prefix }, options)) {
      if (event.kind === 'state' && event.more) continue
      if (event.kind === 'state' && cursor !== null) await onGap(event.decree)
      // The cursor of a quiet prefix must move too, or it would fall out of the history. Our own write is no reason.
      if (event.kind === 'seen' && event.decree <= version) continue
      const steps = event.kind === 'change' ? await handle(event.changes) : []
      const { ok, decree } = await citizen.transact({
        // A holder that was frozen may wake up here, after another one has handled this change.
        if: [{ key: name, is: cursor }],
        then: [...steps, { put: name, value: event.cursor }],
      })
      if (!ok) return
      cursor = event.cursor
      version = decree
    }
  }
  while (!signal.aborted)
    await citizen.lock(name, whileHeld, { signal }).catch((error) => {
      if (!signal.aborted && !AGAIN.includes(error.code)) throw error
    })
}
