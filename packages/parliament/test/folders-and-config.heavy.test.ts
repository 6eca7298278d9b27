import { writeFileSync } from 'node:fs'
import { Citizen } from '@paxon/citizen'
import { KEY_BYTES_MAX } from '@paxon/law'
import { TestParliament } from '@paxon/simulator'
import { parliament as runLine, workInTemporaryFolder } from './in-process.ts'

/** `list --folders`, and the keys of a config file that a command takes only as flags. */

workInTemporaryFolder()
let parliament: TestParliament
let citizen: Citizen
beforeAll(async () => {
  parliament = await TestParliament.start({ priests: 1 })
  citizen = await parliament.connect()
})
afterAll(() => parliament.stop())

const run = (line: string) => runLine(line, { PARLIAMENT_URL: parliament.url })

async function linesOf(line: string): Promise<string[]> {
  const { code, stdout, stderr } = await run(line)
  expect([code, stderr]).toEqual([0, ''])
  return stdout.split('\n').slice(0, -1)
}

async function putKeys(keys: string[]): Promise<void> {
  while (keys.length > 0) await citizen.transact({ then: keys.splice(0, 128).map((put) => ({ put, value: 'v' })) })
}

describe('list --folders', () => {
  const KEYS = ['/r', 'app/', 'app//x', 'app/db', 'app/db.x', 'app/db/', 'app/db/a', 'app/db/b/c', 'app/db0', 'apple']
  beforeAll(() => putKeys([...KEYS, 'app/line\nend/x', 'app/🏛/x']))

  test.each([
    ['app/', ['app/\tv', 'app//', 'app/db\tv', 'app/db.x\tv', 'app/db/', 'app/db0\tv', 'app/line\\nend/', 'app/🏛/']],
    ['app --keys', ['app/', 'apple']],
    ['--limit 2', ['/', 'app/']],
    ['app/db/ --keys', ['app/db/', 'app/db/a', 'app/db/b/']],
    ['app/ --after app/db.x --limit 2', ['app/db/', 'app/db0\tv']],
    ['app/ --after app/db/ --limit 1', ['app/db0\tv']],
    ['app/ --after app/db/a --limit 1', ['app/db0\tv']],
    ['app/db/ --after app/ --limit 1', ['app/db/\tv']],
    ['none/', []],
  ])('with %s', async (args, lines) => {
    expect(await linesOf(`list ${args} --folders`)).toEqual(lines)
  })

  test('with --json a folder has no key', async () => {
    expect((await linesOf('list app --folders --json')).map((line) => JSON.parse(line))).toEqual([
      { folder: 'app/' },
      { key: 'apple', value: 'v', version: expect.any(Number) },
    ])
  })

  test('it goes on behind keys and folders of the greatest length', async () => {
    const keys = Array.from(
      { length: 60 },
      (_, i) => `long/${100 + i}`.padEnd(KEY_BYTES_MAX - 1, 'x') + '/x'[+(i < 30)],
    )
    await putKeys([...keys])
    expect(await linesOf('list long/ --folders --keys')).toEqual(keys)
  })

  test.each([
    { folders: 3, size: 700, pagesMax: 4 },
    { folders: 1_000, size: 1, pagesMax: 8 },
  ])('its cost grows with its lines, for $folders folders of $size keys', async ({ folders, size, pagesMax }) => {
    const names = Array.from({ length: folders }, (_, i) => `cost${size}/${1_000 + i}/`)
    await putKeys(names.flatMap((name) => Array.from({ length: size }, (_, i) => name + i)))
    const { results } = jest.spyOn(Citizen.prototype, 'page').mock
    expect(await linesOf(`list cost${size}/ --folders`)).toEqual(names)
    const pages = await Promise.all(results.map(({ value }) => value))
    expect(pages.length).toBeGreaterThan(0)
    expect(pages.length).toBeLessThanOrEqual(pagesMax)
    expect(pages.flatMap(({ entries }) => entries).length).toBeLessThanOrEqual(16 + 2 * folders)
  })
})

describe('a key of --config that the command takes only as a flag', () => {
  async function warningsOf(line: string, config: object): Promise<string[]> {
    writeFileSync('deploy.json', JSON.stringify(config))
    const { code, stderr } = await run(`${line} --config deploy.json`)
    expect(code).toBe(0)
    return stderr.split('\n').filter((each) => each.includes('warning'))
  }
  const naming = (key: string) => expect.stringMatching(`"${key}" in deploy.json .*--${key}`)
  beforeAll(() => writeFileSync('shop.env', 'LIMIT=10'))

  test('is named, and still has no effect', async () => {
    await citizen.put('LIMIT', '99')
    const config = { prefix: 'shop/', 'if-absent': false }
    expect(await warningsOf('import shop.env', config)).toEqual([naming('prefix')])
    expect([(await citizen.get('LIMIT')).value, (await citizen.get('shop/LIMIT')).value]).toEqual(['10', null])
  })

  test.each([
    ['import shop.env', 'if-absent'],
    ['import shop.env', 'fenced'],
    ['put LIMIT 10', 'fenced'],
  ])('is refused by %s if it is the condition %s', async (line, key) => {
    await citizen.put('LIMIT', '99')
    writeFileSync('deploy.json', JSON.stringify({ [key]: true }))
    expect(await run(`${line} --config deploy.json`)).toMatchObject({
      code: 2,
      stderr: expect.stringContaining(`--${key}`),
    })
    expect((await citizen.get('LIMIT')).value).toBe('99')
  })

  test('is named before the command acts', async () => {
    writeFileSync('deploy.json', '{"prefix":"shop/"}')
    expect(await run('import missing.env --config deploy.json')).toMatchObject({ code: 2, stderr: naming('prefix') })
  })

  test.each([
    ['list none/', { after: 'a' }, ['after']],
    ['increment count', { ttl: '5s' }, ['ttl']],
    ['put k v', { 'keep-lease': true }, ['keep-lease']],
    ['import shop.env --prefix shop/', { prefix: 'other/', sync: true }, ['sync']],
    ['import shop.env --if-absent', { 'if-absent': true, prefix: null }, []],
    ...['put k v', 'get k', 'delete k', 'decree put k v', 'decree delete k', 'list none/'].map(
      (line) => [line, { ttl: '5s', prefix: 'shop/', wait: '1s' }, []] as [string, object, string[]],
    ),
  ])('%s with %j names %j', async (line, config, keys) => {
    expect(await warningsOf(line, config)).toEqual(keys.map(naming))
  })
})
