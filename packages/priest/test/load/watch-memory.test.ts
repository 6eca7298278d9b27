import { type Change, type KeyChange, KeyValueLaw, LATEST_LEVEL, listQuestion, putBody } from '@paxon/law'
import { ManualClock } from '@paxon/messenger'
import { nameOf } from '@paxon/synod'
import type { CitizenReply, Topic } from '@paxon/wire'
import { memoryInUse } from '../../../../testing/memory.ts'
import { NO_TROUBLE, verdictOn } from '../../src/law/verdict.ts'
import { Scheduler } from '../../src/scheduler.ts'
import type { Stretch } from '../../src/store/change-history.ts'
import { FAR_CITIZENS_MAX, Watches } from '../../src/store/watches.ts'

const MIB = 2 ** 20
const LARGE = 'x'.repeat(1_000_000)

/** Watches over a store, with citizens that read everything at once. */
function setUp() {
  const law = new KeyValueLaw()
  law.founded(LATEST_LEVEL)
  const clock = new ManualClock()
  const keeper = {
    number: 0,
    verdict: verdictOn(NO_TROUBLE),
    inquire: (question: Uint8Array) => ({ kind: 'answered', number: 0, bytes: law.query(question) }) as const,
  }
  const past: { number: number; decree: Uint8Array; changes: KeyChange[] }[] = []
  const history = {
    last: [] as readonly Change[],
    agreedTo: 0,
    from: 1,
    since: null,
    pastSource: null,
    findDate: () => true,
    reads: 0,
    backlogBytes: 0,
    bytesAfter: () => history.backlogBytes,
    keepTail: () => {},
    unwatched: () => {},
    read: (after: number, done: (read: Stretch) => void) => {
      history.reads += 1
      done({ after, to: keeper.number, changed: past.slice(after) })
    },
  }
  const scheduler = new Scheduler(clock, () => {})
  const watches = new Watches(
    law,
    {
      me: 'a',
      clock,
      scheduler,
      keeper,
      history,
      core: { presidentName: nameOf('a'), isBehind: false, state: 'legislator', passedTo: 0 },
    },
    () => null,
  )
  const told = new Map<string, number>()
  const push = (reply: CitizenReply) => {
    const what = reply.type === 'error' ? reply.code : reply.type
    told.set(what, (told.get(what) ?? 0) + 1)
  }
  const put = (key: string, value: string) => {
    keeper.number += 1
    law.apply(putBody(key, value), keeper.number)
    const changes = [{ key, value, version: keeper.number }]
    past.push({ decree: new Uint8Array(0), number: keeper.number, changes })
    history.last = changes
    watches.applied(keeper.number)
  }
  /** @returns their citizen */
  const watch = (count: number, topicOf: (id: number) => Topic, more = {}) => {
    const watcher = { push, unreadBytes: 0, version: 4 }
    for (let id = 0; id < count; id++)
      watches.watch(watcher, { type: 'watch', id, topic: topicOf(id), after: null, seen: 0, ...more })
    return watcher
  }
  /** @returns how many replies of each kind the iteration has made, and with `isAlone` not the iterations after it */
  const endIteration = (isAlone = false) => {
    watches.tick(clock.now())
    watches.iterationEnds()
    while (scheduler.serve() && !isAlone);
    const counts = Object.fromEntries(told)
    told.clear()
    return counts
  }
  return { law, clock, told, keeper, history, watches, put, watch, endIteration }
}

test('watches take no more of the heap than is counted', () => {
  const { watches, watch, endIteration } = setUp()
  const before = memoryInUse().heapUsed
  for (const citizen of ['a', 'b']) watch(10_000, (id) => ({ key: [citizen, 'watched', id].join('/') }))
  endIteration()
  expect((memoryInUse().heapUsed - before) / watches.bytes).toBeLessThan(1.15)
  expect(watches.bytes).toBeLessThan(8 * MIB)
})

test('watches are refused once they take 32 MiB, until some end', () => {
  const { watches, watch, endIteration } = setUp()
  const topic = { key: 'ж'.repeat(372) }
  const [first] = [1, 2, 3, 4].map(() => watch(10_000, () => topic))
  expect(endIteration()).toEqual({ state: 32_768, OVERLOADED: 40_000 - 32_768 })
  if (first !== undefined) watches.watcherGone(first)
  watch(10_000, () => topic)
  expect(endIteration()).toEqual({ state: 10_000 })
})

