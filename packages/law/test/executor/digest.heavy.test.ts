import * as fc from 'fast-check'
import {
  bytesOf,
  CountingLaw,
  inquiry,
  OLIVE_DAY,
  opening,
  Parliament,
  petition,
  put,
} from '../../../../testing/law/helpers.ts'
import { anyCharacter } from '../../../../testing/property-tests.ts'
import { Digest } from '../../src/executor/digest.ts'
import { casBody, deleteBody, getQuestion, KeyValueLaw, type Law, LawExecutor, putBody } from '../../src/index.ts'

const key = fc.constantFrom('a', 'b', '10', '9', '__proto__', '\ud800', 'é')
const value = fc.constantFrom('1', '1e21', '0.1', '\udfff', '')
const body = fc.oneof(
  fc.tuple(key, value).map(([k, v]) => putBody(k, v)),
  key.map(deleteBody),
  fc.tuple(key, value, value).map(([k, v, to]) => casBody(k, { if: v, to })),
  fc.tuple(key, fc.integer({ min: 1, max: 40 })).map(([k, ifVersion]) => casBody(k, { ifVersion, to: 'new' })),
  fc.uint8Array({ maxLength: 10 }),
)
const decree = fc.oneof(
  fc
    .tuple(fc.nat(4), fc.nat(20), fc.nat(10), fc.nat(100), body)
    .map(([session, seq, acked, time, each]) => petition(session, seq, each, { acked, time })),
  fc.nat(100).map(opening),
  key.map((k) => inquiry(getQuestion(k))),
  fc.constant(OLIVE_DAY),
  fc.uint8Array({ maxLength: 10 }),
)

describe.each<[string, () => Law]>([
  ['key-value', () => new KeyValueLaw()],
  ['counting', () => new CountingLaw()],
])('the %s law depends on its decrees alone', (_, make) => {
  test('applied twice, once restored half way: equal digests and snapshots at each number', async () => {
    await fc.assert(
      fc.property(fc.array(decree, { maxLength: 40 }), fc.nat(40), (decrees, half) => {
        const first = new Parliament(make())
        let second = new LawExecutor(make())
        for (const [index, each] of [opening(), opening(), ...decrees].entries()) {
          if (index === half) {
            const saved = second.snapshot()
            second = new LawExecutor(make())
            second.restore(saved)
          }
          first.pass(each)
          second.apply(index + 1, each)
          expect(second.digest).toBe(first.executor.digest)
        }
        expect(second.snapshot()).toEqual(first.executor.snapshot())
      }),
      { numRuns: 200 },
    )
  })
})

test('the order in which keys came does not show in a snapshot', async () => {
  await fc.assert(
    fc.property(
      fc.uniqueArray(fc.string({ minLength: 1, maxLength: 3, unit: anyCharacter }), { maxLength: 12 }),
      (keys) => {
        const [forward, backward] = [keys, keys.toReversed()].map((order) => {
          const law = new KeyValueLaw()
          for (const each of order) law.apply(putBody(each, each), 7)
          return law.snapshot()
        })
        expect(forward).toEqual(backward)
      },
    ),
  )
})

test('numbers are written out in full, also the largest', () => {
  const law = new KeyValueLaw()
  law.apply(putBody('k', '1e21'), Number.MAX_SAFE_INTEGER)
  expect(Buffer.from(law.query(getQuestion('k'))).toString()).toBe('{"value":"1e21","version":9007199254740991}')
  const copy = new KeyValueLaw()
  copy.restore(law.snapshot())
  expect(copy.snapshot()).toEqual(law.snapshot())
})

test('a law that depends on something else than its decrees is noticed by its digest at that very number', () => {
  class Personal extends CountingLaw {
    private readonly who: string
    constructor(who: string) {
      super()
      this.who = who
    }
    override apply(decree: Uint8Array, number: number, time: number): Uint8Array {
      return number === 3 ? bytesOf(this.who) : super.apply(decree, number, time)
    }
  }
  const [a, b] = [new Parliament(new Personal('a')), new Parliament(new Personal('b'))]
  const equal = [opening(), petition(1, 1, 'x'), petition(1, 2, 'x'), petition(1, 3, 'x'), OLIVE_DAY].map((each) => {
    a.pass(each)
    b.pass(each)
    return a.executor.digest === b.executor.digest
  })
  expect(equal).toEqual([true, true, false, false, false])
})

