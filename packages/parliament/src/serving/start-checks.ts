import { setTimeout as sleep } from 'node:timers/promises'
import { type Access, askPatiently, findOriginal, hasPriestOrCopy, type PriestAnswer } from '@paxon/god'
import { NodeDisk, parliamentIn } from '@paxon/ledger'
import { withTls } from '@paxon/messenger'
import { ParliamentError, ROUND_TRIP_MS, says, stretch } from '@paxon/wire'
import type { Founder } from '../charter/hosts.ts'
import { STATUS_ROUND_TRIPS } from '../scaled-timeouts.ts'
import { countdown } from '../settings/shared-flags.ts'
import { statusIn } from '../survey/ask-all-priests.ts'
import { isEmpty } from './folder-checks.ts'
import { refuseOtherParliament } from './other-parliament.ts'

// The checks that `serve` runs before it writes anything. A priest that starts with an empty folder replaces the member
// of the same name, or joins a founding. So a wrong folder, host or charter would do harm.

const usage = (message: string): ParliamentError => new ParliamentError('USAGE', message)

/** The timeout for probing a peer; an unresponsive address delays startup by this long. */
const ANSWER_MS = STATUS_ROUND_TRIPS * ROUND_TRIP_MS
/** The timeout for probing this priest's previous address, where another instance may still run. */
const TWIN_MS = 10_000
const PREDECESSOR_POLL_MS = 50

interface Neighbours {
  readonly me: Founder
  /** Where the other priests may be. */
  readonly urls: readonly string[]
  readonly isFounder: boolean
  /** This priest's data folder, `DIR/NAME`. */
  readonly folder: string
  /** Whether the priest has stopped because its parliament was replaced, and is started with `resume` all the same. */
  readonly keepsParliament: boolean
  /** Returns the network access, with the current secret and CAs. */
  readonly access: () => Access
  readonly roundTripMs: number | undefined
}

const askAt = async (url: string, { access, roundTripMs }: Neighbours, ms = ANSWER_MS) => ({
  url,
  ...(await askPatiently(url, access(), stretch(ms, roundTripMs))),
})

export const askOthers = (place: Neighbours) => Promise.all(place.urls.map((url) => askAt(url, place)))

async function isAddressTaken(place: Neighbours): Promise<boolean> {
  // Probe with ws://, so that we also find a priest without TLS at this address. If we require TLS, the network turns
  // it into wss://.
  const { welcome, isAbsent, secretError } = await askAt(place.me.url.replace('wss:', 'ws:'), place)
  return welcome !== null || isAbsent || secretError !== null
}

/** Waits up to `ms` for a previous process to release this priest's folder and address. */
export async function waitForPredecessor(place: Neighbours, ms: number): Promise<void> {
  const isLocked = () => hasPriestOrCopy(new NodeDisk(), place.folder)
  if (ms === 0 || !isLocked()) return
  const leftMs = countdown(ms)
  while (leftMs() > 1 && (isLocked() || (await isAddressTaken(place)))) await sleep(PREDECESSOR_POLL_MS)
}

/**
 * @throws ParliamentError USAGE if this priest is a clone of a running one, another process has its address or name, or
 * the others have another charter or parliament
 */
export async function refuseWrongPlace(place: Neighbours): Promise<void> {
  // A clone can fail both checks, and the first has the right advice for it.
  const results = await Promise.allSettled([refuseClone(place), refuseWrongNeighbours(place)])
  for (const result of results) if (result.status === 'rejected') throw result.reason
}

async function refuseClone(place: Neighbours): Promise<void> {
  const { me, folder } = place
  const disk = new NodeDisk()
  // A priest that answers from this very folder is no original.
  if (hasPriestOrCopy(disk, folder)) return
  // Behind NAT, this priest's present address may be silent at each start, so it gets no extra time.
  const original = await findOriginal(disk, folder, (url, isOwn) =>
    askAt(url, place, isOwn && withTls(url) !== me.url ? TWIN_MS : ANSWER_MS),
  )
  if (original !== null)
    throw usage(
      `${me.name} runs at ${withTls(original)} already, and a second priest with a ledger of that parliament would damage it: for a staging system, make a new parliament from a backup with "parliament restore"; to move ${me.name}, stop it there and then copy its folder to ${folder}`,
    )
}

async function refuseWrongNeighbours(place: Neighbours): Promise<void> {
  const { me, isFounder, folder } = place
  const [isTaken, others] = await Promise.all([isAddressTaken(place), askOthers(place)])
  if (isTaken) throw addressTaken(me)
  if (!place.keepsParliament) refuseOtherParliament(me.name, folder, others)
  const known = others
    .flatMap(({ welcome }) => welcome?.priests[me.name] ?? [])
    .filter((url) => withTls(url) !== me.url)
  const previous = await Promise.all([...new Set(known)].map((url) => askAt(url, place, TWIN_MS)))
  const twin = [...others, ...previous].find(
    (answer) => statusIn(answer)?.name === me.name && !isStranger(answer, others, folder),
  )
  if (twin !== undefined)
    throw usage(
      `${me.name} runs at ${twin.url} already: end that one, or give this one its own name in the option \`host\``,
    )
  const errors = others.flatMap((answer) => charterError(answer.url, answer) ?? [])
  if (errors[0] === undefined || others.some(({ welcome, isAbsent }) => welcome !== null || isAbsent)) return
  // Only priests with another charter have answered. That may just mean that another parliament now uses a former
  // founder's address. So if this priest has a ledger, it fails only if it is a founder and every other address has
  // another charter.
  if ((isFounder && errors.length === others.length) || isEmpty(folder)) throw errors[0]
}

/**
 * Whether the answer is from another parliament, while this priest's own answers too. The other one has then only taken
 * over an address, and may well use the same names.
 */
function isStranger({ welcome }: PriestAnswer, others: readonly PriestAnswer[], folder: string): boolean {
  const own = parliamentIn(new NodeDisk(), folder)
  if (own === null || (welcome?.parliament ?? own) === own) return false
  return others.some((other) => other.welcome?.parliament === own)
}

/** @returns null unless the answer shows that the priest there was not started with this charter */
export function charterError(url: string, { secretError, tlsCause }: PriestAnswer): ParliamentError | null {
  if (tlsCause === 'plain port')
    return usage(`the priest at ${url} has no TLS: change over to a charter with "parliament serve --allow-plain"`)
  if (says('other-line-ends', secretError))
    return usage(
      `the secret of the priest at ${url} differs only in its line ends, CRLF and LF: save the charter's file "secret" alike everywhere`,
    )
  if (secretError === null && tlsCause !== 'unknown authority') return null
  return usage(
    `the priest at ${url} has another ${secretError === null ? 'authority' : 'secret'} than this charter: use a copy of the same charter everywhere`,
  )
}

export const addressTaken = ({ name, url }: Founder): ParliamentError =>
  usage(
    `another process answers at ${url}, the address of ${name}: end that one, or give this machine's own address as the option \`host\``,
  )
