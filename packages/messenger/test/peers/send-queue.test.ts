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
import fc from 'fast-check'
import { messagesOf } from '../../../../testing/wire/arbitraries.js'
import { messageOf } from '../../../../testing/wire/builders.js'
import { type Clock, type CloseReason, NETWORK_CLOSE } from '../../src/index.js'
import { FrameEncoder, PendingFrame, sizeOfForwarded, sizeOfMessage } from '../../src/peers/send-queue.js'
import { StallDetector } from '../../src/peers/stall-detector.js'
import { ask, page } from './test-network.js'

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
  test('no message and no frame is larger than estimated', () => {
    fc.assert(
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

describe('StallDetector', () => {
  /** A detector with timers that a test fires one by one, as the system does after a pause of the process. */
  function detect() {
    let nowMs = 0
    let buffered = 0
    let pings = 0
    const stalls: CloseReason[] = []
    const timers: { readonly ms: number; readonly call: () => void }[] = []
    const clock: Clock = {
      now: () => nowMs,
      after: (ms, call) => {
        const timer = { ms, call }
        timers.push(timer)
        return () => timers.splice(timers.indexOf(timer), 1)
      },
    }
    const detector = new StallDetector({
      clock,
      limits: { stalledMs: 10_000, silentMs: 5_000 },
      connection: {
        get bufferedBytes() {
          return buffered
        },
        ping: () => {
          pings++
        },
      },
      onStalled: (reason) => stalls.push(reason),
    })
    const fire = () => timers.shift()?.call()
    return {
      detector,
      timers,
      /** Sends something of which so many bytes stay in the buffer. */
      send: (bytes: number) => {
        detector.beforeSending()
        buffered += bytes
        detector.afterSending()
      },
      take: (bytes: number) => {
        buffered -= bytes
      },
      fire,
      /** Lets one check happen, and the decision if it is due. */
      check: (passedMs = 1_000) => {
        nowMs += passedMs
        fire()
        if (timers[0]?.ms === 0) fire()
      },
      stalls: () => stalls.length,
      codes: () => stalls.map(({ code }) => code),
      pings: () => pings,
    }
  }

  test('a pause of this process does not count as silence of the peer', () => {
    const { send, check, stalls } = detect()
    send(100)
    check(60_000)
    expect(stalls()).toBe(0)
    for (let checks = 2; checks < 10; checks++) check()
    expect(stalls()).toBe(0)
    check()
    expect(stalls()).toBe(1)
  })

  test('what arrived during a pause of this process is read before the peer is given up', () => {
    const { detector, send, fire, check, stalls } = detect()
    send(0)
    for (let checks = 1; checks < 5; checks++) check()
    fire()
    detector.answered()
    fire()
    expect(stalls()).toBe(0)
  })

  test('what the peer took during the pause counts as well', () => {
    const { take, send, fire, check, stalls } = detect()
    send(100)
    for (let checks = 1; checks < 10; checks++) check()
    fire()
    take(50)
    fire()
    expect(stalls()).toBe(0)
  })

  test('a peer that takes anything gets the whole time again, even if more was sent since', () => {
    const { send, take, check, stalls } = detect()
    send(100)
    for (let round = 0; round < 5; round++) {
      for (let checks = 0; checks < 9; checks++) check()
      take(10)
      send(1_000)
    }
    expect(stalls()).toBe(0)
  })

  test('a peer that took everything is not watched until something is sent again', () => {
    const { detector, send, take, check, stalls, timers } = detect()
    send(100)
    for (let checks = 0; checks < 9; checks++) check()
    take(100)
    detector.answered()
    check()
    expect(timers.length).toBe(0)
    send(100)
    for (let checks = 0; checks < 9; checks++) check()
    expect(stalls()).toBe(0)
  })

  test('a peer that answers no ping is given up sooner when nothing is buffered', () => {
    const { send, check, codes } = detect()
    for (let checks = 0; checks < 5; checks++) {
      expect(codes()).toEqual([])
      send(0)
      check()
    }
    expect(codes()).toEqual([NETWORK_CLOSE.BROKEN])
  })

  test('a peer that answers gets one ping for each check while something is sent, and then no more', () => {
    const { detector, send, check, stalls, pings, timers } = detect()
    for (let checks = 0; checks < 20; checks++) {
      send(0)
      send(0)
      detector.answered()
      check()
    }
    expect([pings(), stalls()]).toEqual([21, 0])
    detector.answered()
    check()
    expect([pings(), timers.length]).toEqual([21, 0])
  })

  test('after stop there are no more checks', () => {
    const { detector, send, timers } = detect()
    send(100)
    detector.stop()
    expect(timers.length).toBe(0)
  })
})

test('olive-day decrees that are too many for one frame leave in several', () => {
  const decrees = new Array<Uint8Array>(RUN_MAX / 2 + 1).fill(new Uint8Array(0))
  const begin = (from: number) => messageOf('BeginBallot', { from, decrees })
  const frames = new FrameEncoder().encode(pendingOf([begin(1), begin(RUN_MAX)]))
  expect(frames.map((parts) => decodePeerFrame(Buffer.concat(parts)).messages.length)).toEqual([1, 1])
})
