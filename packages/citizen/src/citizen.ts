/// <reference lib="esnext.disposable" preserve="true" />
import type { DefinedLaw, KeyChange, StepName } from '@paxon/law'
import type { TlsTrust } from '@paxon/messenger'
import { type ClientsQuestion, checkOptionsOf, type ParliamentError, type PriestStatus } from '@paxon/wire'
import { accountLimitsOf, accountsOf } from './accounts/account-calls.ts'
import type { Accounts } from './accounts/accounts.ts'
import type { Caller } from './calls/caller.ts'
import { closedError } from './errors.ts'
import type { StandardSchema } from './json/json-codec.ts'
import { JsonKeys, type JsonOptions } from './json/json-keys.ts'
import { type AtomicallyOptions, atomically } from './keys/atomically.ts'
import type { Tx } from './keys/attempt.ts'
import { type ExpireOptions, expire } from './keys/expire.ts'
import type { WriteOptions } from './keys/fence.ts'
import { deleteKey, get } from './keys/get-and-delete.ts'
import type { Lease } from './keys/lease.ts'
import {
  type Entry,
  type KeyEntry,
  type KeyRange,
  type ListOptions,
  list,
  type Page,
  type PageOptions,
  page,
} from './keys/list.ts'
import {
  limitMemory,
  limitPrefix,
  limitRecords,
  type MemoryLimited,
  type PrefixLimited,
  type RecordsLimited,
} from './keys/memory-limit.ts'
import { noteGet } from './keys/plain-reads.ts'
import {
  deletePrefix,
  type PrefixDeleted,
  type PutAll,
  type PutAllOptions,
  putAll,
  writeAll,
} from './keys/put-all-and-delete-prefix.ts'
import {
  type CasChange,
  cas,
  type Incremented,
  type IncrementOptions,
  increment,
  put,
  type Swapped,
} from './keys/put-cas-increment.ts'
import type { Deleted, Got, Put } from './keys/results.ts'
import { type Transacted, type TransactRequest, type TransactStep, transact } from './keys/transactions.ts'
import { type Change, type Updated, type UpdateOptions, update } from './keys/updates.ts'
import { unchanged } from './keys/write.ts'
import type { KeyTtl, PutOptions } from './keys/write-options.ts'
import { type ConsumeOptions, type Consuming, consume } from './lasting/consume.ts'
import { type LeadOptions, lead } from './lasting/lead.ts'
import { type Registration, register } from './lasting/register.ts'
import type { LastingOptions } from './lasting/retry-loop.ts'
import type { LawClient } from './law-client.ts'
import type { HeldLock } from './locks/held-lock.ts'
import type { Leader } from './locks/leaders.ts'
import { type LeaseOptions, leaseWishFrom } from './locks/lease-renewer.ts'
import type { LockOptions } from './locks/lock-option-checks.ts'
import {
  type Freed,
  freeLock,
  type ListedLock,
  type LockStatus,
  listLocks,
  lockStatus,
  type WhoseLock,
} from './locks/lock-status.ts'
import { type OnceWork, type RanOnce, type RunOnceOptions, runOnce } from './locks/run-once.ts'
import type { WebLocks } from './locks/web-locks.ts'
import {
  type HeldLocks,
  type UntypedName,
  type UntypedWork,
  underLock,
  underLocks,
  type Work,
} from './locks/work-under-locks.ts'
import type { Watched } from './options.ts'
import {
  type CallOptions,
  type CitizenOptions,
  checkCall,
  checkSignal,
  type InquiryOptions,
  OF_CITIZEN,
  optionsFrom,
  type UrlOptions,
} from './options.ts'
import { endInOrder, type Parts, partsFor, webLocksOf } from './parts.ts'
import { type Inquired, inquire, type Proposed, propose } from './raw-calls.ts'
import { type ChangeRollOptions, OF_ROLL_CHANGE, type RollStatus, type RollWish } from './roll-requests.ts'
import type { HistoryOptions, KeyHistory } from './watches/history.ts'
import type { Mirror, MirrorOptions } from './watches/mirror.ts'
import type { PastEntry, PastOptions } from './watches/past.ts'
import { type WaitForOptions, waitFor } from './watches/wait-for.ts'
import type { LockEvent, Watching, WatchOptions } from './watches/watch.ts'
import type { WatchEvent } from './watches/watch-event.ts'
import { yielding, yieldingItems } from './yielding.ts'

/**
 * A client of a parliament, for Node and browsers. Share one instance across your program. It needs to reach only one
 * priest, and fails over to another automatically. Calls are retried until their deadline, and a retried write is still
 * applied only once. No answer shows an older state than an earlier answer did.
 *
 * Calls reject with a `ParliamentError`, whose `code` says what went wrong. Its `outcome` is `none` if the call has
 * changed nothing and never will, and `unknown` if it may have taken effect or still may. An invalid argument, a
 * misspelt option, or a condition outside of `cas` and `transact` gives `BAD_REQUEST`.
 * @example const citizen = await Citizen.connect(process.env.PARLIAMENT_URL)
 * await citizen.put('colour', 'green')
 * console.log((await citizen.get('colour')).value) // → green
 * citizen.close()
 */
export class Citizen implements Record<StepName, unknown> {
  readonly #parts: Parts
  /** Handles the program's new calls. Replaced by a closed `Caller` when a graceful shutdown begins. */
  #calls: Caller
  #webLocks: WebLocks | null = null
  #disposed: Promise<void> | null = null

