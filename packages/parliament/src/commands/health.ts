import { type Access, askPriest, type PriestAnswer } from '@paxon/god'
import { DISK_RESERVE_BYTES } from '@paxon/ledger'
import { type ErrorCode, type PriestStatus, STORE_WARN_PERCENT } from '@paxon/wire'
import { command } from '../define-command.js'
import { lawTrouble } from '../output/law-lines.js'
import { EXIT, print } from '../output/print-and-exit-codes.js'
import { changeOf, holdTexts, rollOf } from '../output/roll-standing.js'
import { tlsFilesFrom } from '../reloading/certificates.js'
import { STATUS_ROUND_TRIPS } from '../scaled-timeouts.js'
import { charter } from '../settings/charter.js'
import { at, dir, type PriestAddresses, priestAddresses, sayGuessed } from '../settings/priests.js'
import { type Settings, value } from '../settings/settings.js'
import { countdown, networkDefault, roundTrip, secretFile } from '../settings/shared-flags.js'
import { tlsCa } from '../settings/tls.js'
import { parliamentUrl } from '../settings/url.js'
import { duration } from '../settings/value-parsers.js'
import { accessWith, askStatus, isOver, persist, type StatusLine, statusIn, surveyPriests } from './ask-all-priests.js'

/** After this part of the deadline without a result, another priest is asked for the decree too. */
const TURN_SHARE = 1 / 5
/** How often a priest is asked that has not carried out the decree yet: it hears of it with the next heartbeat, ms. */
const ASK_AGAIN_MS = 100

const EXIT_OF = { healthy: EXIT.DONE, degraded: EXIT.DEGRADED, unavailable: EXIT.NOT_DONE } as const

const settings = {
  url: parliamentUrl,
  charter,
  at,
  dir,
  'secret-file': secretFile,
  'tls-ca': tlsCa,
  deadline: value(
    'how long it may take; a priest that needs longer is absent or lags',
    duration,
    networkDefault(5_000, STATUS_ROUND_TRIPS / TURN_SHARE),
  ),
  'round-trip': roundTrip,
} satisfies Settings

export const health = command({
  usage: 'health',
  describe: 'say whether a write could pass now: exit code 0, 1 if not, 7 if a seat is absent, lags or is nearly full',
  settings,
  examples: [
    ['health', 'the parliament of ./island'],
    ['health --at ws://10.0.0.2:4701 --json', 'the parliament of that priest'],
  ],
  run: async ({ values, json }) => {
    const leftMs = countdown(values.deadline)
    const addresses = await priestAddresses(values)
    const access = accessWith(values['secret-file'], (await tlsFilesFrom(values)).tls, values.url)
    const report = await examine(addresses, access, leftMs)
    if (addresses.guessed) sayGuessed()
    print(json, report, report.text)
    return EXIT_OF[report.health]
  },
})

/** Every priest has until the deadline. So that a frozen one holds up nothing, the decree is tried meanwhile. */
export async function examine(addresses: PriestAddresses, access: Access, leftMs: () => number): Promise<HealthReport> {
  const turnMs = leftMs() * TURN_SHARE
  const atMostATurn = (event: Promise<unknown>) =>
    new Promise<void>((resolve) => {
      const cancel = access.clock.after(turnMs, resolve)
      void event.then(cancel).then(resolve)
    })
  const firstAnswers = new Map<string, Promise<PriestAnswer>>()
  const attempts: Promise<Trial | null>[] = []
  let lastTurn = Promise.resolve()
  let pass: (trial: Trial) => void = () => {}
  let hasPassed = false
  const passed = new Promise<Trial>((resolve) => {
    pass = resolve
  })
  /** One priest after the other, but a slow one goes on trying beside the next. */
  const tryInTurn = (url: string) => {
    const attempt = lastTurn.then(async () => {
      const trial = hasPassed || isOver(leftMs) ? null : await passDecree(url, addresses.parliament, access, leftMs)
      hasPassed ||= trial?.passed === true
      if (trial?.passed) pass(trial)
      return trial
    })
    lastTurn = lastTurn.then(() => atMostATurn(attempt))
    return attempt
  }
  const surveyed = surveyPriests(addresses, async (url, parliament) => {
    const asked = askStatus(url, parliament, access, leftMs)
    firstAnswers.set(url, asked)
    const status = statusIn(await asked)
    // The president comes first, since its reason for a refusal says most.
    if (status !== null && status.president === status.name) attempts.unshift(tryInTurn(url))
    else if (status !== null) attempts.push(othersTurn.then(() => tryInTurn(url)))
    return asked
  })
  const othersTurn: Promise<void> = atMostATurn(surveyed.catch(() => {}))
  const failed = surveyed.then(async () => (await Promise.all(attempts)).find((trial) => trial !== null) ?? TOO_LATE)
  const trial = await Promise.race([passed, failed])
  if (attempts.length === 0) return judgeHealth(NOBODY, await surveyed)
  const lines = await surveyPriests(addresses, (url, parliament) =>
    statusAfter(trial, firstAnswers.get(url), () => askStatus(url, parliament, access, leftMs), leftMs),
  )
  return judgeHealth(trial, lines)
}

