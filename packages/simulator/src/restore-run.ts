import { restore } from '@paxon/god'
import { SimulatedDisk } from '@paxon/ledger'
import { KEYS, SwitchChecker, type Which } from './checkers/switches.js'
import { Faults } from './faults/faults.js'
import { isLedgerFault } from './faults/ledger-faults.js'
import { GOD, type Plan } from './faults/plan.js'
import { Chance } from './world/chance.js'
import { FollowingProgram } from './world/followers.js'
import { GodHost } from './world/god-host.js'
import { FIRST_DATE, PriestHost, type World } from './world/hosts.js'
import { attempt, type ProgramPlan, SimulatedProgram, steady } from './world/programs.js'

/** One seed in eight has an extra run, in which the parliament is replaced under programs that follow it. */
export const drawsRestore = (seed: number): boolean => new Chance(`${seed}`).split('has a restore').happens(1 / 8)

/** In the other runs, a new parliament is founded, which gives out the same decree numbers again. */
const RESTORE_SHARE = 2 / 3
/** The time from the start to the backup, from there to the old parliament's end, and then until the new one starts. */
const STEP_MS = { backup: [200, 3_000], end: [200, 3_000], outage: [1, 4_000] } as const
/** How long faults go on in the new parliament. */
const FAULTS_MS = 3_000
/** The time allowed after the faults for each job to succeed. A lock of the backup may first have to expire. */
const JOBS_MS = 120_000
const MIRRORS_MS = 40_000
const FOLDER = '/restored'

export interface RestoreSite {
  /** The priests and the god of the first parliament, which is founded, and their faults. */
  readonly hosts: readonly PriestHost[]
  readonly god: GodHost
  readonly faults: Faults
  /** Returns a world with the same time and links, but fresh checkers. */
  readonly worldWith: (plan: Plan) => World
}

/**
 * Replaces a parliament at the same addresses, by a restore from an older backup or by a new founding, while programs
 * with `followRestore` use it. The plan is that of the run with programs, and both parliaments suffer its faults.
 */
export class RestoreRun {
  private readonly world: World
  private readonly site: RestoreSite
  private readonly chance: Chance
  private readonly checker: SwitchChecker

  /** Must be created before the priests start. */
  constructor(world: World, site: RestoreSite) {
    this.world = world
    this.site = site
    this.chance = new Chance(`${world.plan.seed}`).split('restore')
    this.checker = new SwitchChecker(world.verdict)
    this.observe(site.hosts, 'former')
  }

  async run(): Promise<void> {
    const { world, site, chance, checker } = this
    const { scheduler, verdict, trace, plan } = world
    const { services = [], ttlMs = 0 } = plan.programs ?? {}
    const urlsOf = (at: readonly string[]) => site.hosts.filter(({ name }) => at.includes(name)).map(({ url }) => url)
    const programs = services.map((service) => {
      const of = { ...service, ttlMs, followRestore: true } as const
      return new FollowingProgram(world, of, urlsOf(service.at), chance.split(service.name), checker)
    })
    for (const program of programs) program.begin()
    site.faults.begin()
    await this.pass(chance.logBetween(...STEP_MS.backup))
    const operator = new Operator(world, site.hosts, chance.split('operator'))
    if (chance.happens(RESTORE_SHARE)) await operator.backUp()
    await this.pass(chance.logBetween(...STEP_MS.end))
    if (!verdict.isClean) return

    site.faults.end()
    trace.log(scheduler.now, '*', 'the parliament is destroyed')
    site.god.leave()
    for (const host of site.hosts) host.destroy()
    operator.close()
    await this.pass(chance.logBetween(...STEP_MS.outage))
    const faults = await this.replace(operator.backup)
    faults.begin()
    await this.pass(FAULTS_MS)
    faults.end()
    world.messengers.becomeReliable()
    for (const program of programs) program.finish()

    const owed = () => programs.flatMap(({ owed }) => [...owed]).join(', ')
    if (!(await this.until(() => programs.every(({ hasEnded }) => hasEnded), JOBS_MS)))
      return verdict.noProgress(`these jobs did not succeed in the new parliament: ${owed()}`)
    const reader = new Operator(world, site.hosts, chance.split('reader'))
    const state = await reader.read()
    if (!(await this.until(() => programs.every(({ mirrored }) => mirrored === state), MIRRORS_MS)))
      verdict.wrong(
        `the store has ${state}, and the mirrors have ${programs.map(({ mirrored }) => mirrored).join('; ')}`,
      )
  }

