import { getQuestion, KeyValueLaw, type Law, putBody } from '@paxon/law'
import { MemoryNetwork } from '@paxon/messenger'
import { citizenOf, failure, said, settled } from '../../../../testing/citizen/citizen.ts'
import { Island } from '../../../../testing/priest/island.ts'
import type { TestCitizen } from '../../../../testing/priest/test-citizen.ts'
import { flipped, TwistedLaw } from '../../../../testing/priest/twisted-law.ts'

/**
 * The error codes of docs/reference/ERRORS.md that have to do with the law and sessions, with real priests in memory.
 */

// Tens of thousands of frames, or hundreds of MiB, take long on a busy machine.
jest.setTimeout(60_000)

const MIB = 1024 * 1024

/** Answers each decree with 1 MiB. */
class WordyLaw extends KeyValueLaw {
  private readonly answer = Buffer.from('{"version":1}'.padEnd(MIB))

  override apply(decree: Uint8Array, number: number): Uint8Array {
    super.apply(decree, number)
    return this.answer
  }
}

/** An island whose priests have these laws, by name. */
async function keeping(laws: Readonly<Record<string, Law>>): Promise<Island> {
  const names = Object.keys(laws)
  const island = new Island(...names)
  island.god()
  for (const name of names) void island.host(name).start({ law: laws[name] as Law })
  await island.until(() => names.every((name) => island.host(name).status.president !== null))
  return island
}

const petition = (session: number, seq: number, acked = 0) =>
  ({ type: 'petition', session, seq, acked, left: 5_000, body: putBody('x', `${seq}`) }) as const

function atDoor(island: Island, name = 'alpha'): TestCitizen {
  const citizen = island.greeting(name)
  return citizen
}

test('SESSION_FULL: more than 16 MiB of unacknowledged answers, and no time left to try again', async () => {
  const island = await keeping({ alpha: new WordyLaw() })
  const citizen = citizenOf(island, ['alpha'], { chance: () => 0.99 })
  await settled(island, citizen.put('x', '0'))
  const puts = Array.from({ length: 24 }, (_, at) => failure(island, citizen.put('x', `${at}`, { deadlineMs: 18 })))
  const outcomes = await Promise.all(puts)
  const full = outcomes.filter((outcome) => (outcome as { code?: string }).code === 'SESSION_FULL')
  expect(full.length).toBeGreaterThan(0)
  expect(full).toEqual(full.map(() => said('SESSION_FULL', 'none')))
  // With time left the library tries again by itself.
  const patient = Array.from({ length: 24 }, (_, at) => settled(island, citizen.put('x', `${at}`)))
  expect(await Promise.all(patient)).toHaveLength(24)
})

test('SESSION_FULL: at a socket, the 1,025th answer of a session that acknowledges none', async () => {
  const island = await Island.founded('alpha')
  const citizen = atDoor(island)
  const session = await citizen.session()
  const ids = Array.from({ length: 1_024 }, (_, at) => citizen.ask(petition(session, at + 1)))
  for (const id of ids) expect(await citizen.reply(id)).toMatchObject({ type: 'answer' })
  const full = { type: 'error', code: 'SESSION_FULL', outcome: 'none' }
  expect(await citizen.reply(citizen.ask(petition(session, 1_025)))).toMatchObject(full)
  const value = async () => (await settled(island, citizenOf(island, ['alpha']).get('x'))).value
  expect(await value()).toBe('1024')
  expect(await citizen.reply(citizen.ask(petition(session, 1_025, 1)))).toMatchObject({ type: 'answer' })
  expect(await value()).toBe('1025')
})

/** A citizen that gets no answers while others do something. The library sends its request again after that. */
function farCitizen(island: Island) {
  const citizen = citizenOf(island, ['alpha'], { network: new MemoryNetwork(island.hub, 'far') })
  const putMeanwhile = async (value: string, others: () => Promise<void>) => {
    island.hub.cut('alpha', 'far')
    const put = citizen.put('x', value, { deadlineMs: 60_000 })
    await island.pass(2_000)
    await others()
    island.hub.mend('alpha', 'far')
    return await failure(island, put)
  }
  return { citizen, putMeanwhile }
}

