import { chanceOf } from '../../../testing/chance.ts'
import { decreeOf } from '../../../testing/synod/transcript.ts'
import { birthOf, type Identity, LastVotes, nameOf, Roll } from '../src/index.ts'
import { CoreParliament } from './support/core-parliament.ts'
import { presidedOver } from './support/scenarios.ts'

const HUNG_MS = 5_000

const written = (chamber: CoreParliament, name: string) => chamber.core(name).position

describe('a priest whose sync hangs', () => {
  test('it accepts a few votes, and then no message that costs a write until the sync has ended', () => {
    const chamber = presidedOver()
    const ballot = chamber.core('alpha').lastTried
    if (ballot === null) throw new Error('nobody stood')
    chamber.tick('gamma', { stalledMs: 300 })
    const before = written(chamber, 'gamma') + 16
    for (let n = 0; n < 30; n++) {
      chamber.petition('alpha', `${n}`)
      chamber.vote('alpha', 'beta')
      chamber.deliverAll('alpha', 'gamma')
    }
    for (let n = 0; n < 100; n++) {
      const higher = { round: 10 + n, by: chamber.priestOf('beta') }
      chamber.forge('beta', 'gamma', { type: 'NextBallot', ballot: higher, after: 0 })
      chamber.forge('beta', 'gamma', { type: 'Page', from: 2 + n, decrees: [decreeOf('z')], passedTo: 2 + n })
      chamber.forge('beta', 'gamma', { type: 'PageWanted', after: 0 })
      chamber.deliverAll('beta', 'gamma')
      chamber.wait(50)
      chamber.tick('gamma', { stalledMs: HUNG_MS })
    }
    expect(written(chamber, 'gamma')).toBe(before)
    chamber.tick('gamma')
    chamber.forge('beta', 'gamma', {
      type: 'NextBallot',
      ballot: { ...ballot, round: 500, by: chamber.priestOf('beta') },
      after: 0,
    })
    chamber.deliver('beta', 'gamma', 'NextBallot')
    expect(written(chamber, 'gamma')).toBeGreaterThan(before)
  })

  test('it asks for no pages until the sync has ended', () => {
    const chamber = presidedOver()
    chamber.petition('alpha', 'x')
    chamber.vote('alpha', 'beta')
    chamber.drop('alpha', 'gamma')
    chamber.tick('gamma', { stalledMs: 300 })
    chamber.wait(chamber.timing.beatMs)
    chamber.tick('alpha')
    chamber.deliver('alpha', 'gamma', 'Beat')
    expect(chamber.core('gamma').knownTo).toBeGreaterThan(chamber.core('gamma').heldTo)
    expect(chamber.letters('gamma', null, 'PageWanted')).toEqual([])
    chamber.tick('gamma')
    expect(chamber.letters('gamma', null, 'PageWanted')).toHaveLength(1)
  })

  test('it does not stand, and does not count for another priest that would', () => {
    const chamber = new CoreParliament({ silent: true })
    chamber.wait(5_000)
    chamber.tick('gamma', { stalledMs: HUNG_MS })
    expect(chamber.letters('gamma', 'alpha', 'Ask')).toEqual([])
    chamber.tick('alpha')
    chamber.deliver('alpha', 'gamma', 'Ask')
    expect(chamber.letters('gamma', 'alpha', 'AskAnswer')).toMatchObject([{ message: { role: 'learner' } }])
  })
})

