import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { VALUE_BYTES_MAX } from '@paxon/law'
import * as fc from 'fast-check'
import { anyCharacter } from '../../../testing/property-tests.ts'
import { IMPORT_KEYS_MAX, ImportEntries } from '../src/importing/entries.ts'
import { type Format as AnyFormat, entriesIn, readEntries } from '../src/importing/read-entries.ts'

/** How `import` reads its files. */

type Format = Exclude<AnyFormat, 'yaml'>

const read = (text: string | Uint8Array, format: Format | null = null, prefix = '') => [
  ...entriesIn(typeof text === 'string' ? Buffer.from(text) : text, { format, prefix }),
]

const MEANT = [
  ['a/b', 'grün'],
  ['empty', ''],
  ['__proto__', ' two\nlines "#" '],
] as const
const base64 = (text: string) => Buffer.from(text).toString('base64')
const listed = MEANT.map(([key, value]) => ({ key, value, version: 17 }))
/** As etcdctl 3.4 prints them: without `value` where that is empty. */
const kvs = MEANT.map(([key, value]) => ({
  key: base64(key),
  create_revision: 2,
  mod_revision: 2,
  version: 1,
  value: base64(value) || undefined,
}))
const header = { cluster_id: 3018, member_id: 5679, revision: 4, raft_term: 2 }
const quoteNumbers = (_: string, value: unknown) => (typeof value === 'number' ? String(value) : value)
const FILES: readonly (readonly [string, Format, string])[] = [
  ['list --json', 'list', listed.map((entry) => `${JSON.stringify(entry)}\n`).join('')],
  ['list --json | jq', 'list', listed.map(({ key, value }) => JSON.stringify({ key, value }, null, 2)).join('\n')],
  ['list --json | jq --slurp', 'list', JSON.stringify(listed, null, 2)],
  ['an object', 'object', JSON.stringify(Object.fromEntries(MEANT), null, 2)],
  ['an env file', 'env', '# all\nexport a/b = grün # why\n\nempty=\n  __proto__=" two\nlines \\"#\\" " # why\n'],
  [
    'consul kv export',
    'consul',
    JSON.stringify(MEANT.map(([key, value]) => ({ key, flags: 0, value: base64(value) }))),
  ],
  ['etcdctl get -w json', 'etcd', JSON.stringify({ header, kvs, count: 3 })],
  ['etcdctl get -w json | jq --sort-keys', 'etcd', JSON.stringify({ count: 3, header, kvs }, null, 2)],
  ['a dump of etcd with a shortened header', 'etcd', JSON.stringify({ header: { revision: 4 }, kvs })],
  ['etcdctl get -w json | jq .kvs', 'etcd', JSON.stringify(kvs, null, 2)],
  ['etcdctl get -w json | jq .kvs[]', 'etcd', kvs.map((each) => JSON.stringify(each, null, 2)).join('\n')],
  ["etcd's HTTP interface", 'etcd', JSON.stringify({ header, kvs, count: 3 }, quoteNumbers)],
  [
    "Consul's HTTP interface",
    'consul',
    JSON.stringify(MEANT.map(([Key, value]) => ({ LockIndex: 0, Key, Flags: 0, Value: base64(value) || null }))),
  ],
]

test.each(FILES)('%s is read alike, however it was saved', (_, format, text) => {
  const windows = `\uFEFF${text.replaceAll('\n', '\r\n')}`
  const utf16 = () => Buffer.from(windows, 'utf16le')
  const saved = [
    text,
    text.trim(),
    `\n \n${text} \n\n`,
    text.replaceAll('\n', '\r'),
    windows,
    utf16(),
    utf16().swap16(),
  ]
  for (const each of saved) for (const given of [format, null]) expect(read(each, given)).toEqual(MEANT)
  expect(read(text, null, 'app/')).toEqual(MEANT.map(([key, value]) => [`app/${key}`, value]))
})

