import { type Ballot, type BeginBallot, type Decree, nameOf, RangeMap, type Run } from '@paxon/synod'
import * as fc from 'fast-check'
import { endsInTime } from '../../../../testing/cost.ts'
import { DecreesBegun, PendingVotes } from '../../src/messagebook/passed-decrees.ts'

const BALLOT = { round: 1, by: { name: nameOf('alpha'), incarnation: 1 } }
const [BETA, GAMMA] = [nameOf('beta'), nameOf('gamma')]
const DECREE = new Uint8Array([1])

const begin = (from: number, count: number, decree = DECREE): BeginBallot => ({
  type: 'BeginBallot',
  ballot: BALLOT,
  from,
  decrees: new Array<Uint8Array>(count).fill(decree),
  quorum: [],
  upTo: 0,
})
/** The numbers that a "passed up to" makes passed for this peer. */
const told = (own: DecreesBegun, to: typeof BETA, upTo: number) =>
  own.sentPassedUpTo(to, BALLOT, upTo)?.flatMap(({ from, decrees }) => decrees.map((_, i) => from + i))

test('a president: each peer is told once of each decree that has passed', () => {
  const own = new DecreesBegun()
  for (const to of [BETA, GAMMA]) own.sentBeginBallot(to, begin(1, 5))
  expect(told(own, BETA, 3)).toEqual([1, 2, 3])
  expect(told(own, BETA, 3)).toBeUndefined()
  expect(told(own, BETA, 5)).toEqual([4, 5])
  expect(told(own, GAMMA, 5)).toEqual([1, 2, 3, 4, 5])
  own.sentBeginBallot(BETA, begin(6, 1))
  expect(told(own, BETA, 6)).toEqual([6])
})

test('a president: for a peer that has not been told, the last 4,096 decrees are kept', () => {
  const own = new DecreesBegun()
  own.sentBeginBallot(GAMMA, begin(1, 1))
  for (let from = 1; from <= 10_000; from += 100) own.sentBeginBallot(BETA, begin(from, 100))
  const numbers = told(own, GAMMA, 10_000) ?? []
  expect(numbers).toHaveLength(4_096)
  expect([numbers.at(0), numbers.at(-1)]).toEqual([10_000 - 4_096 + 1, 10_000])
})

test('a president: long decrees that an unreachable peer has not been told of are kept up to 64 MiB', () => {
  const own = new DecreesBegun()
  const long = new Uint8Array(1024 * 1024)
  own.sentBeginBallot(GAMMA, begin(1, 1, long))
  for (let from = 1; from <= 200; from += 20) own.sentBeginBallot(BETA, begin(from, 20, long))
  expect(told(own, BETA, 10)).toEqual([])
  const numbers = told(own, GAMMA, 200) ?? []
  expect([numbers.length, numbers.at(0), numbers.at(-1)]).toEqual([64, 137, 200])
})

test('a president: decrees that are begun out of order are told in order, as when LastVotes for a gap come late', () => {
  const own = new DecreesBegun()
  const messages = [begin(1, 1), begin(4, 2), begin(2, 1), begin(3, 1)]
  for (const message of messages) for (const to of [BETA, GAMMA]) own.sentBeginBallot(to, message)
  expect(told(own, BETA, 5)).toEqual([1, 2, 3, 4, 5])
  expect(told(own, GAMMA, 3)).toEqual([1, 2, 3])
  // Repeated for a peer that has not answered.
  for (const message of [begin(1, 1), begin(2, 4)]) own.sentBeginBallot(GAMMA, message)
  expect(told(own, GAMMA, 5)).toEqual([4, 5])
})

const ballotOf = (round: number): Ballot => ({ round, by: { name: nameOf('alpha'), incarnation: 1 } })
const decrees = (count: number): Decree[] => Array.from({ length: count }, () => new Uint8Array(1))
const flat = (runs: readonly Run[]) =>
  runs.flatMap(({ from, decrees }) => decrees.map((decree, i) => [from + i, decree]))
const none = () => new PendingVotes({ entries: new RangeMap(), passedTo: 0 })

test('a voter: decrees that were voted for as one list come back as that very list', () => {
  const votes = none()
  const list = decrees(3)
  votes.wrote({ type: 'Voted', ballot: ballotOf(1), from: 1, decrees: list })
  expect(votes.receivedPassedUpTo(ballotOf(1), 3)?.[0]?.decrees).toBe(list)
  const passed = list.map((decree, i) => ({ number: 1 + i, decree }))
  expect(votes.holdsAsPassed(passed)[0]?.runs[0]?.decrees).toBe(list)
})

