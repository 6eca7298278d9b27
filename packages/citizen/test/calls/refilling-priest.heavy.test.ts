import { LATEST_LEVEL, LIVE_LEVEL } from '@paxon/law'
import { citizenOf, settled } from '../../../../testing/citizen/citizen.ts'
import { Island } from '../../../../testing/priest/island.ts'

/** A parliament whose level has risen, and a follower with a new disk that still copies the decrees of the old level. */
async function refilling() {
  const island = await Island.foundedWith({ holdLevel: LIVE_LEVEL }, 'alpha', 'beta', 'gamma')
  const writer = citizenOf(island, island.names)
  for (let i = 0; i < 4; i++) await settled(island, writer.put(`data/${i}`, 'x'.repeat(900_000)))
  writer.close()
  for (const name of island.names) island.host(name).kill()
  for (const name of island.names) void island.host(name).start()
  await island.until(() => island.names.every((name) => island.host(name).status.level === LATEST_LEVEL))
  const { follower } = island
  follower.kill()
  follower.wipe()
  island.bytesPerMs = (from, to) =>
    to === follower.name && island.names.includes(from) ? 1_000 : Number.POSITIVE_INFINITY
  void follower.start()
  await island.until(() => follower.status.president !== null)
  await island.pass(1_000)
  expect(follower.status.level).toBe(LIVE_LEVEL)
  return { island, follower }
}

test("a priest that refills its disk announces its parliament's level", async () => {
  const { island, follower } = await refilling()
  const client = island.greeting(follower.name)
  await island.pass(50)
  expect(client.replies.filter(({ type }) => type === 'welcome')).toMatchObject([{ level: LATEST_LEVEL }])
})

test('a call that needs the latest level passes, although that priest is asked first', async () => {
  const { island, follower } = await refilling()
  const citizen = citizenOf(island, [follower.name, ...island.names.filter((name) => name !== follower.name)])
  const booked = citizen.atomically(async (tx) => {
    for await (const { key } of tx.list({ prefix: 'seats/' })) throw new Error(`${key} is taken`)
    tx.put('seats/1', 'ada')
  })
  await settled(island, booked)
  expect(await settled(island, citizen.get('seats/1'))).toMatchObject({ value: 'ada' })
  citizen.close()
})

test('a priest announces no level that its peers only support', async () => {
  const island = await Island.foundedWith({ holdLevel: LIVE_LEVEL }, 'alpha', 'beta', 'gamma')
  const { president, follower } = island
  follower.kill()
  void follower.start()
  await island.pass(1_000)
  const client = island.greeting(president.name)
  await island.pass(50)
  expect(client.replies.filter(({ type }) => type === 'welcome')).toMatchObject([{ level: LIVE_LEVEL }])
})
