import type { Citizen } from '@paxon/citizen'
import type { Law } from '@paxon/law'
import { CLOSE } from '@paxon/wire'
import type { HostOptions } from '../../../../testing/priest/host.ts'
import { logged, RollIsland, seatsOf, watched } from '../../../../testing/priest/roll-island.ts'
import { TwistedLaw } from '../../../../testing/priest/twisted-law.ts'

/** A snapshot after 20 decrees, and no more history than has to be kept. */
const OFTEN: HostOptions = { snapshotIntervals: { decrees: 20, bytes: 2 ** 30 }, history: 0, pageBytes: 8 * 1024 }

async function write(island: RollIsland, citizen: Citizen, rounds: number): Promise<void> {
  for (let round = 0; round < rounds; round++) {
    await island.done(Promise.all(Array.from({ length: 20 }, (_, i) => citizen.put(`key ${i % 2}`, 'x'.repeat(1_000)))))
    await island.pass(60)
  }
}

test('a learner hears that its snapshots are agreed, and cuts its ledger', async () => {
  const island = await RollIsland.of(['alpha'], OFTEN)
  await island.start(['beta'], OFTEN)
  await write(island, island.client('alpha'), 8)
  const { status } = island.host('beta')
  expect(status).toMatchObject({ role: 'learner', snapshot: { state: 'agreed' } })
  expect(status.keptFrom).toBeGreaterThan(1)
})

test('a learner logs once that it has caught up, and not after each decree', async () => {
  const island = await RollIsland.of(['alpha'])
  await island.start(['beta'])
  await write(island, island.client('alpha'), 3)
  expect(logged(island.host('beta'), 'caught up')).toHaveLength(1)
})

test('two learners with the same wrong answers do not outvote the only legislator, and hear that they are wrong', async () => {
  const island = await RollIsland.of(['alpha'])
  const learners = ['beta', 'gamma']
  for (const name of learners)
    await island.start([name], { law: Object.assign(new TwistedLaw(), { twist: () => Uint8Array.of(1) }) })
  await island.done(island.client('alpha').put('colour', 'blue'))
  await island.until(() => learners.every((name) => island.host(name).status.law?.state === 'not deterministic'), 2_000)
  expect(logged(island.host('alpha'), 'law rebuilt')).toEqual([])
})

test('two learners with the same wrong state do not outvote the snapshot of the only legislator', async () => {
  const saving = (state: number): Law => ({
    name: 'constant',
    version: 1,
    apply: () => Uint8Array.of(0),
    query: () => Uint8Array.of(0),
    snapshot: () => Uint8Array.of(state),
    restore: () => {},
  })
  const island = await RollIsland.of(['alpha'], { ...OFTEN, law: saving(1) })
  for (const name of ['beta', 'gamma']) await island.start([name], { ...OFTEN, law: saving(2) })
  const citizen = island.client('alpha')
  await island.done(Promise.all(Array.from({ length: 25 }, () => citizen.propose(Uint8Array.of(1)))))
  await island.pass(500)
  expect(['alpha', 'beta', 'gamma'].map((name) => island.host(name).status.snapshot?.state)).toEqual([
    'agreed',
    'disputed',
    'disputed',
  ])
})

test('priests that begin with a snapshot take over, are killed during the change, and give the state on', async () => {
  const island = await RollIsland.of(['alpha'], OFTEN)
  const citizen = island.client('alpha')
  await island.done(citizen.put('colour', 'blue'))
  await write(island, citizen, 8)
  expect(island.host('alpha').status.keptFrom).toBeGreaterThan(1)
  const { call } = watched(citizen.changeRoll({ add: ['beta', 'gamma'], remove: ['alpha'] }))
  await island.start(['beta'], OFTEN)
  // The wish is in the snapshots from which both start again.
  await write(island, citizen, 3)
  for (const name of ['alpha', 'beta']) await island.restart(name, OFTEN)
  await island.start(['gamma'], OFTEN)
  await island.until(() => island.core('alpha').isRemoved)
  for (const name of ['alpha', 'beta', 'gamma']) await island.restart(name, OFTEN)
  await island.done(call)
  await write(island, citizen, 3)
  // Its snapshot says that it had a seat.
  const alpha = await island.restart('alpha', OFTEN)
  await island.until(() => alpha.status.president !== null)
  expect(island.core('alpha').isRemoved).toBe(true)
  const back = await island.done(citizen.changeRoll({ add: ['alpha'], remove: ['beta', 'gamma'] }))
  expect(seatsOf(back)).toEqual(['alpha'])
  for (const name of ['beta', 'gamma']) island.host(name).kill()
  expect((await island.done(citizen.get('colour'))).value).toBe('blue')
})

test('a removed priest keeps its citizens, and shows only the documented states', async () => {
  const island = await RollIsland.of(['alpha', 'beta'])
  await island.start(['gamma'])
  const citizen = island.citizen('beta')
  citizen.say({ type: 'hello', versions: [5, 5], parliament: null, seen: 0 })
  const change = watched(island.client('alpha').changeRoll({ add: ['gamma'], remove: ['beta'] }))
  const states = new Set<string>()
  await island.until(() => {
    for (const name of ['beta', 'gamma']) states.add(island.host(name).status.state)
    return change.hasEnded() && island.core('beta').isRemoved
  })
  expect(citizen.closed).toBeNull()
  expect(['legislator', 'learner', 'catching up', 'readmitted']).toEqual(expect.arrayContaining([...states]))
  expect(states).toContain('learner')
})

test.each([
  [[1, 4], 'client'],
  [[6, 7], 'priest'],
] satisfies [[number, number], string][])(
  'a citizen of versions %j is told to upgrade the %s',
  async (versions, older) => {
    const island = await RollIsland.of(['alpha'])
    const citizen = island.citizen('alpha')
    citizen.say({ type: 'hello', versions, parliament: null, seen: 0 })
    await island.until(() => citizen.closed !== null)
    expect(citizen.closed).toEqual({ code: CLOSE.VERSION, reason: expect.stringContaining(`upgrade the ${older}`) })
  },
)

test('a newcomer learns of its seat from a learner, if the old roll has gone before it could say so', async () => {
  const island = await RollIsland.of(['alpha'])
  await island.start(['beta', 'gamma'])
  const hasEnrolled = (name: string) => island.core(name).roll[0]?.name === 'gamma'
  await island.done(island.client('alpha').put('colour', 'blue'))
  island.lose((from, to) => from === 'alpha' && to === 'gamma' && island.core('alpha').latestRoll[0]?.name === 'gamma')
  watched(island.client('alpha').changeRoll({ add: ['gamma'], remove: ['alpha'] }))
  await island.until(() => hasEnrolled('beta'))
  island.host('alpha').kill()
  expect(island.core('gamma').state).toBe('learner')
  await island.until(() => island.core('gamma').presides)
  expect((await island.done(island.client('gamma').get('colour'))).value).toBe('blue')
})

test('a distant learner does not blame its distance for an election that fails among near priests', async () => {
  const island = await RollIsland.of(['alpha', 'beta', 'gamma'])
  await island.start(['delta'])
  island.delayMs = (from, to) => ([from, to].includes('delta') ? 200 : 0)
  await island.pass(1_000)
  expect(island.host('delta').status.president).toBe('alpha')
  island.lose((from, to) => from !== 'delta' && to !== 'delta')
  await island.pass(7_000)
  const lines = logged(island.host('delta'), 'cannot take part')
  expect(lines).toMatchObject([{ why: 'no president' }])
})
