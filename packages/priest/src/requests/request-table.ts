import {
  type Answered,
  type DecreeOutcome,
  encodeEnvelopes,
  FIRST_LEVEL,
  LATEST_LEVEL,
  levelOfOperation,
  levelOfQuestion,
  MEMBERSHIP_LEVEL,
  maySetTtl,
  RIGHTS_LEVEL,
  SNAPSHOTS_LEVEL,
  type Unanswered,
} from '@paxon/law'
import { type Clock, SharedTimer } from '@paxon/messenger'
import { type LegislatorCore, type Name, NumberMap, type Tag } from '@paxon/synod'
import {
  type CitizenReply,
  encodeRollAnswer,
  encodeSessionId,
  ParliamentError,
  type RollAnswer,
  stretch,
} from '@paxon/wire'
import type { Carrier } from '../carrier.js'
import type { LawKeeper } from '../law/law-keeper.js'
import type { ParliamentTime } from '../law/parliament-time.js'
import type { LeaseKeeper } from '../leases/lease-keeper.js'
import type { PriestLoop } from '../loop.js'
import {
  CITIZEN_BYTES_MAX,
  diskFull,
  FORWARDED_BYTES_MAX,
  overloadError,
  type RequestLimits,
  repliesUnread,
  TurnBudget,
  tooLate,
  tooManyBytes,
} from '../overload.js'
import { errorReply } from '../requester.js'
import type { KeptCopies } from '../watches/kept-copies.js'
import { encodeForwardedRequests, type Life } from './forwarding.js'
import { PetitionBatching } from './petition-batching.js'
import {
  ANSWER_BYTES_MAX,
  answerTooLarge,
  becomesDecree,
  bodyTooLarge,
  envelopeOf,
  isLocalInquiry,
  lawBehind,
  lawNotDeterministic,
  lawThrew,
  levelNotRaisedYet,
  levelUnknown,
  needsLevel,
  noMajority,
  noPresident,
  notExecuted,
  notRenewedAt,
  outcomeUnknown,
  type PendingRequest,
  parliamentBehind,
  parliamentWentBack,
  type RequestMessage,
  releaseFrame,
  splitIntoFrames,
  stateGone,
} from './request.js'
import { type CitizenKey, citizenOf, RequestQueue } from './request-queue.js'
import type { Sweeper } from './sweeper.js'

type Inquiry = Extract<RequestMessage, { type: 'inquiry' }>

export interface RequestTableOptions {
  readonly me: Name
  readonly parliament: string
  readonly life: Life
  readonly core: LegislatorCore
  /** The longest round trip to expect, ms. */
  readonly roundTripMs?: number | undefined
  readonly law: Pick<LawKeeper, 'number' | 'time' | 'level' | 'state' | 'inquire'>
  readonly leases: Pick<LeaseKeeper, 'renewedBy' | 'mayRenew' | 'renew'>
  readonly sweeper: Pick<Sweeper, 'prepare'>
  readonly clock: Clock
  readonly time: ParliamentTime
  readonly carrier: Carrier & { isConnected(name: Name): boolean }
  /** As error messages call the law. */
  readonly lawName: string
  /** Only the built-in law has operations that depend on the feature level. */
  readonly isBuiltIn: boolean
  /** Where states are kept for the later pages of lists; null for a law of the user's own. */
  readonly copies?: KeptCopies | null
  /** The roll as of the last decree of the law, and what a change waits for. */
  readonly roll: () => RollAnswer
  /** The law threw at an inquiry, and the citizen got an error. */
  readonly onLawThrew: (error: Error) => void
  readonly limits: RequestLimits
  /** Whether a sync of the ledger is under way. */
  readonly isSyncing: () => boolean
}

/**
 * The most bytes of bodies that are given to the core in one step, which become one message to each peer. One body may
 * exceed it.
 */
const STEP_BYTES_MAX = 1024 * 1024

/**
 * The president is asked to answer forwarded requests this long before their deadline (at most a tenth of the time that
 * is left), so that its answer arrives in time. Otherwise nobody would know whether it has proposed them.
 */
const REPLY_MARGIN_MS = 100

/** Requests whose decrees are small and rare. A change of the roll may be what brings disks with room. */
const NEEDED_ON_FULL_DISKS: ReadonlySet<RequestMessage['type']> = new Set(['inquiry', 'want'])

/**
 * What a renewal counts for each lease. Their list is in the heap, unlike the bodies of requests, and may only take an
 * eighth of what these may.
 */
