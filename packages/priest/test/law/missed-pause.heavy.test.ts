import { defineLaw, KeyValueLaw, type Law, type State } from '@paxon/law'
import { citizenOf, settled } from '../../../../testing/citizen/citizen.ts'
import { NAMES, setUp } from '../../../../testing/citizen/deployed-bank.ts'
import { Bank as Defined } from '../../../../testing/law/bank.ts'
import Bank, { bytesOf, read } from '../../../../testing/law/bytes-bank.js'
import { Island } from '../../../../testing/priest/island.ts'

// A restarted priest cannot know by itself whether the law was changed while it was down.

/** Keeps 1 of each payment, which its answers do not show. */
class Fee extends Bank {
  override apply(decree: Uint8Array) {
    const payment = read(decree)
    return super.apply(bytesOf({ ...payment, amount: payment.amount - 1 }))
  }
}

async function founded(First: new () => Law, names = NAMES) {
  const island = new Island(...names)
  const done = <T>(call: Promise<T>) => settled(island, call)
  const kill = (...some: string[]) => {
    for (const name of some) island.host(name).kill()
  }
  const start = (Class: new () => Law, ...some: string[]) => {
    kill(...some)
    for (const name of some) void island.host(name).start({ law: new Class() })
  }
  const ready = (...some: string[]) =>
    island.until(() => some.every((n) => island.host(n).get('/ready')?.status === 200))
  island.god()
  start(First, ...names)
  await ready(...names)
  const citizen = citizenOf(island, names)
  return {
    ...{ island, citizen, done, kill, start, ready },
    pay: (amount: number) => done(citizen.propose(bytesOf({ from: null, to: 'ada', amount }))),
    balanceAt: (name: string, options: { atLeast: number } | { level: 'local' } = { level: 'local' }) =>
      done(
        citizenOf(island, [name])
          .inquire(bytesOf({ account: 'ada' }), { ...options, deadlineMs: 2_000 })
          .then(({ answer }) => read(answer).balance)
          .catch(({ code }) => code),
      ),
  }
}

