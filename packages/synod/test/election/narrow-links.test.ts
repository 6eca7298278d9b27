import { CoreParliament } from '../support/core-parliament.js'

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
