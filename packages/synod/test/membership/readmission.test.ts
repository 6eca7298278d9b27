import { birthOf, compareBallots, type Seat } from '../../src/index.ts'
import { CoreParliament } from '../support/core-parliament.ts'
import { beat, catchUp, laterRollOvertakes, lose, losesGamma } from '../support/scenarios.ts'

const OTHERS = ['beta', 'gamma']

/** alpha presides, and decree 1 has passed. gamma has lost its ledger, and has learnt decree 1 again. */
function afterALoss(chamber: CoreParliament): void {
  chamber.quietly(() => {
    losesGamma(chamber)
    for (const name of chamber.names) chamber.settle(name)
  })
}

/** The messages of alpha are lost, and it repeats the first decree that is under way. */
function sayAgainOneByOne(chamber: CoreParliament): void {
  chamber.drop('alpha', null, 'BeginBallot')
  chamber.wait(1)
  beat(chamber, 'alpha', ...OTHERS)
}

/** The rest of the change: beta votes for its window, and gamma learns it. */
function inForce(chamber: CoreParliament): void {
  chamber.quietly(() => {
    chamber.vote('alpha', 'beta')
    for (const _ of [1, 2]) {
      beat(chamber, 'alpha', ...OTHERS)
      catchUp(chamber, 'gamma', 'alpha')
      for (const name of chamber.names) chamber.settle(name)
    }
    chamber.drop(null, null)
  })
}

describe('section 3.3.6: a priest that lost its ledger gets its seat back by decree', () => {
  test('it learns and asks for its seat at each beat, and the president proposes the change with the rest of the window', () => {
    const chamber = new CoreParliament({ alpha: 3 })
    afterALoss(chamber)
    const transcript = chamber.transcriptOf(() => beat(chamber, 'alpha', ...OTHERS))
    expect(transcript).toMatchInlineSnapshot(`
50 ms go by
alpha's clock ticks
  alpha sends to beta gamma: Beat 3 of 1:alpha; passed up to 1
beta receives from alpha: Beat 3 of 1:alpha; passed up to 1
  beta writes: passed up to 1
  beta sends to alpha: BeatAnswer 3 of 1:alpha, holds up to 1
alpha receives from beta: BeatAnswer 3 of 1:alpha, holds up to 1
gamma receives from alpha: Beat 3 of 1:alpha; passed up to 1
  gamma sends to alpha: SeatWanted, holds up to 1
alpha receives from gamma: SeatWanted, holds up to 1
  alpha proposes as decree 2 to give gamma its vote back, with its new ledger 0000000000000103
  alpha writes: vote in 1:alpha for 2-4 readmit gamma 0000000000000103, olive-day, olive-day
  alpha sends to beta gamma: BeginBallot 1:alpha: 2-4 readmit gamma 0000000000000103, olive-day, olive-day; quorum alpha beta; passed up to 1
  alpha sends after its sync to itself: Voted 1:alpha: 2-4
`)
    expect(chamber.core('gamma').learnerReason).toBe('its birth is not on the roll')
  })

  test('it learns of its seat, notes its incarnation and votes, and its vote counts alpha decrees after the change', () => {
    const chamber = new CoreParliament({ alpha: 3, bounds: { pageBytes: 1 } })
    afterALoss(chamber)
    chamber.quietly(() => {
      beat(chamber, 'alpha', ...OTHERS)
      chamber.settle('alpha')
      sayAgainOneByOne(chamber)
      chamber.vote('alpha', 'beta')
      beat(chamber, 'alpha', ...OTHERS)
    })
    const transcript = chamber.transcriptOf(() => catchUp(chamber, 'gamma', 'alpha'))
    expect(transcript).toMatchInlineSnapshot(`
alpha receives from gamma: PageWanted after 1
alpha syncs
  alpha gives gamma from its ledger: 2 readmit gamma 0000000000000103
gamma receives from alpha: Page: 2 readmit gamma 0000000000000103; passed up to 2
  gamma writes: learnt 2 readmit gamma 0000000000000103
  gamma writes: passed up to 2
gamma syncs
  gamma has caught up: it has all decrees up to 2
  gamma carries out 2 readmit gamma 0000000000000103
  gamma has its vote back as incarnation 2, for decrees from 5 on
  gamma writes: seated as incarnation 2
gamma syncs
`)
    expect(chamber.core('gamma').state).toBe('readmitted')
    expect(chamber.core('gamma').me).toMatchObject({ name: 'gamma', incarnation: 2 })
    // For decrees 3 and 4 the vote of gamma.2 does not count, and for decree 5 it does.
    chamber.quietly(() => sayAgainOneByOne(chamber))
    const x = chamber.petition('alpha', 'x')
    chamber.vote('alpha', 'gamma')
    expect(chamber.watcher.ballotsOf(3)).toEqual(['1:alpha olive-day by alpha beta, voted: alpha gamma'])
    expect(chamber.watcher.passed.has(3)).toBe(false)
    expect(chamber.core('alpha').passedTo).toBe(2)
    expect(chamber.answered.get(x)).toBeUndefined()
    chamber.vote('alpha', 'beta')
    chamber.watcher.checkConditions()
  })

  test('it asks for a president, but does not stand before its vote counts', () => {
    const chamber = new CoreParliament({ alpha: 3, bounds: { pageBytes: 1 }, silent: true })
    afterALoss(chamber)
    beat(chamber, 'alpha', ...OTHERS)
    chamber.settle('alpha')
    sayAgainOneByOne(chamber)
    chamber.vote('alpha', 'beta')
    beat(chamber, 'alpha', ...OTHERS)
    catchUp(chamber, 'gamma', 'alpha')
    chamber.crash('alpha')
    chamber.restart('alpha')
    expect(() => chamber.elect('gamma', ['alpha', 'beta'])).toThrow('gamma does not stand')
    expect(chamber.core('gamma').state).toBe('readmitted')
  })

  test('once its vote counts again, another priest may stop', () => {
    const chamber = new CoreParliament({ alpha: 3 })
    afterALoss(chamber)
    chamber.quietly(() => beat(chamber, 'alpha', ...OTHERS))
    inForce(chamber)
    expect(chamber.core('gamma').state).toBe('legislator')
    chamber.crash('beta')
    const x = chamber.petition('alpha', 'x')
    chamber.vote('alpha', 'gamma')
    expect(chamber.answered.get(x)).toBe(5)
    expect(chamber.watcher.ballotsOf(5)).toEqual(['1:alpha x by alpha beta, voted: alpha gamma'])
  })
})

