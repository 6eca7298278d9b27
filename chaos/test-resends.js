import { deepStrictEqual } from 'node:assert'
import { randomUUID } from 'node:crypto'
import { once } from 'node:events'
import { connect, createServer } from 'node:net'
import { setTimeout as pause } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import { Cluster } from '../testing/processes/cluster.js'
import { Random } from './random.js'
import { REQUEST_MS, resendingClients } from './resending-clients.js'
import { runPlainTest } from './run-test.js'

/**
 * curl, urllib3 and nginx resend increments, claims and requests for locks with an `Idempotency-Key`, while presidents
 * of `serve` are killed and frozen, and connections break. Each increment must count once, only the winner of a claim
 * may get 200, and no lock may have two holders or keep a place that nobody knows of. The run goes on until each client
 * has got replays of each kind. `--seed N` repeats the pauses between the faults of an earlier run.
 */
const ROUNDS_MIN = 4
const ROUNDS_MAX = 20
const WORKERS = 2
/** Longer than the timeout of each client. */
const FROZEN_MS = 3_000
/** Longer than a run, so that a place which a resend has left behind blocks its lock. */
const TTL_MS = 600_000
/** A kill seldom falls between a decree and its answer, so this share of the priests' packets breaks its connection. */
const BREAKING_SHARE = 0.12

const { values } = parseArgs({ options: { seed: { type: 'string' } } })
const seed = Number(values.seed ?? Date.now() % 1_000_000)
const [random, noise] = [new Random(seed), new Random(seed + 1)]
const parliament = new Cluster({ deadlineMs: REQUEST_MS, spawn: { detached: true } })

/**
 * @typedef {(method: string, path: string, body: string, headers?: Record<string, string>) =>
 *   Promise<import('./resending-clients.js').Answer>} Ask sends a request with a new key
 */

/** The sums that increments have returned. @type {number[]} */
const sums = []
/** @type {{ key: string, claimant: string, status: number }[]} */
const claims = []
let claimsBegun = 0
/** The last token of each lock, and whether a worker relies on it. @type {Map<string, [number, boolean]>} */
const locks = new Map()
/** By client and kind of request. @type {Record<string, { requests: number, replays: number }>} */
const counts = {}
let isOver = false

/**
 * Each makes one request, and returns whether it was replayed.
 * @type {Record<string, (ask: Ask, client: string) => Promise<boolean>>}
 */
const KINDS = { increment, claim, lock }

async function run() {
  console.log(`resends: seed ${seed}`)
  await parliament.start()
  const authorization = `Bearer ${(await parliament.json('token')).token}`
  const clients = await resendingClients(parliament, await Promise.all(parliament.urls.map(breakingRelay)), noise)
  const workers = Object.entries(clients).flatMap(([client, send]) => {
    /** @type {Ask} */
    const ask = (method, path, body, headers) =>
      send({ method, path, body, headers: { authorization, 'idempotency-key': randomUUID(), ...headers } })
    return Object.entries(KINDS).map(([kind, request]) => work(`${client} ${kind}`, () => request(ask, client)))
  })
  const [rounds] = await Promise.all([strike(), ...workers]).finally(() => (isOver = true))
  await check()
  console.table(counts)
  console.log(`${rounds} presidents were killed or frozen: every count is exact, and each winner was told so`)
}

/** @param {string} name @param {() => Promise<boolean>} request */
function work(name, request) {
  const count = { requests: 0, replays: 0 }
  counts[name] = count
  const repeat = async () => {
    for (; !isOver; await pause(noise.between(0, 100))) {
      if (await request()) count.replays += 1
      count.requests += 1
    }
  }
  return Promise.all(Array.from({ length: WORKERS }, repeat))
}

