import { LIVE_LEVEL } from '@paxon/law'
import type { LegislatorCore, Name } from '@paxon/synod'
import { ParliamentError } from '@paxon/wire'

export interface LevelFacts {
  readonly me: Name
  readonly core: LegislatorCore
  readonly loop: { readonly isLawBehind: boolean }
  readonly law: { readonly level: number; readonly number: number }
}

/** Says why a priest whose law has a level below `LIVE_LEVEL` serves nothing. */
export const belowLiveLevel = (me: Name, level: number): string =>
  `the law of ${me} has feature level ${level}, and this release serves from level ${LIVE_LEVEL} on: the level rises once a priest of this release presides, which none does while a legislator has --hold-level ${LIVE_LEVEL - 1}; see docs/operations/UPGRADES.md`

/**
 * Returns the error for a request that needs feature level `level`; null if the parliament has reached it. Every
 * request needs `LIVE_LEVEL`. Citizens retry BEHIND until their deadline.
 */
export function refusalBelow(level: number, { me, core, loop, law }: LevelFacts): ParliamentError | null {
  if (law.level < LIVE_LEVEL) return new ParliamentError('BEHIND', belowLiveLevel(me, law.level))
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
