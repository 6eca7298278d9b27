import * as fc from 'fast-check'
import { textOf } from '../../../../testing/law/helpers.ts'
import { anyCharacter } from '../../../../testing/property-tests.ts'
import { deleteBody, KeyValueLaw, limitBody, putBody } from '../../src/index.ts'
import { Entries } from '../../src/key-value/entries.ts'
import { isBefore } from '../../src/key-value/key-order.ts'
import { Tree } from '../../src/key-value/tree.ts'

const anyText = fc.string({ minLength: 1, maxLength: 4, unit: anyCharacter })
const highText = fc.string({
  minLength: 1,
  maxLength: 4,
  unit: fc.constantFrom('a', '\ud7ff', '\ue000', '\uffff', '😀'),
})

test('keys are in the order of their bytes in UTF-8, and come out as they went in', async () => {
  await fc.assert(
    fc.property(fc.uniqueArray(fc.oneof(anyText, highText), { maxLength: 20 }), (keys) => {
      const entries = new Entries()
      for (const [i, key] of keys.entries()) entries.set(key, undefined, 'v', i + 1, 1)
      const sorted = keys.toSorted((a, b) => Buffer.compare(Buffer.from(a), Buffer.from(b)))
      expect([...entries.inOrder()].map(([key]) => key)).toEqual(sorted)
      for (const [i, key] of sorted.entries()) expect(isBefore(sorted[i - 1] ?? '', key)).toBe(true)
    }),
  )
})

/** The lines of a snapshot without its head. */
const linesOf = (law: KeyValueLaw) => textOf(law.snapshot()).split('\n').slice(1, -1)
const linesOfMap = (map: ReadonlyMap<string, readonly [string, number]>) =>
  [...map].sort(([a], [b]) => (a < b ? -1 : 1)).map(([key, [value, version]]) => JSON.stringify([key, value, version]))

test('a copy and its original never change each other, whatever each carries out', async () => {
  const anyStep = fc.record({
    law: fc.nat(),
    copy: fc.boolean(),
    /** Puts and deletes of keys that lie together, or far apart. */
    from: fc.nat(999),
    stride: fc.constantFrom(1, 1, 7, 389),
    count: fc.nat(400),
    deletes: fc.constantFrom(false, false, true),
  })
  await fc.assert(
    fc.property(fc.array(anyStep, { minLength: 5, maxLength: 25 }), (steps) => {
      const sides = [{ law: new KeyValueLaw(), map: new Map<string, readonly [string, number]>() }]
      let number = 0
      for (const { law: index, copy, from, stride, count, deletes } of steps) {
        const side = sides[index % sides.length] ?? fail()
        if (copy && sides.length < 5) sides.push({ law: side.law.copy(), map: new Map(side.map) })
        for (let i = 0; i < count; i++) {
          const key = `key ${(from + i * stride) % 1_000}`
          number += 1
          side.law.apply(deletes ? deleteBody(key) : putBody(key, `${number}`), number)
          if (deletes) side.map.delete(key)
          else side.map.set(key, [`${number}`, number])
        }
      }
      for (const { law, map } of sides) expect(linesOf(law)).toEqual(linesOfMap(map))
    }),
    { numRuns: 40 },
  )
})

test('a copy has the limits and the used memory of its original', () => {
  const law = new KeyValueLaw()
  law.founded(2)
  law.apply(putBody('a', 'b'), 1)
  law.apply(limitBody(5_000_000), 2)
  const copy = law.copy()
  law.apply(limitBody(6_000_000), 3)
  expect(textOf(copy.snapshot())).toBe('["key-value",1,2,5000000]\n["a","b",1]\n')
  expect(textOf(copy.apply(limitBody(7_000_000), 3))).toBe('{"limit":7000000,"used":202}')
})

function fail(): never {
  throw new Error('there is always a law')
}

test('a tree that was loaded behaves like one that was filled key by key, and so do their copies', async () => {
  const anyKey = fc.nat(300)
  const anyKeys = fc.array(anyKey, { size: 'large' })
  const ascending = anyKeys.map((keys) => [...new Set(keys)].sort((a, b) => a - b))
  const anyWrites = fc.array(fc.tuple(anyKey, fc.boolean()), { size: 'medium' })
  await fc.assert(
    fc.property(fc.oneof(ascending, anyKeys), anyWrites, (keys, writes) => {
      const [loaded, filled] = [
        new Tree<number, number>((a, b) => a - b, 4),
        new Tree<number, number>((a, b) => a - b, 4),
      ]
      loaded.load([...keys], [...keys.keys()])
      for (const [at, key] of keys.entries()) filled.set(key, at)
      const [copy, before] = [loaded.copy(), filled.toArray()]
      for (const [key, deletes] of writes)
        for (const tree of [loaded, filled]) deletes ? tree.delete(key) : tree.set(key, -1)
      loaded.checkValid()
      expect([loaded.size, loaded.toArray(), copy.toArray()]).toEqual([filled.size, filled.toArray(), before])
    }),
    { numRuns: 50 },
  )
})

test('a snapshot of many pieces is restored without a search for each key, and a later copy keeps its values', () => {
  const law = new KeyValueLaw()
  for (let n = 1; n <= 1_000; n++) law.apply(putBody(`key-${n}`, 'é€\n😀'.repeat(n % 50)), n)
  const snapshot = law.snapshot()
  const set = jest.spyOn(Tree.prototype, 'set')
  law.restore(snapshot)
  expect(set).not.toHaveBeenCalled()
  set.mockRestore()
  const copy = law.copy()
  law.apply(putBody('key-1000', 'later'), 1_001)
  expect(textOf(copy.snapshot())).toBe(textOf(snapshot))
  expect(() => law.restore(snapshot.subarray(0, -1))).toThrow('cut off')
  expect(() => law.restore(snapshot.with(-20, 0xff))).toThrow('not UTF-8')
})
