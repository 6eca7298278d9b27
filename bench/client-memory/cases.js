// The worst that clients can make a priest keep, with the store at its default limit. Each case gets:
// `client`; `connect()` for one more; `measure()`, of which the highest result counts; and `restart()`.
import { setTimeout } from 'node:timers/promises'
import { getQuestion, leaseBody, listQuestion, lockBody, putBody, renewQuestion, transactBody } from '@paxon/law'

const LIMIT = 128 * 2 ** 20
const SHORT_KEYS = 625_000
const LARGE_KEYS = 1_300
const LARGE_VALUE = 'x'.repeat(100_000)
const DAY_MS = 86_400_000

const times = (count, each) => Array.from({ length: count }, (_, i) => each(i))
const shortKey = (i) => `key/${i}`
const inquiry = (body, more) => ({ type: 'inquiry', level: 'local', seen: 0, left: 60_000, body, ...more })
const firstPage = () => inquiry(listQuestion({ limit: 10 }), { keep: true })

async function passEach(client, count, bodyOf, atOnce = 1_024) {
  const decrees = []
  for (let at = 0; at < count; at += atOnce) {
    const replies = await client.pass(times(Math.min(atOnce, count - at), (i) => bodyOf(at + i)))
    for (const { decree } of replies) decrees.push(decree)
  }
  return decrees
}

/** Puts 100 keys with each decree. */
const putMany = (client, count, putOf) =>
  passEach(client, count / 100, (i) => transactBody({ then: times(100, (j) => putOf(100 * i + j)) }), 50)

const shortKeys = ({ client }) => putMany(client, SHORT_KEYS, (i) => ({ put: shortKey(i), value: `${i % 10_000}` }))
const largeValues = ({ client }) => passEach(client, LARGE_KEYS, (i) => putBody(shortKey(i), LARGE_VALUE), 10)

async function backup({ client }) {
  const { decree } = await client.insist({ type: 'save' })
  return await client.insist({ type: 'saved', decree, offset: null })
}

/** A store that is read from a snapshot takes other memory than one that has grown. */
const restarted = (fill) => async (bench) => {
  await fill(bench)
  await bench.measure()
  await backup(bench)
  await bench.restart()
}

async function watches({ connect }, nameOf) {
  for (let i = 0; i < 10; i++) {
    const watch = (j) => ({ type: 'watch', topic: { key: nameOf(10_000 * i + j) }, after: null, seen: 0 })
    await (await connect()).ask(times(10_000, watch))
  }
}

/** Clients that end after one batch of decrees. */
async function unacknowledged({ connect }, { atOnce, rounds, decrees, body }) {
  const clients = await Promise.all(times(atOnce, connect))
  for (let round = 0; round < rounds; round++) {
    await Promise.all(clients.map((client) => client.newSession()))
    await Promise.all(clients.map((client) => client.pass(times(decrees, () => body))))
  }
  for (const client of clients) client.close()
}

/** They wait for a decree that does not come. */
async function waitingRequests({ connect, client }) {
  for (let i = 0; i < 2; i++)
    void (await connect()).ask(times(10_000, () => inquiry(getQuestion('k'), { level: 'at-least', seen: 2 ** 40 })))
  await setTimeout(1_000)
  await client.ask([{ type: 'status' }])
}

/** Overwrites all large values while two snapshots are saved and lists are begun. */
async function overwrite({ client, measure }) {
  for (let at = 0; at < LARGE_KEYS; at += 100) {
    if (at <= 100) await client.insist({ type: 'save' })
    await client.ask([firstPage()])
    await passEach(client, 100, (i) => putBody(shortKey(at + i), LARGE_VALUE), 10)
    await measure()
  }
}

