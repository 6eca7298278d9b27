import { getQuestion, putBody } from '@paxon/law'
import { CLOSE } from '@paxon/wire'
import type { Host } from '../../../../testing/priest/host.ts'
import { Island } from '../../../../testing/priest/island.ts'
import type { TestCitizen } from '../../../../testing/priest/test-citizen.ts'

const MIB = 1024 * 1024
const NAMES = ['alpha', 'beta', 'gamma'] as const

/** Counts the bytes that one host sends to another from now on, whether they arrive or not. */
function bytesSent(island: Island, from: string, to: string): () => number {
  let sent = 0
  island.delayMs = (sender, receiver, bytes) => {
    if (sender === from && receiver === to) sent += bytes
    return 0
  }
  return () => sent
}

/** Releases a disk that hung. @returns the bytes of the batch that its ledger had gathered meanwhile */
async function gatheredBatch(island: Island, host: Host): Promise<number> {
  host.largestWrite = 0
  host.disk.release()
  await island.until(() => host.largestWrite > 0)
  return host.largestWrite
}

/** Sends petitions of so many bytes, and counts the answers. */
class Stream {
  sent = 0
  /** The replies that were looked at, first the welcome and the session, and the answers among the later ones. */
  private readonly counted = { replies: 2, answers: 0 }
  private readonly citizen: TestCitizen
  private readonly session: number
  private readonly body: Uint8Array

  private constructor(citizen: TestCitizen, session: number, bytes: number) {
    this.citizen = citizen
    this.session = session
    this.body = putBody('key', 'x'.repeat(bytes))
  }

  static async at(island: Island, name: string, bytes: number): Promise<Stream> {
    const citizen = island.greeting(name)
    return new Stream(citizen, await citizen.session(), bytes)
  }

  get answered(): number {
    const { counted, citizen } = this
    counted.answers += citizen.replies.slice(counted.replies).filter(({ type }) => type === 'answer').length
    counted.replies = citizen.replies.length
    return counted.answers
  }

  get codes(): string[] {
    return this.citizen.replies.slice(2).map((reply) => (reply.type === 'error' ? reply.code : reply.type))
  }

  put(count: number): void {
    for (let n = 0; n < count; n++) {
      this.sent += 1
      const acked = Math.max(0, this.answered - 1)
      const { session, body } = this
      this.citizen.ask({ type: 'petition', session, seq: this.sent, acked, left: 60_000, body })
    }
  }

  async during(island: Island, ms: number, perMs = 1, each = () => {}): Promise<void> {
    for (let n = 0; n < ms; n++) {
      this.put(perMs)
      await island.pass(1)
      each()
    }
  }
}

async function parliament(options: Parameters<typeof Island.foundedWith>[0] = {}) {
  const island = await Island.foundedWith(options, ...NAMES)
  const { president } = island
  const [one, other] = NAMES.filter((name) => name !== president.name).map((name) => island.host(name))
  if (one === undefined || other === undefined) throw new Error('there are three')
  return { island, president, one, other }
}

test('a follower whose disk hangs under load gathers a bounded batch, the others go on, and it catches up afterwards', async () => {
  const { island, president, one } = await parliament()
  const stream = await Stream.at(island, president.name, 1_000)
  one.disk.hang()
  await stream.during(island, 1_500)
  await island.pass(20)
  expect(stream.answered).toBe(stream.sent)
  // 1 MB/s arrive until the hang is recognised. Without that, all 1.5 MB would be in the batch.
  expect(await gatheredBatch(island, one)).toBeLessThan(MIB / 2)
  await island.until(() => one.status.applied === president.status.applied)
})

test('while the disks of a majority hang, petitions wait up to the limit, and further ones are OVERLOADED without a write', async () => {
  const { island, president, one, other } = await parliament({
    requestLimits: { waitingMax: 100 },
    timing: { electionMs: 60_000 },
  })
  const stream = await Stream.at(island, president.name, 1_000)
  for (const host of [president, one, other]) host.disk.hang()
  await stream.during(island, 1_000)
  // A window of 64 is under way, 100 wait, and the rest was refused.
  expect(stream.codes).toEqual(new Array(stream.sent - 164).fill('OVERLOADED'))
  const batches = await Promise.all([president, one, other].map((host) => gatheredBatch(island, host)))
  expect(Math.max(...batches)).toBeLessThan(MIB / 4)
  await island.until(() => stream.answered === 164)
})

test('a president whose disk hangs resigns, another presides, and petitions through any other priest are answered', async () => {
  const { island, president, one } = await parliament()
  const stream = await Stream.at(island, one.name, 100)
  president.disk.hang()
  const hung = island.clock.now()
  await island.until(() => one.status.president !== null && one.status.president !== president.name)
  expect(island.clock.now() - hung).toBeLessThan(3_000)
  await stream.during(island, 100)
  await island.until(() => stream.answered === stream.sent)
  expect(president.log.some((line) => line.startsWith('resigned:'))).toBe(true)
})

test('a peer that reads nothing costs a bounded buffer, then it is disconnected, and the others go on', async () => {
  const { island, president, one } = await parliament()
  const stream = await Stream.at(island, president.name, 40_000)
  island.hub.cut(president.name, one.name)
  const unread = bytesSent(island, president.name, one.name)
  await stream.during(island, 300)
  await island.pass(20)
  expect(stream.answered).toBe(stream.sent)
  expect(unread()).toBeGreaterThan(MIB)
  expect(unread()).toBeLessThan(9 * MIB)
  await island.pass(11_000)
  expect(president.log).toContainEqual(expect.stringContaining(`fault: lost a connection with ${one.name}`))
  island.hub.mend(president.name, one.name)
  await island.until(() => one.status.applied === president.status.applied)
})

