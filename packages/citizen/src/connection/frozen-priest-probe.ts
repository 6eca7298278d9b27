import { type Clock, SharedTimer } from '@paxon/messenger'
import { CALM_MS, PATIENCE_FACTOR_MAX } from '../defaults-and-limits.ts'
import type { Overdue } from './overdue.ts'

/** What a probe needs of its connection. */
export interface Probed {
  readonly overdue: Overdue
  /** The lowest latency seen on this connection, ms. A probe's reply should take no longer. */
  readonly answerMs: number
  /** How much extra silence the pending calls can tolerate, ms. */
  readonly slackMs: number
  /** Whether part of a large frame has arrived since this method was last called. */
  hasProgress(): boolean
  askForStatus(): void
}

export interface ProbeOwner {
  /** Called when the priest fails to answer a probe, and then periodically until something arrives. */
  silent(): void
  /** Called when any frame arrives after `silent` was reported. */
  spoke(): void
}

/**
 * Distinguishes a frozen or unreachable priest from one that is waiting for a slow parliament. After some silence it
 * requests the status, which a priest answers locally and immediately. The priest counts as silent only if that goes
 * unanswered too.
 */
export class Probe {
  /** True from an unanswered probe until the next frame arrives. */
  isSilent = false
  readonly #connection: Probed
  readonly #clock: Clock
  readonly #patience: Patience
  readonly #owner: ProbeOwner
  readonly #alarm: SharedTimer
  /** A second timer, which lets the sockets be read before a timeout is declared, in case this process was busy. */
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

  /** Starts timing the priest's silence from `now`, since a reply is expected. */
  expect(now: number): void {
    this.#alarm.setBy(now + this.#patience.msAt(now))
  }

  /** Records that a frame has arrived. */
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

  /**
   * Sends a probe or reports silence, if either is due. Before acting, it waits one event loop iteration
   * (`#checkAlarm`), so that a reply waiting in the socket is read first.
   * @param isSecond whether this call comes after that wait
   */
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
 * How long a priest may be silent before the client suspects that it is frozen. This timeout doubles after each false
 * alarm, and halves after each CALM_MS without one. With a fixed timeout, all clients of a slow president would keep
 * resending their calls, and overload it further.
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