/** A beat later alpha's clock ticks, and every message arrives. */
function round(chamber: CoreParliament, president = 'alpha'): void {
  chamber.wait(chamber.timing.beatMs)
  chamber.tick(president)
  chamber.settleAll()
}

/** alpha presides, decree 1 has passed, and gamma, whose ledger was lost, has its seat again and counts. */
function readmitted(alpha = 2): CoreParliament {
  const chamber = new CoreParliament({ alpha, silent: true })
  chamber.preside('alpha', ['beta'])
  chamber.settleAll()
  loseAndReadmit(chamber)
  return chamber
}

function loseAndReadmit(chamber: CoreParliament): void {
  lose(chamber, 'gamma')
  chamber.drop(null, null)
  for (let ms = 0; ms <= chamber.timing.electionMs + 400; ms += chamber.timing.beatMs) round(chamber)
  expect(chamber.core('gamma').state).toBe('legislator')
}

describe('a priest with an empty ledger under an old name', () => {
  test('it does not promise, vote or stand before the law gives it a seat', () => {
    const chamber = new CoreParliament({ silent: true })
    chamber.preside('alpha', ['beta'])
    lose(chamber, 'gamma')
    chamber.wait(chamber.timing.enterMs)
    chamber.vote('alpha', 'gamma')
    const ballot = { round: 9, by: chamber.priestOf('beta') }
    chamber.forge('beta', 'gamma', { type: 'NextBallot', ballot, after: 0 })
    chamber.deliver('beta', 'gamma', 'NextBallot')
    chamber.settle('gamma')
    for (let ms = 0; ms < 3 * chamber.timing.electionMs; ms += chamber.timing.beatMs) {
      chamber.wait(chamber.timing.beatMs)
      chamber.tick('gamma')
    }
    const types = new Set(chamber.letters('gamma', null).map(({ message }) => message.type))
    expect([...types].filter((type) => !['PageWanted', 'SeatWanted', 'Ask'].includes(type))).toEqual([])
    expect([chamber.core('gamma').nextBal, chamber.core('gamma').lastTried]).toEqual([null, null])
    expect(chamber.ledger('gamma')).toEqual([])
  })

  test('a vote of the old ledger counts for the decrees of the old roll, and for none after', () => {
    const chamber = readmitted()
    const [, change, , first] = [1, 2, 3, 4]
    expect(chamber.law('alpha').slice(0, first - 1)).toEqual([
      'olive-day',
      'readmit gamma 0000000000000103',
      'olive-day',
    ])
    const old = { ...chamber.priestOf('gamma'), birth: new CoreParliament({ silent: true }).priestOf('gamma').birth }
    chamber.petition('alpha', 'x')
    chamber.settle('alpha')
    const { nextBal: ballot } = chamber.core('alpha')
    if (ballot === null) throw new Error('no ballot')
    const to = chamber.priestOf('alpha').name
    chamber.arrive({ from: old, to, message: { type: 'Voted', ballot, from: change, to: first + 1 } }, true)
    expect(chamber.core('alpha').passedTo).toBe(first - 1)
    chamber.vote('alpha', 'gamma')
    expect(chamber.core('alpha').passedTo).toBe(first)
  })
})