test('an iteration makes 512 KiB of states, and the other watches get theirs later', () => {
  const { put, watch, endIteration } = setUp()
  put('k', LARGE.slice(0, 200_000))
  watch(30, () => ({ key: 'k' }))
  expect([endIteration(true), endIteration(), endIteration()]).toEqual([{ state: 3 }, { state: 27 }, {}])
})

test('an iteration takes 2 ms for states, and the next ones make the others', () => {
  const { clock, keeper, watch, endIteration } = setUp()
  const { inquire } = keeper
  let spentMs = 0
  const now = clock.now.bind(clock)
  clock.now = () => now() + spentMs
  keeper.inquire = (question) => {
    spentMs += 0.8
    return inquire(question)
  }
  watch(7, () => ({ key: 'k' }))
  expect(endIteration(true)).toEqual({ state: 3 })
  expect(endIteration()).toEqual({ state: 4 })
})

test('an iteration makes 16 MiB of events, and watches that miss one share a reading of the history', () => {
  const { told, history, put, watch, endIteration } = setUp()
  watch(10_000, () => ({ key: 'k' }))
  endIteration()
  for (let i = 0; i < 30; i++) put('k', 'v')
  const event = told.get('event') ?? 0
  expect(Math.round(event / 10_000)).toBe(26)
  expect(endIteration()).toEqual({ event: 300_000 })
  expect(history.reads).toBeLessThanOrEqual(2)
  put('k', LARGE)
  expect(endIteration()).toEqual({ event: 10_000 })
})

test('beside a full store, watches leave less for the states of lists', () => {
  const { law, keeper, watches, put, watch, endIteration } = setUp()
  const page = listQuestion({ limit: 1, keys: true })
  for (let i = 0; i < 134; i++) put(`${i}`, LARGE)
  const overwritesUntilGone = () => {
    const { number } = keeper
    watches.copies.keepFor(law.query(page), number)
    let count = 0
    for (; watches.copies.ask(page, number) && count < 134; count++) put(`${count}`, LARGE)
    return count
  }
  expect(overwritesUntilGone()).toBe(34)
  for (let i = 0; i < 4; i++) watch(10_000, () => ({ key: 'k'.repeat(1_000) }))
  endIteration()
  expect(overwritesUntilGone()).toBe(17)
})

test('a watch is sent nothing beyond its room, until it asks for more', () => {
  const { watches, put, watch, endIteration } = setUp()
  const watcher = watch(1, () => ({ key: 'k' }), { room: 1_500_000 })
  endIteration()
  for (let i = 0; i < 5; i++) put('k', LARGE)
  expect(endIteration()).toEqual({ event: 2 })
  expect(watches.standingOf(watcher)).toBe('served')
  watches.more(watcher, { type: 'more', id: 0, room: 4_000_000 })
  expect(endIteration()).toEqual({ event: 3 })
  expect(watches.behindCount).toBe(0)
})

test('beyond the limit, clients that are far behind are sent to another priest, and a mirror takes the state', () => {
  const { history, put, watch, endIteration } = setUp()
  put('k', 'v')
  history.backlogBytes = 5 * MIB
  for (let i = 0; i <= FAR_CITIZENS_MAX; i++) watch(1, () => ({ key: 'k' }), { after: 0, room: 0 })
  watch(1, () => ({ key: 'k' }), { after: 0 })
  expect(endIteration()).toEqual({ watching: FAR_CITIZENS_MAX, OVERLOADED: 1, state: 1 })
})

test('if the disk gives no changes, a watch is sent to another priest, and a mirror takes the state', () => {
  const { clock, history, put, watch, endIteration } = setUp()
  put('k', 'v')
  history.read = () => {}
  for (const more of [{ after: 0, room: 1_000 }, { after: 0 }]) watch(1, () => ({ key: 'k' }), more)
  expect(endIteration()).toEqual({ watching: 2 })
  clock.advance(2_001)
  expect(endIteration()).toEqual({ BEHIND: 1, state: 1 })
})
