import { judgeHealth } from '@paxon/wire'
import { citizenOf, settled } from '../../../testing/citizen/citizen.ts'
import { FileLedger } from '../../../testing/internals.ts'
import { Island } from '../../../testing/priest/island.ts'
import { RollIsland } from '../../../testing/priest/roll-island.ts'
import { PeerProgress } from '../src/data-folder/peer-progress.ts'
import { Member } from '../src/member.ts'
import { KnownBatches } from '../src/peer-hello.ts'

/**
 * One follower's folder is copied, and one more write passes. The other follower is killed, and misses the next write.
 * Then the president fails, and the two followers meet.
 * @param by what tells the other follower of that one write. Unless that is a report, their link is down during it
 */
async function followersMeet(isPutBack: boolean, by = 'a report') {
  const isCutOff = by === 'a handshake'
  const island = await Island.founded('alpha', 'beta', 'gamma')
  await island.pass(1_500)
  const { president, follower: copied } = island
  const witness = island.host(island.names.find((name) => name !== president.name && name !== copied.name) ?? '')
  const writer = citizenOf(island, [president.name])
  await settled(island, writer.put('order', 'new'))
  await island.pass(1_000)
  const folder = `island/${copied.name}`
  const copy = copied.disk.copyOf(folder)
  if (by !== 'a report') island.hub.cut(copied.name, witness.name)
  await settled(island, writer.put('order', 'open'))
  const restart = async () => {
    witness.kill()
    void witness.start()
    await island.pass(1_500)
  }
  if (by === 'its start' || by === 'its replay') {
    await island.pass(1_000)
    // This start records the president's progress, so that the next has no other cause for a record.
    await restart()
    await island.pass(1_500)
    const enter = Member.enter.bind(Member)
    const replay = jest.spyOn(Member, 'enter')
    if (by === 'its replay') replay.mockImplementationOnce(() => {})
    island.hub.reset(copied.name, witness.name)
    island.hub.mend(copied.name, witness.name)
    await restart()
    if (by === 'its replay') {
      island.hub.cut(copied.name, witness.name)
      island.hub.reset(copied.name, witness.name)
      await island.pass(100)
      for (const given of replay.mock.calls) enter(...given)
    }
    replay.mockRestore()
  }
  await island.pass(1_000)
  if (isCutOff) {
    island.hub.reset(copied.name, witness.name)
    island.hub.mend(copied.name, witness.name)
    await island.pass(3_000)
  }
  witness.kill()
  witness.disk.crash()
  await settled(island, writer.put('order', 'paid'))
  writer.close()
  president.kill()
  copied.kill()
  if (isPutBack) copied.disk.putBack(folder, copy)
  island.hub.mend(copied.name, witness.name)
  for (const host of [copied, witness]) void host.start()
  const read = async () => {
    const reader = citizenOf(island, [witness.name])
    const call = reader.get('order', { deadlineMs: 4_000 })
    return await settled(island, call).finally(() => reader.close())
  }
  return { president, copied, read }
}

test.each(['a report', 'a handshake', 'its start', 'its replay'])(
  'a follower exposes an old copy of the other by %s, also after its own restart',
  async (by) => {
    const { president, copied, read } = await followersMeet(true, by)
    await expect(read()).rejects.toMatchObject({ outcome: 'none' })
    expect(copied.status).toMatchObject({ role: 'learner', incarnation: 2 })
    expect(copied.status.diverged).toBeUndefined()
    void president.start()
    expect((await read()).value).toBe('paid')
  },
)

test('a follower repeats a report that was dropped during its handshake with the other', async () => {
  const island = await RollIsland.of(['alpha', 'beta', 'gamma'])
  const writer = island.client('alpha')
  const folder = 'island/beta'
  const [copied, witness] = [island.host('beta'), island.host('gamma')]
  await island.done(writer.put('order', 'new'))
  await island.pass(1_500)
  island.delayMs = (from, to) => (from === 'beta' && to === 'gamma' ? 700 : 0)
  island.hub.reset('beta', 'gamma')
  const hellos = jest.spyOn(KnownBatches.prototype, 'forHello')
  await island.until(() => hellos.mock.calls.length > 0)
  hellos.mockRestore()
  await island.pass(100)
  const copy = copied.disk.copyOf(folder)
  await island.done(writer.put('order', 'open'))
  await island.pass(5_000)
  island.delayMs = () => 0
  for (const name of island.names) island.host(name).kill()
  copied.disk.putBack(folder, copy)
  for (const host of [copied, witness]) void host.start()
  await island.pass(2_000)
  expect(copied.status).toMatchObject({ role: 'learner', incarnation: 2 })
})

test('a first handshake does not postpone a record that is due', () => {
  const peer = { name: 'beta', birth: '0000000000000002' } as never
  const batches = { peerLedgers: [] as object[], batchReceived() {} }
  const progress = new PeerProgress(batches as never, 5, [])
  progress.received({ name: 'gamma' } as never, { type: 'Beat', upTo: 6 } as never)
  batches.peerLedgers.push({ ...(peer as object), batch: 9 })
  progress.met(peer, 5, 0)
  expect(progress.recordDue(0)).toMatchObject({ type: 'PeerLedgers' })
})

test('two followers with intact ledgers go on without the president', async () => {
  const { read } = await followersMeet(false)
  expect((await read()).value).toBe('paid')
})

