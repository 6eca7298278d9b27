import { cleanText, fileJson, fileText, hideCredentials, listOf, quoted } from '../../src/index.ts'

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
