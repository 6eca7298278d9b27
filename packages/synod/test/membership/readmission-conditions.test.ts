import { chanceOf } from '../../../../testing/chance.ts'
import { birthOf, type Message, TIMING } from '../../src/index.ts'
import { CoreParliament } from '../support/core-parliament.ts'
import { beat, catchUp, late, lose, losesGamma, pass, presidedOver } from '../support/scenarios.ts'

const OTHERS = ['beta', 'gamma']

/**
 * alpha presides, and gamma has lost its ledger. Its readmission by decree 2 is on its way, with the rest of the
 * window: decrees 3 and 4.
 */
function changing(): CoreParliament {
  const chamber = new CoreParliament({ alpha: 3, timing: TIMING, silent: true })
  losesGamma(chamber)
  beat(chamber, 'alpha', ...OTHERS)
  if (chamber.letters('alpha', 'beta', 'BeginBallot').length !== 1) throw new Error('no change is under way')
  return chamber
}

const allCount = (chamber: CoreParliament) => chamber.names.every((name) => chamber.core(name).state === 'legislator')

test('decrees are not proposed together across the border of two rolls, also when the president has just begun to preside', () => {
  const chamber = new CoreParliament({ priests: 5, alpha: 3, bounds: { pageBytes: 1 }, slowLaw: true, silent: true })
  chamber.preside('alpha', ['beta', 'gamma'])
  for (const text of ['a', 'b', 'c', '']) {
    chamber.vote('alpha', 'beta', 'gamma')
    chamber.apply('alpha')
    if (text !== '') chamber.petition('alpha', text)
  }
  lose(chamber, 'epsilon')
  beat(chamber, 'alpha', 'beta', 'gamma', 'epsilon')
  catchUp(chamber, 'epsilon', 'alpha')
  catchUp(chamber, 'epsilon', 'alpha')
  beat(chamber, 'alpha', 'beta', 'gamma', 'epsilon')
  chamber.settle('alpha')
  chamber.drop(null, null, 'BeginBallot')
  chamber.wait(1)
  beat(chamber, 'alpha', 'beta', 'gamma')
  chamber.vote('alpha', 'beta', 'gamma')
  chamber.drop(null, null, 'BeginBallot')
  beat(chamber, 'alpha', 'beta', 'gamma')
  expect(chamber.law('beta')[4]).toBe('readmit epsilon 0000000000000105')
  chamber.crash('alpha')
  chamber.drop(null, null)
  // Decree 5, the change, is known to have passed. For 6 and 7, the rest of its window, only alpha has voted. The law
  // of beta is slow.
  chamber.elect('beta', ['gamma', 'delta'])
  chamber.settle('beta')
  for (const name of ['gamma', 'delta']) {
    chamber.deliver('beta', name, 'NextBallot')
    chamber.settle(name)
    chamber.deliver(name, 'beta', 'LastVote')
  }
  expect(chamber.core('beta').presides).toBe(false)
  chamber.apply('beta')
  expect(chamber.core('beta').presides).toBe(true)
  const x = chamber.petition('beta', 'x', 'y')
  expect(chamber.failed.get(x)).toBeUndefined()
  expect(chamber.failed.get(x + 1)).toBe('unproposed')
  chamber.settle('beta')
  chamber.vote('beta', 'gamma', 'delta')
  expect(chamber.law('beta').slice(4)).toEqual(['readmit epsilon 0000000000000105', 'olive-day', 'x'])
  chamber.watcher.checkConditions()
})

describe('a president that stops at any step of a change of the roll', () => {
  const steps: [string, (chamber: CoreParliament) => void][] = [
    ['before anyone voted, and nothing was written', () => {}],
    ['its own vote is written', (chamber) => chamber.settle('alpha')],
    ['chosen, and told to nobody', (chamber) => chamber.vote('alpha', 'beta')],
    [
      'chosen, and told to beta',
      (chamber) => {
        chamber.vote('alpha', 'beta')
        beat(chamber, 'alpha', 'beta')
      },
    ],
  ]
  test.each(steps)('%s: the change is still made, and not too early', (_, untilThen) => {
    for (const returns of [true, false]) {
      const chamber = changing()
      untilThen(chamber)
      chamber.settle('beta')
      chamber.crash('alpha')
      chamber.drop(null, null)
      if (returns) chamber.restart('alpha')
      const chance = chanceOf(13)
      const isChosen = chamber.watcher.ballotsOf(2).some((ballot) => ballot.endsWith('voted: alpha beta'))
      // Without alpha, beta is the only one left of the old roll, unless the whole window is known to have passed.
      const isOwed = returns || chamber.core('beta').heldTo === 4
      expect(pass(chamber, 'x', chance)).toBe(isOwed)
      chamber.watcher.checkConditions()
      if (!returns && isOwed) chamber.restart('alpha')
      if (!isOwed) continue
      expect(chamber.live(20_000, chance, () => allCount(chamber))).toBe(true)
      const changes = chamber.law('beta').filter((decree) => decree.startsWith('readmit'))
      expect(changes).toHaveLength(1)
      if (isChosen) expect(chamber.law('beta')[1]).toBe(changes[0])
      expect(chamber.core('gamma').me.incarnation).toBe(2)
    }
  })
})

