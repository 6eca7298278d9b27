import { LawExecutor, SESSIONS_MAX } from '@paxon/law'

/** What an eviction needs of an executor's private table of sessions. */
interface Sessions {
  open(id: number, owner: string): unknown
  endAllOf(owner: string): void
}

const CROWD = 'crowd'

/**
 * Evicts sessions. That takes 10,000 newer ones, whose decrees would make a drill fifty times as long. So a crowd opens
 * them between two decrees, and leaves again. It does so in every executor, also in those of the checkers.
 */
export class Evictions {
  /** By the number of the next decree, how many of the most recently used sessions survive. */
  private readonly spared = new Map<number, number>()
  private applied = 0

  /** Lets {@link evict} take effect, until the result is disposed of. */
  enable(): Disposable {
    const { apply } = LawExecutor.prototype
    const before = (executor: LawExecutor, number: number) => {
      this.applied = Math.max(this.applied, number)
      const spared = this.spared.get(number)
      if (spared === undefined) return
      const sessions: Sessions = Reflect.get(executor, 'sessions')
      for (let id = spared; id < SESSIONS_MAX; id++) sessions.open(-1 - id, CROWD)
      sessions.endAllOf(CROWD)
    }
    LawExecutor.prototype.apply = function (number, decree) {
      before(this, number)
      return apply.call(this, number, decree)
    }
    return { [Symbol.dispose]: () => Object.assign(LawExecutor.prototype, { apply }) }
  }

  /** Evicts all sessions but `spared`, before the first decree that no priest has applied yet. */
  evict(spared: number): void {
    this.spared.set(this.applied + 1, spared)
  }
}
