import { decodeGodMessage, encodeGodMessage, type GodMessage } from '@paxon/wire'
import { chanceOf } from '../../../../testing/chance.ts'
import { CLOSED_MIN, FAULTY, FRAMES, GROWTH_MAX, storm, WARM_UP } from '../../../../testing/messenger/storm.ts'
import { sampled } from '../../../../testing/property-tests.ts'
import { godMessage, joined } from '../../../../testing/wire/arbitraries.ts'
import { HostileFrames, heapInUse } from '../../../../testing/wire/hostile-frames.ts'
import { ALPHA, BETA, FakePriest, GOD_URL, World } from '../world.ts'

jest.setTimeout(120_000)

const frames = new HostileFrames(sampled(godMessage.map((message) => joined(encodeGodMessage(message)))), chanceOf(5))

function read(frame: Uint8Array): GodMessage | null {
  try {
    return decodeGodMessage(frame)
  } catch {
    return null
  }
}

/**
 * The next frame of a stranger. After a hello that may be any. As the first frame a valid hello or command is left out:
 * without a secret god would rightly obey it.
 */
function nextFrame(isGreeted: boolean): Uint8Array {
  for (;;) {
    const frame = frames.next()
    const message = read(frame)
    if (message === null || (!isGreeted && message.type !== 'hello' && message.type !== 'command')) return frame
  }
}

/** @returns how many connections were closed, by code */
async function attack(world: World, hello: Uint8Array, count: number): Promise<Map<number, number>> {
  const network = () => world.network('stranger')
  const strangers = { network, url: GOD_URL, door: 'god', frames, next: nextFrame, hello: () => hello } as const
  const closed = await storm({ ...strangers, clock: world.clock }, count)
  await world.pass(5_000)
  return closed
}

test('after 50,000 bad frames from strangers god still answers, and uses no more memory than before', async () => {
  const world = new World()
  const downs = jest.fn(() => Promise.resolve())
  world.down = downs
  const god = world.god([ALPHA, BETA])
  await world.enter(god)
  const alpha = new FakePriest(world, ALPHA)
  await alpha.dial()
  // The strangers say that they are beta.
  const beta = new FakePriest(world, BETA)
  const hello = joined(encodeGodMessage(beta.hello()))

  await attack(world, hello, WARM_UP)
  const before = await heapInUse()
  world.told.length = 0
  const closed = await attack(world, hello, FRAMES)
  world.told.length = 0
  expect((await heapInUse()) - before).toBeLessThan(GROWTH_MAX)
  expect([...closed.keys()].filter((code) => !FAULTY.includes(code) && code !== 4007)).toEqual([])
  expect([...closed.values()].reduce((sum, each) => sum + each, 0)).toBeGreaterThan(CLOSED_MIN)
  expect(downs).not.toHaveBeenCalled()
  expect(alpha.closed).toBeNull()
  expect(god.connected).toEqual([ALPHA])

  await beta.dial()
  await world.pass(1_000)
  expect(god.status.state).toBe('founded')
  expect([alpha, beta].map(({ founding }) => founding?.parliament)).toEqual(Array(2).fill(alpha.founding?.parliament))
})
