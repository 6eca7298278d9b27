import { Island } from '../../../testing/priest/island.ts'

test('a status tells a promise only once it is on disk', async () => {
  const island = await Island.founded('alpha', 'beta', 'gamma', 'delta', 'epsilon')
  const { president, follower: slow } = island
  await island.pass(100)
  const { ballot } = president.status
  expect(slow.status.promised).toEqual(ballot)
  slow.syncMs = () => 20_000
  president.kill()
  await island.until(() => (slow.status.ballot?.[0] ?? 0) > (ballot?.[0] ?? 0))
  await island.pass(100)
  expect(slow.status.promised).toEqual(ballot)
  slow.syncMs = () => 1
  await island.until(() => `${slow.status.promised}` === `${island.president.status.ballot}`, 30_000)
})
