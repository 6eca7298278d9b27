import { failure, said, settled } from '../../../../testing/citizen/citizen.ts'
import { RightsIsland } from '../../../../testing/citizen/rights-island.ts'

let island: RightsIsland
afterEach(() => island.closeCitizens())

test('a full prefix refuses writes, the log warns, and only those who may read it see it', async () => {
  island = await RightsIsland.with({ logins: { write: ['logins/'] }, part: { write: ['logins/a/'] } })
  const [owner, logins, part] = [island.as('shared'), island.as('logins'), island.as('part')]
  expect(await failure(island, logins.limitPrefix('logins/', 1))).toEqual(said('FORBIDDEN', 'none', /logins\//))
  for (const prefix of ['logins/', 'private/']) await settled(island, owner.limitPrefix(prefix, 250))
  await settled(island, logins.put('logins/1', 'xx'))
  const refused = said('REFUSED_BY_LAW', 'none', /"logins\/" may take 250 bytes/)
  expect(await failure(island, logins.increment('logins/2'))).toEqual(refused)
  expect(await failure(island, logins.putAll([['logins/2', '']]))).toEqual(refused)
  await island.pass(1_100)

  const use = { prefix: 'logins/', usedBytes: 210, limitBytes: 250, usedPercent: 84 }
  const statuses = await settled(island, Promise.all([owner, logins, part].map((citizen) => citizen.status())))
  expect(statuses.map(({ store }) => store?.prefixes)).toEqual([
    [use, { prefix: 'private/', usedBytes: 0, limitBytes: 250, usedPercent: 0 }],
    [use],
    undefined,
  ])
  expect(await island.follower.priest.metrics()).not.toMatch(/logins|private/)

  await settled(island, logins.delete('logins/1'))
  await island.pass(1_100)
  expect(island.follower.log.filter((line) => line.startsWith('prefix'))).toEqual([
    expect.stringMatching(/^prefix nearly full: .*"logins\/".* 84%/),
    expect.stringMatching(/^prefix has room: .*"logins\/"/),
  ])
})

test('a limit beyond the budget names its prefix, and a status with the 64 longest ones can be read', async () => {
  island = await RightsIsland.with({})
  const owner = island.as('shared')
  const longest = Array.from({ length: 64 }, (_, i) => `${i}`.padEnd(1_024, '\0'))
  await settled(island, Promise.all(longest.map((prefix) => owner.limitPrefix(prefix, 1))))
  expect(await failure(island, owner.limitPrefix('last/', 1))).toEqual(
    said('REFUSED_BY_LAW', 'none', / 262144 bytes .*"last\/"/),
  )
  const statuses = await settled(island, Promise.all([1, 2, 3, 4].map(() => owner.status())))
  expect(statuses.map(({ store }) => store?.prefixes?.length)).toEqual([64, 64, 64, 64])
})
