import { stretch } from '@paxon/wire'
import { LastingFaults } from '../faults/faults.ts'
import { Chance } from '../world/chance.ts'
import { giveUpWrongAnswers } from '../world/wrong-answers.ts'
import { runCopiesPhase } from './copies-phase.ts'
import { runDepositionPhase } from './deposition-phase.ts'
import { checkAnswers, checkLedgers, checkPriests, checkWithoutProgress } from './final-checks.ts'
import { runGrayPhase } from './gray-phase.ts'
import type { Site } from './site.ts'
import { FOUNDING_MS, play } from './skeleton.ts'
import {
  CHECK_MS,
  concluded,
  decreePasses,
  ledgersBecomeEqual,
  PROGRESS_MS,
  pass,
  seatsReturn,
  toleratesLiveDamage,
  until,
} from './waits.ts'

/** The virtual time allowed to complete a pending roll change and then another one. */
const ROLL_CHANGES_MS = 30_000
/** How much later than its TTL a lease may end after the end of all faults. */
const LEASES_END_MS = 2_000
/**
 * The virtual time allowed after the faults for watchers to receive all decrees. A watcher may need 12 s to notice that
 * its priest is behind, and the next priest 5 s to report that nothing has changed.
 */
const WATCHERS_MS = 40_000
/** How many decrees must pass after the end of all faults. */
const LAST_PUTS = 3

/** The run that every seed has: the plan's clients work under its faults, and then come the phases that it has drawn. */
export function mainRun(site: Site): Promise<void> {
  const { world, plan, faults, operator } = site
  return play(site, {
    strikesAtOnce: plan.faultsFrom === 'start',
    async strike() {
      faults.begin()
      // Keep god (the supervisor) running if the roll changes, since new priests find the others through it.
      if (plan.godLeavesMs !== null && operator === null) removeGodAfter(site, plan.godLeavesMs)
      for (const user of site.users) user.begin()
      operator?.begin()
      await pass(world, Math.max(plan.safetyMs, plan.rollChanges?.safetyMs ?? 0))
      site.rival?.leave()
    },
    async check() {
      operator?.finish()
      for (const user of site.users) user.finish()
      if (plan.rival !== null && !(await decidesRace(site))) return
      if (faults.ledgerFaults.hasLostMajority) return checkWithoutProgress(site)
      await giveUpWrongAnswers(world, site.hosts)
      await toleratesLiveDamage(site)
      await concludesRollChanges(site)
      await toleratesLastingFaults(site)
      await runGrayPhase(site)
      await runDepositionPhase(site)
      await runCopiesPhase(site)
      await recovers(site)
      checkAnswers(site)
      checkPriests(site)
    },
  })
}

/**
 * Stops god (the supervisor) after `ms`, but not before all ledgers hold the founding. Nothing depends on god after
 * that.
 */
function removeGodAfter(site: Site, ms: number): void {
  site.world.scheduler.after(ms, () => {
    if (site.hosts.every((host) => host.isSeated)) site.god.leave()
    else removeGodAfter(site, CHECK_MS)
  })
}

/**
 * Waits for the result of a race between two gods (supervisors) to found the parliament, after the rival god has
 * left. Priests may have voted for a different roll that the rival proposed. Then the first god must give up or join
 * that parliament, and the run ends here.
 *
 * @returns whether all priests are on the roll
 */
async function decidesRace(site: Site): Promise<boolean> {
  const { god, hosts, faults, world } = site
  const areSeated = () => faults.ledgerFaults.allHadSeats || hosts.every((host) => host.isSeated)
  const hasJoinedRival = () => god.isFounded && world.monitor.founding?.roll.length !== hosts.length
  const isDecided = () => areSeated() || hasJoinedRival() || god.stoppedReason !== null
  const otherwise = 'god neither founded a parliament of all priests, nor joined that of its rival, nor gave up'
  await until(site, isDecided, FOUNDING_MS, otherwise)
  checkLedgers(site)
  return areSeated()
}

/** Requires that decrees pass while a roll change may be waiting for new priests, and that it completes once they run. */
async function concludesRollChanges(site: Site): Promise<void> {
  const { operator } = site
  if (operator === null) return
  await decreePasses(site)
  const concluding = operator.conclude().then((roll) => {
    site.roll = roll
    operator.close()
  })
  await concluded(site, concluding, 'the change of the roll was not settled', ROLL_CHANGES_MS)
}

/** Requires that decrees pass while a minority of the priests has lasting faults. */
async function toleratesLastingFaults(site: Site): Promise<void> {
  const { seed, lastingFaults: plan } = site.plan
  const lasting = new LastingFaults(site.world, site.legislators, new Chance(`${seed}`).split('siege'))
  if (plan === null || !lasting.begin(plan.faults)) return
  for (let i = 0; i < plan.puts; i++) {
    await decreePasses(site, `no decree passed while ${lasting.text}`)
    await pass(site.world, plan.pauseMs)
  }
  lasting.end()
}

/** Requires that decrees pass, calls and leases end, all priests on the roll can vote, and all ledgers become equal. */
async function recovers(site: Site): Promise<void> {
  const { world, plan } = site
  const began = world.scheduler.now
  for (let i = 0; i < LAST_PUTS; i++) {
    await decreePasses(site)
    site.recoveryMs ??= Math.round(world.scheduler.now - began)
  }
  const deadlineMs = Math.max(...plan.citizens.map((citizen) => citizen.deadlineMs[1]))
  const haveEnded = () => site.citizens.every((citizen) => citizen.openCalls === 0)
  await until(site, haveEnded, deadlineMs + PROGRESS_MS, 'some calls did not end at their deadlines')
  // The holders have stopped renewing their leases. Wait several TTLs, since a pending call may still create a lease,
  // and a clock may be slow.
  const ttls = plan.leases?.holders.map(({ ttlMs }) => ttlMs) ?? []
  if (ttls.length > 0) {
    while (world.messengers.areLate) await pass(world, CHECK_MS)
    await pass(world, 3 * Math.max(...ttls) + stretch(LEASES_END_MS, plan.patient?.roundTripMs))
  }
  const { last } = world.monitor.agreement
  const haveSeenAll = () => site.watchers.every(({ decree }) => decree >= last)
  await until(site, haveSeenAll, WATCHERS_MS, 'some watchers were not told of all decrees')
  for (const user of [...site.users, site.lastCitizen]) user.close()
  await seatsReturn(site)
  await ledgersBecomeEqual(site)
}
