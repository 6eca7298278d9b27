import { stretch } from '@paxon/wire'
import type { PriestHost, World } from '../world/hosts.ts'
import { giveUpWrongAnswers } from '../world/wrong-answers.ts'
import type { Site } from './site.ts'

/** The virtual time allowed after the faults for each test write to pass, and then for the ledgers to become equal. */
export const PROGRESS_MS = 10_000
/** The virtual time within which priests that lost their ledgers must be voting members again. */
const READMISSION_MS = 10_000
/**
 * How often a value may cross a link: forwarded to the president, proposed, reported in a LastVote after a failover,
 * and proposed again.
 */
const WAYS_MAX = 4
/**
 * The virtual time allowed for simulated applications to finish. Each of their steps has its own timeout, so only a
 * simulator bug reaches this one.
 */
const PROGRAMS_MS = 3_600_000
/** The interval at which expensive conditions are checked. */
export const CHECK_MS = 150

/** Skips the rest of a run that has failed. The verdict holds the reason. */
export class RunFailed extends Error {}

/** Lets `ms` of virtual time pass, or less if `isOver` holds earlier. @throws RunFailed once the run has failed */
export async function pass({ scheduler, verdict }: World, ms: number, isOver = () => false): Promise<boolean> {
  const holds = await scheduler.runUntil(() => isOver() || !verdict.isClean, ms)
  if (!verdict.isClean) throw new RunFailed()
  return holds
}

/** Lets virtual time pass until `promise` has settled. */
export async function awaited<T>(world: World, promise: Promise<T>): Promise<T> {
  let isSettled = false
  const settle = () => {
    isSettled = true
  }
  promise.then(settle, settle)
  if (await pass(world, Number.POSITIVE_INFINITY, () => isSettled)) return promise
  throw new Error('no action is left that could settle the promise')
}

/**
 * Runs until `condition` holds. On timeout, fails the run with "no progress" and the message `otherwise`. Any phase
 * may kill the priest of a wrong law, so the time starts once more if the operator has to give up its answers.
 */
export async function until(site: Site, condition: () => boolean, usualMs: number, otherwise: string): Promise<void> {
  const withinMs = boundOf(site.world, usualMs)
  if (await pass(site.world, withinMs, condition)) return
  const states = site.hosts.map(({ name, status }) => (status === null ? `${name} is down` : JSON.stringify(status)))
  if ((await giveUpWrongAnswers(site.world, site.hosts)) && (await pass(site.world, withinMs, condition))) return
  site.world.verdict.noProgress(`${otherwise} within ${withinMs} ms of virtual time: ${states.join('; ')}`)
  throw new RunFailed()
}

/** Requires that the last `calls` of simulated clients end. If they reject, the run counts as crashed. */
export function concluded(
  site: Site,
  calls: Promise<unknown>,
  otherwise: string,
  usualMs = PROGRAMS_MS,
): Promise<void> {
  let haveEnded = false
  void calls.then(() => {
    haveEnded = true
  })
  return until(site, () => haveEnded, usualMs, otherwise)
}

/** Requires that a put passes. A refused one is retried, since a disk may have been full a moment ago. */
export function decreePasses(site: Site, otherwise = 'no decree passed'): Promise<void> {
  const { world, history, lastCitizen } = site
  const { scheduler } = world
  const withinMs = boundOf(world, PROGRESS_MS)
  const end = scheduler.now + withinMs
  const put = () => {
    const index = history.calls.length
    // `until` may wait a second time.
    lastCitizen.put('k0', scheduler.now < end ? end - scheduler.now : withinMs)
    return { index, beganMs: scheduler.now }
  }
  let last = put()
  const isAnswered = () => {
    const ended = history.calls[last.index]?.ended
    if (ended?.how.kind === 'answered') return true
    if (ended != null && scheduler.now >= last.beganMs + CHECK_MS) last = put()
    return false
  }
  return until(site, isAnswered, PROGRESS_MS, otherwise)
}

