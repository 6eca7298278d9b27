/// <reference lib="esnext.disposable" preserve="true" />
import type { DefinedLaw, KeyChange, StepName } from '@paxon/law'
import { checkOptionsOf, type TlsTrust } from '@paxon/messenger'
import type { ClientsQuestion, ParliamentError, PriestStatus } from '@paxon/wire'
import { accountLimitsOf, accountsOf } from './accounts/account-calls.js'
import type { Accounts } from './accounts/accounts.js'
import type { Caller } from './calls/caller.js'
import type { LawClient } from './calls/law-client.js'
import { closedError } from './errors.js'
import type { StandardSchema } from './json/json-codec.js'
import { JsonKeys, type JsonOptions } from './json/json-keys.js'
import { type AtomicallyOptions, atomically } from './keys/atomically.js'
import type { Tx } from './keys/attempt.js'
import { type ExpireOptions, expire } from './keys/expire.js'
import type { WriteOptions } from './keys/fence.js'
import { deleteKey, get } from './keys/get-and-delete.js'
import {
  type Entry,
  type KeyEntry,
  type KeyRange,
  type ListOptions,
  list,
  type Page,
  type PageOptions,
  page,
} from './keys/list.js'
import { limitMemory, limitPrefix, type MemoryLimited, type PrefixLimited } from './keys/memory-limit.js'
import { noteGet } from './keys/plain-reads.js'
import {
  deletePrefix,
  type PrefixDeleted,
  type PutAll,
  type PutAllOptions,
  putAll,
  writeAll,
} from './keys/put-all-and-delete-prefix.js'
import {
  type CasChange,
  cas,
  type Incremented,
  type IncrementOptions,
  increment,
  put,
  type Swapped,
} from './keys/put-cas-increment.js'
import type { Deleted, Got, Inquired, Proposed, Put } from './keys/results.js'
import { type Transacted, type TransactRequest, type TransactStep, transact } from './keys/transactions.js'
import { type Change, type Updated, type UpdateOptions, update } from './keys/updates.js'
import { unchanged } from './keys/write.js'
import type { KeyTtl, PutOptions } from './keys/write-options.js'
import { type ConsumeOptions, type Consuming, consume } from './lasting/consume.js'
import { type LeadOptions, lead } from './lasting/lead.js'
import { type Registration, register } from './lasting/register.js'
import type { LastingOptions } from './lasting/retry-loop.js'
import type { HandedLeases, Writing } from './locks/handed-leases.js'
import type { HeldLock } from './locks/held-lock.js'
import type { Leader } from './locks/leaders.js'
import { type Lease, type LeaseOptions, leaseWishFrom } from './locks/lease-renewer.js'
import type { LockOptions } from './locks/lock-option-checks.js'
import {
  type Freed,
  freeLock,
  type ListedLock,
  type LockStatus,
  listLocks,
  lockStatus,
  type WhoseLock,
} from './locks/lock-status.js'
import { type OnceWork, type RanOnce, type RunOnceOptions, runOnce } from './locks/run-once.js'
import type { WebLocks } from './locks/web-locks.js'
import {
  type HeldLocks,
  type UntypedName,
  type UntypedWork,
  underLock,
  underLocks,
  type Work,
} from './locks/work-under-locks.js'
import {
  type CallOptions,
  type CitizenOptions,
  checkCall,
  checkSignal,
  type InquiryOptions,
  OF_CITIZEN,
  optionsFrom,
  type UrlOptions,
} from './options.js'
import { endInOrder, handedLeasesOf, type Parts, partsFor, webLocksOf } from './parts.js'
import { type ChangeRollOptions, OF_ROLL_CHANGE, type RollStatus, type RollWish } from './roll-requests.js'
import { settleable } from './signals.js'
import type { HistoryOptions, KeyHistory } from './watches/history.js'
import type { Mirror, MirrorOptions } from './watches/mirror.js'
import type { PastEntry, PastOptions } from './watches/past.js'
import { type WaitForOptions, waitFor } from './watches/wait-for.js'
import type { LockEvent, Watched, WatchOptions } from './watches/watch.js'
import type { WatchEvent } from './watches/watch-event.js'
import { yielding, yieldingItems } from './yielding.js'

/**
 * A client of a parliament, for Node and browsers. Share one among all parts of a program. It needs to reach one
 * priest, and goes to another when that one fails. It repeats a call until the deadline, and a repeated write is still
 * carried out once. No answer shows an earlier state than the answers before it.
 *
 * A call rejects with a `ParliamentError`, whose `code` says what went wrong. Its `outcome` is `none` if the call has
 * changed nothing and never will, and `unknown` if its decree may have passed or may still pass. A wrong argument, a
 * misspelt option, and a condition outside of `cas` and `transact` are `BAD_REQUEST`.
 * @example const citizen = await Citizen.connect(process.env.PARLIAMENT_URL)
 * await citizen.put('colour', 'green')
 * console.log((await citizen.get('colour')).value) // → green
 * citizen.close()
 */
