import { BODY_BYTES_MAX, Citizen, type PutAll, type PutAllOptions } from '@paxon/citizen'
import { attachedTransaction } from '@paxon/law'
import { ParliamentError, quoted } from '@paxon/wire'
import { SHORT_CHARS } from './entries.ts'

/**
 * Writes the keys that do not exist yet. The check and the write are one decree, so no concurrent write is overwritten.
 * @throws ParliamentError, with the outcome `unknown` if some keys may be written
 */
export async function putAbsent(
  citizen: Citizen,
  entries: ReadonlyMap<string, string>,
  options?: PutAllOptions,
): Promise<PutAll & { readonly skipped: number }> {
  for (const [key, value] of entries)
    if (
      value.length > SHORT_CHARS &&
      attachedTransaction({ if: [{ key, is: null }], then: [{ put: key, value }] }).length > BODY_BYTES_MAX
    )
      throw new ParliamentError(
        'USAGE',
        `nothing was written, since the value of ${quoted(key)} leaves no room for the condition of --if-absent: import that key without the flag`,
      )
  return await Citizen.putAbsent(citizen, entries, options)
}