test('when a president stops in the middle of the window after a change, the next one fills the rest at once', () => {
  const chamber = new CoreParliament({ priests: 5, alpha: 8, silent: true, bounds: { pageBytes: 1 } })
  chamber.install('alpha', ['beta', 'gamma'])
  lose(chamber, 'epsilon')
  beat(chamber, 'alpha', 'beta', 'gamma', 'epsilon')
  for (let number = 2; number <= 4; number++) {
    chamber.drop(null, null, 'BeginBallot')
    chamber.wait(1)
    beat(chamber, 'alpha', 'beta', 'gamma')
    chamber.vote('alpha', 'beta', 'gamma')
  }
  chamber.crash('alpha')
  chamber.drop(null, null)
  chamber.preside('beta', ['gamma', 'delta'])
  chamber.vote('beta', 'gamma', 'delta')
  chamber.vote('beta', 'gamma', 'delta')
  // Nobody has asked for anything.
  expect(chamber.law('beta')).toEqual(['olive-day', 'readmit epsilon 0000000000000105', ...Array(7).fill('olive-day')])
  expect(chamber.core('beta').roll.map(({ incarnation }) => incarnation)).toEqual([1, 1, 1, 1, 2])
  chamber.watcher.checkConditions()
})

test('a priest that lost its ledger while it was cut off for a thousand beats does not depose the president, and votes again', () => {
  const chamber = new CoreParliament({ timing: TIMING, silent: true })
  const chance = chanceOf(15)
  expect(pass(chamber, 'a', chance)).toBe(true)
  const [president] = chamber.presidents()
  const away = chamber.names.find((name) => name !== president) ?? 'alpha'
  const third = chamber.names.find((name) => name !== president && name !== away) ?? 'alpha'
  const ballot = chamber.core(president ?? 'alpha').lastTried
  for (const name of chamber.names) if (name !== away) chamber.cut(away, name)
  chamber.live(500 * TIMING.beatMs, chance)
  lose(chamber, away)
  chamber.live(500 * TIMING.beatMs, chance)
  chamber.heal()
  expect(chamber.live(10_000, chance, () => allCount(chamber))).toBe(true)
  expect(chamber.presidents()).toEqual([president])
  expect(chamber.core(president ?? 'alpha').lastTried).toEqual(ballot)
  chamber.crash(third)
  expect(pass(chamber, 'b', chance, 1_000)).toBe(true)
  expect(chamber.presidents()).toEqual([president])
})

test('a priest that does not know yet that it is on the roll learns so from a priest that asks for a president', () => {
  const chamber = changing()
  chamber.vote('alpha', 'beta')
  beat(chamber, 'alpha', 'beta')
  chamber.crash('alpha')
  chamber.miss('alpha')
  chamber.drop(null, null)
  expect([chamber.core('beta').heldTo, chamber.core('gamma').heldTo]).toEqual([4, 1])
  expect(pass(chamber, 'x', chanceOf(1))).toBe(true)
  expect(chamber.core('gamma').state).toBe('legislator')
})

const isChange = (message: Message) =>
  message.type === 'BeginBallot' &&
  message.decrees.some((decree) => new TextDecoder().decode(decree).includes('readmit'))

/** Whether this priest has sent a change of the roll that has not arrived. */
const changes = (chamber: CoreParliament, from = 'alpha') =>
  chamber.letters(from, null, 'BeginBallot').filter(({ message }) => isChange(message)).length > 0

/**
 * alpha presides, and decree 1 has passed. gamma has lost its ledger, has learnt decree 1 again, and asks for its seat.
 */
