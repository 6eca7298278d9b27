import { LawExecutor } from '@paxon/law'
import { CLOSE, encodeFrame } from '@paxon/wire'
import { Island } from '../../../../testing/priest/island.ts'
import type { TestCitizen } from '../../../../testing/priest/test-citizen.ts'
import { TestPeer } from '../../../../testing/priest/test-peer.ts'

const word = (text: string) => [new TextEncoder().encode(text)]

test('hello first: anything else closes that connection and no other', async () => {
  const island = await Island.founded('alpha')
  const good = island.greeting('alpha')
  const rude = island.citizen('alpha')
  rude.ask({ type: 'status' })
  const twice = island.greeting('alpha')
  twice.hello()
  const noise = island.citizen('alpha')
  noise.connection?.send(word('GET / HTTP/1.1'))
  const other = island.citizen('alpha')
  other.connection?.send(encodeFrame([{ type: 'veto', id: 1 }], []))
  await island.pass(5)
  for (const { closed } of [rude, twice, noise, other]) expect(closed).toMatchObject({ code: CLOSE.BAD_FRAME })
  expect(rude.replies).toEqual([])
  expect(good.closed).toBeNull()
  expect(await good.reply(good.ask({ type: 'status' }))).toMatchObject({
    status: { name: 'alpha', president: 'alpha' },
  })
})

test('a citizen that says no hello in 3 s is closed; one that has said it stays', async () => {
  const island = await Island.founded('alpha')
  const [mute, heard] = [island.citizen('alpha'), island.citizen('alpha')]
  heard.hello()
  await island.pass(2_900)
  expect(mute.closed).toBeNull()
  await island.pass(200)
  expect(mute.closed).toEqual({ code: 4004, reason: 'no hello in 3000 ms' })
  expect(heard.closed).toBeNull()
})

test('welcome says who is there; another parliament, or no version in common, closes', async () => {
  const island = await Island.founded('alpha', 'beta', 'gamma')
  const citizen = island.greeting('beta')
  await island.until(() => citizen.replies.length > 0)
  const [welcome] = citizen.replies
  expect(welcome).toMatchObject({
    type: 'welcome',
    name: 'beta',
    president: island.president.name,
    priests: { alpha: 'ws://alpha:4701', beta: 'ws://beta:4701', gamma: 'ws://gamma:4701' },
  })
  const stranger = island.citizen('beta')
  stranger.hello('f'.repeat(32))
  const later = island.citizen('beta')
  later.say({ type: 'hello', versions: [90, 91], parliament: null, seen: 0 })
  await island.pass(5)
  expect(stranger.closed).toMatchObject({ code: CLOSE.WRONG_PARLIAMENT })
  expect(later.closed).toMatchObject({ code: CLOSE.VERSION })
})

test('requests of a single citizen are handled at once; those of several citizens wait for the end of the iteration and share it', async () => {
  const island = await Island.founded('alpha', 'beta', 'gamma')
  const { president } = island
  const alone = island.greeting(president.name)
  const session = await alone.session()
  const petition = (seq: number) =>
    ({ type: 'petition', session, seq, acked: 0, left: 1_000, body: new Uint8Array([1]) }) as const
  const waited = { ...president.waitedFor }
  await alone.reply(alone.ask(petition(1)))
  expect(president.waitedFor.iterations).toBe(waited.iterations)
  expect(president.waitedFor.calls).toBeGreaterThan(waited.calls)
  island.greeting(president.name)
  await island.pass(5)
  const shared = { ...president.waitedFor }
  await alone.reply(alone.ask(petition(2)))
  expect(president.waitedFor.calls).toBe(shared.calls)
  expect(president.waitedFor.iterations).toBeGreaterThan(shared.iterations)
})

test('a priest without a parliament says so', async () => {
  const island = new Island('alpha')
  void island.host('alpha').start()
  await island.pass(20)
  const citizen = island.greeting('alpha')
  expect(await citizen.reply(citizen.ask({ type: 'session', left: 100 }))).toMatchObject({ code: 'UNFOUNDED' })
  expect(citizen.replies[0]).toMatchObject({ type: 'welcome', parliament: null, president: null })
})

