import { readmission } from '../../../../testing/synod/roll-law.ts'
import { decreeOf } from '../../../../testing/synod/transcript.ts'
import { birthOf, emptyDurableState, LegislatorCore, nameOf } from '../../src/index.ts'
import { CoreParliament } from '../support/core-parliament.ts'
import { presidedOver } from '../support/scenarios.ts'

/**
 * What a president may announce as passed, and what those that hear it may take as passed.
 */

describe('a president that learns of another decree than it proposed sends nothing more in its ballot', () => {
  test('of three priests: it has resigned already, because it promised a higher ballot', () => {
    const chamber = new CoreParliament()
    const transcript = chamber.transcriptOf(() => {
      // alpha begins ballot 1 with the LastVotes of alpha and beta, and proposes for decree 1; BeginBallot is on its
      // way to gamma.
      chamber.preside('alpha', ['beta'])
      chamber.drop('alpha', 'beta')
      // beta begins ballot 2 with the LastVotes of alpha and beta: free.
      chamber.elect('beta', ['alpha'])
      chamber.settle('beta')
      chamber.deliver('beta', 'alpha', 'NextBallot')
      chamber.settle('alpha')
      chamber.deliver('alpha', 'beta', 'LastVote')
      // BeginBallot of ballot 1 reaches gamma, which votes in it. alpha sends nothing more in it.
      chamber.deliver('alpha', 'gamma', 'BeginBallot')
      chamber.settle('gamma')
      chamber.deliver('gamma', 'alpha', 'Voted')
      chamber.wait(50)
      chamber.tick('alpha')
    })
    expect(transcript).toMatchInlineSnapshot(`
beta stands for president in ballot 2:beta
beta syncs
beta receives from itself: NextBallot 2:beta, after 0
  beta writes: nextBal 2:beta
  beta sends after its sync to itself: LastVote 2:beta, for 1 on; passed up to 0; no vote
beta syncs
beta receives from itself: LastVote 2:beta, for 1 on; passed up to 0; no vote
alpha receives from beta: NextBallot 2:beta, after 0
  alpha resigns from ballot 1:alpha: it promised a higher ballot
  alpha writes: nextBal 2:beta
  alpha sends to beta gamma: Failed 1:alpha
  alpha sends after its sync to beta: LastVote 2:beta, for 1 on; passed up to 0; voted in 1:alpha for 1 olive-day
alpha syncs
beta receives from alpha: LastVote 2:beta, for 1 on; passed up to 0; voted in 1:alpha for 1 olive-day
  beta is president in ballot 2:beta
  beta writes: begun 2:beta from 1 by the LastVotes of alpha beta
  beta writes: vote in 2:beta for 1 olive-day
  beta sends to alpha gamma: BeginBallot 2:beta: 1 olive-day; quorum alpha beta; passed up to 0
  beta sends to alpha gamma: Beat 1 of 2:beta; passed up to 0
  beta sends after its sync to itself: Voted 2:beta: 1
gamma receives from alpha: BeginBallot 1:alpha: 1 olive-day; quorum alpha beta; passed up to 0
  gamma writes: vote in 1:alpha for 1 olive-day
  gamma sends after its sync to alpha: Voted 1:alpha: 1
gamma syncs
alpha receives from gamma: Voted 1:alpha: 1
50 ms go by
`)
  })

  test('of five priests: it learns from a page what passed instead, and resigns', () => {
    const chamber = new CoreParliament({ priests: 5 })
    const transcript = chamber.transcriptOf(() => {
      chamber.quietly(() => {
        // alpha begins ballot 1 with the LastVotes of alpha, beta and gamma, and proposes x as 2 before
        // anyone hears of it.
        chamber.preside('alpha', ['beta', 'gamma'])
        chamber.vote('alpha', 'beta', 'delta')
        chamber.petition('alpha', 'x')
        chamber.settle('alpha')
        // beta begins ballot 2 with the LastVotes of beta, gamma and epsilon: 2 is free, y is proposed and passed.
        chamber.preside('beta', ['gamma', 'epsilon'])
        chamber.vote('beta', 'gamma', 'epsilon')
        chamber.petition('beta', 'y')
        chamber.settle('beta')
        chamber.vote('beta', 'gamma', 'epsilon')
        chamber.wait(50)
        chamber.tick('beta')
      })
      expect(chamber.law('beta')).toEqual(['olive-day', 'y'])
      chamber.deliver('beta', 'alpha', 'Beat', { nth: 1 })
      chamber.deliver('alpha', 'beta', 'PageWanted')
      chamber.settle('beta')
      chamber.deliver('beta', 'alpha', 'Page')
      // delta receives only now what ballot 1 proposed, and votes for it. alpha announces nothing more as passed.
      chamber.deliver('alpha', 'delta', 'BeginBallot')
      chamber.settle('delta')
      chamber.wait(60)
      chamber.settle('alpha')
      chamber.tick('alpha')
    })
    expect(transcript).toMatchInlineSnapshot(`
alpha receives from beta: Beat 2 of 2:beta; passed up to 2
  alpha sends to beta: BeatAnswer 2 of 2:beta, holds up to 1
  alpha sends to gamma delta epsilon: BeatAnswer 0 of 2:beta, holds up to 1
  alpha sends to beta: PageWanted after 1
beta receives from alpha: PageWanted after 1
beta syncs
  beta gives alpha from its ledger: 2 y
alpha receives from beta: Page: 2 y; passed up to 2
  alpha resigns from ballot 1:alpha: another decree passed than it had proposed
  alpha writes: learnt 2 y
  alpha writes: passed up to 2
  alpha sends to beta gamma delta epsilon: Failed 1:alpha
  x is abandoned
delta receives from alpha: BeginBallot 1:alpha: 2 x; quorum alpha beta gamma; passed up to 1
  delta writes: vote in 1:alpha for 2 x
  delta writes: passed up to 1
  delta sends after its sync to alpha: Voted 1:alpha: 2
  delta carries out 1 olive-day
delta syncs
60 ms go by
alpha syncs
  alpha has caught up: it has all decrees up to 2
  alpha carries out 2 y
`)
  })

  test('no follower applies its losing proposal, although the vote for it comes late', () => {
    const chamber = new CoreParliament({ priests: 5, silent: true })
    chamber.install('alpha', ['beta', 'gamma', 'delta'])
    for (const name of ['gamma', 'delta']) chamber.deliverAll('alpha', name, 'Beat')
    chamber.petition('alpha', 'x')
    chamber.settle('alpha')
    chamber.install('beta', ['gamma', 'epsilon'])
    chamber.petition('beta', 'y')
    chamber.vote('beta', 'gamma', 'epsilon')
    // Late answers to its heartbeat let alpha believe that it still has a majority.
    for (const name of ['gamma', 'delta']) chamber.deliverAll(name, 'alpha', 'BeatAnswer')
    // Alpha fetches y. A further proposal would tell delta, which votes for x, that decree 2 has passed.
    chamber.forge('beta', 'alpha', { type: 'Page', from: 2, decrees: [decreeOf('y')], passedTo: 2 })
    chamber.deliver('beta', 'alpha', 'Page')
    expect([chamber.law('beta'), chamber.core('alpha').passedTo]).toEqual([['olive-day', 'y'], 2])
    chamber.petition('alpha', 'z')
    chamber.deliverAll('alpha', 'delta', 'BeginBallot')
    chamber.settle('delta')
    expect(chamber.law('delta')).toEqual(['olive-day'])
  })

  test('it resigns too if the losing decree is one that it has taken over', () => {
    const chamber = new CoreParliament({ priests: 5, silent: true })
    chamber.install('gamma', ['alpha', 'beta', 'delta', 'epsilon'])
    chamber.settleAll()
    chamber.petition('gamma', 'x')
    chamber.settle('gamma')
    chamber.drop('gamma', null)
    chamber.wait(4 * chamber.timing.electionMs)
    chamber.preside('alpha', ['gamma', 'delta'])
    chamber.settle('alpha')
    // Beta's majority has no vote for x, so it passes its olive-day as decree 2.
    chamber.install('beta', ['delta', 'epsilon'])
    chamber.forge('beta', 'alpha', { type: 'Page', from: 2, decrees: [new Uint8Array()], passedTo: 2 })
    chamber.deliver('beta', 'alpha', 'Page')
    expect([chamber.law('beta'), chamber.core('alpha').passedTo]).toEqual([['olive-day', 'olive-day'], 2])
    expect(chamber.core('alpha').presides).toBe(false)
    chamber.deliverAll('alpha', 'gamma', 'BeginBallot')
    chamber.settle('gamma')
    expect(chamber.law('gamma')).not.toContain('x')
  })

  test('it also resigns when it learns of a decree above all that it has proposed', () => {
    const chamber = new CoreParliament({ priests: 5 })
    const transcript = chamber.transcriptOf(() => {
      chamber.quietly(() => {
        chamber.preside('alpha', ['beta', 'gamma'])
        chamber.vote('alpha', 'beta', 'delta')
        chamber.drop('alpha', 'beta')
        chamber.preside('beta', ['gamma', 'epsilon'])
        chamber.vote('beta', 'gamma', 'epsilon')
        chamber.petition('beta', 'y')
        chamber.settle('beta')
        chamber.vote('beta', 'gamma', 'epsilon')
        chamber.wait(50)
        chamber.tick('beta')
      })
      chamber.deliver('beta', 'alpha', 'Beat', { nth: 1 })
      chamber.settle('alpha')
      chamber.deliver('alpha', 'beta', 'PageWanted')
      chamber.settle('beta')
      chamber.deliver('beta', 'alpha', 'Page')
      chamber.settle('alpha')
      chamber.petition('alpha', 'x')
      expect(chamber.letters('alpha', 'delta', 'BeginBallot')).toEqual([])
    })
    expect(transcript).toMatchInlineSnapshot(`
alpha receives from beta: Beat 2 of 2:beta; passed up to 2
  alpha writes: passed up to 1
  alpha sends to beta: BeatAnswer 2 of 2:beta, holds up to 1
  alpha sends to gamma delta epsilon: BeatAnswer 0 of 2:beta, holds up to 1
  alpha sends to beta: PageWanted after 1
alpha syncs
beta receives from alpha: PageWanted after 1
beta syncs
  beta gives alpha from its ledger: 2 y
alpha receives from beta: Page: 2 y; passed up to 2
  alpha resigns from ballot 1:alpha: another priest is president
  alpha writes: learnt 2 y
  alpha writes: passed up to 2
  alpha sends to beta gamma delta epsilon: Failed 1:alpha
alpha syncs
  alpha has caught up: it has all decrees up to 2
  alpha carries out 2 y
alpha is asked for x
  x is unproposed
`)
  })
})

