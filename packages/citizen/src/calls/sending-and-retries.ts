import { EMPTY_QUESTION } from '@paxon/law'
import { inBackground, realTime, SharedTimer } from '@paxon/messenger'
import { NumberMap } from '@paxon/synod'
import { type CitizenReply, decodeSessionId, ParliamentError, ROLL_VERSION } from '@paxon/wire'
import { ConnectionManager, type ConnectionManagerOwner } from '../connection/connection-manager.js'
import type { PriestConnection } from '../connection/priest-connection.js'
import type { SearchOptions } from '../connection/priest-search.js'
import { CALLS_MAX } from '../defaults-and-limits.js'
import {
  abortedError,
  behindError,
  closedError,
  isFinal,
  isLocal,
  isSameEverywhere,
  lateError,
  noRoomError,
  olderReleaseError,
  overloadedError,
  wrongParliamentError,
} from '../errors.js'
import { retryPauseMs } from '../retry-backoff.js'
import { Call, type Operation, OwnSession } from './call.js'
import { callEnded, callStarted } from './call-events.js'
import { SendQueue } from './send-queue.js'
import { Touch } from './touch.js'

type Reply<T extends CitizenReply['type']> = Extract<CitizenReply, { type: T }>

/** What ends a call, if no answer does. */
export interface CallLimits {
  readonly signal?: AbortSignal | undefined
  readonly deadlineMs: number
  /** The deadline that the program has given, if this is only a step of its call. */
  readonly wholeMs?: number | undefined
  /** It is taken however many calls wait. The leases and locks of a citizen bound the number of these. */
  readonly isVital?: boolean
  readonly failFast?: boolean | undefined
}

/**
 * All calls that are not settled. It sends each one, sends it again when an attempt came to nothing, and settles it
 * with its answer or at its deadline. Calls that are made in one turn of the event loop share a frame.
 */
export class PendingCalls implements ConnectionManagerOwner {
  readonly touch: Touch
  readonly #options: SearchOptions
  readonly #connections: ConnectionManager
  readonly #alarm: SharedTimer
  /**
   * `#alarm` sets this second timer to the present time, and the sockets are read before it fires. Deadlines are judged
   * by that time, since a busy program may not have read what has arrived after it.
   */
  readonly #checkAlarm: SharedTimer
  readonly #queue: SendQueue
  readonly #byId = new NumberMap<Call>()
  /** The call that waits for the first welcome. */
  #connectCall: Call | null = null
  /** The call that opens the next session. */
  #sessionCall: Call | null = null
  #lastId = 0
  #isSendingDue = false
  #isClosed = false

  constructor(options: SearchOptions) {
    this.#options = options
    this.touch = new Touch(options, {
      isConnected: () => this.isConnected,
      hasCalls: () => this.#byId.size > 0,
      probe: (deadlineMs, ended) => this.#probe(deadlineMs, ended),
      outageBegan: () => {
        for (const call of this.#byId.values()) this.#failFast(call)
      },
    })
    this.#queue = new SendQueue(options.times, (time) => this.#alarm.setBy(time))
    this.#connections = new ConnectionManager(options, this)
    this.#alarm = new SharedTimer(options.clock, () => this.#checkAlarm.setBy(options.clock.now()))
    this.#checkAlarm = new SharedTimer(options.clock, (readTo) => this.#check(readTo))
  }

  get isConnected(): boolean {
    return this.#connections.current !== null
  }

  /** Adds a call. Either its operation's `done` or `fail` is called, once. */
  add(operation: Operation, limits: CallLimits, fail: (error: ParliamentError) => void): void {
    const { signal, deadlineMs, wholeMs } = limits
    const event = callStarted(operation.kind)
    const refusal = this.#refusalOfNewCall(limits)
    if (refusal !== null) {
      fail(refusal)
      return callEnded({ event, attempts: 0 }, null, refusal)
    }
    const call = this.#register(operation, deadlineMs, fail)
    call.event = event
    call.wholeMs = wholeMs
    if (signal !== undefined) call.stopListening = onAbort(signal, () => this.#aborted(call, signal))
    if (operation.kind === 'connect') this.#connectCall = call
    else this.#queue.add(call)
    this.#sendSoon()
    call.failsFast = limits.failFast === true && call.needsMajority
    this.#failFast(call)
  }

  /** A call that was sent goes on until its deadline, since it may still get a certain outcome. */
  #failFast(call: Call): void {
    const refusal = call.failsFast && call.lastConnection === null ? this.touch.refusal() : null
    if (refusal !== null) this.#fail(call, refusal)
  }

  /** It is no call of the program, so it is neither published nor counted against a limit. */
  #probe(deadlineMs: number, ended: (error: ParliamentError | null) => void): void {
    const inquiry = {
      kind: 'inquiry',
      question: EMPTY_QUESTION,
      level: 'linearizable',
      seen: 0,
      hasSeen: false,
    } as const
    this.#queue.add(this.#register({ ...inquiry, done: () => ended(null) }, deadlineMs, ended))
    this.#sendSoon()
  }

