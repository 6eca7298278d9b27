import type { Clock } from '@paxon/messenger'
import { badRequest, nameValue, ParliamentError, quoted } from '@paxon/wire'
import { type LawCalls, type Stored, storedIn } from '../calls/law-calls.js'
import { onAbort } from '../calls/sending-and-retries.js'
import { stepOf } from '../deadline.js'
import { abortedError } from '../errors.js'
import type { CallOptions } from '../options.js'
import { retryPauseMs } from '../retry-backoff.js'
import { type CasChange, leaseFor, type PutOptions, type Swapped } from './put-cas-increment.js'
import type { Got } from './results.js'
import type { Transacted, TransactRequest, TransactStep } from './transactions.js'

/** Gets the value of a key and returns the new one. Null stands for a key that does not exist. */
export type Change = (old: string | null) => string | null | Promise<string | null>

/** The result of `update`: what the key has now. */
export type Updated = Stored & {
  /** The number of the decree that wrote the value. If nothing had to be changed, that of a decree which had passed. */
  readonly decree: number
}

/** An update stops waiting at this part of its deadline, since a later write would have an unknown outcome. */
const WAITS_UNTIL = 19 / 20
/** A `change` that takes longer loses its turn, since it may hang, or wait for another update of the key. */
const TURN_MS = 1_000
/** Every so many turns the key is read anew. The gap lets other citizens write during a long queue. */
const TURNS_PER_READ = 5

/** One call of `update`, checked. */
interface Wish {
  readonly key: string
  readonly change: Change
  readonly lease: number | undefined
  readonly signal: AbortSignal | undefined
  readonly deadlineMs: number
  /** Its deadline, and the time until which it waits for others, on the clock. */
  readonly endsAt: number
  readonly waitsUntil: number
}

/** The calls of a citizen that an update is made of. */
interface Calls {
  get(key: string, options: CallOptions): Promise<Got>
  cas(key: string, change: CasChange, options: PutOptions): Promise<Swapped>
  transact<const Then extends readonly TransactStep[], const Else extends readonly TransactStep[]>(
    request: TransactRequest<Then, Else>,
    options: CallOptions,
  ): Promise<Transacted<Then, Else>>
}

/**
 * The updates of a citizen. Each one reads a key, changes it, and writes it if nobody else has done so in between.
 *
 * Of those that begin with the same version only one can succeed, and each of the others wastes a decree. So the updates
 * of one key take turns, and those that meet the updates of other citizens back off.
 */
export class Updates {
  readonly #citizen: Calls
  readonly #calls: LawCalls
  readonly #clock: Clock
  readonly #chance: () => number
  /** By key, as long as it has an update. */
  readonly #queues = new Map<string, Queue>()

  constructor(citizen: Calls, calls: LawCalls, clock: Clock, chance: () => number) {
    this.#citizen = citizen
    this.#calls = calls
    this.#clock = clock
    this.#chance = chance
  }

