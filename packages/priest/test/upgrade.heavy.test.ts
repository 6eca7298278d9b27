import {
  LATEST_LEVEL,
  LawExecutor,
  LIVE_LEVEL,
  NewerLevelError,
  putBody,
  readPutAnswer,
  SESSION_ID_MIN,
} from '@paxon/law'
import { decodeSessionId } from '@paxon/wire'
import type { Host } from '../../../testing/priest/host.ts'
import { Island } from '../../../testing/priest/island.ts'

/** The options of a priest that runs the release before this one. */
const OLD = { latestLevel: LIVE_LEVEL } as const
const ALL_OLD = [LIVE_LEVEL, LIVE_LEVEL, LIVE_LEVEL]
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
  expect(levels(island)).toEqual(ALL_OLD)
  await restarted(island, beta, OLD, untilAllVote)
  await restarted(island, beta, {}, untilAllVote)
  const before = load.written()
  await aWhile()
  expect(load.written()).toBeGreaterThan(before)
  expect(levels(island)).toEqual(ALL_OLD)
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
  // The older release cannot open a ledger of that level any more.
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
  expect(levels(island)).toEqual(ALL_OLD)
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

test('a session gets an id of its own if its citizen asks for one', async () => {
  const island = await Island.founded('alpha')
  const citizen = island.greeting('alpha')
  const reply = await citizen.reply(citizen.ask({ type: 'session', left: 5_000, ownId: true }))
  const session = (reply.type === 'answer' && decodeSessionId(reply.body)) || 0
  expect(session).toBeGreaterThanOrEqual(SESSION_ID_MIN)
  const put = { type: 'petition', session, seq: 1, acked: 0, left: 5_000, body: putBody('k', 'v') } as const
  expect(await citizen.reply(citizen.ask(put))).toMatchObject({ type: 'answer' })
})
