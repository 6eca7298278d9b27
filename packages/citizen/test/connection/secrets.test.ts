import { AuthenticatedNetwork, type Connection, nodeMac } from '@paxon/messenger'
import { decodeRequests, encodeReplies } from '@paxon/wire'
import { FakeParliament, FakePriest } from '../../../../testing/citizen/fake-priest.ts'
import { failure, World } from '../../../../testing/citizen/world.ts'
import { Citizen } from '../../src/index.ts'

const SECRET = 'open sesame, please'

/** A priest that asks for a secret; `asked` counts the frames that came through. */
function guarded(world: World, name: string, secret: string | null, parliament = new FakeParliament()) {
  const priest = new FakePriest(world, name, parliament)
  priest.kill()
  let asked = 0
  const onConnection = (connection: Connection) => {
    connection.onFrame = (frame) => {
      asked += 1
      connection.send(encodeReplies(decodeRequests(frame).flatMap((request) => priest.answer(request) ?? [])))
    }
  }
  let draws = 0
  const host = world.network(name)
  const network = new AuthenticatedNetwork(host, {
    secret,
    clock: world,
    randomHex: (bytes) => (++draws).toString(16).padStart(2 * bytes, '0'),
    mac: nodeMac,
  })
  const citizen = { maxFrameBytes: 1_000_000, maxConnections: 10, onConnection }
  network.listen({ host: '', port: 4701, doors: { citizen }, onGet: () => null }, () => {})
  return { url: `ws://${name}:4701`, asked: () => asked, kill: () => host.kill() }
}

test.each([
  ['the right secret', SECRET],
  ['the content of its file', `${SECRET}\n`],
  ['the bytes of its file', Buffer.from(`${SECRET}\r\n`)],
])('a citizen with %s can write and read', async (_what, secret) => {
  const world = new World()
  const { url } = guarded(world, 'alpha', SECRET)
  const citizen = world.citizen({ at: url, secret, learn: false })
  await world.until(citizen.put('colour', 'blue'))
  expect(await world.until(citizen.get('colour'))).toMatchObject({ value: 'blue' })
})

const ADVICE = 'give the option `secret` if the priests have one, and only then'

test.each([
  ['another secret', 'shut sesame, please', SECRET, 'the two sides have different secrets: compare their secret files'],
  ['no secret', undefined, SECRET, `a secret is required here: ${ADVICE}`],
  ['a secret that nobody asks for', SECRET, null, `the listening side has no secret: ${ADVICE}`],
])('with %s every call fails at once', async (_what, mine, theirs, why) => {
  const world = new World()
  const { url, asked } = guarded(world, 'alpha', theirs)
  const citizen = world.citizen({ at: url, learn: false, ...(mine === undefined ? {} : { secret: mine }) })
  const calls: Promise<unknown>[] = [citizen.put('a', '1'), citizen.get('a'), citizen.status()]
  for (const call of calls)
    await expect(world.until(call)).rejects.toMatchObject({
      code: 'WRONG_SECRET',
      outcome: 'none',
      message: expect.stringContaining(why),
    })
  expect(world.now()).toBe(0)
  // A later call is tried again after the usual pause, since the secret may have been put right.
  expect(await failure(world, citizen.put('a', '2'))).toEqual({ code: 'WRONG_SECRET', outcome: 'none' })
  expect(world.now()).toBeLessThan(1_000)
  expect(asked()).toBe(0)
})

test('a priest with another secret does no harm among others, first or last', async () => {
  const world = new World()
  const parliament = new FakeParliament()
  const other = guarded(world, 'alpha', 'shut sesame, please')
  const ours = guarded(world, 'beta', SECRET, parliament)
  for (const at of [
    [other.url, ours.url],
    [ours.url, other.url],
  ]) {
    const citizen = world.citizen({ at, secret: SECRET, learn: false })
    await world.until(citizen.put('a', '1'))
  }
  expect(other.asked()).toBe(0)
})

test('once a priest has let the citizen in, calls wait for that one, even if another one refuses the secret', async () => {
  const world = new World()
  const parliament = new FakeParliament()
  const other = guarded(world, 'alpha', 'shut sesame, please')
  const ours = guarded(world, 'beta', SECRET, parliament)
  const citizen = world.citizen({ at: [other.url, ours.url], secret: SECRET, learn: false })
  await world.until(citizen.put('a', '1'))
  ours.kill()
  const call = citizen.put('a', '2')
  await world.pass(3_000)
  guarded(world, 'beta', SECRET, parliament)
  await world.until(call)
  expect(parliament.executed.length).toBe(2)
})

test.each([
  ['', 'is empty'],
  ['fifteen letters', 'has 15 bytes, but needs at least 16'],
])('the weak secret "%s" is refused by the constructor', (secret, why) => {
  expect(() => new Citizen({ at: 'ws://alpha:4701', secret })).toThrow(
    expect.objectContaining({
      code: 'USAGE',
      message: expect.stringContaining(why),
    }),
  )
})
