import { accountCommands } from '../src/commands/account.ts'

const [add] = accountCommands
const prefixesIn = (...texts: string[]) => add?.settings.write?.read(texts)

test('prefixes are split only at commas, since the part before a space would reach more keys', () => {
  expect(prefixesIn('users/Ada Lovelace', 'a/, "b/",')).toEqual(['users/Ada Lovelace', 'a/', 'b/'])
})

test('only a star gives all keys', () => {
  expect([prefixesIn('*'), prefixesIn('none')]).toEqual([[''], []])
  for (const text of ['', ' ', ',', '""', 'billing/*']) expect(() => prefixesIn(text)).toThrow(RangeError)
})
