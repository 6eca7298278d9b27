import type { Citizen, PlannedChange, PlanPart } from '@paxon/citizen'
import { ENTRY_BYTES, memoryOf } from '@paxon/law'

/** A memory limit that a plan would exceed. */
interface LackOfRoom {
  /** Null for the limit of the whole store. */
  readonly prefix: string | null
  readonly limitBytes: number
  /** The most that the keys would take while the plan is written. */
  readonly peakBytes: number
}

/**
 * Finds a limit at which a plan would stop halfway. It sees only those of prefixes that the citizen may read, and
 * others may take the room afterwards.
 */
export async function lackOfRoom(
  citizen: Pick<Citizen, 'status'>,
  parts: readonly PlanPart[],
  signal?: AbortSignal,
): Promise<LackOfRoom | null> {
  // One decree passes or is refused as a whole.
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
      // A decree that adds nothing passes also above the limit.
      if (more > 0) peakBytes = Math.max(peakBytes, bytes)
    }
    if (peakBytes > limitBytes) return { prefix, limitBytes, peakBytes }
  }
  return null
}

const growthBy = ({ key, before, after }: PlannedChange): number => bytesOf(key, after) - bytesOf(key, before)

const bytesOf = (key: string, value: string | null): number =>
  value === null ? 0 : memoryOf(key) + memoryOf(value) + ENTRY_BYTES
