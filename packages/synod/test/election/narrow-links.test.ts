import { CoreParliament } from '../support/core-parliament.ts'

/** A president whose only lasting majority is held up by a large value. Each election would send that value again. */

function presidesAfter(chamber: CoreParliament, ms: number, eachTick = () => {}): boolean {
  for (let left = ms; left > 0; left -= 50) {
    chamber.wait(50)
    chamber.tick('alpha')
    eachTick()
  }
  return chamber.core('alpha').presides
}

test('a priest whose LastVote is still arriving keeps a president in office, until its bytes stop', () => {
  const chamber = new CoreParliament({ silent: true })
  chamber.install('alpha', ['beta'])
  const began = chamber.now
  chamber.transit = (_, peer) =>
    peer === 'gamma' ? { frameBeganAt: began, arrivedAt: Math.min(chamber.now, began + 4_000) } : {}
  expect(presidesAfter(chamber, 4_000)).toBe(true)
  expect(presidesAfter(chamber, 700)).toBe(false)
})

test.each<[string, boolean, (proposedAt: number, now: number) => number | null]>([
  ['the value', true, (proposedAt) => proposedAt],
  ['nothing', false, () => null],
  ['a stream that takes 99 ms', false, (_, now) => now - 99],
  ['a stream that takes 100 ms', true, (_, now) => now - 100],
])('while %s is on its way to the quick disk, a slow one is waited for: %p', (_, isHeld, sentAt) => {
  const chamber = new CoreParliament({ silent: true })
  chamber.install('alpha', ['beta', 'gamma'])
  chamber.petition('alpha', 'x')
  chamber.settle('alpha')
  const proposedAt = chamber.now
  chamber.transit = (_, peer) => (peer === 'gamma' ? { oldestSentAt: sentAt(proposedAt, chamber.now) } : {})
  const answer = () => {
    for (const [name, syncMs] of Object.entries({ beta: 400, gamma: 1 })) {
      chamber.deliverAll('alpha', name, 'Beat')
      const letters = chamber.letters(name, 'alpha')
      chamber.drop(name, 'alpha')
      for (const { message } of letters)
        if (message.type === 'BeatAnswer') chamber.forge(name, 'alpha', { ...message, syncMs })
      chamber.deliverAll(name, 'alpha')
    }
  }
  expect(presidesAfter(chamber, 2_700, answer)).toBe(isHeld)
  expect(presidesAfter(chamber, 500, answer)).toBe(false)
})

test('a quick priest that returns does not shorten a wait for a slow disk, but sets the pace of the next', () => {
  const chamber = new CoreParliament({ silent: true })
  chamber.install('alpha', ['beta', 'gamma'])
  chamber.petition('alpha', 'x')
  chamber.settle('alpha')
  const answers = (paces: Record<string, number>) => () => {
    for (const [name, syncMs] of Object.entries(paces)) {
      chamber.deliverAll('alpha', name, 'Beat')
      const letters = chamber.letters(name, 'alpha')
      chamber.drop(name, 'alpha')
      for (const { message } of letters)
        if (message.type === 'BeatAnswer') chamber.forge(name, 'alpha', { ...message, syncMs })
      chamber.deliverAll(name, 'alpha')
    }
  }
  const both = answers({ beta: 400, gamma: 1 })
  expect(presidesAfter(chamber, 1_000, answers({ beta: 400 }))).toBe(true)
  expect(presidesAfter(chamber, 1_000, both)).toBe(true)
  chamber.vote('alpha', 'gamma')
  chamber.petition('alpha', 'y')
  expect([presidesAfter(chamber, 500, both), presidesAfter(chamber, 200, both)]).toEqual([true, false])
})

test('a priest that answers with a stalled disk still sets the pace, if the other disk is slower', () => {
  const chamber = new CoreParliament({ silent: true })
  chamber.install('alpha', ['beta', 'gamma'])
  chamber.petition('alpha', 'x')
  const answer = () => {
    for (const [name, disk] of Object.entries({ beta: { syncMs: 300, stalled: true }, gamma: { syncMs: 1_000 } })) {
      chamber.deliverAll('alpha', name, 'Beat')
      const letters = chamber.letters(name, 'alpha')
      chamber.drop(name, 'alpha')
      for (const { message } of letters)
        if (message.type === 'BeatAnswer') chamber.forge(name, 'alpha', { ...message, ...disk })
      chamber.deliverAll(name, 'alpha')
    }
  }
  expect(presidesAfter(chamber, 2_300, answer)).toBe(true)
  expect(presidesAfter(chamber, 200, answer)).toBe(false)
})

test('a quick priest that has promised sets the pace of a candidate, although it has no beats to answer', () => {
  const chamber = new CoreParliament({ silent: true })
  chamber.elect('alpha', ['beta', 'gamma'])
  chamber.settle('alpha')
  for (const [name, syncMs] of Object.entries({ beta: 400, gamma: 1 })) {
    chamber.deliverAll('alpha', name, 'NextBallot')
    chamber.settle(name)
    const letters = chamber.letters(name, 'alpha')
    chamber.drop(name, 'alpha')
    // Both claim a decree that the candidate never receives, so it cannot preside.
    for (const { message } of letters)
      if (message.type === 'LastVote') {
        chamber.forge(name, 'alpha', { ...message, passedTo: 5 })
        const state = {
          beat: 0,
          stalled: false,
          heldTo: 5,
          full: 0,
          answers: true,
          hasRoom: true,
          lawBehind: 0,
          batch: 0,
        }
        chamber.forge(name, 'alpha', { type: 'BeatAnswer', ballot: message.ballot, ...state, syncMs })
      }
    chamber.deliverAll(name, 'alpha')
  }
  const hasGivenUpAfter = (ms: number) =>
    !presidesAfter(chamber, ms) && chamber.letters('alpha', 'gamma').some(({ message }) => message.type === 'Failed')
  expect([hasGivenUpAfter(500), hasGivenUpAfter(200)]).toEqual([false, true])
})
