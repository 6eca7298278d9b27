import { LEASE_TTL_MS_MIN, leaseBody, readLeaseAnswer } from '@paxon/law'
import { ParliamentError } from '@paxon/wire'
import { type Asked, LIMITED, type Step, type Told } from '../checkers/prefix-limits.ts'
import type { WriterPlan } from '../faults/plan.ts'
import { bodyOf } from './law.ts'
import { attempt, SimulatedProgram } from './programs.ts'

/**
 * The prefixes that get size limits. Some are nested, to catch a lookup that tries only the nearest prefix in sort
 * order: the key `az` belongs to `a`, but `ab/` sorts between them.
 */
const PREFIXES = ['', 'a', 'a/', 'ab/', 'b/'].map((end) => LIMITED + end)
/** The range of size limits. The smallest has no room for one key, and the largest for about ten. */
const LIMIT_BYTES = [150, 3_000] as const
const DEADLINE_MS = 2_000
/** No longer than any holder's, since the end of a run waits only for the holders' leases to expire. */
const LEASE_TTL_MS = LEASE_TTL_MS_MIN

/** A program that sets and removes size limits on prefixes, and writes keys and takes locks until they are full. */
export class PrefixLimiter extends SimulatedProgram<WriterPlan> {
  /** The replies received, for `checkPrefixLimits`. */
  readonly told: Told[] = []
  private values = 0
  /** The lease of its locks. It is not renewed, but replaced now and then. */
  private lease: number | null = null

  override begin(): void {
    this.askLater()
    super.begin()
  }

  override finish(): void {
    super.finish()
    this.close()
  }

  private askLater(): void {
    this.process.clock.after(this.chance.waitMs(this.plan.thinkMs), () => {
      if (this.isFinished) return
      void (this.chance.happens(this.lease === null ? 0.2 : 0.03) ? this.beginLease() : this.ask(this.draw()))
      this.askLater()
    })
  }

  /**
   * Sends the request as raw JSON. The checker needs the decree number even of a refused write, and the library's error
   * lacks it.
   */
  private async ask(asked: Asked): Promise<void> {
    const { scheduler, trace } = this.world
    try {
      const { decree, answer } = await this.citizen.propose(bodyOf(asked), { deadlineMs: DEADLINE_MS })
      this.told.push({ decree, asked, answer })
      trace.log(scheduler.now, this.plan.name, `${asked.op}, decree ${decree} → ${new TextDecoder().decode(answer)}`)
    } catch (error) {
      if (!(error instanceof ParliamentError)) throw error
    }
  }

  private async beginLease(): Promise<void> {
    const result = await attempt(this.citizen.propose(leaseBody(LEASE_TTL_MS), { deadlineMs: DEADLINE_MS }))
    const granted = result && readLeaseAnswer(result.answer)
    if (granted && 'lease' in granted) this.lease = granted.lease
  }

  private draw(): Asked {
    const { chance, lease } = this
    if (lease !== null && chance.happens(0.25)) {
      const lock = this.key()
      if (chance.happens(0.5)) return { op: 'unlock', lock, lease }
      return { op: 'lock', lock, lease, permits: 1, value: this.value(), wait: false }
    }
    if (chance.happens(0.2)) {
      const bytes = chance.happens(0.2) ? null : chance.integer(...LIMIT_BYTES)
      return { op: 'limitPrefix', prefix: chance.pick(PREFIXES), bytes }
    }
    if (chance.happens(0.5)) return { op: 'put', key: this.key(), value: this.value() }
    return { op: 'transact2', if: [], then: Array.from({ length: chance.integer(1, 3) }, () => this.step()), else: [] }
  }

  private step(): Step {
    const { chance } = this
    if (chance.happens(0.05)) return { deletePrefix: chance.pick(PREFIXES) }
    if (chance.happens(0.3)) return { delete: this.key() }
    if (chance.happens(0.2)) return { increment: `${chance.pick(PREFIXES)}n` }
    const put = { put: this.key(), value: this.value() }
    return chance.happens(0.5) ? put : { ...put, ttlMs: chance.integer(1, this.plan.ttlMsMax) }
  }

  private key(): string {
    return this.chance.pick(PREFIXES) + this.chance.pick(['', '1', 'z'])
  }

  /** Returns a unique value, since the monitor identifies petitions by their values. */
  private value(): string {
    this.values += 1
    return `${this.plan.name}-${this.values}${'x'.repeat(this.chance.integer(0, 100))}`
  }
}
