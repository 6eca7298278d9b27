import { once } from 'node:events'
import { type AddressInfo, createServer } from 'node:net'
import type { HttpHost } from '@paxon/priest'
import { soon } from '../../../testing/eventually.js'
import { HttpIsland, linesOf, refused } from '../../../testing/http/http-island.ts'

type Read = (after: number, bytes: number, done: (read: { decrees: [] }, error: Error) => void) => void
type Inside = Pick<HttpHost, 'peersFor'> & { parts: { ledger: { read: Read } } }

let island: HttpIsland
let priest: Inside
beforeEach(async () => {
  island = await HttpIsland.start({ priests: 3 })
  const citizen = island.citizen()
  for (const value of '123') await citizen.put('k', value)
  for (const each of island.priests) await island.citizen(each).get('k')
  priest = island.priest as unknown as Inside
  priest.parts.ledger.read = (_after, _bytes, done) =>
    done({ decrees: [] }, new Error('unreadable', { cause: new Error('a wrong checksum') }))
})
afterEach(() => island.stop())

const watch = () => island.open('/v1/watch?key=k&after=0')
async function firstNews() {
  for await (const line of linesOf(await watch())) if (line.kind !== 'seen') return line
}
const FIRST_CHANGE = { kind: 'change', changes: [{ value: '1' }] }

test('a watch gets the changes of an unreadable page from other priests', async () => {
  expect(await firstNews()).toMatchObject(FIRST_CHANGE)
})

test('a watch asks the priests that are connected now, while an earlier one waits for another', async () => {
  const gone = createServer((socket) => socket.destroy()).listen(0, '127.0.0.1')
  await once(gone.unref(), 'listening')
  const peersFor = priest.peersFor.bind(priest)
  priest.peersFor = (after) => {
    priest.peersFor = peersFor
    const peers = peersFor(after)
    return peers && { ...peers, at: [`ws://127.0.0.1:${(gone.address() as AddressInfo).port}`] }
  }
  const [earlier] = await Promise.all([watch(), soon('a connection', once(gone, 'connection'))])
  expect(await soon('a change', firstNews())).toMatchObject(FIRST_CHANGE)
  await earlier.body?.cancel()
  gone.close()
})

test.each([
  ['/v1/history?key=k&after=0', ['1', '2', '3']],
  ['/v1/history?key=k', ['1', '2', '3']],
  ['/v1/past?key=k&before=NEXT', ['3']],
])('%s is read from the other priests, and advises to ask one if none is connected', async (path, values) => {
  const url = path.replace('NEXT', `${(await island.citizen().get('k')).decree + 1}`)
  const { text } = await island.ask(url)
  expect(
    text
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line)),
  ).toMatchObject([...values.map((value) => ({ value })), { kind: 'end' }])
  priest.peersFor = () => null
  expect(await island.ask(url)).toMatchObject(refused(410, 'STATE_GONE', /another priest/))
})

test('a history comes from the others if theirs begins earlier', async () => {
  const { history } = (priest as unknown as { member: { store: { history: object } } }).member.store
  Object.defineProperty(history, 'from', { value: (await island.citizen().get('k')).decree + 1 })
  expect((await island.ask('/v1/history?key=k')).text).toMatch(/"value":"1".*"from":1,/s)
})
