import { Cluster } from '../../../../testing/processes/cluster.js'
import type { Process } from '../../../../testing/processes/process.js'
import { lastThroughTroubles } from './lasting-calls.js'

const cluster = new Cluster()
afterAll(() => cluster.remove())

/** Its timers go on running, for longer than its leases last, and it warns. */
async function bearsOutage(instance: Process): Promise<void> {
  const goal = instance.count('"tick"') + 40
  const hasBorne = () => instance.count('"tick"') >= goal && instance.stderr.includes('PAXON_RETRYING')
  await instance.until('more ticks and a warning', () => hasBorne() || undefined, 60_000)
}

test('three instances lead, register and consume through kills, freezes and an outage', async () => {
  await lastThroughTroubles(cluster, 'bcd', async (instances) => void (await Promise.all(instances.map(bearsOutage))))
}, 300_000)
