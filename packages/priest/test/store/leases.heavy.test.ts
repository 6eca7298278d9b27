import { Citizen, type ParliamentError } from '@paxon/citizen'
import { decodeEnvelope } from '@paxon/law'
import { readLedger } from '@paxon/ledger'
import { MemoryNetwork } from '@paxon/messenger'
import { President } from '../../../../testing/internals.ts'
import type { Host } from '../../../../testing/priest/host.ts'
import { Island } from '../../../../testing/priest/island.ts'

const TTL_MS = 2_000
const GOATS = 'the goats'

interface Locked {
  readonly token: number | null
  readonly waiting?: number
}
interface Renewed {
  readonly leases: readonly ({ readonly lease: number; readonly locks: readonly Locked[] } | null)[]
}

/** A citizen that gives the law its operations and questions as JSON. */
class Holder {
  readonly citizen: Citizen
  private readonly island: Island

  constructor(island: Island, ...names: string[]) {
    this.island = island
    const network = new MemoryNetwork(island.hub, 'citizen')
    const at = names.map((name) => island.host(name).url)
    this.citizen = new Citizen({ network, clock: island.clock, chance: () => 0, at, learn: false })
  }

  async propose<Answer>(operation: object): Promise<Answer> {
    return await this.answer(this.citizen.propose(bytesOf(operation)))
  }

  async lease(): Promise<number> {
    return (await this.propose<{ lease: number }>({ op: 'lease', ttl: TTL_MS })).lease
  }

  async lock(lease: number, value = ''): Promise<Locked> {
    return await this.propose({ op: 'lock', lock: GOATS, lease, permits: 1, value, wait: true })
  }

  async renew(...leases: number[]): Promise<Renewed['leases']> {
    return (await this.answer<Renewed>(this.citizen.inquire(bytesOf({ renew: leases })))).leases
  }

  /** Renews these leases for so long. */
  async keep(ms: number, ...leases: number[]): Promise<void> {
    for (let left = ms; left > 0; left -= TTL_MS / 4) {
      await this.island.pass(Math.min(left, TTL_MS / 4))
      expect(await this.renew(...leases)).toEqual(leases.map((lease) => expect.objectContaining({ lease })))
    }
  }

  private async answer<Answer>(call: Promise<{ readonly answer: Uint8Array }>): Promise<Answer> {
    let isSettled = false
    const settle = () => {
      isSettled = true
    }
    call.then(settle, settle)
    await this.island.until(() => isSettled, 20_000)
    return JSON.parse(new TextDecoder().decode((await call).answer)) as Answer
  }
}

const bytesOf = (json: object): Uint8Array => new TextEncoder().encode(JSON.stringify(json))

afterEach(() => jest.restoreAllMocks())

const parliament = (): Promise<Island> => Island.founded('alpha', 'beta', 'gamma')

/** Kills the president. @returns the next one, once those that are up agree on it */
async function successorOf(island: Island, president: Host): Promise<Host> {
  president.kill()
  const others = island.names.map((name) => island.host(name)).filter((host) => host.isUp)
  const heard = () => new Set(others.map(({ status }) => status.president))
  await island.until(() => heard().size === 1 && !heard().has(null) && !heard().has(president.name))
  return island.president
}

test('a lease lives while it is renewed, at any priest, and then ends with its keys and locks', async () => {
  const island = await parliament()
  const [ada, bob] = [new Holder(island, island.follower.name), new Holder(island, island.president.name)]
  const [hers, his] = [await ada.lease(), await bob.lease()]
  const { token } = await ada.lock(hers, 'ada')
  expect(token).toBeGreaterThan(his)
  expect(await bob.lock(his, 'bob')).toEqual({ token: null, waiting: 1 })
  await ada.propose({ op: 'put', key: 'nodes/ada', value: 'here', lease: hers })
  for (let i = 0; i < 6; i++) {
    await ada.keep(TTL_MS / 2, hers)
    expect(await bob.renew(his)).toEqual([{ lease: his, locks: [] }])
  }
  await bob.keep(TTL_MS + 200, his)
  expect(await ada.renew(hers, his)).toMatchObject([null, { lease: his, locks: [{ lock: GOATS }] }])
  const [renewed] = await bob.renew(his)
  expect(renewed?.locks[0]?.token).toBeGreaterThan(token ?? 0)
  const got = ada.citizen.get('nodes/ada')
  await island.pass(100)
  expect(await got).toMatchObject({ value: null })
  for (const { citizen } of [ada, bob]) citizen.close()
})

