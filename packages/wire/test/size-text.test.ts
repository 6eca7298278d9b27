import { sizeText } from '../src/amount-texts.ts'

test.each([
  [0, '0 B'],
  [1_023, '1023 B'],
  [1_536, '1.5 KiB'],
  [20 * 2 ** 10, '20 KiB'],
  [2 ** 20, '1 MiB'],
  [2 * 2 ** 20 - 1, '1.9 MiB'],
  [1_100 * 2 ** 10, '1100 KiB'],
  [1_100 * 2 ** 20, '1100 MiB'],
  [1_536 * 2 ** 20, '1.5 GiB'],
  [2 ** 41, '2048 GiB'],
])('%d bytes are shown as %s', (bytes, text) => {
  expect(sizeText(bytes)).toBe(text)
})
