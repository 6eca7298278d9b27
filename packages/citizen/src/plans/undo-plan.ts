import { badRequest, ParliamentError } from '@paxon/wire'
import type { Citizen } from '../citizen.js'
import type { PastEntry } from '../watches/past.js'
import type { Watched } from '../watches/watch.js'
import {
  isExpiring,
  type Plan,
  type PlannedChange,
  type PlanOptions,
  readEach,
  type SeenKey,
  type Span,
} from './plan.js'

/** A key that the span has changed. */
interface Touched {
  /** As the span has left it. Null: deleted. */
  readonly value: string | null
  /** Of the last value that is known. */
  length: number
  isChangedLater: boolean
  /** As it was before the span. */
  earlier?: PastEntry
}

/**
 * Plans to put the keys that these decrees have changed back to what they were before the first of them.
 * @throws ParliamentError STATE_GONE if the history does not reach so far back; BAD_REQUEST if a decree has not passed
 */
export async function planUndo(
  citizen: Pick<Citizen, 'get' | 'history' | 'past' | 'status'>,
  what: Watched,
  span: Span,
  { signal }: PlanOptions = {},
): Promise<Plan> {
  const touched = await touchedBy(citizen, what, span, signal).catch((cause: unknown) => {
    if (!(cause instanceof ParliamentError && cause.code === 'STATE_GONE')) throw cause
    const message = `Decree ${span.from} is older than the history or the last restore, so it cannot be undone: take the keys from a backup.`
    throw new ParliamentError('STATE_GONE', message, 'none', { cause })
  })
  for await (const entry of citizen.past(what, { before: span.from, signal })) {
    const own = touched.get(entry.key)
    if (own !== undefined) own.earlier = entry
  }
  const changes: PlannedChange[] = []
  const unchanged: SeenKey[] = []
  const leftOut: Plan['leftOut'][number][] = []
  const lengths = [...touched].map(([key, { length }]) => [key, length] as const)
  for await (const [key, got] of readEach(citizen, lengths, { signal })) {
    const own = touched.get(key)
    const { value: after = null, lifetime = 'permanent' } = own?.earlier ?? {}
    const { value: before, version } = got
    // A key that is back already counts as unchanged, so that an undo can be repeated after an interruption.
    if (before === after && lifetime === 'permanent' && !isExpiring(got)) unchanged.push({ key, version })
    else if (isExpiring(got)) leftOut.push({ key, why: 'expiring' })
    else if (!isAsLeft(own, before)) leftOut.push({ key, why: 'changedLater' })
    else if (lifetime === 'unknown') leftOut.push({ key, why: 'mayHaveBeenExpiring' })
    else if (lifetime !== 'permanent') leftOut.push({ key, why: 'wasExpiring' })
    else changes.push({ key, version, before, after })
  }
  return { changes, unchanged, leftOut }
}

/**
 * Values are compared, so that decrees can be undone one after another. A key that has come and gone again may be work
 * that is done, which must not come back.
 */
const isAsLeft = (touched: Touched | undefined, value: string | null): boolean =>
  touched?.value === value && (value !== null || !touched.isChangedLater)

/** It reads on to the present, since no version tells that a deleted key was written and deleted again. */
async function touchedBy(citizen: Pick<Citizen, 'history'>, what: Watched, { from, to }: Span, signal?: AbortSignal) {
  const touched = new Map<string, Touched>()
  const history = citizen.history(what, { after: from - 1, signal })
  for await (const { decree, key, value } of history) {
    const length = value?.length ?? 0
    const own = touched.get(key)
    if (decree <= to) touched.set(key, { value, length, isChangedLater: false })
    else if (own !== undefined) Object.assign(own, { length, isChangedLater: true })
  }
  const { to: last } = await history.reach()
  if (to > last) throw badRequest(`Decree ${to} has not passed: the last one is ${last}.`)
  return touched
}
