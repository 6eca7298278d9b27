import { drawThresholds, LastVotes } from '../../src/index.ts'
import { Readmission } from '../../src/membership/readmission.ts'
import { THRESHOLDS } from './parliaments.ts'
import { type Failure, replay } from './run.ts'
import { packed, unpacked } from './schedule.ts'
import { Search } from './search.ts'
import { shrink } from './shrink.ts'
import { reportOf } from './story.ts'

const SEED = 1
/** They take about 30 s. `npm run search` makes more, from fresh seeds. */
const RUNS = 3_000

afterEach(() => jest.restoreAllMocks())

test(`${RUNS} runs from seed ${SEED} keep the guarantees and I1 to I7, and make progress afterwards`, () => {
  const search = new Search(SEED)
  const failure = search.run(RUNS)
  if (failure !== null) throw new Error(reportOf(shrink(failure)))
  const count = (name: string) => search.cases.get(name) ?? 0
  const wanted = ['refused', 'changes the roll', 'raises', 'in doubt', 'readmitted', 'skips ahead', 'left', 'recovers']
  wanted.push('two rounds of reads at once')
  expect(wanted.filter((name) => count(name) < RUNS / 100)).toEqual([])
  expect(count('owes no progress')).toBeLessThan(count('recovers') / 4)
}, 600_000)

test('the search draws each threshold of the core', () => {
  drawThresholds((name, value) => {
    expect(THRESHOLDS).toHaveProperty([name])
    return value
  })
})

function firstFailure(): Failure {
  const failure = new Search(SEED).run(RUNS)
  if (failure === null) throw new Error('the search has missed the bug')
  return failure
}

test('a failure is the same for the same seed, shrinks, and is replayed from its report', () => {
  // A new president ignores the votes of earlier ballots.
  jest.spyOn(LastVotes.prototype, 'chooseByB3').mockImplementation(() => null)
  const failure = firstFailure()
  expect(packed(firstFailure())).toBe(packed(failure))
  const short = shrink(failure)
  expect(short.acts.length).toBeLessThan(failure.acts.length / 2)
  const report = reportOf(short)
  expect(report).toContain(short.why)
  const schedule = unpacked(/--replay=(\S+)/.exec(report)?.[1] ?? '')
  expect(replay(schedule)?.why).toBe(short.why)
  jest.restoreAllMocks()
  expect(replay(schedule)).toBeNull()
}, 120_000)

test('a parliament that does not recover is a failure', () => {
  jest.spyOn(Readmission.prototype, 'seatWanted').mockImplementation(() => {})
  expect(firstFailure().why).toMatch(/^NO PROGRESS: \w+ gets no seat/)
}, 120_000)