test('with an alpha of 1, a president that gave a seat back still repeats what was lost', () => {
  const chamber = readmitted(1)
  chamber.petition('alpha', 'w')
  chamber.settleAll()
  const x = chamber.petition('alpha', 'x')
  chamber.settle('alpha')
  chamber.drop('alpha', null, 'BeginBallot')
  chamber.wait(1)
  for (const _ of [1, 2]) beat(chamber, 'alpha', 'beta', 'gamma')
  chamber.vote('alpha', 'beta')
  expect(chamber.answered.has(x)).toBe(true)
})

test('a priest that loses its ledger twice gets a new incarnation each time, and the one between does not count any more', () => {
  const chamber = readmitted()
  const second = chamber.core('gamma').me
  loseAndReadmit(chamber)
  const third = chamber.core('gamma').me
  expect([second.incarnation, third.incarnation]).toEqual([2, 3])
  expect(second.birth).not.toBe(third.birth)
  expect(chamber.core('alpha').isSeated(second)).toBe(false)
  expect(chamber.core('alpha').isSeated(third)).toBe(true)
})

test('a priest that learns of two changes at once reports from which decree on its own seat counts', () => {
  const chamber = new CoreParliament({ alpha: 3, priests: 5, silent: true })
  chamber.install('alpha', ['beta', 'delta'])
  lose(chamber, 'gamma')
  const gamma = chamber.core('gamma')
  const seat = (name: string, birth: string) => (given: Seat) =>
    given.name === name ? { ...given, incarnation: 2, birth: birthOf(birth) } : given
  const first = chamber.core('alpha').roll.map(seat('gamma', gamma.me.birth))
  const second = first.map(seat('epsilon', '00000000000000e2'))
  const changes = [
    { from: 5, seats: first },
    { from: 8, seats: second },
  ]
  const { notices } = gamma.step({ type: 'Applied', upTo: 4, rolls: changes }, chamber.now)
  expect(notices).toContainEqual({ event: 'readmitted', incarnation: 2, from: 5 })
  // Its own change is in force already, and it reports since when.
  lose(chamber, 'gamma')
  const later = chamber.core('gamma')
  const third = second.map(seat('gamma', later.me.birth))
  const all = [
    ...changes,
    { from: 11, seats: third },
    { from: 14, seats: third.map(seat('delta', '00000000000000d2')) },
  ]
  const said = later.step({ type: 'Applied', upTo: 12, rolls: all }, chamber.now)
  expect(said.notices).toContainEqual({ event: 'readmitted', incarnation: 2, from: 11 })
})

test('a readmitted priest that restarts before its seat counts keeps its incarnation', () => {
  for (const kept of [true, false]) {
    const chamber = new CoreParliament({ alpha: 3, bounds: { pageBytes: 1 }, silent: true })
    chamber.install('alpha', ['beta'])
    lose(chamber, 'gamma')
    chamber.drop(null, null)
    beat(chamber, 'alpha', 'beta', 'gamma')
    chamber.settle('alpha')
    chamber.drop('alpha', null, 'BeginBallot')
    chamber.wait(1)
    beat(chamber, 'alpha', 'beta')
    chamber.vote('alpha', 'beta')
    beat(chamber, 'alpha', 'gamma')
    chamber.deliverAll('gamma', 'alpha', 'PageWanted')
    chamber.settle('alpha')
    chamber.deliverAll('alpha', 'gamma', 'Page')
    chamber.sync('gamma')
    expect(chamber.core('gamma').state).toBe('readmitted')
    expect(chamber.ledger('gamma').filter(({ type }) => type === 'Seated')).toEqual([])
    chamber.crash('gamma', { kept })
    chamber.restart('gamma')
    expect(chamber.core('gamma').me.incarnation).toBe(2)
    expect(chamber.core('gamma').learnerReason).toBeNull()
    chamber.settle('gamma')
    expect(chamber.ledger('gamma').filter(({ type }) => type === 'Seated').length).toBeGreaterThan(0)
  }
})

