import {
  DELETED_MAX,
  type KeyBounds,
  type Operation,
  PERMITS_MAX,
  type Transact,
  type TransactOperation,
} from '@paxon/law'

export interface Entry {
  readonly value: string
  readonly version: number
  readonly lease: number | null
  /** The key's time to live, and the decree that has set it. */
  readonly ttl: { readonly ms: number; readonly from: number } | null
}

/** A holder of a lock, or a waiter. */
export interface Place {
  readonly lease: number
  readonly value: string
  readonly permits: number
  readonly shared: boolean
}
export type Holder = Place & { readonly token: number }

export interface Lock {
  readonly holders: readonly Holder[]
  readonly waiting: readonly Place[]
}

export type Transaction = Partial<Pick<Transact, 'if' | 'else'>> & Pick<Transact, 'then'>

interface Compared {
  readonly key: string
  readonly is?: string | null
  readonly version?: number
  readonly below?: number | undefined
  readonly above?: number | undefined
}

/** What a transaction answers and writes. A deleted key has null. */
export interface Evaluated {
  readonly ok: boolean
  readonly results: readonly object[]
  readonly writes: ReadonlyMap<string, Entry | null>
}

/** Stands for any refusal, since the model does not know the law's texts. */
export const REFUSED = { refused: true } as const
const FAILED_TRY = { token: null } as const
const FREE: Lock = { holders: [], waiting: [] }

/** The values that things have had, each from some decree on. */
export class Versions<Name, Value> {
  private readonly all = new Map<Name, { readonly from: number; readonly value: Value | null }[]>()
  private readonly changed = new Map<number, Map<Name, Value | null>>()

  after(decree: number, name: Name): Value | null {
    return this.of(name).findLast(({ from }) => from <= decree)?.value ?? null
  }

  of(name: Name): readonly { readonly from: number; readonly value: Value | null }[] {
    return this.all.get(name) ?? []
  }

  allAfter(decree: number): [Name, Value][] {
    return [...this.all.keys()].flatMap((name) => {
      const value = this.after(decree, name)
      return value === null ? [] : [[name, value] satisfies [Name, Value]]
    })
  }

  changedBy(decree: number): ReadonlyMap<Name, Value | null> {
    return this.changed.get(decree) ?? new Map()
  }

  set(decree: number, name: Name, value: Value | null): void {
    this.all.set(name, [...this.of(name).filter(({ from }) => from < decree), { from: decree, value }])
    this.changed.getOrInsertComputed(decree, () => new Map()).set(name, value)
  }
}

/**
 * The built-in store as the manual describes it, written without the law's code and without regard to speed. It keeps
 * every past state. It has no clock and counts no memory, so it is told which keys and leases expire.
 */
export class StoreModel {
  readonly keys = new Versions<string, Entry>()
  readonly locks = new Versions<string, Lock>()
  /** The TTL of each live lease. */
  readonly leases = new Versions<number, number>()
  /** The holders whose lock was freed or stolen. */
  readonly taken: (Holder & { readonly lock: string; readonly decree: number })[] = []
  /** The operations that were not refused, by decree. */
  readonly operations = new Map<number, Operation>()
  /** The leases that were begun with a handle, by handle. */
  private readonly handles = new Map<number, number>()
  /** For each tagged request for a lock, by the tag's id: its lease, and the decree of its last attempt. */
  private readonly tagged = new Map<string, { readonly lease: number; readonly askedIn: number }>()
  /** The last decree in which a tagged request has given up its lock. */
  private givenUpIn = 0
  private readonly texts = new Map<number, string>()

  /** Returns the decrees whose operation has any of these parts in its JSON, apart from its conditions. */
  decreesWith(parts: readonly string[]): number[] {
    return [...this.texts].flatMap(([decree, text]) => (parts.some((part) => text.includes(part)) ? [decree] : []))
  }

  /** Returns the keys of a range in their order. Simulated programs use only keys whose order is that of UTF-16. */
  rangeAfter(decree: number, { prefix = '', from = '', to }: KeyBounds): { key: string; version: number }[] {
    return this.keys
      .allAfter(decree)
      .filter(([key]) => key.startsWith(prefix) && key >= from && (to === undefined || key < to))
      .map(([key, { version }]) => ({ key, version }))
      .sort((a, b) => (a.key < b.key ? -1 : 1))
  }

