import { VALUE_BYTES_MAX } from '@paxon/law'
import fc from 'fast-check'
import { Entries, IMPORT_KEYS_MAX } from '../src/importing/entries.js'
import { entriesIn, type Format } from '../src/importing/read-entries.js'

/** How `import` reads its files. */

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

test('whatever list --json prints comes back as it was', () => {
  const value = fc.oneof(fc.string({ unit: 'binary' }), fc.constantFrom('C:\temp', '\ud800', '\0'))
  const entries = fc.uniqueArray(fc.tuple(fc.string({ unit: 'binary', minLength: 1 }), value), {
    minLength: 1,
    selector: ([key]) => key,
  })
  fc.assert(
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
  ['{"a":"hush",}', /comma.*column 12/],
  ['{"a":"hush" "b":""}', /comma.*column 13/],
  ['{"a" "hush"}', /colon.*column 6/],
  ['{"a":}', /value is missing.*column 6/],
  ["{'a':'hush'}", /quotation marks/],
  ['{"a":hush}', /column 6.*quotation marks/],
  ['{// why\n"a":"hush"}', /comment.*column 2/],
  ['{"a":"\\hush"}', /backslash.*column 6/],
  ['{"a":"\thush"}', /control.*column 6/],
  ['{"a":"hush,\n"b":""}', /closing quotation mark.*column 6/],
  ['[{"key":"a","flags":0,"value":""},]', /trailing comma.*column 34/],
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

test('keys and values are checked against the limits of the store, with the prefix', () => {
  const key = 'ü'.repeat(512)
  expect(read(`${key}=${'v'.repeat(VALUE_BYTES_MAX)}`)).toHaveLength(1)
  expect(() => read(`${key}=v`, null, 'p')).toThrow(/1024.*line 1/)
  for (const value of [
    'v'.repeat(VALUE_BYTES_MAX + 1),
    `"${'v'.repeat(3 * VALUE_BYTES_MAX)}"`,
    '\u0001'.repeat(200_000),
  ])
    expect(() => read(`A=1\nB=${value}`)).toThrow(/"B".*line 2.*1048576/)
})

test('an import has a limit on its keys', () => {
  const entries = new Entries('', '')
  jest.spyOn(entries.all, 'size', 'get').mockReturnValue(IMPORT_KEYS_MAX)
  expect(() => entries.add('a', '', 0)).toThrow(`${IMPORT_KEYS_MAX}`)
})
