import { type Clock, inBackground } from '@paxon/messenger'
import { badRequest, nameValue, ParliamentError } from '@paxon/wire'
import { CONFIRM_EVERY_MS } from '../defaults-and-limits.js'
import type { Times } from '../scaled-timeouts.js'

export type TouchListener = (inTouch: boolean, reason: ParliamentError | null) => void

export interface TouchOwner {
  isConnected(): boolean
  hasCalls(): boolean
  /** Makes a read that needs a majority, and is repeated at other priests like any call. */
  probe(deadlineMs: number, ended: (error: ParliamentError | null) => void): void
  outageBegan(): void
}

/**
 * Knows whether the parliament is away. The answers to the program's own calls show that it is there. After a second
 * without one, a probe gets the rest of `inTouchMs`, which outlasts an election or a silent priest. Nothing is timed or
 * sent until the program asks for the state or makes a call with `failFast`.
 */
export class Touch {
  readonly #clock: Clock
  readonly #inTouchMs: number
  readonly #owner: TouchOwner
  readonly #listeners = new Set<TouchListener>()
  /** An error says why the parliament is away. */
  #state: 'unknown' | 'in touch' | 'closed' | ParliamentError = 'unknown'
  /** The program has asked for the state, so that is kept up to date also without calls. */
  #isObserved = false
  /** No majority has answered since the last call with `failFast` was made. */
  #isAwaited = false
  #answers = 0
  /** The highest id of a call that a majority has answered. */
  #answeredId = 0
  /** A call has run into an outage. That is believed only briefly, since nobody looks for its end. */
  #missed: { readonly why: ParliamentError; readonly at: number } | null = null
  /** Null while neither a timer nor a probe runs. */
  #stopTimer: (() => void) | null = null

  constructor({ clock, times }: { readonly clock: Clock; readonly times: Times }, owner: TouchOwner) {
    this.#clock = clock
    this.#inTouchMs = times.inTouchMs
    this.#owner = owner
  }

  get inTouch(): boolean {
    this.#observe()
    return this.#state === 'in touch'
  }

  onTouch(listener: TouchListener): () => void {
    if (typeof listener !== 'function')
      throw badRequest(`The listener is ${nameValue(listener)}: it must be a function.`)
    this.#observe()
    this.#listeners.add(listener)
    return () => void this.#listeners.delete(listener)
  }

  /** The error for a call with `failFast` that was never sent; null unless an outage is known. */
  refusal(): ParliamentError | null {
    this.#isAwaited = true
    this.#start(CONFIRM_EVERY_MS)
    const cause = this.#state
    if (typeof cause === 'string') return null
    const message = `The parliament is away, so this call with failFast was not sent. The last check: ${cause.message}`
    return new ParliamentError(cause.code, message, 'none', { cause })
  }

  /** A majority has answered this call. */
  answered(id: number): void {
    this.#answers += 1
    this.#answeredId = Math.max(this.#answeredId, id)
    this.#isAwaited = false
    this.#missed = null
    if (this.#state !== 'in touch') this.#become('in touch')
  }

  /** A call that needs a majority has reached its deadline after so many ms. */
  missed(id: number, waitedMs: number, why: ParliamentError): void {
    const { code } = why
    const isAway = code === 'UNREACHABLE' || code === 'NO_PRESIDENT' || code === 'NO_MAJORITY'
    if (isAway && id > this.#answeredId && waitedMs >= this.#inTouchMs) this.#missed = { why, at: this.#clock.now() }
  }

  close(): void {
    this.#state = 'closed'
    this.#stopTimer?.()
  }

  #observe(): void {
    if (this.#isObserved) return
    this.#isObserved = true
    if (this.#state === 'unknown' || this.#state === 'in touch')
      this.#state = this.#owner.isConnected() ? 'in touch' : 'unknown'
    this.#start(0)
  }

  #start(ms: number): void {
    if (this.#stopTimer !== null || this.#state === 'closed') return
    const missed = this.#missed
    const isKnown = missed !== null && this.#clock.now() - missed.at < CONFIRM_EVERY_MS
    if (isKnown) this.#state = missed.why
    this.#checkAfter(isKnown ? 0 : ms)
  }

  #checkAfter(ms: number): void {
    const answers = this.#answers
    this.#stopTimer = this.#clock.after(ms, () => {
      if (!this.#isObserved && !this.#isAwaited && !this.#owner.hasCalls() && typeof this.#state === 'string')
        this.#stopTimer = null
      else if (this.#answers > answers) this.#checkAfter(CONFIRM_EVERY_MS)
      else this.#probe()
    })
  }

  #probe(): void {
    const [answers, startedAt] = [this.#answers, this.#clock.now()]
    this.#owner.probe(this.#inTouchMs - CONFIRM_EVERY_MS, (error) => {
      if (this.#state === 'closed') return
      const tookMs = this.#clock.now() - startedAt
      this.#checkAfter(Math.max(0, CONFIRM_EVERY_MS - tookMs))
      // A probe that ends late shows that this program stood still, and nothing about the parliament.
      if (error === null || this.#answers > answers || tookMs > this.#inTouchMs) return
      // A law of one's own may refuse the question, and a parliament that is overloaded is not away.
      const isThere = error.code === 'REFUSED_BY_LAW' || (error.code === 'OVERLOADED' && this.#owner.isConnected())
      if (isThere) this.answered(0)
      else this.#become(error)
    })
  }

  #become(state: 'in touch' | ParliamentError): void {
    const before = this.#state
    if (before === 'closed') return
    this.#state = state
    const reason = state === 'in touch' ? null : state
    if (reason !== null && typeof before !== 'string') return
    // Later, so that neither can change the calls while they are gone through, or break that off by throwing.
    const soon = (call: () => void) => inBackground(() => void Promise.resolve().then(call))
    if (reason !== null) soon(() => this.#owner.outageBegan())
    for (const listener of this.#listeners)
      soon(() => this.#state !== 'closed' && this.#listeners.has(listener) && listener(reason === null, reason))
  }
}
