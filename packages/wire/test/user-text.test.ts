import { execFileSync } from 'node:child_process'
import {
  cleanText,
  commandLine,
  fileJson,
  fileText,
  hideCredentials,
  listOf,
  quoted,
  shellWord,
  showInvisible,
} from '../src/index.js'

const utf16 = (text: string) => Buffer.from(text, 'utf16le')

test.each(['alpha ', 'alpha\r\n', '"alpha"', "'alpha' ", '“alpha”', '\uFEFFalpha', '\u200Balpha\u00A0', '" alpha "'])(
  'a setting is read without what files and shells leave around it: %j',
  (given) => {
    expect(cleanText(given)).toBe('alpha')
  },
)

test('quotation marks within a setting belong to it', () => {
  expect(["it's", '"a" b', 'a "b"', '"'].map(cleanText)).toEqual(["it's", '"a" b', 'a "b"', '"'])
})

test.each(['alpha,beta', ' alpha , beta,, ', 'alpha beta', 'alpha\r\nbeta\r\n', '"alpha, beta"', '"alpha","beta"'])(
  'a list has its parts, however they are set apart: %j',
  (given) => {
    expect(listOf(given)).toEqual(['alpha', 'beta'])
  },
)

test('an address with white space in it stays one part, so that the error shows all of it', () => {
  expect(listOf('ws://al pha:1, ws://b:1')).toEqual(['ws://al pha:1', 'ws://b:1'])
})

test.each([
  ['UTF-8', Buffer.from('{"ü":1}')],
  ['UTF-8 with a byte order mark', Buffer.from('\uFEFF{"ü":1}')],
  ['UTF-16', utf16('\uFEFF{"ü":1}')],
  ['UTF-16, the other byte first', utf16('\uFEFF{"ü":1}').swap16()],
])('a file is read in %s', (_, bytes) => {
  expect(fileText(bytes)).toBe('{"ü":1}')
  expect(fileJson(bytes)).toEqual({ ü: 1 })
})

test.each([
  ['UTF-16 without a byte order mark', utf16('{"ü":1}'), 'line 1, column 2.*UTF-16'],
  ['the code page of Windows', Buffer.from('{\r\n"ü":1}', 'latin1'), 'line 2, column 2'],
])('a file in %s is refused, with the place', (_, bytes, place) => {
  expect(() => fileJson(bytes)).toThrow(new RegExp(`^is not text: .*${place}.*UTF-8`))
})

test('a file that is not JSON is refused with the line of the mistake', () => {
  expect(() => fileJson(Buffer.from('{\r\n  "a": 1,\r\n}\r\n'))).toThrow(/^is not JSON: .*line 3/)
})

test('errors show characters that cannot be seen, and no password', () => {
  expect(hideCredentials('ws://me:pw@alpha:1\r\n')).toBe('ws://********@alpha:1\\r\\n')
  expect(hideCredentials('a b\u00A0\u200B\uD83D🏛')).toBe('a b\\u{a0}\\u{200b}\\u{d83d}🏛')
})

test('a key with a mail address is quoted whole, and an address without its password', () => {
  expect(['users/ada@example.org', 'ada@example.org', 'me:p/w@alpha', 'a ws://me@alpha'].map(quoted)).toEqual([
    '"users/ada@example.org"',
    '"ada@example.org"',
    '"********@alpha"',
    '"a ws://********@alpha"',
  ])
})

test.each([
  ['sh', ['', "it's $HOME", '=ls', '~', '*', '`id`', 'a\nb', '-\t%s\\n"!\'', '\u001b[2J', 'grün\u00a0🏛', 'a\r']],
  ['bash', ['a\n\n', '\n']],
])('%s gets each word of a line as it was meant', (shell, words) => {
  const line = commandLine('undo', words, { at: ['a b', '-c'], prefix: true, all: false, dir: null })
  expect(showInvisible(line)).toBe(line)
  const got = execFileSync(shell, ['-c', `parliament() { printf '%s\\0' "$@"; }; ${line}`], { encoding: 'utf8' })
  const flags = ['--at', 'a b', '--at=-c', '--prefix']
  const expected = shell === 'sh' ? [...flags, '--', ...words] : [...words, ...flags]
  expect(got.split('\0')).toEqual(['undo', ...expected, ''])
})

test('what PowerShell would take for a list or a variable is quoted', () => {
  expect(['17-19,23', '@team', 'a@b'].map(shellWord)).toEqual(["'17-19,23'", "'@team'", 'a@b'])
})

test('a word of a command can be copied into a shell', () => {
  expect(['./island-2', './my island', "it's", '$HOME', ''].map(shellWord)).toEqual([
    './island-2',
    "'./my island'",
    "'it'\\''s'",
    "'$HOME'",
    "''",
  ])
})
