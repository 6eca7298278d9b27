import { chanceOf } from '../../../../testing/chance.ts'
import { TIMING } from '../../src/index.ts'
import type { CoreParliament } from '../support/core-parliament.ts'
import { beat, catchUp, living, pass, presided, presidentOf } from '../support/scenarios.ts'

/** gamma presides and alpha has just come back, 20 decrees behind. Then gamma is killed. */
function killedWhileAlphaCatchesUp(): CoreParliament {
  const chamber = living(3)
  const chance = chanceOf(1)
  chamber.live(2_000, chance, presided(chamber))
  expect(presidentOf(chamber)).toBe('gamma')
  chamber.crash('alpha')
  for (let i = 0; i < 20; i++) pass(chamber, `x${i}`, chance)
  chamber.live(200, chance)
  chamber.drop(null, null)
  chamber.restart('alpha')
  beat(chamber, 'gamma', 'alpha', 'beta')
  catchUp(chamber, 'alpha', 'gamma')
  expect(chamber.core('alpha').heldTo).toBeLessThan(10)
  chamber.drop(null, null)
  chamber.crash('gamma')
  chamber.miss('gamma')
  return chamber
}

const asksForPage = (chamber: CoreParliament) => chamber.letters('alpha', null, 'PageWanted').length > 0

describe('a priest that is catching up when its president is killed', () => {
  test('asks for no page until it hears the next president, so that its promise waits behind none', () => {
    const chamber = killedWhileAlphaCatchesUp()
    expect(asksForPage(chamber)).toBe(false)
    const { heldTo } = chamber.core('alpha')
    const chance = chanceOf(2)
    chamber.live(1_000, chance, presided(chamber))
    expect([presidentOf(chamber), chamber.core('alpha').heldTo]).toEqual(['beta', heldTo])
    chamber.live(300, chance)
    expect(chamber.core('alpha').heldTo).toBeGreaterThan(20)
  })

  test('goes on after two election times, since a majority may lack for long', () => {
    const chamber = killedWhileAlphaCatchesUp()
    chamber.wait(2 * TIMING.electionMs)
    chamber.tick('alpha')
    expect(asksForPage(chamber)).toBe(true)
  })

  test('goes on at once if it stands itself', () => {
    const chamber = killedWhileAlphaCatchesUp()
    chamber.elect('alpha', ['beta'])
    chamber.settle('alpha')
    expect(asksForPage(chamber)).toBe(true)
  })

  test('does not count time in which it stood still as waiting for a fitter priest, whose NextBallot may be unread', () => {
    const chamber = killedWhileAlphaCatchesUp()
    chamber.deliverAll('alpha', 'beta', 'Ask')
    chamber.deliverAll('beta', 'alpha', 'AskAnswer')
    chamber.wait(3 * TIMING.rankMs)
    chamber.tick('alpha', { lateMs: 3 * TIMING.rankMs - 25 })
    expect(chamber.core('alpha').lastTried).toBeNull()
    chamber.wait(TIMING.rankMs)
    chamber.tick('alpha')
    expect(chamber.core('alpha').lastTried).not.toBeNull()
  })
})

describe('a priest whose promise took long to write', () => {
  function promisedSlowly(): CoreParliament {
    const chamber = living(3)
    chamber.elect('gamma', ['alpha', 'beta'])
    chamber.settle('gamma')
    chamber.deliverAll('gamma', 'beta', 'NextBallot')
    chamber.tick('beta', { stalledMs: TIMING.electionMs })
    chamber.settle('beta')
    chamber.drop(null, null)
    return chamber
  }

  function asksAfter(chamber: CoreParliament, electionTimes: number): boolean {
    chamber.wait(electionTimes * TIMING.electionMs)
    chamber.tick('beta')
    return chamber.letters('beta', null, 'Ask').length > 0
  }

  test('gives the author an election time and three such syncs, whatever becomes of other priests', () => {
    const chamber = promisedSlowly()
    chamber.wait(2 * TIMING.electionMs)
    chamber.tick('alpha')
    chamber.deliverAll('alpha', 'beta', 'Ask')
    chamber.step('beta', { type: 'PeerLost', name: chamber.core('alpha').me.name, refused: false })
    expect([asksAfter(chamber, 1.9), asksAfter(chamber, 0.2)]).toEqual([false, true])
  })

  test('gives only one to an author that has restarted and asks for a president', () => {
    const chamber = promisedSlowly()
    chamber.crash('gamma')
    chamber.restart('gamma')
    chamber.tick('gamma')
    chamber.deliverAll('gamma', 'beta', 'Ask')
    expect([asksAfter(chamber, 0.5), asksAfter(chamber, 1)]).toEqual([false, true])
  })

  test('gives only one to an author whose connection is lost', () => {
    const chamber = promisedSlowly()
    chamber.step('beta', { type: 'PeerLost', name: chamber.core('gamma').me.name, refused: false })
    expect([asksAfter(chamber, 0.5), asksAfter(chamber, 1)]).toEqual([false, true])
  })
})
