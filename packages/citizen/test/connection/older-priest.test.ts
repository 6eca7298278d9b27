import { CLOSE, upgradeText } from '@paxon/wire'
import { FakeParliament, FakePriest, type Script } from '../../../../testing/citizen/fake-priest.ts'
import { World } from '../../../../testing/citizen/world.ts'

const closesWith =
  (reason: string): Script =>
  (_request, _priest, connection) => {
    connection.close(CLOSE.VERSION, reason)
    return null
  }

test.each([
  ['priest', 'speaks versions 5-5'],
  ['client', upgradeText('client')],
])('without a common version, a call says to upgrade the %s', async (older, reason) => {
  const world = new World()
  const priest = new FakePriest(world, 'alpha', new FakeParliament(), { script: closesWith(reason) })
  const error = await world.until(
    world
      .citizen({ at: priest.url })
      .put('a', '1')
      .catch((error) => error),
  )
  expect(error).toMatchObject({ outcome: 'none', message: expect.stringContaining(`upgrade the ${older}`) })
})

test('a priest that is too old is passed over', async () => {
  const world = new World()
  const parliament = new FakeParliament()
  const old = new FakePriest(world, 'alpha', parliament, { script: closesWith('speaks versions 5-5') })
  const at = [old.url, new FakePriest(world, 'beta', parliament).url]
  await world.until(world.citizen({ at }).put('a', '1'))
  expect([old.met, parliament.executed.length]).toEqual([1, 1])
})
