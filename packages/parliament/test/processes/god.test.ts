import { createServer, type Server } from 'node:net'
import { type Listener, WebSocketNetwork } from '@paxon/messenger'
import { GOD_FRAME_BYTES_MAX } from '@paxon/wire'
import { eventually } from '../../../../testing/eventually.js'
import { isAlive } from '../../../../testing/processes/machine.js'
import type { Process } from '../../../../testing/processes/process.js'
import { Terminal } from './terminal.ts'

/** God and priests that are started one by one, as in containers, and commands that god carries out. */

const NO_GOD = 'ws://127.0.0.1:9'
/** Of the chamber page. */
const ORIGIN = 'http://chamber.test'
const TOKEN = 'a1b2'.repeat(4)
const pidOf = ({ child }: Process): number => child.pid ?? Number.NaN
const startGod = async (terminal: Terminal, found: string, listen = '127.0.0.1:0', ...flags: string[]) => {
  const run = terminal.start(['god', '--found', found, '--listen', listen, '--json', ...flags])
  const { god: url } = JSON.parse(await run.line('listening')) as { god: string }
  return { run, url }
}

describe('god and two priests that were started one by one', () => {
  const terminal = new Terminal()
  let god: { readonly run: Process; readonly url: string }
  let priests: readonly Process[]
  let at: readonly string[]
  beforeAll(async () => {
    const page = ['--chamber', ORIGIN, '--chamber-token', TOKEN]
    god = await startGod(terminal, 'alpha,beta', '127.0.0.1:0', ...page)
    priests = ['alpha', 'beta'].map((name) =>
      terminal.start(['priest', '--name', name, '--god', god.url, '--listen', '127.0.0.1:0']),
    )
    const lines = await Promise.all(priests.map((priest) => priest.line('"event":"listening"')))
    at = lines.flatMap((line) => ['--at', (JSON.parse(line) as { citizens: string }).citizens])
  })
  afterAll(() => terminal.clear())

  test('found a parliament', async () => {
    const parliament = expect.stringMatching(/^[0-9a-f]{32}$/)
    expect(JSON.parse(await god.run.line('founded'))).toEqual({ event: 'founded', parliament })
  })

  test('take a value from stdin byte for byte', async () => {
    const put = ['decree', 'put', 'x', '-', ...at]
    expect(await terminal.run(put, { input: 'two\nlines\n' })).toMatchObject({ code: 0 })
    expect((await terminal.json(['inquire', 'x', ...at]))[0]).toMatchObject({ value: 'two\nlines\n' })
  })

  test('show in status --watch that one becomes absent, and are told so by god', async () => {
    const watch = terminal.start(['status', '--watch', '--json', ...at])
    await watch.line('"name":"beta","incarnation":1')
    expect(await terminal.json(['absent', 'beta', '--god', god.url])).toEqual([{ name: 'beta', present: false }])
    const gone = JSON.parse(await watch.line('"present":false')) as { url: string; pid: number | null }
    expect(at).toContain(gone.url)
    expect(watch.child.exitCode).toBeNull()
    watch.kill('SIGINT')
    expect((await watch.ended).stderr).toBe('')

    const status = await terminal.json(['status', ...at])
    expect(status.map(({ name, present }) => [name, present])).toEqual([
      ['alpha', true],
      ['beta', false],
    ])
    expect(await terminal.json(['present', 'beta', '--god', god.url])).toEqual([{ name: 'beta', present: true }])
    const unknown = await terminal.run(['absent', 'gamma', '--god', god.url])
    expect(unknown).toMatchObject({ code: 1, stderr: expect.stringMatching(/^parliament: [^\n]*gamma[^\n]*\n$/) })
  })

  test('are made absent from the console, by whoever has the token', async () => {
    const url = god.url.replace('ws:', 'http:')
    const facts = { hasSecret: false, changes: ['absent', 'back'], origin: ORIGIN }
    expect(await (await fetch(`${url}/parliament.json`)).json()).toEqual({
      ...facts,
      priests: ['alpha', 'beta'].map((name, index) => ({ name, url: at[2 * index + 1] })),
    })
    const change = async (to: string, token: string) => {
      const body = JSON.stringify({ token, priest: 'beta', change: to })
      return (await fetch(`${url}/priests`, { method: 'POST', headers: { origin: ORIGIN }, body })).status
    }
    const isPresent = async () => (await terminal.json(['status', ...at])).map(({ present }) => present)
    expect([await change('absent', 'b1b2'.repeat(4)), await isPresent()]).toEqual([403, [true, true]])
    expect([await change('absent', TOKEN), await isPresent()]).toEqual([200, [true, false]])
    expect([await change('back', TOKEN), await isPresent()]).toEqual([200, [true, true]])
  })

  test('stay when god ends, and go on without it', async () => {
    const [put] = await terminal.json(['decree', 'put', 'x', '3', ...at])
    god.run.kill('SIGTERM')
    expect((await god.run.ended).code).toBe(0)
    expect(priests.map(pidOf).every(isAlive)).toBe(true)
    const [got] = await terminal.json(['inquire', 'x', ...at])
    expect(got).toMatchObject({ value: '3', version: put?.decree })
  })

  test('are joined by a god that names one more priest, which warns that this gives no seat', async () => {
    const other = await startGod(terminal, 'alpha,beta,gamma', new URL(god.url).host)
    expect(await other.run.line('founded')).toBe(await god.run.line('founded'))
    other.run.kill('SIGTERM')
    const { code, stderr } = await other.run.ended
    expect(code).toBe(0)
    expect(stderr).toMatch(/no seat for gamma.*roll add/)
    expect(priests.map(pidOf).every(isAlive)).toBe(true)
  })

  test('meet a god that comes back, and all leave when it is told down', async () => {
    const back = await startGod(terminal, 'alpha,beta', new URL(god.url).host)
    // Each priest looks for god again from time to time.
    for (const name of ['alpha', 'beta'])
      await eventually(`${name} at god`, async () => {
        const { code } = await terminal.run(['present', name, '--god', back.url])
        return code === 0 ? true : null
      })
    expect(await terminal.run(['down', '--god', back.url])).toMatchObject({ code: 0 })
    expect((await back.run.ended).code).toBe(0)
    for (const priest of priests) expect((await priest.ended).code).toBe(0)
  })
})

