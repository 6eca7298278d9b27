import { nearestName } from '../../src/index.ts'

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
})
