import { Citizen } from '@paxon/citizen'
import { callBody, type DefinedLaw, defineLaw, fieldsIn, type Law, putBody, type State } from '@paxon/law'
import { Messenger } from '@paxon/messenger'
import { citizenOf, failure, said, settled } from '../../../../testing/citizen/citizen.ts'
import { Gift, NAMES, setUp } from '../../../../testing/citizen/deployed-bank.ts'
import { Bank } from '../../../../testing/law/bank.ts'
import { Island } from '../../../../testing/priest/island.ts'
import { TwistedLaw } from '../../../../testing/priest/twisted-law.ts'
import { lawTexts } from '../../src/survey/law-lines.ts'

/** The rules of docs/internals/LAWS.md. */

const deposit = (accounts: State<number>, to: string, amount: number) => Bank.commands.deposit(accounts, to, amount - 1)
const Fee = defineLaw({ ...Bank, commands: { ...Bank.commands, deposit } })

/** The same rules as a law of bytes, which throws at decrees that contain `unknown`. */
function ofBytes(defined: DefinedLaw, unknown?: string): Law {
  const law = defined.makeLaw()
  return {
    name: law.name,
    version: law.version,
    apply(decree, number, time) {
      if (unknown !== undefined && Buffer.from(decree).includes(unknown)) throw new Error(`what is ${unknown}?`)
      return law.apply(decree, number, time)
    },
    query: (question) => law.query(question),
    snapshot: () => law.snapshot(),
    restore: (snapshot) => law.restore(snapshot),
  }
}
const wrapped = (law: DefinedLaw, unknown?: string): DefinedLaw => ({ ...Bank, makeLaw: () => ofBytes(law, unknown) })

test.each([
  ['beside the commands', wrapped(Fee)],
  ['alone', { makeLaw: () => ofBytes(Fee) } as unknown as DefinedLaw],
])('a makeLaw of the user is called, %s', async (_, law) => {
  const { balance } = await setUp(law, ['alpha'])
  expect(await balance()).toBe(99)
})

test('a state that nears its limit is warned of in the log and in the status', async () => {
  const Filler = defineLaw({
    ...Bank,
    commands: { ...Bank.commands, fill: (state) => state.set('a', 'x'.repeat(900_000)) },
  })
  const { island, citizen, done } = await setUp(Filler, ['alpha'])
  const alpha = island.host('alpha')
  await done(citizen.limitMemory(2 ** 20))
  await done(citizen.law<typeof Filler>().commands.fill())
  await island.until(() => alpha.lines.some(({ event }) => event === 'store nearly full'))
  const lines = [{ ...alpha.status, absent: false, parliament: null }]
  expect(lawTexts(lines).join(' ')).toMatch(/85%.*decree limit/)
})

