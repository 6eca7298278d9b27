import { X509Certificate } from 'node:crypto'
import type { MainSecret, TlsNetwork } from '@paxon/messenger'
import { type CharterFile, type CharterUse, type LoadedCharter, programOf } from '@paxon/wire'
import type { ClientRecord } from '../requests/client-record.ts'
import type { Access } from './access.ts'

// Tells a caller with the main secret which secrets and certificates this priest has loaded, and which clients use
// them.

/** Facts known only to the code that reads a priest's configuration files. */
export interface CharterSource {
  /** The charter files that this priest does not use, because it was given other values. */
  readonly ignored: readonly CharterFile[]
  /** The secret that is being replaced. */
  oldSecret(): string | undefined
}

export const NO_CHARTER: CharterSource = {
  ignored: ['secret', 'accepted-*', 'rights.json', 'ca.crt', 'ca.key'],
  oldSecret: () => undefined,
}

const TOLD_USES_MAX = 500

interface Facts {
  readonly access: Access
  readonly tls: Pick<TlsNetwork, 'authorities' | 'issuer'>
  readonly source: CharterSource
  readonly peers: LoadedCharter['peers']
  readonly records: readonly ClientRecord[]
  readonly now: number
}

export function loadedCharter(asker: ClientRecord, { access, tls, source, peers, records, now }: Facts): LoadedCharter {
  const [own, ...others] = access.mainSecrets
  const uses = usesIn(records, asker.secret?.main, now)
  return {
    isOwnSecret: own === asker.secret?.main,
    otherSecrets: others.length,
    authorities: (tls.authorities ?? []).map((pem) => new X509Certificate(pem).fingerprint256),
    issuer: tls.issuer,
    ignored: source.ignored,
    peers,
    uses: uses.slice(0, TOLD_USES_MAX),
    hasMoreUses: uses.slice(TOLD_USES_MAX).some(({ secret, via }) => secret === 'other' || via === 'http'),
  }
}

/**
 * Counts the programs other than `asker` that are connected with this main secret, or an account secret derived from
 * it.
 */
export function programsOn(main: MainSecret, records: readonly ClientRecord[], asker: ClientRecord): number {
  const using = records.filter((record) => record.isConnected && record.secret?.main === main && isUser(record))
  const programs = new Set(using.map(processOf))
  programs.delete(processOf(asker))
  return programs.size
}

/**
 * Whether a connection counts as using its secret. Those of the command `parliament charter` do not, since it merely
 * tests every secret. Connections that have not sent a handshake yet might be that command's, so they do not count
 * either.
 */
const isUser = ({ isIntroduced, name }: ClientRecord): boolean => isIntroduced && name !== 'parliament charter'

/**
 * Returns a key that identifies a client process. If the pid is unknown, the address is used, whose port tells two
 * clients on one machine apart.
 */
const processOf = (who: ClientRecord | CharterUse): string =>
  `${programOf(who)}\n${who.entry ?? ''}\n${who.isConnected && who.via === 'socket' ? (who.pid ?? who.address) : ''}`

/**
 * Returns each program's last use of each secret. The uses that would break if the other main secrets were retired come
 * first.
 */
function usesIn(records: readonly ClientRecord[], asked: MainSecret | undefined, now: number): CharterUse[] {
  const latest = new Map<string, CharterUse>()
  for (const record of records.filter(isUser)) {
    const { via, name, host, pid, address, entry, isConnected } = record
    for (const [main, at] of record.mainsUsed(now)) {
      const secret = main === undefined ? 'entry' : main === asked ? 'this' : 'other'
      const agoMs = Math.max(0, Math.floor(now - at))
      const use: CharterUse = { via, name, host, pid, address, entry, isConnected, secret, agoMs }
      const key = `${processOf(use)}\n${secret}`
      if (agoMs <= (latest.get(key)?.agoMs ?? agoMs)) latest.set(key, use)
    }
  }
  const rank = ({ secret, isConnected, via }: CharterUse) =>
    secret === 'other' ? Number(!isConnected) : via === 'http' ? 2 : 3
  return [...latest.values()].sort((a, b) => rank(a) - rank(b) || a.agoMs - b.agoMs)
}