const RENEWED_BYTES = 64

const NO_BYTES = new Uint8Array(0)

/**
 * All requests of citizens that this priest has not replied to.
 *
 * A request arrives over a citizen's connection, or from another priest that forwards it, and `submit` puts it into a
 * queue. At the end of each turn `dispatch` takes from the queues what can go on:
 *
 * - Petitions, openings of sessions, and inquiries of level `decree` become decrees. If this priest presides, the
 *   core proposes them (`proposed` tells the number), and once the decree has passed and the law has applied it,
 *   `decreeApplied` replies. A retry is a petition like any other: the law recognises it by its session and sequence
 *   number, and gives the first answer again.
 * - Linearizable inquiries are given to the core of the president. It replies through `inquiryConfirmed` when a
 *   majority has answered a round of heartbeats, and the inquiry is answered from the law as soon as that has applied
 *   every decree up to there. Renewals of leases are such inquiries. They wait while the president may not renew yet
 *   (`leases/lease-keeper.ts`).
 * - If another priest presides, both are forwarded to it, and `forwardedReply` passes its reply on to the citizen.
 * - Inquiries of level `local` and `at-least` are answered from this priest's own law, the latter once it has got
 *   far enough.
 *
 * Citizens are served in turn, by bytes (`request-queue.ts`), whether they are connected here or to a priest that
 * forwards their requests. A petition that would not pass before its deadline is refused before it is proposed.
 *
 * Each request gets exactly one reply: an answer, or an error that says whether the decree may still pass. The error
 * comes at the latest at the request's deadline (`expire`), when the link to the president is lost (`peerLost`) or
 * another one presides, or when this priest leaves (`end`).
 */
export class RequestTable {
  /** Marks the requests that this priest forwards as its own. */
  readonly life: Life
  private readonly options: RequestTableOptions
  private loop: PriestLoop | null = null
  /** Fires at the next deadline of a request, so that its citizen gets the error before it stops waiting. */
  private readonly deadlines: SharedTimer
  private hasDeadlinePassed = false
  /** The last priest that was heard to preside. */
  private president: Name | null = null
  private readonly batching: PetitionBatching
  private nextTag: Tag = 1
  private readonly nextUnique: () => number
  /** Requests that were given to the core or forwarded. */
  private readonly byTag = new NumberMap<PendingRequest>()
  /** Requests that were proposed here, by the number of their decree. */
  private readonly byNumber = new NumberMap<PendingRequest>()
  /** Inquiries that are answered from this priest's own law at the end of the turn. */
  private localInquiries: PendingRequest[] = []
  /** Inquiries that are answered once the law has applied decree `atLeast`. */
  private waitingForLaw: { readonly request: PendingRequest; readonly atLeast: number }[] = []
  /** Requests that become decrees; they wait for a president, or for room in its window. */
  private readonly petitions = new RequestQueue()
  /** Whether one of them may give a key a TTL. All wait with it for the first sweep, so that none overtakes another. */
  private mayHaveTtl = false
  /** Linearizable inquiries that wait for a president. */
  private readonly inquiries = new RequestQueue()
  /** Inquiries that could be answered, and wait for a turn that has made fewer answers. */
  private postponed: PendingRequest[] = []
  private readonly turn: TurnBudget
  /** Bytes of the requests in these five queues. */
  private waitingBytes = 0
  /** Bytes of the requests in `byTag`. */
  private underWayBytes = 0
  /** By citizen: the bytes of its requests that have no reply yet. */
  private readonly openBytes = new Map<CitizenKey, number>()
  /**
   * When a decree was last answered while others waited, and how long that took since it was proposed or forwarded, ms.
   */
  private lastPassedAt = Number.NEGATIVE_INFINITY
  private lastPassMs = 0

  constructor(options: RequestTableOptions) {
    this.options = options
    this.turn = new TurnBudget(options.clock)
    this.life = options.life
    this.nextUnique = uniqueNumbers(options.life)
    this.deadlines = new SharedTimer(options.clock, () => {
      this.hasDeadlinePassed = true
      this.loop?.schedule()
    })
    this.batching = new PetitionBatching(options.clock, () => this.loop?.schedule())
  }

  /** Called once, before any request: loop and table need each other. */
  connect(loop: PriestLoop): void {
    this.loop = loop
  }

