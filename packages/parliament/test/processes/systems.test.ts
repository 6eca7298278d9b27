import { spawn } from 'node:child_process'
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { resolve } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { eventually } from '../../../../testing/eventually.js'
import { ownEnvironment } from '../../../../testing/processes/process.js'
import { kill, Terminal } from './terminal.ts'

const ROOT = resolve(__dirname, '../../../..')

let terminal: Terminal
beforeEach(() => {
  terminal = new Terminal()
})
afterEach(async () => {
  // A god that outlives its launcher, as it must or must not, is no child of this test.
  if (existsSync(terminal.path('island', 'island.json')) && record().pid !== null) kill(record().pid)
  await terminal.clear()
})

/** Packages with native code take this file as the sign of Alpine, and look for a build for musl. */
const ALPINE = `
const fs = require('node:fs')
const { existsSync } = fs
fs.existsSync = (path) => path === '/etc/alpine-release' || existsSync(path)
`

test('on Alpine a parliament runs, and locks its folders as one of another system does', async () => {
  writeFileSync(terminal.path('alpine.cjs'), ALPINE)
  const env = { NODE_OPTIONS: `--require ${terminal.path('alpine.cjs')}` }
  const up = terminal.start(['up', '--priests', '1', '--port', '0', '--json'], { env })
  await up.line('"ready"')
  const priest = ['priest', '--name', 'alpha', '--dir', 'island', '--listen', '127.0.0.1:0']
  expect(await terminal.run(priest)).toMatchObject({ code: 2 })
  expect(await terminal.run(['down'], { env })).toMatchObject({ code: 0 })
  expect((await up.ended).code).toBe(0)
})

/** Starts a program, waits until the parliament that it starts is ready, and ends the program with this signal. */
async function endLauncher([program = '', ...words]: readonly string[], signal: NodeJS.Signals): Promise<void> {
  const launcher = spawn(program, words, { cwd: ROOT, env: ownEnvironment(), stdio: ['pipe', 'ignore', 'ignore'] })
  const log = terminal.path('log')
  const isReady = () => (existsSync(log) && readFileSync(log, 'utf8').includes('is ready') ? true : null)
  const ended = new Promise((resolve) => launcher.once('close', resolve))
  await eventually('a parliament', isReady).finally(() => launcher.kill(signal))
  await ended
}

const record = () => JSON.parse(readFileSync(terminal.path('island', 'island.json'), 'utf8'))

test('what was started with nohup goes on when its terminal closes, and ends when it is told to', async () => {
  const up = `nohup "${process.execPath}" bin/paxon.js up --priests 1 --port 0`
  const line = `${up} --dir "${terminal.path('island')}" >"${terminal.path('log')}" 2>&1 & cat`
  await endLauncher(['script', '-qc', line, '/dev/null'], 'SIGKILL')
  const at = ['--dir', terminal.path('island')]
  // Each of them takes longer than a god does to tell all to leave.
  for (const value of ['1', '2', '3'])
    expect(await terminal.run(['decree', 'put', 'x', '-', ...at], { input: value })).toMatchObject({ code: 0 })
  process.kill(record().pid, 'SIGTERM')
  await eventually('the end of god', () => (record().pid === null ? true : null))
})

/** Holds up a worker of `simulate` at its first message, or whoever calls the export, until the file `go` exists. */
const HOLD_UP = `
const fs = require('node:fs')
module.exports = () => {
  fs.writeFileSync('held', '')
  for (let left = 600; left > 0 && !fs.existsSync('go'); left--)
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 50)
}
const { send } = process
if (send) process.send = (...words) => (module.exports(), send.apply(process, words))
`
const HELD_LAW = `
import holdUp from './hold-up.cjs'
export { default } from '${ROOT}/testing/law/bytes-bank.js'
holdUp()
`

test.each([
  ['up', '--priests 1 --port 0 --law law.mjs', 'is ready'],
  ['simulate', '--seeds 2 --jobs 1 --programs', 'all clean'],
])('under nohup, a helper process of %s goes on when the terminal closes', async (command, flags, success) => {
  writeFileSync(terminal.path('hold-up.cjs'), HOLD_UP)
  writeFileSync(terminal.path('law.mjs'), HELD_LAW)
  const line = `NODE_OPTIONS="-r $PWD/hold-up.cjs" nohup "$NODE" "$PROGRAM" ${command} ${flags} >log 2>&1 & wait`
  const script = terminal.start([], { shell: `export NODE="$0" PROGRAM="$1"; exec script -qc '${line}' /dev/null` })
  await eventually('the helper', () => existsSync(terminal.path('held')) || null)
  script.kill('SIGKILL')
  await script.ended
  // Give the system time to send SIGHUP.
  await sleep(200)
  writeFileSync(terminal.path('go'), '')
  const log = () => readFileSync(terminal.path('log'), 'utf8')
  await eventually('a result', () => log().includes(success) || log().includes('SIGHUP') || null)
  expect(log()).not.toContain('SIGHUP')
})

test('a parliament that was started with npx ends when npx is killed', async () => {
  const up = `exec npx --no-install parliament up --priests 1 --port 0 --dir "${terminal.path('island')}"`
  await endLauncher(['sh', '-c', `${up} >"${terminal.path('log')}" 2>&1`], 'SIGTERM')
  await eventually('the end of god', () => (record().pid === null ? true : null))
  expect(record().priests).toMatchObject([{ pid: null }])
})
