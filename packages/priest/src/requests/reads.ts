import type { Answered, Unanswered } from '@paxon/law'
import { drawable, encodeAccountPage } from '@paxon/law'
import { SharedTimer } from '@paxon/messenger'
import { invariant, type Tag, type Vouch } from '@paxon/synod'
import { encodeMirrorPace, encodeRollAnswer, encodeTurnGranted } from '@paxon/wire'
import { repliesUnread, tooLate } from '../request-limits.ts'
import { staleStamp } from '../rights/account-limits.ts'
import { isEmptyQuestion, refusalOfRead } from '../rights/rules.ts'
import { hasUnread } from '../scheduler.ts'
import type { HeldReplies } from './held-replies.ts'
import type { KeyTurns } from './key-turns.ts'
import type { OpenRequests, RequestOptions, RequestQueue } from './open-requests.ts'
import {
  becomesDecree,
  isLocalInquiry,
  lawBehind,
  lawNotDeterministic,
  lawThrew,
  type PendingRequest,
  parliamentBehind,
  parliamentWentBack,
  stateGone,
  turnAskedBy,
} from './request.ts'

/**
 * With at least this many watchers, their periodic reads are batched for `GATHERING_MS` to share one heartbeat round.
 */
let GATHERING_WATCHERS_MIN = 16
let GATHERING_MS = 50
/**
 * With at least this many watchers, `GATHERING_MS` is doubled. That saves a seventh of the cost of serving many idle
 * watchers; a longer wait saves no more.
 */
let FLEET_WATCHERS_MIN = 256

/**
 * Handles the requests that are answered from the law without a decree.
 * - Linearizable inquiries: the president first checks that it still presides, and gets a read index. It answers once
 *   its law has applied that index.
 * - Inquiries of level `local` and `at-least`: any priest answers, for `at-least` once its law has caught up.
 * - Inquiries into an earlier state: the priest that keeps a copy of that state answers.
 * - Empty inquiries, with which a mirror (a client-side copy) checks that it is current: the priest that serves its
 *   watch answers, after sending all changes up to the read index.
 *
 * scheduler.ts describes the queues and the order of service.
 */
export class Reads {
  readonly vital: RequestQueue
  readonly queue: RequestQueue
  readonly pages: RequestQueue
  readonly local: RequestQueue
  readonly waitingForLaw: RequestQueue
  private readonly postponed: RequestQueue
  private readonly gathered: RequestQueue
  readonly gatheringTimer: SharedTimer
  private readonly options: RequestOptions
  private readonly open: OpenRequests
  private readonly held: HeldReplies
  private readonly turns: KeyTurns

  /** When a citizen last read from this priest's own law, without the president. */
  readHereAt = Number.NEGATIVE_INFINITY

  constructor(options: RequestOptions, open: OpenRequests, held: HeldReplies, turns: KeyTurns) {
    this.options = options
    this.open = open
    this.held = held
    this.turns = turns
    this.gatheringTimer = new SharedTimer(options.clock, () => this.releaseGathered())
    this.vital = open.queue('vital')
    this.queue = open.queue('reads')
    this.pages = open.queue('pages')
    this.local = open.queue('local')
    this.waitingForLaw = open.queue('waitingForLaw')
    this.postponed = open.queue('postponed')
    this.gathered = open.queue('gathered')
    options.scheduler.attach(this.postponed, {
      serve: (request) => {
        if (open.isOver(request, options.clock.now())) open.fail(request, tooLate(options.me))
        else this.answer(request, request.atLeast, true)
      },
    })
  }

  /** Number of reads waiting for a president. */
  get unconfirmed(): number {
    return this.queue.length + this.vital.length
  }

  /** Queues a linearizable inquiry for the president. */
  push(request: PendingRequest): void {
    if (request.isVital) this.vital.push(request)
    else this.queue.push(request)
  }

