import type { Answered, Unanswered } from '@paxon/law'
import { SharedTimer } from '@paxon/messenger'
import { invariant, type Tag, type Vouch } from '@paxon/synod'
import { encodeMirrorPace, encodeRollAnswer, utf8 } from '@paxon/wire'
import { repliesUnread, tooLate } from '../request-limits.js'
import { staleStamp } from '../rights/account-limits.js'
import { isEmptyQuestion } from '../rights/rules.js'
import { hasUnread } from '../scheduler.js'
import type { HeldReplies } from './held-replies.js'
import type { OpenRequests, RequestOptions, RequestQueue } from './open-requests.js'
import {
  becomesDecree,
  lawBehind,
  lawNotDeterministic,
  lawThrew,
  type PendingRequest,
  parliamentBehind,
  parliamentWentBack,
  stateGone,
} from './request.js'

/** With so many watchers, the reads of their mirrors are gathered for this time, ms, and share one round. */
const GATHERING_WATCHERS_MIN = 16
const GATHERING_MS = 50
/** With so many, that time is doubled. It saves an idle fleet a seventh of its cost, and a longer one saves no more. */
const FLEET_WATCHERS_MIN = 256

/**
 * The requests that are answered from the law without a decree.
 *
 * - The president gives linearizable inquiries to its core. When a majority has answered a round of heartbeats, or
 *   a follower's vouch is enough, the core calls `confirmed`. They are answered as soon as the law has applied every
 *   decree up to there.
 * - Inquiries of level `local` and `at-least` are answered by any priest, the latter once its law has got far enough.
 * - An inquiry that names an earlier state is answered by the priest that keeps a copy of that state.
 * - The linearizable inquiry that keeps a mirror in touch is answered by the priest that serves the mirror, as of the
 *   decree that the president has named, and after all changes up to there.
 *
 * scheduler.ts says what each queue holds, and which read is answered next.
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

  /** When a citizen last read from this priest's own law, without the president. */
  readHereAt = Number.NEGATIVE_INFINITY

  constructor(options: RequestOptions, open: OpenRequests, held: HeldReplies) {
    this.options = options
    this.open = open
    this.held = held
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

  /** How many wait for a president. */
  get unconfirmed(): number {
    return this.queue.length + this.vital.length
  }

  /** Lets a linearizable inquiry wait for a president. */
  push(request: PendingRequest): void {
    if (request.isVital) this.vital.push(request)
    else this.queue.push(request)
  }

  /** Whether it is the inquiry by which a citizen that watches here finds out that its mirrors lack nothing. */
  isOfMirror({ message: asked, requester }: PendingRequest): boolean {
    if (asked.type !== 'inquiry' || asked.level !== 'linearizable' || asked.copy !== undefined) return false
    const standing = isEmptyQuestion(asked.body) ? this.options.watches?.standingOf(requester) : undefined
    return standing === 'served' || standing === 'owed'
  }

  /** @returns whether the inquiry waits for others, as the checks and renewals of many watchers do */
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

  /** Called at the end of each turn: answers what needs no president. */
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

  /** Whether the citizen of a read that is to be forwarded has to get other answers first. */
  waitsForWindow(request: PendingRequest): boolean {
    const { requester } = request
    if (requester.isPriest || requester.gone || request.isVital) return false
    const waits = hasUnread(requester) || this.open.windows.isFullFor(request)
    if (waits && requester.unreadBytes > 0) this.options.scheduler.lookLater()
    return waits
  }

  /** The core gets the inquiries together: if it got the first one alone, the others would wait for a second round. */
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
      // Only a heartbeat confirms a renewal.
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
   * This priest still presided after the inquiry had arrived, and every decree that was answered before it has a number
   * up to `atLeast`.
   */
  confirmed(tag: Tag, atLeast: number): void {
    const request = this.open.untag(this.open.byTag.get(tag))
    if (request === undefined) return
    invariant(!becomesDecree(request.message), 'a request that needs a decree is not answered without one')
    if (request.effect !== null && this.failIfStale(request)) return
    if (request.effect !== null) this.narrowRenewal(request)
    // The effect was possible when the round began, but another ballot or a decree may have come between.
    if (request.effect !== null && !request.effect.carryOut()) return this.push(request)
    if (!this.failIfWentBack(request, atLeast)) this.answer(request, atLeast)
  }

  /** The priest of an account's citizen cannot tell what a lease has while its law is rebuilt, so this looks again. */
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

  /** The law has applied this decree. */
  applied(number: number): void {
    if (this.waitingForLaw.length === 0) return
    for (const request of this.waitingForLaw.remove(({ atLeast }) => atLeast <= number))
      this.answer(request, request.atLeast)
  }

  /**
   * Answers from the law, at once or when it has applied decree `atLeast` and all that the citizen has seen.
   * @param isDue it was postponed, and the scheduler serves it now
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
    if (asked.type === 'accounts') return open.answer(request, law.number, utf8(JSON.stringify(law.accounts)))
    if (asked.type === 'roll') {
      if (asked.preside !== undefined) options.loop.post({ type: 'Preside', name: asked.preside })
      return open.answer(request, law.number, encodeRollAnswer(options.roll()))
    }
    if (this.isOfMirror(request)) {
      // The answer would overtake the state that stands for the missing changes, so the inquiry begins again.
      if (options.watches?.standingOf(request.requester) === 'owed') return this.gather(request)
      const paceMs = options.watches?.pace(request.requester) ?? null
      if (paceMs !== null) return open.answer(request, law.number, encodeMirrorPace(paceMs))
    }
    const refusal = options.ownLaw?.amendments.refusalOf('inquiry', request.owner)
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

  /** Passes on what the law has said to an inquiry, also to one that has become a decree. */
  reply(request: PendingRequest, outcome: Answered | Unanswered): void {
    const { me, lawName, onLawThrew } = this.options
    if (this.failIfStale(request)) return
    if (outcome.kind === 'unanswered') {
      onLawThrew(outcome.why)
      return this.open.fail(request, lawThrew(lawName, outcome.why))
    }
    if (this.failIfWentBack(request, outcome.number)) return
    // The decree of this inquiry came before the one that its citizen has asked for, so it is answered once more.
    if (request.message.type === 'inquiry' && outcome.number < request.message.seen) return this.answer(request, 0)
    if (request.requester.isCongested) return this.open.fail(request, repliesUnread(me))
    this.open.answer(request, outcome.number, outcome.bytes)
  }

  /**
   * Everything that was answered before the inquiry has at most this number. If its citizen has seen a higher one, the
   * parliament has gone back, and the citizen is told so.
   */
  private failIfWentBack(request: PendingRequest, number: number): boolean {
    const { message: asked } = request
    if (asked.type !== 'inquiry' || asked.hasSeen !== true || asked.seen <= number) return false
    this.open.fail(request, parliamentWentBack(number, asked.seen))
    return true
  }

  /** The priest that has checked the rights of an account may not have known that they had ended. */
  private failIfStale(request: PendingRequest): boolean {
    if (request.stamp === undefined || this.options.law.accounts.admits(request.stamp)) return false
    this.open.fail(request, staleStamp())
    return true
  }

  /** The law of this priest may not answer the inquiry, or not yet. */
  failAsBehind(request: PendingRequest): void {
    const { core, me, law } = this.options
    const seen = request.message.type === 'inquiry' ? request.message.seen : 0
    const isUnknown = law.verdict.mayRead && seen > core.knownTo
    this.open.fail(request, isUnknown ? parliamentBehind(me, core.knownTo, seen) : lawBehind(me, law, seen))
  }
}
