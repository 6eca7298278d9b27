import type { Mirror } from '@paxon/citizen'
import { FreshnessChecker } from '../checkers/freshness.ts'
import type { Plan } from '../faults/plan.ts'
import { planOfPrograms } from '../programs/plan.ts'
import { Chance } from '../world/chance.ts'
import type { PriestHost, World } from '../world/hosts.ts'
import { attempt, type ProgramPlan, SimulatedProgram, steady } from '../world/programs.ts'
import type { Site } from './site.ts'
import { play } from './skeleton.ts'
import { becomesWhole, pass, toleratesLiveDamage, until } from './waits.ts'

/** The clock rates of this run. They differ by 10 %, the most that `inTouch` allows. */
const CLOCK_RATES = [0.95, 1.045] as const
const READERS = 12
const FAULTS_MS = 30_000
/** The plan's own faults are this many times rarer, since a push needs seconds of quiet to matter. */
const RARER = 5
/** A fault must last this long to make a mirror too stale. */
const OUTAGE_MS = [5_500, 8_000] as const
/** The most time between the beginning of a program's delay and its being cut off. */
const CUT_AFTER_MS = 4_000
const WRITE_EVERY_MS = 60
const LOOK_EVERY_MS = 20
const RECOVERY_MS = 30_000
const KEY = 'mirrored'
const FOR_EVER = { deadlineMs: 3_600_000 }

export const drawsMirrors = (seed: number): boolean => new Chance(`${seed}`).split('has mirrors').happens(1 / 10)

/** Derives the plan of the run with mirrors: that of programs, but without any, and with other clocks. */
export function planOfMirrors(original: Plan): Plan {
  const plan = planOfPrograms(original)
  const chance = new Chance(`${plan.seed}`).split('plan of mirrors')
  return {
    ...plan,
    programs: plan.programs && { ...plan.programs, services: [] },
    priests: plan.priests.map((priest) => ({ ...priest, clockRate: chance.pick(CLOCK_RATES) })),
    faults: Object.fromEntries(Object.entries(plan.faults).map(([fault, everyMs]) => [fault, everyMs * RARER])),
    safetyMs: FAULTS_MS,
  }
}

/** One program keeps writing a key. Others mirror it, while they and their priests are delayed, paused and cut off. */
export function mirrorsRun(site: Site): Promise<void> {
  const { world, plan, hosts, faults } = site
  const chance = new Chance(`${plan.seed}`).split('mirrors')
  const checker = new FreshnessChecker(world.timeline, world.verdict)
  const troubles = new Troubles(world)
  const urls = hosts.map(({ url }) => url)
  const writer = new Writer(world, steady('writer'), urls, chance.split('writer'))
  const readers = Array.from({ length: READERS }, (_, i) => {
    const of = chance.split(i)
    const own = { ...steady(`m${i + 1}`), clockRate: of.pick(CLOCK_RATES) }
    return new Reader(world, own, of.happens(0.5) ? urls : [of.pick(urls)], of)
  })
  return play(site, {
    async strike() {
      faults.begin()
      world.scheduler.after(0, () => {
        void writer.write(checker)
        for (const reader of readers) reader.follow(checker, troubles)
      })
      const ofPriests = chance.split('priests')
      troubles.repeat(ofPriests, () => troublePriest(world, ofPriests.pick(hosts), hosts, ofPriests))
      await pass(world, plan.safetyMs)
      troubles.end()
    },
    async check() {
      if (faults.ledgerFaults.hasLostMajority) return
      await toleratesLiveDamage(site)
      await becomesWhole(site)
      await until(site, () => readers.every(({ isInTouch }) => isInTouch), RECOVERY_MS, 'not all mirrors are in touch')
    },
  })
}

/** Begins a fault. @returns a function that ends it */
type Trouble = () => () => void

/** Repeats long faults with quiet times between them, in which clients come to rely on their priests' pushes. */
class Troubles {
  private readonly world: World
  private readonly repairs = new Set<() => void>()
  private isOver = false

  constructor(world: World) {
    this.world = world
  }

  repeat(chance: Chance, trouble: Trouble): void {
    this.after(chance.between(500, 10_000), () => this.during(chance, trouble, () => this.repeat(chance, trouble)))
  }

  /** Lets `trouble` last for an outage's time. */
  during(chance: Chance, trouble: Trouble, then = () => {}): void {
    const repair = trouble()
    this.repairs.add(repair)
    this.after(chance.between(...OUTAGE_MS), () => {
      this.repairs.delete(repair)
      repair()
      then()
    })
  }

