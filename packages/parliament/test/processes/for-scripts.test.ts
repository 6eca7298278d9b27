import { readFileSync, writeFileSync } from 'node:fs'
import { resolve } from 'node:path'
import { fileURLToPath } from 'node:url'
import { Citizen } from '@paxon/citizen'
import { eventually } from '../../../../testing/eventually.js'
import { openMutePriest } from './mute-priest.ts'
import { Terminal } from './terminal.ts'

/** `get`, `put`, `delete` and `cas`, whose output and exit codes are for scripts, and what all commands escape. */

const terminal = new Terminal()
let at: readonly string[]
beforeAll(async () => {
  at = ['--at', (await terminal.raiseOnePriest()).url]
})
afterAll(() => terminal.clear())

const run = (...args: readonly string[]) => terminal.run([...args, ...at])

test('a value comes out as it was put in, byte for byte, and nothing else is printed', async () => {
  const input = 'first line\nsecond "quoted" line\n\ttab, then no line end'
  expect(await terminal.run(['put', 'file', '-', ...at], { input })).toEqual({ code: 0, stdout: '', stderr: '' })
  // Through a file, since the tests read pipes line by line.
  const copied = await terminal.run(['get', 'file', ...at], { shell: '"$0" "$@" > out; cat out; echo "|"' })
  expect(copied).toEqual({ code: 0, stdout: `${input}|\n`, stderr: '' })
  const [got] = await terminal.json(['get', 'file', ...at])
  const [inquired] = await terminal.json(['inquire', 'file', ...at])
  expect(got).toMatchObject({ value: input, version: expect.any(Number), by: 'alpha' })
  expect(Object.keys(got ?? {})).toEqual(Object.keys(inquired ?? {}))
})

test('a value with half of a character is refused or escaped, since it has no bytes in UTF-8', async () => {
  const value = 'cut 😀'.slice(0, -1)
  const citizen = new Citizen({ at: `${at[1]}` })
  await citizen.put('half', value)
  await citizen.put('after half', '').finally(() => citizen.close())
  const [bare, inquired, listed, csv, [got]] = await Promise.all([
    run('get', 'half'),
    run('inquire', 'half'),
    run('list', 'half'),
    terminal.run(['ledger', 'island/alpha', '--format', 'csv']),
    terminal.json(['get', 'half', ...at]),
  ])
  expect(bare).toEqual({ code: 1, stdout: '', stderr: expect.stringContaining('--json') })
  for (const { stdout } of [inquired, listed, csv]) expect(stdout).toContain('cut \\ud83d')
  expect(got).toMatchObject({ value })
})

test('the exit code tells an absent key, a condition that did not hold, and no answer from each other', async () => {
  const silent = { stdout: '', stderr: '' }
  expect(await run('get', 'lock')).toEqual({ code: 4, ...silent })
  expect(await run('cas', 'lock', 'me', '--if-absent')).toEqual({ code: 0, ...silent })
  expect(await run('cas', 'lock', 'you', '--if-absent')).toEqual({ code: 5, ...silent })
  expect(await run('cas', 'lock', 'you', '--if', 'nobody', '--json')).toMatchObject({
    code: 5,
    stdout: expect.stringContaining('"ok":false,"value":"me"'),
  })
  expect(await run('put', 'lock', '')).toEqual({ code: 0, ...silent })
  expect(await run('get', 'lock')).toEqual({ code: 0, ...silent })
  expect(await run('delete', 'lock')).toEqual({ code: 0, ...silent })
  // Who repeats a delete after an unknown outcome wants to know that the key is gone.
  expect(await run('delete', 'lock')).toEqual({ code: 0, ...silent })
  expect((await run('put', 'lock')).code).toBe(2)

  const mute = await openMutePriest()
  const asked = ['--at', mute.url, '--deadline', '300ms']
  expect(await terminal.run(['get', 'lock', ...asked])).toMatchObject({ code: 6, stdout: '' })
  expect(await terminal.run(['put', 'lock', 'x', ...asked])).toMatchObject({ code: 3, stdout: '' })
  await mute.close()
  // Nobody listens at that port any more.
  for (const words of ['get lock', 'put lock x', 'delete lock', 'cas lock x --if-absent'])
    expect(await terminal.run([...words.split(' '), ...asked])).toMatchObject({ code: 6, stdout: '' })
  const { code, stdout } = await terminal.run(['get', 'lock', ...asked, '--json'])
  expect({ code, error: JSON.parse(stdout).error.code }).toEqual({ code: 6, error: 'UNREACHABLE' })
})

