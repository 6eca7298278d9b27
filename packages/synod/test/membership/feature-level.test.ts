import { chanceOf } from '../../../../testing/chance.ts'
import { birthOf, messageText, nameOf, type Seat } from '../../src/index.ts'
import type { LegislatorContext } from '../../src/legislator-context.ts'
import { FeatureLevel } from '../../src/membership/feature-level.ts'
import { Rolls } from '../../src/membership/rolls-in-force.ts'
import type { ReplicaProgress } from '../../src/president/replica-progress.ts'
import { CoreParliament } from '../support/core-parliament.ts'
import { beat, laterRollOvertakes, pass } from '../support/scenarios.ts'

const seat = (name: string, digit: string): Seat => ({
  name: nameOf(name),
  incarnation: 1,
  birth: birthOf(digit.repeat(16)),
  weight: 1,
})
const [ALPHA, BETA, GAMMA] = [seat('alpha', 'a'), seat('beta', 'b'), seat('gamma', 'c')]

function setUp(levels: { latest: number; least?: number } = { latest: 2 }) {
  const rolls = new Rolls({ founding: [ALPHA, BETA, GAMMA], alpha: 1, lawAt: 0, changes: [] })
  const context = { me: ALPHA, rolls, others: () => [BETA.name, GAMMA.name] } as unknown as LegislatorContext
  const level = new FeatureLevel(context, { now: 1, ...levels, encodeRaise: () => new Uint8Array(1) })
  const absent = new Set<Seat>()
  const progress = { isPresent: (who: Seat) => !absent.has(who) } as unknown as ReplicaProgress
  return { level, absent, next: () => level.next(progress) }
}

test('the level can rise once every seat has answered a beat over a connection that named the next one', () => {
  const { level, absent, next } = setUp()
  for (const peer of [BETA, GAMMA]) level.peerMet(peer, 2)
  level.beatAnswered(BETA)
  expect(next()).toBeNull()
  level.beatAnswered(GAMMA)
  expect(next()).toBe(2)
  absent.add(BETA)
  expect(next()).toBeNull()
  absent.clear()
  level.reached(2)
  expect(next()).toBeNull()
})

test('the least level needs no absent seat, and a higher one needs all', () => {
  const { level, absent, next } = setUp({ least: 3, latest: 4 })
  level.peerMet(BETA, 4)
  level.beatAnswered(BETA)
  absent.add(GAMMA)
  expect(next()).toBe(3)
  level.reached(3)
  expect(next()).toBeNull()
})

test('what a peer answered before it connected again does not count: it may run an older program now', () => {
  const { level, next } = setUp()
  for (const peer of [BETA, GAMMA]) {
    level.peerMet(peer, 2)
    level.beatAnswered(peer)
  }
  level.peerMet(GAMMA, 2)
  expect(next()).toBeNull()
  level.peerMet(GAMMA, 1)
  level.beatAnswered(GAMMA)
  expect(next()).toBeNull()
  expect(level.without(2)).toEqual([GAMMA.name])
})

test('below the least level a president takes no petition, not even before its ballot has passed a decree', () => {
  const chamber = new CoreParliament({ leastLevel: 2, latestLevel: 2 })
  chamber.preside('alpha', ['beta'])
  expect([chamber.level('alpha'), chamber.core('alpha').petitionRoom]).toEqual([1, 0])
  expect(chamber.live(10_000, chanceOf(1), () => chamber.core('alpha').petitionRoom > 0)).toBe(true)
  expect(chamber.level('alpha')).toBe(2)
})

describe('below the least level, beside a legislator that holds the level,', () => {
  function heldByAlpha() {
    const chamber = new CoreParliament({ leastLevel: 2, latestLevel: 2 })
    chamber.crash('alpha')
    chamber.restart('alpha', { latestLevel: 1 })
    chamber.live(10_000, chanceOf(1))
    return chamber
  }

  test('the others leave the office to it', () => {
    const chamber = heldByAlpha()
    expect([chamber.presidents(), chamber.level('gamma')]).toEqual([['alpha'], 1])
  })

  test('they do not take the office when it hands over', () => {
    const chamber = heldByAlpha()
    chamber.step('alpha', { type: 'Preside', name: nameOf('gamma') })
    chamber.live(10_000, chanceOf(1))
    expect([chamber.presidents(), chamber.level('gamma')]).toEqual([['alpha'], 1])
  })

  test('they raise the level once it is gone', () => {
    const chamber = heldByAlpha()
    chamber.crash('alpha')
    chamber.miss('alpha')
    expect(chamber.live(10_000, chanceOf(1), () => chamber.level('gamma') === 2)).toBe(true)
  })
})

