import type { Operation } from '../operations/operations.js'
import { type StepWrite, type TransactOperation, writesOfStep } from '../operations/transactions.js'

// The note of a decree says which keys have changed, and not whether they have got a lease or a time to live. The
// decree's own text tells that, but `increment` and `keepTtl` inherit it, and the note does not name the branch of a
// transaction. So a change has an *effect*: what becomes of a key for each thing that it may have been before.

/** A key is absent, permanent, or has a lease, a time to live or both. `?` says that this is not known. */
export type Life = '-' | 'p' | 'l' | 't' | 'b' | '?'

/** One {@link Life} for each of {@link BEFORE}, or a single one if the change inherits nothing. */
export type Effect = string

const BEFORE: readonly Life[] = ['-', 'p', 'l', 't', 'b']

export const lifeOf = (hasLease: boolean, hasTtl: boolean): Life =>
  hasLease ? (hasTtl ? 'b' : 'l') : hasTtl ? 't' : 'p'

/** Gives the effect of an operation on each key in which it has left a value. */
export function effectsOf(operation: Operation | null): (key: string, value: string) => Effect {
  if (operation === null) return () => '?'
  if (!('then' in operation)) return () => lifeOf('lease' in operation, false)
  const branches = (operation.if.length === 0 ? [operation.then] : [operation.then, operation.else]).map((steps) =>
    steps.map((step) => ({ step, writes: writesOfStep(step) })),
  )
  return (key, value) => {
    const reachesKey = ({ kind, name }: StepWrite) => (kind === 'key' ? key === name : key.startsWith(name))
    const possible = branches
      .map((steps) => steps.filter(({ writes }) => writes.some(reachesKey)).map(({ step }) => step))
      .filter((steps) => mayLeave(steps.at(-1), value))
    return effectBy((before) => {
      const [life = '?', ...others] = possible.map((steps) => steps.reduce(afterStep, before))
      return others.every((other) => other === life) ? life : '?'
    })
  }
}

export const lifeAfter = (effect: Effect, before: Life): Life =>
  (effect[effect.length === 1 ? 0 : BEFORE.indexOf(before)] ?? '?') as Life

/** The effect of two changes, one after the other. */
export const inTurn = (first: Effect, second: Effect): Effect =>
  second.length === 1 ? second : effectBy((before) => lifeAfter(second, lifeAfter(first, before)))

function effectBy(after: (before: Life) => Life): Effect {
  const lives = BEFORE.map(after)
  return (new Set(lives).size === 1 ? lives.slice(0, 1) : lives).join('')
}

const mayLeave = (last: TransactOperation | undefined, value: string): boolean =>
  last !== undefined && ('put' in last ? last.value === value : !('delete' in last))

/** As `resultsOf` of the law. A `deletePrefix` may stop before it reaches the key. */
function afterStep(before: Life, step: TransactOperation): Life {
  if ('put' in step) {
    if (step.keepTtl && before === '?') return '?'
    return lifeOf(step.lease !== undefined, step.keepTtl ? before === 't' || before === 'b' : step.ttlMs !== undefined)
  }
  if ('increment' in step) return before === '-' ? lifeOf(false, step.ttlMs !== undefined) : before
  if ('delete' in step) return '-'
  if ('get' in step) return before
  // A new step stops the compiler here, since it must say what becomes of the lease and the time to live.
  step satisfies { readonly deletePrefix: string }
  return before === '-' ? '-' : '?'
}
