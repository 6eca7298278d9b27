import { KeyValueLaw, type Law, putBody } from '@paxon/law'
import { CLOSE } from '@paxon/wire'
import type { Host, HostOptions } from '../../../../testing/priest/host.ts'
import { Island } from '../../../../testing/priest/island.ts'
import type { TestCitizen } from '../../../../testing/priest/test-citizen.ts'
import { TestPeer } from '../../../../testing/priest/test-peer.ts'
import { flipped, TwistedLaw } from '../../../../testing/priest/twisted-law.ts'
import { RequestTable } from '../../src/requests/request-table.ts'

const NAMES = ['alpha', 'beta', 'gamma'] as const
const text = (bytes: Uint8Array) => new TextDecoder().decode(bytes)

/** A parliament and the laws of its priests, so that a test can make them wrong. */
async function twisted(
  options: HostOptions = {},
): Promise<{ readonly island: Island; readonly laws: ReadonlyMap<string, TwistedLaw> }> {
  const island = new Island(...NAMES)
  island.god()
  const laws = new Map(NAMES.map((name) => [name as string, new TwistedLaw()]))
  for (const name of NAMES) void island.host(name).start({ ...options, law: laws.get(name) as Law })
  await island.until(() => NAMES.every((name) => island.host(name).status.president !== null))
  return { island, laws }
}

let drawn = 0
const byChance = () => {
  drawn += 1
  return new Uint8Array([drawn])
}

const lawOf = (host: Host) => host.status.law
const hosts = (island: Island) => NAMES.map((name) => island.host(name))

/** A citizen that writes keys, one after the other or many at once. */
class Putter {
  readonly citizen: TestCitizen
  private readonly session: number
  private seq = 0

  static async at(island: Island, host: Host): Promise<Putter> {
    const citizen = island.greeting(host.name)
    return new Putter(citizen, await citizen.session())
  }

  private constructor(citizen: TestCitizen, session: number) {
    this.citizen = citizen
    this.session = session
  }

  ask(key: string, value: string, left = 5_000): number {
    this.seq += 1
    const acked = Math.max(0, this.seq - 500)
    const body = putBody(key, value)
    return this.citizen.ask({ type: 'petition', session: this.session, seq: this.seq, acked, left, body })
  }

  put(key: string, value: string) {
    return this.citizen.reply(this.ask(key, value))
  }

  get(level: 'local' | 'linearizable', seen = 0) {
    const body = new TextEncoder().encode('{"op":"get","key":"k"}')
    return this.citizen.reply(this.citizen.ask({ type: 'inquiry', level, seen, left: 2_000, body }))
  }
}

const presiding = (island: Island) => hosts(island).find((host) => host.isUp && host.status.president === host.name)
const areEqual = (island: Island) => new Set(hosts(island).map((host) => JSON.stringify(lawOf(host)))).size === 1
const atRest = (island: Island) => new Set(hosts(island).map(({ status }) => status.applied)).size === 1
/** Waits until an idle parliament has compared its digests, which takes 200 ms. */
const compared = (island: Island) => island.pass(400)

test('after a busy run with a restart both digests are equal on all priests', async () => {
  const { island, laws } = await twisted()
  const putter = await Putter.at(island, island.president)
  for (let round = 0; round < 5; round++) {
    const ids = Array.from({ length: 400 }, (_, i) => putter.ask(`k${i % 7}`, `${round}/${i}`))
    for (const id of ids) expect(await putter.citizen.reply(id)).toMatchObject({ type: 'answer' })
    if (round !== 2) continue
    const { follower } = island
    follower.kill()
    void follower.start({ law: new TwistedLaw() })
  }
  await island.until(() => atRest(island))
  expect(island.president.status.applied).toBeGreaterThan(1_024)
  await compared(island)
  expect(areEqual(island)).toBe(true)
  expect(lawOf(island.president)).toMatchObject({ state: 'good', decrees: /./ })
  expect(laws.size).toBe(3)
})