test('whatever list --json prints comes back as it was', async () => {
  const value = fc.oneof(fc.string({ unit: anyCharacter }), fc.constantFrom('C:\temp', '\ud800', '\0'))
  const entries = fc.uniqueArray(fc.tuple(fc.string({ unit: anyCharacter, minLength: 1 }), value), {
    minLength: 1,
    selector: ([key]) => key,
  })
  await fc.assert(
    fc.property(entries, (all) => {
      expect(read(all.map(([key, value]) => `${JSON.stringify({ key, value, version: 1 })}\n`).join(''))).toEqual(all)
    }),
  )
})

test.each([
  ['A=b=c', 'b=c'],
  ['A=#fff', '#fff'],
  ['A= # nothing', ''],
  ['A=http://x/#y  ', 'http://x/#y'],
  ['A=$HOME', '$HOME'],
  ["A=it's", "it's"],
  ['A=C:\\temp\\new', 'C:\\temp\\new'],
  ["A='C:\\temp\\'", 'C:\\temp\\'],
  ['A="C:\\\\temp\\\\new"', 'C:\\temp\\new'],
  ['A="C:\\Data"', 'C:\\Data'],
  ['A="1\\n\\t\\$2"', '1\n\t$2'],
  ['A=“blue”', 'blue'],
  ['A=`it\'s "#\\n`', 'it\'s "#\\n'],
  ['A=`one\r\nB=two` # why', 'one\nB=two'],
  ['\uFEFF\uFEFFEXPORT\tA = ""', ''],
])('in an env file, %j has the value %j', (text, value) => {
  expect(read(text)).toEqual([['A', value]])
})

