import type { Messenger, Network } from '@paxon/messenger'
import type { Name } from '@paxon/synod'
import type { LoadedCharter } from '@paxon/wire'
import type { GodClient } from './god/god-client.ts'
import type { Member } from './member.ts'

// The addresses of other priests that a priest gives to its clients.

/** Null until the ledger is open. */
type Parts = { readonly messenger: Messenger; readonly godClient: GodClient } | null

/**
 * Returns the priests' addresses for citizens. Other priests that were removed from the roll are omitted, since they
 * may stop at any time. A starting priest names nobody until it can name its parliament too.
 */
export function citizensUrls(me: Name, parts: Parts, member: Member | null): Map<Name, string> {
  if (parts === null || parts.godClient.founding !== parts.godClient.writtenFounding) return new Map()
  const urls = parts.godClient.addresses.citizensUrls
  for (const { name } of member?.lawKeeper.roll.former ?? []) if (name !== me) urls.delete(name)
  return urls
}

/**
 * Returns the peers that the HTTP API can ask for the changes after `after`, if this priest's history lacks them;
 * otherwise null.
 */
export function peersWithHistory(after: number, parts: Parts, member: Member | null, network: Network) {
  if (parts === null || !member?.store?.history.lacksAfter(after)) return null
  const at = parts.messenger.connectedNames().flatMap((name) => parts.godClient.addresses.peerUrls.get(name) ?? [])
  return at.length === 0 ? null : { at, network }
}

export function knownPeers(me: Name, parts: Parts): LoadedCharter['peers'] {
  if (parts === null) return []
  const { messenger, godClient } = parts
  const urls = godClient.addresses.peerUrls
  const names = new Set([...urls.keys(), ...messenger.incomingHellos.map(({ name }) => name)])
  return [...names].map((name) => ({
    name,
    url: urls.get(name) ?? null,
    isConnected: name === me || messenger.hasGreeted(name),
  }))
}
