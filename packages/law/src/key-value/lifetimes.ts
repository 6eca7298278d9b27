import type { Operation } from '../operations/operations.ts'
import { type TransactOperation, writesOfStep } from '../operations/transactions.ts'
import { addTo } from './lists-by-key.ts'

// Works out whether a key has a lease or a TTL after a past change. The change history does not record that, so it is
// derived from the decree.
//
// The decree alone is not always enough: `increment`, `keepTtl` and `keepLease` inherit from the key's previous state,
// and either branch of a transaction may have run. So each change gets an *effect*: a map from the key's previous
// lifetime to its new one.

/** A key's lifetime: absent (`-`), permanent (`p`), with a lease (`l`), a TTL (`t`) or both (`b`), or unknown (`?`). */
export type Life = '-' | 'p' | 'l' | 't' | 'b' | '?'

/**
 * How a change alters a key's {@link Life}. Character i is the result if the key's previous one was `BEFORE[i]`. A
 * single character means that the result is always the same.
 */
export type Effect = string

const BEFORE: readonly Life[] = ['-', 'p', 'l', 't', 'b']

export const lifeOf = (hasLease: boolean, hasTtl: boolean): Life =>
  hasLease ? (hasTtl ? 'b' : 'l') : hasTtl ? 't' : 'p'

/**
 * Returns a function that tells how the operation changed a key's lease and TTL. It takes the key's resulting `value`,
 * to rule out transaction branches that cannot have run.
 */
export function effectsOf(operation: Operation | null): (key: string, value: string) => Effect {
  if (operation === null) return () => '?'
  if (!('then' in operation)) return () => lifeOf('lease' in operation, false)
  const branches = (operation.if.length === 0 ? [operation.then] : [operation.then, operation.else]).map(stepsReaching)
  return (key, value) => {
    const possible = branches.map((stepsOf) => stepsOf(key)).filter((steps) => mayLeave(steps.at(-1), value))
    return effectBy((before) => {
      const [life = '?', ...others] = possible.map((steps) => steps.reduce(afterStep, before))
      return others.every((other) => other === life) ? life : '?'
    })
  }
}

/**
 * Returns a function that lists the steps that may change a key, in order. Steps are indexed by their key or prefix,
 * since a search of all steps for each key would be quadratic.
 */
function stepsReaching(steps: readonly TransactOperation[]): (key: string) => TransactOperation[] {
  const places = { key: new Map<string, number[]>(), prefix: new Map<string, number[]>() }
  for (const [at, step] of steps.entries())
    for (const { kind, name } of writesOfStep(step)) addTo(places[kind], name, at)
  const lengths = [...new Set(Array.from(places.prefix.keys(), ({ length }) => length))]
  return (key) => {
    const byPrefix = lengths.flatMap(
      (length) => (length <= key.length && places.prefix.get(key.slice(0, length))) || [],
    )
    return [...(places.key.get(key) ?? []), ...byPrefix].sort((a, b) => a - b).flatMap((at) => steps[at] ?? [])
  }
}

export const lifeAfter = (effect: Effect, before: Life): Life =>
  (effect[effect.length === 1 ? 0 : BEFORE.indexOf(before)] ?? '?') as Life

/** Composes the effects of two consecutive changes. */
export const combined = (first: Effect, second: Effect): Effect =>
  second.length === 1 ? second : effectBy((before) => lifeAfter(second, lifeAfter(first, before)))

function effectBy(after: (before: Life) => Life): Effect {
  const lives = BEFORE.map(after)
  return (new Set(lives).size === 1 ? lives.slice(0, 1) : lives).join('')
}

const mayLeave = (last: TransactOperation | undefined, value: string): boolean =>
  last !== undefined && ('put' in last ? last.value === value : !('delete' in last))

/**
 * Returns whether a key has a lease or TTL after a transaction step, mirroring `KeyValueLaw.resultsOf`. After
 * `deletePrefix` that is unknown, since it may hit its limit before reaching the key.
 */
function afterStep(before: Life, step: TransactOperation): Life {
  if ('put' in step) {
    if ((step.keepTtl || step.keepLease) && before === '?') return '?'
    const hasLease = step.keepLease ? before === 'l' || before === 'b' : step.lease !== undefined
    return lifeOf(hasLease, step.keepTtl ? before === 't' || before === 'b' : step.ttlMs !== undefined)
  }
  if ('increment' in step) return before === '-' ? lifeOf(false, step.ttlMs !== undefined) : before
  if ('delete' in step) return '-'
  if ('get' in step) return before
  // Fails to compile if a new kind of step is added without defining its effect on the lease and the TTL.
  step satisfies { readonly deletePrefix: string }
  return before === '-' ? '-' : '?'
}