test('a citizen of another parliament that connected before the founding cannot propose decrees in this one', async () => {
  const island = new Island('alpha')
  const alpha = island.host('alpha')
  void alpha.start()
  await island.pass(20)
  const [before, fresh] = [island.citizen('alpha'), island.citizen('alpha')]
  before.hello('f'.repeat(32))
  fresh.hello()
  await island.pass(5)
  island.god()
  await island.until(() => alpha.status.president === 'alpha')
  expect(before.closed).toBeNull()
  const session = await fresh.session()
  const petition = { type: 'petition', session, seq: 1, acked: 0, left: 1_000, body: new Uint8Array([1]) } as const
  const stolen = before.ask(petition)
  await island.pass(50)
  expect(before.repliesTo(stolen)).toEqual([])
  expect(before.closed).toMatchObject({ code: CLOSE.WRONG_PARLIAMENT })
  expect(await fresh.reply(fresh.ask(petition))).toMatchObject({ decree: session + 1 })
})

test('a priest that is still opening its ledger does not say that it has no parliament', async () => {
  const island = await Island.founded('alpha')
  island.host('alpha').kill()
  void island.host('alpha').start()
  const citizen = island.greeting('alpha')
  const asked = citizen.ask({ type: 'session', left: 100 })
  expect(await citizen.reply(asked)).toMatchObject({
    code: 'NO_PRESIDENT',
    message: 'alpha is still opening its ledger',
    outcome: 'none',
  })
  expect(citizen.replies[0]).toMatchObject({ type: 'welcome', parliament: null, president: null })
})

test.each([45, 130, 333])(
  'a request with %i ms left gets its reply when they are over, however quiet the parliament is',
  async (left) => {
    const island = await Island.founded('alpha', 'beta', 'gamma')
    const citizen = island.greeting(island.follower.name)
    await island.pass(2_000)
    const early = citizen.ask({ type: 'inquiry', level: 'at-least', seen: 300, left, body: new Uint8Array(0) })
    const late = citizen.ask({
      type: 'inquiry',
      level: 'at-least',
      seen: 300,
      left: left + 20,
      body: new Uint8Array(0),
    })
    await island.pass(left - 1)
    expect(citizen.repliesTo(early)).toEqual([])
    expect(await citizen.reply(early, 5)).toMatchObject({ type: 'error', code: 'BEHIND', outcome: 'none' })
    expect(citizen.repliesTo(late)).toEqual([])
    expect(await citizen.reply(late, 25)).toMatchObject({ type: 'error', code: 'BEHIND', outcome: 'none' })
  },
)

test('a frame over the limit of the door closes that connection', async () => {
  const island = await Island.founded('alpha')
  const citizen = island.greeting('alpha')
  citizen.ask({ type: 'inquiry', level: 'local', seen: 0, left: 100, body: new Uint8Array(2 * 1024 * 1024) })
  await island.pass(5)
  expect(citizen.closed).toMatchObject({ code: 1009 })
})

test('a citizen that has too many requests open is OVERLOADED, and every request gets one reply', async () => {
  const island = await Island.founded('alpha', 'beta', 'gamma')
  const { follower } = island
  for (const name of island.names) if (name !== follower.name) island.host(name).kill()
  const citizen = island.greeting(follower.name)
  await island.until(() => follower.status.president === null)
  const asked = 16_384 + 10
  const requests = Array.from({ length: asked }, (_, i) => ({ type: 'session' as const, id: i + 1, left: 50 }))
  for (let i = 0; i < asked; i += 4_096) citizen.say(...requests.slice(i, i + 4_096))
  await island.until(() => citizen.replies.length === asked + 1)
  const codes = citizen.replies.flatMap((reply) => (reply.type === 'error' ? [reply.code] : []))
  expect(codes.filter((code) => code === 'OVERLOADED')).toHaveLength(10)
  expect(codes.filter((code) => code === 'NO_PRESIDENT')).toHaveLength(16_384)
  expect(new Set(citizen.replies.map((reply) => 'id' in reply && reply.id)).size).toBe(asked + 1)
  expect(citizen.closed).toBeNull()
})

test('large petitions at once through a priest that does not preside are all answered', async () => {
  const island = await Island.founded('alpha', 'beta', 'gamma')
  const citizen = island.greeting(island.follower.name)
  const session = await citizen.session()
  const body = new Uint8Array(1_000_000)
  const ids = [1, 2, 3, 4, 5, 6].map((seq) =>
    citizen.ask({ type: 'petition', session, seq, acked: 0, left: 20_000, body }),
  )
  for (const id of ids) expect(await citizen.reply(id)).toMatchObject({ type: 'answer' })
})

