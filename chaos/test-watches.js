/**
 * A consumer that stores its cursor gets each change once and in order from three priests of `serve`, through kills,
 * restarts, backups and stalls: ./scripts/test-system watches
 */
import { deepStrictEqual } from 'node:assert'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { Cluster } from '../testing/processes/cluster.js'

const DEADLINE_MS = 60_000
const served = new Cluster({ restart: true, deadlineMs: DEADLINE_MS, spawn: { detached: true } })
await served.start()
const { urls, folder } = served
const connect = (at = urls) => served.citizen(undefined, { at, learn: false, deadlineMs: DEADLINE_MS })
const writer = connect()
/** `decree key length` of each change that was acknowledged and not compared yet. */
const written = []
let cursor

/** Each order is paid, shipped and deleted, so that no state shows it. */
async function write(orders, bytes = 100) {
  let next = 0
  async function work() {
    while (next < orders) {
      const key = `orders/${next++}`
      for (const length of [bytes, bytes + 1])
        written.push([(await writer.put(key, 'x'.repeat(length))).decree, key, length])
      written.push([(await writer.delete(key)).decree, key, null])
    }
  }
  await Promise.all(Array.from({ length: 32 }, work))
}

/** Reads from the stored cursor up to the key `orders/end`, as a program that has just started. */
async function consume(stall) {
  const citizen = connect()
  const got = []
  for await (const event of citizen.watch(
    { prefix: 'orders/' },
    { after: cursor, signal: AbortSignal.timeout(3 * DEADLINE_MS) },
  )) {
    const isFirst = cursor === undefined
    cursor = event.cursor
    if (isFirst || event.kind === 'state' || event.changes?.[0].key === 'orders/end') break
    for (const { key, value } of event.changes ?? []) got.push([event.decree, key, value?.length ?? null])
    await stall
  }
  citizen.close()
  return got
}

async function statusAt(url) {
  const citizen = connect([url])
  await citizen.get('-', { atLeast: (await writer.get('-')).decree })
  return await citizen.status().finally(() => citizen.close())
}

async function kill(...some) {
  for (const { pid } of await Promise.all(some.map(statusAt))) process.kill(pid, 'SIGKILL')
  await sleep(100)
  await Promise.all(some.map(statusAt))
}

/** @param when `watching`, `stalled` or `off` while it happens */
async function row(what, when, happen) {
  const happened = happen().then(() => writer.put('orders/end', ''))
  if (when === 'off') await happened
  const [got] = await Promise.all([consume(when === 'stalled' && happened), happened])
  console.log(`${what}: ${got.length} of ${written.length} changes`)
  deepStrictEqual(
    got,
    written.splice(0).sort(([a], [b]) => a - b),
    'The changes that arrived are not those that were written.',
  )
}

try {
  await consume()
  await row('the priests are killed in turn while it watches', 'watching', async () => {
    for (const url of urls) await Promise.all([write(1_000), kill(url)])
  })
  await row('it starts three writes late', 'off', () => write(1))
  await row('it is off during a rolling restart and two backups', 'off', async () => {
    for (const url of urls) await write(223).then(() => kill(url))
    for (const name of ['one', 'two']) await served.json('backup', '--to', join(folder, `${name}.backup`))
  })
  await row('it is off for 40,000 changes and a kill of all priests', 'off', () =>
    write(13_334).then(() => kill(...urls)),
  )
  await row('it stalls while 24 MB are written', 'stalled', () => write(1_200, 10_000))
} catch ({ message }) {
  console.error(`FAILED: ${message}`)
  process.exitCode = 1
} finally {
  await served.remove()
}
