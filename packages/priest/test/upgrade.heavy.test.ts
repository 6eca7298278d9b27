import {
  LATEST_LEVEL,
  LawExecutor,
  limitBody,
  NewerLevelError,
  putBody,
  readPutAnswer,
  SESSION_ID_MIN,
} from '@paxon/law'
import { decodeSessionId } from '@paxon/wire'
import type { Host } from '../../../testing/priest/host.js'
import { Island } from '../../../testing/priest/island.js'

/** The options of a priest that runs the first release. */
const OLD = { latestLevel: 1 } as const
const NAMES = ['alpha', 'beta', 'gamma'] as const

const levels = (island: Island) => NAMES.map((name) => island.host(name).status.level)

/** Puts one value after another through a priest that stays. Like the client library it repeats what has failed. */
function writer(island: Island, host: Host): { readonly go: () => void; readonly written: () => number } {
  const citizen = island.greeting(host.name)
  let session: number | null = null
  let open = citizen.ask({ type: 'session', left: 20_000 })
  let seq = 0
  let last = 0
  let nextAt = 0
  const put = (session: number) =>
    citizen.ask({ type: 'petition', session, seq, acked: seq - 1, left: 20_000, body: putBody('k', `${seq}`) })
  const go = () => {
    const [reply] = citizen.repliesTo(open)
    if (reply === undefined || island.clock.now() < nextAt) return
    nextAt = island.clock.now() + 20
    citizen.replies.length = 0
    if (reply.type === 'answer') {
      if (session === null) session = reply.decree
      else expect(readPutAnswer(reply.body)).toEqual({ version: reply.decree })
      expect(reply.decree).toBeGreaterThan(last)
      last = reply.decree
      seq += 1
    } else expect(reply).toMatchObject({ type: 'error', code: 'OUTCOME_UNKNOWN' })
    open = session === null ? citizen.ask({ type: 'session', left: 20_000 }) : put(session)
  }
  return { go, written: () => seq - 1 }
}

async function leave(island: Island, host: Host): Promise<void> {
  void host.priest.leave()
  await island.until(() => host.end !== null)
}

async function restarted(
  island: Island,
  host: Host,
  options: Parameters<Host['start']>[0],
  until: () => Promise<void>,
): Promise<void> {
  await leave(island, host)
  void host.start(options)
  await until()
}

/** A parliament that the first release has founded, and that has risen to the latest level. */
async function upgraded(): Promise<Island> {
  const island = await Island.foundedWith(OLD, ...NAMES)
  for (const name of NAMES) {
    const host = island.host(name)
    await restarted(island, host, {}, () => island.until(() => host.status.president !== null))
  }
  await island.until(() => levels(island).every((level) => level === LATEST_LEVEL))
  return island
}

test('priests are upgraded one at a time under load, one of them goes back, and the level rises once all support it', async () => {
  const island = await Island.foundedWith(OLD, ...NAMES)
  const [alpha, beta, gamma] = NAMES.map((name) => island.host(name)) as [Host, Host, Host]
  const load = writer(island, alpha)
  const untilAllVote = () =>
    island.until(() => {
      load.go()
      return NAMES.every((name) => {
        const { state, president, lag } = island.host(name).status
        return state === 'legislator' && president !== null && lag === 0
      })
    })
  const aWhile = async () => {
    const end = island.clock.now() + 1_500
    await island.until(() => {
      load.go()
      return island.clock.now() >= end
    })
  }
  await restarted(island, beta, {}, untilAllVote)
  await restarted(island, gamma, {}, untilAllVote)
  await aWhile()
  expect(levels(island)).toEqual([1, 1, 1])
  await restarted(island, beta, OLD, untilAllVote)
  await restarted(island, beta, {}, untilAllVote)
  const before = load.written()
  await aWhile()
  expect(load.written()).toBeGreaterThan(before)
  expect(levels(island)).toEqual([1, 1, 1])
  // The priest that the citizen uses comes last, so its connection ends here.
  await leave(island, alpha)
  void alpha.start()
  await island.until(() => levels(island).every((level) => level === LATEST_LEVEL))
  const after = writer(island, beta)
  await island.until(() => {
    after.go()
    return after.written() > 20
  })
  expect(NAMES.flatMap((name) => island.host(name).log.filter((line) => line.startsWith('law')))).toEqual([])
  // The first release cannot open a ledger of that level any more.
  await leave(island, gamma)
  void gamma.start(OLD)
  await island.until(() => gamma.end !== null)
  expect(gamma.end).toMatchObject({ code: 'USAGE', message: expect.stringContaining(`format ${LATEST_LEVEL}`) })
})

test('once the level has risen, a priest with the older program is refused with a sentence, and gets no seat', async () => {
  const island = await Island.founded(...NAMES)
  const follower = island.follower
  expect(levels(island)).toEqual([LATEST_LEVEL, LATEST_LEVEL, LATEST_LEVEL])
  await leave(island, follower)
  void follower.start(OLD)
  await island.until(() => follower.end !== null)
  expect(follower.end).toMatchObject({ code: 'USAGE', message: expect.stringContaining('newer') })
  follower.wipe()
  void follower.start(OLD)
  await island.pass(3_000)
  expect(follower.status).toMatchObject({ role: 'learner', applied: 0 })
  expect(island.president.log.filter((line) => line.includes('newer release')).length).toBeGreaterThan(0)
  follower.kill()
  void follower.start()
  await island.until(() => follower.status.state === 'legislator')
})

