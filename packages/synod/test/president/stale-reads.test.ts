import type { CoreParliament } from '../support/core-parliament.ts'
import { beat, late, presidedOver } from '../support/scenarios.ts'

// In each schedule alpha believes that it presides, although gamma has passed a write. A read at alpha may stay
// unanswered, but must not be confirmed as of a decree before that write.

/** Gamma takes over with beta's promise, unnoticed by alpha. Returns the number of gamma's write. */
function writeBehindAlpha(chamber: CoreParliament): number {
  chamber.drop(null, null)
  chamber.install('gamma', ['beta'])
  const x = chamber.petition('gamma', 'x')
  chamber.vote('gamma', 'beta')
  chamber.drop(null, null)
  const number = chamber.answered.get(x)
  if (number === undefined || !chamber.core('alpha').presides) throw new Error('The schedule has missed its case.')
  return number
}

/** Beta answers a heartbeat of alpha. Returns a function that delivers the answer. */
function delayedAnswer(chamber: CoreParliament): () => void {
  beat(chamber, 'alpha')
  chamber.deliverAll('alpha', 'beta', 'Beat')
  const answers = chamber.letters('beta', 'alpha', 'BeatAnswer')
  expect(answers).not.toEqual([])
  return late(chamber, answers)
}

function expectCurrent(chamber: CoreParliament, read: number, write: number): void {
  expect(chamber.confirmed.get(read) ?? write).toBeGreaterThanOrEqual(write)
}

test('a read is current although an answer to an earlier heartbeat arrives after it', () => {
  const chamber = presidedOver()
  const arrive = delayedAnswer(chamber)
  const write = writeBehindAlpha(chamber)
  const read = chamber.inquire('alpha')
  arrive()
  chamber.deliverAll('beta', 'alpha', 'BeatAnswer')
  expectCurrent(chamber, read, write)
})

test('a read is current although an answer from an earlier ballot has a higher heartbeat number', () => {
  const chamber = presidedOver()
  for (let i = 0; i < 5; i++) beat(chamber, 'alpha', 'beta', 'gamma')
  const arrive = delayedAnswer(chamber)
  chamber.crash('alpha')
  chamber.restart('alpha')
  chamber.drop(null, null)
  chamber.install('alpha', ['beta', 'gamma'])
  const write = writeBehindAlpha(chamber)
  const read = chamber.inquire('alpha')
  arrive()
  chamber.deliverAll('beta', 'alpha', 'BeatAnswer')
  expectCurrent(chamber, read, write)
})

test('a read is current although its heartbeat reaches a follower of the new president', () => {
  const chamber = presidedOver()
  const write = writeBehindAlpha(chamber)
  const read = chamber.inquire('alpha')
  chamber.deliver('alpha', 'beta', 'Beat')
  chamber.deliverAll('beta', 'alpha', 'BeatAnswer')
  expectCurrent(chamber, read, write)
})
