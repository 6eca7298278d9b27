import { decreeOf } from '../../../testing/synod/transcript.ts'
import { CoreParliament } from './support/core-parliament.ts'

/** Section 2.3, step by step, for the first decree of a parliament of three. */
describe('section 2.3: the steps of the protocol', () => {
  test('step 1: lastTried is in the ledger before NextBallot is sent', () => {
    const chamber = new CoreParliament()
    const transcript = chamber.transcriptOf(() => {
      chamber.elect('alpha', ['beta'])
      expect(chamber.letters('alpha', null)).toEqual([])
      chamber.sync('alpha')
      expect(chamber.letters('alpha', null).map((letter) => letter.message.type)).toEqual(['NextBallot', 'NextBallot'])
    })
    expect(transcript).toMatchInlineSnapshot(`
alpha stands for president in ballot 1:alpha
alpha syncs
alpha receives from itself: NextBallot 1:alpha, after 0
  alpha writes: nextBal 1:alpha
  alpha sends after its sync to itself: LastVote 1:alpha, for 1 on; passed up to 0; no vote
`)
    expect(chamber.ledger('alpha')).toEqual([{ type: 'LastTried', ballot: chamber.core('alpha').lastTried }])
  })

  test('step 1: the ballot is above all that the priest has tried or promised', () => {
    const chamber = new CoreParliament()
    chamber.elect('gamma', ['beta'])
    chamber.settle('gamma')
    chamber.deliver('gamma', 'alpha', 'NextBallot')
    chamber.settle('alpha')
    chamber.drop(null, null)
    chamber.elect('alpha', ['beta'])
    expect(chamber.core('alpha').lastTried?.round).toBe(2)
    chamber.settle('alpha')
    chamber.deliver('alpha', 'beta', 'NextBallot')
    chamber.crash('alpha')
    chamber.restart('alpha')
    chamber.elect('alpha', ['beta'])
    expect(chamber.core('alpha').lastTried?.round).toBe(3)
  })

  test('step 2: a promise is in the ledger before LastVote is sent, and is answered again without a write', () => {
    const chamber = new CoreParliament()
    const transcript = chamber.transcriptOf(() => {
      chamber.quietly(() => {
        chamber.elect('alpha', ['beta'])
        chamber.settle('alpha')
      })
      chamber.deliver('alpha', 'beta', 'NextBallot', { keep: true })
      expect(chamber.letters('beta', 'alpha', 'LastVote')).toEqual([])
      chamber.sync('beta')
      expect(chamber.letters('beta', 'alpha', 'LastVote')).toHaveLength(1)
      chamber.deliver('alpha', 'beta', 'NextBallot')
      expect(chamber.letters('beta', 'alpha', 'LastVote')).toHaveLength(2)
    })
    expect(transcript).toMatchInlineSnapshot(`
beta receives from alpha: NextBallot 1:alpha, after 0
  beta writes: nextBal 1:alpha
  beta sends after its sync to alpha: LastVote 1:alpha, for 1 on; passed up to 0; no vote
beta syncs
beta receives from alpha: NextBallot 1:alpha, after 0
  beta sends to alpha: LastVote 1:alpha, for 1 on; passed up to 0; no vote
`)
  })

  test('step 2: a LastVote has only votes in lower ballots, even if the priest has voted in this one since', () => {
    const chamber = new CoreParliament()
    const transcript = chamber.transcriptOf(() => {
      chamber.quietly(() => {
        chamber.elect('alpha', ['gamma'])
        chamber.settle('alpha')
        for (const name of ['beta', 'gamma']) {
          chamber.deliver('alpha', name, 'NextBallot', { keep: true })
          chamber.settle(name)
        }
        chamber.deliver('gamma', 'alpha', 'LastVote')
      })
      chamber.deliver('alpha', 'beta', 'BeginBallot')
      chamber.settle('beta')
      chamber.deliver('alpha', 'beta', 'NextBallot')
    })
    expect(transcript).toMatchInlineSnapshot(`
beta receives from alpha: BeginBallot 1:alpha: 1 olive-day; quorum alpha gamma; passed up to 0
  beta writes: vote in 1:alpha for 1 olive-day
  beta sends after its sync to alpha: Voted 1:alpha: 1
beta syncs
beta receives from alpha: NextBallot 1:alpha, after 0
  beta sends to alpha: LastVote 1:alpha, for 1 on; passed up to 0; no vote
`)
  })

  test('step 2: a ballot below the promise is refused', () => {
    const chamber = new CoreParliament()
    const transcript = chamber.transcriptOf(() => {
      chamber.quietly(() => {
        for (const name of ['alpha', 'beta']) {
          chamber.elect(name, ['gamma'])
          chamber.settle(name)
        }
        chamber.deliver('beta', 'gamma', 'NextBallot')
        chamber.settle('gamma')
      })
      chamber.deliver('alpha', 'gamma', 'NextBallot')
      chamber.deliver('gamma', 'alpha', 'Refused')
    })
    expect(transcript).toMatchInlineSnapshot(`
gamma receives from alpha: NextBallot 1:alpha, after 0
  gamma sends to alpha: Refused NextBallot 1:alpha: promised 1:beta, and hears it
alpha receives from gamma: Refused NextBallot 1:alpha: promised 1:beta, and hears it
  alpha was refused in ballot 1:alpha by gamma, which had promised the higher ballot 1:beta
  alpha resigns from ballot 1:alpha: another priest is president
  alpha sends to beta gamma: Failed 1:alpha
`)
  })

  test('step 2: an author that is refused by a priest without a president tries a higher ballot, once an election time', () => {
    const chamber = new CoreParliament()
    const transcript = chamber.transcriptOf(() => {
      chamber.quietly(() => {
        chamber.elect('beta', ['gamma'])
        chamber.settle('beta')
        chamber.deliver('beta', 'gamma', 'NextBallot')
        chamber.settle('gamma')
        chamber.crash('beta')
        chamber.elect('alpha', ['gamma'])
        chamber.settle('alpha')
      })
      chamber.deliver('alpha', 'gamma', 'NextBallot')
      chamber.deliver('gamma', 'alpha', 'Refused', { keep: true })
      chamber.deliver('gamma', 'alpha', 'Refused')
      chamber.settle('alpha')
      const higher = { round: 7, by: chamber.priestOf('gamma') }
      const ballot = { round: 2, by: chamber.priestOf('alpha') }
      chamber.forge('gamma', 'alpha', { type: 'Refused', of: 'NextBallot', ballot, promised: higher, hears: false })
      chamber.deliver('gamma', 'alpha', 'Refused')
    })
    expect(transcript).toMatchInlineSnapshot(`
gamma receives from alpha: NextBallot 1:alpha, after 0
  gamma sends to alpha: Refused NextBallot 1:alpha: promised 1:beta
alpha receives from gamma: Refused NextBallot 1:alpha: promised 1:beta
  alpha was refused in ballot 1:alpha by gamma, which had promised the higher ballot 1:beta
  alpha stands for president in ballot 2:alpha
  alpha writes: lastTried 2:alpha
  alpha sends after its sync to itself beta gamma: NextBallot 2:alpha, after 0
alpha receives from gamma: Refused NextBallot 1:alpha: promised 1:beta
alpha syncs
alpha receives from itself: NextBallot 2:alpha, after 0
  alpha writes: nextBal 2:alpha
  alpha sends after its sync to itself: LastVote 2:alpha, for 1 on; passed up to 0; no vote
alpha syncs
alpha receives from itself: LastVote 2:alpha, for 1 on; passed up to 0; no vote
alpha receives from gamma: Refused NextBallot 2:alpha: promised 7:gamma
  alpha was refused in ballot 2:alpha by gamma, which had promised the higher ballot 7:gamma
`)
  })

  test.each([
    ['another ballot than the one in hand', { round: 9 }, { round: 10 }],
    ['no higher ballot', { round: 1 }, { round: 1 }],
  ])('step 2: a refusal that names %s is ignored', (_, of, promised) => {
    const chamber = new CoreParliament()
    chamber.elect('alpha', ['beta'])
    chamber.settle('alpha')
    const ballot = chamber.core('alpha').lastTried
    if (ballot === null) throw new Error('alpha did not stand')
    const refused = { type: 'Refused', of: 'NextBallot', hears: true } as const
    chamber.forge('gamma', 'alpha', { ...refused, ballot: { ...ballot, ...of }, promised: { ...ballot, ...promised } })
    const transcript = chamber.transcriptOf(() => chamber.deliver('gamma', 'alpha', 'Refused'))
    expect(transcript.split('\n').filter((line) => line.startsWith('  '))).toEqual([])
  })

  test('step 3: no ballot begins before a majority has sent LastVotes, and its own counts only after its sync', () => {
    const chamber = new CoreParliament()
    const transcript = chamber.transcriptOf(() => {
      chamber.quietly(() => {
        chamber.elect('alpha', ['beta'])
        chamber.sync('alpha')
        chamber.deliver('alpha', 'beta', 'NextBallot')
        chamber.settle('beta')
      })
      chamber.deliver('beta', 'alpha', 'LastVote')
      expect(chamber.letters('alpha', null, 'BeginBallot')).toEqual([])
      chamber.sync('alpha')
    })
    expect(transcript).toMatchInlineSnapshot(`
alpha receives from beta: LastVote 1:alpha, for 1 on; passed up to 0; no vote
alpha syncs
alpha receives from itself: LastVote 1:alpha, for 1 on; passed up to 0; no vote
  alpha is president in ballot 1:alpha
  alpha writes: begun 1:alpha from 1 by the LastVotes of alpha beta
  alpha writes: vote in 1:alpha for 1 olive-day
  alpha sends to beta gamma: Beat 1 of 1:alpha; passed up to 0
  alpha sends to beta gamma: BeginBallot 1:alpha: 1 olive-day; quorum alpha beta; passed up to 0
  alpha sends after its sync to itself: Voted 1:alpha: 1
`)
  })

  test('step 3: the decree is that of the latest vote in the quorum, or an olive-day if there is none', () => {
    const chamber = new CoreParliament()
    const transcript = chamber.transcriptOf(() => {
      chamber.quietly(() => {
        chamber.install('alpha', ['beta'])
        chamber.petition('alpha', 'x')
        chamber.settle('alpha')
        chamber.deliver('alpha', 'beta', 'BeginBallot')
        chamber.settle('beta')
        chamber.crash('alpha')
        chamber.drop(null, null)
        chamber.elect('gamma', ['beta'])
        chamber.settle('gamma')
        chamber.deliver('gamma', 'beta', 'NextBallot')
        chamber.settle('beta')
      })
      chamber.deliver('beta', 'gamma', 'LastVote')
    })
    expect(transcript).toMatchInlineSnapshot(`
gamma receives from beta: LastVote 1:gamma, for 1 on; passed up to 1; voted in 1:alpha for 2 x
  gamma writes: begun 1:gamma from 2 by the LastVotes of beta gamma
  gamma writes: vote in 1:gamma for 2 x
  gamma sends to alpha beta: BeginBallot 1:gamma: 2 x; quorum beta gamma; passed up to 0
  gamma sends after its sync to itself: Voted 1:gamma: 2
`)
  })

  test('step 4: a vote is in the ledger before Voted is sent', () => {
    const chamber = new CoreParliament()
    const transcript = chamber.transcriptOf(() => {
      chamber.preside('alpha', ['beta'])
      chamber.deliver('alpha', 'beta', 'BeginBallot', { keep: true })
      expect(chamber.letters('beta', 'alpha', 'Voted')).toEqual([])
      chamber.sync('beta')
      chamber.deliver('alpha', 'beta', 'BeginBallot')
      expect(chamber.letters('beta', 'alpha', 'Voted')).toHaveLength(2)
    })
    expect(transcript).toMatchInlineSnapshot(`
beta receives from alpha: BeginBallot 1:alpha: 1 olive-day; quorum alpha beta; passed up to 0
  beta writes: vote in 1:alpha for 1 olive-day
  beta sends after its sync to alpha: Voted 1:alpha: 1
beta syncs
beta receives from alpha: BeginBallot 1:alpha: 1 olive-day; quorum alpha beta; passed up to 0
  beta sends to alpha: Voted 1:alpha: 1
`)
  })

  test('step 4: a priest that has promised a higher ballot does not vote', () => {
    const chamber = new CoreParliament()
    const transcript = chamber.transcriptOf(() => {
      chamber.quietly(() => {
        chamber.preside('alpha', ['beta'])
        chamber.elect('gamma', ['beta'])
        chamber.settle('gamma')
        chamber.deliver('gamma', 'beta', 'NextBallot')
        chamber.settle('beta')
      })
      chamber.deliver('alpha', 'beta', 'BeginBallot')
      chamber.deliver('beta', 'alpha', 'Refused')
    })
    expect(transcript).toMatchInlineSnapshot(`
beta receives from alpha: BeginBallot 1:alpha: 1 olive-day; quorum alpha beta; passed up to 0
  beta sends to alpha: Refused BeginBallot 1:alpha: promised 1:gamma, and hears it
alpha receives from beta: Refused BeginBallot 1:alpha: promised 1:gamma, and hears it
  alpha was refused in ballot 1:alpha by beta, which had promised the higher ballot 1:gamma
  alpha resigns from ballot 1:alpha: another priest is president
  alpha sends to beta gamma: Failed 1:alpha
`)
  })

  test('step 4: a priest does not vote for a number that it knows to have passed', () => {
    const chamber = new CoreParliament({ priests: 5 })
    const transcript = chamber.transcriptOf(() => {
      chamber.quietly(() => {
        chamber.preside('alpha', ['beta', 'gamma'])
        chamber.vote('alpha', 'beta', 'delta')
        chamber.petition('alpha', 'x')
        chamber.settle('alpha')
        chamber.preside('beta', ['gamma', 'epsilon'])
        chamber.vote('beta', 'gamma', 'epsilon')
        chamber.petition('beta', 'y')
        chamber.settle('beta')
        chamber.vote('beta', 'gamma', 'epsilon')
        chamber.forge('beta', 'delta', { type: 'Page', from: 2, decrees: [decreeOf('y')], passedTo: 2 })
        chamber.deliver('beta', 'delta', 'Page')
        chamber.settle('delta')
      })
      chamber.deliver('alpha', 'delta', 'BeginBallot')
    })
    expect(transcript).toMatchInlineSnapshot(`
delta receives from alpha: BeginBallot 1:alpha: 2 x; quorum alpha beta gamma; passed up to 1
  delta has caught up: it has all decrees up to 2
  delta carries out 1 olive-day
  delta carries out 2 y
`)
  })

  test('step 5: a decree has passed once a majority has voted, and the president counts its own vote only after its sync', () => {
    const chamber = new CoreParliament()
    const transcript = chamber.transcriptOf(() => {
      chamber.quietly(() => {
        chamber.elect('alpha', ['beta'])
        chamber.settle('alpha')
        chamber.deliver('alpha', 'beta', 'NextBallot')
        chamber.settle('beta')
        chamber.deliver('beta', 'alpha', 'LastVote')
        chamber.deliver('alpha', 'beta', 'BeginBallot')
        chamber.settle('beta')
      })
      chamber.deliver('beta', 'alpha', 'Voted')
      expect(chamber.core('alpha').passedTo).toBe(0)
      chamber.sync('alpha')
    })
    expect(transcript).toMatchInlineSnapshot(`
alpha receives from beta: Voted 1:alpha: 1
alpha syncs
alpha receives from itself: Voted 1:alpha: 1
  alpha carries out 1 olive-day
`)
  })

  test("step 5: a decree that passed by the votes of others is not carried out before the priest's own ledger holds it", () => {
    const chamber = new CoreParliament()
    const transcript = chamber.transcriptOf(() => {
      chamber.quietly(() => {
        chamber.elect('alpha', ['beta'])
        chamber.settle('alpha')
        for (const name of ['beta', 'gamma']) {
          chamber.deliver('alpha', name, 'NextBallot')
          chamber.settle(name)
        }
        chamber.deliver('beta', 'alpha', 'LastVote')
        for (const name of ['beta', 'gamma']) {
          chamber.deliver('alpha', name, 'BeginBallot')
          chamber.settle(name)
        }
        chamber.deliver('beta', 'alpha', 'Voted')
      })
      chamber.deliver('gamma', 'alpha', 'Voted')
      expect([chamber.core('alpha').passedTo, chamber.core('alpha').heldTo]).toEqual([1, 0])
      chamber.sync('alpha')
    })
    expect(transcript).toMatchInlineSnapshot(`
alpha receives from gamma: Voted 1:alpha: 1
alpha syncs
  alpha carries out 1 olive-day
alpha receives from itself: Voted 1:alpha: 1
`)
  })

  test('step 6: the others take the decree that they voted for as passed when they hear of the success', () => {
    const chamber = new CoreParliament()
    const transcript = chamber.transcriptOf(() => {
      chamber.quietly(() => {
        chamber.install('alpha', ['beta'])
        chamber.wait(10)
      })
      chamber.tick('alpha')
      chamber.deliver('alpha', 'beta', 'Success')
      chamber.wait(50)
      chamber.tick('beta')
    })
    expect(transcript).toMatchInlineSnapshot(`
alpha's clock ticks
  alpha sends to beta gamma: Success 1:alpha: passed up to 1
beta receives from alpha: Success 1:alpha: passed up to 1
  beta carries out 1 olive-day
50 ms go by
beta's clock ticks
  beta writes: passed up to 1
`)
  })
})