test('SESSION_ENDED: a petition is sent again after 10,000 other sessions were used, not after 9,999', async () => {
  const island = await Island.founded('alpha')
  const { citizen, putMeanwhile } = farCitizen(island)
  await settled(island, citizen.put('x', '3'))
  const others = atDoor(island)
  const open = async (...counts: number[]) => {
    for (const count of counts) {
      const ids = Array.from({ length: count }, () => others.ask({ type: 'session', left: 5_000 }))
      await others.reply(ids.at(-1) ?? 0)
    }
  }
  expect(await putMeanwhile('4', () => open(5_000, 4_999))).toMatchObject({ decree: expect.any(Number) })
  const ended = await putMeanwhile('5', () => open(5_000, 5_000))
  expect(ended).toEqual(said('SESSION_ENDED', 'unknown'))
  expect(await settled(island, citizen.get('x'))).toMatchObject({ value: '5' })
  await settled(island, citizen.put('x', '6'))
  // A petition that was sent only once was certainly not carried out, so the library opens a new session by itself.
  await open(5_000, 5_000)
  await settled(island, citizen.put('x', '7'))
  expect(await settled(island, citizen.get('x'))).toMatchObject({ value: '7' })
})

test('SESSION_ENDED: the session was dropped to make room for 256 MiB of answers to others', async () => {
  const island = await keeping({ alpha: new WordyLaw() })
  const { citizen, putMeanwhile } = farCitizen(island)
  await settled(island, citizen.put('x', '0'))
  const others = atDoor(island)
  const answers = async (count: number) => {
    const session = await others.session()
    for (let seq = 1; seq <= count; seq++)
      expect(await others.reply(others.ask(petition(session, seq)))).toMatchObject({ type: 'answer' })
  }
  await answers(16)
  await settled(island, citizen.put('x', '1'))
  const ended = await putMeanwhile('2', async () => {
    for (let session = 0; session < 16; session++) await answers(16)
  })
  expect(ended).toEqual(said('SESSION_ENDED', 'unknown'))
  await settled(island, citizen.put('x', '2'))
})

test('REFUSED_BY_LAW: the decree has passed and has a number, and changed nothing', async () => {
  class HeadstrongLaw extends KeyValueLaw {
    override apply(decree: Uint8Array, number: number): Uint8Array {
      return Buffer.from(decree).includes('never')
        ? Buffer.from('{"refused":"it says never"}')
        : super.apply(decree, number)
    }
  }
  const island = await keeping({ alpha: new HeadstrongLaw() })
  const citizen = citizenOf(island, ['alpha'])
  const { decree } = await settled(island, citizen.put('x', '3'))
  expect(await failure(island, citizen.put('x', 'never'))).toEqual(said('REFUSED_BY_LAW', 'none', /it says never/))
  expect(await settled(island, citizen.get('x'))).toMatchObject({ value: '3', version: decree, decree: decree + 1 })
})

/** Answers with as many bytes as the decree or question says. */
class LengthyLaw extends KeyValueLaw {
  override apply(decree: Uint8Array): Uint8Array {
    return new Uint8Array(Number(Buffer.from(decree).toString()))
  }

  override query(question: Uint8Array): Uint8Array {
    return this.apply(question)
  }
}

test.each(['president', 'follower'] as const)(
  'TOO_LARGE: the law answers with more than 2 MiB; a decree has passed all the same; asked at the %s',
  async (asked) => {
    const island = await keeping({ alpha: new LengthyLaw(), beta: new LengthyLaw(), gamma: new LengthyLaw() })
    const citizen = citizenOf(island, [island[asked].name])
    const most = Buffer.from(`${2 * MIB}`)
    const inquiries = Array.from({ length: 8 }, () => settled(island, citizen.inquire(most)))
    for (const { answer } of await Promise.all(inquiries)) expect(answer).toHaveLength(2 * MIB)
    const { answer, decree } = await settled(island, citizen.propose(most))
    expect(answer).toHaveLength(2 * MIB)
    for (const bytes of [2 * MIB + 1, 9 * MIB, 17 * MIB]) {
      const more = Buffer.from(`${bytes}`)
      const told = new RegExp(`${bytes}`)
      for (const level of ['linearizable', 'local', 'decree'] as const)
        expect(await failure(island, citizen.inquire(more, { level }))).toEqual(said('TOO_LARGE', 'none', told))
      expect(await failure(island, citizen.propose(more))).toEqual(
        said('TOO_LARGE', 'unknown', new RegExp(`decree \\d+.*${bytes}`)),
      )
    }
    // Eight decrees more: three inquiries of level decree, three petitions, and the voidings of the first two of these,
    // which the reads after them need.
    expect(await settled(island, citizen.propose(Buffer.from('1')))).toMatchObject({ decree: decree + 9 })
  },
)

/** Answers each decree and question with the same bytes, and always in the same buffer. */
class ThriftyLaw extends KeyValueLaw {
  private readonly buffer = new Uint8Array(64)

