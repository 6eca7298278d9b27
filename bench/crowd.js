// A process with many clients, whose work would otherwise delay the process that measures. It carries out one order at
// a time. Times are those of the day, in ms.
import { fork } from 'node:child_process'
import { once } from 'node:events'
import { setTimeout as sleep } from 'node:timers/promises'
import { libraryOf, THIS_BUILD } from '../testing/processes/releases.js'
import { inParallel } from './measure.js'
import { joinEtcd, newEtcd3 } from './peers/etcd.js'
import { VALUE } from './values.js'

/**
 * @typedef {{ at: string[], release: string, access?: import('../testing/processes/cluster.js').CitizenOptions,
 *   ca?: string }} Target Paxon has `access`, and etcd has `ca`
 * @typedef {{ changedAt: number, lease?: { signal: AbortSignal }, mirror?: { inTouch: boolean } }} Member
 */

export const TTL_MS = 30_000
const JOINING_AT_ONCE = 32
const WAIT_MS_MAX = 40_000
const PROGRAM = import.meta.filename

/** Starts such a process. @param {import('./measure.js').Side} side */
export function startCrowd({ cluster, secure }) {
  const target = { at: cluster?.urls, access: cluster?.access, release: cluster?.release ?? THIS_BUILD, ...secure }
  // JSON has no Infinity.
  const child = fork(PROGRAM, { serialization: 'advanced' })
  const ended = once(child, 'exit').then(() => [])
  return {
    /** @param {keyof typeof ORDERS} order @returns {Promise<number>} */
    async ask(order, argument = 0) {
      child.send({ order, argument, target })
      const [answer] = await Promise.race([once(child, 'message'), ended])
      if (answer === undefined) throw new Error(`A process of clients has ended during "${order}".`)
      return answer
    },
    async stop() {
      child.kill('SIGKILL')
      await ended
    },
  }
}

/** @type {Member[]} */
const members = []

/** @satisfies {Record<string, (argument: number, target: Target) => unknown>} */
const ORDERS = {
  /** Loads the library, so that joining does not include that. */
  async prepare(_, { at, ca, release }) {
    if (ca) (await newEtcd3(at, ca)).close()
    else await libraryOf(release)
  },
  /** Adds clients that each have a leased key and a mirror. */
  async join(count, { at, access, ca, release }) {
    const { Citizen } = await libraryOf(release)
    await inParallel(count, JOINING_AT_ONCE, async (n) => {
      /** @type {Member} */
      const member = { changedAt: 0 }
      members.push(member)
      const [key, prefix] = [`nodes/${process.pid}/${n}`, 'config/']
      const onChange = () => {
        member.changedAt = Date.now()
      }
      if (ca) return await joinEtcd(at[n % at.length], ca, { key, value: VALUE, ttlMs: TTL_MS, prefix, onChange })
      const citizen = new Citizen({ at, ...access })
      const lease = await citizen.lease({ ttlMs: TTL_MS })
      await citizen.put(key, VALUE, { lease })
      const mirror = citizen.mirror({ prefix })
      mirror.onChange(onChange)
      Object.assign(member, { lease, mirror })
      await mirror.ready
    })
  },
  async reach(writtenAt) {
    const reachedAt = await untilAll(({ changedAt }) => changedAt >= writtenAt)
    return Number.isFinite(reachedAt) ? Math.max(...members.map(({ changedAt }) => changedAt)) : reachedAt
  },
  inTouch: () => untilAll(({ mirror }) => mirror?.inTouch === true),
  lostLeases: () => members.filter(({ lease }) => lease?.signal.aborted).length,
}

/** @param {(member: Member) => boolean} holds @returns when it held for all at once, or Infinity if not in time */
async function untilAll(holds) {
  for (const end = Date.now() + WAIT_MS_MAX; !members.every(holds); await sleep(50))
    if (Date.now() > end) return Number.POSITIVE_INFINITY
  return Date.now()
}

if (process.argv[1] === PROGRAM) {
  process.on('disconnect', () => process.exit())
  process.on(
    'message',
    async (
      /** @type {{ order: keyof typeof ORDERS, argument: number, target: Target }} */ { order, argument, target },
    ) => {
      process.send?.((await ORDERS[order](argument, target)) ?? 0)
    },
  )
}
