import { getQuestion, KeyValueLaw, LATEST_LEVEL, type Law, putBody, readGetAnswer } from '@paxon/law'
import { DISK_RESERVE_BYTES, readLedger } from '@paxon/ledger'
import type { Host, HostOptions } from '../../../../testing/priest/host.ts'
import { Island } from '../../../../testing/priest/island.ts'
import type { TestCitizen } from '../../../../testing/priest/test-citizen.ts'
import { TestGod } from '../../../../testing/priest/test-god.ts'

const NAMES = ['alpha', 'beta', 'gamma'] as const
/** A snapshot after 20 decrees, and no more history than has to be kept. */
const OFTEN: HostOptions = {
  snapshotIntervals: { decrees: 20, bytes: 2 ** 30 },
  history: 0,
  pageBytes: 8 * 1024,
}

const hosts = (island: Island): readonly Host[] => island.names.map((name) => island.host(name))

/** A citizen that writes values. */
class Writer {
  readonly citizen: TestCitizen
  private readonly session: number
  private seq = 0

  static async at(island: Island, host: Host): Promise<Writer> {
    const citizen = island.greeting(host.name)
    return new Writer(citizen, await citizen.session())
  }

  private constructor(citizen: TestCitizen, session: number) {
    this.citizen = citizen
    this.session = session
  }

  get written(): number {
    return this.seq
  }

  /** All at once. @returns the number of the last decree */
  async write(count: number, value = 'x'): Promise<number> {
    const { citizen, session, seq: acked } = this
    const ids = Array.from({ length: count }, () => {
      this.seq += 1
      const body = putBody(`k${this.seq % 20}`, value)
      return citizen.ask({ type: 'petition', session, seq: this.seq, acked, left: 20_000, body })
    })
    let last = 0
    for (const id of ids) {
      const reply = await citizen.reply(id)
      if (reply.type !== 'answer') throw new Error(JSON.stringify(reply))
      last = reply.decree
    }
    return last
  }
}

/** With a small alpha, so that few decrees have to stay in the ledgers. */
async function foundedWithSmallWindow(): Promise<Island> {
  const island = new Island(...NAMES)
  new TestGod(island, island.names, null, 16)
  for (const name of NAMES) void island.host(name).start(OFTEN)
  await island.until(() => NAMES.every((name) => island.host(name).status.president !== null))
  return island
}

test('all priests save the state as of the same decree, and agree on it', async () => {
  const island = await Island.foundedWith(OFTEN, ...NAMES)
  const writer = await Writer.at(island, island.president)
  await writer.write(30)
  await island.until(() => hosts(island).every(({ status }) => status.snapshot?.state === 'agreed'))
  const saved = hosts(island).map(({ status }) => status.snapshot)
  expect(saved[0]?.decree).toBeGreaterThan(20)
  expect(saved[1]).toEqual(saved[0])
  expect(saved[2]).toEqual(saved[0])
})

test('where priests have different intervals, all save when the president asks for it', async () => {
  const island = await Island.foundedWith(OFTEN, ...NAMES)
  for (const host of hosts(island).filter((each) => each !== island.president)) {
    host.kill()
    void host.start({ ...OFTEN, snapshotIntervals: { decrees: 1_000, bytes: 2 ** 30 } })
    await island.until(() => host.isUp && host.status.president !== null)
  }
  const writer = await Writer.at(island, island.president)
  await writer.write(30)
  await island.until(() => hosts(island).every(({ status }) => status.snapshot?.state === 'agreed'))
  expect(new Set(hosts(island).map(({ status }) => status.snapshot?.decree)).size).toBe(1)
})

/** The parliament with a law for each priest, which a test can change behind the back of the priest. */
async function withLaws(): Promise<{ readonly island: Island; readonly laws: ReadonlyMap<string, KeyValueLaw> }> {
  const island = new Island(...NAMES)
  new TestGod(island, island.names, null, 16)
  const laws = new Map(NAMES.map((name) => [name as string, new KeyValueLaw()]))
  for (const name of NAMES) void island.host(name).start({ ...OFTEN, law: laws.get(name) as Law })
  await island.until(() => NAMES.every((name) => island.host(name).status.president !== null))
  return { island, laws }
}

