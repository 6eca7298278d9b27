import { setTimeout as sleep } from 'node:timers/promises'
import { getQuestion, listQuestion, putBody, transactBody } from '@paxon/law'
import { entryOf, inParallel, MIB, memoryProbe, peakMiBOf, times } from '../measure.js'
import { RawClient } from '../raw-client.js'
import { urlOf } from '../sides.js'

/**
 * @typedef {object} Tools
 * @property {RawClient} client
 * @property {(count: number) => Promise<RawClient[]>} connect
 * @property {(full: number) => number} scaled gives the part of a number that the size asks for
 * @property {() => Promise<unknown>} sample measures the memory, of which the highest result counts
 */

/** These fill the store up to its default limit. */
const KEYS = 1_300
const LARGE_VALUE = 'x'.repeat(100_000)

/** @type {Record<string, (tools: Tools) => Promise<unknown>>} */
const CASES = {
  async heap(tools) {
    const { client, connect, scaled, sample } = tools
    await leaveAnswers(await connect(scaled(200)), scaled(49), [putBody('k', 'v')])
    // With the watchers and the waiting ones, these are nearly all of the 2,048 connections that this heap allows.
    await inParallel(scaled(40), 1, () => connect(50))
    for (const [i, watcher] of (await connect(10)).entries()) {
      const keys = times(scaled(10_000), (n) => `watched/${i}/${n}`.padEnd(64, '.'))
      await watcher.ask(keys.map((key) => ({ type: 'watch', topic: { key }, after: null, seen: 0 })))
    }
    // These reads wait for a decree that does not come.
    const waiting = inquiry(getQuestion('k'), { level: 'at-least', seen: 2 ** 40 })
    for (const reader of await connect(2)) void reader.ask(times(scaled(10_000), () => waiting))
    await sleep(scaled(1_000))
    // All values are overwritten while two snapshots are saved and lists are begun.
    for (let from = 0; from < scaled(KEYS); from += 100) {
      if (from <= 100) await client.insist({ type: 'save' })
      await client.ask([inquiry(listQuestion({ limit: 10 }), { keep: true })])
      await fill(client, from, Math.min(from + 100, scaled(KEYS)))
      await sample()
    }
  },
  'long-answers': async ({ connect, scaled }) =>
    leaveAnswers(
      await connect(10),
      scaled(30),
      times(10, () => transactBody({ then: [{ get: 'key/0' }] })),
    ),
  async 'unread-replies'({ connect, scaled }) {
    for (const client of await connect(scaled(300))) {
      client.stopReading()
      void client.ask(times(10, () => inquiry(listQuestion({}))))
    }
    await sleep(scaled(5_000))
  },
}

/** @type {import('../rounds.js').Scenario} */
export const scenario = {
  about:
    'The most that clients can make a priest with a full store and a heap of 256 MiB keep. The size is in percent.',
  sides: ['serve', 'against'],
  cases: Object.keys(CASES),
  full: { rounds: 1, size: 100 },
  tiny: { size: 1, cases: 'heap' },
  async measure(run) {
    const { spawn, read } = memoryProbe(run.folder, '--max-old-space-size=256')
    const scaled = (/** @type {number} */ full) => Math.ceil((full * run.plan.size) / 100)
    /** @param {string} side @param {string} name @returns {Promise<import('../rounds.js').Figures>} */
    async function measure(side, name) {
      // The raw client cannot prove a secret, which `serve` requires.
      const priest = await run.start(side, { mode: 'up', count: 1, spawn })
      try {
        const url = await urlOf(priest, 'president')
        const connect = (/** @type {number} */ count) => Promise.all(times(count, () => RawClient.connect(url)))
        const client = await RawClient.connect(url)
        await fill(client, 0, scaled(KEYS))
        const samples = [await read(priest)]
        const sample = async () => samples.push(await read(priest))
        await entryOf(CASES, name)({ client, connect, scaled, sample })
        await sample()
        return {
          [`${name}: in the heap`]: [Math.max(...samples.map(({ heapUsed }) => heapUsed)) / MIB, 'MiB'],
          [`${name}: in all`]: [Math.max(...priest.pids.map(peakMiBOf)), 'MiB'],
        }
      } finally {
        await priest.stop()
      }
    }
    await run.measureEach(measure, { stuckMs: 600_000 })
  },
}

/** @param {Uint8Array} body */
const inquiry = (body, more = {}) => ({ type: 'inquiry', level: 'local', seen: 0, left: 60_000, body, ...more })

/** @param {RawClient} client @param {number} from @param {number} to */
async function fill(client, from, to) {
  for (let at = from; at < to; at += 10) await client.pass(times(10, (n) => putBody(`key/${at + n}`, LARGE_VALUE)))
}

/**
 * Leaves sessions whose answers nobody acknowledges.
 * @param {RawClient[]} clients @param {number} rounds @param {Uint8Array[]} bodies
 */
async function leaveAnswers(clients, rounds, bodies) {
  await inParallel(rounds, 1, () =>
    Promise.all(clients.map((client) => client.newSession().then(() => client.pass(bodies)))),
  )
  for (const client of clients) client.close()
}
