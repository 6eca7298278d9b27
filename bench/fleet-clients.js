// A process with clients of fleet.js. It carries out one order at a time. Times are those of the day, in ms.

import { setTimeout as sleep } from 'node:timers/promises'
import { pathToFileURL } from 'node:url'
import { joinEtcd } from './peers/etcd.js'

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

async function joinPaxon(client, options, { key, value, ttlMs, prefix, onChange }) {
  const citizen = new Citizen(options)
  client.lease = await citizen.lease({ ttlMs })
  await citizen.put(key, value, { lease: client.lease })
  const mirror = citizen.mirror({ prefix })
  client.mirror = mirror
  mirror.onChange(onChange)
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
  async join({ at, access, ca, count, ...service }) {
    while (clients.length < count) clients.push({ n: clients.length, lease: null, mirror: null, changedAt: 0 })
    await forEach((client) => {
      const onChange = () => {
        client.changedAt = Date.now()
      }
      const own = { ...service, key: `nodes/${process.pid}/${client.n}`, prefix: 'config/', onChange }
      return access ? joinPaxon(client, { at, ...access }, own) : joinEtcd(at[client.n % at.length], ca, own)
    })
  },
  async reach(writtenAt) {
    const reachedAt = await untilAll(({ changedAt }) => changedAt >= writtenAt)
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