  submit(request: PendingRequest): void {
    const { message: asked } = request
    const { limits, me, law, leases, lawName } = this.options
    if (asked.type === 'inquiry') request.renews = leases.renewedBy(asked.body)
    request.bytes += RENEWED_BYTES * (request.renews?.length ?? 0)
    const citizen = citizenOf(request)
    const openBytes = this.openBytes.get(citizen) ?? 0
    this.openBytes.set(citizen, openBytes + request.bytes)
    const tooLarge = bodyTooLarge(request)
    if (tooLarge !== null) return this.fail(request, tooLarge)
    if (law.state === 'not deterministic') return this.fail(request, lawNotDeterministic(me, lawName, 'none'))
    const tooNew = this.refusalForOwner(request.owner) ?? this.refusalForLevel(asked)
    if (tooNew !== null) return this.fail(request, tooNew)
    if (asked.type === 'inquiry' && request.renews !== null && asked.level !== 'linearizable')
      return this.fail(request, notRenewedAt(asked.level))
    if (openBytes >= CITIZEN_BYTES_MAX) return this.fail(request, tooManyBytes(me))
    const waiting =
      (asked.type === 'inquiry' ? this.postponed.length : 0) +
      (isLocalInquiry(asked)
        ? this.localInquiries.length + this.waitingForLaw.length
        : this.petitions.length + this.inquiries.length)
    const overload = overloadError(me, waiting, this.waitingBytes, limits)
    if (overload !== null) return this.fail(request, overload)
    this.deadlines.setBy(request.deadline)
    if (asked.type === 'inquiry' && asked.copy !== undefined) this.askCopy(request, asked, asked.copy)
    else this.enqueueNow(request)
  }

  /** A later page of a list: asks the state that was kept for it, here or at the priest that has it. */
  private askCopy(request: PendingRequest, { body }: Inquiry, { decree, by }: NonNullable<Inquiry['copy']>): void {
    const { me, copies, carrier } = this.options
    if (by === me) {
      if (request.requester.isCongested) return this.fail(request, repliesUnread(me))
      if (this.postpones(request)) return
      const answer = this.turn.timed(() => copies?.ask(body, decree) ?? null)
      return answer === null ? this.fail(request, stateGone(me, decree)) : this.answer(request, decree, answer)
    }
    if (request.requester.isPriest || !carrier.isConnected(by)) return this.fail(request, stateGone(by, decree))
    this.sendTo(by, [this.forwarded(request, by, this.options.clock.now())], request.owner)
    // What was forwarded leaves at the end of a turn.
    this.loop?.schedule()
  }

  /** Null where the parliament's feature level allows what is asked for. */
  refusalForLevel(asked: Pick<RequestMessage, 'type'> & { readonly body?: Uint8Array }): ParliamentError | null {
    return this.options.law.level >= LATEST_LEVEL ? null : this.refusalBelow(this.levelOf(asked))
  }

  /** An entry of the rights is refused everything while the law cannot keep its sessions and leases from others. */
  refusalForOwner(owner: string | null): ParliamentError | null {
    const refusal = owner === null ? null : this.refusalBelow(RIGHTS_LEVEL)
    return refusal && new ParliamentError(refusal.code, `the entry ${owner} has limited rights; ${refusal.message}`)
  }

  private refusalBelow(level: number): ParliamentError | null {
    const { law, core, me } = this.options
    if (level <= law.level) return null
    // The decree that has raised the level may be among those that this law lacks. Without a president nobody says
    // whether it lacks any.
    const isBehind = core.presidentName === null || core.isBehind || this.loop?.isLawBehind === true
    if (isBehind) return levelUnknown(me, level, law.number)
    const older = core.olderThanLevel(level)
    return older.length > 0 ? needsLevel(level, law.level, older) : levelNotRaisedYet(level, core.withoutLevel(level))
  }

  private levelOf({ type, body }: Pick<RequestMessage, 'type'> & { readonly body?: Uint8Array }): number {
    if (type === 'save') return SNAPSHOTS_LEVEL
    if (type === 'roll' || type === 'want') return MEMBERSHIP_LEVEL
    if (body === undefined || !this.options.isBuiltIn) return FIRST_LEVEL
    return type === 'inquiry' ? levelOfQuestion(body) : levelOfOperation(body)
  }

  private enqueueNow(request: PendingRequest): void {
    this.enqueue(request)
    this.loop?.schedule()
  }

