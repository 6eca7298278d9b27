import { BALLOT_BYTES_MAX, EARLIER_BYTES_MAX, EARLIER_MAX, OPENING_BYTES } from '@paxon/law'
import { nameOf, OLIVE_DAY } from '@paxon/synod'
import { joined } from '../../../testing/wire/arbitraries.ts'
import { helloOf, messageOf } from '../../../testing/wire/builders.ts'
import {
  BadFrame,
  DECREE_BYTES_MAX,
  decodeFrame,
  decodeGodMessage,
  decodeHello,
  decodePeerFrame,
  decodeReplies,
  decodeRequests,
  encodeFrame,
  encodePeerFrame,
  encodeRequests,
  HEAD_BYTES_MAX,
  MESSAGES_MAX,
  RUN_MAX,
} from '../src/index.ts'

const page = (decrees: readonly Uint8Array[]) => messageOf('Page', { decrees })
const olives = (count: number) => new Array<Uint8Array>(count).fill(OLIVE_DAY)
const peer = (...messages: ReturnType<typeof page>[]) => joined(encodePeerFrame({ messages, forwarded: [] }))

test('MESSAGES_MAX: a frame has at most so many messages, requests or forwarded parts', () => {
  const asks = (count: number) =>
    joined(
      encodePeerFrame({
        messages: new Array(count).fill(messageOf('Ask')),
        forwarded: [],
      }),
    )
  expect(decodePeerFrame(asks(MESSAGES_MAX)).messages).toHaveLength(MESSAGES_MAX)
  expect(() => decodePeerFrame(asks(MESSAGES_MAX + 1))).toThrow(BadFrame)
  const requests = (count: number) => joined(encodeRequests(new Array(count).fill({ type: 'status', id: 1 })))
  expect(decodeRequests(requests(MESSAGES_MAX))).toHaveLength(MESSAGES_MAX)
  expect(() => decodeRequests(requests(MESSAGES_MAX + 1))).toThrow(BadFrame)
  const none = new Uint8Array(0)
  const petition = (id: number) => ({
    type: 'petition' as const,
    id,
    session: 1,
    seq: 1,
    acked: 0,
    left: 1,
    body: none,
  })
  const petitions = (count: number) => joined(encodeRequests(Array.from({ length: count }, (_, i) => petition(i))))
  expect(decodeRequests(petitions(MESSAGES_MAX))).toHaveLength(MESSAGES_MAX)
  expect(() => decodeRequests(petitions(MESSAGES_MAX + 1))).toThrow(BadFrame)
  const column = new Array(MESSAGES_MAX).fill(1)
  const heads = {
    type: 'petitions',
    session: 1,
    acked: 0,
    left: 1,
    ids: column,
    seqs: column,
    bytes: column.map(() => 0),
  }
  expect(() => decodeRequests(joined(encodeFrame([heads, heads], [])))).toThrow(BadFrame)
  const carried = (count: number) =>
    joined(encodePeerFrame({ messages: [], forwarded: new Array(count).fill(new Uint8Array(1)) }))
  expect(decodePeerFrame(carried(MESSAGES_MAX)).forwarded).toHaveLength(MESSAGES_MAX)
  expect(() => decodePeerFrame(carried(MESSAGES_MAX + 1))).toThrow(BadFrame)
})

test('a frame of a citizen has at least one request', () => {
  expect(() => decodeRequests(joined(encodeRequests([])))).toThrow(BadFrame)
})

test('RUN_MAX: all runs of a frame together have at most so many decrees, counting olive-day decrees', () => {
  expect(decodePeerFrame(peer(page(olives(RUN_MAX - 1)), page(olives(1)))).messages).toHaveLength(2)
  expect(() => decodePeerFrame(peer(page(olives(RUN_MAX)), page(olives(1))))).toThrow(BadFrame)
  expect(() => decodePeerFrame(peer(page(olives(RUN_MAX + 1))))).toThrow(BadFrame)
  const filled = new Array<Uint8Array>(RUN_MAX).fill(new Uint8Array(1))
  expect(decodePeerFrame(peer(page(filled))).messages).toHaveLength(1)
  expect(() => decodePeerFrame(peer(page(filled), page(olives(1))))).toThrow(BadFrame)
})

