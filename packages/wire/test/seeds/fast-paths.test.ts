import * as fc from 'fast-check'
import { joined, message, reply, request } from '../../../../testing/wire/arbitraries.ts'
import { messageOf } from '../../../../testing/wire/builders.ts'
import {
  decodeFrame,
  decodePeerFrame,
  decodeReplies,
  decodeRequests,
  encodeFrame,
  encodePeerFrame,
  encodeReplies,
  encodeRequests,
  utf8,
} from '../../src/index.ts'

/** Values of the wrong type, and of the right one but out of range. */
const wrong = fc.oneof(
  fc.constantFrom(
    null,
    true,
    '',
    'alpha',
    'alpha.2',
    'Alpha',
    -1,
    0,
    -0,
    1,
    0.5,
    2 ** 53,
    2 ** 53 - 1,
    1_200_001,
    3_600_001,
  ),
  fc.constantFrom([], [1], [1, 'alpha'], [0, 'alpha'], [1, 'alpha', 2], ['alpha'], new Array(32).fill('alpha'), {}),
  fc.jsonValue(),
)

/** A head with one field changed, left out or added. */
const changed = (head: object) =>
  fc
    .tuple(fc.constantFrom(...Object.keys(head), 'olive', 'later', '__proto__'), fc.option(wrong, { nil: undefined }))
    .map(([field, value]): object => ({ ...head, [field]: value }))

const BODY = new Uint8Array([1, 2, 3])

function frameOf(head: string): Uint8Array {
  const length = new Uint8Array(4)
  new DataView(length.buffer).setUint32(0, utf8(head).length, true)
  return joined([length, utf8(head), BODY])
}

/** What a decoder makes of a head, or why it refuses it. */
function outcome(decode: (frame: Uint8Array) => unknown, head: string): unknown {
  try {
    return decode(frameOf(head))
  } catch (error) {
    return String(error)
  }
}

/** A space makes no difference to JSON, and every head with one is left to the general way. */
const byParser = (decode: (frame: Uint8Array) => unknown, head: string): unknown => outcome(decode, ` ${head}`)

const piece = fc.constantFrom(
  '0',
  '00',
  '-0',
  '1',
  '9',
  '1e2',
  '.5',
  ',',
  ',,',
  ']',
  '}',
  '"',
  ' ',
  '\\',
  '\u0000',
  'é',
  '1'.repeat(17),
)
/** A text with a part of it left out, doubled, or replaced. */
const twisted = (text: string) =>
  fc
    .tuple(
      fc.nat(text.length),
      fc.nat(3),
      fc.oneof(
        fc.constant(''),
        piece,
        fc.nat(text.length).map((at) => text.slice(at, at + 3)),
      ),
    )
    .map(([at, left, other]) => text.slice(0, at) + other + text.slice(at + left))

const EDGES = [
  '',
  '0',
  '1',
  '07',
  '1,1',
  '1001',
  '3600000',
  '3600001',
  ...[-1n, 0n, 1n].map((more) => 2n ** 53n + more),
]
/** The head with one of its numbers replaced, for each number and each edge. */
const withEdges = (head: string): string[] =>
  [...head.matchAll(/\d+/g)].flatMap(({ index, 0: number }) =>
    EDGES.map((edge) => head.slice(0, index) + edge + head.slice(index + number.length)),
  )

const headIn = (frame: Uint8Array): string =>
  new TextDecoder().decode(frame.subarray(4, 4 + new DataView(frame.buffer, frame.byteOffset).getUint32(0, true)))

describe('messages between priests', () => {
  const BALLOT = '"ballot":[7,"alpha.2"]'
  const VOTE = `{"type":"BeginBallot",${BALLOT},"quorum":["alpha.2","beta"],"upTo":40,"from":41,"lengths":[1,2]}`
  const HEADS = [
    `{"type":"Voted",${BALLOT},"from":41,"to":42}`,
    `{"type":"Success",${BALLOT},"upTo":40}`,
    `{"type":"Beat",${BALLOT},"beat":5,"majority":true,"upTo":40,"batch":9}`,
    `{"type":"BeatAnswer",${BALLOT},"beat":5,"stalled":false,"heldTo":40,"full":1000,"answers":true,"hasRoom":true,"lawBehind":0,"batch":9,"durableTo":40,"isWatched":true}`,
  ].map((message) => [JSON.parse(message).type, `{"messages":[${message},${VOTE}]}`])
  const same = (head: string) => expect(outcome(decodePeerFrame, head)).toEqual(byParser(decodePeerFrame, head))

  test('are written as JSON.stringify writes them, and are the same each time that they are read', async () => {
    await fc.assert(
      fc.property(fc.array(message, { maxLength: 2 }), (messages) => {
        const said = { messages, forwarded: [] }
        const frame = joined(encodePeerFrame(said))
        expect(headIn(frame)).toBe(JSON.stringify(JSON.parse(headIn(frame))))
        expect([decodePeerFrame(frame), decodePeerFrame(frame)]).toEqual([said, said])
      }),
      { numRuns: 1_000 },
    )
  })

  test.each(HEADS)('%s that is read byte by byte is what the general way makes of it', async (_, head) => {
    expect(outcome(decodePeerFrame, head)).toMatchObject({ messages: [{}, { from: 41 }] })
    same(head)
    await fc.assert(fc.property(twisted(head), same), { numRuns: 1_000 })
    const [first, second] = JSON.parse(head).messages
    const sameWith = (...messages: object[]) => same(JSON.stringify({ messages }))
    await fc.assert(
      fc.property(changed(first), changed(second), (one, other) => {
        sameWith(one, second)
        sameWith(first, other)
      }),
      { numRuns: 200 },
    )
    for (const other of withEdges(head)) same(other)
  })

  test.each(HEADS)('%s needs no JSON parser once its ballot and quorum were seen', (_, head) => {
    decodePeerFrame(frameOf(head))
    const parse = jest.spyOn(JSON, 'parse')
    try {
      decodePeerFrame(frameOf(head.replaceAll(':40', ':1234')))
      decodePeerFrame(frameOf(head.replace(',"durableTo":40,"isWatched":true', '')))
      expect(parse).not.toHaveBeenCalled()
    } finally {
      parse.mockRestore()
    }
  })

  test('long decrees and requests are not copied into their frame, but long replies are', () => {
    const body = new Uint8Array(100 * 1024).fill(7)
    const vote = { messages: [messageOf('BeginBallot', { decrees: [body, body] })], forwarded: [] }
    expect(encodePeerFrame(vote).filter((part) => part === body)).toHaveLength(2)
    expect(decodePeerFrame(joined(encodePeerFrame(vote))).messages).toMatchObject([{ decrees: { length: 2 } }])
    expect(encodeRequests([{ type: 'inquiry', id: 1, level: 'local', seen: 7, left: 9, body }])[1]).toBe(body)
    expect(encodeReplies([{ type: 'event', id: 1, decree: 1, body }])).toHaveLength(1)
  })
})