  lockAfter(decree: number, name: string): Lock {
    return this.locks.after(decree, name) ?? FREE
  }

  /**
   * Applies an operation, and returns its answer; null for one whose answer the model cannot know.
   * @param decreeOf returns the decree of an earlier write of the same session
   */
  apply(decree: number, operation: Operation, decreeOf: (seq: number) => number | undefined): object | null {
    const answer = this.answerTo(decree, operation, decreeOf)
    if (answer === REFUSED) return answer
    this.operations.set(decree, operation)
    this.texts.set(decree, JSON.stringify({ ...operation, if: undefined }))
    return answer
  }

  /** Applies an attempt of a tagged request for a lock, or its withdrawal, and returns the answer. */
  applyTagged(decree: number, id: string, asked: Extract<Operation, { op: 'acquire' | 'end' }>): object | null {
    const known = this.tagged.get(id)
    if (asked.op === 'end') {
      const holds = this.locks
        .allAfter(decree)
        .some(([, { holders }]) => holders.some((one) => one.lease === asked.lease))
      const isLatest = known?.lease === asked.lease && known.askedIn === asked.askedIn
      if (holds || !isLatest || !this.end(decree, asked.lease)) return { ended: false }
      this.tagged.delete(id)
      this.givenUpIn = decree
      return { ended: true }
    }
    if (known !== undefined) {
      const { lease, askedIn } = known
      this.tagged.set(id, { lease, askedIn: decree })
      return { ...REFUSED, decree: lease, askedIn, answer: { lease } }
    }
    if (!asked.wait && !isFreeFor(this.lockAfter(decree, asked.lock), { ...asked, lease: decree })) {
      this.givenUpIn = decree
      return FAILED_TRY
    }
    this.tagged.set(id, { lease: decree, askedIn: decree })
    // The caller of an attempt that is this late may have been told that its request is over.
    const isLate = (asked.seen ?? decree) < this.givenUpIn
    return this.apply(decree, isLate ? { op: 'lease', ttl: asked.ttl } : asked, () => undefined)
  }

  private answerTo(decree: number, asked: Operation, decreeOf: (seq: number) => number | undefined): object | null {
    const write = (transaction: Transaction, answerOf: (evaluated: Evaluated) => object | undefined) => {
      const evaluated = this.evaluate(decree, transaction, decreeOf)
      for (const [key, entry] of evaluated?.writes ?? []) this.keys.set(decree, key, entry)
      return (evaluated && answerOf(evaluated)) ?? REFUSED
    }
    switch (asked.op) {
      case 'put': {
        const lease = 'lease' in asked && { lease: asked.lease }
        return write({ then: [{ put: asked.key, value: asked.value, ...lease }] }, ({ results }) => results[0])
      }
      case 'delete':
        return write({ then: [{ delete: asked.key }] }, ({ results }) => results[0])
      case 'cas': {
        const { key, to } = asked
        const has = 'ifVersion' in asked ? { version: asked.ifVersion } : { is: 'if' in asked ? asked.if : null }
        const swap = { if: [{ key, ...has }], then: [{ put: key, value: to }, { get: key }], else: [{ get: key }] }
        return write(swap, ({ ok, results }) => ({ ok, ...results.at(-1) }))
      }
      case 'limit':
      case 'limitPrefix':
      case 'limitRecords':
        return null
      case 'lease':
        this.leases.set(decree, decree, asked.ttl)
        return { lease: decree }
      case 'acquire': {
        if (asked.handle !== undefined) this.handles.set(asked.handle, decree)
        const answer = this.request(decree, { ...asked, op: asked.shared ? 'share' : 'lock', lease: decree })
        if (answer === FAILED_TRY) return answer
        this.leases.set(decree, decree, asked.ttl)
        return { lease: decree, ...answer }
      }
      case 'abandon':
        return { ended: this.end(decree, this.handles.get(asked.handle) ?? 0) }
      case 'end':
        return { ended: this.end(decree, asked.lease) }
      case 'lock':
      case 'share':
      case 'steal':
        return this.leases.after(decree, asked.lease) === null ? REFUSED : this.request(decree, asked)
      case 'unlock':
        return { released: this.leave(decree, asked.lock, asked.lease) }
      case 'free':
      case 'freeToken': {
        const named = this.lockAfter(decree, asked.lock).holders.filter(
          ({ lease, token }) => token === asked.token && (asked.op === 'freeToken' || lease === asked.lease),
        )
        const freed = named.length === 1 || (named.length > 1 && asked.op === 'freeToken' && asked.all)
        for (const holder of freed ? named : []) {
          this.taken.push({ ...holder, lock: asked.lock, decree })
          this.leave(decree, asked.lock, holder.lease)
        }
        return asked.op === 'free' ? { freed } : { freed, holders: named.length }
      }
      default:
        return write(asked, ({ ok, results }) => ({ ok, results }))
    }
  }

