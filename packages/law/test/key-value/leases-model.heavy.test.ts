import * as fc from 'fast-check'
import type { Change, Condition, TransactOperation } from '../../src/index.ts'
import { Store } from './store.ts'

/** Keys, leases and locks as lists that are searched from the start. It shares no code with the law. */
class NaiveStore {
  keys: { key: string; value: string; version: number; lease: number }[] = []
  leases: number[] = []
  places: { lock: string; lease: number; permits: number; value: string; token: number | null; since: number }[] = []

  find = (key: string) => this.keys.find((each) => each.key === key)
  at = (lock: string) => this.places.filter((place) => place.lock === lock)
  holders = (lock: string) => this.at(lock).filter(({ token }) => token !== null)
  waiting = (lock: string) => this.at(lock).filter(({ token }) => token === null)
  permits = (lock: string) => Math.min(...this.at(lock).map(({ permits }) => permits))

  put(key: string, value: string, version: number, lease: number): void {
    this.keys = [...this.keys.filter((each) => each.key !== key), { key, value, version, lease }]
  }

  remove(isRemoved: (key: string, lease: number) => boolean): number {
    const before = this.keys.length
    this.keys = this.keys.filter(({ key, lease }) => !isRemoved(key, lease))
    return before - this.keys.length
  }

  /** Grants a lock to the first who waits, once for a decree. */
  grant(lock: string, number: number): void {
    const [first] = this.waiting(lock)
    const holders = this.holders(lock)
    if (first === undefined || holders.length >= this.permits(lock) || holders.some((each) => each.token === number))
      return
    first.token = number
    first.since = 100 * number
    this.places = [...this.places.filter((place) => place !== first), first]
  }

  leave(lock: string, lease: number, number: number): boolean {
    const place = this.at(lock).find((each) => each.lease === lease)
    this.places = this.places.filter((each) => each !== place)
    if (place !== undefined) this.grant(lock, number)
    return place !== undefined
  }

  end(lease: number, number: number): boolean {
    if (!this.leases.includes(lease)) return false
    this.leases = this.leases.filter((each) => each !== lease)
    const locks = this.places.filter((place) => place.lease === lease).map(({ lock }) => lock)
    for (const lock of locks) this.leave(lock, lease, number)
    this.remove((_, of) => of === lease)
    return true
  }

  lock(lock: string, lease: number, permits: number, value: string, wait: boolean, number: number): unknown {
    if (!this.leases.includes(lease)) return { refused: `lease ${lease} has ended` }
    const answer = () => {
      const place = this.at(lock).find((each) => each.lease === lease)
      if (place === undefined) return null
      if (place.token !== null) return { token: place.token }
      return { token: null, waiting: this.waiting(lock).indexOf(place) + 1 }
    }
    const before = answer()
    if (before !== null) return before
    const isFree = this.waiting(lock).length === 0 && this.holders(lock).length < Math.min(permits, this.permits(lock))
    if (!wait && !isFree) return { token: null }
    this.places.push({ lock, lease, permits, value, token: null, since: 0 })
    this.grant(lock, number)
    return answer()
  }

  transact(conditions: readonly Condition[], then: Ops, otherwise: Ops, number: number): unknown {
    const ok = conditions.every((condition) => {
      if ('held' in condition) return this.holders(condition.held).some(({ token }) => token === condition.token)
      const there = this.find(condition.key)
      return 'is' in condition ? (there?.value ?? null) === condition.is : there?.version === condition.version
    })
    const before = this.keys
    const results: unknown[] = []
    for (const operation of ok ? then : otherwise) {
      if ('put' in operation) {
        const { put, value, lease = 0 } = operation
        if (lease !== 0 && !this.leases.includes(lease)) {
          this.keys = before
          return { refused: `lease ${lease} has ended` }
        }
        this.put(put, value, number, lease)
        results.push({ version: number })
      } else if ('get' in operation) {
        const there = this.find(operation.get)
        results.push({ value: there?.value ?? null, version: there?.version ?? null })
      } else if ('delete' in operation) results.push({ deleted: this.remove((key) => key === operation.delete) > 0 })
      else if ('deletePrefix' in operation)
        results.push({ deleted: this.remove((key) => key.startsWith(operation.deletePrefix)), more: false })
    }
    return { ok, results }
  }
}
type Ops = readonly TransactOperation[]

const LOCKS = ['l', 'm']
const anyKey = fc.constantFrom('a', 'a/1', 'a/2', 'b')
const anyValue = fc.constantFrom('', 'x', 'y')
const anyNumber = fc.integer({ min: 1, max: 12 })
/** Nearly always one that lives: the same numbers are used for tokens, versions and leases, to meet often. */
const anyLease = fc.integer({ min: 1, max: 6 })
const anyOperation: fc.Arbitrary<TransactOperation> = fc.oneof(
  fc.record({ put: anyKey, value: anyValue }),
  fc.record({ put: anyKey, value: anyValue, lease: anyLease }),
  fc.record({ delete: anyKey }),
  fc.record({ deletePrefix: anyKey }),
  fc.record({ get: anyKey }),
)
const anyCondition: fc.Arbitrary<Condition> = fc.oneof(
  fc.record({ key: anyKey, is: fc.option(anyValue) }),
  fc.record({ key: anyKey, version: anyNumber }),
  fc.record({ held: fc.constantFrom(...LOCKS), token: anyNumber }),
)
const lock = fc.constantFrom(...LOCKS)
const anyStep = fc.oneof(
  fc.record({ op: fc.constant('put'), key: anyKey, value: anyValue, lease: fc.option(anyLease, { nil: undefined }) }),
  fc.record({ op: fc.constant('lease') }),
  fc.record({ op: fc.constant('end'), lease: anyLease }),
  fc.record({ op: fc.constant('expire'), leases: fc.uniqueArray(anyLease, { maxLength: 3 }) }),
  {
    weight: 4,
    arbitrary: fc.record({
      op: fc.constant('lock'),
      lock,
      lease: anyLease,
      permits: fc.constantFrom(1, 2, 2, 3),
      value: anyValue,
      wait: fc.constantFrom(true, true, false),
    }),
  },
  { weight: 2, arbitrary: fc.record({ op: fc.constant('unlock'), lock, lease: anyLease }) },
  {
    weight: 2,
    arbitrary: fc.record({
      op: fc.constant('transact'),
      if: fc.array(anyCondition, { maxLength: 2 }),
      then: fc.array(anyOperation, { maxLength: 4 }),
      else: fc.array(anyOperation, { maxLength: 2 }),
    }),
  },
)

