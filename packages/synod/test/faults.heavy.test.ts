import { chanceOf } from '../../../testing/chance.ts'
import { decreeOf } from '../../../testing/synod/transcript.ts'
import { applyRecord, emptyDurableState, type LedgerRecord, type Message, TIMING } from '../src/index.ts'
import { CoreParliament } from './support/core-parliament.ts'

/**
 * Crashes, and lost, late and repeated messages: mistakes that other implementations of consensus protocols have made.
 */

describe('no promise or vote is answered before the ledger holds it', () => {
  test('a promise that was not synced was never answered, so it may be forgotten', () => {
    const chamber = new CoreParliament()
    const transcript = chamber.transcriptOf(() => {
      chamber.quietly(() => {
        chamber.elect('alpha', ['beta'])
        chamber.settle('alpha')
      })
      chamber.deliver('alpha', 'gamma', 'NextBallot')
      chamber.crash('gamma')
      chamber.restart('gamma', { meets: false })
      expect(chamber.letters('gamma', 'alpha', 'LastVote')).toEqual([])
    })
    expect(transcript).toMatchInlineSnapshot(`
gamma receives from alpha: NextBallot 1:alpha, after 0
  gamma writes: nextBal 1:alpha
  gamma sends after its sync to alpha: LastVote 1:alpha, for 1 on; passed up to 0; no vote
gamma stops
gamma comes back: lastTried -, nextBal -, holds up to 0
`)
  })

  test('a vote that was synced and not yet answered survives a restart, and is answered when asked again', () => {
    const chamber = new CoreParliament()
    const transcript = chamber.transcriptOf(() => {
      chamber.quietly(() => chamber.preside('alpha', ['beta']))
      chamber.deliver('alpha', 'beta', 'BeginBallot', { keep: true })
      chamber.crash('beta', { kept: true })
      chamber.restart('beta')
      chamber.deliver('alpha', 'beta', 'BeginBallot')
    })
    expect(transcript).toMatchInlineSnapshot(`
beta receives from alpha: BeginBallot 1:alpha: 1 olive-day; quorum alpha beta; passed up to 0
  beta writes: vote in 1:alpha for 1 olive-day
  beta sends after its sync to alpha: Voted 1:alpha: 1
beta stops, and what it wrote last is kept
beta comes back: lastTried -, nextBal 1:alpha, holds up to 0
  beta sends to alpha gamma: Ask 1, holds up to 0
  gamma sends to alpha beta: Ask 2, holds up to 0
beta receives from alpha: BeginBallot 1:alpha: 1 olive-day; quorum alpha beta; passed up to 0
  beta sends to alpha: Voted 1:alpha: 1
`)
  })

  test('promises and votes never fall, however often and in whatever order their records are read', () => {
    const ballot = (round: number) => ({
      round,
      by: { name: new CoreParliament().priestOf('alpha').name, incarnation: 1 },
    })
    const vote = (round: number): LedgerRecord => ({
      type: 'Voted',
      ballot: ballot(round),
      from: 1,
      decrees: [decreeOf(`of ${round}`)],
    })
    const sum = emptyDurableState()
    const records = [vote(1), vote(3), { type: 'NextBal', ballot: ballot(5) } as const, vote(2), vote(1)]
    for (const record of records) applyRecord(sum, record)
    expect(sum.nextBal).toEqual(ballot(5))
    expect(sum.entries.get(1)).toEqual({ ballot: ballot(3), decree: decreeOf('of 3') })
  })
})

test('a president that restarts while it collects LastVotes takes a new ballot, and answers to the old one do not count', () => {
  const chamber = new CoreParliament()
  const transcript = chamber.transcriptOf(() => {
    chamber.quietly(() => {
      chamber.elect('alpha', ['beta'])
      chamber.settle('alpha')
      for (const name of ['beta', 'gamma']) {
        chamber.deliver('alpha', name, 'NextBallot')
        chamber.settle(name)
      }
    })
    chamber.crash('alpha')
    chamber.restart('alpha')
    chamber.elect('alpha', ['beta'])
    chamber.quietly(() => chamber.settle('alpha'))
    chamber.deliver('beta', 'alpha', 'LastVote', { keep: true })
    chamber.deliver('gamma', 'alpha', 'LastVote')
    expect(chamber.core('alpha').presides).toBe(false)
  })
  expect(transcript).toMatchInlineSnapshot(`
alpha stops
alpha comes back: lastTried 1:alpha, nextBal 1:alpha, holds up to 0
  alpha sends to beta gamma: Ask 1, holds up to 0
alpha stands for president in ballot 2:alpha
alpha receives from beta: LastVote 1:alpha, for 1 on; passed up to 0; no vote
alpha receives from gamma: LastVote 1:alpha, for 1 on; passed up to 0; no vote
`)
})

