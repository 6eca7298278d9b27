import { fork } from 'node:child_process'
import { EventEmitter } from 'node:events'
import { getPriority } from 'node:os'
import { type Outcome, simulateMany } from '../src/index.ts'

jest.mock('node:child_process', () => ({ fork: jest.fn() }))
jest.mock('node:os', () => ({ ...jest.requireActual('node:os'), getPriority: jest.fn() }))
beforeEach(() => jest.useFakeTimers())
afterEach(() => jest.useRealTimers())

test.each([
  { priority: 0, silentMs: 120_000 },
  { priority: 19, silentMs: 1_800_000 },
])('with nice $priority, a seed runs while it makes progress, or else is a crash', async ({ priority, silentMs }) => {
  ;(getPriority as jest.Mock).mockReturnValue(priority)
  const worker = Object.assign(new EventEmitter(), { send: jest.fn(), kill: jest.fn() })
  ;(fork as jest.Mock).mockReturnValue(worker)
  const outcomes: Outcome[] = []
  const all = simulateMany({ seed: 1, seeds: 1, jobs: 1, onOutcome: (outcome) => outcomes.push(outcome) })
  for (let sign = 0; sign < 10; sign++) {
    await jest.advanceTimersByTimeAsync(silentMs / 2)
    worker.emit('message', 'progress')
  }
  expect([outcomes, worker.kill.mock.calls]).toEqual([[], []])
  await jest.advanceTimersByTimeAsync(silentMs)
  await all
  expect(outcomes).toMatchObject([{ ending: 'crash', why: expect.stringContaining('stood still') }])
  expect(worker.kill).toHaveBeenCalledWith('SIGKILL')
})
