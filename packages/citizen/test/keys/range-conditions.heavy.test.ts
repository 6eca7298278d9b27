import { citizenOf, failure, said, settled } from '../../../../testing/citizen/citizen.ts'
import { RightsIsland } from '../../../../testing/citizen/rights-island.ts'
import { Island } from '../../../../testing/priest/island.ts'

/** The conditions `ifRanges` of `transact`. What makes them exact is tested in the package `law`. */

const EMPTY = { count: 0, newest: 0 }

let island: RightsIsland
beforeAll(async () => {
  island = await RightsIsland.with({ team: { read: ['shown/'], write: ['own/'] } })
})
afterAll(() => island.closeCitizens())

test('of two callers that have seen an empty range, one adds its key', async () => {
  const book = (put: string) =>
    island.as('shared').transact({
      ifRanges: [{ prefix: 'seats/', ...EMPTY }],
      then: [{ put, value: '' }],
      else: [{ get: put }],
    })
  const results = await settled(island, Promise.all([book('seats/1'), book('seats/2')]))
  expect(results.map(({ ok }) => ok).sort()).toEqual([false, true])
})

test('under a lock that is held, a changed range is an ordinary false condition', async () => {
  const citizen = island.as('shared')
  const lock = await settled(island, citizen.acquire('lock'))
  const request = { ifRanges: [{ prefix: 'none/', count: 1, newest: 1 }], then: [] }
  expect(await settled(island, citizen.transact(request, { lock }))).toMatchObject({ ok: false })
  await settled(island, lock.release())
})

test.each([
  [{ prefix: 'shown/' }, true],
  [{ prefix: 'own/a', to: 'own/b' }, true],
  [{ from: 'shown/a', to: 'shown0' }, true],
  [{}, false],
  [{ prefix: 'shown' }, false],
  [{ from: 'shown/a' }, false],
  [{ from: 'own/', to: 'shown0' }, false],
])('the range %j needs the right to read all of it', async (range, isAllowed) => {
  const call = island.as('team').transact({ ifRanges: [{ ...range, ...EMPTY }], then: [] })
  const ending = await settled(
    island,
    call.then(
      ({ ok }) => ok,
      ({ code }) => code,
    ),
  )
  expect(ending).toBe(isAllowed || 'FORBIDDEN')
})

test.each([
  [{ prefx: 'a/', ...EMPTY }, /"prefx"/],
  [{ key: 'a', is: null }, /"key"/],
  [{ prefix: 'a/' }, /"count"/],
  [{ prefix: 'a/', count: undefined, newest: 0 }, /"count"/],
  [{ prefix: 7, ...EMPTY }, /prefix/],
  [{ prefix: '\ud800', ...EMPTY }, /surrogate/],
  [{ count: 0, newest: -Infinity }, /"newest"/],
  [{ count: 10_001, newest: 1 }, /10000/],
  [null, /object/],
])('the range %j is refused', async (range, text) => {
  const call = island.as('shared').transact({ ifRanges: [range], then: [] })
  expect(await failure(island, call)).toEqual(said('BAD_REQUEST', 'none', text))
})

test('at level 10 the call fails, and names the level', async () => {
  const held = await Island.foundedWith({ holdLevel: 10 }, 'alpha')
  const citizen = citizenOf(held, ['alpha'])
  const call = citizen.transact({ ifRanges: [EMPTY], then: [] })
  expect(await failure(held, call)).toEqual(said('BAD_REQUEST', 'none', /level 11/))
  citizen.close()
})
