import { once } from 'node:events'

/** After these the service registers again. The calls have tried for a while by then, so no pause is needed. */
const AGAIN = ['LEASE_ENDED', 'SESSION_ENDED', 'UNREACHABLE', 'NO_PRESIDENT', 'NO_MAJORITY', 'OUTCOME_UNKNOWN']

/**
 * Lets others find a service until `leaving` aborts or this program dies. After an interruption that was longer than
 * the lease, the service is registered again, however long the parliament was away.
 */
export async function register(citizen, name, url, leaving) {
  while (!leaving.aborted) {
    await registerOnce(citizen, name, url, leaving).catch((error) => {
      if (!leaving.aborted && !AGAIN.includes(error.code)) throw error
    })
  }
}

/** Ends when the lease is lost, or `leaving` aborts. */
async function registerOnce(citizen, name, url, leaving) {
  const lease = await citizen.lease({ ttlMs: 2_000, signal: leaving })
  try {
    await citizen.json('nodes/').put(name, url, { lease, signal: leaving })
    const over = AbortSignal.any([lease.signal, leaving])
    if (!over.aborted) await once(over, 'abort')
  } finally {
    // If this fails, the lease ends by itself.
    await lease.end({ deadlineMs: lease.ttlMs }).catch(() => {})
  }
}