test('a petition too large for a decree is refused, and the parliament goes on', async () => {
  const island = await Island.founded('alpha', 'beta', 'gamma')
  const citizen = island.greeting(island.president.name)
  const session = await citizen.session()
  const body = new Uint8Array(1_500_000)
  const id = citizen.ask({ type: 'petition', session, seq: 1, acked: 0, left: 2_000, body })
  expect(await citizen.reply(id)).toMatchObject({ type: 'error', code: 'TOO_LARGE', outcome: 'none' })
  expect(await citizen.session()).toBeGreaterThan(session)
})

test('requests that a leaving president has not proposed are answered by the next one', async () => {
  const island = await Island.founded('alpha', 'beta', 'gamma')
  const { president, follower } = island
  const citizen = island.greeting(follower.name)
  await citizen.session()
  const near = island.greeting(president.name)
  president.disk.hang()
  const underWay = near.ask({ type: 'session', left: 10_000 })
  await island.pass(5)
  void president.priest.leave()
  const late = citizen.ask({ type: 'session', left: 10_000 })
  await island.pass(50)
  expect(citizen.repliesTo(late)).toEqual([])
  president.disk.release()
  await island.until(() => president.end !== null)
  expect(near.repliesTo(underWay)).toMatchObject([{ type: 'answer', by: president.name }])
  expect(await citizen.reply(late)).toMatchObject({ type: 'answer' })
})

test('a forwarded part that cannot be read closes that connection, and nothing else happens', async () => {
  const island = await Island.founded('alpha', 'beta', 'gamma')
  const peer = new TestPeer(island)
  await peer.hello()
  peer.carry(new Uint8Array([7, 7, 7]))
  await island.pass(5)
  expect(peer.closed).toMatchObject({ code: CLOSE.BAD_FRAME })
  expect(island.host('alpha').log.filter((line) => line.startsWith('fault:'))).toHaveLength(1)
  const citizen = island.greeting('alpha')
  expect(await citizen.session()).toBeGreaterThan(0)
})

test('when a priest fails, the replies of that iteration are not sent, and the connections end', async () => {
  const island = await Island.founded('alpha')
  const alpha = island.host('alpha')
  const citizens = [island.citizen('alpha'), island.citizen('alpha')]
  for (const citizen of citizens) citizen.hello()
  await island.pass(5)
  const before = citizens.map(({ replies }) => replies.length)
  // Both are answered in the same iteration, and the law breaks at the second of them.
  const inquire = jest.spyOn(LawExecutor.prototype, 'inquire')
  inquire.mockReturnValueOnce({ kind: 'answered', number: 1, bytes: new Uint8Array([1]) })
  inquire.mockImplementationOnce(() => {
    throw new Error('the law breaks')
  })
  for (const citizen of citizens)
    citizen.ask({ type: 'inquiry', level: 'local', seen: 0, left: 500, body: new Uint8Array(0) })
  await island.until(() => alpha.end !== null)
  await island.pass(20)
  expect(inquire).toHaveBeenCalledTimes(2)
  inquire.mockRestore()
  expect(citizens.map(({ replies }) => replies.length)).toEqual(before)
  for (const { closed } of citizens) expect(closed).toMatchObject({ code: CLOSE.GOING })
})

test('a priest that names others in its welcome also names their parliament, even while its law is read from the ledger', async () => {
  const island = await Island.founded('alpha')
  const alpha = island.host('alpha')
  const writer = island.greeting('alpha')
  const session = await writer.session()
  // These decrees fill several pages, which take a while to read.
  for (let seq = 1; seq <= 5; seq++)
    await writer.reply(
      writer.ask({ type: 'petition', session, seq, acked: 0, left: 1_000, body: new Uint8Array(60_000) }),
    )
  alpha.kill()
  void alpha.start()
  const early: TestCitizen[] = []
  await island.until(() => {
    const citizen = island.greeting('alpha')
    early.push(citizen)
    return alpha.status.president !== null
  })
  const welcomes = early.flatMap(({ replies }) => replies.filter((reply) => reply.type === 'welcome'))
  const naming = welcomes.filter(({ priests }) => Object.keys(priests).length > 0)
  expect(naming).not.toEqual([])
  expect(naming.filter(({ parliament }) => parliament === null)).toEqual([])
})
