import { chanceOf } from '../../../../testing/chance.ts'
import { living, pass, rounds } from '../support/scenarios.ts'

/** How many ballots an election takes, over many seeds. */

test.each([3, 5])(
  '%i priests with random timers do not depose each other: a decree passes after few ballots, and none follows',
  (priests) => {
    for (let seed = 1; seed <= 50; seed++) {
      const chamber = living(priests)
      const chance = chanceOf(seed)
      for (const name of chamber.names) if (chance() < 0.3) chamber.crash(name)
      if (chamber.names.filter((name) => chamber.isPresent(name)).length * 2 <= priests)
        for (const name of chamber.names) if (!chamber.isPresent(name)) chamber.restart(name)
      expect(pass(chamber, 'x', chance, 5_000)).toBe(true)
      expect(rounds(chamber)).toBeLessThanOrEqual(3)
      const settled = rounds(chamber)
      chamber.live(3_000, chance)
      expect(rounds(chamber)).toBe(settled)
    }
  },
)

test('on a slow network few ballots are tried until a president that died is replaced', () => {
  let deaths = 0
  let ballots = 0
  for (let seed = 1; seed <= 40; seed++) {
    const chamber = living(5, { arrives: 0.1 })
    const chance = chanceOf(seed)
    for (const text of ['x', 'y', 'z']) {
      expect(pass(chamber, text, chance, 10_000)).toBe(true)
      const [president] = chamber.presidents()
      if (president === undefined || text === 'z') continue
      chamber.crash(president)
      deaths += 1
      ballots -= rounds(chamber)
      expect(pass(chamber, `${text} again`, chance, 10_000)).toBe(true)
      ballots += rounds(chamber)
      chamber.restart(president)
    }
  }
  expect(deaths).toBe(80)
  expect(ballots).toBeLessThanOrEqual(1.25 * deaths)
})
