import { ALPHA_DEFAULT } from '@paxon/synod'
import { Host } from '../../../../testing/priest/host.ts'
import { Island } from '../../../../testing/priest/island.ts'
import { TestGod } from '../../../../testing/priest/test-god.ts'

/** A citizen that always has eight requests for a session under way, and fails on any error. */
function busy(island: Island, host: Host): { readonly go: () => void; readonly answered: () => number } {
  const citizen = island.greeting(host.name)
  const open = new Set<number>()
  let answered = 0
  const go = () => {
    for (const reply of citizen.replies.splice(0)) {
      if (!('id' in reply && open.delete(reply.id))) continue
      if (reply.type === 'answer') answered += 1
      else throw new Error(`a petition failed: ${JSON.stringify(reply)}`)
    }
    while (open.size < 8) open.add(citizen.ask({ type: 'session', left: 20_000 }))
  }
  return { go, answered: () => answered }
}

/** The states in which this host was seen, in order. */
function states(host: Host): { readonly seen: string[]; readonly look: () => void } {
  const seen: string[] = []
  const look = () => {
    const { state } = host.status
    if (seen.at(-1) !== state) seen.push(state)
  }
  return { seen, look }
}

const notIn = (island: Island, ...hosts: Host[]) =>
  island.names.map((name) => island.host(name)).filter((host) => !hosts.includes(host))

/** A founded parliament with the default alpha unless a test says otherwise. */
async function founded(names: readonly string[], alpha = ALPHA_DEFAULT): Promise<Island> {
  const island = new Island(...names)
  new TestGod(island, island.names, null, alpha)
  for (const name of names) void island.host(name).start()
  await island.until(() => names.every((name) => island.host(name).status.president !== null))
  return island
}

test('3.3.6: one of three loses its ledger under load: it learns, is readmitted and votes within 10 s, and no request fails', async () => {
  const island = await founded(['alpha', 'beta', 'gamma'])
  const { president, follower: wiped } = island
  const load = busy(island, president)
  const watch = states(wiped)
  wiped.kill()
  wiped.wipe()
  const lostAt = island.clock.now()
  void wiped.start()
  await island.until(() => {
    load.go()
    watch.look()
    return wiped.status.state === 'legislator'
  })
  // It is a learner, and sometimes behind, until it gets its seat, and never again afterwards.
  const since = watch.seen.findIndex((state) => state === 'readmitted' || state === 'legislator')
  // Its ledger is empty, and it lacks more decrees than a heartbeat brings.
  expect(watch.seen).toContain('catching up')
  expect(watch.seen.slice(0, since)).toContain('learner')
  expect(['legislator', 'readmitted,legislator']).toContain(watch.seen.slice(since).join())
  expect(wiped.log.filter((line) => /^readmitted/.test(line))).toHaveLength(1)
  expect(wiped.status).toMatchObject({ incarnation: 2, role: 'legislator', why: null })
  const [other] = notIn(island, wiped, president)
  other?.kill()
  const before = load.answered()
  await island.until(() => {
    load.go()
    return load.answered() > before + 16
  })
  expect(island.clock.now() - lostAt).toBeLessThan(10_000)
  expect(president.status.president).toBe(president.name)
})

// With the smaller alpha, more decrees pass between two heartbeats than fit into the window.
test.each([64, ALPHA_DEFAULT])(
  '3.3.6: two of five lose their ledgers, come back one after the other, and then both vote: alpha %i',
  async (alpha) => {
    const island = await founded(['alpha', 'beta', 'gamma', 'delta', 'epsilon'], alpha)
    const { president } = island
    const load = busy(island, president)
    const wiped = notIn(island, president).slice(0, 2)
    for (const host of wiped) {
      host.kill()
      host.wipe()
      void host.start()
    }
    await island.until(() => {
      load.go()
      return wiped.every((host) => host.status.state === 'legislator')
    })
    expect(wiped.map((host) => host.status.incarnation)).toEqual([2, 2])
    for (const host of notIn(island, president, ...wiped)) host.kill()
    const before = load.answered()
    await island.until(() => {
      load.go()
      return load.answered() > before + 16
    })
  },
)

test('without a majority a learner says that none can give it its seat back, and gets it as soon as there is one', async () => {
  const island = await Island.founded('alpha', 'beta', 'gamma')
  const { follower: wiped } = island
  const rest = notIn(island, wiped)
  for (const host of island.names.map((name) => island.host(name))) host.kill()
  wiped.wipe()
  void wiped.start()
  const [first, second] = rest
  void first?.start()
  await island.until(() => wiped.status.why?.includes('without a majority of the roll') === true)
  expect(wiped.status.role).toBe('learner')
  void second?.start()
  await island.until(() => wiped.status.state === 'legislator')
  expect(wiped.status.why).toBeNull()
})

/** Checks that decrees pass: a citizen of this host opens a session. */
const decree = async (island: Island, host: Host): Promise<number> => {
  const citizen = island.greeting(host.name)
  return await citizen.session()
}

