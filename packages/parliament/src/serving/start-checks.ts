import { setTimeout as sleep } from 'node:timers/promises'
import { type Access, askPatiently, findOriginal, hasPriestOrCopy, type PriestAnswer } from '@paxon/god'
import { NodeDisk, parliamentIn } from '@paxon/ledger'
import { withTls } from '@paxon/messenger'
import { cloneStop, replacedStop, type StoppedNote, successorIn } from '@paxon/priest'
import { ParliamentError, ROUND_TRIP_MS, says, stretch } from '@paxon/wire'
import type { Founder } from '../charter/hosts.ts'
import { STATUS_ROUND_TRIPS } from '../scaled-timeouts.ts'
import { countdown } from '../settings/shared-flags.ts'
import { statusIn } from '../survey/ask-all-priests.ts'
import { isEmpty } from './folder-checks.ts'
import { liftedIn, refuseOtherParliament } from './other-parliament.ts'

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
  readonly note: StoppedNote
  /** The ids of the stops that the operator lifts. */
  readonly lift: readonly string[]
  /** Returns the network access, with the current secret and CAs. */
  readonly access: () => Access
  readonly roundTripMs: number | undefined
}

const askAt = async (url: string, { access, roundTripMs }: Neighbours, ms = ANSWER_MS) => ({
  url,
  ...(await askPatiently(url, access(), stretch(ms, roundTripMs))),
})

type Answer = Awaited<ReturnType<typeof askAt>>

const askOthers = (place: Neighbours) => Promise.all(place.urls.map((url) => askAt(url, place)))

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

/** The parliaments that have replaced this priest's, by the address at which they have answered. */
type Successors = ReadonlyMap<string, string>

/**
 * @returns the successors at addresses that the ledger knows. Only the priest can judge them, since that needs the roll
 * @throws ParliamentError USAGE if this priest is a clone of a running one, another process has its address or name, or
 * the others have another charter or parliament
 */
export async function refuseWrongPlace(place: Neighbours): Promise<Successors> {
  const asked = Promise.all([isAddressTaken(place), askOthers(place)])
  // A clone can fail several checks, and this one has the right advice for it.
  const successors = successorsAmong(await refuseClone(place), place.folder)
  refuseReplacedAtOwnAddress(place, successors)
  const [isTaken, others] = await asked
  if (isTaken) throw addressTaken(place.me)
  const isJudgedLater = ({ welcome }: Answer) => [...successors.values()].some((id) => id === welcome?.parliament)
  const rest = others.filter((answer) => !isJudgedLater(answer))
  refuseOtherParliament(place.me.name, place.folder, rest, place.lift)
  await refuseWrongNeighbours(place, others, isJudgedLater)
  return successors
}

/**
 * Repeats the search for another parliament, whose priests may become reachable after the start.
 * @param isProof gives a successor to the priest, and returns false if the priest does not stop for it
 * @throws ParliamentError USAGE
 */
export async function lookForOtherParliament(place: Neighbours, isProof: (url: string, successor: string) => boolean) {
  const others = await askOthers(place)
  for (const [url, successor] of successorsAmong(others, place.folder)) if (isProof(url, successor)) return
  refuseOtherParliament(place.me.name, place.folder, others, place.lift)
}

function successorsAmong(answers: readonly Answer[], folder: string): Successors {
  const own = answers.some((answer) => statusIn(answer)?.predecessors) ? parliamentIn(new NodeDisk(), folder) : null
  return new Map(
    answers.flatMap((answer) => {
      const successor = own === null ? null : successorIn(answer, own)
      return successor === null ? [] : [[answer.url, successor]]
    }),
  )
}

/**
 * Stores a stop if a successor has taken over this priest's own address, as with the same DNS name. The priest cannot
 * judge that, since it does not start at a taken address. It would serve as soon as the successor restarts.
 */
function refuseReplacedAtOwnAddress({ me, folder, note, lift }: Neighbours, successors: Successors): void {
  const [, successor] = [...successors].find(([url]) => withTls(url) === me.url) ?? []
  if (successor === undefined) return
  const own = parliamentIn(new NodeDisk(), folder)
  if (own === null || liftedIn(folder, own, lift).includes(successor)) return
  const stop = replacedStop(me.name, own, successor, me.url)
  note.leave(stop)
  throw usage(stop.why)
}

/** Stores a stop if the original of this folder answers. @returns the answers of the addresses in the ledger */
async function refuseClone(place: Neighbours): Promise<Answer[]> {
  const { me, folder, note } = place
  const disk = new NodeDisk()
  const answers: Answer[] = []
  // A priest that answers from this very folder is no original. It may also start while we ask.
  let isInUse = hasPriestOrCopy(disk, folder)
  if (isInUse) return answers
  const original = await findOriginal(disk, folder, async (url, isOwn) => {
    // Behind NAT, this priest's present address may be silent at each start, so it gets no extra time.
    const answer = await askAt(url, place, isOwn && withTls(url) !== me.url ? TWIN_MS : ANSWER_MS)
    isInUse ||= answer.welcome?.name === me.name && hasPriestOrCopy(disk, folder)
    answers.push(answer)
    return answer
  })
  if (original === null || isInUse) return answers
  const stop = cloneStop(me.name, withTls(original), disk, folder)
  note.leave(stop)
  throw usage(stop.why)
}

async function refuseWrongNeighbours(
  place: Neighbours,
  others: readonly Answer[],
  isSuccessor: (answer: Answer) => boolean,
): Promise<void> {
  const { me, isFounder, folder } = place
  const known = others
    .flatMap(({ welcome }) => welcome?.priests[me.name] ?? [])
    .filter((url) => withTls(url) !== me.url)
  const previous = await Promise.all([...new Set(known)].map((url) => askAt(url, place, TWIN_MS)))
  const twin = [...others, ...previous].find(
    (answer) => statusIn(answer)?.name === me.name && !isSuccessor(answer) && !isStranger(answer, others, folder),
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
