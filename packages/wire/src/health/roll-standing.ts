import { LIVE_LEVEL } from '@paxon/law'
import { isChangeWaiting, type RollState } from '../roll-state.ts'
import { type Sighting, type Told, toldIn } from './sightings.ts'

// Derives the state of the roll (membership) and of `--hold-level` from the statuses of several priests.

/**
 * A priest's place in the membership:
 *
 * - `seat`: a voting member.
 * - `still needed`: removed, but must keep running until that change is complete.
 * - `no seat`: a learner that is not to be added.
 */
export type Standing = 'seat' | 'to be added' | 'to be removed' | 'still needed' | 'removed' | 'no seat'

/**
 * Returns the roll of the most advanced priest, since a partitioned one may not know of its own removal. Null if none
 * reports a roll, or priests of several parliaments answer.
 */
export function rollOf(all: readonly Sighting[]): RollState | null {
  const lines = toldIn(all)
  if (new Set(lines.flatMap(({ parliament }) => parliament ?? [])).size > 1) return null
  return lines.find(({ roll }) => roll)?.roll ?? null
}

/** Returns a priest's membership status; null if its name or the roll is unknown. */
export function standingOf({ name }: Pick<Sighting, 'name'>, all: readonly Sighting[]): Standing | null {
  const roll = rollOf(all)
  if (name === null || roll === null) return null
  const isWanted = roll.wanted.some((wanted) => wanted === name)
  if (roll.seats.some((seat) => seat.name === name)) return isWanted ? 'seat' : 'to be removed'
  if (isWanted) return 'to be added'
  const until = roll.former.find((former) => former.name === name)?.until
  if (until === undefined) return 'no seat'
  return !roll.isSettled && until >= roll.changedAt ? 'still needed' : 'removed'
}

/**
 * Describes the effect of `--hold-level`, the flag that stops the parliament from enabling newer features. Returns
 * sentence fragments, or none if there is nothing to report.
 */
export function holdTexts(all: readonly Sighting[]): string[] {
  const lines = all.filter((one) => one.pid !== null)
  const level = Math.max(...lines.map((line) => line.level ?? LIVE_LEVEL))
  const namesOf = (some: readonly Told[]) => some.map(({ name }) => name).join(', ')
  const late = lines.filter(({ holdLevel }) => (holdLevel ?? level) < level)
  const holding = lines.filter(
    (line) => line.holdLevel === level && level < (line.latestLevel ?? level) && line.role === 'legislator',
  )
  if (level < LIVE_LEVEL && lines.some((line) => line.parliament !== null))
    return [`feature level is ${level}, and this release serves from ${LIVE_LEVEL} on; see docs/operations/UPGRADES.md`]
  return [
    ...(late.length > 0
      ? [
          `feature level has risen to ${level} and never falls, so --hold-level comes too late at ${namesOf(late)}; releases that know level ${level} can still run`,
        ]
      : []),
    ...(holding.length > 0 ? [`feature level stays ${level} while --hold-level is given at ${namesOf(holding)}`] : []),
  ]
}

/** Describes the membership change in progress; null if there is none. */
export function changeOf(
  roll: RollState | null,
): { readonly state: 'waits' | 'unsettled'; readonly text: string } | null {
  if (roll === null) return null
  if (!roll.isSettled) return { state: 'unsettled', text: 'change of the roll is not settled yet' }
  return isChangeWaiting(roll)
    ? { state: 'waits', text: `change of the roll to ${roll.wanted.join(', ')} waits` }
    : null
}
