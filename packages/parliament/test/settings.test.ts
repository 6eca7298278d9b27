import { mkdirSync, writeFileSync } from 'node:fs'
import { homedir } from 'node:os'
import { join } from 'node:path'
import { isLoopback } from '@paxon/messenger'
import { temporaryFolder } from '../../../testing/folder.ts'
import { list as listCommand } from '../src/commands/list.ts'
import { run } from '../src/index.ts'
import { secretFrom } from '../src/input/secret-file.ts'
import { flag, list, readPlainly, resolveSettings, type Sources, value } from '../src/input/settings.ts'
import {
  duration,
  hostPort,
  hostPortText,
  isWildcard,
  names,
  oneOf,
  path,
  size,
  url,
  urls,
  wholeNumber,
} from '../src/input/value-parsers.ts'
import { flagsToPassOn, optionsOf, passedOnSettings, priestSettings } from '../src/settings/priest-settings.ts'

const settings = {
  listen: value('where', (text) => text.toUpperCase(), { env: 'PARLIAMENT_LISTEN', default: 'NOWHERE' }),
  god: list<readonly string[]>('whom', (texts) => texts, { env: 'PARLIAMENT_GOD', default: [] }),
  insecure: flag('really'),
}
const nothing: Sources = { flags: {}, env: {}, config: null }
const config = (json: Record<string, unknown>): Sources['config'] => ({ path: 'c.json', json })
const message = (sources: Partial<Sources>): string => {
  try {
    resolveSettings(settings, { ...nothing, ...sources })
  } catch (error) {
    return (error as Error).message
  }
  throw new Error('it was taken')
}

test('list skips no keys because of the "after" that a config file has for watch', () => {
  const { values } = resolveSettings(listCommand.settings, { ...nothing, config: config({ after: 17 }) })
  expect(values.after).toBeNull()
})

test('a flag wins over its variable, that over the config file, and that over the default', () => {
  const flags = { listen: 'flag' }
  const env = { PARLIAMENT_LISTEN: 'env' }
  const file = config({ listen: 'file' })
  const of = (sources: Partial<Sources>) => {
    const { values, origins } = resolveSettings(settings, { ...nothing, ...sources })
    return [values.listen, origins.listen]
  }
  expect(of({ flags, env, config: file })).toEqual(['FLAG', '--listen'])
  expect(of({ env, config: file })).toEqual(['ENV', 'PARLIAMENT_LISTEN'])
  expect(of({ env: { PARLIAMENT_LISTEN: '' }, config: file })).toEqual(['FILE', 'listen in c.json'])
  expect(of({})).toEqual(['NOWHERE', 'default'])
})

test('a priest reads each setting that up passes on as up has read it', () => {
  const given = {
    ...{ law: '/law.js', 'secret-file': '/secret', 'accept-secrets': '/old', rights: '/rights.json' },
    ...{ messagebook: '', history: '2 GiB', 'snapshot-every': '7', 'round-trip': '0.8s', 'log-level': 'warn' },
    'allow-origin': 'https://a.example,https://b.example',
  }
  for (const flags of [given, {}]) {
    const { values } = resolveSettings(passedOnSettings, { ...nothing, flags })
    const passed = readPlainly(priestSettings, flagsToPassOn(values))?.flags ?? {}
    expect(resolveSettings(priestSettings, { ...nothing, flags: passed }).values).toMatchObject(values)
  }
})

test('settings become options of Priest, and citizens get the address for priests unless they have their own', async () => {
  const of = (flags: Sources['flags']) => optionsOf(resolveSettings(priestSettings, { ...nothing, flags }).values)
  const flags = { advertise: 'ws://a:1', history: '1MiB', 'snapshot-every': '7' }
  const options = { advertiseCitizens: 'ws://a:1', history: 2 ** 20, snapshotIntervals: { decrees: 7 } }
  expect(await of(flags)).toMatchObject(options)
  expect(await of({ ...flags, 'advertise-citizens': 'ws://b:1' })).toMatchObject({ advertiseCitizens: 'ws://b:1' })
  expect(await of({})).not.toHaveProperty('messagebook')
})

