import { join } from 'node:path'
import { soon } from '../testing/eventually.js'
import { entryOf } from './measure.js'
import { SIDES } from './sides.js'

/** @import { Client, Side, Started } from './measure.js' */
/**
 * @typedef {{ rounds: number, seconds: number, 'warm-up': number, size: number, parallel: number }} Sizes
 * @typedef {Record<string, [value: number, unit: import('./tables.js').Unit]>} Figures of one measurement, by their
 * titles
 */
/**
 * @typedef {object} Scenario
 * @property {string} about for `--help`
 * @property {string[]} sides names from sides.js
 * @property {string[]} cases
 * @property {Partial<Sizes>} full the flags that it reads, with their defaults
 * @property {Partial<Sizes> & { cases?: string }} tiny the defaults of `--tiny`, beside one round without warming up
 * @property {(run: Run) => Promise<void>} measure
 * @property {(side: string, name: string) => boolean} [canRun] by default each side runs each case
 * @property {(run: Run) => string[]} [tables] by default a row for each figure, and a column for each side
 * @property {() => string | null} [lacks] what it needs, if this machine does not have that
 * @property {true} [isBare] whether it needs no client library for etcd
 */
/**
 * What the flags ask of one scenario. With `isPlain`, no side has TLS and the priests run under `up`.
 * @typedef {Sizes & { name: string, sides: string[], cases: string[], etcd: string, atLeast: number }
 *   & Record<'against' | 'keep', string | undefined>
 *   & Record<'isTiny' | 'isPlain' | 'isBare' | 'keepsBooks', boolean>} Plan
 */

/** A measurement that takes so much longer than it should will never end. */
const STUCK_MS = 120_000

/** One run of a scenario. It starts the sides, lets them take turns, and keeps their figures. */
export class Run {
  /** @type {{ side: string, name: string, figures: Figures }[]} */
  measurements = []
  #folders = 0

  /**
   * @param {Scenario} scenario @param {Plan} plan @param {string} folder @param {Started} started
   * @param {AbortSignal} over
   */
  constructor(scenario, plan, folder, started, over) {
    this.scenario = scenario
    this.plan = plan
    this.folder = folder
    this.started = started
    this.over = over
  }

  /** Starts one side, which is stopped with the run. @param {string} name @param {import('./sides.js').Setup} setup */
  async start(name, setup = {}) {
    this.over.throwIfAborted()
    const folder = join(this.folder, `${this.#folders++}-${name}`)
    const side = await this.started(entryOf(SIDES, name).start(folder, this.plan, setup))
    if (side.about !== undefined) console.log(side.about)
    return side
  }

  /** @param {import('./sides.js').Setup} [setup] */
  async startAll(setup) {
    /** @type {Record<string, Side>} */
    const sides = {}
    for (const name of this.plan.sides) sides[name] = await this.start(name, setup)
    return sides
  }

  /** Each of these cases with each side that can run it. */
  pairs(cases = this.plan.cases) {
    const all = cases.flatMap((name) => this.plan.sides.map((side) => ({ side, name })))
    return all.filter(({ side, name }) => this.scenario.canRun?.(side, name) ?? true)
  }

  /**
   * Measures in rounds, of which every second runs backwards, so that other load on the machine affects all sides
   * alike. A measurement that fails is reported and not repeated, and the others go on.
   *
   * @param {(side: string, name: string) => Promise<Figures>} measure
   * @param {{ cases?: string[], isTogether?: boolean, stuckMs?: number }} options `isTogether`: the measurements of a
   * round
   *   run at the same time, which suits those that mostly wait
   */
  async measureEach(measure, { cases = this.plan.cases, isTogether = false, stuckMs = STUCK_MS } = {}) {
    const { rounds, seconds } = this.plan
    const pairs = new Set(this.pairs(cases))
    const take = async (/** @type {{ side: string, name: string }} */ pair) => {
      try {
        this.over.throwIfAborted()
        const figures = await soon(
          'the end of the measurement',
          measure(pair.side, pair.name),
          stuckMs + 2_000 * seconds,
        )
        this.measurements.push({ ...pair, figures })
      } catch (failure) {
        this.over.throwIfAborted()
        console.error(`${pair.name} has failed for ${pair.side}:`, failure)
        pairs.delete(pair)
      }
    }
    for (let round = 1; round <= rounds; round++) {
      if (rounds > 1) console.error(`${cases.length === 1 ? cases : this.plan.name}: round ${round} of ${rounds}`)
      if (isTogether) await Promise.all([...pairs].map(take))
      else for (const pair of round % 2 === 1 ? [...pairs] : [...pairs].reverse()) await take(pair)
    }
  }

  /** One figure of each round. @param {string} side @param {string} name of a case @param {string} title */
  values(side, name, title) {
    return this.#measurementsOf(side, name).flatMap(({ figures }) => figures[title]?.[0] ?? [])
  }

  /**
   * Fails unless each measurement has given its figures. One that has timed out counts, since it only shows slowness.
   */
  checkFigures() {
    const { rounds } = this.plan
    // CPU time and memory are known only on Linux.
    const isWrong = (/** @type {number} */ value) => Number.isNaN(value) && process.platform === 'linux'
    const lacking = this.pairs().filter(({ side, name }) => {
      const measurements = this.#measurementsOf(side, name).map(({ figures }) => Object.values(figures))
      return (
        measurements.length < rounds ||
        measurements.some((all) => all.length === 0 || all.some(([value]) => isWrong(value)))
      )
    })
    if (lacking.length > 0)
      throw new Error(`Figures are missing: ${lacking.map(({ side, name }) => `${name} for ${side}`).join(', ')}.`)
    if (this.measurements.length === 0) throw new Error('None of these sides is installed.')
  }

  /** @param {string} side @param {string} name */
  #measurementsOf(side, name) {
    return this.measurements.filter((measurement) => measurement.side === side && measurement.name === name)
  }
}

/**
 * Closes all clients that `work` has connected, so that they do not disturb the next measurement.
 * @template T @param {Side} side @param {(side: Side) => Promise<T>} work
 */
export async function withClients(side, work) {
  /** @type {Promise<Client>[]} */
  const clients = []
  /** @type {Side['connect']} */
  const connect = (options) => {
    const client = side.connect(options)
    clients.push(client)
    return client
  }
  try {
    return await work({ ...side, connect })
  } finally {
    await Promise.allSettled(clients.map(async (client) => (await client).close()))
  }
}