test('a priest that stops between writing lastTried and its own promise does not use the ballot again', () => {
  const chamber = new CoreParliament({ silent: true })
  chamber.elect('alpha', ['beta'])
  chamber.sync('alpha')
  expect(chamber.letters('alpha', 'beta', 'NextBallot')).toHaveLength(1)
  chamber.crash('alpha')
  chamber.restart('alpha', { meets: false })
  expect(chamber.core('alpha').nextBal).toBeNull()
  chamber.elect('alpha', ['beta'])
  expect(chamber.core('alpha').lastTried?.round).toBe(2)
})

describe('answers are counted per priest, and only those to the ballot in hand', () => {
  test('three votes of one priest count as one of five', () => {
    const chamber = new CoreParliament({ priests: 5, silent: true })
    chamber.preside('alpha', ['beta', 'gamma'])
    chamber.deliver('alpha', 'beta', 'BeginBallot')
    chamber.settle('beta')
    for (let i = 0; i < 3; i++) chamber.deliver('beta', 'alpha', 'Voted', { keep: true })
    expect(chamber.core('alpha').passedTo).toBe(0)
    chamber.vote('alpha', 'gamma')
    expect(chamber.core('alpha').passedTo).toBe(1)
  })

  test('three LastVotes of one priest count as one of five', () => {
    const chamber = new CoreParliament({ priests: 5, silent: true })
    chamber.elect('alpha', ['beta', 'gamma'])
    chamber.settle('alpha')
    chamber.deliver('alpha', 'beta', 'NextBallot')
    chamber.settle('beta')
    for (let i = 0; i < 3; i++) chamber.deliver('beta', 'alpha', 'LastVote', { keep: true })
    expect(chamber.core('alpha').presides).toBe(false)
  })

  test('a vote in the previous ballot does not count in this one', () => {
    const chamber = new CoreParliament({ silent: true })
    chamber.preside('alpha', ['beta'])
    chamber.deliver('alpha', 'beta', 'BeginBallot')
    chamber.settle('beta')
    chamber.crash('alpha')
    chamber.restart('alpha')
    chamber.preside('alpha', ['beta'])
    chamber.settle('alpha')
    chamber.deliver('beta', 'alpha', 'Voted')
    expect(chamber.core('alpha').passedTo).toBe(0)
  })

  test('a parliament works when every message arrives three times and in any order', () => {
    const chance = chanceOf(3)
    const chamber = new CoreParliament({ silent: true })
    chamber.preside('alpha', ['beta'])
    chamber.petition('alpha', 'x', 'y')
    for (let i = 0; i < 2_000; i++) {
      const letter = chamber.pool[Math.floor(chance() * chamber.pool.length)]
      if (letter !== undefined) chamber.arrive(letter, chance() < 0.66)
      for (const name of chamber.names) if (chance() < 0.3) chamber.sync(name)
      if (chamber.pool.length > 100) chamber.pool.splice(0, 50)
    }
    expect(chamber.law('alpha')).toEqual(['olive-day', 'x', 'y'])
    chamber.watcher.checkConditions()
  })
})

test('a late proposal of a deposed president does not replace the decree of its successor', () => {
  const chamber = new CoreParliament({ silent: true })
  chamber.install('alpha', ['beta', 'gamma'])
  const x = chamber.petition('alpha', 'x')
  chamber.install('beta', ['gamma'])
  const y = chamber.petition('beta', 'y')
  chamber.vote('beta', 'gamma')
  chamber.vote('alpha', 'gamma')
  expect([chamber.answered.get(y), chamber.answered.has(x)]).toEqual([2, false])
})

