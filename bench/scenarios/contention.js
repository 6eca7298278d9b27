import { entryOf, median, sum, times } from '../measure.js'
import { withClients } from '../rounds.js'

/** @typedef {(client: import('../measure.js').Client, key: string) => Promise<unknown>} Add */

/** @type {Record<string, Add>} */
const CALLS = {
  update: (client, key) => client.update(key, (value) => `${Number(value) + 1}`),
  atomically: (client, key) => client.atomically(async (tx) => tx.put(key, `${Number((await tx.get(key)).value) + 1}`)),
}

/** @type {import('../rounds.js').Scenario} */
export const scenario = {
  about: 'How fast and how fairly --size clients count one key, each with one call at a time.',
  sides: ['serve', 'against'],
  cases: Object.keys(CALLS),
  full: { rounds: 3, seconds: 12, size: 64 },
  tiny: { seconds: 0.3, size: 4 },
  async measure(run) {
    const { size, seconds } = run.plan
    const sides = await run.startAll()
    let keys = 0
    await run.measureEach((name, call) =>
      withClients(entryOf(sides, name), async (side) => {
        const [key, add] = [`counter-${keys++}`, entryOf(CALLS, call)]
        const clients = await Promise.all(times(size, () => side.connect()))
        await Promise.all(clients.map((client, i) => client.put(`own-${i}`, '')))
        const endsAt = performance.now() + 1_000 * seconds
        const all = await Promise.all(clients.map((client) => repeat(() => add(client, key), endsAt)))
        const inTime = all.map(({ passedAt }) => passedAt.filter((at) => at <= endsAt).length)
        const passed = all.flatMap(({ passedAt }) => passedAt).length
        const counted = Number((await clients[0]?.get(key))?.value)
        if (counted !== passed) throw new Error(`${passed} calls have succeeded, and the counter is ${counted}.`)
        return {
          [`${call}: commits a second`]: [sum(inTime) / seconds, '/s'],
          [`${call}: the longest call`]: [Math.max(...all.map(({ longestMs }) => longestMs)), 'ms'],
          [`${call}: failed calls`]: [sum(all.map(({ failed }) => failed)), 'count'],
          [`${call}: fewest commits of a client`]: [Math.min(...inTime), 'count'],
          [`${call}: median commits of a client`]: [median(inTime), 'count'],
        }
      }),
    )
  },
}

/** @param {() => Promise<unknown>} call @param {number} endsAt when the last call may begin */
async function repeat(call, endsAt) {
  /** @type {number[]} */
  const passedAt = []
  let [failed, longestMs] = [0, 0]
  for (let begunAt = performance.now(); begunAt < endsAt; begunAt = performance.now()) {
    await call().then(
      () => passedAt.push(performance.now()),
      () => failed++,
    )
    longestMs = Math.max(longestMs, performance.now() - begunAt)
  }
  return { passedAt, failed, longestMs }
}
