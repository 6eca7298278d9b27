import { OLIVE_DAY } from '@paxon/synod'
import * as fc from 'fast-check'
import {
  godMessage,
  joined,
  message,
  peerFrame,
  peerHello,
  proofMessage,
  reply,
  request,
} from '../../../testing/wire/arbitraries.ts'
import { messageOf } from '../../../testing/wire/builders.ts'
import {
  BadFrame,
  commonVersion,
  decodeGodMessage,
  decodeHello,
  decodePeerFrame,
  decodeProofMessage,
  decodeReplies,
  decodeRequests,
  encodeGodMessage,
  encodeHello,
  encodePeerFrame,
  encodeProofMessage,
  encodeReplies,
  encodeRequests,
  RUN_MAX,
} from '../src/index.ts'

test('olive-day decrees at the end of a run take no room, so those that follow a change of the roll cost nothing', () => {
  const window = [new Uint8Array([1]), ...new Array<Uint8Array>(4_095).fill(OLIVE_DAY)]
  const page = messageOf('Page', { decrees: window })
  const [frame = new Uint8Array(0)] = encodePeerFrame({ messages: [page], forwarded: [] })
  expect(frame.length).toBeLessThan(100)
  expect(decodePeerFrame(frame).messages).toEqual([page])
})

test('each message of the protocol is decoded as it was encoded', async () => {
  await fc.assert(
    fc.property(message, (said) => {
      expect(decodePeerFrame(joined(encodePeerFrame({ messages: [said], forwarded: [] })))).toEqual({
        messages: [said],
        forwarded: [],
      })
    }),
    { numRuns: 500 },
  )
})

test('a frame between priests keeps its messages, what it forwards, and the order of both', async () => {
  await fc.assert(
    fc.property(peerFrame, (frame) => {
      expect(decodePeerFrame(joined(encodePeerFrame(frame)))).toEqual(frame)
    }),
  )
})

test('the hello of a peer is decoded as it was encoded', async () => {
  await fc.assert(
    fc.property(peerHello, (hello) => {
      expect(decodeHello(joined(encodeHello(hello)))).toEqual(hello)
    }),
  )
})

test('requests of citizens and replies to them are decoded as they were encoded', async () => {
  await fc.assert(
    fc.property(
      fc.array(request, { minLength: 1, maxLength: 6 }),
      fc.array(reply, { minLength: 1, maxLength: 6 }),
      (asked, told) => {
        // What is decoded has the length of the body as well.
        expect(decodeRequests(joined(encodeRequests(asked)))).toMatchObject(asked)
        expect(decodeReplies(joined(encodeReplies(told)))).toMatchObject(told)
      },
    ),
  )
})

test('messages to and from god are decoded as they were encoded', async () => {
  await fc.assert(
    fc.property(godMessage, (said) => {
      expect(decodeGodMessage(joined(encodeGodMessage(said)))).toEqual(said)
    }),
  )
})

test('decrees follow the head unchanged, wherever they lie in memory, and olive-day decrees take no bytes', () => {
  const sheet = Uint8Array.from({ length: 400 }, (_, i) => i)
  const parts = [sheet.subarray(0, 100), sheet.subarray(100, 200), new Uint8Array(0), sheet.subarray(200, 203)]
  const decrees = [...parts, sheet.subarray(300, 400), sheet.subarray(203, 303), Uint8Array.from(sheet.subarray(0, 90))]
  const page = messageOf('Page', { decrees })
  const frame = joined(encodePeerFrame({ messages: [page], forwarded: [] }))
  const behind = Buffer.concat(decrees)
  expect(frame.slice(-behind.length)).toEqual(new Uint8Array(behind))
})

test('a run of 65,536 olive-day decrees is a frame of a few dozen bytes', () => {
  const decrees = new Array<Uint8Array>(RUN_MAX).fill(OLIVE_DAY)
  const page = messageOf('Page', { decrees })
  const frame = joined(encodePeerFrame({ messages: [page], forwarded: [] }))
  expect(frame.length).toBeLessThan(100)
  expect(decodePeerFrame(frame).messages).toEqual([page])
})

test('a frame may be a view into a larger buffer', () => {
  const said = messageOf('Voted')
  const frame = joined(encodePeerFrame({ messages: [said], forwarded: [new Uint8Array([9])] }))
  const buffer = new Uint8Array(frame.length + 20).fill(255)
  buffer.set(frame, 7)
  expect(decodePeerFrame(buffer.subarray(7, 7 + frame.length))).toEqual({
    messages: [said],
    forwarded: [new Uint8Array([9])],
  })
})

test('the version used is the highest that both sides speak', async () => {
  const range = fc.tuple(fc.integer({ min: 1, max: 6 }), fc.integer({ min: 1, max: 6 }))
  await fc.assert(
    fc.property(range, range, (theirs, ours) => {
      const speaks = ([low, high]: readonly [number, number], version: number) => low <= version && version <= high
      const both = [6, 5, 4, 3, 2, 1].filter((version) => speaks(theirs, version) && speaks(ours, version))
      expect(commonVersion(theirs, ours)).toBe(both[0] ?? null)
    }),
  )
})

test('a challenge and a proof are decoded as they were encoded, and nothing may follow them', async () => {
  await fc.assert(
    fc.property(proofMessage, (said) => {
      const frame = joined(encodeProofMessage(said))
      expect(decodeProofMessage(frame)).toEqual(said)
      expect(() => decodeProofMessage(joined([frame, new Uint8Array(1)]))).toThrow(BadFrame)
    }),
  )
})
