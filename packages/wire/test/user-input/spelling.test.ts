import fc from 'fast-check'
import { editDistance, nearestName } from '../../src/index.js'

describe('the nearest name', () => {
  const NAMES = ['up', 'down', 'god', 'priest', 'decree', 'inquire', 'status', 'absent', 'present', 'logs', 'ledger']

  test.each([
    ['stauts', 'status'],
    ['statu', 'status'],
    ['ledgers', 'ledger'],
    ['presnt', 'present'],
    ['inq', 'inquire'],
    ['pu', 'up'],
    ['lgos', 'logs'],
    ['nosuch', null],
    ['x', null],
    ['', null],
  ])('to "%s" is %s', (mistyped, name) => {
    expect(nearestName(mistyped, NAMES)).toBe(name)
  })

  const word = fc.string({ unit: fc.constantFrom('a', 'b', 'c'), maxLength: 6 })

  test('is found by a distance that is 0 between equal words only, and the same in both directions', () => {
    fc.assert(
      fc.property(word, word, (a, b) => {
        expect(editDistance(a, b) === 0).toBe(a === b)
        expect(editDistance(a, b)).toBe(editDistance(b, a))
      }),
    )
  })

  test('is found by a distance that grows by at most 1 with each mistake', () => {
    const mistake = fc.record({ kind: fc.constantFrom('insert', 'delete', 'replace', 'swap'), at: fc.nat({ max: 6 }) })
    fc.assert(
      fc.property(word, mistake, (a, { kind, at }) => {
        const i = at % (a.length + 1)
        const mistyped = {
          insert: `${a.slice(0, i)}d${a.slice(i)}`,
          delete: a.slice(0, i) + a.slice(i + 1),
          replace: i < a.length ? `${a.slice(0, i)}d${a.slice(i + 1)}` : a,
          swap:
            a.slice(0, i) + (a[i + 1] ?? '') + (a[i + 1] === undefined ? a.slice(i) : (a[i] ?? '') + a.slice(i + 2)),
        }
        expect(editDistance(a, mistyped[kind as keyof typeof mistyped])).toBeLessThanOrEqual(1)
      }),
    )
  })
})