describe('commands to god', () => {
  let terminal: Terminal
  beforeEach(() => {
    terminal = new Terminal()
  })
  afterEach(() => terminal.clear())

  test('two gods that both live, known to all priests in either order, found one parliament', async () => {
    const gods = [await startGod(terminal, 'alpha,beta'), await startGod(terminal, 'alpha,beta')]
    const urls = gods.map(({ url }) => url)
    const priests = [
      ['alpha', urls],
      ['beta', urls.toReversed()],
    ] as const
    const running = priests.map(([name, known]) => {
      const flags = known.flatMap((url) => ['--god', url])
      return terminal.start(['priest', '--name', name, '--listen', '127.0.0.1:0', ...flags])
    })
    const [first, second] = await Promise.all(gods.map(({ run }) => run.line('founded')))
    expect(second).toBe(first)
    // A priest leaves on a hangup too.
    running[0]?.kill('SIGHUP')
    expect((await running[0]?.ended)?.code).toBe(0)
  })

  test.each([['down'], ['absent', 'beta'], ['present', 'beta']])(
    '%s goes to the island of --dir, whatever god the environment names; --god wins over both',
    async (...command) => {
      const env = { PARLIAMENT_GOD: NO_GOD }
      const toFolder = await terminal.run([...command, '--dir', 'nowhere'], { env })
      expect(toFolder).toMatchObject({ code: 2, stderr: expect.stringMatching(/nowhere.*--dir/) })
      const toGod = { code: 1, stderr: expect.stringContaining(NO_GOD) }
      expect(await terminal.run([...command, '--dir', 'nowhere', '--god', NO_GOD])).toMatchObject(toGod)
      expect(await terminal.run(command, { env: { ...env, PARLIAMENT_DIR: 'nowhere' } })).toMatchObject(toGod)
    },
  )

  test('of several gods the first that is reached gets the command', async () => {
    const { run, url } = await startGod(terminal, 'alpha')
    const env = { PARLIAMENT_GOD: `${NO_GOD},${url},ws://127.0.0.1:10` }
    const refused = await terminal.run(['absent', 'beta'], { env })
    expect(refused).toMatchObject({ code: 1, stderr: expect.stringMatching(/^parliament: .*beta/) })
    expect(await terminal.run(['down'], { env })).toMatchObject({ code: 0 })
    expect(await run.ended).toMatchObject({ code: 0 })
    const unreached = await terminal.run(['down'], { env })
    expect(unreached).toMatchObject({ code: 1, stderr: expect.stringContaining('ws://127.0.0.1:') })
  })
})

