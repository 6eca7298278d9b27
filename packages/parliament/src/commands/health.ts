import { type Access, askPriest, type PriestAnswer } from '@paxon/god'
import type { PriestStatus } from '@paxon/wire'
import { command } from '../command.js'
import { judgeHealth, progressOf, type Trial } from '../output/health-report.js'
import { EXIT, print } from '../output/print.js'
import { countdown, networkDefault, roundTrip, secretFile } from '../settings/flags.js'
import { at, dir, type PriestAddresses, priestAddresses, sayGuessed } from '../settings/priests.js'
import { duration } from '../settings/readers.js'
import { type Settings, value } from '../settings/settings.js'
import { tlsCa, tlsFilesFrom } from '../settings/tls.js'
import { accessWith, askStatus, STATUS_ROUND_TRIPS, statusIn, surveyPriests } from './survey.js'

/** The part of the deadline in which a priest has to answer, and afterwards to carry out the decree. */
const ANSWER_SHARE = 1 / 5
/** How often a priest is asked that has not carried out the decree yet: it hears of it with the next heartbeat, ms. */
const ASK_AGAIN_MS = 100

const EXIT_OF = { healthy: EXIT.DONE, degraded: EXIT.DEGRADED, unavailable: EXIT.NOT_DONE } as const

const settings = {
  at,
  dir,
  'secret-file': secretFile,
  'tls-ca': tlsCa,
  deadline: value(
    'how long it may take; a priest that needs over a fifth of it is absent or lags',
    duration,
    networkDefault(5_000, STATUS_ROUND_TRIPS / ANSWER_SHARE),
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
    const answerMs = Math.ceil(values.deadline * ANSWER_SHARE)
    const addresses = await priestAddresses(values)
    const access = accessWith(values['secret-file'], (await tlsFilesFrom(values)).tls)
    const urls = await priestsToTry(addresses, access, answerMs)
    if (addresses.guessed) sayGuessed()
    const trial = await passDecree(urls, addresses, access, () => leftMs() - answerMs)
    const decree = trial.passed ? trial.decree : 0
    const lines = await surveyPriests(addresses, (url, parliament) =>
      statusAfter(decree, url, parliament, access, countdown(Math.min(answerMs, leftMs()))),
    )
    const report = judgeHealth(trial, lines)
    print(json, report, report.text)
    return EXIT_OF[report.health]
  },
})

/** The addresses at which a priest answers: first the president's, then those of priests that hear one. */
async function priestsToTry(addresses: PriestAddresses, access: Access, answerMs: number): Promise<string[]> {
  const found: { url: string; rank: number }[] = []
  await surveyPriests(addresses, async (url, parliament) => {
    const answer = await askStatus(url, parliament, access, countdown(answerMs))
    const status = statusIn(answer)
    if (status !== null)
      found.push({ url, rank: status.president === null ? 2 : status.president === status.name ? 0 : 1 })
    return answer
  })
  return found.sort((a, b) => a.rank - b.rank).map(({ url }) => url)
}

/**
 * Opens a session, as each client does before its first write. That is a decree for every law and release, it needs
 * the disks of a majority, is refused like any write if they are full, and changes no key.
 */
async function passDecree(
  urls: readonly string[],
  { parliament }: PriestAddresses,
  access: Access,
  leftMs: () => number,
): Promise<Trial> {
  let refusal: Extract<Trial, { passed: false }> | null = null
  for (const [index, url] of urls.entries()) {
    // A priest that is cut off keeps the request until its time is over, and must leave some for the others.
    const ms = Math.floor(index === urls.length - 1 ? leftMs() : leftMs() / 2)
    if (ms < 1) break
    // The priest gives up first, so that its reason arrives.
    const request = { type: 'session', id: 1, left: Math.floor(ms * 0.8), ownId: true } as const
    const { reply } = await askPriest(url, access, { request, parliament, leftMs: countdown(ms) })
    if (reply?.type === 'answer') return { passed: true, decree: reply.decree, parliament: reply.parliament }
    if (reply?.type === 'error') refusal ??= { passed: false, code: reply.code, why: reply.message }
  }
  if (refusal !== null) return refusal
  return urls.length === 0
    ? { passed: false, code: 'UNREACHABLE', why: 'no priest answers' }
    : { passed: false, code: 'NO_MAJORITY', why: 'no decree passed in time' }
}

/** Asks a priest until it has synced and carried out the decree, or its time is over. */
async function statusAfter(
  decree: number,
  url: string,
  parliament: string | null,
  access: Access,
  leftMs: () => number,
): Promise<PriestAnswer> {
  let answer = await askStatus(url, parliament, access, leftMs)
  const lags = (status: PriestStatus | null) => status !== null && progressOf(status) < decree
  while (lags(statusIn(answer)) && leftMs() > ASK_AGAIN_MS) {
    await new Promise<void>((resolve) => access.clock.after(ASK_AGAIN_MS, resolve))
    const next = await askStatus(url, parliament, access, leftMs)
    if (next.reply !== null) answer = next
  }
  return answer
}
