import type { Chance } from '../world/chance.ts'
import type { Scheduler } from '../world/scheduler.ts'

/** The probabilities that a frame between priests is lost, duplicated or delayed (the paper, section 3.1). */
export interface MessengersPlan {
  readonly lose: number
  readonly repeat: number
  readonly delay: number
  readonly delayMs: number
}

/**
 * The paper's unreliable messengers (section 3.1). They lose, duplicate, delay and reorder single frames between
 * priests, or letters in the Synod demo, but never corrupt them.
 */
export class Messengers {
  private readonly scheduler: Pick<Scheduler, 'after'>
  private readonly plan: MessengersPlan
  private readonly chance: Chance
  private isReliable = false
  private late = 0

  constructor(scheduler: Pick<Scheduler, 'after'>, plan: MessengersPlan, chance: Chance) {
    this.scheduler = scheduler
    this.plan = plan
    this.chance = chance
  }

  /** Whether a delayed frame has yet to arrive. It may renew the lease of a client that is gone. */
  get areLate(): boolean {
    return this.late > 0
  }

  /** Each frame that is sent after this call arrives exactly once and in order. */
  becomeReliable(): void {
    this.isReliable = true
  }

  /** @param deliver passes a frame to the connection, which may be closed by then */
  carry<T>(frame: T, deliver: (frame: T) => void): void {
    const { lose, repeat, delay } = this.plan
    if (this.isReliable || lose + repeat + delay === 0) return deliver(frame)
    if (this.chance.happens(lose)) return
    if (this.chance.happens(repeat)) this.deliverLate(frame, deliver)
    if (this.chance.happens(delay)) this.deliverLate(frame, deliver)
    else deliver(frame)
  }

  private deliverLate<T>(frame: T, deliver: (frame: T) => void): void {
    this.late += 1
    this.scheduler.after(this.chance.waitMs(this.plan.delayMs), () => {
      this.late -= 1
      deliver(frame)
    })
  }
}
