import { limitsIn } from '../deadline.js'
import { type CallOptions, checkCall } from '../options.js'
import type { LockEvent, OpenWatches } from '../watches/watch.js'
import type { Place } from './held-lock.js'
import { checkLockName } from './lock-option-checks.js'

/** Who leads an election, which is the holder of its lock. */
export interface Leader {
  /** What it gave as `value` when it took the lock. */
  readonly value: string
  /** Its fencing token. Each leader has a higher one than those before. */
  readonly token: number
  /** No majority has confirmed this first leader in time, so another may have been elected since. */
  readonly unconfirmed?: true
}

type LockEvents = AsyncIterableIterator<LockEvent, undefined>

/** So many ended terms are remembered for loops that begin later, or have not read of them yet. */
const ENDED_MAX = 10_000

/** Follows who leads. A citizen that is cut off hears of no successor, but knows that its own term is over. */
export class Leaders {
  readonly #watches: Pick<OpenWatches, 'watchLock'>
  readonly #ended = new Set<string>()
  /** Each wakes a loop that waits for an event. */
  readonly #wakers = new Set<() => void>()

  constructor(watches: Pick<OpenWatches, 'watchLock'>) {
    this.#watches = watches
  }

  /** This citizen has lost or given up a lock, and the parliament may not say so. */
  ended({ name, lease, token }: Place): void {
    if (token === null) return
    const [oldest = ''] = this.#ended.add(termOf(name, lease.id, token))
    if (this.#ended.size > ENDED_MAX) this.#ended.delete(oldest)
    for (const wake of this.#wakers) wake()
    this.#wakers.clear()
  }

  follow(name: string, options: CallOptions = {}): AsyncIterableIterator<Leader | null, undefined> {
    let watched: LockEvents | null = null
    const leaders = this.#leadersAmong(name, () => {
      checkLockName(name)
      checkCall('leaders', options)
      watched = this.#watches.watchLock(name, limitsIn(options))
      return watched
    })
    // A generator that waits for an event ignores `return` until one comes, so the watch is ended first.
    const end = leaders.return.bind(leaders)
    leaders.return = async (value) => {
      await watched?.return?.()
      return await end(value)
    }
    return leaders
  }

  async *#leadersAmong(name: string, watch: () => LockEvents): AsyncGenerator<Leader | null, undefined> {
    const events = watch()
    let shown: number | null | undefined
    for (let event = await events.next(); !event.done; ) {
      // In the order of their tokens.
      const [first] = event.value.holders
      const hasEnded = () => first === undefined || this.#ended.has(termOf(name, first.lease, first.token))
      const mark = event.value.unconfirmed && { unconfirmed: true as const }
      const leader = first === undefined || hasEnded() ? null : { value: first.value, token: first.token, ...mark }
      if (shown !== (leader?.token ?? null)) yield leader
      shown = leader?.token ?? null
      const next = events.next()
      if (leader !== null && (await this.#endsBefore(next, hasEnded))) {
        shown = null
        yield null
      }
      event = await next
    }
  }

  /** Whether a term ends before the next event has come. */
  async #endsBefore(next: Promise<unknown>, hasEnded: () => boolean): Promise<boolean> {
    let hasCome = false
    let wake = () => {}
    const come = () => {
      hasCome = true
      this.#wakers.delete(wake)
      wake()
    }
    next.then(come, come)
    while (!hasCome && !hasEnded())
      await new Promise<void>((resolve) => {
        wake = resolve
        this.#wakers.add(wake)
      })
    return !hasCome
  }
}

const termOf = (name: string, lease: number, token: number): string => `${lease} ${token} ${name}`
