import { chanceOf } from '../../../testing/chance.ts'
import type { Message } from '../src/index.ts'
import { CoreParliament } from './support/core-parliament.ts'
import { beat, late, laterRollOvertakes, pass, presidedOver } from './support/scenarios.ts'

// In each of these schedules, one guard of the core stands between a client and a wrong answer. The tests assert what
// the client sees, and the chamber's watcher throws if priests disagree.

/** The parliament runs by itself until these priests have applied decree `number`. Returns what each has there. */
function decreesAs(chamber: CoreParliament, number: number, ...names: string[]): (string | undefined)[] {
  chamber.live(10_000, chanceOf(1), () => names.every((name) => chamber.law(name).length >= number))
  return names.map((name) => chamber.law(name)[number - 1])
}

/** `name` promises the ballot of `candidate`, and the first `pages` of its LastVote arrive. */
function promise(chamber: CoreParliament, name: string, candidate: string, pages?: number): void {
  chamber.deliverAll(candidate, name, 'NextBallot')
  chamber.settle(name)
  for (const letter of chamber.letters(name, candidate, 'LastVote').slice(0, pages)) chamber.arrive(letter, false)
  chamber.settle(candidate)
}

/** The president answers a write that passed with the vote of `voter`, and tells nobody. Returns its number. */
function answerBy(chamber: CoreParliament, president: string, voter: string, text: string): number {
  const tag = chamber.petition(president, text)
  chamber.vote(president, voter)
  chamber.drop(president, null)
  const number = chamber.answered.get(tag)
  if (number === undefined) throw new Error(`${text} is not answered`)
  return number
}

test('no follower applies a decree whose majority includes a vote that the president can still lose', () => {
  const chamber = presidedOver()
  chamber.petition('alpha', 'x')
  chamber.deliverAll('alpha', 'beta', 'BeginBallot')
  chamber.settle('beta')
  chamber.deliverAll('beta', 'alpha', 'Voted')
  beat(chamber, 'alpha', 'beta')
  const seen = chamber.law('beta')
  chamber.crash('alpha')
  chamber.restart('alpha')
  chamber.drop(null, null)
  chamber.install('gamma', ['alpha'])
  expect(chamber.law('gamma').slice(0, seen.length)).toEqual(seen)
})

test("a write survives a LastVote that arrives only in its candidate's next ballot", () => {
  const chamber = presidedOver()
  chamber.elect('gamma', ['beta'])
  chamber.settle('gamma')
  chamber.deliver('gamma', 'beta', 'NextBallot')
  chamber.settle('beta')
  const old = late(chamber, chamber.letters('beta', 'gamma', 'LastVote'))
  for (const name of ['alpha', 'gamma']) {
    chamber.crash(name)
    chamber.restart(name)
  }
  chamber.drop(null, null)
  chamber.install('beta', ['alpha'])
  const x = answerBy(chamber, 'beta', 'alpha', 'x')
  chamber.elect('gamma', ['beta'])
  chamber.settle('gamma')
  old()
  chamber.deliver('beta', 'gamma', 'LastVote')
  chamber.petition('gamma', 'y')
  chamber.vote('gamma', 'alpha')
  expect(decreesAs(chamber, x, 'beta', 'gamma')).toEqual(['x', 'x'])
})

test('a write that has passed above a gap survives if its vote is on a later page of a LastVote', () => {
  const chamber = presidedOver({ bounds: { pageBytes: 1 } })
  chamber.petition('alpha', 'w')
  chamber.petition('alpha', 'lost on its way')
  chamber.petition('alpha', 'x')
  chamber.settle('alpha')
  for (const nth of [0, 1]) chamber.deliver('alpha', 'beta', 'BeginBallot', { nth })
  chamber.drop('alpha', null)
  chamber.vote('alpha', 'beta')
  chamber.drop(null, null)
  chamber.elect('gamma', ['beta'])
  chamber.settle('gamma')
  promise(chamber, 'beta', 'gamma', 1)
  chamber.drop('beta', 'gamma', 'LastVote')
  chamber.petition('gamma', 'y', 'z')
  chamber.vote('gamma', 'beta')
  expect(decreesAs(chamber, 4, 'alpha', 'gamma')).toEqual(['x', 'x'])
})