test('keys expire with --ttl, but not with the ttl that a config file has for locks', async () => {
  writeFileSync(terminal.path('locks.json'), '{"ttl":"1s"}')
  await run('put', 'stays', '', '--config', 'locks.json')
  await run('cas', 'long', '', '--if-absent', '--ttl', '30d')
  await run('put', 'short', '', '--ttl', '1ms')
  const ttlOf = async (key: string) => (await terminal.json(['get', key, ...at]))[0]?.ttlMs
  expect(await ttlOf('stays')).toBeUndefined()
  expect(await ttlOf('long')).toBeGreaterThan(29 * 86_400_000)
  await eventually('the end of the key', async () => (await run('get', 'short')).code === 4 || null)
  expect(await run('put', 'k', '', '--ttl', '60')).toMatchObject({ code: 2, stderr: expect.stringContaining('--ttl') })
})

test('a write warns when it takes the lease from a registered key, and --keep-lease keeps that', async () => {
  const citizen = await Citizen.connect(at[1])
  const registration = await citizen.register('node', 'mine', { onError() {} })
  const { lease } = await citizen.get('node')
  const silent = { code: 0, stdout: '', stderr: '' }
  expect(await run('put', 'node', 'kept', '--keep-lease')).toEqual(silent)
  expect(await citizen.get('node')).toMatchObject({ value: 'kept', lease })
  expect(await run('cas', 'node', 'other', '--if', 'wrong')).toEqual({ ...silent, code: 5 })
  for (const write of ['put node taken', 'cas node taken --if mine', 'decree put node taken --ttl 1h']) {
    await registration.set('mine')
    const stderr = expect.stringMatching(new RegExp(`lease ${lease}.*delete.*--keep-lease`))
    expect(await run(...write.split(' '))).toMatchObject({ code: 0, stderr })
    expect(await run('put', 'node', 'again')).toEqual(silent)
    await run('delete', 'node')
  }
  expect(await run('put', 'plain', 'new', '--keep-lease')).toEqual(silent)
  expect(await run('put', 'plain', 'new', '--keep-lease', '--ttl', '1h')).toMatchObject({ code: 2 })
  citizen.close()
})

test('increment prints the sum, and refuses what is no whole number', async () => {
  expect(await run('increment', 'n', '--ttl', '1h')).toEqual({ code: 0, stdout: '1\n', stderr: '' })
  const [lower] = await terminal.json(['increment', 'n', '--by', '-5', ...at])
  expect(lower).toMatchObject({ result: { value: -4, ttlMs: expect.any(Number) } })
  await run('put', 'n', '41\n')
  const stderr = expect.stringMatching(/"n".*line end/)
  expect(await run('increment', 'n')).toMatchObject({ code: 1, stdout: '', stderr })
})

test('a memory limit that the heap of a priest cannot hold is set, with one line of warning', async () => {
  const stderr = expect.stringMatching(/^parliament: .*heap.*alpha.*\n$/)
  expect(await run('decree', 'limit', '512GiB')).toMatchObject({ code: 0, stderr })
  expect(await run('decree', 'limit', '128MiB')).toMatchObject({ code: 0, stderr: '' })
})

