import { setTimeout as pause } from 'node:timers/promises'
import { Citizen, ParliamentError } from 'paxon/client'

/**
 * @typedef {import('./history.js').Wish} Wish
 * @typedef {import('./history.js').HistoryFile} HistoryFile
 */

const CITIZENS = 16
const REGISTERS = 16
const COUNTERS = 4
const KEYS = [
  ...Array.from({ length: REGISTERS }, (_, place) => `register-${place}`),
  ...Array.from({ length: COUNTERS }, (_, place) => `counter-${place}`),
]
/** Every eighth citizen gives up after this time, so that some calls have an unknown outcome. */
const SHORT_DEADLINE_MS = 400
/** The share of calls that write a key of their own, which is never written again. */
const LASTING_SHARE = 0.1
/**
 * Each citizen has this many calls under way at once, and pauses for up to PAUSE_MS before the next of each. The pauses
 * make the load about the same on a fast and on a busy machine, so that ledgers and history can be checked in seconds.
 */
const CALLS_AT_ONCE = 6
const PAUSE_MS = 120
/**
 * Citizens that know only one priest also read about every 40 ms without waiting for the answers. A president that
 * wakes up and believes that it still presides then finds requests that were sent after its successor had passed
 * decrees.
 */
const READ_EVERY_MS = 40
const READS_AT_ONCE_MAX = 64
const AFTER_FAILURE_MS = 50
/** Levels of reads, drawn with equal probability. */
const LEVELS = /** @type {const} */ ([
  'linearizable',
  'linearizable',
  'linearizable',
  'linearizable',
  'decree',
  'local',
])

/**
 * Sixteen citizens that put, compare and swap, delete, count and read until `stop`, and write each call into the
 * history.
 */
export class Load {
  /** The number of petitions that were acknowledged. */
  acknowledged = 0
  /** The highest decree number in any answer. */
  highest = 0
  #history
  #random
  #isOver = false
  #tokens = 0
  /**
   * The value and version that each key had in the latest answer about it.
   * @type {Map<string, { value: string, version: number }>}
   */
  #lastSeen = new Map()
  /** All keys that were ever written, or that somebody has tried to write. */
  #keys
  /** The keys that are written again and again. */
  #sharedKeys
  #keySuffix
  #citizens
  #urls
  #options
  #pauseMs
  #ended

