import { Citizen } from '@paxon/citizen'
import { MemoryNetwork } from '@paxon/messenger'
import { Island } from '../../../../testing/priest/island.js'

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
  // The president learns of the watch from the answer to its next heartbeat.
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
