import type { Citizen, PlannedChange, PlanPart } from '@paxon/citizen'
import { ENTRY_BYTES, memoryOf } from '@paxon/law'

/** A memory limit that a plan would exceed. */
interface LackOfRoom {
  /** Null for the limit of the whole store. */
  readonly prefix: string | null
  readonly limitBytes: number
  /** The peak memory use of the keys while the plan is being written. */
  readonly peakBytes: number
}

/**
 * Finds a memory limit that would stop a plan halfway. This is best effort: it sees only the limits of prefixes that
 * the client may read, and other clients may use up memory afterwards.
 */
export async function lackOfRoom(
  citizen: Pick<Citizen, 'status'>,
  parts: readonly PlanPart[],
  signal?: AbortSignal,
): Promise<LackOfRoom | null> {
  // A plan of one decree is atomic, so it cannot stop halfway.
  if (parts.length < 2) return null
  const { store } = await citizen.status({ signal })
  if (store === undefined) return null
  for (const { prefix, usedBytes, limitBytes } of [...(store.prefixes ?? []), { ...store, prefix: null }]) {
    if (limitBytes === null) continue
    let [bytes, peakBytes] = [usedBytes, 0]
    for (const { changes } of parts) {
      let more = 0
      for (const change of changes) if (change.key.startsWith(prefix ?? '')) more += growthBy(change)
      bytes += more
      // A decree that does not increase memory use is accepted even above the limit.
      if (more > 0) peakBytes = Math.max(peakBytes, bytes)
    }
    if (peakBytes > limitBytes) return { prefix, limitBytes, peakBytes }
  }
  return null
}

const growthBy = ({ key, before, after }: PlannedChange): number => bytesOf(key, after) - bytesOf(key, before)

const bytesOf = (key: string, value: string | null): number =>
  value === null ? 0 : memoryOf(key) + memoryOf(value) + ENTRY_BYTES