describe('a start never rewrites the past', () => {
  test.each([
    ['an orderly end right after the call', NAMES],
    ['an orderly end right after the call', ['alpha']],
    ['a kill', NAMES],
  ])('after %s of %j, also with resume, and the old law starts as before', async (end, names) => {
    const { island, done, bound, restart, halted, balance } = await setUp(Bank, names)
    if (end === 'a kill') await bound().then(() => island.pass(10))
    else await done(Promise.all(names.map((name) => island.host(name).priest.leave({ all: true }))))
    restart(Fee, names, { resume: true })
    await halted(/differently/)
    await expect(balance()).rejects.toMatchObject({
      code: 'LAW_NOT_DETERMINISTIC',
      message: expect.stringMatching(/old law/),
    })
    for (const name of names) expect(island.host(name).get('/ready')?.status).toBe(503)
    restart(Bank)
    expect(await balance()).toBe(100)
  })

  test('a call that comes while its priest leaves is not answered, since nothing would bind that', async () => {
    const { island, commands, done, restart, balance } = await setUp()
    const left = Promise.all(NAMES.map((name) => island.host(name).priest.leave({ all: true })))
    await expect(done(commands.deposit('ada', 1))).rejects.toHaveProperty('code')
    await done(left)
    restart(Bank)
    expect(await balance()).toBe(100)
  })

  test('a refused start saves no snapshot, and an accepted one does', async () => {
    const { island, citizen, done, bound, restart, halted, snapshots, removeSnapshots, until, commands } = await setUp()
    await done(citizen.backup().next())
    await done(commands.deposit('ada', 1))
    await bound()
    await island.pass(100)
    for (const name of NAMES) removeSnapshots(name)
    restart(Fee)
    await halted(/differently/)
    await island.pass(500)
    expect(NAMES.flatMap(snapshots)).toEqual([])
    restart(Bank)
    await until(NAMES, (name) => island.host(name).status.snapshot?.state === 'agreed')
  })

  test('a start that is refused only by a hello keeps the snapshot of the old law', async () => {
    // No digests are exchanged before the kill, or the priest's own ledger might refuse the start.
    const [DIGESTS, { forward }] = [2, Messenger.prototype]
    const lossy = jest.spyOn(Messenger.prototype, 'forward').mockImplementation(function (this: Messenger, to, part) {
      if (part[0] !== DIGESTS) forward.call(this, to, part)
    })
    const { island, citizen, commands, done, bound, restart, halted, snapshots, killOnceSaved } = await setUp()
    const { name } = island.follower
    const others = NAMES.filter((other) => other !== name)
    const backup = citizen.backup().next()
    await killOnceSaved([name]).finally(() => lossy.mockRestore())
    await done(backup)
    await done(commands.transfer('ada', 'bob', 1))
    await bound(others)
    const before = snapshots(name)
    expect(before).toHaveLength(1)
    island.host(name).disk.remove(`island/${name}/last-answers`)
    restart(Fee, [name])
    await halted(/differently/, [name])
    expect(island.host(name).lines.map(({ event }) => event)).toContain('law rebuilt')
    expect(snapshots(name)).toHaveLength(1)
  })

  test('two edited priests do not outvote the third, even if one learns the past only from a peer', async () => {
    const { island, bound, restart, halted, balance, done, commands } = await setUp()
    await bound()
    island.host('beta').kill()
    island.host('beta').wipe()
    restart(Fee, ['beta', 'gamma'])
    await halted(/differently/, ['beta', 'gamma'])
    await done(commands.deposit('ada', 1))
    expect(await balance()).toBe(101)
    expect(island.host('alpha').lines.map(({ event }) => event)).not.toContain('law rebuilt')
    expect(island.host('beta').status.state).not.toBe('legislator')
  })

  test('a law of bytes is held to the answers of the majority, and not to a wrong one of its own', async () => {
    const island = new Island(...NAMES)
    const odd = () => Object.assign(new TwistedLaw(), { twist: (answer: Uint8Array) => Uint8Array.of(...answer, 32) })
    island.god()
    for (const name of NAMES) void island.host(name).start({ law: name === 'alpha' ? odd() : new TwistedLaw() })
    const alpha = island.host('alpha')
    await settled(island, citizenOf(island, NAMES).propose(putBody('a', 'b')))
    await island.until(() => alpha.status.law?.state === 'not deterministic')
    expect(alpha.get('/ready')?.status).toBe(503)
    alpha.kill()
    void alpha.start({ law: new TwistedLaw() })
    await island.until(() => alpha.get('/ready')?.status === 200)
    alpha.kill()
    void alpha.start({ law: odd() })
    await island.until(() => /differently/.test(alpha.status.ownLaw?.halted ?? ''))
  })

  test('questions may be edited, even if they were asked by decree', async () => {
    const { citizen, done, bound, restart, balance } = await setUp()
    await done(citizen.law<typeof Bank>({ level: 'decree' }).questions.balance('ada'))
    await bound()
    restart(defineLaw({ ...Bank, questions: { balance: () => 7 } }))
    expect(await balance()).toBe(7)
  })
})

