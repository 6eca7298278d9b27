import { Citizen } from '@paxon/citizen'
import { MemoryNetwork, withTls } from '@paxon/messenger'
import { ParliamentError } from '@paxon/wire'
import { clientSecretOf, type HolderPlan } from '../faults/plan.ts'
import type { Chance } from './chance.ts'
import type { World } from './hosts.ts'
import { freezeNowAndThen, ProcessNetwork, SimulatedProcess } from './process.ts'

export type ProgramPlan = Pick<HolderPlan, 'name' | 'at' | 'learn' | 'clockRate' | 'freezeEveryMs' | 'freezeMs'> & {
  /** The default deadline of the program's calls. */
  readonly deadlineMs?: number
  readonly followRestore?: boolean
}

/** The plan of a program whose process has no faults. */
export const steady = (name: string): ProgramPlan => ({
  name,
  at: [],
  learn: false,
  clockRate: 1,
  freezeEveryMs: null,
  freezeMs: [0, 0],
})

/** Awaits a call, and returns null if it fails with a `ParliamentError`. */
export const attempt = <T>(call: Promise<T>): Promise<T | null> =>
  call.catch((error: unknown) => {
    if (error instanceof ParliamentError) return null
    throw error
  })

/**
 * A program that uses a parliament through one citizen. Its clock may drift, and its process may be frozen at random
 * times.
 */
export class SimulatedProgram<P extends ProgramPlan> {
  protected readonly world: World
  protected readonly plan: P
  protected readonly chance: Chance
  protected readonly process: SimulatedProcess
  protected readonly citizen: Citizen
  protected readonly connections: ProcessNetwork
  protected isFinished = false
  private readonly network: MemoryNetwork
  private readonly secret: string | null

  /** @param urls the priests' addresses that the program starts with */
  constructor(world: World, plan: P, urls: readonly string[], chance: Chance, secret = clientSecretOf(world.plan)) {
    this.world = world
    this.plan = plan
    this.chance = chance
    this.process = new SimulatedProcess(world.scheduler, plan.clockRate, 0)
    world.links.addHost(plan.name)
    this.network = new MemoryNetwork(world.links.hub, plan.name)
    this.connections = new ProcessNetwork(this.network, this.process, null)
    this.secret = secret
    this.citizen = this.newCitizen(urls, plan.learn, chance)
  }

  /** Returns a client in this program's process. It has a session of its own. */
  protected newCitizen(at: readonly string[], learn: boolean, chance: Chance): Citizen {
    const { plan, secret } = this
    return new Citizen({
      at: at.map(withTls),
      learn,
      deadlineMs: plan.deadlineMs,
      followRestore: plan.followRestore,
      network: this.connections,
      clock: this.process.clock,
      chance: chance.split('citizen').next,
      randomHex: chance.split('hex').hex,
      ...(secret === null ? {} : { secret }),
    })
  }

  begin(): void {
    const { freezeEveryMs, freezeMs } = this.plan
    if (freezeEveryMs === null) return
    freezeNowAndThen(this.world.scheduler, this.process, this.chance.split('freezes'), {
      everyMs: freezeEveryMs,
      forMs: freezeMs,
      isOver: () => this.isFinished,
    })
  }

  /** Resumes the program, and stops freezing it. */
  finish(): void {
    this.isFinished = true
    this.process.resume()
  }

  close(): void {
    this.citizen.close()
  }

  /** Like SIGKILL. */
  kill(): void {
    this.process.kill()
    this.network.kill()
  }
}
