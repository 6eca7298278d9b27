import type { Citizen } from '@paxon/citizen'
import { MemoryNetwork } from '@paxon/messenger'
import { citizenOf, settled } from '../../../../testing/citizen/citizen.ts'
import { Island } from '../../../../testing/priest/island.ts'

/** Many clients with mirrors and leases, at real priests in memory. The benchmark `fleet` has thousands. */

jest.setTimeout(60_000)

const NAMES = ['alpha', 'beta', 'gamma']
const CLIENTS = 100

/** Each client is ready at a time of its own, so their reads do not arrive together by chance. */
async function mirrorsOf(island: Island, citizens: readonly Citizen[]) {
  const mirrors = []
  for (const citizen of citizens) {
    mirrors.push(citizen.mirror({ key: 'a' }))
    await island.pass(1_000 / CLIENTS)
  }
  await settled(island, Promise.all(mirrors.map(({ ready }) => ready)))
  return mirrors
}

async function fleetAtFollower() {
  const island = await Island.founded(...NAMES)
  const { follower, president } = island
  const writer = citizenOf(island, [president.name], { network: new MemoryNetwork(island.hub, 'writer') })
  const citizens = Array.from({ length: CLIENTS }, () => citizenOf(island, [follower.name]))
  return { island, follower, president, writer, mirrors: await mirrorsOf(island, citizens) }
}

test('a mirror costs one request in 2.5 s, also while decrees pass, and the president hears of them in batches', async () => {
  const { island, follower, president, writer, mirrors } = await fleetAtFollower()
  const frames = { ofClients: 0, toPresident: 0 }
  let sent = 0
  island.delayMs = (from, to, bytes) => {
    if (from === 'citizen') frames.ofClients += 1
    // Pings, pongs and receipts have no bytes, and their number does not grow with the clients.
    if (from === follower.name && to === president.name && bytes > 0) frames.toPresident += 1
    // Answers take different times, as on any real network.
    return from === 'citizen' ? ++sent % 7 : 0
  }
  for (let second = 0; second < 5; second++) {
    void writer.put('other', 'x')
    await island.pass(1_000)
  }
  expect(mirrors.every(({ inTouch }) => inTouch)).toBe(true)
  expect(frames.ofClients).toBeLessThanOrEqual(2 * CLIENTS)
  expect(frames.toPresident).toBeLessThan(3 * 60)
})

test('while no decree passes, a mirror gets nothing but a confirmation every 2 s', async () => {
  const island = await Island.founded('alpha')
  // The first watch sets the times of `seen`, which would share the frames of its confirmations.
  citizenOf(island, ['alpha'], { network: new MemoryNetwork(island.hub, 'first') }).mirror({ key: 'a' })
  await island.pass(1_200)
  await mirrorsOf(island, [citizenOf(island, ['alpha'])])
  await island.pass(6_000)
  let received = 0
  island.delayMs = (_from, to) => {
    if (to === 'citizen') received += 1
    return 0
  }
  await island.pass(10_000)
  expect(received).toBe(5)
})

/** A mirror at a priest with a crowd. `frames` counts what it sends and gets from now on. */
async function mirrorInCrowd() {
  const island = await Island.founded('alpha')
  const alpha = island.host('alpha')
  alpha.kill()
  alpha.openFilesMax = 20_000
  void alpha.start()
  await island.until(() => alpha.status.president !== null)
  const crowd = Array.from({ length: 1_024 }, () => island.greeting('alpha'))
  await island.pass(5)
  for (const each of crowd) each.say({ type: 'watch', id: 1, topic: { key: 'a' }, after: null, seen: 0 })
  const network = new MemoryNetwork(island.hub, 'mirror')
  const mirror = citizenOf(island, ['alpha'], { network }).mirror({ key: 'a' })
  await settled(island, mirror.ready)
  const touches: boolean[] = []
  mirror.onTouch((inTouch) => touches.push(inTouch))
  await island.pass(5_000)
  const frames = { sent: 0, received: 0 }
  island.delayMs = (from, to) => {
    if (from === 'mirror') frames.sent += 1
    if (to === 'mirror') frames.received += 1
    return 0
  }
  return { island, alpha, network, mirror, frames, touches }
}

test('in a crowd mirrors rarely ask, stay in touch, and lose it within 5 s all the same', async () => {
  const { island, alpha, mirror, frames, touches } = await mirrorInCrowd()
  await island.pass(9_000)
  expect([frames, touches]).toEqual([{ sent: 1, received: 5 }, []])
  alpha.freeze()
  await island.until(() => !mirror.inTouch, 5_000)
})

test('in a crowd a watch still hears every 5 s how far it has seen', async () => {
  const { island } = await mirrorInCrowd()
  const watch = citizenOf(island, ['alpha']).watch({ key: 'a' })
  for (const kind of ['state', 'seen', 'seen'])
    expect((await settled(island, watch.next(), 5_500)).value).toMatchObject({ kind })
})

test('a priest with a crowd is neither probed nor left when it is 2 s late, but a frozen one is left', async () => {
  const { island, alpha, network, frames } = await mirrorInCrowd()
  const dial = jest.spyOn(network, 'dial')
  const count = island.delayMs
  island.delayMs = (...route) => count(...route) + (route[1] === 'mirror' ? 2_100 : 0)
  await island.pass(9_000)
  expect([frames.sent, dial.mock.calls.length]).toEqual([3, 0])
  alpha.freeze()
  await island.until(() => dial.mock.calls.length > 0, 9_000)
})