  override apply(decree: Uint8Array): Uint8Array {
    this.buffer.set(decree)
    return this.buffer.subarray(0, decree.length)
  }

  override query(question: Uint8Array): Uint8Array {
    return this.apply(question)
  }
}

test.each(['president', 'follower'] as const)(
  'a law and a citizen may each reuse one buffer; asked at the %s',
  async (asked) => {
    const island = await keeping({ alpha: new ThriftyLaw(), beta: new ThriftyLaw(), gamma: new ThriftyLaw() })
    const citizen = citizenOf(island, [island[asked].name])
    const buffer = Buffer.alloc(3)
    const answersTo = async (ask: (bytes: Uint8Array) => Promise<{ readonly answer: Uint8Array }>) => {
      const calls = ['one', 'two'].map((text) => {
        buffer.write(text)
        return settled(island, ask(buffer))
      })
      return (await Promise.all(calls)).map(({ answer }) => Buffer.from(answer).toString())
    }
    for (const level of ['linearizable', 'at-least', 'local', 'decree'] as const)
      expect(await answersTo((question) => citizen.inquire(question, { level }))).toEqual(['one', 'two'])
    expect(await answersTo((body) => citizen.propose(body))).toEqual(['one', 'two'])
  },
)

/** Throws at questions that are not JSON. */
class TrustingLaw extends KeyValueLaw {
  override query(question: Uint8Array): Uint8Array {
    JSON.parse(Buffer.from(question).toString())
    return super.query(question)
  }
}

test('REFUSED_BY_LAW: only a question at which the law throws fails, at each level; a ledger that has it can be opened', async () => {
  const trusting = () => ({ alpha: new TrustingLaw(), beta: new TrustingLaw(), gamma: new TrustingLaw() })
  const island = await keeping(trusting())
  const hosts = island.names.map((name) => island.host(name))
  const answers = () => new Set(hosts.map(({ status }) => status.law?.answers))
  const bad = Buffer.from('no JSON')
  const refused = said('REFUSED_BY_LAW', 'none', /key-value.*JSON/)
  for (const { name } of hosts) {
    const citizen = citizenOf(island, [name])
    for (const level of ['linearizable', 'at-least', 'local', 'decree'] as const)
      expect(await failure(island, citizen.inquire(bad, { level }))).toEqual(refused)
    await settled(island, citizen.put('x', name))
  }
  await island.pass(400)
  expect([hosts.every(({ isUp }) => isUp), answers().size]).toEqual([true, 1])

  for (const host of hosts) host.kill()
  for (const [name, law] of Object.entries(trusting())) void island.host(name).start({ law })
  expect(await settled(island, citizenOf(island, island.names).get('x'))).toMatchObject({ value: 'gamma' })
  await island.until(() => answers().size === 1)
})

const twisted = () => ({ alpha: new TwistedLaw(), beta: new TwistedLaw(), gamma: new TwistedLaw() })
const stateOf = (island: Island, name: string) => island.host(name).status.law?.state
/** Changes the next answer only. */
const twistOnce = (law: TwistedLaw) => {
  law.twist = (answer) => {
    law.twist = (same) => same
    return new Uint8Array([...answer, 1])
  }
}

test('BEHIND: the only priest that can be reached is rebuilding its law; then it answers', async () => {
  const laws = twisted()
  const island = await keeping(laws)
  const { follower } = island
  const citizen = citizenOf(island, [follower.name])
  await settled(island, citizen.put('x', '3'))
  twistOnce(laws[follower.name as keyof typeof laws])
  const { disk } = follower
  const readLater = disk.readLater.bind(disk)
  const held: (() => void)[] = []
  disk.readLater = (...args) => void held.push(() => readLater(...args))
  await settled(island, citizen.put('x', '4'))
  await island.until(() => stateOf(island, follower.name) === 'rebuilding')
  const local = (deadlineMs: number) => citizen.get('x', { level: 'local', deadlineMs })
  expect(await failure(island, local(500))).toEqual(said('BEHIND', 'none', /rebuil/))
  disk.readLater = readLater
  for (const read of held) read()
  expect(await settled(island, local(5_000))).toMatchObject({ value: '4', by: follower.name })
})

