import type { LawExecutor } from '@paxon/law'
import type { Agreed } from '@paxon/synod'
import { ParliamentError } from '@paxon/wire'

const OR_ELSE =
  'If nothing else is left, --rewrite-past (the option rewritePast) takes what this law makes of the decrees'

/**
 * While `refound` replays old ledgers, checks that the given law produces the same answers as the old parliament's law
 * did. Call it for the initial state and after each decree.
 *
 * @throws ParliamentError USAGE
 */
export function requireSamePast(executor: LawExecutor, known: readonly Agreed[]): void {
  for (const { boundary, digest } of known) {
    if (boundary !== null && executor.number < boundary.number)
      throw new ParliamentError(
        'USAGE',
        `the law may have been changed at decree ${boundary.number}, and none of these ledgers has an intact snapshot that includes it: add the folder of another priest, or restore a backup. ${OR_ELSE}`,
      )
    // Compare the answers only if the decree checksums match: with decrees missing, any law would answer differently.
    if (
      digest?.number === executor.number &&
      digest.decrees === executor.decreesDigest &&
      digest.answers !== executor.digest
    )
      throw new ParliamentError(
        'USAGE',
        `this law answers the decrees up to ${digest.number} differently than the parliament did: give the old law here, on the version of Node that ran it, and start the new parliament with the edited one. ${OR_ELSE}`,
      )
  }
}
