import { runInNewContext } from 'node:vm'
import { exactJson, InexactJson } from '../src/exact-json.ts'

const circle: { list: unknown[] } = { list: [] }
circle.list.push(circle)
const nested = (levels: number, wrap: (inner: unknown) => unknown): unknown =>
  Array.from({ length: levels }).reduce(wrap, 1)

describe('exactJson', () => {
  test.each<[string, unknown]>([
    ['it is undefined', undefined],
    ['a.b is NaN', { a: { b: Number.NaN } }],
    ['[1] is -Infinity', [0, -1 / 0]],
    ['["a b"] is a BigInt', { 'a b': 1n }],
    ['a[0] is an instance of Map', { a: [new Map()] }],
    ['at is an instance of Date', { at: new Date(0) }],
    ['it is an instance of Uint8Array', new Uint8Array(1)],
    ['it is an instance of Point', new (class Point {})()],
    ['it is an instance of Stack', new (class Stack extends Array {})()],
    ['list[0] refers to an object that contains it, which makes a circle', circle],
    ['[1] is undefined', [1, undefined]],
    ['[0] is undefined', new Array(2 ** 31)],
    ['run is a function', { run: () => 1 }],
    ['tag is a symbol', { tag: Symbol() }],
    ['it has a symbol as a key', { [Symbol()]: 1 }],
    ['it has a method toJSON', Object.defineProperty({}, 'toJSON', { value: () => 1 })],
    ['it is a list that also has named properties', /a/.exec('a')],
    [`${'[0]'.repeat(12)}… is nested more than 256 levels deep`, nested(100_000, (inner) => [inner])],
  ])('refuses a value of which it says: %s', (fault, value) => {
    expect(() => exactJson(value, 'the value')).toThrow(`the value cannot be written as JSON: ${fault}`)
  })

  test('gives the path as data', () => {
    const refused = () => exactJson({ a: [1, Number.NaN] }, 'it')
    expect(refused).toThrow(InexactJson)
    expect(refused).toThrow(expect.objectContaining({ path: ['a', 1] }))
  })

  test('ends where a few shared objects would make endless JSON', () => {
    const doubled = nested(100, (inner) => [inner, ...new Array(1_000).fill(0), inner])
    expect(() => exactJson(doubled, 'it')).toThrow('too many')
  })

  test.each(['null', '"\\ud800"', '{"__proto__":{"a":[1.5,true]},"constructor":1,"toJSON":2}', '[[],{}]'])(
    'writes %s as it was read, also in another realm',
    (text) => {
      expect(exactJson(JSON.parse(text), 'it')).toBe(text)
      expect(exactJson(runInNewContext('JSON.parse(text)', { text }), 'it')).toBe(text)
    },
  )

  test('takes -0, undefined properties, objects without a prototype, and one object twice', () => {
    const twice = Object.create(null)
    expect(exactJson({ zero: -0, none: undefined, both: [twice, twice] }, 'it')).toBe('{"zero":0,"both":[{},{}]}')
  })
})
