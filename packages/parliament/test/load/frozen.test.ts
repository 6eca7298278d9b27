import type { Citizen } from '@paxon/citizen'
import { citizenOf, failure, said, settled } from '../../../../testing/citizen/citizen.ts'
import type { Host } from '../../../../testing/priest/host.ts'
import { Island } from '../../../../testing/priest/island.ts'

/** Priests that are frozen or cut off say nothing, and their connections stay open. */

const NAMES = ['alpha', 'beta', 'gamma'] as const
let island: Island
beforeEach(async () => {
  island = await Island.founded(...NAMES)
})

const running = (not: Host) => NAMES.map((name) => island.host(name)).filter((host) => host !== not)
const first = (host: Host) => [host, ...running(host)].map(({ name }) => name)

function isolate({ name }: Host, act: 'cut' | 'mend' = 'cut'): void {
  for (const other of island.names) {
    island.hub[act](name, other)
    island.hub[act](other, name)
  }
}

async function timed(call: () => Promise<unknown>): Promise<number> {
  const since = island.clock.now()
  await settled(island, call())
  return island.clock.now() - since
}

const statusesAskedOf = async ({ priest }: Host) =>
  Number(/paxon_requests_total{kind="status"} (\d+)/.exec(await priest.metrics())?.[1])

test('a frozen president delays 64 writes by less than a second, 15 times, and each write counts once', async () => {
  const citizens = [citizenOf(island, NAMES, { learn: true }), citizenOf(island, first(island.follower))]
  const count = () => Promise.all(citizens.flatMap((one) => Array.from({ length: 32 }, () => one.increment('n'))))
  const delays: number[] = []
  for (let round = 0; round < 15; round++) {
    await settled(island, count())
    await island.pass(50)
    const { president } = island
    president.freeze()
    delays.push(await timed(count))
    await island.pass(1_200)
    president.thaw()
    await island.until(() => president.status.president !== null && president.status.president !== president.name)
  }
  expect(delays.toSorted((a, b) => a - b)[7]).toBeLessThan(1_000)
  expect(Math.max(...delays)).toBeLessThan(2_000)
  expect(await settled(island, citizenOf(island, NAMES).get('n'))).toMatchObject({ value: `${15 * 2 * 64}` })
})

describe.each<[string, (host: Host) => void]>([
  ['frozen', (host) => host.freeze()],
  ['cut off', isolate],
])('a priest that is %s', (_, fault) => {
  test('and presided is not the next one that a citizen at a follower tries', async () => {
    const { president, follower } = island
    const third = running(president).filter((host) => host !== follower)
    const citizen = citizenOf(
      island,
      [follower, president, ...third].map(({ name }) => name),
    )
    await settled(island, citizen.put('k', '1'))
    fault(president)
    expect(await timed(() => citizen.put('k', '2'))).toBeLessThan(1_000)
  })

  test('and presided costs no holder a lock of 3 s, in any phase of its renewals', async () => {
    const victim = island.president
    const others = running(victim).map(({ name }) => name)
    const signals: AbortSignal[] = []
    for (let phase = 0; phase < 6; phase++) {
      for (const place of [0, 1]) {
        const citizen = citizenOf(island, others.toSpliced(place, 0, victim.name), { learn: phase % 2 === place })
        signals.push((await settled(island, citizen.acquire(`${phase}/${place}`, { ttlMs: 3_000 }))).signal)
      }
      await island.pass(140)
    }
    fault(victim)
    await island.pass(3_000)
    expect(signals.map(({ aborted }) => aborted)).toEqual(Array(12).fill(false))
  })
})

test('a citizen whose followers are all cut off gets to the president after all', async () => {
  island = await Island.founded(...NAMES, 'delta', 'epsilon')
  const { president } = island
  const followers = running(president).slice(0, 2)
  const names: string[] = followers.map(({ name }) => name)
  const citizen = citizenOf(island, names.toSpliced(1, 0, president.name))
  await settled(island, citizen.put('k', '1'))
  for (const follower of followers) isolate(follower)
  expect(await settled(island, citizen.get('k'))).toMatchObject({ by: president.name })
})

test('a frozen follower delays the calls that go through it by half a second', async () => {
  const { follower } = island
  const citizen = citizenOf(island, first(follower))
  await settled(island, citizen.put('k', '1'))
  follower.freeze()
  expect(await timed(() => citizen.put('k', '2'))).toBeLessThan(500)
})

test('a frozen follower delays a citizen no longer because that was slow when it connected', async () => {
  const { follower } = island
  const citizen = citizenOf(island, first(follower))
  island.delayMs = (from, to) => (from === 'citizen' || to === 'citizen' ? 150 : 0)
  await settled(island, citizen.get('k'))
  island.delayMs = () => 0
  await settled(island, citizen.put('k', '1'))
  expect((await settled(island, citizen.status())).name).toBe(follower.name)
  follower.freeze()
  expect(await timed(() => citizen.put('k', '2'))).toBeLessThan(500)
})

