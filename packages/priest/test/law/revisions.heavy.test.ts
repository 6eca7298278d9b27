import { Citizen } from '@paxon/citizen'
import { defineLaw, type State } from '@paxon/law'
import { citizenOf, failure, said, settled } from '../../../../testing/citizen/citizen.ts'
import { NAMES, setUp } from '../../../../testing/citizen/deployed-bank.ts'
import { Bank } from '../../../../testing/law/bank.ts'
import { Reads } from '../../src/requests/reads.ts'

/** The rules of docs/internals/LAWS.md, "Revisions". */

describe('a revision', () => {
  const toCents = (accounts: State<number>) => {
    for (const [name, amount] of accounts) accounts.set(name, 100 * amount)
  }
  const revised = (migrate: (state: State<number>, from: number) => unknown, revision = 2) =>
    defineLaw({ ...Bank, revision, migrate })
  const Cents = revised(toCents)
  const Broken = revised((accounts) => {
    toCents(accounts)
    accounts.set('half', [...accounts].length)
    throw new Error('no such account')
  })

  test('migrates once at each priest, before the calls that have waited, and only when all have it', async () => {
    const { island, citizen, done, restart, ready, until, balance } = await setUp()
    const migrate = jest.fn((accounts: State<number>, _from: number) => toCents(accounts))
    await done(citizen.pauseLaw())
    restart(revised(migrate, 3), ['alpha', 'beta'])
    restart(Bank, ['gamma'])
    for (const president of ['gamma', 'alpha']) {
      await ready()
      await done(citizen.preside(president))
      expect(await failure(island, citizen.resumeLaw())).toEqual(said('BAD_REQUEST', 'none', /gamma has 1/))
    }
    restart(revised(migrate, 3), ['gamma'])
    await ready()
    const waiting = (['local', 'linearizable', 'decree'] as const).map((level) =>
      citizen.law<typeof Bank>({ level }).questions.balance('ada'),
    )
    await island.pass(300)
    await done(citizen.resumeLaw())
    expect(await done(Promise.all(waiting))).toEqual([10_000, 10_000, 10_000])
    await island.pass(300)
    await until(NAMES, (name) => island.host(name).status.snapshot?.state === 'agreed')
    restart(revised(migrate, 3))
    await done(citizen.resumeLaw())
    expect(await balance()).toBe(10_000)
    expect(migrate.mock.calls.map(([, from]) => from)).toEqual([1, 1, 1])
  })

  test('is not called off by a president with the old law whose peers have just gone', async () => {
    const { island, citizen, done, restart, ready, balance } = await setUp()
    await done(citizen.pauseLaw())
    restart(Cents, ['alpha', 'beta'])
    restart(Bank, ['gamma'])
    await ready()
    await done(citizen.preside('gamma'))
    // The peers go between the read with which a resume begins and its request for a decree.
    island.delayMs = (from, to) => (from === 'citizen' && to === 'gamma' ? 20 : 0)
    const read = jest.spyOn(Reads.prototype, 'confirmed')
    const resuming = citizenOf(island, ['gamma']).resumeLaw({ deadlineMs: 3_000 })
    await island.until(() => read.mock.calls.length > 0)
    read.mockRestore()
    for (const name of ['alpha', 'beta']) island.host(name).kill()
    const refused = await failure(island, resuming)
    expect(refused).toMatchObject({ outcome: 'none' })
    restart(Cents)
    await ready()
    await done(citizen.resumeLaw())
    expect(await balance()).toBe(10_000)
  })

  test.each([
    ['throws', Broken, /no such account/, Cents, 10_000],
    ['is asynchronous', revised(async () => {}), /promise/, Cents, 10_000],
    [
      'exceeds the limit',
      revised((state: State) => ['a', 'b'].map((key) => state.set(key, 'x'.repeat(600_000)))),
      /memory limit.*old law/,
      Bank,
      100,
    ],
  ])('whose migrate %s changes nothing, and can be corrected or called off', async (_, law, why, next, after) => {
    const { island, citizen, done, restart, ready, balance, health } = await setUp()
    await done(citizen.limitMemory(2 ** 20))
    await done(citizen.pauseLaw())
    restart(law)
    await ready()
    expect(await failure(island, citizen.resumeLaw())).toMatchObject({
      code: 'BAD_REQUEST',
      message: expect.stringMatching(why),
    })
    expect(health().text).toMatch(/unavailable.*paused.*migrate has failed/)
    restart(next)
    await ready()
    await done(citizen.resumeLaw())
    restart(next)
    expect(await balance()).toBe(after)
  })

  test.each([
    ['the old law', Bank, /revision 1.*needs revision 2/],
    ['a migrate that fails', Broken, /migrate fails/],
  ])('halts a priest that has %s at the migration', async (_, law, why) => {
    const { island, citizen, done, restart, ready, halted, bound, balance } = await setUp()
    await done(citizen.pauseLaw())
    await island.pass(300)
    island.host('gamma').kill()
    restart(Cents, ['alpha', 'beta'])
    await done(citizen.resumeLaw())
    restart(law, ['gamma'])
    await halted(why, ['gamma'])
    expect(await balance()).toBe(10_000)
    restart(Cents, ['gamma'])
    await ready()
    await bound()
  })

  test('whose migrate is not deterministic confirms nothing, and is corrected under the same number', async () => {
    const { citizen, commands, done, restart, ready, balance } = await setUp()
    let runs = 0
    await done(citizen.pauseLaw())
    restart(revised((accounts) => accounts.set('ada', ++runs)))
    await ready()
    const calls = await done(Promise.allSettled([citizen.resumeLaw(), commands.transfer('ada', 'bob', 0)]))
    expect(calls.map(({ status }) => status)).toEqual(['rejected', 'rejected'])
    await expect(balance()).rejects.toThrow(/migrate.*revision/)
    restart(Cents)
    expect(await balance()).toBe(10_000)
  })

  test('is not tried by a priest that hears no president, whose state may be outdated', async () => {
    const { island, citizen, done, restart } = await setUp()
    await done(Citizen.pauseLawBriefly(citizen))
    await island.pass(500)
    for (const name of NAMES) island.host(name).kill()
    restart(Broken, ['gamma'])
    const { questions } = citizenOf(island, ['gamma']).law<typeof Bank>({ level: 'local', deadlineMs: 1_000 })
    await expect(done(questions.balance('ada'))).rejects.toMatchObject({ code: 'OVERLOADED' })
  })

  /** Beta is away, and gamma presides. Alpha has saved the pause, and ends before it notes that the pause has passed. */
  async function pauseKnownToGamma() {
    const all = await setUp()
    const { island, citizen, done } = all
    await done(citizen.preside('gamma'))
    await island.pass(500)
    const [alpha, gamma] = [island.host('alpha'), island.host('gamma')]
    island.host('beta').kill()
    const { passed } = gamma.status
    island.delayMs = () => 20
    const paused = jest.fn()
    const pausing = citizen.pauseLaw().then(paused)
    await island.until(() => gamma.status.passed > passed)
    const withVoteOnly = alpha.copy()
    gamma.disk.hang()
    await island.until(() => alpha.status.snapshot?.state === 'new')
    await island.pass(30)
    alpha.freeze()
    gamma.disk.release()
    await island.until(() => gamma.status.snapshot?.state === 'agreed')
    alpha.kill()
    await island.pass(5_000)
    expect(paused).not.toHaveBeenCalled()
    alpha.thaw()
    alpha.restore(withVoteOnly)
    return { ...all, alpha, gamma, pausing }
  }

  test('finds a ledger to start from if the only one that has noted the pause tells a peer of it, and is lost', async () => {
    const { island, citizen, done, restart, ready, balance, removeSnapshots, gamma, pausing } =
      await pauseKnownToGamma()
    const beta = island.host('beta')
    restart(Bank, ['beta'])
    await island.until(() => typeof beta.status.ownLaw?.halted === 'string')
    gamma.kill()
    gamma.wipe()
    removeSnapshots('gamma')
    restart(Bank, ['alpha', 'gamma'])
    await ready()
    await done(pausing)
    await done(citizen.resumeLaw())
    expect(await balance()).toBe(100)
  })

  test('is not deployed on the word of one ledger, which may be lost right after the pause', async () => {
    const { citizen, done, restart, ready, balance, removeSnapshots, alpha, gamma, pausing } = await pauseKnownToGamma()
    restart(Bank, ['alpha'])
    await done(pausing)
    alpha.kill()
    gamma.kill()
    gamma.wipe()
    removeSnapshots('gamma')
    restart(Cents)
    await ready()
    await done(citizen.resumeLaw())
    expect(await balance()).toBe(10_000)
  })

  test('needs a pause, and is rolled back only by a higher one', async () => {
    const { citizen, done, restart, halted, balance } = await setUp(Bank, ['alpha'])
    restart(Cents)
    await halted(/has revision 2.*law pause/)
    restart(Bank)
    await done(Citizen.pauseLawBriefly(citizen))
    restart(Broken)
    await expect(balance()).rejects.toMatchObject({ code: 'BAD_REQUEST', message: expect.stringMatching(/no such/) })
    restart(Cents)
    expect(await balance()).toBe(10_000)
    await done(citizen.pauseLaw())
    restart(Bank)
    await halted(/old code as revision 3/)
    restart(revised((accounts) => accounts.set('ada', Number(accounts.get('ada')) / 100), 3))
    await done(citizen.resumeLaw())
    expect(await balance()).toBe(100)
  })

  test.each([
    ['a lower revision is migrated', Bank, Cents, 10_000],
    ['the same revision is not migrated again', Cents, Cents, 100],
    ['a higher revision is refused', Cents, Bank, 'LAW_NOT_DETERMINISTIC'],
  ])('a backup of %s', async (_, law, next, result) => {
    const island = await (await setUp(law, ['alpha'])).restored(next)
    const asked = citizenOf(island, ['alpha']).law<typeof Bank>().questions.balance('ada')
    expect(
      await settled(
        island,
        asked.catch(({ code }) => code),
      ),
    ).toBe(result)
  })
})
