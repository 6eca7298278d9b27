import { citizenOf, settled } from '../../../testing/citizen/citizen.js'
import { Island } from '../../../testing/priest/island.js'
import { RollIsland } from '../../../testing/priest/roll-island.js'

/**
 * One follower's folder is copied, and one more write passes. The other follower is killed, and misses the next write.
 * Then the president fails, and the two followers meet.
 */
async function followersMeet(isPutBack: boolean) {
  const island = await Island.founded('alpha', 'beta', 'gamma')
  await island.pass(1_500)
  const { president, follower: copied } = island
  const witness = island.host(island.names.find((name) => name !== president.name && name !== copied.name) ?? '')
  const writer = citizenOf(island, [president.name])
  await settled(island, writer.put('order', 'new'))
  await island.pass(1_000)
  const folder = `island/${copied.name}`
  const copy = copied.disk.copyOf(folder)
  await settled(island, writer.put('order', 'open'))
  await island.pass(1_000)
  witness.kill()
  witness.disk.crash()
  await settled(island, writer.put('order', 'paid'))
  writer.close()
  president.kill()
  copied.kill()
  if (isPutBack) copied.disk.putBack(folder, copy)
  for (const host of [copied, witness]) void host.start()
  const read = async () => {
    const reader = citizenOf(island, [witness.name])
    const call = reader.get('order', { deadlineMs: 4_000 })
    return await settled(island, call).finally(() => reader.close())
  }
  return { president, copied, read }
}

test('a follower exposes an old copy of the other follower, also after its own restart', async () => {
  const { president, copied, read } = await followersMeet(true)
  await expect(read()).rejects.toMatchObject({ outcome: 'none' })
  expect(copied.status).toMatchObject({ role: 'learner', incarnation: 2 })
  void president.start()
  expect((await read()).value).toBe('paid')
})

test('two followers with intact ledgers go on without the president', async () => {
  const { read } = await followersMeet(false)
  expect((await read()).value).toBe('paid')
})

test('idle followers report nothing to each other, and write nothing', async () => {
  const island = await RollIsland.of(['alpha', 'beta', 'gamma'])
  let reports = 0
  island.lose((_from, to, { type }) => {
    if (type === 'BeatAnswer' && to !== island.president.name) reports += 1
    return false
  })
  await island.done(island.client('alpha').put('order', 'open'))
  await island.pass(1_500)
  const counts = () => [reports, ...island.names.map((name) => island.core(name).batch)]
  const before = counts()
  expect(reports).toBeGreaterThan(0)
  await island.pass(3_000)
  expect(counts()).toEqual(before)
})
