import * as fc from 'fast-check'
import { chanceOf } from '../../../../testing/chance.ts'
import { decreeOf } from '../../../../testing/synod/transcript.ts'
import {
  type Ballot,
  ballotText,
  birthOf,
  compareBallots,
  decreeText,
  type Identity,
  type LastVote,
  LastVotes,
  nameOf,
  Roll,
  type Seat,
} from '../../src/index.ts'
import { CoreParliament } from '../support/core-parliament.ts'
import { presidedOver } from '../support/scenarios.ts'

const seats: Seat[] = ['alpha', 'beta', 'gamma', 'delta', 'epsilon'].map((name, i) => ({
  name: nameOf(name),
  incarnation: 1,
  birth: birthOf(`${i + 1}`.padStart(16, '0')),
  weight: 1,
}))
const roll = new Roll(seats)
const everyone = seats.reduce((set, seat) => set | roll.seatOf(seat), 0)
const inHand = ballotOf(9, 0)

function seatOf(index: number): Seat {
  const seat = seats[index]
  if (seat === undefined) throw new Error(`no seat ${index}`)
  return seat
}

function ballotOf(round: number, by: number): Ballot {
  return { round, by: { name: seatOf(by).name, incarnation: 1 } }
}

function page(part: Partial<LastVote>): LastVote {
  return { type: 'LastVote', ballot: inHand, after: 0, passedTo: 0, from: 1, to: null, votes: [], passed: [], ...part }
}

/** Each ballot has one decree. */
const voteFor1 = (ballot: Ballot) =>
  page({ votes: [{ ballot, from: 1, decrees: [decreeOf(`of ${ballotText(ballot)}`)] }] })

describe('B3 takes the vote of the highest ballot', () => {
  test('for all sets of votes of three priests in four ballots, and each quorum', () => {
    const ballots = [null, ballotOf(1, 0), ballotOf(1, 1), ballotOf(2, 0), ballotOf(3, 2)]
    for (const a of ballots)
      for (const b of ballots)
        for (const c of ballots)
          for (let quorum = 0; quorum < 8; quorum++) {
            const votes = [a, b, c]
            const lastVotes = new LastVotes()
            for (const [i, vote] of votes.entries()) lastVotes.add(seatOf(i), vote === null ? page({}) : voteFor1(vote))
            const counted = votes.flatMap((vote, i) => (vote !== null && (quorum & (1 << i)) !== 0 ? [vote] : []))
            const latest = counted.sort(compareBallots).pop()
            const choice = lastVotes.chooseByB3(1, roll, quorum)
            expect(choice && decreeText(choice)).toBe(latest === undefined ? null : `of ${ballotText(latest)}`)
          }
  })

  test('also if most votes are for another decree', () => {
    const lastVotes = new LastVotes()
    for (const i of [0, 1, 2]) lastVotes.add(seatOf(i), voteFor1(ballotOf(1, 0)))
    lastVotes.add(seatOf(3), voteFor1(ballotOf(2, 4)))
    const choice = lastVotes.chooseByB3(1, roll, everyone)
    expect(choice && decreeText(choice)).toBe('of 2:epsilon')
  })
})

describe('LastVotes count once for each legislator', () => {
  test('three copies of a LastVote count as one of three', () => {
    const lastVotes = new LastVotes()
    for (let i = 0; i < 3; i++) lastVotes.add(seatOf(0), page({}))
    expect(roll.members(lastVotes.covering(1, roll))).toEqual([seatOf(0)])
  })

  test('a LastVote of another ledger under the same name does not count', () => {
    const lastVotes = new LastVotes()
    const other: Identity = { ...seatOf(0), birth: birthOf('00000000000000ff') }
    lastVotes.add(other, voteFor1(ballotOf(1, 0)))
    expect(lastVotes.covering(1, roll)).toBe(0)
    expect(lastVotes.chooseByB3(1, roll, everyone)).toBeNull()
  })
})

