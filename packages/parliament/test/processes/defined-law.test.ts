import { readFileSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { pathToFileURL } from 'node:url'
import { eventually, TEST_MS } from '../../../../testing/eventually.js'
import type { Bank } from '../../../../testing/law/bank.ts'
import { Cluster } from '../../../../testing/processes/cluster.js'
import { run } from '../../../../testing/processes/command-server.ts'
import { haveEnded } from '../../../../testing/processes/machine.js'
import { Terminal } from './terminal.ts'

/** The bank of examples/own-law in real processes, with more commands and questions. */

jest.setTimeout(TEST_MS)

const ACCOUNTS = Array.from({ length: 8 }, (_, i) => `account ${i}`)
const island = new Cluster({ mode: 'up' })
const refounded = new Cluster({ mode: 'up' })
const LAW = ['--law', join(island.folder, 'law.mjs')]
const urlOf = (path: string) => JSON.stringify(pathToFileURL(resolve(__dirname, '../../../..', path)))
const call = (...words: string[]) => run(...words, '--dir', island.dir)

beforeAll(async () => {
  const law = `import { defineLaw } from ${urlOf('dist/index.js')}
    import Bank from ${urlOf('examples/own-law/bank.js')}
    const careless = (accounts) => {
      setTimeout(() => accounts.set('late', 1))
      setTimeout(() => setImmediate(() => { throw 'no Error' }))
      queueMicrotask(() => null.field)
      ;[1].forEach(async () => (await null).field)
      ;[1].forEach(async () => Bank.commands.deposit(accounts, 'nobody', -1))
    }
    const hasty = async () => { throw new Error('too late') }
    const questions = { ...Bank.questions, echo: (_, ...args) => args, all: (accounts) => Object.fromEntries(accounts) }
    export default defineLaw({ name: 'bank', commands: { ...Bank.commands, careless, hasty }, questions })`
  writeFileSync(LAW[1] ?? '', law)
  await island.start(...LAW, '--history', '0MiB', '--snapshot-every', '200')
})
afterAll(async () => {
  for (const each of [island, refounded]) await each.remove()
})

/** The balances that the priest with this name has. */
async function accountsAt(at: Cluster, name: string, atLeast = 0): Promise<unknown> {
  const citizen = at.citizen(name)
  return await citizen
    .law({ atLeast })
    .questions.all?.()
    .finally(() => citizen.close())
}

test('the command line calls it by name', async () => {
  const error = (code: string, message: RegExp) => [{ error: { code, message: expect.stringMatching(message) } }]
  expect(await call('call', 'deposit', 'ada', '100')).toEqual({ code: 0, said: [{}] })
  expect(await call('call', 'transfer', 'ada', 'bob', '30')).toEqual({ code: 0, said: [{ result: 70 }] })
  const echo = await call('ask', 'echo', '1.50', '"30"', '007', '0x10', '', '{"a":[null]}', 'true')
  expect(echo.said).toEqual([{ result: [1.5, '30', '007', '0x10', '', { a: [null] }, true] }])
  expect((await call('call', 'transfer', 'bob', 'ada', '31')).said).toMatchObject(error('REFUSED_BY_LAW', /too little/))
  expect((await call('call', 'constructor')).said).toMatchObject(error('BAD_REQUEST', /constructor.*deposit/))
  for (const word of ['{a:1}', '9007199254740993'])
    expect(await call('ask', 'echo', word)).toMatchObject({ code: 2, said: error('USAGE', /argument 1/) })
})

test('what a command leaves behind in a timer or a promise stops no priest', async () => {
  expect(await call('call', 'careless')).toMatchObject({ code: 0 })
  for (const { name, pid } of island.priests) {
    const logged = () => readFileSync(join(island.dir, name, 'log.jsonl'), 'utf8').split('"late error"').length - 1
    await eventually(`five errors in the log of ${name}`, () => (logged() === 5 ? true : null))
    expect(readFileSync(join(island.dir, name, 'log.jsonl'), 'utf8')).toMatch(
      /"work left behind".*careless.*law\.mjs:4:/,
    )
    expect(await island.status(name)).toMatchObject({ pid })
  }
})

describe('with one priest', () => {
  const terminal = Terminal.forEachTest()

  test('up suggests call and ask, and refound outlives the timers and promises of old commands', async () => {
    const up = terminal.start(['up', '--priests', '1', '--port', '0', ...LAW])
    await up.line('parliament call COMMAND')
    await up.line('parliament ask QUESTION')
    expect(await terminal.run(['call', 'hasty'])).toMatchObject({ code: 1, stderr: expect.stringMatching(/a promise/) })
    await terminal.json(['call', 'careless'])
    await terminal.json(['down'])
    const refound = terminal.start(['refound', 'island/alpha', '--dir', 'second', ...LAW])
    expect(await refound.ended).toMatchObject({ code: 0, stderr: '' })
  })
})

test('it keeps its sum through killed presidents, snapshots, a new priest and a new founding', async () => {
  const citizen = island.citizen()
  const { commands } = citizen.law<typeof Bank>({ deadlineMs: 60_000 })
  const told: Record<string, number> = { ada: 70, bob: 30 }
  const add = (name: string, amount: number) => {
    told[name] = (told[name] ?? 0) + amount
  }
  for (const name of ACCOUNTS) await commands.deposit(name, 100).then(() => add(name, 100))
  let [calls, isOver] = [0, false]
  const moving = ACCOUNTS.map(async (from) => {
    for (; !isOver; await pause(25)) {
      const [to, amount] = [`account ${++calls % 7}`, 1 + (calls % 60)]
      try {
        await commands.transfer(from, to, amount)
        add(from, -amount)
        add(to, amount)
      } catch (error) {
        expect(error).toMatchObject({ code: 'REFUSED_BY_LAW', outcome: 'none' })
      }
    }
  })
  try {
    for (let kills = 0; kills < 2; kills++) {
      const [name, before] = [await island.president(), calls]
      await eventually('more transfers', () => (calls > before + 300 ? true : null))
      await island.becomes(name, 'has a snapshot', ({ snapshot }) => snapshot?.state === 'agreed')
      await haveEnded([await island.signal(name, 'SIGKILL')])
      await island.becomes(name, 'votes again', ({ state }) => state === 'legislator')
    }
    expect(await island.run('roll', 'add', 'delta')).toMatchObject({ code: 0 })
  } finally {
    isOver = true
    await Promise.all(moving).finally(() => citizen.close())
  }
  expect(Object.values(told).reduce((sum, each) => sum + each)).toBe(900)
  const priests = await island.comesTo('alpha', 'beta', 'gamma', 'delta')
  const { passed } = await island.becomes(await island.president(), 'answers', () => true)
  for (const { name } of priests) expect(await accountsAt(island, name, passed)).toEqual(told)

  await call('down')
  expect(
    await run('refound', join(island.dir, 'delta'), '--priests', 'ada', '--dir', refounded.dir, ...LAW),
  ).toMatchObject({ code: 0, said: [{ priests: expect.anything() }] })
  await refounded.start(...LAW)
  expect(await accountsAt(refounded, 'ada', passed)).toEqual(told)
})
