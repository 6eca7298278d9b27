import * as fc from 'fast-check'
import { bytesOf } from '../../../testing/law/helpers.ts'
import { anyCharacter } from '../../../testing/property-tests.ts'
import { isCostlyJson } from '../src/encoding.ts'
import { encodeJson, readPlainJson } from '../src/plain-json.ts'

const strictly = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true })

/** What the platform reads, written once more so that the order of the fields counts too; null for no JSON. */
function parsed(bytes: Uint8Array): string | null {
  try {
    return JSON.stringify(JSON.parse(strictly.decode(bytes)))
  } catch {
    return null
  }
}

/** Whether the bytes are read otherwise than by the platform. To leave them to it is never wrong. */
function isMisread(bytes: Uint8Array): boolean {
  const plain = readPlainJson(bytes)
  return plain !== null && JSON.stringify(plain) !== parsed(bytes)
}

const LONG = 'v'.repeat(41)

describe('reading', () => {
  test.each([
    `{"op":"put","key":"k","value":"${LONG}"}`,
    '{"op":"lock","lock":"l","lease":10,"permits":1,"value":"","wait":true}',
    '{"op":"unlock","lock":"l","lease":10}',
    '{"a":[],"b":[{"c":null},true,false,0,10,""],"a":9007199254740991}',
    `{"short":"é\ufeff","long":"\ufeff😀${LONG}"}`,
  ])('%s is plain, and with any byte changed or cut off it is not misread', (json) => {
    const whole = bytesOf(json)
    expect(readPlainJson(whole)).toEqual(JSON.parse(json))
    const misread: string[] = []
    for (let place = 0; place < whole.length; place++) {
      // The rest of the whole is then still in the scratch.
      readPlainJson(whole)
      if (readPlainJson(whole.subarray(0, place)) !== null) misread.push(`cut at ${place}`)
      const changed = whole.slice()
      for (let byte = 0; byte < 256; byte++) {
        changed[place] = byte
        if (isMisread(changed)) misread.push(`${byte} at ${place}`)
      }
    }
    expect(misread).toEqual([])
  })

  test.each([
    '{"a":1}}',
    '{"a":1,}',
    '{"a":[1,]}',
    '{"a":01}',
    '{"a":9007199254740993}',
    '{"":1}',
    '{"op":"unlock","lock":"l","lease":}',
    '{"op":"unlock","lock":"l","lease":9007199254740993}',
    '{"__proto__":{"op":"put"}}',
    '{"constructor":1}',
    `{"a":${'['.repeat(100_000)}`,
    `{"a":"${'v'.repeat(3_000_000)}"}`,
  ])('case %# is left to the platform', (json) => {
    expect(readPlainJson(bytesOf(json))).toBeNull()
  })

  test('names with the same hash are told apart', () => {
    const json = '{"Aa":1,"BB":2,"Aa":3}'
    expect(readPlainJson(bytesOf(json))).toEqual({ Aa: 3, BB: 2 })
  })

  test('JSON that is long enough to be costly is not plain', () => {
    for (let length = 4_000; length < 4_100; length++) {
      const bytes = bytesOf(`{"long":"${'v'.repeat(length)}","a":[${Array(20).fill(1)}]}`)
      expect([length, readPlainJson(bytes) === null]).toEqual([length, isCostlyJson(bytes, 16)])
    }
  })
})

describe('writing', () => {
  const isWrittenRight = (json: unknown) => Buffer.from(JSON.stringify(json)).equals(encodeJson(json))

  test('any data gives the bytes of JSON.stringify, which are not misread', async () => {
    await fc.assert(
      fc.property(fc.jsonValue({ stringUnit: anyCharacter }), fc.maxSafeInteger(), (a, b) => {
        const json = { none: undefined, a, b, list: [undefined, -0, Number.NaN] }
        expect(isWrittenRight(json)).toBe(true)
        expect(isMisread(encodeJson({ a, b }))).toBe(false)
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
    expect(all.map((each) => encodeJson(each)).map(readPlainJson)).toEqual(all)
  })
})