export class Citizen implements Record<StepName, unknown> {
  readonly #parts: Parts
  /** For new calls of the program. It is replaced by a closed one when an orderly end begins. */
  #calls: Caller
  #webLocks: WebLocks | null = null
  #disposed: Promise<void> | null = null

  /**
   * Creates a citizen without connecting: the first call does that. Use {@link Citizen.connect} to find out at once
   * whether the parliament can be reached.
   * @throws ParliamentError `USAGE` for a missing or invalid URL, address or parliament id, a secret that is too short,
   * or a page that cannot prove a secret; `BAD_REQUEST` for any other invalid or misspelt option
   */
  constructor(url: string | { readonly href: string } | undefined, options?: UrlOptions)
  constructor(options: CitizenOptions)
  constructor(first: string | { readonly href: string } | undefined | CitizenOptions, options?: UrlOptions) {
    this.#parts = partsFor(optionsFrom(first, options))
    this.#calls = this.#parts.calls
  }

  /**
   * Creates a citizen and waits until a priest has let it in.
   * @param url what `parliament url` prints, or addresses such as `ws://127.0.0.1:4701`, as a string or a `URL`.
   * A browser ignores the CA certificates in it, and trusts its own.
   * @param options `signal` ends only the connecting; `deadlineMs` holds for this and for later calls
   * @returns a citizen that is ready for calls
   * @throws ParliamentError `UNREACHABLE` when no priest answers before the deadline; at once `WRONG_SECRET`,
   * `WRONG_PARLIAMENT` if `parliament` is given, and `OVERLOADED` (in a browser `UNREACHABLE`) if the priests have no
   * room for another client; `USAGE` and `BAD_REQUEST` for a missing or invalid URL and for invalid options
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
   * Whether this citizen reaches a working majority. It is false before a priest is reached, after {@link close}, and
   * once no majority has answered for about 5 s, which grows with `roundTripMs`. An ordinary election does not change
   * it. From the first use of this or of {@link onTouch}, an idle citizen makes a small read about every 2.5 s.
   * @example console.log(citizen.inTouch ? 200 : 503)
   */
  get inTouch(): boolean {
    return this.#calls.touch.inTouch
  }

  /**
   * Calls the listener when {@link inTouch} becomes true, and with the reason when an outage begins, also at the start.
   * Closing the citizen does not call it. What it throws is an unhandled rejection.
   * @returns removes the listener
   * @example citizen.onTouch((inTouch, reason) => console.log(inTouch ? 'back' : reason?.code))
   */
  onTouch(listener: (inTouch: boolean, reason: ParliamentError | null) => void): () => void {
    return this.#calls.touch.onTouch(listener)
  }

