import {
  acquireBody,
  FINGERPRINT_CHARS,
  LEASE_TTL_MS_MIN,
  ONCE_ID_CHARS,
  type Tag,
  withdrawBody,
  withTag,
} from '@paxon/law'
import { ParliamentError } from '@paxon/wire'
import type { RepeatedWrite } from '../checkers/repeats.ts'
import type { WriterPlan } from '../faults/plan.ts'
import type { Chance } from './chance.ts'
import type { World } from './hosts.ts'
import { bodyOf, readJson } from './law.ts'
import { SimulatedProgram } from './programs.ts'

const ATTEMPTS = [2, 4] as const
/** From attempts that overlap, to ones with an election or a restart between them. */
const APART_MS = [1, 4_000] as const
const DEADLINE_MS = [20, 3_000] as const
/** Each write needs several new sessions, so this program writes less often than others. */
const SLOWER = 3

/**
 * A program that repeats each of its tagged writes, as an HTTP client repeats a request with an `Idempotency-Key`. Each
 * attempt has a new session at a random priest, so only the tag can prevent a second effect.
 */
export class Repeater extends SimulatedProgram<WriterPlan> {
  /** For `checkRepeats`. */
  readonly writes: RepeatedWrite[] = []
  private readonly urls: readonly string[]
  private locks = 0

  /** Only the main secret may send a tag. */
  constructor(world: World, plan: WriterPlan, urls: readonly string[], chance: Chance) {
    super(world, plan, urls, chance, world.plan.secret)
    this.urls = urls
  }

  override begin(): void {
    this.writeLater()
    super.begin()
  }

  override finish(): void {
    super.finish()
    this.close()
  }

  private writeLater(): void {
    this.process.clock.after(this.chance.waitMs(SLOWER * this.plan.thinkMs), () => {
      if (this.isFinished) return
      // Only runs with programs have the model of the store.
      if (this.world.plan.programs !== null && this.chance.happens(0.5)) this.lock()
      else this.write()
      this.writeLater()
    })
  }

  /** Claims a key that other writes claim too. A second effect would tell the winner that it has lost. */
  private write(): void {
    const { plan, writes } = this
    const name = `${plan.name}-${writes.length}`
    const write: RepeatedWrite = { id: name.padEnd(ONCE_ID_CHARS, '_'), counter: `o/${name}`, told: [] }
    const key = `o/claim-${Math.floor(writes.length / 2)}`
    const counts = [{ increment: write.counter }, { increment: 'o/total' }]
    const claim = { if: [{ key, is: null }], then: [...counts, { put: key, value: name }], else: counts }
    const body = withTag(bodyOf({ op: 'transact2', ...claim }), tagFor(write.id))
    writes.push(write)
    this.repeat(async (attempt) => {
      write.told[attempt] = 'unknown'
      write.told[attempt] = await this.send(body, `attempt ${attempt + 1} to write ${write.counter}`)
    })
  }

  /**
   * Asks for a lock as the HTTP API does for a request with a key, and withdraws some attempts. Nobody renews the
   * lease. The model of the store judges the answers.
   */
  private lock(): void {
    const { chance, world } = this
    const value = `lock-${++this.locks}`
    const tag = tagFor(value.padEnd(ONCE_ID_CHARS, '_'))
    const request = {
      lock: 'o/lock',
      ttl: LEASE_TTL_MS_MIN,
      permits: 1,
      value,
      wait: chance.happens(0.7),
      shared: false,
    }
    this.repeat(async (attempt) => {
      const body = withTag(acquireBody({ ...request, seen: world.timeline.applied }), tag)
      const told = await this.send(body, `attempt ${attempt + 1} to take ${value}`)
      if (typeof told === 'string' || this.isFinished || chance.happens(0.4)) return
      const answer = readJson<{ lease?: number; answer?: { lease?: number } }>(told.answer)
      const { lease } = answer.answer ?? answer
      if (lease === undefined) return
      await this.send(withTag(withdrawBody(lease, told.decree), tag), `withdrawal ${attempt + 1} of ${value}`)
    })
  }

  private repeat(attempt: (index: number) => Promise<void>): void {
    const count = this.chance.integer(...ATTEMPTS)
    for (let index = 0, afterMs = 0; index < count; index++) {
      this.process.clock.after(afterMs, () => void (this.isFinished || attempt(index)))
      afterMs += this.chance.logBetween(...APART_MS)
    }
  }

  /** Sends a write in a new session. @returns its reply, or the outcome of its error */
  private async send(body: Uint8Array, what: string): Promise<RepeatedWrite['told'][number]> {
    const { chance, world } = this
    const citizen = this.newCitizen([chance.pick(this.urls)], false, chance.split(what))
    const log = (text: string) => world.trace.log(world.scheduler.now, this.plan.name, `${what} → ${text}`)
    try {
      const { decree, answer } = await citizen.propose(body, { deadlineMs: chance.logBetween(...DEADLINE_MS) })
      log(`${new TextDecoder().decode(answer)} by decree ${decree}`)
      return { decree, answer }
    } catch (error) {
      if (!(error instanceof ParliamentError)) throw error
      log(`${error.code}, outcome ${error.outcome}`)
      return error.outcome
    } finally {
      citizen.close()
    }
  }
}

const tagFor = (id: string): Tag => ({ id, fingerprint: '_'.repeat(FINGERPRINT_CHARS) })