describe('a law of bytes', () => {
  test('shows no state that the new code has made of old decrees', async () => {
    const { island, citizen, done, kill, start, ready, pay, balanceAt } = await founded(Bank)
    const { decree } = await pay(100)
    await island.pass(1_000)
    kill('gamma')
    await done(citizen.pauseLaw())
    kill('alpha', 'beta')
    // The first start must not record its state as one that has existed.
    for (let starts = 0; starts < 2; starts++) {
      start(Fee, 'gamma')
      expect([await balanceAt('gamma'), await balanceAt('gamma', { atLeast: decree })]).toEqual(['BEHIND', 'BEHIND'])
    }
    start(Fee, 'alpha', 'beta')
    await ready(...NAMES)
    await done(citizen.resumeLaw())
    expect(await balanceAt('gamma')).toBe(100)
  })

  test('nor if its priest meets only one that has missed the pause too', async () => {
    const names = [...NAMES, 'delta', 'epsilon']
    const { island, citizen, done, kill, start, pay, balanceAt } = await founded(Bank, names)
    await pay(100)
    await island.pass(1_000)
    kill('delta', 'epsilon')
    await done(citizen.pauseLaw())
    kill(...NAMES)
    start(Fee, 'delta', 'epsilon')
    await island.pass(1_000)
    expect(await balanceAt('delta')).toBe('BEHIND')
  })

  test('nor if its priest meets a majority of an outdated roll', async () => {
    const { island, citizen, done, kill, start, pay, balanceAt } = await founded(Bank)
    await pay(100)
    const [president, removed] = [island.president.name, island.follower.name]
    const [cutOff = ''] = NAMES.filter((name) => name !== president && name !== removed)
    start(Bank, 'delta')
    await island.pass(500)
    kill(removed)
    await done(citizen.changeRoll({ add: ['delta'], remove: [removed] }))
    await island.pass(300)
    for (const name of [president, 'delta']) island.hub.cut(name, cutOff)
    await done(citizenOf(island, [president]).pauseLaw())
    kill(president, 'delta')
    start(Fee, removed)
    await island.pass(2_000)
    expect(await balanceAt(removed)).toBe('BEHIND')
  })

  test('nor if its priest starts at the very moment when the pause is confirmed', async () => {
    const { island, citizen, done, kill, start, pay } = await founded(Bank)
    await pay(100)
    await island.pass(1_000)
    const { name } = island.follower
    kill(name)
    await done(citizen.pauseLaw())
    start(Fee, name)
    const balances = new Set<number>()
    const reader = citizenOf(island, [name])
    for (let ms = 0; ms < 500; ms += 5) {
      const asked = reader.inquire(bytesOf({ account: 'ada' }), { level: 'local', deadlineMs: 2_000 })
      asked.then(({ answer }) => balances.add(read(answer).balance)).catch(() => {})
      await island.pass(5)
    }
    await island.pass(2_000)
    expect([...balances]).toEqual([100])
  })

  test.each(['is killed at rest', 'shuts down'])('answers alone with the same code if its priest %s', async (how) => {
    const { island, done, kill, start, pay, balanceAt } = await founded(Bank)
    await pay(100)
    if (how === 'shuts down')
      await done(Promise.all(NAMES.map((name) => island.host(name).priest.leave({ all: true }))))
    else await island.pass(1_000)
    kill(...NAMES)
    for (let starts = 0; starts < 2; starts++) {
      start(Bank, 'gamma')
      expect(await balanceAt('gamma')).toBe(100)
    }
  })

  test('answers alone with the new code from the snapshot of the pause, which needs no checksum', async () => {
    const { island, citizen, done, kill, start, pay, balanceAt } = await founded(Bank)
    await pay(100)
    await done(citizen.pauseLaw())
    await island.pass(500)
    kill(...NAMES)
    island.host('gamma').disk.remove('island/gamma/last-state')
    start(Fee, 'gamma')
    expect(await balanceAt('gamma')).toBe(100)
  })

  test('answers at a priest without a seat, once that has met a majority', async () => {
    const { island, done, kill, ready, pay, balanceAt } = await founded(Bank)
    await pay(100)
    const gamma = island.host('gamma')
    await done(citizenOf(island, ['alpha']).changeRoll({ remove: ['gamma'] }))
    kill('gamma')
    gamma.disk.wipe('island/gamma')
    void gamma.start({ law: new Bank(), noSeat: true })
    await ready('gamma')
    expect(await balanceAt('gamma')).toBe(100)
  })

  test('with a slow snapshot is not serialized after each write', async () => {
    let work = () => {}
    class Slow extends Bank {
      override snapshot() {
        work()
        return super.snapshot()
      }
    }
    const { island, pay } = await founded(Slow, ['alpha'])
    work = jest.fn(() => island.host('alpha').work(50))
    for (let writes = 0; writes < 5; writes++) {
      await pay(1)
      await island.pass(300)
    }
    expect(work).toHaveBeenCalledTimes(1)
  })

  test('with a large state is not serialized at each rest, and answers alone once it has met a majority', async () => {
    let snapshots = 0
    class Large extends Bank {
      override snapshot() {
        snapshots += 1
        const state = super.snapshot()
        return state.length > 2 ? Buffer.concat([state, Buffer.alloc(5 * 1024 * 1024, ' ')]) : state
      }
    }
    const { island, kill, start, ready, pay, balanceAt } = await founded(Large)
    await pay(100)
    await island.pass(1_000)
    snapshots = 0
    await pay(10)
    await island.pass(1_000)
    expect(snapshots).toBe(0)
    kill(...NAMES)
    start(Large, 'gamma')
    expect(await balanceAt('gamma')).toBe('BEHIND')
    start(Large, 'beta')
    await ready('beta', 'gamma')
    kill('beta')
    expect(await balanceAt('gamma')).toBe(110)
  })
})

