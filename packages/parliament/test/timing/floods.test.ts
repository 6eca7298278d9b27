import { once } from 'node:events'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Citizen } from '@paxon/citizen'
import type { ClientList, ParliamentError } from '@paxon/wire'
import { Cluster } from '../../../../testing/processes/cluster.js'
import { FLOODS, flood, stock } from '../../../../testing/processes/floods.js'

/** One parliament under `serve` bears all floods. Each comes at the president, and at a follower. */

/** The quiet services must keep leases with this time to live. */
const TTL_MS = 8_000
/** A read that waits behind the flood takes far longer than this, and one that does not takes a small part of it. */
const READ_MS = 4_000

const cluster = new Cluster({ count: 3, spawn: { detached: true } })
const stop = new AbortController()
const faults: string[] = []
const services = new Map<string, Citizen>()
let terms = 0
let decree: number

beforeAll(async () => {
  await cluster.start()
  decree = await stock(cluster)
  const president = await cluster.president()
  for (const priest of [president, ...cluster.names.filter((name) => name !== president).slice(0, 1)]) {
    const service = cluster.citizen(priest, { name: `quiet at ${priest}` })
    const onError = ({ code }: ParliamentError) => faults.push(`${code} at ${priest}`)
    const options = { ttlMs: TTL_MS, signal: stop.signal, onError }
    await service.register(`web/${priest}`, 'up', options)
    await new Promise((leads, fails) => {
      const work = ({ signal }: { signal: AbortSignal }) => {
        leads(++terms)
        return once(signal, 'abort')
      }
      service.lead(`planner/${priest}`, work, options).catch(fails)
    })
    services.set(priest, service)
  }
})
afterAll(() => {
  stop.abort()
  return cluster.remove()
})

test.each(FLOODS)(
  'beside a flood of %s, quiet services keep what they have, and the flooder is named',
  async (kind) => {
    const flooder = await flood(cluster, kind, [...services.keys()], decree)
    let isListed = false
    const listing = cluster.json('clients', '--deadline', '20s').finally(() => {
      isListed = true
    })
    const keepsReading = async ([priest, service]: [string, Citizen]) => {
      for (; !isListed; await sleep(100))
        expect(await service.get(`web/${priest}`, { deadlineMs: READ_MS })).toMatchObject({ value: 'up' })
    }
    const [list] = await Promise.all([listing, ...[...services].map(keepsReading)]).finally(() => flooder.stop())
    expect({ faults, terms }).toEqual({ faults: [], terms: services.size })
    // The earlier flooders and the writer of the keys have left, and what they did is still recent.
    const earlier = ['stock', ...FLOODS.slice(0, FLOODS.indexOf(kind)).map((each) => `flood of ${each}`)]
    const names = (list as unknown as ClientList).clients.map(({ name }) => `${name}`)
    expect(names.find((name) => !earlier.includes(name))).toBe(`flood of ${kind}`)
  },
)
