import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { readEntries } from '../src/importing/read-entries.ts'

/** Files of settings: YAML, what has no value, and what `import` says about formats. */

const folder = mkdtempSync(join(tmpdir(), 'settings-'))
afterAll(() => rmSync(folder, { recursive: true }))

async function read(text: string | Buffer, name = 'app.YML', more = {}) {
  const notes: string[] = []
  writeFileSync(join(folder, name), text)
  const entries = await readEntries(join(folder, name), {
    format: null,
    prefix: '',
    onNote: (note) => notes.push(note),
    ...more,
  })
  return { keys: Object.fromEntries(entries), notes }
}

const YAML = `%YAML 1.1
---
base: &base {on: no, version: 1.10} # why
db:
  version: 0755
  <<: *base
  hosts: [grün, ~, "a\\tb", k: v]
text: |
  one
  two
none:
empty: {}
list: []
quoted: 'null'
tagged: !!str null
---
`

test('YAML is read as it was typed, however it was saved', async () => {
  for (const saved of [
    YAML,
    `\uFEFF${YAML.replaceAll('\n', '\r\n')}`,
    YAML.replaceAll('\n', '\r'),
    Buffer.from(`\uFEFF${YAML}`, 'utf16le'),
  ])
    expect(await read(saved)).toEqual({
      keys: {
        'base/on': 'no',
        'base/version': '1.10',
        'db/version': '0755',
        'db/on': 'no',
        'db/hosts/0': 'grün',
        'db/hosts/2': 'a\tb',
        'db/hosts/3/k': 'v',
        text: 'one\ntwo\n',
        quoted: 'null',
        tagged: 'null',
      },
      notes: [expect.stringMatching(/4 .*"db\/hosts\/1"/)],
    })
  expect((await read('a: {b: c}', 'app', { format: 'yaml', separator: '.' })).keys).toEqual({ 'a.b': 'c' })
})

test('nested JSON without a value is skipped with one note', async () => {
  expect(await read('{"a":{"b":null,"c":[],"d":{}},"e":1}', 'app.json', { separator: '/' })).toEqual({
    keys: { e: '1' },
    notes: [expect.stringContaining('3 ')],
  })
})

test.each([
  ['app', 'a=1', 'env'],
  ['app.yaml', '# why\na=1', 'env'],
  ['app.yaml', '{"key":"a","value":"1","version":2}', 'list'],
  ['app.toml', 'a = "1"', 'env'],
])('%s with %j is guessed to be %s', async (name, text, format) => {
  expect(await read(text, name)).toEqual({ keys: { a: '1' }, notes: [expect.stringContaining(`--format ${format}`)] })
})

test.each([
  ['{\n  a: {b: 1}\n}', { 'a/b': '1' }],
  ['{"a": {"b": 1}}', { 'a/b': '1' }],
  ['a: &a {b: 1}\nc:\n  !!merge <<: *a', { 'a/b': '1', 'c/b': '1' }],
  ['a: {"<<": 1}', { 'a/<<': '1' }],
])('%j is read as YAML', async (text, keys) => {
  expect(await read(text)).toEqual({ keys, notes: [] })
})

test.each([
  ['app.yaml', '# why\n---\na: 1\n---\n# none\n---\na: 3\nb: |\n  ---\n', {}, '---\n'],
  ['app.properties', 'a=1\r\n#---\r\nz=2\r\n#----\r\n!--- \r\na=3\r\nb=\\\r\n#---\r\n', { z: '2' }, '#---'],
])('--document chooses one of those in %s', async (name, text, second, b) => {
  const keysOf = async (document: number) => (await read(text, name, { documents: new Set([document]) })).keys
  expect([await keysOf(1), await keysOf(2), await keysOf(3)]).toEqual([{ a: '1' }, second, { a: '3', b }])
  await expect(keysOf(4)).rejects.toThrow(/no document 4.* 3/)
})

test('the documents of a properties file are read as one, with a note; other formats have none', async () => {
  const notes = [expect.stringContaining('--document')]
  expect(await read('a=1\n#---\na=2', 'app.properties')).toEqual({ keys: { a: '2' }, notes })
  await expect(read('a=1', 'app.env', { documents: new Set([1]) })).rejects.toThrow(/--document/)
})

