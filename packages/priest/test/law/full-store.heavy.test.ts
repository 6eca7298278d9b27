import { deleteBody, KeyValueLaw, leaseBody, limitBody, putBody } from '@paxon/law'
import { Island } from '../../../../testing/priest/island.ts'

const LIMIT = 2 ** 20
const ENTRY_BYTES = 200

test('all priests show how full the store is, warn at 80, 90 and 99%, and say when it has room again', async () => {
  const island = await Island.founded('alpha', 'beta', 'gamma')
  const citizen = island.greeting('alpha')
  const session = await citizen.session()
  let seq = 0
  const pass = async (body: Uint8Array) => {
    seq += 1
    await citizen.reply(citizen.ask({ type: 'petition', session, seq, acked: 0, left: 5_000, body }))
    await island.pass(400)
  }
  const fillTo = (percent: number) =>
    pass(putBody('k', 'x'.repeat(Math.ceil((LIMIT * percent) / 100) - ENTRY_BYTES - 1)))
  const logged = () =>
    island.names.map((name) => island.host(name).log.flatMap((line) => /^store [a-z ]+/.exec(line) ?? []))
  const everywhere = <T>(each: T) => island.names.map(() => each)

  await pass(limitBody(LIMIT))
  await fillTo(79)
  expect(logged()).toEqual(everywhere([]))
  for (const percent of [80, 76, 81, 75, 80]) await fillTo(percent)
  expect(logged()).toEqual(everywhere(['store nearly full']))
  for (const percent of [90, 100]) await fillTo(percent)
  expect(island.names.map((name) => island.host(name).status.store)).toEqual(
    everywhere({ keys: 1, usedBytes: LIMIT, limitBytes: LIMIT, usedPercent: 100 }),
  )
  await pass(deleteBody('k'))
  expect(logged()).toEqual(everywhere([...Array(3).fill('store nearly full'), 'store has room']))
  await pass(leaseBody(60_000))
  expect(island.president.status.store).toEqual({ keys: 0, usedBytes: 100, limitBytes: LIMIT, usedPercent: 0 })
})

test.each([
  ['keys', new KeyValueLaw(4), 25],
  ['characters', new KeyValueLaw(4, 10), 80],
])('without a memory limit the percentage is of the limit for %s if that is nearest', (_, law, usedPercent) => {
  law.apply(putBody('key', 'value'), 1)
  expect(law.use).toEqual({ keys: 1, usedBytes: ENTRY_BYTES + 8, limitBytes: null, usedPercent })
})

test('a priest whose law extends the store warns that it can do less, and shows that it has no memory limit', async () => {
  const warned = async (law: KeyValueLaw) => {
    const { log, status } = (await Island.foundedWith({ law }, 'alpha')).host('alpha')
    return [log.filter((line) => line.startsWith('law extends store')).length, status.store?.limitBytes]
  }
  expect(await warned(new KeyValueLaw())).toEqual([0, 128 * 2 ** 20])
  expect(await warned(new (class extends KeyValueLaw {})())).toEqual([1, null])
})
