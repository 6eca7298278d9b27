import { clientWord } from '../src/clients/clients.ts'
import { quoted } from '../src/error-codes.ts'

test.each(['', 'x'])('a long name or argument that begins with "%s" is cut between characters', (start) => {
  const text = start + '😀'.repeat(100)
  expect(clientWord(text)).toMatch(/^x?😀+…$/u)
  expect(quoted(text)).toMatch(/^"x?😀+…"$/u)
})

test('a name of the greatest length is kept, and one more character is marked as cut', () => {
  const name = 'n'.repeat(80)
  expect([clientWord(name), clientWord(`${name}😀`)]).toEqual([name, `${name.slice(1)}…`])
})
