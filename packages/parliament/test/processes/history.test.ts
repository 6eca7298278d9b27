import { appendFileSync, mkdirSync, readdirSync, readFileSync, truncateSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { gzipSync } from 'node:zlib'
import { eventually } from '../../../../testing/eventually.js'
import { unpack } from '../../../../testing/processes/releases.js'
import { SINCE_BACKUPS } from './released.ts'
import { Terminal } from './terminal.ts'

/** `history`, `export` and `import --if-absent`. */

const terminal = new Terminal()
const run = (line: string) => terminal.run(line.split(' '))
const json = (line: string) => terminal.json(line.split(' '))
const refusal = (code: number, words: RegExp) => ({ code, stdout: '', stderr: expect.stringMatching(words) })

/** Waits until the ledger says that all writes so far have passed. */
async function recorded(): Promise<void> {
  const [status] = await json('status')
  await eventually('the ledger', async () =>
    (await run(`export island/alpha --before ${Number(status?.passed) + 1}`)).code === 0 ? true : null,
  )
}

const manual = (page: string) => readFileSync(join(__dirname, `../../../../docs/${page}.md`), 'utf8')

async function followBlocks(page: string, count: number): Promise<void> {
  const shell = (lines: string) =>
    terminal.run([], { shell: `set -e; exec 2>&1; cli=$1; parliament() { "$0" "$cli" "$@"; }\n${lines}` })
  const undated = (text: string) => text.replace(/\d{4}-[\d-]+T[\d:.]+Z/g, 'DATE')
  const blocks = [...page.matchAll(/^```(\w+)\n(.*?)^```/gms)]
  expect(blocks).toHaveLength(count)
  for (const [, kind, block = ''] of blocks) {
    await recorded()
    const { code, stdout } = await shell(kind === 'sh' ? block : (block.match(/(?<=^\$ ).*/gm) ?? []).join('\n'))
    expect({ code, stdout }).toMatchObject({ code: 0 })
    // Only a test types so quickly that two imports look like one.
    const printed = stdout.replace(/^parliament: .* came in quick succession.*\n/m, '')
    if (kind === 'console') expect(undated(printed)).toBe(undated(block.replace(/^\$ .*\n/gm, '')))
  }
}

describe('in an empty folder', () => {
  afterEach(() => terminal.clear())

  test('the blocks of SETTINGS print what it shows', async () => {
    await terminal.raiseOnePriest()
    await followBlocks(manual('programs/SETTINGS'), 2)
  })

  test('the blocks of HISTORY print what it shows', async () => {
    await terminal.raiseOnePriest()
    const ofFolders = /^### Read a priest's folder$.*?^## /ms.exec(manual('reference/COMMANDS'))
    await followBlocks(`${manual('operations/HISTORY')}${ofFolders}`, 4)
    expect(await run('undo flags/ --prefix --decrees 4')).toMatchObject({
      code: 3,
      stdout: expect.stringMatching(/^add\tflags\/dark\nwrote 1 key and deleted 0 /),
      stderr: expect.stringMatching(/flags\/beta is left as it is, since it was changed later\n.*values are mixed/),
    })
    await recorded()
    expect((await run('export island/alpha')).stdout).toBe((await run('list --json')).stdout)
    const [all, [status]] = [await json('history flags/ --prefix'), await json('status')]
    expect(await json('history flags/ --prefix --after 3')).toEqual(all.slice(2))
    expect(await json(`history flags/ --prefix --after p${status?.parliament}.3+1`)).toEqual(all.slice(3))
    expect(await run('history island/alpha flags/dark --after 3')).toMatchObject(refusal(2, /--after/))
  })

  test.each([
    ['2527c30-islands', 'key-value'],
    ['1718b970-data', 'level-2'],
    ...SINCE_BACKUPS.flatMap(({ release, level }) =>
      ['', '.backup'].map((end) => [`${release}-data`, `level-${level}${end}`]),
    ),
    ...['0.4.0', '0.5.0', '0.6.0'].map((release) => [`${release}-data`, 'served']),
  ])('%s: %s is read', async (archive, name) => {
    unpack(`${archive}.tar.gz`, terminal.folder)
    const expected = JSON.parse(readFileSync(terminal.path('expected.json'), 'utf8'))
    const keys = Object.entries<{ value: string | null; version: number }>((expected[name] ?? expected).keys)
    // In `level-4` only gamma knows that the last decree has passed.
    const source = name.endsWith('.backup') ? name : `${name}/${name === 'level-4' ? 'gamma' : 'alpha'}`
    const byKey = async (line: string) => new Map((await json(line)).map((entry) => [entry.key, entry]))
    const exported = await byKey(`export ${source} --expiring`)
    for (const [key, { value, version }] of keys)
      expect(exported.get(key) ?? { value: null, version: null }).toMatchObject({ value, version })
    if (source === name) return
    const last = await byKey(`history ${source}  --prefix`)
    const from = Number(/decrees (\d+) to/.exec((await run(`history ${source} x`)).stderr)?.[1])
    const known = keys.filter(([, { version }]) => version >= from)
    expect(known.length).toBeGreaterThan(0)
    const dates = expected[name]?.dates
    for (const [key, { value, version }] of known) {
      const change = last.get(key)
      expect(change).toMatchObject({ decree: version, value, time: dates ? expect.any(String) : null })
      if (dates) expect([dates.from, change?.time, dates.to].sort()[1]).toBe(change?.time)
    }
  })

  test('a folder that has only a vote for the last decree says that there may be more', async () => {
    unpack('86f9fde1-data.tar.gz', terminal.folder)
    expect((await run('export level-4/alpha')).stderr).toContain('to 14043 (later')
    expect((await run('export level-4/gamma')).stderr).toContain('to 14044;')
  })
})

describe('with stored data', () => {
  beforeEach(() => unpack('0.4.0-data.tar.gz', terminal.folder))
  afterEach(() => terminal.clear())

  test('keys that expire are exported only on request, and then import skips them', async () => {
    const [plain, all] = [await run('export level-5.backup'), await run('export level-5.backup --expiring')]
    const left = all.stdout.split('\n').filter((line) => !plain.stdout.includes(line))
    expect(new Set(left.map((line) => Object.keys(JSON.parse(line))[3]))).toEqual(new Set(['ttlMs', 'lease']))
    expect(plain.stderr).toContain(`left out ${left.length} keys`)
    const imported = async (input: string) => (await terminal.run(['import', '--dry-run'], { input })).stderr
    expect(await imported(all.stdout)).toContain(`skipped ${left.length} keys`)
    expect(await imported(plain.stdout)).not.toContain('TTL')
  })

  test('each change is one line without control characters', async () => {
    const lines = (await run('history level-5/alpha in- --prefix')).stdout.trimEnd().split('\n')
    expect(lines).toHaveLength((await json('history level-5/alpha in- --prefix')).length)
    for (const line of lines) expect(line.match(/\p{Cc}/gu)?.join('')).toBe('\t'.repeat(5))
  })

  test.each(['history', 'export'])('%s shows what it has looked for if it finds nothing', async (command) => {
    expect((await run(`${command} level-5/alpha churn\r`)).stderr).toContain('"churn\\r"')
  })

  test('history tells what the first change of a key replaced', async () => {
    const [first, second] = await json('history level-5/alpha churn')
    const [{ value, version } = {}] = await json(`export level-5/alpha churn --before ${first?.decree}`)
    expect([first?.previous, second?.previous]).toEqual([{ value, version }, undefined])
    expect((await run('history level-5/alpha churn')).stderr).toContain(`(version ${version})`)
  })

  test('a compressed backup and a restored folder have the keys of the backup', async () => {
    writeFileSync(terminal.path('backup.gz'), gzipSync(readFileSync(terminal.path('level-5.backup'))))
    await json('restore level-5.backup --dir restored')
    for (const source of ['backup.gz', 'restored/alpha'])
      expect(await json(`export ${source}`)).toEqual(await json('export level-5.backup'))
  })

  test('what cannot be answered is refused', async () => {
    for (const words of ['level-5/alpha --before 1', 'level-5/alpha --before 9999999', 'level-5.backup --before 2'])
      expect(await run(`export ${words}`)).toMatchObject(refusal(2, /backup.*--history/))
    expect(await run('history defined-law/alpha x')).toMatchObject(refusal(2, /law of your own/))
    expect(await run('history level-5/alpha x --at ws://127.0.0.1:1')).toMatchObject(refusal(2, /--at/))
    const env = { PARLIAMENT_CHARTER: 'nowhere' }
    expect(await terminal.run(['history', 'level-5/alpha', 'x'], { env })).toMatchObject({ code: 0 })
    expect(await run('history level-5.backup x')).toMatchObject(refusal(2, /export/))
    expect(await run('export level-5')).toMatchObject(refusal(2, /level-5\/alpha/))
    expect(await run('export nowhere')).toMatchObject(refusal(2, /nowhere/))
    expect(await run('export .')).toMatchObject(refusal(2, /level-5\.backup/))
    truncateSync(terminal.path('level-5.backup'), 1_000)
    expect(await run('export level-5.backup')).toMatchObject(refusal(2, /cut short/))
  })

  test('a later snapshot stands in for a damaged one, until none is left', async () => {
    const folder = terminal.path('level-5/alpha/snapshots')
    const [older = '', newer = ''] = readdirSync(folder).sort((a, b) => Number.parseInt(a, 10) - Number.parseInt(b, 10))
    const { stdout } = await run('export level-5/alpha')
    truncateSync(join(folder, older), 4_100)
    const stderr = expect.stringContaining(`decrees ${Number.parseInt(newer, 10) + 1} to`)
    expect(await run('export level-5/alpha')).toMatchObject({ code: 0, stdout, stderr })
    truncateSync(join(folder, newer), 4_100)
    expect(await run('export level-5/alpha')).toMatchObject(refusal(1, /snapshot/))
  })
})

describe('with one priest', () => {
  beforeAll(() => terminal.start(['up', '--priests', '1', '--port', '0', '--messagebook', '--json']).line('ready'))
  afterAll(() => terminal.clear())

  test('history tells a TTL, and export warns of a deletion that it splits', async () => {
    writeFileSync(terminal.path('keys.env'), Array.from({ length: 2_500 }, (_, i) => `K${i}=v\n`).join(''))
    await json('import keys.env')
    const last = Number((await json('delete K --prefix'))[0]?.decree)
    await json('put session x --ttl 60s')
    await recorded()
    for (const before of [last, last - 1])
      expect((await run(`export island/alpha K1 --before ${before}`)).stderr).toContain(`--before ${last - 2} `)
    for (const words of [`K --before ${last - 2}`, `K --before ${last + 1}`, `other --before ${last}`])
      expect((await run(`export island/alpha ${words}`)).stderr).not.toContain('warning')
    expect((await run(`export K --before ${last}`)).stderr).toContain(`--before ${last - 2} `)
    expect((await run(`export K --before ${last - 2}`)).stderr).not.toContain('warning')
    expect(await run('history island/alpha')).toMatchObject(refusal(2, /name a key/))
    expect(await json('history island/alpha session')).toMatchObject([{ ttlMs: 60_000 }])
    expect((await run('history island/alpha session')).stderr).toContain('60000 ms')
  })

  test('export gives the same from a priest as from its folder, and takes no misspelt file for a prefix', async () => {
    await json('put config/a old')
    await json('put config/session x --ttl 60s')
    const before = Number((await json('put config/a new'))[0]?.decree)
    await recorded()
    mkdirSync(terminal.path('config'))
    for (const words of ['config/', `config/ --before ${before}`, `config/a --before ${before}`])
      expect(await json(`export ${words}`)).toEqual(await json(`export island/alpha ${words}`))
    expect(await json('export')).toEqual(await json('export island/alpha'))
    const { stdout } = await run(`export config/ --before ${before} --expiring`)
    expect(stdout).toMatch(/"old".*\n.*"lifetime":"ttl"/)
    expect((await terminal.run(['import', '--dry-run'], { input: stdout })).stderr).toContain('skipped 1 key')
    for (const words of ['paxon.backup', 'island/alpah/', 'paxon.backup --before 2'])
      expect(await run(`export ${words}`)).toMatchObject(refusal(2, /backup|alpah/))
    expect(await run('export nothing/ --dir island')).toMatchObject({ code: 0, stdout: '' })
    expect(await run('export config/ --before 99999')).toMatchObject({
      stdout: '',
      stderr: expect.stringContaining('at most'),
    })
  })

  test('no line of JSON has a character at which some readers split it', async () => {
    const text = 'a\u0085\u2028\u2029z'
    await json(`put ${text} ${text}`)
    await recorded()
    writeFileSync(terminal.path('keys.json'), JSON.stringify({ [text]: text }))
    const ofFolder = ['export', 'ledger', 'messagebook'].map((command) => `${command} island/alpha`)
    const outputs: string[] = []
    for (const line of [`get ${text}`, 'list', `history ${text}`, 'import keys.json --dry-run', ...ofFolder])
      outputs.push((await run(`${line} --json`)).stdout)
    for (const words of [['--json'], ['--', 'cat']]) {
      const watch = terminal.start(['watch', text, ...words])
      await watch.line('"cursor"')
      await watch.stop()
      outputs.push((await watch.ended).stdout)
    }
    appendFileSync(terminal.path('island/alpha/log.jsonl'), `${text}\n${JSON.stringify({ msg: text })}\n`)
    outputs.push((await run('logs --json')).stdout)
    expect(outputs).toEqual(outputs.map(() => expect.stringContaining('a\\u0085\\u2028\\u2029z')))
    expect(outputs.join()).not.toMatch(/[\u0085\u2028\u2029]/)
    expect((await run(`get ${text}`)).stdout).toBe(text)
  })
})
