import { warn } from '@paxon/messenger'
import { badRequest, isThenable, nameValue, quoted } from '@paxon/wire'
import { type Stored, storedIn } from '../calls/law-calls.js'
import type { CallOptions } from '../options.js'
import { checkHeld } from './fence.js'
import { get } from './get-and-delete.js'
import type { Got } from './results.js'
import { type BudgetParts, TimeBudget } from './time-budget.js'
import type { KeyState, Turns } from './turns.js'
import { type Lifetime, type NewValue, tryWrite, unchanged } from './write.js'
import { type PutOptions, termsOf } from './write-options.js'

/** Gets the value of a key and returns the new one. Null stands for a key that does not exist. */
export type Change = (old: string | null) => string | null | Promise<string | null>

/** The result of `update`: what the key has now. */
export type Updated<Value = string> = Stored<Value> & {
  /** The number of the decree that wrote the value. If nothing had to be changed, that of a decree which had passed. */
  readonly decree: number
}

/** Options of `update`. */
export interface UpdateOptions extends PutOptions {
  /**
   * Whether the key keeps the lease that it has. Otherwise it outlives the program that holds the lease, and Node warns
   * of that once unless you give `false`. If the lease is of another entry of the rights, you get `LEASE_ENDED`.
   */
  readonly keepLease?: boolean | undefined
}

export interface UpdateParts extends BudgetParts {
  readonly turns: Turns
}

/** Reads a key, changes it, and writes it if nobody else has done so in between. */
export async function update(
  parts: UpdateParts,
  key: string,
  change: Change,
  options?: UpdateOptions,
): Promise<Updated> {
  const { lifetime: given, fence } = termsOf('update', options)
  const lease = given.kind === 'lease' ? given.lease : undefined
  const { keepLease } = options ?? {}
  if (keepLease !== undefined && typeof keepLease !== 'boolean')
    throw badRequest(`keepLease is ${nameValue(keepLease)}: it must be true or false.`)
  if (keepLease && lease !== undefined) throw badRequest('update has both lease and keepLease: give one.')
  const budget = new TimeBudget(parts, options)
  checkChange(change)
  // Only a read tells the lease: neither a failed write nor an earlier turn does.
  let lastRead: Pick<Got, 'version' | 'lease'> = { version: null }
  const read = async () => {
    const got = await get(parts.calls, key, budget.rest())
    lastRead = got
    return stateIn(got)
  }
  const turn = parts.turns.enter([key])
  try {
    // Each update reads at once, also one that has to wait. So it fails like any call where the parliament is down,
    // and never takes a state from before it began for the present one.
    const first = await read()
    turn.saw(key, first)
    if (!turn.hasBegun()) await budget.awaitTurn(turn, key)
    if (turn.readsAnew) turn.saw(key, await read())
    for (let old = turn.latest(key) ?? first; ; ) {
      if (keepLease && old.version !== lastRead.version) old = await read()
      const returned = change(old.value)
      const to: unknown = isThenable(returned) ? await budget.awaitProgram('change', returned, turn) : returned
      if (to !== null && typeof to !== 'string')
        throw badRequest(
          `change returned ${nameValue(to)}: it must return the new value as a string, or null to delete it.`,
        )
      // The same value is still written with a lease: the key may have another one, or none.
      if (to === old.value && (to === null || lease === undefined)) {
        await checkHeld(parts.calls, fence, budget.rest())
        return { ...old }
      }
      budget.checkRetry()
      // Below feature level 4 a read tells no lease. A kept TTL is refused there, so no lease is dropped unnoticed.
      const lifetime: Lifetime =
        old.ttlMs === undefined && !keepLease ? given : { kind: 'kept ttl', lease: keepLease ? lastRead.lease : lease }
      const value: NewValue = to === null ? { kind: 'delete' } : { kind: 'put', text: to }
      const write = { key, value, lifetime, condition: unchanged(old.version, true), fence }
      const written = await tryWrite(parts.calls, write, budget.rest())
      const { ok, decree } = written
      const ttl = old.ttlMs !== undefined && { ttlMs: old.ttlMs }
      const now = { decree, ...(ok ? storedIn({ value: to, version: decree, ...ttl }) : written.found) }
      turn.saw(key, now)
      if (ok && to !== null && lastRead.lease && (keepLease ?? lease) === undefined) warnOfDroppedLease(key)
      if (ok) return now
      // A failed write tells the present value, so a retry without a pause needs no read.
      old = (await budget.collided(key)) === 'at once' ? now : await read()
    }
  } finally {
    turn.leave()
  }
}

let hasWarned = false

function warnOfDroppedLease(key: string): void {
  if (hasWarned) return
  hasWarned = true
  warn(
    'PAXON_LEASE_DROPPED',
    `update has taken the lease from ${quoted(key)}, so the key now outlives its program. Give keepLease: true to keep the lease, or false if you mean this.`,
  )
}

export function checkChange(change: unknown): void {
  if (typeof change !== 'function')
    throw badRequest(
      `change is ${nameValue(change)}: it must be a function that gets the value and returns the new one.`,
    )
}

export const readState = ({ calls }: BudgetParts, key: string, options: CallOptions): Promise<KeyState> =>
  get(calls, key, options).then(stateIn)

const stateIn = (answer: KeyState): KeyState => ({ decree: answer.decree, ...storedIn(answer) })
