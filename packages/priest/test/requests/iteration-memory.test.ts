import { encodeEnvelope, getQuestion, putBody } from '@paxon/law'
import { Bench, inquiry } from './request-table-bench.ts'

/** Asks for a value of 200 kB 40 times in one iteration. */
function askedMuch(): Bench {
  const bench = new Bench()
  const body = putBody('k', 'x'.repeat(200_000))
  bench.executor.apply(1, encodeEnvelope({ kind: 'session', time: 0, uniqueId: 0 }))
  bench.executor.apply(2, encodeEnvelope({ kind: 'decree', session: 1, seq: 1, acked: 0, time: 0, body }))
  for (let id = 1; id <= 40; id++) bench.ask({ ...inquiry(id, 'local'), body: getQuestion('k') })
  bench.endIteration()
  return bench
}

test('an iteration makes 512 KiB of answers; the other inquiries are answered in the next iterations, in their order', () => {
  const bench = askedMuch()
  const counts = [bench.citizen.replies.length]
  bench.ask({ ...inquiry(41, 'local'), body: getQuestion('other') })
  for (let iteration = 0; iteration < 13; iteration++) {
    expect(bench.iterationsAskedFor).toBeGreaterThan(0)
    bench.iterationsAskedFor = 0
    bench.endIteration()
    counts.push(bench.citizen.replies.length)
  }
  expect(counts).toEqual([3, 6, 9, 12, 15, 18, 21, 24, 27, 30, 33, 36, 39, 41])
  expect(bench.citizen.told).toEqual(Array.from({ length: 41 }, (_, i) => `${i + 1} answer as of 2`))
})

test.each<[string, string, (bench: Bench) => void]>([
  ['its deadline passes', 'OVERLOADED', (bench) => bench.pass(1_000)],
  ['the priest leaves', 'NO_PRESIDENT', (bench) => bench.requestTable.end()],
])('an inquiry that waits for such an iteration gets its one reply when %s', (_, code, act) => {
  const bench = askedMuch()
  act(bench)
  bench.endIteration()
  expect(bench.citizen.told.slice(3)).toEqual(Array.from({ length: 37 }, (_, i) => `${i + 4} ${code} none`))
})

test('an iteration takes 2 ms for answers, however short they are', () => {
  const bench = new Bench()
  const inquire = bench.executor.inquire.bind(bench.executor)
  let usedMs = 0
  jest.spyOn(bench.clock, 'now').mockImplementation(() => usedMs)
  jest.spyOn(bench.executor, 'inquire').mockImplementation((...given) => {
    usedMs += 0.8
    return inquire(...given)
  })
  for (let id = 1; id <= 7; id++) bench.ask({ ...inquiry(id, 'local'), body: getQuestion('k') })
  const counts = [1, 2, 3].map(() => {
    bench.endIteration()
    return bench.citizen.replies.length
  })
  expect(counts).toEqual([3, 6, 7])
})
