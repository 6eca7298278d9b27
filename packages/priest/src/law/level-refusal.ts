import type { LegislatorCore, Name } from '@paxon/synod'
import { ParliamentError } from '@paxon/wire'

export interface LevelFacts {
  readonly me: Name
  readonly core: LegislatorCore
  readonly loop: { readonly isLawBehind: boolean }
  readonly law: { readonly level: number; readonly number: number }
}

/**
 * Returns the error for a request that needs feature level `level`; null if the parliament has reached it. Citizens
 * retry BEHIND until their deadline.
 */
export function refusalBelow(level: number, { me, core, loop, law }: LevelFacts): ParliamentError | null {
  if (level <= law.level) return null
  const needs = `this needs feature level ${level}`
  // The level may already have been raised by a decree that this priest has not applied yet. That is possible if the
  // priest is behind, or hears no president and so cannot tell.
  if (core.presidentName === null || core.isBehind || loop.isLawBehind) {
    const unknown = 'it does not know yet whether the parliament has that level'
    return new ParliamentError('BEHIND', `${needs}, and the law of ${me} is only at decree ${law.number}: ${unknown}`)
  }
  const older = core.olderThanLevel(level)
  if (older.length > 0) {
    const who = `while ${older.join(', ')} ${older.length === 1 ? 'runs' : 'run'} an older release, or with --hold-level`
    const what = `${needs}, and the parliament stays at level ${law.level} ${who}`
    return new ParliamentError('BAD_REQUEST', `${what}; see docs/operations/UPGRADES.md`)
  }
  const unmet = core.withoutLevel(level).join(', ')
  const advice = `; nothing was heard of ${unmet}: if one is gone for good, start that name with an empty folder first`
  const when = 'which the parliament reaches once all priests are upgraded and present'
  return new ParliamentError('BEHIND', `${needs}, ${when}${unmet === '' ? '' : advice}`)
}
