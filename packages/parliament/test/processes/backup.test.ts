import { spawn } from 'node:child_process'
import { once } from 'node:events'
import {
  closeSync,
  existsSync,
  openSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  truncateSync,
  writeFileSync,
} from 'node:fs'
import { createServer } from 'node:net'
import { dirname, join } from 'node:path'
import { Citizen } from '@paxon/citizen'
import { eventually } from '../../../../testing/eventually.js'
import { Cluster } from '../../../../testing/processes/cluster.js'
import { PROGRAM, run } from '../../../../testing/processes/command-server.ts'

/** A backup of a living parliament, and what `restore` and `refound` make of it and of ledgers, as real processes. */

const island = new Cluster({ mode: 'up' })
const restored = new Cluster({ mode: 'up' })
const refounded = new Cluster({ mode: 'up' })
const again = new Cluster({ mode: 'up' })
const file = join(island.folder, 'island.backup')
const LIMIT = { prefix: 'col', limitBytes: 2 ** 20 }
const limitsOf = async (cluster: Cluster) =>
  (await cluster.becomes(await cluster.president(), 'has a store', ({ store }) => store !== undefined)).store?.prefixes
afterAll(async () => {
  for (const each of [island, restored, refounded, again]) await each.remove()
})

/** Lets an island that was written take the ports of another one, which has ended. */
function takePorts(dir: string, of: Cluster): void {
  const path = join(dir, 'island.json')
  const record = JSON.parse(readFileSync(path, 'utf8'))
  const { god, priests } = of.ready
  const moved = record.priests.map((priest: object, index: number) => ({ ...priest, url: priests[index]?.url ?? null }))
  writeFileSync(path, JSON.stringify({ ...record, god, priests: moved }))
}

/** The next event that is more than that nothing has changed. */
async function told(watch: ReturnType<Citizen['watch']>): Promise<unknown> {
  for (;;) {
    const { value } = await watch.next()
    if (value?.kind !== 'seen') return value
  }
}

/** `parliament backup … > file` */
async function backup(...flags: string[]): Promise<{ code: number; stderr: string }> {
  const stdout = openSync(file, 'w')
  const child = spawn(process.execPath, [PROGRAM, 'backup', ...flags], { stdio: ['ignore', stdout, 'pipe'] })
  closeSync(stdout)
  let stderr = ''
  child.stderr?.on('data', (part) => {
    stderr += part
  })
  const [code] = await once(child, 'close')
  return { code, stderr }
}

test('another parliament goes on from a backup, and clients are told or follow', async () => {
  const { parliament, priests } = await island.start()
  const put = await island.run('decree', 'put', 'colour', 'blue')
  const large = 'x'.repeat(300_000)
  await run('decree', 'put', 'large', large, ...island.target)
  const at = priests.map(({ url }) => url)
  const citizens = [new Citizen({ at }), new Citizen({ at, followRestore: true })] as const
  for (const citizen of citizens) await citizen.put('met', 'yes')
  await citizens[0].limitPrefix(LIMIT.prefix, LIMIT.limitBytes)
  const watch = citizens[1].watch({ key: 'colour' })
  const entry = { key: 'colour', value: 'blue', version: put.said[0]?.decree }
  expect(await told(watch)).toMatchObject({ kind: 'state', entries: [entry] })
  expect(await backup('--dir', island.dir)).toEqual({
    code: 0,
    stderr: expect.stringMatching(new RegExp(`^backed up parliament ${parliament} as of decree \\d+, \\d+ bytes`)),
  })
  const unread = spawn(process.execPath, [PROGRAM, 'backup', '--dir', island.dir], {
    stdio: ['ignore', 'pipe', 'ignore'],
  })
  unread.stdout.destroy()
  expect(await once(unread, 'close')).toEqual([1, null])
  await island.run('decree', 'put', 'colour', 'lost')
  expect(await told(watch)).toMatchObject({ kind: 'change', changes: [{ value: 'lost' }] })
  await run('down', '--dir', island.dir)

  const { code, said } = await run('restore', file, '--dir', restored.dir, '--no-secret')
  expect({ code, said }).toMatchObject({
    code: 0,
    said: [{ priests: ['alpha', 'beta', 'gamma'], from: { parliament } }],
  })
  takePorts(restored.dir, island)
  const ready = await restored.start()
  expect(ready.parliament).toBe(said[0]?.parliament)
  expect(ready.parliament).not.toBe(parliament)
  expect(ready.priests.map(({ url }) => url)).toEqual(at)

  const [stays, follows] = citizens
  await expect(stays.get('colour', { deadlineMs: 2_000 })).rejects.toMatchObject({ code: 'WRONG_PARLIAMENT' })
  expect(await follows.get('colour')).toMatchObject({ value: 'blue', version: put.said[0]?.decree })
  expect(await limitsOf(restored)).toMatchObject([LIMIT])
  expect((await follows.get('large')).value).toBe(large)
  expect(await told(watch)).toMatchObject({ kind: 'state', entries: [entry] })
  expect((await follows.put('colour', 'green')).version).toBeGreaterThan((Date.UTC(2026) / 1_000) * 2 ** 21)
  for (const citizen of citizens) citizen.close()
})