test('"passed up to n" holds only for votes in the ballot that says so', () => {
  const chamber = new CoreParliament()
  const transcript = chamber.transcriptOf(() => {
    chamber.quietly(() => {
      chamber.preside('alpha', ['beta'])
      chamber.vote('alpha', 'beta', 'gamma')
    })
    chamber.petition('alpha', 'x')
    chamber.deliver('alpha', 'gamma', 'BeginBallot')
    chamber.settle('gamma')
    chamber.quietly(() => {
      chamber.crash('alpha')
      chamber.restart('alpha')
      chamber.drop(null, null)
      chamber.preside('beta', ['alpha'])
      chamber.vote('beta', 'alpha')
      chamber.drop('beta', 'gamma')
    })
    chamber.petition('beta', 'y')
    chamber.settle('beta')
    chamber.drop('beta', 'gamma')
    chamber.vote('beta', 'alpha')
    chamber.wait(10)
    chamber.tick('beta')
    chamber.deliver('beta', 'gamma', 'Success')
    expect(chamber.law('gamma')).toEqual(['olive-day'])
  })
  expect(transcript).toMatchInlineSnapshot(`
alpha is asked for x
  x is proposed as decree 2
  alpha writes: vote in 1:alpha for 2 x
  alpha writes: passed up to 1
  alpha sends to beta gamma: BeginBallot 1:alpha: 2 x; quorum alpha beta; passed up to 1
  alpha sends after its sync to itself: Voted 1:alpha: 2
gamma receives from alpha: BeginBallot 1:alpha: 2 x; quorum alpha beta; passed up to 1
  gamma writes: vote in 1:alpha for 2 x
  gamma writes: passed up to 1
  gamma sends after its sync to alpha: Voted 1:alpha: 2
  gamma carries out 1 olive-day
gamma syncs
beta is asked for y
  y is proposed as decree 2
  beta writes: vote in 2:beta for 2 y
  beta writes: passed up to 1
  beta sends to alpha gamma: BeginBallot 2:beta: 2 y; quorum alpha beta; passed up to 1
  beta sends after its sync to itself: Voted 2:beta: 2
beta syncs
beta receives from itself: Voted 2:beta: 2
alpha receives from beta: BeginBallot 2:beta: 2 y; quorum alpha beta; passed up to 1
  alpha writes: vote in 2:beta for 2 y
  alpha writes: passed up to 1
  alpha sends after its sync to beta: Voted 2:beta: 2
  alpha carries out 1 olive-day
alpha syncs
beta receives from alpha: Voted 2:beta: 2
  beta carries out 2 y
10 ms go by
beta's clock ticks
  beta sends to alpha gamma: Success 2:beta: passed up to 2
gamma receives from beta: Success 2:beta: passed up to 2
  gamma sends to alpha: PageWanted after 1
`)
})