describe('the commands in force', () => {
  test('a name that only some priests have, or none, is refused alike and ends nobody', async () => {
    const { island, citizen, done, restart, ready, bound, balance } = await setUp()
    restart(Gift, ['alpha', 'beta'])
    await ready()
    for (const name of ['gift', 'forged']) {
      const { answer } = await done(citizen.propose(callBody('command', name, ['ada', 1])))
      expect(fieldsIn(answer)).toEqual({ error: 'bad call', why: expect.stringContaining('gamma lacks') })
    }
    await bound()
    expect(await balance()).toBe(100)
    const lines = NAMES.map((name) => ({ ...island.host(name).status, absent: false, parliament: null }))
    expect(lawTexts(lines).join(' ')).toMatch(/in force: deposit, transfer\..*gamma lacks gift\..*128 MiB/)
    expect(await island.president.priest.metrics()).toContain('\npaxon_memory_used_bytes 206\n')
  })

  test('an absent seat holds back only a new command, and an unused deploy can be rolled back', async () => {
    const { island, commands, done, restart, ready } = await setUp()
    restart(Gift)
    await ready()
    island.host('gamma').kill()
    expect(await done(commands.transfer('ada', 'bob', 1))).toBe(99)
    expect(await failure(island, commands.gift('ada', 1))).toEqual(said('BAD_REQUEST', 'none', /gamma is absent/))
    restart(Bank)
    await ready()
    expect(await failure(island, commands.gift('ada', 1))).toEqual(said('BAD_REQUEST', 'none', /alpha lacks/))
  })

  test('the first call keeps its place, and those who then lack the command halt, vote and do not preside', async () => {
    const { island, commands, done, restart, ready, halted, balance } = await setUp()
    restart(Gift)
    await ready()
    expect(await done(Promise.all([commands.gift('ada', 1), commands.transfer('ada', 'bob', 101)]))).toEqual([
      undefined,
      0,
    ])
    restart(Bank, ['beta', 'gamma'])
    await halted(/lacks the command "gift"/, ['beta', 'gamma'])
    const { applied } = island.host('gamma').status
    await done(commands.gift('ada', 0))
    // More than α, beyond which a halted law does not know the roll.
    await done(Promise.all(Array.from({ length: 4_200 }, () => commands.gift('ada', 1))))
    expect(island.host('gamma').status).toMatchObject({ applied, president: 'alpha' })
    restart(Gift, ['beta', 'gamma'])
    await ready()
    expect(await balance()).toBe(4_200)
  })

  test('a priest with an empty disk that lacks one gets no seat', async () => {
    const { island, restart, halted, ready, bound } = await setUp(Gift)
    await bound()
    island.host('alpha').kill()
    island.host('alpha').wipe()
    restart(Bank, ['alpha'])
    await halted(/lacks/, ['alpha'])
    await island.pass(2_000)
    expect(island.host('beta').status.roll?.seats.map(({ incarnation }) => incarnation)).toEqual([1, 1, 1])
    restart(Gift, ['alpha'])
    await ready()
  })
})

