import { Chance } from '../world/chance.ts'
import type { PriestHost } from '../world/hosts.ts'
import type { Site } from './site.ts'
import { becomesWhole, pass } from './waits.ts'

const KEY = 'deposed'
/** The deadline of each call, and the longest wait for each step. */
const STEP_MS = 5_000
/**
 * The number of warm-up reads. After this many slow ones, a president starts a heartbeat round for new reads without
 * waiting for the previous round.
 */
const FIRST_READS = 4
/** The pause between the steps of a network partition. */
const GAP_MS = [20, 400] as const

/**
 * Tries to provoke stale reads. It makes the "patient" priest (which has long timeouts) president and partitions it
 * from the majority. A successor passes a write while clients still read from the old president. With equal timeouts,
 * the old president would resign before the successor is ready. The usual checkers verify the calls. No progress is
 * required, so failed steps are ignored.
 */
export async function runDepositionPhase(site: Site): Promise<void> {
  const { world, legislators } = site
  const patient = legislators.find(({ name }) => name === world.plan.patient?.priest)
  if (patient === undefined || legislators.length < 3) return
  await becomesWhole(site)
  const { scheduler, links, trace, monitor, reached } = world
  const chance = new Chance(`${world.plan.seed}`).split('depositions')
  const clients = new Map(
    legislators.map(({ name }) => [name, site.citizen({ name: `d-${name}`, at: [name], learn: false })]),
  )
  const until = (isTrue: () => boolean, ms = STEP_MS) => pass(world, ms, isTrue)
  const pause = () => until(() => false, chance.logBetween(...GAP_MS))
  const read = (name: string) => clients.get(name)?.get(KEY, STEP_MS)
  const isIdle = (name: string) => clients.get(name)?.openCalls === 0
  const presides = ({ name, status }: PriestHost) => status?.president === name
  const cut = (from: readonly PriestHost[], to: readonly PriestHost[]) =>
    from.flatMap((one) => to.map((other) => links.cut(one.hostname, other.hostname)))

  /**
   * Transfers the presidency to `patient`. One follower is cut off and misses the resignation, so it promises the new
   * ballot while still trusting the old one.
   */
  const handOver = async () => {
    const president = legislators.find(presides)
    if (president === undefined || president === patient) return
    const repairs = cut(
      [president],
      [chance.pick(legislators.filter((host) => host !== president && host !== patient))],
    )
    clients.get(president.name)?.askToPreside(patient.name, STEP_MS)
    await until(() => presides(patient))
    await pause()
    for (const repair of repairs) repair()
  }

  /** @param followers how many followers stay on the old president's side and keep confirming its ballot */
  const depose = async (followers: number) => {
    const others = chance.shuffled(legislators.filter((host) => host !== patient))
    const minority = [patient, ...others.splice(0, followers)]
    trace.log(scheduler.now, '*', `cut off from the other priests: ${minority.map(({ name }) => name).join(', ')}`)
    // Cut one direction first, so that the heartbeat answers for this read are delayed until the partition ends.
    const repairs = cut(others, minority)
    read(patient.name)
    await pause()
    repairs.push(...cut(minority, others))
    let hasPassed = false
    clients.get(chance.pick(others).name)?.putSized(KEY, 0, STEP_MS, () => {
      hasPassed = true
    })
    await until(() => hasPassed)
    const isDeposed = () => hasPassed && presides(patient)
    for (const { name } of minority) read(name)
    await pause()
    if (isDeposed()) reached.add('a read at a deposed president')
    await pause()
    if (isDeposed() && !isIdle(patient.name)) reached.add('a deposed president is reconnected while reads wait')
    trace.log(scheduler.now, '*', 'the cut ends')
    for (const repair of repairs) repair()
  }

  // Read at a priest right after it promises a new ballot. Until that ballot's first heartbeat it may still trust the
  // old president, and random reads would miss this short window.
  monitor.onPromise = (name) => isIdle(name) && read(name)
  for (const followers of [Math.ceil(legislators.length / 2) - 2, 0]) {
    for (const { name } of legislators) read(name)
    await until(() => legislators.every(({ name }) => isIdle(name)))
    await handOver()
    for (let reads = 0; reads < FIRST_READS; reads++) {
      read(patient.name)
      await until(() => isIdle(patient.name))
    }
    if (presides(patient)) await depose(followers)
  }
  await until(() => legislators.every(({ name }) => isIdle(name)))
  monitor.onPromise = () => {}
  for (const client of clients.values()) client.close()
}