describe('heads with columns', () => {
  const PARLIAMENT = 'a'.repeat(32)
  const PETITIONS = '[{"type":"petitions","session":7,"acked":0,"left":5000,"ids":[4,51],"seqs":[6,70],"bytes":[1,2]}]'
  const ANSWERS = `[{"type":"answers","parliament":"${PARLIAMENT}","by":"alpha","ids":[4,51],"decrees":[60,7],"bytes":[1,2]}]`
  const INQUIRIES =
    '[{"type":"inquiries","level":"local","seen":7,"hasSeen":true,"left":5000,"ids":[4,51],"bytes":[1,2]}]'
  const EVENTS =
    '[{"type":"events","ids":[4],"decrees":[60],"bytes":[1]},{"type":"events","ids":[5],"decrees":[7],"bytes":[2]}]'
  const KINDS = [
    ['petitions', decodeRequests, PETITIONS],
    ['inquiries', decodeRequests, INQUIRIES],
    ['answers', decodeReplies, ANSWERS],
    ['events', decodeReplies, EVENTS],
  ] as const

  test.each(KINDS)('%s that are read byte by byte are what the schema makes of them', async (_, decode, head) => {
    // Names are learnt from the first head.
    expect(outcome(decode, head)).toHaveLength(2)
    expect(outcome(decode, head)).toEqual(byParser(decode, head))
    const same = (other: string) => expect(outcome(decode, other)).toEqual(byParser(decode, other))
    await fc.assert(fc.property(twisted(head), same), { numRuns: 2_000 })
    const [fields] = JSON.parse(head)
    await fc.assert(
      fc.property(changed(fields), (other) => same(JSON.stringify([other]))),
      { numRuns: 400 },
    )
  })

  test.each(KINDS)('%s in their usual form need no JSON parser', (_, decode, head) => {
    decode(frameOf(head))
    const parse = jest.spyOn(JSON, 'parse')
    try {
      decode(frameOf(head))
      decode(frameOf(head.replace(',"hasSeen":true', '').replace(':7,', `:${2 ** 53 - 1},`)))
      expect(parse).not.toHaveBeenCalled()
    } finally {
      parse.mockRestore()
    }
  })

  test.each(KINDS)('each number of %s has the bounds of the schema', (_, decode, head) => {
    decode(frameOf(head))
    for (const other of withEdges(head)) expect(outcome(decode, other)).toEqual(byParser(decode, other))
  })

  test('are written as JSON.stringify writes them, and read back', async () => {
    // Each message comes twice, so that some share a head.
    const twice = <M>(one: fc.Arbitrary<M>) =>
      fc.array(one, { minLength: 1, maxLength: 3 }).map((some) => some.flatMap((each) => [each, each]))
    await fc.assert(
      fc.property(twice(request), twice(reply), (requests, replies) => {
        const [asked, answered] = [joined(encodeRequests(requests)), joined(encodeReplies(replies))]
        expect([decodeRequests(asked), decodeReplies(answered)]).toEqual([requests, replies])
        for (const head of [asked, answered].map(headIn)) expect(head).toBe(JSON.stringify(JSON.parse(head)))
      }),
    )
  })

  test('inquiries share a head only if just their ids and questions differ', () => {
    const first = { type: 'inquiry', id: 1, level: 'local', seen: 7, left: 9, body: BODY } as const
    const types = (second: object) => {
      const requests = [first, { ...first, id: 2, ...second }]
      const frame = joined(encodeRequests(requests))
      expect(decodeRequests(frame)).toEqual(requests)
      return JSON.parse(headIn(frame)).map(({ type }: { type: string }) => type)
    }
    expect(types({})).toEqual(['inquiries'])
    for (const other of [{ level: 'linearizable' }, { seen: 8 }, { hasSeen: true }, { left: 10 }])
      expect(types(other)).toEqual(['inquiries', 'inquiries'])
    for (const page of [{ keep: true }, { client: 3 }, { vouch: [1, 'alpha'] }, { copy: { decree: 7, by: 'alpha' } }])
      expect(types(page)).toEqual(['inquiries', 'inquiry'])
  })
})

test('a head that is not ASCII has the length of its bytes', () => {
  const body = new Uint8Array([1, 2, 3])
  for (const text of ['', 'plain', 'æ', 'a€b', '🏛️ of Paxos', 'é'.repeat(500)]) {
    const frame = joined(encodeFrame({ text }, [body]))
    expect(decodeFrame(frame)).toEqual({ head: { text }, bytes: body })
  }
})
