import { type Access, askPriest, type PriestAnswer, readIsland } from '@paxon/god'
import { isShutOut, slowLookupText, systemClock, TlsNetwork, type TlsOptions } from '@paxon/messenger'
import {
  type ClientsQuestion,
  type ClientWords,
  ParliamentError,
  type ParliamentUrl,
  type PriestStatus,
} from '@paxon/wire'
import { secretFrom } from '../input/secret-file.ts'
import { warningsOnStderr } from '../reloading/certificates.ts'
import { godEnvironment } from '../settings/god.ts'
import { noPriestFound, type PriestAddresses } from '../settings/priests.ts'
import { type Addresses, namedIn, Survey } from './survey.ts'

// Asks each priest of a parliament for its status.

/**
 * One line of `parliament status`. For a priest that reported no status, only the address and perhaps the name are
 * known, and these fields may give the reason:
 *
 * - `absent`: it was cut off on purpose, as by `parliament absent`.
 * - `unresolved`: the DNS lookup was too slow.
 * - `refusesSecret`: it is running, but rejected the secret.
 * - `doubtsSecret`: it cannot verify the secret yet.
 */
export type StatusLine =
  | (PriestStatus & { readonly present: boolean; readonly absent: boolean; readonly parliament: string | null })
  | ({
      readonly name: string | null
      readonly url: string
      readonly present: false
      readonly absent: boolean
      readonly unresolved?: string
      readonly refusesSecret?: true
      readonly doubtsSecret?: true
    } & {
      readonly [K in Exclude<keyof PriestStatus | 'parliament', 'name' | 'url' | 'present'>]: null
    })

/**
 * Queries the priests at `addresses` and all priests that they know of, each address once.
 * @param ask returns 'absent' for a priest that was made absent, 'silent' if the time for an answer has run out, and
 * null if no priest is at the address
 */
export async function statusLines(
  addresses: PriestAddresses,
  ask: (url: string) => Promise<StatusAnswer | 'absent' | 'silent' | null>,
): Promise<StatusLine[]> {
  const survey = new Survey({
    given: addresses.urls,
    inFiles: [...addresses.names].map(([url, name]) => ({ name, url })),
    ask,
    introductionIn: (answer) =>
      isStatus(answer)
        ? { name: answer.status.name, parliament: answer.parliament, named: namedIn(answer.priests) }
        : null,
  })
  await survey.ask(addresses.urls, () => survey.addresses().ofMissing)
  const [answers, expected] = [survey.answers, survey.addresses()]
  // A priest may answer at several addresses. It reports the same URL at each of them.
  const reached = new Map<string, StatusLine>()
  for (const { status, parliament } of [...answers.values()].filter(isStatus))
    reached.set(`${parliament} ${status.name} ${status.url}`, { ...status, absent: !status.present, parliament })
  const known: Identity[] = [...reached.values()]
  // A priest with several addresses is shown at the first of these that is its own. So begin with those where it may
  // really listen, and among equals with those that the user has given.
  const rankOf = (url: string) =>
    2 * ['absent', 'silent', null].indexOf(answers.get(url) as string | null) + (addresses.urls.includes(url) ? 0 : 1)
  const failed = [...answers].flatMap(([url, answer]) => (isStatus(answer) ? [] : url))
  const missing = failed
    .toSorted((a, b) => rankOf(a) - rankOf(b))
    .flatMap((url) => {
      const absent = answers.get(url) === 'absent'
      const identity = expected.at(url) ?? { parliament: null, name: nameInUrl(url, expected) }
      // Do not report a priest as missing if it answered at another address, or if the address was only a guess.
      if (identity.name === null ? addresses.guessed && !absent : known.some((other) => mayBeSame(other, identity)))
        return []
      known.push(identity)
      return [untoldLine(url, identity.name, absent)]
    })
  const sortKey = ({ name, url }: StatusLine) => `${name ?? url} ${url}`
  return [...reached.values(), ...missing].sort((a, b) => (sortKey(a) < sortKey(b) ? -1 : 1))
}

/** Identifies a priest; the same name may occur in several parliaments. Null means unknown. */
interface Identity {
  readonly parliament: string | null
  readonly name: string | null
}

const mayBeSame = (one: Identity, other: Identity): boolean =>
  one.name !== null &&
  one.name === other.name &&
  (one.parliament === other.parliament || one.parliament === null || other.parliament === null)

const isStatus = (answer: StatusAnswer | string | null): answer is StatusAnswer =>
  answer !== null && typeof answer !== 'string'

/**
 * Guesses a priest's name from the URL's host. In a container network the two are often equal, although outside clients
 * use another address.
 */
function nameInUrl(url: string, expected: Addresses): string | null {
  const { hostname } = new URL(url)
  return expected.of(hostname).length > 0 ? hostname : null
}