/** Changes a value in the memory of a priest, as a broken memory would. */
const change = (laws: ReadonlyMap<string, KeyValueLaw>, { name }: Host, value: string) =>
  laws.get(name)?.apply(putBody('changed', value), 7)

async function untilSameState(island: Island, laws: ReadonlyMap<string, KeyValueLaw>): Promise<void> {
  await island.until(() => new Set(hosts(island).map(({ status }) => status.applied)).size === 1)
  expect(new Set([...laws.values()].map((law) => `${law.snapshot()}`)).size).toBe(1)
}

const logged = (host: Host, event: string) => host.log.filter((line) => line.startsWith(`${event}:`))

test('a priest whose state differs from that of a majority is rebuilt, and has the same snapshot afterwards', async () => {
  const { island, laws } = await withLaws()
  const writer = await Writer.at(island, island.president)
  await writer.write(10)
  const wrong = island.follower
  change(laws, wrong, 'wrong')
  await writer.write(20)
  await island.until(() => logged(wrong, 'law is back').length === 1)
  await island.until(() => wrong.status.snapshot?.state === 'agreed')
  expect(wrong.status.snapshot).toEqual(island.president.status.snapshot)
  expect(wrong.status.law?.state).toBe('good')
  expect(hosts(island).flatMap((host) => logged(host, 'law rebuilt'))).toHaveLength(1)
  await untilSameState(island, laws)
})

test('where all states differ, status says so, and everything else goes on', async () => {
  const { island, laws } = await withLaws()
  const writer = await Writer.at(island, island.president)
  await writer.write(10)
  for (const host of hosts(island)) change(laws, host, host.name)
  await writer.write(20)
  await island.until(() => hosts(island).every(({ status }) => status.snapshot?.state === 'disputed'))
  await writer.write(50)
  expect(hosts(island).map(({ status }) => status.keptFrom)).toEqual([1, 1, 1])
  expect(hosts(island).map((host) => logged(host, 'law rebuilt'))).toEqual([[], [], []])
})

/** Waits until each of these priests has cut its ledger, while somebody writes. */
async function untilCut(island: Island, writer: Writer, some: readonly Host[]): Promise<number> {
  for (let round = 0; round < 100; round++) {
    const last = await writer.write(20, 'x'.repeat(500))
    if (some.every(({ status }) => (status.keptFrom ?? 0) > 1)) return last
  }
  throw new Error(`not all are cut: ${hosts(island).map(({ status }) => status.keptFrom)}`)
}

const read = async (island: Island, host: Host, key: string): Promise<unknown> => {
  const citizen = island.greeting(host.name)
  const reply = await citizen.reply(
    citizen.ask({ type: 'inquiry', level: 'linearizable', seen: 0, left: 5_000, body: getQuestion(key) }),
  )
  return reply.type === 'answer' ? readGetAnswer(reply.body) : reply
}

test('a ledger is cut, and the priest starts from its snapshot', async () => {
  const island = await foundedWithSmallWindow()
  const writer = await Writer.at(island, island.president)
  const last = await untilCut(island, writer, hosts(island))
  const { follower } = island
  const before = follower.status
  follower.kill()
  void follower.start(OFTEN)
  await island.until(() => follower.status.applied >= last && follower.status.role === 'legislator')
  expect(follower.status.keptFrom).toBeGreaterThanOrEqual(before.keptFrom ?? 0)
  expect(follower.status.incarnation).toBe(1)
  expect(await read(island, follower, 'k7')).toMatchObject({ value: 'x'.repeat(500) })
  await writer.write(5)
  await island.until(() => new Set(hosts(island).map(({ status }) => status.law?.answers)).size === 1)
})

