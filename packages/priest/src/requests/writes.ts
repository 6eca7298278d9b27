import { type DecreeOutcome, encodeDated, isFarewell } from '@paxon/law'
import { SharedTimer } from '@paxon/messenger'
import { invariant, type Tag } from '@paxon/synod'
import { encodeRollAnswer, encodeSessionId, ParliamentError, utf8 } from '@paxon/wire'
import { diskFull, tooLate } from '../request-limits.js'
import { AccountLimits } from '../rights/account-limits.js'
import { uniqueNumbers } from './forwarding.js'
import type { HeldReplies } from './held-replies.js'
import { LimitedForwards } from './limited-forwards.js'
import type { OpenRequests, RequestOptions, RequestQueue } from './open-requests.js'
import { OverdueDecrees } from './overdue-decrees.js'
import type { Reads } from './reads.js'
import {
  becomesDecree,
  envelopeOf,
  lawNotDeterministic,
  notExecuted,
  outcomeUnknown,
  type PendingRequest,
  type RequestMessage,
} from './request.js'

/** The longest time that petitions wait for the batch before them, ms. */
export const GATHER_MS = 4

/** The most bytes of bodies in one step of the core, and so in one message to each peer. One body may exceed it. */
const STEP_BYTES_MAX = 1024 * 1024

/**
 * Requests whose decrees are small and rare. A change of the roll may be what brings disks with room, and one of an
 * account what stops the service that fills them.
 */
const NEEDED_ON_FULL_DISKS: ReadonlySet<RequestMessage['type']> = new Set(['inquiry', 'want', 'accounts'])

const NO_BYTES = new Uint8Array(0)

/**
 * The requests that become decrees: petitions, openings of sessions, and inquiries of level `decree`. The president
 * gives them to its core, `proposed` tells their numbers, and `applied` replies. A retry waits for the decree of an
 * earlier attempt that is known to be under way. Otherwise it is a petition like any other: the law recognises it by
 * its session and sequence number, and gives the first answer again.
 */
export class Writes {
  /** They wait for a president, or for room in its window. */
  readonly queue: RequestQueue
  /** Ends the wait for the batch before. */
  readonly batchTimer: SharedTimer
  readonly overdue: OverdueDecrees
  readonly limited: LimitedForwards
  private readonly options: RequestOptions
  private readonly open: OpenRequests
  private readonly held: HeldReplies
  private readonly reads: Reads
  private readonly limits: AccountLimits
  /**
   * For the decrees that have no session: openings of sessions, and inquiries. Two priests never propose identical
   * decrees, so a passed decree belongs to one request only.
   */
  private readonly nextUnique: () => number
  /** Whether the store has to prepare for one in the queue. All wait with it, so that none overtakes another. */
  private needsPreparing = false
  private hasTtl = false
  private proposedAt = Number.NEGATIVE_INFINITY
  /** When a decree was last answered while others waited, and how long it had been under way, ms. */
  private lastPassedAt = Number.NEGATIVE_INFINITY
  private lastPassMs = 0

  constructor(options: RequestOptions, open: OpenRequests, held: HeldReplies, reads: Reads) {
    this.options = options
    this.open = open
    this.held = held
    this.reads = reads
    this.queue = open.queue('writes')
    this.limits = new AccountLimits({
      clock: options.clock,
      accounts: () => options.law.accounts,
      freedBy: (body, owner) => options.store?.freedBy(body, owner) ?? null,
    })
    this.limited = new LimitedForwards(options, open)
    this.overdue = new OverdueDecrees(options.law)
    this.nextUnique = uniqueNumbers(options.life)
    this.batchTimer = new SharedTimer(options.clock, () => options.loop.schedule())
  }

  push(request: PendingRequest): void {
    const earlier = this.overdue.takeFor(request)
    // A former president forwards the retry, since its own law may be waiting for a disk that hangs.
    if (earlier !== null && this.options.core.presides)
      return this.proposed(this.open.tag(request, this.options.clock.now(), earlier.tag), earlier.number)
    if (this.options.core.presides && this.refusedByAccount(request)) return
    const { message: asked } = request
    if (this.queue.length === 0) this.needsPreparing = this.hasTtl = false
    const { store } = this.options
    if (asked.type === 'petition' && store?.needsPreparing(asked.body)) {
      this.needsPreparing = true
      this.hasTtl ||= store.namesTtl(asked.body)
    }
    this.queue.push(request)
    if (!this.options.core.presides) this.limited.queued(request)
  }

