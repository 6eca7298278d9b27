/**
 * A program gone wild: node flooder.js KIND CHARTER DECREE URL... It floods these priests until SIGTERM, and for
 * a minute at most. floods.js starts it.
 */
import { readFileSync } from 'node:fs'
import { Agent, request } from 'node:https'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { createSecureContext } from 'node:tls'
import { Citizen } from '@paxon/citizen'
import { httpToken } from '@paxon/messenger'

const [kind = '', charter = '', decree = '', ...urls] = process.argv.slice(2)
const [secret = '', ca = ''] = ['secret', 'ca.crt'].map((file) => readFileSync(join(charter, file), 'utf8').trim())
const name = `flood of ${kind}`
const connect = (/** @type {string} */ at) => new Citizen({ at, secret, tls: { ca }, learn: false, name })
const agent = new Agent({ secureContext: createSecureContext({ ca }), keepAlive: !kind.startsWith('connections') })
const items = { prefix: 'items/' }
const limit = 2_000
const value = 'x'.repeat(4_000)

/**
 * How many calls are under way at each priest, and one of them.
 * @type {Record<string, [number, (citizen: Citizen, i: number, url: string) => Promise<unknown>]>}
 */
const FLOODS = {
  writes: [2_000, (citizen, i) => citizen.put(`junk/${i}`, value)],
  lists: [1_000, (citizen) => citizen.page(items, { limit })],
  'later pages': [1_000, secondPage],
  histories: [500, (citizen) => readAll(citizen.history(items))],
  past: [500, (citizen) => readAll(citizen.past(items, { before: Number(decree) }))],
  watches: [1_000, watchBriefly],
  'failing transactions': [
    2_000,
    (citizen) => citizen.transact({ if: [{ key: 'items/0', is: 'other' }], then: [], else: [{ get: 'items/0' }] }),
  ],
  connections: [200, (_citizen, _i, url) => connectBriefly(url)],
  'connections over HTTP': [200, (_citizen, _i, url) => overHttp(url, 'get', { key: 'items/0' })],
  'lists over HTTP': [200, (_citizen, _i, url) => overHttp(url, 'list', { ...items, limit })],
}

const [count, call] = FLOODS[kind] ?? [0, null]
if (call === null) throw new Error(`There is no flood "${kind}".`)
const ended = { done: 0, failed: 0 }
const end = () => process.stdout.write(`${JSON.stringify({ event: 'ended', ...ended })}\n`, () => process.exit())
process.on('SIGTERM', end)
setTimeout(end, 60_000)
for (const url of urls) {
  const citizen = connect(url)
  await citizen.get('plan')
  for (let i = 0; i < count; i++) void repeat(() => call(citizen, i, url))
}
// The calls leave at the end of this iteration, or have left.
setImmediate(() => console.log(JSON.stringify({ event: 'flooding' })))

/** @param {() => Promise<unknown>} once */
async function repeat(once) {
  for (;;) {
    try {
      await once()
      ended.done += 1
    } catch {
      ended.failed += 1
      await sleep(100)
    }
  }
}

/** @param {AsyncIterable<unknown>} all */
async function readAll(all) {
  for await (const _ of all);
}

/** @param {Citizen} citizen */
async function secondPage(citizen) {
  const { next } = await citizen.page(items, { limit: 1 })
  await citizen.page(items, { limit, after: next ?? undefined })
}

/** @param {Citizen} citizen */
async function watchBriefly(citizen) {
  for await (const _ of citizen.watch(items)) break
}

/** @param {string} url */
async function connectBriefly(url) {
  const citizen = connect(url)
  await citizen.get('items/0').finally(() => citizen.close())
}

/** @param {string} url @param {string} route @param {object} given */
function overHttp(url, route, given) {
  const headers = { authorization: `Bearer ${httpToken(secret)}`, 'user-agent': name }
  return new Promise((resolve, reject) => {
    request(`${url.replace('wss:', 'https:')}/v1/${route}`, { method: 'POST', agent, headers }, (answer) =>
      answer.resume().on('close', answer.statusCode === 200 ? resolve : reject),
    )
      .on('error', reject)
      .end(JSON.stringify(given))
  })
}
