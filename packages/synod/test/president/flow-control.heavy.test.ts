import { chanceOf } from '../../../../testing/chance.ts'
import { decreeOf } from '../../../../testing/synod/transcript.ts'
import { BOUNDS, nameOf, TIMING } from '../../src/index.ts'
import type { LegislatorContext } from '../../src/legislator-context.ts'
import { CatchUpThrottle, CongestionWindow } from '../../src/president/flow-control.ts'
import type { CoreParliament, CoreParliamentOptions } from '../support/core-parliament.ts'
import { presidedOver } from '../support/scenarios.ts'

const KIB = 1_024

/** Keeps the window full, with decrees that take so long to pass. @returns the limit in each round, in KiB */
function flowing(tookMs: (bytes: number) => number, rounds: number): number[] {
  const context = { now: 0, timing: TIMING, bounds: BOUNDS }
  const window = new CongestionWindow(context)
  return Array.from({ length: rounds }, () => {
    const { bytesMax } = window
    const begunAt = context.now
    context.now += tookMs(bytesMax)
    window.onPassed(bytesMax, begunAt, bytesMax)
    return bytesMax / KIB
  })
}

describe('the limit of bytes under way', () => {
  test('it grows by half from 128 KiB on while decrees pass quickly, up to 4 MiB', () => {
    expect(flowing(() => 5, 12).map(Math.floor)).toEqual([
      128, 192, 288, 432, 648, 972, 1_458, 2_187, 3_280, 4_096, 4_096, 4_096,
    ])
    expect(BOUNDS.underWayBytes).toBe(4_096 * KIB)
  })

  test('it stays below what a slow network carries in an election time, and keeps that busy', () => {
    const settled = flowing((bytes) => 100 + bytes / KIB, 40).slice(5)
    expect(Math.max(...settled) + 100).toBeLessThan(TIMING.electionMs)
    expect(settled.reduce((sum, kib) => sum + kib, 0) / settled.length).toBeGreaterThan(100)
  })

  test('it is not reduced by a network that only has long round trips', () => {
    expect(flowing(() => 400, 10).at(-1)).toBe(4_096)
  })

  test('it grows again when the nearest priest has died and distant ones are the majority', () => {
    let times = 0
    expect(flowing(() => (++times > 5 ? 250 : 5), 40).at(-1)).toBe(4_096)
  })

  test('it does not grow while little of it is used', () => {
    const context = { now: 0, timing: TIMING, bounds: BOUNDS }
    const window = new CongestionWindow(context)
    const { bytesMax } = window
    for (; context.now < 1_000; context.now += 1) window.onPassed(KIB, context.now, KIB)
    expect(window.bytesMax).toBe(bytesMax)
  })
})

test('proposals count towards the buffer of a needed follower before it reports them', () => {
  const bufferOfTen = { shareOfBuffer: (decrees: number) => decrees / 10 }
  const throttle = new CatchUpThrottle(bufferOfTen as unknown as LegislatorContext)
  throttle.setNeeded([{ name: nameOf('beta'), heldTo: 0, full: 0 }], 100)
  const blocksAfterOneMore = () => {
    throttle.onProposed([decreeOf('x')])
    return throttle.isBlocking
  }
  // A follower that has only begun to catch up may fill a quarter of its buffer.
  expect([blocksAfterOneMore(), blocksAfterOneMore(), blocksAfterOneMore()]).toEqual([false, false, true])
})

