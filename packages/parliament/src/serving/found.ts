import { setTimeout as sleep } from 'node:timers/promises'
import { addressesFrom } from '@paxon/citizen'
import { type Access, commandGod, type PriestAnswer } from '@paxon/god'
import { isLoopback, TlsNetwork, type TlsTrust } from '@paxon/messenger'
import {
  badRequest,
  checkMs,
  checkOptionsOf,
  nameValue,
  type OptionNames,
  ParliamentError,
  type Problem,
  roundTripFrom,
  stretch,
} from '@paxon/wire'
import { readCharter } from '../charter/charter.ts'
import type { Founder } from '../charter/hosts.ts'
import { timesOf } from '../scaled-timeouts.ts'
import { commandEnvironment, godEnvironment } from '../settings/god.ts'
import { countdown } from '../settings/shared-flags.ts'
import { askStatus, statusIn } from '../survey/ask-all-priests.ts'
import { examine } from '../survey/examine.ts'
import { introductionIn, Survey } from '../survey/survey.ts'
import { charterError } from './start-checks.ts'

/** The options of {@link found}. */
export interface FoundOptions {
  /** The folder that `parliament init` has written. */
  readonly charter: string
  /** Addresses of more priests that may have a parliament already. Nothing is founded unless all of them answer. */
  readonly at?: string | readonly string[] | undefined
  /** The certificate authorities to trust; default: those of the charter. */
  readonly tls?: TlsTrust | undefined
  /** How long to wait for the founders, and for the parliament to be healthy; default 60,000. */
  readonly deadlineMs?: number | undefined
  /** The longest round trip to expect, in ms; default 300. */
  readonly roundTripMs?: number | undefined
  /** Called with a description of what `found` is waiting for, whenever that changes. */
  readonly onWaiting?: ((text: string) => void) | undefined
}

const OPTIONS: OptionNames<FoundOptions> = {
  charter: true,
  at: true,
  tls: true,
  deadlineMs: true,
  roundTripMs: true,
  onWaiting: true,
}

/** The result of {@link found}. */
export interface Founded {
  /** The id of the parliament. */
  readonly parliament: string
  /** False if the parliament already existed, so that nothing was founded. */
  readonly isNew: boolean
  /** The parliament's health, as `parliament health` prints it. */
  readonly text: string
}

export const FOUND_MS = 60_000
const DEADLINE_MS_MAX = 2 ** 31 - 1
const PAUSE_MS = 250

/**
 * Founds the parliament of a charter, as `parliament found` does, and resolves when it is healthy. All founders must be
 * running, with empty folders. If one already has a parliament, nothing is founded. Call it once, not at each start: if
 * all disks were lost, that would silently create an empty parliament.
 * @throws ParliamentError `UNREACHABLE`: a founder is missing, and nothing was founded
 * @throws ParliamentError `USAGE`: the priests have another charter, different laws, or folders that are not empty
 * @throws ParliamentError `NO_MAJORITY`: there is a parliament, and it is not healthy
 * @throws ParliamentError `OUTCOME_UNKNOWN`: the founding was interrupted, and the next call finishes it
 */
