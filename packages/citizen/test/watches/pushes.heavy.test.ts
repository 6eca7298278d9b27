import { MemoryNetwork } from '@paxon/messenger'
import { citizenOf, settled } from '../../../../testing/citizen/citizen.ts'
import { Watches } from '../../../../testing/internals.ts'
import { Island } from '../../../../testing/priest/island.ts'
import { PendingCalls } from '../../src/calls/sending-and-retries.ts'

/** A priest's pushes to its watchers, with real priests in memory. */

const ALL = ['alpha', 'beta', 'gamma']

afterEach(() => jest.restoreAllMocks())

async function setUp(at: 'follower' | 'president' = 'follower') {
  const island = await Island.founded(...ALL)
  const priest = island[at]
  const others = ALL.filter((name) => name !== priest.name)
  const writer = citizenOf(island, others, { network: new MemoryNetwork(island.hub, 'writer') })
  const citizen = citizenOf(island, [priest.name, ...others])
  const mirror = citizen.mirror({ prefix: 'a/' })
  await settled(island, mirror.ready)
  const touches: boolean[] = []
  mirror.onTouch((inTouch) => touches.push(inTouch))
  return { island, priest, writer, citizen, mirror, touches, checks: jest.spyOn(PendingCalls.prototype, 'check') }
}

test.each(['follower', 'president'] as const)('a client with a lease and a mirror at the %s never asks', async (at) => {
  const { island, writer, citizen, touches, checks } = await setUp(at)
  await settled(island, citizen.lease({ ttlMs: 30_000 }))
  citizen.onTouch((inTouch) => touches.push(inTouch))
  for (let count = 0; count < 6; count++) {
    await settled(island, writer.put('b', `${count}`))
    await island.pass(4_000)
  }
  expect([checks.mock.calls.length, touches]).toEqual([0, []])
})

test('a client that only watches asks about every 10 s, since the allowance for drift grows', async () => {
  const { island, citizen, touches, checks } = await setUp()
  await settled(island, citizen.watch({ key: 'b' }).next())
  await island.pass(24_000)
  expect([checks.mock.calls.length, touches]).toEqual([2, []])
})

test.each([
  ['follower', 0],
  ['follower', 2_100],
  ['president', 0],
  ['president', 2_100],
] as const)('a %s that freezes %i ms after its oldest push is left in time', async (at, afterMs) => {
  const { island, priest, touches, checks } = await setUp(at)
  const pushes = jest.spyOn(Watches.prototype, 'tellCurrent')
  await island.pass(5_000)
  pushes.mockClear()
  await island.until(() => pushes.mock.calls.length > 0)
  await island.pass(1 + afterMs)
  expect(checks).not.toHaveBeenCalled()
  priest.freeze()
  await island.until(() => checks.mock.calls.length > 0, 2_500 - afterMs)
  await island.pass(5_000)
  expect(touches).toEqual([])
})

test('a mirror that its priest owes changes gets no push', async () => {
  const { island, writer, mirror } = await setUp()
  // The priest's window for this connection is used up, and the client's messages do not arrive to reopen it.
  island.delayMs = (from) => (from === 'citizen' ? 60_000 : 0)
  for (const key of ['a/1', 'a/2']) await settled(island, writer.put(key, 'x'.repeat(900_000)))
  await island.pass(5_000)
  expect([mirror.size, mirror.inTouch]).toEqual([1, false])
})

test('a watch that is out of credit keeps its place, and holds back no push', async () => {
  const { island, writer, citizen, touches, checks } = await setUp()
  const events = citizen.watch({ key: 'b' })
  await settled(island, events.next())
  const versions: number[] = []
  for (const digit of '123') versions.push((await settled(island, writer.put('b', digit.repeat(600_000)))).version)
  await island.pass(5_000)
  expect([checks.mock.calls.length, touches]).toEqual([0, []])
  const decrees: number[] = []
  while (decrees.length < 3) {
    const { value } = await settled(island, events.next())
    if (value?.kind === 'change') decrees.push(value.decree)
  }
  expect(decrees).toEqual(versions)
})
