import { type CloseReason, type Connection, type Listener, MemoryNetwork } from '@paxon/messenger'
import { encodeFrame, GOD_FRAME_BYTES_MAX } from '@paxon/wire'
import { pino } from 'pino'
import { requireFreePort } from '../src/listen.ts'
import { ALPHA, dialGod, settled, World } from './world.ts'

test('god refuses more than 128 connections at once, and closes one for a frame over 256 KiB', async () => {
  const world = new World()
  await world.enter(world.god([ALPHA]))
  const inside: Connection[] = []
  for (let count = 0; count < 128; count++) inside.push(await dialGod(world, world.network()))
  await expect(dialGod(world, world.network())).rejects.toThrow('503 Service Unavailable')
  const [first] = inside
  const closed: CloseReason[] = []
  if (first === undefined) throw new Error('nobody is inside')
  first.onClose = (reason) => closed.push(reason)
  first.send([new Uint8Array(GOD_FRAME_BYTES_MAX + 1)])
  await world.pass(0)
  expect(closed).toMatchObject([{ code: 1009 }])
  expect(await dialGod(world, world.network())).toBeDefined()
})

test('god logs at most 200 characters about a frame that it cannot read', async () => {
  const world = new World()
  const lines: string[] = []
  const logger = pino({ level: 'warn' }, { write: (line) => lines.push(line) })
  await world.enter(world.god([ALPHA], world.network('god'), { logger }))
  const connection = await dialGod(world, world.network())
  connection.send(encodeFrame({ type: 'addresses', addresses: { ['x'.repeat(250_000)]: 0 } }, []))
  await world.pass(0)
  const [logged] = lines.map((line) => JSON.parse(line) as { event: string; msg: string })
  expect(logged).toMatchObject({ event: 'bad frame', msg: expect.stringContaining('addresses') })
  expect(logged?.msg).toHaveLength(200)
})

/** Another program that listens on the port. */
function takePort(world: World): Listener {
  let listener: Listener | null = null
  const options = { host: 'here', port: 4701, doors: {}, onGet: () => null }
  new MemoryNetwork(world.hub, 'here').listen(options, (it) => {
    listener = it
  })
  world.clock.advance(0)
  if (listener === null) throw new Error('the port is taken')
  return listener
}

test('a port is tried for 300 ms before it counts as taken', async () => {
  const world = new World()
  const check = () =>
    settled(world, requireFreePort(ALPHA, { network: world.network('here'), host: 'here', port: 4701 }, world.clock))
  const other = takePort(world)
  const taken = await check()
  expect(taken.error).toMatchObject({
    code: 'USAGE',
    message: expect.stringMatching(/alpha .* here:4701 is taken.* parliament.* --port 0/),
  })
  expect(taken.ms).toBeGreaterThanOrEqual(300)
  expect(taken.ms).toBeLessThan(400)
  world.clock.after(200, () => other.close(() => {}))
  const freed = await check()
  expect(freed.error).toBeNull()
  expect(freed.ms).toBeGreaterThanOrEqual(200)
})
