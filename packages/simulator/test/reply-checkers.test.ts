import {
  acquireBody,
  encodeEnvelope,
  KeyValueLaw,
  LATEST_LEVEL,
  LawExecutor,
  leaseBody,
  putBody,
  renewQuestion,
} from '@paxon/law'
import { nameOf } from '@paxon/synod'
import { checkReplies } from '../src/checkers/replies.ts'
import { Timeline } from '../src/checkers/timeline.ts'
import { checkWriteOrder } from '../src/checkers/write-order.ts'
import { Verdict } from '../src/outcome.ts'
import { tokenOfBody } from '../src/world/law.ts'

const SESSION = encodeEnvelope({ kind: 'session', time: 0, uniqueId: 0 })
const write = (seq: number, acked: number, body = putBody('k', `${seq}`), earlier?: number[]) =>
  ({ kind: 'decree', session: 1, seq, acked, time: 0, body, ...(earlier && { earlier }) }) as const

function objectionTo(decrees: Uint8Array[], timeline = new Timeline({ now: 0 })) {
  const verdict = new Verdict(() => {})
  checkReplies(timeline, decrees, LATEST_LEVEL, new KeyValueLaw(), verdict)
  return verdict.why
}

describe('a write that the law drops', () => {
  const withAcked = (acked: number) =>
    [SESSION, encodeEnvelope(write(3, acked, putBody('k', '3'), [2])), encodeEnvelope(write(1, 0))] as Uint8Array[]

  it('may have been given up in a write that came too early', () => {
    expect(objectionTo(withAcked(1))).toBeNull()
  })

  it('must have been given up', () => {
    const { apply } = LawExecutor.prototype
    using _drops = jest.spyOn(LawExecutor.prototype, 'apply').mockImplementation(function (number, decree) {
      return number === 3 ? { kind: 'acknowledged' } : apply.call(this, number, decree)
    })
    expect(objectionTo(withAcked(0))).toMatch(/^decree 3 drops/)
  })
})

describe('the answer to a renewal', () => {
  const [first, second] = [2, 3].map((lease) => ({ lease, locks: [] }))

  it.each([
    ['all leases', [first, second], /^$/],
    ['only the first lease', [first], /^$/],
    ['only the last lease', [second], /instead of/],
    ['a living lease as ended', [first, null], /instead of/],
    ['no lease', [], /instead of/],
  ])('is judged if it has %s', (_, leases, why) => {
    const timeline = new Timeline({ now: 0 })
    const request = { type: 'inquiry', id: 1, level: 'linearizable', seen: 0, body: renewQuestion([2, 3]) }
    const reply = { type: 'answer', id: 1, decree: 3, body: new TextEncoder().encode(JSON.stringify({ leases })) }
    timeline.exchanges.push({ priest: 'alpha', connection: 1, request, arrivedAt: 0, after: 0, replies: [reply] })
    const grants = [1, 2].map((seq) => encodeEnvelope(write(seq, 0, leaseBody(10_000))))
    expect(objectionTo([SESSION, ...grants], timeline) ?? '').toMatch(why)
  })
})

describe('two writes of one key', () => {
  /** The president sends the second write's decree first, as after a lost frame. */
  function objectionToNumbers(ofFirst: number, ofSecond: number) {
    const timeline = new Timeline({ now: 0 })
    const ballot = { round: 1, by: { name: nameOf('alpha'), incarnation: 1 } }
    for (const seq of [1, 2]) timeline.arrived('alpha', 1, { ...write(seq, 0), type: 'petition', id: seq })
    timeline.proposed(ballot, ofSecond, [encodeEnvelope(write(2, 0))])
    timeline.proposed(ballot, ofFirst - 1, [new Uint8Array(), encodeEnvelope(write(1, 0))])
    const verdict = new Verdict(() => {})
    checkWriteOrder(timeline, { repeat: 0, delay: 0 }, verdict)
    return verdict.why
  }

  it('are in order by the numbers of their decrees, whichever was sent first', () => {
    expect(objectionToNumbers(5, 6)).toBeNull()
    expect(objectionToNumbers(6, 5)).toMatch(/^alpha proposed/)
  })
})

test('only the value of an exclusive lock must be unique, since a reader asks again after losing its lease', () => {
  const tokenIf = (shared: boolean) =>
    tokenOfBody(acquireBody({ lock: 'l', ttl: 10_000, permits: 1, value: 'ada', wait: true, shared }))
  expect([tokenIf(false), tokenIf(true)]).toEqual(['ada', null])
})
