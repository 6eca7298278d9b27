import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import * as fc from 'fast-check'
import { temporaryFolder } from '../../../testing/folder.ts'
import { anyCharacter } from '../../../testing/property-tests.ts'
import { god } from '../src/commands/god.ts'
import { run } from '../src/index.ts'
import { inputJson } from '../src/input/json-input.ts'
import { resolveSettings } from '../src/input/settings.ts'
import { variableWarnings } from '../src/settings/variables.ts'

// What people write into variables, config files and stdin is used, or a message says why not. No command here gets as
// far as a connection.

const TOKEN = 'Sesame0123456789abcdef'
const [here, env] = [process.cwd(), process.env]
const folder = temporaryFolder()
beforeAll(() => process.chdir(folder))
afterAll(() => {
  process.chdir(here)
})

interface Given {
  readonly variables?: Readonly<Record<string, string>>
  readonly config?: string | Buffer
  readonly stdin?: string | Buffer
}

async function parliament(line: string, { variables = {}, config, stdin = '' }: Given = {}) {
  const printed = { stdout: '', stderr: '' }
  for (const name of ['stdout', 'stderr'] as const)
    jest.spyOn(process[name], 'write').mockImplementation((text) => {
      printed[name] += String(text)
      return true
    })
  jest.spyOn(process, 'stdin', 'get').mockReturnValue(Readable.from([Buffer.from(stdin)]) as typeof process.stdin)
  if (config !== undefined) writeFileSync('c.json', config)
  process.env = { ...variables }
  try {
    const code = await run([...line.split(' '), ...(config === undefined ? [] : ['--config', 'c.json'])])
    return { code, ...printed }
  } finally {
    process.env = env
    jest.restoreAllMocks()
  }
}

const SHOW = 'priest --print-config'
const TRANSACT = 'decree transact --at ws://127.0.0.1:1'
const refused = (why: RegExp, code = 2) => ({ code, stdout: '', stderr: expect.stringMatching(why) })

describe('a secret in the place of its file', () => {
  const SECRETS = [TOKEN, `/${TOKEN}/x+y==`, `${TOKEN}\n${TOKEN}`, `$${TOKEN}`, `~${TOKEN}`, TOKEN.repeat(20)]
  beforeAll(() => writeFileSync('secret', 'a secret that is long enough'))
  const PRIEST = 'priest --name alpha --listen 127.0.0.1:0 --god ws://127.0.0.1:1'

  test.each([
    ['token', 'secret-file'],
    [SHOW, 'secret-file'],
    [SHOW, 'accept-secrets'],
    [SHOW, 'rights'],
    [SHOW, 'tls-key'],
    [`${PRIEST} --secret-file secret`, 'accept-secrets'],
    [`${SHOW} --secret-file secret`, 'rights'],
    [`${PRIEST} --tls-cert secret`, 'tls-key'],
    [`${PRIEST} --tls-key secret`, 'tls-cert'],
    ['status --at ws://127.0.0.1:1', 'tls-ca'],
    ['god --listen 127.0.0.1:0', 'secret-file'],
    ['up', 'secret-file'],
  ])('is not shown by "%s" for %s, as a flag, a variable or in a config file', async (line, name) => {
    for (const secret of SECRETS) {
      const variables = { [`PARLIAMENT_${name.toUpperCase().replace('-', '_')}`]: secret }
      for (const { code, stdout, stderr } of [
        await parliament(`${line} --${name} ${secret}`),
        await parliament(line, { variables }),
        await parliament(line, { config: JSON.stringify({ [name]: secret }) }),
      ]) {
        expect(`${stdout}${stderr}`).not.toContain('Sesame')
        if (!line.startsWith(SHOW)) expect(code).toBe(2)
      }
    }
  })

  test.each(['nosuch', './nosuch/a-long-name.secret', join(folder, 'a/b')])('is not suspected in %s', async (path) => {
    expect((await parliament(`token --secret-file ${path}`)).stderr).toContain(`${path} cannot be read (ENOENT)`)
  })
})

