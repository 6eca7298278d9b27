import { chanceOf } from '../../../../testing/chance.ts'
import { decreeOf } from '../../../../testing/synod/transcript.ts'
import { nameOf, noEffects, TIMING } from '../../src/index.ts'
import { CoreParliament } from '../support/core-parliament.ts'
import { living, pass, presided, presidentOf, rounds } from '../support/scenarios.ts'

describe('section 3.3.1: picking a president', () => {
  test('when all are connected and none hears a president, the last by name of those that hold most stands at once', () => {
    const chamber = living(3)
    const began = chamber.now
    expect(chamber.live(2_000, chanceOf(1), presided(chamber))).toBe(true)
    expect(presidentOf(chamber)).toBe('gamma')
    expect(chamber.now - began).toBeLessThan(TIMING.electionMs / 2)
    expect(rounds(chamber)).toBe(1)
    expect(chamber.names.map((name) => chamber.core(name).lastTried)).toEqual([null, null, expect.anything()])
  })

  test('with round trips longer than a beat, answers to an earlier question count', () => {
    const chamber = new CoreParliament({ silent: true })
    const answer = { type: 'AskAnswer', role: 'legislator', hears: null, promised: null, heldTo: 0 } as const
    const isStanding = () => chamber.core('gamma').lastTried !== null
    let round = 0
    for (let beats = 0; beats < 40 && !isStanding(); beats++) {
      chamber.wait(TIMING.beatMs)
      chamber.tick('gamma')
      // alpha's answer takes three beats, and beta does not answer.
      if (chamber.letters('gamma', 'alpha', 'Ask').length > 0) round += 1
      chamber.drop(null, null)
      if (round <= 3) continue
      chamber.forge('alpha', 'gamma', { ...answer, round: round - 3 })
      chamber.deliver('alpha', 'gamma', 'AskAnswer')
      chamber.settle('gamma')
    }
    expect(isStanding()).toBe(true)
  })

  test.each([
    'beta>gamma beta>delta beta>epsilon delta>gamma epsilon>gamma epsilon>delta',
    'gamma>beta gamma>delta delta>epsilon epsilon>beta epsilon>gamma',
  ])('with links that work in one direction only, %s, a priest with a majority in both directions presides', (cuts) => {
    const chamber = living(5)
    const chance = chanceOf(3)
    expect(chamber.live(2_000, chance, presided(chamber))).toBe(true)
    for (const link of cuts.split(' ')) {
      const [from = '', to = ''] = link.split('>')
      chamber.cut(from, to, true)
    }
    chamber.live(3_000, chance)
    for (let second = 0; second < 10; second++) {
      const before = chamber.core('alpha').passedTo
      for (const name of chamber.presidents()) chamber.petition(name, `x${second}`)
      chamber.live(1_000, chance)
      expect(chamber.core('alpha').passedTo).toBeGreaterThan(before)
    }
  })

  test('a priest that has promised a ballot waits while its author makes progress', () => {
    const chamber = new CoreParliament({ silent: true })
    chamber.preside('alpha', ['beta', 'gamma'])
    chamber.drop('gamma', null, 'Ask')
    for (let times = 0; times < 5; times++) {
      chamber.wait(TIMING.electionMs / 2)
      chamber.deliver('alpha', 'gamma', 'BeginBallot', { keep: true })
      chamber.settle('gamma')
      chamber.tick('gamma')
      expect(chamber.letters('gamma', null, 'Ask')).toEqual([])
    }
    chamber.wait(2 * TIMING.electionMs)
    chamber.tick('gamma')
    expect(chamber.letters('gamma', null, 'Ask')).not.toEqual([])
  })

  test('a priest that holds more decrees stands before one with a later name', () => {
    const chamber = living(3)
    chamber.preside('alpha', ['beta'])
    chamber.vote('alpha', 'beta')
    chamber.wait(50)
    chamber.tick('alpha')
    chamber.settle('alpha')
    chamber.deliverAll('alpha', 'beta')
    chamber.wait(50)
    chamber.tick('beta')
    chamber.settle('beta')
    for (const name of chamber.names) chamber.crash(name)
    chamber.drop(null, null)
    for (const name of chamber.names) chamber.restart(name)
    expect(chamber.names.map((name) => chamber.core(name).heldTo)).toEqual([1, 1, 0])
    chamber.live(5_000, chanceOf(2), presided(chamber))
    expect(presidentOf(chamber)).toBe('beta')
    expect(chamber.core('gamma').lastTried).toBeNull()
  })

  test('a president whose beat says that it has no majority does not count as heard', () => {
    const chamber = new CoreParliament({ silent: true })
    chamber.preside('alpha', ['beta', 'gamma'])
    const ballot = chamber.core('alpha').lastTried
    if (ballot === null) throw new Error('nobody stood')
    for (const [beat, majority] of [true, false].entries()) {
      chamber.forge('alpha', 'gamma', { type: 'Beat', ballot, beat: 2 + beat, majority, upTo: 0, batch: 1 })
      chamber.drop('alpha', 'gamma', 'BeginBallot')
      chamber.deliver('alpha', 'gamma', 'Beat', { nth: chamber.letters('alpha', 'gamma', 'Beat').length - 1 })
      expect(chamber.core('gamma').presidentName).toBe(majority ? 'alpha' : null)
    }
  })

  test('a parliament of one elects it at once, and in one of two neither presides alone', () => {
    const one = living(1)
    expect(one.live(500, chanceOf(1), presided(one))).toBe(true)
    expect(pass(one, 'x', chanceOf(1))).toBe(true)
    const two = living(2)
    two.crash('beta')
    two.live(10_000, chanceOf(1))
    expect(two.core('alpha').lastTried).toBeNull()
    two.restart('beta')
    expect(two.live(2_000, chanceOf(1), presided(two))).toBe(true)
  })

  test('a president is replaced at once when its address refuses connections', () => {
    const chamber = living(3)
    const chance = chanceOf(4)
    chamber.live(2_000, chance, presided(chamber))
    chamber.live(1_000, chance)
    const dead = presidentOf(chamber)
    chamber.crash(dead)
    chamber.miss(dead)
    const died = chamber.now
    expect(chamber.live(2_000, chance, presided(chamber))).toBe(true)
    expect(chamber.now - died).toBeLessThan(TIMING.electionMs / 2)
  })

  test('a president that is only silent is replaced after an election time', () => {
    const chamber = living(3)
    const chance = chanceOf(5)
    chamber.live(2_000, chance, presided(chamber))
    chamber.live(1_000, chance)
    chamber.crash(presidentOf(chamber))
    const died = chamber.now
    expect(chamber.live(5_000, chance, presided(chamber))).toBe(true)
    expect(chamber.now - died).toBeGreaterThan(TIMING.electionMs * 0.9)
    expect(chamber.now - died).toBeLessThan(TIMING.electionMs * 2)
  })

  test('a president whose beats no majority answers resigns, and tells citizens what was under way', () => {
    const chamber = new CoreParliament()
    chamber.install('alpha', ['beta'])
    const transcript = chamber.transcriptOf(() => {
      chamber.petition('alpha', 'x')
      chamber.wait(600)
      chamber.tick('alpha')
    })
    expect(transcript).toMatchInlineSnapshot(`
alpha is asked for x
  x is proposed as decree 2
  alpha writes: vote in 1:alpha for 2 x
  alpha writes: passed up to 1
  alpha sends to beta gamma: BeginBallot 1:alpha: 2 x; quorum alpha beta; passed up to 1
  alpha sends after its sync to itself: Voted 1:alpha: 2
600 ms go by
alpha's clock ticks
  alpha resigns from ballot 1:alpha: it has no contact with a majority of the priests
  alpha sends to beta gamma: Failed 1:alpha
  x is abandoned
`)
  })

  test.each([
    ['its loop', { lateMs: 600 }],
    ['its disk', { stalledMs: 600 }],
  ])('a president resigns when %s has stalled for an election time', (_, tick) => {
    const chamber = new CoreParliament({ silent: true })
    chamber.preside('alpha', ['beta'])
    chamber.live(chamber.timing.electionMs, chanceOf(1))
    expect(chamber.presidents()).toEqual(['alpha'])
    chamber.tick('alpha', tick)
    expect(chamber.presidents()).toEqual([])
  })

  test('a priest whose disk is stalled sends no pre-vote until it has recovered', () => {
    const chamber = new CoreParliament({ silent: true })
    chamber.wait(chamber.timing.electionMs)
    chamber.tick('beta', { stalledMs: 300 })
    expect(chamber.letters('beta', null, 'Ask')).toEqual([])
    chamber.tick('beta')
    expect(chamber.letters('beta', null, 'Ask')).toHaveLength(2)
  })

  test('a pre-vote tells its receiver of decrees that it lacks', () => {
    const chamber = new CoreParliament({ silent: true })
    chamber.forge('alpha', 'beta', { type: 'Ask', round: 1, heldTo: 3 })
    chamber.deliver('alpha', 'beta', 'Ask')
    expect(chamber.core('beta').knownTo).toBe(3)
  })

  test('a priest whose disk is stalled keeps a president in office, also one whose own disk is', () => {
    const chamber = new CoreParliament({ silent: true })
    chamber.install('alpha', ['beta'])
    for (let ms = 300; ms < 2_000; ms += 50) {
      chamber.tick('beta', { stalledMs: ms })
      chamber.tick('alpha', { stalledMs: ms })
      chamber.deliverAll('alpha', 'beta', 'Beat')
      chamber.deliverAll('beta', 'alpha', 'BeatAnswer')
      chamber.wait(50)
    }
    expect(chamber.presidents()).toEqual(['alpha'])
  })

  test('a president resigns when decrees are under way and none passes for an election time', () => {
    const chamber = new CoreParliament({ silent: true })
    chamber.install('alpha', ['beta'])
    chamber.petition('alpha', 'x')
    for (let i = 0; i < 12; i++) {
      chamber.wait(50)
      chamber.tick('alpha')
      chamber.deliverAll('alpha', 'beta', 'Beat')
      chamber.deliverAll('beta', 'alpha', 'BeatAnswer')
    }
    expect(chamber.failed).toEqual(new Map([[1, 'abandoned']]))
    expect(chamber.presidents()).toEqual([])
  })

  test.each([
    ['it does', 12, []],
    ['it has died', 6, ['alpha']],
  ])(
    'beside a slow disk, a quick priest sets the timeout of a vote only if it still answers: %s',
    (_, beats, presidents) => {
      const chamber = new CoreParliament({ silent: true })
      chamber.install('alpha', ['beta', 'gamma'])
      chamber.petition('alpha', 'x')
      for (let i = 0; i < 12; i++) {
        chamber.wait(50)
        chamber.tick('alpha')
        chamber.tick('beta', { stalledMs: 300 + 50 * i })
        for (const name of i < beats ? ['beta', 'gamma'] : ['beta']) {
          chamber.deliverAll('alpha', name, 'Beat')
          chamber.deliverAll(name, 'alpha', 'BeatAnswer')
        }
      }
      expect(chamber.presidents()).toEqual(presidents)
    },
  )

  test('a president that took long to catch up has an election time for its first beats to be answered', () => {
    const chamber = new CoreParliament({ silent: true })
    chamber.preside('alpha', ['beta'])
    chamber.petition('alpha', ...'abcdefgh')
    chamber.vote('alpha', 'beta')
    chamber.crash('beta')
    chamber.drop(null, null)
    chamber.elect('gamma', ['alpha'])
    chamber.settle('gamma')
    chamber.deliver('gamma', 'alpha', 'NextBallot')
    chamber.settle('alpha')
    chamber.deliver('alpha', 'gamma', 'LastVote')
    for (let page = 0; page < 3; page++) {
      expect(chamber.core('gamma').presides).toBe(false)
      chamber.wait(400)
      chamber.tick('gamma')
      chamber.deliver('gamma', 'alpha', 'PageWanted')
      chamber.settle('alpha')
      chamber.deliver('alpha', 'gamma', 'Page')
      chamber.settle('gamma')
    }
    chamber.wait(50)
    chamber.tick('gamma')
    expect(chamber.core('gamma').presides).toBe(true)
  })

  test('learning from others that decrees under way have passed counts as progress', () => {
    const chamber = new CoreParliament({ silent: true })
    chamber.install('alpha', ['beta'])
    chamber.petition('alpha', 'x', 'y')
    chamber.settle('alpha')
    // beta and gamma vote for x and their answers are lost. Then beta says that x has passed.
    for (const name of ['beta', 'gamma']) {
      chamber.deliverAll('alpha', name, 'BeginBallot')
      chamber.settle(name)
      chamber.drop(name, 'alpha', 'Voted')
    }
    for (let waited = 0; waited < 700; waited += 50) {
      chamber.wait(50)
      if (waited === 500) {
        chamber.forge('beta', 'alpha', { type: 'Page', from: 2, decrees: [decreeOf('x')], passedTo: 2 })
        chamber.deliver('beta', 'alpha', 'Page')
      }
      chamber.tick('alpha')
      chamber.deliverAll('alpha', 'beta', 'Beat')
      chamber.deliverAll('beta', 'alpha', 'BeatAnswer')
    }
    expect(chamber.core('alpha').presides).toBe(true)
  })

  test('after a president has resigned, nobody waits for its ballot', () => {
    const chamber = new CoreParliament()
    const transcript = chamber.transcriptOf(() => {
      chamber.quietly(() => {
        chamber.preside('alpha', ['beta'])
        chamber.tick('alpha', { lateMs: 600 })
        chamber.forge('gamma', 'alpha', { type: 'Ask', round: 9, heldTo: 0 })
      })
      chamber.deliver('gamma', 'alpha', 'Ask')
    })
    expect(transcript).toMatchInlineSnapshot(`
alpha receives from gamma: Ask 9, holds up to 0
  alpha sends to gamma: AskAnswer 9, hears nobody, holds up to 0
`)
  })

  test('each priest draws its election time once for each president that it loses', () => {
    const chamber = new CoreParliament({ silent: true })
    chamber.preside('alpha', ['beta'])
    chamber.deliver('alpha', 'beta', 'Beat')
    const asks = (ms: number, chance: number) => {
      chamber.wait(ms)
      chamber.tick('beta', { chance })
      return chamber.letters('beta', null, 'Ask').length > 0
    }
    chamber.drop('beta', null)
    expect([asks(10, 0.9), asks(600, 0), asks(115, 0), asks(20, 0)]).toEqual([false, false, false, true])
  })
})

