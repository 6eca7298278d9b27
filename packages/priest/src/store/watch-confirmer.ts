import { type Clock, SharedTimer } from '@paxon/messenger'
import type { LawKeeper } from '../law/law-keeper.ts'
import type { Requester } from '../requester.ts'
import type { Times } from '../scaled-timeouts.ts'
import type { Watches } from './watches.ts'

export interface WatchConfirmerOptions {
  readonly clock: Clock
  readonly times: Pick<Times, 'confirmMirrorsMs' | 'confirmWatchesMs'>
  readonly law: Pick<LawKeeper, 'number' | 'verdict'>
  readonly watches: Pick<Watches, 'awaitingCurrent' | 'tellCurrent'>
  /** Performs a linearizable read. The reply's decree number is the read index. */
  readonly read: (requester: Requester, leftMs: number) => void
  /** Schedules an iteration of the priest's loop. */
  readonly wake: () => void
}

interface Round {
  readonly beganAt: number
  /** The read index that the president has returned; infinite until then. */
  decree: number
}

/**
 * Makes one linearizable read for all watchers of this priest, a little before each would make its own, and then tells
 * them that they are current. A read that fails is not reported: the watchers then ask, and find out what is wrong.
 */
export class WatchConfirmer {
  private readonly options: WatchConfirmerOptions
  private readonly timer: SharedTimer
  private round: Round | null = null
  private isTimerSet = false
  private beganAt = Number.NEGATIVE_INFINITY

  constructor(options: WatchConfirmerOptions) {
    this.options = options
    this.timer = new SharedTimer(options.clock, () => this.begin())
  }

  tick(now: number): void {
    const { watches, times } = this.options
    const awaiting = this.isTimerSet ? 'nobody' : watches.awaitingCurrent
    if (awaiting === 'nobody') return
    const everyMs = awaiting === 'mirrors' ? times.confirmMirrorsMs : times.confirmWatchesMs
    this.isTimerSet = true
    this.timer.setBy(Math.max(now, this.beganAt + everyMs))
  }

  /** Called at the end of each iteration, when the watches have got the changes of all applied decrees. */
  iterationEnds(): void {
    const { round } = this
    const { law, watches } = this.options
    if (round === null || law.number < round.decree || law.verdict.action !== 'answer') return
    this.round = null
    watches.tellCurrent(round.beganAt)
  }

  stop(): void {
    this.timer.stop()
    this.round = null
  }

  private begin(): void {
    const { clock, times, read, wake } = this.options
    const round: Round = { beganAt: clock.now(), decree: Number.POSITIVE_INFINITY }
    this.round = round
    this.beganAt = round.beganAt
    this.isTimerSet = false
    const reply: Requester['reply'] = (answer) => {
      if (answer.type !== 'answer') return
      round.decree = answer.decree
      wake()
    }
    read({ reply, gone: false, unreadBytes: 0, isCongested: false, isPriest: false }, times.confirmWatchesMs)
  }
}