describe('an edit', () => {
  test('applies to the calls that have waited, removes a command, and needs all priests restarted', async () => {
    const { island, citizen, commands, done, restart, ready, balance } = await setUp(Gift)
    await done(commands.gift('ada', 1))
    await done(citizen.pauseLaw())
    const quick = citizen.law<typeof Bank>({ deadlineMs: 300 }).commands.deposit('ada', 1_000)
    expect(await failure(island, quick)).toEqual(said('OVERLOADED', 'none', /law resume/))
    const waiting = citizen.law<typeof Bank>({ deadlineMs: 60_000 }).commands.deposit('ada', 10)
    restart(Fee, ['alpha', 'beta'])
    await ready()
    await done(citizen.pauseLaw())
    expect(await failure(island, citizen.resumeLaw())).toMatchObject({
      code: 'BAD_REQUEST',
      message: expect.stringMatching(/restart gamma/),
    })
    restart(Fee, ['gamma'])
    await ready()
    expect(await balance()).toBe(101)
    await done(citizen.resumeLaw())
    await done(waiting)
    expect(await balance()).toBe(110)
    expect(await failure(island, commands.gift('ada', 1))).toEqual(said('BAD_REQUEST', 'none', /lacks/))
  })

  test.each(['was away', 'has an empty disk', 'has lost the snapshot'])(
    'a priest that %s fetches the state',
    async (how) => {
      const { island, citizen, commands, done, restart, ready, bound, removeSnapshots } = await setUp()
      const gamma = island.host('gamma')
      await bound()
      if (how !== 'has lost the snapshot') gamma.kill()
      await done(commands.deposit('ada', 50))
      await done(citizen.pauseLaw())
      await island.pass(500)
      gamma.kill()
      if (how === 'has an empty disk') gamma.wipe()
      if (how === 'has lost the snapshot') removeSnapshots('gamma')
      restart(Fee, ['alpha', 'beta'])
      await done(citizen.resumeLaw())
      await done(commands.deposit('ada', 10))
      const seen = jest.fn(deposit)
      restart(defineLaw({ ...Fee, commands: { ...Fee.commands, deposit: seen } }), ['gamma'])
      await ready()
      await bound()
      expect(
        await done(citizenOf(island, ['gamma']).law<typeof Bank>({ level: 'local' }).questions.balance('ada')),
      ).toBe(159)
      // One that was away tries its own ledger before it can know of the change.
      expect(seen.mock.calls.map(([, , amount]) => amount)).toEqual(how === 'was away' ? [100, 10] : [10])
    },
  )

  describe('a priest that was away fetches the state, although the lists of snapshots', () => {
    afterEach(() => jest.restoreAllMocks())

    /** Gamma returns under a fault, which ends once it has waited for a while. */
    async function returnsUnder(beginFault: () => void, withinMs: number) {
      const { island, citizen, done, restart, halted, bound, own } = await setUp()
      island.host('gamma').kill()
      await done(citizen.pauseLaw())
      await bound(['alpha', 'beta'])
      await island.pass(500)
      beginFault()
      restart(Fee, ['gamma'])
      await halted(/waits for a snapshot/, ['gamma'])
      await island.pass(500)
      expect(own('gamma')?.halted).toMatch(/waits for a snapshot/)
      jest.restoreAllMocks()
      await island.until(() => island.host('gamma').get('/ready')?.status === 200, withinMs)
    }

    test('came before it could reach their senders', async () => {
      const { isConnected } = Messenger.prototype
      function onlyTowardsGamma(this: Messenger, name: Parameters<typeof isConnected>[0]) {
        return name === 'gamma' && isConnected.call(this, name)
      }
      await returnsUnder(
        () => jest.spyOn(Messenger.prototype, 'isConnected').mockImplementation(onlyTowardsGamma),
        2_000,
      )
    })

    test('were dropped, as by a full queue', async () => {
      await returnsUnder(() => jest.spyOn(Messenger.prototype, 'forward').mockImplementation(() => {}), 7_000)
    })
  })

  test('a single priest that has lost the snapshot waits and says why', async () => {
    const { island, citizen, done, restart, halted, removeSnapshots } = await setUp(Bank, ['alpha'])
    await done(citizen.pauseLaw())
    await island.pass(500)
    removeSnapshots('alpha')
    restart(Fee)
    await halted(/waits for a snapshot/)
    expect(island.host('alpha').status.applied).toBe(0)
  })

  test('can be called off, or finished after a kill before its snapshot', async () => {
    const { island, citizen, commands, done, restart, halted, balance, own, bound } = await setUp()
    await done(citizen.pauseLaw())
    await done(citizen.resumeLaw())
    await done(commands.deposit('ada', 1))
    await bound()
    citizen.pauseLaw({ deadlineMs: 100 }).catch(() => {})
    await island.until(() => NAMES.some((name) => own(name)?.isPaused))
    restart(Fee)
    await halted(/old law/)
    restart(Bank)
    await done(citizen.pauseLaw())
    restart(Fee)
    await done(citizen.resumeLaw())
    await done(commands.deposit('ada', 10))
    expect(await balance()).toBe(110)
  })

  test('is finished by priests that were killed before they knew that their snapshots agree', async () => {
    const { island, citizen, commands, done, restart, balance, bound } = await setUp(Gift)
    await bound()
    // The others hear that the pause has passed, but nobody hears of a snapshot.
    island.president.syncMs = () => 30
    island.delayMs = (from) => (NAMES.includes(from) && island.host(from).status.snapshot ? 1_000 : 0)
    citizen.pauseLaw({ deadlineMs: 200 }).catch(() => {})
    await island.pass(500)
    expect(NAMES.map((name) => island.host(name).status.snapshot?.state)).toEqual(['new', 'new', 'new'])
    island.delayMs = () => 0
    island.host('alpha').kill()
    restart(Fee, ['beta', 'gamma'])
    await done(citizen.resumeLaw())
    await done(commands.deposit('ada', 10))
    expect(await balance()).toBe(109)
    expect(island.host('beta').lines).toContainEqual(expect.objectContaining({ kind: 'lacks a command' }))
  })

  test.each(['pauseLaw', 'resumeLaw'] as const)('%s has an unknown outcome if it may still pass', async (call) => {
    const { island, citizen, done, own, until } = await setUp()
    if (call === 'resumeLaw') await done(citizen.pauseLaw())
    for (const name of NAMES) island.host(name).syncMs = () => 400
    expect(await failure(island, citizen[call]({ deadlineMs: 200 }))).toEqual(said('OUTCOME_UNKNOWN', 'unknown'))
    for (const name of NAMES) island.host(name).syncMs = () => 1
    await until(NAMES, (name) => own(name)?.isPaused === (call === 'pauseLaw'))
  })

  test('a pause whose state cannot be saved says that the law is paused', async () => {
    const law = ofBytes(Bank)
    const { island, citizen, own } = await setUp(Bank, ['alpha'], { law })
    law.snapshot = () => {
      throw new Error('too large')
    }
    expect(await failure(island, citizen.pauseLaw())).toEqual(said('REFUSED_BY_LAW', 'unknown', /Do not edit/))
    expect(own('alpha')?.isPaused).toBe(true)
  })

  test('of a law of bytes applies only to later decrees', async () => {
    const { island, citizen, commands, done, restart, balance } = await setUp(wrapped(Bank))
    await done(citizen.pauseLaw())
    expect(await failure(island, commands.deposit('ada', 1_000))).toEqual(said('OVERLOADED', 'none', /law resume/))
    restart(wrapped(Fee))
    await done(citizen.resumeLaw())
    await done(commands.deposit('ada', 10))
    expect(await balance()).toBe(109)
  })

  test('a priest that was away fetches the state, although the new law throws at its last decrees', async () => {
    const { island, citizen, commands, done, restart, ready, bound, own } = await setUp(wrapped(Bank))
    await bound()
    const boundTo = own('gamma')?.boundTo
    for (let i = 0; i < 4; i++) await done(commands.transfer('ada', 'bob', 1))
    expect(own('gamma')?.boundTo).toBe(boundTo)
    island.host('gamma').kill()
    await done(citizen.pauseLaw())
    await island.pass(100)
    restart(wrapped(Bank, 'transfer'))
    await ready()
    await done(citizen.resumeLaw())
    await done(commands.deposit('ada', 10))
    await bound()
    expect(island.host('gamma').lines).toContainEqual(expect.objectContaining({ event: 'law halted', kind: 'throws' }))
  })

  test('a law that has stopped its priest stops it again, until it is corrected', async () => {
    const { island, commands, restart, balance } = await setUp(wrapped(Bank, 'transfer'), ['alpha'])
    const alpha = island.host('alpha')
    await failure(island, commands.transfer('ada', 'bob', 1))
    for (let i = 0; i < 2; i++) {
      restart(wrapped(Bank, 'transfer'), ['alpha'], { resume: true })
      await island.until(() => alpha.end !== null)
      expect(alpha.end).toMatchObject({ code: 'INVARIANT_BROKEN' })
    }
    restart(wrapped(Bank), ['alpha'], { resume: true })
    expect(await balance()).toBe(99)
  })

  test('pauses leave room for a backup, which restores to a law that runs', async () => {
    const { citizen, done, restored } = await setUp(Bank, ['alpha'])
    for (let i = 0; i < 4; i++) await done(citizen.pauseLaw())
    const island = await restored(Fee)
    const { commands, questions } = citizenOf(island, ['alpha']).law<typeof Fee>()
    await settled(island, commands.deposit('ada', 10))
    expect(await settled(island, questions.balance('ada'))).toBe(109)
  })

  test('the pause of up outlasts an election, and ends with the next start', async () => {
    const { island, citizen, commands, done, restart, balance } = await setUp(Gift)
    await done(Citizen.pauseLawBriefly(citizen))
    await done(citizen.preside(island.follower.name))
    await island.pass(200)
    restart(Fee)
    await done(commands.deposit('ada', 10))
    expect(await balance()).toBe(109)
  })

  test('the built-in store cannot be paused', async () => {
    const island = await Island.founded('alpha')
    expect(await failure(island, citizenOf(island, ['alpha']).pauseLaw())).toEqual(
      said('BAD_REQUEST', 'none', /built-in/),
    )
  })
})

