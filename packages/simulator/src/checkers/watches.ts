import type { WatchEvent } from '@paxon/citizen'
import { KeyValueLaw, LawExecutor } from '@paxon/law'
import type { Decree } from '@paxon/synod'
import type { Verdict } from '../outcome.js'

/** The events that one program received from watching a prefix. */
export interface Watched {
  readonly name: string
  readonly prefix: string
  readonly events: readonly WatchEvent[]
  /**
   * Whether a priest's law may go wrong and be rebuilt in this run. That priest then corrects its earlier events by
   * resending all watched keys.
   */
  readonly mayBeCorrected: boolean
  /**
   * For each `state` event (a full listing of the watched keys), the highest decree number that any priest's change
   * history had lost by then.
   */
  readonly lostTo: ReadonlyMap<WatchEvent, number>
}

/** Maps each key to its version and value, or to null if it was deleted. */
type Entries = ReadonlyMap<string, string | null>

/**
 * Checks watch events against the decrees. A `state` event must list all watched keys as of its decree. After it, no
 * change may be missing, repeated or out of order.
 *
 * A further `state` event skips changes. That is allowed only if some priest's change history had lost the first
 * skipped decree. A snapshot must also lie in the skipped range, because a history always begins at one.
 */
export function checkWatches(
  watched: readonly Watched[],
  decrees: readonly Decree[],
  level: number,
  verdict: Verdict,
): void {
  const law = new KeyValueLaw()
  const executor = new LawExecutor(law, { seats: [], alpha: 1, level })
  const now = new Map<string, string | null>()
  const changed = new Map<number, Entries>()
  law.onChanges = (number, changes) => {
    const keys = changes.flatMap((change) => ('key' in change ? [change] : []))
    const entries = keys.map((change) => [change.key, entryText(change)] as const)
    if (entries.length > 0) changed.set(number, new Map(entries))
    for (const [key, entry] of entries) now.set(key, entry)
  }
  const stateDecrees = new Set(watched.flatMap(({ events }) => events.map(({ decree }) => decree)))
  const states = new Map<number, Entries>([[0, new Map()]])
  const saves: number[] = []
  for (const [index, decree] of decrees.entries()) {
    if (executor.apply(index + 1, decree).kind === 'save') saves.push(index + 1)
    if (stateDecrees.has(index + 1)) states.set(index + 1, new Map(now))
  }
  for (const of of watched) {
    const why = complaintOf(of, changed, states, saves)
    if (why !== null) verdict.wrong(`${of.name}, which watches "${of.prefix}", was told ${why}`)
  }
}

const entryText = ({ value, version }: { readonly value: string | null; readonly version: number }): string | null =>
  value === null ? null : `${version} ${value}`

/**
 * Returns what is wrong with a watcher's events, or null.
 *
 * @param changed each decree's changes
 * @param states all entries after each decree
 */
function complaintOf(
  { events, prefix, mayBeCorrected, lostTo }: Watched,
  changed: ReadonlyMap<number, Entries>,
  states: ReadonlyMap<number, Entries>,
  saves: readonly number[],
): string | null {
  const concerns = ([key]: readonly [string, unknown]) => key.startsWith(prefix)
  const own = new Map([...changed].filter(([, entries]) => [...entries].some(concerns)))
  /** The decree up to which all events were received; null until a full listing of the keys has arrived. */
  let toldTo: number | null = null
  let state = new Map<string, string | null>()
  for (const event of events) {
    const { decree } = event
    if (event.kind === 'state') {
      const after = toldTo
      const maySkip =
        after === null || (after < (lostTo.get(event) ?? 0) && saves.some((saved) => saved > after && saved <= decree))
      if (!maySkip && !mayBeCorrected)
        return `the state as of decree ${decree}, although each history has the changes after decree ${after}`
      if (event.first) state = new Map()
      for (const { key, ...entry } of event.entries) state.set(key, entryText(entry))
      toldTo = event.more ? null : decree
      const exists = [...(states.get(decree) ?? [])].filter(([key, entry]) => key.startsWith(prefix) && entry !== null)
      if (!event.more && !isSame(state, new Map(exists))) return `a wrong state as of decree ${decree}`
      continue
    }
    if (toldTo === null) return `of decree ${decree} before a state was complete`
    if (event.kind === 'change') {
      const told = new Map(event.changes.map(({ key, ...entry }) => [key, entryText(entry)]))
      const happened = new Map([...(own.get(decree) ?? [])].filter(concerns))
      if (decree <= toldTo) return `of decree ${decree} after decree ${toldTo}`
      if (!isSame(told, happened)) return `wrong changes of decree ${decree}`
    }
    const [from, to] = [toldTo, event.kind === 'change' ? decree - 1 : decree]
    const missed = [...own.keys()].find((number) => number > from && number <= to)
    if (missed !== undefined) return `of decree ${decree}, and not what decree ${missed} has changed`
    toldTo = decree
  }
  return null
}

const isSame = (a: Entries, b: Entries): boolean =>
  a.size === b.size && [...a].every(([key, entry]) => b.get(key) === entry)
