import { buffer } from 'node:stream/consumers'
import { defineLaw, KeyValueLaw, putBody, type State } from '@paxon/law'
import { citizenOf, settled } from '../../../../testing/citizen/citizen.ts'
import { NAMES, setUp } from '../../../../testing/citizen/deployed-bank.ts'
import { Bank } from '../../../../testing/law/bank.ts'
import { Island } from '../../../../testing/priest/island.ts'

// In each of these schedules, one rule stands between a client and a wrong state. See docs/internals/LAWS.md.

type SetUp = Awaited<ReturnType<typeof setUp>>

/** Keeps 1 of each deposit. Like `Bank`, it returns nothing for a deposit. */
const deposit = (accounts: State<number>, to: string, amount: number) => Bank.commands.deposit(accounts, to, amount - 1)
const Fee = defineLaw({ ...Bank, commands: { ...Bank.commands, deposit } })

/** Returns ada's balance in the state of this priest, or 'no answer'. */
function balanceAt({ island, done }: SetUp, name: string): Promise<number | string> {
  const { questions } = citizenOf(island, [name]).law<typeof Bank>({ level: 'local', deadlineMs: 1_000 })
  return done(questions.balance('ada').catch(() => 'no answer'))
}

test('a priest that stores another value stops answering, although its commands return the same', async () => {
  const bank = await setUp()
  const { island, commands, done, bound, restart, ready } = bank
  // The edit shows in no earlier decree, so the priest starts as usual.
  const ofTen = (accounts: State<number>, to: string, amount: number) =>
    Bank.commands.deposit(accounts, to, amount === 10 ? 9 : amount)
  await bound()
  restart(defineLaw({ ...Bank, commands: { ...Bank.commands, deposit: ofTen } }), ['gamma'])
  await ready()
  await done(commands.deposit('ada', 10))
  await island.pass(1_000)
  expect([await balanceAt(bank, 'alpha'), await balanceAt(bank, 'gamma')]).toEqual([110, 'no answer'])
})

test('priests that are all restarted with an edited law show no other past', async () => {
  const bank = await setUp()
  await bank.bound()
  await bank.island.pass(100)
  bank.restart(Fee)
  await bank.island.pass(1_000)
  expect(await balanceAt(bank, 'alpha')).toBe('no answer')
})

