import type { Clock } from '@paxon/messenger'
import { nameValue, quoted } from '@paxon/wire'
import { onAbort } from '../calls/sending-and-retries.ts'
import { whyLost } from '../errors.ts'
import { PREMISES, premisesOf } from '../premises.ts'
import type { Times } from '../scaled-timeouts.ts'
import { yielding } from '../yielding.ts'
import { CallOrder, type CallTicket } from './call-order.ts'
import type { HeldLock } from './held-lock.ts'
import { type LockMode, wishFrom } from './lock-option-checks.ts'
import type { ListedLock, LockWaiter } from './lock-status.ts'
import type { LockTaker } from './locks.ts'
import { givenName, storedName } from './web-lock-names.ts'

/**
 * The `LockManager` of the Web Locks API, like `navigator.locks`, but with locks that apply across machines. An empty
 * name, or one with a lone surrogate, is stored as `-` followed by its JSON. A name of more than 1,024 bytes is stored,
 * and shown, as `-#` followed by its hash.
 */
export interface WebLocks {
  /**
   * Acquires the lock, runs `callback`, and releases the lock when the callback's promise has settled.
   * @returns what the callback returned
   * @throws DOMException `AbortError` as soon as the lock is lost, even if the callback succeeds later;
   * `NotSupportedError` for options that exclude each other, and for a name that begins with `-`. `TypeError` for a
   * wrong argument, the reason of an aborted `signal`, and a `ParliamentError` as `acquire`.
   */
  request<T>(name: string, callback: (lock: WebLock) => T): Promise<Awaited<T>>
  request<T>(
    name: string,
    options: WebLockOptions & { readonly ifAvailable?: false | undefined },
    callback: (lock: WebLock) => T,
  ): Promise<Awaited<T>>
  request<T>(name: string, options: WebLockOptions, callback: (lock: WebLock | null) => T): Promise<Awaited<T>>
  /**
   * Lists the holders and waiters of locks in the whole parliament.
   * @param what with `prefix`, only the locks whose names begin with it
   * @throws ParliamentError as `listLocks`
   */
  query(what?: { readonly prefix?: string | undefined }): Promise<{ held: WebLockInfo[]; pending: WebLockInfo[] }>
}

/** Options of `locks.request`. */
export interface WebLockOptions {
  /** Default `exclusive`. */
  readonly mode?: LockMode | undefined
  /** If true, the request does not wait: the callback gets null unless the lock is available immediately. */
  readonly ifAvailable?: boolean | undefined
  /**
   * Takes the lock from its holders, ahead of all waiters. The holders get no time to stop: they keep working until
   * they notice, by their next renewal at the latest.
   */
  readonly steal?: boolean | undefined
  /** Cancels the wait when it aborts. It has no effect once the lock is granted. */
  readonly signal?: AbortSignal | undefined
  /** If this program dies, the lock becomes free after this time. Each new president restarts the countdown. */
  readonly ttlMs?: number | undefined
}

/** What the callback of `locks.request` gets: the standard's `Lock`, with the token and the signal of a `HeldLock`. */
export interface WebLock extends Pick<HeldLock, 'name' | 'token' | 'signal'> {
  readonly mode: LockMode
}

/** A holder or a waiter in the result of `locks.query`. */
export interface WebLockInfo {
  name: string
  mode: LockMode
  /** Identifies the citizen that made the request. For callers of `lock` or `acquire`, it is their `value`. */
  clientId: string
}

export interface WebLockManagerOptions {
  readonly locks: LockTaker
  readonly list: (what?: { readonly prefix?: string | undefined }) => AsyncIterable<ListedLock>
  readonly clock: Clock
  readonly deadlineMs: number
  readonly times: Times
  readonly clientId: string
}

interface Request extends WebLockOptions {
  readonly name: string
  readonly mode: LockMode
  readonly callback: (lock: WebLock | null) => unknown
}

export class WebLockManager implements WebLocks {
  readonly #options: WebLockManagerOptions
  readonly #order: CallOrder

  constructor(options: WebLockManagerOptions) {
    this.#options = options
    this.#order = new CallOrder(options.clock)
  }

