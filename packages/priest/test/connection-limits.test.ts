import { connectionLimitsOf } from '../src/connection-limits.ts'

test.each([
  { heapMiB: 64, files: 1_048_576, citizens: 1_024, http: 1_024 },
  { heapMiB: 256, files: 1_048_576, citizens: 2_048, http: 2_048 },
  { heapMiB: 4_096, files: 1_048_576, citizens: 32_768, http: 32_768 },
  { heapMiB: 4_096, files: 20_000, citizens: 15_904, http: 3_072 },
  { heapMiB: 4_096, files: 4_096, citizens: 1_024, http: 2_048 },
  { heapMiB: 4_096, files: 1_024, citizens: 512, http: 256 },
])('a heap of $heapMiB MiB and $files open files allow $citizens connections of citizens', (row) => {
  const { citizens, http, sockets } = connectionLimitsOf({
    heapLimitBytes: row.heapMiB * 2 ** 20,
    openFilesMax: row.files,
  })
  expect([citizens, http]).toEqual([row.citizens, row.http])
  // Peers and files each have room beside them.
  expect(sockets - citizens - http).toBeGreaterThanOrEqual(128)
  expect(row.files - sockets).toBeGreaterThanOrEqual(128)
})
