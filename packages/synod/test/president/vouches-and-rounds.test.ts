import { type Ballot, birthOf, type Identity } from '../../src/index.ts'
import { CoreParliament } from '../support/core-parliament.ts'
import { beat, lose, presidedOver } from '../support/scenarios.ts'

const TAG = 1_000

function ballotAt(chamber: CoreParliament, name: string): Ballot {
  const ballot = chamber.core(name).presidingBallot
  if (ballot === null) throw new Error(`${name} hears no president`)
  return ballot
}

/** @returns the number as of which alpha confirms the inquiry at once, if it does */
function askWith(
  chamber: CoreParliament,
  by: Identity,
  ballot = ballotAt(chamber, 'alpha'),
  tag = TAG,
): number | undefined {
  chamber.drop(null, null)
  chamber.step('alpha', { type: 'Inquiry', tags: [], vouched: [{ tag, vouch: { by, ballot } }] })
  return chamber.confirmed.get(tag)
}

describe('a follower vouches', () => {
  test('for the president that it hears, until it promises a higher ballot, synced or not', () => {
    const chamber = presidedOver()
    beat(chamber, 'alpha', 'beta')
    expect(chamber.core('beta').vouchedBallot).toEqual(ballotAt(chamber, 'alpha'))
    chamber.forge('gamma', 'beta', {
      type: 'NextBallot',
      ballot: { round: 2, by: chamber.priestOf('gamma') },
      after: 0,
    })
    chamber.deliver('gamma', 'beta', 'NextBallot')
    expect(chamber.letters('beta', 'gamma', 'LastVote')).toEqual([])
    expect(chamber.core('beta').vouchedBallot).toBeNull()
  })

  test.each([
    ['its ledger is in doubt', (chamber: CoreParliament) => chamber.step('beta', { type: 'Doubt', why: 'a test' })],
    ['it has lost its ledger', (chamber: CoreParliament) => lose(chamber, 'beta')],
    [
      'it has not met its peers since its start',
      (chamber: CoreParliament) => {
        chamber.crash('beta')
        chamber.restart('beta', { meets: false })
      },
    ],
  ])('for nobody if %s', (_, happen) => {
    const chamber = presidedOver()
    happen(chamber)
    beat(chamber, 'alpha', 'gamma', 'beta')
    expect(chamber.core('beta').presidentName).toBe('alpha')
    expect(chamber.core('beta').vouchedBallot).toBeNull()
  })
})

describe('a vouch', () => {
  test('confirms its own inquiry without a beat, and no other', () => {
    const chamber = presidedOver()
    const other = chamber.inquire('alpha')
    expect(askWith(chamber, chamber.priestOf('beta'))).toBe(1)
    expect(chamber.letters('alpha', null)).toEqual([])
    expect(chamber.confirmed.has(other)).toBe(false)
  })

  test('keeps no president in office', () => {
    const chamber = presidedOver()
    for (let i = 0; i < 100 && chamber.core('alpha').presides; i++) {
      askWith(chamber, chamber.priestOf('beta'), undefined, TAG + i)
      beat(chamber, 'alpha')
    }
    expect(chamber.core('alpha').presides).toBe(false)
  })

  test('of another ledger with the same name, or for another ballot, leaves the inquiry to a round', () => {
    const chamber = presidedOver()
    const [beta, ballot] = [chamber.priestOf('beta'), ballotAt(chamber, 'alpha')]
    expect(askWith(chamber, { ...beta, birth: birthOf('ffffffffffffffff') })).toBeUndefined()
    expect(askWith(chamber, beta, { ...ballot, round: 2 }, TAG + 1)).toBeUndefined()
    expect(askWith(chamber, beta, { ...ballot, by: { ...ballot.by, incarnation: 2 } }, TAG + 2)).toBeUndefined()
    for (let i = 0; i < 2; i++) beat(chamber, 'alpha', 'gamma')
    expect([...chamber.confirmed.keys()]).toEqual([TAG, TAG + 1, TAG + 2])
  })

  test('is not enough with five seats', () => {
    const chamber = presidedOver({ priests: 5 })
    expect(askWith(chamber, chamber.priestOf('beta'))).toBeUndefined()
    beat(chamber, 'alpha', 'beta', 'gamma')
    expect(chamber.confirmed.get(TAG)).toBe(1)
  })

  test('is not enough before a decree of the ballot has passed', () => {
    const chamber = new CoreParliament({ silent: true })
    chamber.preside('alpha', ['beta'])
    expect(askWith(chamber, chamber.priestOf('beta'))).toBeUndefined()
  })

  test('counts on the roll of the next decree, also if the law has not reached that', () => {
    const chamber = new CoreParliament({ silent: true, alpha: 2, bounds: { pageBytes: 1 }, slowLaw: true })
    const old = chamber.priestOf('gamma')
    chamber.install('alpha', ['beta'])
    chamber.apply('alpha')
    lose(chamber, 'gamma')
    beat(chamber, 'alpha', 'beta', 'gamma')
    chamber.settle('alpha')
    // Decrees that are repeated pass one by one, so the law has 2, and not yet 3, the last one of the old roll.
    chamber.drop('alpha', null, 'BeginBallot')
    chamber.wait(1)
    const alpha = chamber.core('alpha')
    for (let i = 0; i < 9 && alpha.passedTo < 3; i++) {
      chamber.apply('alpha')
      beat(chamber, 'alpha', 'beta')
      chamber.vote('alpha', 'beta')
    }
    expect(alpha.passedTo).toBe(3)
    expect(alpha.roll.map(({ birth }) => birth)).toContain(old.birth)
    expect(askWith(chamber, old)).toBeUndefined()
    expect(askWith(chamber, chamber.priestOf('beta'), undefined, TAG + 1)).toBe(3)
  })
})