test('a law that is not deterministic is named in the log, and answers nothing any more', async () => {
  const { island, laws } = await twisted()
  const putter = await Putter.at(island, island.follower)
  await putter.put('k', 'before')
  for (const law of laws.values()) law.twist = byChance
  await putter.put('k', 'v')
  await island.until(() => hosts(island).every((host) => lawOf(host)?.state === 'not deterministic'))
  for (const host of hosts(island)) {
    const named = host.log.filter((line) =>
      line.startsWith('law not deterministic: finds that the law key-value is not'),
    )
    expect(named).toHaveLength(1)
    const near = await island.citizen(host.name)
    near.hello()
    const body = putBody('k', 'w')
    for (const asked of [
      { type: 'session', left: 500 },
      { type: 'petition', session: 1, seq: 1, acked: 0, left: 500, body },
      { type: 'inquiry', level: 'local', seen: 0, left: 500, body },
      { type: 'inquiry', level: 'linearizable', seen: 0, left: 500, body },
      { type: 'inquiry', level: 'decree', seen: 0, left: 500, body },
      { type: 'inquiry', level: 'at-least', seen: 99_999, left: 500, body },
    ] as const) {
      expect(await near.reply(near.ask(asked))).toMatchObject({ code: 'LAW_NOT_DETERMINISTIC', outcome: 'none' })
    }
  }
})

test("if no priest's law answers, the president stays in office, and is replaced when it dies", async () => {
  const { island, laws } = await twisted()
  const { president } = island
  const putter = await Putter.at(island, president)
  for (const law of laws.values()) law.twist = byChance
  await putter.put('k', 'v')
  await island.until(() => hosts(island).every((host) => lawOf(host)?.state === 'not deterministic'))
  await island.pass(3_000)
  expect(hosts(island).flatMap(({ log }) => log.filter((line) => /^(stood|resigned):/.test(line)))).toHaveLength(1)
  president.kill()
  await island.until(() => ![undefined, president].includes(presiding(island)), 3_000)
})

test('a president whose law fails while a snapshot is due does not propose that snapshot again and again', async () => {
  const { island, laws } = await twisted({ snapshotIntervals: { bytes: 1_000 } })
  const { president } = island
  const putter = await Putter.at(island, president)
  for (const law of laws.values()) law.twist = byChance
  // The priests compare their answers before the `save` decree has passed.
  for (const host of hosts(island)) host.syncMs = () => 500
  await putter.put('k', 'v'.repeat(1_000))
  await island.until(() => hosts(island).every((host) => lawOf(host)?.state === 'not deterministic'))
  for (const host of hosts(island)) host.syncMs = () => 1
  await island.pass(1_000)
  const { applied } = president.status
  await island.pass(1_000)
  expect(president.status).toMatchObject({ president: president.name, snapshot: null, applied })
})

test('under load a difference is found at the next multiple of 1,024', async () => {
  const { island, laws } = await twisted()
  const bad = island.follower
  const law = laws.get(bad.name)
  if (law === undefined) throw new Error('no law')
  law.twist = (answer, number) => (number === 500 ? new Uint8Array([1]) : answer)
  const putter = await Putter.at(island, bad)
  for (let round = 0; round < 11; round++) {
    const ids = Array.from({ length: 100 }, (_, i) => putter.ask('k', `${round}/${i}`))
    for (const id of ids) expect(await putter.citizen.reply(id)).toMatchObject({ type: 'answer' })
  }
  await island.until(() => bad.log.some((line) => line.startsWith('law rebuilt')), 100)
  expect(bad.log.find((line) => line.startsWith('law rebuilt'))).toContain('decrees 1 to 1024 ')
})

