import { Citizen } from '@paxon/citizen'
import { callBody, type DefinedLaw, defineLaw, fieldsIn, putBody, type State } from '@paxon/law'
import { citizenOf, failure, said, settled } from '../../../../testing/citizen/citizen.js'
import { Bank } from '../../../../testing/law/bank.js'
import type { HostOptions } from '../../../../testing/priest/host.js'
import { Island } from '../../../../testing/priest/island.js'
import { TwistedLaw } from '../../../../testing/priest/twisted-law.js'
import { lawTexts } from '../../src/output/law-lines.js'

/** The rules of docs/internals/PROTOCOL.md, "Changing a law". */

const NAMES = ['alpha', 'beta', 'gamma']
const Gift = defineLaw({ ...Bank, commands: { ...Bank.commands, gift: Bank.commands.deposit } })
const deposit = (accounts: State<number>, to: string, amount: number) => Bank.commands.deposit(accounts, to, amount - 1)
const Fee = defineLaw({ ...Bank, commands: { ...Bank.commands, deposit } })

/** A bank in which ada has 100. */
async function setUp(law: DefinedLaw = Bank, names = NAMES, options: HostOptions = {}) {
  const island = await Island.foundedWith({ law, ...options }, ...names)
  const citizen = citizenOf(island, names)
  const { commands, questions } = citizen.law<typeof Gift>()
  const done = <T>(call: Promise<T>) => settled(island, call)
  const own = (name: string) => island.host(name).status.ownLaw
  const until = (some: string[], isTrue: (name: string) => unknown) => island.until(() => some.every(isTrue))
  await done(commands.deposit('ada', 100))
  return {
    ...{ island, citizen, commands, done, own, until },
    balance: () => done(questions.balance('ada')),
    ready: (some = names) => until(some, (name) => island.host(name).get('/ready')?.status === 200),
    halted: (why: RegExp, some = names) => until(some, (name) => why.test(own(name)?.halted ?? '')),
    bound: (some = names) => until(some, (name) => own(name)?.boundTo === island.president.status.passed),
    restart(next: HostOptions['law'], some = names, more: HostOptions = {}) {
      for (const name of some) island.host(name).kill()
      for (const name of some) void island.host(name).start({ law: next, ...more })
    },
    snapshots: (name: string) => island.host(name).disk.list(`island/${name}/snapshots`) ?? [],
    removeSnapshots(name: string) {
      const { disk } = island.host(name)
      const files = disk.list(`island/${name}/snapshots`) ?? []
      expect(files).not.toEqual([])
      for (const file of files) disk.remove(`island/${name}/snapshots/${file}`)
      disk.settle()
    },
  }
}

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
    expect(lawTexts(lines).join(' ')).toMatch(/in force: deposit, transfer\..*gamma lacks gift\..*128\.0 MiB/)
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

  test('there are none below feature level 6, and no call is refused while it rises', async () => {
    const { island, citizen, commands, done, restart, own, balance } = await setUp(Bank, NAMES, { holdLevel: 5 })
    expect(await failure(island, citizen.pauseLaw())).toEqual(said('BAD_REQUEST', 'none', /level 6/))
    await island.pass(500)
    expect([own('alpha')?.inForce, own('alpha')?.boundTo]).toEqual([undefined, 0])
    restart(Bank)
    let paid = 100
    for (; own('alpha')?.inForce === undefined && paid < 1_000; paid++) await done(commands.deposit('ada', 1))
    expect([await balance(), own('alpha')?.inForce]).toEqual([paid, ['deposit', 'transfer']])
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
