import { ownBytesJson, withoutControls } from '../src/index.ts'

const range = (from: number, to: number) => Array.from({ length: to - from + 1 }, (_, at) => from + at)
const BIDIRECTIONAL = [0x61c, 0x200e, 0x200f, ...range(0x202a, 0x202e), ...range(0x2066, 0x2069)]
const INVISIBLE = [0xad, 0x34f, ...range(0x200b, 0x200d), 0x2060, 0x3164, 0xfe0f, 0xfeff, 0xe0041, 0xe0100]

test('characters that turn a text around or cannot be seen are escaped, and JSON stays the same value', () => {
  for (const code of [0x1b, 0x9b, 0x2028, 0xd83d, 0xde00, ...BIDIRECTIONAL, ...INVISIBLE]) {
    const text = `a${String.fromCodePoint(code)}b`
    expect(withoutControls(text)).toMatch(/^a(?:\\u[0-9a-f]{4}){1,2}b$/)
    expect(JSON.parse(withoutControls(JSON.stringify(text)))).toBe(text)
  }
  expect(withoutControls('é\u202eé\u200d\u200dé')).toBe('é\\u202eé\\u200d\\u200dé')
})

test.each(['שלום', 'می\u200cخواهم', '👩\u200d💻', '❤\ufe0f\u200d🔥', 'e\u0301'])('%s stays as it is', (text) => {
  expect(withoutControls(text)).toBe(text)
})

test('for programs, bytes with such characters are still a text', () => {
  expect(ownBytesJson(Buffer.from('a\u202e\n')).text).toBe('a\u202e\n')
  expect(ownBytesJson(Buffer.from('a\u001b')).text).toBeUndefined()
})

test('tags and selectors that are part of no emoji are escaped', () => {
  expect(withoutControls('1\uFE0F🏴\u{E0068}\u{E007F}')).toBe('1\\ufe0f🏴\\udb40\\udc68\\udb40\\udc7f')
})