test.each<[string, RegExp, Format?]>([
  ['A=1\r\nB=2\r\n\r\n A=hush', /"A" twice.*line 1, column 1.*line 4, column 2/],
  ['A=1\nhush\n', /line 2, column 1/],
  ['A=1\nB C=hush', /line 2, column 1/],
  ['=hush', /line 1, column 1/],
  ['A="hush\nB=2', /"A".*line 1, column 3/],
  ['A="hush\nB="2"', /"A".*line 1, column 3/],
  ['A="hush\\', /"A".*line 1, column 3/],
  ['A="C:\\hush\\new"', /path.*line 1, column 3/],
  ['{"a":"C:\\temp"}', /path.*line 1, column 6/],
  ['{"a":"hush",\n"a":"2"}', /"a" twice.*line 1, column 2.*line 2, column 1/],
  ['{"a":"1",\n"port":80}', /number.*"port".*line 2, column 8/],
  ['{"a":null}', /null.*"a".*column 6/],
  ['{"a":{"b":"hush"}}', /object.*"a".*column 6/],
  ['{"a":["hush"]}', /list.*"a".*column 6/],
  ['{"":"hush"}', /empty key.*column 2/],
  ['{"\\ud800":"hush"}', /surrogate.*column 2/],
  ['{"a":"hush" "b":""}', /comma.*column 13/],
  ['{"a" "hush"}', /colon.*column 6/],
  ['{"a":}', /value is missing.*column 6/],
  ["{'a':'hush'}", /quotation marks/],
  ['{"a":hush}', /column 6.*quotation marks/],
  ['{"a":"hush" # why\n}', /comment.*column 13/],
  ['{"items":[{"etag":"1","key":"a","value":"hush"}]}', /list.*"items".*--format list/],
  ['{"a":"\\hush"}', /backslash.*column 6/],
  ['{"a":"\thush"}', /control.*column 6/],
  ['{"a":"hush,\n"b":""}', /closing quotation mark.*column 6/],
  ['{"a":"hush"', /too early.*column 12/],
  ['{"a":"1"}\n{"b":"hush"}', /one object/],
  ['{"key":"a","value":"hush"}', /--format list.*--format object/],
  ['[{"key":"a","value":"hush"}]', /--format list.*--format consul/],
  ['["hush"]', /column 2/],
  ['[[]]', /column 2/],
  ['{"key":"a","version":1}', /"value".*line 1/],
  ['{"key":"a","value":"1","value":"hush","version":1}', /"value".*column 24/],
  ['{"key":"a","value":"1"}\n{"key":"a","value":"hush"}', /"a" twice.*line 1.*line 2/],
  ['{"key":"a","value":"1"}\n{"key":"b","value":2}', /number.*"b".*line 2, column 20/],
  ['{"key":"a","value":"1"}\n{"key":"b","value":"hush', /line 2, column 20/],
  ['{"key":"a","value":"1"}\nhush', /line 2, column 1/],
  ['{"key":"a","value":"1"}\n{"error":{"code":"STATE_GONE"}}', /"error".*line 2/],
  ['[{"key":"a","flags":0,"value":"MQ=="}', /too early/],
  ['[{"key":"a","flags":0,"value":"hush!"}]', /base64.*"a".*column 31/],
  ['[{"key":"a","flags":0,"value":"/w=="}]', /UTF-8.*"a".*column 31/],
  ['A=`hush\nB=2', /"A".*line 1, column 3/],
  ['{"kvs":[{"key":"YQ==","value":"MQ=="}],"more":true}', /part.*column 40.*--limit/],
  ['{"kvs":[{"key":"YQ=="}]}', /--keys-only/],
  ['{"kvs":[],"other":"hush"}', /"other".*--separator/],
  ['{"kvs":[{"key":"YQ==","value":"MQ=="}]', /too early/],
  ['[{"key":"a/b","mod_revision":2,"value":"hush"}]', /base64.*column 9.*--format list/],
  ['[{"key":"/w==","mod_revision":2,"value":"hush"}]', /UTF-8.*column 9/],
  ['{"key":"a","value":"1"}\n{"kvs":[{"key":"YQ==","value":"hush"}]}', /etcd.*line 2/],
  ['A=hush', /line 1, column 1/, 'object'],
  [' \n', /empty/],
  ['', /empty/, 'consul'],
])('%j is refused with its place, and without its values', (text, message, ...[format = null]) => {
  expect(() => read(text, format)).toThrow(RangeError)
  expect(() => read(text, format)).toThrow(message)
  expect(() => read(text, format)).not.toThrow(/hush/)
})

test('a text without keys is no fault where that is certainly meant', () => {
  expect([read('', 'list'), read('\n', 'env'), read('{}'), read('[]'), read('# nothing')]).toEqual(Array(5).fill([]))
})

test('a dump of etcd may have no keys, and only empty values where its format is given', () => {
  expect(read(JSON.stringify({ header }))).toEqual([])
  expect(read('{"kvs":[{"key":"YQ=="}]}', 'etcd')).toEqual([['a', '']])
})

describe('nested JSON', () => {
  const nested = (text: string) => [...entriesIn(Buffer.from(text), { format: null, prefix: 'app/', separator: '::' })]

  test('has its names joined, and its numbers kept as they are written', () => {
    const text = '{"kvs":["a",{"on":true}],"db":{"key":"k","value":1.10,"id":12345678901234567890},"":{"":""}}'
    expect(Object.fromEntries(nested(text))).toEqual({
      'app/kvs::0': 'a',
      'app/kvs::1::on': 'true',
      'app/db::key': 'k',
      'app/db::value': '1.10',
      'app/db::id': '12345678901234567890',
      'app/::': '',
    })
  })

  test.each<[string, string, RegExp]>([
    ['two equal keys', '{"a::b":"1",\n"a":{"b":"2"}}', /"a::b" twice.*line 1.*line 2, column 6/],
    ['a wrong bracket', '{"a":["1"}}', /closing bracket.*column 10/],
    ['a list around it', '[{"a":"1"}]', /one object/],
    ['too many levels', `{"a":${'['.repeat(100_000)}`, /32 levels/],
    ['a long name above many values', `{"${'n'.repeat(1_000)}":[${'1,'.repeat(200_000)}1]}`, /128 MiB/],
  ])('is refused with %s', (_, text, message) => {
    expect(() => nested(text)).toThrow(message)
  })
})

