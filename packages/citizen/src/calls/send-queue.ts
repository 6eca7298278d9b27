import type { Clock } from '@paxon/messenger'
import { NumberMap } from '@paxon/synod'
import { type CitizenRequest, MESSAGES_MAX, type ParliamentError } from '@paxon/wire'
import type { Link } from '../connection/link.js'
import type { PriestConnection } from '../connection/priest-connection.js'
import {
  DECREE_TIMEOUTS,
  FRAME_FILL_BYTES,
  INQUIRIES_MAX,
  LARGE_FRAME_BYTES,
  PETITION_BYTES_MAX,
  REQUEST_HEAD_BYTES,
} from '../defaults-and-limits.js'
import type { Times } from '../scaled-timeouts.js'
import { detach } from './body-forms.js'
import type { Call, OwnSession } from './call.js'
import { LimitPace } from './limit-pace.js'

/**
 * A write gets time to cross the slowest supported link between priests twice, forwarded and proposed, and so do
 * the writes that are ahead of it. A retry would be another copy on that link, and later writes could overtake it.
 */
const SLOWEST_BYTES_PER_MS = 32

/** Unsent calls in the order of their ids. A `Set` would allocate a new table after every few calls. */
class Line {
  readonly calls = new NumberMap<Call>()
  /** No call here has an id below this one. */
  #firstId = 0

  add(call: Call): void {
    this.#firstId = this.calls.size === 0 ? call.id : Math.min(this.#firstId, call.id)
    this.calls.set(call.id, call)
  }

