import { writeFileSync } from 'node:fs'
import { Citizen } from '@paxon/citizen'
import { eventually, soon } from '../../../../testing/eventually.js'
import { onTerminal, Terminal } from './terminal.ts'

/** `import`, `delete --prefix`, `get --wait` and `watch --coalesce`. */

const terminal = new Terminal()
let url: string
let citizen: Citizen
beforeAll(async () => {
  url = (await terminal.raiseOnePriest()).url
  citizen = new Citizen({ at: url })
})
afterAll(() => {
  citizen.close()
  return terminal.clear()
})

const keysWith = async (prefix: string) =>
  (await terminal.run(['list', prefix, '--keys'])).stdout.split('\n').length - 1
const writeEnv = (file: string, count: number, end = '') =>
  writeFileSync(terminal.path(file), Array.from({ length: count }, (_, n) => `K${n}="${n}"\r\n`).join('') + end)

test('import copies what list prints, and delete --prefix removes all of it and nothing else', async () => {
  writeEnv('many.env', 2_500)
  expect(await terminal.json(['import', 'many.env', '--prefix', 'old/'])).toEqual([
    { decree: expect.any(Number), result: { written: 2_500 } },
  ])
  const input = (await terminal.run(['list', 'old/', '--json'])).stdout
  expect(await terminal.run(['import', '--prefix', 'copy/'], { input })).toMatchObject({
    code: 0,
    stderr: expect.stringMatching(/^.*--format list\n.*undo copy\/ --prefix --decrees.*\n$/),
  })
  expect(await citizen.get('copy/old/K2499')).toMatchObject({ value: '2499' })
  expect(await terminal.run(['delete', '', '--prefix'])).toMatchObject({ code: 2 })
  expect(await terminal.json(['delete', '--prefix', 'old/'])).toMatchObject([{ result: { deleted: 2_500 } }])
  expect([await keysWith('old/'), await keysWith('copy/')]).toEqual([0, 2_500])
})

test('import joins the names of nested JSON with --separator, which no other format takes', async () => {
  writeFileSync(terminal.path('app.json'), '{"db":{"port":80}}')
  const run = (...flags: string[]) => terminal.run(['import', 'app.json', '--dry-run', ...flags])
  expect(await run('--separator', '/')).toMatchObject({ code: 0, stdout: 'db/port\t80\n' })
  for (const flags of [[], ['--separator', ''], ['--separator', '/', '--format', 'env']])
    expect(await run(...flags)).toMatchObject({ code: 2, stderr: expect.stringContaining('--separator') })
})

test('import writes nothing with --dry-run, with a fault in the last line, or with too much input', async () => {
  writeEnv('good.env', 2)
  const dry = await terminal.run(['import', 'good.env', '--prefix', 'none/', '--dry-run', '--dir', 'nowhere'])
  expect(dry).toMatchObject({ code: 0, stdout: 'none/K0\t0\nnone/K1\t1\n' })
  writeEnv('broken.env', 2_000, 'oops')
  const refused = [
    ['broken.env', 'none/', /broken\.env.*line 2001/],
    ['missing.env', 'none/', /missing\.env/],
    ['.', 'none/', /EISDIR/],
    ['/dev/zero', 'none/', /128 MiB/],
    ['good.env', '', /--prefix/],
  ] as const
  for (const [file, prefix, message] of refused)
    expect(await terminal.run(['import', file, '--prefix', prefix])).toMatchObject({
      code: 2,
      stderr: expect.stringMatching(message),
    })
  expect([await keysWith('none/'), await keysWith('K')]).toEqual([0, 0])
})

test('an import that stops halfway ends with 3, and is completed by the next one, which shows its progress', async () => {
  writeEnv('halfway.env', 9_000)
  await citizen.limitMemory(2 ** 20)
  expect(await terminal.run(['import', 'halfway.env', '--prefix', 'half/'])).toMatchObject({ code: 3 })
  await citizen.limitMemory(2 ** 27)
  const shell = onTerminal('import halfway.env --prefix half/')
  expect(await terminal.run([], { shell })).toMatchObject({ code: 0, stdout: expect.stringContaining('50 %') })
  expect(await keysWith('half/')).toBe(9_000)
})