  /**
   * Does not schedule a turn: a request that the core or the president has just refused would be refused again at once.
   */
  private enqueue(request: PendingRequest): void {
    const { message: asked } = request
    // The priest that keeps the state has failed, and no other has it.
    if (asked.type === 'inquiry' && asked.copy !== undefined)
      return this.fail(request, stateGone(asked.copy.by, asked.copy.decree))
    const queue = isLocalInquiry(asked) ? this.localInquiries : becomesDecree(asked) ? this.petitions : this.inquiries
    if (this.petitions.length === 0) this.mayHaveTtl = false
    this.mayHaveTtl ||= asked.type === 'petition' && this.options.isBuiltIn && maySetTtl(asked.body)
    queue.push(request)
    this.waitingBytes += request.bytes
  }

  /**
   * Called at the end of each turn. Gives the core, or the priest that presides, as many requests as it has room for.
   */
  dispatch(): void {
    if (this.hasDeadlinePassed) this.expire(this.options.clock.now())
    this.followPresident()
    const { localInquiries, postponed } = this
    this.localInquiries = []
    this.postponed = []
    for (const request of this.noLongerWaiting(postponed)) this.answerPostponed(request)
    for (const request of this.noLongerWaiting(localInquiries)) this.answerLocalInquiry(request)
    this.turn.renew()
    if (this.petitions.length + this.inquiries.length === 0) return
    const { core, carrier, me } = this.options
    if (core.presides) return this.giveToCore()
    const president = core.presidentName
    if (president !== null && president !== me && carrier.isConnected(president)) this.forward(president)
  }

  /** A president that was replaced may be frozen, and then its link stays open while nothing is answered. */
  private followPresident(): void {
    const [before, { presidentName }] = [this.president, this.options.core]
    if (presidentName === null || presidentName === before) return
    this.president = presidentName
    // The pages of a list are asked of the priest that keeps their state, whoever presides.
    for (const request of this.byTag.values())
      if (before !== null && request.forwardedTo === before && !('copy' in request.message && request.message.copy))
        this.giveUp(request, `${presidentName} has replaced the president ${before}`)
  }

  /** Lets an inquiry wait for a later turn if this one has made too many answers, or if others wait before it. */
  private postpones(request: PendingRequest): boolean {
    if (this.postponed.length === 0 && !this.turn.isUsedUp) return false
    this.postponed.push(request)
    this.waitingBytes += request.bytes
    // By a timer, so that the replies of this turn leave first.
    this.deadlines.setBy(this.options.clock.now())
    return true
  }

  private answerPostponed(request: PendingRequest): void {
    const { message: asked } = request
    const { clock, me } = this.options
    if (!this.isOpen(request, clock.now())) this.fail(request, tooLate(me))
    else if (asked.type === 'inquiry' && asked.copy !== undefined) this.askCopy(request, asked, asked.copy)
    else this.answerInquiry(request, 0)
  }

  private giveToCore(): void {
    const { core, clock, time, law, sweeper, isSyncing, me } = this.options
    if (this.inquiries.length > 0) this.askForConfirmation()
    // Only the president refuses petitions for full disks. A decree costs every disk the same, whichever priest
    // forwarded it.
    if (this.petitions.length > 0 && core.refusesForDiskSpace) {
      for (const request of this.petitions)
        if (!NEEDED_ON_FULL_DISKS.has(request.message.type)) this.fail(request, diskFull(me))
      // The others must not wait for a sweep, since none is proposed on full disks.
      this.mayHaveTtl = false
    }
    if (this.petitions.length > 0 && this.mayHaveTtl && !sweeper.prepare()) return
    let left = Math.min(core.petitionRoom, this.petitions.length)
    if (left === 0 || this.batching.mustWait(this.byNumber.size > 0 || isSyncing())) return
    const now = clock.now()
    const parliamentTime = time.now()
    // A petition that the core refuses during this loop is enqueued again and waits for the next turn.
    while (left > 0) {
      const before = this.petitions.length
      const next = this.petitions.take(left, Math.min(core.petitionRoomBytes, STEP_BYTES_MAX))
      const taken = this.noLongerWaiting(next).filter((request) => !this.refusedAsLate(request, now))
      const envelopes = taken.map((request) => envelopeOf(request, parliamentTime, law.level, this.nextUnique))
      const decrees = encodeEnvelopes(envelopes)
      const petitions = taken.map((request, i) => ({ decree: decrees[i] ?? NO_BYTES, tag: this.tag(request, now) }))
      left -= before - this.petitions.length
      if (petitions.length > 0) this.loop?.step({ type: 'Petition', petitions })
      left = Math.min(left, core.petitionRoom)
    }
  }

