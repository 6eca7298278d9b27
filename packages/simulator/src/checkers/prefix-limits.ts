import { KeyValueLaw, LawExecutor } from '@paxon/law'
import type { Decree } from '@paxon/synod'
import type { Verdict } from '../outcome.js'
import { readJson } from '../world/law.js'

/** All keys and prefixes of the programs that set limits begin with this. */
export const LIMITED = 'p/'

export type Step =
  | { readonly put: string; readonly value: string; readonly ttlMs?: number }
  | { readonly increment: string }
  | { readonly delete: string }
  | { readonly deletePrefix: string }

/** What those programs ask of the law. */
export type Asked =
  | { readonly op: 'limitPrefix'; readonly prefix: string; readonly bytes: number | null }
  | { readonly op: 'put'; readonly key: string; readonly value: string }
  | { readonly op: 'transact2'; readonly if: []; readonly then: readonly Step[]; readonly else: [] }

/** What the checker compares of an answer. */
type Result = 'written' | 'refused' | `${number} bytes used`

export interface Told {
  readonly decree: number
  readonly asked: Asked
  readonly answer: Uint8Array
}

type Keys = Map<string, { readonly value: string; readonly expires: boolean }>

/**
 * Judges limits of prefixes by a model that has no running totals, and adds up all keys for each decree: a write is
 * refused if and only if it grows a prefix to more than its limit. The law only tells it which keys a sweep deletes.
 */
export function checkPrefixLimits(told: readonly Told[], decrees: readonly Decree[], level: number, verdict: Verdict) {
  const limits = new Map<string, number | null>()
  let keys: Keys = new Map()
  const expected = new Map<number, Result>()
  const carryOut = (asked: Asked): Result => {
    if (asked.op === 'limitPrefix') {
      limits.set(asked.prefix, asked.bytes)
      return `${bytesOf(keys, asked.prefix)} bytes used`
    }
    const after = changed(keys, asked.op === 'put' ? [{ put: asked.key, value: asked.value }] : asked.then)
    for (const [prefix, limit] of limits)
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
  for (const { decree, asked, answer } of told) {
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

/** As docs/reference/LIMITS.md says it, for texts in ASCII. */
const bytesOf = (keys: Keys, prefix: string): number =>
  [...keys]
    .filter(([key]) => key.startsWith(prefix))
    .reduce((sum, [key, { value, expires }]) => sum + key.length + value.length + (expires ? 270 : 200), 0)