  async update(key: string, change: Change, options?: PutOptions): Promise<Updated> {
    const wish = this.#wishFrom(key, change, options)
    const queue = this.#queues.get(key) ?? new Queue(() => this.#queues.delete(key))
    this.#queues.set(key, queue)
    const turn = queue.enter()
    try {
      // Each update reads at once, also one that has to wait. So it fails like any call where the parliament is down,
      // and never takes a state from before it began for the present one.
      queue.saw(await this.#read(wish))
      if (!turn.hasBegun()) await this.#within(turn.begun, wish, wish.waitsUntil, () => queueError(wish))
      if (turn.number % TURNS_PER_READ === 0) queue.saw(await this.#read(wish))
      return queue.saw(await this.#attempts(wish, queue.latest, turn))
    } finally {
      turn.leave()
    }
  }

  #wishFrom(key: string, change: Change, options: PutOptions | undefined): Wish {
    const lease = leaseFor('update', options)
    const deadlineMs = this.#calls.deadlineMs(options?.deadlineMs)
    if (typeof change !== 'function')
      throw badRequest(
        `change is ${nameValue(change)}: it must be a function that gets the value and returns the new one.`,
      )
    const now = this.#clock.now()
    const times = { deadlineMs, endsAt: now + deadlineMs, waitsUntil: now + WAITS_UNTIL * deadlineMs }
    return { key, change, lease, signal: options?.signal, ...times }
  }

  async #attempts(wish: Wish, first: Updated, turn: Turn): Promise<Updated> {
    for (let old = first, failures = 0; ; ) {
      const to = await this.#changed(wish, old.value, turn, failures)
      // The same value is still written with a lease: the key may have another one, or none.
      if (to === old.value && (to === null || wish.lease === undefined)) return old
      if (failures > 0 && this.#clock.now() >= wish.waitsUntil) throw contentionError(wish, failures)
      const { ok, now } = await this.#write(wish, to, old)
      if (ok) return now
      failures += 1
      // A failed write tells the present value, so the first retry needs no read. After a second failure, back off.
      old = failures % 2 === 1 ? now : await this.#backOff(wish, failures)
    }
  }

  /** Pauses, and reads the key again. */
  async #backOff(wish: Wish, failures: number): Promise<Updated> {
    const until = this.#clock.now() + retryPauseMs(failures - 2, this.#chance())
    if (until >= wish.waitsUntil) throw contentionError(wish, failures)
    let cancel = () => {}
    const over = new Promise<void>((resolve) => {
      cancel = this.#clock.after(until - this.#clock.now(), resolve)
    })
    await this.#within(over, wish, wish.endsAt, () => contentionError(wish, failures)).finally(cancel)
    return await this.#read(wish)
  }

  /** What the program's function makes of a value. */
  async #changed(wish: Wish, value: string | null, turn: Turn, failures: number): Promise<string | null> {
    const leftMs = Math.max(0, wish.endsAt - this.#clock.now())
    let to: unknown = wish.change(value)
    if (isThenable(to)) {
      const late = () => (failures > 0 ? contentionError(wish, failures) : slowChangeError(leftMs, wish.deadlineMs))
      to = await this.#within(to, wish, wish.endsAt, late).finally(this.#clock.after(TURN_MS, turn.leave))
    }
    if (to === null || typeof to === 'string') return to
    throw badRequest(
      `change returned ${nameValue(to)}: it must return the new value as a string, or null to delete it.`,
    )
  }

  async #read(wish: Wish): Promise<Updated> {
    return updatedIn(await this.#citizen.get(wish.key, this.#rest(wish)))
  }

  /** Writes or deletes the key if it is still as it was read. */
  async #write(wish: Wish, to: string | null, { version, ttlMs }: Stored): Promise<{ ok: boolean; now: Updated }> {
    const { key, lease } = wish
    if (to !== null && ttlMs === undefined) {
      const change = { to, lease, ifVersion: version }
      const swapped = await this.#citizen.cas(key, change, this.#rest(wish))
      return { ok: swapped.ok, now: updatedIn(swapped) }
    }
    const isSame = version === null ? { key, is: null } : { key, version }
    const step = to === null ? { delete: key } : { put: key, value: to, lease, keepTtl: true }
    const { ok, decree, results } = await this.#citizen.transact(
      { if: [isSame], then: [step], else: [{ get: key }] },
      this.#rest(wish),
    )
    const written = storedIn({ value: to, version: decree, ...(ttlMs !== undefined && { ttlMs }) })
    return { ok, now: { decree, ...(ok ? written : results[0]) } }
  }

  /** The limits of the next call that an update makes. */
  #rest(wish: Wish): CallOptions {
    return stepOf(wish, wish.endsAt - this.#clock.now())
  }

  /**
   * Waits for something while no call is under way, unless the update ends before.
   * @param late why it has failed at `until`
   */
  #within<T>(awaited: PromiseLike<T>, { signal }: Wish, until: number, late: () => ParliamentError): Promise<T> {
    const endings: (() => void)[] = []
    return new Promise<T>((resolve, reject) => {
      awaited.then(resolve, reject)
      endings.push(this.#clock.after(Math.max(0, until - this.#clock.now()), () => reject(late())))
      if (signal?.aborted) reject(abortedError(signal, 'none'))
      else if (signal !== undefined) endings.push(onAbort(signal, () => reject(abortedError(signal, 'none'))))
    }).finally(() => {
      for (const end of endings) end()
    })
  }
}

/** The place of an update in a queue. */
interface Turn {
  /** From 1, in the order of the calls. */
  readonly number: number
  /** Resolves when all before it have left. */
  readonly begun: Promise<void>
  hasBegun(): boolean
  /** It may be called at any time, and more than once. */
  leave(): void
}

/** The updates of one key, in the order of their calls. */
class Queue {
  /** The latest state of the key that one of them has seen. The next one begins with it, which saves a read. */
  latest: Updated = { decree: -1, value: null, version: null }
  /** For each one, the function that begins its turn. */
  readonly #places = new Set<() => void>()
  readonly #onEmpty: () => void
  #entered = 0

  constructor(onEmpty: () => void) {
    this.#onEmpty = onEmpty
  }

  enter(): Turn {
    let begin = () => {}
    const begun = new Promise<void>((resolve) => {
      begin = resolve
    })
    this.#places.add(begin)
    this.#entered += 1
    return { number: this.#entered, begun, hasBegun: () => this.#first === begin, leave: () => this.#leave(begin) }
  }

  /** @returns the same state, as a copy for the program */
  saw(state: Updated): Updated {
    if (state.decree > this.latest.decree) this.latest = state
    return { ...state }
  }

  get #first(): (() => void) | undefined {
    return this.#places.values().next().value
  }

  #leave(place: () => void): void {
    if (!this.#places.delete(place)) return
    if (this.#places.size === 0) this.#onEmpty()
    else this.#first?.()
  }
}

const updatedIn = (answer: Updated): Updated => ({ decree: answer.decree, ...storedIn(answer) })

const isThenable = (given: unknown): given is PromiseLike<unknown> =>
  typeof given === 'object' && given !== null && 'then' in given && typeof given.then === 'function'

const queueError = ({ key, deadlineMs }: Wish): ParliamentError =>
  new ParliamentError(
    'OVERLOADED',
    `Earlier updates of ${quoted(key)} by this citizen have left no time for this one within ${deadlineMs} ms. Nothing was written: make fewer updates of one key, or give them a longer deadlineMs.`,
  )

const contentionError = ({ key, deadlineMs }: Wish, attempts: number): ParliamentError =>
  new ParliamentError(
    'OVERLOADED',
    `Others have changed ${quoted(key)} during each of ${attempts} attempts in ${deadlineMs} ms. Nothing was written: try again.`,
  )

/** @param leftMs how much of the deadline `change` had, after the key was read */
const slowChangeError = (leftMs: number, deadlineMs: number): ParliamentError =>
  badRequest(
    `change has returned nothing in the ${Math.round(leftMs)} ms that were left of ${deadlineMs}, so nothing was written: do slow work before the call, or give it a longer deadlineMs.`,
  )
