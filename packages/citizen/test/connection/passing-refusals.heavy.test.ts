import type { Citizen } from '@paxon/citizen'
import { citizenOf, settled } from '../../../../testing/citizen/citizen.ts'
import { RightsIsland, SECRET, secretOf } from '../../../../testing/citizen/rights-island.ts'
import type { Host } from '../../../../testing/priest/host.ts'

const PATIENT = { deadlineMs: 60_000 }

let citizen: Citizen
afterEach(() => citizen.close())

/** A client at a follower, which knows all three priests. */
async function setUp() {
  const island = await RightsIsland.with({})
  const { follower } = island
  const others = island.names.map((name) => island.host(name)).filter((host) => host !== follower)
  const all = [follower, ...others]
  const names = all.map(({ name }) => name)
  citizen = citizenOf(island, names, { secret: SECRET })
  await settled(island, citizen.get('k'))
  const restart = (hosts: readonly Host[], secret: string) => {
    for (const host of hosts) host.kill()
    for (const host of hosts) void host.start({ secret })
  }
  const loseMajority = () => {
    for (const host of others) host.kill()
  }
  /** Restarts the follower with a wrong secret, and after `ms` all priests with the right one. */
  const refuseFor = async (ms: number) => {
    restart([follower], secretOf('nobody'))
    await island.pass(ms)
    restart(all, SECRET)
  }
  return { island, loseMajority, refuseFor }
}

test('a read that waits for a voiding is retried until its own deadline', async () => {
  const { island, loseMajority, refuseFor } = await setUp()
  await settled(island, citizen.put('k', 'v'))
  loseMajority()
  const stop = new AbortController()
  const unanswered = citizen.put('other', 'v', { signal: stop.signal })
  await island.pass(1)
  stop.abort()
  await expect(unanswered).rejects.toMatchObject({ outcome: 'unknown' })
  const read = citizen.get('k', PATIENT).catch((error) => error)
  await island.pass(500)
  await refuseFor(11_000)
  expect(await settled(island, read)).toMatchObject({ value: 'v' })
})

test('a write that waits for a session is retried until its own deadline', async () => {
  const { island, loseMajority, refuseFor } = await setUp()
  // After this time, the client no longer takes the session that its priest has offered.
  await island.pass(10_000)
  loseMajority()
  citizen.put('hasty', 'v', { deadlineMs: 2_000 }).catch(() => {})
  await island.pass(200)
  const write = citizen.put('k', 'v', PATIENT).catch((error) => error)
  await refuseFor(3_000)
  expect(await settled(island, write)).toHaveProperty('decree')
})

test('a consumer goes on although a priest briefly refuses it just as its read times out in an outage', async () => {
  const { island, loseMajority, refuseFor } = await setUp()
  let [runs, isHandled] = [0, false]
  const handle: Parameters<Citizen['consume']>[2] = async (_, tx) => {
    if (++runs === 1) loseMajority()
    await tx.get('total')
    isHandled = true
  }
  const errors: string[] = []
  const options = { ttlMs: 60_000, onError: ({ code }: { code: string }) => errors.push(code) }
  citizen.consume('sums', { prefix: 'in/' }, handle, options).catch(() => {})
  await settled(island, citizen.put('in/1', 'v'))
  await island.until(() => runs > 0)
  await island.pass(8_000)
  await refuseFor(3_000)
  await island.until(() => isHandled)
  expect(errors).toEqual(['UNREACHABLE'])
})
