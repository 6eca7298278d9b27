import type { WatchEvent } from '@paxon/citizen'
import { KeyValueLaw, LawExecutor } from '@paxon/law'
import type { Decree } from '@paxon/synod'
import type { Verdict } from '../outcome.ts'
import type { FaultyLaw, Stored } from '../world/faulty-law.ts'

/** A range of indexes, without `to`. */
export interface Span {
  readonly from: number
  readonly to: number
}

type Faulty = Pick<FaultyLaw, 'key' | 'storedAt'>

/** The events that one program received from watching a prefix. */
export interface Watched {
  readonly name: string
  readonly prefix: string
  readonly events: readonly WatchEvent[]
  /**
   * The index of the first event after some priest had noticed that its law went wrong; null if there is none. That
   * priest corrects its earlier events by having all watched keys sent again.
   */
  readonly correctedFrom: number | null
  /** The events that the watch had got from the faulty priest, if it was still there when that priest noticed. */
  readonly warned: Span | null
  /**
   * For each `state` event (a full listing of the watched keys), the highest decree number that any priest's change
   * history had lost by then.
   */
  readonly lostTo: ReadonlyMap<WatchEvent, number>
  /** Likewise, the highest decree that any priest had found damaged in its ledger. */
  readonly unreadableTo?: ReadonlyMap<WatchEvent, number>
}

/** Maps each key to its version and value, or to null if it was deleted. */
type Entries = ReadonlyMap<string, string | null>

/**
 * Checks watch events against the decrees. A `state` event must list all watched keys as of its decree. After it, no
 * change may be missing, repeated or out of order.
 *
 * A further `state` event skips changes. That is allowed only if some priest's change history had lost the first
 * skipped decree. A snapshot must also lie in the skipped range, because a history always begins at one. A skip is also
 * allowed if some priest could not read a decree that the watch still needed.
 *
 * An event may show what a faulty law had under its corrupted key. If the watch was still at that priest when the
 * priest noticed, a `state` event must follow, and it must be right.
 */
export function checkWatches(
  watched: readonly Watched[],
  decrees: readonly Decree[],
  level: number,
  verdict: Verdict,
  faulty: Faulty | null = null,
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
    const why = complaintOf(of, { changed, states, saves }, faulty)
    if (why !== null) verdict.wrong(`${of.name}, which watches "${of.prefix}", was told ${why}`)
  }
}

const entryText = ({ value, version }: Pick<Stored, 'value' | 'version'>): string | null =>
  value === null ? null : `${version} ${value}`

/** What a replay of all decrees shows. */
interface Truth {
  /** Each decree's changes. */
  readonly changed: ReadonlyMap<number, Entries>
  /** All entries after each decree that an event names. */
  readonly states: ReadonlyMap<number, Entries>
  /** The decrees that save a snapshot. */
  readonly saves: readonly number[]
}

/** Returns what is wrong with a watcher's events, or null. */
function complaintOf(
  { events, prefix, correctedFrom, warned, lostTo, unreadableTo }: Watched,
  { changed, states, saves }: Truth,
  faulty: Faulty | null,
): string | null {
  const concerns = ([key]: readonly [string, unknown]) => key.startsWith(prefix)
  const own = new Map([...changed].filter(([, entries]) => [...entries].some(concerns)))
  /** The decree up to which all events were received; null until a full listing of the keys has arrived. */
  let toldTo: number | null = null
  let state = new Map<string, string | null>()
  /** A wrong event that a later state must correct. */
  let owed: number | null = null
  for (const [index, event] of events.entries()) {
    const { decree } = event
    /** Whether `told` is right, or else is what the faulty law had and came before any warning. */
    const isAllowed = (told: Entries, right: Entries, ofFaulty: Entries) => {
      if (isSame(told, right)) return true
      if (warned !== null && index >= warned.from) owed ??= decree
      return index < (warned?.to ?? events.length) && isSame(told, ofFaulty)
    }
    if (event.kind === 'state') {
      const after = toldTo
      const maySkip =
        after === null ||
        after < (unreadableTo?.get(event) ?? 0) ||
        (after < (lostTo.get(event) ?? 0) && saves.some((saved) => saved > after && saved <= decree))
      if (!maySkip && index < (correctedFrom ?? events.length))
        return `the state as of decree ${decree}, although each history has the changes after decree ${after}`
      if (event.first) state = new Map()
      for (const { key, ...entry } of event.entries) state.set(key, entryText(entry))
      toldTo = event.more ? null : decree
      if (event.more) continue
      owed = null
      const existing = (entries: Entries) => new Map([...entries].filter((one) => concerns(one) && one[1] !== null))
      const right = states.get(decree) ?? new Map()
      if (!isAllowed(state, existing(right), existing(stateOf(faulty, decree, right))))
        return `a wrong state as of decree ${decree}`
      continue
    }
    if (toldTo === null) return `of decree ${decree} before a state was complete`
    const happened = (number: number) => new Map([...(own.get(number) ?? [])].filter(concerns))
    const mayTell = (number: number, told: Entries) =>
      isAllowed(told, happened(number), changesOf(faulty, number, happened(number)))
    if (event.kind === 'change') {
      if (decree <= toldTo) return `of decree ${decree} after decree ${toldTo}`
      if (!mayTell(decree, new Map(event.changes.map(({ key, ...entry }) => [key, entryText(entry)]))))
        return `wrong changes of decree ${decree}`
    }
    const [from, to] = [toldTo, event.kind === 'change' ? decree - 1 : decree]
    const missed = [...own.keys()].find((number) => number > from && number <= to && !mayTell(number, new Map()))
    if (missed !== undefined) return `of decree ${decree}, and not what decree ${missed} has changed`
    toldTo = decree
  }
  return owed === null ? null : `a wrong value as of decree ${owed}, and its priest has noticed but not corrected that`
}

/** The entries of the faulty law after a decree, given the right ones. */
function stateOf(faulty: Faulty | null, decree: number, right: Entries): Entries {
  const stored = faulty?.storedAt(decree)
  return stored === undefined ? right : new Map(right).set(faulty?.key ?? '', entryText(stored))
}

/** The changes that a decree has made in the faulty law, given the right ones. */
function changesOf(faulty: Faulty | null, decree: number, right: Entries): Entries {
  const [before, after] = [faulty?.storedAt(decree - 1), faulty?.storedAt(decree)]
  if (after?.number !== decree) return right
  const [changes, key] = [new Map(right), faulty?.key ?? '']
  if (before !== undefined && entryText(before) === entryText(after)) changes.delete(key)
  else changes.set(key, entryText(after))
  return changes
}

const isSame = (a: Entries, b: Entries): boolean =>
  a.size === b.size && [...a].every(([key, entry]) => b.get(key) === entry)