  /**
   * Creates a citizen that connects on its first call. Use {@link Citizen.connect} to find out immediately whether the
   * parliament is reachable.
   * @throws ParliamentError `USAGE` for a missing or invalid URL, address or parliament id, a secret that is too short,
   * or a web page that cannot authenticate with a secret; `BAD_REQUEST` for any other invalid or misspelt option
   */
  constructor(url: string | { readonly href: string } | undefined, options?: UrlOptions)
  constructor(options: CitizenOptions)
  constructor(first: string | { readonly href: string } | undefined | CitizenOptions, options?: UrlOptions) {
    this.#parts = partsFor(optionsFrom(first, options))
    this.#calls = this.#parts.calls
  }

  /**
   * Creates a citizen and waits until it is connected to a priest.
   * @param url the output of `parliament url`, or addresses such as `ws://127.0.0.1:4701`, as a string or a `URL`. A
   * browser ignores the CA certificates in it, and trusts its own.
   * @param options `signal` aborts only the connecting; `deadlineMs` applies to this call and to later ones
   * @returns a citizen that is ready for calls
   * @throws ParliamentError `UNREACHABLE` if no priest answers before the deadline. Without waiting for the deadline:
   * `WRONG_SECRET`; `WRONG_PARLIAMENT` if the `parliament` option does not match; `OVERLOADED` (in a browser
   * `UNREACHABLE`) if the priests are at their client limit; `USAGE` or `BAD_REQUEST` for a missing or invalid URL or
   * invalid options
   * @example const citizen = await Citizen.connect(process.env.PARLIAMENT_URL)
   */
  static connect(
    url: string | { readonly href: string } | undefined,
    options?: UrlOptions & CallOptions,
  ): Promise<Citizen>
  static connect(options: CitizenOptions & CallOptions): Promise<Citizen>
  static async connect(
    first: string | { readonly href: string } | undefined | (CitizenOptions & CallOptions),
    more?: UrlOptions & CallOptions,
  ): Promise<Citizen> {
    const options = optionsFrom(first, more)
    checkOptionsOf('a Citizen', options, { ...OF_CITIZEN, signal: true })
    const { signal, ...ofCitizen } = options
    checkSignal(signal)
    const citizen = new Citizen(ofCitizen)
    try {
      await citizen.#calls.connect(options)
      return citizen
    } catch (error) {
      citizen.close()
      throw error
    }
  }

  /**
   * Whether this citizen can reach a working majority. False before it connects, after {@link close}, and once no
   * majority has answered for about 5 s (longer with a higher `roundTripMs`). It stays true during an ordinary
   * election. Once you use this or {@link onTouch}, an idle citizen makes a small read about every 2.5 s.
   * @example console.log(citizen.inTouch ? 200 : 503)
   */
  get inTouch(): boolean {
    return this.#calls.touch.inTouch
  }

  /**
   * Calls `listener` with true when {@link inTouch} becomes true. Calls it with false and the reason when an outage
   * begins, or if there is one at startup. Closing the citizen does not call the listener. An error thrown by the
   * listener becomes an unhandled rejection.
   * @returns a function that removes the listener
   * @example citizen.onTouch((inTouch, reason) => console.log(inTouch ? 'back' : reason?.code))
   */
  onTouch(listener: (inTouch: boolean, reason: ParliamentError | null) => void): () => void {
    return this.#calls.touch.onTouch(listener)
  }

