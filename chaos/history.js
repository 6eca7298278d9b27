import { closeSync, openSync, readFileSync, writeSync } from 'node:fs'

/**
 * A call has the fields that the simulator's checkers expect, and its times. `began` and `ended.at` are line numbers of
 * the history's file and say what happened first; `beganMs` and `ended.ms` are times of one monotonic clock.
 *
 * @typedef {import('../packages/simulator/src/world/history.ts').Wish | { kind: 'get', key: string, level: 'final' }}
 *   Wish `final`: read from the state of one priest after the load has ended
 * @typedef {import('../packages/simulator/src/world/history.ts').Reply} Reply
 * @typedef {{ kind: 'answered', reply: Reply } | { kind: 'none' | 'unknown', error: { code: string, message: string }
 *   }} How
 * @typedef {{ wish: Wish, by: string, began: number, beganMs: number, seen: number, ended: { at: number, ms: number,
 *   how: How } | null }} Call
 * @typedef {{ what: 'killed' | 'frozen' | 'up', name: string, wasPresident: boolean, majority: boolean, ms: number }}
 *   Event `up`: the priest is back; `majority`: whether a majority is up from this moment on
 * @typedef {{ test: string, seed: number, priests: string[] }} Head
 * @typedef {{ head: Head, calls: Call[], events: Event[] }} History
 */

/** Writes each call and fault into a file when it happens, so that the file is useful even if this process crashes. */
export class HistoryFile {
  path
  /** Those that were written so far. @type {Event[]} */
  events = []
  #fd
  #calls = 0

  /** @param {string} path @param {Head} head */
  constructor(path, head) {
    this.path = path
    this.#fd = openSync(path, 'wx')
    this.#write({ head })
  }

  /** @param {string} by @param {Wish} wish @param {number} seen @returns {number} the call's number, for end() */
  begin(by, wish, seen) {
    this.#calls += 1
    this.#write({ call: this.#calls, ms: performance.now(), by, seen, wish })
    return this.#calls
  }

  /** @param {number} call @param {How} how */
  end(call, how) {
    this.#write({ end: call, ms: performance.now(), how })
  }

  /** @param {Omit<Event, 'ms'>} event */
  addEvent(event) {
    const timed = { ...event, ms: performance.now() }
    this.events.push(timed)
    this.#write({ event: timed })
  }

  close() {
    closeSync(this.#fd)
  }

  #write(line) {
    writeSync(this.#fd, `${JSON.stringify(line)}\n`)
  }
}

/** @param {string} path @returns {History} */
export function readHistory(path) {
  const [first, ...lines] = readFileSync(path, 'utf8').split('\n')
  /** @type {Map<number, Call>} */
  const calls = new Map()
  const events = []
  for (const [at, text] of lines.entries()) {
    // A crash may have cut the last line off.
    if (text === '' || (at === lines.length - 1 && !text.endsWith('}'))) continue
    const line = JSON.parse(text)
    if (line.event !== undefined) events.push(line.event)
    else if (line.call === undefined) Object.assign(calls.get(line.end), { ended: { at, ms: line.ms, how: line.how } })
    else
      calls.set(line.call, { wish: line.wish, by: line.by, began: at, beganMs: line.ms, seen: line.seen, ended: null })
  }
  return { head: JSON.parse(first).head, calls: [...calls.values()], events }
}

/** The answer to a call, or null if it failed or did not end. @param {Call} call @returns {Reply | null} */
export const replyOf = ({ ended }) => (ended?.how.kind === 'answered' ? ended.how.reply : null)
/** @param {Call} call */
export const isInquiry = ({ wish }) => wish.kind === 'get'