test('quotation marks stay in a value of a properties file, with one warning', async () => {
  expect(await read('a="1"\nb="2"', 'app.properties')).toEqual({
    keys: { a: '"1"', b: '"2"' },
    notes: [expect.stringMatching(/quotation marks.*"a"/)],
  })
})

const choosing = (...numbers: number[]) => ({ documents: new Set(numbers) })
const PROFILE = 'spring.config.activate.on-profile'
const SHARED = 'time=5s\nhosts[0].name=a\nhosts[1].name=b\nports=1,2\ntags[0]=x\n'
const PROFILES = `#---\n${PROFILE}=dev\nfake=true\n#---\n${PROFILE}=prod\nhosts[0].ip=c\nports[0]=3\ntags=\n`

test('later documents are laid over earlier ones, where a list replaces a list', async () => {
  const notes = [expect.stringMatching(/left out document 2 of 3$/)]
  expect(await read(SHARED + PROFILES, 'app.properties', choosing(1, 3))).toEqual({
    keys: { time: '5s', [PROFILE]: 'prod', 'hosts[0].ip': 'c', 'ports[0]': '3', tags: '' },
    notes,
  })
  const yaml =
    'db: {a: 1, b: 2}\nl: [{x: 1, y: [2]}, 3]\nm: [1]\nn: 1\n---\nz: 1\n---\ndb: {b: 3}\nl: [{y: [4]}]\nm: []\nn:'
  expect(await read(yaml, 'app.yaml', choosing(1, 3))).toEqual({
    keys: { 'db/a': '1', 'db/b': '3', 'l/0/y/0': '4' },
    notes: [...notes, expect.stringContaining('skipped')],
  })
})

test.each([
  ['app.properties', SHARED + PROFILES],
  ['app.yaml', 'a: 1\n---\nspring.profiles: dev\n---\nspring: {config.activate: {on-profile: [prod]}}'],
])('a profile alone of %s is read with a note on the shared settings', async (name, text) => {
  expect((await read(text, name, choosing(3))).notes).toEqual([expect.stringMatching(/1, 2 of 3.*--document '1,3' /)])
})

describe.each([
  ['db: {url: test}', 'db.url: real', /"db\/url".*"db\.url"/],
  ['db.pool: {size: 1}', 'db: {pool.size: ~}', /"db\.pool\/size".*"db\/pool\.size"/],
  ['db.hosts: [a, b]', 'db: {hosts: [c]}', /"db\.hosts".*"db\/hosts"/],
])('%s beneath %s, which spells that name otherwise,', (shared, layer, names) => {
  test('is refused for a profile, since the shared value would stay', async () => {
    const text = `${shared}\n---\n${layer}\n${PROFILE}: prod`
    await expect(read(text, 'app.yaml', choosing(1, 2))).rejects.toThrow(new RegExp(`${names.source}.*line 3.*alike`))
    expect((await read(text, 'app.yaml', { ...choosing(1, 2), separator: '.' })).notes.join()).not.toContain('alike')
  })

  test('is a warning without a profile, and nothing within one document', async () => {
    const layers = await read(`${shared}\n---\n${layer}\n---\n${PROFILE}: dev`, 'app.yaml', choosing(1, 2))
    expect(layers.notes).toContainEqual(expect.stringMatching(names))
    expect((await read(`${shared}\n${layer}\n${PROFILE}: a`, 'app.yaml', choosing(1))).notes.join()).not.toContain(
      'alike',
    )
  })
})

test.each(['', '~', '[]', '{}'])('a profile may fill the empty setting %j by another spelling', async (empty) => {
  const text = `db:\n  password: ${empty}\n---\ndb.password: real\n${PROFILE}: prod`
  expect((await read(text, 'app.yaml', choosing(1, 2))).keys).toMatchObject({ 'db.password': 'real' })
})

test('two profiles may name themselves in different ways', async () => {
  const text = `${PROFILE}: prod\n---\nspring: {config: {activate: {on-profile: eu}}}`
  expect((await read(text, 'app.yaml', choosing(1, 2))).notes).toEqual([])
})