test('a voter: a "passed up to" makes decrees passed once, and only those that were voted for in its ballot', () => {
  const votes = none()
  const list = decrees(6)
  votes.wrote({ type: 'Voted', ballot: ballotOf(1), from: 1, decrees: list })
  votes.wrote({ type: 'Voted', ballot: ballotOf(2), from: 3, decrees: list.slice(2, 4) })
  expect(flat(votes.receivedPassedUpTo(ballotOf(1), 5) ?? [])).toEqual(
    [1, 2, 5].map((number) => [number, list[number - 1]]),
  )
  expect(votes.receivedPassedUpTo(ballotOf(1), 5)).toBeNull()
  expect(flat(votes.receivedPassedUpTo(ballotOf(2), 5) ?? [])).toEqual(
    [3, 4].map((number) => [number, list[number - 1]]),
  )
  expect(flat(votes.receivedPassedUpTo(ballotOf(1), 6) ?? [])).toEqual([[6, list[5]]])
})

test('a voter: the decrees that the ledger holds as passed are listed, also where the vote was for others', () => {
  const votes = none()
  votes.wrote({ type: 'Voted', ballot: ballotOf(1), from: 1, decrees: decrees(3) })
  const [other, another] = [new Uint8Array(2), new Uint8Array(3)]
  const passed = [
    { number: 1, decree: other },
    { number: 2, decree: another },
  ]
  expect(votes.holdsAsPassed(passed)).toEqual([
    { ballot: ballotOf(1), runs: [{ from: 1, decrees: [other, another] }], upTo: 2 },
  ])
})

test('a voter: 200,000 votes of one decree each behind a gap take no quadratic time once the gap is closed', () => {
  const list = decrees(200_000)
  const votes = none()
  for (const [i, decree] of list.entries())
    if (i > 0) votes.wrote({ type: 'Voted', ballot: ballotOf(1), from: 1 + i, decrees: [decree] })
  votes.wrote({ type: 'Learnt', from: 1, decrees: list.slice(0, 1) })
  // It takes 0.3 s, and over a minute where each vote is removed by itself.
  expect(endsInTime(() => votes.holdsAsPassed(list.map((decree, i) => ({ number: 1 + i, decree }))))).toBe(true)
})

/** A model of PendingVotes that goes number by number. */
class Model {
  private readonly votes = new Map<number, { ballot: Ballot | null; decree: Decree; hasPassed: boolean }>()
  private heldTo = 0

  wrote(ballot: Ballot | null, { from, decrees }: Run): void {
    for (const [i, decree] of decrees.entries())
      if (from + i > this.heldTo) this.votes.set(from + i, { ballot, decree, hasPassed: ballot === null })
  }

  hear(ballot: Ballot, upTo: number) {
    const told = []
    for (const [number, vote] of [...this.votes].sort(([a], [b]) => a - b)) {
      if (number > upTo || vote.hasPassed || vote.ballot?.round !== ballot.round) continue
      vote.hasPassed = true
      told.push([number, vote.decree])
    }
    return told
  }

  hold(upTo: number) {
    const held = []
    for (let number = this.heldTo + 1; number <= upTo; number++) {
      const vote = this.votes.get(number)
      if (vote === undefined) break
      held.push({ number, ...vote })
      this.votes.delete(number)
      this.heldTo = number
    }
    return held
  }
}

test('a voter: votes that overlap are treated as each number by itself would be', async () => {
  const range = { from: fc.integer({ min: 1, max: 30 }), count: fc.integer({ min: 1, max: 12 }) }
  const step = fc.oneof(
    fc.record({ do: fc.constant('vote' as const), ...range, rises: fc.boolean() }),
    fc.record({ do: fc.constant('learn' as const), ...range }),
    fc.record({ do: fc.constant('hear' as const), upTo: fc.integer({ min: 1, max: 40 }) }),
    fc.record({ do: fc.constant('hold' as const), more: fc.integer({ min: 1, max: 12 }) }),
  )
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 40 }), (steps) => {
      const [votes, model] = [none(), new Model()]
      let round = 1
      let heldTo = 0
      let heardTo = 0
      for (const one of steps) {
        if (one.do === 'vote' || one.do === 'learn') {
          if (one.do === 'vote' && one.rises) {
            round += 1
            heardTo = 0
          }
          // Nobody votes, in a ballot, for what it has heard to have passed in it.
          const from = Math.max(one.from, heardTo + 1)
          const run = { from, decrees: decrees(one.count) }
          model.wrote(one.do === 'vote' ? ballotOf(round) : null, run)
          votes.wrote(
            one.do === 'vote' ? { type: 'Voted', ballot: ballotOf(round), ...run } : { type: 'Learnt', ...run },
          )
        } else if (one.do === 'hear') {
          heardTo = Math.max(heardTo, one.upTo)
          expect(flat(votes.receivedPassedUpTo(ballotOf(round), one.upTo) ?? [])).toEqual(
            model.hear(ballotOf(round), one.upTo),
          )
        } else {
          const held = model.hold(heldTo + one.more)
          heldTo = held.at(-1)?.number ?? heldTo
          const spoken = votes.holdsAsPassed(held.map(({ number, decree }) => ({ number, decree })))
          const told = spoken.flatMap(({ ballot, runs }) => flat(runs).map((pair) => [ballot, ...pair]))
          expect(told).toEqual(held.map(({ ballot, number, decree }) => [ballot, number, decree]))
          expect(spoken.at(-1)?.upTo).toBe(held.at(-1)?.number)
        }
      }
    }),
  )
})