test('a priest that comes back behind the cut gets a snapshot, then decrees, and votes under its old birth', async () => {
  const island = await foundedWithSmallWindow()
  const writer = await Writer.at(island, island.president)
  await writer.write(10)
  const { follower } = island
  follower.kill()
  const last = await untilCut(
    island,
    writer,
    hosts(island).filter((host) => host !== follower),
  )
  void follower.start(OFTEN)
  await island.until(() => follower.status.applied >= last && follower.status.role === 'legislator')
  expect(logged(follower, 'snapshot received')).toHaveLength(1)
  expect(follower.status.incarnation).toBe(1)
  expect(await read(island, follower, 'k7')).toMatchObject({ value: 'x'.repeat(500) })
  const other = hosts(island).find((host) => host !== follower && host !== island.president)
  other?.kill()
  await writer.write(5)
})

test('a priest that has lost its disk starts from a snapshot, and gets its seat back', async () => {
  const island = await foundedWithSmallWindow()
  const writer = await Writer.at(island, island.president)
  const { follower } = island
  const last = await untilCut(island, writer, hosts(island))
  follower.kill()
  follower.wipe()
  void follower.start(OFTEN)
  await island.until(() => follower.status.state === 'legislator')
  expect(follower.status.incarnation).toBe(2)
  expect(follower.status.applied).toBeGreaterThanOrEqual(last)
  expect(await read(island, follower, 'k7')).toMatchObject({ value: 'x'.repeat(500) })
})

/** Damages all snapshots of a priest that is not running. */
function damageSnapshots({ disk, name }: Host): number {
  const folder = `island/${name}/snapshots`
  const files = disk.list(folder) ?? []
  for (const file of files) disk.remove(`${folder}/${file}`)
  disk.settle()
  return files.length
}

test('a priest whose snapshots are damaged after its ledger was cut gets one from another priest', async () => {
  const island = await foundedWithSmallWindow()
  const writer = await Writer.at(island, island.president)
  const last = await untilCut(island, writer, hosts(island))
  const { follower } = island
  follower.kill()
  expect(damageSnapshots(follower)).toBeGreaterThanOrEqual(2)
  void follower.start(OFTEN)
  await island.until(() => follower.status.applied >= last && follower.status.role === 'legislator')
  expect(logged(follower, 'no snapshot')).toHaveLength(1)
  expect(follower.status.incarnation).toBe(1)
  expect(await read(island, follower, 'k7')).toMatchObject({ value: 'x'.repeat(500) })
})

test.each([false, true])('an old copy that is noticed early never votes (restart: %s)', async (restarts) => {
  const island = await foundedWithSmallWindow()
  const { president, follower } = island
  const writer = await Writer.at(island, president)
  await untilCut(island, writer, hosts(island))
  const [third] = hosts(island).filter((host) => host !== president && host !== follower) as [Host]
  third.kill()
  follower.kill()
  const copy = follower.copy()
  void follower.start(OFTEN)
  await writer.write(1)
  follower.kill()
  follower.restore(copy)
  damageSnapshots(follower)
  void follower.start(OFTEN)
  await island.until(() => logged(follower, 'no snapshot').length > 0)
  // The president shakes hands, and dies before its snapshot is on the follower's disk.
  follower.syncMs = () => 2_000
  await island.pass(1_000)
  president.kill()
  follower.syncMs = () => 1
  if (restarts) {
    follower.kill()
    void follower.start(OFTEN)
  }
  void third.start(OFTEN)
  await island.pass(10_000)
  expect(follower.status.state).not.toBe('legislator')
  expect(logged(follower, 'ledger')).toEqual([expect.stringContaining(`${president.name} remembers`)])
})

test('an old copy never votes if its ledger is reopened in the iteration of the handshake that exposes it', async () => {
  const island = await foundedWithSmallWindow()
  const { president, follower } = island
  const writer = await Writer.at(island, president)
  const [third] = hosts(island).filter((host) => host !== president && host !== follower) as [Host]
  third.kill()
  follower.kill()
  const copy = follower.copy()
  void follower.start(OFTEN)
  await writer.write(1)
  follower.kill()
  follower.restore(copy)
  president.freeze()
  void follower.start(OFTEN)
  await island.until(() => follower.status.state === 'legislator')
  // A snapshot that arrives causes such a reopening. The protocol core then stops before it has seen the handshake.
  const priest = follower.priest as unknown as {
    readonly member: unknown
    peerMet(...args: unknown[]): void
    reopenLedger(member: unknown): void
  }
  const peerMet = priest.peerMet.bind(priest)
  priest.peerMet = (...args) => {
    priest.peerMet = peerMet
    peerMet(...args)
    priest.reopenLedger(priest.member)
    president.kill()
  }
  president.thaw()
  await island.until(() => !president.isUp)
  void third.start(OFTEN)
  await island.pass(10_000)
  expect(follower.status.state).not.toBe('legislator')
  expect(logged(follower, 'ledger')).toEqual([expect.stringContaining(`${president.name} remembers`)])
})