  /** Gives the core as many as it has room for. */
  propose(): void {
    const { queue, open } = this
    const { core, loop, clock, time, law, store, ownLaw, me } = this.options
    // Only the president refuses petitions for full disks, since a decree costs every disk the same.
    if (core.refusesForDiskSpace) {
      for (const request of queue) if (!NEEDED_ON_FULL_DISKS.has(request.message.type)) open.fail(request, diskFull(me))
      // The others need no preparing, and the store proposes nothing on full disks.
      this.needsPreparing = false
    }
    if (this.needsPreparing && store?.prepare(this.hasTtl) === false) return
    if (ownLaw?.prepare(queue) === false) return
    let left = Math.min(core.petitionRoom, queue.length)
    if (left === 0 || this.waitsForBatch()) return
    const now = clock.now()
    const parliamentTime = time.now()
    const mustWait = (request: PendingRequest) => open.writeWindows.isFullFor(request, now)
    // A petition that the core refuses during this loop is enqueued again and waits for the next turn.
    while (left > 0) {
      const taken: { request: PendingRequest; tag: Tag }[] = []
      const [before, until] = [left, queue.bytes - Math.min(core.petitionRoomBytes, STEP_BYTES_MAX)]
      const take = (request: PendingRequest) => {
        left -= 1
        if (request.done || this.refusedAsLate(request, now) || this.refusedByTerms(request)) return
        if (!this.refusedByAccount(request)) taken.push({ request, tag: open.tag(request, now) })
      }
      queue.serve(() => left === 0 || queue.bytes <= until, take, mustWait)
      if (left === before) return
      const envelopes = taken.map(
        ({ request }) => this.amendmentFor(request) ?? envelopeOf(request, parliamentTime, law.level, this.nextUnique),
      )
      const decrees = encodeDated(envelopes, time.dateNote(law.level))
      const petitions = taken.map(({ tag }, i) => ({ decree: decrees[i] ?? NO_BYTES, tag }))
      if (petitions.length > 0) loop.step({ type: 'Petition', petitions })
      left = Math.min(left, core.petitionRoom)
    }
  }

  /** A request is counted once: when it arrives, or when it is proposed if this priest did not preside before. */
  private refusedByAccount(request: PendingRequest): boolean {
    if (request.stamp === undefined || request.isCharged) return false
    request.isCharged = true
    const refusal = this.limits.charge(request)
    if (refusal !== null) this.open.fail(request, refusal)
    return refusal !== null
  }

  private amendmentFor({ message: asked }: PendingRequest) {
    return asked.type === 'save' && asked.law ? this.options.ownLaw?.amendments.decreeFor(asked.law) : undefined
  }

  private refusedByTerms(request: PendingRequest): boolean {
    const amendments = this.options.ownLaw?.amendments
    if (amendments === undefined) return false
    const { message: asked } = request
    const resumes = isResume(asked)
    const isCall = asked.type === 'petition' || asked.type === 'inquiry'
    const refusal = resumes
      ? amendments.objectionToResuming()
      : isCall
        ? amendments.refusalOf(asked.type, request.owner)
        : null
    if (refusal !== null) this.open.fail(request, refusal)
    return refusal !== null
  }

  /**
   * Petitions that arrive while a batch is under way share the next one, with one message to each peer and one sync.
   * They wait until the batch before has passed and is in this priest's ledger, but only for a short time: if the
   * majority is far away or a disk is slow, they are proposed beside it.
   */
  private waitsForBatch(): boolean {
    const now = this.options.clock.now()
    const end = this.proposedAt + GATHER_MS
    const waits = now < end && (this.open.byNumber.size > 0 || this.options.isSyncing())
    if (waits) this.batchTimer.setBy(end)
    else this.proposedAt = now
    return waits
  }