  /**
   * Whether this is a mirror's freshness check. A mirror is a client-side copy that is fed by watches. It sends an
   * empty read to check that it has received all changes.
   */
  isOfMirror({ message: asked, requester }: PendingRequest): boolean {
    if (asked.type !== 'inquiry' || asked.level !== 'linearizable' || asked.copy !== undefined) return false
    const standing = isEmptyQuestion(asked.body) ? this.options.watches?.standingOf(requester) : undefined
    return standing === 'served' || standing === 'owed'
  }

  /**
   * With many watchers, delays a watcher's periodic empty read or lease renewal briefly, so that many share one
   * heartbeat round.
   * @returns whether the request was delayed
   */
  gathers(request: PendingRequest): boolean {
    const { watches } = this.options
    if (watches === null || watches.watchers < GATHERING_WATCHERS_MIN) return false
    const isRenewal = request.effect !== null && watches.standingOf(request.requester) !== 'no watcher'
    if (!isRenewal && !this.isOfMirror(request)) return false
    this.gather(request)
    return true
  }

  private gather(request: PendingRequest): void {
    this.gathered.push(request)
    const { clock, watches } = this.options
    this.gatheringTimer.setBy(clock.now() + GATHERING_MS * ((watches?.watchers ?? 0) < FLEET_WATCHERS_MIN ? 1 : 2))
  }

  private releaseGathered(): void {
    const { clock, loop, me } = this.options
    const now = clock.now()
    for (const request of this.gathered.remove()) {
      if (this.open.isOver(request, now)) this.open.fail(request, tooLate(me))
      else this.push(request)
    }
    loop.schedule()
  }

  /** Answers the reads that need no president. Called at the end of each loop iteration. */
  answerOwn(): void {
    const { clock, law } = this.options
    if (this.postponed.length + this.local.length === 0) return
    this.readHereAt = clock.now()
    for (const request of this.local.remove()) {
      const { message: asked } = request
      const mayNotWait = asked.type === 'inquiry' && asked.level === 'local'
      if (mayNotWait && (law.number < asked.seen || law.verdict.action === 'wait')) this.failAsBehind(request)
      else this.answer(request, 0)
    }
  }

  /** Whether a read must wait to be forwarded until its citizen has received earlier answers. */
  waitsForWindow(request: PendingRequest): boolean {
    const { requester } = request
    if (requester.isPriest || requester.gone || request.isVital) return false
    const waits = hasUnread(requester) || this.open.windows.isFullFor(request)
    if (waits && requester.unreadBytes > 0) this.options.scheduler.lookLater()
    return waits
  }

  /**
   * Asks the core to confirm all queued linearizable reads in one step. If the first went alone, the rest would wait
   * for a second heartbeat round.
   */
  askForConfirmation(): void {
    const now = this.options.clock.now()
    const tags: Tag[] = []
    const vouched: { tag: Tag; vouch: Vouch }[] = []
    let canWait = true
    const requests = this.vital.remove()
    this.queue.serve(
      () => false,
      (request) => requests.push(request),
    )
    for (const request of requests) {
      const { effect, vouch } = request
      // A plain read can be confirmed by `vouch`, the forwarding follower's statement that it has promised no higher
      // ballot. A lease renewal (`effect`) always needs a heartbeat round.
      if (effect === null && vouch !== null) {
        vouched.push({ tag: this.open.tag(request, now), vouch })
        continue
      }
      if (effect !== null && !effect.isPossible()) this.push(request)
      else tags.push(this.open.tag(request, now))
      canWait &&= effect !== null
    }
    if (vouched.length > 0) this.options.loop.step({ type: 'Inquiry', tags, canWait, vouched })
    else if (tags.length > 0) this.options.loop.step({ type: 'Inquiry', tags, canWait })
  }