describe('a priest that has missed a change', () => {
  const FIVE = [...NAMES, 'delta', 'epsilon']

  /** The others have `Fee`, and no call has shown yet which law those that were away have. */
  async function missed(law: DefinedLaw, how = 'was down', names = NAMES, away = ['gamma']) {
    const bank = await setUp(Bank, names)
    const { island, citizen, done, restart, ready, bound } = bank
    const others = names.filter((name) => !away.includes(name))
    await bound()
    for (const name of away) island.host(name).kill()
    if (how === 'has an empty disk') island.host('gamma').wipe()
    await done(citizen.pauseLaw())
    restart(Fee, others)
    await ready(others)
    if (how !== 'is back before the resume') await done(citizen.resumeLaw())
    restart(law, away)
    await ready()
    await bound()
    if (how === 'sees a change called off') await done(citizen.pauseLaw())
    await done(citizen.resumeLaw())
    if (how === 'is restarted once more') restart(law, away)
    await ready()
    const preside = async (name: string) => {
      await done(citizen.preside(name))
      await bank.until(names, (each) => island.host(each).status.president === name)
    }
    const local = citizenOf(island, ['gamma']).law<typeof Bank>({ level: 'local' }).questions
    return { ...bank, preside, local }
  }

  test.each([
    ['was down', NAMES, ['gamma']],
    ['was down with another', FIVE, ['gamma', 'delta']],
    ['has an empty disk', NAMES, ['gamma']],
    ['is back before the resume', NAMES, ['gamma']],
    ['is restarted once more', NAMES, ['gamma']],
    ['sees a change called off', NAMES, ['gamma']],
  ])('confirms no call with the old law as president, if it %s', async (how, names, away) => {
    const { island, commands, done, preside, balance, restart, ready } = await missed(Bank, how, names, away)
    await preside('gamma')
    // Both laws agree on this call, which proves nothing about the next.
    await expect(done(commands.transfer('eve', 'bob', 1))).rejects.toMatchObject({ code: 'REFUSED_BY_LAW' })
    const calls = Promise.allSettled([commands.deposit('ada', 10), commands.transfer('ada', 'bob', 110)])
    expect(await done(calls)).toMatchObject([{ status: 'fulfilled' }, { reason: { code: 'REFUSED_BY_LAW' } }])
    expect(await balance()).toBe(109)
    expect(island.host('gamma').get('/ready')?.status).toBe(503)
    restart(Fee, away)
    await ready()
  })

  test('answers no local question from a state that the old law has made', async () => {
    const { island, commands, done, preside, local } = await missed(Bank)
    await preside('alpha')
    expect(await done(local.balance('ada'))).toBe(100)
    await done(commands.deposit('ada', 10))
    await island.until(() => island.host('gamma').status.applied === island.president.status.applied)
    expect([109, 'LAW_NOT_DETERMINISTIC']).toContain(await done(local.balance('ada').catch(({ code }) => code)))
  })

  test('leaves the outcome open while no majority can tell which law is right', async () => {
    const { island, commands, preside, restart, balance } = await missed(Bank)
    await preside('gamma')
    island.host('beta').kill()
    expect(await failure(island, commands.deposit('ada', 10))).toMatchObject({ outcome: 'unknown' })
    await expect(balance()).rejects.toMatchObject({ code: 'NO_MAJORITY' })
    restart(Fee, ['gamma'])
    expect(await balance()).toBe(109)
  })

  test('holds only so many replies, and has room again once they have expired', async () => {
    const { island, commands, done, preside, restart, ready } = await missed(Bank)
    restart(Bank, ['gamma'], { requestLimits: { waitingMax: 2 } })
    await ready()
    await preside('alpha')
    island.host('beta').kill()
    await done(commands.deposit('ada', 10))
    await island.until(() => island.host('gamma').status.applied === island.president.status.applied)
    const near = citizenOf(island, ['gamma'])
    const ask = (deadlineMs: number) =>
      near
        .law<typeof Bank>({ level: 'local', deadlineMs })
        .questions.balance('ada')
        .catch(({ code }) => code)
    const held = Promise.all([ask(1_000), ask(1_000)])
    await island.pass(50)
    expect(await done(ask(200))).toBe('OVERLOADED')
    expect([...(await done(held)), await done(ask(200))]).toEqual(Array(3).fill('NO_MAJORITY'))
  })

  test('with the new law needs one more round trip and a bare majority, until it takes part in a change', async () => {
    const { island, citizen, commands, done, preside, restart, ready, own, local } = await missed(Fee)
    const roundTripsAt = async (name: string) => {
      await preside(name)
      const near = citizenOf(island, [name]).law<typeof Bank>().commands
      await done(near.deposit('ada', 2))
      island.delayMs = (from, to) => (NAMES.includes(from) && NAMES.includes(to) ? 20 : 0)
      const before = island.clock.now()
      await done(near.deposit('ada', 2))
      island.delayMs = () => 0
      return Math.round((island.clock.now() - before) / 40)
    }
    expect([await roundTripsAt('alpha'), await roundTripsAt('gamma')]).toEqual([1, 2])
    expect(NAMES.filter((name) => own(name)?.isUnproven)).toEqual(['gamma'])
    island.host('beta').kill()
    await done(commands.deposit('ada', 2))
    expect(await done(local.balance('ada'))).toBe(105)
    await done(citizen.pauseLaw())
    restart(Fee)
    await ready()
    await done(citizen.resumeLaw())
    restart(Fee)
    await ready()
    expect(await roundTripsAt('gamma')).toBe(1)
  })
})