  request<T>(...args: readonly unknown[]): Promise<Awaited<T>> {
    const request = new Promise<Awaited<T>>((resolve, reject) => {
      this.#run(requestFrom(args), reject).then((result) => resolve(result as Awaited<T>), reject)
    })
    return yielding(this.#options.clock, request)
  }

  async query(what?: { readonly prefix?: string | undefined }): ReturnType<WebLocks['query']> {
    const locks = this.#options.list(what)
    const held: WebLockInfo[] = []
    const pending: WebLockInfo[] = []
    await this.#inOrder(async ({ begun }) => {
      await begun
      for await (const { name, holders, waiting } of locks) {
        const infoOf = ({ mode, value }: LockWaiter) => ({ name: givenName(name), mode, clientId: value })
        held.push(...holders.map(infoOf))
        pending.push(...waiting.map(infoOf))
      }
    })
    return { held, pending }
  }

  /**
   * @param rejectNow rejects the caller's promise early, while this method goes on to leave the queue or release the
   * lock
   */
  async #run(request: Request, rejectNow: (why: unknown) => void): Promise<unknown> {
    const { name, mode, signal, callback } = request
    const taking = this.#inOrder((ticket) => this.#take(request, ticket))
    const stopWaiting =
      signal &&
      onAbort(signal, () => {
        rejectNow(signal.reason)
        // Make later calls wait until the aborted request has left the lock's queue.
        this.#inOrder(() => taking).catch(() => {})
      })
    const held = await taking.finally(stopWaiting)
    if (held === null) return await callback(null)
    const stopHolding = onAbort(held.signal, () => rejectNow(lostError(held, name)))
    try {
      signal?.throwIfAborted()
      held.signal.throwIfAborted()
      const lock = { name, mode, token: held.token, signal: held.signal }
      return await callback(Object.freeze(Object.defineProperty(lock, PREMISES, { value: premisesOf(held) })))
    } finally {
      const wasHeld = await this.#release(held)
      stopHolding()
      // This rejection overrides whatever the callback returned or threw.
      if (!wasHeld) rejectNow(lostError(held, name))
    }
  }

  async #take(
    { name, mode, ifAvailable, steal, signal, ttlMs }: Request,
    ticket: CallTicket,
  ): Promise<HeldLock | null> {
    const { locks, clientId: value } = this.#options
    const wish = wishFrom(this.#options.times, await storedName(name), {
      mode,
      signal,
      ttlMs,
      value,
      waitMs: ifAvailable ? 0 : undefined,
    })
    return await locks.take(steal ? { ...wish, op: 'steal' } : wish, ticket)
  }

  /**
   * Releases the lock, but only after this citizen's earlier requests are answered. Otherwise the release could
   * overtake a request made while the lock was held. The standard requires that request to find the lock taken.
   */
  #release(held: HeldLock): Promise<boolean> {
    return this.#inOrder(async ({ begun }) => {
      await begun.catch(() => {})
      return await held.release()
    })
  }

  async #inOrder<T>(call: (ticket: CallTicket) => Promise<T>): Promise<T> {
    const ticket = this.#order.enter(this.#options.deadlineMs)
    try {
      return await call(ticket)
    } catch (error) {
      ticket.end(error)
      throw error
    } finally {
      ticket.end()
    }
  }
}

const lostError = (held: HeldLock, name: string): DOMException =>
  new DOMException(`The lock ${quoted(name)} was lost. ${whyLost(held)}`, 'AbortError')

/** Parses the arguments of `request`, with the standard's errors and order of checks. */
function requestFrom(args: readonly unknown[]): Request {
  const name = `${args[0]}`
  const [given, callback] = args.length > 2 ? args.slice(1) : [undefined, args[1]]
  if (typeof callback !== 'function')
    throw new TypeError(`callback is ${nameValue(callback)}: it must be the function that runs while the lock is held.`)
  if (!['undefined', 'object', 'function'].includes(typeof given))
    throw new TypeError(`options is ${nameValue(given)}: it must be an object.`)
  const { mode = 'exclusive', ifAvailable, steal, signal, ttlMs }: WebLockOptions = given ?? {}
  if (mode !== 'exclusive' && mode !== 'shared')
    throw new TypeError(`mode is ${nameValue(mode)}, and must be "exclusive" or "shared".`)
  if (signal !== undefined && typeof signal?.throwIfAborted !== 'function')
    throw new TypeError(`signal is ${nameValue(signal)}: give the signal of an AbortController, or leave it out.`)
  if (name.startsWith('-')) throw notSupported('Names that begin with "-" are reserved')
  if (steal && ifAvailable) throw notSupported('steal and ifAvailable exclude each other')
  if (steal && mode === 'shared') throw notSupported('steal takes a lock in the mode "exclusive" only')
  if (signal && (steal || ifAvailable)) throw notSupported('steal and ifAvailable do not wait, so they take no signal')
  signal?.throwIfAborted()
  return { name, mode, ifAvailable, steal, signal, ttlMs, callback: (lock) => callback(lock) }
}

const notSupported = (why: string): DOMException => new DOMException(`${why}.`, 'NotSupportedError')
