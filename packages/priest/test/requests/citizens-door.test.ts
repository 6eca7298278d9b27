import type { CloseReason, Connection, Door } from '@paxon/messenger'
import { ManualClock, MemoryNetwork } from '@paxon/messenger'
import { birthOf, nameOf } from '@paxon/synod'
import { BadFrame, type CitizenReply, CLOSE, encodeRequests, type PriestStatus } from '@paxon/wire'
import * as fc from 'fast-check'
import { Island } from '../../../../testing/priest/island.ts'
import { Counts } from '../../src/metrics/counts.ts'
import type { Requester } from '../../src/requester.ts'
import { CitizenConnection } from '../../src/requests/citizen-connection.ts'
import { CitizensDoor, type Served } from '../../src/requests/citizens-door.ts'
import {
  decodeForwarded,
  encodeForwardedReplies,
  encodeForwardedRequests,
  ForwardingPriest,
  lifeOf,
} from '../../src/requests/forwarding.ts'
import { type PendingRequest, splitIntoFrames } from '../../src/requests/request.ts'
import { Access } from '../../src/rights/access.ts'
import { timesFor } from '../../src/scaled-timeouts.ts'
import { hasUnread } from '../../src/scheduler.ts'

const MIB = 1024 * 1024
const BETA = nameOf('beta')
const FROM_BETA = { name: BETA, incarnation: 1, birth: birthOf('00000000000000b1') }
const LIFE = lifeOf('00000000000000aa')
const EARLIER_LIFE = lifeOf('00000000000000bb')
const HELLO = Buffer.concat(encodeRequests([{ type: 'hello', versions: [5, 5], parliament: null, seen: 0 }]))

/** A citizen that reads none of its replies. */
class SlowCitizen implements Connection {
  onFrame: (frame: Uint8Array) => void = () => {}
  onClose: (reason: CloseReason) => void = () => {}
  onDrain = () => {}
  onPong = () => {}
  readonly remote = 'somewhere'
  readonly nonce = null
  closed: number | null = null
  bufferedBytes = 0

  send(): boolean {
    return false
  }

  ping(): void {}

  close(code: number): void {
    this.closed = code
  }

  terminate(): void {}

  limitIncoming(): void {}
}

/** The door of alpha before a request table that replies to nothing. */
function openDoor(status?: () => PriestStatus, clock = new ManualClock(), buffered = 0) {
  const replies: CitizenReply[] = []
  const requesters: Requester[] = []
  const carried: Uint8Array[] = []
  const requestTable = {
    life: LIFE,
    forwardedReply: (_: string, reply: CitizenReply) => replies.push(reply),
    submit: (request: PendingRequest) => requesters.push(request.requester),
  }
  const door = new CitizensDoor({
    maxConnections: 1_024,
    times: timesFor(300),
    me: nameOf('alpha'),
    clock,
    randomHex: (bytes) => 'ab'.repeat(bytes),
    carrier: { forward: (_, bytes) => carried.push(bytes), bufferedBytes: () => buffered, isConnected: () => true },
    parliament: () => '0'.repeat(32),
    citizensUrls: () => new Map(),
    status:
      status ??
      (() => {
        throw new Error('nobody asks for the status here')
      }),
    member: () =>
      ({ core: { presidentName: BETA }, lastDecrees: { lines: [] }, requestTable, store: null }) as unknown as Served,
    openingText: () => null,
    counts: new Counts(),
    samples: () => ({ life: '', now: 0, samples: [], views: [] }),
    access: new Access(null),
    onAction: () => {},
    onForbidden: () => {},
    onLoad: () => {},
    onReply: () => {},
    onFault: () => {},
  })
  return { door, replies, requesters, carried }
}

const answer = (id: number, bytes = 0): Extract<CitizenReply, { type: 'answer' }> => ({
  type: 'answer',
  id,
  parliament: '0'.repeat(32),
  decree: 9,
  by: BETA,
  body: new Uint8Array(bytes),
})