test('where all snapshots are damaged after ledgers were cut, each priest says what it waits for', async () => {
  const island = await foundedWithSmallWindow()
  const writer = await Writer.at(island, island.president)
  await untilCut(island, writer, hosts(island))
  for (const host of hosts(island)) host.kill()
  for (const host of hosts(island)) damageSnapshots(host)
  for (const host of hosts(island)) void host.start(OFTEN)
  await island.until(() => hosts(island).every((host) => logged(host, 'no snapshot').length > 0))
  for (const { status } of hosts(island))
    expect(status).toMatchObject({ state: 'catching up', why: expect.stringMatching(/^it waits for a snapshot/) })
})

test('all priests may end at once after their ledgers were cut', async () => {
  const island = await foundedWithSmallWindow()
  const writer = await Writer.at(island, island.president)
  await untilCut(island, writer, hosts(island))
  for (const host of hosts(island)) host.kill()
  for (const host of hosts(island)) void host.start(OFTEN)
  await island.until(() => hosts(island).every(({ status }) => status.president !== null))
  expect(await read(island, island.follower, 'k7')).toMatchObject({ value: 'x'.repeat(500) })
})

test('a priest may be killed at any moment while it gets a snapshot', async () => {
  const island = await foundedWithSmallWindow()
  const writer = await Writer.at(island, island.president)
  await writer.write(10)
  const { follower } = island
  follower.kill()
  const others = hosts(island).filter((host) => host !== follower)
  const last = await untilCut(island, writer, others)
  for (let ms = 1; ms < 100_000; ms = Math.ceil(1.25 * ms)) {
    void follower.start(OFTEN)
    await island.pass(ms)
    if (follower.status.applied >= last && follower.status.role === 'legislator') break
    follower.kill()
  }
  expect(follower.status.role).toBe('legislator')
  expect(follower.status.incarnation).toBe(1)
  expect(await read(island, follower, 'k7')).toMatchObject({ value: 'x'.repeat(500) })
  await writer.write(5)
  await island.until(() => new Set(hosts(island).map(({ status }) => status.law?.answers)).size === 1)
})

test('a wrong law is rebuilt from the last agreed snapshot, also where the decrees before it were cut', async () => {
  const { island, laws } = await withLaws()
  const writer = await Writer.at(island, island.president)
  await untilCut(island, writer, hosts(island))
  const wrong = island.follower
  change(laws, wrong, 'wrong')
  await writer.write(40, 'x'.repeat(500))
  await island.until(() => logged(wrong, 'law is back').length === 1)
  await island.until(() => hosts(island).every(({ status }) => status.snapshot?.state === 'agreed'))
  await untilSameState(island, laws)
})

test('a parliament that was founded at level 1 saves and cuts', async () => {
  const island = new Island(...NAMES)
  new TestGod(island, island.names, null, 16, 'god', 1)
  for (const name of NAMES) void island.host(name).start(OFTEN)
  await island.until(() => hosts(island).every(({ status }) => status.level === LATEST_LEVEL))
  await untilCut(island, await Writer.at(island, island.host('alpha')), hosts(island))
  // The last writes may have begun another snapshot, which the priests have yet to compare.
  await island.until(() => hosts(island).every(({ status }) => status.snapshot?.state === 'agreed'))
})

/** A law of a user whose state is one number, saved in pieces. */
class Counter implements Law {
  readonly name = 'counter'
  readonly version = 1
  count = 0