  /** Lets the law drop the answers of the session. They also expire, so this is tried only briefly, and never fails. */
  giveUpAnswers(leftMs: number): Promise<void> {
    return new Promise((resolve) => {
      const done = () => resolve()
      if (this.#isClosed || this.#queue.session === null || !this.isConnected || leftMs <= 0) return done()
      const deadlineMs = Math.min(leftMs, this.#options.times.firstTimeoutMs)
      const call = this.#register({ kind: 'petition', body: new Uint8Array(0), done }, deadlineMs, done)
      call.isFarewell = true
      this.#queue.add(call)
      this.#sendSoon()
    })
  }

  #refusalOfNewCall({ signal, isVital }: CallLimits): ParliamentError | null {
    if (this.#isClosed) return closedError('none')
    if (signal?.aborted) return abortedError(signal, 'none')
    return this.#byId.size >= CALLS_MAX && !isVital ? overloadedError() : null
  }

  close(): void {
    if (this.#isClosed) return
    this.#isClosed = true
    this.touch.close()
    for (const call of this.#byId.values()) this.#fail(call, closedError(call.outcome))
    this.#alarm.stop()
    this.#checkAlarm.stop()
    this.#connections.close()
  }

  ready(): void {
    this.#sendSoon()
  }

  lost(connection: PriestConnection, why: ParliamentError): void {
    for (const call of this.#byId.values())
      if (call.state.at === 'priest' && call.state.connection === connection) this.#retryUnanswered(call, why)
  }

  rejected({ code, message }: ParliamentError): void {
    for (const call of this.#byId.values()) this.#fail(call, new ParliamentError(code, message, call.outcome))
  }

  /** Sent petitions fail, since a restored parliament may have them from the backup, and would execute them again. */
  replaced({ code, message }: ParliamentError): void {
    this.#queue.session = null
    for (const call of this.#byId.values())
      if (call.petitionId === null) call.forgetSeen()
      else this.#fail(call, new ParliamentError(code, message, call.outcome))
    this.#sendSoon()
  }

  received(connection: PriestConnection, replies: readonly CitizenReply[]): void {
    const { lastSeen } = this.#options
    // As a rule all answers of a frame name the same parliament, which is then checked once.
    let admitted: string | null = null
    for (const reply of replies) {
      switch (reply.type) {
        case 'answer':
          if (reply.parliament !== admitted) {
            if (!connection.isOf(reply.parliament) || !lastSeen.admits(reply.parliament))
              return this.#dropWrongParliament(connection, reply)
            admitted = reply.parliament
          }
          this.#answered(connection, reply)
          break
        case 'error':
          this.#refused(connection, reply)
          break
        case 'status':
          this.#gotStatus(reply)
          break
      }
    }
  }

  #register(operation: Operation, deadlineMs: number, fail: (error: ParliamentError) => void): Call {
    const startedAt = this.#options.clock.now()
    this.#lastId += 1
    const call = new Call(this.#lastId, operation, { startedAt, deadlineAt: startedAt + deadlineMs }, fail)
    this.#byId.set(call.id, call)
    this.#alarm.setBy(call.deadlineAt)
    return call
  }

  /** Sends in a microtask, so that all calls of this turn share a frame. A timer would cost a millisecond. */
  #sendSoon(): void {
    if (this.#isSendingDue) return
    this.#isSendingDue = true
    inBackground(() =>
      realTime().queueMicrotask(() => {
        this.#isSendingDue = false
        this.#send()
      }),
    )
  }

  #send(): void {
    if (this.#isClosed || this.#byId.size === 0) return
    const connection = this.#connections.current
    if (connection === null) return this.#connections.connect()
    const connectCall = this.#connectCall
    if (connectCall?.operation.kind === 'connect') {
      this.#settle(connectCall)
      connectCall.operation.done()
      callEnded(connectCall, null)
    }
    const now = this.#options.clock.now()
    this.#alarm.setBy(connection.replyDueAt)
    // This priest is late and gets nothing more; the alarm drops the connection.
    if (connection.replyDueAt <= now) return
    if (this.#queue.session === null && this.#sessionCall === null && this.#queue.petitionCount > 0)
      this.#openSession(now)
    if (connection.version < ROLL_VERSION) this.#refuseRollCalls(connection)
    while (connection.isWritable) {
      const requests = this.#queue.takeFrame(connection, now, this.#connections.isSwitching)
      if (requests.length === 0) return
      connection.send(requests)
    }
  }

  /** A priest of an older release would close the connection at a request that it does not know. */
  #refuseRollCalls({ url }: PriestConnection): void {
    for (const call of this.#queue.rollCalls)
      if (call.state.at !== 'priest') this.#failFinally(call, olderReleaseError(url))
  }

  /** Its deadline is the latest of the petitions that wait for it. */
  #openSession(now: number): void {
    let deadlineAt = now
    for (const petition of this.#queue.petitions) deadlineAt = Math.max(deadlineAt, petition.deadlineAt)
    const operation: Operation = {
      kind: 'session',
      done: ({ decree, body }) => {
        this.#sessionCall = null
        this.#queue.session = new OwnSession(decodeSessionId(body) ?? decree)
      },
    }
    this.#sessionCall = this.#register(operation, deadlineAt - now, (error) => {
      this.#sessionCall = null
      // After any other error the petitions that have time left open a session again.
      if (isFinal(error.code)) for (const petition of this.#queue.petitions) this.#fail(petition, error)
    })
    // It is queued as a retry, so that it overtakes inquiries that wait for room.
    this.#queue.retry(this.#sessionCall, now)
  }

  #answered(connection: PriestConnection, answer: Reply<'answer'>): void {
    this.#connections.answered(connection, answer)
    const { id, decree, by, body } = answer
    const call = this.#byId.get(id)
    if (call === undefined) return
    if (call.needsMajority) this.touch.answered(id)
    const { operation } = call
    if (operation.kind === 'session' || operation.kind === 'petition')
      this.#queue.decreed(call, this.#options.clock.now())
    switch (operation.kind) {
      case 'session':
      case 'petition':
      case 'save':
      case 'saved':
        this.#settle(call)
        return callEnded(call, answer, operation.done(answer))
      case 'roll':
        this.#settle(call)
        return callEnded(call, answer, operation.done({ decree, by, body, isRepeated: call.isDoubtful }))
      case 'inquiry':
        // `seen` is from when the call was made, since concurrent calls may be answered in any order.
        if (decree >= operation.seen) {
          this.#settle(call)
          return callEnded(call, answer, operation.done(answer))
        }
        this.#retryLater(call, behindError(by, decree, operation.seen))
        this.#connections.switchFrom(connection, 'BEHIND')
        return
      case 'connect':
      case 'status':
        return
    }
  }

  #gotStatus({ id, status, decrees }: Reply<'status'>): void {
    const call = this.#byId.get(id)
    if (call?.operation.kind !== 'status') return
    const { done } = call.operation
    this.#settle(call)
    done(status, decrees)
    callEnded(call, { by: status.name })
  }

  #refused(connection: PriestConnection, { id, code, message, outcome }: Reply<'error'>): void {
    const isLeaving = isLocal(code) && this.#connections.switchFrom(connection, code)
    if (isLeaving && code === 'NO_PRESIDENT') this.#takeAlong(connection, id)
    const call = this.#byId.get(id)
    // The call has ended, or the error is about an earlier attempt. That attempt has made the call doubtful already.
    if (call === undefined || call.state.at !== 'priest' || call.state.connection !== connection) return
    const error = new ParliamentError(code, message, outcome)
    // A priest before 0.6.0 replies with an error even though it has dropped the answers.
    if (call.isFarewell) return this.#fail(call, error)
    if (code === 'SESSION_ENDED' && this.#sessionEnded(call)) return
    if (outcome === 'unknown') call.isDoubtful = true
    if (isFinal(code)) return this.#failFinally(call, error)
    // A president to which the call was forwarded gives up a little before the time is over. That is not early.
    const { sentAt, overdueAt } = call.state
    const givenMs = overdueAt - this.#options.times.graceMs - sentAt
    const isEarly = outcome === 'unknown' && this.#options.clock.now() - sentAt < 0.8 * givenMs
    if (isEarly || code === 'NO_PRESIDENT' || isSameEverywhere(code)) call.attemptsNotSlow += 1
    this.#retryLater(call, error)
  }

  /**
   * A priest that hears no president is being left. Calls that it may keep for longer than a new call would wait are
   * sent to the next priest at once; otherwise they would take up the room in the session that later petitions need. A
   * petition that is not doubtful yet stays, since sending it again would make it so.
   */
  #takeAlong(connection: PriestConnection, refusedId: number): void {
    const now = this.#options.clock.now()
    for (const call of this.#byId.values()) {
      const { state } = call
      if (call.id === refusedId || state.at !== 'priest' || state.connection !== connection) continue
      const isSafe = !call.isWrite || call.isDoubtful
      if (
        isSafe &&
        call.needsMajority &&
        state.overdueAt > now + this.#options.times.firstTimeoutMs + this.#options.times.graceMs
      )
        this.#queue.retry(call, now)
    }
  }

  /**
   * @returns whether the petition goes on in the next session. That is safe only if it was sent once: the law did not
   * know the session, so it did not execute the petition.
   */
  #sessionEnded(call: Call): boolean {
    if (call.petitionId?.session === this.#queue.session) this.#queue.session = null
    if (call.petitionId === null || call.attempts > 1 || call.hasChangedSession) return false
    this.#queue.moveToNextSession(call)
    this.#sendSoon()
    return true
  }

  #failFinally(call: Call, { code, message }: ParliamentError): void {
    // The law refuses all attempts alike. Any other error says nothing about the earlier ones.
    const isDoubtful = call.isWrite && call.isDoubtful && code !== 'REFUSED_BY_LAW'
    this.#fail(call, new ParliamentError(code, message, isDoubtful ? 'unknown' : 'none'))
  }

  /** The answer is from another parliament than earlier ones, so nothing on this connection can be trusted. */
  #dropWrongParliament(connection: PriestConnection, { id, parliament }: Reply<'answer'>): void {
    const ours = this.#options.lastSeen.parliament ?? connection.parliament
    const why = wrongParliamentError(connection.url, parliament, ours)
    const call = this.#byId.get(id)
    if (call !== undefined) this.#fail(call, new ParliamentError(why.code, why.message, call.outcome))
    this.#connections.drop(connection, why)
  }

  /** Sends a call again at once. The priest will not answer it, and may have handed it on. */
  #retryUnanswered(call: Call, why: ParliamentError): void {
    call.isDoubtful = true
    call.lastError = why
    this.#queue.retry(call, this.#options.clock.now())
    this.#sendSoon()
  }

  /** Sends a call again after a pause. */
  #retryLater(call: Call, why: ParliamentError): void {
    call.lastError = why
    const { clock, chance } = this.#options
    const now = clock.now()
    this.#queue.retry(call, now + retryPauseMs(call.attempts - 1, chance()))
    this.#alarm.setBy(call.nextCheckAt(now))
  }

