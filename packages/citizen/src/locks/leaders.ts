import { isOutage, ParliamentError } from '@paxon/wire'
import { RESTORED_FROM } from '../connection/last-seen.ts'
import { limitsIn } from '../deadline.ts'
import { type CallOptions, checkCall } from '../options.ts'
import type { Premise } from '../premises.ts'
import type { LockEvent, OpenWatches, Watching } from '../watches/watch.ts'
import type { OwnPlace } from './held-lock.ts'
import { checkLockName } from './lock-option-checks.ts'

/** The leader of an election, that is, the holder of its lock. */
export interface Leader {
  /** The `value` that the leader gave when it took the lock. */
  readonly value: string
  /** The leader's fencing token, which is higher than those of earlier leaders. */
  readonly token: number
  /** Set on the first leader reported if no majority confirmed it in time. Another may have been elected since. */
  readonly unconfirmed?: true
}

type LockEvents = AsyncIterableIterator<LockEvent, undefined>

/**
 * How many of its own lost locks a citizen remembers. A watch may lag, and without this record `leaders` would still
 * report the citizen as the leader.
 */
const ENDED_MAX = 10_000

/**
 * Tracks who leads each election, by watching its lock. While disconnected, the watch shows nothing new. If this
 * citizen loses its own lock meanwhile, that is still reported, from local knowledge.
 */
export class Leaders {
  readonly #watches: Pick<OpenWatches, 'watchLock'>
  /** This citizen's ended terms, each with the premise of its lock. */
  readonly #ended = new Map<string, Premise>()
  /** Callbacks that wake the loops waiting for an event. */
  readonly #wakers = new Set<() => void>()

  constructor(watches: Pick<OpenWatches, 'watchLock'>) {
    this.#watches = watches
  }

  /** Records that this citizen lost or gave up a lock, since the watch may not report that. */
  ended({ name, lease, token }: OwnPlace): void {
    if (token === null) return
    const [oldest = ''] = this.#ended.set(termOf(name, lease.id, token), lease.lockPremises[0]).keys()
    if (this.#ended.size > ENDED_MAX) this.#ended.delete(oldest)
    for (const wake of this.#wakers) wake()
    this.#wakers.clear()
  }

  follow(name: string, options: CallOptions = {}): Watching<Leader | null> {
    let watched: LockEvents | null = null
    let isEnded = false
    const leaders = this.#leadersAmong(name, () => {
      checkLockName(name)
      checkCall('leaders', options)
      watched = this.#watches.watchLock(name, limitsIn(options))
      if (isEnded) void watched.return?.()
      return watched
    })
    // A generator that awaits an event ignores `return` until one arrives, so end the watch first.
    const end = leaders.return.bind(leaders)
    leaders.return = async (value) => {
      isEnded = true
      await watched?.return?.()
      return await end(value)
    }
    return leaders
  }

  async *#leadersAmong(name: string, watch: () => LockEvents): AsyncGenerator<Leader | null, undefined> {
    let events = watch()
    let shown: string | null | undefined
    for (let event = await events.next(); !event.done;) {
      // `holders` is sorted by token.
      const [first] = event.value.holders
      const ended = () => first && this.#ended.get(termOf(name, first.lease, first.token))
      // After a new founding, the numbers of our former term can name another. Only the event's own decree number tells
      // that in time, since the event can arrive before any answer from a majority.
      const namesake = ended()?.isVoid && event.value.decree < RESTORED_FROM ? ended() : undefined
      const hasEnded = () => first === undefined || (ended() !== undefined && ended() !== namesake)
      const mark = event.value.unconfirmed && { unconfirmed: true as const }
      const leader = first === undefined || hasEnded() ? null : { value: first.value, token: first.token, ...mark }
      if (leader === null && event.value.unconfirmed) {
        // A null cannot carry the mark, and a leader may have been elected elsewhere. So ask until a majority answers.
        ;[events, event] = await watchAgain(events, watch)
        continue
      }
      // Compare the value too, since a newly founded parliament can repeat a token.
      const now = leader && `${leader.token} ${leader.value}`
      if (shown !== now) yield leader
      shown = now
      const next = events.next()
      if (leader !== null && (await this.#endsBefore(next, hasEnded))) {
        shown = null
        yield null
      }
      event = await next
    }
  }

  /** Resolves to true if this citizen loses the lock before the next event arrives. */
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

/** Replaces a watch, and returns the new one with its first event. Like the old one, it outlasts any outage. */
async function watchAgain(old: LockEvents, watch: () => LockEvents) {
  void old.return?.()
  for (;;) {
    const events = watch()
    try {
      return [events, await events.next()] as const
    } catch (error) {
      if (!(error instanceof ParliamentError && isOutage(error.code))) throw error
    }
  }
}

const termOf = (name: string, lease: number, token: number): string => `${lease} ${token} ${name}`