test('a petition that is under way when its law is found not deterministic gets the outcome unknown', async () => {
  const { island, laws } = await twisted()
  const { president } = island
  const putter = await Putter.at(island, president)
  for (const law of laws.values()) law.twist = byChance
  await putter.put('k', 'v')
  for (const host of hosts(island)) host.disk.hang()
  const id = putter.ask('k', 'w')
  await island.until(() => lawOf(president)?.state === 'not deterministic')
  expect(putter.citizen.repliesTo(id)).toEqual([])
  for (const host of hosts(island)) host.disk.release()
  expect(await putter.citizen.reply(id)).toMatchObject({ code: 'LAW_NOT_DETERMINISTIC', outcome: 'unknown' })
})

test('a law that was wrong once on one priest is rebuilt from the ledger, and answers correctly afterwards', async () => {
  for (const which of ['president', 'follower'] as const) {
    const { island, laws } = await twisted()
    const bad = island[which]
    const putter = await Putter.at(island, bad)
    await putter.put('k', 'first')
    await island.until(() => atRest(island))
    const law = laws.get(bad.name)
    if (law === undefined) throw new Error('no law')
    // As after a bit flip in memory: the state is wrong, and an answer shows it.
    law.twist = (answer) => {
      law.twist = (same) => same
      law.restore(new KeyValueLaw().snapshot())
      return new Uint8Array([...answer, 1])
    }
    await putter.put('x', 'second')
    expect(text(Buffer.from(JSON.stringify(await putter.get('local'))))).not.toContain('first')
    await island.until(() => bad.log.some((line) => line.startsWith('law is back')))
    expect(bad.log.filter((line) => line.startsWith('law rebuilt: '))).toHaveLength(1)
    expect(bad.status).toMatchObject({ role: 'legislator', law: { state: 'good' } })
    const got = await putter.get('local')
    expect(got).toMatchObject({ type: 'answer', by: bad.name })
    expect(got.type === 'answer' && text(got.body)).toContain('first')
    await putter.put('k', 'third')
    await compared(island)
    expect(areEqual(island)).toBe(true)
    for (const host of hosts(island)) expect(lawOf(host)?.state).toBe('good')
  }
})

test('an idle parliament compares its digests after 100 ms, and not before', async () => {
  const { island, laws } = await twisted()
  const bad = island.follower
  const putter = await Putter.at(island, island.president)
  await putter.put('k', 'first')
  await island.until(() => atRest(island))
  const law = laws.get(bad.name)
  if (law === undefined) throw new Error('no law')
  law.twist = (answer) => {
    law.twist = (same) => same
    return new Uint8Array([...answer, 1])
  }
  await putter.put('x', 'second')
  await island.until(() => atRest(island))
  const rests = island.clock.now()
  await island.until(() => bad.log.some((line) => line.startsWith('law rebuilt')))
  // It does so at its next tick, which may come with a heartbeat.
  expect(island.clock.now() - rests).toBeGreaterThanOrEqual(100)
  expect(island.clock.now() - rests).toBeLessThanOrEqual(275)
})

/**
 * Makes one answer of this priest's law wrong and waits for the rebuild. Ledger reads wait until `letReadsReturn` is
 * called, which returns their number.
 */
async function rebuildHeldBack(island: Island, laws: ReadonlyMap<string, TwistedLaw>, putter: Putter, bad: Host) {
  const law = laws.get(bad.name)
  if (law === undefined) throw new Error('no law')
  law.twist = (answer) => {
    law.twist = (same) => same
    return new Uint8Array([...answer, 1])
  }
  await putter.put('k', 'flipped')
  const held: (() => void)[] = []
  const { disk } = bad
  const readLater = disk.readLater.bind(disk)
  disk.readLater = (...args) => void held.push(() => readLater(...args))
  await island.until(() => lawOf(bad)?.state === 'rebuilding')
  const letReadsReturn = () => {
    disk.readLater = readLater
    for (const read of held) read()
    return held.length
  }
  return { law, letReadsReturn }
}

