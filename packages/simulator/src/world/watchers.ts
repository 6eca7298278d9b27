import type { WatchEvent } from '@paxon/citizen'
import type { Connection } from '@paxon/messenger'
import type { Span, Watched } from '../checkers/watches.ts'
import type { Chance } from './chance.ts'
import type { FaultyLaw } from './faulty-law.ts'
import type { World } from './hosts.ts'
import { attempt, type ProgramPlan, SimulatedProgram } from './programs.ts'

/**
 * A program that watches all keys and records the events. At random times it is frozen, or stops and later resumes from
 * its last cursor, as after a restart.
 */
export class SimulatedWatcher extends SimulatedProgram<ProgramPlan> implements Watched {
  readonly name: string
  readonly prefix = ''
  readonly events: WatchEvent[] = []
  readonly lostTo = new Map<WatchEvent, number>()
  readonly unreadableTo = new Map<WatchEvent, number>()
  correctedFrom: number | null = null
  warned: Span | null = null
  /** The connection on which the watch was last requested, and how many events had arrived by then. */
  private served: { readonly on: Connection; readonly from: number } | null = null

  constructor(world: World, plan: ProgramPlan, urls: readonly string[], chance: Chance) {
    super(world, plan, urls, chance)
    this.name = plan.name
    if (world.faultyLaw !== null) this.listenFor(world.faultyLaw)
  }

  /** The decree number of the last event. */
  get decree(): number {
    return this.events.at(-1)?.decree ?? 0
  }

  override begin(): void {
    void this.watch()
    if (this.world.faultyLaw !== null) this.readOn()
    super.begin()
  }

  /** Keeps reading a key. A priest that rebuilds its law cannot answer, so the client takes its watch elsewhere. */
  private readOn(): void {
    if (this.isFinished) return
    void attempt(this.citizen.get('k0', { deadlineMs: READ_MS }))
    this.process.clock.after(this.chance.waitMs(READ_EVERY_MS), () => this.readOn())
  }

  /**
   * Finds out whether the watch is still served by the faulty priest after that priest has noticed its fault. Any frame
   * that it has sent since then proves that, so the check does not depend on how the priest warns its clients.
   */
  private listenFor(faulty: FaultyLaw): void {
    this.connections.tap = {
      sent: (on, frame) => {
        if (frame.includes('"type":"watch"')) this.served = { on, from: this.events.length }
      },
      received: (on, frame) => {
        if (on === this.served?.on && faulty.wasSentAfterNotice(frame))
          this.warned ??= { from: this.served.from, to: this.events.length }
      },
    }
  }

  /** Whether a correction may be on its way. A program that resumes from its cursor instead would miss it. */
  private get awaitsState(): boolean {
    const { warned, events } = this
    return warned !== null && !events.slice(warned.to).some((event) => event.kind === 'state' && !event.more)
  }

  private async watch(): Promise<void> {
    while (await this.watchOn()) {}
  }

  /** Watches from the last cursor. @returns whether to watch again */
  private async watchOn(): Promise<boolean> {
    const after = this.events.at(-1)?.cursor
    const events = this.citizen.watch({ prefix: this.prefix }, { after, deadlineMs: WATCH_MS })
    for await (const event of events) {
      if (this.world.faultyLaw?.isNoticed) this.correctedFrom ??= this.events.length
      this.events.push(event)
      if (event.kind === 'state') {
        this.lostTo.set(event, this.world.histories.look())
        this.unreadableTo.set(event, this.world.histories.unreadableTo)
      }
      // Occasionally restart the watch, but not after the faults have ended. Each restart resends the backlog, which on
      // a slow link could use up the time allowed for catching up.
      if (!this.chance.happens(RESTART_SHARE) || this.isFinished || this.awaitsState) continue
      this.served = null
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
const READ_EVERY_MS = 300
const READ_MS = 3_000