test('ballots of gamma and of gamma.2 are different ballots, and only the ledger with the seat may speak in them', () => {
  const chamber = readmitted()
  const old = { ...chamber.priestOf('gamma'), birth: new CoreParliament({ silent: true }).priestOf('gamma').birth }
  chamber.crash('alpha')
  chamber.drop(null, null)
  chamber.preside('gamma', ['beta'])
  const ballot = chamber.core('gamma').lastTried
  if (ballot === null) throw new Error('no ballot')
  expect(ballot.by).toEqual({ name: 'gamma', incarnation: 2 })
  expect(compareBallots({ ...ballot, by: { ...ballot.by, incarnation: 1 } }, ballot)).toBeLessThan(0)
  // The old ledger is still running elsewhere. It cannot speak in ballots of the new one.
  const stray = { type: 'NextBallot', ballot: { ...ballot, round: 50 }, after: 0 } as const
  chamber.arrive({ from: old, to: chamber.priestOf('beta').name, message: stray }, true)
  expect(chamber.core('beta').nextBal).toEqual(ballot)
  chamber.vote('gamma', 'beta')
  const x = chamber.petition('gamma', 'x')
  chamber.vote('gamma', 'beta')
  expect(chamber.answered.has(x)).toBe(true)
  chamber.watcher.checkConditions()
})

test('a president whose law is alpha decrees behind proposes nothing, since it does not know the roll', () => {
  const chamber = new CoreParliament({ alpha: 2, slowLaw: true, silent: true })
  chamber.install('alpha', ['beta'])
  expect(chamber.core('alpha').passedTo).toBe(1)
  const first = chamber.petition('alpha', 'a', 'b')
  expect([chamber.failed.get(first), chamber.failed.get(first + 1)]).toEqual([undefined, 'unproposed'])
  chamber.vote('alpha', 'beta')
  expect(chamber.core('alpha').petitionRoom).toBe(0)
  chamber.apply('alpha')
  expect(chamber.core('alpha').petitionRoom).toBe(2)
})

/** What binds a president that learns of a change of the roll only when it already presides (section 3.3.6). */
describe('a president that presides already is bound by the LastVotes of a later roll', () => {
  function learnsOfTheRoll(): CoreParliament {
    const chamber = new CoreParliament({ priests: 5, alpha: 2, bounds: { pageBytes: 1 } })
    chamber.quietly(() => {
      laterRollOvertakes(chamber)
      chamber.drop(null, null)
    })
    return chamber
  }

  test('before it has them, petitions for numbers of the later roll fail', () => {
    const chamber = learnsOfTheRoll()
    const y = chamber.petition('gamma', 'y')
    expect(chamber.failed.get(y)).toBe('unproposed')
    expect(chamber.core('gamma').petitionRoom).toBe(0)
    expect(chamber.watcher.ballotsOf(4)).toEqual(['1:alpha x by alpha beta delta, voted: alpha delta epsilon'])
  })

  test('it asks the later roll for LastVotes, and passes the decree that one of them has a vote for', () => {
    const chamber = learnsOfTheRoll()
    const transcript = chamber.transcriptOf(() => {
      chamber.wait(chamber.timing.beatMs)
      chamber.tick('gamma')
      chamber.settle('gamma')
      chamber.deliver('gamma', 'delta', 'NextBallot')
      chamber.settle('delta')
      chamber.deliver('delta', 'gamma', 'LastVote')
      chamber.settle('gamma')
    })
    // The rest is free.
    const y = chamber.petition('gamma', 'y')
    for (const _ of [1, 2]) {
      beat(chamber, 'gamma', 'beta', 'delta')
      chamber.vote('gamma', 'beta', 'delta')
    }
    chamber.watcher.checkConditions()
    expect(chamber.watcher.ballotsOf(4)).toEqual([
      '1:alpha x by alpha beta delta, voted: alpha delta epsilon',
      '1:gamma x by beta delta gamma, voted: beta delta gamma',
    ])
    expect(chamber.answered.get(y)).toBe(5)
    expect(transcript).toMatchInlineSnapshot(`
50 ms go by
gamma's clock ticks
  gamma writes: passed up to 3
  gamma sends to alpha beta delta epsilon: Beat 2 of 1:gamma; passed up to 3
  gamma sends after its sync to alpha delta epsilon: NextBallot 1:gamma, after 3
gamma syncs
delta receives from gamma: NextBallot 1:gamma, after 3
  delta writes: nextBal 1:gamma
  delta sends after its sync to gamma: LastVote 1:gamma, for 4 on; passed up to 2; voted in 1:alpha for 4 x
delta syncs
gamma receives from delta: LastVote 1:gamma, for 4 on; passed up to 2; voted in 1:alpha for 4 x
  gamma writes: begun 1:gamma from 4 by the LastVotes of beta gamma delta
  gamma writes: vote in 1:gamma for 4 x
  gamma sends to alpha beta delta epsilon: BeginBallot 1:gamma: 4 x; quorum beta gamma delta; passed up to 3
  gamma sends after its sync to itself: Voted 1:gamma: 4
gamma syncs
gamma receives from itself: Voted 1:gamma: 4
`)
  })
})