test('a new president takes petitions only once its law has carried out a raise that it is bound to', () => {
  const chamber = new CoreParliament({ latestLevel: 2 })
  chamber.preside('alpha', ['beta', 'gamma'])
  chamber.vote('alpha', 'beta', 'gamma')
  for (const name of ['beta', 'gamma']) {
    chamber.deliverAll('alpha', name, 'Beat')
    chamber.deliverAll(name, 'alpha', 'BeatAnswer')
  }
  chamber.deliverAll('alpha', 'beta', 'BeginBallot')
  chamber.settle('beta')
  chamber.crash('alpha')
  chamber.miss('alpha')
  chamber.preside('beta', ['gamma'])
  expect(chamber.letters('beta', 'gamma', 'BeginBallot').flatMap(({ message }) => messageText(message))).toEqual([
    expect.stringContaining('raise 2'),
  ])
  expect(chamber.core('beta').petitionRoom).toBe(0)
  chamber.vote('beta', 'gamma')
  expect(chamber.level('beta')).toBe(2)
  expect(chamber.core('beta').petitionRoom).toBeGreaterThan(0)
})

test('a president that learns of a raise only from a later roll takes no petition until it has carried it out', () => {
  const chamber = new CoreParliament({ priests: 5, alpha: 2, bounds: { pageBytes: 1 }, latestLevel: 2, silent: true })
  // alpha takes delta for an older program, so it does not raise the level by itself. The raise comes as decree 4.
  const memory = { remembers: 0, remembersBefore: 0, remembersLater: false }
  chamber.step('alpha', { type: 'PeerMet', peer: chamber.priestOf('delta'), ...memory, level: 1 })
  laterRollOvertakes(chamber, 'raise 2')
  chamber.drop(null, null)
  beat(chamber, 'gamma', 'beta', 'delta')
  chamber.settle('gamma')
  chamber.deliver('gamma', 'delta', 'NextBallot')
  chamber.settle('delta')
  chamber.deliverAll('delta', 'gamma', 'LastVote')
  expect(chamber.watcher.ballotsOf(4).at(-1)).toMatch(/^1:gamma raise 2 /)
  expect([chamber.level('gamma'), chamber.core('gamma').petitionRoom]).toEqual([1, 0])
  chamber.vote('gamma', 'beta', 'delta')
  expect(chamber.level('gamma')).toBe(2)
  expect(chamber.core('gamma').petitionRoom).toBeGreaterThan(0)
})

test('a newcomer that a raise has locked out is not put on the roll, although it was ready just before', () => {
  const chamber = new CoreParliament({ changesRoll: true, latestLevel: 2, alpha: 4, silent: true })
  chamber.crash('beta')
  chamber.restart('beta', { latestLevel: 1 })
  chamber.install('alpha', ['beta', 'gamma'])
  chamber.petition('alpha', 'want 0 alpha beta')
  expect(chamber.live(10_000, chanceOf(1), () => chamber.law('alpha').includes('settle 3'))).toBe(true)
  chamber.crash('gamma')
  chamber.wipe('gamma')
  chamber.restart('gamma', { latestLevel: 1 })
  chamber.live(500, chanceOf(1))
  chamber.petition('alpha', 'want 3 alpha gamma')
  chamber.settleAll()
  // beta is upgraded. While the raise waits for its vote, gamma confirms that it is ready.
  chamber.crash('beta')
  chamber.restart('beta')
  for (let i = 0; i < 5; i++) beat(chamber, 'alpha', 'beta', 'gamma')
  expect(chamber.core('alpha').readinessOf(GAMMA.name)?.state).toBe('ready')
  // The chamber has no handshake that could refuse gamma, so gamma is stopped instead.
  chamber.crash('gamma')
  chamber.settleAll()
  expect(chamber.level('alpha')).toBe(2)
  expect(pass(chamber, 'x', chanceOf(1))).toBe(true)
  chamber.restart('gamma')
  expect(chamber.live(10_000, chanceOf(1), () => chamber.core('gamma').state === 'legislator')).toBe(true)
})
