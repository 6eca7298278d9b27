import { Host } from '../../../../testing/priest/host.ts'
import { Island } from '../../../../testing/priest/island.ts'

test('a priest whose machine has vanished, with its connections open, gets its vote back elsewhere', async () => {
  const island = await Island.founded('alpha', 'beta', 'gamma')
  await island.pass(1_500)
  const { follower, hub } = island
  for (const other of island.names.filter((name) => name !== follower.name)) {
    hub.blackhole(follower.name, other)
    hub.cut(other, follower.name)
  }
  follower.kill()
  await island.pass(5_000)
  const successor = new Host(island, follower.name, 'new-machine')
  void successor.start()
  await island.until(() => successor.isUp && successor.status.state === 'legislator', 8_000)
})

test('a living priest keeps its seat against a second process with its name', async () => {
  const island = await Island.founded('alpha', 'beta', 'gamma')
  await island.pass(1_500)
  const { follower } = island
  const rival = new Host(island, follower.name, 'new-machine')
  void rival.start()
  await island.pass(30_000)
  expect(follower.status).toMatchObject({ state: 'legislator', incarnation: 1 })
  expect(rival.status.state).not.toBe('legislator')
})
