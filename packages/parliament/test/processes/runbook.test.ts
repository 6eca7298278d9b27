import { cpSync, existsSync, readdirSync, renameSync, rmSync } from 'node:fs'
import { eventually } from '../../../../testing/eventually.js'
import { freePorts } from '../../../../testing/processes/machine.js'
import type { Process } from '../../../../testing/processes/process.js'
import { patternOf, startService, stepsBySection, typeLines } from './page-steps.ts'
import { type StartOptions, Terminal } from './terminal.ts'

/**
 * Causes the troubles of docs/operations/RUNBOOK.md in three `serve` processes, and types each command of the page into
 * a shell.
 */

const sections = stepsBySection('RUNBOOK')
const SETUP = 'Before you start'
/** This section replaces the parliament, and so is followed last. */
const REVERT = 'Snapshots of machines'

const terminal = new Terminal()
const [ALPHA, BETA, GAMMA] = [0, 1, 2]
const priests: Process[] = []
let hosts: string[] = []

const parliament = (...words: string[]) => terminal.json([...words, '--charter', 'charter'])
const untilHealthy = () => eventually('health', () => parliament('health').catch(() => null))

/** The shell is on gamma's machine, so the others keep their data elsewhere. */
function start(priest: number, options?: StartOptions): Process {
  const dir = priest === GAMMA ? [] : ['--dir', `machine-${priest}`]
  priests[priest] = terminal.start(['serve', '--charter', 'charter', '--host', `${hosts[priest]}`, ...dir], options)
  return priests[priest]
}

async function bringBack(...some: number[]): Promise<void> {
  await Promise.all(some.map((priest) => start(priest).line('"listening"')))
  await untilHealthy()
}

async function kill(...some: number[]): Promise<void> {
  await parliament('preside', 'alpha')
  for (const priest of some) priests[priest]?.kill('SIGKILL')
  await Promise.all(some.map((priest) => priests[priest]?.ended))
}

/** A limit on the size of files fails a write as a full disk does, and needs no root. */
async function failGammasDisk(): Promise<void> {
  await kill(GAMMA)
  expect(await start(GAMMA, { shell: 'ulimit -f 1; exec "$0" "$@"' }).ended).toMatchObject({ code: 74 })
  expect(existsSync(terminal.path('data/gamma/STOPPED.json'))).toBe(true)
}

async function service(path: string, work: string): Promise<Process> {
  const { stdout: url } = await terminal.run(['url', '--charter', 'charter'])
  return startService(terminal, path, url, work)
}

const copy = (from: string, to: string) => cpSync(terminal.path(from), terminal.path(to), { recursive: true })

function putBack(from: string, to: string): void {
  rmSync(terminal.path(to), { recursive: true })
  copy(from, to)
}

const withOurHosts = (text: string) =>
  text.replace(/([abc])\.example\.org:4701/g, (_, letter) => `${hosts['abc'.indexOf(letter)]}`)

/** Runs the section's next command, and compares its output with the page. */
type Next = (options?: { readonly code?: number; readonly token?: string }) => Promise<string>