test('an import does not mix profiles unasked', async () => {
  await expect(read(SHARED + PROFILES, 'app.properties')).rejects.toThrow(/2, 3.*--document '1,3'$/)
  expect((await read('a=1\n#---\nb=2', 'app.properties')).keys).toEqual({ a: '1', b: '2' })
})

test.each([
  ['# Shop\r\n#---\r\na=1\r\n#---\r\nb=2\r\n#---\r\nc=3', 3, 2],
  ['a=1\n# dev\n#---\nb=2', 1, 3],
  ['a=1\n#---\n\n# dev\nb=2', 2, 2],
  ['#---\na=1\n#---\nb=2', 2, 1],
  ['a=1\n#---\n#---\nb=2', 2, 2],
])('in %j, Spring has another document %d, because of line %d', async (text, number, line) => {
  await expect(read(text, 'app.properties', choosing(number))).rejects.toThrow(`line ${line}`)
})

test.each(['a=1\n# why\n\n#---\nb=2', 'a=1\n! why\n#---\nb=2', 'a=1\n#---\nb=2\n#---\nc=3\n# why\n#---\nd=4'])(
  'in %j, Spring has the same document 2',
  async (text) => {
    expect((await read(text, 'app.properties', choosing(2))).keys).toEqual({ b: '2' })
  },
)

const doubling = (first: string, next: (alias: string) => string) =>
  Array.from({ length: 28 }, (_, i) => `a${i}: &a${i} ${i === 0 ? first : next(`*a${i - 1}`)}`).join('\n')

test.each<[RegExp, string, string?]>([
  [/"a" twice.*line 2/, 'a: {b: hush}\na: {c: hush}'],
  [/"<<" twice.*line 2/, '<<: {a: hush}\n<<: {a: hush}'],
  [/tag/, 'a: !!merge hush'],
  [/tab.*line 2/, 'a:\n\tb: hush'],
  [/invisible.*line 2/, 'a:\n\u00a0\u00a0b: hush'],
  [/second document.*line 3.*--document/, 'a: 1\n---\nb: hush'],
  [/Markdown/, '```yaml\na: hush\n```'],
  [/no-break/, 'a:\u00a0hush\nb: 1'],
  [/no mapping/, '- hush'],
  [/tag/, 'a: !hush'],
  [/anchor/, 'a: *hush'],
  [/quotation/, 'a: {{ hush }}'],
  [/merges/, '<<: hush'],
  [/32 levels/, 'a: &a [*a]'],
  [/32 levels/, `a: ${'['.repeat(100_000)}`],
  [/aliases/, doubling('{}', (alias) => `{<<: [${alias}, ${alias}]}`)],
  [/128 MiB/, doubling('x'.repeat(100_000), (alias) => `[${alias}, ${alias}]`)],
  [/1 MiB/, `a: ${'x'.repeat(2 ** 20)}`],
  [/--format yaml/, '# why\na: hush', 'app'],
  [/TOML, which/, '[db]\na = "hush"', 'app.toml'],
  [/TOML or INI/, 'a = 1\r\n[db]\r\nb = "hush"', 'app'],
  [/XML/, '<a>hush</a>', 'app'],
])('a file is refused with %s, and without its values', async (message, text, ...[name]) => {
  const error = await read(text, name).catch((thrown) => thrown)
  expect(error).toMatchObject({ code: 'USAGE', message: expect.stringMatching(message) })
  expect(error.message).not.toContain('hush')
})