test('BEHIND: the ledger of the only priest that can be reached is in doubt; it learns everything again, and answers', async () => {
  const island = await keeping(twisted())
  const { follower } = island
  const citizen = citizenOf(island, [follower.name])
  const { decree } = await settled(island, citizen.put('x', 'my value'))
  await island.until(() => follower.status.applied === decree)
  await island.pass(400)
  follower.kill()
  const { disk } = follower
  const readLater = disk.readLater.bind(disk)
  disk.readLater = (path, offset, length, done) =>
    readLater(path, offset, length, (error, bytes) => done(error, flipped(bytes, 'my value')))
  void follower.start({ law: new TwistedLaw() })
  await island.until(() => follower.status.law !== null)
  // This asks at a socket. The library would ask again at once, until the priest has begun again.
  const waits = atDoor(island, follower.name)
  const asked = { type: 'inquiry', level: 'at-least', seen: decree + 1, left: 5_000, body: getQuestion('x') } as const
  const doubted = { code: 'BEHIND', outcome: 'none', message: expect.stringContaining('doubt') }
  expect(await waits.reply(waits.ask(asked))).toMatchObject(doubted)
  disk.readLater = readLater
  await island.until(() => follower.status.incarnation === 2 && follower.status.state === 'legislator')
  expect(await settled(island, citizen.get('x', { level: 'local' }))).toMatchObject({ value: 'my value' })
})

const CHANCE = /key-value/
const names = (log: readonly string[]) => log.filter((line) => /^law not deterministic: .*key-value/.test(line))

test('LAW_NOT_DETERMINISTIC: each priest has other answers: the outcome is unknown for pending decrees, then none', async () => {
  const laws = twisted()
  const island = await keeping(laws)
  const hosts = Object.keys(laws).map((name) => island.host(name))
  const citizen = citizenOf(island, Object.keys(laws))
  await settled(island, citizen.put('x', '3'))
  let drawn = 0
  for (const law of Object.values(laws)) law.twist = (answer) => new Uint8Array([...answer, ++drawn])
  await settled(island, citizen.propose(putBody('x', '4')))
  for (const { disk } of hosts) disk.hang()
  const underWay = failure(island, citizen.put('x', '5', { deadlineMs: 2_000 }))
  await island.until(() => hosts.every(({ name }) => stateOf(island, name) === 'not deterministic'))
  for (const { disk } of hosts) disk.release()
  expect(await underWay).toEqual(said('LAW_NOT_DETERMINISTIC', 'unknown', CHANCE))
  for (const call of [citizen.put('x', '6', { deadlineMs: 500 }), citizen.get('x', { deadlineMs: 500 })])
    expect(await failure(island, call)).toEqual(said('LAW_NOT_DETERMINISTIC', 'none', CHANCE))
  for (const { log } of hosts) expect(names(log)).toHaveLength(1)

  for (const host of hosts) host.kill()
  for (const host of hosts) void host.start({ law: new KeyValueLaw() })
  expect(await settled(island, citizen.get('x'))).toMatchObject({ value: '5' })
  await settled(island, citizen.put('x', '7'))
  await island.pass(400)
  for (const { name } of hosts) expect(stateOf(island, name)).toBe('good')
})

test('LAW_NOT_DETERMINISTIC: one priest has other answers than the majority, even after a rebuild; the others go on', async () => {
  const laws = twisted()
  const island = await keeping(laws)
  const { follower, president } = island
  laws[follower.name as keyof typeof laws].twist = (answer) => new Uint8Array([...answer, 1])
  const citizen = citizenOf(island, [president.name])
  await settled(island, citizen.put('x', '3'))
  await island.until(() => stateOf(island, follower.name) === 'not deterministic')
  const get = citizenOf(island, [follower.name]).get('x', { deadlineMs: 500 })
  expect(await failure(island, get)).toEqual(said('LAW_NOT_DETERMINISTIC', 'none', CHANCE))
  expect(names(follower.log)).toHaveLength(1)
  await settled(island, citizen.put('x', '4'))
})

test('a law that gives one wrong answer is found out within seconds, even if a decree passes every 150 ms', async () => {
  const laws = { alpha: new TwistedLaw(), beta: new TwistedLaw(), gamma: new TwistedLaw() }
  const island = await keeping(laws)
  const citizen = citizenOf(island, Object.keys(laws))
  await settled(island, citizen.put('x', '0'))
  const law = laws[island.president.name as keyof typeof laws]
  const apply = law.apply.bind(law)
  law.apply = () => {
    law.apply = apply
    return new TextEncoder().encode('{"version":1}')
  }
  await settled(island, citizen.put('forgotten', 'yes'))
  for (let n = 0; n < 20; n++) {
    await settled(island, citizen.put('x', `${n}`))
    await island.pass(150)
  }
  expect(await settled(island, citizen.get('forgotten'))).toMatchObject({ value: 'yes' })
})