test('a list may be given several times, splits at commas, and is an array in the config file', () => {
  const of = (sources: Partial<Sources>) => resolveSettings(settings, { ...nothing, ...sources }).values.god
  expect(of({ flags: { god: ['a', 'b,c'] } })).toEqual(['a', 'b', 'c'])
  expect(of({ env: { PARLIAMENT_GOD: 'a, b' } })).toEqual(['a', 'b'])
  expect(of({ config: config({ god: ['a', 'b'] }) })).toEqual(['a', 'b'])
})

test('a switch stands alone, and is true or false in the config file', () => {
  expect(resolveSettings(settings, { ...nothing, flags: { insecure: true } }).values.insecure).toBe(true)
  expect(resolveSettings(settings, { ...nothing, config: config({ insecure: true }) }).values.insecure).toBe(true)
  const of = (insecure: unknown) =>
    resolveSettings(settings, { ...nothing, config: config({ insecure }) }).values.insecure
  expect(['yes', 'ON', 1, 'no', 'Off', '0'].map(of)).toEqual([true, true, true, false, false, false])
  expect(message({ config: config({ insecure: 'maybe' }) })).toMatch(/^insecure in c\.json is "maybe".*true or false/)
})

test('a message about a wrong value names the place of the value', () => {
  expect(message({ flags: { listen: ['a', 'b'] } })).toMatch(/^--listen is "a,b".*once/)
  expect(message({ env: { PARLIAMENT_GOD: ' ,\r' } })).toMatch(/^PARLIAMENT_GOD is " ,\\r": .*empty/)
})

test('in a config file a path is a text', () => {
  const paths = { dir: value('where', path, { default: '.' }) }
  const of = (dir: unknown) => resolveSettings(paths, { ...nothing, config: config({ dir }) }).values.dir
  expect([of('5'), of(['5']), of(null)]).toEqual(['5', '5', '.'])
  for (const dir of [5, true, [5], { a: 1 }]) expect(() => of(dir)).toThrow(/^dir in c\.json is .* not a path/)
})

describe('a path', () => {
  const folder = temporaryFolder()
  const here = process.cwd()
  beforeAll(() => process.chdir(folder))
  afterAll(() => {
    process.chdir(here)
  })

  test.each([
    ['~', homedir()],
    ['~/island', join(homedir(), 'island')],
    ['"~/island"', join(homedir(), 'island')],
    ['island\r', 'island'],
    [' "my island" ', 'my island'],
    ["'/data'", '/data'],
    ['./~/island', './~/island'],
    ['a$b#c', 'a$b#c'],
  ])('is read as a shell would have read it: %j', (given, read) => {
    expect(path(given)).toBe(read)
  })

  test.each([
    '',
    ' ',
    '""',
    '~bob/island',
    '$HOME/island',
    '/data/\u0024{NAME}',
    '%APPDATA%/island',
    '/data # mine',
    '"/data',
  ])('is refused where only a shell could read it: %j', (given) => {
    expect(() => path(given)).toThrow(RangeError)
  })

  test('that exists is taken as it is written, and so is one below it', () => {
    const odd = ['~', '"quoted"', 'blank ', '$HOME', 'an #island']
    for (const name of odd) {
      mkdirSync(name)
      expect(path(name)).toBe(name)
    }
    expect(path('$HOME/island')).toBe('$HOME/island')
    expect(path(join(folder, 'an #island', 'alpha'))).toBe(join(folder, 'an #island', 'alpha'))
  })
})

test('flags are read without yargs if they are right, and are left to yargs if not', () => {
  const argv = ['--listen', 'a', 'word', '--god=b', '--god', 'c', '-i', '--json', '--', '--help']
  expect(readPlainly(settings, argv, { i: 'insecure' })).toEqual({
    flags: { listen: ['a'], god: ['b', 'c'], insecure: true, json: true },
    args: ['word', '--help'],
  })
  for (const argv of [['--help'], ['--nosuch'], ['-3'], ['-x'], ['--listen'], ['--insecure=yes']])
    expect(readPlainly(settings, argv)).toBeNull()
})

