import { chanceOf } from '../../../../testing/chance.ts'
import { ElectionTime } from '../../src/election/election-backoff.ts'
import { type Message, TIMING } from '../../src/index.ts'
import { CoreParliament } from '../support/core-parliament.ts'
import { beat, presided, presidentOf } from '../support/scenarios.ts'

const { electionMs } = TIMING

describe('section 3.3.1: the election time fits slow machines and long ways', () => {
  test('it doubles with each ballot that comes to nothing, up to four times, and falls back while a president works', () => {
    const time = new ElectionTime(TIMING)
    const after = (ms: number, happens: 'ballotFailed' | 'presidentHeard') => {
      time[happens](ms)
      return time.timing.electionMs / electionMs
    }
    expect(after(0, 'presidentHeard')).toBe(1)
    expect([after(1, 'ballotFailed'), after(2, 'ballotFailed'), after(3, 'ballotFailed')]).toEqual([2, 4, 4])
    expect([after(1_000, 'presidentHeard'), after(20_000, 'presidentHeard')]).toEqual([4, 2])
    expect([after(20_001, 'presidentHeard'), after(30_000, 'presidentHeard')]).toEqual([2, 1])
  })

  test('one ballot whose author falls silent doubles it once, however long the others go on to wait', () => {
    const chamber = new CoreParliament({ silent: true })
    chamber.elect('alpha', ['beta'])
    chamber.settle('alpha')
    for (const other of ['beta', 'gamma']) {
      chamber.deliver('alpha', other, 'NextBallot')
      chamber.settle(other)
      chamber.cut('alpha', other)
    }
    const hasPresident = () => chamber.presidents().length > 0
    expect(chamber.live(4 * electionMs, chanceOf(1), hasPresident)).toBe(true)
  })

  test('a follower that has doubled it falls back once it has heard a president for long enough', () => {
    const chamber = new CoreParliament({ silent: true })
    const chance = chanceOf(1)
    chamber.elect('alpha', ['beta'])
    chamber.settle('alpha')
    for (const other of ['beta', 'gamma']) chamber.deliver('alpha', other, 'NextBallot')
    chamber.crash('alpha')
    expect(chamber.live(4 * electionMs, chance, presided(chamber))).toBe(true)
    const president = presidentOf(chamber)
    const follower = president === 'beta' ? 'gamma' : 'beta'
    const patience = () => {
      beat(chamber, president, follower)
      return Math.round((chamber.core(follower).dueAt - chamber.now) / electionMs)
    }
    chamber.live(electionMs, chance)
    expect(patience()).toBe(2)
    chamber.live(16 * electionMs, chance)
    expect(patience()).toBe(1)
  })

  test('it stays as it is when a president’s process stood still, since no longer time would have helped', () => {
    const chamber = new CoreParliament({ silent: true })
    chamber.install('alpha', ['beta'])
    chamber.wait(5 * electionMs)
    chamber.tick('alpha', { lateMs: 5 * electionMs })
    expect(chamber.presidents()).toEqual([])
    const awake = chamber.now
    chamber.elect('alpha', ['beta'])
    expect(chamber.now - awake).toBeLessThan(2 * electionMs)
  })

  test.each([
    { fault: 'is cut off', lasted: 1, waits: 2 },
    { fault: 'is cut off', lasted: 4, waits: 1 },
    { fault: 'has a stalled disk', lasted: 4, waits: 2 },
  ])('a president that $fault after $lasted election times waits $waits of them later', ({ fault, lasted, waits }) => {
    const chamber = new CoreParliament({ silent: true })
    const chance = chanceOf(1)
    chamber.preside('alpha', ['beta', 'gamma'])
    chamber.live(lasted * electionMs, chance)
    for (const other of ['beta', 'gamma']) chamber.cut('alpha', other)
    if (fault === 'has a stalled disk') chamber.tick('alpha', { stalledMs: electionMs })
    const hasSuccessor = () => chamber.presidents().length === 1 && chamber.presidents()[0] !== 'alpha'
    expect(chamber.live(4 * electionMs, chance, hasSuccessor)).toBe(true)
    chamber.heal()
    chamber.live(electionMs, chance)
    const [next = ''] = chamber.presidents()
    for (const other of chamber.names) if (other !== next) chamber.cut(next, other)
    const cutAt = chamber.now
    chamber.live(4 * electionMs, chance, () => chamber.presidents().some((name) => name !== next))
    expect(Math.floor((chamber.now - cutAt) / electionMs)).toBe(waits)
  })

  test('a parliament in which a LastVote takes longer than the usual election time gets a president', () => {
    const needsWrite = ({ type }: Message) => type === 'NextBallot' || type === 'LastVote'
    const chamber = new CoreParliament({
      priests: 5,
      silent: true,
      takesMs: (message) => (needsWrite(message) ? 0.7 * electionMs : 10),
    })
    const hasPresident = () => chamber.presidents().length > 0
    expect(chamber.live(20 * electionMs, chanceOf(1), hasPresident)).toBe(true)
  })
})

test('a ballot for which the answers came while its author stood still goes on', () => {
  const chamber = new CoreParliament({ silent: true })
  chamber.elect('alpha', ['beta'])
  chamber.settle('alpha')
  chamber.deliver('alpha', 'beta', 'NextBallot')
  chamber.settle('beta')
  chamber.wait(electionMs)
  chamber.tick('alpha', { lateMs: electionMs - 25 })
  chamber.deliver('beta', 'alpha', 'LastVote')
  expect(chamber.presidents()).toEqual(['alpha'])
})

test('a president is not stopped by its own clock between two votes for the first decree under way', () => {
  const chamber = new CoreParliament({ priests: 5, silent: true })
  chamber.install('alpha', ['beta', 'gamma'])
  chamber.petition('alpha', 'x')
  chamber.settle('alpha')
  const beatFor = (ms: number) => {
    for (const end = chamber.now + ms; chamber.now < end;) {
      chamber.wait(50)
      chamber.tick('alpha')
      for (const other of ['beta', 'gamma']) {
        chamber.deliverAll('alpha', other, 'Beat')
        chamber.deliverAll(other, 'alpha', 'BeatAnswer')
      }
    }
  }
  beatFor(electionMs - 100)
  chamber.vote('alpha', 'beta')
  beatFor(electionMs - 100)
  expect(chamber.presidents()).toEqual(['alpha'])
  chamber.vote('alpha', 'gamma')
  expect(chamber.core('alpha').passedTo).toBe(2)
})
