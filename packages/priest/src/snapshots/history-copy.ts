import type { Birth } from '@paxon/synod'
import type { Log } from '../logging/log.js'
import { type Held, startsIn } from './snapshot-messages.js'

/** How many bytes of cut decrees a ledger keeps at least, unless the option `history` says otherwise. */
export const HISTORY_BYTES = 64 * 1024 * 1024

/** For how long a priest without a vote replays old decrees, ms. */
export const REPLAY_MS_MAX = 10_000

/**
 * A replay of more than so many bytes in more than so many decrees is not begun, if the state has that size too. Small
 * keys are replayed at about 8 MiB a second, and the priest would then have to fetch and load a second large state. Few
 * decrees have few keys, and take far less time for their bytes.
 */
export const FUTILE_REPLAY = { bytes: 128 * 1024 * 1024, decrees: 8_000 }

/** A snapshot is needed that includes the decrees up to `to`. Without `preferred` the newest is best. */
export interface Need {
  readonly to: number
  readonly preferred?: number
}

export interface CopyFacts {
  readonly now: number
  /** The first decree that this priest lacks. */
  readonly next: number
  /** Its ledger begins at a snapshot. */
  readonly isCut: boolean
  /** Of the peers that are connected. */
  readonly lists: readonly Held[]
  /** The lists of further seats may still be on their way. */
  readonly mayWait: boolean
  /** How many bytes of history it keeps. */
  readonly historyBytes: number
}

type Stage =
  /** An earlier run may have begun a copy. */
  | { readonly name: 'started' }
  | { readonly name: 'idle' }
  | { readonly name: 'copying'; replaysSince: number | null }
  /** It takes a snapshot that includes `to`, which was the newest when it gave up. */
  | { readonly name: 'given up'; readonly to: number; readonly why: string }

/** What a priest needs that copies no history: the newest snapshot, once a peer has cut a decree that it lacks. */
export const usualNeed = (next: number, lists: readonly Held[]): Need | null =>
  lists.some(({ keptFrom }) => keptFrom > next) ? { to: next } : null

/**
 * Decides from which snapshot a ledger starts that never had a seat, so that it gets the history of the others. It
 * outlives the openings of that ledger, since each snapshot causes one. docs/internals/WATCHES.md has the rules.
 */
export class HistoryCopy {
  readonly birth: Birth
  private stage: Stage

  /** @param noSeat nobody waits for its vote, so a start is no reason to hurry */
  constructor(birth: Birth, noSeat: boolean) {
    this.birth = birth
    this.stage = { name: noSeat ? 'idle' : 'started' }
  }

  /** @returns null while decrees are to be fetched, and no snapshot */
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

  /** The snapshot that leaves as much history as this priest keeps, or else the most. Null: it goes on where it is. */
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

  /** The snapshot as of this decree has arrived. */
  received(number: number, log: Log): void {
    if (this.stage.name !== 'given up') return
    const [historyFrom, { why }] = [number + 1, this.stage]
    log.warn(
      { event: 'history not copied', historyFrom, why },
      `has taken the newest snapshot to get its vote sooner, since ${why}: its history begins at decree ${historyFrom}, and is shorter than that of the others`,
    )
  }
}

/** Whether a peer that has both snapshots shows too much to replay between them. */
function isFutile(start: number, newest: number, { lists, historyBytes }: CopyFacts): boolean {
  // The time of a replay is only a guess, and whoever has raised `history` relies on that history.
  if (historyBytes > HISTORY_BYTES) return false
  if (newest - start <= FUTILE_REPLAY.decrees) return false
  return lists.some(({ snapshots }) => {
    const [from, to] = [start, newest].map((number) => snapshots.find((info) => info.number === number))
    if (from?.bytesAfter === undefined || to?.bytesAfter === undefined) return false
    return Math.min(from.bytesAfter - to.bytesAfter, to.bytes) > FUTILE_REPLAY.bytes
  })
}