test('a citizen that keeps asking and reads nothing gets errors and is then disconnected, while another is answered at once', async () => {
  const { island, president, one } = await parliament()
  const writer = island.greeting(one.name)
  const session = await writer.session()
  const body = putBody('large', 'x'.repeat(MIB))
  await writer.reply(writer.ask({ type: 'petition', session, seq: 1, acked: 0, left: 5_000, body }))
  const citizen = island.greeting(president.name)
  await island.pass(5)
  island.hub.cut(president.name, 'citizen')
  const unread = bytesSent(island, president.name, 'citizen')
  const question = getQuestion('large')
  let before = -1
  // Its reads wait from 2 MiB on. Only when too many are open does it get errors, which fill the rest.
  for (let round = 0; unread() > before || (unread() < 3 * MIB && round < 500); round++) {
    before = unread()
    for (let i = 0; i < 1_000; i++)
      citizen.ask({ type: 'inquiry', level: 'local', seen: 0, left: 5_000, body: question })
    await island.pass(1)
    if (round % 10 === 0) expect(await writer.session()).toBeGreaterThan(session)
    if (round === 3) expect(unread()).toBeLessThan(3 * MIB)
  }
  expect(unread()).toBeGreaterThan(4 * MIB)
  expect(unread()).toBeLessThan(9 * MIB)
  island.hub.mend(president.name, 'citizen')
  await island.until(() => citizen.closed !== null)
  expect(citizen.closed).toMatchObject({ code: CLOSE.OVERLOADED })
})

test('with 1,024 citizens connected one more is refused, until one of them leaves', async () => {
  const island = await Island.founded('alpha')
  const citizens = Array.from({ length: 1_024 }, () => island.citizen('alpha'))
  await island.pass(1)
  const late = island.citizen('alpha')
  await island.pass(1)
  expect(citizens.every(({ connection }) => connection !== null)).toBe(true)
  expect(late.connection).toBeNull()
  citizens[7]?.connection?.close(1000, '')
  await island.pass(2)
  const next = island.greeting('alpha')
  expect(await next.session()).toBeGreaterThan(0)
})

test('petitions of many MiB at once reach the peers in messages that they can read', async () => {
  const { island, president } = await parliament()
  const stream = await Stream.at(island, president.name, MIB - 100)
  stream.put(12)
  await island.until(() => stream.answered === 12, 20_000)
  for (const host of NAMES) expect(island.host(host).log.filter((line) => line.startsWith('fault:'))).toEqual([])
})

test('a priest behind a slow link catches up under load, although new decrees and missing ones together are more than the link carries', async () => {
  const { island, president, one } = await parliament()
  const slow = one.name
  const stream = await Stream.at(island, president.name, 4_000)
  one.kill()
  await stream.during(island, 1_000)
  await island.until(() => stream.answered === stream.sent)
  // All messages to it share a link of 2 MB/s, and new decrees alone need 1.3 MB/s.
  let freeAt = 0
  island.delayMs = (_, to, bytes) => {
    if (to !== slow) return 0
    freeAt = Math.max(freeAt, island.clock.now()) + bytes / 2_000
    return freeAt - island.clock.now()
  }
  void one.start()
  await island.until(() => one.priest.status().president !== null)
  const lag = () => president.status.applied - one.status.applied
  const before = lag()
  expect(before).toBeGreaterThan(800)
  for (let n = 0; n < 3_300; n++) {
    stream.put(1)
    await island.pass(3)
    if (lag() < 64) break
  }
  expect(lag()).toBeLessThan(64)
})

/** 20 Mbit/s. */
const BYTES_PER_MS = 2_500

test('requests that a follower forwards over a slow link do not hold up its votes and its answers to heartbeats', async () => {
  const island = await Island.founded('alpha', 'beta', 'gamma')
  const { president } = island
  const [follower, other] = ['alpha', 'beta', 'gamma'].filter((name) => name !== president.name)
  if (follower === undefined || other === undefined) throw new Error('there are three')
  island.host(other).kill()
  const freeAt = new Map<string, number>()
  island.delayMs = (from, to, bytes) => {
    if (from === 'citizen' || to === 'citizen') return 0
    const way = `${from} ${to}`
    const now = island.clock.now()
    freeAt.set(way, Math.max(freeAt.get(way) ?? 0, now) + bytes / BYTES_PER_MS)
    return (freeAt.get(way) ?? now) - now + 1
  }
  const citizen = island.greeting(follower)
  const session = await citizen.session()
  const body = putBody('key', 'x'.repeat(10_000))
  for (let seq = 1; seq <= 1_000; seq++) citizen.ask({ type: 'petition', session, seq, acked: 0, left: 10_000, body })
  await island.pass(4_000)
  expect(citizen.replies.filter(({ type }) => type === 'answer').length).toBeGreaterThan(300)
  expect(president.log.filter((line) => line.startsWith('resigned'))).toEqual([])
})

test('decrees pass again 7 s after a firewall has forgotten all connections between priests', async () => {
  const island = await Island.founded('alpha', 'beta', 'gamma')
  for (const from of island.names) for (const to of island.names) island.hub.blackhole(from, to)
  await island.pass(7_000)
  const citizen = island.greeting(island.president.name)
  expect(await citizen.reply(citizen.ask({ type: 'session', left: 1_000 }))).toMatchObject({ type: 'answer' })
})