describe('rounds of beats', () => {
  /** Alpha has seen rounds that took so long. */
  function afterRoundsOf(ms: number, options = {}): CoreParliament {
    const chamber = presidedOver(options)
    for (let i = 0; i < 4; i++) {
      chamber.inquire('alpha')
      chamber.wait(ms)
      chamber.deliverAll('alpha', 'beta', 'Beat')
      chamber.deliverAll('beta', 'alpha', 'BeatAnswer')
    }
    chamber.drop(null, null)
    chamber.confirmed.clear()
    return chamber
  }
  const beats = (chamber: CoreParliament) => chamber.letters('alpha', 'beta', 'Beat').length

  test.each([
    [9, 1],
    [10, 16],
  ])('that take %d ms: at most %d are under way', (ms, most) => {
    const chamber = afterRoundsOf(ms)
    for (let i = 0; i < 40; i++) {
      chamber.inquire('alpha')
      chamber.wait(2)
    }
    expect(beats(chamber)).toBe(most)
  })

  test('that overlap hold no more inquiries than one may', () => {
    const chamber = afterRoundsOf(20, { bounds: { inquiries: 2 } })
    const tags = [1, 2, 3, 4, 5].map(() => chamber.inquire('alpha'))
    expect([beats(chamber), [...chamber.failed.keys()]]).toEqual([2, tags.slice(4)])
  })

  test('that overlap each keep their own beat and decree', () => {
    const chamber = afterRoundsOf(20)
    const first = chamber.inquire('alpha')
    chamber.petition('alpha', 'x')
    chamber.vote('alpha', 'gamma')
    const second = chamber.inquire('alpha')
    for (const confirmed of [{ [first]: 1 }, { [first]: 1, [second]: 2 }]) {
      chamber.deliver('alpha', 'beta', 'Beat')
      chamber.deliver('beta', 'alpha', 'BeatAnswer')
      expect(Object.fromEntries(chamber.confirmed)).toEqual(confirmed)
    }
  })

  test('that overlap all fail when the president resigns', () => {
    const chamber = afterRoundsOf(20)
    const tags = [1, 2, 3].map(() => chamber.inquire('alpha'))
    chamber.step('alpha', { type: 'Doubt', why: 'a test' })
    expect([...chamber.failed.keys()]).toEqual(tags)
  })

  test('that overlap do not make a follower seem to lag', () => {
    const chamber = afterRoundsOf(20, { alpha: 2 })
    chamber.inquire('alpha')
    for (const text of ['x', 'y', 'z']) {
      chamber.petition('alpha', text)
      chamber.vote('alpha', 'gamma')
    }
    for (let i = 0; i < 3; i++) chamber.inquire('alpha')
    chamber.deliver('alpha', 'beta', 'Beat')
    chamber.deliver('beta', 'alpha', 'BeatAnswer')
    expect(chamber.core('alpha').passedTo).toBe(4)
    expect(chamber.core('alpha').readinessOf(chamber.priestOf('beta').name)?.state).toBe('ready')
  })

  test('that overlap do not make the bytes of a follower count as progress, while it answers in time', () => {
    const chamber = afterRoundsOf(20)
    chamber.transit = (_, peer) => (peer === 'beta' ? { arrivedAt: chamber.now } : {})
    chamber.petition('alpha', 'x')
    const end = chamber.now + 3 * chamber.timing.electionMs
    while (chamber.now < end && chamber.core('alpha').presides) {
      for (let i = 0; i < 8; i++) chamber.inquire('alpha')
      beat(chamber, 'alpha', 'beta')
    }
    expect(chamber.core('alpha').presides).toBe(false)
  })
})
