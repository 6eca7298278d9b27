import { renameSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join, resolve } from 'node:path'
import { pathToFileURL } from 'node:url'
import { eventually, TEST_MS } from '../../../../testing/eventually.js'
import { run } from '../../../../testing/processes/command.js'
import { haveEnded, Island } from '../../../../testing/processes/island.js'

/** The recipes of docs/STATE-MACHINE.md, "Change a law", with real processes. */

jest.setTimeout(2 * TEST_MS)

const NAMES = ['alpha', 'beta', 'gamma']
const PAXON = JSON.stringify(pathToFileURL(resolve(__dirname, '../../../../dist/index.js')))
let island: Island
beforeEach(() => {
  island = new Island()
})
afterEach(() => island.remove())

const call = (...words: string[]) => run(...words, '--dir', island.dir)

/** Writes the law that priests get at their next start. Each command tells what it has credited. */
function deploy(fee: number | string, ...commands: string[]): string[] {
  const file = join(dirname(island.dir), 'bank.mjs')
  const law = `import { defineLaw } from ${PAXON}
    import { existsSync } from 'node:fs'
    const credit = (accounts, to, amount) => {
      accounts.set(to, (accounts.get(to) ?? 0) + amount - ${fee})
      return amount - ${fee}
    }
    const commands = { ${commands.map((name) => `${name}: credit`)} }
    export default defineLaw({ name: 'bank', commands, questions: { balance: (accounts, of) => accounts.get(of) } })`
  writeFileSync(file, law)
  return ['--law', file]
}

test('under up an edit needs only an orderly end, and after a kill neither up nor refound takes it', async () => {
  await island.raise('--priests', '1', ...deploy(0, 'deposit', 'gift'))
  await call('call', 'gift', 'ada', '100')
  await call('down')
  await island.raise('--no-restart', ...deploy(1, 'deposit'))
  expect(await call('call', 'deposit', 'ada', '10')).toEqual({ code: 0, said: [{ result: 9 }] })
  expect((await call('ask', 'balance', 'ada')).said).toEqual([{ result: 109 }])
  await island.becomes('alpha', 'has bound all', ({ ownLaw, passed }) => ownLaw?.boundTo === passed)
  await haveEnded([await island.signal('alpha', 'SIGKILL')])
  await call('down')

  const edited = deploy(2, 'deposit', 'gift')
  const refusal = [{ error: { message: expect.stringMatching(/differently.*old law/) } }]
  expect(await call('up', ...edited)).toMatchObject({ code: 1, said: refusal })
  const refound = ['refound', join(island.dir, 'alpha'), '--dir', `${island.dir}.2`, ...edited]
  expect(await run(...refound)).toMatchObject({ code: 2, said: refusal })
  rmSync(join(island.dir, 'alpha/snapshots'), { recursive: true })
  expect(await run(...refound)).toMatchObject({
    code: 2,
    said: [{ error: { message: expect.stringMatching(/snapshot/) } }],
  })
  expect(await run(...refound, '--rewrite-past')).toMatchObject({ code: 0 })
})

test('a single priest that has given one wrong answer halts at its next start, and both ways out work', async () => {
  const [glitch, backup] = [`${island.dir}.glitch`, `${island.dir}.backup`]
  const law = deploy(`existsSync(${JSON.stringify(glitch)})`, 'deposit')
  await island.raise('--priests', '1', '--no-restart', ...law)
  await call('call', 'deposit', 'ada', '100')
  expect(await call('backup', '--to', backup)).toMatchObject({ code: 0 })
  writeFileSync(glitch, '')
  expect((await call('call', 'deposit', 'ada', '10')).said).toEqual([{ result: 9 }])
  rmSync(glitch)
  await island.becomes('alpha', 'has bound all', ({ ownLaw, passed }) => ownLaw?.boundTo === passed)
  // This decree is synced behind the digest.
  await call('call', 'deposit', 'bob', '1')
  await haveEnded([await island.signal('alpha', 'SIGKILL')])
  await call('down')

  const message = expect.stringMatching(/not deterministic.*backup.*refound --rewrite-past/)
  expect(await call('up', ...law)).toMatchObject({ code: 1, said: [{ error: { message } }] })
  const halted = `${island.dir}.halted`
  renameSync(island.dir, halted)
  for (const [result, ...wayOut] of [
    [100, 'restore', backup],
    [110, 'refound', join(halted, 'alpha'), '--rewrite-past', ...law],
  ] as const) {
    rmSync(island.dir, { recursive: true, force: true })
    expect(await call(...wayOut)).toMatchObject({ code: 0 })
    await island.raise(...law)
    expect((await call('ask', 'balance', 'ada')).said).toEqual([{ result }])
    await call('down')
  }
})

test('under load a bank gains a command, is edited and rolled back, and takes in priests that lack its past', async () => {
  const law = deploy(0, 'deposit')
  await island.raise('--no-restart', ...law)
  const kill = async (name: string) => haveEnded([await island.signal(name, 'SIGKILL')])
  const start = async (name: string) => {
    island.startPriest(name, ...law)
    await island.becomes(
      name,
      'is ready',
      (is) => is.state === 'legislator' && is.president !== null && is.law?.state === 'good',
    )
  }
  const restart = async (...names: string[]) => {
    for (const name of names) await kill(name).then(() => start(name))
  }
  const citizen = island.citizen()
  const { commands } = citizen.law({ deadlineMs: TEST_MS })
  const credits: unknown[] = []
  let isOver = false
  const load = Array.from({ length: 4 }, async () => {
    while (!isOver) credits.push(await commands.deposit?.('ada', 10))
  })
  const change = async (fee: number, ...names: string[]) => {
    expect(await call('law', 'pause')).toMatchObject({ code: 0 })
    expect((await call('health')).said).toMatchObject([{ health: 'unavailable' }])
    deploy(fee, ...names)
    await restart('alpha', 'beta')
    expect(await call('law', 'resume')).toMatchObject({ code: 0 })
    await eventually('a call under the new law', () => credits.at(-1) === 10 - fee || null)
  }
  try {
    deploy(0, 'deposit', 'gift')
    await restart('alpha')
    await expect(commands.gift?.('ada', 5)).rejects.toMatchObject({ code: 'BAD_REQUEST', outcome: 'none' })
    await restart('beta', 'gamma')
    credits.push(await commands.gift?.('ada', 5))
    await kill('gamma')
    await change(1, 'deposit', 'gift')
    await change(0, 'deposit')
    await start('gamma')
    await kill('beta')
    rmSync(join(island.dir, 'beta'), { recursive: true })
    await start('beta')
  } finally {
    isOver = true
    await Promise.all(load).finally(() => citizen.close())
  }
  const { passed } = await island.becomes(await island.president(), 'answers', () => true)
  for (const name of NAMES) {
    const near = island.citizen(name)
    const balance = await near
      .law({ atLeast: passed })
      .questions.balance?.('ada')
      .finally(() => near.close())
    expect(balance).toBe(credits.map(Number).reduce((sum, each) => sum + each))
  }
  expect(await run('audit', island.dir)).toMatchObject({ code: 0, said: [{ ok: true }] })
})
