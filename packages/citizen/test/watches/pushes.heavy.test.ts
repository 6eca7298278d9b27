import { EMPTY_QUESTION } from '@paxon/law'
import { MemoryNetwork } from '@paxon/messenger'
import { citizenOf, settled } from '../../../../testing/citizen/citizen.ts'
import { RightsIsland } from '../../../../testing/citizen/rights-island.ts'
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

/** Opens a connection with a mirror, and waits for the answer to its first check. */
async function rawWatcher(island: Island, more: { current?: true }) {
  const raw = island.greeting(island.follower.name)
  raw.say({ type: 'watch', id: 100, topic: { key: 'a' }, after: null, seen: 0, ...more })
  raw.say({ type: 'inquiry', id: 101, level: 'linearizable', seen: 0, left: 1_000, body: EMPTY_QUESTION })
  await raw.reply(101)
  return () => raw.replies.filter(({ type }) => type === 'current')
}

test('only a client that has announced that it understands pushes gets any', async () => {
  const island = await Island.founded(...ALL)
  const all = [await rawWatcher(island, {}), await rawWatcher(island, { current: true })]
  await island.pass(3_000)
  expect(all.map((pushes) => pushes().length > 0)).toEqual([false, true])
})

test("a read that began before the client's latest request is not pushed to it", async () => {
  const { island } = await setUp()
  const told = jest.spyOn(Watches.prototype, 'tellCurrent')
  await island.until(() => told.mock.calls.length > 0)
  const beganAt = island.clock.now()
  await island.pass(10)
  const pushes = await rawWatcher(island, { current: true })
  const [watches] = told.mock.contexts as Watches[]
  watches?.tellCurrent(beganAt)
  await island.pass(10)
  expect(pushes()).toEqual([])
  watches?.tellCurrent(island.clock.now())
  await island.pass(10)
  expect(pushes()).toHaveLength(1)
})

test('the mirror of a removed account is confirmed no more', async () => {
  const island = await RightsIsland.with({})
  const { accounts } = island.as('shared', island.president)
  const { secret } = await settled(island, accounts.add('shop', { write: ['shop/'] }))
  const mirror = island.as('', island.follower, { secret }).mirror({ prefix: 'shop/' })
  mirror.done.catch(() => {})
  await settled(island, mirror.ready)
  await island.pass(5_000)
  await settled(island, accounts.remove('shop'))
  await island.pass(5_000)
  expect(mirror.inTouch).toBe(false)
  island.closeCitizens()
})