test('no module is loaded that a read with --at does not need', async () => {
  // Hooks run in another thread, whose console may not be written out before the process ends.
  const print = `import { writeSync } from 'node:fs'
    export const load = (url, context, next) => { writeSync(2, url + '\\n'); return next(url, context) }`
  const hooks = `data:text/javascript,${encodeURIComponent(print)}`
  const register = `import { register } from 'node:module'; register(${JSON.stringify(hooks)})`
  const env = { NODE_OPTIONS: `--import=data:text/javascript,${encodeURIComponent(register)}` }
  await run('put', 'small', '3')
  const { stdout, stderr } = await terminal.run(['get', 'small', ...at], { env })
  expect(stdout).toBe('3')
  // A bundle names its sources in comments.
  const sourcesOf = (url: string) => readFileSync(fileURLToPath(url), 'utf8').match(/(?<=^\/\/ )\S+\.[jt]s$/gm) ?? []
  const loaded = stderr
    .match(/^file:.*/gm)
    ?.flatMap((url) => [url, ...sourcesOf(url)])
    .join('\n')
  expect(loaded).toContain('packages/citizen/')
  // Each of these takes a tenth of the time until the answer, or more.
  expect(loaded).not.toMatch(/yargs|pino|fs-native-extensions|packages\/(ledger|god|priest|archive|simulator)\//)
})

test('the older commands keep their exit codes', async () => {
  expect((await run('inquire', 'nokey')).code).toBe(0)
  await run('put', 'old', '1')
  expect((await run('decree', 'cas', 'old', '2', '--if-absent')).code).toBe(1)
})

test('on a terminal every command escapes the control characters of keys and values', async () => {
  const [ESCAPE, CSI] = ['\u001b', '\u009b']
  const key = `k${ESCAPE}[2J`
  const value = `v${ESCAPE}]0;title\u0007${CSI}31m`
  const shownBy = async (...args: readonly string[]) => {
    const words = args.map((word) => `'${word}'`).join(' ')
    const shell = `exec script --quiet --return --command "'$0' '$1' ${words}" /dev/null`
    return (await terminal.run([], { shell })).stdout
  }
  const calls = [
    ['put', key, value],
    ['get', key],
    ['get', `${key}0`],
    ['cas', key, value, '--if', value],
    ['delete', `${key}0`],
    ['inquire', key],
    ['inquire', key, '--json'],
    ['inquire', `${key}0`],
    ['decree', 'put', key, value],
    ['decree', 'cas', key, 'x', '--if-absent'],
    ['decree', 'delete', `${key}0`],
    ['inquire', '--raw', JSON.stringify({ op: 'get', key }).replaceAll('"', String.raw`\"`)],
  ]
  for (const call of calls) {
    const shown = await shownBy(...call, ...at)
    expect(shown).toContain('\\u001b')
    expect(shown).not.toMatch(new RegExp(`[${ESCAPE}${CSI}\u0007]`))
  }
  for (const flags of [[], ['--json']])
    expect(await shownBy('ledger', 'island/alpha', ...flags)).not.toMatch(new RegExp(`[${ESCAPE}${CSI}\u0007]`))
})

describe('a law of the user', () => {
  const own = new Terminal()
  let bank: readonly string[]
  beforeAll(async () => {
    const law = resolve(__dirname, '../../../../testing/law/bytes-bank.js')
    const up = own.start(['up', '--priests', '1', '--port', '0', '--law', law, '--json'])
    const { priests } = JSON.parse(await up.line('ready')) as { priests: { url: string }[] }
    bank = priests.flatMap(({ url }) => ['--at', url])
  })
  afterAll(() => own.clear())

  test('is reached by decree propose and inquire --raw, and its ledger can be read', async () => {
    const pay = { from: null, to: 'ada', amount: 100 }
    const proposed = await own.run(['decree', 'propose', JSON.stringify(pay), ...bank])
    expect(proposed).toMatchObject({ code: 0, stderr: '' })
    expect(JSON.parse(proposed.stdout)).toEqual({ ok: true })
    const question = JSON.stringify({ account: 'ada' })
    expect(await own.json(['inquire', '--raw', question, ...bank])).toEqual([
      { decree: expect.any(Number), by: 'alpha', answer: { b64: expect.any(String), json: { balance: 100 } } },
    ])
    const fromStdin = await own.run(['inquire', '--raw', '-', ...bank], { input: question })
    expect(JSON.parse(fromStdin.stdout)).toEqual({ balance: 100 })
    const decrees = await own.json(['ledger', 'island/alpha'])
    const bodies = decrees.map(({ value }) => (value as { body?: { json?: unknown } } | null | undefined)?.body?.json)
    expect(bodies).toContainEqual(pay)
    expect((await own.run(['ledger', 'island/alpha'])).stdout).toContain(`passed: ${JSON.stringify(pay)}\n`)
  })
})

/**
 * Runs a job for `watch` under nohup, and closes the terminal once the job has logged "$PPID began".
 * @returns the log, once `watch` has saved a cursor
 */
async function hangUpOn(job: string): Promise<string> {
  const read = (name: string) => readFileSync(terminal.path(name), 'utf8').trim()
  for (const [name, text] of Object.entries({ log: '', cursor: '', job })) writeFileSync(terminal.path(name), text)
  const line = `nohup "$NODE" "$PROGRAM" watch k ${at.join(' ')} --cursor-file cursor -- sh job >>log 2>&1 & wait`
  const script = terminal.start([], { shell: `export NODE="$0" PROGRAM="$1"; exec script -qc '${line}' /dev/null` })
  const [, pid] = await eventually('the first run', () => /(\d+) began/.exec(read('log')))
  try {
    script.kill('SIGKILL')
    await eventually('a cursor', () => read('cursor') || null)
    return read('log')
  } finally {
    process.kill(Number(pid), 'SIGTERM')
  }
}

test('under nohup, a closing terminal neither cuts a run of watch short nor repeats it', async () => {
  // The job goes on until its parent has lost the terminal, which is the seventh field of its stat.
  const waits = `until [ "$(cut -d' ' -f7 /proc/$PPID/stat)" = 0 ]; do sleep 0.05; done; sleep 0.2`
  const job = `trap 'exit 0' HUP; echo "$PPID began"; ${waits}; echo done`
  expect((await hangUpOn(job)).match(/began|done/g)).toEqual(['began', 'done'])
})

// A terminal signals the command and `watch` alike, and `watch` may see the command end before its own signal.
test.each([
  ['INT', 130],
  ['TERM', 143],
  ['INT', 1],
])('watch keeps its cursor if SIG%s reaches it just after the command has ended with %d', async (name, code) => {
  const job = `(sleep 0.1; kill -${name} $PPID) & exit ${code}`
  writeFileSync(terminal.path(name), '')
  const ended = await terminal.run(['watch', 'k', ...at, '--cursor-file', name, '--', 'sh', '-c', job])
  expect(readFileSync(terminal.path(name), 'utf8').trim()).toBe('')
  expect(ended).toMatchObject({ code: 0, stderr: expect.stringContaining(`exit code ${code}`) })
})

test('watch keeps its cursor if its signal is pending when it sees the command end with 0', async () => {
  const pendingSignal = `
    const { ChildProcess } = require('node:child_process')
    const { emit } = ChildProcess.prototype
    ChildProcess.prototype.emit = function (event, ...rest) {
      if (event === 'exit' && this.spawnfile === 'true') process.kill(process.pid, 'SIGINT')
      return emit.call(this, event, ...rest)
    }`
  writeFileSync(terminal.path('pending.cjs'), pendingSignal)
  const env = { NODE_OPTIONS: `--require ${terminal.path('pending.cjs')}` }
  const ended = await terminal.run(['watch', 'k', ...at, '--cursor-file', 'zero', '--', 'true'], { env })
  expect(readFileSync(terminal.path('zero'), 'utf8').trim()).toBe('')
  expect(ended).toMatchObject({ code: 0, stderr: '' })
})
