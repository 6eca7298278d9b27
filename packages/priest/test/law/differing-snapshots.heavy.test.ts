import type { Law } from '@paxon/law'
import { judgeHealth } from '@paxon/wire'
import { citizenOf, settled } from '../../../../testing/citizen/citizen.ts'
import Bank, { bytesOf, read } from '../../../../testing/law/bytes-bank.js'
import { Island } from '../../../../testing/priest/island.ts'

/** Keeps 1 of each payment. Its answers are those of `Bank`, so only snapshots show the edit. */
class Fee extends Bank {
  override apply(decree: Uint8Array) {
    const payment = read(decree)
    return super.apply(bytesOf({ ...payment, amount: payment.amount - 1 }))
  }
}

/** `Fee` with another layout of its snapshots, which shows only from two accounts on. */
class Reversed extends Fee {
  override snapshot() {
    return bytesOf(read(super.snapshot()).reverse())
  }
}

/** `Fee` with another layout of its snapshots, which shows in every state. */
class Spaced extends Fee {
  override snapshot() {
    return Uint8Array.of(...super.snapshot(), 0x20)
  }
}

/** Changes the law from `Bank` to `Fee` without gamma. */
async function changedWithoutGamma(how: 'is down' | 'is cut off' | 'loses its disk') {
  const island = new Island('alpha', 'beta', 'gamma')
  const done = <T>(call: Promise<T>) => settled(island, call)
  const isReady = (name: string) => island.host(name).get('/ready')?.status === 200
  const start = async (Class: new () => Law, ...names: string[]) => {
    for (const name of names) if (island.host(name).isUp) island.host(name).kill()
    for (const name of names) void island.host(name).start({ law: new Class() })
    await island.until(() => names.every(isReady))
  }
  island.god()
  await start(Bank, ...island.names)
  const [citizen, gamma] = [citizenOf(island, ['alpha', 'beta']), island.host('gamma')]
  const pay = (to: string, amount: number) => done(citizen.propose(bytesOf({ from: null, to, amount })))
  await pay('ada', 100)
  await island.pass(500)
  if (how === 'is cut off') gamma.freeze()
  else gamma.kill()
  if (how === 'loses its disk') gamma.wipe()
  await done(citizen.pauseLaw())
  await start(Fee, 'alpha', 'beta')
  await done(citizen.resumeLaw())
  return {
    start,
    gamma,
    pause: () => done(citizen.pauseLaw()),
    resume: () => done(citizen.resumeLaw()),
    /** Pays bob, and lets all priests compare a snapshot. */
    async payAndSave() {
      await island.until(() => island.names.every(isReady))
      await pay('bob', 10)
      await done(citizen.backup().next())
      await island.pass(3_000)
    },
    balances: () =>
      done(
        Promise.all(
          island.names.map((name) =>
            citizenOf(island, [name])
              .inquire(bytesOf({ account: 'bob' }), { level: 'local', deadlineMs: 2_000 })
              .then(({ answer }) => read(answer).balance)
              .catch(({ code }) => code),
          ),
        ),
      ),
    health() {
      const lines = island.names.map((name) => ({ ...island.host(name).status, absent: false, parliament: null }))
      return judgeHealth(lines, { trial: { passed: true, decree: 0, parliament: '' } })
    },
  }
}

test.each(['is down', 'is cut off'] as const)(
  'a priest that %s during a change and keeps the old law stops answering once its snapshot differs',
  async (how) => {
    const { start, gamma, payAndSave, balances, health } = await changedWithoutGamma(how)
    if (how === 'is down') await start(Bank, 'gamma')
    else gamma.thaw()
    await payAndSave()
    expect(await balances()).toEqual([9, 9, 'LAW_NOT_DETERMINISTIC'])
    expect(health().problems).toMatchObject([{ problem: 'law', priest: 'gamma' }])
    await start(Fee, 'gamma')
    await payAndSave()
    expect(await balances()).toEqual([18, 18, 18])
    expect(health()).toMatchObject({ health: 'healthy', notes: [] })
  },
)

describe.each(['is down', 'loses its disk'] as const)('with a priest that %s during a change', (how) => {
  test.each([
    ['first', ['gamma']],
    ['last', ['alpha', 'beta']],
  ])('a rolling deploy of another layout, in which it is the %s, gets only a note', async (_, deployed) => {
    const { start, payAndSave, balances, health } = await changedWithoutGamma(how)
    await start(Fee, 'gamma')
    for (const name of deployed) await start(Reversed, name)
    await payAndSave()
    expect(await balances()).toEqual([9, 9, 9])
    const note = { text: expect.stringMatching(/gamma/), runbook: expect.stringContaining('#a-law-differs') }
    expect(health()).toMatchObject({ health: 'healthy', notes: [note] })
  })
})

test('a priest with a new disk may be the first to get another layout', async () => {
  const { start, payAndSave, balances } = await changedWithoutGamma('loses its disk')
  await start(Reversed, 'gamma')
  await payAndSave()
  expect(await balances()).toEqual([9, 9, 9])
})

test('a priest that was down during a change may be the first to get another layout', async () => {
  const { start, payAndSave, balances } = await changedWithoutGamma('is down')
  await start(Spaced, 'gamma')
  await payAndSave()
  expect(await balances()).toEqual([9, 9, 9])
})

test('resuming a running law during a deploy of another layout stops no priest', async () => {
  const { start, resume, payAndSave, balances } = await changedWithoutGamma('is down')
  await start(Fee, 'gamma')
  for (const name of ['alpha', 'beta']) await start(Reversed, name)
  await resume()
  await payAndSave()
  expect(await balances()).toEqual([9, 9, 9])
})

test('a pause that is called off during a deploy of another layout stops no priest', async () => {
  const { start, pause, resume, payAndSave, balances } = await changedWithoutGamma('is down')
  await start(Fee, 'gamma')
  await start(Reversed, 'gamma')
  await pause()
  await resume()
  await payAndSave()
  expect(await balances()).toEqual([9, 9, 9])
})
