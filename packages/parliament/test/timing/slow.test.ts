import { askAndReadNothing } from '../processes/slow-reader.js'

test('a citizen that asks for GiBs and reads nothing delays no other by a second of work', async () => {
  expect(await askAndReadNothing()).toBeLessThan(1_000)
})
