import { type Ballot, type Legislator, type Message, nameOf, type Run } from '@paxon/synod'
import {
  DECREE_BYTES_MAX,
  decodePeerFrame,
  encodePeerFrame,
  HEAD_BYTES_MAX,
  MESSAGES_MAX,
  PEER_FRAME_BYTES_MAX,
  RUN_MAX,
} from '@paxon/wire'
import * as fc from 'fast-check'
import { messagesOf } from '../../../../testing/wire/arbitraries.ts'
import { messageOf } from '../../../../testing/wire/builders.ts'
import { FrameEncoder, PendingFrame, sizeOfForwarded, sizeOfMessage } from '../../src/peers/send-queue.ts'
import { ask, page } from './test-network.ts'

/** Messages with the shortest and the longest values. */
const number = fc.constantFrom(1, 1234, Number.MAX_SAFE_INTEGER)
const legislator = fc.record<Legislator>({
  name: fc.constantFrom(nameOf('a'), nameOf('z'.repeat(31))),
  incarnation: fc.constantFrom(1, 999_999_999),
})
const ballot = fc.record<Ballot>({ round: number, by: legislator })
const decree = fc.constantFrom(0, 1, 9, 10, 99, 1_000, 12_345).map((length) => new Uint8Array(length))
const decrees = fc.array(decree, { maxLength: 20 })
const run = fc.record<Run>({ from: number, decrees })
const message = messagesOf({
  whole: number,
  wholeOrNull: fc.option(number),
  perMille: fc.constantFrom(0, 1_000),
  flag: fc.boolean(),
  optionalWhole: number,
  optionalFlag: fc.boolean(),
  ballot,
  ballotOrNull: fc.option(ballot),
  quorum: fc.array(legislator, { maxLength: 31 }),
  role: fc.constantFrom('legislator', 'learner'),
  refused: fc.constantFrom('NextBallot', 'BeginBallot', 'Beat'),
  firstNumber: number,
  decrees,
  runs: fc.array(run),
  voteRuns: fc.array(fc.record({ from: number, decrees, ballot })),
})

const sizeOf = (parts: readonly Uint8Array[]): number => parts.reduce((sum, part) => sum + part.length, 0)

const pendingOf = (messages: readonly Message[], forwarded: readonly Uint8Array[] = []): PendingFrame => {
  const pending = new PendingFrame()
  for (const message of messages) pending.add(message)
  for (const bytes of forwarded) pending.addForwarded(bytes)
  return pending
}

/** The length of the head, which the first four bytes of a frame tell. */
const headBytes = ([first = new Uint8Array(4)]: readonly Uint8Array[]): number =>
  new DataView(first.buffer, first.byteOffset).getUint32(0, true)

describe('estimated sizes', () => {
  test('no message and no frame is larger than estimated', async () => {
    await fc.assert(
      fc.property(
        fc.array(message, { maxLength: 5 }),
        fc.array(decree.filter(({ length }) => length > 0)),
        (said, carried) => {
          const head = headBytes(encodePeerFrame({ messages: said, forwarded: carried }))
          const sizes = [...said.map(sizeOfMessage), ...carried.map(sizeOfForwarded)]
          expect(head - 32).toBeLessThanOrEqual(sizes.reduce((sum, size) => sum + size.head, 0))
          expect(sizeOf(encodePeerFrame({ messages: said, forwarded: carried }))).toBeLessThanOrEqual(
            pendingOf(said, carried).bytes,
          )
        },
      ),
    )
  })

  test('nor are the longest messages', () => {
    const by = { name: nameOf('z'.repeat(31)), incarnation: 999_999_999 }
    const ballot = { round: Number.MAX_SAFE_INTEGER, by }
    const from = Number.MAX_SAFE_INTEGER
    const longest: Message[] = [
      page(from, DECREE_BYTES_MAX),
      messageOf('Page', { from, passedTo: from, decrees: new Array(RUN_MAX).fill(new Uint8Array(1)) }),
      messageOf('BeginBallot', { from, ballot, quorum: new Array(31).fill(by), upTo: from }),
      messageOf('LastVote', {
        ballot,
        after: from,
        passedTo: from,
        from,
        to: from,
        votes: new Array(100).fill({ from, ballot, decrees: [new Uint8Array(DECREE_BYTES_MAX)] }),
      }),
      messageOf('Refused', { ballot, of: 'BeginBallot', promised: ballot, hears: false }),
    ]
    for (const message of longest) {
      const size = sizeOf(encodePeerFrame({ messages: [message], forwarded: [] }))
      expect(size).toBeLessThanOrEqual(pendingOf([message]).bytes)
    }
  })

  test('a run of olive-day decrees is estimated as small as it is', () => {
    const run = messageOf('Page', { decrees: new Array(RUN_MAX).fill(new Uint8Array(0)) })
    expect(pendingOf([run]).bytes).toBeLessThan(1_000)
  })
})

describe('frames', () => {
  const framesOf = (pending: PendingFrame) => new FrameEncoder().encode(pending)
  const read = (pending: PendingFrame) =>
    framesOf(pending).map((parts) => decodePeerFrame(new Uint8Array(Buffer.concat(parts))))

  test('no frame exceeds a limit, and splitting loses and moves nothing', () => {
    const carried = Array.from({ length: 3_000 }, (_, i) => new Uint8Array(7_000).fill(i))
    const said = Array.from({ length: 3_000 }, (_, i) => page(i + 1, 3_000))
    const pending = pendingOf(said, carried)
    for (const parts of framesOf(pending)) {
      expect(headBytes(parts)).toBeLessThanOrEqual(HEAD_BYTES_MAX)
      expect(sizeOf(parts)).toBeLessThanOrEqual(PEER_FRAME_BYTES_MAX)
    }
    const frames = read(pending)
    for (const frame of frames) expect(frame.messages.length + frame.forwarded.length).toBeLessThanOrEqual(MESSAGES_MAX)
    const inOrder = (message: Message, index: number) => message.type === 'Page' && message.from === index + 1
    expect(frames.flatMap((frame) => frame.messages).every(inOrder)).toBe(true)
    expect(frames.flatMap((frame) => frame.forwarded).map((bytes) => bytes[0])).toEqual(
      carried.map((bytes) => bytes[0]),
    )
  })

  test('no frame has more than MESSAGES_MAX forwarded parts, however small they are', () => {
    const frames = read(
      pendingOf(
        [],
        Array.from({ length: MESSAGES_MAX + 1 }, () => new Uint8Array(1)),
      ),
    )
    expect(frames.map((frame) => frame.forwarded.length)).toEqual([MESSAGES_MAX, 1])
  })

  test('there are as few frames as possible', () => {
    expect(read(pendingOf(Array.from({ length: 1_000 }, (_, i) => ask(i)))).length).toBe(1)
    expect(read(pendingOf(Array.from({ length: 15 }, (_, i) => page(i + 1, 1_048_576)))).length).toBe(1)
    expect(read(pendingOf(Array.from({ length: 30 }, (_, i) => page(i + 1, 1_048_576)))).length).toBe(2)
  })
})

test('olive-day decrees that are too many for one frame leave in several', () => {
  const decrees = new Array<Uint8Array>(RUN_MAX / 2 + 1).fill(new Uint8Array(0))
  const begin = (from: number) => messageOf('BeginBallot', { from, decrees })
  const frames = new FrameEncoder().encode(pendingOf([begin(1), begin(RUN_MAX)]))
  expect(frames.map((parts) => decodePeerFrame(Buffer.concat(parts)).messages.length)).toEqual([1, 1])
})
