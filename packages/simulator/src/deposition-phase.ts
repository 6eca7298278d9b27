import type { CitizenPlan } from './faults/plan.js'
import { Chance } from './world/chance.js'
import type { SimulatedCitizen } from './world/citizens.js'
import type { PriestHost, World } from './world/hosts.js'

const KEY = 'deposed'
/** The deadline of each call, and the longest wait for each step. */
const STEP_MS = 5_000
/** A president lets rounds of reads overlap once so many have been slow. */
const FIRST_READS = 4
/** The time between two steps of a cut. */
const GAP_MS = [20, 400] as const

export interface DepositionSite {
  /** All have seats, and have caught up. */
  readonly legislators: readonly PriestHost[]
  /** The one with much longer timeouts. */
  readonly patient: PriestHost
  readonly citizen: (plan: Pick<CitizenPlan, 'name' | 'at' | 'learn'>) => SimulatedCitizen
}

/**
 * Makes the patient priest president, and cuts it off until a successor has passed a write. Clients still read there.
 * With equal timeouts it would resign before the successor is ready, and no wrong read could show. The usual checkers
 * judge the calls. The phase demands no progress, so it goes on when a step does not succeed.
 */
export async function runDepositionPhase(world: World, site: DepositionSite): Promise<void> {
  const { scheduler, links, verdict, trace, monitor, reached } = world
  const { legislators, patient } = site
  const chance = new Chance(`${world.plan.seed}`).split('depositions')
  const clients = new Map(
    legislators.map(({ name }) => [name, site.citizen({ name: `d-${name}`, at: [name], learn: false })]),
  )
  const until = (isTrue: () => boolean, ms = STEP_MS) => scheduler.runUntil(() => isTrue() || !verdict.isClean, ms)
  const pause = () => until(() => false, chance.logBetween(...GAP_MS))
  const read = (name: string) => clients.get(name)?.get(KEY, STEP_MS)
  const isIdle = (name: string) => clients.get(name)?.openCalls === 0
  const presides = ({ name, status }: PriestHost) => status?.president === name
  const cut = (from: readonly PriestHost[], to: readonly PriestHost[]) =>
    from.flatMap((one) => to.map((other) => links.cut(one.hostname, other.hostname)))

  /** One follower does not hear that the president resigns, so it promises while it still counts on the old ballot. */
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

  /** @param followers so many stay with the president, and go on vouching for it */
  const depose = async (followers: number) => {
    const others = chance.shuffled(legislators.filter((host) => host !== patient))
    const minority = [patient, ...others.splice(0, followers)]
    trace.log(scheduler.now, '*', `cut off from the other priests: ${minority.map(({ name }) => name).join(', ')}`)
    // The answers to the heartbeat of this read are on their way until the cut ends.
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

  // The moment between a promise and the first heartbeat of its ballot is too short for reads at random times.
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
