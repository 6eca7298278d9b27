/**
 * A program that has run wild: node flooder.js KIND URL CHARTER DECREE. It floods one priest until SIGTERM, and
 * for a minute at most. floods.js starts it.
 */
import { readFileSync } from 'node:fs'
import { Agent, request } from 'node:https'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { Citizen } from '@paxon/citizen'
import { httpToken } from '@paxon/messenger'

const [kind = '', at = '', charter = '', decree = ''] = process.argv.slice(2)
const [secret = '', ca = ''] = ['secret', 'ca.crt'].map((file) => readFileSync(join(charter, file), 'utf8').trim())
const connect = () => new Citizen({ at, secret, tls: { ca }, learn: false, name: 'flooder' })
const citizen = connect()
const agent = new Agent({ ca, keepAlive: true })
const items = { prefix: 'items/' }
const value = 'x'.repeat(4_000)

/** @param {AsyncIterable<unknown>} all */
async function readAll(all) {
  for await (const _ of all);
}

/** @param {string} call @param {object} given */
const overHttp = (call, given) =>
  new Promise((resolve, reject) => {
    const headers = { authorization: `Bearer ${httpToken(secret)}`, 'user-agent': 'flooder' }
    request(`${at.replace('wss:', 'https:')}/v1/${call}`, { method: 'POST', agent, headers }, (answer) =>
      answer.resume().on('close', () => (answer.statusCode === 200 ? resolve(null) : reject())),
    )
      .on('error', reject)
      .end(JSON.stringify(given))
  })

/** How many calls are under way, and one of them. @type {Record<string, [number, (i: number) => Promise<unknown>]>} */
const FLOODS = {
  writes: [2_000, (i) => citizen.put(`junk/${i}`, value)],
  lists: [1_000, () => citizen.page(items, { limit: 2_000 })],
  'later pages': [1_000, () => citizen.page(items, { limit: 1 }).then(({ next }) => pageAfter(next))],
  histories: [500, () => readAll(citizen.history(items))],
  past: [500, () => readAll(citizen.past(items, { before: Number(decree) }))],
  watches: [1_000, watchBriefly],
  'failing transactions': [
    2_000,
    () => citizen.transact({ if: [{ key: 'items/0', is: 'other' }], then: [], else: [{ get: 'items/0' }] }),
  ],
  connections: [64, connectBriefly],
  'lists over HTTP': [200, () => overHttp('list', { ...items, limit: 2_000 })],
}

/** @param {string | null} next */
const pageAfter = (next) => citizen.page(items, { limit: 2_000, after: next ?? undefined })

async function watchBriefly() {
  for await (const _ of citizen.watch(items)) break
}

async function connectBriefly() {
  const another = connect()
  await another.get('items/0').finally(() => another.close())
}

const [count, call] = FLOODS[kind] ?? [0, null]
if (call === null) throw new Error(`There is no flood "${kind}".`)
const ended = { done: 0, failed: 0 }
const end = () => process.stdout.write(`${JSON.stringify({ event: 'ended', ...ended })}\n`, () => process.exit())
process.on('SIGTERM', end)
setTimeout(end, 60_000)
for (let i = 0; i < count; i++)
  void (async () => {
    for (;;) {
      try {
        await call(i)
        if (++ended.done === 1) console.log(JSON.stringify({ event: 'flooding' }))
      } catch {
        ended.failed += 1
        await sleep(100)
      }
    }
  })()
