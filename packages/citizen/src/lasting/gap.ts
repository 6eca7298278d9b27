/**
 * A consumer's one rule for gaps. **Its results are those of the changes up to its stored cursor, unless that cursor
 * leads to the state.** Such a cursor ends in `.state` or is of another parliament, and it is the only record of the
 * duty to rebuild. No change is handled on top of it. Only a finished `onGap` replaces it, or an operator.
 *
 * The duty is stored before `onGap` runs (consumer.ts), when a priest corrects its events, and when the citizen has
 * switched parliaments. The last two need no lock: storing the duty is always safe, and it fails every commit that is
 * in flight, since each depends on the cursor's version. Missing changes alone store nothing, as they may turn up.
 */
import { cursorOf, ParliamentError, placeOf, quoted } from '@paxon/wire'
import { get } from '../keys/get-and-delete.ts'
import { put } from '../keys/put-cas-increment.ts'
import { OwnLock } from '../locks/held-lock.ts'
import type { Parts } from '../parts.ts'
import { progressIn } from './backlog.ts'
import type { Job, Order } from './job.ts'
import { type AttemptLimits, retrying } from './retry-loop.ts'

type Limits = Omit<AttemptLimits, 'failFast'>

/** A cursor of no parliament. None is shorter, so it fits where a full store or prefix refuses `.state`. */
const SHORTEST_DUTY = cursorOf('0'.repeat(32), 0)

/** Stores the duty to rebuild in the background, even after the call has ended, until the citizen is closed. */
export function storeDuty(parts: Parts, job: Job, order: Order, after: 'correction' | 'switch'): void {
  const [{ calls, search, end }, { name, deadlineMs }] = [parts, order]
  const limits = { deadlineMs, failFast: false } as const
  let { parliament } = search.lastSeen
  const store = async () => {
    if (after === 'switch') {
      const { value } = await get(calls, name, limits)
      parliament = search.lastSeen.parliament
      if (value !== null && placeOf(progressIn(value)?.cursor)?.parliament !== parliament) return
      if (await hasSeenDuty(parts, order).catch(() => false)) return
    }
    await put(calls, name, cursorOf(parliament, null), limits).catch((error: ParliamentError) =>
      error.code === 'REFUSED_BY_LAW' ? put(calls, name, SHORTEST_DUTY, limits) : Promise.reject(error),
    )
  }
  const storing = retrying(parts, { onError: order.listener }, () => end.admit(store))
  job.storing = Promise.all([job.storing, storing.catch((error) => job.giveUp(error))])
}

/**
 * Whether this parliament's history shows that the duty was stored, or that an operator has put or deleted the cursor.
 * Its present value proves nothing: an instance that started after the switch may have found none, and stored one.
 */
async function hasSeenDuty({ watches }: Parts, { name, deadlineMs }: Order): Promise<boolean> {
  for await (const { operation, value } of watches.history({ key: name }, { deadlineMs }))
    if (operation === 'put' || value === null || placeOf(value)?.decree === null) return true
  return false
}

/** Stores the duty, and ends the term as a switch does, so that nothing that it has read is committed. */
export function correct(parts: Parts, job: Job, order: Order): void {
  storeDuty(parts, job, order, 'correction')
  const message = `A priest may have sent wrong changes, so ${quoted(order.name)} must rebuild its results.`
  if (job.lock?.signal.aborted === false) OwnLock.placeOf(job.lock).lost(new ParliamentError('LEASE_ENDED', message))
}

/**
 * Keeps a quiet watch open until `signal` aborts. A priest corrects only open watches, and that of the consumed keys is
 * closed between attempts and while another instance has the lock.
 */
export const hearCorrections = (parts: Parts, job: Job, order: Order, signal: AbortSignal): Promise<void> =>
  retrying(parts, { signal }, async () => {
    for await (const _ of parts.watches.watchLock(order.name, { signal }, () => correct(parts, job, order)));
  })

/** Resolves once no changes after a consumer's cursor are missing from the history. */
export const untilNoGap = (parts: Parts, order: Order, limits: Limits): Promise<void> =>
  retrying(parts, limits, async () => {
    const { value } = await get(parts.calls, order.name, limits)
    // Keep waiting while the cursor is deleted, since the next holder of the lock will store it again.
    if (value === null || (await hasGap(parts, order, progressIn(value)?.cursor ?? value, limits)))
      throw new ParliamentError('BEHIND', 'The gap is still open.')
  })

async function hasGap(parts: Parts, order: Order, cursor: string, limits: Limits): Promise<boolean> {
  const { lastSeen } = parts.search
  const { parliament = null, decree = null } = placeOf(cursor) ?? {}
  if (decree === null) return true
  if (parliament === null || parliament === lastSeen.parliament) {
    const seen = lastSeen.decree
    const { applied, historyFrom = 0 } = await parts.calls.status(limits)
    // A priest that lags or is still opening its ledger also gives a status, but may not know of the gap yet.
    if (applied >= seen && historyFrom <= decree + 1) return false
  }
  // This priest may lack the changes, but another may have them. A watch asks them all, and starts with the full state
  // only if none has the changes.
  for await (const { kind } of watchAfter(parts, order, cursor, limits)) return kind === 'state'
  return false
}

/**
 * Watches a consumer's keys from a cursor on, with the longer of the consumer's and the citizen's deadlines. A short
 * deadline that suits the consumer's transactions may not give a priest enough time to read its history.
 */
export function watchAfter(parts: Parts, { topic }: Order, after: string, limits: Limits, onCorrection?: () => void) {
  const deadlineMs = Math.max(parts.calls.deadlineMs(), parts.calls.deadlineMs(limits.deadlineMs))
  return parts.watches.watch(topic, { after, signal: limits.signal, deadlineMs }, onCorrection)
}

export const gapError = (name: string, cursor: string | null): ParliamentError =>
  new ParliamentError(
    'STATE_GONE',
    cursor === SHORTEST_DUTY || placeOf(cursor)?.decree === null
      ? `The results of the consumer ${quoted(name)} must be rebuilt: an onGap has not finished, a priest may have sent wrong changes, or the parliament was restored. Give onGap to rebuild them from the state. Or repair them yourself and delete that key, which skips all changes until the consumer starts again.`
      : `The history no longer has the changes after the cursor ${quoted(name)}, as after a restore. If a priest that is down has them, start the consumer again when it is back. Otherwise give onGap to rebuild your results from the state. Or delete that key, which skips these changes and all further ones until the consumer starts again.`,
  )