test('during a rebuild decrees pass and nothing is answered from the law; afterwards everything is', async () => {
  const { island, laws } = await twisted()
  const bad = island.president
  const putter = await Putter.at(island, bad)
  for (let i = 0; i < 20; i++) await putter.put('k', `${i}`)
  const { letReadsReturn } = await rebuildHeldBack(island, laws, putter, bad)
  const passed = bad.status.passed
  const ids = Array.from({ length: 30 }, (_, i) => putter.ask('k', `during ${i}`))
  await island.until(() => bad.status.passed >= passed + 30)
  expect(ids.flatMap((id) => putter.citizen.repliesTo(id))).toEqual([])
  expect(await putter.get('local')).toMatchObject({ type: 'error', code: 'BEHIND', outcome: 'none' })
  const body = new TextEncoder().encode('{"op":"get","key":"k"}')
  const asked = putter.citizen.ask({ type: 'inquiry', level: 'linearizable', seen: 0, left: 5_000, body })
  const atLeast = putter.citizen.ask({ type: 'inquiry', level: 'at-least', seen: 0, left: 5_000, body })
  await island.pass(100)
  for (const id of [asked, atLeast]) expect(putter.citizen.repliesTo(id)).toEqual([])
  expect(letReadsReturn()).toBeGreaterThan(0)
  for (const id of ids) expect(await putter.citizen.reply(id)).toMatchObject({ type: 'answer', by: bad.name })
  const answer = await putter.citizen.reply(asked)
  expect(answer.type === 'answer' && text(answer.body)).toContain('during 29')
  expect(await putter.citizen.reply(atLeast)).toMatchObject({ type: 'answer', by: bad.name })
  await compared(island)
  expect(areEqual(island)).toBe(true)
})

test('a president whose rebuild takes long hands over, and everything that it has proposed is answered', async () => {
  const { island, laws } = await twisted()
  const bad = island.president
  const putter = await Putter.at(island, bad)
  const { letReadsReturn } = await rebuildHeldBack(island, laws, putter, bad)
  const early = putter.ask('k', 'early')
  await island.until(() => ![undefined, bad].includes(presiding(island)), 1_000)
  expect(lawOf(bad)?.state).toBe('rebuilding')
  expect(await putter.put('k', 'late')).toMatchObject({ type: 'answer', by: presiding(island)?.name })
  expect(putter.citizen.repliesTo(early)).toEqual([])
  letReadsReturn()
  expect(await putter.citizen.reply(early)).toMatchObject({ type: 'answer', by: bad.name })
  await compared(island)
  expect(areEqual(island)).toBe(true)
})

test('a priest that stops during a rebuild applies nothing more', async () => {
  const { island, laws } = await twisted()
  const bad = island.president
  const putter = await Putter.at(island, bad)
  await putter.put('k', 'v')
  const { law, letReadsReturn } = await rebuildHeldBack(island, laws, putter, bad)
  bad.disk.failNextSync()
  putter.ask('k', 'in vain')
  await island.until(() => bad.end !== null)
  const apply = jest.spyOn(law, 'apply')
  expect(letReadsReturn()).toBeGreaterThan(0)
  await island.pass(100)
  expect(apply).not.toHaveBeenCalled()
})

test('a law that is wrong on one priest also after a rebuild is named there, and the others go on', async () => {
  const { island, laws } = await twisted()
  const bad = island.follower
  const law = laws.get(bad.name)
  if (law === undefined) throw new Error('no law')
  law.twist = (answer) => new Uint8Array([...answer, ...new TextEncoder().encode(bad.name)])
  const putter = await Putter.at(island, island.president)
  await putter.put('k', 'v')
  await island.until(() => lawOf(bad)?.state === 'not deterministic')
  expect(bad.log.filter((line) => line.startsWith('law rebuilt'))).toHaveLength(1)
  expect(bad.log.filter((line) => line.startsWith('law not deterministic: finds that the law key-value'))).toHaveLength(
    1,
  )
  expect(bad.status.role).toBe('legislator')
  expect(await putter.put('k', 'w')).toMatchObject({ type: 'answer' })
  expect(await putter.get('linearizable')).toMatchObject({ type: 'answer' })
})