/** What somebody knows who hears of all changes. */
function fold(seen: Map<string, unknown>, changes: readonly Change[]): void {
  for (const change of changes) {
    if ('lock' in change) seen.set(`lock ${change.lock}`, change.holders)
    else if (change.value === null) seen.delete(change.key)
    else seen.set(change.key, [change.value, change.version])
  }
}

const stateOf = (store: Store, seen: ReadonlyMap<string, unknown>) => ({
  list: store.list(),
  locks: LOCKS.map(store.stateOf),
  leases: Array.from(store.law.leasesFrom(1), ({ lease }) => lease),
  isUnfinished: store.law.isUnfinished,
  seenKeys: [...seen].filter(([key]) => !key.startsWith('lock ')).sort(([a], [b]) => (a < b ? -1 : 1)),
  seenLocks: LOCKS.map((lock) => seen.get(`lock ${lock}`) ?? []),
})

function stateOfNaive(naive: NaiveStore, number: number): ReturnType<typeof stateOf> {
  const keys = naive.keys.toSorted((a, b) => (a.key < b.key ? -1 : 1))
  const isFree = (lock: string) => naive.waiting(lock).length > 0 && naive.holders(lock).length < naive.permits(lock)
  return {
    list: { entries: keys.map(({ key, value, version }) => [key, value, version]), next: null },
    locks: LOCKS.map((lock) => ({
      time: 100 * number,
      permits: naive.at(lock).length === 0 ? null : naive.permits(lock),
      holders: naive.holders(lock).map(({ lease, token, value, since }) => ({ lease, token, value, since })),
      waiting: naive.waiting(lock).map(({ lease, value }) => ({ lease, value })),
    })),
    leases: naive.leases,
    isUnfinished: LOCKS.some(isFree),
    seenKeys: keys.map(({ key, value, version }) => [key, [value, version]]),
    seenLocks: LOCKS.map((lock) => naive.holders(lock).map(({ lease, token, value }) => ({ token, value, lease }))),
  }
}

test('as a naive store that searches lists; restored from a snapshot at any decree; changes add up to the state', async () => {
  await fc.assert(
    fc.property(fc.array(anyStep, { minLength: 5, maxLength: 50 }), fc.nat(50), (steps, restartAt) => {
      let store = new Store()
      const naive = new NaiveStore()
      const seen = new Map<string, unknown>()
      // So that most steps find a lease.
      for (let i = 0; i < 4; i++) naive.leases.push(store.lease())
      for (const [index, step] of steps.entries()) {
        const number = store.number + 1
        if ('key' in step) {
          const { key, value, lease } = step
          const isRefused = lease !== undefined && !naive.leases.includes(lease)
          const answer = isRefused ? { refused: `lease ${lease} has ended` } : { version: number }
          if (!isRefused) naive.put(key, value, number, lease ?? 0)
          expect(store.put(key, value, lease)).toEqual(answer)
        } else if ('then' in step) {
          expect(store.transact(step)).toEqual(naive.transact(step.if, step.then, step.else, number))
        } else if ('permits' in step) {
          const { lock, lease, permits, value, wait } = step
          expect(store.lock(lock, lease, step)).toEqual(naive.lock(lock, lease, permits, value, wait, number))
        } else if ('lock' in step) {
          expect(store.unlock(step.lock, step.lease)).toEqual({ released: naive.leave(step.lock, step.lease, number) })
        } else if ('leases' in step) {
          expect(store.expire(...step.leases)).toEqual(step.leases.filter((lease) => naive.end(lease, number)))
          for (const lock of LOCKS) naive.grant(lock, number)
        } else if ('lease' in step) {
          expect(store.end(step.lease)).toEqual({ ended: naive.end(step.lease, number) })
        } else naive.leases.push(store.lease())

        for (const [of, changes] of store.told.splice(0)) {
          expect([of, new Set(changes.map((change) => JSON.stringify(change))).size]).toEqual([number, changes.length])
          fold(seen, changes)
        }
        // One comparison for each decree, since that takes most of the time.
        expect(stateOf(store, seen)).toEqual(stateOfNaive(naive, number))

        if (index === restartAt) {
          const restored = new Store()
          restored.law.restore(store.law.snapshot())
          restored.number = store.number
          expect(restored.law.snapshot()).toEqual(store.law.snapshot())
          store = restored
        }
      }
      // What was restored at any decree has the same state in the end, and so has a copy.
      const last = new Store()
      last.law.restore(store.law.snapshot())
      expect(last.law.snapshot()).toEqual(store.law.copy().snapshot())
    }),
    { numRuns: 60 },
  )
})
