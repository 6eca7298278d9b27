import type { Citizen } from '@paxon/citizen'
import { type Connection, MemoryNetwork, type Network } from '@paxon/messenger'
import { citizenOf, settled } from '../../../../testing/citizen/citizen.js'
import { Island } from '../../../../testing/priest/island.js'

/** A client holds a lock with the default TTL while it loads much over a link of 1 Mbit/s. */

const BYTES_PER_MS = 125
const KEYS = 300
const PATIENT = { deadlineMs: 120_000 }

/** The network takes all that a priest sends at once, and hands it over slowly. Busy connections share the rate. */
function slowNetwork({ hub, clock }: Island): Network {
  const inner = new MemoryNetwork(hub, 'far')
  const busy = new Set<Connection>()
  const slowDown = (connection: Connection) => {
    const { onFrame } = connection
    const frames: Uint8Array[] = []
    let [arrived, delivered] = [0, 0]
    Object.defineProperty(connection, 'receivedBytes', { get: () => arrived })
    const carry = () => {
      arrived += (50 * BYTES_PER_MS) / busy.size
      for (let frame = frames[0]; frame !== undefined && delivered + frame.length <= arrived; frame = frames[0]) {
        delivered += frame.length
        frames.shift()
        onFrame(frame)
      }
      if (frames.length > 0) return void clock.after(50, carry)
      delivered = arrived
      busy.delete(connection)
    }
    connection.onFrame = (frame) => {
      frames.push(frame)
      if (!busy.has(connection)) clock.after(50, carry)
      busy.add(connection)
    }
  }
  return {
    listen() {},
    dial: (options, done) =>
      inner.dial(options, (connection, failure) => {
        done(connection, failure)
        if (connection !== null) slowDown(connection)
      }),
  }
}

const LOADS: Record<string, (citizen: Citizen, fill: () => Promise<unknown>) => Promise<unknown>> = {
  async 'the state of a mirror'(citizen, fill) {
    await fill()
    await citizen.mirror({ prefix: '' }, PATIENT).ready
  },
  async 'the changes of a mirror'(citizen, fill) {
    const mirror = citizen.mirror({ prefix: '' })
    await mirror.ready
    await Promise.all([fill(), new Promise((resolve) => mirror.onChange(() => mirror.size === KEYS && resolve(null)))])
  },
  async 'a backup'(citizen, fill) {
    await fill()
    for await (const _ of citizen.backup(PATIENT));
  },
}

test.each(Object.entries(LOADS))('a lock survives %s', async (_, load) => {
  const island = await Island.founded('alpha')
  const entries = Array.from({ length: KEYS }, (_, n) => [`${n}`, 'x'.repeat(10_000)] as const)
  const citizen = citizenOf(island, ['alpha'], { network: slowNetwork(island) })
  const { signal } = await settled(island, citizen.acquire('l'))
  await settled(
    island,
    load(citizen, () => citizenOf(island, ['alpha']).putAll(entries)),
    40_000,
  )
  expect([signal.aborted, island.clock.now() > 20_000]).toEqual([false, true])
})

test.each(Object.entries(LOADS))('a client without other calls stays in touch during %s', async (_, load) => {
  const island = await Island.founded('alpha')
  const entries = Array.from({ length: KEYS }, (_, n) => [`${n}`, 'x'.repeat(10_000)] as const)
  const citizen = citizenOf(island, ['alpha'], { network: slowNetwork(island) })
  await settled(island, citizen.get('k'))
  const outages: string[] = []
  citizen.onTouch((_, reason) => reason && outages.push(reason.message))
  const fill = () => citizenOf(island, ['alpha']).putAll(entries)
  await settled(island, load(citizen, fill), 40_000)
  expect(outages).toEqual([])
})
