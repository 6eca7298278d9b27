import { CoreParliament } from '../support/core-parliament.ts'
import { beat, catchUp, laterRollOvertakes, lose } from '../support/scenarios.ts'

describe('section 3.3.4: inquiries that a majority confirms', () => {
  test('an inquiry is confirmed when a majority answers a beat that was sent after it came', () => {
    const chamber = new CoreParliament()
    chamber.quietly(() => {
      chamber.install('alpha', ['beta'])
      chamber.petition('alpha', 'x')
      chamber.vote('alpha', 'beta')
    })
    const transcript = chamber.transcriptOf(() => {
      chamber.inquire('alpha')
      chamber.deliver('alpha', 'beta', 'Beat', { nth: 1 })
      chamber.deliver('beta', 'alpha', 'BeatAnswer')
    })
    expect(transcript).toMatchInlineSnapshot(`
alpha is asked inquiry 2
  alpha sends to beta gamma: Beat 2 of 1:alpha; passed up to 2
beta receives from alpha: Beat 2 of 1:alpha; passed up to 2
  beta sends to alpha: BeatAnswer 2 of 1:alpha, holds up to 2
  beta sends to gamma: BeatAnswer 0 of 1:alpha, holds up to 2
  beta carries out 2 x
alpha receives from beta: BeatAnswer 2 of 1:alpha, holds up to 2
  inquiry 2 may be answered as of 2
`)
  })

  test('an answer to an earlier beat does not confirm it', () => {
    const chamber = new CoreParliament()
    chamber.quietly(() => {
      chamber.install('alpha', ['beta'])
      chamber.deliver('alpha', 'beta', 'Beat')
    })
    const transcript = chamber.transcriptOf(() => {
      chamber.inquire('alpha')
      chamber.deliver('beta', 'alpha', 'BeatAnswer')
    })
    expect(transcript).toMatchInlineSnapshot(`
alpha is asked inquiry 1
  alpha sends to beta gamma: Beat 2 of 1:alpha; passed up to 1
alpha receives from beta: BeatAnswer 1 of 1:alpha, holds up to 0
`)
  })

  test('many inquiries share a round, and those that come during it share the next', () => {
    const chamber = new CoreParliament()
    chamber.quietly(() => {
      chamber.install('alpha', ['beta'])
      chamber.drop('alpha', 'beta')
    })
    const transcript = chamber.transcriptOf(() => {
      for (let i = 0; i < 3; i++) chamber.inquire('alpha')
      chamber.deliver('alpha', 'beta', 'Beat')
      chamber.deliver('beta', 'alpha', 'BeatAnswer')
      chamber.deliver('alpha', 'beta', 'Beat')
      chamber.deliver('beta', 'alpha', 'BeatAnswer')
    })
    expect(transcript).toMatchInlineSnapshot(`
alpha is asked inquiry 1
  alpha sends to beta gamma: Beat 2 of 1:alpha; passed up to 1
alpha is asked inquiry 2
alpha is asked inquiry 3
beta receives from alpha: Beat 2 of 1:alpha; passed up to 1
  beta sends to alpha: BeatAnswer 2 of 1:alpha, holds up to 1
  beta sends to gamma: BeatAnswer 0 of 1:alpha, holds up to 1
  beta carries out 1 olive-day
alpha receives from beta: BeatAnswer 2 of 1:alpha, holds up to 1
  alpha sends to beta gamma: Beat 3 of 1:alpha; passed up to 1
  inquiry 1 may be answered as of 1
beta receives from alpha: Beat 3 of 1:alpha; passed up to 1
  beta sends to alpha: BeatAnswer 3 of 1:alpha, holds up to 1
alpha receives from beta: BeatAnswer 3 of 1:alpha, holds up to 1
  inquiry 2 may be answered as of 1
  inquiry 3 may be answered as of 1
`)
  })

  test('inquiries that can wait send no beat, and the next regular one confirms them', () => {
    const chamber = new CoreParliament()
    chamber.quietly(() => {
      chamber.install('alpha', ['beta'])
      chamber.drop('alpha', 'beta')
    })
    const transcript = chamber.transcriptOf(() => {
      for (let i = 0; i < 2; i++) chamber.inquire('alpha', true)
      beat(chamber, 'alpha', 'beta')
      chamber.inquire('alpha', true)
      chamber.inquire('alpha')
    })
    expect(transcript).toMatchInlineSnapshot(`
alpha is asked inquiry 1
alpha is asked inquiry 2
50 ms go by
alpha's clock ticks
  alpha writes: passed up to 1
  alpha sends to beta gamma: Beat 2 of 1:alpha; passed up to 1
beta receives from alpha: Beat 2 of 1:alpha; passed up to 1
  beta sends to alpha: BeatAnswer 2 of 1:alpha, holds up to 1
  beta sends to gamma: BeatAnswer 0 of 1:alpha, holds up to 1
  beta carries out 1 olive-day
alpha receives from beta: BeatAnswer 2 of 1:alpha, holds up to 1
  inquiry 1 may be answered as of 1
  inquiry 2 may be answered as of 1
alpha is asked inquiry 3
alpha is asked inquiry 4
  alpha sends to beta gamma: Beat 3 of 1:alpha; passed up to 1
`)
  })

  test('an inquiry fails at a priest without a ballot, and waits while the priest tries one', () => {
    const chamber = new CoreParliament()
    const transcript = chamber.transcriptOf(() => {
      chamber.inquire('alpha')
      chamber.elect('alpha', ['beta'])
      chamber.inquire('alpha')
      chamber.quietly(() => chamber.settle('alpha'))
      chamber.deliver('alpha', 'beta', 'NextBallot')
      chamber.quietly(() => chamber.settle('beta'))
      chamber.deliver('beta', 'alpha', 'LastVote')
      chamber.quietly(() => chamber.vote('alpha', 'beta'))
      chamber.deliver('alpha', 'beta', 'Beat', { nth: 1 })
      chamber.deliver('beta', 'alpha', 'BeatAnswer')
    })
    expect(transcript).toMatchInlineSnapshot(`
alpha is asked inquiry 1
  inquiry 1 is unproposed
alpha stands for president in ballot 1:alpha
alpha is asked inquiry 2
beta receives from alpha: NextBallot 1:alpha, after 0
  beta writes: nextBal 1:alpha
  beta sends after its sync to alpha: LastVote 1:alpha, for 1 on; passed up to 0; no vote
alpha receives from beta: LastVote 1:alpha, for 1 on; passed up to 0; no vote
  alpha is president in ballot 1:alpha
  alpha writes: begun 1:alpha from 1 by the LastVotes of alpha beta
  alpha writes: vote in 1:alpha for 1 olive-day
  alpha sends to beta gamma: Beat 1 of 1:alpha; passed up to 0
  alpha sends to beta gamma: BeginBallot 1:alpha: 1 olive-day; quorum alpha beta; passed up to 0
  alpha sends after its sync to itself: Voted 1:alpha: 1
beta receives from alpha: Beat 2 of 1:alpha; passed up to 1
  beta sends to alpha: BeatAnswer 2 of 1:alpha, holds up to 1
  beta sends to gamma: BeatAnswer 0 of 1:alpha, holds up to 1
  beta carries out 1 olive-day
alpha receives from beta: BeatAnswer 2 of 1:alpha, holds up to 1
  inquiry 2 may be answered as of 1
`)
  })

  test('the number of waiting inquiries is limited', () => {
    const chamber = new CoreParliament({ silent: true, bounds: { inquiries: 2 } })
    chamber.preside('alpha', ['beta'])
    const tags = [1, 2, 3].map(() => chamber.inquire('alpha'))
    expect([...chamber.failed.keys()]).toEqual(tags.slice(2))
  })

  test('inquiries that come together share the first round, as far as there is room', () => {
    const chamber = new CoreParliament({ silent: true, bounds: { inquiries: 2 } })
    chamber.install('alpha', ['beta'])
    chamber.drop(null, null)
    chamber.step('alpha', { type: 'Inquiry', tags: [1, 2, 3] })
    chamber.deliver('alpha', 'beta', 'Beat')
    chamber.deliver('beta', 'alpha', 'BeatAnswer')
    expect([[...chamber.confirmed.keys()], [...chamber.failed.keys()]]).toEqual([[1, 2], [3]])
  })

  test('a parliament of one answers at once', () => {
    const chamber = new CoreParliament({ priests: 1, silent: true })
    chamber.live(
      500,
      () => 0,
      () => chamber.core('alpha').heldTo === 1,
    )
    expect(chamber.confirmed.get(chamber.inquire('alpha'))).toBe(1)
  })
})