  /**
   * Called when the core has confirmed that this priest still presided after the inquiry arrived. `atLeast` is the read
   * index: no decree answered before the inquiry has a higher number.
   */
  confirmed(tag: Tag, atLeast: number): void {
    const request = this.open.untag(this.open.byTag.get(tag))
    if (request === undefined) return
    invariant(!becomesDecree(request.message), 'a request that needs a decree is not answered without one')
    if (request.effect !== null && this.failIfStale(request)) return
    if (request.effect?.isPossible()) this.narrowRenewal(request)
    // Requeue a lease renewal that cannot take effect now. A new ballot or a decree may have intervened since the
    // heartbeats were sent.
    if (request.effect !== null && !request.effect.carryOut()) return this.push(request)
    if (this.failIfWentBack(request, atLeast)) return
    const turn = request.effect === null ? turnAskedBy(request.message) : undefined
    request.atLeast = atLeast
    if (turn === undefined || !(this.failIfStale(request) || this.turns.holds(request, turn)))
      this.answer(request, atLeast)
  }

  /**
   * Strips from a renewal request any leases that the caller's account may not renew. The forwarding priest normally
   * does this, but cannot while its law is being rebuilt.
   */
  private narrowRenewal(request: PendingRequest): void {
    const { law, store } = this.options
    const { message: asked, stamp } = request
    const account = stamp === undefined ? undefined : law.accounts.withVersion(stamp)
    if (account === undefined || store === null || asked.type !== 'inquiry') return
    const body = store.narrowed(asked.body, account)
    if (body === null) return
    request.message = { ...asked, body }
    request.effect = store.effectOf(request.message, request.owner)
  }

  /** Answers the reads that were waiting for the law to apply decree `number`. */
  applied(number: number): void {
    if (this.waitingForLaw.length === 0) return
    for (const request of this.waitingForLaw.remove(({ atLeast }) => atLeast <= number))
      this.answer(request, request.atLeast)
  }

  /**
   * Answers from the law, once it has applied decree `atLeast` and every decree that the citizen has seen.
   * @param isDue the read was postponed, and the scheduler is serving it
   */
  answer(request: PendingRequest, atLeast: number, isDue = false): void {
    const { message: asked } = request
    if (asked.type !== 'inquiry' && asked.type !== 'roll' && asked.type !== 'accounts') return
    const { options, open } = this
    const { law, store, me, clock, scheduler } = options
    if (asked.type === 'inquiry' && asked.copy !== undefined) {
      if (isDue || !this.postpones(request)) this.askCopy(request, asked.body, asked.copy.decree, asked.copy.room)
      return
    }
    request.atLeast = Math.max(atLeast, asked.type === 'inquiry' ? asked.seen : 0)
    const { action, hasFailed } = law.verdict
    if (hasFailed) return open.fail(request, lawNotDeterministic(options, 'none'))
    if (action === 'refuse') return this.failAsBehind(request)
    if (action === 'wait' || law.number < request.atLeast) return this.waitingForLaw.push(request)
    if (asked.type === 'inquiry' && !isDue && this.postpones(request)) return
    if (request.requester.isCongested) return open.fail(request, repliesUnread(me))
    if (this.failIfStale(request)) return
    if (asked.type === 'accounts') {
      const refusal = refusalOfRead(asked, law.accounts)
      if (refusal !== null) return open.fail(request, refusal)
      return open.answer(request, law.number, encodeAccountPage(law.accounts, asked, law.level))
    }
    if (asked.type === 'roll') {
      if (asked.preside !== undefined) options.loop.post({ type: 'Preside', name: asked.preside })
      return open.answer(request, law.number, encodeRollAnswer(options.roll()))
    }
    if (this.isOfMirror(request)) {
      // The citizen's watch is still owed some changes, and this answer would wrongly tell it that it is up to date.
      // Queue the inquiry again.
      if (options.watches?.standingOf(request.requester) === 'owed') return this.gather(request)
      const paceMs = options.watches?.pace(request.requester) ?? null
      if (paceMs !== null) return open.answer(request, law.number, encodeMirrorPace(paceMs))
    }
    const refusal =
      options.ownLaw?.amendments.refusalOf('inquiry', request.owner) ??
      (isLocalInquiry(asked) ? options.ownLaw?.replayCheck.refusal : null)
    if (refusal) return open.fail(request, refusal)
    const startedAt = clock.now()
    const answer = law.inquire(asked.body, request.owner)
    scheduler.charge(request.client, answer.kind === 'answered' ? answer.bytes.length : 0, clock.now() - startedAt)
    if (asked.keep === true && answer.kind === 'answered') store?.copies.keepFor(answer.bytes, law.number, law.time)
    if (action === 'hold') this.held.add(request, answer, () => this.reply(request, answer))
    else this.reply(request, answer)
  }