test('a vote in a ballot above nextBal raises nextBal, in the ledger too', () => {
  const chamber = new CoreParliament()
  const transcript = chamber.transcriptOf(() => {
    chamber.quietly(() => {
      // alpha's NextBallot to gamma is late; beta presides on the LastVotes of alpha and beta, and gamma votes.
      chamber.elect('alpha', ['beta'])
      chamber.settle('alpha')
      chamber.crash('alpha')
      chamber.restart('alpha', { meets: false })
      chamber.preside('beta', ['alpha'])
    })
    chamber.deliver('beta', 'gamma', 'BeginBallot')
    chamber.settle('gamma')
    chamber.crash('gamma')
    chamber.restart('gamma')
    chamber.deliver('alpha', 'gamma', 'NextBallot')
  })
  expect(transcript).toMatchInlineSnapshot(`
gamma receives from beta: BeginBallot 1:beta: 1 olive-day; quorum alpha beta; passed up to 0
  gamma writes: vote in 1:beta for 1 olive-day
  gamma sends after its sync to beta: Voted 1:beta: 1
gamma syncs
gamma stops
gamma comes back: lastTried -, nextBal 1:beta, holds up to 0
  gamma sends to alpha beta: Ask 1, holds up to 0
gamma receives from alpha: NextBallot 1:alpha, after 0
  gamma sends to alpha: Refused NextBallot 1:alpha: promised 1:beta
`)
})

test('a decree does not pass because a majority voted for it in different ballots (figure 8 of the Raft paper)', () => {
  const chamber = new CoreParliament({ priests: 5, silent: true })
  // (a) x is voted for by alpha and beta. (b) y is voted for by epsilon alone.
  chamber.preside('alpha', ['beta', 'gamma'])
  chamber.deliver('alpha', 'beta', 'BeginBallot')
  chamber.settle('beta')
  chamber.vote('alpha', 'gamma', 'delta')
  chamber.petition('alpha', 'x')
  chamber.settle('alpha')
  chamber.deliver('alpha', 'beta', 'BeginBallot')
  chamber.settle('beta')
  chamber.crash('alpha')
  chamber.drop(null, null)
  chamber.preside('epsilon', ['gamma', 'delta'])
  chamber.vote('epsilon', 'gamma', 'delta')
  chamber.petition('epsilon', 'y')
  chamber.settle('epsilon')
  chamber.crash('epsilon')
  chamber.drop(null, null)
  // (c) alpha presides again and proposes x; gamma votes for it. alpha, beta and gamma hold x, in two ballots.
  chamber.restart('alpha')
  chamber.preside('alpha', ['beta', 'gamma'])
  chamber.deliverAll('alpha', 'gamma', 'BeginBallot')
  chamber.settle('gamma')
  chamber.deliverAll('gamma', 'alpha', 'Voted')
  chamber.settle('alpha')
  expect(chamber.watcher.ballotsOf(2)).toEqual([
    '1:alpha x by alpha beta gamma, voted: alpha beta',
    '1:epsilon y by delta epsilon gamma, voted: epsilon',
    '2:alpha x by alpha beta gamma, voted: alpha gamma',
  ])
  expect(chamber.core('alpha').passedTo).toBe(1)
  // (d) epsilon presides again: the latest vote that its quorum gave is its own.
  chamber.crash('alpha')
  chamber.drop(null, null)
  chamber.restart('epsilon')
  chamber.preside('epsilon', ['beta', 'delta'])
  chamber.vote('epsilon', 'beta', 'delta')
  expect(chamber.watcher.ballotsOf(2).at(-1)).toBe('2:epsilon y by beta delta epsilon, voted: beta delta epsilon')
  expect(chamber.law('epsilon')).toEqual(['olive-day', 'y'])
  chamber.watcher.checkConditions()
})

/**
 * A parliament that goes through an election, petitions, a president that leaves, a priest that is cut off and comes
 * back, and a higher promise left over from isolation.
 */
