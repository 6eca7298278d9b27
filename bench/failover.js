import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import { Citizen } from 'paxon/client'
import { Cluster } from '../testing/processes/cluster.js'
import { signal } from '../testing/processes/machine.js'
import { keyOf, runBenchmark } from './measure.js'
import { startEtcd } from './peers/etcd.js'
import { isInstalled } from './peers/servers.js'
import { machine, markdown, median } from './report.js'
import { VALUE } from './values.js'

/**
 * Measures what clients notice when one of three priests of `serve` fails under load: docs/reference/PERFORMANCE.md has
 * the results. It takes under six minutes, and fails if a write is not counted exactly once.
 */
const USAGE = `node bench/failover.js [--rounds 15] [--ttl 3000]

--rounds  how often each fault happens; kills happen a fifth as often
--ttl     of the locks, in ms`

const WRITERS = 8
const IN_FLIGHT = 8
const HOLDERS = 60
/** The load runs for this time before each fault. */
const LEAD_MS = 300
/** How often the watched key is written. */
const TICK_MS = 20
/** etcd drops writes while it has no leader. So its clients repeat them after this time, as soon as ours probe. */
const ETCD_RETRY_MS = 200
const RECOVERY_MS = 30_000

/** Each begins a fault, and returns what ends it. A killed priest is started again, as by systemd. */
const FAULTS = {
  frozen({ pid }) {
    signal(pid, 'SIGSTOP')
    return () => signal(pid, 'SIGCONT')
  },
  absent({ pid }) {
    signal(pid, 'SIGUSR2')
    return () => signal(pid, 'SIGUSR2')
  },
  killed({ pid }) {
    signal(pid, 'SIGKILL')
    return () => {}
  },
}

const CASES = [
  { role: 'president', fault: 'frozen', share: 1 },
  { role: 'president', fault: 'absent', share: 1 },
  { role: 'president', fault: 'killed', share: 1 / 5 },
  { role: 'follower', fault: 'frozen', share: 1 },
  { role: 'follower', fault: 'killed', share: 1 / 5 },
]

const times = (count, make) => Array.from({ length: count }, (_, n) => make(n))

/** Repeats operations without a pause, and notes the longest of each client. */
class Writers {
  count = 0
  #longestMs
  #loops
  #isOver = false

  /** @template T @param {T[]} clients @param {(client: T, n: number) => Promise<unknown>} write */
  constructor(clients, write) {
    this.#longestMs = clients.map(() => 0)
    const repeat = async (client, at) => {
      while (!this.#isOver) {
        const begin = performance.now()
        await write(client, this.count++)
        this.#longestMs[at] = Math.max(this.#longestMs[at], performance.now() - begin)
      }
    }
    this.#loops = Promise.all(clients.flatMap((client, at) => times(IN_FLIGHT, () => repeat(client, at))))
  }

  /** @returns {Promise<number[]>} the longest write of each client in ms, once all have ended */
  async end() {
    this.#isOver = true
    await this.#loops
    return this.#longestMs
  }
}

/**
 * Watches a key at the first of these addresses, while a client keeps writing it.
 *
 * @returns {Promise<() => Promise<number>>} ends with the next event, and gives the longest time without one in ms
 */
async function startWatch(at, access, writer) {
  const watcher = new Citizen({ at, ...access, spread: false })
  const events = watcher.watch({ key: 'tick' })[Symbol.asyncIterator]()
  await events.next()
  let isOver = false
  const longestMs = (async () => {
    let longest = 0
    while (!isOver) {
      const begin = performance.now()
      let event
      do event = (await events.next()).value
      while (event.kind === 'seen')
      longest = Math.max(longest, performance.now() - begin)
    }
    return longest
  })()
  let isWatched = true
  const ticks = (async () => {
    while (isWatched) await Promise.all([writer.increment('tick'), sleep(TICK_MS)])
  })()
  return async () => {
    isOver = true
    const longest = await longestMs
    isWatched = false
    await ticks
    watcher.close()
    return longest
  }
}

/** Waits until all priests answer and name the same president. @returns their statuses */
async function whole(parliament) {
  const agrees = ({ president }, first) => president !== null && president === first.president
  const all = await parliament.all('name one president', agrees, RECOVERY_MS)
  await parliament.settled(0, RECOVERY_MS)
  return all
}