test('keys and values are checked against the limits of the store, with the prefix', () => {
  const key = 'ü'.repeat(512)
  expect(read(`${key}=${'v'.repeat(VALUE_BYTES_MAX)}`)).toHaveLength(1)
  expect(() => read(`${key}=v`, null, 'p')).toThrow(/1024.*line 1/)
  for (const value of ['v'.repeat(VALUE_BYTES_MAX + 1), `"${'v'.repeat(3 * VALUE_BYTES_MAX)}"`])
    expect(() => read(`A=1\nB=${value}`)).toThrow(/"B".*line 2.*1048576/)
  expect(() => read(`{"B":"${'\\ud800'.repeat(200_000)}"}`)).toThrow(/"B".*lone surrogate/)
})

test('an import has a limit on its keys', () => {
  const entries = new ImportEntries('', '')
  jest.spyOn(entries.all, 'size', 'get').mockReturnValue(IMPORT_KEYS_MAX)
  expect(() => entries.add('a', '', 0)).toThrow(`${IMPORT_KEYS_MAX}`)
})

describe('a .properties file', () => {
  test.each(['\n', '\r\n', '\r'])('with the line break %j is read as Java reads it', (lineBreak) => {
    const lines = String.raw`! a comment does not go on \
      hosts = a\:1,\
          #b:2
      gr\u00FC\
        n\ tea : "hot" # still the value
      path C:\\temp\\
      twice=1
      twice==2\t
      alone`
    expect(Object.fromEntries(read(`\uFEFF${lines.replaceAll('\n', lineBreak)}`, 'properties'))).toEqual({
      hosts: 'a:1,#b:2',
      'grün tea': '"hot" # still the value',
      path: 'C:\\temp\\',
      twice: '=2\t',
      alone: '',
    })
  })

  test.each(['latin1', 'utf8'] as const)('in %s is known by its name, unless a format is given', async (encoding) => {
    const folder = mkdtempSync(join(tmpdir(), 'import-'))
    const file = join(folder, 'App.PROPERTIES')
    try {
      writeFileSync(file, 'a=grün\\:', encoding)
      expect([...(await readEntries(file, { format: null, prefix: '' }))]).toEqual([['a', 'grün:']])
      writeFileSync(file, 'a=\\:')
      expect([...(await readEntries(file, { format: 'env', prefix: '' }))]).toEqual([['a', '\\:']])
    } finally {
      rmSync(folder, { recursive: true })
    }
  })

  test('may be several files that each begin with a byte order mark', () => {
    expect(Object.fromEntries(read('\uFEFFa=1\n\uFEFF# b\n\uFEFFc=3', 'properties'))).toEqual({ a: '1', c: '3' })
  })

  test('may end with a backslash', () => {
    for (const text of ['a=1\\', 'a=1\\\n']) expect(read(text, 'properties')).toEqual([['a', '1']])
  })

  test('with a broken escape is refused, with its line', () => {
    expect(() => read('a=1\nhome=C:\\users', 'properties')).toThrow(/\\u .*line 2/)
  })
})

test.each(['# keys\r\nJSON', '// keys\n\nJSON\n# end', '```json\nJSON\n```\n'])(
  'JSON lines are found in %j',
  (form) => {
    const lines = listed.map((entry) => JSON.stringify(entry)).join('\n')
    expect(read(form.replace('JSON', lines))).toEqual(MEANT)
  },
)

test('what only looks like a comment or like JSON stays as it is', () => {
  expect(read('# env\n[a]="1\n# 2"')).toEqual([['[a]', '1\n# 2']])
  expect(read('# json\n{"a":"\u2028# 2"}')).toEqual([['a', '\u2028# 2']])
})
