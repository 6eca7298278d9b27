import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:net'
import { eventually, soon } from '../../../../testing/eventually.js'
import { haveEnded } from '../../../../testing/processes/machine.js'
import type { Ended } from '../../../../testing/processes/process.js'
import { leftovers, NOTHING, nothingIsLeft } from './leftovers.ts'
import { kill, Terminal } from './terminal.ts'

const terminal = Terminal.forEachTest()

const QUIET = ['--log-level', 'silent']

/** One sentence of `parliament: …` on stderr and nothing else: no stack, no second line. */
function sentence({ stderr, stdout }: Ended): string {
  expect(stdout).toBe('')
  expect(stderr).toMatch(/^parliament: [^\n]+\n$/)
  return stderr.slice('parliament: '.length, -1)
}

interface Files {
  readonly [path: string]: string | null
}

/** Null: a folder. */
function lay(files: Files): void {
  for (const [path, text] of Object.entries(files)) {
    const at = terminal.path(path)
    mkdirSync(text === null ? at : at.slice(0, at.lastIndexOf('/')), { recursive: true })
    if (text !== null) writeFileSync(at, text)
  }
}

/** Everything in the terminal's folder and below it. */
const listing = () => readdirSync(terminal.folder, { recursive: true, encoding: 'utf8' }).sort()

const priestIn = (dir: string, ...more: string[]) =>
  ['priest', '--name', 'alpha', '--dir', dir, '--listen', '127.0.0.1:0', ...QUIET, ...more].join(' ')
const upIn = (dir: string, ...more: string[]) => ['up', '--dir', dir, '--port', '0', ...QUIET, ...more].join(' ')

const island = (change: object) =>
  JSON.stringify({
    parliament: null,
    god: 'ws://127.0.0.1:4700',
    pid: null,
    priests: [{ name: 'alpha', url: null, pid: null }],
    ...change,
  })
const DAMAGED: Files = { 'd/island.json': '{"parliament":nul' }
const priest = (change: object) => ({ name: 'alpha', url: null, pid: null, ...change })

const LAW_NEEDS = /name.*version.*apply, query, snapshot, restore/

