import * as fc from 'fast-check'
import { isBefore, KeySpans, spanOfKey, spanOfRange } from '../../src/index.ts'

const KEYS = ['a', 'a\0', 'a/', 'a/1', 'a0', 'a\uffff', 'a😀', 'a\u{10ffff}', 'a\u{10ffff}b', 'b', '\u{10ffff}']
const key = fc.constantFrom(...KEYS)
const range = fc.record({ prefix: key, from: key, to: key }, { requiredKeys: [] })

const has = (what, name: string) =>
  typeof what === 'string'
    ? what === name
    : name.startsWith(what.prefix ?? '') && !isBefore(name, what.from ?? '') && (!what.to || isBefore(name, what.to))

test('spans have exactly the keys of the keys and ranges that were added, until those are deleted', () => {
  return fc.assert(
    fc.property(fc.array(fc.oneof(key, range), { maxLength: 5 }), (added) => {
      const spans = new KeySpans()
      const all = added.map((what) => (typeof what === 'string' ? spanOfKey(what) : spanOfRange(what)))
      const met = () => KEYS.filter((name) => spans.meets(spanOfKey(name)))
      for (const span of all) spans.set(span, null)
      expect(met()).toEqual(KEYS.filter((name) => added.some((what) => has(what, name))))
      for (const span of all) spans.delete(span)
      expect([...spans]).toEqual([])
    }),
    { numRuns: 1_000 },
  )
})