test('a priest that comes back after a thousand beats does not depose the president, and its vote counts again', () => {
  const chamber = living(3)
  const chance = chanceOf(15)
  chamber.live(2_000, chance, presided(chamber))
  pass(chamber, 'before', chance)
  const president = presidentOf(chamber)
  const ballot = chamber.core(president).lastTried
  const [away, other] = chamber.names.filter((name) => name !== president)
  if (away === undefined || other === undefined) throw new Error('three priests')
  for (const name of [president, other]) chamber.cut(away, name)
  chamber.live(1_000 * TIMING.beatMs, chance)
  expect(pass(chamber, 'meanwhile', chance)).toBe(true)
  chamber.heal()
  chamber.live(2_000, chance)
  expect(presidentOf(chamber)).toBe(president)
  expect(chamber.core(president).lastTried).toEqual(ballot)
  expect(chamber.law(away)).toContain('meanwhile')
  chamber.crash(other)
  expect(pass(chamber, 'after', chance)).toBe(true)
})

test('a higher promise left over from isolation does not depose the president, which goes above it, and that vote counts again', () => {
  const chamber = living(3)
  const chance = chanceOf(27)
  chamber.live(2_000, chance, presided(chamber))
  pass(chamber, 'before', chance)
  const president = presidentOf(chamber)
  const [away, other] = chamber.names.filter((name) => name !== president)
  if (away === undefined || other === undefined) throw new Error('three priests')
  for (const name of [president, other]) chamber.cut(away, name)
  const stray = { round: 40, by: chamber.priestOf(other) }
  chamber.forge(other, away, { type: 'NextBallot', ballot: stray, after: 0 })
  chamber.deliver(other, away, 'NextBallot')
  chamber.live(2_000, chance)
  chamber.heal()
  chamber.live(2_000, chance)
  expect(presidentOf(chamber)).toBe(president)
  expect(chamber.core(president).lastTried?.round).toBe(41)
  chamber.crash(other)
  expect(pass(chamber, 'after', chance)).toBe(true)
  expect(rounds(chamber)).toBe(41)
})