describe('a flood of ballots', () => {
  test('at most eight ballots of one author are promised within a beat, and other authors are still answered', () => {
    const chamber = presidedOver()
    const before = written(chamber, 'gamma')
    const call = (by: string, round: number) => {
      const ballot = { round, by: chamber.priestOf(by) }
      chamber.forge(by, 'gamma', { type: 'NextBallot', ballot, after: 0 })
      chamber.deliver(by, 'gamma', 'NextBallot')
    }
    for (let n = 0; n < 1_000; n++) call('beta', 10 + n)
    expect(written(chamber, 'gamma') - before).toBe(8)
    call('alpha', 5_000)
    expect(chamber.core('gamma').nextBal).toMatchObject({ round: 5_000 })
    chamber.wait(50)
    call('beta', 6_000)
    expect(chamber.core('gamma').nextBal).toMatchObject({ round: 6_000 })
  })

  test('a repeated NextBallot is answered at most eight times within a beat', () => {
    const chamber = presidedOver()
    const ballot = { round: 9, by: chamber.priestOf('beta') }
    for (let n = 0; n < 1_000; n++) {
      chamber.forge('beta', 'gamma', { type: 'NextBallot', ballot, after: 0 })
      chamber.deliver('beta', 'gamma', 'NextBallot')
      chamber.settle('gamma')
    }
    expect(chamber.letters('gamma', 'beta', 'LastVote')).toHaveLength(8)
  })

  test('at most eight BeginBallots of one author raise the promise within a beat', () => {
    const chamber = presidedOver()
    const before = written(chamber, 'gamma')
    for (let n = 0; n < 1_000; n++) {
      const ballot = { round: 10 + n, by: chamber.priestOf('beta') }
      chamber.forge('beta', 'gamma', {
        type: 'BeginBallot',
        ballot,
        from: 9,
        decrees: [decreeOf('z')],
        quorum: [],
        upTo: 0,
      })
      chamber.deliver('beta', 'gamma', 'BeginBallot')
    }
    expect(written(chamber, 'gamma') - before).toBe(8)
  })
})

describe('decrees above a gap', () => {
  test.each([
    ['numbers', { aheadWindows: 2 }, 'x'],
    ['bytes', { aheadBytes: 320 }, 'twenty-letters-long.'],
  ])('votes are withheld beyond a limit of %s, until the gap is closed', (_, bounds, decree) => {
    const chamber = presidedOver({ alpha: 8, bounds: { ...bounds, lagWindows: 1_000 } })
    chamber.petition('alpha', 'lost')
    chamber.drop('alpha', 'gamma')
    chamber.vote('alpha', 'beta')
    for (let n = 0; n < 100; n++) {
      chamber.petition('alpha', decree)
      chamber.deliverAll('alpha', 'gamma', 'BeginBallot')
      chamber.vote('alpha', 'beta')
      chamber.drop('gamma', null, 'PageWanted')
    }
    const ahead = chamber.core('gamma').decreesAbove(0)
    expect([...ahead].length).toBeLessThanOrEqual(16)
    expect(
      chamber.live(
        5_000,
        () => 0.5,
        () => chamber.core('gamma').heldTo === chamber.core('alpha').heldTo,
      ),
    ).toBe(true)
    chamber.petition('alpha', 'last')
    chamber.deliverAll('alpha', 'gamma', 'BeginBallot')
    chamber.settle('gamma')
    expect(chamber.letters('gamma', 'alpha', 'Voted')).toHaveLength(1)
  })
})

test('two of five priests with full buffers still vote for the numbers in their gap when all that know these passed are gone', () => {
  const chamber = new CoreParliament({ priests: 5, alpha: 2, bounds: { aheadWindows: 2 }, silent: true })
  const late = ['delta', 'epsilon']
  chamber.preside('alpha', ['beta', 'gamma'])
  chamber.vote('alpha', 'beta', 'gamma', ...late)
  // alpha, beta and gamma vote for decree 2. gamma does not hear that it has passed.
  chamber.petition('alpha', 'in the gap')
  chamber.vote('alpha', 'beta', 'gamma')
  chamber.drop('alpha', null)
  chamber.crash('gamma')
  // delta and epsilon also vote for 3 to 6, until their buffers above 2 are full. They have asked for 2 in vain.
  for (const text of ['three', 'four', 'five', 'six']) {
    chamber.petition('alpha', text)
    chamber.vote('alpha', 'beta', ...late)
  }
  for (const name of late) expect([...chamber.core(name).decreesAbove(1)]).toHaveLength(4)
  expect(chamber.law('alpha')).toHaveLength(6)
  for (const name of ['alpha', 'beta']) chamber.crash(name)
  chamber.drop(null, null)
  chamber.restart('gamma')
  const all = () => ['gamma', ...late].every((name) => chamber.law(name).includes('six'))
  expect(chamber.live(20_000, chanceOf(32), all)).toBe(true)
  expect(chamber.law('gamma').slice(0, 6)).toEqual(['olive-day', 'in the gap', 'three', 'four', 'five', 'six'])
  chamber.watcher.checkConditions()
})