describe('a variable that no command reads', () => {
  test.each([
    ['PARLIAMENT_SECRET', 'PARLIAMENT_SECRET_FILE'],
    ['PARLIAMENT_LOGLEVEL', 'PARLIAMENT_LOG_LEVEL'],
    ['PARLIAMENT_CHAMBRE_TOKEN', 'PARLIAMENT_CHAMBER_TOKEN'],
    ['PARLIAMENT_URLS', 'PARLIAMENT_AT'],
    ['parliament_dir', 'PARLIAMENT_DIR'],
    ['PARLIAMENT_LOG_FILE', '--log-file'],
    ['PARLIAMENT_PORT', '--help'],
  ])('such as %s causes one warning, which names %s and not the value', async (name, meant) => {
    const { code, stderr } = await parliament(SHOW, { variables: { [name]: TOKEN } })
    expect(code).toBe(0)
    expect(stderr).toMatch(new RegExp(`^parliament: warning: ${name} .* ${meant}\\b.*\n$`))
    expect(stderr).not.toContain(TOKEN)
  })

  test('causes none if it is empty, or if Kubernetes has set it for a service', async () => {
    const services = ['PARLIAMENT', 'PARLIAMENT_GOD'].flatMap((service) => [
      ...['SERVICE_HOST', 'SERVICE_PORT', 'SERVICE_PORT_WS'].map((name) => [`${service}_${name}`, '1']),
      ...['', '_PROTO', '_PORT', '_ADDR'].map((name) => [`${service}_PORT_4701_TCP${name}`, '1']),
      [`${service}_PORT`, 'tcp://127.0.0.1:4701'],
    ])
    const variables = { ...Object.fromEntries(services), PARLIAMENT_SECRET: '' }
    expect(await parliament(SHOW, { variables })).toMatchObject({ code: 0, stderr: '' })
  })

  test('is none that a command declares, or sets for the program that it runs', async () => {
    const sources = join(__dirname, '../src')
    const names = readdirSync(sources, { recursive: true, encoding: 'utf8' })
      .filter((path) => path.endsWith('.ts'))
      .flatMap((path) => readFileSync(join(sources, path), 'utf8').match(/\bPARLIAMENT_\w+/g) ?? [])
    expect(names).toEqual(expect.arrayContaining(['PARLIAMENT_CHAMBER', 'PARLIAMENT_TOKEN', 'PARLIAMENT_DECREE']))
    expect(await variableWarnings(Object.fromEntries(names.map((name) => [name, '1'])), {})).toEqual([])
  })
})

describe('the chamber', () => {
  test.each(['"%"', "'%' ", '%\r'])('takes its address and its token in the form %j', (form) => {
    const origin = 'http://127.0.0.1:4700'
    const env = { PARLIAMENT_CHAMBER: form.replace('%', origin), PARLIAMENT_CHAMBER_TOKEN: form.replace('%', TOKEN) }
    const { values } = resolveSettings(god.settings, { flags: {}, env, config: null })
    expect(values).toMatchObject({ chamber: origin, 'chamber-token': TOKEN })
  })

  test.each<[string, Given, RegExp]>([
    ['god', { variables: { PARLIAMENT_CHAMBER_TOKEN: `${TOKEN}!` } }, /PARLIAMENT_CHAMBER_TOKEN .*16/],
    ['god', { variables: { PARLIAMENT_CHAMBER: `http://127.0.0.1:4700/#token=${TOKEN}` } }, /PARLIAMENT_CHAMBER /],
    [`god --chamber-token ${TOKEN} --chamber-token ${TOKEN}`, {}, /--chamber-token .*once/],
    ['god', { config: `{"chamber-token":${TOKEN}}` }, /line 1, column 18/],
    ['god', { config: `{"chamber-token":["${TOKEN}","${TOKEN}"]}` }, /chamber-token in c\.json .*once/],
    ['god', { config: '{"chamber-token":12345678901234567891}' }, /chamber-token in c\.json is not a string/],
  ])('has a token that no error shows: %s %j', async (line, given, why) => {
    const result = await parliament(line, given)
    expect(result).toEqual(refused(why))
    expect(result.stderr).not.toMatch(/Sesame|12345/)
  })
})

