import type { Answered, Unanswered } from '@paxon/law'
import { SharedTimer } from '@paxon/messenger'
import { invariant, type Tag, type Vouch } from '@paxon/synod'
import { encodeMirrorPace, encodeRollAnswer } from '@paxon/wire'
import { READS_BYTES_MAX, repliesUnread, tooLate } from '../request-limits.js'
import { isEmptyQuestion } from '../rights/rules.js'
import type { HeldReplies } from './held-replies.js'
import type { OpenRequests, RequestOptions } from './open-requests.js'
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
import { RequestQueue } from './request-queue.js'

/** With so many watchers, the reads of their mirrors are gathered for this time, ms, and share one round. */
const GATHERING_WATCHERS_MIN = 16
const GATHERING_MS = 50
/** With so many, that time is doubled. It saves an idle fleet a seventh of its cost, and a longer one saves no more. */
const FLEET_WATCHERS_MIN = 256
/** Nothing tells when a citizen has read its replies. That is looked at after 1 ms, and then ever more rarely. */
const LOOK_MS_MAX = 32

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
 * A read is answered at once while the turn has time for it. Otherwise citizens are served in turn, by the bytes and
 * the time of their answers. Renewals and checks never wait for that.
 */
export class Reads {
  /** Linearizable inquiries that wait for a president. */
  readonly queue = new RequestQueue('in turn')
  /** Renewals and checks that do so. They go first. */
  readonly vital = new RequestQueue('as they came')
  /** Inquiries about a state that another priest keeps, which wait to be forwarded to it. */
  readonly pages = new RequestQueue('in turn')
  /** Inquiries that are answered from this priest's own law at the end of the turn. */
  readonly local = new RequestQueue('as they came')
  /** Inquiries that are answered once the law has applied their decree `atLeast`. */
  readonly waitingForLaw = new RequestQueue('as they came')
  /** Inquiries that could be answered, and wait for their turn, or for their citizen to read its replies. */
  readonly postponed = new RequestQueue('in turn')
  /** Inquiries of mirrors that ask for a president together when the timer fires. */
  readonly gathered = new RequestQueue('as they came')
  readonly all = [this.vital, this.queue, this.pages, this.local, this.postponed, this.waitingForLaw, this.gathered]
  private readonly gatheringTimer: SharedTimer
  /** Begins another turn for those that wait, after the replies of this one have left. */
  private readonly turnTimer: SharedTimer
  private lookMs = 1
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
    this.turnTimer = new SharedTimer(options.clock, () => {
      this.lookMs = Math.min(LOOK_MS_MAX, 2 * this.lookMs)
      options.loop.schedule()
    })
  }

  get bytes(): number {
    let bytes = 0
    for (const queue of this.all) bytes += queue.bytes
    return bytes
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

  stopTimers(): void {
    this.gatheringTimer.stop()
    this.turnTimer.stop()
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
    const haveWaited = this.postponed.length > 0
    for (const request of this.local.remove()) {
      const { message: asked } = request
      const mayNotWait = asked.type === 'inquiry' && asked.level === 'local'
      if (mayNotWait && (law.number < asked.seen || law.verdict.action === 'wait')) this.failAsBehind(request)
      else this.answer(request, 0)
    }
    if (haveWaited) this.answerInTurn()
  }

  private answerInTurn(): void {
    const { clock, me } = this.options
    const { open, postponed } = this
    const { length } = postponed
    // One is served in each turn, also if others have used up its time at once.
    const isFull = () => open.turn.isUsedUp && postponed.length < length
    const serve = (request: PendingRequest) => {
      const before = open.turn.cost
      if (open.isOver(request, clock.now())) open.fail(request, tooLate(me))
      else this.answer(request, request.atLeast, true)
      return open.turn.cost - before
    }
    postponed.serve({ isFull, mustWait: hasUnread, serve })
    if (postponed.length < length) this.lookMs = 1
    if (postponed.length > 0) this.turnTimer.setBy(clock.now() + (isFull() ? 0 : this.lookMs))
  }

  /** Whether the citizen of a read that is to be forwarded has to get other answers first. */
  waitsForWindow(request: PendingRequest): boolean {
    const { requester } = request
    if (requester.isPriest || requester.gone || !this.open.windows.isFullFor(request)) {
      this.lookMs = 1
      return false
    }
    if (requester.unreadBytes > 0) this.turnTimer.setBy(this.options.clock.now() + this.lookMs)
    return true
  }

  /** The core gets the inquiries together: if it got the first one alone, the others would wait for a second round. */
  askForConfirmation(): void {
    const now = this.options.clock.now()
    const tags: Tag[] = []
    const vouched: { tag: Tag; vouch: Vouch }[] = []
    let canWait = true
    for (const request of [...this.vital.remove(), ...this.queue.take(this.queue.length)]) {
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
    // The effect was possible when the round began, but another ballot or a decree may have come between.
    if (request.effect !== null && !request.effect.carryOut()) return this.push(request)
    if (!this.failIfWentBack(request, atLeast)) this.answer(request, atLeast)
  }

  /** The law has applied this decree. */
  applied(number: number): void {
    if (this.waitingForLaw.length === 0) return
    for (const request of this.waitingForLaw.remove(({ atLeast }) => atLeast <= number))
      this.answer(request, request.atLeast)
  }

  /**
   * Answers from the law, at once or when it has applied decree `atLeast` and all that the citizen has seen.
   * @param hasTurn it was postponed, and its turn has come
   */
  answer(request: PendingRequest, atLeast: number, hasTurn = false): void {
    const { message: asked } = request
    if (asked.type !== 'inquiry' && asked.type !== 'roll') return
    const { options, open } = this
    const { law, store, me } = options
    if (asked.type === 'inquiry' && asked.copy !== undefined) {
      if (hasTurn || !this.postpones(request)) this.askCopy(request, asked.body, asked.copy.decree, asked.copy.room)
      return
    }
    request.atLeast = Math.max(atLeast, asked.type === 'inquiry' ? asked.seen : 0)
    const { action, hasFailed } = law.verdict
    if (hasFailed) return open.fail(request, lawNotDeterministic(options, 'none'))
    if (action === 'refuse') return this.failAsBehind(request)
    if (action === 'wait' || law.number < request.atLeast) return this.waitingForLaw.push(request)
    if (asked.type === 'inquiry' && !hasTurn && this.postpones(request)) return
    if (request.requester.isCongested) return open.fail(request, repliesUnread(me))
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
    const before = open.turn.cost
    const answer = open.turn.timed(() => law.inquire(asked.body, request.owner))
    if (asked.keep === true && answer.kind === 'answered') store?.copies.keepFor(answer.bytes, law.number, law.time)
    if (action === 'hold') this.held.add(request, answer, () => this.reply(request, answer))
    else this.reply(request, answer)
    if (!hasTurn) this.postponed.charge(request, open.turn.cost - before)
  }

  private askCopy(request: PendingRequest, body: Uint8Array, decree: number, room?: number): void {
    const { me, store } = this.options
    if (request.requester.isCongested) return this.open.fail(request, repliesUnread(me))
    const { open } = this
    const before = open.turn.cost
    const answer = open.turn.timed(() => store?.copies.ask(body, decree, room) ?? null)
    if (answer === null) open.fail(request, stateGone({ by: me, decree }))
    else open.answer(request, decree, answer)
    this.postponed.charge(request, open.turn.cost - before)
  }

  /** Lets an inquiry wait if this turn has made too many answers, or if its citizen has had its share of them. */
  private postpones(request: PendingRequest): boolean {
    const { postponed, open } = this
    if (request.isVital || !(open.turn.isUsedUp || postponed.hasLineOf(request) || hasUnread(request))) return false
    postponed.push(request)
    this.turnTimer.setBy(this.options.clock.now() + (hasUnread(request) ? this.lookMs : 0))
    return true
  }

  /** Passes on what the law has said to an inquiry, also to one that has become a decree. */
  reply(request: PendingRequest, outcome: Answered | Unanswered): void {
    const { me, lawName, onLawThrew } = this.options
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

  /** The law of this priest may not answer the inquiry, or not yet. */
  failAsBehind(request: PendingRequest): void {
    const { core, me, law } = this.options
    const seen = request.message.type === 'inquiry' ? request.message.seen : 0
    const isUnknown = law.verdict.mayRead && seen > core.knownTo
    this.open.fail(request, isUnknown ? parliamentBehind(me, core.knownTo, seen) : lawBehind(me, law, seen))
  }
}

const hasUnread = ({ requester }: PendingRequest): boolean => requester.unreadBytes > READS_BYTES_MAX && !requester.gone
