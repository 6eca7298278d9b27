import { chanceOf } from '../../../../testing/chance.ts'
import { decreeOf } from '../../../../testing/synod/transcript.ts'
import type { Event } from '../../src/events.ts'
import type { CoreParliament } from '../support/core-parliament.ts'
import { beat, lose, presidedOver } from '../support/scenarios.ts'

describe('a priest far behind', () => {
  /** alpha presides, and gamma has missed so many decrees that it lags. */
  function lagging(options: ConstructorParameters<typeof CoreParliament>[0] = {}): CoreParliament {
    const chamber = presidedOver({ alpha: 8, ...options })
    for (let n = 0; n < 30; n++) {
      chamber.petition('alpha', 'x')
      chamber.drop('alpha', 'gamma')
      chamber.vote('alpha', 'beta')
    }
    beats(chamber, 3)
    chamber.drop(null, null)
    return chamber
  }

  /** Lets so many beats go by, with their answers. */
  function beats(chamber: CoreParliament, count: number): void {
    for (let n = 0; n < count; n++) {
      chamber.wait(50)
      chamber.tick('alpha')
      for (const name of chamber.names.slice(1)) {
        if (!chamber.isPresent(name)) continue
        chamber.deliverAll('alpha', name, 'Beat')
        chamber.deliverAll(name, 'alpha', 'BeatAnswer')
      }
    }
  }

  const told = (chamber: CoreParliament) => {
    chamber.drop(null, null)
    chamber.petition('alpha', 'new')
    const names = chamber.names.filter((name) => chamber.letters('alpha', name, 'BeginBallot').length > 0)
    chamber.vote('alpha', 'beta')
    return names
  }

  test('it is sent no new decrees until it has caught up by pages', () => {
    const chamber = lagging()
    expect(told(chamber)).toEqual(['beta'])
    chamber.live(
      3_000,
      () => 0.5,
      () => chamber.core('gamma').heldTo === chamber.core('alpha').heldTo,
    )
    beats(chamber, 3)
    expect(told(chamber)).toEqual(['beta', 'gamma'])
  })

  test('it is sent new decrees all the same when there is no majority without it', () => {
    const chamber = lagging()
    chamber.crash('beta')
    beats(chamber, 3)
    expect(told(chamber)).toContain('gamma')
  })
})

test('a learner that lags is sent no new decrees either', () => {
  const chamber = presidedOver({ alpha: 2 })
  for (let n = 0; n < 10; n++) {
    chamber.petition('alpha', 'x')
    chamber.vote('alpha', 'beta', 'gamma')
  }
  for (let n = 0; n < 2; n++) beat(chamber, 'alpha', 'beta', 'gamma')
  lose(chamber, 'gamma')
  for (let n = 0; n < 3; n++) beat(chamber, 'alpha', 'beta', 'gamma')
  chamber.drop(null, null)
  chamber.petition('alpha', 'new')
  expect(chamber.letters('alpha', 'beta', 'BeginBallot')).toHaveLength(1)
  expect(chamber.letters('alpha', 'gamma', 'BeginBallot')).toEqual([])
})

/** alpha presides, and enough decrees have passed for a priest to lack 100 of them. */
function parliament(): CoreParliament {
  const chamber = presidedOver({ alpha: 16 })
  for (let n = 0; n < 10; n++) {
    chamber.petition('alpha', ...new Array(10).fill('x'))
    chamber.vote('alpha', 'beta', 'gamma')
  }
  return chamber
}

/** The priest answers a beat. @returns whether alpha takes petitions then */
function answers(chamber: CoreParliament, name: string, { lawBehind = 0, lacks = 0 }): boolean {
  const { lastTried: ballot, passedTo } = chamber.core('alpha')
  if (ballot === null) throw new Error('alpha does not preside')
  const heldTo = passedTo - lacks
  const said = { ballot, beat: 1, stalled: false, heldTo, full: 0, answers: true, hasRoom: true, lawBehind, batch: 1 }
  chamber.forge(name, 'alpha', { type: 'BeatAnswer', ...said })
  chamber.deliver(name, 'alpha', 'BeatAnswer')
  return chamber.core('alpha').petitionRoom > 0
}

/** Nobody answers until nobody counts as present any more. */
const silence = (chamber: CoreParliament) => chamber.wait(chamber.timing.electionMs)

test('petitions do not wait for the law of a priest that is gone', () => {
  const chamber = parliament()
  expect(answers(chamber, 'gamma', {})).toBe(true)
  silence(chamber)
  expect(answers(chamber, 'beta', {})).toBe(true)
  for (const lawBehind of [10, 20]) expect(answers(chamber, 'beta', { lawBehind })).toBe(false)
})

test('petitions do not wait for a law to carry out what its priest lacked when a majority began to need it', () => {
  const chamber = parliament()
  answers(chamber, 'beta', {})
  answers(chamber, 'gamma', { lacks: 100 })
  silence(chamber)
  expect(answers(chamber, 'gamma', { lacks: 50, lawBehind: 45 })).toBe(true)
  expect(answers(chamber, 'gamma', { lawBehind: 90 })).toBe(true)
  expect(answers(chamber, 'gamma', { lawBehind: 95 })).toBe(false)
  expect(answers(chamber, 'gamma', { lawBehind: 85 })).toBe(true)
})