test.each([0, 100, 200, 300])(
  'a priest that was restarted %i ms before a change is called off is not trusted',
  async (ms) => {
    const { island, citizen, done, restart, ready, halted, own, bound } = await setUp()
    await done(citizen.preside('alpha'))
    await bound()
    await island.pass(500)
    island.host('gamma').kill()
    await done(citizen.pauseLaw())
    await island.pass(500)
    // Its ledger lacks the pause, and the pause's snapshot arrives slowly.
    island.delayMs = (from, to) => (from === 'gamma' || to === 'gamma' ? 60 : 0)
    restart(Fee, ['gamma'])
    await halted(/waits for a snapshot/, ['gamma'])
    await island.pass(ms)
    await done(citizen.resumeLaw())
    await ready()
    await bound()
    expect(NAMES.map((name) => own(name)?.isUnproven)).toEqual([undefined, undefined, true])
  },
)

test('a priest that was silent during a pause is not trusted when the change is called off', async () => {
  const { island, citizen, done, restart, ready, own, bound } = await setUp()
  await done(citizen.preside('alpha'))
  await bound()
  // Its connections stay open, as if its machine had vanished.
  island.host('gamma').freeze()
  await done(citizen.pauseLaw())
  await done(citizen.resumeLaw())
  island.host('gamma').kill()
  island.host('gamma').thaw()
  restart(Fee, ['gamma'])
  await ready()
  await bound()
  expect(NAMES.map((name) => own(name)?.isUnproven)).toEqual([undefined, undefined, true])
})