test('a lock of 3 s survives 1.65 s without answers, in any phase of its renewals', async () => {
  const { president } = island
  const signals: AbortSignal[] = []
  for (let phase = 0; phase < 9; phase++) {
    const citizen = citizenOf(island, [president.name])
    signals.push((await settled(island, citizen.acquire(`${phase}`, { ttlMs: 3_000 }))).signal)
    await island.pass(100)
  }
  island.hub.cut(president.name, 'citizen')
  await island.pass(1_650)
  island.hub.mend(president.name, 'citizen')
  await island.pass(3_000)
  expect(signals.map(({ aborted }) => aborted)).toEqual(Array(9).fill(false))
})

test('a write that has gone to a second priest is doubtful, since the first may wake up and propose it', async () => {
  const { president, follower } = island
  const citizen = citizenOf(island, [president.name, follower.name])
  await settled(island, citizen.put('k', '1'))
  president.freeze()
  isolate(follower)
  expect(await failure(island, citizen.put('k', '2', { deadlineMs: 1_400 }))).toEqual(
    said('OUTCOME_UNKNOWN', 'unknown'),
  )
})

test('a priest that answers for its status keeps the calls, however slow its disk is', async () => {
  const { president } = island
  const citizen = citizenOf(island, first(president))
  await settled(island, citizen.put('k', '1'))
  for (const name of NAMES) island.host(name).disk.hang()
  const put = citizen.put('k', '2')
  await island.pass(280)
  expect(await statusesAskedOf(president)).toBe(1)
  await island.pass(200)
  for (const other of running(president)) expect(await other.priest.metrics()).toContain('paxon_citizens 0')
  for (const name of NAMES) island.host(name).disk.release()
  await settled(island, put)
  const asked = await statusesAskedOf(president)
  await island.pass(1_000)
  expect(await statusesAskedOf(president)).toBe(asked)
})

test('after false alarms a citizen waits longer, so it does not send everything twice', async () => {
  const citizen = citizenOf(island, first(island.president), { learn: true })
  await settled(island, citizen.put('k', '0'))
  const executions: number[] = []
  for (let round = 0; round < 4; round++) {
    const { president } = island
    const before = president.status.applied
    island.hub.cut('citizen', president.name)
    const put = citizen.put('k', `${round}`)
    await island.pass(500)
    island.hub.mend('citizen', president.name)
    await settled(island, put)
    await island.pass(600)
    executions.push(president.status.applied - before)
    await settled(island, citizen.get('k'))
    await island.pass(50)
  }
  expect(executions).toEqual([2, 1, 1, 1])
})

test('a priest is not left while a large frame may be on its way to it', async () => {
  const { president } = island
  const citizen = citizenOf(island, first(president))
  await settled(island, citizen.put('k', '1'))
  const before = president.status.applied
  island.delayMs = (from, _, bytes) => (from === 'citizen' ? bytes / 125 : 0)
  await settled(island, citizen.put('k', 'x'.repeat(100_000)))
  await island.pass(1_000)
  expect(president.status.applied).toBe(before + 1)
})

describe('a watch', () => {
  async function watching(citizen: Citizen): Promise<(string | null)[]> {
    const values: (string | null)[] = []
    void (async () => {
      for await (const event of citizen.watch({ key: 'k' })) {
        if (event.kind === 'state') values.push('state')
        if (event.kind === 'change') values.push(...event.changes.map(({ value }) => value))
      }
    })()
    await island.until(() => values.length > 0)
    return values
  }

  test.each<[string, (host: Host) => void]>([
    ['frozen', (host) => host.freeze()],
    ['cut off', isolate],
  ])('at a priest that is %s goes on within 3 s', async (_, fault) => {
    const { follower, president } = island
    const values = await watching(citizenOf(island, first(follower)))
    // The others keep the changes, as they do while anybody watches there.
    for (const { name } of running(follower)) await watching(citizenOf(island, [name]))
    await island.pass(900)
    fault(follower)
    await settled(island, citizenOf(island, [president.name]).put('k', 'after'))
    await island.until(() => values.length > 1, 3_000)
    expect(values).toEqual(['state', 'after'])
  })

  test('stays with its priest while no other one hears a president either', async () => {
    const { follower } = island
    await watching(citizenOf(island, first(follower)))
    for (const name of NAMES) isolate(island.host(name))
    await island.pass(6_500)
    for (const other of running(follower))
      expect(await other.priest.metrics()).toContain('paxon_requests_total{kind="watch"} 0')
    expect(await follower.priest.metrics()).toContain('paxon_watches 1')
  })
})
