import fs, { chownSync, mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { basename } from 'node:path'
import { Readable } from 'node:stream'
import { gzipSync } from 'node:zlib'
import { ISLAND_PORT } from '@paxon/god'
import { encodeEnvelope } from '@paxon/law'
import { eventually } from '../../../../testing/eventually.js'
import { backupOf, LEASED } from '../../../../testing/god/backups.ts'
import { writeBackupFile } from '../../src/output/backup-target.ts'
import { onTerminal, Terminal } from './terminal.ts'

/** Backups and other output where they meet files, pipes, terminals and disks that fill. */

const terminal = new Terminal()
afterAll(() => terminal.clear())

const VALUE = 'x'.repeat(100_000)
/** Files take a part of a write, as on a disk that fills: 50 blocks of 512 or 1,024 bytes. */
const FILLING = 'ulimit -f 50; "$0" "$@"'

test('a backup is restored from a pipe with gzip, and its locks and leases are named', async () => {
  writeFileSync(terminal.path('old.gz'), gzipSync(backupOf({}, LEASED)))
  mkdirSync(terminal.path('island'))
  const isRoot = process.geteuid?.() === 0
  if (isRoot) chownSync(terminal.path('island'), 1_000, 1_001)
  const { code, stdout } = await terminal.run(['restore', '-'], { shell: 'cat old.gz | "$0" "$@"' })
  expect(code).toBe(0)
  expect(stdout).toMatch(/2 leases.*--end-leases.*\n.*"nightly".*"ada".*token 6.*\n.*lease 4.*"nodes\/a".*\n.*lease 7/)
  expect(stdout.includes('chown -R 1000:1001 ./island/')).toBe(isRoot)
  const ended = await terminal.json(['restore', 'old.gz', '--dir', 'free', '--end-leases'])
  expect(ended).toMatchObject([{ leases: { ended: true, count: { leases: 2 } } }])
  const refounded = await terminal.json(['refound', 'island/alpha', '--dir', 'refounded', '--end-leases'])
  expect(refounded).toMatchObject([{ leases: { ended: true, holders: [{ lock: 'nightly' }] } }])
})

test('restore and refound need --above if the decree numbers come from a clock that was ahead', async () => {
  writeFileSync(terminal.path('ahead.backup'), backupOf({ decree: (Date.UTC(2099, 0) / 1_000) * 2 ** 21 }))
  for (const words of [
    ['restore', 'ahead.backup', '--dir', 'ahead'],
    ['refound', 'ahead/alpha', '--dir', 'still-ahead'],
  ]) {
    const { code, stderr } = await terminal.run(words)
    const [, above = ''] = /2099-01-01.*fencing tokens.*--above.*such as (\d+)/.exec(stderr) ?? []
    expect(code).toBe(2)
    expect(await terminal.json([...words, '--above', above])).toMatchObject([{ decree: Number(above) }])
  }
})

test('with --port 0 the restored island draws free ports, and all are known when it is ready', async () => {
  // Gamma connects to god only after the two others have begun to answer.
  const late = `
    import { existsSync } from 'node:fs'
    while (process.argv.includes('gamma') && !existsSync(${JSON.stringify(terminal.path('go'))}))
      await new Promise((next) => setTimeout(next, 20))`
  writeFileSync(terminal.path('late.mjs'), late)
  const env = { NODE_OPTIONS: `--import=${terminal.path('late.mjs')}` }
  const up = terminal.start(['up', '--port', '0', '--json'], { env })
  await eventually('a decree', async () => ((await terminal.run(['put', 'large', VALUE])).code === 0 ? true : null))
  writeFileSync(terminal.path('go'), '')
  const { god, priests } = JSON.parse(await up.line('"ready"'))
  const urls: string[] = [god, ...priests.map(({ url }: { url: string }) => url)]
  expect(urls).toEqual(Array(4).fill(expect.stringMatching(/^ws:\/\/127\.0\.0\.1:\d+$/)))
  expect(urls.filter((url, index) => url.endsWith(`:${ISLAND_PORT + index}`))).toEqual([])
})

test.each(['backup', 'get large', 'list --json'])(
  '%s does not end with 0 when its file takes only a part',
  async (words) => {
    const { code, stderr } = await terminal.run(words.split(' '), { shell: `${FILLING} > out` })
    expect([code, stderr]).toEqual([3, expect.stringMatching(/^parliament: [^\n]*EFBIG[^\n]*\n$/)])
    expect(statSync(terminal.path('out')).size).toBeLessThan(VALUE.length)
  },
)

test('--to shows progress on a terminal, and a disk that fills does not cost the last backup', async () => {
  mkdirSync(terminal.path('backups'))
  const shell = onTerminal('backup --to backups/last')
  expect(await terminal.run([], { shell })).toMatchObject({
    code: 0,
    stdout: expect.stringMatching(/100 %.*backed up/s),
  })
  const last = readFileSync(terminal.path('backups/last'))
  const full = await terminal.run(['backup', '--to', 'backups/last', '--json'], { shell: FILLING })
  expect([full.code, JSON.parse(full.stdout)]).toMatchObject([1, { error: { code: 'DISK_FULL', outcome: 'none' } }])
  expect(readdirSync(terminal.path('backups'))).toEqual(['last'])
  expect(readFileSync(terminal.path('backups/last')).equals(last)).toBe(true)
  expect(await terminal.run(['restore', 'backups/last', '--dir', 'again'])).toMatchObject({ code: 0 })
})

test('--keep deletes only earlier backups of its own parliament, and only after a whole new one', async () => {
  const words = ['backup', '--to', 'kept', '--keep', '2', '--json']
  const add = async () => basename(JSON.parse((await terminal.run(words)).stderr).file)
  const files = () => readdirSync(terminal.path('kept')).sort()
  const first = await add()
  const dated = (year: number) => first.replace(/-\d{4}(?=\d{4}T)/, `-${year}`)
  const others = ['notes.txt', `${dated(2001)}.copy`, dated(2001).replace(/-\w{8}-/, '-00000000-'), dated(2999)]
  for (const name of [...others, dated(2001), dated(2002), `${dated(2003)}.0123abcd.unfinished`])
    writeFileSync(terminal.path(`kept/${name}`), '')
  const before = files()
  expect(await terminal.run(words, { shell: FILLING })).toMatchObject({ code: 1 })
  expect(files()).toEqual(before)
  const second = await add()
  expect(files()).toEqual(['.gitignore', ...others, first, second].sort())
  expect(await terminal.run(['restore', `kept/${second}`, '--dir', 'from-kept'])).toMatchObject({ code: 0 })
  for (const to of [[], ['--to', 'kept/notes.txt'], ['--to', 'not/mounted']])
    expect(await terminal.run(['backup', '--keep', '2', ...to])).toMatchObject({ code: 2, stdout: '' })
})

test('a trial has a secret of its own, its suggested commands work, and its backup replaces only a related one', async () => {
  const terms = { read: [], write: ['billing/'], rate: null, bandwidth: null, salts: ['ab'.repeat(32)] }
  const decrees = [
    encodeEnvelope({ kind: 'raise', level: 10 }),
    encodeEnvelope({ kind: 'account', after: 0, name: 'billing', terms }),
  ]
  const old = gzipSync(backupOf({ level: 10, parliament: 'c'.repeat(32) }, decrees))
  writeFileSync(terminal.path('nightly.gz'), old)
  const { stdout } = await terminal.run([
    'restore',
    'nightly.gz',
    '--dir',
    'trial',
    '--new-secrets',
    '--priests',
    'ada',
  ])
  expect(stdout).toMatch(/trial\/island\.secret.*--no-secret/)
  expect(statSync(terminal.path('trial/island.secret')).mode & 0o777).toBe(0o600)
  const up = terminal.start(['up', '--dir', 'trial', '--port', '0'])
  await up.line('is ready')
  const suggested = [...stdout.matchAll(/"parliament ((?:url|account) [^"]*)"/g)].map(([, line]) => line)
  expect(suggested).toHaveLength(3)
  for (const line of [...suggested, 'status --dir trial', 'token --dir trial'])
    expect(await terminal.run(line.replace('NAME', 'billing').split(' '))).toMatchObject({ code: 0 })
  const [{ url }] = JSON.parse(readFileSync(terminal.path('trial/island.json'), 'utf8')).priests
  expect((await fetch(`${url.replace('ws', 'http')}/v1/keys/a`)).status).toBe(401)
  writeFileSync(terminal.path('other.secret'), 'the secret of another parliament')
  const wrong = await terminal.run(['list', '--dir', 'trial', '--secret-file', 'other.secret', '--json'])
  expect(wrong.stdout).toContain('WRONG_SECRET')
  // Other addresses get no secret of the folder.
  const elsewhere = await terminal.run(['list', '--at', url, '--json'], { env: { PARLIAMENT_DIR: 'trial' } })
  expect(elsewhere.stdout).toContain('WRONG_SECRET')

  const unrelated = await terminal.run(['backup', '--to', 'nightly.gz'])
  expect(unrelated).toMatchObject({
    code: 2,
    stderr: expect.stringMatching(/nightly.gz was not changed.*not restored/),
  })
  expect(readFileSync(terminal.path('nightly.gz')).equals(old)).toBe(true)
  for (const _ of ['that of its predecessor', 'its own'])
    expect(await terminal.run(['backup', '--to', 'nightly.gz', '--dir', 'trial'])).toMatchObject({ code: 0 })
  expect(await terminal.run(['down', '--dir', 'trial'])).toMatchObject({ code: 0 })
  await up.ended

  const secretAfter = async (dir: string, ...words: string[]) => {
    expect(await terminal.run([...words, '--dir', dir, '--new-secrets'])).toMatchObject({ code: 0 })
    return readdirSync(terminal.path(dir)).includes('island.secret')
  }
  expect(await secretAfter('open', 'restore', 'nightly.gz', '--no-secret')).toBe(false)
  expect(await secretAfter('still-open', 'refound', 'open/ada')).toBe(false)
  expect(await secretAfter('closed', 'refound', 'open/ada', '--secret-file', 'trial/island.secret')).toBe(true)
  expect(await secretAfter('still-closed', 'refound', 'trial/ada')).toBe(true)
})

test('a backup that cannot be read is not replaced', async () => {
  const [file, old] = [terminal.path('unreadable'), backupOf({ parliament: 'c'.repeat(32) })]
  writeFileSync(file, old)
  // A mode would not stop root.
  const refusal = Object.assign(new Error('permission denied'), { code: 'EACCES', errno: -13, syscall: 'open' })
  const real = fs.open
  const open = jest
    .spyOn(fs, 'open')
    .mockImplementation((path, ...rest) => (path === file ? rest.at(-1)(refusal) : real(path, ...rest)))
  const written = writeBackupFile(file, Readable.from([backupOf()])).finally(() => open.mockRestore())
  await expect(written).rejects.toMatchObject({ code: 'USAGE', message: expect.stringMatching(/not changed.*EACCES/) })
  expect(readFileSync(file).equals(old)).toBe(true)
})

test('a restore onto a disk that fills leaves nothing', async () => {
  const { code } = await terminal.run(['restore', 'backups/last', '--dir', 'backups/island'], { shell: FILLING })
  expect([code, readdirSync(terminal.path('backups'))]).toEqual([2, ['last']])
})
