import { once } from 'node:events'
import { connect, type Socket } from 'node:net'
import { eventually } from '../../../../testing/eventually.js'
import { HttpIsland, head, linesOf } from '../../../../testing/http/http-island.ts'
import { memoryInUse } from '../../../../testing/memory.ts'

const MB = 1_000_000
const all = <T>(count: number, make: (n: number) => T) => Promise.all(Array.from({ length: count }, (_, n) => make(n)))

let island: HttpIsland
const sockets: Socket[] = []
afterEach(() => {
  for (const socket of sockets.splice(0)) socket.destroy()
  return island.stop()
})

/** A caller that reads nothing unless it gets a listener. */
function call(line: string): Socket {
  const socket = connect(island.priest.port, '127.0.0.1').on('error', () => {})
  socket.write(head(line))
  sockets.push(socket)
  return socket
}

/** Waits until the priest asks its law nothing more, since all callers are behind. */
async function stalled(): Promise<void> {
  const counts: unknown[] = []
  await eventually('the stall', async () => {
    counts.push(await island.metric('paxon_requests_total{kind="inquiry"}'))
    return (counts.length > 5 && counts.at(-6) === counts.at(-1) && counts.at(-1) !== undefined) || null
  })
}

describe('callers that do not read', () => {
  const value = 'x'.repeat(1_000)
  /** Each has more than the kernel takes for a connection. */
  const fill = {
    '/v1/locks': () => {
      const citizen = island.citizen()
      return all(3_000, (n) => citizen.acquire(`${n}${value}`, { value, ttlMs: 3_600_000, deadlineMs: 60_000 }))
    },
    '/v1/watch?prefix=': () => {
      const citizen = island.citizen()
      return all(30, (n) => citizen.put(`${n}`, value.repeat(330)))
    },
  }

  test.each(Object.entries(fill))('%s keep no page in the heap', async (path, fillStore) => {
    island = await HttpIsland.start()
    await fillStore()
    const before = memoryInUse().heapUsed
    await all(15, () => once(call(`GET ${path}`), 'readable'))
    await stalled()
    expect(memoryInUse().heapUsed - before).toBeLessThan(6 * MB)
    expect(await island.metric('paxon_http_connections')).toBe(15)
  })
})

test('a lock that fills several pages is one line, its beginning counts as unread, and a cut list is no success', async () => {
  const limits = { unreadBytesMax: 1.5 * MB }
  island = await HttpIsland.start({ limits })
  const citizen = island.citizen()
  const wish = { value: 'x'.repeat(1_000), ttlMs: 3_600_000, deadlineMs: 60_000 }
  const queue = async (count: number, length: number) => {
    void all(count, () => citizen.acquire('b', wish).catch(() => {}))
    await eventually('the queue', async () => (await citizen.lockStatus('b')).waitingCount === length || null)
  }
  await Promise.all([citizen.acquire('a', wish), citizen.acquire('b', wish), citizen.acquire('c', wish)])
  await all(2, () => citizen.acquire('d', { ...wish, mode: 'shared' }))
  await queue(1_100, 1_100)
  const read = async (locks: AsyncIterable<unknown>) => {
    const texts: string[] = []
    for await (const lock of locks) texts.push(JSON.stringify(lock).replace(/"heldMs":\d+|x{1000}/g, ''))
    return texts
  }
  expect(await read(linesOf(await island.open('/v1/locks')))).toEqual(await read(citizen.listLocks()))
  await queue(1_100, 2_200)
  await expect(island.ask('/v1/locks')).rejects.toThrow()
})

test('an answer that waits behind an unread one counts too', async () => {
  island = await HttpIsland.start({ limits: { unreadBytesMax: 1.5 * MB } })
  await island.citizen().put('k', 'x'.repeat(MB))
  const socket = call('GET /v1/keys/k')
  // The kernel takes the first few answers.
  for (let answers = 1; ; answers++) {
    await island.metricBecomes('paxon_http_answers_total{status="200"}', answers)
    if ((await island.metric('paxon_http_connections')) === 0) break
    expect(answers).toBeLessThan(50)
    socket.write(head('GET /v1/keys/k'))
  }
})

describe('no iteration comes near the election time', () => {
  /** The processor time of the longest iteration of the event loop, as a part of the time of all. */
  async function longestIteration(work: Promise<unknown>): Promise<number> {
    const used = () => process.cpuUsage().user
    const first = used()
    let [last, longest] = [first, 0]
    const timer = setInterval(() => {
      longest = Math.max(longest, used() - last)
      last = used()
    }, 1)
    await work.finally(() => clearInterval(timer))
    return Math.max(longest, used() - last) / (used() - first)
  }
  const reads = (line: string, end: string) =>
    new Promise<void>((resolve) => {
      let tail = ''
      call(line).on('data', (part) => {
        tail = tail.slice(-end.length) + part
        if (tail.includes(end)) resolve()
      })
    })

  test('when many watchers ask for a state', async () => {
    island = await HttpIsland.start()
    const citizen = island.citizen()
    await citizen.putAll(Array.from({ length: 10_000 }, (_, n) => [`${n}`, ''] as const))
    expect(await longestIteration(all(16, () => reads('GET /v1/watch?prefix=', '"more"')))).toBeLessThan(0.3)
  })

  test('when many watchers go on after a decree', async () => {
    island = await HttpIsland.start()
    const citizen = island.citizen()
    await reads('GET /v1/watch?key=other', '"more"')
    const { decree } = await citizen.put('other', '')
    await all(1_000, (n) => citizen.put(`k${n}`, ''))
    await citizen.put('k', 'the end')
    const watchers = all(25, () => reads(`GET /v1/watch?prefix=k&after=${decree}`, 'the end'))
    expect(await longestIteration(watchers)).toBeLessThan(0.3)
  })
})