test('without leases a parliament writes nothing for them, also after a change of president', async () => {
  const island = await parliament()
  const ada = new Holder(island, ...island.names)
  await ada.propose({ op: 'put', key: GOATS, value: 'brown' })
  const { passed } = island.president.status
  await island.pass(5_000)
  expect(island.president.status.passed).toBe(passed)
  await successorOf(island, island.president)
  await island.pass(3_000)
  // The new president passes one olive-day.
  expect(island.president.status.passed).toBe(passed + 1)
  ada.citizen.close()
})

test.each(['local', 'at-least', 'decree'] as const)('a renewal at level %s is refused', async (level) => {
  const island = await parliament()
  const { citizen } = new Holder(island, island.follower.name)
  const options = level === 'at-least' ? { level, atLeast: 1 } : { level }
  const error = citizen.inquire(bytesOf({ renew: [1] }), options).catch((why: unknown) => why)
  await island.pass(200)
  expect(await error).toMatchObject({ code: 'BAD_REQUEST', outcome: 'none' })
  citizen.close()
})

test('a new president gives each lease its whole TTL again, and its owner keeps it', async () => {
  const island = await parliament()
  const ada = new Holder(island, ...island.names)
  const bob = new Holder(island, ...island.names)
  const [hers, his] = [await ada.lease(), await bob.lease()]
  await ada.keep(TTL_MS - 200, hers)
  await successorOf(island, island.president)
  await ada.keep(TTL_MS - 200, hers)
  expect(await ada.renew(hers)).not.toContain(null)
  // Nobody has renewed his lease since it began.
  await ada.keep(600, hers)
  expect(await bob.renew(his)).toEqual([null])
  for (const { citizen } of [ada, bob]) citizen.close()
})

test('a president that is cut off renews nothing, even if it does not resign', async () => {
  const island = await parliament()
  jest.spyOn(President.prototype, 'resign').mockReturnValue()
  const before = island.president
  const [ada, bob] = [new Holder(island, before.name), new Holder(island, island.follower.name)]
  const lease = await ada.lease()
  expect(await ada.renew(lease)).toEqual([{ lease, locks: [] }])
  for (const name of island.names) {
    island.hub.cut(name, before.name)
    island.hub.cut(before.name, name)
  }
  const outcomes: string[] = []
  for (let i = 0; i < 10; i++) {
    ada.citizen.inquire(bytesOf({ renew: [lease] }), { deadlineMs: 500 }).then(
      () => outcomes.push('renewed'),
      ({ code }: ParliamentError) => outcomes.push(code),
    )
    await island.pass(400)
  }
  expect(before.status.president).toBe(before.name)
  expect(new Set(outcomes)).toEqual(new Set(['NO_MAJORITY']))
  expect(await bob.renew(lease)).toEqual([null])
  for (const { citizen } of [ada, bob]) citizen.close()
})

test('the end of a lease that a failed president has proposed passes later, and changes nothing', async () => {
  const island = await parliament()
  const first = island.president
  const others = island.names.filter((name) => name !== first.name)
  const [ada, bob] = [new Holder(island, ...others), new Holder(island, first.name)]
  const lease = await ada.lease()
  await bob.propose({ op: 'put', key: GOATS, value: 'brown' })
  await island.pass(TTL_MS - 200)
  // From here on the first president reaches nobody. It proposes some puts, and then the end of the lease.
  const repairs = others.map((name) => island.hub.blackhole(name, first.name))
  for (let i = 0; i < 20; i++) void bob.citizen.put(`k${i}`, 'lost').catch(() => {})
  await island.pass(400)
  bob.citizen.close()
  const second = await successorOf(island, first)
  for (const repair of repairs) repair()
  expect(await ada.renew(lease)).toEqual([{ lease, locks: [] }])
  void first.start()
  await island.until(() => first.status.president === second.name)
  const third = await successorOf(island, second)
  expect(await ada.renew(lease)).toEqual([{ lease, locks: [] }])
  // B3 bound the third president to what only the ledger of the first one had.
  const decrees = readLedger(third.disk, `island/${third.name}`)?.decrees() ?? []
  const kinds = Array.from(decrees, ({ decree }) => decodeEnvelope(decree)?.kind)
  expect(kinds.filter((kind) => kind === 'presides' || kind === 'expire')).toEqual([
    'presides',
    'presides',
    'expire',
    'presides',
  ])
  ada.citizen.close()
})