function asking(chamber: CoreParliament, ...others: string[]): CoreParliament {
  const voters = others.length === 0 ? ['beta'] : others
  chamber.quietly(() => {
    chamber.preside('alpha', voters)
    chamber.vote('alpha', ...voters)
    lose(chamber, 'gamma')
    beat(chamber, 'alpha', ...voters)
    chamber.deliverAll('alpha', 'gamma', 'Beat')
    catchUp(chamber, 'gamma', 'alpha')
    chamber.drop(null, null)
    for (const name of chamber.names) chamber.settle(name)
  })
  return chamber
}

describe('a president that is told to leave', () => {
  /**
   * The ledger that gamma lost has just answered. Its seat is not given away until an election time later.
   */
  function waiting(): CoreParliament {
    const chamber = new CoreParliament()
    chamber.quietly(() => {
      chamber.install('alpha', ['beta', 'gamma'])
      beat(chamber, 'alpha', 'beta', 'gamma')
      lose(chamber, 'gamma')
      chamber.deliverAll('alpha', 'gamma', 'Beat')
      catchUp(chamber, 'gamma', 'alpha')
      chamber.drop(null, null)
      for (const name of chamber.names) chamber.settle(name)
    })
    return chamber
  }
  const beats = (chamber: CoreParliament, count: number) =>
    chamber.quietly(() => {
      for (let n = 0; n < count; n++) beat(chamber, 'alpha', 'beta', 'gamma')
    })

  test('it begins no change of the roll, not even one that becomes possible at that moment', () => {
    const staying = waiting()
    let count = 0
    for (; !changes(staying); count++) beats(staying, 1)
    expect(count).toBeGreaterThan(5)
    const leaving = waiting()
    beats(leaving, count - 1)
    expect(changes(leaving)).toBe(false)
    leaving.wait(leaving.timing.beatMs)
    leaving.leave('alpha')
    expect(changes(leaving)).toBe(false)
    expect(leaving.isPresent('alpha')).toBe(false)
  })
})

test('a president begins no change of the roll before a decree of its own ballot has passed', () => {
  const chamber = new CoreParliament({ priests: 5 })
  chamber.quietly(() => {
    chamber.install('alpha', ['beta', 'gamma'])
    // x is decree 2. alpha, beta and gamma vote for it, and gamma's vote arrives late.
    chamber.petition('alpha', 'x')
    chamber.vote('alpha', 'beta')
    chamber.deliver('alpha', 'gamma', 'BeginBallot')
    chamber.settle('gamma')
    const vote = late(chamber, chamber.letters('gamma', 'alpha', 'Voted'))
    lose(chamber, 'epsilon')
    chamber.drop(null, null)
    chamber.preside('beta', ['gamma', 'delta'])
    chamber.deliver('beta', 'epsilon', 'Beat')
    vote()
    chamber.deliver('gamma', 'alpha', 'Voted')
    // beta is bound to x, and learns from alpha that it has passed, in alpha's ballot.
    chamber.deliver('beta', 'alpha', 'Beat')
    chamber.deliver('alpha', 'beta', 'BeatAnswer')
    for (const name of ['alpha', 'gamma']) catchUp(chamber, 'epsilon', name)
  })
  const transcript = chamber.transcriptOf(() => {
    catchUp(chamber, 'beta', 'alpha')
    chamber.deliver('epsilon', 'beta', 'SeatWanted')
    chamber.settle('beta')
    expect(changes(chamber, 'beta')).toBe(false)
  })
  expect(transcript).toMatchInlineSnapshot(`
alpha receives from beta: PageWanted after 1
  alpha writes: passed up to 2
alpha syncs
  alpha gives beta from its ledger: 2 x
beta receives from alpha: Page: 2 x; passed up to 2
  beta has caught up: it has all decrees up to 2
  beta carries out 2 x
beta receives from epsilon: SeatWanted, holds up to 0
`)
  chamber.drop(null, null)
  beat(chamber, 'beta', 'gamma', 'delta', 'epsilon')
  chamber.vote('beta', 'gamma', 'delta')
  expect(changes(chamber, 'beta')).toBe(true)
})

