import { type Ballot, type Legislator, nameOf } from '@paxon/synod'
import type { MessageLine } from '../../src/index.ts'
import { decreeFingerprint, FingerprintSet, PassedTable } from '../../src/trace/fingerprints.ts'
import { PresidentSteps } from '../../src/trace/president-steps.ts'

const ALPHA: Legislator = { name: nameOf('alpha'), incarnation: 1 }
const BETA: Legislator = { name: nameOf('beta'), incarnation: 1 }
const GAMMA: Legislator = { name: nameOf('gamma'), incarnation: 1 }
const FIRST: Ballot = { round: 1, by: ALPHA }
const SECOND: Ballot = { round: 2, by: ALPHA }
const [X, Y] = ['a digest', 'another digest']

const lastVote = (from: Legislator): MessageLine & { readonly type: 'LastVote' } => ({
  seq: 1,
  at: 0,
  me: ALPHA,
  dir: 'received',
  from,
  to: ALPHA,
  type: 'LastVote',
  ballot: FIRST,
  after: 0,
  passedTo: 0,
  range: [1, null],
  votes: [],
  passed: [],
})

test('a decree with a majority in a ballot that was given up, behind one that lacked votes, may be held as passed later (simulator seed 9105096)', () => {
  const president = new PresidentSteps(null, [ALPHA, BETA, GAMMA])
  expect(president.nextBallot(ALPHA, FIRST)).toBeNull()
  for (const from of [ALPHA, BETA]) president.lastVote(lastVote(from))
  const decrees = [
    [1, X],
    [2, X],
  ] as const
  expect(president.beginBallot(FIRST, [ALPHA, BETA], decrees)).toBeNull()
  president.voted('alpha', FIRST, [1, 2])
  president.voted('beta', FIRST, [2, 2])
  president.nextBallot(ALPHA, SECOND)
  const print = decreeFingerprint(X)
  expect([1, 2].map((number) => president.hasPassed(FIRST, number, print))).toEqual([false, true])
  expect(president.hasPassed(SECOND, 2, print)).toBe(false)
})

test('the last 16,384 numbers of a ballot are remembered; those before them are not checked again', () => {
  const president = new PresidentSteps(null, [ALPHA])
  president.nextBallot(ALPHA, FIRST)
  president.lastVote(lastVote(ALPHA))
  const begin = (number: number, decree = X) => president.beginBallot(FIRST, [ALPHA], [[number, decree]])
  expect(new Set(Array.from({ length: 16_385 }, (_, at) => begin(1 + at)))).toEqual(new Set([null]))
  president.voted('alpha', FIRST, [1, 16_385])
  const hasPassed = (number: number) => president.hasPassed(FIRST, number, decreeFingerprint(X))
  expect([1, 2, 16_385].map(hasPassed)).toEqual([false, true, true])
  expect(begin(1, Y)).toBeNull()
  expect(begin(2, Y)).toMatch(/^B1: .* decree 2 /)
})

test('a set of fingerprints has all that were added, and no others', () => {
  const set = new FingerprintSet()
  expect(set.has(0)).toBe(false)
  const odd = Array.from({ length: 3_000 }, (_, i) => 2 ** 51 + ((i * 7_919) % 3_000) * 2 + 1)
  for (const one of odd) set.add(one)
  expect(odd.every((one) => set.has(one))).toBe(true)
  expect(odd.some((one) => set.has(one + 1) || set.has(one - 1))).toBe(false)
  set.add(4)
  expect([3, 4, 5].map((one) => set.has(one))).toEqual([false, true, false])
})

test('the table of passed decrees knows each by its number, with the priest that had it first', () => {
  const passed = new PassedTable()
  passed.set(65_535, 2 ** 52 - 1, ALPHA.name)
  passed.set(65_536, 0, BETA.name)
  expect([65_534, 65_535, 65_536, 65_537, 9e9].map((number) => passed.get(number))).toEqual([
    null,
    { decree: 2 ** 52 - 1, by: ALPHA.name },
    { decree: 0, by: BETA.name },
    null,
    null,
  ])
})
