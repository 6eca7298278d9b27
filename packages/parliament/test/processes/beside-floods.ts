import { once } from 'node:events'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Citizen } from '@paxon/citizen'
import type { ClientList, ParliamentError } from '@paxon/wire'
import { Cluster } from '../../../../testing/processes/cluster.js'
import { flood, stock } from '../../../../testing/processes/floods.js'

interface Floods {
  readonly kinds: readonly string[]
  readonly priests: number
  /** Of the leases that the quiet services must keep. */
  readonly ttlMs: number
  /** How long each of their reads may take. */
  readonly readMs: number
}

/** One parliament under `serve` for all floods. Each comes at the president, and at a follower if there is one. */
export function testFloods({ kinds, priests, ttlMs, readMs }: Floods): void {
  const cluster = new Cluster({ count: priests, spawn: { detached: true } })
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
      const options = { ttlMs, signal: stop.signal, onError }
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

  test.each(kinds)(
    'beside a flood of %s, quiet services keep what they have, and the flooder is named',
    async (kind) => {
      const flooder = await flood(cluster, kind, [...services.keys()], decree)
      let isListed = false
      const listing = cluster.json('clients', '--deadline', '20s').finally(() => {
        isListed = true
      })
      const keepsReading = async ([priest, service]: [string, Citizen]) => {
        for (; !isListed; await sleep(100))
          expect(await service.get(`web/${priest}`, { deadlineMs: readMs })).toMatchObject({ value: 'up' })
      }
      const [list] = await Promise.all([listing, ...[...services].map(keepsReading)]).finally(() => flooder.stop())
      expect({ faults, terms }).toEqual({ faults: [], terms: services.size })
      // The earlier flooders and the writer of the keys have left, and what they did is still recent.
      const earlier = ['stock', ...kinds.slice(0, kinds.indexOf(kind)).map((each) => `flood of ${each}`)]
      const names = (list as unknown as ClientList).clients.map(({ name }) => `${name}`)
      expect(names.find((name) => !earlier.includes(name))).toBe(`flood of ${kind}`)
    },
  )
}