describe('a LastVote in pages covers only the numbers that its pages speak for', () => {
  test('a number whose page has not arrived is not covered, and neither is what follows', () => {
    const lastVotes = new LastVotes()
    lastVotes.add(
      seatOf(0),
      page({ from: 1, to: 2, votes: [{ ballot: ballotOf(1, 0), from: 1, decrees: [decreeOf('x')] }] }),
    )
    expect(lastVotes.covering(2, roll)).toBe(roll.seatOf(seatOf(0)))
    expect(lastVotes.coveringOnwards(2, roll)).toBe(0)
    expect(lastVotes.covering(3, roll)).toBe(0)
    expect(lastVotes.isWhole(seatOf(0))).toBe(false)
    lastVotes.add(seatOf(0), page({ from: 3 }))
    expect(lastVotes.coveringOnwards(3, roll)).toBe(roll.seatOf(seatOf(0)))
    expect(lastVotes.isWhole(seatOf(0))).toBe(true)
  })

  test('a LastVote does not cover numbers up to its own passedTo', () => {
    const lastVotes = new LastVotes()
    lastVotes.add(seatOf(0), page({ passedTo: 4 }))
    expect([4, 5].map((number) => lastVotes.covering(number, roll) !== 0)).toEqual([false, true])
    expect(lastVotes.highest).toBe(4)
  })

  /** The pages of a LastVote, cut at random, that a priest makes while its passedTo moves. */
  const making = fc.record({
    passedTo: fc.integer({ min: 0, max: 4 }),
    cuts: fc.uniqueArray(fc.integer({ min: 2, max: 6 }), { maxLength: 3 }),
    arrive: fc.array(fc.boolean(), { minLength: 4, maxLength: 4 }),
  })

  test('a legislator that covers a number has told its vote for it, whichever pages have arrived', async () => {
    const votes = fc.array(fc.option(fc.integer({ min: 1, max: 3 })), { minLength: 6, maxLength: 6 })
    await fc.assert(
      fc.property(votes, fc.array(making, { minLength: 1, maxLength: 3 }), (rounds, makings) => {
        const lastVotes = new LastVotes()
        for (const { passedTo, cuts, arrive } of makings) {
          const starts = [1, ...cuts.sort((a, b) => a - b)]
          for (const [i, from] of starts.entries()) {
            if (arrive[i] !== true) continue
            const next = starts[i + 1]
            const to = next === undefined ? null : next - 1
            const listed = rounds.flatMap((round, index) => {
              const number = index + 1
              if (round === null || number <= passedTo || number < from || (to !== null && number > to)) return []
              return [{ ballot: ballotOf(round, 0), from: number, decrees: [decreeOf(`of ${round}`)] }]
            })
            lastVotes.add(seatOf(0), page({ passedTo, from, to, votes: listed }))
          }
        }
        for (const [index, round] of rounds.entries()) {
          const covering = lastVotes.covering(index + 1, roll)
          const choice = lastVotes.chooseByB3(index + 1, roll, covering)
          if (covering !== 0) expect(choice && decreeText(choice)).toBe(round === null ? null : `of ${round}`)
        }
        const end = lastVotes.coveringOnwards(7, roll) !== 0
        expect(end).toBe(makings.some(({ cuts, arrive }) => arrive[cuts.length] === true))
      }),
    )
  })
})