test('a president whose law may not answer hands over to a priest whose law may', async () => {
  const { island, laws } = await twisted()
  const bad = island.president
  const putter = await Putter.at(island, island.follower)
  const law = laws.get(bad.name)
  if (law === undefined) throw new Error('no law')
  law.twist = (answer) => new Uint8Array([...answer, ...new TextEncoder().encode(bad.name)])
  await putter.put('k', 'v')
  await island.until(() => lawOf(bad)?.state === 'not deterministic')
  const isMended = () => ![undefined, bad].includes(presiding(island))
  await island.until(isMended, 1_000)
  expect(await putter.put('k', 'w')).toMatchObject({ type: 'answer' })
  expect(await putter.get('linearizable')).toMatchObject({ type: 'answer' })
  presiding(island)?.kill()
  // Of the two that are left, the one whose law answers is elected.
  await island.until(isMended)
  await island.pass(3_000)
  expect(isMended()).toBe(true)
})

test('a law that is wrong again after its rebuild is named', async () => {
  const { island, laws } = await twisted()
  const bad = island.president
  const law = laws.get(bad.name)
  if (law === undefined) throw new Error('no law')
  const putter = await Putter.at(island, bad)
  const goWrongOnce = async () => {
    law.twist = (answer) => {
      law.twist = (same) => same
      return new Uint8Array([...answer, 1])
    }
    await putter.put('k', 'v')
  }
  await goWrongOnce()
  await island.until(() => bad.log.some((line) => line.startsWith('law is back')))
  await compared(island)
  await goWrongOnce()
  await island.until(() => lawOf(bad)?.state === 'not deterministic')
  expect(bad.log.filter((line) => line.startsWith('law rebuilt'))).toHaveLength(1)
})

test("a priest whose ledger holds another decree than the majority's is in doubt: it stops voting under that birth, learns everything again and is readmitted", async () => {
  const { island } = await twisted()
  const putter = await Putter.at(island, island.president)
  await putter.put('k', 'my value')
  // By then the ledger also says that these decrees have passed.
  await island.until(() => atRest(island))
  await compared(island)
  const bad = island.follower
  bad.kill()
  const { disk } = bad
  const readLater = disk.readLater.bind(disk)
  disk.readLater = (path, offset, length, done) =>
    readLater(path, offset, length, (error, bytes) => done(error, flipped(bytes, 'my value')))
  void bad.start({ law: new TwistedLaw() })
  // Afterwards it numbers forwarded requests from 1 again, so it needs a new life: otherwise a late reply would answer
  // the wrong request.
  const dispatch = jest.spyOn(RequestTable.prototype, 'dispatch')
  await island.until(() => bad.log.some((line) => line.startsWith('in doubt:')))
  expect(bad.log.filter((line) => line.startsWith('in doubt:'))).toEqual([
    expect.stringContaining('not those that a majority passed'),
  ])
  // It opens its ledger again under a new birth, and learns everything again.
  disk.readLater = readLater
  await island.until(() => bad.status.state === 'legislator' && bad.status.incarnation === 2)
  await island.until(() => bad.isUp && lawOf(bad)?.state === 'good' && atRest(island))
  await compared(island)
  expect(areEqual(island)).toBe(true)
  const lives = new Set(dispatch.mock.contexts.map(({ life }) => life))
  dispatch.mockRestore()
  expect(lives.size).toBe(island.names.length + 1)
})

test('digests that cannot be read close that connection, and nothing else happens', async () => {
  const { island } = await twisted()
  for (const bytes of [new Uint8Array(24).fill(2), new Uint8Array(25).fill(255).fill(2, 0, 1)]) {
    const peer = new TestPeer(island)
    await peer.hello()
    peer.carry(bytes)
    await island.until(() => peer.closed !== null)
    expect(peer.closed).toMatchObject({ code: CLOSE.BAD_FRAME })
  }
  expect((await Putter.at(island, island.host('alpha'))).citizen.closed).toBeNull()
})