  after(ms: number, call: () => void): void {
    this.world.scheduler.after(ms, () => this.isOver || call())
  }

  end(): void {
    this.isOver = true
    for (const repair of this.repairs) repair()
  }
}

const CUT_OFF = 'is cut off from its peers'

/** Cuts a priest off from its peers but not from its clients, or pauses it, perhaps with its clock. */
function troublePriest(
  { links, trace, scheduler }: World,
  host: PriestHost,
  all: readonly PriestHost[],
  chance: Chance,
) {
  const how = chance.pick([CUT_OFF, CUT_OFF, CUT_OFF, 'is paused', 'sleeps'] as const)
  trace.log(scheduler.now, '*', `${host.name} ${how}`)
  if (how !== CUT_OFF) {
    host.pause()
    const startClock = how === 'sleeps' ? host.slowClock(0) : () => {}
    return () => {
      startClock()
      host.resume()
    }
  }
  const repairs = all
    .filter((other) => other !== host)
    .flatMap(({ hostname }) => [links.cut(hostname, host.hostname), links.cut(host.hostname, hostname)])
  return () => {
    for (const repair of repairs) repair()
  }
}

class Writer extends SimulatedProgram<ProgramPlan> {
  async write(checker: FreshnessChecker): Promise<never> {
    for (let count = 1; ; count++) {
      const result = await attempt(this.citizen.put(KEY, `${count}`))
      if (result !== null) checker.written(result.version)
      await new Promise<void>((resolve) => this.process.clock.after(WRITE_EVERY_MS, resolve))
    }
  }
}

/** A program with a mirror. It makes no call, or one every few seconds, as the holder of a lease does. */
class Reader extends SimulatedProgram<ProgramPlan> {
  private mirror: Mirror | null = null
  private isAsleep = false
  /** Called once, when the next push arrives. */
  private onPush: (() => void) | null = null

  get isInTouch(): boolean {
    return this.mirror?.inTouch === true
  }

  follow(checker: FreshnessChecker, troubles: Troubles): void {
    const { world, plan, chance } = this
    const mirror = this.citizen.mirror({ key: KEY }, FOR_EVER)
    this.mirror = mirror
    // A paused program is looked at too, since it could go on at any moment, and ask before its timers have fired.
    const look = () => {
      if (!this.isAsleep) checker.look(plan.name, mirror, world.scheduler.now, plan.clockRate)
      world.scheduler.after(LOOK_EVERY_MS, look)
    }
    look()
    if (chance.happens(0.5)) this.readEvery(chance.logBetween(1_000, 10_000))
    // Some programs are spared, so that they meet the faults of their priests in good health.
    if (chance.happens(0.25)) return
    troubles.repeat(chance, () => {
      // Without a cut, the changes that follow a late push would soon make up for it.
      const cut = () => troubles.during(chance, () => this.isolate())
      const cutAtPush = () => {
        this.onPush = () => troubles.after(0, cut)
      }
      troubles.after(chance.between(0, CUT_AFTER_MS), chance.pick([cut, cutAtPush]))
      return this.delay()
    })
    this.connections.tap = {
      sent: () => {},
      received: (_, frame) => {
        if (!Buffer.from(frame).includes('"type":"current"')) return
        this.onPush?.()
        this.onPush = null
      },
    }
  }

  private readEvery(ms: number): void {
    void attempt(this.citizen.get(KEY))
    this.process.clock.after(ms, () => this.readEvery(ms))
  }

  private isolate(): () => void {
    this.note('is unable to receive')
    return this.world.links.isolate(this.plan.name, false)
  }

  /** Makes frames reach the program late. @returns a function that ends that */
  private delay(): () => void {
    const { world, plan, chance, process } = this
    const how = chance.pick(['lags', 'lags', 'is paused', 'sleeps'] as const)
    this.note(how)
    if (how === 'lags') {
      world.links.lagMs.set(plan.name, chance.logBetween(100, 3_000))
      return () => world.links.lagMs.delete(plan.name)
    }
    this.isAsleep = how === 'sleeps'
    if (this.isAsleep) process.sleep(0)
    else process.pause()
    return () => {
      process.resume()
      this.isAsleep = false
    }
  }

  private note(what: string): void {
    this.world.trace.log(this.world.scheduler.now, '*', `${this.plan.name} ${what}`)
  }
}
