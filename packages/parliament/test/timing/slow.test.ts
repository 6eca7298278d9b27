import { getQuestion } from '@paxon/law'
import { encodeRequests, SUBPROTOCOL } from '@paxon/wire'
import WebSocket from 'ws'
import { eventually } from '../../../../testing/eventually.js'
import { Cluster } from '../../../../testing/processes/cluster.js'
import { cpuMs } from '../../../../testing/processes/machine.js'
import { Load } from '../processes/load.ts'

const MIB = 1024 * 1024
/** The memory that one slow reader may cost, with garbage that is not collected yet. */
const GROWTH_MAX = 128 * MIB
const VALUE = 'x'.repeat(MIB - 1)

test('a citizen that asks for GiBs and reads nothing costs little memory, and delays no other by a second of work', async () => {
  const island = new Cluster({ mode: 'up' })
  try {
    await island.start('--priests', '1')
    const [priest] = island.priests
    if (priest === undefined) throw new Error('nobody is there')
    const writer = island.citizen(priest.name)
    await writer.put('large', VALUE)
    const before = (await writer.status()).rss
    const slow = new WebSocket(`${priest.url}/citizen`, SUBPROTOCOL)
    await new Promise((open, failed) => slow.once('open', open).once('error', failed))
    slow.on('error', () => {})
    slow.pause()
    const say = (...requests: Parameters<typeof encodeRequests>[0]) =>
      slow.send(Buffer.concat(encodeRequests(requests)))
    say({ type: 'hello', versions: [5, 5], parliament: null, seen: 0 })
    const body = getQuestion('large')
    const other = island.citizen(priest.name)
    const load = new Load(other)
    await load.more(1)
    let id = 0
    let most = before
    let mostWork = 0
    for (let frame = 0; frame < 16; frame++) {
      const asked = Array.from({ length: 1_024 }, () => {
        id += 1
        return { type: 'inquiry', id, level: 'local', seen: 0, left: 10_000, body } as const
      })
      const worked = cpuMs(priest.pid)
      say(...asked)
      await writer.put('small', `${frame}`)
      await load.more(1)
      mostWork = Math.max(mostWork, cpuMs(priest.pid) - worked)
      most = Math.max(most, (await writer.status()).rss)
    }
    expect(id).toBe(16 * 1_024)
    expect(most - before).toBeLessThan(GROWTH_MAX)
    await load.stop()
    expect(await eventually('an answer', async () => await writer.get('small'))).toMatchObject({ value: '15' })
    writer.close()
    other.close()
    slow.terminate()
    expect(mostWork).toBeLessThan(1_000)
  } finally {
    await island.remove()
  }
})
