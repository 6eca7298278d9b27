import { ABOVE_MAX, type NewIslandOptions } from '@paxon/god'
import type { Name } from '@paxon/synod'
import { ParliamentError } from '@paxon/wire'
import { flag, list, orNull, type Settings, type Values } from '../input/settings.ts'
import { names, wholeNumber } from '../input/value-parsers.ts'
import { compose, restoredCharter } from './charter.ts'
import { islandDir } from './priests.ts'

/** The flags that `restore` and `refound` share. */
export const newParliament = {
  charter: restoredCharter,
  dir: islandDir,
  priests: list<readonly Name[] | null>('the names of its priests, such as alpha,beta,gamma', names, {
    defaultText: 'those of the old parliament',
    default: null,
  }),
  'new-secrets': flag('give each account a new secret, so that no revoked URL works again'),
  'keep-secrets': flag('let the accounts keep the secrets of the old state, even those that were revoked since'),
  'end-leases': flag('leave out all leases, with their locks and their keys'),
  above: orNull(
    'a number that all new versions and fencing tokens must exceed',
    wholeNumber(1, ABOVE_MAX),
    'from the clock',
  ),
  compose,
} satisfies Settings

/**
 * Returns the library's options for these flags, apart from the priests' names.
 * @throws ParliamentError USAGE
 */
export function newParliamentOptions(values: Values<typeof newParliament>): NewIslandOptions {
  const { dir, above, 'end-leases': endLeases, 'new-secrets': isNew, 'keep-secrets': isKept } = values
  if (isNew && isKept) throw new ParliamentError('USAGE', 'give either --new-secrets or --keep-secrets, not both')
  return { dir, endLeases, above: above ?? undefined, secrets: isNew ? 'new' : isKept ? 'keep' : undefined }
}
