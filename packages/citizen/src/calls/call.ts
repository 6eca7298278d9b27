import { type AmendEnvelope, UNACKED_ANSWERS_MAX } from '@paxon/law'
import { isOfTls } from '@paxon/messenger'
import {
  type CitizenRequest,
  type ClientsQuestion,
  definedOf,
  ERROR_CODES,
  type ErrorCode,
  type Level,
  type Outcome,
  ParliamentError,
  type PriestClients,
  type PriestStatus,
} from '@paxon/wire'
import type { Welcome } from '../connection/abilities.js'
import type { PriestConnection } from '../connection/priest-connection.js'
import { RELEASES_ROOM } from '../defaults-and-limits.js'
import type { Withdrawal } from '../errors.js'
import { AFTER_RESET } from '../errors.js'
import type { Moment } from '../moment.js'
import type { Times } from '../scaled-timeouts.js'
import type { CallEvent } from './call-events.js'

/** What the parliament answered to a petition or an inquiry. */
export interface Answer {
  /** The number of the decree; for an inquiry that of the last decree in the law that answered. */
  readonly decree: number
  /** The priest whose law answered. */
  readonly by: string
  readonly body: Uint8Array
}

/** `isRepeated`: an earlier attempt may have passed too. `priests`: their addresses, as the priest names them. */
export type RollReply = Answer & { readonly isRepeated: boolean; readonly priests: Welcome['priests'] }

/** A request about the roll or the accounts, without what each attempt adds. */
export type RollRequest =
  | Omit<Extract<CitizenRequest, { type: 'roll' }>, 'id' | 'left'>
  | Omit<Extract<CitizenRequest, { type: 'want' }>, 'id' | 'left'>
  | Omit<Extract<CitizenRequest, { type: 'accounts' }>, 'id' | 'left'>

/** The state that a later page is from: its decree, and the priest that keeps it. */
export type StateCopy = NonNullable<Extract<CitizenRequest, { type: 'inquiry' }>['copy']>

/** What a call asks for. `done` takes the answer, and returns the error if the caller gets one instead. */
export type Operation =
  /** Resolves when a priest has welcomed this citizen; nothing is sent. */
  | { readonly kind: 'connect'; readonly done: () => void }
  /** Opens a session. The library makes this call itself, before the first petition. */
  | { readonly kind: 'session'; readonly done: (answer: Answer) => void }
  | {
      readonly kind: 'petition'
      readonly body: Uint8Array
      readonly done: (answer: Answer) => unknown
      readonly numbered?: Numbered | undefined
    }
  /** `seen`: the caller gets no answer from a law that is older than this decree. */
  | {
      readonly kind: 'inquiry'
      readonly question: Uint8Array
      readonly level: Level
      readonly seen: number
      /** This citizen has seen that decree in an answer. */
      readonly hasSeen: boolean
      /** For lists: the state is kept for their next pages, or was kept for this one. */
      readonly pages?: { readonly keep: true } | { readonly copy: StateCopy } | undefined
      readonly done: (answer: Answer, from: PriestConnection) => unknown
    }
  /** Has the state saved. The answer names the decree as of which it is. */
  | { readonly kind: 'save'; readonly law?: AmendEnvelope['mode']; readonly done: (answer: Answer) => void }
  /** A part of what was saved; `offset` null: the beginning of the backup file. */
  | {
      readonly kind: 'saved'
      readonly decree: number
      readonly offset: number | null
      readonly done: (answer: Answer) => void
    }
  | { readonly kind: 'roll'; readonly request: RollRequest; readonly done: (answer: RollReply) => void }
  | {
      readonly kind: 'status'
      readonly decrees?: true
      readonly rights?: true
      readonly clients?: ClientsQuestion
      readonly samples?: true
      /** The priest gets a moment to apply this decree. */
      readonly seen?: number
      readonly done: (glance: Glance) => void
    }

/** The status of a priest, with what else it was asked for and can tell. */
export interface Glance {
  status: PriestStatus
  decrees: [number: number, text: string][] | undefined
  clients: PriestClients | undefined
  /** Only the console decodes them, so that no other client carries the code for it. */
  samples: Uint8Array | undefined
}

