import type { Clock } from '@paxon/messenger'
import type { Name, ReadBack } from '@paxon/synod'
import { isChangeWaiting, type RollState } from '@paxon/wire'
import type { Log } from '../logging/log.ts'

export interface SoleSeatCheckOptions {
  readonly me: Name
  readonly clock: Clock
  readonly log: Log
  /** Begins a reading of the ledger's files, which returns what is wrong with them, or null. */
  readonly read: () => Generator<void, string | null>
  readonly onBroken: (error: Error) => void
}

/** The shortest pause after a reading that has found damage, ms. */
const AGAIN_MS = 1_000
/** That pause is at least this many times as long as the reading took. */
const REST = 10

/**
 * Reads this priest's state back from its disk while a change of the roll waits to leave it the only seat. The operator
 * may then destroy all other ledgers, so damage that nobody has noticed would be beyond repair.
 *
 * Nothing is written, so a full disk or a cancelled change leaves nothing behind. A reading that fails is repeated,
 * since a later snapshot and page can make the damaged files unnecessary.
 */
export class SoleSeatCheck {
  private readonly options: SoleSeatCheckOptions
  /** `changedAt` is the decree that requested the change. */
  private check: { readonly changedAt: number; state: ReadBack; failures: number } | null = null
  private cancel: () => void = () => {}

  constructor(options: SoleSeatCheckOptions) {
    this.options = options
  }

  stateFor(changedAt: number): ReadBack {
    return this.check?.changedAt === changedAt ? this.check.state : 'reading'
  }

  /** Begins or ends the check as the roll requires. */
  follow(roll: RollState): void {
    const isWanted = roll.wanted.length === 1 && roll.wanted[0] === this.options.me && isChangeWaiting(roll)
    if (isWanted && this.check?.changedAt === roll.changedAt) return
    this.stop()
    if (!isWanted) return
    this.check = { changedAt: roll.changedAt, state: 'reading', failures: 0 }
    this.readAfter(0)
  }

  stop(): void {
    this.cancel()
    this.check = null
  }

  private readAfter(ms: number): void {
    const { clock, read, onBroken } = this.options
    const beganAt = clock.now() + ms
    let reading: ReturnType<typeof read> | null = null
    const goOn = (): void => {
      try {
        reading ??= read()
        const step = reading.next()
        if (step.done === true) this.ended(step.value, clock.now() - beganAt)
        else this.cancel = clock.after(0, goOn)
      } catch (error) {
        onBroken(error instanceof Error ? error : new Error(String(error)))
      }
    }
    this.cancel = clock.after(ms, goOn)
  }

  private ended(why: string | null, tookMs: number): void {
    const { check } = this
    if (check === null) return
    if (why === null) {
      check.state = 'intact'
      return
    }
    check.failures += 1
    // The first reading may only have missed a file that the priest removed meanwhile.
    if (check.failures === 1) return this.readAfter(0)
    if (check.state !== 'damaged')
      this.options.log.error(
        { event: 'not read back', why },
        `cannot become the only priest, since it cannot read its state back from its disk: ${why}`,
      )
    check.state = 'damaged'
    this.readAfter(Math.max(AGAIN_MS, REST * tookMs))
  }
}
