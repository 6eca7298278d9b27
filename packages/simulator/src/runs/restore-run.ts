import { refound, restore } from '@paxon/god'
import { KeyValueLaw } from '@paxon/law'
import { readLedger, SimulatedDisk } from '@paxon/ledger'
import { MemoryNetwork } from '@paxon/messenger'
import { ParliamentError } from '@paxon/wire'
import { KEYS, SwitchChecker, type Which } from '../checkers/switches.ts'
import { Faults } from '../faults/faults.ts'
import { isLedgerFault } from '../faults/ledger-faults.ts'
import { GOD } from '../faults/plan.ts'
import { Chance } from '../world/chance.ts'
import { FollowingProgram } from '../world/followers.ts'
import { GodHost } from '../world/god-host.ts'
import { FIRST_DATE, PriestHost, type World } from '../world/hosts.ts'
import { SimulatedProcess } from '../world/process.ts'
import { attempt, type ProgramPlan, SimulatedProgram, steady } from '../world/programs.ts'
import { checkAllReplies } from './final-checks.ts'
import { checkersOf, type Site } from './site.ts'
import { play, type Scenario } from './skeleton.ts'
import { awaited, pass } from './waits.ts'

/**
 * One seed in eight has an extra run, in which the parliament is replaced under programs that follow it. One in sixteen
 * of the others has such a run in which it is refounded.
 */
export const drawsRestore = (seed: number): boolean => draws(seed, 'restore', 1 / 8) || drawsRefound(seed)
export const drawsRefound = (seed: number): boolean => !draws(seed, 'restore', 1 / 8) && draws(seed, 'refound', 1 / 16)
const draws = (seed: number, what: string, share: number) => new Chance(`${seed}`).split(`has a ${what}`).happens(share)

/** In the other runs without `refound`, a new parliament is founded, which gives out the same decree numbers again. */
const RESTORE_SHARE = 2 / 3
/** The time from the start to the backup, from there to the old parliament's end, and then until the new one starts. */
const STEP_MS = { backup: [200, 3_000], end: [200, 3_000], outage: [1, 4_000] } as const
/** How long faults go on in the new parliament. */
const FAULTS_MS = 3_000
/** The time allowed after the faults for each job to succeed. A lock of the backup may first have to expire. */
const JOBS_MS = 120_000
const MIRRORS_MS = 40_000
/** The time in which a returning priest of a refounded parliament must stop, on a reliable network. */
const STOP_MS = 20_000
const FOLDER = '/restored'

/** The folders that `restore` or `refound` has written to `FOLDER`. */
interface Written {
  /** For the run's log. */
  readonly how: string
  readonly disk: SimulatedDisk
  readonly names: readonly string[]
}

/**
 * Replaces a parliament at the same addresses, by a restore from an older backup, by `refound` or by a new founding,
 * while programs with `followRestore` use it. The plan is that of the run with programs, and both parliaments suffer its faults.
 */
export const restoreRun = (site: Site): Promise<void> => play(site, new Replacement(site))

class Replacement implements Scenario {
  /** The faults of the parliament that is running. */
  faults: Faults
  private programs: readonly FollowingProgram[] = []
  /** The priests that `refound` has taken for lost. */
  private lost: readonly PriestHost[] = []
  /** The priests of the first parliament. */
  private readonly hosts: readonly PriestHost[]
  private readonly world: World
  private readonly site: Site
  private readonly chance: Chance
  private readonly checker: SwitchChecker

  /** Must be created before the priests start. */
  constructor(site: Site) {
    const { world } = site
    this.faults = site.faults
    this.hosts = site.hosts
    this.world = world
    this.site = site
    this.chance = new Chance(`${world.plan.seed}`).split('restore')
    this.checker = new SwitchChecker(world.verdict)
    this.observe(this.hosts, 'former')
  }

  async strike(): Promise<void> {
    const { world, site, chance, checker } = this
    const { scheduler, trace, plan } = world
    const { services = [], ttlMs = 0 } = plan.programs ?? {}
    const isRefound = drawsRefound(plan.seed)
    // After `refound`, only some of the addresses have a priest.
    const urlsOf = (at: readonly string[]) =>
      this.hosts.filter(({ name }) => isRefound || at.includes(name)).map(({ url }) => url)
    this.programs = services.map((service) => {
      const of = { ...service, ttlMs, followRestore: true } as const
      return new FollowingProgram(world, of, urlsOf(service.at), chance.split(service.name), checker)
    })
    for (const program of this.programs) program.begin()
    site.faults.begin()
    await pass(world, chance.logBetween(...STEP_MS.backup))
    const operator = new Operator(world, this.hosts, chance.split('operator'))
    if (chance.happens(RESTORE_SHARE)) await operator.backUp()
    await pass(world, chance.logBetween(...STEP_MS.end))

    site.faults.end()
    trace.log(scheduler.now, '*', 'the parliament is destroyed')
    site.god.leave()
    for (const host of this.hosts) host.switchOff()
    operator.close()
    await pass(world, chance.logBetween(...STEP_MS.outage))
    const refounded = isRefound ? await this.refound() : null
    // A priest without a founding would join the new parliament, and the first one's checkers cannot follow it there.
    this.lost = this.hosts.filter(
      ({ name, disk, folder }) =>
        refounded?.names.includes(name) === false && readLedger(disk, folder)?.durableState.founding != null,
    )
    for (const host of this.hosts) if (!this.lost.includes(host)) host.destroy()
    this.faults = this.replace(refounded ?? (await this.restore(operator.backup)))
    this.faults.begin()
    await pass(world, FAULTS_MS)
  }

