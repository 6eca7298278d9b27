import { Citizen, ParliamentError } from '@paxon/citizen'
import { TestParliament } from '@paxon/simulator'
import { changeKey, type KeyPage, type KeyRow, leftOf, lineEndOf, ROWS, readKeys } from '../src/live/keys.ts'
import { RefreshedAnswer } from '../src/live/refreshed-answer.ts'

let parliament: TestParliament
let citizen: Citizen

beforeAll(async () => {
  parliament = await TestParliament.start({ priests: 1 })
  citizen = await parliament.connect({ deadlineMs: 25_000 })
})
afterAll(() => parliament.stop())
afterEach(() => jest.restoreAllMocks())

const read = (prefix: string, from: string | null = null, known: readonly KeyRow[] = []) =>
  readKeys(citizen, { prefix, from, level: 'linearizable', known, ballot: '1:alpha', now: () => 0 })
const keysOf = ({ rows }: KeyPage) => rows.map(({ key }) => key)
const fill = (keys: readonly string[]) => citizen.putAll(keys.map((key) => [key, 'v'] as const))
const numbered = (prefix: string, count: number) => Array.from({ length: count }, (_, i) => `${prefix}${1_000 + i}`)

test('a few keys are shown as they are, and many in folders that are skipped over', async () => {
  await fill(['a/b/c', 'a/d', 'a/d0'])
  expect(keysOf(await read('a/'))).toEqual(['a/b/c', 'a/d', 'a/d0'])
  await fill(numbered('a/d/', 500))
  const page = jest.spyOn(citizen, 'page')
  expect(keysOf(await read('a/'))).toEqual(['a/b/', 'a/d', 'a/d/', 'a/d0'])
  expect(page).toHaveBeenCalledTimes(2)
})

test('the pages have each key and folder once', async () => {
  const [plain, folders] = [numbered('b/k', ROWS), numbered('b/m', ROWS + 2).map((name) => `${name}/`)]
  await fill([...plain, ...folders.flatMap((folder) => [`${folder}x`, `${folder}y`])])
  const pages = [await read('b/')]
  for (let next = pages[0]?.next; next; next = pages.at(-1)?.next) pages.push(await read('b/', next))
  expect(pages.map(keysOf)).toEqual([plain, folders.slice(0, ROWS), folders.slice(ROWS)])
})

test('only values that have changed are read again, and a row keeps only the beginning of one', async () => {
  await fill(['c/same', 'c/other'])
  const { rows } = await read('c/')
  const { version } = await citizen.put('c/other', 'x'.repeat(10_000))
  const get = jest.spyOn(citizen, 'get')
  expect((await read('c/', null, rows)).rows).toMatchObject([{ version, value: `${'x'.repeat(200)}…` }, { value: 'v' }])
  expect(get).toHaveBeenCalledTimes(1)
})

test('a time to live stands still while nobody presides, and is read again under the next president', async () => {
  await citizen.put('d/short', 'v', { ttlMs: 600_000 })
  let known: readonly KeyRow[] = []
  /** What the row shows a minute after the page was read. The clock of the page is ahead of the parliament's. */
  const minutesLeft = async (ballot: string | null, minute: number) => {
    const now = () => minute * 60_000
    known = (await readKeys(citizen, { prefix: 'd/', from: null, level: 'local', known, ballot, now })).rows
    return known.map((row) => (row.isFolder || !row.ttl ? null : Math.round(leftOf(row.ttl, now() + 60_000) / 60_000)))
  }
  expect(await minutesLeft('1:alpha', 0)).toEqual([9])
  expect(await minutesLeft('1:alpha', 1)).toEqual([8])
  expect(await minutesLeft(null, 2)).toEqual([10])
  expect(await minutesLeft('2:beta', 30)).toEqual([9])
})

test('an edit keeps the lease and the time to live', async () => {
  const lease = await citizen.lease({ ttlMs: 600_000 })
  await citizen.put('leased', 'a', { lease })
  await changeKey(citizen, 'expiring', { version: null }, 'a', 600_000)
  for (const key of ['leased', 'expiring']) await changeKey(citizen, key, await citizen.get(key), 'b')
  expect(await citizen.get('leased')).toMatchObject({ value: 'b', lease: lease.id })
  expect(await citizen.get('expiring')).toMatchObject({ value: 'b', ttlMs: expect.any(Number) })
})

test('nothing that somebody else has written is replaced or deleted', async () => {
  const absent = await citizen.get('shared')
  await citizen.put('shared', 'first')
  const seen = await citizen.get('shared')
  await citizen.put('shared', 'theirs')
  for (const basis of [absent, seen])
    for (const value of ['mine', null]) expect(await changeKey(citizen, 'shared', basis, value)).toBeNull()
  const now = await citizen.get('shared')
  expect(now.value).toBe('theirs')
  expect(await changeKey(citizen, 'shared', now, null)).toBeGreaterThan(now.decree)
})

test('a priest tells the decrees that have passed before anybody looked', async () => {
  const { decree } = await citizen.put('last', 'word')
  const { status, decrees = [] } = await Citizen.glance(citizen, {})
  expect(decrees).toContainEqual([decree, 'put last word'])
  expect(decrees.at(-1)?.[0]).toBe(status.applied)
})

test('the ends of lines are known, unless they differ', () => {
  expect(['a', 'a\nb', 'a\r\nb\r\n', 'a\rb', 'a\r\nb\n'].map(lineEndOf)).toEqual(['\n', '\n', '\r\n', '\r', null])
})

test('a list is read once for each moment, and never again after a refusal', async () => {
  const ask = jest.fn<Promise<string>, []>().mockResolvedValue('secret')
  const reading = new RefreshedAnswer(ask, () => {})
  await Promise.all(['1', '2'].map((moment) => reading.refresh(moment)))
  await reading.refresh('1')
  expect([ask.mock.calls.length, reading.answer]).toEqual([1, 'secret'])
  ask.mockRejectedValue(new ParliamentError('FORBIDDEN', 'no'))
  for (const moment of ['3', '4']) await reading.refresh(moment)
  expect([ask.mock.calls.length, reading.answer, reading.failure]).toEqual([2, null, 'no'])
})