describe('a LastVote over a slow network', () => {
  /** beta has voted for 3 to 12 and lacks 2. alpha is gone, and gamma stands. */
  function betaVotedForMuch(decree: string, bounds = {}): CoreParliament {
    const chamber = presidedOver({ bounds })
    chamber.petition('alpha', 'lost')
    chamber.drop('alpha', 'beta')
    for (let n = 0; n < 10; n++) {
      chamber.petition('alpha', decree)
      chamber.vote('alpha', 'beta')
    }
    chamber.drop(null, null)
    chamber.crash('alpha')
    chamber.elect('gamma', ['beta'])
    chamber.settle('gamma')
    return chamber
  }

  /** beta receives the NextBallot. @returns how many decrees its answer has */
  function decrees(chamber: CoreParliament): number {
    chamber.deliver('gamma', 'beta', 'NextBallot', { keep: true })
    chamber.settle('beta')
    const pages = chamber.letters('beta', 'gamma', 'LastVote').map(({ message }) => message)
    return pages.flatMap((page) =>
      page.type === 'LastVote' ? [...page.votes, ...page.passed].flatMap((run) => run.decrees) : [],
    ).length
  }

  test.each([1, 20])('with votes of %i KiB it is not sent again while it is on its way', (kib) => {
    const chamber = betaVotedForMuch('x'.repeat(kib * KIB))
    expect(decrees(chamber)).toBe(10)
    chamber.drop('beta', null)
    let oldestSentAt = chamber.now
    chamber.transit = () => ({ oldestSentAt })
    chamber.wait(10_000)
    expect(decrees(chamber)).toBe(0)
    chamber.wait(1)
    oldestSentAt = chamber.now
    expect(decrees(chamber)).toBe(10)
  })

  test('only its first pages are sent at once, and the others when they are asked for', () => {
    const chamber = betaVotedForMuch('six by', { pageBytes: 6, lastVoteBytes: 50 })
    expect(decrees(chamber)).toBe(4)
    chamber.deliverAll('beta', 'gamma', 'LastVote')
    chamber.drop(null, null)
    chamber.wait(TIMING.beatMs)
    chamber.tick('gamma')
    chamber.settle('gamma')
    expect(decrees(chamber)).toBe(4)
  })
})

/** The buffer above a gap, and how much a lagging priest lacks, in bytes. */
const AHEAD = 960
const LAG = 64
/** A decree so large that a gap of 200 of them is many times {@link AHEAD}. */
const LARGE = 'a decree of 32 letters and marks'

/** What happened in a parliament under constant load. */
interface Told {
  /** The longest time in which no decree passed, ms. */
  pauseMs: number
  /** The most bytes that a priest had in its buffer above a gap. */
  keptMost: number
}

/** Like `live`, with a petition for the president every 20 ms. */
function busy(chamber: CoreParliament, ms: number, until = () => false): Told {
  const told: Told = { pauseMs: 0, keptMost: 0 }
  let passed = 0
  let passedAt = chamber.now
  let askedAt = chamber.now
  chamber.live(ms, chanceOf(8), () => {
    for (const name of chamber.names.filter((name) => chamber.isPresent(name))) {
      const core = chamber.core(name)
      if (core.presides && core.petitionRoom > 0 && chamber.now - askedAt >= 20) {
        chamber.petition(name, LARGE)
        askedAt = chamber.now
      }
      const kept = [...core.decreesAbove(core.heldTo)].reduce((sum, decree) => sum + decree.length, 0)
      told.keptMost = Math.max(told.keptMost, kept)
      if (core.passedTo > passed) {
        passed = core.passedTo
        told.pauseMs = Math.max(told.pauseMs, chamber.now - passedAt)
        passedAt = chamber.now
      }
    }
    return until()
  })
  told.pauseMs = Math.max(told.pauseMs, chamber.now - passedAt)
  return told
}

/** alpha presides, and these priests have missed many times what their buffers hold. */
function farBehind(late: readonly string[], options: CoreParliamentOptions = {}, gap = 200): CoreParliament {
  const bounds = { aheadBytes: AHEAD, lagBytes: LAG, underWayBytes: LAG }
  const chamber = presidedOver({ alpha: 4_096, timing: { rankMs: 100 }, ...options, bounds })
  const others = chamber.names.filter((name) => !late.includes(name))
  for (const one of late) for (const other of others) chamber.cut(one, other)
  busy(chamber, 20_000, () => chamber.core('alpha').heldTo >= gap)
  expect(chamber.core('alpha').presides).toBe(true)
  chamber.heal()
  return chamber
}

