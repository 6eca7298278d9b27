import { drawable, EARLIER_MAX } from '@paxon/law'
import type { Call, KeyWrite, OwnSession } from './call.ts'

/** The open writes of each key or prefix, in the order of their calls. */
type Writers = Map<string, Call[]>

/** The most prefixes by which one write is ordered, since each costs a scan of all open writes. */
let PREFIXES_MAX = 4

/** Replaces too many prefixes by the one that they share, which keeps the order with at least the same writes. */
export function withFewPrefixes(writes: readonly KeyWrite[]): readonly KeyWrite[] {
  const prefixes = writes.filter(({ kind }) => kind === 'prefix')
  if (prefixes.length <= PREFIXES_MAX) return writes
  let name = prefixes[0]?.name ?? ''
  for (const prefix of prefixes) while (!prefix.name.startsWith(name)) name = name.slice(0, -1)
  return [...writes.filter(({ kind }) => kind !== 'prefix'), { kind: 'prefix', name }]
}

/**
 * Keeps one citizen's writes of a key in the order of their calls, without holding them back. Each attempt of a write
 * names the open writes that it must not overtake, and its session refuses it until those are applied (`isPast` in the
 * law). It is then retried like any refused write.
 *
 * A write names only the last earlier put or delete of a key, which in turn has named those before it. Increments need
 * no order among themselves, so a put names all since that one. Only the writes that have a sequence number are listed.
 */
export class WriteOrder {
  readonly #writers: Readonly<Record<KeyWrite['kind'], Writers>> = {
    key: new Map(),
    increment: new Map(),
    prefix: new Map(),
  }

  add(call: Call): void {
    for (const { kind, name } of call.writes) {
      const calls = this.#writers[kind].get(name)
      if (calls === undefined) this.#writers[kind].set(name, [call])
      else if (calls.at(-1) !== call) insert(calls, call)
    }
  }

  /** Called when a write is settled, has lost its number, or will not be sent again. */
  remove(call: Call): void {
    for (const { kind, name } of call.writes) {
      const calls = this.#writers[kind].get(name)
      const at = calls?.indexOf(call) ?? -1
      if (calls === undefined || at === -1) continue
      // Empty the list even if it is dropped. A `Map`'s former tables still refer to it, and would keep the call alive
      // until the next full garbage collection; see `NumberMap`.
      if (at === 0) calls.shift()
      else calls.splice(at, 1)
      if (calls.length === 0) this.#writers[kind].delete(name)
    }
  }

  /**
   * Returns the sequence numbers that an attempt of `call` in `session` must name. Null if it has to wait, because they
   * are too many, or an earlier write still has its number in another session.
   */
  earlierSeqs(call: Call, session: OwnSession): number[] | null {
    const seqs: number[] = []
    const name = ({ petitionId: id }: Call) =>
      id?.session === session && (seqs.includes(id.seq) || seqs.push(id.seq) <= EARLIER_MAX)
    return call.writes.every((write) => this.#everyEarlier(write, call.id, name)) ? seqs : null
  }

  /** Whether a later write that has a number may rely on `call` to stay ahead of it. */
  isFollowed(call: Call): boolean {
    const { key: keys, increment: counters, prefix: prefixes } = this.#writers
    const hasLater = (calls: readonly Call[] | undefined) => (calls?.at(-1)?.id ?? 0) > call.id
    const anyHasLater = (writers: Writers) => [...writers.values()].some(hasLater)
    if (call.writes.length > 0 && anyHasLater(prefixes)) return true
    return call.writes.some(({ kind, name }) =>
      kind === 'prefix'
        ? anyHasLater(keys) || anyHasLater(counters)
        : hasLater(keys.get(name)) || (kind === 'key' && hasLater(counters.get(name))),
    )
  }

  /** Calls `visit` with each write that `write` of the call `id` must name, until that returns false. */
  #everyEarlier(write: KeyWrite, id: number, visit: (call: Call) => boolean): boolean {
    const { key: keys, increment: counters, prefix: prefixes } = this.#writers
    for (const [prefix, calls] of prefixes) {
      const overlaps = write.name.startsWith(prefix) || (write.kind === 'prefix' && prefix.startsWith(write.name))
      const last = overlaps ? lastBefore(calls, id) : undefined
      if (last !== undefined && !visit(last)) return false
    }
    if (write.kind !== 'prefix') return this.#everyEarlierAt(write.name, write.kind, id, visit)
    for (const writers of [keys, counters])
      for (const key of writers.keys())
        if (key.startsWith(write.name) && !this.#everyEarlierAt(key, 'key', id, visit)) return false
    return true
  }

  #everyEarlierAt(key: string, kind: 'key' | 'increment', id: number, visit: (call: Call) => boolean): boolean {
    const last = lastBefore(this.#writers.key.get(key), id)
    if (last !== undefined && !visit(last)) return false
    const increments = kind === 'key' ? this.#writers.increment.get(key) : undefined
    return increments?.every((call) => call.id >= id || call.id < (last?.id ?? 0) || visit(call)) ?? true
  }
}

const lastBefore = (calls: readonly Call[] | undefined, id: number): Call | undefined =>
  calls?.findLast((call) => call.id < id)

/** A write that has moved to the next session gets its number after later ones. */
function insert(calls: Call[], call: Call): void {
  const at = calls.findLastIndex(({ id }) => id <= call.id)
  if (at === calls.length - 1) calls.push(call)
  else if (calls[at] !== call) calls.splice(at + 1, 0, call)
}

drawable((draw) => {
  PREFIXES_MAX = draw('PREFIXES_MAX', PREFIXES_MAX)
})
