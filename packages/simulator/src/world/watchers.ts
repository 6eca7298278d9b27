import type { WatchEvent } from '@paxon/citizen'
import { ParliamentError } from '@paxon/wire'
import type { Watched } from '../checkers/watches.js'
import type { Chance } from './chance.js'
import type { World } from './hosts.js'
import { type ProgramPlan, SimulatedProgram } from './programs.js'

/**
 * A program that watches all keys and records the events. At random times it is frozen, or stops and later resumes from
 * its last cursor, as after a restart.
 */
export class SimulatedWatcher extends SimulatedProgram<ProgramPlan> implements Watched {
  readonly name: string
  readonly prefix = ''
  readonly events: WatchEvent[] = []
  readonly mayBeCorrected: boolean
  readonly lostTo = new Map<WatchEvent, number>()

  constructor(world: World, plan: ProgramPlan, urls: readonly string[], chance: Chance) {
    super(world, plan, urls, chance)
    this.name = plan.name
    this.mayBeCorrected = world.plan.lawError !== null
  }

  /** The decree number of the last event. */
  get decree(): number {
    return this.events.at(-1)?.decree ?? 0
  }

  override begin(): void {
    void this.watch()
    super.begin()
  }

  private async watch(): Promise<void> {
    while (await this.watchOn().catch((error: unknown) => this.refused(error))) {}
  }

  /** Waits before retrying a refused watch. Prefixes cannot be watched while some priests run an older release. */
  private async refused(error: unknown): Promise<boolean> {
    if (!(error instanceof ParliamentError) || error.code !== 'BAD_REQUEST') throw error
    await new Promise<void>((done) => this.process.clock.after(REFUSED_MS, done))
    return true
  }

  /** Watches from the last cursor. @returns whether to watch again */
  private async watchOn(): Promise<boolean> {
    const after = this.events.at(-1)?.cursor
    const events = this.citizen.watch({ prefix: this.prefix }, { after, deadlineMs: WATCH_MS })
    for await (const event of events) {
      this.events.push(event)
      if (event.kind === 'state') this.lostTo.set(event, this.world.histories.look())
      // Occasionally restart the watch, but not after the faults have ended. Each restart resends the backlog, which on
      // a slow link could use up the time allowed for catching up.
      if (!this.chance.happens(RESTART_SHARE) || this.isFinished) continue
      await events.return?.()
      await new Promise<void>((done) => this.process.clock.after(this.chance.logBetween(1, RESTART_MS_MAX), done))
      return true
    }
    return false
  }
}

/** The watch's deadline is long, since no priest may be able to serve it during the faults. */
const WATCH_MS = 3_600_000
export const RESTART_SHARE = 0.01
const RESTART_MS_MAX = 1_000
const REFUSED_MS = 500
