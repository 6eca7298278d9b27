import { isOutage, ParliamentError } from '@paxon/wire'
import type { Agenda } from './agenda.ts'
import type { Call } from './call.ts'

/** A time in which the parliament did not answer, in ms of the clock. */
interface Outage {
  readonly why: ParliamentError
  readonly from: number
  readonly to: number
}

/**
 * Remembers when an outage held up this citizen's requests. A call such as `update` can time out while it waits for
 * other calls, with no request of its own whose error would name the cause.
 */
export class Outages {
  #last: Outage | null = null
  #answeredAt = Number.NEGATIVE_INFINITY

  /** Records that a majority has answered `call`, which ends any outage. */
  answered(call: Call, now: number): void {
    this.note(call, call.lastError, now)
    this.#answeredAt = now
  }

  /** Records that `call` has waited until now because of `why`, if that is an outage. */
  note(call: Call, why: ParliamentError | null, now: number): void {
    if (!call.needsMajority || !isSilence(why)) return
    const [last, from] = [this.#last, Math.max(call.startedAt, this.#answeredAt)]
    // A call that has waited only briefly knows less about the outage than an earlier one.
    if (last !== null && last.to >= this.#answeredAt)
      this.#last = {
        why: 2 * (now - from) < now - last.from ? last.why : why,
        from: Math.min(last.from, from),
        to: now,
      }
    // A short delay soon after a long outage must not make us forget that outage.
    else if (last === null || now - last.to > last.to - last.from) this.#last = { why, from, to: now }
  }

  /**
   * Returns the cause of an outage that has taken at least half of the time from `since` to `now`, or null.
   * @param obstacle why the citizen has no priest, if so
   */
  cause(
    since: number,
    now: number,
    pending: Pick<Agenda, 'oldest'>,
    obstacle: ParliamentError | null,
  ): ParliamentError | null {
    // A read that asks for a turn goes unanswered for a while in a healthy parliament too.
    const whyOf = ({ lastError, state, turn }: Call) =>
      lastError ?? obstacle ?? (state.at === 'priest' && turn === undefined ? unanswered() : null)
    const oldest = pending.oldest((call) => call.needsMajority && isSilence(whyOf(call)))
    if (oldest !== undefined) this.note(oldest, whyOf(oldest), now)
    const last = this.#last
    return last !== null && 2 * (last.to - Math.max(last.from, since)) >= Math.max(1, now - since) ? last.why : null
  }
}

const isSilence = (why: ParliamentError | null): why is ParliamentError =>
  why !== null && why.code !== 'OVERLOADED' && isOutage(why.code)

const unanswered = () => new ParliamentError('NO_MAJORITY', 'a request has got no answer yet')