test('only a limited number of LastVote pages is kept of one legislator', () => {
  const votes = new LastVotes()
  const who: Identity = { name: nameOf('beta'), incarnation: 1, birth: birthOf('2'.repeat(16)) }
  const ballot = { round: 1, by: who }
  for (let n = 1; n <= 10_000; n++) {
    const vote = { from: n, ballot, decrees: [decreeOf('x')] }
    votes.add(who, { type: 'LastVote', ballot, after: 0, passedTo: 0, from: n, to: n, votes: [vote], passed: [] })
  }
  expect(votes.highest).toBe(4_096)
})

test('nothing is kept of priests that are not on the roll', () => {
  const chamber = presidedOver()
  const alpha = chamber.core('alpha')
  const ballot = alpha.lastTried
  if (ballot === null) throw new Error('nobody stood')
  const sizes = () =>
    JSON.stringify(alpha, (_, value) => (value instanceof Map || value instanceof Set ? [...value.keys()] : value))
  const before = sizes().length
  for (let n = 0; n < 1_000; n++) {
    const stranger: Identity = {
      name: nameOf(`stranger-${n}`),
      incarnation: 1,
      birth: birthOf(`${n}`.padStart(16, 'e')),
    }
    const hear = (message: Parameters<CoreParliament['forge']>[2]) =>
      alpha.step({ type: 'Received', from: stranger, message }, chamber.now)
    alpha.step(
      { type: 'PeerMet', peer: stranger, remembers: 0, remembersBefore: 0, remembersLater: false },
      chamber.now,
    )
    hear({
      type: 'BeatAnswer',
      ballot,
      beat: 1,
      stalled: false,
      heldTo: 0,
      full: 0,
      answers: true,
      hasRoom: true,
      lawBehind: 0,
      batch: 1,
    })
    hear({ type: 'Ask', round: 1, heldTo: 0 })
    hear({ type: 'LastVote', ballot, after: 0, passedTo: 0, from: 1, to: null, votes: [], passed: [] })
    alpha.step({ type: 'PeerLost', name: stranger.name, refused: true }, chamber.now)
  }
  expect(sizes().length).toBeLessThan(before + 100)
})

test('when the queue of inquiries is full, the next one fails', () => {
  const chamber = new CoreParliament({ silent: true, bounds: { inquiries: 3 } })
  chamber.preside('alpha', ['beta'])
  const tags = [1, 2, 3, 4, 5].map(() => chamber.inquire('alpha'))
  expect(tags.map((tag) => chamber.failed.get(tag))).toEqual([
    undefined,
    undefined,
    undefined,
    'unproposed',
    'unproposed',
  ])
})

test('the decrees under way are limited in number and in bytes', () => {
  const chamber = new CoreParliament({ silent: true, alpha: 4 })
  chamber.preside('alpha', ['beta'])
  chamber.petition('alpha', ...'abcdefgh')
  expect(chamber.failed.size).toBe(5)
  const small = new CoreParliament({ silent: true, bounds: { underWayBytes: 3 } })
  small.preside('alpha', ['beta'])
  small.petition('alpha', 'abc')
  small.petition('alpha', 'def')
  expect([...small.failed.values()]).toEqual(['unproposed'])
})