test('digest and snapshot of a known history are the same on every machine and engine', () => {
  const parliament = new Parliament(new KeyValueLaw())
  parliament.passAll([
    opening(10),
    put(1, 1, 'a', 'é'),
    put(1, 1, 'a', 'é'),
    OLIVE_DAY,
    petition(1, 2, casBody('a', { if: 'é', to: '\ud800' }), { acked: 1, time: 20 }),
    inquiry(getQuestion('a')),
    petition(9, 1, 'no session'),
    bytesOf('no envelope'),
  ])
  expect(parliament.executor.digest).toBe('1993b0bfeb07442c')
  expect(parliament.executor.decreesDigest).toBe('0d907b27fe73fa25')
  const whole = (value: number) => value.toString(16).padStart(14, '0')
  const answer = '{"ok":true,"value":"\\ud800","version":5}'
  const head = ['01', whole(8), whole(20), whole(0x1993b0bf), whole(0xeb07442c), whole(0x0d907b27), whole(0xfe73fa25)]
  const sessions = [1, 1, 1, 1, 2, 5, answer.length].map(whole)
  const hex = (text: string) => Buffer.from(text).toString('hex')
  expect(Buffer.from(parliament.executor.snapshot()).toString('hex')).toBe(
    [
      ...head,
      ...sessions,
      hex(answer),
      whole(13),
      hex('[[[1,[]]],[]]'),
      hex('["key-value",1]\n["a","\\ud800",5]\n'),
    ].join(''),
  )
})

describe('the digest', () => {
  const chained = (...inputs: (number | Uint8Array)[]) => {
    const digest = new Digest()
    for (const input of inputs) typeof input === 'number' ? digest.addNumber(input) : digest.addBytes(input)
    return digest.text
  }

  test('different inputs give different texts: each bit, each length, where one ends and the next begins', () => {
    const texts = [
      ...[0, 1, 2 ** 31, 2 ** 32, 2 ** 32 + 1, Number.MAX_SAFE_INTEGER].map((number) => chained(number)),
      ...Array.from({ length: 9 }, (_, i) => chained(new Uint8Array(i + 1))),
      ...Array.from({ length: 64 }, (_, bit) => {
        const bytes = new Uint8Array(8)
        bytes[bit >> 3] = 1 << (bit & 7)
        return chained(bytes)
      }),
      chained(bytesOf('ab'), bytesOf('c')),
      chained(bytesOf('a'), bytesOf('bc')),
      chained(1, 2),
      chained(2, 1),
    ]
    expect(new Set(texts).size).toBe(texts.length)
    for (const text of texts) expect(text).toMatch(/^[0-9a-f]{16}$/)
  })

  test('goes on from its words', () => {
    const digest = new Digest()
    digest.addBytes(bytesOf('so far'))
    const copy = new Digest()
    copy.words = digest.words
    for (const each of [digest, copy]) each.addNumber(5)
    expect(copy.text).toBe(digest.text)
  })
})

/** The state after bytes, written down once more and as plainly as can be: two words after the other two, in bytes. */
function plainly(bytes: readonly number[]): string {
  let [a, b] = [0, 0]
  const add = (first: number, second: number) => {
    const x = a ^ Math.imul(first, 0xcc9e2d51)
    a = (Math.imul((x << 13) | (x >>> 19), 5) + 0xe6546b64) | 0
    const y = b ^ Math.imul(second ^ a, 0x1b873593)
    b = (Math.imul((y << 15) | (y >>> 17), 5) + 0x561ccd1b) | 0
  }
  const word = (at: number) => [0, 1, 2, 3].reduce((sum, k) => sum | ((bytes[at + k] ?? 0) << (8 * k)), 0)
  add(bytes.length, 0)
  for (let i = 0; i < bytes.length; i += 8) add(word(i), word(i + 4))
  return [a, b].map((word) => (word >>> 0).toString(16).padStart(8, '0')).join('')
}

test('bytes short and long, wherever they lie in a buffer, change the digest in the same way', async () => {
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 300 }), fc.nat(7), (bytes, offset) => {
      const around = new Uint8Array(bytes.length + offset + 3).fill(0xaa)
      around.set(bytes, offset)
      const digest = new Digest()
      digest.addBytes(around.subarray(offset, offset + bytes.length))
      expect(digest.text).toBe(plainly([...bytes]))
    }),
  )
})
