import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { connect } from 'node:net'
import type { Process } from '../../../../testing/processes/process.js'
import { Terminal } from './terminal.ts'

const SECRET = 'open-sesame-5b1f'

let terminal: Terminal
beforeEach(() => {
  terminal = new Terminal()
  writeFileSync(terminal.path('right'), `${SECRET}\n`)
  writeFileSync(terminal.path('wrong'), 'shut-sesame-5b1f')
})
afterEach(() => terminal.clear())

const right = ['--secret-file', 'right']
const wrong = ['--secret-file', 'wrong']

const errorIn = ({ code, stdout }: { code: number | null; stdout: string }) => {
  const { error } = JSON.parse(stdout) as { error: { code: string; outcome: string } }
  return [code, error.code, error.outcome]
}

/** A priest, once it listens; where citizens find it. */
async function priest(name: string, god: string, flags: readonly string[]): Promise<{ run: Process; url: string }> {
  const args = ['priest', '--name', name, '--god', god, '--listen', '127.0.0.1:0', ...flags]
  const run = terminal.start(args)
  const { citizens } = JSON.parse(await run.line('"event":"listening"')) as { citizens: string }
  return { run, url: citizens }
}

test('god, priests and citizens need the same secret; whoever has another, or none, is told at once', async () => {
  const god = terminal.start(['god', '--found', 'alpha,beta', '--listen', '127.0.0.1:0', '--json', ...right])
  const { god: url } = JSON.parse(await god.line('listening')) as { god: string }
  const alpha = await priest('alpha', url, right)
  const stray = await priest('beta', url, wrong)
  await stray.run.line('"event":"god unproved"')
  stray.run.kill('SIGTERM')
  const strayEnded = await stray.run.ended
  expect(strayEnded.code).toBe(0)
  const beta = await priest('beta', url, right)
  await god.line('founded')

  const at = ['--at', alpha.url, '--at', beta.url]
  const [put] = await terminal.json(['decree', 'put', 'x', '3', ...at, ...right])
  const env = { PARLIAMENT_SECRET_FILE: 'right' }
  const got = await terminal.run(['inquire', 'x', ...at, '--json'], { env })
  expect(JSON.parse(got.stdout)).toMatchObject({ value: '3', version: put?.decree })
  expect((await terminal.json(['status', ...at, ...right])).map(({ name }) => name)).toEqual(['alpha', 'beta'])

  for (const command of [
    ['inquire', 'x', ...at],
    ['decree', 'put', 'x', '4', ...at],
    ['status', ...at],
    ['down', '--god', url],
  ]) {
    expect(errorIn(await terminal.run([...command, ...wrong, '--json']))).toEqual([1, 'WRONG_SECRET', 'none'])
    expect(errorIn(await terminal.run([...command, '--json']))).toEqual([1, 'WRONG_SECRET', 'none'])
  }

  expect(await terminal.run(['down', '--god', url, ...right])).toMatchObject({ code: 0 })
  const ends = [strayEnded, ...(await Promise.all([god.ended, alpha.run.ended, beta.run.ended]))]
  expect(ends.map(({ code }) => code)).toEqual([0, 0, 0, 0])
  const all = ends.map(({ stdout, stderr }) => stdout + stderr).join('')
  expect(all).toMatch(/"event":"turned away".*\bgod\b/)
  expect(all).toMatch(/"event":"turned away".*\bcitizen\b/)
  expect(all).not.toContain('sesame')
})