  /**
   * Refuses a petition that has less time left than twice what the last one took to pass: if it went on, its citizen
   * might not hear in time whether it has passed. One that has waited for less than half of its time always goes on,
   * since its citizen will not give it more time if it is refused.
   */
  refusedAsLate(request: PendingRequest, now: number): boolean {
    if (!becomesDecree(request.message) || !this.waitedForOthers(request)) return false
    if (request.deadline - now >= Math.min(2 * this.lastPassMs, request.message.left / 2)) return false
    this.open.fail(request, tooLate(this.options.me))
    return true
  }

  /** Other decrees have passed since the request arrived, so it waits because of load. */
  waitedForOthers({ deadline, message: asked }: PendingRequest): boolean {
    return this.lastPassedAt >= deadline - asked.left
  }

  /** The decree of a request has passed, here or at the president to which it was forwarded. */
  passed({ sentAt }: PendingRequest): void {
    const now = this.options.clock.now()
    this.open.writeWindows.passed(now - sentAt, now)
    if (this.queue.length === 0) return
    this.lastPassedAt = now
    this.lastPassMs = now - sentAt
  }

  /** The core has proposed this petition. It may do so again, under another number. */
  proposed(tag: Tag, number: number): void {
    const { byTag, byNumber } = this.open
    const request = byTag.get(tag)
    if (request === undefined) return this.overdue.clear()
    invariant(request.forwardedTo === null, 'a request is either proposed or forwarded')
    if (request.number !== null) byNumber.delete(request.number)
    request.number = number
    byNumber.set(number, request)
  }

  /** The law has applied a passed decree. If this priest has proposed it for a request, that gets its reply. */
  applied(number: number, outcome: DecreeOutcome): void {
    const { open } = this
    const request = open.untag(open.byNumber.get(number))
    if (request === undefined) return
    this.passed(request)
    const { me, law } = this.options
    const { action, hasFailed, holdsWrites } = law.verdict
    if (hasFailed) return open.fail(request, lawNotDeterministic(this.options, 'unknown'))
    if (action === 'refuse')
      return open.fail(request, outcomeUnknown(`the ledger of ${me} is in doubt; the decree may have passed`))
    if (holdsWrites && ('body' in request.message || isResume(request.message)))
      this.held.add(request, outcome, () => this.reply(request, number, outcome))
    else this.reply(request, number, outcome)
  }

  private reply(request: PendingRequest, number: number, outcome: DecreeOutcome): void {
    const { open } = this
    const { ownLaw, roll } = this.options
    const { type } = request.message
    const { kind } = outcome
    if (kind === 'unanswered' || (kind === 'answered' && type === 'inquiry')) return this.reads.reply(request, outcome)
    if (kind === 'answered') {
      const bytes =
        ownLaw && 'body' in request.message
          ? ownLaw.amendments.explained(outcome.bytes, request.message.body)
          : outcome.bytes
      if (!request.requester.isCongested) return open.answer(request, outcome.number, bytes)
      const lost = 'the decree has passed; its answer is lost, since replies are not being read'
      return open.fail(request, outcomeUnknown(lost))
    }
    if (kind === 'acknowledged' && request.message.type === 'petition' && isFarewell(request.message))
      return open.answer(request, number, NO_BYTES)
    if (kind === 'session')
      return open.answer(request, outcome.number, outcome.id === undefined ? NO_BYTES : encodeSessionId(outcome.id))
    if (kind === 'out of turn' && type === 'save')
      return open.fail(request, new ParliamentError('OVERLOADED', 'another change of the law came first'))
    if ((kind === 'save' || kind === 'amended') && request.message.type === 'save')
      return open.answer(request, number, utf8(request.message.law ?? ''))
    if ((kind === 'wanted' || kind === 'out of turn') && type === 'want')
      return open.answer(request, number, encodeRollAnswer(roll()))
    if ((kind === 'account' || kind === 'out of turn') && type === 'accounts')
      return open.answer(request, number, kind === 'account' ? utf8('changed') : NO_BYTES)
    open.fail(request, notExecuted(kind, number))
  }
}

const isResume = (asked: RequestMessage): boolean => asked.type === 'save' && asked.law === 'running'