const NOBODY: Trial = { passed: false, code: 'UNREACHABLE', why: 'no priest answers' }
const TOO_LATE: Trial = { passed: false, code: 'NO_MAJORITY', why: 'no decree passed in time' }

/**
 * Opens a session, as each client does before its first write. That is a decree for every law and release, it needs
 * the disks of a majority, is refused like any write if they are full, and changes no key.
 * @returns null if the priest does not answer
 */
async function passDecree(
  url: string,
  parliament: string | null,
  access: Access,
  leftMs: () => number,
): Promise<Trial | null> {
  const { reply } = await persist(leftMs, () => {
    // The priest gives up first, so that its reason arrives.
    const request = { type: 'session', id: 1, left: Math.ceil(leftMs() * 0.8), ownId: true } as const
    return askPriest(url, access, { request, parliament, leftMs })
  })
  if (reply?.type === 'answer') return { passed: true, decree: reply.decree, parliament: reply.parliament }
  return reply?.type === 'error' ? { passed: false, code: reply.code, why: reply.message } : null
}

/**
 * Asks a priest again, until it has synced and carried out the decree. When the time is over, its last answer counts.
 */
async function statusAfter(
  trial: Trial,
  first: Promise<PriestAnswer> | undefined,
  ask: () => Promise<PriestAnswer>,
  leftMs: () => number,
): Promise<PriestAnswer> {
  let answer = await (first ?? ask())
  const known = statusIn(answer)
  if (trial.passed && known !== null && progressOf(known) >= trial.decree) return answer
  while (!isOver(leftMs)) {
    const next = await ask()
    if (next.reply !== null || !isOver(leftMs)) answer = next
    const status = statusIn(next)
    // Waiting would not change what is said of a priest without a vote, or of another parliament.
    const isAwaited = trial.passed && status?.state === 'legislator' && next.welcome?.parliament === trial.parliament
    if (!isAwaited || progressOf(status) >= trial.decree) break
    await new Promise((resolve) => setTimeout(resolve, Math.min(ASK_AGAIN_MS, leftMs())))
  }
  return answer
}

// The verdict, from the decree that was tried and the statuses after it.

export type Trial =
  | { readonly passed: true; readonly decree: number; readonly parliament: string }
  | { readonly passed: false; readonly code: ErrorCode; readonly why: string }

interface Problem {
  readonly problem: 'absent' | 'cut off' | 'no vote' | 'law' | 'lags' | 'disk' | 'store' | 'files' | 'memory'
  /** Null for the store, which all priests have alike, and where only an address is known. */
  readonly priest: string | null
  readonly text: string
}

export interface HealthReport {
  /** `unavailable`: a write would be refused. `degraded`: it would pass, but there are problems. */
  readonly health: 'healthy' | 'degraded' | 'unavailable'
  /** Why a write is refused; null if it would pass. */
  readonly code: ErrorCode | null
  readonly president: string | null
  readonly seats: number
  /** The seats whose priests answer and vote. */
  readonly present: number
  readonly problems: readonly Problem[]
  /** A change of the roll that has not ended. It is no problem, since writes pass meanwhile. */
  readonly rollChange: 'waits' | 'unsettled' | null
  /** All of it in one line. */
  readonly text: string
}

/** A disk is nearly full with less than this besides the room for the next snapshot. The alert has the same number. */
export const DISK_WARN_BYTES = 4 * DISK_RESERVE_BYTES

type Told = Extract<StatusLine, { pid: number }>

interface Seat {
  readonly name: string | null
  readonly line: StatusLine | undefined
  /** Whether the president, or else another priest, hears it. */
  readonly isHeard: boolean
}