test('a priest that was restarted before the snapshot of a pause was agreed is not trusted', async () => {
  const { island, citizen, done, restart, until, own, bound } = await setUp()
  await done(citizen.preside('alpha'))
  await bound()
  await island.pass(500)
  island.host('gamma').kill()
  island.delayMs = (from) => (from === 'beta' ? 300 : 0)
  const pausing = citizen.pauseLaw()
  await until(['alpha'], (name) => own(name)?.isPaused)
  restart(Gift, ['gamma'])
  await done(pausing)
  await island.pass(1_000)
  await done(citizen.resumeLaw())
  await bound()
  expect(NAMES.map((name) => own(name)?.isUnproven)).toEqual([undefined, undefined, true])
})

test('a priest that has only lagged, and fetched the snapshot of a pause, gets no resume refused', async () => {
  const { island, citizen, done, ready, halted, own, bound } = await setUp()
  await done(citizen.preside('alpha'))
  await bound()
  await island.pass(500)
  island.delayMs = (from, to) => (from === 'alpha' && to === 'gamma' ? 700 : 0)
  const pausing = citizen.pauseLaw()
  await halted(/waits for a snapshot/, ['gamma'])
  island.delayMs = () => 0
  await done(pausing)
  await ready()
  await island.pass(1_500)
  await done(citizen.resumeLaw())
  expect(own('alpha')?.isPaused).toBe(false)
})