describe('after a kill just behind an answer', () => {
  /** Changes only the last deposit before the kill. */
  const ofTen = (accounts: State<number>, to: string, amount: number) =>
    Bank.commands.deposit(accounts, to, amount === 10 ? 9 : amount)
  const Edited = defineLaw({ ...Bank, commands: { ...Bank.commands, deposit: ofTen } })
  const halts = ({ island }: SetUp, names: readonly string[]) =>
    names.map((name) => /just before it was killed/.test(island.host(name).status.ownLaw?.halted ?? ''))

  async function killedWith(law: typeof Bank, names: readonly string[] = NAMES) {
    const bank = await setUp(Bank, [...names])
    await bank.bound()
    await bank.done(bank.commands.deposit('ada', 10))
    bank.restart(law, [...names])
    await bank.island.pass(8_000)
    return bank
  }

  test.each([[['alpha']], [NAMES]])('an edit of %j shows no other answer, and the old law goes on', async (names) => {
    const bank = await killedWith(Edited, names)
    expect(halts(bank, names)).toEqual(names.map(() => true))
    expect(await balanceAt(bank, 'alpha')).toBe('no answer')
    bank.restart(Bank, [...names])
    await bank.island.pass(3_000)
    expect(await balanceAt(bank, 'alpha')).toBe(110)
  })

  test('an edit shows no other answer at priests that have all had new disks since a change of the law', async () => {
    const bank = await setUp()
    const { island } = bank
    await bank.done(bank.citizen.pauseLaw())
    bank.restart(Bank)
    await bank.done(bank.citizen.resumeLaw())
    for (const name of NAMES) {
      island.host(name).kill()
      island.host(name).disk.wipe(`island/${name}`)
      bank.restart(Bank, [name])
      await island.pass(3_000)
      await bank.ready()
    }
    await bank.done(bank.commands.deposit('ada', 5))
    await bank.bound()
    await bank.done(bank.commands.deposit('ada', 10))
    expect(NAMES.map((name) => bank.own(name)?.isUnproven)).toEqual([true, true, true])
    bank.restart(Edited)
    await island.pass(8_000)
    expect(await balanceAt(bank, 'alpha')).toBe('no answer')
    expect(halts(bank, NAMES)).toEqual([true, true, true])
    bank.restart(Bank)
    await bank.ready()
    expect(await balanceAt(bank, 'alpha')).toBe(115)
  })

  test('a copy with hard links does not get the later answers of its original, and can be backed up', async () => {
    const bank = await setUp(Bank, ['alpha'])
    const alpha = bank.island.host('alpha')
    alpha.kill()
    alpha.disk.link('island', 'copy')
    bank.restart(Bank)
    for (let n = 0; n < 50; n++) await bank.done(bank.commands.deposit('ada', 1))
    bank.restart(Bank, ['alpha'], { dir: 'copy' })
    expect(await bank.done(buffer(citizenOf(bank.island, ['alpha']).backup()))).not.toHaveLength(0)
  })

  test('the operator can give those answers up', async () => {
    const bank = await killedWith(Edited)
    for (const name of NAMES) {
      bank.island.host(name).kill()
      bank.island.host(name).disk.remove(`island/${name}/last-answers`)
    }
    bank.restart(Edited)
    await bank.island.pass(3_000)
    expect(await balanceAt(bank, 'alpha')).toBe(109)
  })

  test('a new command stops nobody', async () => {
    const bank = await killedWith(defineLaw({ ...Bank, commands: { ...Bank.commands, other: () => 1 } }))
    expect(await balanceAt(bank, 'alpha')).toBe(110)
  })

  /** Returns just after gamma has given another answer than its peers, which none has noticed yet. */
  async function withWrongAnswerAtGamma() {
    const bank = await setUp()
    const { island } = bank
    await bank.bound()
    bank.restart(Edited, ['gamma'])
    await bank.ready()
    await bank.done(bank.commands.deposit('ada', 10))
    const { applied } = island.president.status
    await island.until(() => NAMES.every((name) => island.host(name).status.applied >= applied))
    return bank
  }

  test('a priest that had wrong code is overruled by the majority, and stops no other', async () => {
    const bank = await withWrongAnswerAtGamma()
    bank.restart(Bank, ['gamma'])
    await bank.island.until(() => halts(bank, ['gamma'])[0] === true)
    await bank.island.pass(6_000)
    expect(await Promise.all(NAMES.map((name) => balanceAt(bank, name)))).toEqual([110, 110, 110])
  })

  test('if its peers were killed with it, they halt until the operator gives its answers up', async () => {
    const bank = await withWrongAnswerAtGamma()
    const { island } = bank
    for (const name of NAMES) island.host(name).kill()
    for (const name of NAMES.toReversed()) {
      bank.restart(Bank, [name])
      await island.pass(1_000)
    }
    expect(halts(bank, NAMES)).toEqual([true, true, true])
    for (const name of NAMES) island.host(name).kill()
    for (const name of NAMES) island.host(name).disk.remove(`island/${name}/last-answers`)
    bank.restart(Bank)
    await island.pass(3_000)
    expect(await balanceAt(bank, 'alpha')).toBe(110)
  })

  test('repeated restarts with an edit record and show no other answer', async () => {
    const bank = await setUp()
    const { island } = bank
    const lag = (ms: number) => (from: string, to: string) => (NAMES.includes(from) && NAMES.includes(to) ? ms : 0)
    const files = () => NAMES.map((name) => island.host(name).disk.read(`island/${name}/last-answers`, 0, 64).join())
    await bank.bound()
    // Only the president has applied the deposit at the kill.
    island.delayMs = lag(5)
    await bank.done(citizenOf(island, [island.president.name]).law<typeof Bank>().commands.deposit('ada', 10))
    const before = files()
    for (const ms of [5, 50, 50]) {
      island.delayMs = lag(ms)
      bank.restart(Edited)
      await island.pass(4_000)
    }
    expect(files()).toEqual(before)
    for (const name of NAMES) expect(await balanceAt(bank, name)).toBe('no answer')
  })

  test.each(NAMES)('%s shows no edited state while it has not replayed up to its last answers', async (name) => {
    const bank = await setUp()
    const { island } = bank
    await bank.bound()
    await bank.done(bank.commands.deposit('ada', 10))
    await bank.done(bank.commands.deposit('ada', 5))
    const { applied } = island.president.status
    await bank.until(NAMES, (each) => island.host(each).status.applied >= applied)
    for (const each of NAMES) island.host(each).kill()
    bank.restart(Edited, [name])
    await island.pass(1_000)
    expect(await balanceAt(bank, name)).toBe('no answer')
  })
})