describe('a ballot while pages of a LastVote are missing', () => {
  /** alpha presided. beta voted for 1 and 3, but did not receive 2. gamma stands, and each page has one decree. */
  function betaVotedFor1And3(): CoreParliament {
    const chamber = new CoreParliament({ bounds: { pageBytes: 1 } })
    chamber.quietly(() => {
      chamber.preside('alpha', ['beta'])
      for (const text of ['x', 'y']) chamber.petition('alpha', text)
      chamber.settle('alpha')
      for (const nth of [0, 1]) chamber.deliver('alpha', 'beta', 'BeginBallot', { nth })
      chamber.settle('beta')
      chamber.drop(null, null)
      chamber.crash('alpha')
      chamber.elect('gamma', ['beta'])
      chamber.settle('gamma')
      chamber.deliver('gamma', 'beta', 'NextBallot')
      chamber.settle('beta')
    })
    return chamber
  }

  test('without the last page no number is free', () => {
    const chamber = betaVotedFor1And3()
    const transcript = chamber.transcriptOf(() => {
      chamber.deliver('beta', 'gamma', 'LastVote')
      expect(chamber.core('gamma').presides).toBe(false)
      chamber.deliver('beta', 'gamma', 'LastVote')
    })
    expect(transcript).toMatchInlineSnapshot(`
gamma receives from beta: LastVote 1:gamma, for 1-2; passed up to 0; voted in 1:alpha for 1 olive-day
  gamma sends to beta: NextBallot 1:gamma, after 2
gamma receives from beta: LastVote 1:gamma, for 3 on; passed up to 0; voted in 1:alpha for 3 y
  gamma is president in ballot 1:gamma
  gamma writes: begun 1:gamma from 1 by the LastVotes of beta gamma
  gamma writes: vote in 1:gamma for 1-3 olive-day, olive-day, y
  gamma sends to alpha beta: BeginBallot 1:gamma: 1-3 olive-day, olive-day, y; quorum beta gamma; passed up to 0
  gamma sends to alpha beta: Beat 1 of 1:gamma; passed up to 0
  gamma sends after its sync to itself: Voted 1:gamma: 1-3
`)
  })

  test('only the missing pages are asked for again', () => {
    const chamber = betaVotedFor1And3()
    chamber.deliver('beta', 'gamma', 'LastVote')
    chamber.drop(null, null)
    const asked = () =>
      chamber.letters('gamma', 'beta', 'NextBallot').map(({ message }) => 'after' in message && message.after)
    chamber.wait(chamber.timing.beatMs - 1)
    chamber.tick('gamma')
    // A page has just come, and the next may be on its way.
    expect(asked()).toEqual([])
    chamber.wait(1)
    chamber.tick('gamma')
    chamber.settle('gamma')
    expect(asked()).toEqual([2])
    chamber.vote('gamma')
    chamber.deliver('gamma', 'beta', 'NextBallot')
    chamber.settle('beta')
    chamber.deliver('beta', 'gamma', 'LastVote')
    expect(chamber.core('gamma').presides).toBe(true)
  })

  test('repeated pages are no progress, so after an election time the ballot is given up for another', () => {
    const chamber = betaVotedFor1And3()
    const [page] = chamber.letters('beta', 'gamma', 'LastVote')
    if (page === undefined) throw new Error('beta said nothing')
    chamber.drop(null, null)
    const isGivenUp = () => chamber.letters('gamma', 'beta', 'Failed').length > 0
    for (let beats = 0; beats < 20 && !isGivenUp(); beats++) {
      chamber.arrive(page, true)
      chamber.wait(chamber.timing.beatMs)
      chamber.tick('gamma')
    }
    expect(isGivenUp()).toBe(true)
  })

  test('the numbers of a missing page before the last are left open', () => {
    const chamber = betaVotedFor1And3()
    const transcript = chamber.transcriptOf(() => {
      chamber.deliver('beta', 'gamma', 'LastVote', { nth: 1 })
      expect(chamber.core('gamma').presides).toBe(false)
      chamber.deliver('beta', 'gamma', 'LastVote')
    })
    expect(transcript).toMatchInlineSnapshot(`
gamma receives from beta: LastVote 1:gamma, for 3 on; passed up to 0; voted in 1:alpha for 3 y
  gamma writes: begun 1:gamma from 3 by the LastVotes of beta gamma
  gamma writes: vote in 1:gamma for 3 y
  gamma sends to alpha beta: BeginBallot 1:gamma: 3 y; quorum beta gamma; passed up to 0
  gamma sends after its sync to itself: Voted 1:gamma: 3
gamma receives from beta: LastVote 1:gamma, for 1-2; passed up to 0; voted in 1:alpha for 1 olive-day
  gamma is president in ballot 1:gamma
  gamma writes: vote in 1:gamma for 1-2 olive-day, olive-day
  gamma sends to alpha beta: BeginBallot 1:gamma: 1-2 olive-day, olive-day; quorum beta gamma; passed up to 0
  gamma sends to alpha beta: Beat 1 of 1:gamma; passed up to 0
  gamma sends after its sync to itself: Voted 1:gamma: 1-2
`)
  })

  test('a president fetches the decrees up to the passedTo of a LastVote without votes', () => {
    const chamber = new CoreParliament()
    const transcript = chamber.transcriptOf(() => {
      chamber.quietly(() => {
        chamber.install('beta', ['alpha'])
        chamber.petition('beta', 'x')
        chamber.settle('beta')
        chamber.vote('beta', 'alpha')
        chamber.wait(50)
        chamber.tick('beta')
        chamber.deliverAll('beta', 'alpha')
        chamber.wait(50)
        chamber.tick('alpha')
        chamber.settle('alpha')
        chamber.drop(null, null)
        chamber.crash('beta')
        chamber.crash('alpha')
        chamber.restart('alpha')
        chamber.elect('gamma', ['alpha'])
        chamber.settle('gamma')
        chamber.deliver('gamma', 'alpha', 'NextBallot')
        chamber.settle('alpha')
      })
      chamber.deliver('alpha', 'gamma', 'LastVote')
      expect(chamber.core('gamma').presides).toBe(false)
      chamber.deliver('gamma', 'alpha', 'PageWanted')
      chamber.deliver('alpha', 'gamma', 'Page')
    })
    expect(transcript).toMatchInlineSnapshot(`
gamma receives from alpha: LastVote 1:gamma, for 1 on; passed up to 2; no vote
alpha receives from gamma: PageWanted after 0
  alpha gives gamma from its ledger: 1-2 olive-day, x
gamma receives from alpha: Page: 1-2 olive-day, x; passed up to 2
  gamma is president in ballot 1:gamma
  gamma writes: learnt 1-2 olive-day, x
  gamma writes: begun 1:gamma from 3 by the LastVotes of alpha gamma
  gamma writes: vote in 1:gamma for 3 olive-day
  gamma writes: passed up to 2
  gamma sends to alpha beta: Beat 1 of 1:gamma; passed up to 2
  gamma sends to alpha beta: BeginBallot 1:gamma: 3 olive-day; quorum alpha gamma; passed up to 2
  gamma sends after its sync to itself: Voted 1:gamma: 3
`)
  })
})

