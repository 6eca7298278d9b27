import { attachedTransaction, type Condition, TRANSACTION_SIZE_MAX } from '@paxon/law'
import { ParliamentError, quoted } from '@paxon/wire'
import type { Citizen } from '../citizen.js'
import { BODY_BYTES_MAX } from '../defaults-and-limits.js'
import type { OwnWrites, Span } from './own-writes.js'
import type { Plan, PlannedChange, PlanOptions, SeenKey } from './plan.js'

/** What one decree of a plan does. */
export interface PlanPart {
  readonly changes: readonly PlannedChange[]
  /** The keys of the changes, and those unchanged ones that fit. */
  readonly checks: readonly SeenKey[]
}

/** How far a plan is written. */
export interface PlanWritten {
  /** The changes that have passed. */
  readonly changes: readonly PlannedChange[]
  /** Null while none has passed. */
  readonly decrees: Span | null
  /** Somebody has changed a key since the plan was made, so the rest is not written. The key may be unknown. */
  readonly conflict: { readonly key: string | null } | null
}

export interface WritePlanOptions extends PlanOptions {
  /** Called after each decree, so that it has also told what is written if a later one fails. */
  readonly onProgress?: ((written: PlanWritten) => void) | undefined
  /** Gets each decree that passes, and the keys of one whose outcome is unknown. */
  readonly own?: OwnWrites | undefined
}

/**
 * Divides a plan into as few transactions as its order allows. Deletions come last, so that a reader never misses both
 * the old and the new name of a setting. Values that shrink come first, and make room for the others.
 * @throws ParliamentError TOO_LARGE
 */
export function partsOf({ changes, unchanged }: Plan): PlanPart[] {
  const parts: { changes: PlannedChange[]; checks: SeenKey[]; bytes: number }[] = []
  const hasRoom = (part: (typeof parts)[number], items: number, bytes: number) =>
    part.changes.length + part.checks.length + items <= TRANSACTION_SIZE_MAX && part.bytes + bytes <= BODY_BYTES_MAX
  for (const change of changes.toSorted((a, b) => placeOf(a) - placeOf(b))) {
    const bytes = bytesOfChange(change)
    if (bytes > BODY_BYTES_MAX)
      throw new ParliamentError(
        'TOO_LARGE',
        `Nothing was written, since the value of ${quoted(change.key)} leaves no room to check its version: write that key by itself first.`,
      )
    let part = parts.at(-1)
    if (part === undefined || !hasRoom(part, 2, bytes)) {
      part = { changes: [], checks: [], bytes: 0 }
      parts.push(part)
    }
    part.changes.push(change)
    part.checks.push(change)
    part.bytes += bytes
  }
  const last = parts.at(-1)
  for (const seen of unchanged) {
    const bytes = bytesOf({ changes: [], checks: [seen] })
    if (last === undefined || !hasRoom(last, 1, bytes)) break
    last.checks.push(seen)
    last.bytes += bytes
  }
  return parts
}

const placeOf = ({ before, after }: PlannedChange): number =>
  after === null ? 2 : after.length < (before?.length ?? 0) ? 0 : 1

/**
 * Passes the parts one after the other, and stops at the first conflict.
 * @throws ParliamentError, with the outcome `unknown` if some keys may have changed
 */
export async function writePlan(
  citizen: Pick<Citizen, 'get' | 'transact'>,
  parts: readonly PlanPart[],
  { signal, onProgress, own }: WritePlanOptions = {},
): Promise<PlanWritten> {
  const changes: PlannedChange[] = []
  let decrees: Span | null = null
  let from: number | undefined
  for (const part of parts) {
    const passing = own?.interruption
      ? Promise.reject(own.interruption)
      : citizen.transact(transactionOf(part), { signal })
    const { ok, decree } = await passing.catch((cause: unknown) => {
      if (!(cause instanceof ParliamentError)) throw cause
      if (cause.outcome === 'unknown') own?.unknown.push(...part.changes.map(({ key }) => ({ key })))
      if (changes.length === 0) throw cause
      const isFinal = cause.code === 'REFUSED_BY_LAW' || cause.code === 'FORBIDDEN'
      const rest = isFinal ? 'is refused: undo those, or remove the cause' : 'can be done by running it again'
      const done = `At least ${changes.length} of the changes have passed, and the rest ${rest}.`
      throw new ParliamentError(cause.code, `${done} ${cause.message}`, 'unknown', { cause })
    })
    if (!ok) return { changes, decrees, conflict: { key: await firstChanged(citizen, part.checks, signal) } }
    changes.push(...part.changes)
    own?.decrees.push(decree)
    from ??= decree
    decrees = { from, to: decree }
    onProgress?.({ changes, decrees, conflict: null })
  }
  return { changes, decrees, conflict: null }
}

const transactionOf = ({ changes, checks }: PlanPart) => ({
  if: checks.map(({ key, version }): Condition => (version === null ? { key, is: null } : { key, version })),
  then: changes.map(({ key, after }) => (after === null ? { delete: key } : { put: key, value: after })),
})

/** A transaction has fewer bytes than its items have as transactions of their own. */
const bytesOf = (part: PlanPart): number => attachedTransaction(transactionOf(part)).length

/** A short text that JSON writes as it is. */
const PLAIN = /^[ !#-[\]-~]{0,200}$/
/** The condition and the step of a change take fewer bytes than this beside its key and its value. */
const CHANGE_BYTES_MAX = 96

/** Most changes are short, and need not be encoded to be measured. */
function bytesOfChange(change: PlannedChange): number {
  const [key, value] = [change.key, change.after ?? '']
  if (PLAIN.test(key) && PLAIN.test(value)) return 2 * key.length + value.length + CHANGE_BYTES_MAX
  return bytesOf({ changes: [change], checks: [change] })
}

/** The law does not say which condition has failed. An outage must not hide the conflict. */
async function firstChanged(citizen: Pick<Citizen, 'get'>, checks: readonly SeenKey[], signal?: AbortSignal) {
  try {
    for (const { key, version } of checks) if ((await citizen.get(key, { signal })).version !== version) return key
  } catch (error) {
    if (!(error instanceof ParliamentError)) throw error
  }
  return null
}