  /** The core gets the inquiries together: if it got the first one alone, the others would wait for a second round. */
  private askForConfirmation(): void {
    const { clock, leases } = this.options
    const now = clock.now()
    const tags: Tag[] = []
    let canWait = true
    for (const request of this.noLongerWaiting(this.inquiries.take(this.inquiries.length))) {
      const { renews } = request
      if (renews !== null && !leases.mayRenew(renews)) this.enqueue(request)
      else tags.push(this.tag(request, now))
      canWait &&= renews !== null
    }
    if (tags.length > 0) this.loop?.step({ type: 'Inquiry', tags, canWait })
  }

  private forward(president: Name): void {
    const byOwner = new Map<string | null, RequestMessage[]>()
    const { clock, limits, carrier } = this.options
    const now = clock.now()
    const bytesMax = this.underWayBytes + FORWARDED_BYTES_MAX - carrier.bufferedBytes(president)
    for (const queue of [this.inquiries, this.petitions]) {
      const room = limits.waitingMax - this.byTag.size
      const next = queue.take(room, Math.min(bytesMax, limits.waitingBytesMax) - this.underWayBytes)
      for (const request of this.noLongerWaiting(next)) {
        if (request.requester.isPriest) {
          this.fail(request, noPresident(this.options.me))
          continue
        }
        if (this.refusedAsLate(request, now)) continue
        const forwarded = byOwner.get(request.owner) ?? []
        if (forwarded.length === 0) byOwner.set(request.owner, forwarded)
        forwarded.push(this.forwarded(request, president, now))
      }
    }
    for (const [owner, forwarded] of byOwner) this.sendTo(president, forwarded, owner)
  }

  /** The request as another priest gets it. */
  private forwarded(request: PendingRequest, to: Name, now: number): RequestMessage {
    const tag = this.tag(request, now)
    request.forwardedTo = to
    const left = request.deadline - now
    const marginMs = Math.min(stretch(REPLY_MARGIN_MS, this.options.roundTripMs), left / 10)
    const leftThere = Math.max(0, Math.floor(left - marginMs))
    return { ...request.message, id: tag, left: leftThere }
  }

  private sendTo(priest: Name, forwarded: readonly RequestMessage[], owner: string | null): void {
    for (const requests of splitIntoFrames(forwarded))
      this.options.carrier.forward(priest, encodeForwardedRequests(this.life, requests, owner))
  }

  /** These were taken from a queue. @returns those that have no reply yet */
  private noLongerWaiting(taken: readonly PendingRequest[]): PendingRequest[] {
    for (const { bytes } of taken) this.waitingBytes -= bytes
    return taken.filter((request) => !request.done)
  }

  /**
   * Refuses a petition that has less time left than twice what the last one took to pass: if it went on, its citizen
   * might not hear in time whether it has passed. One that has waited for less than half of its time always goes on,
   * since its citizen will not give it more time if it is refused.
   */
  private refusedAsLate(request: PendingRequest, now: number): boolean {
    if (!becomesDecree(request.message) || !this.waitedForOthers(request)) return false
    if (request.deadline - now >= Math.min(2 * this.lastPassMs, request.message.left / 2)) return false
    this.fail(request, tooLate(this.options.me))
    return true
  }

  /** Other decrees have passed since the request arrived, so it waits because of load. */
  private waitedForOthers({ deadline, message: asked }: PendingRequest): boolean {
    return this.lastPassedAt >= deadline - asked.left
  }

  private passed({ sentAt }: PendingRequest): void {
    if (this.petitions.length === 0) return
    this.lastPassedAt = this.options.clock.now()
    this.lastPassMs = this.lastPassedAt - sentAt
  }

  private tag(request: PendingRequest, now: number): Tag {
    const tag = this.nextTag
    this.nextTag += 1
    this.byTag.set(tag, request)
    this.underWayBytes += request.bytes
    request.tag = tag
    request.sentAt = now
    return tag
  }

  /** The core has proposed this petition. It may do so again, under another number. */
  proposed(tag: Tag, number: number): void {
    const request = this.byTag.get(tag)
    if (request === undefined) return
    if (request.number !== null) this.byNumber.delete(request.number)
    request.number = number
    this.byNumber.set(number, request)
  }

  /**
   * The core gives a request back. One that it had not proposed waits for the next president; one that it had proposed
   * may still pass.
   */
  failed(tag: Tag, why: 'unproposed' | 'abandoned'): void {
    const request = this.forget(this.byTag.get(tag))
    if (request === undefined || request.done) return
    if (why === 'unproposed') return this.enqueue(request)
    this.fail(request, outcomeUnknown('the president resigned before the decree had passed; it may still pass'))
  }

