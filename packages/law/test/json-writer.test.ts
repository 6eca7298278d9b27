import fc from 'fast-check'
import { bytesOf, jsonOf } from '../../../testing/law/helpers.js'
import { isCostlyJson } from '../src/encoding.js'
import { encodeJson } from '../src/json-writer.js'

const LONG = 'v'.repeat(41)

test('whether JSON is costly does not depend on whether its text is at hand', () => {
  const parts = fc.array(fc.constantFrom('"', '"', '\\', ',', '[', ']', '{', 'v', 'é'), { size: 'large' })
  fc.assert(
    fc.property(parts, fc.nat(16), (middle, valuesMax) => {
      const text = `{"long":"${'v'.repeat(5_000)}",${middle.join('')}`
      expect(isCostlyJson(bytesOf(text), valuesMax, text)).toBe(isCostlyJson(bytesOf(text), valuesMax))
    }),
  )
})

describe('writing', () => {
  const isWrittenRight = (json: unknown) => Buffer.from(JSON.stringify(json)).equals(encodeJson(json))

  test('any data gives the bytes of JSON.stringify', () => {
    fc.assert(
      fc.property(fc.jsonValue({ stringUnit: 'binary' }), fc.maxSafeInteger(), (a, b) => {
        const json = { none: undefined, a, b, list: [undefined, -0, Number.NaN] }
        expect(isWrittenRight(json)).toBe(true)
      }),
    )
  })

  test('so does each character, wherever it stands in a short or a long text', () => {
    const units = [...Array(0x101).keys(), 0x2028, 0xd800, 0xdc00].map((unit) => String.fromCharCode(unit))
    const texts = units.flatMap((unit) =>
      [...Array(9).keys()].flatMap((at) => ['', LONG].map((start) => `${start}${'v'.repeat(at)}${unit}`)),
    )
    expect(texts.filter((text) => !isWrittenRight([text, `${text}${LONG}`]))).toEqual([])
  })

  test('so does JSON that ends near the end of the scratch, or beyond it', () => {
    const long = 'v'.repeat(2 * 1024 * 1024 - 10)
    for (const last of ['', 'abc', 'abcd', LONG, '€'.repeat(9), Number.MAX_SAFE_INTEGER])
      expect([last, isWrittenRight([long, last])]).toEqual([last, true])
  })

  test('inherited fields are left out', () => {
    expect(isWrittenRight(Object.assign(Object.create({ inherited: 1 }), { own: 2 }))).toBe(true)
  })

  test('results that were made one after the other do not touch each other', () => {
    const all = Array.from({ length: 300 }, (_, i) => ({ value: `${i}`.repeat(2 * i) }))
    expect(all.map(encodeJson).map(jsonOf)).toEqual(all)
  })
})