  /** Works out what a transaction would do as `decree`, without changing anything. @returns null if it is refused */
  evaluate(decree: number, asked: Transaction, decreeOf?: (seq: number) => number | undefined): Evaluated | null {
    const writes = new Map<string, Entry | null>()
    const get = (key: string) => (writes.has(key) ? (writes.get(key) ?? null) : this.keys.after(decree - 1, key))
    const remove = (key: string) => {
      const existed = get(key) !== null
      if (this.keys.after(decree - 1, key) === null) writes.delete(key)
      else writes.set(key, null)
      return existed
    }
    const holds = (condition: Transact['if'][number]): boolean | null => {
      if ('held' in condition)
        return this.lockAfter(decree - 1, condition.held).holders.some(({ token }) => token === condition.token)
      if ('count' in condition) {
        const versions = this.rangeAfter(decree - 1, condition).map(({ version }) => version)
        return versions.length === condition.count && Math.max(0, ...versions) === condition.newest
      }
      const entry = get(condition.key)
      if ('after' in condition) return entry !== null && entry.version === decreeOf?.(condition.after)
      const { is, version, below = Number.POSITIVE_INFINITY, above = Number.NEGATIVE_INFINITY }: Compared = condition
      if (is !== undefined) return (entry?.value ?? null) === is
      if (version !== undefined) return entry?.version === version
      const count = countOf(entry)
      return count === null ? null : count < below && count > above
    }
    const ttlOf = (ms: number | undefined) => (ms === undefined ? null : { ms, from: decree })
    let deletable = DELETED_MAX
    const run = (step: TransactOperation): object | null => {
      if ('get' in step) return shown(get(step.get))
      if ('delete' in step) return { deleted: remove(step.delete) }
      if ('deletePrefix' in step) {
        const names = new Set([...this.keys.allAfter(decree - 1).map(([key]) => key), ...writes.keys()])
        const all = [...names].filter((key) => key.startsWith(step.deletePrefix) && get(key) !== null).sort()
        const deleted = all.slice(0, deletable).filter(remove).length
        deletable -= deleted
        return { deleted, more: deleted < all.length }
      }
      if ('put' in step) {
        const old = get(step.put)
        if (step.lease !== undefined && this.leases.after(decree - 1, step.lease) === null) return null
        const lease = (step.keepLease ? old?.lease : step.lease) ?? null
        const ttl = step.keepTtl ? (old?.ttl ?? null) : ttlOf(step.ttlMs)
        writes.set(step.put, { value: step.value, version: decree, lease, ttl })
        return { version: decree }
      }
      const old = get(step.increment)
      const value = (countOf(old) ?? Number.NaN) + (step.by ?? 1)
      if (!Number.isSafeInteger(value)) return null
      const entry = { lease: null, ttl: ttlOf(step.ttlMs), ...old, value: `${value}`, version: decree }
      writes.set(step.increment, entry)
      return { ...shown(entry), value }
    }
    const failed = (asked.if ?? []).map(holds).find((each) => each !== true)
    if (failed === null) return null
    const results = (failed === undefined ? asked.then : (asked.else ?? [])).map(run)
    return results.every((result) => result !== null) ? { ok: failed === undefined, results, writes } : null
  }

  /** Ends a lease with its keys and locks. @returns whether it was alive */
  end(decree: number, lease: number): boolean {
    if (this.leases.after(decree, lease) === null) return false
    this.leases.set(decree, lease, null)
    for (const [name] of this.locks.allAfter(decree)) this.leave(decree, name, lease)
    for (const [key, entry] of this.keys.allAfter(decree)) if (entry.lease === lease) this.keys.set(decree, key, null)
    return true
  }

