import { ManualClock } from '@paxon/messenger'
import { ITERATION_MS, Scheduler } from '../../src/scheduler.ts'
import { CatchUp } from '../../src/store/catch-up.ts'
import type { Watch, Watcher } from '../../src/store/watch-kinds.ts'

const LAST = 1_000
const citizen = (): Watcher => ({ push: () => {}, unreadBytes: 0 })

/** A state takes 1 ms, and a stretch of the history has one decree. */
function setUp() {
  const clock = new ManualClock()
  let usedMs = 0
  jest.spyOn(clock, 'now').mockImplementation(() => usedMs)
  const scheduler = new Scheduler(clock, () => {})
  const catchUp = new CatchUp({
    clock,
    scheduler,
    history: { keepTail: () => {}, read: (after, done) => done({ after, to: after + 1, changed: [] }) },
    applied: () => LAST,
    sendState: (watch) => {
      usedMs += 1
      watch.after = LAST
      return 0
    },
    advanced: () => {
      usedMs += 1
    },
  })
  const add = (watcher: Watcher, after: number | null = null): Watch => {
    const kind = after === null ? 'mirror' : 'history'
    const rest = { id: 1, topic: { key: 'k' }, attached: undefined, beginsAt: 0, upTo: LAST, room: 1, lacks: null }
    const watch: Watch = { ...rest, kind, watcher, after }
    catchUp.add(watch)
    return watch
  }
  return { scheduler, catchUp, add }
}

test.each([
  ['new watches', null],
  ['readings of the history', 0],
])('a new watch does not wait for the thousand %s of another citizen', (_, after) => {
  const [{ scheduler, add }, flooder] = [setUp(), citizen()]
  for (let i = 0; i < 1_000; i++) add(flooder, after)
  scheduler.serve()
  const watch = add(citizen())
  scheduler.serve()
  expect(watch.after).toBe(LAST)
})

test('a reading of the history goes on while another citizen begins watches without end', () => {
  const [{ scheduler, add }, flooder] = [setUp(), citizen()]
  const reading = add(citizen(), 0)
  for (let iteration = 0; iteration < 10; iteration++) {
    for (let i = 0; i < 12; i++) add(flooder)
    scheduler.serve()
  }
  expect(reading.after).toBeGreaterThan(0)
})

test('a reading of the history does not wait for each reading of another citizen', () => {
  const [{ scheduler, add }, flooder] = [setUp(), citizen()]
  for (let i = 0; i < 200; i++) add(flooder, i < 100 ? 2 * i : 600 + 2 * i - 200)
  const reading = add(citizen(), 500)
  for (let iteration = 0; iteration < 100 / (ITERATION_MS + 1); iteration++) scheduler.serve()
  expect(reading.after).toBeGreaterThan(505)
})

test('a citizen is owed changes while one of its mirrors is behind', () => {
  const [{ scheduler, catchUp, add }, own, other] = [setUp(), citizen(), citizen()]
  const [first] = [add(own), add(own), add(other, 0)]
  catchUp.add(first)
  catchUp.delete(first)
  catchUp.delete(first)
  expect([catchUp.owes(own), catchUp.owes(other)]).toEqual([true, false])
  scheduler.serve()
  expect(catchUp.owes(own)).toBe(false)
})