const session = (id: number) => ({ type: 'session' as const, id, left: 900 })
const sessions = (from: number, count: number) => Array.from({ length: count }, (_, i) => session(from + i))

describe('requests that priests forward to each other', () => {
  test('are decoded as they were encoded; everything else is a bad frame', () => {
    expect(decodeForwarded(encodeForwardedRequests(LIFE, [session(7)]))).toEqual({
      kind: 'requests',
      life: LIFE,
      requests: [session(7)],
    })
    expect(decodeForwarded(encodeForwardedReplies(LIFE, [answer(7)]))).toMatchObject({
      kind: 'replies',
      life: LIFE,
      replies: [{ id: 7, decree: 9 }],
    })
    for (const bytes of [[], [0], [2, 0, 0, 0, 0, 0, 0, 0, 0, 1], [0, 1, 2, 3, 4, 5, 6, 7, 8, 9]]) {
      expect(() => decodeForwarded(new Uint8Array(bytes))).toThrow(BadFrame)
    }
  })

  test('get replies that carry the life of the priest that forwarded them', () => {
    const { door, requesters, carried } = openDoor()
    door.receiveForwarded(FROM_BETA, encodeForwardedRequests(EARLIER_LIFE, [session(7)]))
    requesters[0]?.reply(answer(7))
    door.flushForwarded()
    expect(carried.map(decodeForwarded)).toMatchObject([{ kind: 'replies', life: EARLIER_LIFE, replies: [{ id: 7 }] }])
  })

  test('a reply to an earlier life of this priest is ignored, although its id is in use again (seed 100084)', () => {
    const { door, replies } = openDoor()
    door.receiveForwarded(FROM_BETA, encodeForwardedReplies(EARLIER_LIFE, [answer(1)]))
    expect(replies).toEqual([])
    door.receiveForwarded(FROM_BETA, encodeForwardedReplies(LIFE, [answer(1)]))
    expect(replies).toMatchObject([{ id: 1 }])
  })

  test('a priest that has restarted is a new requester, and the one before gets no reply any more', () => {
    const { door, requesters, carried } = openDoor()
    door.receiveForwarded(FROM_BETA, encodeForwardedRequests(EARLIER_LIFE, [session(1)]))
    door.receiveForwarded(FROM_BETA, encodeForwardedRequests(LIFE, [session(1)]))
    const [before, now] = requesters
    expect(before?.gone).toBe(true)
    before?.reply(answer(1))
    now?.reply(answer(1))
    door.flushForwarded()
    expect(carried).toHaveLength(1)
  })

  test('a request that arrives twice is submitted once, in whatever order they arrive (seed 9204781)', () => {
    const { door, requesters } = openDoor()
    const submitted = (...ids: number[]) => {
      const before = requesters.length
      door.receiveForwarded(FROM_BETA, encodeForwardedRequests(LIFE, ids.map(session)))
      return requesters.length - before
    }
    expect(submitted(1, 2, 5)).toBe(3)
    expect(submitted(1, 2, 5)).toBe(0)
    // 3 and 4 were overtaken. They are late, and not repeated.
    expect(submitted(3, 4, 5)).toBe(2)
    expect(submitted(20_000)).toBe(1)
    expect(submitted(6, 20_000, 3)).toBe(1)
    // 7,232 is so late that it is not known any more whether it has arrived before.
    expect(submitted(40_000, 7_232, 7_233)).toBe(2)
    expect(submitted(7_232)).toBe(0)
  })

  test('one priest may have 16,384 requests without a reply, and one more is OVERLOADED', () => {
    const { door, requesters, carried } = openDoor()
    for (let n = 0; n < 16; n++)
      door.receiveForwarded(FROM_BETA, encodeForwardedRequests(LIFE, sessions(1 + n * 1_024, 1_024)))
    door.receiveForwarded(FROM_BETA, encodeForwardedRequests(LIFE, sessions(90_000, 1)))
    expect(requesters).toHaveLength(16_384)
    door.flushForwarded()
    expect(carried.map(decodeForwarded)).toMatchObject([
      { replies: [{ id: 90_000, code: 'OVERLOADED', outcome: 'none' }] },
    ])
  })

  test('the requests of 64 priests are answered; of more, the first priests are forgotten and get no reply', () => {
    const { door, requesters } = openDoor()
    for (let n = 0; n < 100; n++)
      door.receiveForwarded(
        { ...FROM_BETA, name: nameOf(`priest-${n}`) },
        encodeForwardedRequests(LIFE, sessions(1, 1)),
      )
    expect(requesters.filter(({ gone }) => !gone)).toHaveLength(64)
    expect(requesters[35]?.gone).toBe(true)
    expect(requesters[36]?.gone).toBe(false)
  })

  test.each([
    ['wait for it', 1, 1],
    ['are dropped if they take too much memory', 5, 0],
  ])('while the connection to a priest is made anew, its replies %s', (_, replies, sent) => {
    const carrier = { forward: jest.fn(), bufferedBytes: () => 0, isConnected: jest.fn(() => false) }
    const priest = new ForwardingPriest(BETA, LIFE, carrier, () => {})
    for (let n = 0; n < replies; n++) priest.reply(answer(1, MIB))
    priest.flush()
    carrier.forward.mockClear()
    carrier.isConnected.mockReturnValue(true)
    priest.flush()
    expect(carrier.forward).toHaveBeenCalledTimes(sent)
  })

  test('large replies block the link to a priest until the next tick, and decrees alone do not', () => {
    const { door, requesters } = openDoor(undefined, undefined, 2 ** 20)
    door.receiveForwarded(FROM_BETA, encodeForwardedRequests(LIFE, [session(1)]))
    const isBlocked = () => requesters.map(hasUnread)
    expect(isBlocked()).toEqual([false])
    requesters[0]?.reply(answer(1, 300_000))
    door.flushForwarded()
    expect(isBlocked()).toEqual([true])
    door.tick(0)
    expect(isBlocked()).toEqual([false])
  })

  test('a priest that reads its replies slowly is congested like a citizen', () => {
    let buffered = 0
    const carrier = { forward: () => {}, bufferedBytes: () => buffered, isConnected: () => true }
    const priest = new ForwardingPriest(BETA, LIFE, carrier, () => {})
    for (let n = 0; n < 4; n++) priest.reply(answer(1, MIB))
    expect(priest.isCongested).toBe(true)
    priest.flush()
    expect(priest.isCongested).toBe(false)
    buffered = 5 * MIB
    expect(priest.isCongested).toBe(true)
  })
})