test('a decree that was lost to damage is not replaced by a vote of a minority', () => {
  const chamber = presidedOver()
  chamber.crash('alpha')
  chamber.restart('alpha')
  chamber.install('gamma', ['beta'])
  chamber.settleAll()
  chamber.petition('gamma', 'y')
  chamber.settle('gamma')
  chamber.crash('gamma')
  chamber.drop(null, null)
  chamber.preside('alpha', ['beta'])
  chamber.vote('alpha', 'beta')
  chamber.drop(null, null)
  chamber.wait(chamber.timing.passedToMs)
  chamber.tick('alpha')
  chamber.settle('alpha')
  const passed = chamber.law('alpha')
  chamber.crash('alpha')
  chamber.ledgerOfAbsent('alpha').lose({ from: passed.length, to: passed.length })
  for (const name of ['alpha', 'gamma']) chamber.restart(name)
  chamber.drop(null, null)
  chamber.elect('alpha', ['beta', 'gamma'])
  chamber.settle('alpha')
  for (const name of ['gamma', 'beta']) promise(chamber, name, 'alpha')
  expect(chamber.law('alpha')).toEqual(passed)
})

test('a read is current although its follower has forgotten a promise with an old copy of its ledger', () => {
  const chamber = presidedOver()
  beat(chamber, 'alpha', 'beta', 'gamma')
  chamber.inquire('alpha')
  const beats = late(chamber, chamber.letters('alpha', 'gamma', 'Beat'))
  const copy = chamber.batches('gamma')
  chamber.install('beta', ['gamma'])
  const x = chamber.petition('beta', 'x')
  chamber.vote('beta', 'gamma')
  chamber.crash('gamma')
  chamber.putBack('gamma', copy)
  chamber.restart('gamma')
  chamber.drop(null, null)
  beats()
  chamber.deliver('alpha', 'gamma', 'Beat')
  const ballot = chamber.core('gamma').vouchedBallot
  const [tag, by] = [1_000, chamber.priestOf('gamma')]
  const inquiry = ballot === null ? { tags: [tag] } : { tags: [], vouched: [{ tag, vouch: { by, ballot } }] }
  chamber.step('alpha', { type: 'Inquiry', ...inquiry })
  expect([chamber.answered.get(x), chamber.confirmed.get(tag)]).toEqual([3, undefined])
})

test('a write of the later roll survives a LastVote of the ledger that had the seat before', () => {
  const chamber = new CoreParliament({ priests: 5, alpha: 2, bounds: { pageBytes: 1 }, silent: true })
  laterRollOvertakes(chamber)
  chamber.petition('gamma', 'y')
  expect(decreesAs(chamber, 4, 'beta', 'gamma')).toEqual(['x', 'x'])
})

test('a write survives an old copy of a ledger that restarts after it has grown to its former size', () => {
  const chamber = new CoreParliament({ silent: true })
  chamber.install('alpha', ['beta', 'gamma'])
  chamber.drop(null, null)
  chamber.wait(chamber.timing.beatMs)
  chamber.tick('alpha')
  const beats = late(chamber, chamber.letters('alpha', 'gamma', 'Beat'))
  const copy = chamber.batches('gamma')
  const x = answerBy(chamber, 'alpha', 'gamma', 'x')
  chamber.crash('gamma')
  chamber.putBack('gamma', copy)
  chamber.restart('gamma')
  beats()
  chamber.deliverAll('alpha', 'gamma', 'Beat')
  chamber.wait(chamber.timing.passedToMs)
  chamber.tick('gamma')
  chamber.settle('gamma')
  for (const name of ['alpha', 'gamma']) chamber.crash(name)
  chamber.restart('gamma')
  chamber.drop(null, null)
  chamber.live(3_000, chanceOf(1))
  chamber.restart('alpha')
  expect(decreesAs(chamber, x, 'beta', 'gamma')).toEqual(['x', 'x'])
})

test('a write is applied at the level for which it was encoded, although a priest reconnects during a raise', () => {
  const chamber = new CoreParliament({ latestLevel: 2, silent: true })
  chamber.install('alpha', ['beta', 'gamma'])
  beat(chamber, 'alpha', 'beta', 'gamma')
  chamber.meet('alpha', 'gamma')
  chamber.petition('alpha', `x for level ${chamber.level('alpha')}`)
  chamber.settleAll()
  expect(chamber.law('alpha')).toEqual(['olive-day', 'raise 2'])
})