export function judgeHealth(trial: Trial, all: readonly StatusLine[]): HealthReport {
  // Priests of another parliament may have the same names.
  const lines = all.filter(({ parliament }) => !trial.passed || parliament === null || parliament === trial.parliament)
  const told = lines
    .filter((line) => line.pid !== null)
    .sort((a, b) => presides(b) - presides(a) || b.applied - a.applied)
  const seats = seatsOf(lines, told)
  const attendance = seats.map((seat) => absenceOf(seat, trial))
  const percent = told.map(({ store, ownLaw }) => store ?? ownLaw?.memory).find(Boolean)?.usedPercent ?? 0
  const isPaused = told.toSorted((a, b) => b.applied - a.applied)[0]?.ownLaw?.isPaused === true
  const { obstacle, isDisputed } = told[0]?.ownLaw ?? {}
  const lawCode = isPaused || obstacle ? 'OVERLOADED' : isDisputed ? 'NO_MAJORITY' : null
  const problems = [
    ...seats.flatMap(({ line }, at) => attendance[at] ?? (line?.pid == null ? [] : troublesOf(line, trial))),
    ...told.flatMap(lawProblemsOf),
    ...(isPaused ? [problem('law', null, 'the law is paused until "parliament law resume"')] : []),
    ...(obstacle ? [problem('law', null, obstacle)] : []),
    ...(percent < STORE_WARN_PERCENT ? [] : [problem('store', null, `the store is ${percent}% full`)]),
  ]
  const present = attendance.filter((absence) => absence === null).length
  const president = told[0]?.president ?? null
  const code = trial.passed ? (percent >= 100 ? 'REFUSED_BY_LAW' : lawCode) : trial.code
  const health = code !== null ? 'unavailable' : problems.length > 0 ? 'degraded' : 'healthy'
  const majority = Math.floor(seats.length / 2) + 1
  const count = `${present} of ${seats.length} seats present`
  const isFounded = told.some(({ parliament }) => parliament !== null)
  // The decree proves a majority and a president, also where this command cannot reach them.
  const seen =
    present < majority ? `so a majority works, but only ${present} of ${seats.length} seats are seen from here` : count
  const presiding = told.some(({ name }) => name === president) ? `, ${president} presides` : ''
  const head = trial.passed
    ? `${code === null ? 'writes pass' : lawCode ? 'no command passes' : 'no new key fits'}, ${seen}${presiding}`
    : `no write can pass: ${isFounded && present < majority ? `${count}, and a majority needs ${majority}` : trial.why}`
  const change = changeOf(rollOf(told))
  const notes = [head, ...problems.map(({ text }) => text), ...(change === null ? [] : [`a ${change.text}`])]
  const text = `${health}: ${[...notes, ...holdTexts(told).map((hold) => `the ${hold}`)].join('; ')}`
  return { health, code, president, seats: seats.length, present, problems, rollChange: change?.state ?? null, text }
}

const presides = ({ name, president }: Told): number => Number(name === president)

/** The seats of the roll in force. Priests of older releases tell no roll: with them every known priest has a seat. */
function seatsOf(lines: readonly StatusLine[], told: readonly Told[]): Seat[] {
  const roll = told.find(({ seats }) => seats !== undefined)?.seats
  if (roll === undefined) return lines.map((line) => ({ name: line.name, line, isHeard: true }))
  const lineOf = (name: string) => [...told, ...lines].find((line) => line.name === name)
  return roll.map(({ name, present }) => ({ name, line: lineOf(name), isHeard: present }))
}

const problem = (kind: Problem['problem'], priest: string | null, text: string): Problem => ({
  problem: kind,
  priest,
  text,
})

/** Why a seat does not count for a majority; null if it does. */
function absenceOf({ name, line, isHeard }: Seat, trial: Trial): Problem | null {
  if (line === undefined) return problem('absent', name, `${name} does not answer`)
  if (line.absent) return problem('absent', name, `${name ?? line.url} was made absent`)
  if (line.pid === null && line.unresolved)
    return problem('absent', name, `${name ?? line.url} was not asked, since ${line.unresolved}`)
  if (line.pid === null) return problem('absent', name, `${name ?? 'the priest'} does not answer at ${line.url}`)
  if (line.role !== 'legislator' || line.state !== 'legislator')
    return problem('no vote', name, `${name} has no vote yet`)
  // Without a president it is not known who is on the wrong side of a cut.
  const isCutOff = trial.passed && (!isHeard || line.president === null)
  return isCutOff ? problem('cut off', name, `${name} is cut off from the president`) : null
}

/** The last decree that a priest has both synced and carried out. Its law goes on while its disk hangs. */
const progressOf = ({ applied, held = applied }: PriestStatus): number => Math.min(applied, held)

/** A halt is also told of a priest without a vote, since it is why that priest gets none. */
function lawProblemsOf(line: Told): Problem[] {
  const trouble = lawTrouble(line)
  const counts = trouble === 'halted' || (trouble !== null && line.state === 'legislator')
  const why = trouble === 'disputed' ? ', since its results differ from those of another priest' : ''
  return counts ? [problem('law', line.name, `the law of ${line.name} is ${trouble}${why}`)] : []
}

function troublesOf(line: Told, trial: Trial): Problem[] {
  const { name, diskFreeBytes, snapshot } = line
  const troubles: Problem[] = []
  if (lawTrouble(line) === null && trial.passed && progressOf(line) < trial.decree)
    troubles.push(problem('lags', name, `${name} lags, at decree ${progressOf(line)} of ${trial.decree}`))
  if (diskFreeBytes !== undefined && diskFreeBytes < DISK_WARN_BYTES + (snapshot?.bytes ?? 0))
    troubles.push(problem('disk', name, `the disk of ${name} has ${Math.floor(diskFreeBytes / 2 ** 20)} MiB left`))
  if (line.safeLimitBytes !== undefined)
    troubles.push(
      problem(
        'memory',
        name,
        `${name} has memory for a store of only ${line.safeLimitBytes / 2 ** 20} MiB: see "memory too small" in its log`,
      ),
    )
  if (line.unusableFiles)
    troubles.push(problem('files', name, `${name} could not start again: see "files unusable" in its log`))
  return troubles
}
