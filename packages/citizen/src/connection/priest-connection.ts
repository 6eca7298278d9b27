import { hasMore } from '@paxon/law'
import {
  type Clock,
  type CloseReason,
  type Connection,
  type DialFailure,
  limitExchange,
  type Network,
} from '@paxon/messenger'
import {
  BadFrame,
  CITIZEN_VERSIONS,
  type CitizenReply,
  type CitizenRequest,
  CLOSE,
  decodeReplies,
  encodeRequests,
  FROZEN_TEXTS,
  KEEP_STATE_MS,
  ParliamentError,
  PEER_FRAME_BYTES_MAX,
  says,
} from '@paxon/wire'
import { FIRST_TIMEOUT_MS, LARGE_FRAME_BYTES, SLOW_BYTES_PER_MS } from '../defaults-and-limits.js'
import { wrongParliamentError } from '../errors.js'
import { ABILITIES, type Ability, type Welcome } from './abilities.js'
import { type Patience, Probe, type Probed, type ProbeOwner } from './frozen-priest-probe.js'
import type { LastSeen } from './last-seen.js'
import { NOTHING_ASKED, type Overdue, type Waiting, whenOverdue } from './overdue.js'

/** Why a connection has ended. `OVERLOADED`: the priest has as many clients as it may have. */
type EndCode = 'UNREACHABLE' | 'OVERLOADED' | 'WRONG_PARLIAMENT' | 'WRONG_SECRET'

/** These are called when something arrives, and from inside `callEnded` and `endIfForeign`. */
export interface PriestConnectionOwner {
  welcomed(connection: PriestConnection, welcome: Welcome): void
  /** The addresses or seats of the priests have changed. */
  welcomedAgain?(connection: PriestConnection): void
  received(connection: PriestConnection, replies: readonly CitizenReply[]): void
  /** The connection takes frames again. */
  drained?(connection: PriestConnection): void
  /** The last call at this priest has ended. */
  idle?(connection: PriestConnection): void
  /** Called at most once, and not when the owner itself closed the connection. */
  ended(connection: PriestConnection, why: ParliamentError): void
}

/** The id of the requests of a {@link Probe}. No call or watch gets as far. */
const PROBE_ID = Number.MAX_SAFE_INTEGER

/** For TCP, TLS, the WebSocket, the proofs of the secret, and the hello. */
const WELCOME_ROUND_TRIPS = 6

export type Introduction = Pick<Extract<CitizenRequest, { type: 'hello' }>, 'client' | 'leases'>

export interface Environment {
  readonly network: Network
  readonly clock: Clock
  readonly lastSeen: LastSeen
  /** What each hello says of this client. */
  readonly introduce?: () => Introduction
}

/**
 * One connection to one priest: it is made, the priest sends its welcome, then it carries requests and replies. It also
 * notes what it waits for, from which {@link whenOverdue} tells that a priest hangs. Times are ms of the clock.
 */
export class PriestConnection implements Probed {
  readonly url: string
  /** How long it took from dialling to the welcome, which includes any time for which the program was busy. */
  dialMs = 0
  /** The quickest answer so far. It only falls, so no slow start has a lasting effect. */
  answerMs = 0
  /** The priest has answered something since the citizen last tried to leave it. */
  hasHelped = false
  name = ''
  /** What the priest has last said of itself and the others. The version is 0 before its welcome. */
  welcome: Pick<Welcome, 'version' | 'priests' | 'president' | 'attached' | 'level' | 'lastResort'> = {
    version: 0,
    priests: {},
    president: null,
  }
  /** Who presided when that was last heard through this priest. */
  president: string | null = null
  /** Until then more pages may be read of a state that this priest keeps. Any other would have to forward them. */
  pagesUntil = Number.NEGATIVE_INFINITY
  readonly #dialledAt: number
  readonly #clock: Clock
  readonly #lastSeen: LastSeen
  readonly #owner: PriestConnectionOwner
  readonly #waiting: Waiting = { ...NOTHING_ASKED }
  #connection: Connection | null = null
  #parliament: string | null
  #writeCount = 0
  /** How much later the priest is probed: the least slack of the calls here, until the reply to that call is due. */
  #slackMs = 0
  #slackUntil = Number.NEGATIVE_INFINITY
  /** How many of the calls here extend the timeouts of the others. */
  #extendingCalls = 0
  #majorityCallsUntil = Number.NEGATIVE_INFINITY
  #probe: Probe | null = null
  #receivedBytes = 0
  #isWelcome = false
  #isWritable = true
  #isOver = false
  /** Stops connecting, or waiting for the welcome. */
  #stopConnecting: () => void