  private askCopy(request: PendingRequest, body: Uint8Array, decree: number, room?: number): void {
    const { me, store, clock, scheduler } = this.options
    if (request.requester.isCongested) return this.open.fail(request, repliesUnread(me))
    if (this.failIfStale(request)) return
    const startedAt = clock.now()
    const answer = store?.copies.ask(body, decree, room) ?? null
    scheduler.charge(request.client, answer?.length ?? 0, clock.now() - startedAt)
    if (answer === null) this.open.fail(request, stateGone({ by: me, decree }))
    else this.open.answer(request, decree, answer)
  }

  private postpones(request: PendingRequest): boolean {
    const { scheduler } = this.options
    if (request.isVital || scheduler.admits(request.client, request.requester)) return false
    scheduler.enqueue(this.postponed, request, request.requester)
    return true
  }

  /** Sends the law's result for an inquiry, including one that went through a decree. */
  reply(request: PendingRequest, outcome: Answered | Unanswered): void {
    const { me, lawName, onLawThrew } = this.options
    if (this.failIfStale(request)) return
    if (outcome.kind === 'unanswered') {
      onLawThrew(outcome.why)
      return this.open.fail(request, lawThrew(lawName, outcome.why))
    }
    if (this.failIfWentBack(request, outcome.number)) return
    // This answer is older than a decree that the citizen has already seen (`seen`), so evaluate the inquiry again.
    if (request.message.type === 'inquiry' && outcome.number < request.message.seen) return this.answer(request, 0)
    if (request.requester.isCongested) return this.open.fail(request, repliesUnread(me))
    this.open.answer(request, outcome.number, request.hasTurn ? encodeTurnGranted(outcome.bytes) : outcome.bytes)
  }

  /**
   * Detects that the parliament was restored from an older copy, and fails the read if so. `number` is at least the
   * newest decree that any citizen can have seen before this read. So a citizen that has seen a higher one knows
   * decrees that were lost.
   */
  private failIfWentBack(request: PendingRequest, number: number): boolean {
    const { message: asked } = request
    if (asked.type !== 'inquiry' || asked.hasSeen !== true || asked.seen <= number) return false
    this.open.fail(request, parliamentWentBack(number, asked.seen))
    return true
  }

  /**
   * Fails the request if the caller's account version (`stamp`) has been revoked. The priest that accepted the request
   * may not have known of the revocation yet.
   */
  private failIfStale(request: PendingRequest): boolean {
    if (request.stamp === undefined || this.options.law.accounts.admits(request.stamp)) return false
    this.open.fail(request, staleStamp())
    return true
  }

  /** Fails an inquiry with BEHIND, because this priest's law is lagging or may not answer. */
  failAsBehind(request: PendingRequest): void {
    const { core, me, law } = this.options
    const seen = request.message.type === 'inquiry' ? request.message.seen : 0
    const isUnknown = law.verdict.mayRead && seen > core.knownTo
    this.open.fail(request, isUnknown ? parliamentBehind(me, core.knownTo, seen) : lawBehind(me, law, seen))
  }
}

drawable((draw) => {
  GATHERING_WATCHERS_MIN = draw('GATHERING_WATCHERS_MIN', GATHERING_WATCHERS_MIN)
  GATHERING_MS = draw('GATHERING_MS', GATHERING_MS)
  FLEET_WATCHERS_MIN = draw('FLEET_WATCHERS_MIN', FLEET_WATCHERS_MIN)
})
