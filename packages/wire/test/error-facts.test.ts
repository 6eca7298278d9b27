import { errorOfPriest, isAccountLimit } from '@paxon/wire'

const TEXT = 'the account billing is limited to 5 writes a second'

test.each([
  ['a reason, whatever its text', 'slow down', 'account-limit', 'account-limit'],
  ['only the text', TEXT, undefined, undefined],
  ['another reason beside the text', TEXT, 'conflict', 'conflict'],
  ['a reason of a later release', TEXT, 'new-reason', undefined],
  ['neither', 'too many requests wait', undefined, undefined],
])('an error reply with %s', (_, message, reason, expected) => {
  const reply = { code: 'OVERLOADED', outcome: 'none', message, reason } as const
  expect([errorOfPriest(reply).reason, isAccountLimit(reply)]).toEqual([expected, expected === 'account-limit'])
})