  apply(): Uint8Array {
    this.count += 1
    return new TextEncoder().encode(`${this.count}`)
  }

  query(): Uint8Array {
    return new TextEncoder().encode(`${this.count}`)
  }

  *snapshot(): Generator<Uint8Array> {
    const text = `${this.count}`
    for (const digit of text) yield new TextEncoder().encode(digit)
  }

  restore(snapshot: Uint8Array): void {
    this.count = Number(new TextDecoder().decode(snapshot))
  }
}

test('a law of a user, which gives its state in pieces, is saved and starts from its snapshot', async () => {
  const island = new Island(...NAMES)
  new TestGod(island, island.names, null, 16)
  for (const name of NAMES) void island.host(name).start({ ...OFTEN, law: new Counter() })
  await island.until(() => NAMES.every((name) => island.host(name).status.president !== null))
  const writer = await Writer.at(island, island.president)
  const last = await untilCut(island, writer, hosts(island))
  const { follower } = island
  const law = new Counter()
  follower.kill()
  void follower.start({ ...OFTEN, law })
  await island.until(() => follower.status.applied >= last)
  expect(law.count).toBe(writer.written)
})

test('a snapshot that fails because the disk is full costs nothing but that snapshot', async () => {
  const island = await foundedWithSmallWindow()
  const { follower, president } = island
  const { freeBytes } = follower.disk
  follower.disk.freeBytes = () => DISK_RESERVE_BYTES
  const writer = await Writer.at(island, president)
  await writer.write(30)
  await island.until(() => president.status.snapshot?.state === 'agreed')
  await island.until(() => logged(follower, 'snapshot not saved').length === 1)
  expect(follower.status).toMatchObject({ snapshot: null, role: 'legislator' })
  follower.disk.freeBytes = freeBytes
  await writer.write(30)
  await island.until(() => follower.status.snapshot?.state === 'agreed')
})

/** The counter as a later release writes it. */
class LaterCounter extends Counter {
  override *snapshot(): Generator<Uint8Array> {
    yield new TextEncoder().encode(` ${this.count}`)
  }
}

test('a law that writes its state in another form than the others goes on answering', async () => {
  const island = new Island(...NAMES)
  new TestGod(island, island.names, null, 16)
  const lawOf = (name: string) => (name === 'beta' ? new LaterCounter() : new Counter())
  for (const name of NAMES) void island.host(name).start({ ...OFTEN, law: lawOf(name) })
  await island.until(() => NAMES.every((name) => island.host(name).status.president !== null))
  const writer = await Writer.at(island, island.host('alpha'))
  await writer.write(60)
  const beta = island.host('beta')
  await island.until(() => beta.status.snapshot?.state === 'disputed')
  expect(beta.status.law?.state).toBe('good')
  expect(logged(beta, 'law rebuilt')).toHaveLength(1)
  expect(island.host('alpha').status.snapshot?.state).toBe('agreed')
})

test('a snapshot is agreed only once the ledger says that its decrees have passed', async () => {
  // Otherwise a priest that is killed in between would find its ledger behind the snapshot, and let all decrees go.
  const island = await Island.foundedWith(OFTEN, 'alpha')
  const host = island.host('alpha')
  const writer = await Writer.at(island, host)
  await writer.write(30)
  await island.until(() => host.status.snapshot?.state === 'agreed')
  const reading = readLedger(host.disk, 'island/alpha')
  expect(reading?.durableState.writtenTo).toBeGreaterThanOrEqual(host.status.snapshot?.decree ?? Number.NaN)
})

test('a priest fetches no snapshot for decrees that only wait for its own disk', async () => {
  const island = await foundedWithSmallWindow()
  const { president } = island
  const [slow] = hosts(island).filter((host) => host !== president) as [Host]
  const writer = await Writer.at(island, president)
  slow.syncMs = () => 250
  while ((president.status.keptFrom ?? 1) <= slow.status.applied + 1) await writer.write(4, 'x'.repeat(500))
  await island.until(() => slow.status.applied === president.status.applied)
  expect(logged(slow, 'fetches snapshot')).toEqual([])
})