const isLevel = (chamber: CoreParliament) => () => {
  const held = chamber.names.filter((name) => chamber.isPresent(name)).map((name) => chamber.core(name).heldTo)
  return Math.max(...held) - Math.min(...held) < 5
}

describe('a priest that lacks few decrees of many bytes', () => {
  test('it is sent no new decrees while there is a majority without it', () => {
    const chamber = farBehind(['gamma'])
    const { keptMost } = busy(chamber, 1_000)
    expect(isLevel(chamber)()).toBe(false)
    expect(keptMost).toBeLessThan(4 * LAG)
  })

  test.each(['beta', 'alpha'])(
    'when %s dies and it is needed, decrees pass and its buffer does not overflow',
    (dies) => {
      const chamber = farBehind(['gamma'])
      busy(chamber, 200)
      chamber.crash(dies)
      const { keptMost, pauseMs } = busy(chamber, 20_000, isLevel(chamber))
      expect(isLevel(chamber)()).toBe(true)
      expect(keptMost).toBeGreaterThan(LAG)
      expect(keptMost).toBeLessThan(AHEAD)
      expect(pauseMs).toBeLessThan(2_000)
    },
  )

  test('the same holds for two such priests of five, when two others die', () => {
    const chamber = farBehind(['delta', 'epsilon'], { priests: 5 })
    busy(chamber, 200)
    for (const name of ['beta', 'gamma']) chamber.crash(name)
    const { keptMost, pauseMs } = busy(chamber, 30_000, isLevel(chamber))
    expect(isLevel(chamber)()).toBe(true)
    expect(keptMost).toBeLessThan(AHEAD)
    expect(pauseMs).toBeLessThan(2_000)
  })

  test('the same holds when it is not heard for 200 ms of each second', () => {
    const chamber = farBehind(['gamma'], {}, 400)
    chamber.crash('beta')
    const { keptMost } = busy(chamber, 30_000, () => {
      chamber.heal()
      if (chamber.now % 1_000 < 200) chamber.cut('alpha', 'gamma')
      return isLevel(chamber)()
    })
    expect(isLevel(chamber)()).toBe(true)
    expect(keptMost).toBeLessThan(AHEAD)
  })

  test('if it stands first, it leaves the presidency to a priest that holds more', () => {
    const chamber = farBehind(['gamma'])
    chamber.crash('alpha')
    chamber.elect('gamma', ['beta'])
    const { pauseMs } = busy(chamber, 10_000, () => chamber.core('beta').presides)
    expect(chamber.core('beta').presides).toBe(true)
    expect(isLevel(chamber)()).toBe(false)
    expect(pauseMs).toBeLessThan(2_000)
  })

  test('it does so too when it lacks few decrees that take long to arrive', () => {
    const chamber = farBehind(['gamma'], { loses: ({ type }) => type === 'Page' }, 60)
    chamber.crash('alpha')
    chamber.elect('gamma', ['beta'])
    let learntAt = chamber.now
    const { pauseMs } = busy(chamber, 10_000, () => {
      if (chamber.now - learntAt >= 200) {
        learntAt = chamber.now
        const { heldTo } = chamber.core('gamma')
        const page = { type: 'Page', from: heldTo + 1, decrees: [decreeOf(LARGE)], passedTo: heldTo + 1 } as const
        chamber.step('gamma', { type: 'Received', from: chamber.core('beta').me, message: page })
      }
      return chamber.core('beta').presides
    })
    expect(chamber.core('beta').presides).toBe(true)
    expect(isLevel(chamber)()).toBe(false)
    expect(pauseMs).toBeLessThan(2_500)
  })
})