test('pages that were made before and after passedTo moved are not taken for a complete LastVote', () => {
  const chamber = new CoreParliament({ bounds: { pageBytes: 1 } })
  const transcript = chamber.transcriptOf(() => {
    chamber.quietly(() => {
      chamber.preside('alpha', ['gamma'])
      chamber.petition('alpha', 'x', 'y')
      chamber.settle('alpha')
      chamber.deliverAll('alpha', 'gamma', 'BeginBallot')
      chamber.settle('gamma')
      chamber.deliver('gamma', 'alpha', 'Voted')
      chamber.wait(10)
      chamber.tick('alpha')
      chamber.elect('beta', ['gamma'])
      chamber.settle('beta')
    })
    chamber.deliver('beta', 'gamma', 'NextBallot', { keep: true })
    chamber.settle('gamma')
    chamber.deliver('alpha', 'gamma', 'Success')
    chamber.deliver('beta', 'gamma', 'NextBallot')
    chamber.settle('gamma')
    // The first page of the first LastVote arrives, and the last page of the second one. x is in neither.
    chamber.deliver('gamma', 'beta', 'LastVote', { nth: 0 })
    chamber.deliver('gamma', 'beta', 'LastVote', { nth: 3 })
    expect(chamber.letters('beta', null, 'BeginBallot').map((letter) => letter.message)).not.toContainEqual(
      expect.objectContaining({ from: 2 }),
    )
    chamber.deliver('gamma', 'beta', 'LastVote', { nth: 0 })
  })
  expect(transcript).toMatchInlineSnapshot(`
gamma receives from beta: NextBallot 1:beta, after 0
  gamma writes: nextBal 1:beta
  gamma sends after its sync to beta: LastVote 1:beta, for 1; passed up to 0; voted in 1:alpha for 1 olive-day
  gamma sends after its sync to beta: LastVote 1:beta, for 2; passed up to 0; voted in 1:alpha for 2 x
  gamma sends after its sync to beta: LastVote 1:beta, for 3 on; passed up to 0; voted in 1:alpha for 3 y
gamma syncs
gamma receives from alpha: Success 1:alpha: passed up to 1
  gamma carries out 1 olive-day
gamma receives from beta: NextBallot 1:beta, after 0
  gamma sends to beta: LastVote 1:beta, for 1-2; passed up to 1; voted in 1:alpha for 2 x
  gamma sends to beta: LastVote 1:beta, for 3 on; passed up to 1; voted in 1:alpha for 3 y
beta receives from gamma: LastVote 1:beta, for 1; passed up to 0; voted in 1:alpha for 1 olive-day
  beta sends to gamma: NextBallot 1:beta, after 1
beta receives from gamma: LastVote 1:beta, for 3 on; passed up to 1; voted in 1:alpha for 3 y
  beta writes: begun 1:beta from 1 by the LastVotes of beta gamma
  beta writes: vote in 1:beta for 1 olive-day
  beta writes: vote in 1:beta for 3 y
  beta sends to alpha gamma: BeginBallot 1:beta: 1 olive-day; quorum beta gamma; passed up to 0
  beta sends to alpha gamma: BeginBallot 1:beta: 3 y; quorum beta gamma; passed up to 0
  beta sends to gamma: PageWanted after 0
  beta sends after its sync to itself: Voted 1:beta: 1
  beta sends after its sync to itself: Voted 1:beta: 3
beta receives from gamma: LastVote 1:beta, for 2; passed up to 0; voted in 1:alpha for 2 x
  beta is president in ballot 1:beta
  beta writes: vote in 1:beta for 2 x
  beta sends to alpha gamma: BeginBallot 1:beta: 2 x; quorum beta gamma; passed up to 0
  beta sends to alpha gamma: Beat 1 of 1:beta; passed up to 0
  beta sends after its sync to itself: Voted 1:beta: 2
`)
})

