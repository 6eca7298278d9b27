import { badRequest, nameValue } from '@paxon/wire'
import { type Stored, storedIn } from '../calls/law-calls.js'
import type { CallOptions } from '../options.js'
import { get } from './get-and-delete.js'
import { cas, leaseFor, type PutOptions } from './put-cas-increment.js'
import { type BudgetParts, isThenable, TimeBudget } from './time-budget.js'
import { transact } from './transactions.js'
import type { KeyState, Turns } from './turns.js'

/** Gets the value of a key and returns the new one. Null stands for a key that does not exist. */
export type Change = (old: string | null) => string | null | Promise<string | null>

/** The result of `update`: what the key has now. */
export type Updated<Value = string> = Stored<Value> & {
  /** The number of the decree that wrote the value. If nothing had to be changed, that of a decree which had passed. */
  readonly decree: number
}

export interface UpdateParts extends BudgetParts {
  readonly turns: Turns
}

/** Reads a key, changes it, and writes it if nobody else has done so in between. */
export async function update(parts: UpdateParts, key: string, change: Change, options?: PutOptions): Promise<Updated> {
  const lease = leaseFor('update', options)
  const budget = new TimeBudget(parts, options)
  checkChange(change)
  const read = () => readState(parts, key, budget.rest())
  const turn = parts.turns.enter([key])
  try {
    // Each update reads at once, also one that has to wait. So it fails like any call where the parliament is down,
    // and never takes a state from before it began for the present one.
    const first = await read()
    turn.saw(key, first)
    if (!turn.hasBegun()) await budget.awaitTurn(turn, key)
    if (turn.readsAnew) turn.saw(key, await read())
    for (let old = turn.latest(key) ?? first; ; ) {
      const returned = change(old.value)
      const to: unknown = isThenable(returned) ? await budget.awaitProgram('change', returned, turn) : returned
      if (to !== null && typeof to !== 'string')
        throw badRequest(
          `change returned ${nameValue(to)}: it must return the new value as a string, or null to delete it.`,
        )
      // The same value is still written with a lease: the key may have another one, or none.
      if (to === old.value && (to === null || lease === undefined)) return { ...old }
      budget.checkRetry()
      const { ok, now } = await write(parts, { key, to, lease }, old, budget.rest())
      turn.saw(key, now)
      if (ok) return now
      // A failed write tells the present value, so a retry without a pause needs no read.
      old = (await budget.collided(key)) === 'at once' ? now : await read()
    }
  } finally {
    turn.leave()
  }
}

export function checkChange(change: unknown): void {
  if (typeof change !== 'function')
    throw badRequest(
      `change is ${nameValue(change)}: it must be a function that gets the value and returns the new one.`,
    )
}

export const readState = ({ calls }: BudgetParts, key: string, options: CallOptions): Promise<KeyState> =>
  get(calls, key, options).then(stateIn)

/** Writes or deletes the key if it is still as it was read. */
async function write(
  { calls }: BudgetParts,
  { key, to, lease }: { readonly key: string; readonly to: string | null; readonly lease: number | undefined },
  { version, ttlMs }: Stored,
  options: CallOptions,
): Promise<{ ok: boolean; now: KeyState }> {
  if (to !== null && ttlMs === undefined) {
    const swapped = await cas(calls, key, { to, lease, ifVersion: version }, options)
    return { ok: swapped.ok, now: stateIn(swapped) }
  }
  const step = to === null ? { delete: key } : { put: key, value: to, lease, keepTtl: true }
  const request = { if: [{ key, version }], then: [step], else: [{ get: key }] } as const
  const { ok, decree, results } = await transact(calls, request, options)
  const written = storedIn({ value: to, version: decree, ...(ttlMs !== undefined && { ttlMs }) })
  return { ok, now: { decree, ...(ok ? written : results[0]) } }
}

const stateIn = (answer: KeyState): KeyState => ({ decree: answer.decree, ...storedIn(answer) })
