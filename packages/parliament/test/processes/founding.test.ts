import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { pathToFileURL } from 'node:url'
import { audit, openArchive } from '@paxon/archive'
import { Citizen } from '@paxon/citizen'
import { NodeDisk } from '@paxon/ledger'
import { eventually, soon } from '../../../../testing/eventually.js'
import type { Process } from '../../../../testing/processes/process.js'
import { leftovers, nothingIsLeft } from './leftovers.ts'
import { Terminal } from './terminal.ts'

let terminal: Terminal
beforeEach(() => {
  terminal = new Terminal()
  writeFileSync(terminal.path('steps.mjs'), STEPS)
})
afterEach(() => terminal.clear())

/**
 * Counts whatever god does that others can see (files, processes, bytes to a socket or a log), and kills it with -9
 * before the step that it is told (its number, or "spawn 2": the second of a kind). Its priests, which it starts with
 * the same settings, are only held before their first step until the file HELD_UNTIL exists, as on a busy machine.
 */
const STEPS = `
import child from 'node:child_process'
import fs from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import net from 'node:net'

if (process.argv[2] === 'up') {
  const kept = fs.writeFileSync
  let steps = 0
  const count = (of, name) => {
    const right = of[name]
    let times = 0
    of[name] = function (...args) {
      steps += 1
      times += 1
      if ([String(steps), name + ' ' + times].includes(process.env.DIES_BEFORE)) {
        process._rawDebug('dies before ' + name)
        process.kill(process.pid, 'SIGKILL')
      }
      return right.apply(this, args)
    }
  }
  for (const name of ['mkdirSync', 'openSync', 'writeFileSync', 'renameSync', 'write', 'writeSync']) count(fs, name)
  count(child, 'spawn')
  count(net.Server.prototype, 'listen')
  count(net.Socket.prototype, 'write')
  syncBuiltinESMExports()
  process.on('SIGUSR2', () => kept(process.env.COUNT_IN, String(steps)))
} else if (process.env.HELD_UNTIL !== undefined) {
  while (!fs.existsSync(process.env.HELD_UNTIL)) await new Promise((resolve) => setTimeout(resolve, 10))
}
`

function up(dir: string, env: Readonly<Record<string, string>> = {}): Process {
  const NODE_OPTIONS = `--import=${pathToFileURL(terminal.path('steps.mjs')).href}`
  return terminal.start(['up', '--dir', dir, '--port', '0', '--priests', '2', '--json'], {
    env: { NODE_OPTIONS, ...env },
  })
}

async function ready(god: Process): Promise<string> {
  const { event, parliament } = JSON.parse(await god.line('"event"'))
  expect(event).toBe('ready')
  return parliament
}

async function down(god: Process, dir: string): Promise<void> {
  god.kill('SIGINT')
  expect((await soon('the end of god', god.ended)).code).toBe(0)
  await nothingIsLeft(dir)
}

/** The number of steps until god is ready. */
async function stepsToReady(): Promise<number> {
  const [dir, file] = [terminal.path('counted'), terminal.path('steps')]
  writeFileSync(file, '')
  const god = up(dir, { COUNT_IN: file })
  await ready(god)
  god.kill('SIGUSR2')
  await down(god, dir)
  return Number(readFileSync(file, 'utf8'))
}

/** Moments of the founding, as shares of its steps. At the last two the priests know god already. */
const SHARES = [0.3, 0.7, 0.9]
/** After a priest was started, before any file names it; and before the second is started. */
const WHILE_STARTING = ['writeFileSync 3', 'spawn 2']

test('if god is killed during the founding, the next one founds the island, once, and no process is left', async () => {
  const steps = await stepsToReady()
  expect(steps).toBeGreaterThan(20)
  for (const moment of [...WHILE_STARTING, ...SHARES.map((share) => `${Math.ceil(share * steps)}`)]) {
    await diesBefore(moment).catch((cause: unknown) => {
      throw new Error(`god died before step ${moment} of ${steps}`, { cause })
    })
  }
})

async function diesBefore(moment: string): Promise<void> {
  const dir = terminal.path(`before ${moment}`)
  const god = up(dir, { DIES_BEFORE: moment })
  // God may log fewer lines than when its steps were counted. Then it is killed when it is ready.
  const isReady = god.line('"event"').then(
    () => god.kill('SIGKILL'),
    () => false,
  )
  await soon(`god's death before step ${moment}`, Promise.race([god.ended, isReady.then(() => god.ended)]))
  expect(god.child.signalCode).toBe('SIGKILL')
  const votedBefore = foundings(dir)

  const next = up(dir)
  const parliament = await ready(next)
  const names = ['alpha', 'beta']
  expect(foundings(dir)).toEqual([parliament, parliament])
  // A parliament that a priest had already voted for is the one that was founded.
  for (const founded of votedBefore) expect(founded).toBe(parliament)
  expect(audit(new NodeDisk(), dir, {})).toMatchObject({ violationCount: 0 })
  expect(readdirSync(dir).sort()).toEqual(['.gitignore', 'alpha', 'beta', 'god.lock', 'island.json'])
  expect(JSON.parse(readFileSync(`${dir}/island.json`, 'utf8'))).toMatchObject({
    parliament,
    priests: names.map((name) => ({ name, pid: expect.any(Number) })),
  })
  await put(dir)
  await down(next, dir)
}

test('the next god takes over a priest that no file names, however late that one opens its ledger', async () => {
  const [dir, orphanGoes, othersGo] = [terminal.path('island'), terminal.path('orphan'), terminal.path('others')]
  await soon("god's death", up(dir, { DIES_BEFORE: 'writeFileSync 3', HELD_UNTIL: orphanGoes }).ended)
  const { pids } = await leftovers(dir)
  expect([pids.length, pidsIn(dir)]).toEqual([1, [null, null]])

  const next = up(dir, { HELD_UNTIL: othersGo })
  await eventually('the start of beta', () => pidsIn(dir)[1] ?? null)
  writeFileSync(orphanGoes, '')
  await eventually('the ledger of alpha', () => existsSync(`${dir}/alpha/ledger`) || null)
  writeFileSync(othersGo, '')
  await ready(next)
  expect(pidsIn(dir)[0]).toBe(pids[0])
  await down(next, dir)
})

test('`down` ends a priest that a killed god had just started, and that has not opened its ledger', async () => {
  const dir = terminal.path('island')
  await soon("god's death", up(dir, { DIES_BEFORE: 'spawn 2', HELD_UNTIL: terminal.path('never') }).ended)
  expect(await terminal.run(['down', '--dir', dir])).toMatchObject({ code: 0 })
  await nothingIsLeft(dir)
})

function pidsIn(dir: string): (number | null)[] {
  const { priests } = JSON.parse(readFileSync(`${dir}/island.json`, 'utf8')) as { priests: { pid: number | null }[] }
  return priests.map(({ pid }) => pid)
}

/** Shows that the island works. */
async function put(dir: string): Promise<void> {
  const { priests } = JSON.parse(readFileSync(`${dir}/island.json`, 'utf8')) as { priests: { url: string }[] }
  const citizen = new Citizen({ at: priests.map(({ url }) => url) })
  await citizen.put('x', '3')
  citizen.close()
}

/**
 * The parliaments that the ledgers of an island belong to, without priests that have no ledger or no parliament yet.
 */
function foundings(dir: string): string[] {
  return ['alpha', 'beta'].flatMap((name) => {
    try {
      return openArchive(new NodeDisk(), `${dir}/${name}`).durableState.founding?.parliament ?? []
    } catch {
      return []
    }
  })
}
