import { randomBytes } from 'node:crypto'
import { median } from '../figures.js'
import { succeeds } from './systems.js'

export const PREFIX = 'written/'
const EVERY_MS = 100
/** Writes have recovered when they have gone on for so long, with no pause of half of it. */
const STEADY_MS = 3_000
/** A put takes a few milliseconds without a fault. */
export const SLOW_MS = 250
const FILL_IN_FLIGHT = 100

const noise = (bytes) => randomBytes(bytes).toString('base64').slice(0, bytes)

/** Puts a new key at a fixed rate, whether or not earlier puts were answered, and notes what becomes of each. */
export class Writer {
  /** @type {{ key: string, value: string, from: number, to?: number, isOk?: boolean, ended: Promise<void> }[]} */
  #puts = []
  #system
  #timer

  /** @param {import('./systems.js').System} system */
  constructor(system) {
    this.#system = system
    this.#timer = setInterval(() => this.#put(system.put, 100), EVERY_MS)
  }

  get acknowledged() {
    return this.#puts.filter(({ isOk }) => isOk)
  }

  putLarge(bytes) {
    return this.#put(this.#system.putAside, bytes)
  }

  /** Writes so many other keys as fast as it can. */
  async fill(count) {
    let written = 0
    const worker = async () => {
      while (written < count) await this.#system.putAside(`fill/${written++}`, noise(200))
    }
    await Promise.all(Array.from({ length: FILL_IN_FLIGHT }, worker))
  }

  isSteady() {
    const now = performance.now()
    return this.#longestPause(now - STEADY_MS, now) < STEADY_MS / 2
  }

  /** Resolves when all puts have ended. */
  async stop() {
    clearInterval(this.#timer)
    await Promise.all(this.#puts.map(({ ended }) => ended))
  }

  /** The figures of a span of time, once all puts have ended. Infinity stands for what did not happen within it. */
  figures(begin, end) {
    const puts = this.#puts.filter(({ from }) => from >= begin)
    const msOf = ({ from, to, isOk }) => (isOk ? to - from : Number.POSITIVE_INFINITY)
    const slowUntil = Math.max(begin, ...puts.filter((put) => msOf(put) > SLOW_MS).map(({ to }) => to))
    const isStalled = !this.acknowledged.some(({ to }) => to > end - STEADY_MS && to < end)
    return {
      pauseMs: this.#longestPause(begin, end),
      isStalled,
      slowForMs: slowUntil > end - STEADY_MS / 3 ? Number.POSITIVE_INFINITY : slowUntil - begin,
      putMs: median(puts.slice(-STEADY_MS / EVERY_MS).map(msOf)),
      failed: puts.filter(({ isOk }) => !isOk).length,
    }
  }

  #longestPause(begin, end) {
    const within = this.acknowledged.map(({ to }) => to).filter((time) => time > begin && time < end)
    const times = [begin, ...within.sort((a, b) => a - b), end]
    return Math.max(...times.slice(1).map((time, i) => time - times[i]))
  }

  #put(send, bytes) {
    const put = { key: `${PREFIX}${this.#puts.length}`, value: noise(bytes), from: performance.now() }
    put.ended = succeeds(send(put.key, put.value)).then((isOk) => {
      Object.assign(put, { isOk, to: performance.now() })
    })
    this.#puts.push(put)
    return put.ended
  }
}
