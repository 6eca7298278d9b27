import { ParliamentError, placeOf, quoted } from '@paxon/wire'
import { get } from '../keys/get-and-delete.js'
import type { Parts } from '../parts.js'
import { pause } from '../signals.js'
import { progressIn } from './backlog.js'
import type { Order } from './job.js'
import { type AttemptLimits, retrying } from './retry-loop.js'

/**
 * How often, in ms, to check whether another instance of the consumer has moved the cursor past a gap in the history.
 */
const LOOK_MS = 1_000

type Limits = Omit<AttemptLimits, 'failFast'>

/**
 * Resolves once no changes after a consumer's cursor are missing from the history.
 * @param stored the value of the cursor's key
 */
export async function untilNoGap(parts: Parts, order: Order, stored: string, limits: Limits): Promise<void> {
  const { signal } = limits
  // Check each new cursor: another instance's `onGap` moves it before it runs, and moves it back if it throws.
  for (let now = stored; !signal.aborted; ) {
    const [checked, cursor] = [now, progressIn(now)?.cursor]
    // Repeat a check that fails in an outage, since it says nothing about the gap.
    if (cursor === undefined || !(await retrying(parts, limits, () => hasGap(parts, order, cursor, limits)))) return
    while (!signal.aborted && now === checked) {
      await pause(parts.clock, LOOK_MS, signal)
      // Keep waiting while the cursor is deleted, since the next holder of the lock will store it again.
      now = await get(parts.calls, order.name, limits).then(
        ({ value }) => value ?? checked,
        () => checked,
      )
    }
  }
}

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
export function watchAfter({ calls, watches }: Parts, { topic }: Order, after: string, limits: Limits) {
  const deadlineMs = Math.max(calls.deadlineMs(), calls.deadlineMs(limits.deadlineMs))
  return watches.watch(topic, { after, signal: limits.signal, deadlineMs })
}

export const gapError = (name: string): ParliamentError =>
  new ParliamentError(
    'STATE_GONE',
    `The history no longer has the changes after the cursor ${quoted(name)}, as after a restore, or a priest has found that it may have sent wrong ones. Give onGap to rebuild your results from the state. Or delete that key, which skips these changes and all further ones until the consumer starts again.`,
  )
