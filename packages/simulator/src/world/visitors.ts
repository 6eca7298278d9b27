import { AuthenticatedNetwork, MemoryNetwork, nodeMac } from '@paxon/messenger'
import { birthOf, nameOf } from '@paxon/synod'
import { CLOSE, encodeGodMessage, GOD_FRAME_BYTES_MAX, type GodHello, PEER_VERSIONS } from '@paxon/wire'
import type { Plan } from '../faults/plan.ts'
import type { Chance } from './chance.ts'
import type { Links } from './link-delays.ts'
import { SimulatedProcess } from './process.ts'
import type { Scheduler } from './scheduler.ts'

const HOST = 'visitors'
/** The time between the connections of two transient priests to god. */
const APART_MS = 3
const DIAL_MS = 3_000

/**
 * Simulates transient priests that register their addresses with god (the supervisor) and never return. They stand in
 * for the many names that a god meets over the years.
 */
export function sendVisitors(
  { plan, scheduler, links }: { readonly plan: Plan; readonly scheduler: Scheduler; readonly links: Links },
  { god, port }: { readonly god: string; readonly port: number },
  chance: Chance,
): void {
  const { rollChanges, secret } = plan
  if (rollChanges === null || rollChanges.visitors === 0) return
  const { clock } = new SimulatedProcess(scheduler, 1, 0)
  const options = { secret, clock, randomHex: chance.hex, mac: nodeMac }
  const network = new AuthenticatedNetwork(new MemoryNetwork(links.hub, HOST), options)
  const dial = { url: god, door: 'god', timeoutMs: DIAL_MS, maxFrameBytes: GOD_FRAME_BYTES_MAX } as const
  for (let i = 1; i <= rollChanges.visitors; i++) {
    const host = rollChanges.reusesAddresses ? chance.pick(rollChanges.spares).name : `gone-${i}`
    const hello = helloOf(`visitor-${i}`, chance.hex(8), `ws://${host}:${port}`)
    clock.after(i * APART_MS, () =>
      network.dial(dial, (connection) => {
        connection?.send(encodeGodMessage(hello))
        connection?.close(CLOSE.GOING, 'this priest leaves')
      }),
    )
  }
}

const helloOf = (name: string, birth: string, url: string): GodHello => ({
  type: 'hello',
  versions: [...PEER_VERSIONS],
  name: nameOf(name),
  incarnation: 1,
  birth: birthOf(birth),
  seated: false,
  empty: true,
  founding: null,
  voted: null,
  law: { name: 'key-value', version: 1 },
  address: { peer: url, citizens: url },
  pid: 1,
})
