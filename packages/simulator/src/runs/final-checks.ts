import { KeyValueLaw, type Law } from '@paxon/law'
import { readLedger } from '@paxon/ledger'
import type { Decree } from '@paxon/synod'
import { ParliamentError } from '@paxon/wire'
import { checkDigests } from '../checkers/agreement.ts'
import { AnswerChecker } from '../checkers/answers.ts'
import { keyIsLinearizable } from '../checkers/linearizability.ts'
import { checkPrefixLimits } from '../checkers/prefix-limits.ts'
import { checkRepeats } from '../checkers/repeats.ts'
import { checkReplies } from '../checkers/replies.ts'
import { checkIdentities, checkToldRolls } from '../checkers/seats.ts'
import { checkWatches } from '../checkers/watches.ts'
import { checkWriteOrder } from '../checkers/write-order.ts'
import type { Plan } from '../faults/plan.ts'
import { type Call, callText } from '../world/history.ts'
import { SimulatedLaw } from '../world/law.ts'
import type { Site } from './site.ts'
import { pass } from './waits.ts'

/** How long a run continues after the faults if half of the ledgers or more may be lost. */
const AFTERMATH_MS = 4_000

/** Checks the ledgers, the laws and all replies of a parliament that has recovered. */
export function checkPriests(site: Site): void {
  checkRecords(site)
  const statuses = site.hosts.flatMap(({ status }) => status ?? [])
  checkDigests(statuses, site.world.verdict)
  checkAllReplies(site)
}

/**
 * Checks safety only: a parliament that lost a majority of its ledgers may never pass another decree, but must not
 * contradict itself.
 */
export async function checkWithoutProgress(site: Site): Promise<void> {
  const { verdict, monitor } = site.world
  await pass(site.world, AFTERMATH_MS)
  checkLedgers(site)
  checkRecords(site)
  // Some decrees may be lost, so answers cannot be compared with them.
  excuseFaultyLaw(site, () => true)
  if (verdict.isClean) checkLinearizability(site, monitor.agreement.executedAs)
}

export function checkLedgers({ hosts, world }: Site): void {
  for (const { disk, folder, name } of hosts) world.monitor.checkLedger(disk, folder, name)
}

export function checkAllReplies(site: Site): void {
  const { verdict, timeline, monitor } = site.world
  checkReplies(timeline, monitor.agreement.withoutGaps, formatOf(site), newLaw(site.plan), verdict)
  checkWriteOrder(timeline, site.plan.messengers, verdict)
}

/** Checks the paper's invariants, and the priests' records of their messages. */
function checkRecords({ hosts, machines, world }: Site): void {
  for (const host of hosts) host.recordLedger()
  world.monitor.checkInvariants()
  const destroyed = machines.filter(({ isInService }) => !isInService).map(({ name }) => name)
  world.messagebooks.check(world.verdict, destroyed)
}

/** Compares what the clients and the operator were told with the decrees that passed. */
export function checkAnswers(site: Site): void {
  const { monitor, verdict } = site.world
  const decrees = passedDecrees(site)
  const seated = site.hosts.filter((host) => host.isSeated || site.roll.includes(host.name))
  const rolls = monitor.rolls()
  if (monitor.founding !== null && rolls !== null) {
    checkIdentities(
      rolls,
      seated.flatMap(({ identity }) => identity ?? []),
      verdict,
    )
    checkToldRolls(rolls, site.operator?.told ?? [], verdict)
    // Skip the snapshot check if the only priest's law gave a wrong answer. No other priest outvotes it, so its
    // snapshots may differ from a correct replay.
    const law = newLaw(site.plan)
    if (site.plan.lawError === null || site.hosts.length > 1) monitor.snapshots.check(monitor.founding, decrees, law)
  }
  const answers = new AnswerChecker(decrees, formatOf(site))
  excuseFaultyLaw(site, (call) => answers.objectsTo(call))
  answers.check(site.history.calls, verdict)
  for (const { wish, ended } of site.history.calls)
    if (ended?.how.kind === 'unknown' && 'token' in wish && answers.executedAs.has(wish.token))
      site.world.reached.add('a write with an unknown outcome has passed')
  if (site.plan.leases !== null) site.world.leases.check(decrees, formatOf(site))
  if (site.writers.length > 0) site.world.expiry.check(decrees, formatOf(site))
  checkRawWrites(site, decrees)
  checkWatches(site.watchers, decrees, formatOf(site), verdict, site.world.faultyLaw)
  checkLinearizability(site, answers.executedAs)
}

/** Checks the programs that limit prefixes and that repeat tagged writes. */
export function checkRawWrites(site: Site, decrees: readonly Decree[]): void {
  const { verdict } = site.world
  const told = site.limiters.flatMap((limiter) => limiter.told)
  if (told.length > 0) checkPrefixLimits(told, decrees, formatOf(site), verdict)
  const repeated = site.repeaters.flatMap(({ writes }) => writes)
  if (repeated.length > 0) checkRepeats(repeated, decrees, formatOf(site), verdict)
}

/** Counts the outcome of a call as unknown if it has the wrong answer that the faulty law was bound to give. */
function excuseFaultyLaw(site: Site, isWrong: (call: Call) => boolean): void {
  const { faultyLaw, reached } = site.world
  for (const call of site.history.calls) {
    if (call.ended === null || !faultyLaw?.mayHaveAnswered(call) || !isWrong(call)) continue
    reached.add('a client sees a corrupted value')
    const error = new ParliamentError('LAW_NOT_DETERMINISTIC', 'a faulty law has answered', 'unknown')
    call.ended = { at: call.ended.at, how: { kind: 'unknown', error } }
  }
}

/** @param executedAs maps each petition's token (unique id) to its decree number */
function checkLinearizability(site: Site, executedAs: ReadonlyMap<string, number>): void {
  const { verdict } = site.world
  for (const key of new Set(site.history.calls.map(({ wish }) => wish.key))) {
    const calls = site.history.calls.filter(({ wish }) => wish.key === key)
    const found = keyIsLinearizable(calls, executedAs)
    if (found === 'undecided') site.undecided += 1
    if (found === 'no') verdict.wrong(`the history of ${key} is not linearizable:\n${calls.map(callText).join('\n')}`)
  }
}

/**
 * Returns all decrees from number 1 on, including those that the monitor recorded before the ledgers were truncated.
 * The ledgers are equal by now, so this also checks that each holds all untruncated decrees.
 */
export function passedDecrees(site: Site): readonly Decree[] {
  const { monitor, verdict } = site.world
  const decrees = monitor.agreement.withoutGaps
  for (const { disk, folder, name } of site.hosts) {
    const reading = readLedger(disk, folder)
    let next = reading?.keptFrom ?? 1
    for (const { number, passed } of reading?.decrees() ?? []) if (passed && number === next) next += 1
    if (next !== decrees.length + 1) verdict.wrong(`the ledger of ${name} lacks decree ${next}`)
  }
  return decrees
}

/** Returns the feature level of the founding. */
export const formatOf = ({ world }: Site): number => world.monitor.founding?.format ?? 1

const newLaw = ({ leases }: Plan): Law => (leases === null ? new SimulatedLaw() : new KeyValueLaw())
