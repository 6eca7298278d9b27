import type { PastEntry } from '@paxon/citizen'
import { getQuestion, type KeyChange, KeyValueLaw, LawExecutor } from '@paxon/law'
import type { Decree } from '@paxon/synod'
import { readJson } from '../world/law.ts'

/** One key, or all keys with a prefix. */
export type Keys = { readonly key: string } | { readonly prefix: string }

export const isWithin = (keys: Keys, key: string): boolean =>
  'key' in keys ? key === keys.key : key.startsWith(keys.prefix)

/** The true history of keys and locks, obtained by replaying all decrees. */
export class Replay {
  readonly last: number
  private readonly changes: KeyChange[] = []
  private readonly byKey = new Map<string, KeyChange[]>()
  private readonly byKeys = new Map<string, readonly KeyChange[]>()
  private readonly lifetimes = new Map<KeyChange, PastEntry['lifetime']>()
  private readonly holders = new Map<string, { readonly version: number; readonly tokens: readonly number[] }[]>()

  /** @param level the feature level of the founding */
  constructor(decrees: readonly Decree[], level: number) {
    const law = new KeyValueLaw()
    const executor = new LawExecutor(law, { seats: [], alpha: 1, level })
    law.onChanges = (version, changes) => {
      for (const change of changes) {
        if ('key' in change) {
          this.changes.push(change)
          append(this.byKey, change.key, change)
        } else append(this.holders, change.lock, { version, tokens: change.holders.map(({ token }) => token) })
      }
    }
    for (const [index, decree] of decrees.entries()) {
      const before = this.changes.length
      executor.apply(index + 1, decree)
      for (const change of this.changes.slice(before)) {
        const { lease, ttlMs } = readJson<{ lease?: number; ttlMs?: number }>(law.query(getQuestion(change.key)))
        this.lifetimes.set(change, lease !== undefined ? 'lease' : ttlMs !== undefined ? 'ttl' : 'permanent')
      }
    }
    this.last = decrees.length
  }

  /** Returns the changes of `keys`, oldest first. */
  changesOf(keys: Keys): readonly KeyChange[] {
    if ('key' in keys) return this.byKey.get(keys.key) ?? []
    return this.byKeys.getOrInsertComputed(keys.prefix, () => this.changes.filter(({ key }) => isWithin(keys, key)))
  }

  /** Returns the decrees that set `key` to `value`, or deleted it if `value` is null. */
  writesOf(key: string, value: string | null): number[] {
    return this.changesOf({ key }).flatMap((change) => (change.value === value ? [change.version] : []))
  }

  valueAfter(decree: number, key: string): string | null {
    return this.changesOf({ key }).findLast(({ version }) => version <= decree)?.value ?? null
  }

  /** Returns the last write of each key that exists after `decree`. */
  stateAfter(decree: number, keys: Keys): Map<string, KeyChange> {
    const state = new Map<string, KeyChange>()
    for (const change of this.changesOf(keys)) {
      if (change.version > decree) break
      if (change.value === null) state.delete(change.key)
      else state.set(change.key, change)
    }
    return state
  }

  lifetimeOf(write: KeyChange): PastEntry['lifetime'] | undefined {
    return this.lifetimes.get(write)
  }

  /** Whether `keys` had exactly these entries after `decree`. */
  hadState(decree: number, keys: Keys, entries: ReadonlyMap<string, string>): boolean {
    const state = this.stateAfter(decree, keys)
    return state.size === entries.size && [...state].every(([key, { value }]) => entries.get(key) === value)
  }

  wasHeldAfter(decree: number, lock: string, token: number): boolean {
    return (
      this.holders
        .get(lock)
        ?.findLast(({ version }) => version <= decree)
        ?.tokens.includes(token) ?? false
    )
  }
}

function append<T>(lists: Map<string, T[]>, key: string, item: T): void {
  lists.getOrInsert(key, []).push(item)
}