/** Kills and freezes presidents in turn. @returns how many */
async function strike() {
  let rounds = 0
  for (; !isOver && (rounds < ROUNDS_MIN || Object.values(counts).some(({ replays }) => replays === 0)); rounds++) {
    if (rounds === ROUNDS_MAX) throw new Error(`Some requests were never replayed: ${JSON.stringify(counts)}`)
    await pause(random.between(1_500, 3_000))
    const president = await parliament.president()
    if (isOver) break
    if (rounds % 2 === 0) {
      await parliament.stopPriest(president, 'SIGKILL')
      if (isOver) break
      parliament.startPriest(president)
    } else {
      await parliament.signal(president, 'SIGSTOP')
      await pause(FROZEN_MS)
      parliament.thaw()
    }
    await parliament.catchesUp(president)
  }
  isOver = true
  return rounds
}

/** @param {Ask} ask */
async function increment(ask) {
  const answer = await ask('POST', '/v1/increment', '{"key":"orders"}')
  sums.push(resultOf(answer).value)
  return answer.isReplay
}

/** Two workers claim each key. @param {Ask} ask */
async function claim(ask) {
  const [key, claimant] = [`claims/${Math.floor(claimsBegun++ / 2)}`, randomUUID()]
  const { status, isReplay } = await ask('PUT', `/v1/keys/${key}`, claimant, { 'if-none-match': '*' })
  claims.push({ key, claimant, status })
  return isReplay
}

/** Each client has a lock of its own, or all would wait for curl's pauses. @param {Ask} ask @param {string} name */
async function lock(ask, name) {
  const answer = await ask('POST', '/v1/lock', JSON.stringify({ name, ttlMs: TTL_MS }))
  const { token, lease } = resultOf(answer)
  const [last, isHeld] = locks.get(name) ?? [0, false]
  if (isHeld || token <= last) throw new Error(`The lock ${name} was granted with token ${token} beside ${last}.`)
  locks.set(name, [token, true])
  resultOf(await ask('POST', '/v1/renew', JSON.stringify({ lease, token })))
  locks.set(name, [token, false])
  resultOf(await ask('POST', '/v1/end', JSON.stringify({ lease })))
  return answer.isReplay
}

/** @param {import('./resending-clients.js').Answer} answer */
function resultOf({ status, text }) {
  if (status !== 200) throw new Error(`A request has got ${status}: ${text}`)
  return JSON.parse(text)
}

async function check() {
  const citizen = parliament.citizen()
  const { value: total } = await citizen.get('orders')
  const isExact = total === `${sums.length}` && sums.sort((a, b) => a - b).every((sum, at) => sum === at + 1)
  if (!isExact) throw new Error(`${sums.length} increments have counted ${total} times, and returned ${sums}.`)
  for (const { key, claimant, status } of claims) {
    const { value: winner } = await citizen.get(key)
    if (winner === null || status !== (winner === claimant ? 200 : 412))
      throw new Error(`${key} belongs to ${winner}, and ${claimant} has got ${status}.`)
  }
  for (const name of locks.keys()) {
    const { holders, waiting } = await citizen.lockStatus(name)
    deepStrictEqual([...holders, ...waiting], [])
  }
}

/** Passes TCP through to a priest, and breaks connections in place of answers. @param {string} url @returns its URL */
async function breakingRelay(url) {
  const relay = createServer({ noDelay: true }, (caller) => {
    const priest = connect({ host: '127.0.0.1', port: Number(new URL(url).port), noDelay: true })
    caller.on('error', () => {}).on('close', () => priest.destroy())
    priest.on('error', () => {}).on('close', () => caller.end())
    caller.pipe(priest)
    // The first packet is the TLS handshake. No request has been sent by then.
    priest.on('data', (bytes) =>
      caller.bytesWritten > 0 && noise.next() < BREAKING_SHARE ? caller.destroy() : caller.write(bytes),
    )
  })
  await once(relay.listen(0, '127.0.0.1').unref(), 'listening')
  return `https://127.0.0.1:${/** @type {import('node:net').AddressInfo} */ (relay.address()).port}`
}

await runPlainTest(parliament, run)
// After a failure, clients may still be resending.
process.exit()
