import { type Clock, SharedTimer } from '@paxon/messenger'
import { CALM_MS, PATIENCE_FACTOR_MAX } from '../defaults-and-limits.js'
import type { Overdue } from './overdue.js'

/** What a probe needs of its connection. */
export interface Probed {
  readonly overdue: Overdue
  /** The quickest answer on this connection, ms. That to a probe should need no longer. */
  readonly answerMs: number
  /** How much longer than usual the calls that wait can bear a silence, ms. */
  readonly slackMs: number
  /** Whether a part of a large frame has arrived since the last call. */
  hasProgress(): boolean
  askForStatus(): void
}

export interface ProbeOwner {
  /** The priest has not answered. It is said again at intervals, until something arrives. */
  silent(): void
  /** It has answered, or sent something else, after it was said to be silent. */
  spoke(): void
}

/**
 * Tells a priest that is frozen or cut off from one that waits for a slow parliament. After some silence it asks for
 * the status, which a priest answers by itself and at once. Only if that is not answered either, the priest counts as
 * silent.
 */
export class Probe {
  /** From when it was said to be silent until something arrives. */
  isSilent = false
  readonly #connection: Probed
  readonly #clock: Clock
  readonly #patience: Patience
  readonly #owner: ProbeOwner
  readonly #alarm: SharedTimer
  /** What had arrived by the time of the alarm is read first, in case the program was busy. */
  readonly #checkAlarm: SharedTimer
  #askedAt: number | null = null
  #aliveAt = Number.NEGATIVE_INFINITY

  constructor(connection: Probed, clock: Clock, patience: Patience, owner: ProbeOwner) {
    this.#connection = connection
    this.#clock = clock
    this.#patience = patience
    this.#owner = owner
    this.#alarm = new SharedTimer(clock, (readTo) => this.#check(readTo, false))
    this.#checkAlarm = new SharedTimer(clock, (readTo) => this.#check(readTo, true))
  }

  /** Something is awaited from this time on. */
  expect(now: number): void {
    this.#alarm.setBy(now + this.#patience.msAt(now))
  }

  /** A frame has arrived. */
  heard(now: number): void {
    this.#aliveAt = now
    this.#askedAt = null
    if (this.isSilent) {
      this.isSilent = false
      this.#owner.spoke()
    }
  }

  stop(): void {
    this.#alarm.stop()
    this.#checkAlarm.stop()
  }

  /** @param isSecond whether the second timer has fired, which is only needed when something is due */
  #check(readTo: number, isSecond: boolean): void {
    const connection = this.#connection
    const { silentSince } = connection.overdue
    if (silentSince === null) return
    const now = this.#clock.now()
    if (connection.hasProgress()) this.#aliveAt = now
    const ms = this.#patience.msAt(now)
    const quietSince = Math.max(silentSince, this.#aliveAt)
    const dueAt =
      this.#askedAt === null
        ? quietSince + ms + connection.slackMs
        : Math.max(quietSince, this.#askedAt) + ms + connection.answerMs
    if (!isSecond && dueAt <= now) return this.#checkAlarm.setBy(now)
    this.#alarm.setBy(readTo < dueAt ? Math.min(dueAt, now + ms) : now + ms)
    if (readTo < dueAt) return
    if (this.#askedAt === null) {
      this.#askedAt = now
      return connection.askForStatus()
    }
    this.isSilent = true
    this.#owner.silent()
  }
}

/**
 * How long a priest may be silent. It doubles after each false alarm: otherwise all clients of an overloaded president
 * would send everything twice, and keep it overloaded. It halves again after each calm time.
 */
export class Patience {
  readonly #usualMs: number
  #factor = 1
  #changedAt = Number.NEGATIVE_INFINITY

  constructor(usualMs: number) {
    this.#usualMs = usualMs
  }

  msAt(now: number): number {
    for (; this.#factor > 1 && now - this.#changedAt >= CALM_MS; this.#changedAt += CALM_MS) this.#factor /= 2
    return this.#factor * this.#usualMs
  }

  double(now: number): void {
    this.#factor = Math.min(PATIENCE_FACTOR_MAX, (2 * this.msAt(now)) / this.#usualMs)
    this.#changedAt = now
  }
}
