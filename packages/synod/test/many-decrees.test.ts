import { chanceOf } from '../../../testing/chance.ts'
import { decreeOf } from '../../../testing/synod/transcript.ts'
import { CoreParliament } from './support/core-parliament.ts'

describe('section 3.1: many decrees', () => {
  test('one NextBallot is for all decrees that the ledger lacks, and the answers have passed decrees and votes', () => {
    const chamber = new CoreParliament()
    const transcript = chamber.transcriptOf(() => {
      chamber.quietly(() => {
        chamber.preside('alpha', ['beta'])
        chamber.vote('alpha', 'beta', 'gamma')
        chamber.petition('alpha', 'v', 'w')
        chamber.settle('alpha')
        chamber.vote('alpha', 'gamma')
        chamber.wait(10)
        chamber.tick('alpha')
        chamber.deliver('alpha', 'gamma', 'Success')
        chamber.petition('alpha', 'x', 'y')
        chamber.settle('alpha')
        chamber.deliverAll('alpha', 'beta', 'BeginBallot')
        chamber.settle('beta')
        chamber.crash('alpha')
        chamber.drop(null, null)
        chamber.elect('gamma', ['beta'])
        chamber.settle('gamma')
      })
      chamber.deliver('gamma', 'beta', 'NextBallot')
      chamber.settle('beta')
      chamber.deliver('beta', 'gamma', 'LastVote')
    })
    expect(transcript).toMatchInlineSnapshot(`
beta receives from gamma: NextBallot 2:gamma, after 3
  beta writes: nextBal 2:gamma
  beta sends after its sync to gamma: LastVote 2:gamma, for 4 on; passed up to 3; voted in 1:alpha for 4-5 x, y
beta syncs
gamma receives from beta: LastVote 2:gamma, for 4 on; passed up to 3; voted in 1:alpha for 4-5 x, y
  gamma is president in ballot 2:gamma
  gamma writes: begun 2:gamma from 4 by the LastVotes of beta gamma
  gamma writes: vote in 2:gamma for 4-5 x, y
  gamma sends to alpha beta: BeginBallot 2:gamma: 4-5 x, y; quorum beta gamma; passed up to 3
  gamma sends to alpha beta: Beat 1 of 2:gamma; passed up to 3
  gamma sends after its sync to itself: Voted 2:gamma: 4-5
`)
  })

  test('B3 is applied to each number: what may have been chosen is proposed again, and gaps are filled with olive-days', () => {
    const chamber = new CoreParliament({ priests: 5 })
    const transcript = chamber.transcriptOf(() => {
      chamber.quietly(() => {
        // 2 is voted for in ballots of alpha and of beta, 3 by nobody who is left, 4 in the ballot of alpha.
        chamber.preside('alpha', ['beta', 'gamma'])
        chamber.vote('alpha', 'beta', 'gamma')
        for (const text of ['old', 'lost', 'kept']) chamber.petition('alpha', text)
        chamber.settle('alpha')
        for (const nth of [0, 1]) chamber.deliver('alpha', 'gamma', 'BeginBallot', { nth })
        chamber.settle('gamma')
        chamber.crash('alpha')
        chamber.drop(null, null)
        chamber.preside('beta', ['delta', 'epsilon'])
        chamber.vote('beta', 'delta', 'epsilon')
        chamber.petition('beta', 'new')
        chamber.settle('beta')
        chamber.deliverAll('beta', 'epsilon', 'BeginBallot')
        chamber.settle('epsilon')
        chamber.crash('beta')
        chamber.drop(null, null)
        chamber.elect('delta', ['gamma', 'epsilon'])
        chamber.settle('delta')
        for (const name of ['gamma', 'epsilon']) {
          chamber.deliver('delta', name, 'NextBallot')
          chamber.settle(name)
        }
        chamber.drop('delta', null, 'PageWanted')
      })
      chamber.deliverAll('gamma', 'delta', 'LastVote')
      chamber.deliverAll('epsilon', 'delta', 'LastVote')
    })
    expect(transcript).toMatchInlineSnapshot(`
delta receives from gamma: LastVote 3:delta, for 1 on; passed up to 1; voted in 1:alpha for 2 old; voted in 1:alpha for 4 kept
delta receives from epsilon: LastVote 3:delta, for 1 on; passed up to 1; voted in 2:beta for 2 new
  delta writes: begun 3:delta from 2 by the LastVotes of gamma delta epsilon
  delta writes: vote in 3:delta for 2-4 new, olive-day, kept
  delta sends to alpha beta gamma epsilon: BeginBallot 3:delta: 2-4 new, olive-day, kept; quorum gamma delta epsilon; passed up to 0
  delta sends after its sync to itself: Voted 3:delta: 2-4
`)
  })

  test('a LastVote has decrees that passed above a gap, which might otherwise be lost', () => {
    const chamber = new CoreParliament()
    const transcript = chamber.transcriptOf(() => {
      chamber.quietly(() => {
        chamber.preside('alpha', ['beta'])
        chamber.vote('alpha', 'gamma')
        for (const text of ['x', 'y']) chamber.petition('alpha', text)
        chamber.settle('alpha')
        chamber.deliver('alpha', 'gamma', 'BeginBallot', { nth: 1 })
        chamber.settle('gamma')
        chamber.deliver('gamma', 'alpha', 'Voted')
        chamber.elect('beta', ['gamma'])
        chamber.settle('beta')
      })
      chamber.deliver('beta', 'alpha', 'NextBallot')
      chamber.settle('alpha')
      chamber.deliver('alpha', 'beta', 'LastVote')
    })
    expect(transcript).toMatchInlineSnapshot(`
alpha receives from beta: NextBallot 2:beta, after 0
  alpha resigns from ballot 1:alpha: it promised a higher ballot
  alpha writes: nextBal 2:beta
  alpha sends to beta gamma: Failed 1:alpha
  alpha sends after its sync to beta: LastVote 2:beta, for 1 on; passed up to 1; voted in 1:alpha for 2 x; passed 3 y
  x is abandoned
alpha syncs
beta receives from alpha: LastVote 2:beta, for 1 on; passed up to 1; voted in 1:alpha for 2 x; passed 3 y
  beta writes: learnt 3 y
  beta writes: begun 2:beta from 2 by the LastVotes of alpha beta
  beta writes: vote in 2:beta for 2 x
  beta sends to alpha gamma: BeginBallot 2:beta: 2 x; quorum alpha beta; passed up to 0
  beta sends after its sync to itself: Voted 2:beta: 2
`)
  })

  test('many decrees are under way at once and pass in any order, and the law carries them out in order', () => {
    const chamber = new CoreParliament()
    const transcript = chamber.transcriptOf(() => {
      chamber.install('alpha', ['beta'])
      for (const text of ['x', 'y']) chamber.petition('alpha', text)
      chamber.quietly(() => chamber.settle('alpha'))
      chamber.deliver('alpha', 'beta', 'BeginBallot', { nth: 1 })
      chamber.quietly(() => chamber.settle('beta'))
      chamber.deliver('beta', 'alpha', 'Voted')
      chamber.deliver('alpha', 'beta', 'BeginBallot')
      chamber.quietly(() => chamber.settle('beta'))
      chamber.deliver('beta', 'alpha', 'Voted')
    })
    expect(transcript).toMatchInlineSnapshot(`
alpha is asked for x
  x is proposed as decree 2
  alpha writes: vote in 1:alpha for 2 x
  alpha writes: passed up to 1
  alpha sends to beta gamma: BeginBallot 1:alpha: 2 x; quorum alpha beta; passed up to 1
  alpha sends after its sync to itself: Voted 1:alpha: 2
alpha is asked for y
  y is proposed as decree 3
  alpha writes: vote in 1:alpha for 3 y
  alpha sends to beta gamma: BeginBallot 1:alpha: 3 y; quorum alpha beta; passed up to 1
  alpha sends after its sync to itself: Voted 1:alpha: 3
beta receives from alpha: BeginBallot 1:alpha: 3 y; quorum alpha beta; passed up to 1
  beta writes: vote in 1:alpha for 3 y
  beta writes: passed up to 1
  beta sends after its sync to alpha: Voted 1:alpha: 3
  beta carries out 1 olive-day
alpha receives from beta: Voted 1:alpha: 3
beta receives from alpha: BeginBallot 1:alpha: 2 x; quorum alpha beta; passed up to 1
  beta writes: vote in 1:alpha for 2 x
  beta sends after its sync to alpha: Voted 1:alpha: 2
alpha receives from beta: Voted 1:alpha: 2
  alpha carries out 2 x
  alpha carries out 3 y
`)
  })

  test('at most alpha decrees are under way, and further petitions fail', () => {
    const chamber = new CoreParliament({ alpha: 2 })
    chamber.install('alpha', ['beta'])
    expect(chamber.core('alpha').petitionRoom).toBe(2)
    const transcript = chamber.transcriptOf(() => {
      chamber.petition('alpha', 'x', 'y', 'z')
      chamber.petition('alpha', 'v')
    })
    expect(transcript).toMatchInlineSnapshot(`
alpha is asked for x, y, z
  x is proposed as decree 2
  y is proposed as decree 3
  alpha writes: vote in 1:alpha for 2-3 x, y
  alpha writes: passed up to 1
  alpha sends to beta gamma: BeginBallot 1:alpha: 2-3 x, y; quorum alpha beta; passed up to 1
  alpha sends after its sync to itself: Voted 1:alpha: 2-3
  z is unproposed
alpha is asked for v
  v is unproposed
`)
  })

  test('a new president that proposes earlier decrees again keeps to this limit too', () => {
    const chamber = new CoreParliament({ alpha: 2 })
    const transcript = chamber.transcriptOf(() => {
      chamber.quietly(() => {
        chamber.preside('alpha', ['beta'])
        chamber.vote('alpha', 'gamma')
        chamber.petition('alpha', 'x', 'y')
        chamber.settle('alpha')
        chamber.deliver('alpha', 'beta', 'BeginBallot', { nth: 1 })
        chamber.settle('beta')
        chamber.crash('alpha')
        chamber.drop(null, null)
        chamber.elect('gamma', ['beta'])
        chamber.settle('gamma')
        chamber.deliver('gamma', 'beta', 'NextBallot')
        chamber.settle('beta')
      })
      chamber.deliver('beta', 'gamma', 'LastVote')
      chamber.quietly(() => chamber.settle('gamma'))
      chamber.deliver('gamma', 'beta', 'BeginBallot')
      chamber.quietly(() => chamber.settle('beta'))
      chamber.deliver('beta', 'gamma', 'Voted')
    })
    expect(transcript).toMatchInlineSnapshot(`
gamma receives from beta: LastVote 2:gamma, for 1 on; passed up to 0; voted in 1:alpha for 2-3 x, y
  gamma writes: begun 2:gamma from 1 by the LastVotes of beta gamma
  gamma writes: vote in 2:gamma for 1-2 olive-day, x
  gamma sends to alpha beta: BeginBallot 2:gamma: 1-2 olive-day, x; quorum beta gamma; passed up to 0
  gamma sends after its sync to itself: Voted 2:gamma: 1-2
beta receives from gamma: BeginBallot 2:gamma: 1-2 olive-day, x; quorum beta gamma; passed up to 0
  beta writes: vote in 2:gamma for 1-2 olive-day, x
  beta sends after its sync to gamma: Voted 2:gamma: 1-2
gamma receives from beta: Voted 2:gamma: 1-2
  gamma carries out 1 olive-day
  gamma carries out 2 x
  gamma is president in ballot 2:gamma
  gamma writes: vote in 2:gamma for 3 y
  gamma writes: passed up to 2
  gamma sends to alpha beta: BeginBallot 2:gamma: 3 y; quorum beta gamma; passed up to 2
  gamma sends to alpha beta: Beat 1 of 2:gamma; passed up to 2
  gamma sends after its sync to itself: Voted 2:gamma: 3
`)
  })

  test('NextBallot and BeginBallot are repeated at each beat to those that have not answered', () => {
    const chamber = new CoreParliament()
    const transcript = chamber.transcriptOf(() => {
      chamber.elect('alpha', ['beta'])
      chamber.quietly(() => {
        chamber.settle('alpha')
        chamber.drop('alpha', null)
      })
      chamber.wait(50)
      chamber.tick('alpha')
      chamber.quietly(() => {
        chamber.deliver('alpha', 'beta', 'NextBallot')
        chamber.settle('beta')
        chamber.deliver('beta', 'alpha', 'LastVote')
        chamber.settle('alpha')
        chamber.vote('alpha', 'beta')
        chamber.petition('alpha', 'x', 'y')
        chamber.settle('alpha')
        chamber.drop('alpha', null)
      })
      chamber.wait(51)
      chamber.tick('alpha')
    })
    expect(transcript).toMatchInlineSnapshot(`
alpha stands for president in ballot 1:alpha
50 ms go by
alpha's clock ticks
  alpha sends to beta gamma: NextBallot 1:alpha, after 0
51 ms go by
alpha's clock ticks
  alpha sends to beta gamma: Beat 2 of 1:alpha; passed up to 1
  alpha sends to beta gamma: BeginBallot 1:alpha: 2-3 x, y; quorum alpha beta; passed up to 1
`)
  })

  test('a repeated BeginBallot names the quorum whose LastVotes the decree was chosen on', () => {
    const chamber = new CoreParliament({ priests: 5 })
    const transcript = chamber.transcriptOf(() => {
      chamber.quietly(() => {
        chamber.preside('alpha', ['beta', 'gamma'])
        chamber.petition('alpha', 'x')
        chamber.settle('alpha')
        chamber.deliverAll('alpha', 'beta', 'BeginBallot')
        chamber.settle('beta')
        chamber.crash('alpha')
        chamber.drop(null, null)
        chamber.elect('gamma', ['beta', 'delta'])
        chamber.settle('gamma')
        for (const name of ['delta', 'epsilon']) {
          chamber.deliver('gamma', name, 'NextBallot')
          chamber.settle(name)
        }
        // Of beta's LastVote the page for 1 is lost.
        const vote = { ballot: { round: 1, by: chamber.priestOf('alpha') }, from: 2, decrees: [decreeOf('x')] }
        const page = { after: 0, passedTo: 0, from: 2, to: null, votes: [vote], passed: [] }
        chamber.forge('beta', 'gamma', {
          type: 'LastVote',
          ballot: { round: 2, by: chamber.priestOf('gamma') },
          ...page,
        })
      })
      chamber.deliver('delta', 'gamma', 'LastVote')
      chamber.deliver('beta', 'gamma', 'LastVote')
      chamber.deliver('epsilon', 'gamma', 'LastVote')
      chamber.drop('gamma', null)
      chamber.wait(51)
      chamber.tick('gamma')
    })
    expect(transcript).toMatchInlineSnapshot(`
gamma receives from delta: LastVote 2:gamma, for 1 on; passed up to 0; no vote
gamma receives from beta: LastVote 2:gamma, for 2 on; passed up to 0; voted in 1:alpha for 2 x
  gamma writes: begun 2:gamma from 2 by the LastVotes of beta gamma delta
  gamma writes: vote in 2:gamma for 2 x
  gamma sends to alpha beta delta epsilon: BeginBallot 2:gamma: 2 x; quorum beta gamma delta; passed up to 0
  gamma sends after its sync to itself: Voted 2:gamma: 2
gamma receives from epsilon: LastVote 2:gamma, for 1 on; passed up to 0; no vote
  gamma is president in ballot 2:gamma
  gamma writes: begun 2:gamma from 1 by the LastVotes of gamma delta epsilon
  gamma writes: vote in 2:gamma for 1 olive-day
  gamma sends to alpha beta delta epsilon: BeginBallot 2:gamma: 1 olive-day; quorum gamma delta epsilon; passed up to 0
  gamma sends to alpha beta delta epsilon: Beat 1 of 2:gamma; passed up to 0
  gamma sends after its sync to itself: Voted 2:gamma: 1
51 ms go by
gamma's clock ticks
  gamma sends to alpha beta delta epsilon: Beat 2 of 2:gamma; passed up to 0
  gamma sends to alpha: BeginBallot 2:gamma: 1 olive-day; quorum gamma delta epsilon; passed up to 0
  gamma sends to alpha: BeginBallot 2:gamma: 2 x; quorum beta gamma delta; passed up to 0
  gamma sends to beta: BeginBallot 2:gamma: 1 olive-day; quorum gamma delta epsilon; passed up to 0
  gamma sends to beta: BeginBallot 2:gamma: 2 x; quorum beta gamma delta; passed up to 0
  gamma sends to delta: BeginBallot 2:gamma: 1 olive-day; quorum gamma delta epsilon; passed up to 0
  gamma sends to delta: BeginBallot 2:gamma: 2 x; quorum beta gamma delta; passed up to 0
  gamma sends to epsilon: BeginBallot 2:gamma: 1 olive-day; quorum gamma delta epsilon; passed up to 0
  gamma sends to epsilon: BeginBallot 2:gamma: 2 x; quorum beta gamma delta; passed up to 0
`)
  })

  test('Success rides on the next message where there is one', () => {
    const chamber = new CoreParliament()
    const transcript = chamber.transcriptOf(() => {
      chamber.install('alpha', ['beta'])
      chamber.petition('alpha', 'x')
      chamber.deliver('alpha', 'beta', 'BeginBallot')
    })
    expect(transcript).toMatchInlineSnapshot(`
alpha is asked for x
  x is proposed as decree 2
  alpha writes: vote in 1:alpha for 2 x
  alpha writes: passed up to 1
  alpha sends to beta gamma: BeginBallot 1:alpha: 2 x; quorum alpha beta; passed up to 1
  alpha sends after its sync to itself: Voted 1:alpha: 2
beta receives from alpha: BeginBallot 1:alpha: 2 x; quorum alpha beta; passed up to 1
  beta writes: vote in 1:alpha for 2 x
  beta writes: passed up to 1
  beta sends after its sync to alpha: Voted 1:alpha: 2
  beta carries out 1 olive-day
`)
  })
})

