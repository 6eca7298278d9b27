import type { Citizen } from '@paxon/citizen'
import { TestParliament } from '@paxon/simulator'
import * as fc from 'fast-check'
import {
  burstAround,
  byFolders,
  readDeleted,
  readFolderPast,
  readKeyPast,
  valueBefore,
} from '../src/live/key-history.ts'
import { excerptOf, lineDifference } from '../src/live/line-difference.ts'
import { readWrites, writeText } from '../src/live/recent-writes.ts'

const { signal } = new AbortController()
let parliament: TestParliament
let citizen: Citizen

beforeAll(async () => {
  parliament = await TestParliament.start({ priests: 1 })
  citizen = await parliament.connect({ deadlineMs: 25_000 })
})
afterAll(() => parliament.stop())

test('a difference has both values whole', async () => {
  const value = fc.array(fc.constantFrom('a', 'b', 'c', ''), { minLength: 1 })
  await fc.assert(
    fc.property(value, value, (before, after) => {
      const lines = lineDifference(before.join('\n'), after.join('\n'))
      const without = (other: string) => lines.filter(([sign]) => sign !== other).map(([, text]) => text)
      expect([without('+'), without('-')]).toEqual([before, after])
    }),
  )
})

test('an excerpt has all that has changed, however long or many the lines are', () => {
  const shown = (before: string, after: string) => excerptOf(lineDifference(before, after)).map((line) => line.join(''))
  expect(shown([...'a123456b'].join('\n'), [...'123456c'].join('\n')).join()).toBe('-a, 1, 2,…, 5, 6,-b,+c')
  const long = (word: string) => `${word}${'x'.repeat(9_000)}${word}`
  expect(shown(long('old'), long('new'))).toEqual([`-${long('old')}`, `+${long('new')}`])
  expect(shown('a\n'.repeat(5_000), 'b\n'.repeat(5_000))).toHaveLength(10_001)
})

test('JSON on one line is compared field by field, and other text as it is', () => {
  const changed = (before: string, after: string) =>
    lineDifference(before, after).flatMap(([sign, text]) => (sign === ' ' ? [] : sign + text))
  const settings = (port: string) => `{"name":"a,\\"{b","db":{"port":${port},"tags":[]},"id":12345678901234567891}`
  expect(changed(settings('1'), settings('2'))).toEqual(['-    "port":1,', '+    "port":2,'])
  expect(changed('{"a":1,"b":2}\n', '{"a":1,"b":')).toEqual(['-{"a":1,"b":2}', '-', '+{"a":1,"b":'])
  expect(changed('{{name}}, hello', '[x], y')).toEqual(['-{{name}}, hello', '+[x], y'])
  const deep = '['.repeat(2_000) + ']'.repeat(2_000)
  expect(lineDifference(null, deep).every(([, text]) => text.length < 100)).toBe(true)
})

test('values that differ always have a line that differs', async () => {
  const value = fc.array(fc.constantFrom(...'{}[],"\\ \na')).map((letters) => `{${letters.join('')}`)
  await fc.assert(
    fc.property(value, fc.nat(), fc.constantFrom(' ', '\n', '\n  ', ','), (before, place, more) => {
      const at = place % (before.length + 1)
      const lines = lineDifference(before, before.slice(0, at) + more + before.slice(at))
      expect(lines.some(([sign]) => sign !== ' ')).toBe(true)
    }),
  )
})

test('the latest writes are found behind housekeeping, and each is read once', async () => {
  await citizen.transact({ then: ['one', 'two'].map((put) => ({ put, value: 'hidden' })) })
  for (let count = 0; count < 20; count++) await citizen.lock('busy', () => {})
  const first = await readWrites(citizen, { from: 1, to: (await citizen.get('one')).decree }, null)
  const { writes } = await readWrites(citizen, { from: 1, to: (await citizen.delete('two')).decree }, first)
  expect(writes.map(writeText)).toEqual(['put one and 1 more', 'delete two'])
  expect(JSON.stringify(writes)).not.toContain('hidden')
})

test('a hot key is one row with a count, and hides no other write', async () => {
  const { decree: from } = await citizen.put('rare', '')
  for (let count = 0; count < 30; count++) await citizen.increment('hot')
  const first = await readWrites(citizen, { from, to: (await citizen.get('hot')).decree }, null)
  const { writes } = await readWrites(citizen, { from, to: (await citizen.increment('hot')).decree }, first)
  expect(writes.map((write) => `${writeText(write)} ${write.times}`)).toEqual(['put rare 1', 'increment hot 31'])
})