  /**
   * Writes a value in place of the one that the key has. It resolves when a majority of the priests has it on disk.
   * @param key 1 to 1,024 bytes of UTF-8
   * @param value at most 1 MiB of UTF-8
   * @param options `ttlMs` or `lease` make the key expire. Without them it stays, even if it had one of them before.
   * @throws ParliamentError `OUTCOME_UNKNOWN` if no answer came in time, so that the value may be written, now or
   * later; `NO_PRESIDENT`, `NO_MAJORITY` or `UNREACHABLE` if nothing was written; `TOO_LARGE`; `LEASE_ENDED`;
   * `REFUSED_BY_LAW` if the store is full; `FORBIDDEN`; others as in docs/reference/ERRORS.md
   * @example const { version } = await citizen.put('colour', 'green')
   */
  put(key: string, value: string, options?: PutOptions & KeyTtl): Promise<Put> {
    return put(this.#calls, key, value, options)
  }

  /**
   * Deletes a key. It is no error if the key does not exist. To delete on a condition, use {@link transact}.
   * @throws ParliamentError as {@link put}
   * @example const { deleted } = await citizen.delete('colour')
   */
  delete(key: string, options?: WriteOptions): Promise<Deleted> {
    return deleteKey(this.#calls, key, options)
  }

  /**
   * Writes a `Map` or a list of `[key, value]`, in which each key stands once. All entries are checked first. Each is a
   * decree of its own, in no certain order, so use {@link transact} if others must see all of them or none.
   * @param options `deadlineMs` is the time for each write
   * @throws ParliamentError as {@link put}. If some keys are written by then, the outcome is `unknown`: call it again.
   * @example const { written } = await citizen.putAll(Object.entries({ 'flags/dark': 'on', 'flags/beta': 'off' }))
   */
  putAll(entries: Iterable<readonly [key: string, value: string]>, options?: PutAllOptions): Promise<PutAll> {
    return this.#parts.end.admit(() => putAll(this.#parts.calls, entries, options))
  }

  /** @internal `putAll` for the keys that do not exist, for `import --if-absent`. */
  static putAbsent(citizen: Citizen, entries: ReadonlyMap<string, string>, options?: PutAllOptions) {
    return citizen.#parts.end.admit(() => writeAll(citizen.#parts.calls, entries, unchanged(null, false), options))
  }

  /**
   * Deletes all keys that begin with a text. Each decree deletes up to 1,000, so others may see a part of the change.
   * An empty text is refused, since it mostly comes from a variable that is not set.
   * @param options `deadlineMs` is the time for each decree
   * @throws ParliamentError as {@link put}. If some keys are deleted by then, the outcome is `unknown`: call it again.
   * @example const { deleted } = await citizen.deletePrefix('flags/')
   */
  deletePrefix(prefix: string, options?: WriteOptions): Promise<PrefixDeleted> {
    return this.#parts.end.admit(() => deletePrefix(this.#calls, prefix, options))
  }

  /**
   * Compare and set: writes `to` if a condition holds, in one step that no other call can interrupt.
   * @param change `to`, perhaps `ttlMs`, and one condition: `if` (the key has this value), `ifVersion` (it has this
   * version, or with null does not exist) or `ifAbsent: true` (it does not exist)
   * @param options with `lease` the key is deleted when that lease ends
   * @returns whether it held, and the value and version after the call. A condition that does not hold is no error.
   * @throws ParliamentError as {@link put}
   * @example const { ok, value } = await citizen.cas('leader', { ifAbsent: true, to: 'ada' })
   */
  cas(key: string, change: CasChange, options?: PutOptions): Promise<Swapped> {
    return yielding(this.#parts.clock, cas(this.#calls, key, change, options))
  }

  /**
   * Adds to a whole number in one step that no other call can interrupt. A key that does not exist counts as 0. The key
   * keeps its lease and its time to live. If you call it again after an unknown outcome, it may count twice.
   * @throws ParliamentError `REFUSED_BY_LAW` if the value is more than digits and a minus sign, as with a line end, or
   * if the sum would be beyond 2^53 - 1; others as {@link put}
   * @example const { value } = await citizen.increment('rate/ada', { ttlMs: 1_000 })
   */
  increment(key: string, options?: IncrementOptions): Promise<Incremented> {
    return increment(this.#calls, key, options)
  }

  /**
   * Reads a value. By default the answer includes everything that had passed when the call was made.
   * @returns the value and its version, both null if the key does not exist
   * @throws ParliamentError `NO_PRESIDENT`, `NO_MAJORITY`, `UNREACHABLE` or `BEHIND` if no priest could answer before
   * the deadline; `FORBIDDEN`; others as in docs/reference/ERRORS.md. The outcome is always `none`.
   * @example const { value } = await citizen.get('colour', { level: 'local' })
   */
  get(key: string, options?: InquiryOptions): Promise<Got> {
    return noteGet(this.#parts, key, options, get(this.#calls, key, options))
  }

  /**
   * Reads, changes and writes a key, and begins again if somebody else has written it in between. This citizen's
   * updates of one key take turns, unless a `change` takes over a second. The key keeps its time to live.
   * @param change gets the value, or null if there is none, and returns the new one, or null to delete the key. It may
   * be asynchronous. It may be called several times, also with a value that is never committed, so give it no effects.
   * @param options with `lease` the key is deleted when that lease ends, and is written even if its value is the same.
   * A write with neither `lease` nor `keepLease` takes the key's lease away.
   * @throws ParliamentError as {@link put}; `OVERLOADED` if other updates of the key left no room for this one in time
   * @example const { value } = await citizen.update('visits', (old) => String(Number(old ?? 0) + 1))
   */
  update(key: string, change: Change, options?: UpdateOptions): Promise<Updated> {
    return this.#parts.end.admit(() => update(this.#parts, key, change, options))
  }

  /**
   * Gives a key a new time to live, and keeps its value. It reads the key and then writes it on condition that its
   * version is unchanged, so it never brings back a deleted key or undoes another write. After a conflict it tries
   * again, and so it can miss its deadline at a key that others write constantly. For a new key, pass `ttlMs` to
   * {@link put} or {@link increment} instead. If you call `expire` after a write, await that write first.
   * It counts as a write of the key, which gets a new version and appears in watches and in the history.
   * @returns the key's value and version. The value is null if the key does not exist.
   * @throws ParliamentError `BAD_REQUEST` without `ttlMs`, and for a key that has a lease; others as {@link update}
   * @example const { value } = await citizen.expire('carts/17', { ttlMs: 3_600_000 })
   * if (value === null) console.log('The cart has already expired.')
   */
  expire(key: string, options: ExpireOptions): Promise<Updated> {
    return this.#parts.end.admit(() => expire(this.#parts, key, options))
  }

  /**
   * Runs a function that reads and writes several keys, as if nobody else wrote in between. Its writes pass in one
   * decree. If a key that it has read has changed by then, it runs again, so it should have no other effect. Calls that
   * collide take turns, as those of {@link update} do. It may have 128 reads and writes together.
   * @returns what `work` returned. All its reads were true at one moment, also if the call rejects with what it throws.
   * @throws ParliamentError as {@link update}; `LEASE_ENDED` if `lock` is not held any more; `BAD_REQUEST` for too many
   * keys, or a read that is not awaited. After an unknown outcome it does not begin again.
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
   * Gives the calls for the keys of a prefix with typed values, which are stored as plain JSON.
   * @param schema checks each value that is written or read. Without one, give the type as a type argument.
   * @throws ParliamentError `BAD_REQUEST` for a wrong argument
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
   * Changes and reads several keys in one decree, so nobody sees a part of it. If all conditions in `if` hold, the
   * steps in `then` are carried out, otherwise those in `else`. The three lists may have 128 entries together.
   * @param options with `lock`, `else` may only read
   * @throws ParliamentError `LEASE_ENDED` if a key was to get a lease that has ended, and then nothing has changed;
   * others as {@link put}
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
   * Begins a lease, and renews it until it is ended or this citizen is closed. Keys that are written with it are
   * deleted when it ends, and so also when this program dies. If its `signal` aborts, begin another and write them
   * again.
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
   * Waits for a lock, runs `work`, and gives the lock back in every case. A program cannot take a lock twice: the
   * second call waits for the first. A program that stands still may lose the lock without knowing it. So send `token`
   * along with what you write elsewhere, and pass `signal` on to what takes long. docs/programs/LOCKS.md says more.
   * With a list of up to 100 names, in any order, `work` begins once all are held, and `holdMs` counts from then.
   * `waitMs` covers the whole.
   * @param options `deadlineMs` limits each request, and neither the waiting nor the work; `signal` ends the waiting
   * @returns what `work` returned
   * @throws ParliamentError `LOCKED` if others held the lock for `waitMs`; `LEASE_ENDED` if the lock was lost before
   * `work` had ended, or if the parliament is so slow that three leases in a row were lost before `work` began; others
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
   * Stands for election, and runs `work` whenever this program leads. After a loss it waits until `work` has ended, and
   * stands again, through any outage. If `work` returns or throws while it still leads, it resigns and settles
   * likewise. `lock.signal` aborts then too, so that what `work` has left running stops.
   * @param options `signal` also aborts `lock.signal`. The lock is then kept until `work` has ended.
   * @returns what `work` returned; undefined after `signal` or the end of the citizen
   * @throws ParliamentError only if it cannot heal, such as `FORBIDDEN` or `WRONG_SECRET`
   * @example await citizen.lead('scheduler', (lock) => citizen.put('plan', 'ready', { lock }), { value: 'ada' })
   */
  lead<T>(name: string, work: (lock: HeldLock) => T | Promise<T>, options?: LeadOptions): Promise<T | undefined> {
    return yielding(this.#parts.clock, lead(this.#parts, name, work, options))
  }

  /**
   * Keeps a key there for as long as this program lives, and writes it again after a lost lease. Only the first write
   * replaces the value of another program. If another one writes the key later, this one waits until it is absent.
   * @returns once the key is written, however long an outage lasts
   * @throws ParliamentError `ABORTED` or `CLOSED` if it is ended before that; others as {@link lead}
   * @example const registration = await citizen.register('nodes/a', 'http://10.0.0.1')
   * await registration.end()
   */
  register(key: string, value: string, options?: LastingOptions): Promise<Registration> {
    return yielding(this.#parts.clock, register(this.#parts, key, value, options))
  }

  /**
   * Handles each change of some keys exactly once, in one instance at a time, until `end`, `signal` or the end of
   * the citizen. The very first call begins with the changes after the present state; `ready` tells when that is fixed.
   * @param name of the lock, and of the key that has the cursor. It must lie outside of `what`, as must all writes.
   * A consumer of other keys needs another name, and is refused while this one runs.
   * @param handle gets the changes that wait, the oldest first. It reads and writes as in {@link atomically}, and its
   * writes pass together with the cursor. It runs again after a loss, an abort, an error or a conflict.
   * @throws ParliamentError `STATE_GONE` for a gap without `onGap`; `BAD_REQUEST` or `TOO_LARGE` if one change needs
   * more than 125 reads and writes, more than a decree, or three times in a row twice `deadlineMs`; others as
   * {@link lead}. It also rejects with what `onGap` throws, or `handle` for one change, except for a `ParliamentError`
   * that may heal. With `retryMs` it repeats that change first. The cursor then stays before it, and `onError` or a
   * warning says how to skip it.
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
   * Runs `work` under the lock `name`, unless the key `once/NAME` notes it as done. Others wait, and get the same
   * result. Work that throws or whose program dies is run again, and a holder that loses its lock may run beside the
   * next. docs/programs/TASKS.md says more.
   * @param work returns JSON or nothing. Other results, and those that do not fit, reach only the caller that ran it.
   * @throws ParliamentError `REFUSED_BY_LAW` before the work if the store is full; a {@link ResultNotKept} if
   * the work is done and its result was not kept; others as {@link lock}
   * @example const { ran, result } = await citizen.runOnce('invoices/monday', () => 17, { rememberMs: 86_400_000 })
   */
  runOnce<T>(name: string, work: OnceWork<T>, options?: RunOnceOptions): Promise<RanOnce<T>> {
    return this.#parts.end.admit(() => runOnce(this.#parts, name, work, options))
  }

  /**
   * Takes a lock, and renews it until it is released. {@link lock} is easier where one function does all the work.
   * @returns the lock; with `waitMs` also null, if others held it for that time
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
   * The same locks through the Web Locks API, so code for `navigator.locks` runs unchanged and locks for all machines.
   * Requests and queries reach the parliament in the order of the calls.
   * @example await citizen.locks.request('printer', { ifAvailable: true }, (lock) => console.log(lock?.token))
   */
  get locks(): WebLocks {
    this.#webLocks ??= webLocksOf(this.#parts, (what) => this.listLocks(what))
    return this.#webLocks
  }

  /**
   * Follows who holds a lock, for example who leads: first the present holder, then each new one, and null while there
   * is none. It also yields null once this citizen has lost its own lock. Any other leader may be stale while
   * {@link inTouch} is false. To stand for election, call {@link lead}.
   * @param options `signal` ends the loop without an error
   * @throws ParliamentError `UNREACHABLE` in the loop if no priest answers before the deadline
   * @example for await (const leader of citizen.leaders('scheduler')) console.log(leader?.value ?? 'nobody')
   */
  leaders(name: string, options?: CallOptions): AsyncIterableIterator<Leader | null> {
    return yieldingItems(this.#parts.clock, this.#parts.locks.leaders.follow(name, options))
  }

  /**
   * Tells who holds a lock and who waits for it.
   * @throws ParliamentError as {@link get}
   * @example const { holders } = await citizen.lockStatus('jobs/nightly')
   */
  lockStatus(name: string, options?: InquiryOptions): Promise<LockStatus> {
    return yielding(this.#parts.clock, lockStatus(this.#calls, name, options))
  }

  /**
   * Goes through the locks that somebody holds or waits for, in the order of their names, all as of one decree.
   * @throws ParliamentError in the iteration, as {@link list}; `BAD_REQUEST` below feature level 4
   * @example for await (const { name, holders } of citizen.listLocks({ prefix: 'jobs/' })) console.log(name, holders)
   */
  listLocks(
    what?: { readonly prefix?: string | undefined },
    options?: CallOptions,
  ): AsyncIterableIterator<ListedLock, undefined> {
    return yieldingItems(this.#parts.clock, listLocks(this.#calls, what, options))
  }

  /**
   * Takes a lock from a holder that is gone, and gives it to the next in the queue. A holder that still runs gets no
   * time to stop: its `signal` aborts only when it hears of the loss, with its next renewal at the latest. To repeat
   * the call does no harm.
   * @throws ParliamentError `BAD_REQUEST` if several readers have the token and neither `lease` nor `all` is given, and
   * below feature level 4; others as {@link put}
   * @example const [holder] = (await citizen.lockStatus('jobs/nightly')).holders
   * if (holder !== undefined) await citizen.freeLock('jobs/nightly', { token: holder.token, lease: holder.lease })
   */
  freeLock(name: string, whose: WhoseLock, options?: CallOptions): Promise<Freed> {
    return this.#parts.end.admit(() => freeLock(this.#calls, name, whose, options))
  }

  /**
   * Goes through keys in the order of their bytes in UTF-8. All entries show the state as of one decree.
   * @throws ParliamentError `STATE_GONE` in the loop if the priest that keeps this state fails or has no room for it,
   * or if the program takes no entry for about a minute: the error says how to go on; others as {@link get}
   * @example for await (const { key, value } of citizen.list({ prefix: 'nodes/' })) console.log(key, value)
   */
  list(what: KeyRange, options: ListOptions & { readonly values: false }): AsyncIterableIterator<KeyEntry, undefined>
  list(what: KeyRange, options?: ListOptions): AsyncIterableIterator<Entry, undefined>
  list(what: KeyRange, options?: ListOptions): AsyncIterableIterator<Entry, undefined> {
    return yieldingItems(this.#parts.clock, list(this.#calls, what, options))
  }

  /**
   * Reads one page of {@link list}. It may have fewer entries than `limit`: only `next` says whether more follow.
   * @param options `after` is the `next` of the page before, also of another citizen. All pages show the same state.
   * @throws ParliamentError `STATE_GONE` if that state is gone, as docs/programs/CLIENT.md says; others as {@link get}
   * @example const { entries, next } = await citizen.page({ prefix: 'nodes/' }, { limit: 100 })
   */
  page(what: KeyRange, options: PageOptions & { readonly values: false }): Promise<Page<KeyEntry>>
  page(what: KeyRange, options?: PageOptions): Promise<Page>
  page(what: KeyRange, options?: PageOptions): Promise<Page> {
    return yielding(this.#parts.clock, page(this.#calls.list, what, options))
  }

  /**
   * Follows a key, or all keys with a prefix. First comes the state, as recent as a {@link get} unless it is
   * `unconfirmed`. Each change follows once and in order, however slowly you read.
   * The state comes again if no priest that can be reached has the changes in its history, after a
   * restore, or if a priest had to rebuild its law. Without a majority a watch is only silent, while a {@link mirror}
   * notices. `break`, `signal` and {@link close} end the loop.
   * @throws ParliamentError `UNREACHABLE` in the loop if no priest serves the watch before the deadline; `BAD_REQUEST`
   * if `after` has not passed yet; later `WRONG_PARLIAMENT` or `WRONG_SECRET` if all priests refuse this citizen
   * @example for await (const event of citizen.watch({ key: 'colour' })) {
   *   if (event.kind === 'change') console.log(event.changes)
   * }
   */
  watch(what: Watched, options?: WatchOptions): AsyncIterableIterator<WatchEvent, undefined> {
    return this.#parts.watches.watch(what, options)
  }

  /**
   * Yields the past changes of a key or a prefix, the oldest first, with who made them and when. It has each write that
   * was complete at the call, and comes from the priest that goes furthest back. `reach()` says how far that is.
   * @throws ParliamentError in the loop: `STATE_GONE` if changes leave the history before they are read
   * @example for await (const { time, who, value } of citizen.history({ key: 'colour' })) console.log(time, who, value)
   */
  history(what: Watched, options?: HistoryOptions): KeyHistory {
    return this.#parts.watches.history(what, options)
  }

  /**
   * Yields a key, or all keys with a prefix, as they were just before a decree of the history, in the order of
   * {@link list}. Their values may be older than the history. The state is whole only if the loop does not throw.
   * @throws ParliamentError in the loop: `STATE_GONE` if no priest that can be reached goes back so far
   * @example for await (const { value } of citizen.past({ key: 'colour' }, { before: 1 })) console.log(value)
   */
  past(what: Watched, options: PastOptions): AsyncIterableIterator<PastEntry, undefined> {
    return this.#parts.watches.past(what, options)
  }

  /**
   * Returns a read-only map that follows all keys with a prefix, or one key. It always shows the state as of one
   * decree, and `inTouch` says whether that may be stale. A write of your own may arrive there after its call has
   * resolved.
   * @param options `deadlineMs` is the time until it must be ready; `signal` closes it
   * @throws ParliamentError `BAD_REQUEST` for a wrong argument; all other errors come from `ready` and `done`
   * @example const config = citizen.mirror({ prefix: 'config/' })
   * await config.ready
   * console.log(config.get('config/log'), config.inTouch)
   */
  mirror(what: Watched, options?: MirrorOptions): Mirror {
    return this.#parts.watches.mirror(what, options)
  }

  /**
   * Waits until a key, or the keys with a prefix, satisfy a condition. It follows them with a {@link mirror} of its
   * own, which it always closes. Once that is ready, the wait outlasts any outage.
   * @param condition gets the present keys, and again those after each change. It must not be asynchronous. After an
   * interruption several decrees may come as one change, so it can miss a state that has lasted only briefly.
   * @param options `signal` ends the wait, as with `AbortSignal.timeout(ms)`; `deadlineMs` limits only the first read
   * @returns the closed mirror, which keeps the state that satisfied the condition
   * @throws ParliamentError `ABORTED` after `signal`; `CLOSED`; others as `ready` and `done` of a mirror. It also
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
   * Tells who holds a lock, now and after each change.
   * @internal
   */
  watchLock(name: string, options?: Pick<WatchOptions, 'signal'>): AsyncIterableIterator<LockEvent, undefined> {
    return this.#parts.watches.watchLock(name, options)
  }

  /** @internal Leases, locks and the limit of the account, for the door for HTTP. */
  static handed(citizen: Citizen, writing?: Writing): HandedLeases {
    return handedLeasesOf(citizen.#parts, writing)
  }

  /**
   * Sets how much memory all keys and values may take on each priest, as docs/reference/LIMITS.md explains. Writes
   * beyond that are `REFUSED_BY_LAW`, and deletes always work. Above half of a priest's heap, Node warns with
   * `PAXON_MEMORY_LIMIT`.
   * @param bytes at least 1 MiB
   * @throws ParliamentError `BAD_REQUEST` while priests of an older release take part; others as {@link put}
   * @example await citizen.limitMemory(512 * 1024 * 1024)
   */
  limitMemory(bytes: number, options?: CallOptions): Promise<MemoryLimited> {
    return this.#parts.end.admit(() => limitMemory(this.#calls, this.#parts.search, bytes, options))
  }

  /**
   * Sets how much memory the keys with a prefix may take, so that they cannot fill the store. A write that would grow
   * them beyond that is `REFUSED_BY_LAW`; one that does not grow them always works. Up to 64 prefixes can have a limit,
   * and a key counts for each that covers it.
   * @param bytes as docs/reference/LIMITS.md counts them; null removes the limit
   * @throws ParliamentError `REFUSED_BY_LAW` for a 65th prefix, `BAD_REQUEST` below feature level 5, `FORBIDDEN` without
   * the main secret; others as {@link put}
   * @example await citizen.limitPrefix('logins/', 16 * 1024 * 1024)
   */
  limitPrefix(prefix: string, bytes: number | null, options?: CallOptions): Promise<PrefixLimited> {
    return limitPrefix(this.#calls, prefix, bytes, options)
  }

  /**
   * Calls a law that was made with {@link defineLaw}. Give its type, as in `citizen.law<typeof Bank>()`: the client
   * needs none of its code. Arguments and results are JSON. Before the first call of a command, all priests in reach
   * are asked whether they have it, which takes up to a second while one is absent.
   * @param options hold for each call of the result; `level` and `atLeast` only for questions
   * @throws ParliamentError from the calls: `REFUSED_BY_LAW` if the function throws or the state is full; `BAD_REQUEST`
   * for an unknown name, or an argument that is no JSON; others as {@link put}
   * @example const { commands, questions } = citizen.law({ deadlineMs: 2_000 })
   */
  law<Law extends Pick<DefinedLaw, 'commands' | 'questions'> = DefinedLaw>(options?: InquiryOptions): LawClient<Law> {
    return this.#parts.named.client(options) as LawClient<Law>
  }

  /**
   * Passes a decree for a law of your own (`parliament up --law FILE`), and resolves with what its `apply` returned.
   * @param body at most `BODY_BYTES_MAX` bytes; they are copied, so the array may be changed afterwards
   * @throws ParliamentError as {@link put}
   * @example const { answer } = await citizen.propose(new TextEncoder().encode('{"to":"bob","amount":30}'))
   */
  propose(body: Uint8Array, options?: CallOptions): Promise<Proposed> {
    return this.#calls.propose(body, options)
  }

  /**
   * Asks a law of your own, and resolves with what its `query` returned. Nothing is changed or written.
   * @param question at most `BODY_BYTES_MAX` bytes; they are copied
   * @throws ParliamentError `REFUSED_BY_LAW` when the law throws at the question; others as {@link get}
   * @example const { answer } = await citizen.inquire(new TextEncoder().encode('{"account":"ada"}'))
   */
  inquire(question: Uint8Array, options?: InquiryOptions): Promise<Inquired> {
    return this.#calls.inquire(question, options)
  }

  /**
   * Tells the status of the priest that this citizen is connected to: its name, which president it hears, and how far
   * its law is. It needs no majority, so it also works when other calls fail.
   * @throws ParliamentError `UNREACHABLE` when no priest answers before the deadline
   * @example const { name, president, applied } = await citizen.status()
   */
  async status(options?: CallOptions): Promise<PriestStatus> {
    checkCall('status', options)
    return await this.#calls.status(options)
  }

  /**
   * Tells the chamber page the status and the last decrees of a priest, or its clients, or its samples.
   * @internal
   */
  static glance(citizen: Citizen, options: CallOptions, more?: ClientsQuestion | 'samples') {
    return citizen.#calls.glance(options, more)
  }

  /**
   * Tells who has a seat, who only learns, and what a change of the roll waits for. The president answers.
   * @throws ParliamentError `BAD_REQUEST` while priests of an older release have seats; others as {@link get}
   * @example const { seats, waitsFor } = await citizen.roll()
   */
  async roll(options?: CallOptions): Promise<RollStatus> {
    checkCall('roll', options)
    return await this.#parts.end.admit(() => this.#calls.aboutRoll(options).read())
  }

  /**
   * Gives seats to some priests and takes them from others, in one change. Start the newcomers before or after this
   * call. It resolves when the removed priests may be stopped and their disks destroyed. You can safely repeat it.
   * @throws ParliamentError `OUTCOME_UNKNOWN` at the deadline: the message says what the change waits for, and it stays
   * wanted; also if an answer was lost while somebody else asked for another change; `ABORTED` if somebody cancels it;
   * `BAD_REQUEST` for a wrong name, or a roll of no priests or over 31
   * @example await citizen.changeRoll({ add: ['delta'], remove: ['beta'] })
   */
  async changeRoll(wish: RollWish, options?: ChangeRollOptions): Promise<RollStatus> {
    checkCall('changeRoll', options, OF_ROLL_CHANGE)
    return await this.#parts.end.admit(() => this.#calls.changeRoll(wish, options))
  }

  /**
   * Takes back a change of the roll that still waits. `cancelled` is false if there was none.
   * @throws ParliamentError as {@link roll}
   * @example const { cancelled } = await citizen.cancelRollChange()
   */
  async cancelRollChange(options?: CallOptions): Promise<RollStatus & { readonly cancelled: boolean }> {
    checkCall('cancelRollChange', options)
    return await this.#parts.end.admit(() => this.#calls.aboutRoll(options).cancel())
  }

  /**
   * Makes this priest the president, as before the present one is upgraded. It stays so until it fails or hands over.
   * @throws ParliamentError `BAD_REQUEST` if it has no seat; `UNREACHABLE` if it is not ready by the deadline
   * @example await citizen.preside('gamma')
   */
  async preside(name: string, options?: CallOptions): Promise<RollStatus> {
    checkCall('preside', options)
    return await this.#parts.end.admit(() => this.#calls.aboutRoll(options).preside(name))
  }

  /** Gives services access. @example await citizen.accounts.add('billing', { write: ['billing/'], rate: 100 }) */
  get accounts(): Accounts {
    return accountsOf(this.#parts)
  }

  /** @internal For the console. */
  static accountLimits(citizen: Citizen) {
    return accountLimitsOf(citizen.#parts)
  }

  /**
   * Saves the state as of this moment while decrees go on, and yields the pieces of a file for `parliament restore`. If
   * the loop throws, the file is not complete.
   * @param options `deadlineMs` is the time for each piece. By default the first one gets at least 10 minutes, since a
   * majority has to write the state to its disks.
   * @throws ParliamentError `BAD_REQUEST` while priests of an older release take part; others as {@link get}
   * @example const { writeFile } = await import('node:fs/promises')
   * await writeFile('island.backup', citizen.backup())
   */
  backup(options?: CallOptions): AsyncGenerator<Uint8Array, void, undefined> {
    return yieldingItems(this.#parts.clock, this.#calls.backup(options))
  }

  /**
   * Holds back all commands of a law of your own, and resolves once a majority has saved its state. Then restart the
   * priests with an edited law, and call {@link resumeLaw} (docs/programs/STATE-MACHINE.md). The old law still answers
   * questions. If it rejects, the law may be paused all the same: call it again, or resume.
   * @throws ParliamentError `BAD_REQUEST` for the built-in store or below feature level 6, `FORBIDDEN` without the
   * main secret; others as {@link backup}
   * @example const { decree } = await citizen.pauseLaw()
   */
  pauseLaw(options?: CallOptions): Promise<{ readonly decree: number }> {
    return this.#parts.end.admit(() => this.#calls.setLawMode('paused', options))
  }

  /**
   * Ends a pause, and puts the law that the priests have now into force. It changes nothing for a law that runs.
   * @throws ParliamentError `BAD_REQUEST` if only some priests were restarted, their revisions differ or `migrate`
   * fails, and then the law stays paused; others as {@link pauseLaw}
   * @example await citizen.resumeLaw()
   */
  resumeLaw(options?: CallOptions): Promise<{ readonly decree: number }> {
    return this.#parts.end.admit(() => this.#calls.setLawMode('running', options))
  }

  /** @internal For `up`: a pause that the next start ends. */
  static pauseLawBriefly(citizen: Citizen, options?: CallOptions): Promise<unknown> {
    return citizen.#calls.setLawMode('paused briefly', options)
  }

  /** Replaces the authorities that new connections trust. @throws ParliamentError `USAGE` if `ca` is invalid */
  setTls(tls: TlsTrust): void {
    this.#parts.tls.set(tls)
  }

  /**
   * Closes the connections, which otherwise keep a Node process alive, and ends watches and mirrors. Calls in progress
   * and later ones reject with `CLOSED`. Locks and leases stay for their `ttlMs`, so give them back first.
   */
  close(): void {
    this.#parts.leases.close(closedError('none'))
    this.#parts.watches.close()
    this.#parts.calls.close()
    this.#parts.end.close()
  }

  /**
   * Ends the citizen in order, at the end of a block with `await using`. A batch of `consume` gets a quarter of the
   * time to commit. Then the signals of locks and leases abort, and new calls reject with `CLOSED`. Calls that have
   * begun are finished, before it gives all locks back, ends all leases, and closes. It does not wait for iterations,
   * or for the work under a lock. It never rejects, and takes at most 10 s, or `deadlineMs` if that is shorter.
   * @example await using client = await Citizen.connect(process.env.PARLIAMENT_URL)
   * await client.acquire('jobs/nightly')
   */
  [Symbol.asyncDispose](): Promise<void> {
    if (this.#disposed !== null) return this.#disposed
    // A listener of a signal that this aborts may call it again.
    const ended = settleable()
    this.#disposed = ended.promise.then(() => this.close())
    void endInOrder(this.#parts, (closed) => {
      this.#calls = closed
    }).then(ended.resolve)
    return this.#disposed
  }
}