test('idle followers report nothing to each other, and write nothing', async () => {
  const island = await RollIsland.of(['alpha', 'beta', 'gamma'])
  let reports = 0
  island.lose((_from, to, { type }) => {
    if (type === 'BeatAnswer' && to !== island.president.name) reports += 1
    return false
  })
  await island.done(island.client('alpha').put('order', 'open'))
  await island.pass(1_500)
  const counts = () => [reports, ...island.names.map((name) => island.core(name).batch)]
  const before = counts()
  expect(reports).toBeGreaterThan(0)
  await island.pass(3_000)
  expect(counts()).toEqual(before)
})

test('a follower that restarts again and again in an idle parliament records its peers only once', async () => {
  const island = await RollIsland.of(['alpha', 'beta', 'gamma'])
  await island.done(island.client('alpha').put('order', 'open'))
  await island.pass(1_500)
  const { follower } = island
  const recordDue = jest.spyOn(PeerProgress.prototype, 'recordDue')
  for (let starts = 0; starts < 4; starts++) {
    follower.kill()
    void follower.start()
    await island.pass(3_000)
  }
  expect(recordDue.mock.results.filter(({ value }) => value !== null)).toHaveLength(1)
  recordDue.mockRestore()
})

test('health notes a ledger with other decrees for as long as its folder exists, and stays healthy', async () => {
  const island = await RollIsland.of(['alpha', 'beta', 'gamma'])
  const [alpha, beta, gamma] = [island.host('alpha'), island.host('beta'), island.host('gamma')]
  const health = () =>
    judgeHealth(
      [alpha, beta, gamma].map(({ status }) => ({ ...status, parliament: status.parliament ?? null, absent: false })),
    )
  const areWhole = () => island.until(() => [alpha, beta, gamma].every((host) => host.get('/ready')?.status === 200))
  // Gamma is away when the copy is made, and alpha while the copy and gamma pass other decrees.
  await island.pass(1_000)
  gamma.kill()
  const copy = beta.disk.copyOf('island/beta')
  await island.done(island.client('alpha').put('order', 'paid'))
  await island.pass(1_000)
  for (const host of [alpha, beta]) host.kill()
  beta.disk.putBack('island/beta', copy)
  await island.start(['beta', 'gamma'])
  const citizen = island.client('gamma')
  for (let n = 0; n < 20; n++) {
    await island.done(citizen.put('order', 'open'))
    await island.pass(100)
  }
  await island.restart('beta')
  void alpha.start()
  await island.until(() => alpha.status.incarnation === 2)
  await areWhole()

  const [folder] = alpha.status.diverged ?? []
  const noted = { health: 'healthy', problems: [], notes: [{ text: expect.stringMatching(/^alpha .*doubted-\d+$/) }] }
  expect(health()).toMatchObject(noted)
  await island.restart('alpha')
  await areWhole()
  expect(health()).toMatchObject(noted)
  alpha.disk.wipe(`island/alpha/ledger/${folder}`)
  expect(health()).toMatchObject({ health: 'healthy', notes: [] })
})

describe('on a disk that takes 200 ms for a sync', () => {
  const SYNC_MS = 200

  /** The majority needs the slow follower, since the other one is down. */
  async function slowFollower() {
    const island = await RollIsland.of(['alpha', 'beta', 'gamma'])
    await island.pass(1_500)
    const { president, follower } = island
    for (const name of island.names) if (name !== president.name && name !== follower.name) island.host(name).kill()
    const citizen = citizenOf(island, [president.name])
    await settled(island, citizen.put('order', 'new'))
    await island.pass(1_500)
    follower.syncMs = () => SYNC_MS
    const write = async (count: number, pauseMs = 0) => {
      const times = []
      for (let n = 0; n < count; n++) {
        const began = island.clock.now()
        await settled(island, citizen.put('order', `${n}`))
        times.push(island.clock.now() - began)
        await island.pass(pauseMs)
      }
      return times
    }
    return { island, president, follower, citizen, write }
  }

  test.each([0, 40])(
    "no write that follows another after %i ms waits for a record of the peers' progress",
    async (ms) => {
      const { citizen, write } = await slowFollower()
      expect(Math.max(...(await write(12, ms)))).toBeLessThan(1.2 * SYNC_MS)
      citizen.close()
    },
  )

  test('the last record does not wait as long as a sync that has hung', async () => {
    const { island, follower, citizen } = await slowFollower()
    const recordDue = jest.spyOn(PeerProgress.prototype, 'recordDue')
    follower.syncMs = () => 5_000
    citizen.put('order', 'paid').catch(() => {})
    await island.pass(100)
    citizen.close()
    // Without a president, the follower has nothing else to write.
    island.president.kill()
    await island.pass(4_000)
    recordDue.mockClear()
    await island.pass(1_500)
    expect(recordDue).toHaveBeenCalled()
    recordDue.mockRestore()
  })

  test("the peers' progress is recorded with the votes, and by itself after the last", async () => {
    const { island, president, follower, citizen, write } = await slowFollower()
    const append = jest.spyOn(FileLedger.prototype, 'append')
    const recorded = () =>
      append.mock.calls
        .filter((_, i) => append.mock.contexts[i].opened.me.name === follower.name)
        .flatMap(([records]) => records.filter(({ type }) => type === 'PeerLedgers'))
    await write(12)
    expect(recorded().length).toBeGreaterThanOrEqual(5)
    const { batch } = island.core(president.name)
    await island.pass(1_000)
    expect(
      Math.max(
        ...recorded()
          .at(-1)
          .peers.map((peer) => peer.batch),
      ),
    ).toBeGreaterThanOrEqual(batch)
    append.mockRestore()
    citizen.close()
  })
})
