// A process with clients of fleet.js. It carries out one order at a time. Times are those of the day, in ms.

import { setTimeout as sleep } from 'node:timers/promises'
import { pathToFileURL } from 'node:url'

const { Citizen } = await import(pathToFileURL(process.argv[2]).href)

const JOINING_AT_ONCE = 32
const WAIT_MS_MAX = 40_000

const clients = []
let outOfTouch = 0

/** Does something for each client, for some at a time. */
async function forEach(act) {
  const next = clients.values()
  const inTurn = async () => {
    for (const client of next) await act(client)
  }
  await Promise.all(Array.from({ length: JOINING_AT_ONCE }, inTurn))
}

async function beginMirror(client) {
  const mirror = client.citizen.mirror({ prefix: 'config/' })
  client.mirror = mirror
  mirror.onChange(() => {
    client.changedAt = Date.now()
  })
  mirror.onTouch((inTouch) => {
    if (!inTouch) outOfTouch += 1
  })
  await mirror.ready
}

/** @returns when it held for all clients at once, or Infinity if it did not in time */
async function untilAll(holds) {
  for (const end = Date.now() + WAIT_MS_MAX; !clients.every(holds); await sleep(50))
    if (Date.now() > end) return Number.POSITIVE_INFINITY
  return Date.now()
}

const ORDERS = {
  async lease({ at, access, count, ttlMs }) {
    while (clients.length < count)
      clients.push({ citizen: new Citizen({ at, ...access }), lease: null, mirror: null, changedAt: 0 })
    await forEach(async (client) => {
      client.lease = await client.citizen.lease({ ttlMs })
    })
  },
  mirror: () => forEach(beginMirror),
  async reach(decree) {
    const reachedAt = await untilAll(({ mirror }) => mirror.decree >= decree)
    if (!Number.isFinite(reachedAt)) return reachedAt
    return clients.reduce((last, { changedAt }) => Math.max(last, changedAt), 0)
  },
  inTouch: () => untilAll(({ mirror }) => mirror.inTouch),
  /** The library notes when the last renewal was sent that has an answer. That is no part of its interface. */
  renewed: (since) => untilAll(({ lease }) => lease.signal.aborted || lease.renewedAt.wall > since),
  lostLeases: () => clients.filter(({ lease }) => lease.signal.aborted).length,
  outOfTouch: () => outOfTouch,
}

process.on('disconnect', () => process.exit())
process.on('message', async ({ order, argument }) => {
  try {
    process.send({ result: await ORDERS[order](argument) })
  } catch ({ message }) {
    process.send({ error: message })
  }
})