test('up passes the secret and allowed origins on to its priests; with a secret it may listen beyond this machine', async () => {
  const origin = 'https://app.example'
  const up = terminal.start(['up', '--priests', '1', '--port', '0', '--json', '--allow-origin', origin, ...right])
  const { priests } = JSON.parse(await up.line('ready')) as { priests: { url: string }[] }
  const [first] = priests
  if (first === undefined) throw new Error('there is no priest')
  expect(await terminal.json(['decree', 'put', 'x', '3', ...right])).toMatchObject([{ result: {} }])
  expect(errorIn(await terminal.run(['decree', 'put', 'x', '4', '--json']))).toEqual([1, 'WRONG_SECRET', 'none'])
  const { port } = new URL(first.url)
  expect(await statusOf(port, origin)).toContain('101')
  expect(await statusOf(port, 'https://evil.example')).toContain('403')
  const wide = terminal.start(['god', '--found', 'alpha', '--listen', '0.0.0.0:0', '--json', ...right])
  await wide.line('listening')
  wide.kill('SIGTERM')
  expect((await wide.ended).code).toBe(0)
  expect(await terminal.run(['down', ...right])).toMatchObject({ code: 0 })
  const { code, stdout, stderr } = await up.ended
  expect(code).toBe(0)
  const log = terminal.path('island', 'alpha', 'log.jsonl')
  expect(existsSync(log)).toBe(true)
  expect(stdout + stderr + readFileSync(log, 'utf8')).not.toContain('sesame')
})

/** The HTTP status line for a web page of this origin that connects as a citizen. */
function statusOf(port: string, origin: string): Promise<string> {
  const head = [
    'GET /citizen HTTP/1.1',
    `Host: 127.0.0.1:${port}`,
    'Connection: Upgrade',
    'Upgrade: websocket',
    'Sec-WebSocket-Version: 13',
    'Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==',
    'Sec-WebSocket-Protocol: parliament.v1',
    `Origin: ${origin}`,
  ]
  return new Promise((resolve, reject) => {
    const socket = connect(Number(port), '127.0.0.1', () => socket.write(`${head.join('\r\n')}\r\n\r\n`))
    socket.once('error', reject)
    socket.once('data', (bytes) => {
      socket.destroy()
      resolve(String(bytes).split('\r\n', 1)[0] ?? '')
    })
  })
}

test('up is refused by running priests that have another secret, or if only one side has one', async () => {
  const up = (flags: readonly string[]) => ['up', '--priests', '1', '--port', '0', '--json', ...flags]
  for (const [theirs, others] of [
    [right, [wrong, []]],
    [[], [right]],
  ] as const) {
    const before = terminal.start(up(theirs))
    const { priests } = JSON.parse(await before.line('ready')) as { priests: { url: string }[] }
    before.kill('SIGKILL')
    await before.ended
    for (const ours of others) {
      const { code, stdout } = await terminal.run(up(ours))
      const message = expect.stringMatching(/alpha .*--secret-file/)
      expect({ code, ...JSON.parse(stdout) }).toMatchObject({ code: 2, error: { code: 'USAGE', message } })
    }
    // The priest goes on, and the right secret brings the island back.
    const at = priests.flatMap(({ url }) => ['--at', url])
    await terminal.json(['decree', 'put', 'x', '3', ...at, ...theirs])
    const again = terminal.start(up(theirs))
    await again.line('ready')
    again.kill('SIGTERM')
    expect((await again.ended).code).toBe(0)
  }
})

test('a secret that could be guessed is refused by every command, with the name of its file', async () => {
  writeFileSync(terminal.path('weak'), 'fifteen letters')
  for (const command of ['up', 'god --found alpha', 'priest --name alpha', 'inquire x', 'status', 'down']) {
    const { code, stdout, stderr } = await terminal.run([...command.split(' '), '--secret-file', 'weak'])
    expect({ code, stdout }).toEqual({ code: 2, stdout: '' })
    expect(stderr).toMatch(/^parliament: the secret file weak [^\n]*16[^\n]*\n$/)
  }
})

test('a secret with a dash, given in the place of its file, is not shown as an unknown flag', async () => {
  const { code, stderr } = await terminal.run(['token', '--secret-file', `-${SECRET}`])
  expect([code, stderr]).toEqual([2, expect.stringContaining('unknown flag: ******** (write --secret-file=')])
})