/** What the message has to say about it: names, flags and error codes of the system. */
const TABLE: readonly (readonly [what: string, files: Files, args: string, exit: number, message: RegExp])[] = [
  ['a folder that is a file', { f: '' }, upIn('f'), 2, /\/f .*--dir/],
  ['a folder below a file', { f: '' }, upIn('f/g'), 2, /\/f\/g .*--dir/],
  ['a folder where none can be made', {}, upIn('/proc/none'), 2, /\/proc\/none /],
  ["a priest's folder that is a file", { 'd/beta': '' }, upIn('d'), 2, /\/d\/beta .*--dir/],
  ['a priest in a file', { f: '' }, priestIn('f'), 2, /f\/alpha .*--dir/],
  ['a priest where no folder can be made', {}, priestIn('/proc/none'), 2, /\/proc\/none\/alpha /],
  ['a ledger that is a file', { 'd/alpha/ledger': '' }, priestIn('d'), 2, /d\/alpha /],
  ['island.json cut short', DAMAGED, upIn('d'), 2, /island\.json .*damaged/],
  ['island.json cut short: status', DAMAGED, 'status --dir d', 2, /island\.json .*damaged/],
  ['island.json cut short: down', DAMAGED, 'down --dir d', 2, /island\.json .*damaged/],
  ['island.json cut short: absent', DAMAGED, 'absent beta --dir d', 2, /island\.json .*damaged/],
  ['island.json cut short: decree', DAMAGED, 'decree put x 3 --dir d', 2, /island\.json .*damaged/],
  ['island.json: god nowhere', { 'd/island.json': island({ god: 'nowhere' }) }, upIn('d'), 2, /damaged/],
  ['island.json: port too high', { 'd/island.json': island({ god: 'ws://h:70000' }) }, 'up --dir d', 2, /damaged/],
  ['island.json: no priests', { 'd/island.json': island({ priests: [] }) }, upIn('d'), 2, /damaged/],
  ['island.json: no url', { 'd/island.json': island({ priests: [priest({ url: 'x' })] }) }, upIn('d'), 2, /damaged/],
  [
    'island.json: a name',
    { 'd/island.json': island({ priests: [priest({ name: '../x' })] }) },
    upIn('d'),
    2,
    /damaged/,
  ],
  ['island.json: a pid', { 'd/island.json': island({ priests: [priest({ pid: -1 })] }) }, upIn('d'), 2, /damaged/],
  [
    'island.json: a name twice',
    { 'd/island.json': island({ priests: [priest({}), priest({})] }) },
    upIn('d'),
    2,
    /damaged/,
  ],
  ['island.json a folder', { 'd/island.json': null }, upIn('d'), 2, /island\.json .*EISDIR/],
  ['an island of another size', { 'd/island.json': island({}) }, upIn('d', '--priests', '5'), 2, /1\D+5/],
  ['ports past the last', {}, 'up --port 65534', 2, /65535.*--port .*65532/],
  ['a config that is not there', {}, 'up --config no.json', 2, /no\.json cannot be read/],
  ['a config that is a folder', { d: null }, 'up --config d', 2, /file d cannot be read/],
  ['a config that is not JSON', { c: '{"port":' }, 'up --config c', 2, /file c is not JSON/],
  ['a config that is a list', { c: '[1]' }, 'up --config c', 2, /file c is not a JSON object/],
  ['a config with an unknown setting', { c: '{"prots":3}' }, 'up --config c', 2, /"prots" in c /],
  ['a config with a member of all objects', { c: '{"constructor":3}' }, 'up --config c', 2, /"constructor" in c /],
  ['a config with a prototype', { c: '{"__proto__":{}}' }, 'up --config c', 2, /"__proto__" in c /],
  [
    'a config with an object',
    { c: '{"port":{"a":1}}' },
    'up --config c',
    2,
    /port in c is "\{"a":1\}": .*whole number/,
  ],
  ['a config with a list', { c: '{"priests":[3,4]}' }, 'up --config c', 2, /priests in c is "3,4": .*once/],
  ['a law that is not there', {}, priestIn('d', '--law', 'no.mjs'), 2, /no\.mjs\b.*--law/],
  ['a law without export', { 'l.mjs': '' }, priestIn('d', '--law', 'l.mjs'), 2, /l\.mjs .*export a class as default/],
  ['a law that is not compiled', { 'l.tsx': '' }, upIn('d', '--law', 'l.tsx'), 2, /l\.tsx .*compile it to JavaScript/],
  ['a law that throws', { 'l.mjs': 'throw Error(3)' }, priestIn('d', '--law', 'l.mjs'), 2, /cannot be loaded \(3\)/],
  ['a law with a syntax error', { 'l.mjs': '}{' }, priestIn('d', '--law', 'l.mjs'), 2, /cannot be loaded \(/],
  ['a class that is no law', { 'l.mjs': 'export default class {}' }, priestIn('d', '--law', 'l.mjs'), 2, LAW_NEEDS],
  ['up: a law that is not there', {}, upIn('d', '--law', 'no.mjs'), 2, /no\.mjs\b.*--law/],
  [
    'up: a law that ends the process that loads it',
    { 'l.mjs': 'process.exit(7)' },
    upIn('d', '--law', 'l.mjs'),
    2,
    /l\.mjs cannot be loaded \(.* 7\)/,
  ],
  [
    'up: a module that prints, starts something that never ends, and exports no law',
    { 'l.mjs': 'console.log(3); console.error(3); setInterval(() => {}, 1e3); export default 3' },
    upIn('d', '--law', 'l.mjs'),
    2,
    /l\.mjs cannot be loaded/,
  ],
  ['up: a law that throws', { 'l.mjs': 'throw Error(3)' }, upIn('d', '--law', 'l.mjs'), 2, /cannot be loaded \(3\)/],
  ['up: a class that is no law', { 'l.mjs': 'export default class {}' }, upIn('d', '--law', 'l.mjs'), 2, LAW_NEEDS],
  ['no such address', {}, 'god --found alpha --listen 192.0.2.1:1 --insecure', 2, /192\.0\.2\.1/],
  ['no such address: priest', {}, 'priest --name alpha --listen 192.0.2.1:1 --insecure', 2, /192\.0\.2\.1/],
  ['nothing to end', {}, 'down', 2, /no parliament .*--dir.*--god ws:/],
  ['no god to tell', {}, 'down --god ws://127.0.0.1:9', 1, /ws:\/\/127\.0\.0\.1:9/],
  ['no god to ask', {}, 'absent beta --god ws://127.0.0.1:9', 1, /ws:\/\/127\.0\.0\.1:9/],
]

test.each(TABLE)('%s: one sentence, and nothing is left running', async (_, files, args, exit, message) => {
  lay(files)
  const before = listing()
  const ended = await terminal.run(args.split(' '))
  expect(sentence(ended)).toMatch(message)
  expect(ended.code).toBe(exit)
  expect(listing()).toEqual(before)
  expect(await leftovers(terminal.folder)).toEqual(NOTHING)
  for (const [path, text] of Object.entries(files))
    if (text !== null) expect(readFileSync(terminal.path(path), 'utf8')).toBe(text)
})

test('a law in UTF-16, as PowerShell writes it: the sentence says so', async () => {
  writeFileSync(terminal.path('l.mjs'), Buffer.from('\uFEFFexport default class {}', 'utf16le'))
  const ended = await terminal.run(upIn('d', '--law', 'l.mjs').split(' '))
  expect(sentence(ended)).toMatch(/l\.mjs .*UTF-8/)
  expect(ended.code).toBe(2)
})

test.each([
  ['is no JSON', { 'd/alpha/STOPPED.json': 'oh' }, 70],
  ['is empty', { 'd/alpha/STOPPED.json': '' }, 70],
  ['is a folder', { 'd/alpha/STOPPED.json': null }, 70],
  ['says another exit code than any', { 'd/alpha/STOPPED.json': '{"exit":"x","why":[]}' }, 70],
  ['says 70', { 'd/alpha/STOPPED.json': '{"exit":70,"why":"two and two"}' }, 70],
  ['says 74', { 'd/alpha/STOPPED.json': '{"exit":74,"why":"EIO"}' }, 74],
] as const)(
  'a priest with a STOPPED.json that %s ends at once with 70 or 74, and opens nothing',
  async (_, files, exit) => {
    lay(files)
    const { code, stdout, stderr } = await terminal.run(['priest', '--name', 'alpha', '--dir', 'd'])
    expect({ code, stderr }).toEqual({ code: exit, stderr: '' })
    expect(JSON.parse(stdout)).toMatchObject({
      event: 'ended',
      exit,
      msg: expect.stringContaining('--resume'),
    })
    expect(existsSync(terminal.path('d/alpha/ledger'))).toBe(false)
  },
)

test.each([70, 74])(
  'god reports a priest that stopped with %d because of an error, and does not restart it',
  async (exit) => {
    lay({ 'd/alpha/STOPPED.json': JSON.stringify({ exit, why: 'EIO' }) })
    const { code, stderr } = await terminal.run(['up', '--dir', 'd', '--port', '0', '--priests', '1'])
    // Without this priest there is no parliament.
    expect(code).toBe(2)
    expect(stderr).toMatch(/\nparliament: alpha [^\n]+ EIO[^\n]+\n$/)
    expect(stderr.match(/"priest started"/g)).toHaveLength(1)
    expect(stderr).toContain('STOPPED.json')
    await nothingIsLeft(terminal.folder)
  },
)

const ANY_LAW = `export default class {
  name = 'any'; version = 1
  apply() { return new Uint8Array() } query() { return new Uint8Array() } snapshot() { return new Uint8Array() } restore() {}
}`

test('god restarts a priest that ends with 2 five times in a row, then gives up and says so', async () => {
  lay({ 'law.mjs': ANY_LAW })
  const up = terminal.start(['up', '--port', '0', '--priests', '1', '--law', 'law.mjs', '--json'])
  const { priests } = JSON.parse(await up.line('ready')) as { priests: { pid: number }[] }
  let log = ''
  const told = new Promise<void>((resolve) =>
    up.child.stderr?.on('data', (part) => {
      log += String(part)
      if (log.includes('"priest stays ended"')) resolve()
    }),
  )
  // From now on the law cannot be loaded, so each start ends with exit code 2.
  lay({ 'law.mjs': 'throw 3' })
  for (const { pid } of priests) kill(pid)
  await soon('god gives up', told)
  up.kill('SIGTERM')
  const { code, stderr } = await up.ended
  expect(code).toBe(0)
  expect(stderr.match(/"priest started"/g)).toHaveLength(1 + 5)
  expect(stderr).toMatch(/"priest stays ended".*\b5\b.*parliament up/)
  await nothingIsLeft(terminal.folder)
})

test('a priest without a free file descriptor says so, and starts once there is one', async () => {
  lay({ 'law.mjs': `import { openSync } from 'node:fs'\ntry { for (;;) openSync('/dev/null') } catch {}\n${ANY_LAW}` })
  const args = ['priest', '--name', 'alpha', '--dir', 'd', '--listen', '127.0.0.1:0', '--law', 'law.mjs']
  const ended = await terminal.run(args, { shell: 'ulimit -n 1000; exec "$0" "$@"' })
  expect(sentence(ended)).toMatch(/STOPPED\.json.*EMFILE/)
  expect(ended.code).toBe(2)
  lay({ 'law.mjs': ANY_LAW })
  await terminal.start(args).line('"event":"listening"')
})

test('up refuses a port that is taken before it starts a priest or writes anything', async () => {
  const other = createServer()
  await new Promise<void>((resolve) => other.listen(0, '127.0.0.1', resolve))
  const { port } = other.address() as { port: number }
  const ended = await terminal.run(['up', '--dir', 'd', '--port', String(port - 1), ...QUIET])
  await new Promise((resolve) => other.close(resolve))
  expect(sentence(ended)).toMatch(new RegExp(`alpha .*127\\.0\\.0\\.1:${port} .*--port`))
  expect(ended.code).toBe(2)
  expect(existsSync(terminal.path('d/alpha'))).toBe(false)
  expect(existsSync(terminal.path('d/island.json'))).toBe(false)
  expect(await leftovers(terminal.folder)).toEqual(NOTHING)
})

test('a parliament refuses another law, another god and the folder of another name, and then goes on as before', async () => {
  lay({ 'counter.mjs': ANY_LAW.replace('any', 'counter') })
  const dir = terminal.path('island')
  const raise = (...more: string[]) => [
    'up',
    '--dir',
    dir,
    '--port',
    '0',
    '--priests',
    '1',
    '--json',
    ...QUIET,
    ...more,
  ]
  const first = terminal.start(raise())
  const { priests } = JSON.parse(await first.line('ready')) as { priests: { url: string; pid: number }[] }
  const urls = priests.map(({ url }) => url)
  const there = await leftovers(terminal.folder, urls)
  expect(there.pids).toEqual(expect.arrayContaining([first.pid, ...priests.map(({ pid }) => pid)]))
  expect(there.ports).toHaveLength(1)
  expect(there.locks).toEqual(
    ['alpha/lock', 'alpha/process.lock', 'god.lock'].map((lock) => terminal.path('island', lock)),
  )
  await terminal.json(['decree', 'put', 'x', '3', '--dir', dir])

  const inUse = await terminal.run(priestIn(dir).split(' '))
  expect(sentence(inUse)).toMatch(/alpha .*another process/)
  expect(inUse.code).toBe(2)
  const second = await terminal.run(['up', '--dir', dir, ...QUIET])
  expect(sentence(second)).toMatch(/parliament down --dir/)
  expect(second.code).toBe(2)
  first.kill('SIGTERM')
  expect((await first.ended).code).toBe(0)
  await nothingIsLeft(terminal.folder, urls)

  const other = await terminal.run(raise('--law', terminal.path('counter.mjs')))
  expect(other).toMatchObject({ code: 2, stderr: '' })
  const message = expect.stringMatching(/alpha .*key-value 1.*counter 1.*--law/)
  expect(JSON.parse(other.stdout)).toEqual({ error: { code: 'USAGE', message, outcome: 'none' } })
  expect(existsSync(terminal.path('island', 'alpha', 'STOPPED.json'))).toBe(false)
  cpSync(terminal.path('island', 'alpha'), terminal.path('island', 'beta'), { recursive: true })
  const named = await terminal.run(['priest', '--name', 'beta', '--dir', dir, '--listen', '127.0.0.1:0', ...QUIET])
  expect(sentence(named)).toMatch(/ alpha.* beta/)
  expect(named.code).toBe(2)
  await nothingIsLeft(terminal.folder, urls)

  const again = terminal.start(raise())
  await again.line('ready')
  expect(await terminal.json(['inquire', 'x', '--dir', dir])).toMatchObject([{ value: '3' }])
  again.kill('SIGTERM')
  expect((await again.ended).code).toBe(0)
})

test('up says that a law is still loading; killed, it leaves no process behind that goes on with it', async () => {
  const law = `import { writeFileSync } from 'node:fs'
    writeFileSync('loads', String(process.pid))
    await new Promise(() => setInterval(() => {}, 1000))`
  writeFileSync(terminal.path('endless.mjs'), law)
  const { child, ended } = terminal.start(['up', '--law', 'endless.mjs', '--port', '0'])
  const told = new Promise<void>((done) =>
    child.stderr?.on('data', (part) => String(part).includes('"law loading"') && done()),
  )
  const loads = terminal.path('loads')
  await eventually('a process that loads it', () => existsSync(loads) || null)
  await soon('a word of it', told)
  child.kill('SIGKILL')
  await ended
  await haveEnded([Number(readFileSync(loads, 'utf8'))])
})

test('up that is killed while a law loops leaves no process behind', async () => {
  const law = `import { writeFileSync } from 'node:fs'
    process.on('SIGTERM', () => {})
    writeFileSync('loops', String(process.pid))
    for (const end = Date.now() + 60_000; Date.now() < end; );`
  writeFileSync(terminal.path('loop.mjs'), law)
  const { child, ended } = terminal.start(['up', '--law', 'loop.mjs', '--port', '0'])
  const loops = terminal.path('loops')
  const pid = await eventually('the loop', () => (existsSync(loops) && Number(readFileSync(loops, 'utf8'))) || null)
  child.kill('SIGKILL')
  await ended
  await haveEnded([pid])
})