test('"passed up to n" may arrive before the BeginBallot that it speaks of, and does not speak of other ballots', () => {
  const chamber = new CoreParliament({ priests: 5 })
  chamber.quietly(() => {
    chamber.preside('alpha', ['beta', 'gamma'])
    chamber.vote('alpha', 'beta', 'gamma', 'delta')
    chamber.petition('alpha', 'x')
    chamber.settle('alpha')
    chamber.preside('beta', ['gamma', 'epsilon'])
    chamber.vote('beta', 'gamma', 'epsilon')
    chamber.petition('beta', 'y')
    chamber.settle('beta')
    chamber.vote('beta', 'gamma', 'epsilon')
    chamber.wait(10)
    chamber.tick('beta')
  })
  const transcript = chamber.transcriptOf(() => {
    // delta has not promised ballot 2. It hears that decree 2 has passed in it, and only then receives both decrees
    // that were proposed as 2.
    chamber.deliver('beta', 'delta', 'Success')
    chamber.deliver('alpha', 'delta', 'BeginBallot')
    chamber.settle('delta')
    chamber.deliver('beta', 'delta', 'BeginBallot', { nth: 1 })
    chamber.settle('delta')
  })
  expect(transcript).toMatchInlineSnapshot(`
delta receives from beta: Success 2:beta: passed up to 2
  delta sends to alpha: PageWanted after 0
delta receives from alpha: BeginBallot 1:alpha: 2 x; quorum alpha beta gamma; passed up to 1
  delta writes: vote in 1:alpha for 2 x
  delta writes: passed up to 1
  delta sends after its sync to alpha: Voted 1:alpha: 2
  delta carries out 1 olive-day
delta syncs
delta receives from beta: BeginBallot 2:beta: 2 y; quorum beta gamma epsilon; passed up to 1
  delta writes: vote in 2:beta for 2 y
  delta sends after its sync to beta: Voted 2:beta: 2
delta syncs
  delta has caught up: it has all decrees up to 2
  delta carries out 2 y
`)
})

