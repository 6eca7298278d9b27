import { ParliamentError } from '@paxon/wire'
import type { WriterPlan } from '../faults/plan.ts'
import { SimulatedProgram } from './programs.ts'

/** Few keys, so that they are often rewritten shortly before or after they expire. */
const KEYS = 4
const DEADLINE_MS = 2_000

/** A program that writes expiring keys and increments counters, and reports each call to the `ExpiryChecker`. */
export class ExpiringWriter extends SimulatedProgram<WriterPlan> {
  override begin(): void {
    this.writeLater()
    super.begin()
  }

  override finish(): void {
    super.finish()
    this.close()
  }

  /** Schedules writes without awaiting answers, so that some reach a president that is about to be deposed. */
  private writeLater(): void {
    this.process.clock.after(this.chance.waitMs(this.plan.thinkMs), () => {
      if (this.isFinished) return
      void this.write()
      this.writeLater()
    })
  }

  private async write(): Promise<void> {
    const { chance, citizen, plan } = this
    const { expiry, scheduler, trace } = this.world
    const ttlMs = chance.happens(0.8) ? Math.round(chance.logBetween(1, plan.ttlMsMax)) : undefined
    const write = expiry.sent(plan.name, ttlMs, scheduler.now)
    const isPut = chance.happens(0.5)
    const key = `t/${isPut && chance.happens(0.5) ? `only-${write.id}` : chance.integer(1, KEYS)}`
    const options = { ttlMs, deadlineMs: DEADLINE_MS }
    try {
      if (isPut) write.told = { decree: (await citizen.put(key, `${write.id}`, options)).decree, value: write.id }
      else write.told = await citizen.increment(key, { ...options, by: write.id })
    } catch (error) {
      if (!(error instanceof ParliamentError)) throw error
      write.told = error.outcome
    }
    const call = `${isPut ? 'put' : 'increment'} ${key} ${write.id}${ttlMs === undefined ? '' : ` for ${ttlMs} ms`}`
    trace.log(scheduler.now, plan.name, `${call} → ${JSON.stringify(write.told)}`)
  }
}