/** Where a call is. Times are ms of the clock. */
type State =
  | { readonly at: 'queue' }
  /** Waits to be sent again, not before `until`. */
  | { readonly at: 'pause'; readonly until: number }
  /** Was sent. `extendsTimeouts`: while it waits, other calls on this connection get more time too. */
  | {
      readonly at: 'priest'
      readonly connection: PriestConnection
      readonly sentAt: number
      readonly overdueAt: number
      readonly extendsTimeouts: boolean
    }

/** Identifies a petition, however often it is sent: the law executes each (session, seq) once. */
export interface PetitionId {
  readonly session: OwnSession
  readonly seq: number
}

/**
 * Called when a petition gets its number, just before it is first sent in that session. It must not throw.
 * @returns its body in that session; null if that stays as it is
 */
export type Numbered = (id: PetitionId) => Uint8Array | null

const MAJORITY = ' A majority of the priests must run and reach each other: "parliament status" shows who is absent.'
/** What to do after a deadline at which certainly nothing was done. */
const ADVICE: Readonly<Partial<Record<ErrorCode, string>>> = {
  UNREACHABLE: ' See whether the priests run, and whether their addresses are right.',
  NO_PRESIDENT: MAJORITY,
  NO_MAJORITY: MAJORITY,
  WRONG_PARLIAMENT: AFTER_RESET,
  UNFOUNDED: ' The founding needs every priest: the log of god names those that are missing.',
}

/** One call of the user, from its start until it is settled. */
export class Call {
  readonly id: number
  operation: Operation
  readonly started: Moment
  readonly startedAt: number
  readonly deadlineAt: number
  readonly fail: (error: ParliamentError) => void
  state: State = { at: 'queue' }
  /** The connection on which it was sent last. */
  lastConnection: PriestConnection | null = null
  /** How often it was sent; for a petition, with its present number. */
  attempts = 0
  /** Attempts that failed although the parliament was not slow, as without a president. They double no timeout. */
  attemptsNotSlow = 0
  /** Null for anything but a petition, and for a petition that was not sent yet. */
  petitionId: PetitionId | null = null
  /** It was moved to a new session. That happens only once, or sessions that end at once would make it loop. */
  hasChangedSession = false
  /** A priest may have handed an attempt on, and nobody will report what became of it. */
  isDoubtful = false
  /** A petition without a body, which acknowledges itself and all before it. */
  isFarewell = false
  /** It is refused during an outage, unless it was sent already. */
  failsFast = false
  /** Above 0 for checks and renewals, which no program waits for: so much longer they can wait for a busy priest. */
  spareMs = 0
  /** It keeps or frees what the program holds, or is a check. It waits for no room among the other reads. */
  isVital = false
  /** Why the last attempt failed. */
  lastError: ParliamentError | null = null
  /** Why it is not to be sent again; see {@link ending}. */
  withdrawal: Withdrawal | null = null
  /** What was published of its start; null if nobody listened. */
  event: CallEvent | null = null
  /** The deadline that the program has given, if this is only a step of its call. */
  wholeMs: number | undefined = undefined
  /** Stops listening to the caller's AbortSignal. */
  stopListening: (() => void) | null = null

  constructor(
    id: number,
    operation: Operation,
    started: Moment,
    deadlineMs: number,
    fail: (error: ParliamentError) => void,
  ) {
    this.id = id
    this.operation = operation
    this.startedAt = started.now
    this.started = started
    this.deadlineAt = started.now + deadlineMs
    this.fail = fail
  }

  /** The outcome if the call ends now: `none` if it is no write, was never sent, or was refused each time. */
  get outcome(): Outcome {
    return this.isWrite && (this.isDoubtful || this.state.at === 'priest') ? 'unknown' : 'none'
  }

  /** The error with which a withdrawn call ends now. A release goes on until the limit has refused it too. */
  get ending(): ParliamentError | null {
    if (this.withdrawal === null || this.state.at === 'priest') return null
    return this.isVital && this.lastError?.reason !== 'account-limit' ? null : this.withdrawal.errorWith(this.outcome)
  }

  /** Whether it asks for a decree that changes something for the caller. */
  get isWrite(): boolean {
    if (this.operation.kind === 'save') return this.operation.law !== undefined
    const { operation } = this
    if (operation.kind !== 'roll') return operation.kind === 'petition'
    return operation.request.type === 'want' || 'change' in operation.request
  }

