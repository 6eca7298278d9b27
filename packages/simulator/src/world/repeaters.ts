import { FINGERPRINT_CHARS, ONCE_ID_CHARS, withTag } from '@paxon/law'
import { ParliamentError } from '@paxon/wire'
import type { RepeatedWrite } from '../checkers/repeats.ts'
import type { WriterPlan } from '../faults/plan.ts'
import type { Chance } from './chance.ts'
import type { World } from './hosts.ts'
import { bodyOf } from './law.ts'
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
      this.write()
      this.writeLater()
    })
  }

  /** Claims a key that other writes claim too. A second effect would tell the winner that it has lost. */
  private write(): void {
    const { chance, plan, writes } = this
    const name = `${plan.name}-${writes.length}`
    const write: RepeatedWrite = { id: name.padEnd(ONCE_ID_CHARS, '_'), counter: `o/${name}`, told: [] }
    const key = `o/claim-${Math.floor(writes.length / 2)}`
    const counts = [{ increment: write.counter }, { increment: 'o/total' }]
    const claim = { if: [{ key, is: null }], then: [...counts, { put: key, value: name }], else: counts }
    const tag = { id: write.id, fingerprint: '_'.repeat(FINGERPRINT_CHARS) }
    const body = withTag(bodyOf({ op: 'transact2', ...claim }), tag)
    writes.push(write)
    for (let left = chance.integer(...ATTEMPTS), afterMs = 0; left > 0; left--) {
      this.process.clock.after(afterMs, () => void (this.isFinished || this.attempt(write, body)))
      afterMs += chance.logBetween(...APART_MS)
    }
  }

  private async attempt({ counter, told }: RepeatedWrite, body: Uint8Array): Promise<void> {
    const { chance, world } = this
    const index = told.push('unknown') - 1
    const citizen = this.newCitizen([chance.pick(this.urls)], false, chance.split(`${counter} ${index}`))
    let text: string
    try {
      const { decree, answer } = await citizen.propose(body, { deadlineMs: chance.logBetween(...DEADLINE_MS) })
      told[index] = { decree, answer }
      text = `${new TextDecoder().decode(answer)} by decree ${decree}`
    } catch (error) {
      if (!(error instanceof ParliamentError)) throw error
      told[index] = error.outcome
      text = `${error.code}, outcome ${error.outcome}`
    }
    citizen.close()
    world.trace.log(world.scheduler.now, this.plan.name, `attempt ${index + 1} to write ${counter} → ${text}`)
  }
}
