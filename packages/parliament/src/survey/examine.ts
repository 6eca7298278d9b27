import { type Access, askPriest, type PriestAnswer } from '@paxon/god'
import { type HealthReport, judgeHealth, progressOf, type Trial } from '@paxon/wire'
import type { PriestAddresses } from '../settings/priests.ts'
import { askStatus, isAnswered, isOver, statusIn, surveyPriests } from './ask-all-priests.ts'

/**
 * A health check passes a test decree through one priest. If there is no result after this fraction of the deadline, it
 * also tries the next priest.
 */
export const ATTEMPT_SHARE = 1 / 5
/** Polling interval for a priest that has not applied the test decree yet. It learns of it with the next heartbeat. */
const ASK_AGAIN_MS = 100

/**
 * Runs one health check: collects all statuses and tries to pass a test decree. Both happen concurrently, because
 * waiting for the status of a frozen priest would use up the whole deadline.
 */
export async function examine(
  addresses: PriestAddresses,
  access: Access,
  leftMs: () => number,
  founders: readonly string[] = [],
): Promise<HealthReport> {
  const shareMs = leftMs() * ATTEMPT_SHARE
  const atMostAShare = (event: Promise<unknown>) =>
    new Promise<void>((resolve) => {
      const cancel = access.clock.after(shareMs, resolve)
      void event.then(cancel).then(resolve)
    })
  const firstAnswers = new Map<string, Promise<PriestAnswer>>()
  const attempts: Promise<Trial | null>[] = []
  let lastAttempt = Promise.resolve()
  let hasPassed = false
  const { promise: passed, resolve: pass } = Promise.withResolvers<Trial>()
  /**
   * Queues an attempt to pass the test decree through `url`. It starts when the previous attempt has ended or has run
   * for `shareMs`. A slow attempt is not cancelled.
   */
  const tryNext = (url: string) => {
    const attempt = lastAttempt.then(async () => {
      const trial = hasPassed || isOver(leftMs) ? null : await passDecree(url, addresses.parliament, access, leftMs)
      hasPassed ||= trial?.passed === true
      if (trial?.passed) pass(trial)
      return trial
    })
    lastAttempt = lastAttempt.then(() => atMostAShare(attempt))
    return attempt
  }
  const surveyed = surveyPriests(addresses, async (url, parliament) => {
    const asked = askStatus(url, parliament, access, leftMs)
    firstAnswers.set(url, asked)
    const status = statusIn(await asked)
    // Try the president first, since its reason for a refusal is the most informative.
    if (status !== null && status.president === status.name) attempts.unshift(tryNext(url))
    else if (status !== null) attempts.push(othersBegin.then(() => tryNext(url)))
    return asked
  })
  const othersBegin: Promise<void> = atMostAShare(surveyed.catch(() => {}))
  const failed = surveyed.then(async () => (await Promise.all(attempts)).find((trial) => trial !== null) ?? TOO_LATE)
  const trial = await Promise.race([passed, failed])
  if (attempts.length === 0) return judgeHealth(await surveyed, { trial: NOBODY })
  const late: string[] = []
  const lines = await surveyPriests(addresses, async (url, parliament) => {
    const first = firstAnswers.get(url)
    const answer = await statusAfter(trial, first, () => askStatus(url, parliament, access, leftMs), leftMs)
    if (answer === (await first) && answer.welcome !== null) late.push(answer.welcome.name)
    return answer
  })
  return judgeHealth(lines, { trial, founders, late })
}

const NOBODY: Trial = { passed: false, code: 'UNREACHABLE', why: 'no priest answers' }
const TOO_LATE: Trial = { passed: false, code: 'NO_MAJORITY', why: 'no decree passed in time' }

/**
 * Passes a test decree by opening a client session, as each client does before its first write. This is a good test,
 * because it:
 * - takes a decree under every law and release;
 * - needs the disks of a majority, and is refused like any write if they are full;
 * - changes no key.
 * @returns null if the priest does not answer
 */
async function passDecree(
  url: string,
  parliament: string | null,
  access: Access,
  leftMs: () => number,
): Promise<Trial | null> {
  // Give the priest a shorter deadline than ours, so that its error arrives before we time out.
  const request = () => ({ type: 'session', id: 1, left: Math.ceil(leftMs() * 0.8), ownId: true }) as const
  const { reply } = await askPriest(url, access, { request, parliament, leftMs, isFinal: isAnswered })
  if (reply?.type === 'answer') return { passed: true, decree: reply.decree, parliament: reply.parliament }
  return reply?.type === 'error' ? { passed: false, code: reply.code, why: reply.message } : null
}

/** Polls a priest until it has synced and applied the test decree. On timeout, returns its last answer. */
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
    if (!next.isLate) answer = next
    const status = statusIn(next)
    // Wait only for voting members of this parliament; for other priests, waiting would not change the verdict.
    const isAwaited = trial.passed && status?.state === 'legislator' && next.welcome?.parliament === trial.parliament
    if (!isAwaited || progressOf(status) >= trial.decree) break
    await new Promise((resolve) => setTimeout(resolve, Math.min(ASK_AGAIN_MS, leftMs())))
  }
  return answer
}
