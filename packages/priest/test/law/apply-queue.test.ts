import { emptyDurableState, OLIVE_DAY } from '@paxon/synod'
import { ApplyQueue } from '../../src/law/apply-queue.ts'
import { Bench } from '../loop-bench.ts'

const MIB = 1024 * 1024

/** A queue with so many decrees for a law that takes 1 ms for each. */
function slowLaw(count: number, decree = OLIVE_DAY) {
  let now = 0
  const queue = new ApplyQueue({
    law: {
      apply: () => {
        now += 1
        return null
      },
    },
    clock: { now: () => now, after: () => () => {} },
    onApplied: () => {},
  })
  queue.add(Array.from({ length: count }, (_, i) => ({ number: i + 1, decree })))
  return queue
}

test('the number and the bytes of decrees that wait for a slow law are bounded', () => {
  const few = slowLaw(1_000)
  few.applySlice()
  expect(few.decrees).toHaveLength(944)
  const many = slowLaw(70_000)
  many.applySlice()
  expect(many.decrees).toHaveLength(65_536)
  const long = slowLaw(200, new Uint8Array(MIB))
  long.applySlice()
  expect(long.decrees).toHaveLength(64)
})

test('a slice of long decrees ends as soon as its time is over', () => {
  const queue = slowLaw(100, new Uint8Array(4_000))
  queue.applySlice()
  expect(queue.decrees).toHaveLength(50)
})

/** A priest that has learnt olive-day decrees, for each of which its law takes 1 ms. */
function behind(...pages: number[]): Bench {
  const bench = new Bench()
  bench.rulingMs = 1
  let from = 1
  for (const count of pages) {
    bench.hear({ type: 'Page', from, decrees: new Array(count).fill(OLIVE_DAY), passedTo: 1_000_000 })
    from += count
    bench.iteration()
    bench.sync()
  }
  bench.taken()
  return bench
}

test('while the law is behind, each iteration handles first what has arrived, and then gives the law one slice of time', () => {
  const bench = behind(100)
  const rulings = [1, 2].map(() => {
    bench.hear({ type: 'Ask', round: 1, heldTo: 0 })
    bench.iteration()
    const trace = bench.taken()
    expect(trace.indexOf('step Ask')).toBeLessThan(trace.findIndex((line) => line.startsWith('ruling')))
    return trace.filter((line) => line.startsWith('ruling'))
  })
  expect(rulings.map((list) => [list[0], list.length])).toEqual([
    ['ruling 1', 56],
    ['ruling 57', 44],
  ])
  bench.iteration()
  expect(bench.iterations).toEqual([])
})

test('a priest asks for no more pages while the queue for its law is more than half full', () => {
  const asked = (bench: Bench) => {
    bench.said.length = 0
    for (let ticks = 0; ticks < 20; ticks++) {
      bench.tick()
      bench.iteration()
    }
    return bench.said.some(({ type }) => type === 'PageWanted')
  }
  expect(asked(behind(16_384))).toBe(true)
  const full = behind(16_384, 16_384, 16_384)
  expect(asked(full)).toBe(false)
  full.rulingMs = 0
  expect(asked(full)).toBe(true)
})

test('nor does it read further in its own ledger behind a decree that was lost', () => {
  const last = 1 + 8 * 16_384
  const bench = new Bench({
    durableState: { ...emptyDurableState(), passedTo: last, writtenTo: last, holes: [{ from: 1, to: 1 }] },
  })
  const read: number[] = []
  bench.ledger.read = (after, _, done) => {
    read.push(after)
    bench.syncs.push(() => done({ from: after + 1, decrees: Array(16_384).fill(OLIVE_DAY) }, null))
  }
  const goOn = () => {
    for (let ticks = 0; ticks < 40; ticks++) {
      bench.tick()
      bench.iteration()
      bench.sync()
    }
    return read.map((after) => (after - 1) / 16_384)
  }
  bench.rulingMs = 10
  bench.hear({ type: 'Page', from: 1, decrees: [OLIVE_DAY], passedTo: last })
  expect(goOn()).toEqual([0, 1, 2])
  bench.rulingMs = 0
  expect(goOn()).toEqual([0, 1, 2, 3, 4, 5, 6, 7])
  expect([bench.core.heldTo, bench.broken]).toEqual([last, []])
})
