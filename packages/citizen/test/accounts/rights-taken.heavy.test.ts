import type { Citizen } from '@paxon/citizen'
import { renewQuestion } from '@paxon/law'
import { textOf } from '@paxon/wire'
import { failure, said, settled } from '../../../../testing/citizen/citizen.ts'
import { RightsIsland } from '../../../../testing/citizen/rights-island.ts'

/** What becomes of the locks and keys that a service has under a prefix when that prefix is taken from it. */

const ttlMs = 2_000
const KEPT = ['a/', 'billing/', 'z/', '\u{1f600}/']

describe.each(['president', 'follower'] as const)('at the %s', (at) => {
  let island: RightsIsland
  let service: Citizen
  let operator: Citizen
  beforeEach(async () => {
    island = await RightsIsland.with({ billing: { write: [...KEPT, 'jobs/'] } })
    service = island.as('billing', island[at])
    operator = island.as('shared')
  })
  afterEach(() => island.closeCitizens())

  const takeJobs = () => island.setRights({ billing: { read: ['jobs/'], write: KEPT } })
  const acquire = async (name: string, citizen = service, ms = ttlMs) => {
    const held = await settled(island, citizen.acquire(name, { ttlMs: ms }))
    if (held === null) throw new Error(`${name} is locked`)
    return held
  }
  const isHeld = async (name: string) => (await settled(island, operator.lockStatus(name))).holders.length > 0

  test('it is told and loses its lock within the TTL, and keeps a lease that has nothing there', async () => {
    const [lost, kept] = [await acquire('jobs/a'), await acquire('billing/a', service, ttlMs + 1)]
    takeJobs()
    await island.pass(ttlMs / 2)
    expect([lost.signal.reason?.code, await isHeld('jobs/a')]).toEqual(['LEASE_ENDED', true])
    await island.pass(ttlMs / 2 + 100)
    expect([await isHeld('jobs/a'), await isHeld('billing/a'), kept.signal.aborted]).toEqual([false, true, false])
    expect(await settled(island, lost.release())).toBe(false)
  })

  test('it can still give a lock back, and then keeps the others of that lease', async () => {
    const [given, kept] = [await acquire('jobs/a'), await acquire('billing/a')]
    takeJobs()
    expect([await settled(island, given.release()), await isHeld('jobs/a')]).toEqual([true, false])
    await island.pass(2 * ttlMs)
    expect([kept.signal.aborted, await isHeld('billing/a')]).toEqual([false, true])
  })

  test('it does not get a lock that it waited for', async () => {
    const before = await acquire('jobs/a', operator)
    const waited = service.acquire('jobs/a', { ttlMs })
    await island.pass(100)
    takeJobs()
    await settled(island, before.release())
    expect(await failure(island, waited)).toEqual(said('FORBIDDEN', 'none'))
    expect(await isHeld('jobs/a')).toBe(false)
  })

  test('a lease ends if one of its keys lies there, even if a raw client goes on renewing it', async () => {
    const [lost, kept] = await settled(island, Promise.all([service.lease({ ttlMs }), service.lease({ ttlMs })]))
    const keys = KEPT.flatMap((prefix) => [prefix, `${prefix}\u{10ffff}`])
    const puts = [lost, kept].flatMap((lease) => keys.map((key) => service.put(`${key}${lease.id}`, '', { lease })))
    await settled(island, Promise.all([...puts, service.put('jobs/a', '', { lease: lost })]))
    service.close()
    await island.until(() => island[at].status.applied === island.president.status.applied)
    takeJobs()
    const older = island.rawAs('billing', island[at])
    const body = renewQuestion([lost.id, kept.id])
    for (let ms = 0; ms <= ttlMs; ms += 200) {
      const reply = await older.reply(older.ask({ type: 'inquiry', level: 'linearizable', seen: 0, left: 1_000, body }))
      expect('body' in reply && JSON.parse(textOf(reply.body))).toEqual({
        leases: [null, { lease: kept.id, locks: [] }],
      })
      await island.pass(200)
    }
    expect(island.president.status.store?.keys).toBe(keys.length)
  })

  test('without its entry it cannot give a lock back, is told so, and loses all within the TTL', async () => {
    const [given, other] = [await acquire('jobs/a'), await acquire('billing/a')]
    island.setRights({})
    expect(await settled(island, given.release())).toBe(false)
    await island.pass(ttlMs + 100)
    expect([other.signal.aborted, await isHeld('jobs/a'), await isHeld('billing/a')]).toEqual([true, false, false])
  })
})