test('a new president takes over large decrees in steps, and presides when all have passed', () => {
  const chamber = new CoreParliament({ silent: true, bounds: { chosenBytes: 5 } })
  chamber.install('alpha', ['beta'])
  for (const text of ['abc', 'def', 'ghi', 'jkl']) chamber.petition('alpha', text)
  chamber.settle('alpha')
  chamber.deliverAll('alpha', 'beta', 'BeginBallot')
  chamber.settle('beta')
  chamber.crash('alpha')
  chamber.drop(null, null)
  chamber.elect('beta', ['gamma'])
  chamber.settle('beta')
  chamber.deliver('beta', 'gamma', 'NextBallot')
  chamber.settle('gamma')
  chamber.deliverAll('gamma', 'beta', 'LastVote')
  const begun = () => chamber.letters('beta', 'gamma', 'BeginBallot').map(({ message }) => message)
  expect(begun()).toMatchObject([{ from: 2, decrees: [{}, {}] }])
  expect(chamber.core('beta').presides).toBe(false)
  chamber.vote('beta', 'gamma')
  expect(begun()).toMatchObject([{ from: 4, decrees: [{}, {}] }])
  chamber.vote('beta', 'gamma')
  expect(chamber.core('beta').presides).toBe(true)
  expect(chamber.core('beta').passedTo).toBeGreaterThanOrEqual(5)
})

test('a decree is repeated only to a priest to which neither it nor a copy is on its way', () => {
  const chamber = new CoreParliament({ silent: true })
  chamber.install('alpha', ['beta'])
  chamber.petition('alpha', 'x')
  chamber.settle('alpha')
  chamber.drop(null, null)
  const oldest: Record<string, number> = { beta: chamber.now, gamma: chamber.now }
  chamber.transit = (_, peer) => ({ oldestSentAt: oldest[peer] ?? null })
  const copiesAfterBeats = () => {
    for (let beat = 0; beat < 3; beat++) {
      chamber.wait(chamber.timing.beatMs)
      chamber.tick('alpha')
    }
    return ['beta', 'gamma'].map((to) => chamber.letters('alpha', to, 'BeginBallot').length)
  }
  expect(copiesAfterBeats()).toEqual([0, 0])
  oldest.beta = chamber.now + 1
  expect(copiesAfterBeats()).toEqual([1, 0])
  oldest.beta = oldest.gamma = chamber.now + 1
  expect(copiesAfterBeats()).toEqual([2, 1])
})

test('copies that move and are never answered do not keep a president in office', () => {
  const chamber = presidedOver()
  chamber.petition('alpha', 'x')
  chamber.settle('alpha')
  chamber.transit = () => ({ oldestSentAt: chamber.now - 1_000, takenAt: chamber.now })
  const presidesAfter = (ms: number) => {
    for (let left = ms; left > 0; left -= 50) {
      chamber.wait(50)
      chamber.tick('alpha')
    }
    return chamber.core('alpha').presides
  }
  expect([presidesAfter(1_500), presidesAfter(1_000)]).toEqual([true, false])
})

test('a roll has 31 seats at most', () => {
  const seats = (count: number) =>
    Array.from({ length: count }, (_, i) => ({
      name: nameOf(`priest-${i}`),
      incarnation: 1,
      birth: birthOf(`${i}`.padStart(16, '0')),
      weight: 1,
    }))
  expect(new Roll(seats(31)).seats).toHaveLength(31)
  expect(() => new Roll(seats(32))).toThrow(RangeError)
})

test('a lost decree is repeated although reads cause so many beats that none is ever due', () => {
  const chamber = presidedOver()
  chamber.petition('alpha', 'x')
  chamber.settle('alpha')
  chamber.drop(null, null)
  for (let ms = 0; ms < 200; ms += 20) {
    chamber.inquire('alpha')
    chamber.deliverAll('alpha', 'beta', 'Beat')
    chamber.deliverAll('beta', 'alpha', 'BeatAnswer')
    chamber.wait(20)
    chamber.tick('alpha')
  }
  expect(chamber.letters('alpha', 'beta', 'BeginBallot')).not.toEqual([])
})