  /** Whether a majority has to take part; otherwise the priest that is asked answers by itself. */
  get needsMajority(): boolean {
    const { operation } = this
    if (operation.kind === 'inquiry') return operation.level === 'linearizable' || operation.level === 'decree'
    return operation.kind !== 'connect' && operation.kind !== 'saved' && operation.kind !== 'status'
  }

  /** From when on the priest that has the call will not answer it any more; infinity while no priest has it. */
  get overdueAt(): number {
    if (this.state.at !== 'priest') return Number.POSITIVE_INFINITY
    return Math.max(this.state.overdueAt, this.state.connection.overdue.timeoutsExtendedUntil)
  }

  /** Gives a petition the next number of a session. */
  numberIn(session: OwnSession): void {
    const { operation } = this
    this.petitionId = { session, seq: session.takeSeq() }
    if (operation.kind !== 'petition') return
    const body = operation.numbered?.(this.petitionId) ?? null
    if (body !== null) this.operation = { ...operation, body }
  }

  /** The citizen goes on with another parliament, in which the decrees that it has seen mean nothing. */
  forgetSeen(): void {
    if (this.operation.kind === 'inquiry' && this.operation.hasSeen)
      this.operation = { ...this.operation, seen: 0, hasSeen: false }
  }

  /** When the call needs attention next. */
  nextCheckAt(now: number): number {
    if (this.state.at === 'priest') return Math.min(this.overdueAt, this.deadlineAt)
    if (this.state.at === 'pause' && this.state.until > now) return Math.min(this.state.until, this.deadlineAt)
    return this.deadlineAt
  }

  /**
   * How long the priest may take if the call is sent now, in whole ms; null when it is too late for another attempt.
   * @param expectedMs the first attempt gets at least this, but half of the deadline is left for another priest
   */
  priestTimeoutMs(now: number, times: Times, expectedMs: number): number | null {
    const wholeMs = this.deadlineAt - this.startedAt
    const margin = Math.min(times.marginMs, wholeMs / 10)
    const firstMs = Math.max(times.firstTimeoutMs, Math.min(expectedMs, wholeMs / 2))
    const ms = Math.floor(
      Math.min(firstMs * 2 ** (this.attempts - this.attemptsNotSlow), this.deadlineAt - now - margin),
    )
    if (ms >= 1) return ms
    return this.attempts === 0 ? 1 : null
  }

  /** @param obstacle what keeps the citizen from sending anything, if there is something */
  deadlineError(obstacle: ParliamentError | null): ParliamentError {
    const after = `No answer in ${Math.round(this.wholeMs ?? this.deadlineAt - this.startedAt)} ms`
    const last = this.lastError ?? obstacle
    // The last try may have ended with a priest's restart, which hides why no connection has worked since.
    const lasting =
      obstacle !== null &&
      (obstacle.code === 'WRONG_PARLIAMENT' || obstacle.code === 'WRONG_SECRET' || isOfTls(obstacle))
        ? obstacle
        : null
    const since = lasting === null || lasting.message === last?.message ? '' : `; since then: ${lasting.message}`
    const why = last === null ? '' : ` (the last try: ${last.message}${since})`
    const cure = lasting?.code === 'WRONG_PARLIAMENT' ? AFTER_RESET : null
    const options = last === null ? {} : { cause: last }
    if (this.outcome === 'unknown') {
      const message = `${after}${why}. One of the tries may have passed, or may still.${cure ?? ''}`
      return new ParliamentError(
        last?.code === LAW_STOPPED ? LAW_STOPPED : 'OUTCOME_UNKNOWN',
        message,
        'unknown',
        options,
      )
    }
    const code = codeWithoutDoubt(last)
    const effect = this.isWrite ? ' Nothing was decreed.' : ''
    // The last error is about opening the session, and its "may still pass" would contradict the outcome `none`.
    const reason = last?.code === 'OUTCOME_UNKNOWN' ? '' : why
    const ownMs = Math.round(this.deadlineAt - this.startedAt)
    const advice =
      ownMs < (this.wholeMs ?? 0) / 10
        ? ` Your function or earlier steps had left only ${ownMs} ms for the last request: give the call a longer deadlineMs.`
        : (cure ?? ADVICE[code] ?? '')
    return new ParliamentError(code, `${after}${reason}.${effect}${advice}`, 'none', options)
  }