  async check(): Promise<void> {
    const { world, chance, programs } = this
    const { verdict } = world
    for (const program of programs) program.finish()
    const owed = () => programs.flatMap(({ owed }) => [...owed]).join(', ')
    if (!(await pass(world, JOBS_MS, () => programs.every(({ hasEnded }) => hasEnded))))
      return verdict.noProgress(`these jobs did not succeed in the new parliament: ${owed()}`)
    const reader = new Operator(world, this.hosts, chance.split('reader'))
    const state = await reader.read()
    if (!(await pass(world, MIRRORS_MS, () => programs.every(({ mirrored }) => mirrored === state))))
      verdict.wrong(
        `the store has ${state}, and the mirrors have ${programs.map(({ mirrored }) => mirrored).join('; ')}`,
      )
    await this.bringBack(this.lost)
    checkAllReplies(this.site)
  }

  /** Starts the priests that were taken for lost. Those that still have a vote must stop by themselves. */
  private async bringBack(lost: readonly PriestHost[]): Promise<void> {
    if (lost.length === 0) return
    this.world.trace.log(this.world.scheduler.now, '*', 'the lost priests return')
    for (const host of lost) host.startReplaced()
    await pass(this.world, STOP_MS)
    const running = lost.filter((host) => host.isSeated).map(({ name }) => name)
    if (running.length > 0)
      this.world.verdict.wrong(`${running.join(', ')} of the former parliament still run beside its successor`)
  }

  /** Starts the new parliament. @param written null for a new founding @returns its faults, which have not begun */
  private replace(written: Written | null): Faults {
    const { plan, scheduler, trace } = this.world
    const chance = this.chance.split('new parliament')
    // The checkers of seats replay the roll from decree 1, and so could not follow a readmission after a restore.
    const spared = Object.entries(plan.faults).filter(([fault]) => !isLedgerFault(fault))
    const priests = plan.priests.filter(({ name }) => written?.names.includes(name) ?? true)
    const changed = { ...this.world, plan: { ...plan, priests, faults: Object.fromEntries(spared) } }
    const world = { ...changed, ...checkersOf(changed) }
    const hosts = priests.map((priest) => new PriestHost(world, priest, chance.split(priest.name)))
    world.monitor.hosts = hosts
    this.observe(hosts, 'new')
    if (written !== null)
      for (const host of hosts) host.disk.putBack(host.folder, written.disk.copyOf(`${FOLDER}/${host.name}`))
    trace.log(scheduler.now, '*', written?.how ?? 'a new parliament is founded')
    const names = written === null ? hosts.map(({ name }) => name) : []
    const god = new GodHost(world, { host: GOD, names, alpha: plan.alpha }, chance.split(GOD))
    god.start()
    for (const host of hosts) host.start()
    return new Faults(world, hosts, [god], chance.split('strikes'))
  }

  /** Returns the options of `restore` and `refound` on an operator's machine. */
  private desk(chance: Chance) {
    const { scheduler } = this.world
    const later = (call: () => void) => void scheduler.after(0, call)
    const disk = new SimulatedDisk({ random: chance.next, later })
    const removeFolder = (path: string) => disk.wipe(path)
    return { dir: FOLDER, disk, removeFolder, later, randomHex: chance.hex, unixMs: () => FIRST_DATE + scheduler.now }
  }

  /** Runs the product's `restore`. @returns null if there is no backup */
  private async restore(file: Uint8Array | null): Promise<Written | null> {
    if (file === null) return null
    const desk = this.desk(this.chance.split('new parliament').split('folders'))
    const restored = await awaited(this.world, restore({ ...desk, file }))
    return { how: 'the backup is restored', disk: desk.disk, names: restored.priests }
  }

  /** Runs the product's `refound` on the ledgers of a minority. @returns null if they are too damaged for that */
  private async refound(): Promise<Written | null> {
    const { world } = this
    const chance = this.chance.split('refound')
    const desk = this.desk(chance)
    const left = chance.shuffled(this.hosts).slice(0, chance.integer(1, Math.max(1, Math.floor(this.hosts.length / 2))))
    for (const { name, disk, folder } of left) desk.disk.putBack(`/saved/${name}`, disk.copyOf(folder))
    const priests = left.map(({ name }) => name)
    const law = new KeyValueLaw()
    this.checker.observe(law, 'former')
    const refounded = refound({
      ...desk,
      folders: priests.map((name) => `/saved/${name}`),
      priests,
      law,
      network: new MemoryNetwork(world.links.hub, 'operator'),
      clock: new SimulatedProcess(world.scheduler, 1, 0).clock,
      secret: world.plan.secret ?? undefined,
    }).catch((error) => (error instanceof ParliamentError && error.code === 'USAGE' ? null : Promise.reject(error)))
    return (await awaited(world, refounded)) && { how: 'the parliament is refounded', disk: desk.disk, names: priests }
  }

  private observe(hosts: readonly PriestHost[], which: Which): void {
    for (const host of hosts) host.onStore = (law) => this.checker.observe(law, which)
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
  async read(): Promise<string> {
    const reads = Promise.all(KEYS.map((key) => this.citizen.get(key, { deadlineMs: OPERATOR_MS })))
    return (await awaited(this.world, reads)).map(({ value }) => value).join()
  }
}
