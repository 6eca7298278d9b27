import { clientLabel, latestUses, programOf, timeText } from '@paxon/wire'
import type { AccountUse } from './accounts.ts'
import type { Survey } from './survey.ts'

// Combines the priests' reports on the use of an account's older secret during a rotation.

/** Returns the programs that have used the older secret, most recent first. */
export function usesOf(account: string, { rotations }: Survey): AccountUse[] {
  const all = [...rotations]
    .flatMap(([priest, told]) => (told?.secrets.get(account)?.uses ?? []).map((use) => ({ ...use, priest })))
    .sort((a, b) => Number(b.isConnected) - Number(a.isConnected) || a.agoMs - b.agoMs)
  const priests = new Map<string, Set<string>>()
  for (const use of all) priests.set(programOf(use), (priests.get(programOf(use)) ?? new Set<string>()).add(use.priest))
  return latestUses(all).map((use) => ({
    label: clientLabel({ ...use, release: null, entry: null, connections: 1 }),
    priests: [...(priests.get(programOf(use)) ?? [])].sort(),
    isConnected: use.isConnected,
    agoMs: use.agoMs,
  }))
}

/**
 * A reason why the older secret may have been used as recently as `ms` ago. For example, a priest restarted then, and
 * remembers nothing earlier. `ms` is null if the secret may be in use right now, as when a priest did not answer.
 */
export interface Doubt {
  readonly ms: number | null
  readonly why: string
}

/**
 * Lists the reasons why an account's older secret may have been used recently, most recent first. The first entry thus
 * says how long the secret has certainly been unused at all priests.
 */
export function doubtsAbout(account: string, asked: Survey): Doubt[] {
  const doubts: Doubt[] = usesOf(account, asked).map(({ label, agoMs }) => ({
    ms: agoMs,
    why: `${label} last used it ${timeText(agoMs)} ago`,
  }))
  for (const priest of asked.unanswered) doubts.push({ ms: null, why: `${priest} did not answer` })
  const absent = new Map<string, number>()
  for (const priest of asked.answered) {
    const told = asked.rotations.get(priest)
    const ms = told?.secrets.get(account)?.watchedMs
    if (ms === undefined) doubts.push({ ms: null, why: `${priest} does not know this rotation` })
    else
      doubts.push({
        ms,
        why: `${priest} has tracked its use for only ${timeText(ms)}, since its start or the rotation`,
      })
    for (const { name, agoMs } of told?.peers ?? [])
      if (!asked.answered.includes(name) && !asked.unanswered.includes(name))
        absent.set(name, Math.min(agoMs, absent.get(name) ?? agoMs))
  }
  for (const [priest, ms] of absent)
    doubts.push({ ms, why: `${priest} cannot be asked, but was still running ${timeText(ms)} ago` })
  if (asked.answered.length === 0) doubts.push({ ms: null, why: 'no priest has answered' })
  return doubts.sort((a, b) => (a.ms ?? -1) - (b.ms ?? -1))
}
