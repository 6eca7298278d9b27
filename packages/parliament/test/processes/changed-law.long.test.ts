import { readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { pathToFileURL } from 'node:url'
import { eventually, TEST_MS } from '../../../../testing/eventually.js'
import { Cluster } from '../../../../testing/processes/cluster.js'
import { run } from '../../../../testing/processes/command-server.ts'
import { haveEnded } from '../../../../testing/processes/machine.js'

/** The recipes of docs/programs/STATE-MACHINE.md, "Change a law", with real processes. */

jest.setTimeout(2 * TEST_MS)

const NAMES = ['alpha', 'beta', 'gamma']
const PAXON = JSON.stringify(pathToFileURL(resolve(__dirname, '../../../../dist/index.js')))
let island: Cluster
beforeEach(() => {
  island = new Cluster({ mode: 'up' })
})
afterEach(() => island.remove())

const call = (...words: string[]) => run(...words, '--dir', island.dir)

/** Writes the law that priests get at their next start. Each command tells what it has credited. */
function deploy(fee: number | string, ...commands: string[]): string[] {
  const file = join(island.folder, 'bank.mjs')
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
  await island.start('--priests', '1', ...deploy(0, 'deposit', 'gift'))
  await call('call', 'gift', 'ada', '100')
  await call('down')
  await island.start('--no-restart', ...deploy(1, 'deposit'))
  expect(await call('call', 'deposit', 'ada', '10')).toEqual({ code: 0, said: [{ result: 9 }] })
  expect((await call('ask', 'balance', 'ada')).said).toEqual([{ result: 109 }])
  await island.becomes('alpha', 'has bound all', ({ ownLaw, passed }) => ownLaw?.boundTo === passed)
  // The status tells that before it is on the disk. This decree is synced behind the digest.
  await call('call', 'deposit', 'bob', '1')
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
  await island.start('--priests', '1', '--no-restart', ...law)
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
    await island.start(...law)
    expect((await call('ask', 'balance', 'ada')).said).toEqual([{ result }])
    await call('down')
  }
})

test('under load a bank gains a command, is edited and rolled back, and takes in priests that lack its past', async () => {
  const law = deploy(0, 'deposit')
  await island.start('--no-restart', ...law)
  const kill = async (name: string) => haveEnded([await island.signal(name, 'SIGKILL')])
  const start = async (name: string) => {
    island.startPriest(name, { flags: law })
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
  let [isOver, isChanging] = [false, false]
  const load = Array.from({ length: 4 }, async () => {
    while (!isOver) {
      credits.push(await commands.deposit?.('ada', 10))
      // A pause of the law must meet calls under way. At other times the priests that start get the processors.
      if (!isChanging) await pause(25)
    }
  })
  const change = async (fee: number, ...names: string[]) => {
    isChanging = true
    expect(await call('law', 'pause')).toMatchObject({ code: 0 })
    expect((await call('health')).said).toMatchObject([{ health: 'unavailable' }])
    deploy(fee, ...names)
    await restart('alpha', 'beta')
    expect(await call('law', 'resume')).toMatchObject({ code: 0 })
    await eventually('a call under the new law', () => credits.at(-1) === 10 - fee || null)
    isChanging = false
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

/** Each revision keeps its seats under another prefix. No `paxon` is installed where the file lies. */
function booking(revision: number, check = ''): string[] {
  const file = join(island.folder, `booking-${revision}.mjs`)
  const migrate = `migrate(state, from) {
    for (const [key, who] of state.entries(from + '/')) state.delete(key), state.set('${revision}' + key.slice(1), who)
  },`
  const law = `import { defineLaw, Refused } from 'paxon'
    export default defineLaw({
      name: 'seats', revision: ${revision}, ${revision > 1 ? migrate : ''}
      commands: {
        sell(state, seat, who) {
          if (!state.has('${revision}/' + seat)) state.set('${revision}/' + seat, who)
          return state.get('${revision}/' + seat)
        },
        block(state, step) { ${check}; for (let row = 0; row < 9; row += step) state.set('row', row) },
      },
      questions: { owners: (state) => Object.fromEntries([...state.entries('${revision}/')].map(([key, who]) => [key.slice(2), who])) },
    })`
  writeFileSync(file, law)
  return ['--law', file]
}

test('a booking changes its shape, and a later revision takes over its backup and its ledger', async () => {
  await island.start('--priests', '1', '--no-restart', ...booking(1))
  const backup = `${island.dir}.backup`
  await call('call', 'sell', 'A1', 'ada')
  expect(await call('backup', '--to', backup)).toMatchObject({ code: 0 })
  expect(await call('law', 'pause')).toMatchObject({ code: 0 })
  await island.stopPriest('alpha', 'SIGKILL')
  island.startPriest('alpha', { flags: booking(2) })
  await island.president()
  expect(await call('law', 'resume')).toMatchObject({ code: 0 })
  expect((await call('call', 'sell', 'A1', 'bob')).said).toEqual([{ result: 'ada' }])
  await call('call', 'sell', 'A2', 'bob')
  await call('down')
  const old = `${island.dir}.old`
  renameSync(island.dir, old)
  for (const [result, ...wayBack] of [
    [{ A1: 'ada' }, 'restore', backup],
    [{ A1: 'ada', A2: 'bob' }, 'refound', join(old, 'alpha'), ...booking(2)],
  ] as const) {
    rmSync(island.dir, { recursive: true, force: true })
    expect(await call(...wayBack)).toMatchObject({ code: 0 })
    await island.start(...booking(3))
    expect((await call('ask', 'owners')).said).toEqual([{ result }])
    await call('down')
  }
})

test('a watcher may signal up together with its priests, and start the next revision at once', async () => {
  await island.start('--priests', '1', ...booking(1))
  await call('call', 'sell', 'A1', 'ada')
  for (const [at, signal] of (['SIGUSR2', 'SIGTERM'] as const).entries()) {
    await island.signal('alpha', signal)
    island.up.kill(signal)
    await island.start(...booking(at + 2))
    expect((await call('call', 'sell', 'A1', 'bob')).said).toEqual([{ result: 'ada' }])
  }
})

test('a command that never ends is named in the log, and a law that refuses the call goes on', async () => {
  const { priests } = await island.start('--priests', '1', '--no-restart', ...booking(1))
  await call('call', 'block', '3')
  await call('call', 'sell', 'A1', 'ada')
  const { passed } = await island.becomes('alpha', 'answers', () => true)
  const caller = island.spawn('call', 'block', '0', '--dir', island.dir)
  const log = () => readFileSync(join(island.dir, 'alpha/log.jsonl'), 'utf8').split('\n')
  const line = await eventually('the line', () => log().find((each) => each.includes('"call stuck"')) ?? null)
  expect(JSON.parse(line)).toMatchObject({ level: 50, priest: 'alpha', call: 'block', decree: passed + 1 })
  caller.kill('SIGKILL')
  for (const { pid } of priests) process.kill(pid, 'SIGKILL')
  await haveEnded(priests.map(({ pid }) => pid))
  island.startPriest('alpha', { flags: booking(1, "if (step === 0) throw new Refused('no step')") })
  await island.becomes('alpha', 'has passed the call', ({ applied }) => applied >= passed + 1)
  expect((await call('call', 'sell', 'A1', 'bob')).said).toEqual([{ result: 'ada' }])
})
