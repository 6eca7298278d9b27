import { eventually } from '../../../testing/eventually.js'
import { HttpIsland, refused } from '../../../testing/http/http-island.ts'
import { Shares } from '../src/shares.ts'

const MIB = 1024 * 1024
const by = (program: string) => ({ headers: { 'user-agent': program } })

let island: HttpIsland
const run = jest.spyOn(Shares.prototype, 'run')
beforeEach(() => run.mockClear())
afterEach(() => island.stop())

const haveArrived = (count: number) => eventually(`${count} large requests`, () => run.mock.calls.length >= count)

/** Disks finish nothing until the result is called. */
function holdDisks(): () => void {
  let goOn = () => {}
  island.disksGoOn = new Promise((resolve) => {
    goOn = resolve
  })
  return goOn
}

test('the large requests of a program wait for its earlier ones, and hold up no other program', async () => {
  island = await HttpIsland.start()
  await island.call('put', { key: 'first', value: '' })
  const goOn = holdDisks()
  const put = (key: string, program: string, deadlineMs?: number) =>
    island.post('put', { key, value: 'x'.repeat(0.9 * MIB), deadlineMs }, by(program))
  const flood = Array.from({ length: 8 }, (_, i) => put(`flood/${i}`, 'flooder'))
  await haveArrived(8)
  expect(await put('late', 'flooder', 300)).toMatchObject(refused(503, 'OVERLOADED', /large requests/))
  expect(await island.post('get', { key: 'first', level: 'local' }, by('flooder'))).toMatchObject({ status: 200 })
  const quiet = put('quiet', 'quiet')
  expect(await island.post('list', { level: 'local' }, by('quiet'))).toMatchObject({ status: 200 })
  expect(await island.post('list', { deadlineMs: 300 }, by('flooder'))).toMatchObject(refused(503, 'OVERLOADED'))
  await haveArrived(12)
  goOn()
  const decrees = (await Promise.all(flood)).map(({ json }) => json.decree)
  expect(decrees.filter(Number.isInteger)).toHaveLength(8)
  expect((await quiet).json.decree).toBeLessThan(Math.max(...decrees))
})

test('lists that wait for a later decree hold up no other list of their program', async () => {
  island = await HttpIsland.start()
  const { decree } = await island.call('put', { key: 'k', value: '' })
  const later = { atLeast: decree + 1, level: 'at-least', deadlineMs: 3_600_000 }
  const waiting = Array.from({ length: 8 }, () => island.post('list', later))
  await haveArrived(8)
  await island.call('list', {})
  await island.call('put', { key: 'k', value: '' })
  for (const answer of await Promise.all(waiting)) expect(answer).toMatchObject({ status: 200 })
})

test('a lease is renewed although the bodies of other requests take all the room', async () => {
  island = await HttpIsland.start({ limits: { bodiesBytesMax: 0 } })
  const { lease } = await island.call('lease', {})
  await island.call('renew', { lease })
  expect(await island.post('put', { key: 'k', value: 'x'.repeat(2_000) })).toMatchObject(refused(503, 'OVERLOADED'))
})

test('a program that takes all readings of the history leaves one to another program', async () => {
  island = await HttpIsland.start({ limits: { historiesMax: 1 } })
  const citizen = island.citizen()
  for (let i = 0; i < 24; i++) await citizen.put('large', `${i % 10}`.repeat(1_000_000))
  const unread = await island.open('/v1/history?key=large', by('flooder'))
  expect(await island.ask('/v1/history?key=k', by('flooder'))).toMatchObject(refused(503, 'OVERLOADED'))
  expect(await island.ask('/v1/history?key=k', by('quiet'))).toMatchObject({ status: 200 })
  await unread.body?.cancel()
})
