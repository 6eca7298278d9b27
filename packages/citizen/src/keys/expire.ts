import { badRequest, nameValue, quoted } from '@paxon/wire'
import { type Stored, storedIn } from '../calls/law-calls.ts'
import { Contender } from './contender.ts'
import { checkHeld, type WriteOptions } from './fence.ts'
import { get } from './get-and-delete.ts'
import type { QueueTicket } from './key-queues.ts'
import { TimeBudget } from './time-budget.ts'
import type { Updated, UpdateParts } from './updates.ts'
import { tryWrite, unchanged } from './write.ts'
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
  parts: UpdateParts,
  key: string,
  options: ExpireOptions,
  check?: (stored: Stored, budget: TimeBudget) => Promise<void>,
): Promise<Updated> {
  if (typeof options === 'number') throw badRequest(`The options of expire are ${nameValue(options)}: ${FORM}.`)
  const { lifetime: wanted, fence } = termsOf('expire', options)
  if (options?.ttlMs === undefined) throw badRequest(`expire has no ttlMs: ${FORM}.`)
  const budget = new TimeBudget(parts, options)
  const read = () => budget.awaitRead(get(parts.calls, key, budget.rest()))
  const expireIn = async (turn: QueueTicket, contender: Contender): Promise<Updated> => {
    if (!turn.hasBegun()) {
      // Read once before queueing behind other updates of the key. During an outage, this read fails with the real
      // cause. Without it, the caller would only see a timeout in the queue.
      await read()
      await budget.awaitTurn(turn.begun, turn)
    }
    // Each attempt needs a read, since only reads report the key's lease.
    for (let got = await read(); ;) {
      const { decree, value, version, lease } = got
      if (value === null) {
        await checkHeld(parts.calls, fence, budget.rest())
        return { decree, value, version: null }
      }
      if (lease !== undefined)
        throw badRequest(
          `${quoted(key)} has the lease ${lease} and ends with that, so expire has not changed it. To take the lease away, write the key with put.`,
        )
      await check?.(got, budget)
      budget.checkRetry()
      const write = { key, value: { kind: 'put', text: value }, lifetime: wanted, fence } as const
      const limits = contender.forWrite(budget.rest())
      const written = await tryWrite(parts.calls, { ...write, condition: unchanged(version, false) }, limits)
      if (written.ok) {
        const ttl = wanted.kind === 'ttl' && { ttlMs: wanted.ttlMs }
        const state = { decree: written.decree, ...storedIn({ value, version: written.decree, ...ttl }) }
        turn.saw(key, state)
        return state
      }
      const next = await contender.lost([key], budget)
      got = typeof next === 'string' ? await read() : next
    }
  }
  return await budget.inOneParliament((era) => {
    const turn = parts.turns.enter([key], era)
    const contender = new Contender(parts)
    return expireIn(turn, contender).finally(() => {
      contender.leave()
      turn.leave()
    })
  })
}