  private request(decree: number, asked: Extract<Operation, { op: 'lock' | 'share' | 'steal' }>): object {
    const { lock: name, lease, value } = asked
    const shared = asked.op === 'share'
    const place = { lease, value, shared, permits: asked.op === 'lock' ? asked.permits : shared ? PERMITS_MAX : 1 }
    const { holders, waiting } = this.lockAfter(decree, name)
    const had = [...holders, ...waiting].find((each) => each.lease === lease)
    if (asked.op === 'steal') {
      if (!holders.some((each) => each === had && each.permits === 1)) {
        for (const holder of holders) if (holder !== had) this.taken.push({ ...holder, lock: name, decree })
        const others = waiting.filter((each) => each !== had)
        this.locks.set(decree, name, { holders: [{ ...place, token: decree }], waiting: others })
      }
    } else if (had !== undefined) {
      if (had.shared !== shared) return REFUSED
    } else {
      if (!asked.wait && !isFreeFor({ holders, waiting }, place)) return FAILED_TRY
      this.grant(decree, name, { holders, waiting: [...waiting, place] })
    }
    const now = this.lockAfter(decree, name)
    const token = now.holders.find((each) => each.lease === lease)?.token ?? null
    return token === null ? { token, waiting: now.waiting.findIndex((each) => each.lease === lease) + 1 } : { token }
  }

  private leave(decree: number, name: string, lease: number): boolean {
    const { holders, waiting } = this.lockAfter(decree, name)
    const isOther = (place: Place) => place.lease !== lease
    if ([...holders, ...waiting].every(isOther)) return false
    this.grant(decree, name, { holders: holders.filter(isOther), waiting: waiting.filter(isOther) })
    return true
  }

  /** Stores a lock after granting it to those who may have it. Each writer needs a decree of its own as its token. */
  grant(decree: number, name: string, lock: Lock): void {
    const [first, ...waiting] = lock.waiting
    if (first === undefined || !mayGrant(lock) || (!first.shared && lock.holders.some(({ token }) => token === decree)))
      return this.locks.set(decree, name, lock.holders.length + lock.waiting.length === 0 ? null : lock)
    this.grant(decree, name, { holders: [...lock.holders, { ...first, token: decree }], waiting })
  }
}

/** How many may hold a lock: the smallest number that a holder or a waiter has given, unless readers hold it. */
export const permitsOf = ({ holders, waiting }: Lock): number =>
  holders[0]?.shared ? PERMITS_MAX : Math.min(...[...holders, ...waiting].map(({ permits }) => permits))

/** Whether the first waiter may have the lock. */
export function mayGrant(lock: Lock): boolean {
  const [[holder], [first]] = [lock.holders, lock.waiting]
  if (first === undefined || holder === undefined) return first !== undefined
  return holder.shared === first.shared && lock.holders.length < permitsOf(lock)
}

const isFreeFor = ({ holders, waiting }: Lock, place: Place): boolean =>
  waiting.length === 0 && mayGrant({ holders, waiting: [place] })

const countOf = (entry: Entry | null): number | null =>
  entry === null ? 0 : /^-?\d+$/.test(entry.value) ? Number(entry.value) : null

/** A key as a read shows it. The model knows only whether there is a remaining time. */
export const shown = (entry: Entry | null): object =>
  entry === null
    ? { value: null, version: null }
    : { value: entry.value, version: entry.version, ...(entry.ttl !== null && { ttlMs: true }) }

/** Returns a text that is equal for equal answers, whatever the order of their fields and their remaining times. */
export const textOfAnswer = (answer: unknown): string =>
  JSON.stringify(answer, (name, value: unknown) => {
    if (name === 'ttlMs' || name === 'refused') return value === undefined ? undefined : true
    if (value instanceof Map) return [...value].sort(byName)
    const isRecord = typeof value === 'object' && value !== null && !Array.isArray(value)
    return isRecord ? Object.fromEntries(Object.entries(value).sort(byName)) : value
  })

export const byName = ([a]: readonly [string, unknown], [b]: readonly [string, unknown]): number => (a < b ? -1 : 1)

/** @returns null if `got` equals `right` by {@link textOfAnswer}, and otherwise both */
export function difference(got: unknown, right: unknown): string | null {
  const [is, ought] = [textOfAnswer(got), textOfAnswer(right)]
  return is === ought ? null : `${is?.slice(0, 600)} instead of ${ought?.slice(0, 600)}`
}