/** One fault, with new clients. It lasts for a TTL, and until all writes and the watch have gone on. */
async function failOnce(parliament, { role, fault }, ttlMs, counter) {
  const victim = (await whole(parliament)).find(
    ({ name, president }) => (name === president) === (role === 'president'),
  )
  const { url } = parliament.priests.find(({ name }) => name === victim.name)
  const [one, other] = parliament.urls.filter((each) => each !== url)
  const orders = [
    [url, one, other],
    [one, url, other],
    [other, one, url],
  ]
  const clients = []
  // Every second client stays with its first priest instead of moving to the president.
  const newClient = (n) => {
    clients.push(
      new Citizen({ at: orders[n % orders.length], ...parliament.access, spread: false, learn: n % 2 === 0 }),
    )
    return clients.at(-1)
  }
  // The holders begin one after the other, so the fault meets them in all phases between two renewals.
  const locks = await Promise.all(
    times(HOLDERS, async (n) => {
      await sleep((n / HOLDERS) * (ttlMs / 3))
      return await newClient(n).acquire(`${counter}/${n}`, { ttlMs })
    }),
  )
  const reader = newClient(0)
  const endWatch = await startWatch(orders[0], parliament.access, reader)
  const writers = new Writers(times(WRITERS, newClient), (client) => client.increment(counter))
  await sleep(LEAD_MS)
  const endFault = FAULTS[fault](victim)
  await sleep(ttlMs)
  const [writesMs, watchMs] = await Promise.all([writers.end(), endWatch()])
  const lost = locks.filter((lock) => lock.signal.aborted).length
  endFault()
  await whole(parliament)
  const { value } = await reader.get(counter)
  if (Number(value) !== writers.count) throw new Error(`${writers.count} increments have counted to ${value}.`)
  for (const client of clients) client.close()
  return { writesMs, watchMs, lost }
}

/** The clients use the two other members from the start, which spares them the search for one that answers. */
async function freezeLeader(etcd) {
  const leader = await etcd.leader()
  const others = etcd.urls.filter((url) => url !== leader)
  const clients = await Promise.all(times(WRITERS, (n) => etcd.connect({ at: others[n % others.length] })))
  const writers = new Writers(clients, async (client, n) => {
    const end = performance.now() + RECOVERY_MS
    while (performance.now() < end) {
      const late = sleep(ETCD_RETRY_MS, 'late')
      if ((await Promise.race([client.put(keyOf(n), VALUE).catch(() => late), late])) !== 'late') return
    }
    throw new Error(`etcd has no new leader after ${RECOVERY_MS / 1000} s.`)
  })
  await sleep(LEAD_MS)
  const thaw = FAULTS.frozen({ pid: etcd.pids[etcd.urls.indexOf(leader)] })
  await sleep(ETCD_RETRY_MS)
  const writesMs = await writers.end()
  thaw()
  for (const client of clients) client.close()
  await sleep(LEAD_MS)
  return { writesMs }
}

/** @param {{ writesMs: number[], watchMs?: number, lost?: number }[]} rounds */
function rowOf(title, rounds) {
  const seconds = (ms) => `${(ms / 1000).toFixed(2)} s`
  const writes = rounds.map(({ writesMs }) => writesMs)
  const cells = [title, rounds.length, seconds(median(writes.map(median))), seconds(Math.max(...writes.flat()))]
  if (rounds[0].watchMs === undefined) return [...cells, '', '']
  const watches = rounds.map(({ watchMs }) => watchMs)
  const lost = rounds.reduce((sum, round) => sum + round.lost, 0)
  return [...cells, seconds(median(watches)), `${lost} of ${rounds.length * HOLDERS}`]
}

async function repeat(title, count, act) {
  process.stderr.write(`${title}\n`)
  const rounds = []
  while (rounds.length < count) rounds.push(await act(rounds.length))
  return rowOf(title, rounds)
}

function parseOptions() {
  try {
    const options = { rounds: { type: 'string', default: '15' }, ttl: { type: 'string', default: '3000' } }
    const { values } = parseArgs({ options })
    const [rounds, ttlMs] = [values.rounds, values.ttl].map(Number)
    if ([rounds, ttlMs].every((n) => Number.isInteger(n) && n > 0)) return { rounds, ttlMs }
    throw new Error('--rounds and --ttl must be whole numbers above 0.')
  } catch (wrong) {
    console.error(`${wrong.message}\n\n${USAGE}`)
    process.exit(2)
  }
}

const { rounds, ttlMs } = parseOptions()
await runBenchmark(async (folder, started) => {
  console.log(machine())
  const parliament = new Cluster({ dir: join(folder, 'island'), restart: true, spawn: { detached: true } })
  await started(Promise.resolve(parliament))
  await parliament.start()
  const rows = []
  for (const { role, fault, share } of CASES) {
    const act = (round) => failOnce(parliament, { role, fault }, ttlMs, `${role}-${fault}-${round}`)
    rows.push(await repeat(`${role} ${fault}`, Math.ceil(rounds * share), act))
  }
  if (isInstalled('etcd')) {
    const etcd = await started(startEtcd('etcd', join(folder, 'etcd'), 'bare', true))
    console.log(etcd.about)
    rows.splice(1, 0, await repeat('leader of etcd frozen', rounds, () => freezeLeader(etcd)))
  }
  const head = ['fault', 'times', 'writes wait', 'the slowest client', 'its watches wait']
  console.log(`\n${markdown([...head, `locks of ${ttlMs / 1000} s lost`], rows)}`)
})
