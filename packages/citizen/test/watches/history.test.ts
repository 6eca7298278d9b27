import { cursorOf } from '@paxon/wire'
import { failure, said } from '../../../../testing/citizen/citizen.ts'
import { collect, setUp } from '../../../../testing/citizen/past-states.ts'

/** Readings of the history at a real priest in memory. */

test('the history of a new parliament is empty, and leaves no watch open', async () => {
  const { alpha, citizen, soon } = await setUp({})
  const history = citizen.history({ prefix: '' })
  expect(await soon(history.reach())).toMatchObject({ from: 1, since: null })
  expect(await soon(collect(history))).toEqual([])
  expect(await alpha.priest.metrics()).toMatch(/^paxon_watches 0$/m)
})

test('the history goes on after the cursor of a consumer, also one with a count', async () => {
  const { island, citizen, soon } = await setUp({})
  await soon(citizen.put('k', '1'))
  const { decree } = await soon(citizen.transact({ then: ['a', 'b', 'c'].map((put) => ({ put, value: '1' })) }))
  await soon(citizen.put('d', '1'))
  const { parliament = null } = await soon(citizen.status())
  const cursor = cursorOf(parliament, decree - 1)
  const keys = async (after: string) =>
    (await collect(citizen.history({ prefix: '' }, { after }))).map(({ key }) => key)
  const read = (after: string) => failure(island, keys(after))
  expect(await read(cursor)).toEqual(['a', 'b', 'c', 'd'])
  expect(await read(`${cursor}+2`)).toEqual(['c', 'd'])
  expect(await read(`\uFEFF"${cursor}+9"\r\n`)).toEqual(['d'])
  expect(await read(`${cursorOf(parliament, decree - 2)}+1`)).toEqual(['a', 'b', 'c', 'd'])
  expect(await read(cursorOf('f'.repeat(32), 1))).toEqual(said('STATE_GONE', 'none', /another parliament/))
  for (const wrong of [cursorOf(parliament, null), `${cursor}+`, `${cursor}+1+1`, '7'])
    expect(await read(wrong)).toEqual(said('BAD_REQUEST', 'none', /^after/))
})