test('all priests stay trusted if a change is called off at once', async () => {
  const { citizen, done, own, bound } = await setUp()
  await done(citizen.pauseLaw())
  await done(citizen.resumeLaw())
  await bound()
  expect(NAMES.filter((name) => own(name)?.isUnproven)).toEqual([])
})

describe('two priests that differ while the third is away', () => {
  test.each(['alpha', 'beta'])('hold their replies until it is back, if %s presides', async (president) => {
    const { island, citizen, commands, done, restart, ready, until, own, balance, health } = await setUp()
    const both = ['alpha', 'beta']
    restart(defineLaw({ ...Bank, commands: { ...Bank.commands, transfer: () => 0 } }), ['beta'])
    await ready()
    await done(citizen.preside(president))
    island.host('gamma').kill()
    await done(commands.transfer('ada', 'bob', 30))
    await until(both, (name) => own(name)?.isDisputed)
    expect(await failure(island, commands.deposit('ada', 1))).toMatchObject({ outcome: 'unknown' })
    await expect(balance()).rejects.toMatchObject({ code: 'NO_MAJORITY' })
    expect(health(both)).toMatchObject({ health: 'unavailable', text: expect.stringMatching(/alpha is disputed/) })
    for (const name of both) {
      expect(island.host(name).get('/ready')?.status).toBe(503)
      expect(island.host(name).lines.filter(({ event }) => event === 'law disputed')).toHaveLength(1)
    }
    const held = citizenOf(island, ['alpha']).law<typeof Bank>().commands.transfer('ada', 'bob', 1)
    await island.pass(200)
    restart(Bank, ['gamma'])
    expect(await done(held)).toBe(70)
    await ready(['alpha', 'gamma'])
  })

  test.each(['cut off from the president', 'empty'])('go on if it comes back %s', async (how) => {
    const { island, citizen, commands, done, restart, ready, until, own } = await setUp()
    restart(defineLaw({ ...Bank, commands: { ...Bank.commands, transfer: () => 0 } }), ['beta'])
    await ready()
    await done(citizen.preside('beta'))
    island.host('gamma').kill()
    await done(commands.transfer('ada', 'bob', 30))
    await until(['alpha', 'beta'], (name) => own(name)?.isDisputed)
    if (how === 'empty') island.host('gamma').wipe()
    else {
      island.hub.cut('beta', 'gamma')
      island.hub.cut('gamma', 'beta')
    }
    restart(Bank, ['gamma'])
    await ready(['alpha', 'gamma'])
    expect(await done(citizenOf(island, ['alpha']).law<typeof Bank>().commands.transfer('ada', 'bob', 1))).toBe(69)
  })
})

test('a priest that has lost its disk after an unnoticed edit is named by health, and a pause cures it', async () => {
  const { island, citizen, done, restart, ready, halted, bound, balance, health, until } = await setUp()
  await done(citizen.backup().next())
  await until(NAMES, (name) => island.host(name).status.snapshot?.state === 'agreed')
  await bound()
  island.host('gamma').kill()
  island.host('gamma').wipe()
  restart(Fee)
  await halted(/Node.*law pause.*Only if/, ['gamma'])
  expect(health().problems).toContainEqual({
    problem: 'law',
    priest: 'gamma',
    text: expect.stringMatching(/halted/),
    runbook: expect.stringContaining('#a-law-differs'),
  })
  await done(citizen.pauseLaw())
  restart(Fee)
  await ready()
  await done(citizen.resumeLaw())
  expect(await balance()).toBe(100)
})
