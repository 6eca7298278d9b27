import { Citizen } from '@paxon/citizen'
import { MemoryNetwork } from '@paxon/messenger'
import { citizenOf, settled } from '../../../../testing/citizen/citizen.ts'
import { Island } from '../../../../testing/priest/island.ts'

test('a watcher at a follower hears of a lone write as soon as the writer at the president does', async () => {
  const island = await Island.founded('alpha', 'beta', 'gamma')
  island.delayMs = () => 1
  const citizenAt = (at: string) =>
    new Citizen({ network: new MemoryNetwork(island.hub, 'citizen'), clock: island.clock, at, learn: false })
  const [writer, watcher] = [citizenAt(island.president.url), citizenAt(island.follower.url)]
  const [answeredAt, heardAt]: [number[], number[]] = [[], []]
  const watching = (async () => {
    for await (const { kind } of watcher.watch({ key: 'olives' }))
      if (kind === 'change') heardAt.push(island.clock.now())
  })()
  await island.pass(500)
  for (let i = 1; i <= 5; i++) {
    void writer.put('olives', `${i}`).then(() => answeredAt.push(island.clock.now()))
    await island.until(() => answeredAt.length === i && heardAt.length === i)
    await island.pass(7)
  }
  // The event takes one message more than the answer.
  for (const [i, at] of answeredAt.entries()) expect(heardAt[i]).toBeLessThanOrEqual(at + 1)
  writer.close()
  watcher.close()
  await watching
})

test('a reader at a follower does not wait for the next heartbeat', async () => {
  const island = await Island.founded('alpha', 'beta', 'gamma')
  const [writer, reader] = [citizenOf(island, [island.president.name]), citizenOf(island, [island.follower.name])]
  for (let i = 0; i < 3; i++) {
    const { decree } = await settled(island, writer.put('olives', `${i}`))
    expect(await settled(island, reader.get('olives', { atLeast: decree }), 10)).toMatchObject({ value: `${i}` })
  }
})

test('ten puts a second cost a follower one frame each, and each priest one sync', async () => {
  const island = await Island.founded('alpha', 'beta', 'gamma')
  const { president, follower } = island
  const writer = citizenOf(island, [president.name])
  await settled(island, writer.put('olives', ''))
  await island.pass(1_000)
  const counts = { frames: 0, syncs: 0 }
  island.delayMs = (from, to, bytes) => {
    if (from === president.name && to === follower.name && bytes > 0) counts.frames += 1
    return 0
  }
  for (const host of [president, follower]) host.syncMs = () => Math.sign(++counts.syncs)
  for (let i = 0; i < 20; i++) await Promise.all([writer.put('olives', `${i}`), island.pass(100)])
  // Digests are compared once a second, and pages of the ledger are prepared.
  expect(counts.frames).toBeLessThan(1.5 * 20)
  expect(counts.syncs).toBeLessThan(1.5 * 2 * 20)
})
