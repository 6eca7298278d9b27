import { type Access, askPriest, type PriestAnswer } from '@paxon/god'
import { command } from '../command.js'
import { type HealthReport, judgeHealth, progressOf, type Trial } from '../output/health-report.js'
import { EXIT, print } from '../output/print.js'
import { tlsFilesFrom } from '../reloading/certificates.js'
import { countdown, networkDefault, roundTrip, secretFile } from '../settings/flags.js'
import { at, dir, type PriestAddresses, priestAddresses, sayGuessed } from '../settings/priests.js'
import { duration } from '../settings/readers.js'
import { type Settings, value } from '../settings/settings.js'
import { tlsCa } from '../settings/tls.js'
import { STATUS_ROUND_TRIPS } from '../times.js'
import { accessWith, askStatus, isOver, persist, statusIn, surveyPriests } from './survey.js'

/** After this part of the deadline without a result, another priest is asked for the decree too. */
const TURN_SHARE = 1 / 5
/** How often a priest is asked that has not carried out the decree yet: it hears of it with the next heartbeat, ms. */
const ASK_AGAIN_MS = 100

const EXIT_OF = { healthy: EXIT.DONE, degraded: EXIT.DEGRADED, unavailable: EXIT.NOT_DONE } as const

const settings = {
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
    const access = accessWith(values['secret-file'], (await tlsFilesFrom(values)).tls)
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

/** Asks a priest again, until it has synced and carried out the decree. When the time is over, its last answer counts. */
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