  /** Starts the new parliament. @param backup null for a new founding @returns its faults, which have not begun */
  private async replace(backup: Uint8Array | null): Promise<Faults> {
    const { plan, scheduler, trace } = this.world
    const chance = this.chance.split('new parliament')
    // The checkers of seats replay the roll from decree 1, and so could not follow a readmission after a restore.
    const spared = Object.entries(plan.faults).filter(([fault]) => !isLedgerFault(fault))
    const world = this.site.worldWith({ ...plan, faults: Object.fromEntries(spared) })
    const hosts = plan.priests.map((priest) => new PriestHost(world, priest, chance.split(priest.name)))
    world.monitor.hosts = hosts
    this.observe(hosts, 'new')
    if (backup !== null) await this.restoreTo(hosts, backup, chance.split('folders'))
    trace.log(scheduler.now, '*', backup === null ? 'a new parliament is founded' : 'the backup is restored')
    const names = backup === null ? hosts.map(({ name }) => name) : []
    const god = new GodHost(world, { host: GOD, names, alpha: plan.alpha }, chance.split(GOD))
    god.start()
    for (const host of hosts) host.start()
    return new Faults(world, hosts, [god], chance.split('strikes'))
  }

  /** Runs the product's `restore`, and copies each folder to its machine. */
  private async restoreTo(hosts: readonly PriestHost[], file: Uint8Array, chance: Chance): Promise<void> {
    const { scheduler } = this.world
    const later = (call: () => void) => void scheduler.after(0, call)
    const disk = new SimulatedDisk({ random: chance.next, later })
    const removeFolder = (path: string) => disk.wipe(path)
    const unixMs = () => FIRST_DATE + scheduler.now
    await awaited(this.world, restore({ file, dir: FOLDER, disk, removeFolder, later, randomHex: chance.hex, unixMs }))
    for (const host of hosts) host.disk.putBack(host.folder, disk.copyOf(`${FOLDER}/${host.name}`))
  }

  private observe(hosts: readonly PriestHost[], which: Which): void {
    for (const host of hosts) host.onStore = (law) => this.checker.observe(law, which)
  }

  private pass(ms: number): Promise<boolean> {
    return this.until(() => false, ms)
  }

  private until(condition: () => boolean, ms: number): Promise<boolean> {
    const { scheduler, verdict } = this.world
    return scheduler.runUntil(() => condition() || !verdict.isClean, ms)
  }
}

const OPERATOR_MS = 10_000

/** A client that makes the backup, or reads the final state. */
class Operator extends SimulatedProgram<ProgramPlan> {
  /** Null unless a backup was completed. Faults may prevent that. */
  backup: Uint8Array | null = null

  constructor(world: World, hosts: readonly PriestHost[], chance: Chance) {
    const urls = hosts.map(({ url }) => url)
    super(world, steady('operator'), urls, chance, world.plan.secret)
  }

  async backUp(): Promise<void> {
    const read = async () => {
      const chunks: Uint8Array[] = []
      for await (const chunk of this.citizen.backup({ deadlineMs: OPERATOR_MS })) chunks.push(chunk.slice())
      return Buffer.concat(chunks)
    }
    this.backup = await awaited(this.world, attempt(read()))
  }

  /** Returns the values of all keys, in the format of `FollowingProgram.mirrored`. */
  async read(): Promise<string | undefined> {
    const reads = Promise.all(KEYS.map((key) => this.citizen.get(key, { deadlineMs: OPERATOR_MS })))
    return (await awaited(this.world, reads))?.map(({ value }) => value).join()
  }
}

/** Lets virtual time pass until `promise` has settled. @returns null if the run has failed before that */
async function awaited<T>({ scheduler }: World, promise: Promise<T>): Promise<T | null> {
  let isSettled = false
  const settle = () => {
    isSettled = true
  }
  promise.then(settle, settle)
  return (await scheduler.runUntil(() => isSettled, Number.POSITIVE_INFINITY)) ? promise : null
}