test('durations', () => {
  expect(['500ms', '10s', '1m', '3600s'].map(duration)).toEqual([500, 10_000, 60_000, 3_600_000])
  expect(['1h', '10 s', '1H'].map(duration)).toEqual([3_600_000, 10_000, 3_600_000])
  for (const text of ['', '10', '0s', '1.5s', '-1s', '61m', '2h', '1h30m', '99999999999ms'])
    expect(() => duration(text)).toThrow(RangeError)
})

test('sizes', () => {
  expect(['2GiB', '2 GiB', '2\u00A0gib', '500 MB'].map(size(0))).toEqual([2 ** 31, 2 ** 31, 2 ** 31, 500_000_000])
  for (const text of ['', '2', '2 G', '2 0MiB']) expect(() => size(0)(text)).toThrow(RangeError)
})

test('addresses to listen on, and who can reach them', () => {
  expect(hostPort('127.0.0.1:0')).toEqual({ host: '127.0.0.1', port: 0 })
  expect(hostPort('[::1]:4701')).toEqual({ host: '::1', port: 4701 })
  expect(['127.0.0.1:0', '[::1]:4701'].map((text) => hostPortText(hostPort(text)))).toEqual([
    '127.0.0.1:0',
    '[::1]:4701',
  ])
  expect(hostPort('alpha:65535')).toEqual({ host: 'alpha', port: 65_535 })
  for (const text of ['', '4701', ':4701', 'alpha', 'alpha:', 'alpha:65536', '::1:4701', 'a b:1'])
    expect(() => hostPort(text)).toThrow(RangeError)
  expect(['127.0.0.1', '127.8.8.8', 'localhost', '::1'].map(isLoopback)).toEqual([true, true, true, true])
  expect(['0.0.0.0', '::', '10.0.0.1', 'alpha', '127.0.0.1.example.org'].map(isLoopback)).not.toContain(true)
  expect(['0.0.0.0', '::', '127.0.0.1'].map(isWildcard)).toEqual([true, true, false])
})

test('whole numbers, choices, URLs and names', () => {
  expect(wholeNumber(0, 5)('5')).toBe(5)
  for (const text of ['', '6', '-1', '1.0', '1e3', '1 2']) expect(() => wholeNumber(0, 5)(text)).toThrow(RangeError)
  expect(() => oneOf(['a', 'b'])('c')).toThrow(/a, b/)
  expect(urls(['ws://a:1'])).toEqual(['ws://a:1'])
  expect(() => urls(['http://a:1'])).toThrow(RangeError)
  expect(url('ws://a:1,')).toBe('ws://a:1')
  expect(() => url('ws://a:1,ws://b:1')).toThrow(/one address/)
  expect(names(['alpha', 'beta'])).toEqual(['alpha', 'beta'])
  expect(() => names(['alpha', 'alpha'])).toThrow(/once/)
  expect(() => names(['Alpha'])).toThrow(RangeError)
})

