import { ballotText } from './ballot.ts'
import type { Notice } from './effects.ts'
import type { ResignReason } from './election/resigning.ts'
import { IS_WANTED_AGAIN, NOT_ON_ROLL } from './membership/own-seat.ts'

/** User-facing wording for reasons that are too cryptic to show. */
const PLAIN_REASONS: ReadonlyMap<string, string> = new Map<ResignReason | typeof NOT_ON_ROLL, string>([
  ['no majority answers its beats', 'it has no contact with a majority of the priests'],
  ['its disk or its loop stalled', 'its process was paused or busy, or its disk was slow'],
  ['its law answers nothing', 'its law (state machine) gives no answers'],
  ['another presides', 'another priest is president'],
  [NOT_ON_ROLL, 'it has a new ledger, so it does not vote yet'],
])

/** Returns the user-facing wording of a reason. The field `why` in logs and `status --json` keeps the original. */
export function whyText(why: string): string {
  if (isWantedAgain(why)) return 'it was removed, and begins a new ledger because it is added again'
  return PLAIN_REASONS.get(why) ?? why.replace(/^of birth (\w+): /, 'it has given up its ledger $1: ')
}

/**
 * Whether `why` says that a priest gave up its ledger because it was removed and then added again. This is the only
 * reason that is not a fault. Only the end is compared, because the next ledger stores the reason with a prefix.
 */
export const isWantedAgain = (why: string): boolean => why.endsWith(IS_WANTED_AGAIN)

/**
 * Whether `why` means that the priest cannot vote because its ledger is new, after losing the old one or being removed
 * and added again.
 */
export const isNewLedger = (why: string): boolean => why === NOT_ON_ROLL || isWantedAgain(why)

export function noticeText(notice: Notice): string {
  switch (notice.event) {
    case 'stood':
      return `stands for president in ballot ${ballotText(notice.ballot)}`
    case 'presides':
      return `is president in ballot ${ballotText(notice.ballot)}`
    case 'resigned':
      return `resigns from ballot ${ballotText(notice.ballot)}: ${whyText(notice.why)}`
    case 'refused':
      return `was refused in ballot ${ballotText(notice.ballot)} by ${notice.by}, which had promised the higher ballot ${ballotText(notice.promised)}`
    case 'caught up':
      return `has caught up: it has all decrees up to ${notice.heldTo}`
    case 'in doubt':
      if (isWantedAgain(notice.why)) return 'is added again after its removal, and begins a new ledger for that'
      return `doubts its ledger, and stops voting: ${notice.why}`
    case 'readmits':
      return `proposes as decree ${notice.number} to give ${notice.name} its vote back, with its new ledger ${notice.birth}`
    case 'raises':
      return `proposes as decree ${notice.number} to raise the parliament to feature level ${notice.level}, which all priests support`
    case 'does not stand':
      return `serves nothing and does not stand for president, since the feature level is held below ${notice.least} at ${notice.holders.join(', ')}: restart each of those priests without --hold-level, or with this release; see docs/operations/UPGRADES.md`
    case 'cannot readmit':
      return `cannot give ${notice.name} its vote back yet: ${notice.why}`
    case 'readmitted':
      return `has its vote back as incarnation ${notice.incarnation}, for decrees from ${notice.from} on`
    case 'left':
      return 'has ended in order'
  }
}