test('ledgers of which no majority is left found another parliament, which goes on', async () => {
  const folder = join(restored.dir, 'beta')
  const running = await run('refound', folder, '--dir', refounded.dir)
  expect(running).toMatchObject({
    code: 2,
    said: [{ error: { code: 'USAGE', message: expect.stringMatching(/is running/) } }],
  })
  await run('down', '--dir', restored.dir)
  const { code, said } = await run('refound', folder, '--dir', refounded.dir, '--priests', 'ada,bob,eve')
  expect({ code, said }).toMatchObject({
    code: 0,
    said: [{ priests: ['ada', 'bob', 'eve'], from: { parliament: restored.ready.parliament, isMajority: false } }],
  })
  takePorts(refounded.dir, restored)
  await refounded.start()
  expect((await run('inquire', 'colour', '--dir', refounded.dir)).said).toMatchObject([{ value: 'green' }])
  expect(await limitsOf(refounded)).toMatchObject([LIMIT])
})

test("all that priests, god, restore and refound have written is its owner's alone", () => {
  const paths = [island, restored, refounded].flatMap(({ dir }) => [
    dir,
    ...readdirSync(dir, { recursive: true }).map((name) => join(dir, String(name))),
  ])
  expect(paths.filter((path) => path.endsWith('.page')).length).toBeGreaterThanOrEqual(9)
  expect(paths.filter((path) => (statSync(path, { throwIfNoEntry: false })?.mode ?? 0) & 0o077)).toEqual([])
})

test('where a majority has lost its ledgers, `up` says so, and refound goes on from the one that is left', async () => {
  const { dir } = refounded
  await run('down', '--dir', dir)
  for (const name of ['bob', 'eve']) rmSync(join(dir, name), { recursive: true })
  const up = refounded.spawn('up', '--dir', dir, '--no-restart', '--log-level', 'warn')
  expect(await up.logs('no answer yet')).toMatchObject({
    msg: expect.stringMatching(/no president.*parliament refound/),
  })
  await refounded.signal('ada', 'SIGTERM')
  const folder = join(dir, 'ada')
  const { code, said } = await eventually('ada has ended', async () => {
    const refound = await run('refound', folder, '--dir', again.dir)
    return refound.code === 2 && JSON.stringify(refound.said).includes('priest in') ? null : refound
  })
  const { parliament } = refounded.ready
  expect({ code, said }).toMatchObject({ code: 0, said: [{ from: { parliament }, running: ['bob', 'eve'] }] })
})

test('--gone names old priests whose ports a proxy keeps open', async () => {
  const old = new Cluster({ mode: 'up' })
  const proxies = ['beta', 'gamma'].map((name) => ({
    name,
    server: createServer((socket) => socket.resetAndDestroy()),
  }))
  try {
    await old.start()
    const ports = proxies.map(({ name }) => Number(new URL(old.urlOf(name)).port))
    await run('down', '--dir', old.dir)
    await Promise.all(proxies.map(({ server }, at) => once(server.listen(ports[at], '127.0.0.1'), 'listening')))
    const words = ['refound', join(old.dir, 'alpha'), '--dir', `${old.dir}.2`, '--gone', 'beta']
    expect(await run(...words)).toMatchObject({ code: 0, said: [{ unreached: ['gamma'] }] })
  } finally {
    for (const { server } of proxies) server.close()
    await old.remove()
  }
})

test('a file that is cut short is refused, and so is a folder that has an island', async () => {
  const taken = await run('restore', file, '--dir', island.dir)
  expect(taken).toMatchObject({
    code: 2,
    said: [{ error: { code: 'USAGE', message: expect.stringMatching(/already/) } }],
  })
  truncateSync(file, 100_000)
  const dir = join(dirname(file), 'nothing')
  const { code, said } = await run('restore', file, '--dir', dir)
  expect({ code, said }).toMatchObject({ code: 2, said: [{ error: { message: expect.stringMatching(/cut short/) } }] })
  expect(existsSync(dir)).toBe(false)
})

test.each([
  ['refound', /<folder\.\.\.> is missing/],
  ['restore', /<file> is missing/],
])('%s needs to be told from what', async (command, message) => {
  const { code, said } = await run(command)
  expect({ code, said }).toMatchObject({ code: 2, said: [{ error: { message: expect.stringMatching(message) } }] })
})