describe('the secret', () => {
  const folder = temporaryFolder()
  const path = join(folder, 's')
  const secretIn = (content: string | Uint8Array) => {
    writeFileSync(path, content)
    return secretFrom(path)
  }

  test('is what the file has, without white space around it', () => {
    expect(secretIn('open sesame, please\n')).toEqual({ secret: 'open sesame, please' })
    expect(secretIn('\r\n  öffne dich, Sesam \r\n')).toEqual({ secret: 'öffne dich, Sesam' })
    expect(secretIn('s'.repeat(4_096))).toEqual({ secret: 's'.repeat(4_096) })
    expect(secretIn('\uFEFFöffne dich, Sesam\r\n')).toEqual({ secret: 'öffne dich, Sesam' })
    expect(secretIn(Buffer.from('\uFEFFöffne dich, Sesam\r\n', 'utf16le'))).toEqual({ secret: 'öffne dich, Sesam' })
    expect(secretFrom(null)).toEqual({})
  })

  test.each([
    ['only white space', ' \n', /empty/],
    ['nothing', '', /empty/],
    ['15 bytes', 'fifteen letters', /15 bytes.*16/],
    ['6,000 bytes', 'sesame'.repeat(1_000), /4096 bytes/],
    ['bytes that are not UTF-8', Buffer.from('öffne dich, Sesam', 'latin1'), /text.*UTF-8/],
    ['UTF-16 without a byte order mark', Buffer.from('open sesame, please', 'utf16le'), /text.*UTF-8/],
  ])(
    'is refused if the file has %s: the message names the file, and does not show what is in it',
    (_, content, why) => {
      const message = expect.stringMatching(new RegExp(`^the secret file ${path} .*${why.source}`))
      expect(() => secretIn(content)).toThrow(expect.objectContaining({ code: 'USAGE', message }))
      expect(() => secretIn(content)).not.toThrow(/fifteen|sesame/)
    },
  )
})

