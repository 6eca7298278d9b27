import { type CharterUse, changeOf, clientLabel, neededNames, programOf } from '@paxon/wire'
import { advice } from '../output/advice.ts'
import { statusIn } from '../survey/ask-all-priests.ts'
import { type Compared, compareAll, loadedIn, usesCaKey } from './differences.ts'
import type { Found } from './find-priests.ts'
import { type LocalCharter, strayKey } from './local-charter.ts'
import {
  type AuthorityStage,
  authorityStageOf,
  needsOldAuthority,
  nextSteps,
  type SecretStage,
  type Step,
  secretStageOf,
} from './next-step.ts'

/** A client that uses or has used the old main secret, or an account secret derived from it. */
export interface OldSecretUser {
  readonly label: string
  readonly account: string | null
  readonly isConnected: boolean
  readonly agoMs: number
  /** Whether a client with the same name and host has since used the new secret. It may be a different program. */
  readonly hasMoved: boolean
  /** The command line that prints the client's new URL or token. */
  readonly line: string
}

/** What `parliament charter --json` prints. */
export interface CharterReport {
  /** Whether every priest has the charter, none is leaving, and no connected client has the old secret. */
  readonly isReady: boolean
  readonly isRollKnown: boolean
  readonly secret: SecretStage
  readonly authority: AuthorityStage
  readonly priests: readonly Compared[]
  readonly removed: readonly string[]
  /** Priests that an unfinished roll change removes. They are still needed, but should not get a new secret. */
  readonly leaving: readonly string[]
  readonly away: readonly string[]
  readonly oldSecretUsers: readonly OldSecretUser[]
  readonly hasMoreClients: boolean
  /**
   * Set before `ca.key` is swapped: the entries of `rights.json` and the HTTP clients, all of which must trust the new
   * CA first. The priests cannot always tell whether they do.
   */
  readonly mustTrust: { readonly entries: readonly { name: string; line: string }[]; readonly http: string[] } | null
  /**
   * Set before `ca.key` is swapped: connected library clients that may not trust the new CA. They get their CAs from
   * their URL, and we only know that a URL is new if its secret has been rotated too.
   */
  readonly uncheckedClients: readonly string[]
  /** The priests whose `--tls-cert` is from the old CA. */
  readonly oldCertificates: readonly string[]
  /** What `config.json` should contain, or null if no correction is due. An address is null if it is unknown. */
  readonly config: { readonly priests: readonly string[]; readonly at: readonly (string | null)[] } | null
  readonly next: readonly Step[]
}

export function reportOn(local: LocalCharter, found: Found): CharterReport {
  const priests = compareAll(local, found)
  const loaded = loadedIn(found)
  if (local.hasStrayKey && loaded.some(usesCaKey)) throw strayKey(local.files.caKey, local.files.ca)
  const config = configFor(local, found)
  const urlLine = (entry: string | null) => advice('url', [], { for: entry, present: config !== null })
  // Each priest reports whether its clients use the same secret as our request, or another one. So use only the answers
  // to our request with the main secret (`answers[0]`).
  const uses = [...found.priests.values()]
    .flatMap((visit) => (visit?.answers[0] && statusIn(visit.answers[0]) && visit.loaded?.uses) || [])
    .sort((a, b) => Number(b.isConnected) - Number(a.isConnected) || a.agoMs - b.agoMs)
  const oldSecretUsers = local.awaitsNewSecret ? [] : oldUsersIn(uses, urlLine(null))
  const isLoaded = found.roll !== null && priests.every(({ state }) => state === 'same')
  const leaving =
    found.roll === null ? [] : [...neededNames(found.roll)].filter((name) => !found.roll?.wanted.includes(name))
  const isReady = isLoaded && leaving.length === 0 && !oldSecretUsers.some(({ isConnected }) => isConnected)
  const steps = isLoaded ? nextSteps(local, loaded) : []
  const changesCertificates = steps.some(({ does }) => does === 'use new key') && loaded.some(usesCaKey)
  const entries = local.entries.map((name) => ({ name, line: urlLine(name) }))
  const http = firstOfEach(
    uses.filter(({ via }) => via === 'http'),
    userOf,
  ).map(labelOf)
  const endsSecret = secretStageOf(local) === 'old accepted'
  const unchecked = uses.filter(
    ({ via, isConnected, secret }) => via !== 'http' && isConnected && (secret === 'entry' || !endsSecret),
  )
  return {
    isReady,
    isRollKnown: found.roll !== null,
    secret: secretStageOf(local),
    authority: authorityStageOf(local),
    priests,
    removed: found.removed,
    leaving,
    away: found.away,
    oldSecretUsers,
    hasMoreClients: loaded.some(({ hasMoreUses }) => hasMoreUses),
    mustTrust: changesCertificates ? { entries, http } : null,
    uncheckedClients: changesCertificates ? [...new Set(unchecked.map(labelOf))] : [],
    oldCertificates: [...found.priests].flatMap(([name, visit]) =>
      visit?.loaded && needsOldAuthority(visit.loaded, local) ? name : [],
    ),
    config,
    next: isReady ? steps : [],
  }
}

/** These commands always take their secret from a charter, and connect only for a moment. */
const READ_CHARTER: ReadonlySet<string | null> = new Set(['parliament serve', 'parliament found'])

/**
 * Returns the clients that use or have used the old secret.
 * @param uses sorted with connected clients first, then most recent first
 */
function oldUsersIn(uses: readonly CharterUse[], urlLine: string): OldSecretUser[] {
  const latest = new Map(firstOfEach(uses, userOf).map((use) => [userOf(use), use]))
  const old = uses.filter(
    ({ secret, name, isConnected }) => secret === 'other' && (isConnected || !READ_CHARTER.has(name)),
  )
  const connected = firstOfEach(
    old.filter(({ isConnected }) => isConnected),
    (use) => `${userOf(use)}\n${use.pid}`,
  )
  return [...connected, ...firstOfEach(old, userOf).filter(({ isConnected }) => !isConnected)].map((use) => {
    const { via, entry, isConnected, agoMs } = use
    const forLibrary = entry === null ? urlLine : advice('account url', [entry])
    const line = via === 'http' ? advice('token', [], { for: entry }) : forLibrary
    const hasMoved = !isConnected && latest.get(userOf(use))?.secret === 'this'
    return { label: labelOf(use), account: entry, isConnected, agoMs, hasMoved, line }
  })
}

const userOf = (use: CharterUse): string => `${programOf(use)}\n${use.entry ?? ''}`

const labelOf = (use: CharterUse): string =>
  clientLabel({ ...use, release: null, connections: 1, isAccount: use.secret !== 'entry' || undefined })

function firstOfEach(uses: readonly CharterUse[], keyOf: (use: CharterUse) => string): CharterUse[] {
  const seen = new Set<string>()
  return uses.filter((use) => !seen.has(keyOf(use)) && seen.add(keyOf(use)))
}

function configFor({ founders }: LocalCharter, { roll, addresses }: Found): CharterReport['config'] {
  if (roll === null || changeOf(roll) !== null) return null
  const written = new Map<string, string>(founders.map(({ name, url }) => [name, url]))
  const seats: string[] = roll.seats.map(({ name }) => name)
  const priests = [...new Set([...written.keys(), ...seats])].filter((name) => seats.includes(name))
  const at = priests.map((name) => addresses.get(name) ?? written.get(name) ?? null)
  const isSame = priests.length === written.size && priests.every((name, place) => written.get(name) === at[place])
  return isSame ? null : { priests, at }
}