export async function found(options: FoundOptions): Promise<Founded> {
  checkOptionsOf('found', options, OPTIONS)
  const { charter: folder, deadlineMs = stretch(FOUND_MS, options.roundTripMs), onWaiting } = options
  if (typeof folder !== 'string') throw badRequest(`charter is ${nameValue(folder)}: give the path of its folder.`)
  checkMs('deadlineMs', deadlineMs, DEADLINE_MS_MAX)
  const { statusMs } = timesOf({ 'round-trip': roundTripFrom(options.roundTripMs) })
  const { founders, secret, authorities } = readCharter(folder)
  const given = [options.at ?? []].flat()
  const at = given.length === 0 ? [] : addressesFrom(given).map((url) => url.replace(/^ws:/, 'wss:'))
  const tls = { ca: options.tls?.ca ?? authorities }
  const environment = godEnvironment()
  const access = { ...environment, network: new TlsNetwork(environment.network, tls, environment), secret }
  const leftMs = countdown(deadlineMs)
  const urls = [...new Set([...at, ...founders.map(({ url }) => url)])]
  let isNew = false
  let told = ''
  let wasDone = false
  for (;;) {
    // Give the priests the full timeout to answer, even past our deadline. With less time, we might report healthy
    // priests as missing.
    const answers = await askAll(urls, founders, access, statusMs)
    const parliaments = [...new Set(answers.flatMap(({ welcome }) => welcome?.parliament ?? []))]
    const [parliament, second] = parliaments
    let obstacle: ParliamentError | null
    if (second !== undefined) throw twoParliaments(answers)
    if (parliament === undefined) {
      obstacle = missingIn(answers, founders, at)
      obstacle ??= await askGod(answers, founders, { ...access, tls }, Math.max(leftMs(), statusMs))
      isNew ||= obstacle === null || obstacle.code === 'OUTCOME_UNKNOWN'
      // God has reported success twice, yet no priest has a parliament. Priests learn of a founding immediately, so god
      // must be remembering a parliament whose data is lost.
      if (obstacle === null && wasDone && leftMs() <= PAUSE_MS) throw lostParliament()
      wasDone = obstacle === null
    } else {
      const reached = answers.filter(({ welcome }) => welcome !== null).map(({ url }) => url)
      const addresses = { urls: reached, names: new Map(), guessed: false, folder: null, parliament }
      const names = founders.map(({ name }) => name)
      const { code, problems, text } = await examine(addresses, access, countdown(statusMs), names)
      const unseated = problems.filter(({ problem }) => problem === 'no seat')
      if (unseated.length > 0) throw otherRoll(parliament, unseated)
      // Accept two problems, which waiting would not solve: a memory limit that is too high, since it can be lowered
      // only after the founding, and differing rights files. `text` reports them.
      const isAtWork = problems.every(({ problem }) => problem === 'memory' || problem === 'rights')
      if (code === null && isAtWork) return { parliament, isNew, text }
      const what = isNew ? 'was founded' : 'exists, so nothing was founded'
      obstacle = new ParliamentError('NO_MAJORITY', `parliament ${parliament} ${what}, but it is ${text}`)
    }
    if (obstacle !== null && leftMs() <= PAUSE_MS) throw lastWord(obstacle, isNew)
    // Do not report the short wait while a new parliament elects its president.
    const isExpected = isNew && parliament !== undefined
    if (obstacle !== null && !isExpected && obstacle.message !== told) onWaiting?.(obstacle.message)
    told = obstacle?.message ?? ''
    await sleep(PAUSE_MS)
  }
}

type Answer = PriestAnswer & { readonly url: string }

/** Asks the priests at `urls` for their status and, if none has a parliament, also those that they know. */
async function askAll(
  urls: readonly string[],
  founders: readonly Founder[],
  access: Access,
  ms: number,
): Promise<Answer[]> {
  const ask = async (url: string) => ({ url, ...(await askStatus(url, null, access, countdown(ms))) })
  /**
   * Also try loopback: the founder may run on this machine, which behind NAT often cannot reach its own public address.
   */
  const askAlsoHere = async (url: string) => {
    const answer = await ask(url)
    const founder = founders.find((each) => each.url === url)
    if (founder === undefined || isLoopback(founder.host) || answer.welcome !== null) return [answer]
    const here = await ask(`wss://127.0.0.1:${founder.port}`)
    return statusIn(here)?.url === url ? [answer, here] : [answer]
  }
  const survey = new Survey({
    given: urls,
    ask: askAlsoHere,
    introductionIn: (answers) => answers.map(introductionIn).find((priest) => priest !== null) ?? null,
  })
  const answers = () => [...survey.answers.values()].flat()
  const unasked = () => (answers().some(({ welcome }) => welcome?.parliament != null) ? [] : survey.addresses().all)
  await survey.ask(urls)
  await survey.ask(unasked(), unasked)
  return answers()
}

/**
 * Returns the reason why founding must wait, or null.
 * @throws ParliamentError USAGE if waiting would not help
 */