describe('priest --print-config', () => {
  const [here, env] = [process.cwd(), process.env]
  let folder: string
  let printed: string
  beforeEach(() => {
    folder = temporaryFolder()
    process.chdir(folder)
    printed = ''
    jest.spyOn(process.stdout, 'write').mockImplementation((text) => {
      printed += String(text)
      return true
    })
  })
  afterEach(() => {
    jest.restoreAllMocks()
    process.env = env
    process.chdir(here)
  })

  const printConfig = async (args: readonly string[], variables: Readonly<Record<string, string>> = {}) => {
    process.env = { PATH: env.PATH, ...variables }
    expect(await run(['priest', '--print-config', ...args])).toBe(0)
    return printed
  }

  test('shows each setting and where it came from, and starts nothing', async () => {
    writeFileSync('c.json', JSON.stringify({ listen: '127.0.0.1:1', dir: '/from/file', god: ['ws://a:1'] }))
    const variables = {
      PARLIAMENT_LISTEN: '127.0.0.1:2',
      PARLIAMENT_ADVERTISE_CITIZENS: 'ws://alpha:2',
      PARLIAMENT_NAME: 'alpha',
    }
    expect(await printConfig(['--listen', '[::1]:3', '--config', 'c.json'], variables)).toBe(`\
name = alpha  (PARLIAMENT_NAME)
god = ws://a:1  (god in c.json)
dir = /from/file  (dir in c.json)
listen = [::1]:3  (--listen)
advertise = -  (default)
advertise-citizens = ws://alpha:2  (PARLIAMENT_ADVERTISE_CITIZENS)
law = -  (default)
messagebook = -  (default)
messagebook-limit = -  (default)
history = 64MiB  (default)
snapshot-every = 100000  (default)
no-seat = false  (default)
standby = -  (default)
last-resort = false  (default)
team-metrics = false  (default)
hold-level = -  (default)
secret-file = -  (default)
insecure = false  (default)
round-trip = 300ms  (default)
accept-secrets = -  (default)
rights = -  (default)
tls-cert = -  (default)
tls-key = -  (default)
tls-ca = -  (default)
allow-plain = false  (default)
allow-origin = -  (default)
resume = false  (default)
lift = -  (default)
print-config = true  (--print-config)
log-level = info  (default)
log-format = json  (default)
log-file = -  (default)
`)
  })

  test.each([
    [['--messagebook', 'digest'], {}, 'digest  (--messagebook)'],
    [[], { PARLIAMENT_MESSAGEBOOK: 'digest' }, 'digest  (PARLIAMENT_MESSAGEBOOK)'],
    [[], { PARLIAMENT_MESSAGEBOOK: '1' }, 'whole  (PARLIAMENT_MESSAGEBOOK)'],
    [[], { PARLIAMENT_MESSAGEBOOK: 'yes' }, 'whole  (PARLIAMENT_MESSAGEBOOK)'],
    [[], { PARLIAMENT_MESSAGEBOOK: 'no' }, '-  (PARLIAMENT_MESSAGEBOOK)'],
  ])('with %j and %j the priest keeps a messagebook: %s', async (args, variables, shown) => {
    expect(await printConfig(['--name', 'alpha', ...args], variables)).toContain(`messagebook = ${shown}\n`)
  })

  test.each([
    [['--history', '2GiB'], {}, '2GiB  (--history)'],
    [[], { PARLIAMENT_HISTORY: 'ALL' }, 'all  (PARLIAMENT_HISTORY)'],
  ])('with %j and %j the ledger keeps old decrees: %s', async (args, variables, shown) => {
    expect(await printConfig(['--name', 'alpha', ...args], variables)).toContain(`history = ${shown}\n`)
  })

  test('how often snapshots are saved is a number from 1 on', async () => {
    const shown = await printConfig(['--name', 'alpha'], { PARLIAMENT_SNAPSHOT_EVERY: '500' })
    expect(shown).toContain('snapshot-every = 500  (PARLIAMENT_SNAPSHOT_EVERY)\n')
    jest.spyOn(process.stderr, 'write').mockReturnValue(true)
    for (const wrong of ['0', '-1', '1.5', 'often'])
      expect(await run(['priest', '--print-config', `--snapshot-every=${wrong}`])).toBe(2)
  })

  test('reads variables as files of environment variables hold them', async () => {
    const clean = {
      PARLIAMENT_NAME: 'alpha',
      PARLIAMENT_GOD: 'ws://a:1,ws://b:2',
      PARLIAMENT_DIR: '/data',
      PARLIAMENT_LISTEN: '127.0.0.1:4701',
      PARLIAMENT_ADVERTISE: 'ws://alpha:4701',
      PARLIAMENT_ADVERTISE_CITIZENS: 'ws://alpha:4701',
      PARLIAMENT_MESSAGEBOOK: 'digest',
      PARLIAMENT_ALLOW_ORIGIN: 'https://app.example',
      PARLIAMENT_LOG_LEVEL: 'warn',
    }
    const expected = await printConfig([], clean)
    for (const form of [
      (text: string) => `"${text}"`,
      (text: string) => `'${text}' `,
      (text: string) => `${text} \r`,
    ]) {
      printed = ''
      const variables = Object.fromEntries(Object.entries(clean).map(([name, text]) => [name, form(text)]))
      expect(await printConfig([], variables)).toBe(expected)
    }
    printed = ''
    const empty = Object.fromEntries(Object.keys(clean).map((name) => [name, '""\r']))
    expect(await printConfig([], empty)).not.toContain('PARLIAMENT_')
  })

  test('with --json it is one object for each setting; lists in variables split at commas', async () => {
    const text = await printConfig(['--json'], { PARLIAMENT_GOD: 'ws://a:1,ws://b:2' })
    const lines = text
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line))
    expect(lines).toContainEqual({ setting: 'god', value: 'ws://a:1,ws://b:2', from: 'PARLIAMENT_GOD' })
    expect(lines).toContainEqual({ setting: 'name', value: null, from: 'default' })
  })

  test('reads the secret, and shows only the name of its file', async () => {
    writeFileSync('s', 'open sesame, please\n')
    writeFileSync('config.json', JSON.stringify({ 'secret-file': 's' }))
    const text = await printConfig(['--config', 'config.json'])
    expect(text).toContain('secret-file = s  (secret-file in config.json)\nsecret = ********  (s)\n')
    const json = await printConfig(['--json'], { PARLIAMENT_SECRET_FILE: 's' })
    expect(json).toContain('{"setting":"secret-file","value":"s","from":"PARLIAMENT_SECRET_FILE"}')
    expect(json).toContain('{"setting":"secret","value":"********","from":"s"}')
    expect(json).not.toContain('sesame')
  })
})