test('DECREE_BYTES_MAX: the largest decree, with all that a petition can add, is decoded, one byte more is refused', () => {
  const largest = DECREE_BYTES_MAX + BALLOT_BYTES_MAX + EARLIER_BYTES_MAX + OPENING_BYTES
  expect(decodePeerFrame(peer(page([new Uint8Array(largest)]))).messages).toHaveLength(1)
  expect(() => decodePeerFrame(peer(page([new Uint8Array(largest + 1)])))).toThrow(BadFrame)
})

test('HEAD_BYTES_MAX: the longest head is decoded, one byte more is refused', () => {
  const head = 'x'.repeat(HEAD_BYTES_MAX - 2)
  expect(decodeFrame(joined(encodeFrame(head, []))).head).toBe(head)
  expect(() => decodeFrame(joined(encodeFrame(`${head}x`, [])))).toThrow(BadFrame)
})

test('a long head that is nested more than 16 levels deep is refused unparsed by every decoder', () => {
  const deep = (levels: number) => {
    let head: unknown = 'x]'.repeat(2_100)
    for (let level = 0; level < levels; level++) head = [head]
    return joined(encodeFrame(head, []))
  }
  expect(() => decodeFrame(deep(16))).not.toThrow()
  for (const decode of [decodeFrame, decodeHello, decodeRequests, decodePeerFrame, decodeGodMessage, decodeReplies])
    expect(() => decode(deep(17))).toThrow('nested too deeply')
})

test('a hello with a name or number out of range is refused', () => {
  const hello = helloOf(nameOf('alpha'))
  const said = (changed: object) => joined(encodeFrame({ ...hello, ...changed }, []))
  expect(decodeHello(said({}))).toEqual(hello)
  for (const changed of [
    { name: 'Alpha' },
    { name: 'a'.repeat(32) },
    { birth: '0123456789ABCDEF' },
    { incarnation: 0 },
    { law: { name: 'x'.repeat(201), version: 1 } },
    { remembers: new Array(65).fill(['0123456789abcdef', '0123456789abcdef', 1, 1, 0]) },
    { addresses: { beta: { peer: 'x'.repeat(301), citizens: '' } } },
    { versions: [0, 1] },
    { founding: undefined },
  ]) {
    expect(() => decodeHello(said(changed))).toThrow(BadFrame)
  }
})

test('each write of a frame keeps its own opensFrom', () => {
  const petition = { type: 'petition', session: 9, acked: 0, left: 1, body: new Uint8Array(1) } as const
  const writes = [{}, { opensFrom: 3 }, {}].map((more, i) => ({ ...petition, id: i + 1, seq: i + 1, ...more }))
  expect(decodeRequests(joined(encodeRequests(writes)))).toEqual(writes)
})

test('EARLIER_MAX: each write of a batch keeps its own earlier writes, and one more is refused', () => {
  const petition = { type: 'petition', session: 1, acked: 0, left: 5, body: new Uint8Array(0) } as const
  const batch = (count: number) =>
    [{}, { earlier: Array(count).fill(7) }, {}, { earlier: [1] }].map((more, i) => ({
      ...petition,
      id: i + 1,
      seq: i + 9,
      ...more,
    }))
  expect(decodeRequests(joined(encodeRequests(batch(EARLIER_MAX))))).toEqual(batch(EARLIER_MAX))
  expect(() => decodeRequests(joined(encodeRequests(batch(EARLIER_MAX + 1))))).toThrow(BadFrame)
  const head = { type: 'petitions', session: 1, acked: 0, left: 5, ids: [1], seqs: [9], bytes: [0] }
  for (const earlier of [[], [2, 7], [0, 0]])
    expect(() => decodeRequests(joined(encodeFrame([{ ...head, earlier }], [])))).toThrow(BadFrame)
})
