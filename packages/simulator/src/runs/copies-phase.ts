import { askPatiently, findOriginal } from '@paxon/god'
import { type FolderCopy, SimulatedDisk } from '@paxon/ledger'
import { MemoryNetwork } from '@paxon/messenger'
import { isLedgerFault } from '../faults/ledger-faults.ts'
import type { Plan } from '../faults/plan.ts'
import { Chance } from '../world/chance.ts'
import type { PriestHost, World } from '../world/hosts.ts'
import { SimulatedProcess } from '../world/process.ts'
import type { Site } from './site.ts'
import { awaited, becomesWhole, pass } from './waits.ts'

/** Whether a seed has an extra run in which machines are copied. A sole priest has no peer that could notice. */
export const drawsCopies = ({ seed, priests }: Plan): boolean =>
  priests.length > 1 && new Chance(`${seed}`).split('has copies').happens(1 / 8)

/** Derives the plan of that run. It keeps all ledgers intact until the phase, and leaves out the other phases. */
export const planOfCopies = (plan: Plan): Plan => ({
  ...plan,
  copiesMachines: true,
  faults: Object.fromEntries(Object.entries(plan.faults).filter(([fault]) => !isLedgerFault(fault))),
  safetyMs: Math.min(plan.safetyMs, 2_000),
  alpha: Math.min(plan.alpha, 64),
  largeValues: null,
  leases: null,
  lawError: null,
  rollChanges: null,
  lastingFaults: null,
  gray: null,
  patient: null,
  rival: null,
})

const KEY = 'copied'
/** The deadline of each call, and how long a clone waits for an address. */
const STEP_MS = 5_000
/** How long priests run beside each other after a decree: enough to report and record it over slow links and disks. */
const BESIDE_MS = 3_000
const CLONE = 'clone'

/** Does to a healthy parliament what operators do with snapshots of machines, and checks what is promised for that. */
export async function runCopiesPhase(site: Site): Promise<void> {
  if (site.plan.copiesMachines) await new CopiesPhase(site).run()
}

class CopiesPhase {
  private readonly world: World
  private readonly site: Site
  private readonly chance: Chance

  constructor(site: Site) {
    const { world } = site
    this.world = world
    this.site = site
    this.chance = new Chance(`${world.plan.seed}`).split('copies')
    world.links.addHost(CLONE)
  }

  async run(): Promise<void> {
    await becomesWhole(this.site)
    await this.revertFollower()
    await becomesWhole(this.site)
    await this.cloneAndMove()
  }

  /** Reverts a follower while all other priests that have the last write are down. */
  private async revertFollower(): Promise<void> {
    const { world, site, chance } = this
    const [copied, ...followers] = chance.shuffled(site.hosts.filter(({ presides }) => !presides))
    if (copied === undefined) return
    const witnesses = followers.slice(0, Math.floor(site.hosts.length / 2))
    const majority = site.hosts.filter((host) => !witnesses.includes(host))
    const copy = copied.disk.copyOf(copied.folder)
    await becomesWhole(site)
    await pass(world, BESIDE_MS)
    for (const host of witnesses) host.losePower()
    const writer = site.citizen({ name: 'copies-writer', at: majority.map(({ name }) => name), learn: false })
    writer.put(KEY, STEP_MS)
    await pass(world, STEP_MS, () => writer.openCalls === 0)
    writer.close()

    this.log(`${copied.name} is reverted, and meets only ${witnesses.map(({ name }) => name).join(', ')}`)
    for (const host of majority) host.kill()
    copied.revert(copy)
    if (copied.ledger.birth !== null) world.monitor.rollback.witnessed(copied.ledger.birth)
    for (const host of [copied, ...witnesses]) host.start()
    const reader = site.citizen({ name: 'copies-reader', at: witnesses.map(({ name }) => name), learn: false })
    reader.get(KEY, STEP_MS)
    await pass(world, 2 * STEP_MS, () => reader.openCalls === 0)
    reader.close()
    for (const host of majority) host.start()
  }

  /** Clones a running priest, which then moves away and back. The clone must find it at each address. */
  private async cloneAndMove(): Promise<void> {
    const { world, site, chance } = this
    const host = chance.pick(site.hosts)
    const clone = host.disk.copyOf(host.folder)
    await this.expectOriginal(host, clone, host.url)
    for (const hostname of [`${host.name}-moved`, host.hostname]) {
      host.kill()
      await this.expectOriginal(host, host.disk.copyOf(host.folder), null)
      this.log(`${host.name} moves to ${hostname}`)
      host.hostname = hostname
      world.links.addPriestHost(hostname)
      host.start()
      await becomesWhole(site)
      await pass(world, BESIDE_MS)
      await this.expectOriginal(host, clone, host.url)
    }
  }

  /** Runs the search of `serve` on another machine, which has this copy of the priest's folder. */
  private async expectOriginal({ name, folder }: PriestHost, copy: FolderCopy, expected: string | null): Promise<void> {
    const { scheduler, links, plan, verdict } = this.world
    const disk = new SimulatedDisk({ random: this.chance.next, later: (call) => void scheduler.after(0, call) })
    disk.putBack(folder, copy)
    const access = {
      network: new MemoryNetwork(links.hub, CLONE),
      clock: new SimulatedProcess(scheduler, 1, 0).clock,
      randomHex: this.chance.hex,
      secret: plan.secret ?? undefined,
    }
    const search = findOriginal(disk, folder, (url) => askPatiently(url, access, STEP_MS))
    const found = await awaited(this.world, search)
    if (found === expected) return
    verdict.wrong(
      expected === null
        ? `${name} may not move, since it takes the priest at ${found} for its original`
        : `a clone of ${name} would start, although the original runs at ${expected}`,
    )
  }

  private log(text: string): void {
    this.world.trace.log(this.world.scheduler.now, '*', text)
  }
}
