import { setTimeout as pause } from 'node:timers/promises'
import { signal } from '../testing/processes/machine.js'

/**
 * @typedef {import('../testing/processes/cluster.js').Cluster} Cluster
 * @typedef {import('../testing/processes/cluster.js').Status} Status
 * @typedef {import('./history.js').HistoryFile} HistoryFile
 * @typedef {import('./random.js').Random} Random
 * @typedef {{ kill: number, freeze: number, president: boolean, brief?: true, staggered?: number }} Round how many
 *   priests are killed and frozen, and whether the president is one of them. `brief`: frozen just long enough for
 *   another priest to become president, while clients still wait for the old one. `staggered`: the probability that the
 *   victims fail one after the other, while a new president is being elected, instead of all at once.
 */

/** The longest time between two rounds in which nothing fails. */
const QUIET_MS = 500
/** The longest time between two victims of a staggered round. A killed priest may be up again by then. */
const STAGGER_MS = 600
const FROZEN_MS = [2_000, 5_000]
const BRIEFLY_FROZEN_MS = [900, 1_400]
/** God waits up to 5 s before it restarts a priest that has died young several times, and the machine may be busy. */
const BACK_MS = 40_000

/** @type {Record<'kills' | 'pauses' | 'three', readonly Round[]>} the rounds of each test, repeated until it ends */
export const ROUNDS = {
  kills: [
    { kill: 2, freeze: 0, president: true },
    { kill: 2, freeze: 0, president: false },
    { kill: 2, freeze: 0, president: true },
    { kill: 2, freeze: 0, president: false },
    { kill: 2, freeze: 0, president: true },
    { kill: 2, freeze: 0, president: false },
    { kill: 2, freeze: 0, president: true, staggered: 1 },
    // Without a majority nothing passes. Decrees must pass again once it is back.
    { kill: 3, freeze: 0, president: true, staggered: 0.5 },
  ],
  pauses: [
    { kill: 0, freeze: 1, president: true },
    { kill: 0, freeze: 1, president: true, brief: true },
    { kill: 1, freeze: 1, president: true, staggered: 0.5 },
    { kill: 0, freeze: 1, president: true, brief: true },
    { kill: 0, freeze: 2, president: true, staggered: 0.5 },
    { kill: 2, freeze: 0, president: true },
    { kill: 0, freeze: 2, president: false, staggered: 0.5 },
    { kill: 0, freeze: 1, president: true, brief: true },
    { kill: 0, freeze: 3, president: true, staggered: 0.5 },
  ],
  three: [
    { kill: 1, freeze: 0, president: true },
    { kill: 1, freeze: 0, president: false },
  ],
}

/** Kills and freezes priests, and waits until they take part again. */
export class FaultInjector {
  /** When the last victim was back, in ms of this process's monotonic clock. */
  lastBackMs = 0
  /** Rounds that are complete. */
  rounds = 0
  #parliament
  #history
  #random
  /** Names of the priests that are down at present. @type {Set<string>} */
  #down = new Set()

  /** @param {Cluster} parliament @param {HistoryFile} history @param {Random} random */
  constructor(parliament, history, random) {
    this.#parliament = parliament
    this.#history = history
    this.#random = random
  }

  /** Runs one round. Returns when all victims take part again. @param {Round} round */
  async run({ kill, freeze, president, brief, staggered = 0 }) {
    await allTakePart(this.#parliament)
    await pause(this.#random.between(0, QUIET_MS))
    const all = await allTakePart(this.#parliament)
    const victims = this.#draw(all, kill + freeze, president)
    // The president comes first, so in a round with both kinds of fault it is frozen rather than killed.
    const isStaggered = this.#random.next() < staggered
    const recoveries = []
    for (const [place, victim] of victims.entries()) {
      if (place > 0 && isStaggered) await pause(this.#random.between(0, STAGGER_MS))
      recoveries.push(
        place < freeze ? this.#freeze(victim, brief === true ? BRIEFLY_FROZEN_MS : FROZEN_MS) : this.#kill(victim),
      )
    }
    await Promise.all(recoveries)
    this.rounds += 1
  }

  /** @param {Status[]} all @param {number} count @param {boolean} withPresident @returns {Status[]} */
  #draw(all, count, withPresident) {
    const presidents = all.filter(({ name, president }) => name === president)
    const others = all.filter(({ name, president }) => name !== president)
    return withPresident
      ? [...presidents, ...this.#random.sample(others, count - 1)]
      : this.#random.sample(others, count)
  }

  /** @param {Status} victim */
  async #kill({ name, pid, president }) {
    signal(pid, 'SIGKILL')
    this.#addEvent('killed', name, name === president)
    const restarted = (what, is) =>
      this.#parliament.becomes(name, what, (status) => status.pid !== pid && is(status), BACK_MS)
    await restarted('is back after its kill', hasOpenedLedger)
    this.#addUp(name)
    await restarted('takes part after its kill', takesPart)
  }

  /** @param {Status} victim */
  async #freeze({ name, pid, president }, [leastMs, mostMs]) {
    signal(pid, 'SIGSTOP')
    this.#addEvent('frozen', name, name === president)
    try {
      await pause(this.#random.between(leastMs, mostMs))
    } finally {
      signal(pid, 'SIGCONT')
    }
    this.#addUp(name)
  }

  #addUp(name) {
    this.#addEvent('up', name, false)
    this.lastBackMs = performance.now()
  }

  #addEvent(what, name, wasPresident) {
    if (what === 'up') this.#down.delete(name)
    else this.#down.add(name)
    const count = this.#parliament.priests.length
    this.#history.addEvent({ what, name, wasPresident, majority: count - this.#down.size > count / 2 })
  }
}

/** @param {Cluster} parliament @returns {Promise<Status[]>} of all priests, once all take part under one president */
export const allTakePart = (parliament) =>
  parliament.all(
    'take part under one president',
    (status, first) => takesPart(status) && status.president === first.president,
    BACK_MS,
  )

/**
 * From then on the priest can vote, and a majority counts as up, even if this priest still has to catch up. It answers
 * earlier, while it reads its ledger, but how early that is noticed depends on the client that asks.
 * @param {Pick<Status, 'law'>} status
 */
export const hasOpenedLedger = ({ law }) => law !== null

/** @param {Status} status */
const takesPart = ({ role, president }) => role === 'legislator' && president !== null