// This is why each feature level must read the decrees of all lower ones.
test('after two elections, a write for the old level can pass behind a raise that its president never saw', () => {
  const chamber = new CoreParliament({ latestLevel: 2, silent: true })
  chamber.install('alpha', ['beta', 'gamma'])
  beat(chamber, 'alpha', 'beta', 'gamma')
  chamber.settle('alpha')
  chamber.drop(null, null)
  chamber.preside('beta', ['gamma'])
  chamber.drop(null, null)
  chamber.petition('beta', `x for level ${chamber.level('beta')}`)
  chamber.settle('beta')
  // Alpha keeps its own vote for the raise, since it misses beta's olive-day for that number.
  chamber.deliverAll('beta', 'alpha', 'BeginBallot')
  chamber.settle('alpha')
  chamber.drop(null, null)
  chamber.install('alpha', ['gamma'])
  expect(chamber.law('alpha')).toEqual(['olive-day', 'raise 2', 'x for level 1'])
})

test('a write survives a follower that is asked twice for its vote and stops before its sync', () => {
  const chamber = presidedOver()
  chamber.petition('alpha', 'x')
  chamber.settle('alpha')
  for (const keep of [true, false]) chamber.deliver('alpha', 'beta', 'BeginBallot', { keep })
  chamber.deliverAll('beta', 'alpha', 'Voted')
  const seen = chamber.law('alpha')
  chamber.crash('beta')
  chamber.restart('beta')
  chamber.drop(null, null)
  chamber.install('gamma', ['beta'])
  expect(chamber.law('gamma').slice(0, seen.length)).toEqual(seen)
})

test('a read is current although a follower once answered the deposed president with a stalled disk', () => {
  const chamber = presidedOver()
  chamber.tick('beta', { stalledMs: chamber.timing.electionMs })
  beat(chamber, 'alpha', 'beta')
  chamber.tick('beta')
  chamber.drop(null, null)
  chamber.install('gamma', ['beta'])
  const x = answerBy(chamber, 'gamma', 'beta', 'x')
  const read = chamber.inquire('alpha')
  expect(chamber.confirmed.get(read) ?? x).toBeGreaterThanOrEqual(x)
})

test('writes pass after the president is removed from the roll, although it keeps running', () => {
  const chamber = presidedOver({ changesRoll: true })
  chamber.petition('alpha', 'want 0 beta gamma')
  expect(chamber.live(10_000, chanceOf(1), () => chamber.core('alpha').isRemoved)).toBe(true)
  expect(pass(chamber, 'x', chanceOf(1))).toBe(true)
})

test('once a change of the roll is settled, a majority of the new roll needs none of the removed priests', () => {
  let losesPages = true
  const loses = ({ type }: Message) => losesPages && type === 'Page'
  const chamber = presidedOver({ priests: 5, alpha: 2, bounds: { pageBytes: 1 }, changesRoll: true, loses })
  const others = chamber.names.slice(1)
  chamber.petition('alpha', 'want 0 alpha beta gamma')
  chamber.settleAll()
  for (let i = 0; i < 9 && chamber.letters('alpha', null, 'BeginBallot').length === 0; i++)
    beat(chamber, 'alpha', ...others)
  // Decrees that are repeated pass one by one. All vote for 3, which changes the roll, but beta and gamma miss 4, the
  // last decree of the old roll.
  for (const voters of [others, ['delta', 'epsilon']]) {
    chamber.drop('alpha', null, 'BeginBallot')
    chamber.wait(1)
    beat(chamber, 'alpha', ...others)
    chamber.vote('alpha', ...voters)
  }
  chamber.drop(null, null)
  expect(['alpha', 'beta', 'gamma'].map((name) => chamber.core(name).passedTo)).toEqual([4, 3, 3])
  const isSettled = () => chamber.law('alpha').includes('settle 3')
  chamber.live(300, chanceOf(1), isSettled)
  losesPages = false
  expect(chamber.live(10_000, chanceOf(1), isSettled)).toBe(true)
  for (const name of ['alpha', 'delta', 'epsilon']) chamber.crash(name)
  chamber.drop(null, null)
  expect(pass(chamber, 'x', chanceOf(1))).toBe(true)
})