test('the settings of watch and lock in a shared config file do not change get, delete and import', async () => {
  writeFileSync(terminal.path('shared.json'), '{"prefix":true,"wait":"1m","format":"first"}')
  writeEnv('one.env', 1)
  const run = (...words: string[]) => terminal.run([...words, '--config', 'shared.json'])
  expect(await run('import', 'one.env')).toMatchObject({ code: 0 })
  expect(await run('delete', 'K')).toMatchObject({ code: 0 })
  expect(await run('get', 'K')).toMatchObject({ code: 4 })
  expect(await run('get', 'K0')).toMatchObject({ code: 0, stdout: '0' })
})

test('get --wait prints the value once there is one, and gives up only at a deadline or a signal', async () => {
  const watches = async () => {
    const metrics = await (await fetch(`${url.replace('ws', 'http')}/metrics`)).text()
    return Number(/_requests_total\{[^}]*"watch"[^}]*\} (\d+)/.exec(metrics)?.[1])
  }
  const before = await watches()
  const limited = terminal.start(['get', 'never', '--wait', '--deadline', '5s'])
  const [waiting, interrupted] = [terminal.start(['get', '--wait', 'late']), terminal.start(['get', 'never', '--wait'])]
  await eventually('three watches', async () => (await watches()) >= before + 3 || null)
  await citizen.put('late', 'here')
  expect(await soon('the value', waiting.ended)).toEqual({ code: 0, stdout: 'here', stderr: '' })
  interrupted.kill('SIGINT')
  expect(await soon('the interruption', interrupted.ended)).toMatchObject({ code: 1, stdout: '' })
  expect(await terminal.run(['get', 'late', '--wait'])).toMatchObject({ code: 0, stdout: 'here' })
  expect(await soon('the deadline', limited.ended)).toMatchObject({ code: 4, stdout: '' })
})

test('watch --coalesce runs its command once for the changes that have waited', async () => {
  const script = 'cat; until [ -e go ]; do sleep 0.02; done'
  const watch = terminal.start(['watch', 'c/', '--prefix', '--coalesce', '--', 'sh', '-c', script])
  await watch.line('"state"')
  let decree = 0
  for (let n = 1; n <= 50; n++) ({ decree } = await citizen.put(`c/${n % 2}`, `${n}`))
  writeFileSync(terminal.path('go'), '')
  await watch.line(`"decree":${decree},`)
  watch.kill('SIGTERM')
  const { code, stdout } = await soon('the end of the watch', watch.ended)
  const changes = stdout
    .trim()
    .split('\n')
    .slice(1)
    .flatMap((line) => JSON.parse(line).changes)
  expect([code, changes.at(-1)]).toEqual([0, { key: 'c/0', value: '50', version: decree }])
  // The last changes may still have been on their way when the command ended.
  expect(changes.length).toBeLessThan(25)
  expect(await terminal.run(['watch', 'c/', '--coalesce'])).toMatchObject({ code: 2 })
})

test('a list that has lost its view ends with the line that prints the other keys', async () => {
  const keys = Array.from({ length: 8 }, (_, n) => `long list/${n}`)
  await citizen.putAll(keys.map((key) => [key, 'x'.repeat(200_000)]))
  for (let n = 0; n < 36; n++) await citizen.put(`filler/${n}`, 'x'.repeat(1_000_000))
  const listing = terminal.start(['list', 'long list/', '--limit', '7'])
  const { stdout: pipe } = listing.child
  await soon('the first key', new Promise((done) => pipe?.once('data', () => done(pipe.pause()))))
  // A view goes when over 32 MiB of the store were replaced since.
  await citizen.deletePrefix('filler/')
  pipe?.resume()
  const { code, stdout, stderr } = await soon('the end of the list', listing.ended)
  const words = /: parliament (list .*)/.exec(stderr)?.[1]?.match(/'.*?'|\S+/g) ?? []
  const rest = await terminal.run(words.map((word) => word.replaceAll("'", '')))
  expect([code, rest.code, (stdout + rest.stdout).match(/^[^\t\n]+/gm)]).toEqual([1, 0, keys.slice(0, 7)])
})