  /** @param limits how long it may take to connect, and then to be welcomed */
  constructor(
    url: string,
    parliament: string | null,
    { connectMs, welcomeMs, record }: Readonly<Record<'connectMs' | 'welcomeMs' | 'record', number>>,
    { network, clock, lastSeen, introduce }: Environment,
    owner: PriestConnectionOwner,
  ) {
    this.url = url
    this.#clock = clock
    this.#dialledAt = clock.now()
    this.#parliament = parliament
    this.#lastSeen = lastSeen
    this.#owner = owner
    // Each connection looks the host name up again.
    this.#stopConnecting = network.dial(
      { url, record, door: 'citizen', timeoutMs: connectMs, maxFrameBytes: PEER_FRAME_BYTES_MAX },
      (connection, failure) => {
        if (connection !== null) this.#greet(connection, welcomeMs, introduce?.())
        else this.#end(codeOf(failure), textOf(failure) ?? `${url}: could not be reached`, failure)
      },
    )
  }

  /** The parliament that the hello asked for, else the first one that the priest names; null before. */
  get parliament(): string | null {
    return this.#parliament
  }

  /**
   * Ends the connection unless its priest is of the citizen's parliament, which another link may have found meanwhile.
   * @param named by what has just arrived; null if that names none
   * @returns why it has ended, or null
   */
  endIfForeign(named: string | null = null): ParliamentError | null {
    this.#parliament ??= named
    const theirs = named ?? this.#parliament
    if (theirs === this.#parliament && this.#lastSeen.admits(theirs)) return null
    const why = wrongParliamentError(this.url, theirs, this.#lastSeen.parliament ?? this.#parliament)
    if (this.#isOver) return why
    this.close(CLOSE.WRONG_PARLIAMENT, 'another parliament')
    this.#owner.ended(this, why)
    return why
  }

  /** Whether the priest's release has this ability. Some show only in the first reply to a request that needs them. */
  can(ability: Ability, firstReply?: CitizenReply): boolean {
    return ABILITIES[ability](this.welcome, firstReply)
  }

  get presides(): boolean {
    return this.president === this.name
  }

  /** How long another connection like this one would take until its welcome. */
  get welcomeMs(): number {
    return Math.min(this.dialMs, WELCOME_ROUND_TRIPS * this.answerMs)
  }

  get ageMs(): number {
    return this.#clock.now() - this.#dialledAt
  }

  gotOwnPage(body: Uint8Array, isFirst: boolean): void {
    if (hasMore(body)) this.pagesUntil = this.#clock.now() + KEEP_STATE_MS
    else if (!isFirst) this.pagesUntil = Number.NEGATIVE_INFINITY
  }

  /** Whether no call here waits for an answer. */
  get isIdle(): boolean {
    return this.#waiting.callCount === 0
  }

  get hasWrites(): boolean {
    return this.#writeCount > 0
  }

  /** The priest is probed if it stays silent. @param replyDueAt until then no greater slack replaces this one */
  expectReply(slackMs: number, now = this.#clock.now(), replyDueAt = now): void {
    if (
      slackMs <= this.#slackMs ||
      now > this.#slackUntil ||
      (this.#waiting.callCount === 0 && this.#waiting.sentAt === null)
    ) {
      this.#slackMs = slackMs
      this.#slackUntil = replyDueAt
    }
    this.#waiting.sentAt ??= now
    this.#probe?.expect(now + slackMs)
  }

  /** @param replyDueAt when the priest must have sent something, even if this is the only call */
  callSent(now: number, replyDueAt: number, slackMs: number, isWrite: boolean): void {
    this.expectReply(slackMs, now, replyDueAt)
    if (isWrite) this.#writeCount += 1
    this.#waiting.callCount += 1
    this.#waiting.replyDueAt = Math.min(this.#waiting.replyDueAt, replyDueAt)
  }

  /** @param extendsTimeouts whether it was announced with {@link extendTimeoutsForCall} */
  callEnded(extendsTimeouts: boolean, isWrite: boolean): void {
    if (isWrite) this.#writeCount -= 1
    if (extendsTimeouts) this.#extendingCalls -= 1
    if (this.#extendingCalls === 0) this.#waiting.extendedByCallsUntil = Number.NEGATIVE_INFINITY
    this.#waiting.callCount -= 1
    if (this.#waiting.callCount > 0) return
    this.#waiting.sendingUntil = Number.NEGATIVE_INFINITY
    this.#owner.idle?.(this)
  }

  /** Until then a slow parliament may still answer a call here. At another priest its wait would begin again. */
  get majorityCallsUntil(): number {
    return this.#majorityCallsUntil
  }

  majorityCallSent(answerDueAt: number): void {
    this.#majorityCallsUntil = Math.max(this.#majorityCallsUntil, answerDueAt)
  }

  get overdue(): Overdue {
    return whenOverdue(this.#waiting, this.isSilent)
  }

  /** For a call that may get a large answer: it holds until that call ends. */
  extendTimeoutsForCall(until: number): void {
    this.#extendingCalls += 1
    this.#waiting.extendedByCallsUntil = Math.max(this.#waiting.extendedByCallsUntil, until)
  }

  /**
   * For a call that is repeated on this connection. It holds after the call has ended: the answer to the first attempt
   * may end the call, and the answer to the second one then still fills the connection.
   */
  extendTimeouts(until: number): void {
    this.#waiting.extendedUntil = Math.max(this.#waiting.extendedUntil, until)
  }

  get heardAt(): number {
    return this.#waiting.heardAt
  }

  get slackMs(): number {
    return this.#slackMs
  }

  get isWritable(): boolean {
    return this.#isWritable
  }

  /** Sends one frame. Only after the welcome. */
  send(requests: readonly CitizenRequest[]): void {
    const frame = encodeRequests(requests, this.welcome.version)
    const bytes = frame.reduce((sum, { length }) => sum + length, 0)
    if (bytes > LARGE_FRAME_BYTES)
      this.#waiting.sendingUntil = Math.max(this.#waiting.sendingUntil, this.#clock.now()) + bytes / SLOW_BYTES_PER_MS
    if (this.#connection?.send(frame) === false) this.#isWritable = false
  }

  /** From now on the priest is asked for its status when it is silent. Only after the welcome. */
  probe(patience: Patience, owner: ProbeOwner): void {
    this.#probe = new Probe(this, this.#clock, patience, owner)
  }

  /** Whether the priest has not answered a probe, and nothing has arrived since. */
  get isSilent(): boolean {
    return this.#probe?.isSilent === true
  }

  /** While a large frame arrives, the answers behind it are not overdue. */
  hasProgress(): boolean {
    const before = this.#receivedBytes
    this.#receivedBytes = this.#connection?.receivedBytes ?? 0
    if (this.#receivedBytes <= before) return false
    this.extendTimeouts(this.#clock.now() + FIRST_TIMEOUT_MS)
    return true
  }

  askForStatus(): void {
    this.#connection?.send(encodeRequests([{ type: 'status', id: PROBE_ID }]))
  }

  /** Closes the connection with a code and a reason. The owner is not called any more. */
  close(code: number, reason: string): void {
    this.#stop()
    this.#connection?.close(code, reason)
  }

  /** Cuts the connection to a priest that seems not to listen. The owner is not called any more. */
  terminate(): void {
    this.#stop()
    this.#connection?.terminate()
  }

  #stop(): void {
    this.#isOver = true
    this.#stopConnecting()
    this.#probe?.stop()
  }

  #greet(connection: Connection, welcomeMs: number, introduction?: Introduction): void {
    this.#connection = connection
    connection.onFrame = (frame) => this.#read(frame)
    connection.onDrain = () => this.#drained()
    connection.onClose = (reason) => this.#closed(reason)
    this.#stopConnecting = limitExchange(this.#clock, welcomeMs, () =>
      this.#fail(CLOSE.LATE, `no welcome in ${welcomeMs} ms`),
    )
    const { parliament, decree: seen } = this.#lastSeen
    this.#parliament = parliament ?? this.#parliament
    this.send([{ type: 'hello', versions: [...CITIZEN_VERSIONS], parliament: this.#parliament, seen, ...introduction }])
  }

  #read(frame: Uint8Array): void {
    if (this.#isOver) return
    const now = this.#clock.now()
    const replies = this.#decode(frame)
    if (replies === null) return
    this.#waiting.sentAt = null
    this.#receivedBytes = this.#connection?.receivedBytes ?? 0
    const told = replies.find((reply) => reply.type === 'status' && reply.id === PROBE_ID)
    if (told === undefined || replies.length > 1) {
      this.#waiting.heardAt = now
      this.#waiting.replyDueAt = Number.POSITIVE_INFINITY
    }
    this.#probe?.heard(now)
    if (this.#isWelcome) this.#readReplies(replies)
    else this.#readWelcome(replies)
  }

  #readReplies(replies: readonly CitizenReply[]): void {
    for (const reply of replies) {
      if (reply.type !== 'welcome' || this.#isOver || this.endIfForeign(reply.parliament)) continue
      this.welcome = reply
      this.#owner.welcomedAgain?.(this)
    }
    if (!this.#isOver) this.#owner.received(this, replies)
  }

  #decode(frame: Uint8Array): readonly CitizenReply[] | null {
    try {
      return decodeReplies(frame)
    } catch (error) {
      if (!(error instanceof BadFrame)) throw error
      this.#fail(CLOSE.BAD_FRAME, error.message)
      return null
    }
  }

  #readWelcome([welcome, ...rest]: readonly CitizenReply[]): void {
    if (welcome?.type !== 'welcome') return this.#fail(CLOSE.BAD_FRAME, 'the first reply is not a welcome')
    if (welcome.version < CITIZEN_VERSIONS[0] || welcome.version > CITIZEN_VERSIONS[1])
      return this.#fail(
        CLOSE.VERSION,
        `it speaks version ${welcome.version}, this library ${CITIZEN_VERSIONS.join(' to ')}`,
      )
    if (this.endIfForeign(welcome.parliament)) return
    this.#isWelcome = true
    this.name = welcome.name
    this.welcome = welcome
    this.president = welcome.president
    this.dialMs = this.answerMs = this.#clock.now() - this.#dialledAt
    this.#stopConnecting()
    this.#owner.welcomed(this, welcome)
    if (rest.length > 0) this.#readReplies(rest)
  }

  #drained(): void {
    this.#isWritable = true
    if (!this.#isOver) this.#owner.drained?.(this)
  }

  #closed({ code, reason }: CloseReason): void {
    if (code === CLOSE.UNPROVED) return this.#end('WRONG_SECRET', `${this.url}: ${reason}`)
    this.#end(
      code === CLOSE.WRONG_PARLIAMENT ? 'WRONG_PARLIAMENT' : 'UNREACHABLE',
      `${this.url}: the connection was closed (${code}${reason === '' ? '' : `: ${reason}`})`,
    )
  }

  /** Closes the connection because of what the priest sent, or did not send. */
  #fail(code: number, why: string): void {
    if (this.#isOver) return
    this.#connection?.close(code, why)
    this.#end('UNREACHABLE', `${this.url}: ${why}`)
  }

  #end(code: EndCode, message: string, failure: DialFailure | null = null): void {
    if (this.#isOver) return
    this.#stop()
    const text = code === 'WRONG_SECRET' ? withOption(message) : message
    const reason = says('secret-unknown', failure?.message) ? 'secret-unknown' : undefined
    const cause = failure?.kind === 'tls' && { cause: failure }
    this.#owner.ended(this, new ParliamentError(code, text, 'none', { ...cause, reason }))
  }
}

/** Priests of every release advise a flag of the command line, which a program does not have. */
const withOption = (message: string): string =>
  message.replace(FROZEN_TEXTS['secret-flag'], 'give the option `secret` if the priests have one, and only then')

/** A port where there is no door for citizens is god's, as a rule, or that of a web server. */
function textOf(failure: DialFailure | null): string | undefined {
  const isOther = failure?.status === 200 || failure?.status === 404
  return isOther ? `${failure.message}: this port belongs to god or another program, not to a priest` : failure?.message
}

function codeOf(failure: DialFailure | null): EndCode {
  if (failure?.kind === 'unproved') return 'WRONG_SECRET'
  return failure?.kind === 'full' ? 'OVERLOADED' : 'UNREACHABLE'
}
