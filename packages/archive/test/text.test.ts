import { csvField } from '../src/text.ts'

test.each([
  ['=1+1', "'=1+1"],
  ['put note a;=1+1', "put note a;'=1+1"],
  ['a,b;=2+2;', `"a,b;'=2+2;"`],
  ['a;"=1"', `"a;'""=1"""`],
  ['a; +1\t@b;-c;＝d', "a;' +1\t'@b;'-c;'＝d"],
  ['a\r\n=1\r=2', `"a\r\n'=1\r'=2"`],
  ['put k a=b;c-d', 'put k a=b;c-d'],
  ['-1', '-1'],
])('no part of the CSV field %j can begin a cell with a formula', (field, written) => {
  expect(csvField(field)).toBe(written)
})