export const untoldLine = (url: string, name: string | null, absent = false): StatusLine => ({
  name,
  incarnation: null,
  url,
  present: false,
  absent,
  role: null,
  state: null,
  why: null,
  president: null,
  ballot: null,
  promised: null,
  quorum: null,
  lastPassed: null,
  passed: null,
  applied: null,
  law: null,
  lawState: null,
  level: null,
  latestLevel: null,
  holdLevel: null,
  parliament: null,
  lag: null,
  keptFrom: null,
  historyFrom: null,
  historySince: null,
  snapshot: null,
  progress: null,
  store: null,
  ownLaw: null,
  held: null,
  seats: null,
  diskFreeBytes: null,
  roll: null,
  onOtherSecrets: null,
  oldSecretClients: null,
  unusableFiles: null,
  diverged: null,
  entry: null,
  rights: null,
  rightsDigest: null,
  ledgerBytes: null,
  rss: null,
  heapLimitBytes: null,
  safeLimitBytes: null,
  release: null,
  noSeat: null,
  certificateEndsAt: null,
  lastResort: null,
  standbyLagMs: null,
  standby: null,
  predecessors: null,
  pid: null,
})

export interface StatusAnswer {
  readonly status: PriestStatus
  /** The id of the priest's parliament, or null if it has not joined one yet. */
  readonly parliament: string | null
  /** The addresses of all priests that it knows, by name. */
  readonly priests: Readonly<Record<string, string>>
}

/**
 * Builds the network and credentials for querying priests. TLS failures are explained on stderr, since a status line
 * would only show the priest as unreachable.
 */
export function accessWith(
  secretFile: string | null,
  tls: TlsOptions,
  url?: ParliamentUrl | null,
): Access & { readonly network: TlsNetwork; readonly secret?: string; readonly client: ClientWords } {
  const environment = godEnvironment()
  const network = new TlsNetwork(environment.network, tls, { clock: systemClock, warn: warningsOnStderr.warn })
  return { ...environment, network, ...secretFrom(secretFile, url) }
}

/** Asks one priest for its status. @param parliament if not null, priests of other parliaments refuse to answer */
export function askStatus(
  url: string,
  parliament: string | null,
  access: Access,
  leftMs: () => number,
  more?: ClientsQuestion | 'all quotas',
) {
  const yes = true as const
  const wanted = typeof more === 'object' ? { clients: more } : { rights: yes, ...(more && { quotas: yes }) }
  const request = { type: 'status', id: 1, ...wanted } as const
  return askPriest(url, access, { request: () => request, parliament, leftMs, isFinal: isAnswered })
}

/**
 * Whether to stop retrying a request. A failure that came at once (`isAtOnce`) is final. A slow one is retried: on a
 * busy machine the handshake can take seconds, and the priest then aborts it.
 */
export const isAnswered = (answer: PriestAnswer, isAtOnce: boolean): boolean =>
  isAtOnce || answer.reply !== null || answer.isAbsent || isShutOut(answer)

/** Whether the deadline has passed, with 10 ms of slack because timers may fire early. */
export const isOver = (leftMs: () => number): boolean => leftMs() < 10

export const statusIn = ({ reply }: PriestAnswer): PriestStatus | null =>
  reply?.type === 'status' ? reply.status : null

/**
 * Runs {@link statusLines} for a command, and adds to each silent priest's line the reason, if known.
 * @param ask receives the parliament id from the user's data folder, to pass on to {@link askStatus}
 * @throws ParliamentError WRONG_SECRET if none answers and one rejected the secret; UNREACHABLE if none answers at
 * guessed addresses
 */
export async function surveyPriests(
  addresses: PriestAddresses,
  ask: (url: string, parliament: string | null) => Promise<PriestAnswer>,
): Promise<StatusLine[]> {
  const secretErrors = new Map<string, string>()
  const unsure = new Set<string>()
  // Reread the parliament id from the data folder each time. During `status --watch`, the user may delete the local
  // parliament and found a new one.
  const { parliament } = (addresses.folder === null ? null : readIsland(addresses.folder)) ?? addresses
  const slowLookups = new Map<string, string | null>()
  const lines = await statusLines(addresses, async (url) => {
    const answer = await ask(url, parliament)
    slowLookups.set(url, slowLookupText(url))
    const { welcome, isAbsent, secretError } = answer
    const status = statusIn(answer)
    if (answer.isOtherVersion) warningsOnStderr.warn({}, `cannot connect to ${answer.handshakeError}`)
    if (answer.isUnsure) unsure.add(url)
    else if (secretError !== null) secretErrors.set(url, secretError)
    if (status === null || welcome === null) return isAbsent ? 'absent' : answer.isLate === true ? 'silent' : null
    return { status, parliament: welcome.parliament, priests: welcome.priests }
  })
  const [secretError] = secretErrors.values()
  if (secretError !== undefined && lines.every(({ pid }) => pid === null))
    throw new ParliamentError('WRONG_SECRET', secretError)
  if (lines.length === 0) throw noPriestFound()
  return lines.map((line) => {
    const unresolved = slowLookups.get(line.url)
    if (line.pid === null && secretErrors.has(line.url)) return { ...line, refusesSecret: true as const }
    if (line.pid === null && unsure.has(line.url)) return { ...line, doubtsSecret: true as const }
    return line.pid === null && unresolved ? { ...line, unresolved } : line
  })
}
