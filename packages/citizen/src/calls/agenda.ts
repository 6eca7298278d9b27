import { drawable } from '@paxon/law'
import type { NumberMap } from '@paxon/synod'
import type { Call } from './call.ts'

/** How far ahead one scan of all calls looks, in ms. */
let HORIZON_MS = 100

/**
 * Finds the calls whose timeout, retry or deadline has come. In an outage, one of thousands of pending calls expires in
 * each millisecond, and a scan of all for each would keep the processor busy. So one scan picks the calls that are due
 * within `HORIZON_MS`, and until then only those are examined. A call that is answered in time costs nothing here.
 */
export class Agenda {
  readonly #pending: NumberMap<Call>
  /** Includes each pending call that is due before `#horizon`. */
  #soon = new Set<Call>()
  #horizon = Number.NEGATIVE_INFINITY
  /** No call outside of `#soon` is due before this time. */
  #laterAt = Number.POSITIVE_INFINITY
  /** The ids of the calls that were pending at the last scan, in order. */
  #ids: readonly number[] = []

  constructor(pending: NumberMap<Call>) {
    this.#pending = pending
  }

  /** Records that `call` is due at `time`, which may be earlier than before. Without `call`, any call may be. */
  note(time: number, call?: Call): void {
    if (call === undefined) this.#horizon = Math.min(this.#horizon, time)
    if (call !== undefined && time < this.#horizon) this.#soon.add(call)
    else this.#laterAt = Math.min(this.#laterAt, time)
  }

  /** Yields pending calls, among them all that are due at `now`. */
  *soonAfter(now: number): Generator<Call, void, undefined> {
    if (now >= this.#horizon) {
      this.#horizon = now + HORIZON_MS
      this.#soon = new Set()
      this.#laterAt = Number.POSITIVE_INFINITY
      this.#ids = this.#pending.keys()
      for (const call of this.#callsOf(this.#ids)) this.note(call.nextCheckAt(now), call)
    }
    for (const call of [...this.#soon]) if (this.#pending.has(call.id)) yield call
  }

  /** Returns the time at which the next call is due, at the earliest; infinity if none is pending. */
  nextAfter(now: number): number {
    let next = Number.POSITIVE_INFINITY
    for (const call of this.#soon) {
      if (this.#pending.has(call.id)) next = Math.min(next, call.nextCheckAt(now))
      else this.#soon.delete(call)
    }
    return this.#pending.size === 0 ? next : Math.min(next, this.#laterAt)
  }

  /** Returns the oldest pending call that passes `test`. Only if the last scan has seen none are all calls sorted. */
  oldest(test: (call: Call) => boolean): Call | undefined {
    for (const call of this.#callsOf(this.#ids)) if (test(call)) return call
    return this.#pending.values().find(test)
  }

  *#callsOf(ids: readonly number[]): Generator<Call, void, undefined> {
    for (const id of ids) {
      const call = this.#pending.get(id)
      if (call !== undefined) yield call
    }
  }
}

drawable((draw) => {
  HORIZON_MS = draw('HORIZON_MS', HORIZON_MS)
})
