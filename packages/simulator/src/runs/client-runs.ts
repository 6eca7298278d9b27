import { DISK_RESERVE_BYTES } from '@paxon/ledger'
import { Programs } from '../programs/programs.ts'
import { Administrator } from '../world/accounts.ts'
import { Chance } from '../world/chance.ts'
import { Deploys } from '../world/deploys.ts'
import {
  checkAllReplies,
  checkPriests,
  checkRawWrites,
  checkWithoutProgress,
  formatOf,
  passedDecrees,
} from './final-checks.ts'
import type { Site } from './site.ts'
import { play } from './skeleton.ts'
import {
  appliedAt,
  becomesWhole,
  concluded,
  decreePasses,
  ledgersBecomeEqual,
  pass,
  seatsReturn,
  toleratesLiveDamage,
} from './waits.ts'

const STEADY_BYTES_PER_MS = 100_000
/** How long faults strike while a law is deployed. */
const DEPLOYS_MS = 12_000

/** Careless programs use the client library. Some begin before the priests have started. */
export async function programsRun(site: Site): Promise<void> {
  const { world, plan, hosts, faults } = site
  const { scheduler } = world
  if (plan.programs === null) throw new Error('the plan has no programs')
  const { aheadMs, outage, shortOfRoom } = plan.programs
  const programs = new Programs(world, plan.programs, hosts, new Chance(`${plan.seed}`).split('programs'))
  using _evictions = plan.drill?.strikes.includes('sessions evicted') ? programs.evictions.enable() : null
  hosts.find(({ name }) => name === shortOfRoom)?.fillDisk(1.5 * DISK_RESERVE_BYTES)
  scheduler.after(0, () => programs.begin())
  await pass(world, aheadMs)
  await play(site, {
    async strike() {
      faults.strikeProgram = (...strike) => programs.strike(...strike)
      faults.begin()
      for (const user of site.users) user.begin()
      if (outage !== null) scheduler.after(outage.afterMs, () => faults.stopAll(outage.forMs))
      await pass(world, plan.safetyMs)
    },
    async check() {
      // The progress deadlines count from here, so turn off random slowness.
      world.links.steadyBytesPerMs = STEADY_BYTES_PER_MS
      for (const { diskLatency } of hosts) diskLatency.steadyExtraMs = 0
      scheduler.after(0, () => programs.finish())
      for (const user of site.users) user.finish()
      if (faults.ledgerFaults.hasLostMajority) return checkWithoutProgress(site)
      await toleratesLiveDamage(site)
      await decreePasses(site)
      await seatsReturn(site)
      let last = 0
      const concluding = programs.conclude().then(() => {
        last = appliedAt(hosts)
      })
      await concluded(site, concluding, 'the programs did not come to an end')
      await ledgersBecomeEqual(site)
      const decrees = passedDecrees(site)
      programs.check(decrees.slice(0, last), formatOf(site))
      checkRawWrites(site, decrees)
      checkPriests(site)
    },
  })
}

/** An administrator changes and revokes accounts while clients use them. */
export function accountsRun(site: Site): Promise<void> {
  const { world, plan, hosts, faults } = site
  const administrator = new Administrator(world, hosts, new Chance(`${plan.seed}`).split('administrator'))
  return play(site, {
    async strike() {
      faults.begin()
      administrator.begin()
      await pass(world, plan.safetyMs)
    },
    async check() {
      administrator.finish()
      if (faults.ledgerFaults.hasLostMajority) return
      await toleratesLiveDamage(site)
      await becomesWhole(site)
      await concluded(site, administrator.conclude(), 'the accounts could not be checked')
      checkAllReplies(site)
    },
  })
}

/** A team deploys, edits and rolls back its own law. */
export function deploysRun(site: Site): Promise<void> {
  const { world, plan, hosts, faults } = site
  const deploys = new Deploys(world, hosts, new Chance(`${plan.seed}`).split('team'))
  return play(site, {
    async strike() {
      faults.begin()
      deploys.start()
      await pass(world, DEPLOYS_MS)
    },
    async check() {
      for (const host of hosts) host.restartIfDamaged()
      deploys.finish()
      if (!faults.ledgerFaults.hasLostMajority) await deploys.conclude()
    },
  })
}