function missingIn(answers: readonly Answer[], founders: readonly Founder[], at: readonly string[]) {
  const isThere = (name: string) => answers.some((answer) => statusIn(answer)?.name === name)
  const silent = answers.filter((answer) => at.includes(answer.url) && statusIn(answer) === null)
  const missing = founders.filter(({ name }) => !isThere(name))
  const awaited = new Map([
    ...silent.map(({ url }) => [url, url] as const),
    ...missing.map(({ name, url }) => [url, `${name} at ${url}`] as const),
  ])
  for (const answer of answers) {
    const error = awaited.has(answer.url) ? charterError(answer.url, answer) : null
    if (error !== null) throw error
    if (awaited.has(answer.url) && answer.handshakeError !== undefined)
      throw new ParliamentError('USAGE', `cannot connect to ${answer.handshakeError}`)
    // Wait for a priest that is catching up or absent: it may belong to a parliament without reporting so yet.
    if (statusIn(answer)?.state === 'catching up' || answer.isAbsent) awaited.set(answer.url, answer.url)
  }
  return awaited.size === 0
    ? null
    : new ParliamentError('UNREACHABLE', `waiting for ${[...awaited.values()].join(', ')}`)
}

/**
 * Asks the first founder's built-in god to found the parliament. Concurrent attempts through other gods would be safe
 * too, since a founding is a Paxos ballot.
 * @returns a retryable error, or null once there is a parliament
 */
async function askGod(
  answers: readonly Answer[],
  founders: readonly Founder[],
  access: Access & { readonly tls: TlsTrust },
  deadlineMs: number,
): Promise<ParliamentError | null> {
  const names = founders.map(({ name }) => name)
  const url = answers.find((answer) => statusIn(answer)?.name === names[0])?.url ?? ''
  try {
    const { secret, tls } = access
    await commandGod({ ...commandEnvironment(), secret, tls, url, command: 'found', names, deadlineMs })
    return null
  } catch (error) {
    if (!(error instanceof ParliamentError)) throw error
    if (error.code === 'OUTCOME_UNKNOWN') return error
    if (error.code === 'UNREACHABLE')
      return new ParliamentError('UNREACHABLE', `waiting for ${names[0]}: ${error.message}`)
    throw new ParliamentError('USAGE', `${names[0]} founds nothing: ${error.message}`)
  }
}

function lastWord({ code, message }: ParliamentError, mayHaveBegun: boolean): ParliamentError {
  if (code === 'NO_MAJORITY') return new ParliamentError(code, `${message}: see "parliament status"`)
  if (mayHaveBegun)
    return new ParliamentError(
      'OUTCOME_UNKNOWN',
      `the founding was interrupted (${message}): run "parliament found" again, which finishes it`,
    )
  return new ParliamentError(
    code,
    `nothing was founded, since all founders must take part, and time ran out while ${message}: see that "parliament serve" runs there and can be reached, and try again`,
  )
}

const otherRoll = (parliament: string, problems: readonly Problem[]): ParliamentError =>
  new ParliamentError(
    'USAGE',
    `nothing was founded, since a data folder already has parliament ${parliament}, perhaps from an earlier trial; ${problems.map(({ text }) => text).join('; ')}. To keep its data, run "parliament roll add ${problems.map(({ priest }) => priest).join(' ')}". To start empty, see ${problems[0]?.runbook}`,
  )

const lostParliament = (): ParliamentError =>
  new ParliamentError(
    'OUTCOME_UNKNOWN',
    'god knows of a parliament that no priest has: see their logs and disks; if it is lost, restore a backup, or restart all priests and found again',
  )

function twoParliaments(answers: readonly Answer[]): ParliamentError {
  const all = answers.flatMap(({ url, welcome }) =>
    welcome?.parliament == null ? [] : `${welcome.parliament} at ${url}`,
  )
  return new ParliamentError(
    'WRONG_PARLIAMENT',
    `nothing was founded, since the priests belong to different parliaments (${all.join(', ')}): start each with the right folder`,
  )
}
