import type { PastEntry } from '@paxon/citizen'
import { KeyValueLaw } from '@paxon/law'
import { said } from '../../../../testing/citizen/citizen.ts'
import { setUp } from '../../../../testing/citizen/past-states.ts'

/** Earlier states from a real priest in memory. */

test('a lifetime is unknown only where both branches may have written the value, until the key is written again', async () => {
  const { citizen, soon, past } = await setUp()
  const lifetimeAfter = async (write: Promise<{ decree: number }>) =>
    ((await past({ key: 'k' }, (await soon(write)).decree + 1)) as PastEntry[])[0]?.lifetime
  const either = (value: string) =>
    citizen.transact({
      if: [{ key: 'x', is: null }],
      then: [{ put: 'k', value: '1', ttlMs: 60_000 }],
      else: [{ put: 'k', value }],
    })
  expect(await lifetimeAfter(either('2'))).toBe('ttl')
  expect(await lifetimeAfter(either('1'))).toBe('unknown')
  expect(await lifetimeAfter(citizen.increment('k'))).toBe('unknown')
  expect(await lifetimeAfter(citizen.put('k', '1'))).toBe('permanent')
})

test('it reaches from the oldest state to the present, says how far, and leaves no watch', async () => {
  const { alpha, citizen, soon, past, cutPast } = await setUp()
  expect(await past({ prefix: '' }, 1)).toEqual([])
  const { decree } = await soon(citizen.put('k', 'old'))
  const old = [{ key: 'k', value: 'old', version: decree, lifetime: 'permanent' }]
  expect([await past({ key: 'k' }, decree), await past({ key: 'k' }, decree + 1)]).toEqual([[], old])
  expect(await past({ key: 'k' }, decree + 2)).toEqual(said('BAD_REQUEST', 'none', new RegExp(`${decree + 1} at most`)))
  await cutPast(decree + 1)
  const { historyFrom = 0 } = alpha.status
  expect(await past({ key: 'k' }, decree + 1)).toEqual(
    said('STATE_GONE', 'none', new RegExp(`decree ${historyFrom}\\.`)),
  )
  expect(await past({ key: 'k' }, historyFrom)).toEqual(old)
  expect(await alpha.priest.metrics()).toMatch(/^paxon_watches 0$/m)
})

test('a subclass of the store is refused', async () => {
  const { past } = await setUp({ law: new (class extends KeyValueLaw {})() })
  expect(await past({ key: 'k' }, 1)).toEqual(said('BAD_REQUEST', 'none', /built-in/))
})
