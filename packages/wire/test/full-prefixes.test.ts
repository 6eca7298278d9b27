import { prefixNotes } from '../src/health/problems.ts'

test('the note on a full prefix says if locks have filled it', () => {
  const prefixes = [
    { prefix: 'jobs/', usedPercent: 95, usedBytes: 10, lockBytes: 950 },
    { prefix: 'shop/', usedPercent: 90, usedBytes: 900, lockBytes: 10 },
  ]
  expect(prefixNotes({ prefixes })).toEqual([
    'the prefix "jobs/" is 95% full of locks',
    'the prefix "shop/" is 90% full',
  ])
})
