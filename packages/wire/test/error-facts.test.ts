import { accountLimitText, errorOfPriest, isAccountLimit } from '@paxon/wire'

const TEXT = accountLimitText('billing', '5 writes')

test.each([
  ['a reason, whatever its text', 'slow down', 'account-limit', 'account-limit'],
  ['only the text, as from a priest of 0.14.0', TEXT, undefined, 'account-limit'],
  ['another reason beside the text', TEXT, 'conflict', 'conflict'],
  ['a reason of a later release', TEXT, 'new-reason', undefined],
  ['neither', 'too many requests wait', undefined, undefined],
])('an error reply with %s', (_, message, reason, expected) => {
  const reply = { code: 'OVERLOADED', outcome: 'none', message, reason } as const
  expect([errorOfPriest(reply).reason, isAccountLimit(reply)]).toEqual([expected, expected === 'account-limit'])
})
