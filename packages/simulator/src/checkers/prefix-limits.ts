import { COUNTERS_LEVEL, KeyValueLaw, LawExecutor, LOCK_QUOTAS_LEVEL } from '@paxon/law'
import type { Decree } from '@paxon/synod'
import type { Verdict } from '../outcome.ts'
import { readJson } from '../world/law.ts'

/** The common prefix of all keys that `PrefixLimiter` programs use. */
export const LIMITED = 'p/'

export type Step =
  | { readonly put: string; readonly value: string; readonly ttlMs?: number }
  | { readonly increment: string }
  | { readonly delete: string }
  | { readonly deletePrefix: string }

/** A request from a `PrefixLimiter` program. */
export type Asked =
  | { readonly op: 'limitPrefix'; readonly prefix: string; readonly bytes: number | null }
  | { readonly op: 'put'; readonly key: string; readonly value: string }
  | { readonly op: 'transact2'; readonly if: []; readonly then: readonly Step[]; readonly else: [] }
  | {
      readonly op: 'lock'
      readonly lock: string
      readonly lease: number
      readonly permits: 1
      readonly value: string
      readonly wait: false
    }
  | { readonly op: 'unlock'; readonly lock: string; readonly lease: number }

/** The part of an answer that is checked. */
type Result = 'written' | 'refused' | `${number} bytes used`

export interface Told {
  readonly decree: number
  readonly asked: Asked
  readonly answer: Uint8Array
}

type Keys = Map<string, { readonly value: string; readonly expires: boolean }>

/**
 * Checks size limits on key prefixes: a write must be refused if and only if it grows a prefix beyond its limit, and so
 * must a lock, counted apart from the keys. The model recounts all keys and locks for each decree, and uses the real
 * law only to learn which keys and leases expire.
 */
export function checkPrefixLimits(told: readonly Told[], decrees: readonly Decree[], level: number, verdict: Verdict) {
  const limits = new Map<string, number | null>()
  let keys: Keys = new Map()
  const locks = new Map<string, { readonly lease: number; readonly value: string }>()
  const lockBytesOf = (prefix: string) =>
    [...locks].reduce(
      (sum, [lock, { value }]) => sum + (lock.startsWith(prefix) ? 650 + lock.length + value.length : 0),
      0,
    )
  const expected = new Map<number, Result>()
  const carryOut = (asked: Asked): Result => {
    if (asked.op === 'limitPrefix') {
      limits.set(asked.prefix, asked.bytes)
      return `${bytesOf(keys, asked.prefix)} bytes used`
    }
    for (const [lock, { lease }] of locks) if (!law.hasLease(lease)) locks.delete(lock)
    if (asked.op === 'unlock') {
      if (locks.get(asked.lock)?.lease === asked.lease) locks.delete(asked.lock)
      return 'written'
    }
    if (asked.op === 'lock') {
      if (!law.hasLease(asked.lease)) return 'refused'
      if (locks.has(asked.lock)) return 'written'
      locks.set(asked.lock, asked)
      const isOver = [...limits].some(
        ([prefix, limit]) => asked.lock.startsWith(prefix) && lockBytesOf(prefix) > (limit ?? Number.POSITIVE_INFINITY),
      )
      if (!isOver || executor.level < LOCK_QUOTAS_LEVEL) return 'written'
      locks.delete(asked.lock)
      return 'refused'
    }
    const steps = asked.op === 'put' ? [{ put: asked.key, value: asked.value }] : asked.then
    const after = changed(keys, steps)
    const onlyCounts = steps.every((step) => 'increment' in step && keys.has(step.increment))
    for (const [prefix, limit] of onlyCounts && executor.level >= COUNTERS_LEVEL ? [] : limits)
      if (limit !== null && bytesOf(after, prefix) > Math.max(limit, bytesOf(keys, prefix))) return 'refused'
    keys = after
    return 'written'
  }
  const law = new KeyValueLaw()
  const [apply, sweep] = [law.apply.bind(law), law.sweep.bind(law)]
  law.apply = (body, number, ...rest) => {
    const text = new TextDecoder().decode(body)
    if (text.includes(`"${LIMITED}`)) expected.set(number, carryOut(JSON.parse(text)))
    return apply(body, number, ...rest)
  }
  law.sweep = (...args) => {
    law.onChanges = (_, changes) => {
      for (const change of changes) if ('key' in change) keys.delete(change.key)
    }
    const deleted = sweep(...args)
    law.onChanges = null
    return deleted
  }
  const executor = new LawExecutor(law, { seats: [], alpha: 1, level })
  for (const [index, decree] of decrees.entries()) executor.apply(index + 1, decree)
  for (const { decree, asked, answer } of told.toSorted((a, b) => a.decree - b.decree)) {
    const [was, due] = [resultOf(answer), expected.get(decree)]
    if (was !== due)
      return verdict.wrong(`decree ${decree}, ${JSON.stringify(asked)}: ${was}; by the limits of prefixes: ${due}`)
  }
}

function resultOf(answer: Uint8Array): Result {
  const { refused, used } = readJson<{ refused?: string; used?: number }>(answer)
  return refused !== undefined ? 'refused' : used === undefined ? 'written' : `${used} bytes used`
}

function changed(before: Keys, steps: readonly Step[]): Keys {
  const keys = new Map(before)
  for (const step of steps) {
    if ('put' in step) keys.set(step.put, { value: step.value, expires: step.ttlMs !== undefined })
    else if ('increment' in step)
      keys.set(step.increment, { value: `${Number(keys.get(step.increment)?.value ?? 0) + 1}`, expires: false })
    else if ('delete' in step) keys.delete(step.delete)
    else for (const key of keys.keys()) if (key.startsWith(step.deletePrefix)) keys.delete(key)
  }
  return keys
}

/** Returns the bytes used under `prefix`, as defined in docs/reference/LIMITS.md. Assumes ASCII. */
const bytesOf = (keys: Keys, prefix: string): number =>
  [...keys]
    .filter(([key]) => key.startsWith(prefix))
    .reduce((sum, [key, { value, expires }]) => sum + key.length + value.length + (expires ? 270 : 200), 0)