/** x and y have passed as 2 and 3. Only alpha knows it, and its ledger has lost them. beta and gamma voted for them. */
function lost(): CoreParliament {
  const chamber = presidedOver()
  chamber.petition('alpha', 'x', 'y')
  chamber.vote('alpha', 'beta', 'gamma')
  chamber.wait(chamber.timing.passedToMs)
  chamber.tick('alpha')
  chamber.settle('alpha')
  chamber.drop('alpha', null)
  chamber.crash('alpha')
  chamber.ledgerOfAbsent('alpha').lose({ from: 2, to: 3 })
  chamber.restart('alpha')
  expect(chamber.core('alpha')).toMatchObject({ passedTo: 3, heldTo: 1 })
  for (const name of ['beta', 'gamma']) expect(chamber.core(name).passedTo).toBe(1)
  return chamber
}

/** alpha receives the LastVote of one more priest. */
function lastVoteOf(chamber: CoreParliament, name: string): void {
  chamber.deliver('alpha', name, 'NextBallot')
  chamber.settle(name)
  chamber.deliverAll(name, 'alpha', 'LastVote')
  chamber.settle('alpha')
}

test('decrees lost to damage on the only priest that knows they passed are recovered from the votes for them', () => {
  const chamber = lost()
  chamber.elect('alpha', ['beta', 'gamma'])
  chamber.settle('alpha')
  // One LastVote does not tell what passed. A priest does not preside while it lacks decrees that
  // perhaps nobody can give.
  lastVoteOf(chamber, 'beta')
  expect(chamber.core('alpha')).toMatchObject({ heldTo: 1, presides: false })
  lastVoteOf(chamber, 'gamma')
  expect(chamber.core('alpha')).toMatchObject({ heldTo: 3, presides: true })
  expect(chamber.law('alpha').slice(1)).toEqual(['x', 'y'])
  chamber.vote('alpha', 'beta')
  const isTold = () => ['beta', 'gamma'].every((name) => chamber.law(name)[2] === 'y')
  expect(chamber.live(5_000, chanceOf(1), isTold)).toBe(true)
  chamber.watcher.checkConditions()
})

/** gamma comes back with holes in the pages of its ledger. */
function holed(): CoreParliament {
  const chamber = presidedOver()
  for (let n = 2; n <= 20; n++) {
    chamber.petition('alpha', `${n}`)
    chamber.settleAll()
  }
  chamber.live(2 * chamber.timing.passedToMs, chanceOf(1))
  chamber.crash('gamma')
  chamber.ledgerOfAbsent('gamma').lose({ from: 4, to: 5 }, { from: 12, to: 12 })
  return chamber
}

const learntAnew = (chamber: CoreParliament, since: number): number[] =>
  chamber
    .ledger('gamma')
    .slice(since)
    .flatMap((record) => (record.type === 'Learnt' ? record.decrees.map((_, i) => record.from + i) : []))

test.each([
  ['has them from its own pages', false, 2],
  ['is given them by others where its pages cannot be read', true, 6],
])('decrees behind lost ones in the ledger are not written again, and the priest %s', (_, isUnreadable, pages) => {
  const chamber = holed()
  const since = chamber.ledger('gamma').length
  const held = chamber.law('alpha')
  chamber.ledgerOfAbsent('gamma').isUnreadable = isUnreadable
  const asked = chamber.sent.get('PageWanted') ?? 0
  chamber.restart('gamma')
  expect(chamber.core('gamma')).toMatchObject({ passedTo: 20, heldTo: 3 })
  expect(chamber.live(5_000, chanceOf(1), () => chamber.core('gamma').heldTo >= 20)).toBe(true)
  expect(chamber.law('gamma').slice(0, 20)).toEqual(held.slice(0, 20))
  expect(learntAnew(chamber, since)).toEqual([4, 5, 12])
  expect((chamber.sent.get('PageWanted') ?? 0) - asked).toBe(pages)
})
