import { type ChildProcess, spawn } from 'node:child_process'
import { EventEmitter } from 'node:events'
import { Writable } from 'node:stream'
import { Guard } from '../src/running/guard.ts'

jest.mock('node:child_process', () => ({ spawn: jest.fn() }))

const ORDER = { ids: [7], graceMs: 150, deadline: { endAt: 520, killAt: 670 } }

/** Starts a guard whose process reads nothing. */
function guardWithFullPipe() {
  const stdin = new Writable({ write() {} })
  const child = Object.assign(new EventEmitter(), { pid: 1, exitCode: null, signalCode: null, stdin, kill: jest.fn() })
  jest.mocked(spawn).mockClear()
  jest.mocked(spawn).mockReturnValue(child as unknown as ChildProcess)
  return { guard: new Guard(() => {}), child }
}

test('a guard is killed at the first deadline that does not fit into its pipe', () => {
  const { guard, child } = guardWithFullPipe()
  guard.tell(ORDER)
  expect(child.kill.mock.calls).toEqual([['SIGKILL']])
})

test('a guard without a deadline may fall behind, as that of a busy `watch` does while it starts', () => {
  const { guard, child } = guardWithFullPipe()
  guard.tell({ ...ORDER, deadline: null })
  expect(child.kill).not.toHaveBeenCalled()
})

test('a guard that is killed while it finishes is not replaced', async () => {
  const { guard, child } = guardWithFullPipe()
  const finished = guard.finish()
  child.emit('exit', null, 'SIGKILL')
  await finished
  expect(spawn).toHaveBeenCalledTimes(1)
})
