import { askAndReadNothing } from './slow-reader.js'

test('a citizen that asks for GiBs and reads nothing costs a priest little memory, and stalls nobody', async () => {
  await askAndReadNothing()
})