test('a president also counts the priests that dialled it while it still read its ledger', async () => {
  const island = await Island.foundedWith(OLD, ...NAMES)
  for (const name of NAMES) {
    const { disk } = island.host(name)
    const { readLater } = disk
    disk.readLater = (...args) => void island.clock.after(200, () => readLater.apply(disk, args))
  }
  const { president } = island
  const followers = NAMES.map((name) => island.host(name)).filter((host) => host !== president)
  for (const host of [...followers, president]) {
    const hasLaw = () => host.status.lag === 0 && host.status.president !== null
    await restarted(island, host, {}, () => island.until(hasLaw))
  }
  await island.until(() => levels(island).every((level) => level === LATEST_LEVEL))
})

test('a priest that went back to the older program after it had answered does not count as supporting the next level', async () => {
  const island = await Island.foundedWith(OLD, ...NAMES)
  const { president } = island
  const [first, second] = NAMES.map((name) => island.host(name)).filter((host) => host !== president) as [Host, Host]
  for (const host of [first, second]) {
    host.kill()
    void host.start()
  }
  await island.until(() => [first, second].every((host) => host.status.president !== null))
  // The president alone runs the older program. When it comes back with the newer one, another priest does not.
  president.kill()
  second.kill()
  void president.start()
  void second.start(OLD)
  await island.until(() => NAMES.every((name) => island.host(name).status.president !== null))
  await island.pass(2_000)
  expect(levels(island)).toEqual([1, 1, 1])
})

test.each(['takes part', 'starts'])(
  'a priest that %s asks for a newer release at a raise that it does not know',
  async (when) => {
    const island = await Island.founded('alpha')
    const alpha = island.host('alpha')
    const apply = jest.spyOn(LawExecutor.prototype, 'apply').mockImplementation(() => {
      throw new NewerLevelError(LATEST_LEVEL + 1, LATEST_LEVEL)
    })
    try {
      if (when === 'starts') {
        alpha.kill()
        void alpha.start()
      } else {
        const citizen = island.greeting('alpha')
        citizen.ask({ type: 'session', left: 5_000 })
      }
      await island.until(() => alpha.end !== null)
    } finally {
      apply.mockRestore()
    }
    expect(alpha.end).toMatchObject({ code: 'USAGE', message: expect.stringContaining('newer release') })
    void alpha.start()
    await island.until(() => alpha.status.president !== null)
  },
)

test('a session gets an id of its own if its citizen asks for one and the level allows it', async () => {
  for (const [options, hasId] of [
    [OLD, false],
    [{}, true],
  ] as const) {
    const island = await Island.foundedWith(options, 'alpha')
    const citizen = island.greeting('alpha')
    const reply = await citizen.reply(citizen.ask({ type: 'session', left: 5_000, ownId: true }))
    const id = reply.type === 'answer' ? decodeSessionId(reply.body) : Number.NaN
    expect(id !== null && id >= SESSION_ID_MIN).toBe(hasId)
    const session = id ?? (reply.type === 'answer' ? reply.decree : 0)
    const put = { type: 'petition', session, seq: 1, acked: 0, left: 5_000, body: putBody('k', 'v') } as const
    expect(await citizen.reply(citizen.ask(put))).toMatchObject({ type: 'answer' })
  }
})

test('what needs a higher level is refused, and the priests that are too old are named', async () => {
  const island = await Island.foundedWith(OLD, ...NAMES)
  const [alpha] = NAMES.map((name) => island.host(name)) as [Host]
  await leave(island, alpha)
  void alpha.start()
  await island.until(() => alpha.status.president !== null)
  await island.pass(500)
  const citizen = island.greeting('alpha')
  const session = await citizen.session()
  const body = limitBody(2 ** 30)
  const reply = await citizen.reply(citizen.ask({ type: 'petition', session, seq: 1, acked: 0, left: 5_000, body }))
  expect(reply).toMatchObject({ type: 'error', code: 'BAD_REQUEST', outcome: 'none' })
  expect(reply).toMatchObject({ message: expect.stringContaining('beta, gamma') })
})

test('the first release never finds decrees after a raise, however soon a priest that has copied them is killed', async () => {
  const island = await upgraded()
  const { follower, president } = island
  const raise = president.status.applied
  const load = writer(island, president)
  await island.until(() => {
    load.go()
    return load.written() > 1
  })
  island.delayMs = (_, to) => (to === follower.name ? 10 : 0)
  // The disk stops after one operation more each time, until the ledger has the later format.
  for (let operations = 0, isRefused = false; !isRefused; operations++) {
    expect(operations).toBeLessThan(100)
    follower.kill()
    follower.wipe()
    void follower.start()
    await island.until(() => follower.status.president !== null)
    follower.disk.operationsLeft = operations
    await island.pass(100)
    follower.kill()
    void follower.start({ ...OLD, resume: true })
    await island.pass(100)
    isRefused = follower.end !== null
    if (isRefused) expect(follower.end).toMatchObject({ code: 'USAGE' })
    else expect(follower.status.applied).toBeLessThanOrEqual(raise)
  }
})

test('a priest that is catching up does not take its own level for that of the parliament', async () => {
  const island = await upgraded()
  const { follower } = island
  follower.kill()
  follower.wipe()
  island.delayMs = (from, to) => (from !== 'citizen' && to === follower.name ? 200 : 0)
  void follower.start()
  const petition = { type: 'petition', session: 1, seq: 1, acked: 0, left: 5_000, body: limitBody(2 ** 30) } as const
  for (const hearsPresident of [false, true]) {
    await island.until(() => follower.status.level === 1 && (follower.status.president !== null) === hearsPresident)
    const citizen = island.greeting(follower.name)
    expect(await citizen.reply(citizen.ask(petition))).toMatchObject({ type: 'error', code: 'BEHIND', outcome: 'none' })
  }
})
