import { type SimulatedDisk, writeAll } from '@paxon/ledger'
import {
  ballot,
  diskOf,
  founded,
  learnt,
  longReign,
  passedTo,
  promised,
  put,
  SESSION,
  voted,
} from '../../../../testing/archive/island.ts'
import { PastStore } from '../../src/index.ts'

const open = (disk: SimulatedDisk) => PastStore.ofFolder(disk, '/island/alpha')
const changesIn = (store: PastStore) => [...store.advance(store.to, () => true)].flat()
const pagesOf = (disk: SimulatedDisk) =>
  (disk.list('/island/alpha/ledger') ?? [])
    .filter((name) => name.endsWith('.page'))
    .sort()
    .map((name) => `/island/alpha/ledger/${name}`)
const FAILED = expect.objectContaining({ code: 'LEDGER_FAILED', outcome: 'none' })
const [FIRST, SECOND] = [ballot(1, 'alpha'), ballot(2, 'beta')]

function rewrite(disk: SimulatedDisk, path: string, change: (bytes: Buffer) => void): void {
  const bytes = Buffer.from(disk.read(path, 0, disk.size(path)))
  change(bytes)
  disk.remove(path)
  writeAll(disk.create(path), bytes, 0)
}

test('a retry counts once; a vote that was replaced or has not passed, and what follows a gap, do not count', () => {
  const alpha = [
    founded(),
    promised(FIRST),
    voted(FIRST, 1, SESSION, put(1, 'a'), put(1, 'a'), put(2, 'replaced')),
    promised(SECOND),
    voted(SECOND, 4, put(2, 'b'), put(3, 'not passed')),
    passedTo(4),
    learnt(7, put(4, 'after a gap')),
  ]
  const store = open(diskOf({ alpha }))
  expect([store.from, store.to]).toEqual([1, 4])
  const each = { time: null, who: null, operation: 'put', key: 'x' }
  expect(changesIn(store)).toEqual([
    { ...each, decree: 2, value: 'a' },
    { ...each, decree: 4, value: 'b' },
  ])
})

test.each([0, 1, -1])('damage in page %d is an error, and so is its loss during the reading', (place) => {
  const [damaged, shrinking] = [longReign(110), longReign(110)]
  const page = pagesOf(damaged).at(place) ?? ''
  rewrite(damaged, page, (bytes) => bytes.write('y', bytes.indexOf('xxxx')))
  expect(() => changesIn(open(damaged))).toThrow(FAILED)
  const store = open(shrinking)
  shrinking.remove(page)
  expect(() => changesIn(store)).toThrow(FAILED)
})

test('a last batch that is not sealed yet is no error', () => {
  const disk = longReign(5)
  rewrite(disk, pagesOf(disk).at(-1) ?? '', (bytes) => bytes.write('half a batch', bytes.lastIndexOf(0xff) + 1))
  expect(changesIn(open(disk)).map(({ decree }) => decree)).toEqual([2, 3, 4])
})

test('a ledger that its priest has put in doubt is refused, and that of a founder without decrees is not', () => {
  expect(() => open(diskOf({ alpha: [founded(), { type: 'Doubted', why: 'its decrees differ' }] }))).toThrow(FAILED)
  expect(open(diskOf({ alpha: [founded()] })).to).toBe(0)
})

test('a copy that lacks the page which its priest began meanwhile gives the earlier changes', () => {
  const disk = longReign(110)
  const whole = open(disk)
  const all = changesIn(whole)
  disk.remove(pagesOf(disk).at(-1) ?? '')
  const copy = open(disk)
  expect([whole.missingEnd, copy.missingEnd]).toEqual([null, expect.stringMatching(/\.page is missing/)])
  expect(copy.to).toBeGreaterThan(1)
  expect(changesIn(copy)).toEqual(all.filter(({ decree }) => decree <= copy.to))
})
