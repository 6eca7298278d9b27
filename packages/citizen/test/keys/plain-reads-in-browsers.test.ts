import { twoPrograms } from '../../../../testing/citizen/two-programs.js'
import { expectWarnings } from '../../../../testing/warnings.js'
import type { Tx } from '../../src/index.js'

jest.mock('@paxon/messenger', () => ({ ...jest.requireActual('@paxon/messenger'), asyncStorage: () => null }))

test('without a storage, a get before the first await loses no update to another client', async () => {
  const { island, ada, bob, soon, read } = await twoPrograms()
  // The write of the other client begins before the call, and passes after the get.
  island.delayMs = (from) => (from === 'bob' ? 20 : 0)
  const rival = bob.put('k', 'bob')
  const call = ada.atomically(async (tx) => {
    const { value } = await ada.get('k')
    await rival
    tx.put('k', `after ${value}`)
  })
  await soon(call)
  expect(await read('k')).toBe('after bob')
  expectWarnings('PAXON_PLAIN_READ')
})

test('a function that writes the key itself after an await does not conflict with itself', async () => {
  const { ada, soon } = await twoPrograms()
  const work = jest.fn(async (tx: Tx) => {
    await ada.get('k')
    await ada.put('k', 'busy')
    tx.put('k', 'done')
  })
  await soon(ada.atomically(work))
  expect(work).toHaveBeenCalledTimes(1)
  expectWarnings('PAXON_UNCHECKED_READ')
})