test('a priest that has lost the snapshot of a pause does not replay earlier commands with the new law', async () => {
  const bank = await setUp(Bank, ['alpha'])
  const { island, citizen, done, restart, removeSnapshots } = bank
  await done(citizen.pauseLaw())
  await island.pass(500)
  removeSnapshots('alpha')
  const replayed = jest.fn(deposit)
  restart(defineLaw({ ...Bank, commands: { ...Bank.commands, deposit: replayed } }))
  await island.pass(1_000)
  expect(replayed.mock.calls.map(([, , amount]) => amount)).toEqual([])
  expect(await balanceAt(bank, 'alpha')).toBe('no answer')
})

test('code of an older revision answers nothing from a migrated state', async () => {
  const bank = await setUp()
  const { island, citizen, done, restart, ready, until, bound } = bank
  const toCents = (accounts: State<number>) => accounts.set('ada', 100 * Number(accounts.get('ada')))
  await done(citizen.pauseLaw())
  restart(defineLaw({ ...Bank, revision: 2, migrate: toCents }))
  await ready()
  await done(citizen.resumeLaw())
  await bound()
  await island.pass(500)
  await until(NAMES, (name) => island.host(name).status.snapshot?.state === 'agreed')
  restart(Bank, ['gamma'])
  await island.pass(1_000)
  expect([await balanceAt(bank, 'alpha'), await balanceAt(bank, 'gamma')]).toEqual([10_000, 'no answer'])
})

describe('a value that is corrupted in the memory of one priest', () => {
  async function corruptedAtGamma() {
    const island = new Island(...NAMES)
    const corrupted = new KeyValueLaw()
    island.god()
    for (const name of NAMES) void island.host(name).start({ law: name === 'gamma' ? corrupted : new KeyValueLaw() })
    const [citizen, gamma] = [citizenOf(island, ['alpha', 'beta']), island.host('gamma')]
    const { decree } = await settled(island, citizen.put('k', 'right'))
    await island.until(() => (gamma.status.applied ?? 0) >= decree)
    corrupted.apply(putBody('k', 'wrong'), decree)
    const read = () => settled(island, citizenOf(island, ['gamma']).get('k', { atLeast: decree }))
    expect(await read()).toMatchObject({ value: 'wrong', by: 'gamma' })
    return { island, citizen, gamma, read }
  }

  test('is corrected once an answer depends on it', async () => {
    const { island, citizen, read } = await corruptedAtGamma()
    await settled(island, citizen.cas('k', { if: 'right', to: 'next' }))
    await island.pass(1_000)
    expect(await read()).toMatchObject({ value: 'next', by: 'gamma' })
  })

  test('does not survive in a snapshot', async () => {
    const { island, citizen, gamma, read } = await corruptedAtGamma()
    await settled(island, citizen.backup().next())
    await island.pass(1_000)
    gamma.kill()
    void gamma.start({ law: new KeyValueLaw() })
    expect(await read()).toMatchObject({ value: 'right', by: 'gamma' })
  })
})