/** Requires that decrees pass, and that all priests on the roll can vote and catch up. */
export async function becomesWhole(site: Site): Promise<void> {
  await decreePasses(site)
  const isWhole = checkedRarely(site, () => areSeated(site) && site.hosts.every(({ status }) => status?.lag === 0))
  await until(site, isWhole, READMISSION_MS + PROGRESS_MS, 'not all priests have caught up')
}

/** Requires that all priests on the roll can vote, including those that lost a ledger. */
export function seatsReturn(site: Site): Promise<void> {
  const haveSeats = checkedRarely(site, () => areSeated(site))
  return until(site, haveSeats, READMISSION_MS, 'not all priests have seats again')
}

/** Requires that all ledgers become equal, and that a law which the plan made answer wrongly is rebuilt. */
export async function ledgersBecomeEqual(site: Site): Promise<void> {
  const areEqual = checkedRarely(site, () => holdSameDecrees(site))
  await until(site, areEqual, PROGRESS_MS, 'the ledgers did not become equal')
  // The priests detect a wrong law once the parliament is idle. Another decree may pass meanwhile, so the ledgers are
  // compared again.
  if (site.plan.lawError !== null)
    await until(site, () => lawsAgree(site.hosts) && areEqual(), PROGRESS_MS, 'the laws did not come to agree')
}

/**
 * Requires that decrees pass while priests still run whose files were damaged under them, and then restarts those. An
 * intact priest must apply the decrees too, since a damaged president could answer for a while although nobody follows.
 */
export async function toleratesLiveDamage(site: Site): Promise<void> {
  const damaged = site.hosts.filter(({ runsDamaged }) => runsDamaged)
  if (damaged.length === 0) return
  const during = `while the files of ${damaged.map(({ name }) => name).join(', ')} were damaged`
  await decreePasses(site, `no decree passed ${during}`)
  const last = appliedAt(site.hosts)
  const isFollowed = () => appliedAt(site.hosts.filter(({ runsDamaged }) => !runsDamaged)) >= last
  await until(site, isFollowed, PROGRESS_MS, `no intact priest caught up ${during}`)
  for (const host of damaged) host.restartIfDamaged()
}

/** Returns the highest decree that one of `hosts` has applied. */
export const appliedAt = (hosts: readonly PriestHost[]): number =>
  Math.max(...hosts.map(({ status }) => status?.applied ?? 0))

/** Starts stopped priests, and returns whether all on the roll can vote. */
function areSeated({ hosts, legislators }: Site): boolean {
  for (const host of hosts) host.start()
  return legislators.every(({ status, isImpaired }) => status?.state === 'legislator' && !isImpaired)
}

/** Whether all priests have passed and executed the same decrees, and their ledgers hold them. */
function holdSameDecrees({ hosts, world }: Site): boolean {
  const numbers = new Set<number>()
  for (const { status } of hosts) {
    if (status === null) return false
    numbers.add(status.passed).add(status.applied)
  }
  if (numbers.size !== 1) return false
  for (const { disk, folder, name } of hosts) numbers.add(world.monitor.checkLedger(disk, folder, name))
  return numbers.size === 1
}

const lawsAgree = (hosts: readonly PriestHost[]): boolean =>
  new Set(hosts.map(({ status }) => (status?.law?.state === 'good' ? status.law.answers : null))).size === 1

/**
 * Scales a progress deadline to this run. Any step may have to wait for the one priest that has longer timeouts, and
 * for large values to cross slow links.
 */
function boundOf({ plan, links }: World, usualMs: number): number {
  const { largeValues, gray, patient } = plan
  const planned = largeValues === null ? 0 : largeValues.bytesInAll + largeValues.bytes[1]
  const bytes = planned + (links.steadyBytesPerMs === null ? 0 : (gray?.valueBytes ?? 0))
  const carryingMs = Math.ceil((WAYS_MAX * bytes) / (links.steadyBytesPerMs ?? plan.links.bytesPerMs))
  return stretch(usualMs, patient?.roundTripMs) + carryingMs
}

/** Wraps a condition that is too expensive to be checked after each action. */
function checkedRarely({ world: { scheduler } }: Site, condition: () => boolean): () => boolean {
  let next = scheduler.now
  return () => {
    if (scheduler.now < next) return false
    next = scheduler.now + CHECK_MS
    return condition()
  }
}