  first(): Call | undefined {
    if (this.calls.size === 0) return undefined
    while (!this.calls.has(this.#firstId)) this.#firstId += 1
    return this.calls.get(this.#firstId)
  }

  /** @param id no call here has a higher one */
  last(id: number): Call | undefined {
    if (this.calls.size === 0) return undefined
    while (!this.calls.has(id)) id -= 1
    return this.calls.get(id)
  }
}

type LinkState = Pick<Link, 'isSwitching' | 'isHandingOver' | 'bulkAhead'> & {
  readonly touch: { readonly slackMs: number }
}

/** Calls that need no session. */
interface Queue {
  readonly unsent: Line
  /** How many were sent at least once and are not settled. */
  sent: number
}

/** Decides what is sent next: retries, then inquiries, then petitions. Only this class changes the state of a call. */
export class SendQueue {
  /** New petitions are numbered in this session; null until it is open. */
  session: OwnSession | null = null
  /** The calls about the roll that are not settled. */
  readonly rollCalls = new Set<Call>()
  readonly limit = new LimitPace()
  /** Petitions that have no number in a session yet. */
  readonly #petitions = new Line()
  /** The petitions that give back what the program holds, and are not settled. */
  readonly #releases = new Set<Call>()
  /** The id of the latest petition. */
  #lastId = 0
  /** What a priest answers by itself has a queue of its own, so that it never waits for what needs a majority. */
  readonly #forPriest: Queue = { unsent: new Line(), sent: 0 }
  readonly #forMajority: Queue = { unsent: new Line(), sent: 0 }
  /** Renewals and checks do not wait until the program's own reads are answered. */
  readonly #vital: Queue = { unsent: new Line(), sent: 0 }
  /** Calls to be sent again. */
  readonly #retries = new Set<Call>()
  /** How many petitions are at a priest, and their bytes. */
  #petitionsSent = 0
  #petitionBytes = 0
  /** New petitions up to this id had to wait because PETITION_BYTES_MAX was reached. */
  #waitedForRoom = 0
  /** How long the last decree took from its last attempt to its answer, ms. */
  #lastDecreeMs = 0
  /** The oldest petition that was refused. Later ones wait until it is settled, or they would overtake it. */
  #refused: Call | null = null
  /** The write that has the turn of one whose caller has left. */
  #standIn: Call | null = null
  /** Why petitions have had to wait for an earlier one since the last decree. */
  lastRefusal: ParliamentError | null = null
  readonly #link: LinkState
  readonly #times: Times
  readonly #wakeBy: (time: number) => void
  readonly #fail: (call: Call, why: ParliamentError) => void

  /** @param wakeBy gets each time (ms of the clock) at which a call will need attention */
  constructor(
    times: Times,
    link: LinkState,
    wakeBy: (time: number) => void,
    fail: (call: Call, why: ParliamentError) => void,
  ) {
    this.#fail = fail
    this.#link = link
    this.#times = times
    this.#wakeBy = wakeBy
  }

  /** Petitions that wait for a session, or for room in it. */
  get petitions(): readonly Call[] {
    return this.#petitions.calls.values()
  }

  get petitionCount(): number {
    return this.#petitions.calls.size
  }

  /** Adds a new call. Each has a higher id than the last. */
  add(call: Call): void {
    if (call.operation.kind === 'roll') this.rollCalls.add(call)
    if (call.operation.kind === 'petition') {
      this.#petitions.add(call)
      this.#lastId = call.id
      if (call.isVital) this.#releases.add(call)
    } else this.#queueOf(call)?.unsent.add(call)
  }

  /** The petition's session has ended before the petition was executed: it gets a number in the next session. */
  moveToNextSession(call: Call): void {
    this.#dropNumber(call)
    call.hasChangedSession = true
  }

  /** Its next try counts as the first, which is sent however late it is. So no number is taken in vain. */
  #dropNumber(call: Call): void {
    this.#leaveState(call)
    call.state = { at: 'queue' }
    call.petitionId = null
    call.attempts = 0
    call.attemptsNotSlow = 0
    this.#petitions.add(call)
  }

  /** The call is to be sent again, not before `until` (ms of the clock). */
  retry(call: Call, until: number): void {
    this.#leaveState(call)
    call.state = { at: 'pause', until }
    this.#retries.add(call)
    if (call.operation.kind === 'petition') this.lastRefusal = call.lastError ?? this.lastRefusal
  }

  refused(call: Call, why: ParliamentError): void {
    if (call.operation.kind !== 'petition') return
    if (call.id <= (this.#refused ?? call).id) this.#refused = call
    if (why.reason === 'account-limit') this.limit.refuse(call, why)
  }

  /** Only the oldest write leaves its turn to the newest, or those that have waited longer would never get theirs. */
  callerLeft({ id }: Call): void {
    const { limit } = this
    if (limit.refusal === null || (this.#petitions.first()?.id ?? id) < id) return
    for (const refused of limit.refused) if (refused.id < id && refused.withdrawal === null) return
    limit.freeTurns += 1
  }

  /** A call that needed a decree has its answer. */
  decreed(call: Call, now: number): void {
    const { state } = call
    if (this.limit.refusal !== null && !call.isVital) this.limit.pass(call === this.#refused)
    this.lastRefusal = null
    if (state.at === 'priest') this.#lastDecreeMs = now - state.sentAt
  }

  /** The call is settled and is never sent again. */
  remove(call: Call, clock: Pick<Clock, 'now'>): void {
    if (call === this.#refused) this.#refused = null
    if (call === this.#standIn) this.#standIn = null
    if (call.isVital) this.#releases.delete(call)
    if (call.operation.kind === 'roll') this.rollCalls.delete(call)
    this.#leaveState(call)
    if (call.petitionId !== null) call.petitionId.session.settle(call.petitionId.seq)
    const queue = this.#queueOf(call)
    if (queue !== null && call.attempts > 0) queue.sent -= 1
    if (this.limit.refusal !== null) this.limit.settle(call, this.petitionCount > 0, clock.now())
  }

  /**
   * Takes the requests of one frame from the queue; none when there is nothing to send, or no room for it.
   * While the link switches, retries wait: this priest could not help, and would now keep them for twice as long.
   */
  takeFrame(connection: PriestConnection, now: number): CitizenRequest[] {
    const { isSwitching, isHandingOver } = this.#link
    const requests: CitizenRequest[] = []
    let bytes = 0
    const isFull = () => bytes >= FRAME_FILL_BYTES || requests.length >= MESSAGES_MAX
    const take = (call: Call) => {
      const error = call.ending ?? (connection.can('take attached texts') ? null : detach(call))
      if (error !== null) return this.#fail(call, error)
      const request = this.#send(call, connection, now)
      if (request === null) return
      requests.push(request)
      bytes += REQUEST_HEAD_BYTES + ('body' in request ? request.body.length : 0)
      if (request.type === 'accounts') bytes += 2 * (request.change?.length ?? 0)
    }
    if (this.#refused?.state.at === 'pause' && this.#isTooLate(this.#refused, now)) this.#refused = null
    if (!isSwitching && !isHandingOver) for (const call of this.#releasesPastLimit(now)) take(call)
    const standIn = isSwitching || isHandingOver ? null : this.#dueStandIn(now)
    if (standIn !== null) take(standIn)
    // Petitions leave in the order of their calls, so none after one that has to wait.
    const ahead = this.#standIn
    const allWait = isHandingOver || (ahead?.state.at === 'pause' && ahead.lastError?.reason === 'account-limit')
    let lastId = allWait ? 0 : (this.#refused?.id ?? Number.POSITIVE_INFINITY)
    for (const call of this.#retries.size > 1 ? [...this.#retries].sort((a, b) => a.id - b.id) : this.#retries) {
      if (isFull()) return requests
      if (call.state.at !== 'pause') continue
      const isPetition = call.operation.kind === 'petition'
      if (isPetition && (call.id > lastId || this.#isTooLate(call, now))) continue
      if (!isSwitching && call.state.until <= now && !(isPetition && (this.#isFullOfPetitions || this.#isPaced)))
        take(call)
      else if (isPetition) lastId = call.id
    }
    for (const queue of [this.#forPriest, this.#vital, this.#forMajority]) {
      while (queue.sent < INQUIRIES_MAX && !isFull()) {
        const call = queue.unsent.first()
        if (call === undefined) break
        take(call)
      }
    }
    while (this.session?.hasRoom === true && !isFull()) {
      const call = this.#petitions.first()
      if (call === undefined) break
      if (this.#isFullOfPetitions) {
        this.#waitedForRoom = this.#lastId
        break
      }
      if (call.id > lastId || this.#isPaced || this.#awaitsPresident(call, connection, now)) break
      if (this.#isTooLate(call, now)) {
        this.retry(call, call.deadlineAt)
        continue
      }
      call.numberIn(this.session)
      take(call)
    }
    return requests
  }

  /** The limit of an account spares releases, so they do not wait behind the writes that it has refused. */
  #releasesPastLimit(now: number): readonly Call[] {
    if (this.#releases.size === 0 || this.limit.refusal === null) return []
    return [...this.#releases].filter((call) => {
      if (this.#isTooLate(call, now)) return false
      if (call.state.at === 'queue' && this.session !== null && this.#makeRoom(this.session))
        call.numberIn(this.session)
      const isDue = call.state.at === 'queue' || (call.state.at === 'pause' && call.state.until <= now)
      return isDue && call.petitionId !== null
    })
  }

  /** The write that goes ahead of the others, if it is to be sent now. */
  #dueStandIn(now: number): Call | null {
    const { session, limit } = this
    const known = this.#standIn
    if (known?.state.at === 'priest') return null
    if (known?.state.at === 'pause' && !this.#isTooLate(known, now)) return known.state.until <= now ? known : null
    this.#standIn = null
    if (limit.freeTurns === 0 || session?.hasRoom !== true || this.#isFullOfPetitions) return null
    const newest = this.#petitions.last(this.#lastId)
    if (newest === undefined || this.#isTooLate(newest, now)) return null
    limit.freeTurns -= 1
    newest.numberIn(session)
    this.#standIn = newest
    return newest
  }

  /**
   * Takes the number from the newest write that has certainly not passed, if a release needs it. That write gets
   * another one in its turn. @returns whether there is room
   */
  #makeRoom(session: OwnSession): boolean {
    if (session.hasRoomForRelease) return true
    // All others wait for the oldest, so it must not come to wait for the room that they hold.
    const canGiveBack = (call: Call) =>
      call.state.at === 'pause' &&
      !call.isDoubtful &&
      call !== this.#refused &&
      call.petitionId?.session === session &&
      !call.isVital
    const call = [...this.limit.refused].findLast(canGiveBack)
    if (!call?.petitionId) return false
    session.giveBack(call.petitionId.seq)
    this.#dropNumber(call)
    return true
  }

  get #isPaced(): boolean {
    return this.#petitionsSent >= this.limit.window
  }

  #awaitsPresident(call: Call, connection: PriestConnection, now: number): boolean {
    if (this.#petitionBytes + petitionBytes(call) <= LARGE_FRAME_BYTES) return false
    const { startedAt, deadlineAt } = call
    const until = Math.min(this.#link.bulkAhead(connection, now), startedAt + (deadlineAt - startedAt) / 10)
    if (now < until) this.#wakeBy(until)
    return now < until
  }

  get #isFullOfPetitions(): boolean {
    return this.#petitionBytes >= PETITION_BYTES_MAX
  }

  /**
   * The load has delayed this petition until there is no time left for a whole attempt. If it were sent, it might pass
   * after its deadline; as it is, nothing comes of it. One that may have passed already is sent in any case.
   */
  #isTooLate({ id, lastError, isDoubtful, startedAt, deadlineAt }: Call, now: number): boolean {
    const wasDelayed = lastError === null ? id <= this.#waitedForRoom : lastError.code === 'OVERLOADED'
    const [leftMs, wholeMs] = [deadlineAt - now, deadlineAt - startedAt]
    if (isDoubtful) return false
    if (wasDelayed) return leftMs < Math.min(this.#times.firstTimeoutMs, wholeMs / 2)
    // One that has waited behind a limit is tried for as long as the priest would get any time for it.
    const isHeldUp = lastError === null && this.limit.since(startedAt) !== null
    return isHeldUp && leftMs < 2 * Math.min(this.#times.marginMs, wholeMs / 10)
  }

  /** Null for a call that has a session or opens one. */
  #queueOf(call: Call): Queue | null {
    const { kind } = call.operation
    if (kind === 'petition' || kind === 'session' || kind === 'connect') return null
    if (!call.needsMajority) return this.#forPriest
    return call.isVital ? this.#vital : this.#forMajority
  }

  /** The call's request, as sent from now on; null when it is too late for another attempt. */
  #send(call: Call, connection: PriestConnection, now: number): CitizenRequest | null {
    const bytes = this.#petitionBytes + petitionBytes(call)
    const expectedMs = Math.max(DECREE_TIMEOUTS * this.#lastDecreeMs, bytes / SLOWEST_BYTES_PER_MS)
    const slackMs = Math.min(call.spareMs, this.#link.touch.slackMs)
    const { isWrite } = call
    const left = call.priestTimeoutMs(now, this.#times, isWrite ? expectedMs : this.#times.firstTimeoutMs + slackMs)
    if (left === null) return null
    this.#leaveState(call)
    const queue = this.#queueOf(call)
    if (queue !== null && call.attempts === 0) queue.sent += 1
    call.attempts += 1
    this.#petitionBytes += petitionBytes(call)
    if (call.operation.kind === 'petition') this.#petitionsSent += 1
    // Nothing was heard after the last attempt. A large answer may be the reason, which takes longer to arrive than
    // other calls would wait.
    const wasUnheard = call.lastError?.code === 'UNREACHABLE'
    const extendsTimeouts = wasUnheard && call.lastConnection !== connection
    const extendedUntil = now + Math.min(left, this.#times.silenceMsMax) + this.#times.graceMs
    if (extendsTimeouts) connection.extendTimeoutsForCall(extendedUntil)
    else if (wasUnheard) connection.extendTimeouts(extendedUntil)
    call.lastConnection = connection
    call.state = { at: 'priest', connection, sentAt: now, overdueAt: now + left + this.#times.graceMs, extendsTimeouts }
    // Only a call that needs a majority is worth waiting for here when the citizen changes its priest.
    if (call.needsMajority) connection.majorityCallSent(now + left + this.#times.graceMs)
    // At least the first timeout: calls with short deadlines are no reason to leave a priest that hangs for a moment.
    connection.callSent(now, now + Math.max(left, this.#times.firstTimeoutMs) + this.#times.graceMs, slackMs, isWrite)
    this.#wakeBy(call.nextCheckAt(now))
    return call.request(left)
  }

  #leaveState(call: Call): void {
    switch (call.state.at) {
      case 'queue':
        if (call.operation.kind === 'petition') this.#petitions.calls.delete(call.id)
        else this.#queueOf(call)?.unsent.calls.delete(call.id)
        break
      case 'pause':
        this.#retries.delete(call)
        break
      case 'priest':
        this.#petitionBytes -= petitionBytes(call)
        if (call.operation.kind === 'petition') this.#petitionsSent -= 1
        call.state.connection.callEnded(call.state.extendsTimeouts, call.isWrite)
        // Without the extension other calls may be overdue already.
        if (call.state.extendsTimeouts) this.#wakeBy(Number.NEGATIVE_INFINITY)
        break
    }
  }
}

const petitionBytes = ({ operation }: Call): number => (operation.kind === 'petition' ? operation.body.length : 0)