describe('a config file', () => {
  test('may have the settings of other commands, also of those in a group', async () => {
    const config = '{"name":"alpha","found":"alpha","ttl":"5s","if-absent":true}'
    expect(await parliament(SHOW, { config })).toEqual({
      code: 0,
      stdout: expect.stringContaining('name = alpha  (name in c.json)'),
      stderr: '',
    })
  })

  test.each([
    ['{"lisen":"a"}', /"lisen" in c\.json .*"listen"/],
    ['{"--listen":"a"}', /"--listen" in c\.json .*"listen"/],
    ['{"secretFile":"a"}', /"secretFile" in c\.json .*"secret-file"/],
    ['{"xyzzy":"a"}', /"xyzzy" in c\.json .*name, god, /],
    ['[]', /c\.json is not a JSON object/],
    ['{"dir":"data\\new"}', /dir in c\.json .*control character/],
    ['{"log-file":"\\temp"}', /log-file in c\.json .*control character/],
  ])('such as %s is refused', async (config, why) => {
    expect(await parliament(SHOW, { config })).toEqual(refused(why))
  })

  test('that is missing, or has no end, is refused', async () => {
    expect(await parliament(`${SHOW} --config none.json`)).toEqual(refused(/none\.json cannot be read/))
    expect(await parliament(`${SHOW} --config /dev/zero`)).toEqual(refused(/more than 65536 bytes/))
  })

  test('is read as editors save it, and with any path that exists', async () => {
    mkdirSync('a\tb')
    const text = '{"dir":"a\\tb","law":"C:\\\\temp\\\\new\\n"}'
    for (const config of [text, `\uFEFF${text}\r\n`, Buffer.from(`\uFEFF${text}\r\n`, 'utf16le')])
      expect((await parliament(SHOW, { config })).stdout).toMatch(/^dir = a\tb .*^law = C:\\temp\\new {2}/ms)
  })
})

test.each<[string | Buffer, RegExp]>([
  ['', /is empty/],
  ['\uFEFF\r\n', /is empty/],
  ['{"a":1,\r\n "\\u0061":2}', /"a" twice, in line 1, column 2 and in line 2, column 2/],
  ['{"a":[{"b":1},{"b":1,"c":{"b":1},"b":2}]}', /"b" twice, in line 1, column 16 and in line 1, column 34/],
  ['{"a":"C:\\temp\\new"}', /control character in line 1, column 6/],
  ['{"a":"C:\\Users"}', /backslash .*line 1, column 6/],
  ['{\n  // a\n}', /comment in line 2, column 3/],
  ['{"a":1 /* a */}', /comment in line 1, column 8/],
  ['# a\n{}', /comment in line 1, column 1/],
  ['{\n"a":1,\n}', /trailing comma in line 2, column 6/],
  ['{"a":[1,]}', /trailing comma in line 1, column 8/],
  ['{"a":}', /value is missing in line 1, column 6/],
  ['{"a":1\n"b":2}', /comma .*line 2, column 1/],
  ['{"a" 1}', /colon .*line 1, column 6/],
  ['{"a":"b\n}', /closing quotation mark .*line 1, column 6/],
  ['{"a":"b\tc"}', /control character .*line 1, column 6/],
  ["{'a':1}", /line 1, column 2: .*double quotation/],
  ['{"a":1\n', /ends too early in line 1, column 7/],
  ['{}\n{}', /after its end in line 2, column 1/],
  ['['.repeat(100), /32 levels in line 1, column 33/],
  [Buffer.from('{"a":1}', 'utf16le'), /line 1, column 2.*UTF-16/],
  [Buffer.from('{\n"a":"b\0c\0"}'), /line 2, column 7.*UTF-16/],
])('a config file or a transaction with %j is refused, with the cause and the place', async (text, why) => {
  expect(await parliament(SHOW, { config: text })).toEqual(refused(new RegExp(`c\\.json .*${why.source}`)))
  expect(await parliament(TRANSACT, { stdin: text })).toEqual(refused(new RegExp(`stdin .*${why.source}`)))
})

test('what a program writes as JSON is read as JSON.parse reads it', async () => {
  const texts = ['a:\nb: 1', 'A:\n  b', 'C:\\temp\nD:\\new', '// a,]']
  await fc.assert(
    fc.property(fc.oneof(fc.jsonValue({ maxDepth: 5, stringUnit: anyCharacter }), fc.constant(texts)), (value) => {
      const text = JSON.stringify(value, null, '\t')
      expect(inputJson(Buffer.from(text))).toEqual(JSON.parse(text))
    }),
  )
  expect(inputJson(Buffer.from('"Q:\\u000awhy"'))).toBe('Q:\nwhy')
})

test('a step without a value is named', async () => {
  const stdin = '{"then":[{"get":"x"},{"put":"x"}]}'
  expect(await parliament(TRANSACT, { stdin })).toEqual(refused(/then\[1\] .*no "value"/, 1))
})

test('a value in UTF-16 is refused as that', async () => {
  const stdin = Buffer.from('\uFEFFblue', 'utf16le')
  expect(await parliament('put x - --at ws://127.0.0.1:1', { stdin })).toEqual(refused(/stdin .*UTF-16/))
})
