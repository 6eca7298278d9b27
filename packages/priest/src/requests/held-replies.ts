import type { DecreeOutcome } from '@paxon/law'
import { ParliamentError } from '@paxon/wire'
import { explained } from '../law/verdict.ts'
import { tooManyWaiting } from '../request-limits.ts'
import type { OpenRequests, RequestOptions } from './open-requests.ts'
import { becomesDecree, outcomeUnknown, type PendingRequest } from './request.ts'

interface Held {
  readonly request: PendingRequest
  /** The last decree that the law had applied when it made the reply. */
  readonly number: number
  readonly bytes: number
  readonly send: () => void
}

/**
 * Delays the replies of a priest that may be running outdated law code. A reply is sent once a majority confirms that
 * their laws gave the same answers up to that decree. Until then its request counts as in flight.
 */
export class HeldReplies {
  private readonly options: RequestOptions
  private readonly open: OpenRequests
  private held: Held[] = []
  private bytes = 0

  constructor(options: RequestOptions, open: OpenRequests) {
    this.options = options
    this.open = open
  }

  /** Holds a reply, or sends it immediately if the law's state is already confirmed. */
  add(request: PendingRequest, outcome: DecreeOutcome, send: () => void): void {
    const { law, clock, limits, me, ownLaw } = this.options
    if (ownLaw?.confirmations.covers(law.number)) return send()
    if (this.bytes >= limits.waitingBytesMax || this.held.length >= limits.waitingMax)
      return this.open.fail(request, becomesDecree(request.message) ? this.unconfirmed(request) : tooManyWaiting(me))
    const bytes = request.bytes + (outcome.kind === 'answered' ? outcome.bytes.length : 0)
    this.open.tag(request, clock.now())
    this.held.push({ request, number: law.number, bytes, send })
    this.bytes += bytes
  }

  /** Sends the confirmed replies, and asks the peers to confirm the rest. */
  release(): void {
    const confirmations = this.options.ownLaw?.confirmations
    const [first, last] = [this.held[0], this.held.at(-1)]
    if (confirmations === undefined || first === undefined || last === undefined) return
    if (!confirmations.covers(last.number)) confirmations.ask(last.number)
    if (!confirmations.covers(first.number)) return
    for (const { send } of this.remove(({ number }) => confirmations.covers(number))) send()
  }

  expire(now: number): void {
    for (const { request } of this.remove(({ request }) => this.open.isOver(request, now)))
      this.open.fail(request, this.unconfirmed(request))
  }

  /** Removes and returns the replies that match `condition`, by default all. */
  remove(condition: (held: Held) => boolean = () => true): Held[] {
    const [kept, removed]: [Held[], Held[]] = [[], []]
    for (const held of this.held) (condition(held) ? removed : kept).push(held)
    this.held = kept
    for (const { request, bytes } of removed) {
      this.open.untag(request)
      this.bytes -= bytes
    }
    return removed
  }

  private unconfirmed({ message: asked }: PendingRequest): ParliamentError {
    const { me, law } = this.options
    const why =
      law.verdict.why === 'disputed'
        ? `the law of ${me} is ${explained(law.verdict)}`
        : `the law was changed, and no majority has confirmed the answer of ${me}: check that all priests run the current law`
    return becomesDecree(asked) ? outcomeUnknown(why) : new ParliamentError('NO_MAJORITY', why)
  }
}