test('when all citizens together have 128 MiB of unread replies, those with the most are disconnected', () => {
  const { door } = openDoor()
  const citizens = Array.from({ length: 60 }, () => new SlowCitizen())
  for (const citizen of citizens) door.onConnection(citizen)
  for (const [i, citizen] of citizens.entries()) citizen.bufferedBytes = i < 50 ? 1.4 * MIB : 7 * MIB
  door.disconnectSlowest()
  expect(citizens.filter(({ closed }) => closed === CLOSE.OVERLOADED)).toEqual(citizens.slice(50, 52))
})

test('replies to very many citizens leave in several iterations, so that heartbeats get through', () => {
  const clock = new ManualClock()
  const { door } = openDoor(undefined, clock)
  const served = new Set<SlowCitizen>()
  for (const citizen of Array.from({ length: 20 }, () => new SlowCitizen())) {
    citizen.send = () => {
      clock.advance(1)
      return served.add(citizen).size > 0
    }
    door.onConnection(citizen)
    citizen.onFrame(HELLO)
  }
  door.flush()
  expect(served.size).toBe(11)
  door.flush()
  expect(served.size).toBe(20)
})

test('they are disconnected while replies are sent, so that these never take more', () => {
  const { door } = openDoor()
  const citizens = Array.from({ length: 60 }, () => new SlowCitizen())
  let mostBytes = 0
  for (const citizen of citizens) {
    citizen.terminate = () => {
      citizen.bufferedBytes = 0
    }
    citizen.send = () => {
      citizen.bufferedBytes += 4 * MIB
      mostBytes = Math.max(
        mostBytes,
        citizens.reduce((sum, { bufferedBytes }) => sum + bufferedBytes, 0),
      )
      return false
    }
    door.onConnection(citizen)
    citizen.onFrame(HELLO)
  }
  door.flush()
  expect(mostBytes).toBe((128 + 4) * MIB)
})

