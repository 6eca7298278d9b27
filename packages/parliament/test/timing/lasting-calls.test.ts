import { setTimeout as pause } from 'node:timers/promises'
import { Cluster } from '../../../../testing/processes/cluster.js'
import { lastThroughTroubles } from '../processes/lasting-calls.js'

const cluster = new Cluster()
afterAll(() => cluster.remove())

test('five instances lead, register and consume through an outage of a minute, which holds up no timer', async () => {
  await lastThroughTroubles(cluster, 'abcde', async (instances) => {
    const begunAt = Date.now()
    await pause(60_000)
    for (const { said } of instances) {
      const ticks = [...said.map(({ at }) => Number(at)).filter((at) => at > begunAt), Date.now()]
      expect(Math.max(...ticks.map((at, i) => at - (ticks[i - 1] ?? begunAt)))).toBeLessThan(4_000)
    }
  })
}, 300_000)