  /** Removes a call; its caller must then get the result. */
  #settle(call: Call): void {
    this.#byId.delete(call.id)
    this.#queue.remove(call)
    call.stopListening?.()
    if (call === this.#connectCall) this.#connectCall = null
    this.#sendSoon()
  }

  #fail(call: Call, error: ParliamentError): void {
    this.#settle(call)
    call.fail(error)
    callEnded(call, null, error)
  }

  #aborted(call: Call, signal: AbortSignal): void {
    const fail = () => this.#fail(call, abortedError(signal, call.outcome))
    if (!isTimeout(signal)) return fail()
    // A timer of the clock fires after the sockets were read, so an answer that has arrived wins over the timeout.
    call.stopListening?.()
    call.stopListening = this.#options.clock.after(0, fail)
  }

  /**
   * Ends calls that are past their deadline, sends overdue ones again, and sets the alarm for the others.
   * @param now everything that had arrived by this time (ms of the clock) has been read
   */
  #check(now: number): void {
    for (const call of this.#byId.values()) {
      if (call.deadlineAt <= now) this.#expire(call)
      else if (call.state.at === 'priest' && call.overdueAt <= now) this.#overdue(call, call.state.connection, now)
    }
    const { current } = this.#connections
    if (current !== null && current.replyDueAt <= now) this.#connections.drop(current, lateError(current.url))
    for (const call of this.#byId.values()) this.#alarm.setBy(call.nextCheckAt(now))
    this.#sendSoon()
  }

  #expire(call: Call): void {
    const error = call.deadlineError(this.#obstacleFor(call))
    // An unknown outcome may only mean a slow write, unless there is no connection or no president.
    const why = error.outcome === 'none' ? error : (this.#connections.lastError ?? call.lastError)
    if (call.needsMajority && why !== null) this.touch.missed(call.id, call.deadlineAt - call.startedAt, why)
    this.#fail(call, error)
  }

  /** What keeps a call from being sent, if something does. */
  #obstacleFor({ operation, attempts }: Call): ParliamentError | null {
    const obstacle = this.#connections.lastError
    if (operation.kind !== 'petition') return obstacle
    const hasWaited = attempts === 0 && this.#queue.session !== null
    return this.#sessionCall?.lastError ?? obstacle ?? (hasWaited ? noRoomError() : null)
  }

  #overdue(call: Call, connection: PriestConnection, now: number): void {
    // If nothing at all arrived lately, the priest will not answer other calls either. Else only this answer was lost.
    if (now - connection.heardAt > this.#options.times.graceMs)
      this.#connections.drop(connection, lateError(connection.url))
    else this.#retryUnanswered(call, lateError(connection.url))
  }
}

/** Whether the signal is one of `AbortSignal.timeout`, and that time is over. */
const isTimeout = ({ reason }: AbortSignal): boolean => reason?.name === 'TimeoutError'

interface AbortListener {
  readonly callbacks: Set<() => void>
  readonly listener: () => void
}

const abortListeners = new WeakMap<AbortSignal, AbortListener>()

/**
 * Calls back when the signal aborts. All calls with one signal share one listener, since Node warns of a leak when a
 * signal has more than ten.
 * @param signal one that has not aborted yet
 * @returns cancels the callback; the listener is removed with the last one
 */
export function onAbort(signal: AbortSignal, callback: () => void): () => void {
  const { callbacks, listener } = abortListeners.get(signal) ?? listenTo(signal)
  callbacks.add(callback)
  return () => {
    if (!callbacks.delete(callback) || callbacks.size > 0) return
    signal.removeEventListener('abort', listener)
    abortListeners.delete(signal)
  }
}

function listenTo(signal: AbortSignal): AbortListener {
  const callbacks = new Set<() => void>()
  const listener = () => {
    for (const callback of callbacks) callback()
  }
  signal.addEventListener('abort', listener, { once: true })
  const entry = { callbacks, listener }
  abortListeners.set(signal, entry)
  return entry
}