describe('an inquiry is never answered from an outdated law', () => {
  test('not before a decree of its own ballot has passed and the law has carried out all that the ballot was bound to', () => {
    const chamber = new CoreParliament({ slowLaw: true })
    chamber.quietly(() => {
      chamber.preside('alpha', ['beta'])
      chamber.vote('alpha', 'beta', 'gamma')
      chamber.petition('alpha', 'x')
      chamber.vote('alpha', 'beta', 'gamma')
      chamber.crash('alpha')
      chamber.drop(null, null)
      chamber.preside('gamma', ['beta'])
    })
    const transcript = chamber.transcriptOf(() => {
      chamber.inquire('gamma')
      chamber.quietly(() => {
        chamber.deliver('gamma', 'beta', 'BeginBallot')
        chamber.settle('beta')
        chamber.settle('gamma')
      })
      chamber.deliver('beta', 'gamma', 'Voted')
      expect(chamber.letters('gamma', 'beta', 'Beat')).toHaveLength(1)
      chamber.apply('gamma')
      chamber.deliver('gamma', 'beta', 'Beat', { nth: 1 })
      chamber.deliver('beta', 'gamma', 'BeatAnswer')
    })
    expect(transcript).toMatchInlineSnapshot(`
gamma is asked inquiry 2
gamma receives from beta: Voted 2:gamma: 2
  gamma carries out 2 x
the law of gamma reaches 2
  gamma sends to alpha beta: Beat 2 of 2:gamma; passed up to 2
beta receives from gamma: Beat 2 of 2:gamma; passed up to 2
  beta sends to gamma: BeatAnswer 2 of 2:gamma, holds up to 2
  beta sends to alpha: BeatAnswer 0 of 2:gamma, holds up to 2
  beta carries out 2 x
gamma receives from beta: BeatAnswer 2 of 2:gamma, holds up to 2
  inquiry 2 may be answered as of 2
`)
  })

  test('a deposed president that does not know it yet is refused by a majority', () => {
    const chamber = new CoreParliament()
    chamber.quietly(() => {
      chamber.preside('alpha', ['beta'])
      chamber.vote('alpha', 'beta', 'gamma')
      chamber.drop(null, null)
      chamber.preside('beta', ['gamma'])
      chamber.vote('beta', 'gamma')
      chamber.petition('beta', 'x')
      chamber.vote('beta', 'gamma')
    })
    expect(chamber.core('alpha').presides).toBe(true)
    const transcript = chamber.transcriptOf(() => {
      chamber.inquire('alpha')
      chamber.deliver('alpha', 'gamma', 'Beat')
      chamber.deliver('gamma', 'alpha', 'Refused')
    })
    expect(transcript).toMatchInlineSnapshot(`
alpha is asked inquiry 2
  alpha writes: passed up to 1
  alpha sends to beta gamma: Beat 2 of 1:alpha, without a majority; passed up to 1
gamma receives from alpha: Beat 2 of 1:alpha, without a majority; passed up to 1
  gamma sends to alpha: Refused Beat 1:alpha: promised 2:beta, and hears it
alpha receives from gamma: Refused Beat 1:alpha: promised 2:beta, and hears it
  alpha was refused in ballot 1:alpha by gamma, which had promised the higher ballot 2:beta
  alpha resigns from ballot 1:alpha: another priest is president
  alpha sends to beta gamma: Failed 1:alpha
  inquiry 2 is unproposed
`)
  })

  test('a priest that forgot its promise with an old copy of its ledger does not confirm the deposed president', () => {
    const chamber = new CoreParliament()
    chamber.quietly(() => {
      chamber.preside('alpha', ['beta'])
      chamber.vote('alpha', 'beta', 'gamma')
      chamber.drop(null, null)
      chamber.preside('beta', ['gamma'])
      chamber.vote('beta', 'gamma')
      chamber.petition('beta', 'x')
      chamber.vote('beta', 'gamma')
      chamber.crash('gamma')
      chamber.putBack('gamma', 1)
      chamber.restart('gamma', { meets: false })
      chamber.drop(null, null)
    })
    const transcript = chamber.transcriptOf(() => {
      chamber.meet('gamma', 'alpha')
      chamber.inquire('alpha')
      chamber.deliver('alpha', 'gamma', 'Beat')
      expect(chamber.letters('gamma', 'alpha', 'BeatAnswer')).toEqual([])
    })
    expect(transcript).toMatchInlineSnapshot(`
  gamma doubts its ledger, and stops voting: alpha remembers batch 4 of this ledger, which ended at batch 1 when it was opened: it was put back from a copy
  gamma writes: in doubt: alpha remembers batch 4 of this ledger, which ended at batch 1 when it was opened: it was put back from a copy
  alpha writes: passed up to 1
alpha is asked inquiry 2
  alpha sends to beta gamma: Beat 2 of 1:alpha, without a majority; passed up to 1
gamma receives from alpha: Beat 2 of 1:alpha, without a majority; passed up to 1
  gamma carries out 1 olive-day
`)
  })

  test('a round that began in one ballot is not confirmed by answers to the next one', () => {
    const chamber = new CoreParliament()
    chamber.quietly(() => {
      chamber.install('alpha', ['beta'])
      chamber.drop('alpha', 'beta')
    })
    const transcript = chamber.transcriptOf(() => {
      chamber.inquire('alpha')
      const refused = { type: 'Refused', of: 'Beat', hears: false } as const
      const ballot = { round: 1, by: chamber.priestOf('alpha') }
      const promised = { round: 9, by: chamber.priestOf('gamma') }
      chamber.forge('gamma', 'alpha', { ...refused, ballot, promised })
      chamber.deliver('gamma', 'alpha', 'Refused')
      chamber.quietly(() => {
        chamber.settle('alpha')
        chamber.deliver('alpha', 'beta', 'NextBallot')
        chamber.settle('beta')
        chamber.deliver('beta', 'alpha', 'LastVote')
        chamber.deliver('alpha', 'beta', 'Beat', { nth: 1 })
      })
      chamber.deliver('beta', 'alpha', 'BeatAnswer')
      chamber.quietly(() => chamber.vote('alpha', 'beta'))
      chamber.deliver('alpha', 'beta', 'Beat', { nth: 1 })
      chamber.deliver('beta', 'alpha', 'BeatAnswer')
    })
    expect(transcript).toMatchInlineSnapshot(`
alpha is asked inquiry 1
  alpha sends to beta gamma: Beat 2 of 1:alpha; passed up to 1
alpha receives from gamma: Refused Beat 1:alpha: promised 9:gamma
  alpha was refused in ballot 1:alpha by gamma, which had promised the higher ballot 9:gamma
  alpha stands for president in ballot 10:alpha
  alpha writes: lastTried 10:alpha
  alpha writes: passed up to 1
  alpha sends after its sync to itself beta gamma: NextBallot 10:alpha, after 1
alpha receives from beta: BeatAnswer 3 of 10:alpha, holds up to 0
beta receives from alpha: Beat 4 of 10:alpha; passed up to 2
  beta sends to alpha: BeatAnswer 4 of 10:alpha, holds up to 0
alpha receives from beta: BeatAnswer 4 of 10:alpha, holds up to 0
  inquiry 1 may be answered as of 2
`)
  })
})

