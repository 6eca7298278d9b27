import { randomBytes } from 'node:crypto'
import { statSync, truncateSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { farAway } from '../testing/processes/far-away.js'
import { startBaseline } from './baseline/baseline.js'
import { sum } from './measure.js'
import { startEtcd } from './peers/etcd.js'
import { startRedlock } from './peers/redlock.js'
import { startFarAway, startProduct, startServed } from './product.js'

/** @import { Side } from './measure.js' */
/** @import { Plan } from './rounds.js' */
/**
 * @typedef {import('../testing/processes/cluster.js').ClusterOptions & { roundTripMs?: number }} Setup
 * @typedef {(folder: string, plan: Plan, setup: Setup) => Promise<Side>} Start
 */

/**
 * All that can be measured, by the names that `--only` takes. The loads divide a side's figures by those of its `base`.
 * @type {Record<string, { title: string, start: Start, base?: string }>}
 */
export const SIDES = {
  serve: { title: 'Paxon', base: 'against', start: paxon('this') },
  against: { title: 'the other build', start: paxon('other') },
  etcd: { title: 'etcd', start: etcd },
  redlock: { title: 'Redlock', start: startRedlock },
  baseline: {
    title: 'baseline',
    start: (folder, { isPlain, sides }) => startBaseline(folder, !isPlain && sides.includes('serve')),
  },
  product: { title: '`up`', base: 'serve', start: (folder) => startProduct(folder) },
  rights: { title: 'with rights', base: 'serve', start: withRights },
  book: { title: 'with messagebooks', base: 'serve', start: withBooks('this') },
  digests: { title: 'with digests', base: 'serve', start: withBooks('this', 'digest') },
  'against-book': { title: 'the other build with messagebooks', base: 'against', start: withBooks('other') },
}

/** @param {Side} side */
export function clusterOf({ cluster }) {
  if (cluster === undefined) throw new Error('Only Paxon can run this case.')
  return cluster
}

/** The address of the leader, or of another server. @param {Side} side @param {'president' | 'follower'} role */
export async function urlOf(side, role) {
  const leader = await side.leader?.()
  const url = urlsOf(side).find((url) => (url === leader) === (role === 'president'))
  if (url === undefined) throw new Error(`This side has no ${role}.`)
  return url
}

/** In the order of its `pids`. @param {Side} side */
export const urlsOf = ({ urls = [] }) => [...urls.values()]

/** @param {'this' | 'other'} build @param {string[]} flags @returns {Start} */
function paxon(build, ...flags) {
  return (folder, { against, isPlain }, { roundTripMs, ...options }) => {
    const clone = build === 'other' ? against : undefined
    if (roundTripMs !== undefined) return startFarAway(folder, roundTripMs, clone)
    return isPlain ? startProduct(folder, flags, clone) : startServed(folder, flags, clone, options)
  }
}

/** @type {Start} */
function etcd(folder, plan, { roundTripMs }) {
  const via = async (/** @type {string} */ url) =>
    roundTripMs ? (await farAway(roundTripMs, Number(new URL(url).port))).url.replace('wss:', 'https:') : url
  return startEtcd(plan.etcd, folder, plan.isBare ? 'bare' : 'etcd3', !plan.isPlain, via)
}

/** @param {'this' | 'other'} build @param {string[]} kind @returns {Start} */
function withBooks(build, ...kind) {
  return async (folder, plan, setup) => {
    const side = await paxon(build, '--messagebook', ...kind)(folder, plan, setup)
    const books = clusterOf(side).names.map((name) => join(clusterOf(side).folderOf(name), 'messagebook.jsonl'))
    // The priests only append, so they go on writing at the beginning of the emptied files.
    const tidy = () => {
      if (!plan.keepsBooks) for (const book of books) truncateSync(book)
    }
    return { ...side, tidy, bookBytes: () => sum(books.map((book) => statSync(book).size)) }
  }
}

/** Its clients may write four prefixes, and the small puts use the last one. @type {Start} */
async function withRights(folder) {
  const secret = randomBytes(32).toString('hex')
  const billing = { secretFiles: [`${folder}.secret`], write: ['billing/', 'cfg/', 'jobs/', 'key-'] }
  writeFileSync(`${folder}.secret`, secret)
  writeFileSync(`${folder}.json`, JSON.stringify({ billing }))
  const side = await startServed(folder, ['--rights', `${folder}.json`])
  return { ...side, connect: (options) => side.connect({ ...options, secret }) }
}