describe('partial connectivity: a priest that reaches a majority presides', () => {
  const cutAllBut = (chamber: CoreParliament, kept: readonly (readonly [string, string])[]) => {
    for (const [i, a] of chamber.names.entries())
      for (const b of chamber.names.slice(i + 1))
        if (!kept.some((pair) => pair.includes(a) && pair.includes(b))) chamber.cut(a, b)
  }

  /** A decree passes within a few election times, and after that nobody stands. */
  function worksAndIsStable(chamber: CoreParliament, chance: () => number): void {
    expect(pass(chamber, 'x', chance, 10 * TIMING.electionMs)).toBe(true)
    chamber.live(3 * TIMING.electionMs, chance)
    const settled = rounds(chamber)
    chamber.live(10 * TIMING.electionMs, chance)
    expect(rounds(chamber)).toBe(settled)
    expect(pass(chamber, 'y', chance, TIMING.electionMs)).toBe(true)
    chamber.watcher.checkConditions()
  }

  test.each([1, 2, 3, 4, 5])('chain: one link of three is down (seed %i)', (seed) => {
    const chance = chanceOf(seed)
    for (const pair of [
      ['alpha', 'beta'],
      ['beta', 'gamma'],
      ['alpha', 'gamma'],
    ] as const) {
      const chamber = living(3)
      chamber.live(2_000, chance, presided(chamber))
      pass(chamber, 'before', chance)
      chamber.cut(pair[0], pair[1])
      worksAndIsStable(chamber, chance)
    }
  })

  test.each([1, 2, 3, 4, 5])(
    'quorum loss: only alpha reaches all others, none of which reaches another (seed %i)',
    (seed) => {
      const chance = chanceOf(seed)
      const chamber = living(5)
      chamber.live(2_000, chance, presided(chamber))
      pass(chamber, 'before', chance)
      expect(presidentOf(chamber)).not.toBe('alpha')
      cutAllBut(chamber, [
        ['alpha', 'beta'],
        ['alpha', 'gamma'],
        ['alpha', 'delta'],
        ['alpha', 'epsilon'],
      ])
      worksAndIsStable(chamber, chance)
      expect(presidentOf(chamber)).toBe('alpha')
    },
  )

  test.each([1, 2, 3, 4, 5])(
    'constrained election: the president is cut off, and only one that is behind reaches a majority (seed %i)',
    (seed) => {
      const chance = chanceOf(seed)
      const chamber = living(5)
      chamber.live(2_000, chance, presided(chamber))
      const president = presidentOf(chamber)
      const behind = 'alpha'
      for (const name of chamber.names) if (name !== behind) chamber.cut(behind, name)
      for (const text of ['a', 'b', 'c', 'd']) pass(chamber, text, chance)
      chamber.heal()
      const rest = chamber.names.filter((name) => name !== president && name !== behind)
      cutAllBut(
        chamber,
        rest.map((name) => [behind, name] as const),
      )
      worksAndIsStable(chamber, chance)
      expect(presidentOf(chamber)).toBe(behind)
      expect(chamber.law(behind)).toEqual(expect.arrayContaining(['a', 'b', 'c', 'd', 'x', 'y']))
    },
  )

  test.each([1, 2, 3, 4, 5])(
    'one-way links: the president is heard and hears nobody, or hears and is not heard (seed %i)',
    (seed) => {
      const chance = chanceOf(seed)
      for (const deaf of [true, false]) {
        const chamber = living(3)
        chamber.live(2_000, chance, presided(chamber))
        pass(chamber, 'before', chance)
        const president = presidentOf(chamber)
        for (const name of chamber.names) {
          if (name === president) continue
          if (deaf) chamber.cut(name, president, true)
          else chamber.cut(president, name, true)
        }
        worksAndIsStable(chamber, chance)
        expect(presidentOf(chamber)).not.toBe(president)
      }
    },
  )
})

test('a request to hand over does nothing at a follower, and is not kept by a candidate', () => {
  const chamber = new CoreParliament({ silent: true })
  const request = { type: 'Preside', name: nameOf('beta') } as const
  expect(chamber.core('gamma').step(request, chamber.now)).toEqual(noEffects())
  chamber.elect('alpha', ['beta'])
  chamber.step('alpha', request)
  chamber.live(chamber.timing.electionMs, chanceOf(1))
  expect(chamber.presidents()).toEqual(['alpha'])
})