  /**
   * @param {readonly string[]} urls of all priests. Each citizen tries another one first, and some know only one.
   * @param {HistoryFile} history
   * @param {import('./random.js').Random} random
   * @param {{ pauseMs?: number, keySuffix?: string, secret?: string, patienceMs?: number, Client?: Function }} options
   *   `pauseMs`: the longest pause before the next call; `keySuffix`: makes the keys differ from those of an earlier
   *   load; `Client`: a class in the place of `Citizen`;
   *   `patienceMs`: all citizens have this deadline and use any priest, so that no call has a reason to fail
   */
  constructor(
    urls,
    history,
    random,
    { pauseMs = PAUSE_MS, keySuffix = '', patienceMs, Client = Citizen, ...options } = {},
  ) {
    this.#keySuffix = keySuffix
    this.#sharedKeys = KEYS.map((key) => `${key}${keySuffix}`)
    this.#keys = new Set(this.#sharedKeys)
    this.#pauseMs = pauseMs
    this.#urls = urls
    this.#options = options
    this.#history = history
    this.#random = random
    this.#citizens = Array.from({ length: CITIZENS }, (_, place) => {
      const first = place % urls.length
      const knowsOnePriest = patienceMs === undefined && place < urls.length
      const deadlineMs = patienceMs ?? (place % 8 === 7 ? SHORT_DEADLINE_MS : undefined)
      const citizen = new Client({
        at: knowsOnePriest ? urls[first] : [...urls.slice(first), ...urls.slice(0, first)],
        learn: !knowsOnePriest,
        ...options,
        deadlineMs,
      })
      return { citizen, by: `citizen-${place + 1}`, knowsOnePriest, seen: 0 }
    })
    const callers = this.#citizens.flatMap((one) =>
      Array.from({ length: CALLS_AT_ONCE }, () => this.#callRepeatedly(one)),
    )
    const readers = this.#citizens
      .filter(({ knowsOnePriest }) => knowsOnePriest)
      .map((one) => this.#readRepeatedly(one))
    this.#ended = Promise.all([...callers, ...readers])
    // stop() reports a failure.
    this.#ended.catch(() => {})
  }

  /** Waits until all calls have ended. @throws any error of a call that is not a ParliamentError */
  async stop() {
    this.#isOver = true
    await this.#ended
    for (const { citizen } of this.#citizens) citizen.close()
  }

  /**
   * To be called after `stop`: reads all keys from the state of each priest, and writes the answers into the history.
   * So the checker sees whether everything that was acknowledged is there, also where a state comes from a snapshot.
   */
  async readStates(urls = this.#urls) {
    for (const url of urls) {
      const client = new Citizen({ at: url, learn: false, ...this.#options })
      try {
        const { decree, entries } = await stateOf(client, this.highest)
        for (const key of this.#keys) {
          const call = this.#history.begin(url, { kind: 'get', key, level: 'final' }, this.highest)
          const { value, version } = entries.get(key) ?? { value: null, version: null }
          this.#history.end(call, { kind: 'answered', reply: { decree, value, version } })
        }
      } finally {
        client.close()
      }
    }
  }

  async #callRepeatedly(one) {
    while (!this.#isOver) {
      await pause(this.#random.between(0, this.#pauseMs))
      if (!(await this.#call(one, this.#drawWish()))) await pause(this.#random.between(0, AFTER_FAILURE_MS))
    }
  }

  async #readRepeatedly(one) {
    /** @type {Set<Promise<boolean>>} */
    const open = new Set()
    while (!this.#isOver) {
      await pause(this.#random.between(0, 2 * READ_EVERY_MS))
      if (open.size >= READS_AT_ONCE_MAX) await Promise.race(open)
      const call = this.#call(one, { kind: 'get', key: this.#random.pick(this.#sharedKeys), level: 'linearizable' })
      open.add(call)
      call.then(
        () => open.delete(call),
        () => {},
      )
    }
    await Promise.all(open)
  }

  /** @param {Wish} wish @returns {Promise<boolean>} whether it was answered */
  async #call(one, wish) {
    const call = this.#history.begin(one.by, wish, one.seen)
    try {
      const reply = await perform(one.citizen, wish)
      this.#history.end(call, { kind: 'answered', reply })
      one.seen = Math.max(one.seen, reply.decree)
      this.highest = Math.max(this.highest, reply.decree)
      if (wish.kind !== 'get') this.acknowledged += 1
      this.#remember(wish, reply)
      return true
    } catch (error) {
      if (!(error instanceof ParliamentError)) throw error
      this.#history.end(call, { kind: error.outcome, error: { code: error.code, message: error.message } })
      return false
    }
  }

  #remember({ kind, key, token }, { value, version }) {
    const current = kind === 'put' ? token : value
    if (typeof current === 'string' && typeof version === 'number') this.#lastSeen.set(key, { value: current, version })
    else this.#lastSeen.delete(key)
  }

  /** @returns {Wish} */
  #drawWish() {
    const random = this.#random
    if (random.next() < LASTING_SHARE) {
      this.#tokens += 1
      const key = `lasting-${this.#tokens}${this.#keySuffix}`
      this.#keys.add(key)
      return { kind: 'put', key, token: `value ${this.#tokens}` }
    }
    const key = random.pick(this.#sharedKeys)
    const isCounter = key.startsWith('counter')
    const kind = random.pick(
      isCounter ? ['cas', 'cas', 'get'] : ['put', 'put', 'put', 'cas', 'cas', 'delete', 'get', 'get'],
    )
    if (kind === 'get') return { kind, key, level: random.pick(LEVELS) }
    if (kind === 'delete') return { kind, key }
    this.#tokens += 1
    if (kind === 'put') return { kind, key, token: `value ${this.#tokens}` }
    const last = this.#lastSeen.get(key)
    // A counter's value begins with the count. The rest makes each value unique.
    const token = isCounter
      ? `${Number.parseInt(last?.value ?? '0', 10) + 1} by ${this.#tokens}`
      : `value ${this.#tokens}`
    const expected = last?.value ?? null
    return { kind, key, token, expected, ifVersion: random.next() < 0.5 ? (last?.version ?? null) : null }
  }
}

/** All entries of one priest's own state, which includes decree `atLeast`. @param {Citizen} client */
async function stateOf(client, atLeast) {
  const options = { level: /** @type {const} */ ('local'), atLeast }
  const entries = new Map()
  for (let after; ;) {
    const page = await client.page({}, { ...options, after })
    for (const { key, ...entry } of page.entries) entries.set(key, entry)
    if (page.next === null) return { decree: page.decree, entries }
    after = page.next
  }
}

/** @param {Citizen} citizen @param {Wish} wish @returns {Promise<import('./history.js').Reply>} */
async function perform(citizen, wish) {
  const { kind, key } = wish
  if (kind === 'put') return await citizen.put(key, wish.token)
  if (kind === 'get') return await citizen.get(key, { level: wish.level })
  if (kind === 'delete') {
    const { decree, deleted } = await citizen.delete(key)
    return { decree, changed: deleted }
  }
  const { expected, ifVersion } = wish
  const condition = expected === null ? { ifAbsent: true } : ifVersion === null ? { if: expected } : { ifVersion }
  const { ok, ...rest } = await citizen.cas(key, { ...condition, to: wish.token })
  return { ...rest, changed: ok }
}
