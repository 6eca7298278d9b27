import { badRequest, nameValue, quoted } from '@paxon/wire'
import type { Stored } from '../calls/law-calls.ts'
import { type ContenderParts, untilCommitted } from './contender.ts'
import type { WriteOptions } from './fence.ts'
import { TimeBudget } from './time-budget.ts'
import { type Updated, unwritten, updatedIn, write } from './updates.ts'
import { unchanged } from './write.ts'
import { termsOf } from './write-options.ts'

/** Options of `expire`. */
export interface ExpireOptions extends WriteOptions {
  /** The key's new time to live, counted from this write: from 1 ms to a year. Null makes the key permanent. */
  readonly ttlMs: number | null
}

const FORM = 'write { ttlMs: 30_000 } with a time in ms, not in seconds, or { ttlMs: null } for a permanent key'

/**
 * Reads a key, and writes its value again with a new time to live if nobody else has written it in between.
 * @param check may refuse the value before it is written
 */
export async function expire(
  parts: ContenderParts,
  key: string,
  options: ExpireOptions,
  check?: (stored: Stored, budget: TimeBudget) => Promise<void>,
): Promise<Updated> {
  if (typeof options === 'number') throw badRequest(`The options of expire are ${nameValue(options)}: ${FORM}.`)
  const { lifetime, fence } = termsOf('expire', options)
  if (options?.ttlMs === undefined) throw badRequest(`expire has no ttlMs: ${FORM}.`)
  const budget = new TimeBudget(parts, options)
  const order = { calls: parts.calls, key, fence }
  const state = await untilCommitted(parts, budget, [key], async (contender) => {
    // Read before waiting behind other updates of the key. During an outage, this read fails with the real cause.
    await contender.read(key)
    await contender.ready()
    const known = await contender.read(key)
    const old = known.lease === 'unknown' ? await contender.readAnew(key) : known
    if (old.value === null) return await unwritten(order, contender, old)
    if (old.lease !== undefined)
      throw badRequest(
        `${quoted(key)} has the lease ${old.lease} and ends with that, so expire has not changed it. To take the lease away, write the key with put.`,
      )
    await contender.run(() => check?.(old, budget))
    const to = { value: old.value, ttlMs: lifetime.kind === 'ttl' ? lifetime.ttlMs : undefined, lifetime }
    const written = await write(order, contender, to, unchanged(old.version, false), null)
    if (written !== null) return written
    await contender.readAnew(key)
    contender.lost([key], [key])
    return null
  })
  return updatedIn(state)
}