test('a priest that has lost its ledger learns everything and does not vote, with and without a god', async () => {
  for (const god of [['ws://god:4700'], []]) {
    const island = await Island.founded('alpha', 'beta', 'gamma')
    const wiped = island.follower
    const other = island.names.find((name) => name !== wiped.name && name !== island.president.name) ?? ''
    wiped.kill()
    wiped.wipe()
    void wiped.start({ god })
    await island.until(() => wiped.status.why === 'its birth is not on the roll')
    await decree(island, island.president)
    await island.until(() => wiped.status.applied === island.president.status.applied)
    expect(wiped.status.role).toBe('learner')
    island.host(other).kill()
    await island.pass(200)
    const applied = wiped.status.applied
    const citizen = island.greeting(wiped.name)
    const id = citizen.ask({ type: 'session', left: 3_000 })
    expect(await citizen.reply(id)).toMatchObject({ type: 'error' })
    expect(wiped.status.applied).toBe(applied)
    expect(wiped.log.filter((line) => /^(stood|presides)/.test(line))).toEqual([])
  }
})

test('a peer notices that a ledger was put back from an old copy; it is opened under a new birth and readmitted', async () => {
  const island = await Island.founded('alpha', 'beta', 'gamma')
  const host = island.follower
  host.kill()
  const copy = host.copy()
  void host.start()
  await island.until(() => host.status.president !== null)
  for (let i = 0; i < 5; i++) await decree(island, host)
  // Its next answer to a heartbeat tells the peers how far its ledger has got.
  await island.pass(100)
  host.kill()
  await island.pass(100)
  host.restore(copy)
  void host.start()
  await island.until(() => host.log.some((line) => line.startsWith('in doubt:') && /copy/.test(line)))
  await island.until(() => host.status.state === 'legislator' && host.status.incarnation === 2)
  expect(host.log.filter((line) => line.startsWith('in doubt:'))).toHaveLength(1)
  const third = island.names.find((name) => name !== host.name && name !== island.president.name)
  island.host(third ?? '').kill()
  expect(await decree(island, host)).toBeGreaterThan(0)
})

/** Takes the ledger of this host away until an empty one has got its seat. @returns the files of the ledger */
const replaced = async (island: Island, host: Host, by = 2): Promise<ReadonlyMap<string, Uint8Array>> => {
  host.kill()
  const files = host.copy()
  host.wipe()
  void host.start()
  await island.until(() => host.status.state === 'legislator' && host.status.incarnation === by)
  return files
}

test('3.3.6: an intact ledger whose seat went to another one meanwhile is opened under a new birth, and its priest is readmitted', async () => {
  const island = await Island.founded('alpha', 'beta', 'gamma')
  const host = island.follower
  const files = await replaced(island, host)
  host.kill()
  await island.pass(100)
  host.restore(files)
  void host.start()
  await island.until(() => host.status.state === 'legislator' && host.status.incarnation === 3)
  expect(host.log.filter((line) => line.startsWith('in doubt:'))).toEqual([
    'in doubt: doubts its ledger, and stops voting: another ledger has its seat',
  ])
})

/** Puts back the ledger of a follower that got the seat and lost it again before it knew of either. */
const returned = async (island: Island): Promise<Host> => {
  const { president, follower: host } = island
  host.kill()
  host.wipe()
  void host.start()
  await island.until(() => president.log.some((line) => line.startsWith('readmits:')))
  const files = await replaced(island, host, 3)
  host.kill()
  await island.pass(100)
  host.restore(files)
  return host
}

test('3.3.6: the same holds for a ledger that got the seat and lost it before it knew of either', async () => {
  const island = await Island.founded('alpha', 'beta', 'gamma')
  const host = await returned(island)
  void host.start()
  await island.until(() => host.status.state === 'legislator' && host.status.incarnation === 4)
})

test('3.3.6: the same holds if it was killed after it had learnt of both, and before it had written that it had the seat', async () => {
  const island = await Island.founded('alpha', 'beta', 'gamma')
  const host = await returned(island)
  const { passed } = island.president.status
  void host.start()
  await island.until(() => host.status.passed >= passed)
  host.kill()
  void host.start()
  await island.until(() => host.status.state === 'legislator' && host.status.incarnation === 4)
})

test('3.3.6: of two processes of one name the one with the seat keeps it', async () => {
  const island = await Island.founded('alpha', 'beta', 'gamma')
  const host = island.follower
  const files = await replaced(island, host)
  const second = new Host(island, host.name, 'elsewhere')
  second.restore(files)
  void second.start()
  await island.pass(5_000)
  expect([host, second].map(({ status }) => status.incarnation)).toEqual([2, 1])
  // The second process gets the seat while the first one is away, and then keeps it.
  host.priest.setPresent(false)
  await island.until(() => second.status.state === 'legislator' && second.status.incarnation === 3)
  host.priest.setPresent(true)
  await island.pass(5_000)
  expect(second.status).toMatchObject({ state: 'legislator', incarnation: 3 })
  expect(host.log.filter((line) => line.startsWith('readmitted:'))).toHaveLength(1)
})

test('a priest does not vote under a birth whose vote for the founding its ledger has lost', async () => {
  const island = new Island('alpha', 'beta', 'gamma')
  const god = island.god()
  god.withhold = (_to, message) => message.type !== 'NextFounding'
  for (const name of island.names) void island.host(name).start()
  await island.pass(60)
  const host = island.host('alpha')
  host.kill()
  const copy = host.copy()
  god.withhold = () => false
  void host.start()
  await island.until(() => island.names.every((name) => island.host(name).status.president !== null))
  host.kill()
  host.restore(copy)
  void host.start()
  await island.until(() => host.log.some((line) => /by a vote that this ledger does not hold/.test(line)))
  await island.until(() => host.status.state === 'legislator')
  expect(host.status.incarnation).toBe(2)
})