test('no mirror stays in touch at a priest that is cut off, and all catch up afterwards', async () => {
  const { island, follower, writer, mirrors } = await fleetAtFollower()
  const others = NAMES.filter((name) => name !== follower.name)
  const links = others.flatMap((name) => [[name, follower.name] as const, [follower.name, name] as const])
  for (const [from, to] of links) island.hub.cut(from, to)
  void writer.put('a', 'new')
  await island.pass(5_000)
  expect(mirrors.filter(({ inTouch }) => inTouch)).toHaveLength(0)
  for (const [from, to] of links) island.hub.mend(from, to)
  await island.until(() => mirrors.every(({ inTouch }) => inTouch))
  expect(new Set(mirrors.map((mirror) => mirror.get('a')))).toEqual(new Set(['new']))
})

test('after the president was killed, a client renews its lease without a new connection', async () => {
  const island = await Island.founded(...NAMES)
  const { follower, president } = island
  const network = new MemoryNetwork(island.hub, 'citizen')
  const citizen = citizenOf(island, [follower.name], { network, learn: true })
  await mirrorsOf(island, [citizen])
  const lease = await settled(island, citizen.lease({ ttlMs: 20_000 }))
  await settled(island, citizen.put('mine', 'x', { lease }))
  await island.pass(100)
  const dial = jest.spyOn(network, 'dial')
  president.kill()
  await island.pass(25_000)
  expect([lease.signal.aborted, dial.mock.calls.length]).toEqual([false, 0])
  expect(await settled(island, citizen.get('mine'))).toMatchObject({ value: 'x' })
})

test('a client with a watch renews its long lease without a new connection when the president is late', async () => {
  const island = await Island.founded(...NAMES)
  const { follower, president } = island
  const network = new MemoryNetwork(island.hub, 'citizen')
  const citizen = citizenOf(island, [follower.name], { network, learn: true })
  await mirrorsOf(island, [citizen])
  const lease = await settled(island, citizen.lease({ ttlMs: 20_000 }))
  await island.pass(100)
  const dial = jest.spyOn(network, 'dial')
  island.delayMs = (from, to) => (from === president.name && to === 'citizen' ? 900 : 0)
  await island.pass(25_000)
  expect([lease.signal.aborted, dial.mock.calls.length]).toEqual([false, 0])
})

test.each([
  ['the priest of its watches is frozen', 'freeze'],
  ['the priest of its watches is killed', 'kill'],
] as const)('a client keeps its long lease when %s', async (_, fault) => {
  const island = await Island.founded(...NAMES)
  const { follower } = island
  const citizen = citizenOf(island, [follower.name], { learn: true })
  await mirrorsOf(island, [citizen])
  const lease = await settled(island, citizen.lease({ ttlMs: 20_000 }))
  await island.pass(4_900)
  follower[fault]()
  await island.pass(25_000)
  expect(lease.signal.aborted).toBe(false)
})

test('the mirrors of a priest that is killed go to both of the others', async () => {
  const island = await Island.founded(...NAMES)
  const names = [island.follower.name, ...NAMES.filter((name) => name !== island.follower.name)]
  await mirrorsOf(
    island,
    [0.1, 0.3].map((chance) => citizenOf(island, names, { chance: () => chance })),
  )
  island.follower.kill()
  const serving = new Set<string>()
  await island.pass(1_000)
  island.delayMs = (from, to) => {
    if (to === 'citizen') serving.add(from)
    return 0
  }
  await island.pass(2_500)
  expect(serving).toEqual(new Set(names.slice(1)))
})

test('clients that find a priest full go to the next, and a learner makes room for more', async () => {
  const island = new Island(...NAMES)
  island.god()
  const start = (name: string, noSeat = false) => {
    // That leaves room for 4 connections of clients.
    island.host(name).openFilesMax = 8
    void island.host(name).start({ noSeat })
    return island.until(() => !noSeat || island.host(name).get('/ready')?.status === 200)
  }
  const join = (names: readonly string[]) => {
    const citizen = citizenOf(island, names, { learn: true })
    return settled(
      island,
      citizen.lease().then(() => citizen.mirror({ key: 'a' }).ready),
    )
  }
  for (const name of NAMES) await start(name)
  await island.until(() => NAMES.every((name) => island.host(name).status.president !== null))
  for (let count = 0; count < 12; count++) await join(NAMES)
  await expect(join(NAMES)).rejects.toMatchObject({ code: 'OVERLOADED', outcome: 'none' })
  await start('delta', true)
  for (let count = 0; count < 4; count++) await join([...NAMES, 'delta'])
})

test('400 clients that come at once from 200 ms away prove the secret at the first try', async () => {
  const [island, secret] = [new Island('alpha'), 'open sesame, please']
  const alpha = island.host('alpha')
  island.god(island.names, secret)
  alpha.openFilesMax = 20_000
  void alpha.start({ secret })
  await island.until(() => alpha.status.president !== null)
  island.delayMs = () => 100
  const network = new MemoryNetwork(island.hub, 'citizen')
  const dial = jest.spyOn(network, 'dial')
  const reads = Array.from({ length: 400 }, () => citizenOf(island, ['alpha'], { network, secret }).get('a'))
  await settled(island, Promise.all(reads))
  expect(dial.mock.calls.length).toBe(400)
})