describe('a subclass of the store', () => {
  class Old extends KeyValueLaw {}
  class Shouting extends KeyValueLaw {
    override apply(...[decree, ...more]: Parameters<KeyValueLaw['apply']>) {
      return super.apply(Buffer.from(Buffer.from(decree).toString().replace('quiet', 'QUIET')), ...more)
    }
  }
  const mirrorAt = (island: Island, name: string) =>
    citizenOf(island, [name]).mirror({ key: 'k' }, { level: 'local', deadlineMs: 5_000 })

  test('begins no watch from such a state', async () => {
    const { island, citizen, done, kill, start } = await founded(Old)
    await done(citizen.put('k', 'quiet'))
    await island.pass(1_000)
    kill('gamma')
    await done(citizen.pauseLaw())
    kill('alpha', 'beta')
    const mirrored = (Class: new () => Law) => {
      start(Class, 'gamma')
      const mirror = mirrorAt(island, 'gamma')
      return done(mirror.ready.then(() => mirror.get('k')).catch(() => 'no answer'))
    }
    expect([await mirrored(Shouting), await mirrored(Old)]).toEqual(['no answer', 'quiet'])
  })

  test('ends a watch when its priest learns more old decrees from one that has missed the pause too', async () => {
    const { island, citizen, done, kill, start } = await founded(Old, [...NAMES, 'delta', 'epsilon'])
    for (const [value, name] of Object.entries({ first: 'epsilon', quiet: 'delta' })) {
      await done(citizen.put('k', value))
      await island.pass(500)
      kill(name)
    }
    await done(citizen.pauseLaw())
    kill(...NAMES)
    start(Shouting, 'epsilon')
    const mirror = mirrorAt(island, 'epsilon')
    await done(mirror.ready)
    const lastAnswers = () => island.host('epsilon').disk.read('island/epsilon/last-answers', 0, 64)
    const before = Buffer.from(lastAnswers())
    start(Shouting, 'delta')
    await island.pass(3_000)
    expect(island.host('epsilon').status.applied).toBe(island.host('delta').status.applied)
    expect(mirror.get('k')).toBe('first')
    // The next start would take the new code's answers for ones that a client has got.
    expect(Buffer.from(lastAnswers())).toEqual(before)
  })

  test('tells no earlier changes alone, although its last state is right', async () => {
    const { island, citizen, done, kill, start } = await founded(Old)
    const { decree } = await done(citizen.put('k', 'first'))
    for (const value of ['quiet', 'last']) await done(citizen.put('k', value))
    await island.pass(500)
    kill('gamma')
    await done(citizen.pauseLaw())
    kill(...NAMES)
    start(Shouting, 'gamma')
    const reader = citizenOf(island, ['gamma'])
    expect(await done(reader.get('k', { level: 'local' }))).toMatchObject({ value: 'last' })
    const next = reader.watch({ key: 'k' }, { after: decree }).next()
    await island.pass(1_000)
    start(Shouting, 'alpha', 'beta')
    expect(JSON.stringify(await done(next))).not.toContain('QUIET')
  })
})

describe('a law of defineLaw', () => {
  const ofTen = (accounts: State<number>, to: string, amount: number) =>
    Defined.commands.deposit(accounts, to, amount === 10 ? 9 : amount)
  const Edited = defineLaw({ ...Defined, commands: { ...Defined.commands, deposit: ofTen } })

  test.each([
    ['shows no edited state if a loss of power has taken its last answers', Edited, true, 'BEHIND'],
    ['answers alone with the same code after a kill', Defined, false, 110],
  ])('%s', async (_, law, losesPower, expected) => {
    const { island, citizen, commands, done, bound, restart, own } = await setUp()
    await bound()
    const { name } = island.follower
    const host = island.host(name)
    await done(commands.deposit('ada', 10))
    // The ledger records the deposit as passed before the priests compare their answers.
    const { applied } = island.president.status
    await island.until(() => host.status.applied >= applied)
    await island.pass(80)
    expect(own(name)?.boundTo).toBeLessThan(applied)
    host.kill()
    if (losesPower) host.disk.remove(`island/${name}/last-answers`)
    await done(citizen.pauseLaw())
    for (const each of NAMES) island.host(each).kill()
    restart(law, [name])
    const { questions } = citizenOf(island, [name]).law<typeof Defined>({ level: 'local', deadlineMs: 1_000 })
    expect(await done(questions.balance('ada').catch(({ code }) => code))).toBe(expected)
  })
})
