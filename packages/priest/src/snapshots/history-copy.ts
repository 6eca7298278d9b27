import { drawable } from '@paxon/law'
import type { Birth } from '@paxon/synod'
import type { Log } from '../logging/log.ts'
import { type Held, startsIn } from './snapshot-messages.ts'

/** Default of the option `history`: the minimum bytes of old decrees that a ledger retains. */
export const HISTORY_BYTES = 64 * 1024 * 1024

/** Maximum time in ms that a joining priest spends replaying old decrees before it can vote. */
export let REPLAY_MS_MAX = 10_000

/**
 * A new priest skips replaying old decrees if they exceed both of these limits, and the snapshot also exceeds `bytes`.
 * At about 8 MiB/s, the replay would time out and force a second large download. The count matters because a few large
 * decrees replay much faster than many small ones.
 */
export const FUTILE_REPLAY = { bytes: 128 * 1024 * 1024, decrees: 8_000 }

/**
 * Describes the snapshot to fetch: it must include the decrees up to `to`. The newest such snapshot is chosen, unless
 * `preferred` names another.
 */
export interface Need {
  readonly to: number
  readonly preferred?: number
}

export interface CopyFacts {
  readonly now: number
  /** The first decree that this priest lacks. */
  readonly next: number
  /** Whether this priest's ledger begins at a snapshot. */
  readonly isCut: boolean
  /** The snapshot lists of the connected peers. */
  readonly lists: readonly Held[]
  /** Whether there is still time to wait for more voting peers to send their snapshot lists. */
  readonly mayWait: boolean
  /** Bytes of history that this priest is to retain. */
  readonly historyBytes: number
}

type Stage =
  /** Just started; an earlier run may have begun copying. */
  | { readonly name: 'started' }
  | { readonly name: 'idle' }
  | { readonly name: 'copying'; replaysSince: number | null }
  /**
   * The priest has stopped trying to replay the history. It fetches a snapshot at or after decree `to`, the peers'
   * newest snapshot at that time.
   */
  | { readonly name: 'given up'; readonly to: number; readonly why: string }

/**
 * Decides whether an ordinary lagging priest needs a snapshot. It does if a peer has already deleted decree `next`, the
 * first one that it lacks. It then fetches the newest.
 */
export const usualNeed = (next: number, lists: readonly Held[]): Need | null =>
  lists.some(({ keptFrom }) => keptFrom > next) ? { to: next } : null

/**
 * Chooses the snapshot from which a new priest starts. An older one is preferred: by replaying the decrees after it,
 * the priest gets the same change history as its peers. This object is kept when the ledger is reopened after a
 * download. See docs/internals/WATCHES.md.
 */
export class HistoryCopy {
  readonly birth: Birth
  private stage: Stage

  /**
   * @param noSeat whether the priest will stay a learner. Nobody then waits for its vote, so after a restart its replay
   * has no time limit
   */
  constructor(birth: Birth, noSeat: boolean) {
    this.birth = birth
    this.stage = { name: noSeat ? 'idle' : 'started' }
  }

  /** Returns the snapshot to fetch; null if the priest should fetch only decrees. */
  decide(facts: CopyFacts): Need | null {
    const { now, next, lists, isCut } = facts
    const usual = usualNeed(next, lists)
    const seats = lists.flatMap((list) => list.seats ?? [])
    if (seats.length === 0) return usual
    const newest = Math.max(0, ...lists.flatMap(startsIn).map(({ number }) => number))
    if (this.stage.name === 'given up') {
      const to = Math.min(this.stage.to, newest)
      return to >= next ? { to } : usual
    }
    const voters = seats.filter(({ present }) => present > 0).length
    if (facts.mayWait && voters < Math.max(1, ...seats.map(({ present }) => present))) return null
    if (newest < next) this.stage = { name: 'idle' }
    else if (this.stage.name !== 'copying' && (usual !== null || (this.stage.name === 'started' && isCut)))
      this.stage = { name: 'copying', replaysSince: null }
    if (this.stage.name !== 'copying') return usual

    const start = this.startFor(facts)
    if (start === null) this.stage.replaysSince ??= now
    const isLate = now - (this.stage.replaysSince ?? now) >= REPLAY_MS_MAX
    const why = isLate
      ? `the replay has taken over ${REPLAY_MS_MAX / 1_000} s`
      : seats.some(({ absent }) => absent > 0)
        ? 'another seat is absent'
        : start !== null && isFutile(start, newest, facts)
          ? `the replay would take over ${REPLAY_MS_MAX / 1_000} s`
          : null
    if (start === newest || why === null) return start === null ? null : { to: next, preferred: start }
    this.stage = { name: 'given up', to: newest, why }
    return { to: newest }
  }

  /**
   * Chooses the snapshot to start from: the newest one with at least `historyBytes` of decrees after it, or else the
   * oldest usable one. Returns null if the priest should just continue from its current decree.
   */
  startFor({ next, lists, isCut, historyBytes }: CopyFacts): number | null {
    const canGoOn = lists.some((list) => list.keptFrom <= next && startsIn(list).some(({ number }) => number >= next))
    if (canGoOn && isCut) return null
    const starts = lists
      .flatMap(startsIn)
      .filter(({ number }) => number >= next)
      .sort((a, b) => a.number - b.number)
    const enough = starts.findLast(({ bytesAfter = 0 }) => bytesAfter >= historyBytes)
    return (enough ?? (canGoOn ? undefined : starts[0]))?.number ?? null
  }

  /**
   * Called when a snapshot has arrived. If this priest gave up replaying old decrees, warns that its history is shorter
   * than its peers'.
   */
  received(number: number, log: Log): void {
    if (this.stage.name !== 'given up') return
    const [historyFrom, { why }] = [number + 1, this.stage]
    log.warn(
      { event: 'history not copied', historyFrom, why },
      `has taken the newest snapshot to get its vote sooner, since ${why}: its history begins at decree ${historyFrom}, and is shorter than that of the others`,
    )
  }
}

/**
 * Whether the decrees between the snapshots `start` and `newest` are too many to replay, according to a peer that has
 * both.
 */
function isFutile(start: number, newest: number, { lists, historyBytes }: CopyFacts): boolean {
  // Always try if the operator has raised `history`: they rely on it, and the replay time is only an estimate.
  if (historyBytes > HISTORY_BYTES) return false
  if (newest - start <= FUTILE_REPLAY.decrees) return false
  return lists.some(({ snapshots }) => {
    const [from, to] = [start, newest].map((number) => snapshots.find((info) => info.number === number))
    if (from?.bytesAfter === undefined || to?.bytesAfter === undefined) return false
    return Math.min(from.bytesAfter - to.bytesAfter, to.bytes) > FUTILE_REPLAY.bytes
  })
}

drawable((draw) => {
  REPLAY_MS_MAX = draw('REPLAY_MS_MAX', REPLAY_MS_MAX)
})