  /**
   * This priest still presided after the inquiry had arrived, and every decree that was answered before it has a number
   * up to `atLeast`.
   */
  inquiryConfirmed(tag: Tag, atLeast: number): void {
    const request = this.forget(this.byTag.get(tag))
    if (request === undefined || request.done) return
    // While the round was under way, another ballot or the end of a lease may have begun.
    if (request.renews !== null && !this.options.leases.renew(request.renews, request.owner))
      return this.enqueue(request)
    if (!this.failIfWentBack(request, atLeast)) this.answerInquiry(request, atLeast)
  }

  /**
   * Whether the citizen of an inquiry has seen a decree above `number`, although everything that was answered before
   * the inquiry has at most that number. Then the parliament went back, and the citizen is told so.
   */
  private failIfWentBack(request: PendingRequest, number: number): boolean {
    const { message: asked } = request
    if (asked.type !== 'inquiry' || asked.hasSeen !== true || asked.seen <= number) return false
    this.fail(request, parliamentWentBack(number, asked.seen))
    return true
  }

  /**
   * The law has applied a passed decree. This answers its citizen, and the inquiries that waited for the law to get
   * there.
   */
  decreeApplied(number: number, outcome: DecreeOutcome): void {
    const request = this.forget(this.byNumber.get(number))
    if (request !== undefined) {
      this.passed(request)
      this.replyWithOutcome(request, number, outcome)
    }
    if (this.waitingForLaw.length === 0) return
    const ready = this.waitingForLaw.filter(({ atLeast }) => atLeast <= number)
    if (ready.length === 0) return
    this.waitingForLaw = this.waitingForLaw.filter(({ atLeast }) => atLeast > number)
    for (const { request: inquiry } of ready) {
      this.waitingBytes -= inquiry.bytes
      this.answerInquiry(inquiry, 0)
    }
  }

  /** The law may answer again, or may not any more. */
  lawStateChanged(): void {
    const { law, me, lawName } = this.options
    if (law.state === 'not deterministic') {
      const waiting = [...this.petitions, ...this.inquiries, ...this.localInquiries]
      for (const request of waiting) this.fail(request, lawNotDeterministic(me, lawName, 'none'))
    }
    const waits = this.waitingForLaw
    this.waitingForLaw = []
    for (const { request, atLeast } of waits) {
      this.waitingBytes -= request.bytes
      this.answerInquiry(request, atLeast)
    }
    this.loop?.schedule()
  }

  /** The priest that a request was forwarded to has replied. */
  forwardedReply(from: Name, reply: CitizenReply): void {
    if (reply.type !== 'answer' && reply.type !== 'error') return
    const request = this.byTag.get(reply.id)
    if (request === undefined || request.forwardedTo !== from) return
    this.forget(request)
    if (request.done) return
    if (reply.type === 'error' && reply.code === 'NO_PRESIDENT') return this.enqueue(request)
    if (reply.type === 'answer' && becomesDecree(request.message)) this.passed(request)
    this.reply(request, { ...reply, id: request.message.id })
  }

  /** The link to a priest is lost. */
  peerLost(name: Name): void {
    for (const request of this.byTag.values())
      if (request.forwardedTo === name) this.giveUp(request, `the link to the president ${name} broke`)
  }

  /** Waits no longer for the reply to a forwarded request. A petition may have passed; an inquiry is asked again. */
  private giveUp(request: PendingRequest, why: string): void {
    this.forget(request)
    if (request.done) return
    if (becomesDecree(request.message)) this.fail(request, outcomeUnknown(`${why}; the decree may have passed`))
    else this.enqueueNow(request)
  }

  /** Requests whose deadline has passed get an error that says whether the decree may still pass. */
  expire(now: number): void {
    this.hasDeadlinePassed = false
    this.expireQueue(this.petitions, now)
    this.expireQueue(this.inquiries, now)
    for (const request of this.byTag.values()) {
      if (this.isOpen(request, now)) continue
      this.forget(request)
      const mayPass = becomesDecree(request.message)
      const late = mayPass ? outcomeUnknown('the decree did not pass in time; it may still pass') : noMajority()
      this.fail(request, this.aheadOfParliament(request) ?? late)
    }
    this.waitingForLaw = this.waitingForLaw.filter(({ request }) => {
      if (this.isOpen(request, now)) return true
      this.waitingBytes -= request.bytes
      this.fail(request, this.behind(request))
      return false
    })
  }