describe('section 3.2.1: the ordering of decrees', () => {
  test('a decree that passed before another was proposed has the lower number, whoever presides', () => {
    const chamber = new CoreParliament({ silent: true })
    chamber.install('alpha', ['beta'])
    chamber.petition('alpha', 'A')
    chamber.vote('alpha', 'beta')
    expect(chamber.law('alpha')).toEqual(['olive-day', 'A'])
    chamber.crash('alpha')
    chamber.drop(null, null)
    const chance = chanceOf(1)
    chamber.live(5_000, chance, () => chamber.presidents().length > 0)
    const [president] = chamber.presidents()
    if (president === undefined) throw new Error('nobody presides')
    chamber.petition(president, 'B')
    chamber.live(5_000, chance, () => chamber.law('beta').includes('B'))
    expect(chamber.law('beta').filter((text) => text !== 'olive-day')).toEqual(['A', 'B'])
  })
})

describe('section 3.2.2: the cost of a decree', () => {
  /** Messages arrive in waves, each of which is a message delay. @returns the number of waves until `until` holds */
  function delays(chamber: CoreParliament, until: () => boolean): number {
    for (let waves = 1; waves < 100; waves++) {
      for (const letter of [...chamber.pool]) chamber.arrive(letter, false)
      for (const name of chamber.names) chamber.settle(name)
      if (until()) return waves
      for (const name of chamber.presidents()) chamber.tick(name)
    }
    throw new Error('it takes for ever')
  }

  test.each([3, 5])('among %i priests a single decree takes three message delays and 3(N-1) messages', (priests) => {
    const chamber = new CoreParliament({ priests, silent: true })
    chamber.preside('alpha', chamber.names.slice(1))
    chamber.vote('alpha', ...chamber.names.slice(1))
    chamber.tick('alpha')
    chamber.settleAll()
    chamber.sent.clear()
    chamber.petition('alpha', 'x')
    chamber.settle('alpha')
    expect(delays(chamber, () => chamber.names.every((name) => chamber.law(name).includes('x')))).toBe(3)
    expect(Object.fromEntries(chamber.sent)).toEqual({
      BeginBallot: priests - 1,
      Voted: priests - 1,
      Success: priests - 1,
    })
  })

  test.each([3, 5])('among %i priests each of many decrees takes 2(N-1) messages', (priests) => {
    const chamber = new CoreParliament({ priests, silent: true })
    chamber.preside('alpha', chamber.names.slice(1))
    chamber.vote('alpha', ...chamber.names.slice(1))
    chamber.tick('alpha')
    chamber.settleAll()
    chamber.sent.clear()
    for (let i = 0; i < 10; i++) {
      chamber.petition('alpha', `x${i}`)
      chamber.settleAll()
    }
    expect(chamber.law('alpha')).toHaveLength(11)
    expect(Object.fromEntries(chamber.sent)).toEqual({ BeginBallot: 10 * (priests - 1), Voted: 10 * (priests - 1) })
    expect(chamber.law('beta')).toHaveLength(10)
  })

  test('many petitions together are one message', () => {
    const chamber = new CoreParliament({ silent: true })
    chamber.install('alpha', ['beta', 'gamma'])
    chamber.sent.clear()
    chamber.petition('alpha', ...Array.from({ length: 50 }, (_, i) => `x${i}`))
    chamber.settleAll()
    expect(chamber.law('alpha')).toHaveLength(51)
    expect([chamber.sent.get('BeginBallot'), chamber.sent.get('Voted')]).toEqual([2, 2])
  })

  test('all decrees that LastVotes bind a new president to are one message (simulator seed 800275)', () => {
    const chamber = new CoreParliament({ silent: true })
    chamber.preside('alpha', ['beta'])
    chamber.petition('alpha', ...Array.from({ length: 50 }, (_, i) => `x${i}`))
    chamber.deliverAll('alpha', 'beta', 'BeginBallot')
    chamber.settle('beta')
    chamber.crash('alpha')
    chamber.drop(null, null)
    chamber.sent.clear()
    chamber.preside('gamma', ['beta'])
    expect(chamber.sent.get('BeginBallot')).toBe(2)
    chamber.vote('gamma', 'beta')
    expect(chamber.core('gamma').passedTo).toBe(51)
    expect(chamber.sent.get('Voted')).toBe(1)
  })
})
