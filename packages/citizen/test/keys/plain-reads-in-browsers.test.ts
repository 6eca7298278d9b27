import { TRANSACTION_SIZE_MAX } from '@paxon/law'
import { twoPrograms } from '../../../../testing/citizen/two-programs.ts'
import type { Tx } from '../../src/index.ts'

jest.mock('@paxon/messenger', () => ({ ...jest.requireActual('@paxon/messenger'), asyncStorage: () => null }))

test.each(['before', 'after'])('without a storage, a get %s the first await loses no update', async (when) => {
  const { island, ada, bob, soon, pause, read } = await twoPrograms()
  const call = ada.atomically(async (tx) => {
    if (when === 'after') await pause(10)
    tx.put('k', `after ${(await ada.get('k').finally(() => pause(100))).value}`)
  })
  await island.pass(50)
  await soon(Promise.all([bob.put('k', 'bob'), call]))
  expect(await read('k')).toBe('after bob')
})

test.each([
  ['reads and writes its key', 0],
  ['reads the key of a full transaction', TRANSACTION_SIZE_MAX - 1],
])('other code of the page that %s causes another run, and no refusal', async (_, others) => {
  const { island, ada, soon, pause, read } = await twoPrograms()
  const work = jest.fn(async (tx: Tx) => {
    await pause(100)
    for (let i = 0; i < others; i++) tx.put(`${i}`, '')
    tx.put('k', 'done')
  })
  const call = ada.atomically(work)
  await island.pass(20)
  await soon(ada.get('k'))
  if (others === 0) await soon(ada.put('k', 'other'))
  await soon(call)
  expect([work.mock.calls.length, await read('k')]).toEqual([2, 'done'])
})