  /** The frame for the priest; null for a call that needs none. */
  request(left: number): CitizenRequest | null {
    const { id, operation } = this
    switch (operation.kind) {
      case 'connect':
        return null
      case 'session':
        return { type: 'session', id, left, ownId: true }
      case 'petition':
        if (this.petitionId === null) return null
        return {
          type: 'petition',
          id,
          session: this.petitionId.session.number,
          seq: this.petitionId.seq,
          acked: this.isFarewell ? this.petitionId.seq : this.petitionId.session.acked,
          left,
          body: operation.body,
        }
      case 'inquiry': {
        const { level, seen, hasSeen, pages, question: body } = operation
        const inquiry = { type: 'inquiry', id, level, seen, hasSeen: hasSeen || undefined, left, body } as const
        return pages === undefined ? inquiry : { ...inquiry, ...pages }
      }
      case 'save':
        return { type: 'save', id, left, ...(operation.law && { law: operation.law }) }
      case 'saved':
        return { type: 'saved', id, left, decree: operation.decree, offset: operation.offset }
      case 'roll':
        return { ...operation.request, id, left }
      case 'status': {
        const { decrees, rights, clients, samples } = operation
        return { type: 'status', id, ...definedOf({ decrees, rights, clients, samples }) }
      }
    }
  }
}

/** Always reported as itself, whatever the outcome: waiting does not help, and the author of the law must know. */
const LAW_STOPPED: ErrorCode = 'LAW_NOT_DETERMINISTIC'

/** The code for a call that certainly came to nothing: one whose own outcome is `unknown` would contradict that. */
function codeWithoutDoubt(last: ParliamentError | null): ErrorCode {
  if (last === null) return 'UNREACHABLE'
  if (last.code === LAW_STOPPED) return last.code
  if (last.code === 'OUTCOME_UNKNOWN') return 'NO_MAJORITY'
  return ERROR_CODES[last.code] === 'none' ? last.code : 'UNREACHABLE'
}

/** Numbers petitions, so that the law executes each once. `acked` tells the law which answers it may forget. */
export class OwnSession {
  /** Its id, or the number of the decree that opened it. */
  readonly number: number
  #lastSeq = 0
  #acked = 0
  /** The settled ones above `acked`. */
  readonly #settled = new Set<number>()
  /** Those of them that were given back, for which the law keeps no answer. */
  readonly #unused = new Set<number>()

  constructor(number: number) {
    this.number = number
  }

  /** The largest number such that all petitions up to it are settled. */
  get acked(): number {
    return this.#acked
  }

  /** Whether the law would keep the answer of one more petition, and then still those of some releases. */
  get hasRoom(): boolean {
    return this.#answers < UNACKED_ANSWERS_MAX - RELEASES_ROOM
  }

  get hasRoomForRelease(): boolean {
    return this.#answers < UNACKED_ANSWERS_MAX
  }

  /** How many answers the law may have to keep. */
  get #answers(): number {
    return this.#lastSeq - this.#acked - this.#unused.size
  }

  /** Each try with this number was refused before it was proposed, and it is never sent again. */
  giveBack(seq: number): void {
    this.#unused.add(seq)
    this.settle(seq)
  }

  /** The number of a new petition, from 1. */
  takeSeq(): number {
    this.#lastSeq += 1
    return this.#lastSeq
  }

  /**
   * The petition was answered or given up, and is never sent again. If it was given up with an unknown outcome, a copy
   * may still be on its way. Once a later petition brings the law an `acked` at or above its number, the law will not
   * execute that copy any more. Whether it was executed before stays unknown.
   */
  settle(seq: number): void {
    if (seq === this.#acked + 1 && this.#settled.size + this.#unused.size === 0) this.#acked = seq
    else this.#settled.add(seq)
    if (this.#settled.size === 0) return
    while (this.#settled.delete(this.#acked + 1)) this.#unused.delete(++this.#acked)
  }
}