describe('changes of the roll that are refused or must wait', () => {
  test('without a majority of the changed roll the change waits, and this is reported', () => {
    const chamber = asking(new CoreParliament({ priests: 5 }), 'beta', 'delta')
    chamber.quietly(() => {
      chamber.wait(chamber.timing.beatMs)
      chamber.tick('alpha')
    })
    const beats = late(chamber, chamber.letters('alpha', null, 'Beat'))
    const transcript = chamber.transcriptOf(() => {
      chamber.wait(chamber.timing.electionMs)
      for (const _ of [1, 2]) chamber.forge('gamma', 'alpha', { type: 'SeatWanted', heldTo: 1 })
      chamber.deliverAll('gamma', 'alpha', 'SeatWanted')
    })
    expect(changes(chamber)).toBe(false)
    expect(transcript).toMatchInlineSnapshot(`
600 ms go by
alpha receives from gamma: SeatWanted, holds up to 1
  alpha cannot give gamma its vote back yet: no majority of the roll with it is present and has caught up
alpha receives from gamma: SeatWanted, holds up to 1
`)
    beats()
    chamber.quietly(() => {
      for (const name of ['beta', 'delta']) {
        chamber.deliverAll('alpha', name, 'Beat')
        chamber.deliverAll(name, 'alpha', 'BeatAnswer')
      }
    })
    expect(changes(chamber)).toBe(true)
  })

  test('of two learners that cannot be readmitted now each is reported once', () => {
    const chamber = new CoreParliament({ priests: 5 })
    chamber.quietly(() => {
      chamber.install('alpha', ['beta', 'gamma'])
      for (const name of ['delta', 'epsilon']) lose(chamber, name)
      chamber.drop(null, null)
      chamber.wait(chamber.timing.electionMs)
    })
    const transcript = chamber.transcriptOf(() => {
      for (let i = 0; i < 5; i++) {
        for (const name of ['delta', 'epsilon']) {
          chamber.forge(name, 'alpha', { type: 'SeatWanted', heldTo: 1 })
          chamber.deliver(name, 'alpha', 'SeatWanted')
        }
      }
    })
    expect(transcript.match(/cannot give/g)).toHaveLength(2)
  })

  test('a second change waits until the window of the first has passed', () => {
    const chamber = new CoreParliament({ priests: 5, alpha: 3 })
    chamber.quietly(() => {
      chamber.install('alpha', ['beta', 'gamma'])
      for (const name of ['delta', 'epsilon']) lose(chamber, name)
      chamber.drop(null, null)
      beat(chamber, 'alpha', 'beta', 'gamma')
      for (const name of ['delta', 'epsilon']) {
        chamber.deliverAll('alpha', name, 'Beat')
        catchUp(chamber, name, 'alpha')
      }
      chamber.drop(null, null)
      beat(chamber, 'alpha', 'beta', 'gamma', 'delta', 'epsilon')
    })
    chamber.settle('alpha')
    expect(chamber.watcher.ballotsOf(2)).toEqual([
      '1:alpha readmit delta 0000000000000104 by alpha beta gamma, voted: alpha',
    ])
    expect(chamber.watcher.ballotsOf(4)).toEqual(['1:alpha olive-day by alpha beta gamma, voted: alpha'])
    expect(chamber.watcher.ballotsOf(5)).toEqual([])
    chamber.vote('alpha', 'beta', 'gamma')
    chamber.settleAll()
    for (const _ of [1, 2, 3]) {
      chamber.wait(chamber.timing.beatMs)
      chamber.tick('alpha')
      chamber.settleAll()
    }
    expect(chamber.names.map((name) => chamber.core(name).me.incarnation)).toEqual([1, 1, 1, 2, 2])
    expect(chamber.names.map((name) => chamber.core(name).state)).toEqual(Array(5).fill('legislator'))
    expect(chamber.law('alpha')[4]).toBe('readmit epsilon 0000000000000105')
    // Both votes count: a decree passes while two of the founders are away.
    for (const name of ['beta', 'gamma']) chamber.crash(name)
    const x = chamber.petition('alpha', 'x')
    chamber.vote('alpha', 'delta', 'epsilon')
    expect(chamber.answered.get(x)).toBe(8)
    chamber.watcher.checkConditions()
  })

  test('a seat whose holder is present is not given away', () => {
    for (const name of ['alpha', 'beta']) {
      const chamber = asking(new CoreParliament())
      for (let ms = 0; ms <= chamber.timing.electionMs; ms += chamber.timing.beatMs) {
        chamber.quietly(() => beat(chamber, 'alpha', 'beta'))
      }
      const other = { ...chamber.priestOf(name), birth: birthOf('00000000000000ff') }
      const wanted = { type: 'SeatWanted', heldTo: 1 } as const
      chamber.arrive({ from: other, to: chamber.priestOf('alpha').name, message: wanted }, true)
      expect(changes(chamber)).toBe(false)
    }
  })

  test('a learner whose name is not on the roll is not readmitted', () => {
    const chamber = asking(new CoreParliament())
    const [five] = [new CoreParliament({ priests: 5, silent: true })]
    const wanted = { type: 'SeatWanted', heldTo: 1 } as const
    chamber.quietly(() => beat(chamber, 'alpha', 'beta'))
    chamber.arrive({ from: five.priestOf('epsilon'), to: chamber.priestOf('alpha').name, message: wanted }, true)
    expect(changes(chamber)).toBe(false)
    expect(chamber.core('alpha').petitionRoom).toBeGreaterThan(0)
  })

  test('a learner whose disk is stalled does not ask for a seat', () => {
    const chamber = asking(new CoreParliament())
    chamber.tick('gamma', { stalledMs: 300 })
    beat(chamber, 'alpha', 'beta')
    chamber.deliverAll('alpha', 'gamma', 'Beat')
    expect(chamber.letters('gamma', 'alpha', 'SeatWanted')).toEqual([])
    chamber.tick('gamma')
    beat(chamber, 'alpha', 'gamma')
    expect(changes(chamber)).toBe(true)
  })

  test('the same birth is proposed only once in a ballot, however often it asks', () => {
    const chamber = asking(new CoreParliament({ alpha: 2 }))
    const proposed = () =>
      chamber.transcriptOf(() => beat(chamber, 'alpha', 'beta', 'gamma')).match(/to give \w+ its vote back/g)?.length ??
      0
    expect(proposed()).toBe(1)
    chamber.vote('alpha', 'beta')
    expect([proposed(), proposed()]).toEqual([0, 0])
  })

  test('petitions wait for a learner that has nearly caught up, but not for one that makes no progress', () => {
    const chamber = asking(new CoreParliament({ alpha: 1 }))
    chamber.quietly(() => beat(chamber, 'alpha', 'beta'))
    for (const text of ['a', 'b', 'c']) {
      chamber.petition('alpha', text)
      chamber.vote('alpha', 'beta')
    }
    chamber.forge('gamma', 'alpha', { type: 'SeatWanted', heldTo: 1 })
    chamber.deliver('gamma', 'alpha', 'SeatWanted')
    expect(chamber.core('alpha').petitionRoom).toBe(0)
    for (let ms = 0; ms <= chamber.timing.electionMs; ms += chamber.timing.beatMs) {
      beat(chamber, 'alpha', 'beta')
      chamber.forge('gamma', 'alpha', { type: 'SeatWanted', heldTo: 1 })
      chamber.deliver('gamma', 'alpha', 'SeatWanted')
    }
    expect(chamber.core('alpha').petitionRoom).toBe(1)
    // Once it has the decrees that it lacked, it is readmitted.
    beat(chamber, 'alpha', 'beta')
    chamber.forge('gamma', 'alpha', { type: 'SeatWanted', heldTo: 4 })
    chamber.deliver('gamma', 'alpha', 'SeatWanted')
    expect(changes(chamber)).toBe(true)
  })

  test('a birth that had a seat never gets another', () => {
    const chamber = new CoreParliament({ alpha: 2, silent: true })
    const old = chamber.priestOf('gamma')
    asking(chamber)
    for (let i = 0; i < 4; i++) {
      chamber.wait(chamber.timing.beatMs)
      chamber.tick('alpha')
      chamber.settleAll()
    }
    expect(chamber.core('gamma').state).toBe('legislator')
    chamber.crash('gamma')
    for (let ms = 0; ms <= chamber.timing.electionMs; ms += chamber.timing.beatMs) beat(chamber, 'alpha', 'beta')
    const wanted = { type: 'SeatWanted', heldTo: 1 } as const
    for (let i = 0; i < 4; i++) {
      chamber.arrive({ from: old, to: chamber.priestOf('alpha').name, message: { ...wanted, heldTo: 9 } }, true)
      chamber.settleAll()
    }
    expect(chamber.law('alpha').filter((decree) => decree.startsWith('readmit'))).toEqual([
      'readmit gamma 0000000000000103',
      'readmit gamma 0000000000000003',
    ])
    expect(chamber.core('alpha').roll.map(({ incarnation }) => incarnation)).toEqual([1, 1, 2])
  })
})

test('the writes that a priest forwards with its new ledger do not make its lost ledger seem present', () => {
  const chamber = presidedOver()
  beat(chamber, 'alpha', ...OTHERS)
  lose(chamber, 'gamma')
  chamber.transit = (at, peer) => (at === 'alpha' && peer === 'gamma' ? { arrivedAt: chamber.now } : {})
  expect(chamber.live(3_000, chanceOf(1), () => allCount(chamber))).toBe(true)
})
