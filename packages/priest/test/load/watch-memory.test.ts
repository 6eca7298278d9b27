import { KeyValueLaw, LATEST_LEVEL, listQuestion, putBody } from '@paxon/law'
import { ManualClock } from '@paxon/messenger'
import { nameOf } from '@paxon/synod'
import type { CitizenReply, Topic } from '@paxon/wire'
import { memoryInUse } from '../../../../testing/memory.js'
import { Watches } from '../../src/store/watches.js'

const MIB = 2 ** 20
const LARGE = 'x'.repeat(1_000_000)

/** Watches over a store, with citizens that read everything at once. */
function setUp() {
  const law = new KeyValueLaw()
  law.founded(LATEST_LEVEL)
  const clock = new ManualClock()
  const keeper = {
    number: 0,
    state: 'good' as const,
    inquire: (question: Uint8Array) => ({ kind: 'answered', number: 0, bytes: law.query(question) }) as const,
  }
  const watches = new Watches(
    law,
    { me: 'a', clock, keeper, core: { presidentName: nameOf('a'), isBehind: false } },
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
    watches.applied(keeper.number)
  }
  /** @returns their citizen */
  const watch = (count: number, topicOf: (id: number) => Topic) => {
    const watcher = { push, unreadBytes: 0 }
    for (let id = 0; id < count; id++)
      watches.watch(watcher, { type: 'watch', id, topic: topicOf(id), after: null, seen: 0 })
    return watcher
  }
  /** @returns how many replies of each kind the turn has made */
  const endTurn = () => {
    watches.tick(clock.now())
    watches.turnEnds()
    const counts = Object.fromEntries(told)
    told.clear()
    return counts
  }
  return { law, clock, told, keeper, watches, put, watch, endTurn }
}

test('watches and their changes take no more of the heap than is counted', () => {
  const { watches, put, watch, endTurn } = setUp()
  const before = memoryInUse().heapUsed
  for (const citizen of ['a', 'b']) watch(10_000, (id) => ({ key: [citizen, 'watched', id].join('/') }))
  endTurn()
  for (let i = 0; i < 30; i++) put('k', LARGE)
  expect((memoryInUse().heapUsed - before) / watches.bytes).toBeLessThan(1.15)
  expect(watches.bytes).toBeLessThan(24 * MIB)
})

test('watches are refused once they take 32 MiB, until some end', () => {
  const { watches, watch, endTurn } = setUp()
  const topic = { key: 'ж'.repeat(372) }
  const [first] = [1, 2, 3, 4].map(() => watch(10_000, () => topic))
  expect(endTurn()).toEqual({ state: 32_768, OVERLOADED: 40_000 - 32_768 })
  if (first !== undefined) watches.watcherGone(first)
  watch(10_000, () => topic)
  expect(endTurn()).toEqual({ state: 10_000 })
})

test('a turn makes 16 MiB of states, and the other watches get theirs later', () => {
  const { put, watch, endTurn } = setUp()
  put('k', LARGE)
  watch(30, () => ({ key: 'k' }))
  expect([endTurn(), endTurn(), endTurn()]).toEqual([{ state: 17 }, { state: 13 }, {}])
})

test('a turn takes 10 ms for states, and the next ones do not wait for a tick', () => {
  const { clock, told, keeper, watch, endTurn } = setUp()
  const { inquire } = keeper
  keeper.inquire = (question) => {
    clock.advance(4)
    return inquire(question)
  }
  watch(7, () => ({ key: 'k' }))
  expect(endTurn()).toEqual({ state: 3 })
  clock.advance(0)
  expect(told.get('state')).toBe(3)
})

test('a turn makes 16 MiB of events, and watches that miss one get the state', () => {
  const { put, watch, endTurn } = setUp()
  watch(10_000, () => ({ key: 'k' }))
  endTurn()
  for (let i = 0; i < 30; i++) put('k', 'v')
  const { event, state } = endTurn()
  expect([Math.round((event ?? 0) / 10_000), state]).toEqual([26, 10_000])
  put('k', LARGE)
  expect(endTurn()).toEqual({ event: 10_000 })
})

test('beside a full store, watches and changes leave less for the states of lists', () => {
  const { law, keeper, watches, put, watch, endTurn } = setUp()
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
  endTurn()
  expect(overwritesUntilGone()).toBe(9)
})
