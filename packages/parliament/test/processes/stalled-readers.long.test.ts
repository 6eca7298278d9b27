import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { closeSync, constants, existsSync, openSync, readFileSync, readSync, writeSync } from 'node:fs'
import { join } from 'node:path'
import { eventually, soon } from '../../../../testing/eventually.js'
import { PROGRAM } from '../../../../testing/processes/command-server.ts'
import { freePort } from '../../../../testing/processes/machine.js'
import type { Process } from '../../../../testing/processes/process.js'
import { kill, Terminal } from './terminal.ts'

/** Commands that run for long, while nobody takes what they print. */

let terminal: Terminal
let pipe: number
beforeEach(() => {
  terminal = new Terminal()
  execFileSync('mkfifo', [terminal.path('pipe')])
  pipe = openSync(terminal.path('pipe'), constants.O_RDWR | constants.O_NONBLOCK)
  expect(() => {
    for (;;) writeSync(pipe, Buffer.alloc(4_096))
  }).toThrow('EAGAIN')
})
afterEach(async () => {
  await terminal.clear()
  closeSync(pipe)
})

const answers = (port: number, path: string) =>
  eventually(`an answer at ${path}`, () =>
    fetch(`http://127.0.0.1:${port}${path}`, { signal: AbortSignal.timeout(2_000) }).then(
      ({ ok }) => ok || null,
      () => null,
    ),
  )

async function expectEnd({ child, ended }: Process): Promise<void> {
  child.kill('SIGTERM')
  expect(await soon('the end after SIGTERM', ended)).toMatchObject({ code: 0 })
}

test.each([
  ['json', ['--log-file', 'pipe']],
  ['pretty', []],
])('god and a priest work, and end when they are told: %s %j', async (format, flags) => {
  const [godPort, port] = [await freePort(), await freePort()]
  const start = (words: string) =>
    terminal.cluster.launch([process.execPath, PROGRAM, ...words.split(' '), '--log-format', format], {
      cwd: terminal.folder,
      stdio: ['ignore', pipe, pipe],
    })
  const god = start(`god --found alpha --listen 127.0.0.1:${godPort}`)
  const words = `priest --name alpha --listen 127.0.0.1:${port} --god ws://127.0.0.1:${godPort}`
  const priest = start([words, ...flags].join(' '))
  try {
    await answers(port, '/ready')
    await answers(godPort, '/live')
    // Starting another program with the pipe makes writes to it wait again, for all processes that share it.
    execFileSync('true', { stdio: ['ignore', pipe, 'ignore'] })
    await expectEnd(priest)
    await expectEnd(god)
  } finally {
    for (const { child } of [god, priest]) child.kill('SIGKILL')
  }
})

test('god and a priest work and end while another process keeps making their pipe wait', async () => {
  const [godPort, port] = [await freePort(), await freePort()]
  const start = (...words: string[]) =>
    terminal.cluster.launch([process.execPath, ...words], { cwd: terminal.folder, stdio: ['ignore', pipe, pipe] })
  const other = start('-e', 'while (process.uptime() < 60) process.stdout._handle.setBlocking(true)')
  const god = start(PROGRAM, ...`god --found alpha --listen 127.0.0.1:${godPort}`.split(' '))
  const words = `priest --name alpha --listen 127.0.0.1:${port} --god ws://127.0.0.1:${godPort}`
  const priest = start(PROGRAM, ...words.split(' '))
  try {
    await answers(port, '/ready')
    await expectEnd(priest)
    await expectEnd(god)
    expect(other.child.exitCode).toBeNull()
  } finally {
    for (const { child } of [other, god, priest]) child.kill('SIGKILL')
  }
})

test('what a server prints reaches a slow reader whole, and the next reader of a named pipe too', () => {
  const output = join(__dirname, '../../src/output/print-and-exit-codes.ts')
  const program = `
    import { once } from 'node:events'
    import { closeSync, constants, openSync, readSync } from 'node:fs'
    import { outliveReaders } from ${JSON.stringify(output)}
    outliveReaders()
    for (let n = 0; n < 50; n++) if (!process.stdout.write('x'.repeat(100_000))) await once(process.stdout, 'drain')
    closeSync(3)
    await new Promise((done) => process.stderr.write('lost', done))
    const reader = openSync('named', constants.O_RDONLY | constants.O_NONBLOCK)
    await new Promise((done) => process.stderr.write('found', done))
    const taken = Buffer.alloc(100)
    process.stdout.write(taken.subarray(0, readSync(reader, taken)))`
  const line = 'mkfifo named; "$0" --input-type=module -e "$1" 3<>named 2>named | { sleep 1; cat; }'
  const options = { cwd: terminal.folder, encoding: 'utf8', maxBuffer: 6_000_000, timeout: 30_000 } as const
  const printed = execFileSync('sh', ['-c', line, process.execPath, program], options)
  expect([printed.length, printed.slice(-6)]).toEqual([5_000_005, 'xfound'])
})

test('up and watch end when they are told', async () => {
  const up = terminal.start(['up', '--priests', '1', '--port', '0'], { shell: 'exec "$0" "$@" >pipe 2>&1' })
  const value = 'v'.repeat(900_000)
  await eventually(
    'a write',
    async () => (await terminal.run(['put', 'a', value, '--dir', 'island'])).code === 0 || null,
  )
  const watch = terminal.start(['watch', 'a'], { shell: 'exec "$0" "$@" >pipe' })
  // Once it has filled the room that is made here, it waits with the rest of the value.
  const taken = Buffer.alloc(4_096)
  await eventually('a part of the value', () => {
    try {
      return taken.subarray(0, readSync(pipe, taken)).includes('vvvv') || null
    } catch {
      return null
    }
  })
  await expectEnd(watch)
  await expectEnd(up)
})

test('god goes on and ends on a terminal whose output was stopped with Ctrl-S', async () => {
  const port = await freePort()
  const god = `'${process.execPath}' '${PROGRAM}' god --listen 127.0.0.1:${port}`
  const line = `read go; echo $$ > pid; exec ${god}`
  const script = spawn('script', ['--quiet', '--return', '--command', line, '/dev/null'], { cwd: terminal.folder })
  const ended = once(script, 'exit')
  const pid = () => Number(readFileSync(terminal.path('pid'), 'utf8'))
  try {
    script.stdin.write('\x13\n')
    await answers(port, '/live')
    process.kill(pid(), 'SIGTERM')
    expect(await soon('the end after SIGTERM', ended)).toEqual([0, null])
  } finally {
    if (script.exitCode === null && existsSync(terminal.path('pid'))) kill(pid())
    script.kill('SIGKILL')
  }
})
