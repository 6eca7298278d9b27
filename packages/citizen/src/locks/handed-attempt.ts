import {
  encodeJson,
  readEndAnswer,
  readLeaseAnswer,
  readLockAnswer,
  readOperation,
  withdrawBody,
  withTag,
} from '@paxon/law'
import { ParliamentError } from '@paxon/wire'
import type { Answer } from '../calls/call.ts'
import { decode, type LawCalls } from '../calls/law-calls.ts'
import { type Once, petitionOnce, withPetition } from '../calls/once.ts'
import { vital } from '../deadline.ts'
import type { CallOptions } from '../options.ts'

/** Renews a lease. @throws ParliamentError LEASE_ENDED if it has ended, or a lock was taken from it */
type Renew = (lease: number, options: CallOptions) => Promise<unknown>

const NOTHING_RELEASED = { decree: 0, by: '', body: encodeJson({ released: false, ended: false }) }

/**
 * One attempt of an HTTP request for a lease or a lock. The library's code for locks makes its petitions through
 * `calls`, so that the attempt knows what it has left behind.
 *
 * With an `Idempotency-Key`, all attempts share the first one's lease, and so its place in the lock's queue. An attempt
 * cannot tell by itself whether a repeat relies on that lease, so it releases nothing except by {@link withdraw}.
 */
export class HandedAttempt {
  readonly calls: LawCalls
  readonly #direct: LawCalls
  readonly #once: Once | null
  readonly #renew: Renew
  /** The leases that may hold the lock or wait for it. */
  readonly #placed = new Set<number>()
  /** With a key: the request's lease, the answer that began it, and the decree in which this attempt asked for it. */
  #shared: { readonly lease: number; readonly first: Answer; readonly askedIn: number } | null = null

  constructor(calls: LawCalls, once: Once | null, renew: Renew) {
    this.#direct = calls
    this.#once = once
    this.#renew = renew
    this.calls = withPetition(calls, (build, options, read) => this.#petition(build, options ?? {}, read))
  }

  /** Whether the request may still hold the lock or wait for it. */
  get mayHavePlace(): boolean {
    return this.#placed.size > 0
  }

  /** With a key: the request's lease, once this attempt knows it. */
  get sharedLease(): number | null {
    return this.#shared?.lease ?? null
  }

  /**
   * Ends the lease of a request with a key and drops its record, so that a repeat begins anew. The law does neither if
   * the lease has got the lock, or another attempt has asked for it since. Nor does an attempt that was overtaken
   * between its arrival and its own decree.
   * @returns whether the request was withdrawn
   */
  async withdraw(options: CallOptions): Promise<boolean> {
    const [once, shared] = [this.#once, this.#shared]
    if (once === null || shared === null || !once.isLatest) return false
    const isWithdrawn = await this.#direct.petition(
      () => withTag(withdrawBody(shared.lease, shared.askedIn), once.tagOf(0)),
      vital(options),
      ({ body }) => decode(readEndAnswer, body, 'unknown').ended,
    )
    if (isWithdrawn) this.#placed.delete(shared.lease)
    return isWithdrawn
  }

  async #petition<T>(build: () => Uint8Array, options: CallOptions, read: (answer: Answer) => T): Promise<T> {
    const [once, body] = [this.#once, build()]
    const operation = readOperation(body)
    const send = (then: (answer: Answer) => T) =>
      this.#direct.petition(() => (once === null ? body : withTag(body, once.tagOf(0))), options, then)
    if (typeof operation === 'string' || !('lease' in operation))
      return await (once === null ? send(read) : this.#begin(once, body, options, read))
    const { op, lease } = operation
    if (op === 'unlock' || op === 'end') {
      if (once !== null) return read(NOTHING_RELEASED)
      return await send((answer) => {
        this.#placed.delete(lease)
        return read(answer)
      })
    }
    const wasPlaced = this.#placed.has(lease)
    this.#placed.add(lease)
    try {
      return await send((answer) => {
        const { token, waiting } = decode(readLockAnswer, answer.body, 'unknown')
        // With a key, another attempt's request for the lock may still be in flight, which only `withdraw` rules out.
        if (once === null && token === null && waiting === undefined) this.#placed.delete(lease)
        return read(answer)
      })
    } catch (error) {
      if (!wasPlaced && error instanceof ParliamentError && error.outcome === 'none') this.#placed.delete(lease)
      throw error
    }
  }

  /**
   * Begins the request's lease, or takes over that of an earlier attempt. An attempt asks only once, even if it loses
   * the lease: asking again would take the request back from a repeat, or begin it anew after a repeat has withdrawn
   * it.
   */
  async #begin<T>(once: Once, body: Uint8Array, options: CallOptions, read: (answer: Answer) => T): Promise<T> {
    const hasAsked = this.#shared !== null
    this.#shared ??= await petitionOnce(
      this.#direct,
      once,
      0,
      () => body,
      options,
      (answer, askedIn) => ({
        first: { ...answer, body: answer.body.slice() },
        lease: decode(readLeaseAnswer, answer.body, 'unknown').lease,
        askedIn,
      }),
    )
    const { first, lease, askedIn } = this.#shared
    if (askedIn === lease && !hasAsked) return read(first)
    this.#placed.add(lease)
    // The caller counts the lease's time from this attempt, so the lease must be alive and start its time anew.
    await this.#renew(lease, options)
    return read(first)
  }
}
