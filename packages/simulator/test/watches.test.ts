import type { WatchEvent } from '@paxon/citizen'
import { deleteBody, encodeEnvelope, LATEST_LEVEL, putBody } from '@paxon/law'
import { HistoryChecker } from '../src/checkers/history.ts'
import { checkWatches } from '../src/checkers/watches.ts'
import { Verdict } from '../src/outcome.ts'

/** Decree 1 opens the session, 2 to 5 write, 6 saves a snapshot. */
const petition = (seq: number, body: Uint8Array) =>
  encodeEnvelope({ kind: 'decree', session: 1, seq, acked: 0, time: 0, body })
const DECREES = [
  encodeEnvelope({ kind: 'session', time: 0, uniqueId: 1 }),
  petition(1, putBody('a/1', 'x')),
  petition(2, putBody('b', 'x')),
  petition(3, putBody('a/1', 'y')),
  petition(4, deleteBody('a/1')),
  encodeEnvelope({ kind: 'save' }),
]

const state = (decree: number, ...values: string[]): WatchEvent => ({
  kind: 'state',
  cursor: '',
  decree,
  entries: values.map((value) => ({ key: 'a/1', value, version: decree })),
  first: true,
  more: false,
})
const change = (decree: number, value: string | null, key = 'a/1'): WatchEvent => ({
  kind: 'change',
  cursor: '',
  decree,
  changes: [{ key, value, version: decree }],
})
const seen = (decree: number): WatchEvent => ({ kind: 'seen', cursor: '', decree })

function complaint(...events: WatchEvent[]): string | null {
  const verdict = new Verdict(() => {})
  const lostTo = new Map(events.map((event) => [event, 2]))
  checkWatches(
    [{ name: 'w1', prefix: 'a/', events, correctedFrom: null, warned: null, lostTo }],
    DECREES,
    LATEST_LEVEL,
    verdict,
  )
  return verdict.why
}

describe('a law has stored X in place of x at decree 2, and y at decree 4', () => {
  const stored = [
    { number: 2, value: 'X', version: 2 },
    { number: 4, value: 'y', version: 4 },
  ]
  const faulty = { key: 'a/1', storedAt: (decree: number) => stored.findLast(({ number }) => number <= decree) }
  /** @param warnedAt how many events had arrived when the watch heard from the priest that had noticed */
  function complaintAfter(warnedAt: number | null, ...events: WatchEvent[]): string | null {
    const verdict = new Verdict(() => {})
    const warned = warnedAt === null ? null : { from: 0, to: warnedAt }
    const watched = { name: 'w1', prefix: 'a/', events, correctedFrom: warnedAt, warned, lostTo: new Map() }
    checkWatches([watched], DECREES, LATEST_LEVEL, verdict, faulty)
    return verdict.why
  }

  test('a watch may see that value, and must be corrected only if it is still at that priest', () => {
    expect(complaintAfter(null, state(1), change(2, 'X'), change(4, 'y'))).toBeNull()
    expect(complaintAfter(2, state(1), change(2, 'X'), state(4, 'y'))).toBeNull()
    expect(complaintAfter(2, state(1), change(2, 'X'), change(4, 'y'))).toMatch(/not corrected/)
  })

  test('no other value is excused, and that one not after the priest has noticed', () => {
    expect(complaintAfter(null, state(1), change(2, 'z'))).toMatch(/wrong changes of decree 2/)
    expect(complaintAfter(null, state(1), change(2, 'X'), change(4, 'X'))).toMatch(/wrong changes of decree 4/)
    expect(complaintAfter(2, state(1), change(2, 'X'), state(2, 'X'))).toMatch(/wrong state as of decree 2/)
  })
})

test('a watcher that is told everything in order is not complained about', () => {
  expect(complaint(state(1), change(2, 'x'), seen(3), change(4, 'y'), change(5, null), seen(6))).toBeNull()
  expect(complaint(state(1), state(6))).toBeNull()
  expect(complaint()).toBeNull()
})

test.each([
  [3, /^$/],
  [2, /each history has the changes after decree 2/],
])('a skip after decree 2 is judged when a priest cannot read decree %i', (number, why) => {
  const verdict = new Verdict(() => {})
  const histories = new HistoryChecker(verdict)
  histories.logged('alpha', { event: 'unreadable', why: `decree ${number} cannot be read from 00000002.page` })
  const events = [state(2, 'x'), state(4, 'y')]
  const unreadableTo = new Map(events.map((event) => [event, histories.unreadableTo]))
  const watched = {
    name: 'w1',
    prefix: 'a/',
    events,
    correctedFrom: null,
    warned: null,
    lostTo: new Map(),
    unreadableTo,
  }
  checkWatches([watched], DECREES, LATEST_LEVEL, verdict)
  expect(verdict.why ?? '').toMatch(why)
})

test.each<[string, WatchEvent[], RegExp]>([
  ['a state that lacks a key', [state(2)], /state as of decree 2/],
  ['a state that has a key too many', [state(1, 'x')], /state as of decree 1/],
  ['a change that is left out', [state(1), change(4, 'y')], /what decree 2 has changed/],
  ['a change that is left out before the next decree is seen', [state(2, 'x'), seen(4)], /what decree 4 has changed/],
  ['a skip within the history', [state(1), state(4, 'y')], /history/],
  ['a skip across a snapshot, of changes that no priest has lost', [state(2, 'x'), state(6)], /history/],
  ['a change that comes twice', [state(1), change(2, 'x'), change(2, 'x')], /decree 2 after decree 2/],
  ['a wrong value', [state(1), change(2, 'y')], /wrong changes of decree 2/],
  ['a key that is not watched', [state(2, 'x'), change(3, 'x', 'b')], /wrong changes of decree 3/],
  ['a change before any state', [change(2, 'x')], /before a state/],
])('%s is found', (_, events, why) => {
  expect(complaint(...events)).toMatch(why)
})
