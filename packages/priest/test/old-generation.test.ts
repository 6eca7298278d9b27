import { oldGenerationBytes } from '../src/old-generation.ts'

const MIB = 2 ** 20

test.each([
  ['a flag', 224, 24_000, '--max-old-space-size=128', 128],
  ['a flag with underscores', 152, 1_024, '--max_old_space_size=128', 128],
  ['the last of two flags', 224, 24_000, '--max-old-space-size=256 --max-old-space-size=128', 128],
  ['a large young generation', 512, 24_000, '--max-old-space-size=128 --max-semi-space-size=100', 128],
  ['a percentage', 1_096, 4_000, '--max-old-space-size=1100 --max-old-space-size-percentage=25', 1_000],
  ['a small container', 268, 512, '', 256],
  ['a container of 1 GiB', 536, 1_024, '', 512],
  ['a machine of 8 GiB', 2_144, 8_192, '', 2_048],
  ['a large machine', 4_192, 24_000, '', 4_096],
  ['a variable that was set after the start', 4_192, 24_000, '--max-old-space-size=128', 4_096],
  ['a limit that no setting explains', 1_000, 24_000, '--max-heap-size=1000', 904],
])('only the old generation counts, with %s', (_, limit, memory, flags, old) => {
  expect(oldGenerationBytes({ limitBytes: limit * MIB, memoryBytes: memory * MIB, flags })).toBe(old * MIB)
})