test('a priest checks regularly how much its citizens have not read, and disconnects those with the most', async () => {
  const listen = jest.spyOn(MemoryNetwork.prototype, 'listen')
  const island = await Island.founded('alpha')
  const doors = listen.mock.calls.map(([{ doors }]) => doors as Readonly<Record<string, Door>>)
  listen.mockRestore()
  const door = doors.find(({ citizen }) => citizen !== undefined)?.citizen
  const citizens = Array.from({ length: 60 }, () => new SlowCitizen())
  for (const citizen of citizens) {
    door?.onConnection(citizen)
    citizen.onFrame(HELLO)
  }
  await island.pass(500)
  expect(citizens.every(({ closed }) => closed === null)).toBe(true)
  for (const citizen of citizens) citizen.bufferedBytes = 6 * MIB
  await island.pass(500)
  expect(citizens.filter(({ closed }) => closed === CLOSE.OVERLOADED)).toHaveLength(60 - Math.floor(128 / 6))
})

test('citizens are sent their replies in the order in which they got the first, and the others are not looked at', () => {
  const { door, requesters } = openDoor()
  const citizens = [new SlowCitizen(), new SlowCitizen(), new SlowCitizen()]
  for (const citizen of citizens) {
    door.onConnection(citizen)
    citizen.onFrame(HELLO)
  }
  door.flush()
  const sentTo: number[] = []
  for (const [at, citizen] of citizens.entries()) citizen.send = () => sentTo.push(at) > 0
  const flush = jest.spyOn(CitizenConnection.prototype, 'flush')
  try {
    for (const at of [2, 0, 2]) citizens[at]?.onFrame(Buffer.concat(encodeRequests([session(1)])))
    for (const requester of requesters) requester.reply(answer(1))
    door.flush()
    expect(sentTo).toEqual([2, 0])
    expect(flush).toHaveBeenCalledTimes(2)
  } finally {
    flush.mockRestore()
  }
})

test('however many ask for the status in an iteration, it is made once', () => {
  let made = 0
  const { door } = openDoor(() => {
    made += 1
    return { name: nameOf('alpha'), passed: made } as PriestStatus
  })
  const citizens = [new SlowCitizen(), new SlowCitizen()]
  for (const citizen of citizens) {
    door.onConnection(citizen)
    citizen.onFrame(HELLO)
  }
  const requests = Array.from({ length: 4_096 }, (_, id) => ({ type: 'status' as const, id }))
  for (const iterations of [1, 2]) {
    for (const citizen of citizens) citizen.onFrame(Buffer.concat(encodeRequests(requests)))
    expect(made).toBe(iterations)
    door.flush()
  }
})

test('messages that leave together are divided in order, and no part has more than a frame can hold', async () => {
  const reply = fc.nat(3_000_000).map((size) => answer(size, size))
  await fc.assert(
    fc.property(fc.array(reply, { maxLength: 12 }), (replies) => {
      const frames = splitIntoFrames(replies)
      expect(frames.flat()).toEqual(replies)
      for (const frame of frames) {
        expect(frame.length).toBeGreaterThan(0)
        const before = frame.slice(0, -1).reduce((sum, { body }) => sum + body.length, 0)
        expect(before).toBeLessThan(2 * MIB)
      }
    }),
    { numRuns: 20 },
  )
  const many = new Array(5_000).fill({ type: 'error', id: 1, code: 'OVERLOADED', message: '', outcome: 'none' })
  expect(splitIntoFrames(many).map((frame) => frame.length)).toEqual([1_024, 1_024, 1_024, 1_024, 904])
})
