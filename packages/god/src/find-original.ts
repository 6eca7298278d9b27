import { type Disk, isFileError, type LedgerReading, openReading } from '@paxon/ledger'
import type { PriestAnswer } from '@paxon/messenger'
import { isAddress } from '@paxon/wire'

/** Asks an address for its priest. @param isOwn whether the priest that is starting has had this address */
export type AskAddress = (url: string, isOwn: boolean) => Promise<PriestAnswer>

/**
 * Finds the running priest whose folder was copied to `folder`, as when a machine is cloned. The copy would dial the
 * peers in its ledger, and they would take it for a restart of the original, whose intact ledger then looks outdated.
 *
 * Only an answer with the ledger's name and parliament counts. Silence or another priest means that this one has moved.
 * @returns the address of the original; null if none answers
 * @throws ParliamentError USAGE for a ledger in another format
 * @internal
 */
export async function findOriginal(disk: Disk, folder: string, ask: AskAddress): Promise<string | null> {
  const ledger = readableLedger(disk, folder)
  if (ledger?.me == null || ledger.parliament === null) return null
  const [{ name }, { parliament }] = [ledger.me, ledger]
  const askMembers = async (urls: readonly string[], isOwn: (url: string) => boolean) => {
    const asked = [...new Set(urls)].map(async (url) => {
      const { welcome } = await ask(url, isOwn(url))
      return welcome?.parliament === parliament ? [{ url, name: welcome.name, knows: welcome.priests[name] }] : []
    })
    return (await Promise.all(asked)).flat()
  }
  const { addresses } = ledger.durableState
  const stored = [...addresses.values()].filter(isAddress).map(({ peer }) => peer)
  const members = await askMembers(stored, (url) => url === addresses.get(name)?.peer)
  const originalIn = (some: typeof members) => some.find((member) => member.name === name)?.url
  // The original may have moved since the copy was made. Its peers then know where it is.
  const later = members.flatMap(({ knows }) => knows ?? []).filter((url) => !stored.includes(url))
  return originalIn(members) ?? originalIn(await askMembers(later, () => true)) ?? null
}

/** Returns null if there is no ledger or its folder is unreadable. The priest reports that when it opens the ledger. */
function readableLedger(disk: Disk, folder: string): LedgerReading | null {
  try {
    return openReading(disk, folder)
  } catch (error) {
    if (isFileError(error)) return null
    throw error
  }
}