test('a decree that a priest learns above a gap while it tries a ballot is never proposed again as another one', () => {
  const chamber = new CoreParliament()
  chamber.quietly(() => {
    chamber.elect('gamma', ['beta'])
    chamber.settle('gamma')
    chamber.deliver('gamma', 'beta', 'NextBallot')
    chamber.settle('beta')
    // A page that was asked for before a restart, when more was known to have passed.
    chamber.forge('alpha', 'gamma', { type: 'Page', from: 3, decrees: [decreeOf('z')], passedTo: 3 })
  })
  const transcript = chamber.transcriptOf(() => {
    chamber.deliver('alpha', 'gamma', 'Page')
    chamber.deliver('beta', 'gamma', 'LastVote')
    chamber.petition('gamma', 'x')
  })
  expect(transcript).toMatchInlineSnapshot(`
gamma receives from alpha: Page: 3 z; passed up to 3
  gamma writes: learnt 3 z
  gamma sends to alpha: PageWanted after 0
gamma receives from beta: LastVote 1:gamma, for 1 on; passed up to 0; no vote
  gamma is president in ballot 1:gamma
  gamma writes: begun 1:gamma from 1 by the LastVotes of beta gamma
  gamma writes: vote in 1:gamma for 1-2 olive-day, olive-day
  gamma sends to alpha beta: BeginBallot 1:gamma: 1-2 olive-day, olive-day; quorum beta gamma; passed up to 0
  gamma sends to alpha beta: Beat 1 of 1:gamma; passed up to 0
  gamma sends after its sync to itself: Voted 1:gamma: 1-2
gamma is asked for x
  x is proposed as decree 4
  gamma writes: vote in 1:gamma for 4 x
  gamma sends to alpha beta: BeginBallot 1:gamma: 4 x; quorum beta gamma; passed up to 0
  gamma sends after its sync to itself: Voted 1:gamma: 4
`)
})