  private expireQueue(queue: RequestQueue, now: number): void {
    queue.keep((request) => {
      if (this.isOpen(request, now)) return true
      this.waitingBytes -= request.bytes
      this.fail(request, this.aheadOfParliament(request) ?? this.whyNotSent(request))
      return false
    })
  }

  /** The error of a request whose deadline passes while it waits. */
  private whyNotSent(request: PendingRequest): ParliamentError {
    const { core, me } = this.options
    if (core.presidentName !== null && this.waitedForOthers(request)) return tooLate(me)
    return core.presides ? noMajority() : noPresident(me)
  }

  /**
   * The error of an inquiry whose citizen has seen a decree that has not passed here, although there is a president;
   * null for any other request. The president waits for that decree until the deadline, so its reply comes too late for
   * the priest that has forwarded the inquiry to it. A president without a majority resigns soon. While one is heard,
   * it is the decree that is missing, and not the majority.
   */
  private aheadOfParliament({ message: asked }: PendingRequest): ParliamentError | null {
    const { core, me } = this.options
    if (asked.type !== 'inquiry' || asked.seen <= core.knownTo || core.presidentName === null) return null
    return parliamentBehind(me, core.knownTo, asked.seen)
  }

  /** The error of an inquiry that the law of this priest may not answer, or not yet. */
  private behind({ message: asked }: PendingRequest): ParliamentError {
    const { core, me, law } = this.options
    const seen = asked.type === 'inquiry' ? asked.seen : 0
    if (law.state === 'good' && seen > core.knownTo) return parliamentBehind(me, core.knownTo, seen)
    return lawBehind(me, law, seen)
  }

  /** Whether there is time left, and somebody who waits for the reply. */
  private isOpen(request: PendingRequest, now: number): boolean {
    if (now >= request.deadline || request.requester.gone) return false
    this.deadlines.setBy(request.deadline)
    releaseFrame(request)
    return true
  }

  /** Stops all timers. */
  halt(): void {
    this.deadlines.stop()
    this.batching.stop()
  }

  /** This priest leaves. What was proposed or forwarded may still pass; nothing comes of the other requests. */
  end(): void {
    this.halt()
    const leaves = `${this.options.me} leaves`
    const waited = this.waitingForLaw.map(({ request }) => request)
    for (const request of [
      ...this.petitions,
      ...this.inquiries,
      ...this.localInquiries,
      ...this.postponed,
      ...waited,
    ]) {
      this.fail(request, new ParliamentError('NO_PRESIDENT', `${leaves}; nothing was proposed`))
    }
    for (const request of this.byTag.values()) {
      const mayPass = becomesDecree(request.message)
      this.fail(
        request,
        mayPass ? outcomeUnknown(`${leaves}; the decree may pass`) : new ParliamentError('NO_PRESIDENT', leaves),
      )
    }
    this.petitions.keep(() => false)
    this.inquiries.keep(() => false)
    this.localInquiries = []
    this.postponed = []
    this.waitingBytes = 0
    this.waitingForLaw = []
    this.byTag.clear()
    this.underWayBytes = 0
    this.byNumber.clear()
  }

  private forget(request: PendingRequest | undefined): PendingRequest | undefined {
    if (request === undefined) return undefined
    if (request.tag !== null && this.byTag.delete(request.tag)) this.underWayBytes -= request.bytes
    if (request.number !== null) this.byNumber.delete(request.number)
    request.tag = null
    request.number = null
    request.forwardedTo = null
    return request
  }

  private answerLocalInquiry(request: PendingRequest): void {
    const { message: asked } = request
    const isLocal = asked.type === 'inquiry' && asked.level === 'local'
    const { law } = this.options
    if (isLocal && (law.number < asked.seen || law.state === 'rebuilding')) this.fail(request, this.behind(request))
    else this.answerInquiry(request, 0)
  }

