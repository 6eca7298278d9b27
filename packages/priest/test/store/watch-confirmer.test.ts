import { ManualClock } from '@paxon/messenger'
import type { CitizenReply } from '@paxon/wire'
import type { Requester } from '../../src/requester.ts'
import { timesFor } from '../../src/scaled-timeouts.ts'
import { WatchConfirmer } from '../../src/store/watch-confirmer.ts'

function setUp(awaitingCurrent: string) {
  const clock = new ManualClock()
  const law = { number: 4, verdict: { action: 'answer' } }
  const reads: Requester[] = []
  const tellCurrent = jest.fn()
  const watches = { awaitingCurrent, tellCurrent }
  const read = (requester: Requester) => reads.push(requester)
  const confirmer = new WatchConfirmer({ clock, times: timesFor(300), law, watches, read, wake: () => {} } as never)
  const pass = (ms: number) => {
    for (let left = ms; left > 0; left -= 50) {
      confirmer.tick(clock.now())
      clock.advance(50)
      confirmer.iterationEnds()
    }
  }
  const answer = (at: number, decree: number) => reads[at]?.reply({ type: 'answer', decree } as CitizenReply)
  return { law, reads, tellCurrent, pass, answer }
}

test.each([
  ['nobody', 0],
  ['mirrors', 5],
  ['any watches', 6],
])('for %s, a priest reads %i times in 10 s', (awaiting, count) => {
  const { reads, pass } = setUp(awaiting)
  pass(10_000)
  expect(reads).toHaveLength(count)
})

test('watchers are told when the read began, and only once the law has its decree and may answer', () => {
  const { law, tellCurrent, pass, answer } = setUp('mirrors')
  pass(2_500)
  answer(1, 5)
  pass(100)
  Object.assign(law, { number: 5, verdict: { action: 'hold' } })
  pass(100)
  expect(tellCurrent).not.toHaveBeenCalled()
  law.verdict.action = 'answer'
  pass(100)
  expect(tellCurrent.mock.calls).toEqual([[2_200]])
})

test('the late answer to an earlier read does not count for a later one', () => {
  const { tellCurrent, pass, answer } = setUp('mirrors')
  pass(2_500)
  answer(0, 4)
  pass(100)
  expect(tellCurrent).not.toHaveBeenCalled()
})