const DECREES = 12

test('a priest that is behind and hears no president asks the giver of the last page for the next one', () => {
  const chamber = presidedOver()
  const before = chamber.core('gamma').heldTo
  for (let n = 0; n < DECREES; n++) {
    chamber.petition('alpha', `${n}`)
    chamber.drop('alpha', 'gamma')
    chamber.vote('alpha', 'beta')
  }
  const decrees = chamber.ledger('alpha').flatMap((record) => (record.type === 'Voted' ? record.decrees : []))
  const passedTo = chamber.core('alpha').heldTo
  chamber.crash('beta')
  chamber.wait(5_000)
  const asked = (name: string) => chamber.letters('gamma', name, 'PageWanted').length
  for (const [place, decree] of decrees.slice(-DECREES).entries()) {
    chamber.forge('alpha', 'gamma', { type: 'Page', from: before + 1 + place, decrees: [decree], passedTo })
    chamber.deliver('alpha', 'gamma', 'Page')
    chamber.settle('gamma')
    if (place === 0) {
      chamber.tick('gamma')
      chamber.drop('gamma', null)
    }
  }
  expect({ alpha: asked('alpha'), beta: asked('beta') }).toEqual({ alpha: DECREES - 2, beta: 0 })
})

test('a page that was asked for over a lost connection is asked for again at once', () => {
  const chamber = presidedOver()
  const decrees = ['x', 'y', 'z']
  for (const text of decrees) {
    chamber.petition('alpha', text)
    chamber.drop('alpha', 'gamma')
    chamber.vote('alpha', 'beta')
  }
  chamber.cut('beta', 'gamma')
  const asked = () => chamber.letters('gamma', 'alpha', 'PageWanted').length
  const hears = () => {
    chamber.wait(chamber.timing.beatMs)
    chamber.tick('alpha')
    chamber.deliverAll('alpha', 'gamma', 'Beat')
  }
  hears()
  expect(asked()).toBe(1)
  chamber.drop('gamma', null)
  hears()
  expect(asked()).toBe(0)
  chamber.meet('gamma', 'alpha')
  expect(asked()).toBe(1)
})

/** Alpha presides, and gamma lacks its last decree. */
function withoutLastDecree(): CoreParliament {
  const chamber = presidedOver()
  chamber.petition('alpha', 'x')
  chamber.drop('alpha', 'gamma')
  chamber.vote('alpha', 'beta')
  return chamber
}