test.each([90, 15])('nor for the %i decrees that it fell behind while a majority did without it', (behind) => {
  const chamber = parliament()
  answers(chamber, 'beta', {})
  for (const lawBehind of [0, 10, behind]) expect(answers(chamber, 'gamma', { lawBehind })).toBe(true)
  for (let n = 0; n < 2; n++) {
    chamber.wait(chamber.timing.electionMs / 2)
    expect(answers(chamber, 'gamma', { lawBehind: behind })).toBe(true)
  }
})

test('nor for what a priest lacks when it comes back, however near its law was before', () => {
  const chamber = parliament()
  answers(chamber, 'beta', {})
  answers(chamber, 'gamma', { lawBehind: 90 })
  silence(chamber)
  answers(chamber, 'gamma', { lawBehind: 90 })
  expect(answers(chamber, 'beta', { lacks: 100 })).toBe(true)
  expect(answers(chamber, 'beta', { lawBehind: 95 })).toBe(true)
})

test('nor for what its priest has just received and the law has not begun to carry out', () => {
  const chamber = presidedOver({ alpha: 16, slowLaw: true })
  const from = chamber.core('gamma').heldTo + 1
  for (let n = 0; n < 10; n++) {
    chamber.apply('alpha')
    chamber.petition('alpha', ...new Array(10).fill('x'))
    chamber.drop('alpha', 'gamma')
    chamber.vote('alpha', 'beta')
  }
  chamber.apply('alpha')
  const { passedTo } = chamber.core('alpha')
  const hearsBeat = () => {
    chamber.wait(chamber.timing.electionMs / 3)
    chamber.tick('alpha')
    chamber.deliverAll('alpha', 'gamma', 'Beat')
    chamber.deliver('gamma', 'alpha', 'BeatAnswer')
  }
  for (let n = 0; n < 4; n++) hearsBeat()
  const decrees = new Array(passedTo - from + 1).fill(decreeOf('x'))
  chamber.forge('alpha', 'gamma', { type: 'Page', from, decrees, passedTo })
  chamber.deliver('alpha', 'gamma', 'Page')
  chamber.settle('gamma')
  hearsBeat()
  chamber.step('gamma', { type: 'Applied', upTo: from, rolls: [], behind: passedTo - from })
  hearsBeat()
  expect(chamber.core('alpha').petitionRoom).toBeGreaterThan(0)
})

test('petitions still wait for a law that has kept up when another one is far behind', () => {
  const chamber = parliament()
  answers(chamber, 'beta', {})
  expect(answers(chamber, 'gamma', { lacks: 100 })).toBe(true)
  expect(answers(chamber, 'beta', { lawBehind: 10 })).toBe(false)
  for (const lawBehind of [90, 10]) expect(answers(chamber, 'gamma', { lawBehind })).toBe(false)
  expect(answers(chamber, 'gamma', { lawBehind: 1 })).toBe(true)
})

test('petitions do not wait when the laws of a majority keep up, also while decrees are on their way', () => {
  const chamber = parliament()
  answers(chamber, 'beta', {})
  answers(chamber, 'gamma', { lacks: 10 })
  expect(answers(chamber, 'beta', { lawBehind: 10 })).toBe(true)
})

test('also if one of these laws was behind a moment before', () => {
  const chamber = parliament()
  answers(chamber, 'beta', {})
  answers(chamber, 'gamma', {})
  answers(chamber, 'gamma', { lawBehind: 2 })
  answers(chamber, 'gamma', { lacks: 2 })
  expect(answers(chamber, 'beta', { lawBehind: 2 })).toBe(true)
})

test('a president that leaves prefers a successor whose law keeps up to one that holds more', () => {
  const successor = (beta: number) => {
    const chamber = parliament()
    answers(chamber, 'beta', { lawBehind: beta, lacks: 1 })
    answers(chamber, 'gamma', { lawBehind: 16 })
    chamber.leave('alpha')
    return chamber.letters('alpha', null, 'Handover').map(({ to }) => to)
  }
  expect(successor(15)).toEqual(['beta'])
  expect(successor(16)).toEqual(['gamma'])
})

describe.each<{ what: string; event: Event }>([
  { what: 'law answers nothing', event: { type: 'Law', answers: false } },
  { what: 'disk is nearly full', event: { type: 'Disk', full: true } },
])('a president whose $what', ({ event }) => {
  /**
   * alpha gets a petition every 10 ms whenever it takes one.
   * @returns whether `until` held within this time
   */
  const petitioned = (chamber: CoreParliament, ms: number, until: () => boolean) =>
    chamber.live(ms, chanceOf(22), () => {
      if (until()) return true
      if (chamber.core('alpha').petitionRoom > 0) chamber.petition('alpha', 'x')
      return false
    })

  test('it hands over within two election times, also under constant load, and finishes what is under way', () => {
    const chamber = presidedOver()
    chamber.step('alpha', event)
    const another = () => chamber.presidents().some((name) => name !== 'alpha')
    expect(petitioned(chamber, 2 * chamber.timing.electionMs, another)).toBe(true)
    expect([...chamber.failed]).toEqual([])
  })

  test('it goes on presiding and takes petitions while nobody else could do better', () => {
    const chamber = presidedOver()
    for (const name of chamber.names) chamber.step(name, event)
    petitioned(chamber, 5 * chamber.timing.electionMs, () => false)
    expect(chamber.presidents()).toEqual(['alpha'])
    expect(chamber.core('alpha').petitionRoom).toBeGreaterThan(0)
  })
})