/** Who must confirm an inquiry while the roll changes (sections 3.3.4 and 3.3.6). */
describe('inquiries while the roll changes', () => {
  test('a decree that the later roll passed in a lower ballot is not overlooked', () => {
    const chamber = new CoreParliament({ priests: 5, alpha: 2, bounds: { pageBytes: 1 } })
    let x = 0
    chamber.quietly(() => {
      x = laterRollOvertakes(chamber)
      chamber.drop(null, null)
    })
    const transcript = chamber.transcriptOf(() => {
      chamber.wait(chamber.timing.beatMs)
      chamber.tick('gamma')
      chamber.deliver('gamma', 'alpha', 'Beat')
      expect(chamber.answered.get(x)).toBe(4)
      chamber.drop(null, null)
      const inquiry = chamber.inquire('gamma')
      beat(chamber, 'gamma', 'beta', 'delta')
      expect(chamber.confirmed.get(inquiry)).toBeUndefined()
    })
    expect(transcript).toMatchInlineSnapshot(`
50 ms go by
gamma's clock ticks
  gamma writes: passed up to 3
  gamma sends to alpha beta delta epsilon: Beat 2 of 1:gamma; passed up to 3
  gamma sends after its sync to alpha delta epsilon: NextBallot 1:gamma, after 3
alpha receives from gamma: Beat 2 of 1:gamma; passed up to 3
  alpha sends to gamma: BeatAnswer 2 of 1:gamma, holds up to 4
  alpha carries out 3 olive-day
  alpha carries out 4 x
gamma is asked inquiry 2
50 ms go by
gamma's clock ticks
  gamma sends to alpha beta delta epsilon: Beat 3 of 1:gamma; passed up to 3
  gamma sends after its sync to alpha delta epsilon: NextBallot 1:gamma, after 3
beta receives from gamma: Beat 3 of 1:gamma; passed up to 3
  beta sends to gamma: BeatAnswer 3 of 1:gamma, holds up to 3
  beta carries out 3 olive-day
gamma receives from beta: BeatAnswer 3 of 1:gamma, holds up to 3
delta receives from gamma: Beat 3 of 1:gamma; passed up to 3
  delta sends to gamma: BeatAnswer 3 of 1:gamma, holds up to 2
  delta sends to gamma: PageWanted after 2
gamma receives from delta: BeatAnswer 3 of 1:gamma, holds up to 2
`)
  })

  test('the roll for the next decree confirms, even if the law has not reached it yet', () => {
    const chamber = new CoreParliament({ priests: 5, alpha: 2, bounds: { pageBytes: 1 }, slowLaw: true })
    const old = chamber.priestOf('epsilon')
    chamber.quietly(() => {
      chamber.install('alpha', ['beta', 'delta'])
      chamber.apply('alpha')
      lose(chamber, 'epsilon')
      beat(chamber, 'alpha', 'beta', 'gamma', 'delta', 'epsilon')
      chamber.settle('alpha')
      // Decrees pass one by one, so that alpha's law has 2, and not yet 3, the last one of the old roll.
      chamber.drop('alpha', null, 'BeginBallot')
      chamber.wait(1)
      beat(chamber, 'alpha', 'gamma', 'delta')
      chamber.vote('alpha', 'gamma', 'delta')
      chamber.apply('alpha')
      beat(chamber, 'alpha', 'gamma', 'delta')
      chamber.vote('alpha', 'gamma', 'delta')
      beat(chamber, 'alpha', 'gamma', 'delta', 'epsilon')
      for (const name of ['gamma', 'epsilon']) catchUp(chamber, name, 'alpha')
      for (const name of ['gamma', 'epsilon']) chamber.apply(name)
      chamber.drop(null, null)
      // gamma presides by the later roll: decree 4 is an olive-day, and 5 is y.
      chamber.elect('gamma', ['beta', 'delta'])
      chamber.settle('gamma')
      for (const name of ['delta', 'epsilon']) {
        chamber.deliver('gamma', name, 'NextBallot')
        chamber.settle(name)
        chamber.deliver(name, 'gamma', 'LastVote')
        chamber.settle('gamma')
      }
      chamber.vote('gamma', 'delta', 'epsilon')
      chamber.apply('gamma')
      const y = chamber.petition('gamma', 'y')
      chamber.vote('gamma', 'delta', 'epsilon')
      expect(chamber.answered.get(y)).toBe(5)
      chamber.drop(null, null)
    })
    let inquiry = 0
    const transcript = chamber.transcriptOf(() => {
      inquiry = chamber.inquire('alpha')
      const [letter] = chamber.letters('alpha', 'epsilon', 'Beat')
      if (letter?.message.type !== 'Beat') throw new Error('no beat')
      chamber.deliver('alpha', 'beta', 'Beat')
      chamber.deliver('beta', 'alpha', 'BeatAnswer')
      // The old ledger of epsilon was not lost. It was on another machine that could not be reached.
      const { ballot, beat: number } = letter.message
      const answer = {
        type: 'BeatAnswer',
        ballot,
        beat: number,
        stalled: false,
        heldTo: 1,
        full: 0,
        answers: true,
        hasRoom: true,
        lawBehind: 0,
        batch: 1,
      } as const
      chamber.arrive({ from: old, to: chamber.priestOf('alpha').name, message: answer }, true)
    })
    expect(transcript).toMatchInlineSnapshot(`
alpha is asked inquiry 2
  alpha sends to beta gamma delta epsilon: Beat 6 of 1:alpha, without a majority; passed up to 3
beta receives from alpha: Beat 6 of 1:alpha, without a majority; passed up to 3
  beta sends to alpha: BeatAnswer 6 of 1:alpha, holds up to 1
  beta sends to alpha gamma delta epsilon: Ask 4, holds up to 1
alpha receives from beta: BeatAnswer 6 of 1:alpha, holds up to 1
alpha receives from epsilon: BeatAnswer 6 of 1:alpha, holds up to 1
`)
    expect(chamber.confirmed.get(inquiry)).toBeUndefined()
  })
})
