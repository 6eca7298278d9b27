import { LAST_ANSWERS_FILE } from '@paxon/priest'
import type { PriestHost, World } from './hosts.ts'

/** Enough for an election, and for a halted priest to ask twice whether a majority has overruled the answers. */
const OVERRULING_MS = 15_000

/**
 * Acts as the operator after a priest was killed with a wrong state. Peers that have only just started cannot tell that
 * from an edit of the law, so they halt. If no majority is left to overrule the wrong answers, the operator gives those
 * up, as the priests' message advises.
 *
 * @returns whether the answers were given up
 */
export async function giveUpWrongAnswers(world: World, hosts: readonly PriestHost[]): Promise<boolean> {
  const { faultyLaw, scheduler, trace, verdict } = world
  if (!faultyLaw?.hasEndedUnnoticed || faultyLaw.isGivenUp) return false
  await scheduler.runUntil(() => !verdict.isClean, OVERRULING_MS)
  const seated = hosts.filter(({ status }) => status?.role === 'legislator')
  const halted = seated.filter(({ status }) => status?.ownLaw?.halted?.includes(LAST_ANSWERS_FILE))
  if (halted.length === 0 || 2 * halted.length < seated.length) return false
  faultyLaw.isGivenUp = true
  trace.log(scheduler.now, '*', `all priests are restarted without the file ${LAST_ANSWERS_FILE}`)
  for (const host of hosts) host.kill()
  for (const { disk, folder } of hosts)
    if (disk.list(folder)?.includes(LAST_ANSWERS_FILE)) disk.remove(`${folder}/${LAST_ANSWERS_FILE}`)
  for (const host of hosts) host.start()
  return true
}
