import { EMPTY_QUESTION } from '@paxon/law'
import { type CitizenReply, decodeMirrorPace, type Level, ParliamentError } from '@paxon/wire'
import type { Answer } from '../calls/call.js'
import type { PriestConnection } from '../connection/priest-connection.js'
import type { SearchOptions } from '../connection/priest-search.js'
import { CONFIRM_EVERY_MS, CONFIRM_EVERY_MS_MAX } from '../defaults-and-limits.js'
import { isSameEverywhere, isSlowness, lateError } from '../errors.js'
import { type Moment, momentOf } from '../moment.js'

export interface ConfirmationsOwner {
  /** An id that no other request on the connection has. */
  nextId(): number
  /** The ids of the watches that want confirmations and are served; null if none wants any. */
  wanting(): readonly number[] | null
  /** These watches have been sent all that had passed at this moment. */
  confirmed(watches: readonly number[], asOf: Moment): void
  /** This priest does not help. */
  failed(connection: PriestConnection, why: ParliamentError): void
}

interface Priest {
  readonly connection: PriestConnection
  readonly name: string
  /** How far its law has come, as far as its answers have shown. */
  decree: number
}

interface Question {
  readonly id: number
  readonly askedAt: Moment
  readonly watches: readonly number[]
}

/**
 * Confirms regularly that watches lack nothing. A linearizable inquiry gives the last decree that has passed. Then the
 * priest that serves the watches is asked to answer as of that decree. Its answer comes over the same connection as the
 * changes, and after them. Neither step would do alone: a priest can reach the president and still be far behind.
 * Priests from 0.4 on take the second step by themselves, and answer the first question in their own name.
 */
export class Confirmations {
  readonly #options: Pick<SearchOptions, 'clock' | 'lastSeen' | 'times'>
  readonly #owner: ConfirmationsOwner
  #priest: Priest | null = null
  #question: Question | null = null
  /** A watch has begun since the question was asked. */
  #isWantedAgain = false
  /** It grows where priests are slow, or they would be left one after the other for ever. */
  #timeoutMs: number
  /**
   * By how much the last priest has lengthened the time between questions. It has a crowd then, so it gets as much
   * longer for an answer: probes and new connections of thousands would keep a busy priest from recovering.
   */
  #slackMs = 0
  /** Of the next question, or of the answer to this one. */
  #stopTimer: (() => void) | null = null

  constructor(options: Pick<SearchOptions, 'clock' | 'lastSeen' | 'times'>, owner: ConfirmationsOwner) {
    this.#options = options
    this.#owner = owner
    this.#timeoutMs = options.times.confirmTimeoutMs
  }

  /** This priest serves the watches from now on. */
  start(connection: PriestConnection, name: string): void {
    this.#priest = { connection, name, decree: 0 }
    this.askSoon()
  }

  stop(): void {
    this.#endQuestion()
    this.#priest = null
    this.#isWantedAgain = false
  }

  /** Sees to it that a question is asked, if a watch wants confirmations. */
  askSoon(ms = CONFIRM_EVERY_MS): void {
    if (this.#stopTimer !== null || this.#priest === null || this.#owner.wanting() === null) return
    this.#priest.connection.asksAt = this.#options.clock.now() + ms + this.#slackMs
    this.#stopTimer = this.#options.clock.after(ms, () => this.#ask())
  }

  /** A watch that wants confirmations has begun. All that begin together share one question. */
  askNow(): void {
    this.#isWantedAgain = true
    if (this.#question !== null) return
    this.#stopTimer?.()
    this.#stopTimer = this.#options.clock.after(0, () => this.#ask())
  }

  /** Looks for the reply to the question. The changes among these replies must have been passed on already. */
  received(replies: readonly CitizenReply[]): void {
    const [priest, question] = [this.#priest, this.#question]
    if (priest === null || question === null) return
    for (const reply of replies) {
      if (reply.type === 'answer' && reply.id === question.id) return this.#answered(priest, question, reply)
      if (reply.type === 'error' && reply.id === question.id) return this.#refused(priest, reply)
    }
  }

  #ask(): void {
    this.#endQuestion()
    this.#isWantedAgain = false
    const { clock, lastSeen } = this.#options
    const watches = this.#owner.wanting()
    if (watches === null || this.#priest === null) return
    this.#send(this.#priest, { askedAt: momentOf(clock), watches }, 'linearizable', lastSeen.decree)
  }

  #send({ connection }: Priest, question: Omit<Question, 'id'>, level: Level, seen: number): void {
    const id = this.#owner.nextId()
    const timeoutMs = this.#timeoutMs
    const left = timeoutMs + this.#slackMs
    this.#question = { ...question, id }
    this.#stopTimer = this.#options.clock.after(left + this.#options.times.graceMs, () => {
      this.#setTimeout(2 * timeoutMs)
      this.#owner.failed(connection, lateError(connection.url))
    })
    connection.send([{ type: 'inquiry', id, level, seen, hasSeen: true, left, body: EMPTY_QUESTION }])
  }

  #answered(priest: Priest, question: Question, { by, decree, body }: Answer): void {
    this.#endQuestion()
    if (by === priest.name) priest.decree = decree
    if (priest.decree < decree) return this.#send(priest, question, 'at-least', decree)
    const tookMs = this.#options.clock.now() - question.askedAt.now
    this.#setTimeout(2 * tookMs)
    this.#owner.confirmed(question.watches, question.askedAt)
    const everyMs = Math.min(CONFIRM_EVERY_MS_MAX, Math.max(CONFIRM_EVERY_MS, decodeMirrorPace(body) ?? 0))
    this.#slackMs = everyMs - CONFIRM_EVERY_MS
    this.askSoon(this.#isWantedAgain ? 0 : Math.max(0, everyMs - tookMs))
  }

  #refused({ connection }: Priest, { code, message }: Extract<CitizenReply, { type: 'error' }>): void {
    this.#endQuestion()
    if (isSlowness(code)) this.#setTimeout(2 * this.#timeoutMs)
    if (isSameEverywhere(code)) this.askSoon()
    else this.#owner.failed(connection, new ParliamentError(code, message, 'none'))
  }

  #setTimeout(ms: number): void {
    const { watchSilenceMs, confirmTimeoutMs } = this.#options.times
    this.#timeoutMs = Math.min(watchSilenceMs, Math.max(confirmTimeoutMs, Math.ceil(ms)))
  }

  #endQuestion(): void {
    this.#stopTimer?.()
    this.#stopTimer = this.#question = null
  }
}