/** Gamma hears alpha's heartbeats for so long, and no page comes. */
function hear(chamber: CoreParliament, forMs: number): void {
  for (let ms = 0; ms < forMs; ms += chamber.timing.beatMs) {
    chamber.wait(chamber.timing.beatMs)
    chamber.tick('alpha')
    chamber.deliverAll('alpha', 'gamma', 'Beat')
    chamber.deliverAll('gamma', 'alpha', 'BeatAnswer')
  }
}

test('a page is not asked for again while a long frame arrives from its giver, but once that has stopped', () => {
  const chamber = withoutLastDecree()
  const began = chamber.now
  chamber.transit = () => ({ frameBeganAt: began, arrivedAt: Math.min(chamber.now, began + 4_000) })
  const pass = (ms: number) => {
    for (let left = ms; left > 0; left -= 200) {
      hear(chamber, 200)
      chamber.tick('gamma')
    }
  }
  pass(4_000)
  expect(chamber.letters('gamma', null, 'PageWanted')).toHaveLength(1)
  pass(1_400)
  expect(chamber.letters('gamma', null, 'PageWanted')).toHaveLength(2)
})

test('a priest that does not have the page is not waited for', () => {
  const chamber = withoutLastDecree()
  hear(chamber, 200)
  const asked = () => chamber.letters('gamma', null, 'PageWanted').length
  expect(asked()).toBe(1)
  chamber.forge('alpha', 'gamma', { type: 'Page', from: 2, decrees: [], passedTo: 2 })
  chamber.deliver('alpha', 'gamma', 'Page')
  hear(chamber, chamber.timing.pageMs)
  expect(asked()).toBe(2)
})

test('a president that has cut the decrees is not asked again, however few have passed since', () => {
  const chamber = withoutLastDecree()
  chamber.petition('alpha', 'y')
  chamber.drop('alpha', 'gamma')
  chamber.vote('alpha', 'beta')
  hear(chamber, 200)
  chamber.forge('alpha', 'gamma', { type: 'Page', from: 2, decrees: [], passedTo: 3 })
  chamber.deliver('alpha', 'gamma', 'Page')
  chamber.drop('gamma', null)
  chamber.forge('beta', 'gamma', { type: 'Page', from: 2, decrees: [decreeOf('x')], passedTo: 3 })
  chamber.deliver('beta', 'gamma', 'Page')
  expect(['alpha', 'beta'].map((name) => chamber.letters('gamma', name, 'PageWanted').length)).toEqual([0, 1])
})

test('while a page does not come, nobody is asked who cannot be reached', () => {
  const chamber = withoutLastDecree()
  chamber.crash('beta')
  chamber.miss('beta')
  hear(chamber, 4_000)
  expect(chamber.letters('gamma', 'alpha', 'PageWanted')).toHaveLength(7)
})

const seat = (name: string, digit: string) => ({
  name: nameOf(name),
  incarnation: 1,
  birth: birthOf(digit.repeat(16)),
  weight: 1,
})
const roll = [seat('alpha', 'a'), seat('beta', 'b'), seat('gamma', 'c')] as const

test('"passed up to" the largest safe integer does not block a priest, which asks for what it lacks', () => {
  const core = new LegislatorCore({
    me: roll[0],
    founding: {
      parliament: '0'.repeat(32),
      roll: [...roll],
      alpha: 4_096,
      law: { name: 'key-value', version: 1 },
      format: 1,
    },
    durableState: emptyDurableState(),
    doubted: null,
    batch: 0,
    lawAt: 0,
    rolls: [],
    encodeReadmission: readmission,
    now: 0,
  })
  const ballot = { round: 1, by: roll[1] }
  const effects = core.step(
    { type: 'Received', from: roll[1], message: { type: 'Success', ballot, upTo: Number.MAX_SAFE_INTEGER } },
    1,
  )
  expect(core.passedTo).toBe(0)
  expect(effects.now.map(({ message }) => message.type)).toContain('PageWanted')
})