export const CASES = {
  'empty store': async () => {},
  'short keys': restarted(shortKeys),
  'large values': restarted(largeValues),
  'long keys': restarted(({ client }) =>
    passEach(client, Math.floor(LIMIT / 1_240), (i) => putBody(shortKey(i).padEnd(1_024, '.'), 'v'.repeat(16))),
  ),
  'keys of a lease': restarted(async ({ client }) => {
    const [{ decree: lease }] = await client.pass([leaseBody(DAY_MS)])
    await putMany(client, 570_000, (i) => ({ put: shortKey(i).padEnd(17, '.'), value: 'v'.repeat(17), lease }))
  }),
  leases: restarted(({ client }) => passEach(client, Math.floor(LIMIT / 100), () => leaseBody(DAY_MS))),
  locks: restarted(async ({ client }) => {
    const leases = await passEach(client, 175_000, () => leaseBody(DAY_MS))
    const lock = (i) => lockBody(shortKey(i), { lease: leases[i], permits: 1, value: 'v', wait: false })
    await passEach(client, leases.length, lock)
  }),
  pages: async (bench) => {
    await shortKeys(bench)
    for (let round = 0; round < 80; round++) {
      await bench.client.ask([firstPage()])
      await passEach(bench.client, 2_400, (i) => putBody(shortKey((7_919 * (2_400 * round + i)) % SHORT_KEYS), 'w'))
      if (round % 10 === 9) await bench.measure()
    }
  },
  snapshots: async (bench) => {
    await largeValues(bench)
    await overwrite(bench)
  },
  backups: async (bench) => {
    await largeValues(bench)
    const { decree } = await backup(bench)
    const clients = await Promise.all(times(20, bench.connect))
    const pieces = times(200, (i) => ({ type: 'saved', left: 60_000, decree, offset: i * 2 ** 19 }))
    await Promise.all(clients.map((client) => client.ask(pieces)))
  },
  watches: async (bench) => {
    await largeValues(bench)
    await watches(bench, (i) => `watched/${i}`)
  },
  'watches of long keys': async (bench) => {
    await largeValues(bench)
    await watches(bench, (i) => `watched/${i}`.padEnd(1_024, '.'))
  },
  'changes for watches': async (bench) => {
    await largeValues(bench)
    await bench.client.ask([{ type: 'watch', topic: { key: 'one' }, after: null, seen: 0, room: 1 }])
    await passEach(bench.client, 300, () => putBody('one', 'y'.repeat(1_000_000)), 1)
  },
  'short answers': async (bench) => {
    await largeValues(bench)
    await unacknowledged(bench, { atOnce: 4, rounds: 250, decrees: 1_024, body: putBody('k', 'v') })
  },
  'long answers': async (bench) => {
    await largeValues(bench)
    const body = transactBody({ then: [{ get: shortKey(0) }] })
    await unacknowledged(bench, { atOnce: 10, rounds: 30, decrees: 10, body })
  },
  'waiting requests': async (bench) => {
    await largeValues(bench)
    await waitingRequests(bench)
  },
  'waiting renewals': async (bench) => {
    await largeValues(bench)
    const renewal = inquiry(renewQuestion(times(1_000, () => 1)), { level: 'linearizable', seen: 2 ** 40 })
    for (let i = 0; i < 20; i++) void (await bench.connect()).ask(times(1_000, () => renewal))
    await setTimeout(5_000)
  },
  'unread replies': async (bench) => {
    await largeValues(bench)
    const clients = await Promise.all(times(300, bench.connect))
    for (const client of clients) {
      client.stopReading()
      void client.ask(times(10, () => inquiry(listQuestion({}))))
    }
    await setTimeout(5_000)
  },
  'all that fills the heap': async (bench) => {
    await largeValues(bench)
    await unacknowledged(bench, { atOnce: 200, rounds: 49, decrees: 1, body: putBody('k', 'v') })
    // With the watchers and the waiting ones, these are nearly all that this heap allows.
    for (let i = 0; i < 48; i++) await Promise.all(times(50, bench.connect))
    await watches(bench, (i) => `watched/${i}`.padEnd(64, '.'))
    await waitingRequests(bench)
    await overwrite(bench)
  },
}