  /** Answers from the law, at once or when it has applied decree `atLeast` and all that the citizen has seen. */
  private answerInquiry(request: PendingRequest, atLeast: number): void {
    const { message: asked } = request
    if (request.done || (asked.type !== 'inquiry' && asked.type !== 'roll')) return
    const { law, me, lawName } = this.options
    const seen = Math.max(atLeast, asked.type === 'inquiry' ? asked.seen : 0)
    if (law.state === 'in doubt') return this.fail(request, this.behind(request))
    if (law.state === 'not deterministic') return this.fail(request, lawNotDeterministic(me, lawName, 'none'))
    if (law.state === 'rebuilding' || law.number < seen) {
      this.waitingForLaw.push({ request, atLeast: seen })
      this.waitingBytes += request.bytes
      return
    }
    if (request.requester.isCongested) return this.fail(request, repliesUnread(me))
    if (asked.type === 'inquiry' && this.postpones(request)) return
    if (asked.type === 'inquiry') return this.replyWithOutcome(request, law.number, this.inquire(asked, request.owner))
    if (asked.preside !== undefined) this.loop?.post({ type: 'Preside', name: asked.preside })
    this.answer(request, law.number, encodeRollAnswer(this.options.roll()))
  }

  private inquire({ body, keep }: Inquiry, asker: string | null): Answered | Unanswered {
    const { law, copies } = this.options
    const answer = this.turn.timed(() => law.inquire(body, asker))
    if (keep === true && answer.kind === 'answered') copies?.keepFor(answer.bytes, law.number, law.time)
    return answer
  }

  private replyWithOutcome(request: PendingRequest, number: number, outcome: DecreeOutcome): void {
    if (request.done) return
    const { me, law, lawName } = this.options
    if (law.state === 'not deterministic') return this.fail(request, lawNotDeterministic(me, lawName, 'unknown'))
    if (law.state === 'in doubt')
      return this.fail(request, outcomeUnknown(`the ledger of ${me} is in doubt; the decree may have passed`))
    switch (outcome.kind) {
      case 'answered':
        if (this.failIfWentBack(request, outcome.number)) return
        // An inquiry that became a decree below the one that its citizen asked for waits for that one like any other.
        if (request.message.type === 'inquiry' && outcome.number < request.message.seen)
          return this.answerInquiry(request, 0)
        if (request.requester.isCongested) {
          const isInquiry = request.message.type === 'inquiry'
          const passed = 'the decree has passed; its answer is lost, since replies are not being read'
          return this.fail(request, isInquiry ? repliesUnread(me) : outcomeUnknown(passed))
        }
        return this.answer(request, outcome.number, outcome.bytes)
      case 'session':
        return this.answer(request, outcome.number, outcome.id === undefined ? NO_BYTES : encodeSessionId(outcome.id))
      case 'unanswered':
        this.options.onLawThrew(outcome.why)
        return this.fail(request, lawThrew(lawName, outcome.why))
      case 'save':
        if (request.message.type === 'save') return this.answer(request, number, NO_BYTES)
        return this.fail(request, notExecuted(outcome.kind, number))
      case 'wanted':
      case 'out of turn':
        if (request.message.type === 'want') return this.answer(request, number, encodeRollAnswer(this.options.roll()))
        return this.fail(request, notExecuted(outcome.kind, number))
      default:
        return this.fail(request, notExecuted(outcome.kind, number))
    }
  }

  private answer(request: PendingRequest, decree: number, body: Uint8Array): void {
    if (body.length > ANSWER_BYTES_MAX) return this.fail(request, answerTooLarge(request.message, decree, body.length))
    const { parliament, me } = this.options
    this.turn.bytes += body.length
    this.reply(request, { type: 'answer', id: request.message.id, parliament, decree, by: me, body })
  }

  private fail(request: PendingRequest, error: ParliamentError): void {
    this.reply(request, errorReply(request.message.id, error))
  }

  /** Replies, unless there was a reply already. */
  private reply(request: PendingRequest, reply: CitizenReply): void {
    if (request.done) return
    request.done = true
    const citizen = citizenOf(request)
    const openBytes = (this.openBytes.get(citizen) ?? 0) - request.bytes
    if (openBytes > 0) this.openBytes.set(citizen, openBytes)
    else this.openBytes.delete(citizen)
    request.requester.reply(reply)
  }
}

/** As many hex digits as fit into a safe integer, and how many numbers they can write. */
const DIGITS = 13
const COUNT = 16 ** DIGITS

/**
 * Numbers for the decrees that have no session: openings of sessions, and inquiries. They are counted from the random
 * bits of this priest's life. Two priests therefore never propose identical decrees, and a passed decree belongs to one
 * request only.
 */
function uniqueNumbers(life: Life): () => number {
  let last = Number.parseInt(life.slice(-DIGITS), 16)
  return () => {
    last = (last % COUNT) + 1
    return last
  }
}
