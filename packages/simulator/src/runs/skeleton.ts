import type { Faults } from '../faults/faults.ts'
import type { Site } from './site.ts'
import { until } from './waits.ts'

/** The virtual time within which a parliament must be founded if there are no faults. */
export const FOUNDING_MS = 10_000

/** What sets one kind of run apart. Once the run has failed, a step may end by throwing `RunFailed`. */
export interface Scenario {
  /** Whether the faults begin without waiting for the founding. */
  readonly strikesAtOnce?: boolean
  /** Starts the faults and the clients, and resolves when the faults are to end. */
  strike(): Promise<void>
  /** The faults to end, if they are no longer those of the site. */
  readonly faults?: Faults
  /** Lets the clients finish, requires recovery, and runs the final checks. */
  check(): Promise<void>
}

/** The course of every run: found a parliament, strike it with faults, heal it, and check it. */
export async function play(site: Site, scenario: Scenario): Promise<void> {
  site.god.start()
  site.rival?.start()
  for (const host of site.hosts) host.start()
  if (!scenario.strikesAtOnce) await until(site, () => site.god.isFounded, FOUNDING_MS, 'no parliament was founded')

  await scenario.strike()

  const { faults = site.faults } = scenario
  faults.end()
  site.world.messengers.becomeReliable()
  for (const host of site.machines) host.upgrade()

  await scenario.check()
}
