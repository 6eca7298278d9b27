import type { Citizen } from '@paxon/citizen'
import { type Connection, MemoryNetwork, type Network } from '@paxon/messenger'
import { citizenOf, settled } from '../../../../testing/citizen/citizen.ts'
import { Island } from '../../../../testing/priest/island.ts'
import { watched } from '../../../../testing/priest/roll-island.ts'

/**
 * A client holds a lock with the default TTL while it loads 3 MB over a link of 1 Mbit/s, in virtual time. For another
 * size: MEGABYTES=50 npx jest slow-link
 */

const BYTES_PER_MS = 125
const MEGABYTES = Number(process.env.MEGABYTES ?? 3)
const KEYS = 100 * MEGABYTES
/** The time that the link needs for the values alone. */
const LEAST_MS = (MEGABYTES * 1e6) / BYTES_PER_MS
const PATIENT = { deadlineMs: 5 * LEAST_MS }

jest.setTimeout(10_000 * MEGABYTES)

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

/** @param fill writes the values from nearby, behind so many empty ones */
type Load = (citizen: Citizen, fill: (empty?: number) => Promise<unknown>) => Promise<void>

const stateBehind =
  (empty: number): Load =>
  async (citizen, fill) => {
    await fill(empty)
    const mirror = citizen.mirror({ prefix: '' }, PATIENT)
    await mirror.ready
    expect(mirror.size).toBe(empty + KEYS)
  }

const LOADS: Record<string, Load> = {
  'the state of a mirror': stateBehind(0),
  'a state whose values grow within its first page': stateBehind(1_000),
  'a state whose values grow after its first page': stateBehind(10_000),
  async 'the states of ten mirrors'(citizen, fill) {
    await fill()
    const mirrors = Array.from({ length: 10 }, (_, n) => citizen.mirror({ prefix: `${n}/` }, PATIENT))
    await Promise.all(mirrors.map(({ ready }) => ready))
    for (const { size } of mirrors) expect(size).toBe(KEYS / 10)
  },
  async 'the state of a watch'(citizen, fill) {
    await fill()
    const counts: number[] = []
    for await (const event of citizen.watch({ prefix: '' }, PATIENT)) {
      if (event.kind !== 'state') continue
      expect(event.first).toBe(counts.length === 0)
      counts.push(event.entries.length)
      if (!event.more) break
    }
    expect(counts.reduce((sum, count) => sum + count)).toBe(KEYS)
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

async function carryOut(load: Load, island: Island, citizen: Citizen): Promise<void> {
  const fill = (empty = 0) =>
    citizenOf(island, ['alpha']).putAll([
      ...Array.from({ length: empty }, (_, n) => [`-${n}`, ''] as const),
      ...Array.from({ length: KEYS }, (_, n) => [`${n % 10}/${n}`, 'x'.repeat(10_000)] as const),
    ])
  const { call, hasEnded } = watched(load(citizen, fill))
  for (const end = island.clock.now() + 1.6 * LEAST_MS; !hasEnded() && island.clock.now() < end; await island.pass(0))
    island.clock.advance(10)
  expect(hasEnded()).toBe(true)
  await call
  expect(island.clock.now()).toBeGreaterThan(LEAST_MS)
}

test.each(Object.entries(LOADS))('a lock survives %s', async (_, load) => {
  const island = await Island.founded('alpha')
  const citizen = citizenOf(island, ['alpha'], { network: slowNetwork(island) })
  const { signal } = await settled(island, citizen.acquire('l'))
  await carryOut(load, island, citizen)
  expect(signal.aborted).toBe(false)
})

test.each(Object.entries(LOADS))('a client without other calls stays in touch during %s', async (_, load) => {
  const island = await Island.founded('alpha')
  const citizen = citizenOf(island, ['alpha'], { network: slowNetwork(island) })
  await settled(island, citizen.get('k'))
  const outages: string[] = []
  citizen.onTouch((_, reason) => reason && outages.push(reason.message))
  await carryOut(load, island, citizen)
  expect(outages).toEqual([])
})

test('a state of up to 1 MiB is one event, although it comes in parts', async () => {
  const island = await Island.founded('alpha')
  const entries = Array.from({ length: 100 }, (_, n) => ({ key: `${100 + n}`, value: 'x'.repeat(10_000) }))
  await settled(island, citizenOf(island, ['alpha']).putAll(entries.map(({ key, value }) => [key, value] as const)))
  const citizen = citizenOf(island, ['alpha'], { network: slowNetwork(island) })
  const { signal } = await settled(island, citizen.acquire('l'))
  const { value } = await settled(island, citizen.watch({ prefix: '' }).next())
  expect(value).toMatchObject({ first: true, more: false, entries })
  expect(signal.aborted).toBe(false)
})

test.each<[string, (citizen: Citizen, write: () => Promise<unknown>, island: Island) => Promise<unknown>]>([
  [
    'a mirror',
    (citizen, write, island) =>
      Promise.all([
        citizen.mirror({ prefix: 'k/' }).ready,
        new Promise((resolve) => island.clock.after(50, () => resolve(write()))),
      ]),
  ],
  [
    'a list',
    async (citizen, write) => {
      for await (const { key } of citizen.list({ prefix: 'k/' }, { level: 'local' })) if (key === 'k/0') await write()
    },
  ],
])('a client stays with the follower that keeps the pages of %s until it has read them', async (_, load) => {
  const names = ['alpha', 'beta', 'gamma']
  const island = await Island.founded(...names)
  const { president, follower } = island
  const entries = Array.from({ length: 300 }, (_, n) => [`k/${n}`, 'x'.repeat(10_000)] as const)
  await settled(island, citizenOf(island, [president.name]).putAll(entries))
  const citizen = citizenOf(island, [follower.name], { learn: true })
  await settled(island, citizen.put('a', ''))
  island.bytesPerMs = (from, to) => (names.includes(from) && names.includes(to) ? BYTES_PER_MS : 10_000)
  const write = () => citizen.put('a', 'x'.repeat(70_000))
  // Through the president, each megabyte would take 8 s.
  await settled(island, load(citizen, write, island), 3_000)
  await settled(island, write())
  expect((await settled(island, citizen.status())).name).toBe(president.name)
})

test("a lock survives another client's large writes when the president freezes", async () => {
  const island = await Island.founded('alpha', 'beta', 'gamma')
  const { president } = island
  const connect = () => citizenOf(island, [president.name], { learn: true })
  const writer = connect()
  const { signal } = await settled(island, connect().acquire('l'))
  await settled(island, writer.put('a', ''))
  president.freeze()
  await settled(island, Promise.all([1, 2, 3].map(() => writer.put('a', 'x'.repeat(1e6)))))
  await island.pass(10_000)
  expect(signal.aborted).toBe(false)
})