const TROUBLES: Record<string, (next: Next) => Promise<unknown>> = {
  async 'No majority'(next) {
    await kill(BETA, GAMMA)
    await next({ code: 1 })
    await bringBack(BETA, GAMMA)
    await next()
  },
  async 'A priest is down'(next) {
    await kill(GAMMA)
    await next({ code: 7 })
    await bringBack(GAMMA)
  },
  async 'A priest that stopped by itself'(next) {
    await failGammasDisk()
    expect(await start(GAMMA).ended).toMatchObject({ code: 74 })
    await next()
    await next()
    await bringBack(GAMMA)
  },
  'A priest is not ready': (next) => next(),
  async 'A lost disk'(next) {
    await kill(GAMMA)
    await next({ code: 7 })
    await next()
    await start(GAMMA).line('has its vote back')
    await untilHealthy()
    await next()
  },
  async 'A ledger is in doubt'(next) {
    await parliament('put', 'order', 'paid')
    await parliament('put', 'order', 'shipped')
    await untilHealthy()
    await kill(GAMMA)
    copy('data/gamma', 'old-gamma')
    await bringBack(GAMMA)
    await kill(GAMMA)
    putBack('old-gamma', 'data/gamma')
    await start(GAMMA).line('has its vote back')
    const pages = terminal.path('data/gamma/ledger')
    const doubted = readdirSync(pages).find((name) => name.startsWith('doubted-'))
    renameSync(`${pages}/${doubted}`, `${pages}/doubted-7`)
    await next()
    rmSync(`${pages}/doubted-7`, { recursive: true })
    await next()
    await next()
  },
  async [REVERT](next) {
    const machines = ['alpha', 'beta', 'gamma'].map((name, priest) => ({
      name,
      priest,
      dir: priest === GAMMA ? 'data' : `machine-${priest}`,
    }))
    await kill(ALPHA, BETA, GAMMA)
    for (const { name, dir } of machines) copy(`${dir}/${name}`, `saved/${name}`)
    await bringBack(ALPHA, BETA, GAMMA)
    const [lost] = await parliament('put', 'colour', 'red')
    await kill(ALPHA, BETA, GAMMA)
    for (const { name, dir } of machines) putBack(`saved/${name}`, `${dir}/${name}`)
    await next()
    for (const { name, priest, dir } of machines) {
      copy('restored', `restored-${name}`)
      await parliament('adopt', `restored-${name}`, '--host', `${hosts[priest]}`, '--dir', dir)
    }
    await bringBack(ALPHA, BETA, GAMMA)
    const [later] = await parliament('put', 'shape', 'round')
    expect(later?.decree).toBeGreaterThan(Number(lost?.decree))
  },
  async 'A full disk'(next) {
    await failGammasDisk()
    await next()
    expect(await next()).toContain('ledger')
    await next()
    await bringBack(GAMMA)
  },
  async 'A full store'(next) {
    const put = (key: string) => terminal.run(['put', key, '-', '--charter', 'charter'], { input: 'x'.repeat(1e6) })
    await parliament('decree', 'limit', '1MiB')
    const warmer = await service('shop/warmer.js', "await citizen.put('cache/a', 'x'.repeat(1e6))")
    expect(await terminal.run(['put', 'cache/b', 'x'.repeat(1e5), '--charter', 'charter'])).toMatchObject({ code: 1 })
    await next({ code: 7 })
    expect(await next()).toContain(`pid ${warmer.child.pid} `)
    warmer.kill('SIGKILL')
    await next()
    expect(await put('cache/b')).toMatchObject({ code: 0 })
    await next()
    expect(await put('cache/c')).toMatchObject({ code: 0 })
  },
  async 'A stuck lock'(next) {
    const lock = ['lock', 'jobs/nightly', '--charter', 'charter']
    const take = "await citizen.acquire('jobs/nightly', { ttlMs: 3_600_000, value: 'worker-3' })"
    const holder = await service('billing/worker.js', take)
    holder.kill('SIGKILL')
    const [, token = ''] = /token (\d+)/.exec(await next()) ?? []
    await next({ token })
    expect(await terminal.start([...lock, '--', 'true']).ended).toMatchObject({ code: 0 })
  },
  async 'A consumer lags or is stuck'(next) {
    const [status] = await parliament('status')
    const [handled] = await parliament('put', 'orders/16', 'lamp')
    await parliament('put', 'billing', `p${status?.parliament}.${handled?.decree}`)
    await parliament('put', 'orders/17', 'desk')
    expect(await next()).not.toContain('orders/16')
  },
  async 'A slow or hung disk'(next) {
    await parliament('preside', 'gamma')
    await next()
  },
  async 'Too much load'(next) {
    const lists = "await Promise.all(Array.from({ length: 5_000 }, () => citizen.page({ prefix: 'products/' })))"
    const indexer = await service('search/indexer.js', lists)
    expect(await next()).toContain(`pid ${indexer.child.pid} `)
    indexer.kill('SIGKILL')
  },
  async 'A change of the roll waits'(next) {
    const adding = terminal.start(['roll', 'add', 'delta', '--charter', 'charter'], { shell: 'exec "$0" "$@" 2>&1' })
    await adding.line('has not come')
    await next()
    await next()
    expect(await parliament('health')).toMatchObject([{ rollChange: null, seats: 3 }])
  },
  'A certificate expires': (next) => next(),
}

beforeAll(async () => {
  hosts = (await freePorts(3)).map((port) => `127.0.0.1:${port}`)
  await terminal.json(['init', ...hosts])
  await Promise.all([ALPHA, BETA, GAMMA].map((priest) => start(priest).line('"listening"')))
  await parliament('found')
  await parliament('put', 'colour', 'green')
})
afterAll(() => terminal.clear())

test('each section that has commands is followed here', () => {
  const titles = [...sections].flatMap(([title, steps]) => (steps.length > 0 ? title : []))
  expect(titles).toEqual([SETUP, ...Object.keys(TROUBLES)])
})

test('status fits 80 columns in a pipe too, and --wide has the other columns', async () => {
  const status = async (...flags: string[]) => (await terminal.run(['status', '--charter', 'charter', ...flags])).stdout
  expect(await status()).toMatch(/^(?:.{40,79}\n){4}$/)
  expect(await status('--wide')).toMatch(/^ +url .* level .* pid +history since\n/)
})

const inOrder = Object.entries(TROUBLES).sort(([a], [b]) => Number(a === REVERT) - Number(b === REVERT))

test.each(inOrder)('%s', async (title, follow) => {
  const steps = [...(sections.get(title) ?? [])]
  const setup = sections.get(SETUP)?.map(({ line }) => line) ?? []
  await follow(async ({ code = 0, token } = {}) => {
    const { line = 'exit 99', shown = '' } = steps.shift() ?? {}
    const typed = withOurHosts(line).replace(/--token \d+/, `--token ${token}`)
    const ended = await typeLines(terminal, [...setup, typed])
    const stdout = expect.stringMatching(patternOf(withOurHosts(shown)))
    expect({ line, ...ended }).toMatchObject({ line, code, stdout })
    return ended.stdout
  })
  expect(steps).toEqual([])
  await untilHealthy()
  expect(await parliament('get', 'colour')).toMatchObject([{ value: 'green' }])
})
