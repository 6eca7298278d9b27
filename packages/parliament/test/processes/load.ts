import { setTimeout as pause } from 'node:timers/promises'
import type { Citizen } from '@paxon/citizen'
import { soon } from '../../../../testing/eventually.js'

/** A citizen that puts one value after another. While nobody waits for that, it leaves the processors to others. */
export class Load {
  /** Rejects with the first error. */
  readonly ended: Promise<void>
  private readonly citizen: Citizen
  private readonly pauseMs: number
  private acknowledged = 0
  private goal = 0
  private isOver = false
  private wake: () => void = () => {}

  constructor(citizen: Citizen, pauseMs = 25) {
    this.citizen = citizen
    this.pauseMs = pauseMs
    this.ended = this.goOn()
    // `more` and `stop` report the error.
    this.ended.catch(() => {})
  }

  /** Waits until so many more decrees have passed. */
  async more(count: number): Promise<void> {
    this.goal = this.acknowledged + count
    const reached = async () => {
      while (this.acknowledged < this.goal) {
        await new Promise<void>((wake) => {
          this.wake = wake
        })
      }
    }
    await soon(`${count} more decrees`, Promise.race([reached(), this.ended]))
  }

  /** Stops. @throws the error of the citizen, if there was one */
  async stop(): Promise<void> {
    this.isOver = true
    await soon('the last decree', this.ended)
  }

  private async goOn(): Promise<void> {
    for (let n = 1; !this.isOver; n++) {
      await this.citizen.put(`key-${n % 10}`, `value-${n}`)
      this.acknowledged += 1
      this.wake()
      if (this.acknowledged >= this.goal && this.pauseMs > 0) await pause(this.pauseMs)
    }
  }
}
