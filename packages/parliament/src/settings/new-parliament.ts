import { ABOVE_MAX, type NewIslandOptions } from '@paxon/god'
import type { Name } from '@paxon/synod'
import { ParliamentError } from '@paxon/wire'
import { flag, list, orNull, type Settings, type Values } from '../input/settings.ts'
import { names, wholeNumber } from '../input/value-parsers.ts'
import { compose, restoredCharter } from './charter.ts'
import { ISLAND_SECRET } from './island-secret.ts'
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
  'no-secret': flag('without a charter: draw no main secret, so that every user of the machine may use the data'),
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
 * @param wasOpen whether the old parliament is known to have had no secret
 * @throws ParliamentError USAGE
 */
export function newParliamentOptions(values: Values<typeof newParliament>, wasOpen = false): NewIslandOptions {
  const { dir, above, 'end-leases': endLeases, 'new-secrets': isNew, 'keep-secrets': isKept } = values
  if (isNew && isKept) throw new ParliamentError('USAGE', 'give either --new-secrets or --keep-secrets, not both')
  if (values['no-secret'] && values.charter !== null)
    throw new ParliamentError('USAGE', 'the priests of a charter always have its secret: leave out --no-secret')
  return {
    dir,
    endLeases,
    above: above ?? undefined,
    secrets: isNew ? 'new' : isKept ? 'keep' : undefined,
    secretName: values.charter !== null || values['no-secret'] || wasOpen ? undefined : ISLAND_SECRET,
  }
}