  /**
   * Sets a key's value, replacing any existing one. Resolves when a majority of the priests has it on disk.
   * @param key 1 to 1,024 bytes of UTF-8
   * @param value at most 1 MiB of UTF-8
   * @param options `ttlMs` or `lease` makes the key expire. Without either it becomes permanent, even if it had one
   * before.
   * @throws ParliamentError `OUTCOME_UNKNOWN` if no answer came in time, so the value may be written, now or later;
   * `NO_PRESIDENT`, `NO_MAJORITY` or `UNREACHABLE` if nothing was written; `TOO_LARGE`; `LEASE_ENDED`; `REFUSED_BY_LAW`
   * if the store is full; `FORBIDDEN`; others as in docs/reference/ERRORS.md
   * @example const { version } = await citizen.put('colour', 'green')
   */
  put(key: string, value: string, options?: PutOptions & KeyTtl): Promise<Put> {
    return put(this.#calls, key, value, options)
  }

  /**
   * Deletes a key. A missing key is not an error. For a conditional delete, use {@link transact}.
   * @throws ParliamentError as {@link put}
   * @example const { deleted } = await citizen.delete('colour')
   */
  delete(key: string, options?: WriteOptions): Promise<Deleted> {
    return deleteKey(this.#calls, key, options)
  }

  /**
   * Writes a `Map` or a list of `[key, value]` pairs with distinct keys. All entries are validated first, then written
   * separately in no particular order. Use {@link transact} if others must see all of them or none.
   * @param options `deadlineMs` applies to each write
   * @throws ParliamentError as {@link put}. If some keys were already written, the outcome is `unknown`: call it again.
   * @example const { written } = await citizen.putAll(Object.entries({ 'flags/dark': 'on', 'flags/beta': 'off' }))
   */
  putAll(entries: Iterable<readonly [key: string, value: string]>, options?: PutAllOptions): Promise<PutAll> {
    return this.#parts.end.admit(() => putAll(this.#parts.calls, entries, options))
  }

  /** @internal Like `putAll`, but skips existing keys. Used by `import --if-absent`. */
  static putAbsent(citizen: Citizen, entries: ReadonlyMap<string, string>, options?: PutAllOptions) {
    return citizen.#parts.end.admit(() => writeAll(citizen.#parts.calls, entries, unchanged(null, false), options))
  }

  /**
   * Deletes all keys that start with `prefix`, in batches of up to 1,000, so others may see a partial deletion. An
   * empty prefix is rejected, since it usually comes from an unset variable.
   * @param options `deadlineMs` applies to each batch
   * @throws ParliamentError as {@link put}. If some keys were already deleted, the outcome is `unknown`: call it again.
   * @example const { deleted } = await citizen.deletePrefix('flags/')
   */
  deletePrefix(prefix: string, options?: WriteOptions): Promise<PrefixDeleted> {
    return this.#parts.end.admit(() => deletePrefix(this.#calls, prefix, options))
  }

  /**
   * Compare and set: atomically writes `to` if a condition holds.
   * @param change `to`, optionally `ttlMs`, and one condition: `if` (the key has this value), `ifVersion` (it has this
   * version; null means that it does not exist) or `ifAbsent: true` (it does not exist)
   * @param options with `lease`, the key is deleted when that lease ends
   * @returns whether the condition held, and the value and version after the call. A failed condition is not an error.
   * @throws ParliamentError as {@link put}
   * @example const { ok, value } = await citizen.cas('leader', { ifAbsent: true, to: 'ada' })
   */
  cas(key: string, change: CasChange, options?: PutOptions): Promise<Swapped> {
    return yielding(this.#parts.clock, cas(this.#calls, key, change, options))
  }

  /**
   * Atomically adds to an integer value and returns the sum. A missing key counts as 0. The key keeps its lease and its
   * time to live. Calling it again after an unknown outcome may count twice.
   * @throws ParliamentError `REFUSED_BY_LAW` if the value contains anything but digits and a minus sign, such as a
   * newline, or if the sum would be beyond 2^53 - 1; others as {@link put}
   * @example const { value } = await citizen.increment('rate/ada', { ttlMs: 1_000 })
   */
  increment(key: string, options?: IncrementOptions): Promise<Incremented> {
    return increment(this.#calls, key, options)
  }

  /**
   * Reads a key. By default the answer reflects every write that completed before the call.
   * @returns the value and its version, both null if the key does not exist
   * @throws ParliamentError `NO_PRESIDENT`, `NO_MAJORITY`, `UNREACHABLE` or `BEHIND` if no priest could answer before
   * the deadline; `FORBIDDEN`; others as in docs/reference/ERRORS.md. The outcome is always `none`.
   * @example const { value } = await citizen.get('colour', { level: 'local' })
   */
  get(key: string, options?: InquiryOptions): Promise<Got> {
    return noteGet(this.#parts, key, get(this.#calls, key, options))
  }

  /**
   * Reads a key, calls `change`, and writes the result, retrying if somebody else wrote the key in between. This
   * citizen's updates of one key take turns, unless a `change` takes over a second. The key keeps its time to live.
   * @param change receives the value (null if absent) and returns the new one, or null to delete the key. It may be
   * asynchronous. It may be called several times, even with a value that is never committed, so it should have no side
   * effects.
   * @param options with `lease`, the key is deleted when that lease ends, and is written even if its value is
   * unchanged. Otherwise the key keeps its lease, unless `keepLease` is false.
   * @throws ParliamentError as {@link put}; `OVERLOADED` if competing updates of the key kept this one from finishing
   * in time
   * @example const { value } = await citizen.update('visits', (old) => String(Number(old ?? 0) + 1))
   */
  update(key: string, change: Change, options?: UpdateOptions): Promise<Updated> {
    return this.#parts.end.admit(() => update(this.#parts, key, change, options))
  }

  /**
   * Gives a key a new time to live, and keeps its value. This counts as a write: the key gets a new version, which
   * appears in watches and in the history.
   *
   * It reads the key, and writes it back only if its version is unchanged. So it never revives a deleted key or undoes
   * another write. It retries after a conflict, as {@link update} does.
   *
   * Await your own write of the key before you call this. For a new key, pass `ttlMs` to {@link put} or
   * {@link increment} instead.
   * @returns the key's value and version. The value is null if the key does not exist.
   * @throws ParliamentError `BAD_REQUEST` without `ttlMs`, and for a key that has a lease; others as {@link update}
   * @example const { value } = await citizen.expire('carts/17', { ttlMs: 3_600_000 })
   * if (value === null) console.log('The cart has already expired.')
   */
  expire(key: string, options: ExpireOptions): Promise<Updated> {
    return this.#parts.end.admit(() => expire(this.#parts, key, options))
  }

  /**
   * Runs `work` as an optimistic transaction over several keys, and commits its writes atomically. If a key that it
   * read has changed by then, `work` runs again, so it should have no other side effects. Conflicting calls take turns,
   * as with {@link update}. At most 2,048 reads and writes in total are allowed; a list counts as one read.
   * @returns what `work` returned. Its reads were all true at one moment, even if the call rejects with an error that
   * `work` threw.
   * @throws ParliamentError as {@link update}; `LEASE_ENDED` if `lock` was lost; `BAD_REQUEST` for too many keys, or a
   * read that is not awaited. `work` is not rerun after an unknown outcome.
   * @example await citizen.atomically(async (tx) => {
   *   const { value } = await tx.get('draft')
   *   if (value !== null) tx.put('published', value)
   *   tx.delete('draft')
   * })
   */
  atomically<T>(work: (tx: Tx) => T | Promise<T>, options?: AtomicallyOptions): Promise<T> {
    return this.#parts.end.admit(() => atomically(this.#parts, work, options))
  }

  /**
   * Returns a typed API for the keys under `prefix`, whose values are stored as plain JSON.
   * @param schema validates each value that is written or read. Without one, give the type as a type argument.
   * @throws ParliamentError `BAD_REQUEST` for an invalid argument
   * @example const sizes = citizen.json('sizes/')
   * await sizes.put('lamp', { cm: 40 })
   * console.log((await sizes.get('lamp')).value) // → { cm: 40 }
   */
  json<Input = unknown, Output = Input>(
    prefix: string,
    schema?: StandardSchema<Input, Output>,
    options?: JsonOptions,
  ): JsonKeys<Input, Output> {
    return new JsonKeys(this.#parts, prefix, schema, options)
  }

  /**
   * Reads and writes several keys atomically. If all conditions in `if` and `ifRanges` hold, the steps in `then` run,
   * otherwise those in `else`. The lists may have 2,048 entries in total.
   * @param options with `lock`, `else` may only read
   * @throws ParliamentError `LEASE_ENDED` if a step attaches a key to a lease that has ended, in which case nothing
   * changes; others as {@link put}
   * @example const { ok } = await citizen.transact({
   *   if: [{ key: 'stock/lamp', is: '1' }],
   *   then: [{ put: 'stock/lamp', value: '0' }, { put: 'order/17', value: 'lamp' }],
   * })
   */
  transact<const Then extends readonly TransactStep[], const Else extends readonly TransactStep[] = readonly []>(
    request: TransactRequest<Then, Else>,
    options?: WriteOptions,
  ): Promise<Transacted<Then, Else>> {
    return transact(this.#calls, request, options)
  }

  /**
   * Creates a lease, and renews it until you end it or close this citizen. Keys written with the lease are deleted when
   * it ends, including when this program dies. If its `signal` aborts, create another lease and write them again.
   * @throws ParliamentError as {@link put}
   * @example const lease = await citizen.lease({ ttlMs: 5_000 })
   * await citizen.put('nodes/a', 'http://10.0.0.1', { lease })
   */
  async lease(options?: LeaseOptions): Promise<Lease> {
    const begin = async () => {
      const { ttlMs, limits } = leaseWishFrom(this.#calls.times(), options)
      return await this.#parts.leases.begin(ttlMs, limits)
    }
    return await yielding(this.#parts.clock, begin())
  }

  /**
   * Waits for a lock, runs `work`, and always releases the lock. Locks are not reentrant: a second call waits for the
   * first. A paused process may lose the lock without noticing, so send the fencing `token` with writes to other
   * systems, and pass `signal` to long operations. See docs/programs/LOCKS.md.
   *
   * Given a list of up to 100 names, in any order, `work` starts once all are held. `holdMs` counts from then, and
   * `waitMs` covers the whole wait.
   * @param options `deadlineMs` limits each request, not the waiting or the work; `signal` aborts the waiting
   * @returns what `work` returned
   * @throws ParliamentError `LOCKED` if others held the lock for `waitMs`; `LEASE_ENDED` if the lock was lost before
   * `work` finished, or if the parliament is so slow that three leases in a row were lost before `work` started; others
   * as {@link put}. It also rejects with what `work` throws.
   * @example await citizen.lock('jobs/nightly', async ({ token, signal }) => {
   *   await fetch(`https://example.org/report?token=${token}`, { method: 'POST', signal })
   * })
   */
  lock<T>(name: UntypedName, work: UntypedWork<T>, options?: LockOptions): Promise<T>
  lock<T>(names: readonly string[], work: (held: HeldLocks) => T | Promise<T>, options?: LockOptions): Promise<T>
  lock<T>(name: string, work: (held: HeldLock) => T | Promise<T>, options?: LockOptions): Promise<T>
  lock<T>(name: string | readonly string[], work: Work<never, T>, options?: LockOptions): Promise<T> {
    const working = Array.isArray(name)
      ? underLocks(this.#parts, name, work as Work<HeldLocks, T>, options)
      : underLock(this.#parts, name as string, work as Work<HeldLock, T>, options)
    return yielding(this.#parts.clock, working)
  }

  /**
   * Joins a leader election, and runs `work` whenever this program is the leader. After losing leadership it waits for
   * `work` to finish and rejoins, outlasting any outage. If `work` returns or throws while still leading, the call
   * resigns and settles with that result. `lock.signal` aborts then too, to stop anything that `work` left running.
   * @param options `signal` also aborts `lock.signal`. The lock is then kept until `work` has finished.
   * @returns what `work` returned; undefined if `signal` aborted or the citizen was closed
   * @throws ParliamentError only for errors that retrying cannot fix, such as `FORBIDDEN` or `WRONG_SECRET`
   * @example await citizen.lead('scheduler', (lock) => citizen.put('plan', 'ready', { lock }), { value: 'ada' })
   */
  lead<T>(name: string, work: (lock: HeldLock) => T | Promise<T>, options?: LeadOptions): Promise<T | undefined> {
    return yielding(this.#parts.clock, lead(this.#parts, name, work, options))
  }

  /**
   * Writes a key that exists for as long as this program runs, rewriting it whenever its lease is lost. Only the first
   * write overwrites another program's value. If another program writes the key later, this one waits until the key is
   * absent.
   * @returns the registration, once the key is written, however long an outage lasts
   * @throws ParliamentError `ABORTED` or `CLOSED` if aborted or closed before that; others as {@link lead}
   * @example const registration = await citizen.register('nodes/a', 'http://10.0.0.1')
   * await registration.end()
   */
  register(key: string, value: string, options?: LastingOptions): Promise<Registration> {
    return yielding(this.#parts.clock, register(this.#parts, key, value, options))
  }

  /**
   * Processes each change of the keys in `what` exactly once, in one instance of your program at a time, until you call
   * `end`, `signal` aborts or the citizen closes. A new consumer starts after the current state; `ready` resolves once
   * that starting point is stored.
   * @param name names the consumer's lock and the key that stores its cursor. This key, and all that `handle` writes,
   * must lie outside of `what`. The key `NAME#consumed-keys` records `what`, and other keys are refused.
   * @param handle receives the pending changes, oldest first. It reads and writes as in {@link atomically}, and its
   * writes commit together with the cursor. It runs again after a lost lock, an abort, an error or a conflict.
   * @throws ParliamentError `STATE_GONE` if changes were lost and there is no `onGap`; `BAD_REQUEST` or `TOO_LARGE` if
   * a single change needs more than 2,045 reads and writes, does not fit in one decree, or
   * takes over twice `deadlineMs` three times in a row; others as {@link lead}.
   *
   * It also rejects with what `onGap` throws, or what `handle` throws for a single change, except for a transient
   * `ParliamentError`. With `retryMs` that change is retried first. The cursor stays before the failed change, and
   * `onError` or a warning explains how to skip it.
   * @example const consuming = citizen.consume('counter', { prefix: 'orders/' }, async (changes, tx) => {
   *   tx.put('count', String(Number((await tx.get('count')).value) + changes.length))
   * })
   * await consuming.end?.()
   */
  consume(
    name: string,
    what: Watched,
    handle: (changes: readonly KeyChange[], tx: Tx, lock: HeldLock) => unknown,
    options?: ConsumeOptions,
  ): Consuming {
    return consume(this.#parts, name, what, handle, options)
  }

  /**
   * Runs `work` under the lock `name`, unless the key `once/NAME` records it as done. Other callers wait, and get the
   * same result. If `work` throws or its program dies, it is run again, and a holder that loses its lock may overlap
   * with the next. See docs/programs/TASKS.md.
   * @param work returns JSON or nothing. Any other result, or one too large to store, reaches only the caller that ran
   * it.
   * @throws ParliamentError `REFUSED_BY_LAW` before running `work` if the store is full; a {@link ResultNotKept} if the
   * work is done but its result was not stored; others as {@link lock}
   * @example const { ran, result } = await citizen.runOnce('invoices/monday', () => 17, { rememberMs: 86_400_000 })
   */
  runOnce<T>(name: string, work: OnceWork<T>, options?: RunOnceOptions): Promise<RanOnce<T>> {
    return this.#parts.end.admit(() => runOnce(this.#parts, name, work, options))
  }

  /**
   * Acquires a lock, and renews it until it is released. {@link lock} is easier if one function does all the work.
   * @returns the lock, or null if `waitMs` was given and others held the lock for that long
   * @throws ParliamentError as {@link put}
   * @example const held = await citizen.acquire('jobs/nightly', { waitMs: 0 })
   * if (held !== null) await fetch(`https://example.org/report?token=${held.token}`).finally(() => held.release())
   */
  acquire(name: string, options?: LockOptions & { readonly waitMs?: undefined }): Promise<HeldLock>
  acquire(name: string, options?: LockOptions): Promise<HeldLock | null>
  acquire(name: string, options?: LockOptions): Promise<HeldLock | null> {
    return yielding(this.#parts.clock, this.#parts.locks.acquire(name, options))
  }

  /**
   * The parliament's locks as a Web Locks API, so code written for `navigator.locks` runs unchanged and locks across
   * machines. Requests and queries reach the parliament in call order.
   * @example await citizen.locks.request('printer', { ifAvailable: true }, (lock) => console.log(lock?.token))
   */
  get locks(): WebLocks {
    this.#webLocks ??= webLocksOf(this.#parts, (what) => this.listLocks(what))
    return this.#webLocks
  }

  /**
   * Yields the holder of a lock, such as an elected leader: first the current one, and then each new one. It yields
   * null while there is none. It can skip a holder that came and went during an interruption. During an outage the last
   * holder reported may be stale, but if this citizen loses its own lock, it yields null even then. It never begins
   * with a null that no majority has confirmed, and waits instead. To join the election, call {@link lead}.
   * @param options `signal` ends the loop without an error
   * @throws ParliamentError `UNREACHABLE` in the loop if no priest answers before the deadline
   * @example for await (const leader of citizen.leaders('scheduler')) console.log(leader?.value ?? 'nobody')
   */
  leaders(name: string, options?: CallOptions): AsyncIterableIterator<Leader | null> & AsyncDisposable {
    return yieldingItems(this.#parts.clock, this.#parts.locks.leaders.follow(name, options))
  }

  /**
   * Returns a lock's holders and waiters.
   * @throws ParliamentError as {@link get}
   * @example const { holders } = await citizen.lockStatus('jobs/nightly')
   */
  lockStatus(name: string, options?: InquiryOptions): Promise<LockStatus> {
    return yielding(this.#parts.clock, lockStatus(this.#calls, name, options))
  }

  /**
   * Yields the locks that have a holder or a waiter, sorted by name, from one consistent snapshot.
   * @throws ParliamentError in the iteration, as {@link list}
   * @example for await (const { name, holders } of citizen.listLocks({ prefix: 'jobs/' })) console.log(name, holders)
   */
  listLocks(
    what?: { readonly prefix?: string | undefined },
    options?: CallOptions,
  ): AsyncIterableIterator<ListedLock, undefined> {
    return yieldingItems(this.#parts.clock, listLocks(this.#calls, what, options))
  }

  /**
   * Forcibly releases the lock of a holder that is gone, and grants it to the next waiter. A holder that is still
   * running gets no time to stop: its `signal` aborts only when it learns of the loss, at its next renewal at the
   * latest. The call is safe to repeat.
   * @throws ParliamentError `BAD_REQUEST` if several readers share the token and neither `lease` nor `all` is given;
   * others as {@link put}
   * @example const [holder] = (await citizen.lockStatus('jobs/nightly')).holders
   * if (holder !== undefined) await citizen.freeLock('jobs/nightly', { token: holder.token, lease: holder.lease })
   */
  freeLock(name: string, whose: WhoseLock, options?: CallOptions): Promise<Freed> {
    return this.#parts.end.admit(() => freeLock(this.#calls, name, whose, options))
  }

  /**
   * Yields the entries in a key range, in UTF-8 byte order, from one consistent snapshot.
   * @throws ParliamentError `STATE_GONE` in the loop if the priest that holds the snapshot fails or has no room for it,
   * or if you read no entry for about a minute (the error says how to continue); others as {@link get}
   * @example for await (const { key, value } of citizen.list({ prefix: 'nodes/' })) console.log(key, value)
   */
  list(what: KeyRange, options: ListOptions & { readonly values: false }): AsyncIterableIterator<KeyEntry, undefined>
  list(what: KeyRange, options?: ListOptions): AsyncIterableIterator<Entry, undefined>
  list(what: KeyRange, options?: ListOptions): AsyncIterableIterator<Entry, undefined> {
    return yieldingItems(this.#parts.clock, list(this.#parts, what, options))
  }

  /**
   * Reads one page of {@link list}. It may have fewer entries than `limit`: only `next` says whether more follow.
   * @param options `after` is the previous page's `next`, even from another citizen. All pages show the same snapshot.
   * @throws ParliamentError `STATE_GONE` if that snapshot is gone (docs/programs/CLIENT.md); others as {@link get}
   * @example const { entries, next } = await citizen.page({ prefix: 'nodes/' }, { limit: 100 })
   */
  page(what: KeyRange, options: PageOptions & { readonly values: false }): Promise<Page<KeyEntry>>
  page(what: KeyRange, options?: PageOptions): Promise<Page>
  page(what: KeyRange, options?: PageOptions): Promise<Page> {
    return yielding(this.#parts.clock, page(this.#parts, what, options))
  }

  /**
   * Watches a key, or all keys with a prefix. It first yields their state, as fresh as a {@link get} unless marked
   * `unconfirmed`, and then each change, once and in order, however slowly you read.
   *
   * The state is sent again after a restore, if a priest may have sent wrong events, or if the missed changes are in
   * the history of no priest that is reachable and in touch with the others. Without a majority a watch just goes
   * silent; a {@link mirror} detects that. `break`, `signal` and {@link close} end the loop.
   * @throws ParliamentError `UNREACHABLE` in the loop if no priest serves the watch before the deadline; `BAD_REQUEST`
   * if decree `after` has not passed yet; later `WRONG_PARLIAMENT` or `WRONG_SECRET` if all priests refuse this citizen
   * @example for await (const event of citizen.watch({ key: 'colour' })) {
   *   if (event.kind === 'change') console.log(event.changes)
   * }
   */
  watch(what: Watched, options?: WatchOptions): Watching<WatchEvent> {
    return this.#parts.watches.watch(what, options)
  }

  /**
   * Yields the past changes of a key or a prefix, oldest first, with who made them and when. It includes writes
   * completed up to the call, and is read from the priest whose history goes back furthest; `reach()` reports how far.
   * @throws ParliamentError in the loop: `STATE_GONE` if changes drop out of the history before they are read
   * @example for await (const { time, who, value } of citizen.history({ key: 'colour' })) console.log(time, who, value)
   */
  history(what: Watched, options?: HistoryOptions): KeyHistory {
    return this.#parts.watches.history(what, options)
  }

  /**
   * Yields a key, or all keys with a prefix, as they were just before a given decree in the history, ordered as in
   * {@link list}. This includes values written before the history begins. The result is complete only if the loop does
   * not throw.
   * @throws ParliamentError in the loop: `STATE_GONE` if no priest in touch with the others has a history that goes
   * back that far
   * @example for await (const { value } of citizen.past({ key: 'colour' }, { before: 1 })) console.log(value)
   */
  past(what: Watched, options: PastOptions): AsyncIterableIterator<PastEntry, undefined> {
    return this.#parts.watches.past(what, options)
  }

  /**
   * Returns a read-only map that stays in sync with one key, or all keys with a prefix. It always shows a consistent
   * snapshot, which may be stale while its `inTouch` is false. It may not show your own write yet when that write
   * resolves.
   * @param options `deadlineMs` limits the time until it is ready; `signal` closes it
   * @throws ParliamentError `BAD_REQUEST` for an invalid argument; all other errors come from `ready` and `done`
   * @example const config = citizen.mirror({ prefix: 'config/' })
   * await config.ready
   * console.log(config.get('config/log'), config.inTouch)
   */
  mirror(what: Watched, options?: MirrorOptions): Mirror {
    return this.#parts.watches.mirror(what, options)
  }

  /**
   * Waits until a key, or the keys with a prefix, satisfy a condition. It uses its own {@link mirror}, which it always
   * closes. Once the mirror is ready, the wait outlasts any outage.
   * @param condition is called with the current keys, and again after each change. It must be synchronous. After an
   * interruption several writes may arrive as one change, so it can miss a short-lived state.
   * @param options `signal`, such as `AbortSignal.timeout(ms)`, ends the wait; `deadlineMs` limits only the first read
   * @returns the closed mirror, which keeps the state that satisfied the condition
   * @throws ParliamentError `ABORTED` if `signal` aborts; `CLOSED`; others as a mirror's `ready` and `done`. It also
   * rejects with what `condition` throws.
   * @example const nodes = await citizen.waitFor({ prefix: 'nodes/' }, (keys) => keys.size >= 3)
   * console.log([...nodes.values()])
   */
  waitFor(
    what: Watched,
    condition: (keys: ReadonlyMap<string, string>) => boolean,
    options?: WaitForOptions,
  ): Promise<Mirror> {
    const open = (limits: CallOptions) => this.#parts.watches.mirror(what, limits)
    return yielding(this.#parts.clock, waitFor(open, condition, options))
  }

  /**
   * Yields who holds a lock, initially and after each change.
   * @internal
   */
  watchLock(name: string, options?: Pick<WatchOptions, 'signal'>): Watching<LockEvent> {
    return this.#parts.watches.watchLock(name, options)
  }

  /**
   * Returns what the HTTP API needs to make calls of its own through this citizen.
   * @internal
   */
  static partsOf(citizen: Citizen): Pick<Parts, 'calls' | 'clock' | 'watches'> {
    return citizen.#parts
  }

  /**
   * Limits the memory that all keys and values may take on each priest (docs/reference/LIMITS.md). Writes beyond the
   * limit fail with `REFUSED_BY_LAW`; deletes always work. A limit above half of a priest's heap causes the Node
   * warning `PAXON_MEMORY_LIMIT`.
   * @param bytes at least 1 MiB
   * @throws ParliamentError as {@link put}
   * @example await citizen.limitMemory(512 * 1024 * 1024)
   */
  limitMemory(bytes: number, options?: CallOptions): Promise<MemoryLimited> {
    return this.#parts.end.admit(() => limitMemory(this.#calls, this.#parts.search, bytes, options))
  }

  /**
   * Limits the memory that the keys with a prefix may take, so that they cannot fill the store. A write that would grow
   * them beyond the limit fails with `REFUSED_BY_LAW`; one that does not grow them always works. Up to 4,096 prefixes
   * can have a limit, and a key counts towards each that it matches. The prefix's locks may take as much again, and so
   * may the leases of each account that writes there.
   * @param bytes counted as in docs/reference/LIMITS.md; null removes the limit
   * @throws ParliamentError `REFUSED_BY_LAW` if too many prefixes have a limit, `FORBIDDEN` without the main secret or
   * the right `operate`; others as {@link put}
   * @example await citizen.limitPrefix('logins/', 16 * 1024 * 1024)
   */
  limitPrefix(prefix: string, bytes: number | null, options?: CallOptions): Promise<PrefixLimited> {
    return limitPrefix(this.#calls, prefix, bytes, options)
  }

  /**
   * Sets how much memory the records of HTTP's idempotency keys may take, on every priest. A lower budget drops no
   * record. It needs feature level 11.
   * @param bytes from 1 MiB to 2 GiB; 64 MiB by default. A keyed put takes 40 bytes for ten minutes
   * @throws ParliamentError `FORBIDDEN` without the main secret; others as {@link put}
   * @example await citizen.limitRecords(256 * 1024 * 1024)
   */
  limitRecords(bytes: number, options?: CallOptions): Promise<RecordsLimited> {
    return limitRecords(this.#calls, bytes, options)
  }

  /**
   * Returns a client for a law made with {@link defineLaw}. Give the law's type, as in `citizen.law<typeof Bank>()`;
   * none of its code is needed. Arguments and results are JSON. The first call of a command checks that the priests
   * know it.
   * @param options apply to every call of the returned client; `level` and `atLeast` only to questions
   * @throws ParliamentError from those calls: `REFUSED_BY_LAW` if the law's function throws or the state is full;
   * `BAD_REQUEST` for an unknown name, or an argument that is not JSON; others as {@link put}
   * @example const { commands, questions } = citizen.law({ deadlineMs: 2_000 })
   */
  law<Law extends Pick<DefinedLaw, 'commands' | 'questions'> = DefinedLaw>(options?: InquiryOptions): LawClient<Law> {
    return this.#parts.named.client(options) as LawClient<Law>
  }

  /**
   * Passes a decree for a custom law (`parliament up --law FILE`), and resolves with what the law's `apply` returned.
   * @param body at most `BODY_BYTES_MAX` bytes; they are copied, so the array may be changed afterwards
   * @throws ParliamentError as {@link put}
   * @example const { answer } = await citizen.propose(new TextEncoder().encode('{"to":"bob","amount":30}'))
   */
  propose(body: Uint8Array, options?: CallOptions): Promise<Proposed> {
    return propose(this.#calls, body, options)
  }

  /**
   * Sends a read-only question to a custom law, and resolves with what the law's `query` returned.
   * @param question at most `BODY_BYTES_MAX` bytes; they are copied
   * @throws ParliamentError `REFUSED_BY_LAW` if `query` throws; others as {@link get}
   * @example const { answer } = await citizen.inquire(new TextEncoder().encode('{"account":"ada"}'))
   */
  inquire(question: Uint8Array, options?: InquiryOptions): Promise<Inquired> {
    return inquire(this.#calls, question, options)
  }

  /**
   * Returns the status of the connected priest: its name, the president it knows of, and the last decree it has
   * applied. It needs no majority, so it can work when other calls fail.
   * @throws ParliamentError `UNREACHABLE` when no priest answers before the deadline
   * @example const { name, president, applied } = await citizen.status()
   */
  async status(options?: CallOptions): Promise<PriestStatus> {
    checkCall('status', options)
    return await this.#calls.status(options)
  }

  /**
   * Returns a priest's status with its recent decrees, its clients or its sampled metrics, for the web console.
   * @internal
   */
  static glance(citizen: Citizen, options: CallOptions, more?: ClientsQuestion | 'samples') {
    return citizen.#calls.glance(options, more)
  }

  /**
   * Returns the membership as the president knows it: which priests vote (have a seat), which are learners, and what a
   * pending change is waiting for.
   * @throws ParliamentError as {@link get}
   * @example const { seats, waitsFor } = await citizen.roll()
   */
  async roll(options?: CallOptions): Promise<RollStatus> {
    checkCall('roll', options)
    return await this.#parts.end.admit(() => this.#calls.aboutRoll(options).read())
  }

  /**
   * Adds and removes voting priests in one change. Start the new priests before or after this call. It resolves when
   * the removed priests may be stopped and their disks destroyed. It is safe to repeat.
   * @throws ParliamentError `OUTCOME_UNKNOWN` at the deadline (the change stays pending, and the message says what it
   * waits for), or if an answer was lost while somebody else requested another change; `ABORTED` if somebody cancels
   * it; `BAD_REQUEST` for an invalid name, or a roll of no priests or over 31
   * @example await citizen.changeRoll({ add: ['delta'], remove: ['beta'] })
   */
  async changeRoll(wish: RollWish, options?: ChangeRollOptions): Promise<RollStatus> {
    checkCall('changeRoll', options, OF_ROLL_CHANGE)
    return await this.#parts.end.admit(() => this.#calls.changeRoll(wish, options))
  }

  /**
   * Cancels a pending change of the roll. `cancelled` is false if there was none.
   * @throws ParliamentError as {@link roll}
   * @example const { cancelled } = await citizen.cancelRollChange()
   */
  async cancelRollChange(options?: CallOptions): Promise<RollStatus & { readonly cancelled: boolean }> {
    checkCall('cancelRollChange', options)
    return await this.#parts.end.admit(() => this.#calls.aboutRoll(options).cancel())
  }

  /**
   * Makes the named priest president, for example before upgrading the current one. It presides until it fails or hands
   * over.
   * @throws ParliamentError `BAD_REQUEST` if it is not a voting member; `UNREACHABLE` if it is not ready by the
   * deadline
   * @example await citizen.preside('gamma')
   */
  async preside(name: string, options?: CallOptions): Promise<RollStatus> {
    checkCall('preside', options)
    return await this.#parts.end.admit(() => this.#calls.aboutRoll(options).preside(name))
  }

  /**
   * Manages the accounts through which services get access.
   * @example await citizen.accounts.add('billing', { write: ['billing/'], rate: 100 })
   */
  get accounts(): Accounts {
    return accountsOf(this.#parts)
  }

  /** @internal Lets the web console read and change account limits. */
  static accountLimits(citizen: Citizen) {
    return accountLimitsOf(citizen.#parts)
  }

  /**
   * Takes a snapshot of the current state without blocking writes, and yields the chunks of a file for `parliament
   * restore`. If the loop throws, the file is incomplete.
   * @param options `deadlineMs` applies to each chunk. By default the first one gets at least 10 minutes, since a
   * majority has to write the state to disk.
   * @throws ParliamentError as {@link get}
   * @example const { writeFile } = await import('node:fs/promises')
   * await writeFile('island.backup', citizen.backup())
   */
  backup(options?: CallOptions): AsyncGenerator<Uint8Array, void, undefined> {
    return yieldingItems(this.#parts.clock, this.#calls.backup(options))
  }

  /**
   * Pauses all commands of a custom law, and resolves once a majority has saved its state. Then restart the priests
   * with the edited law, and call {@link resumeLaw} (docs/programs/STATE-MACHINE.md). The old law still answers
   * questions. If this call rejects, the law may be paused anyway: call it again, or resume.
   * @throws ParliamentError `BAD_REQUEST` for the built-in store, `FORBIDDEN` without the main secret; others as
   * {@link backup}
   * @example const { decree } = await citizen.pauseLaw()
   */
  pauseLaw(options?: CallOptions): Promise<{ readonly decree: number }> {
    return this.#parts.end.admit(() => this.#calls.setLawMode('paused', options))
  }

  /**
   * Ends a {@link pauseLaw}, and activates the law that the priests have loaded. Does nothing if the law is not paused.
   * @throws ParliamentError `BAD_REQUEST` if only some priests were restarted, their revisions differ or `migrate`
   * fails, and then the law stays paused; others as {@link pauseLaw}
   * @example await citizen.resumeLaw()
   */
  resumeLaw(options?: CallOptions): Promise<{ readonly decree: number }> {
    return this.#parts.end.admit(() => this.#calls.setLawMode('running', options))
  }

  /** @internal Tells the priests that a backup is on disk, for their metrics. It needs feature level 11. */
  static reportBackup(citizen: Citizen, options?: CallOptions): Promise<unknown> {
    return citizen.#calls.reportBackup(options)
  }

  /**
   * Like `pauseLaw`, but the pause ends by itself when the priests restart, or after a timeout. Used by `parliament
   * up`.
   * @internal
   */
  static pauseLawBriefly(citizen: Citizen, options?: CallOptions): Promise<unknown> {
    return citizen.#calls.setLawMode('paused briefly', options)
  }

  /** Replaces the CA certificates that new connections trust. @throws ParliamentError `USAGE` if `ca` is invalid */
  setTls(tls: TlsTrust): void {
    this.#parts.tls.set(tls)
  }

  /**
   * Closes the connections, which otherwise keep a Node process alive, and ends watches and mirrors. Pending and later
   * calls reject with `CLOSED`. Locks and leases remain until their `ttlMs` expires, so release them first.
   */
  close(): void {
    this.#parts.leases.close(closedError('none'))
    this.#parts.watches.close()
    this.#parts.calls.close()
    this.#parts.end.close()
  }

  /**
   * Shuts the citizen down gracefully at the end of an `await using` block. It never rejects, and takes at most 10 s,
   * or `deadlineMs` if that is shorter. In order:
   * 1. A running `consume` batch gets a quarter of that time to commit.
   * 2. The signals of locks and leases abort, and new calls reject with `CLOSED`.
   * 3. Pending calls and the functions that hold locks get until three quarters of that time to end. Iterations are
   *    not awaited.
   * 4. Locks are released, leases are ended, and the citizen closes. A lock whose function is still running stays until
   *    its `ttlMs` has passed. So do not await the shutdown inside such a function.
   * @example await using client = await Citizen.connect(process.env.PARLIAMENT_URL)
   * await client.acquire('jobs/nightly')
   */
  [Symbol.asyncDispose](): Promise<void> {
    if (this.#disposed !== null) return this.#disposed
    // Set `#disposed` first: `endInOrder` aborts signals whose listeners may re-enter this method.
    const ended = Promise.withResolvers<void>()
    this.#disposed = ended.promise.then(() => this.close())
    void endInOrder(this.#parts, (closed) => {
      this.#calls = closed
    }).then(ended.resolve)
    return this.#disposed
  }
}
