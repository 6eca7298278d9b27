import { parseBallot } from '@paxon/synod'
import { decodeSamples, encodeSamples, SAMPLED_MS } from '@paxon/wire'
import { memoryInUse } from '../../../../testing/memory.ts'
import { Counts } from '../../src/metrics/counts.ts'
import { Samples } from '../../src/metrics/samples.ts'

const NAMES = Array.from({ length: 31 }, (_, seat) => `priest-${seat}`)
/** Numbers of this size take more memory than small ones. */
const LARGE = 2 ** 40

/** Three hours of a priest among 31 seats, which has another president at each tick. It is given no clock or timer. */
function afterHours(): Samples {
  const counts = new Counts()
  let now = LARGE
  const samples = new Samples('life', counts, {
    ballot: () => parseBallot([now, 'alpha']),
    absent: () => NAMES.map((name) => name),
    isCatchingUp: () => false,
    storeRefusals: () => 0,
    syncingMs: () => null,
    memory: () => ({ rss: LARGE, usedBytes: LARGE }),
  })
  for (; now <= LARGE + 3 * SAMPLED_MS; now += 2_500) {
    Object.assign(counts, { decree: now })
    counts.syncs.add(1.5)
    samples.tick(now)
  }
  return samples
}

test('a priest keeps one hour of samples and 512 views, in under 1 MiB', () => {
  const bytes = () => {
    const { heapUsed, external } = memoryInUse()
    return heapUsed + external
  }
  const before = bytes()
  const priests = Array.from({ length: 10 }, afterHours)
  expect((bytes() - before) / priests.length).toBeLessThan(2 ** 20)
  for (const priest of priests.slice(-1)) {
    const { samples, views } = decodeSamples(encodeSamples(priest.told(0)))
    expect([samples[0]?.from, samples.at(-1)?.to]).toEqual([LARGE + 2 * SAMPLED_MS, LARGE + 3 * SAMPLED_MS])
    expect([samples.length, views.length, samples[0]?.syncUs]).toEqual([720, 512, 1_500])
  }
})

test('a write counts once, also if it is repeated or the law is rebuilt', () => {
  const counts = new Counts()
  const answered = (number: number) => ({ kind: 'answered', number, bytes: new Uint8Array() }) as const
  for (let round = 0; round < 2; round++) {
    counts.applied(1, { kind: 'session', number: 1 })
    counts.applied(2, answered(2))
    counts.applied(3, answered(2))
  }
  expect(counts).toMatchObject({ decree: 3, decrees: 3, writes: 1 })
})
