import { fork } from 'node:child_process'
import { EventEmitter } from 'node:events'
import { type Outcome, simulateMany } from '../src/index.js'

jest.mock('node:child_process', () => ({ fork: jest.fn() }))
beforeEach(() => jest.useFakeTimers())
afterEach(() => jest.useRealTimers())

test('a slow seed runs as long as it makes progress, and one that stands still is a crash', async () => {
  const worker = Object.assign(new EventEmitter(), { send: jest.fn(), kill: jest.fn() })
  ;(fork as jest.Mock).mockReturnValue(worker)
  const outcomes: Outcome[] = []
  const all = simulateMany({ seed: 1, seeds: 1, jobs: 1, onOutcome: (outcome) => outcomes.push(outcome) })
  for (let minute = 0; minute < 10; minute++) {
    await jest.advanceTimersByTimeAsync(60_000)
    worker.emit('message', 'progress')
  }
  expect([outcomes, worker.kill.mock.calls]).toEqual([[], []])
  await jest.advanceTimersByTimeAsync(120_000)
  await all
  expect(outcomes).toMatchObject([{ ending: 'crash', why: expect.stringContaining('stood still') }])
  expect(worker.kill).toHaveBeenCalledWith('SIGKILL')
})
