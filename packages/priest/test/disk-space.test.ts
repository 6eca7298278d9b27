import { DiskSpace } from '../src/disk-space.ts'

test.each([
  ['is known before the first tick', 900, 5_000],
  ['is not read at the start while a sync hangs', 0, Number.POSITIVE_INFINITY],
])('the free space %s', (_, syncingSince, expected) => {
  const options = { ledger: { freeBytes: 5_000, syncingSince }, clock: { now: () => 1_000 } }
  expect(new DiskSpace(options as never).freeBytes).toBe(expected)
})