describe('--deadline', () => {
  const terminal = new Terminal()
  /** Accepts connections and never answers, as a process that hangs. */
  let frozen: Server
  /** A god that hears commands and never says what came of them. */
  let mute: Listener
  const at = { frozen: '', mute: '' }
  beforeAll(async () => {
    frozen = createServer((socket) => socket.on('error', () => {}).resume())
    await new Promise<void>((resolve) => frozen.listen(0, '127.0.0.1', resolve))
    at.frozen = `ws://127.0.0.1:${(frozen.address() as { port: number }).port}`
    const god = { maxFrameBytes: GOD_FRAME_BYTES_MAX, maxConnections: 9, onConnection: () => {} }
    mute = await new Promise((resolve, reject) => {
      const options = { host: '127.0.0.1', port: 0, doors: { god }, onGet: () => null }
      new WebSocketNetwork().listen(options, (listener, error) =>
        listener === null ? reject(error) : resolve(listener),
      )
    })
    at.mute = `ws://127.0.0.1:${mute.port}`
  })
  afterAll(async () => {
    await terminal.clear()
    await new Promise<void>((resolve) => mute.close(resolve))
    await new Promise((resolve) => frozen.close(resolve))
  })

  test.each([['down'], ['absent', 'beta']])('limits how long %s waits for god', async (...words) => {
    const unreached = await terminal.run([...words, '--god', at.frozen, '--deadline', '200ms', '--json'])
    expect(unreached.code).toBe(1)
    expect(JSON.parse(unreached.stdout)).toMatchObject({ error: { outcome: 'none' } })
    expect(unreached.stdout).toContain('200 ms')
    // Once god was reached, the command may have been carried out.
    const unanswered = await terminal.run([...words, '--god', at.mute, '--deadline', '2s', '--json'])
    expect(unanswered.code).toBe(3)
    expect(JSON.parse(unanswered.stdout)).toMatchObject({ error: { outcome: 'unknown' } })
    expect(unanswered.stdout).toMatch(/\b(?:1\d|20)\d\d ms/)
  })

  test('leaves time for the next of several gods', async () => {
    const args = ['down', '--god', `${at.frozen},${at.mute}`, '--deadline', '3s', '--json']
    const { code, stdout } = await terminal.run(args)
    expect(JSON.parse(stdout)).toMatchObject({ error: { outcome: 'unknown' } })
    expect(code).toBe(3)
  })

  test('limits how long status waits for priests', async () => {
    const { code, stdout } = await terminal.run(['status', '--at', at.frozen, '--deadline', '100ms', '--json'])
    expect(JSON.parse(stdout)).toMatchObject({ url: at.frozen, present: false, pid: null })
    expect(code).toBe(1)
  })
})
