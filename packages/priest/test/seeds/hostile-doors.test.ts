import { MemoryNetwork } from '@paxon/messenger'
import { nameOf } from '@paxon/synod'
import { decodePeerFrame, encodeHello, encodePeerFrame, encodeRequests } from '@paxon/wire'
import * as fc from 'fast-check'
import {
  CLOSED_MIN,
  FAULTY,
  FRAMES,
  GROWTH_MAX,
  type Storm,
  storm,
  WARM_UP,
} from '../../../../testing/messenger/storm.ts'
import { drawer, PORT } from '../../../../testing/priest/host.ts'
import { Island } from '../../../../testing/priest/island.ts'
import { sampled } from '../../../../testing/property-tests.ts'
import { joined, peerFrame, peerHello, request } from '../../../../testing/wire/arbitraries.ts'
import { HostileFrames, heapInUse } from '../../../../testing/wire/hostile-frames.ts'

jest.setTimeout(120_000)

/** A parliament of one priest, and the number of faults that it has logged. */
async function lonely(): Promise<{ island: Island; faults: () => number }> {
  let faults = 0
  const count = ({ event, count: more }: Readonly<Record<string, unknown>>) => {
    if (event === 'fault') faults += typeof more === 'number' ? more : 1
  }
  const island = new Island('alpha')
  island.god()
  void island.host('alpha').start({ log: { debug: count, info: count, warn: count, error: count } })
  await island.until(() => island.host('alpha').status.president !== null)
  return { island, faults: () => faults }
}

type Attack = Pick<Storm, 'door' | 'frames' | 'next' | 'hello'>

/** @returns how many connections were closed, by code */
async function attack(island: Island, strangers: Attack, count: number): Promise<Map<number, number>> {
  const network = () => new MemoryNetwork(island.hub, 'stranger')
  const closed = await storm({ ...strangers, network, url: `ws://alpha:${PORT}`, clock: island.clock }, count)
  // Repeated faults are logged every 10 s with their count.
  for (let ms = 0; ms <= 10_100; ms += 25) {
    island.clock.advance(25)
    await new Promise((resolve) => setImmediate(resolve))
  }
  return closed
}

const chance = drawer(11)
const [aHello] = sampled(peerHello, 1)

const asked = new HostileFrames(
  sampled(fc.array(request, { minLength: 1, maxLength: 3 }).map((all) => joined(encodeRequests(all)))),
  chance,
)
const said = new HostileFrames(
  sampled(
    fc.oneof(
      peerFrame.map((frame) => joined(encodePeerFrame(frame))),
      peerHello.map((hello) => joined(encodeHello(hello))),
    ),
  ),
  chance,
)

const ATTACKS: readonly Attack[] = [
  {
    door: 'citizen',
    frames: asked,
    next: () => asked.next(),
    hello: () => joined(encodeRequests([{ type: 'hello', versions: [5, 5], parliament: null, seen: 0 }])),
  },
  {
    door: 'peer',
    frames: said,
    // Before the hello any frame. After it only frames that cannot be decoded, since a connected peer is trusted.
    next: (isGreeted) => {
      for (;;) {
        const frame = said.next()
        if (!isGreeted || !isPeerFrame(frame)) return frame
      }
    },
    hello: () => {
      if (aHello === undefined) throw new Error('no hello was drawn')
      const law = { name: 'key-value', version: 1 }
      return joined(
        encodeHello({ ...aHello, name: nameOf('omega'), versions: [1, 1], founding: null, law, remembers: [] }),
      )
    },
  },
]

function isPeerFrame(frame: Uint8Array): boolean {
  try {
    decodePeerFrame(frame)
    return true
  } catch {
    return false
  }
}

test.each(ATTACKS)(
  'after 50,000 malicious frames at the door $door the priest still answers, and holds no more memory than before',
  async (attacked) => {
    const { island, faults } = await lonely()
    await attack(island, attacked, WARM_UP)
    const before = await heapInUse()
    const counted = faults()
    const closed = await attack(island, attacked, FRAMES)
    expect((await heapInUse()) - before).toBeLessThan(GROWTH_MAX)

    const alpha = island.host('alpha')
    expect(alpha.isUp).toBe(true)
    expect(alpha.note.stopped).toBeNull()
    const codes = [...closed.keys()]
    expect(codes.filter((code) => !FAULTY.includes(code))).toEqual([])
    const total = [...closed.values()].reduce((sum, each) => sum + each, 0)
    expect(total).toBeGreaterThan(CLOSED_MIN)
    expect(faults() - counted).toBe(total)

    const citizen = island.greeting('alpha')
    const session = await citizen.session()
    expect(session).toBeGreaterThan(0)
    expect(({} as { all?: unknown; type?: unknown }).all).toBeUndefined()
  },
)