function eventfulLife(loses: (message: Message) => boolean): CoreParliament {
  const chance = chanceOf(29)
  const chamber = new CoreParliament({ timing: TIMING, silent: true, loses })
  const presides = () => chamber.presidents().length === 1
  const petition = (text: string) => {
    const [president] = chamber.presidents()
    if (president === undefined) throw new Error('nobody presides')
    const tag = chamber.petition(president, text)
    if (!chamber.live(10_000, chance, () => chamber.answered.has(tag) || chamber.failed.has(tag)))
      throw new Error(`${text} does not pass`)
  }
  if (!chamber.live(10_000, chance, presides)) throw new Error('nobody presides at first')
  petition('a')
  const [first] = chamber.presidents()
  const away = chamber.names.find((name) => name !== first) ?? 'alpha'
  for (const name of chamber.names) if (name !== away) chamber.cut(away, name)
  petition('b')
  chamber.live(2_000, chance)
  petition('c')
  chamber.heal()
  chamber.live(2_000, chance)
  const stray = {
    round: 50,
    by: chamber.priestOf(chamber.names.find((name) => name !== away && name !== first) ?? 'alpha'),
  }
  chamber.forge(stray.by.name, away, { type: 'NextBallot', ballot: stray, after: 0 })
  chamber.live(2_000, chance)
  if (!chamber.live(10_000, chance, presides)) throw new Error('nobody presides after a stray promise')
  petition('d')
  const [second] = chamber.presidents()
  if (second === undefined) throw new Error('nobody presides')
  chamber.leave(second)
  if (!chamber.live(10_000, chance, presides)) throw new Error('nobody presides after the president left')
  petition('e')
  chamber.restart(second)
  const all = () => chamber.names.every((name) => chamber.law(name).includes('e'))
  if (!chamber.live(10_000, chance, all)) throw new Error('not everyone learns')
  chamber.watcher.checkConditions()
  return chamber
}

describe('the loss of exactly one message of each kind does not leave a priest stuck', () => {
  const types: Message['type'][] = [
    'NextBallot',
    'LastVote',
    'BeginBallot',
    'Voted',
    'Success',
    'Refused',
    'Failed',
    'Beat',
    'BeatAnswer',
    'Ask',
    'AskAnswer',
    'Handover',
    'PageWanted',
    'Page',
  ]
  test.each(types)('the first, or the third, %s', (type) => {
    for (const nth of [1, 3]) {
      let seen = 0
      const chamber = eventfulLife((message) => {
        if (message.type !== type) return false
        seen += 1
        return seen === nth
      })
      expect(seen).toBeGreaterThan(0)
      expect(chamber.law('alpha')).toEqual(expect.arrayContaining(['a', 'b', 'c', 'd', 'e']))
    }
  })
})

test('all learn a decree whose Success was lost, even if its president is gone and nothing more is proposed', () => {
  const chamber = new CoreParliament({ timing: TIMING, silent: true })
  chamber.install('alpha', ['beta', 'gamma'])
  chamber.petition('alpha', 'x')
  chamber.vote('alpha', 'beta', 'gamma')
  expect(chamber.law('alpha')).toEqual(['olive-day', 'x'])
  chamber.crash('alpha')
  chamber.drop(null, null)
  const chance = chanceOf(30)
  expect(
    chamber.live(5_000, chance, () => chamber.law('beta').includes('x') && chamber.law('gamma').includes('x')),
  ).toBe(true)
  chamber.restart('alpha')
  expect(chamber.live(5_000, chance, () => chamber.law('alpha').length === chamber.law('beta').length)).toBe(true)
})

test("the law carries out only what the priest's own synced ledger holds, so a crash between passing and writing loses nothing", () => {
  const chamber = new CoreParliament()
  const transcript = chamber.transcriptOf(() => {
    chamber.install('alpha', ['beta', 'gamma'])
    chamber.petition('alpha', 'x')
    for (const name of ['beta', 'gamma']) {
      chamber.deliver('alpha', name, 'BeginBallot')
      chamber.sync(name)
      chamber.deliver(name, 'alpha', 'Voted')
    }
    expect([chamber.core('alpha').passedTo, chamber.core('alpha').heldTo]).toEqual([2, 1])
    expect(chamber.law('alpha')).toEqual(['olive-day'])
    chamber.crash('alpha')
    chamber.restart('alpha')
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
beta syncs
alpha receives from beta: Voted 1:alpha: 2
gamma receives from alpha: BeginBallot 1:alpha: 2 x; quorum alpha beta; passed up to 1
  gamma writes: vote in 1:alpha for 2 x
  gamma writes: passed up to 1
  gamma sends after its sync to alpha: Voted 1:alpha: 2
  gamma carries out 1 olive-day
gamma syncs
alpha receives from gamma: Voted 1:alpha: 2
alpha stops
alpha comes back: lastTried 1:alpha, nextBal 1:alpha, holds up to 0
  alpha sends to beta gamma: Ask 1, holds up to 0
`)
  expect(chamber.law('alpha')).toEqual([])
  chamber.live(5_000, chanceOf(31), () => chamber.law('alpha').includes('x'))
  expect(chamber.law('alpha')).toContain('x')
})