test('a key that was written again is not deleted', async () => {
  await citizen.putAll(['f/a', 'f/b'].map((key) => [key, 'old'] as const))
  await citizen.deletePrefix('f/')
  await citizen.put('f/a', 'new')
  expect((await readDeleted(citizen, 'f/', signal)).changes).toMatchObject([{ key: 'f/b' }])
  const past = await readKeyPast(citizen, 'f/b', signal)
  expect([valueBefore(past, 0), valueBefore(past, 1)]).toEqual(['old', null])
})

test("a team's latest writes are those of all its prefixes", async () => {
  await citizen.transact({ then: ['t/a', 't/b', 'u/a', 'other'].map((put) => ({ put, value: '' })) })
  await citizen.put('u/b', '')
  await citizen.put('t/c', '')
  const { writes } = await readWrites(citizen, { from: 1, to: (await citizen.put('other', '')).decree }, null, [
    't/',
    'u/',
  ])
  expect(writes.map(writeText)).toEqual(['put t/a and 2 more', 'put u/b', 'put t/c'])
})

test('a deleted folder is one row, also if it took several decrees with others between them', () => {
  const rows: [decree: number, second: number, operation: string, key: string][] = [
    [9, 30, 'delete', 'tmp/x'],
    [8, 30, 'deletePrefix', 'tmp/b/2'],
    [8, 30, 'deletePrefix', 'tmp/b/1'],
    [7, 30, 'ttl', 'tmp/brief'],
    [6, 29, 'deletePrefix', 'tmp/a/1'],
    [5, 10, 'deletePrefix', 'tmp/earlier'],
    [4, 10, 'deletePrefix', 'tmp/other'],
    [3, 10, 'deletePrefix', 'flat-2'],
    [3, 10, 'deletePrefix', 'flat-1'],
  ]
  const changes = rows.map(([decree, second, operation, key]) => {
    return { decree, time: new Date(1_000 * second).toISOString(), who: null, operation, key, value: null }
  })
  const past = { changes, full: new Set([6, 5, 3]), reach: { from: 1, to: 9, since: null }, isCut: false }
  const { changes: deletions } = byFolders(past)
  const cut = byFolders({ ...past, isCut: true }).changes.filter(({ isCut }) => isCut)
  expect([deletions.some(({ isCut }) => isCut), cut.map(({ decree }) => decree)]).toEqual([false, [3]])
  expect(deletions.map(({ folder, keys }) => `${folder} ${keys.map(({ decree }) => decree)}`)).toEqual([
    'tmp/ 9',
    'tmp/ 8,8,6',
    'tmp/ 7',
    'tmp/ 5',
    'tmp/ 4',
    ' 3,3',
  ])
})

test('the history of a folder has a line for each decree, and no values', async () => {
  await citizen.transact({ then: ['g/a', 'g/b', 'h'].map((put) => ({ put, value: 'hidden' })) })
  await citizen.deletePrefix('g/')
  expect((await readFolderPast(citizen, 'g/', signal)).changes).toMatchObject([
    { key: 'g/a', value: null, written: 0, deleted: 2 },
    { key: 'g/a', value: '', written: 2, deleted: 0 },
  ])
})

test('of a history that is too large for a page, the latest changes are kept', async () => {
  const change = { time: null, who: null, operation: 'put', key: 'large', value: 'v'.repeat(2 ** 20) }
  jest.spyOn(citizen, 'history').mockReturnValueOnce({
    reach: async () => ({ from: 1, to: 1_000, since: null }),
    async *[Symbol.asyncIterator]() {
      for (let decree = 1; decree <= 1_000; decree++) yield { ...change, decree }
    },
  })
  const past = await readKeyPast(citizen, 'large', signal)
  expect(past.changes.length).toBeLessThan(64)
  expect([past.changes[0]?.decree, valueBefore(past, past.changes.length - 1)]).toEqual([1_000, undefined])
})

test('a burst ends at a pause, and at another author', () => {
  const rows: [second: number, who: string | null][] = [
    [60, 'ci'],
    [10, 'ci'],
    [9, 'ci'],
    [8, 'ci'],
    [8, null],
  ]
  const changes = rows.map(([second, who], at) => {
    return { decree: 5 - at, time: new Date(1_000 * second).toISOString(), who, operation: 'put', key: 'k', value: '' }
  })
  const past = { changes, reach: { from: 1, to: 5, since: null }, isCut: false }
  expect(changes.map((_, place) => Object.values(burstAround(past, place)).join('-')).join()).toBe(
    '5-5,2-4,2-4,2-4,1-1',
  )
})
