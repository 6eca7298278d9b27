import { askClients, internals } from '@paxon/citizen'
import { ParliamentError } from '@paxon/wire'
import { HttpIsland } from '../../../testing/http/http-island.ts'

/** Without chunks, a closed connection ends a response. So over HTTP/1.0 only a length shows that a list is whole. */

/** These fill two pages. */
const LOCKS = 1_100
let island: HttpIsland
beforeAll(async () => {
  island = await HttpIsland.start({ limits: { wholeListBytesMax: 1_300_000, unreadBytesMax: 5_200_000 } })
  const citizen = island.citizen()
  const wish = { ttlMs: 3_600_000, deadlineMs: 60_000, value: 'é'.repeat(500) }
  await Promise.all([
    ...Array.from({ length: LOCKS }, (_, n) => citizen.acquire(`many/${n}`, wish)),
    ...Array.from({ length: 200 }, (_, n) => citizen.acquire(`more/${n}`, wish)),
  ])
})
afterAll(() => island.stop())
afterEach(() => jest.restoreAllMocks())

async function overOldHttp(prefix: string, method = 'GET') {
  const raw = await island.raw(`${method} /v1/locks?prefix=${prefix} HTTP/1.0\r\nhost: localhost\r\n\r\n`)
  const [head = '', body = ''] = (await raw.closed()).split('\r\n\r\n')
  return { status: Number(head.split(' ')[1]), length: /content-length: (\d+)/.exec(head)?.[1], body }
}

const withoutTimes = (text: string) => text.replace(/"heldMs":\d+/g, '')

test.each([
  ['many/', LOCKS],
  ['many/77', 11],
  ['none/', 0],
])('over HTTP/1.0, the list of %s has its length, and the same %i lines', async (prefix, lines) => {
  const { status, length, body } = await overOldHttp(prefix)
  expect({ status, length }).toEqual({ status: 200, length: `${Buffer.byteLength(body)}` })
  expect(body.split('\n')).toHaveLength(lines + 1)
  expect(withoutTimes(body)).toBe(withoutTimes((await island.ask(`/v1/locks?prefix=${prefix}`)).text))
})

test('HEAD reads one page, and so names no length', async () => {
  expect(await overOldHttp('many/', 'HEAD')).toEqual({ status: 200, length: undefined, body: '' })
})

test('a list that fails at its second page is only an error', async () => {
  const pages = internals.LockPages.prototype
  const { next } = pages
  jest.spyOn(pages, 'next').mockImplementationOnce(next).mockRejectedValue(new ParliamentError('STATE_GONE', 'Gone.'))
  const { status, body } = await overOldHttp('many/')
  expect([status, JSON.parse(body).error.code]).toEqual([410, 'STATE_GONE'])
})

test('a list that is too large to be held is refused, and HTTP/1.1 streams it', async () => {
  const { status, body } = await overOldHttp('m')
  expect([status, JSON.parse(body).error.message]).toEqual([413, expect.stringContaining('HTTP/1.1')])
  const { headers, text } = await island.ask('/v1/locks?prefix=m')
  expect([headers.get('transfer-encoding'), text.split('\n').length]).toEqual(['chunked', LOCKS + 201])
})

test('lists that find no room get 503, close no connection, and leave the room free', async () => {
  const answers = await Promise.all(Array.from({ length: 8 }, () => overOldHttp('many/')))
  expect(new Set(answers.map(({ status }) => status))).toEqual(new Set([200, 503]))
  const again = await Promise.all([overOldHttp('many/'), overOldHttp('many/')])
  expect(again.map(({ status }) => status)).toEqual([200, 200])
})

test('a whole list counts once among the bytes that were sent to its caller', async () => {
  const raw = await island.raw('GET /v1/locks?prefix=many/77 HTTP/1.0\r\nhost: localhost\r\nuser-agent: old\r\n\r\n')
  const length = Number(/content-length: (\d+)/.exec(await raw.closed())?.[1])
  const { clients } = await askClients(new Map([['alpha', island.citizen()]]), {})
  expect(clients.find(({ name }) => name === 'old')?.total.sentBytes).toBe(length)
})

test('the limit does not apply to the unfinished line of a stream', async () => {
  const strict = await HttpIsland.start({ limits: { wholeListBytesMax: 0 } })
  const citizen = strict.citizen()
  const wish = { ttlMs: 3_600_000, deadlineMs: 60_000, value: 'é'.repeat(500) }
  await Promise.all(Array.from({ length: LOCKS }, (_, n) => citizen.acquire(`many/${n}`, wish)))
  const { text } = await strict.ask('/v1/locks').finally(() => strict.stop())
  expect(text.split('\n').length).toBe(LOCKS + 1)
})
