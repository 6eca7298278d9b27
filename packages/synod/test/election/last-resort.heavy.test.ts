import { chanceOf } from '../../../../testing/chance.ts'
import { LastResort } from '../../src/election/last-resort.ts'
import { nameOf, TIMING } from '../../src/index.ts'
import type { CoreParliament } from '../support/core-parliament.ts'
import { living, presided, presidentOf, rounds } from '../support/scenarios.ts'

const chance = chanceOf(1)
const presides = (chamber: CoreParliament, name: string) => () => chamber.presidents().join() === name

/** Gamma, which would win each tie by its name, is marked. */
function marked(lastResorts = ['gamma'], priests = 3): CoreParliament {
  const chamber = living(priests, { lastResorts })
  chamber.live(3_000, chance, presided(chamber))
  chamber.live(300, chance)
  return chamber
}

/** The president hands over for a citizen, whose last request reaches the new president only if `isAsked`. */
function handOver(chamber: CoreParliament, name: string, isAsked = false): void {
  const wish = { type: 'Preside', name: nameOf(name) } as const
  chamber.step(presidentOf(chamber), wish)
  expect(chamber.live(1_000, chance, presides(chamber, name))).toBe(true)
  if (isAsked) chamber.step(name, wish)
}

/** For how many seconds gamma goes on presiding. */
function secondsInOffice(chamber: CoreParliament, ms = 25_000): number {
  const from = chamber.now
  chamber.live(ms, chance, () => presided(chamber)() && presidentOf(chamber) !== 'gamma')
  const seconds = Math.floor((chamber.now - from) / 1_000)
  chamber.live(300, chance)
  return seconds
}

test.each(['leaves', 'dies'])('it stands last, and is not the successor of a president that %s', (how) => {
  const chamber = marked()
  expect([presidentOf(chamber), rounds(chamber)]).toEqual(['beta', 1])
  if (how === 'leaves') chamber.leave('beta')
  else {
    chamber.crash('beta')
    chamber.miss('beta')
  }
  const from = chamber.now
  expect(chamber.live(2_000, chance, presides(chamber, 'alpha'))).toBe(true)
  expect([chamber.core('gamma').lastTried, chamber.now - from < TIMING.electionMs / 2]).toEqual([null, true])
})

test('it presides if no other priest can, for as long as that lasts', () => {
  const chamber = marked()
  for (const name of ['alpha', 'beta']) chamber.step(name, { type: 'Law', answers: false })
  expect(chamber.live(2_000, chance, presides(chamber, 'gamma'))).toBe(true)
  expect(secondsInOffice(chamber, 8_000)).toBe(8)
  chamber.step('alpha', { type: 'Law', answers: true })
  expect([secondsInOffice(chamber), presidentOf(chamber)]).toEqual([5, 'alpha'])
})

test('it waits twice as long each time that the office returns', () => {
  const chamber = marked()
  const terms = [1, 2, 3].map(() => {
    handOver(chamber, 'gamma')
    return secondsInOffice(chamber)
  })
  expect(terms).toEqual([5, 10, 20])
})

test('the wait is an hour at most, and the first one again after an hour without the office', () => {
  const office = new LastResort()
  let now = 0
  const term = () => {
    const from = now
    for (office.outOfOffice(); office.successor === null; now += 1_000)
      office.tick(
        now,
        () => true,
        () => nameOf('alpha'),
      )
    office.handedOver(now)
    return (now - from) / 1_000 - 1
  }
  expect(Array.from({ length: 12 }, term).slice(-3)).toEqual([2_560, 3_600, 3_600])
  now += 3_600_001
  expect(term()).toBe(5)
})

test('it hands over to no other marked priest', () => {
  const chamber = marked(['alpha', 'beta', 'gamma'])
  expect([presidentOf(chamber), secondsInOffice(chamber, 8_000), rounds(chamber)]).toEqual(['gamma', 8, 1])
})

test('the wish of a citizen overrides the mark for one presidency', () => {
  const chamber = marked()
  handOver(chamber, 'gamma', true)
  expect(secondsInOffice(chamber, 8_000)).toBe(8)
  handOver(chamber, 'alpha', true)
  chamber.live(300, chance)
  handOver(chamber, 'gamma')
  expect(secondsInOffice(chamber)).toBe(5)
})

test('the office settles if only the marked priest reaches a majority', () => {
  const chamber = marked(['gamma'], 5)
  const others = chamber.names.filter((name) => name !== 'gamma')
  for (const a of others) for (const b of others) if (a < b) chamber.cut(a, b)
  expect(chamber.live(3_000, chance, presides(chamber, 'gamma'))).toBe(true)
  const before = rounds(chamber)
  chamber.live(30_000, chance)
  // It has handed over after 5 and 10 s, and each time a ballot of the successor and one of its own followed.
  expect([presidentOf(chamber), rounds(chamber) - before]).toEqual(['gamma', 4])
})
