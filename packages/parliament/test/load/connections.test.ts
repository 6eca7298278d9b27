import { getQuestion } from '@paxon/law'
import { AuthenticatedNetwork, type CloseReason, type Connection, MemoryNetwork, nodeMac } from '@paxon/messenger'
import { CLOSE } from '@paxon/wire'
import { citizenOf, settled } from '../../../../testing/citizen/citizen.ts'
import { Island } from '../../../../testing/priest/island.ts'

/** The close codes of docs/reference/ERRORS.md, and how the citizens' library or another priest reacts to each. */

// Tens of thousands of frames, or hundreds of MiB, take long on a busy machine.
jest.setTimeout(60_000)

const NAMES = ['alpha', 'beta', 'gamma'] as const
const SECRET = 'open sesame, please'

test('GOING and ABSENT: a citizen asks another priest', async () => {
  const island = await Island.founded(...NAMES)
  const { follower, president } = island
  const [third = ''] = NAMES.filter((name) => name !== follower.name && name !== president.name)
  const citizen = citizenOf(island, [follower.name, third, president.name])
  const askedOne = async () => (await settled(island, citizen.status())).name
  expect(await askedOne()).toBe(follower.name)
  follower.priest.setPresent(false)
  await settled(island, citizen.put('x', '3'))
  expect(await askedOne()).toBe(third)
  void island.host(third).priest.leave()
  await island.until(() => island.host(third).end === 'left')
  expect(await askedOne()).toBe(president.name)
  expect(await settled(island, citizen.get('x', { level: 'local' }))).toMatchObject({ value: '3' })
})

test('GOING: with one address only a citizen tries again, until its priest is back', async () => {
  const island = await Island.founded('alpha')
  const alpha = island.host('alpha')
  const citizen = citizenOf(island, ['alpha'])
  await settled(island, citizen.put('x', '3'))
  void alpha.priest.leave()
  await island.until(() => alpha.end === 'left')
  const put = settled(island, citizen.put('x', '4'))
  await island.pass(2_000)
  void alpha.start()
  await put
})

test('GOING: a priest that has just joined a parliament closes its connections, and connects again to tell its peers', async () => {
  const island = new Island('alpha')
  const god = island.god()
  let isTime = false
  god.withhold = () => !isTime
  const ends: CloseReason[] = []
  let dialled = 0
  const onConnection = (connection: Connection) => {
    dialled += 1
    connection.onClose = (reason) => ends.push(reason)
  }
  const peer = { maxFrameBytes: 100_000, maxConnections: 10, onConnection }
  island.hub.addHost('beta')
  const network = new MemoryNetwork(island.hub, 'beta')
  network.listen({ host: 'beta', port: 1, doors: { peer }, onGet: () => null }, () => {})
  void island.host('alpha').start()
  await island.until(() => god.hellos.size === 1)
  const beta = { peer: 'ws://beta:1', citizens: 'ws://beta:1' }
  god.tell('alpha', { type: 'addresses', addresses: { beta } })
  await island.until(() => dialled === 1)
  isTime = true
  await island.until(() => dialled === 2)
  expect(ends).toEqual([{ code: CLOSE.GOING, reason: expect.any(String) }])
})

test('LATE: a priest whose hello did not come in time tries again, and takes part', async () => {
  const island = await Island.founded(...NAMES)
  const { follower, president } = island
  follower.kill()
  // Connecting works, but the first frame takes too long.
  island.delayMs = (from, to, bytes) => (from === follower.name && to === president.name && bytes > 0 ? 3_500 : 0)
  void follower.start()
  await island.until(() => president.log.some((line) => /^fault: .*3000/.test(line)))
  island.delayMs = () => 0
  await island.until(() => follower.status.president === president.name)
  await settled(island, citizenOf(island, [follower.name]).put('x', '3'))
})

test('WRONG_PARLIAMENT: a priest with another name at an address is logged; at the right address the connection works', async () => {
  const island = new Island('alpha', 'beta')
  const god = island.god()
  for (const name of island.names) void island.host(name).start()
  await island.until(() => island.names.every((name) => island.host(name).status.president !== null))
  const tell = (at: string) => {
    const { url } = island.host(at)
    god.tell('alpha', { type: 'addresses', addresses: { beta: { peer: url, citizens: url } } })
  }
  void island.host('gamma').start()
  await island.until(() => god.hellos.size === 3)
  // While beta is connected, alpha does not accept a new address for it.
  island.host('beta').kill()
  await island.pass(10)
  tell('gamma')
  const { log } = island.host('alpha')
  await island.until(() => log.some((line) => /^fault: .*gamma.* beta/.test(line)))
  void island.host('beta').start()
  tell('beta')
  // A decree needs both priests.
  await settled(island, citizenOf(island, ['alpha']).put('x', '3'))
})

test('OVERLOADED: a citizen that reads no replies is disconnected once 8 MiB wait for it', async () => {
  const island = await Island.founded('alpha')
  const citizen = citizenOf(island, ['alpha'])
  await settled(island, citizen.put('large', 'x'.repeat(1024 * 1024)))
  const slow = island.greeting('alpha')
  await island.pass(5)
  island.hub.cut('alpha', 'citizen')
  const asked = { type: 'inquiry', level: 'local', seen: 0, left: 5_000, body: getQuestion('large') } as const
  // The first 16,384 reads wait, and the errors for the others fill the connection.
  for (let frame = 0; frame < 80; frame++) {
    slow.say(...Array.from({ length: 1_000 }, (_, at) => ({ ...asked, id: 1_000 * frame + at + 1 })))
    await island.pass(1)
  }
  island.hub.mend('alpha', 'citizen')
  await island.until(() => slow.closed !== null)
  expect(slow.closed).toEqual({ code: CLOSE.OVERLOADED, reason: expect.any(String) })
  expect(slow.replies.at(-1)).toMatchObject({ code: 'OVERLOADED', outcome: 'none' })
})

test('OVERLOADED: when the maximum of connections is reached, a citizen tries again, and gets the first that is free', async () => {
  const island = new Island('alpha')
  island.god(island.names, SECRET)
  void island.host('alpha').start({ secret: SECRET })
  await island.until(() => island.host('alpha').status.president !== null)
  const known = new AuthenticatedNetwork(new MemoryNetwork(island.hub, 'citizen'), {
    secret: SECRET,
    clock: island.clock,
    randomHex: (bytes) => 'cd'.repeat(bytes),
    mac: nodeMac,
  })
  const crowd: Connection[] = []
  const dial = { url: island.host('alpha').url, door: 'citizen', timeoutMs: 1_000, maxFrameBytes: 100_000 } as const
  // At most 64 connections may prove the secret at the same time.
  while (crowd.length < 1_024) {
    const places = crowd.length + 32
    for (let place = crowd.length; place < places; place++)
      known.dial(dial, (connection) => connection !== null && crowd.push(connection))
    await island.until(() => crowd.length === places)
  }
  const late = citizenOf(island, ['alpha'], { secret: SECRET })
  await expect(settled(island, late.put('x', '3'))).rejects.toMatchObject({
    code: 'OVERLOADED',
    outcome: 'none',
    message: expect.stringContaining('4005'),
  })
  const put = settled(island, late.put('x', '3'))
  await island.pass(100)
  crowd[7]?.close(1000, '')
  await put
})
