import { drawPlan, type Outcome, Tally } from '../src/index.ts'
import { RARE_CASES } from '../src/rare-cases.ts'

const outcomeOf = (seed: number, reached: Outcome['reached']): Outcome => ({
  ...{ seed, reached, ending: 'clean', why: null, plan: drawPlan(seed), trace: '', lastLines: [], faults: {} },
  ...{ virtualMs: 0, actions: 0, decrees: 5, rollChanges: 0, recoveryMs: null, undecided: 0 },
  calls: { answered: 3, none: 0, unknown: 0 },
})

test('a summary says how many seeds have reached each rare case, also if none has, and ends with its totals', () => {
  const tally = new Tally()
  tally.add(outcomeOf(1, ['a law is rebuilt', 'a consumer has a gap']))
  tally.add(outcomeOf(2, ['a law is rebuilt']))
  const none = Object.fromEntries(RARE_CASES.map((name) => [name, 0]))
  expect(tally.summary(1_000)).toMatchObject({ reached: { ...none, 'a law is rebuilt': 2, 'a consumer has a gap': 1 } })
  const lines = tally.summaryText(1_000).split('\n')
  expect(lines).toEqual(expect.arrayContaining(['  2  a law is rebuilt', '  0  a fence refuses atomically']))
  expect(lines.at(-1)).toBe('2 seeds, all clean: 10 decrees, 6 answers, 2.0 seeds/s')
})