describe('JSON with comments', () => {
  const BODY = `{ /* "a": "no", // nor this */
  "url": "https://example.org/*a*/", // it's a "link
  "quote": "\\"//\\\\", /** 🏛
# // */ "db": { "port": /**/ 5432 }
}// end`
  const KEYS = { url: 'https://example.org/*a*/', quote: '"//\\', 'db/port': '5432' }

  test.each(['', '/*\n * Say "a=b".\n// */\n', '// a=b\n', '# a "title\n', '/*/ a */'])(
    'is read after %j',
    async (head) => {
      const windows = `\uFEFF${(head + BODY).replaceAll('\n', '\r\n')}`
      for (const saved of [head + BODY, windows, Buffer.from(windows, 'utf16le'), (head + BODY).replaceAll('\n', '\r')])
        expect((await read(saved, 'settings.json', { separator: '/' })).keys).toEqual(KEYS)
    },
  )

  test('is guessed, in each format', async () => {
    expect(await read('/* why */\n{"a":"1"} // so', 'a.jsonc')).toEqual({
      keys: { a: '1' },
      notes: ['guessed --format object'],
    })
    expect((await read('/* why */ [{"key":"a", /* so */ "flags":0,"value":"MQ=="}]', 'a')).keys).toEqual({ a: '1' })
  })

  test.each<[string, object, string?]>([
    ['{"a":"1",\n// "b":"2"\n}', { a: '1' }],
    ['{"a":",}","b":"\\",]" /* , */ , /* } */ }', { a: ',}', b: '",]' }],
    ['{"a":[1,[true,],],"b":{"c":"2",},}', { 'a/0': '1', 'a/1/0': 'true', 'b/c': '2' }, '/'],
    ['[{"key":"a","flags":0,"value":"MQ==",},]', { a: '1' }],
    ['A=[1,]', { A: '[1,]' }],
  ])('%j is read with its trailing commas', async (text, keys, ...[separator = null]) => {
    expect((await read(text, 'a', { separator })).keys).toEqual(keys)
  })

  test('a YAML file with a trailing comma is still read as YAML', async () => {
    expect((await read('{"key":"a","value":"b","version":1,}')).keys).toEqual({ key: 'a', value: 'b', version: '1' })
  })

  test.each([
    ['/* why\n */ {"a": /* so */ {"b":"1"}}', /object for "a" in line 2, column 20.*--separator/],
    ['{"a":"1",\n"b":{"c":"2",},}', /object for "b" in line 2, column 5/],
    ['{ /* "a":"1" */ ,}', /line 1, column 17/],
    ['[,]', /line 1, column 2/],
    ['{"a":"1",,}', /line 1, column 10/],
    ['{"a":"1"},', /one object only/],
    ['{"a":"1",', /ends too early/],
    ['{"a":"1"}\n/* why', /comment without an end in line 2, column 1/],
    ['/* why\n{"a":"1"}', /comment without an end in line 1, column 1/],
    ['//host/:_auth=x\nbroken /* line', /NAME=value in line 2/],
  ])('%j is refused with the place of its mistake', async (text, message) => {
    await expect(read(text, 'a.json')).rejects.toThrow(message)
  })

  test.each([
    ['//host/:_auth=x', '.npmrc', { '//host/:_auth': 'x' }],
    ['/*a=1*/{"b":"2"}', 'a.json', { '/*a': '1*/{"b":"2"}' }],
    ['{"a": "1", //b: "2",\n "c": "3"}', 'a.yaml', { a: '1', '//b': '2', c: '3' }],
  ])('%j in %s has no comment', async (text, name, keys) => {
    expect((await read(text, name)).keys).toEqual(keys)
  })
})

describe('a reference in an env file', () => {
  const REFERENCE = ['$', '{HUSH}'].join('')
  const notesOn = async (text: string) => (await read(text.replaceAll('REF', REFERENCE), '.env')).notes

  test.each(['A=x://REF@REF', 'A="a\nREF"', 'A=`REF`', 'A="\\\\REF"', 'A=\\REF/REF', `A=${'$'}{HUSH:-x}`])(
    '%j is named once, without its value',
    async (line) => {
      const notes = await notesOn(`B=1\n${line}`)
      expect(notes).toEqual([expect.stringMatching(/^warning: .*"A"/)])
      expect(notes[0]).not.toContain('HUSH')
    },
  )

  test.each(["A='REF'", 'A=‘REF’', 'A="\\REF"', 'A=\\REF', 'A=$REF', 'A=5$ # REF', '# A=REF\nA="" # REF', 'A=$B{c}'])(
    '%j is none',
    async (line) => expect(await notesOn(line)).toEqual([]),
  )

  test('several cause one warning, and are stored as they are', async () => {
    expect(await read(`A=${REFERENCE}\nB="${REFERENCE}"\nC=${REFERENCE}`, '.env')).toEqual({
      keys: { A: REFERENCE, B: REFERENCE, C: REFERENCE },
      notes: [expect.stringMatching(/"A" and of 2 other keys/)],
    })
  })
})
