import { NOTHING_ASKED, type Waiting, whenOverdue } from '../../src/connection/overdue.ts'

const NEVER = Number.POSITIVE_INFINITY
const NONE = Number.NEGATIVE_INFINITY
const CALL = { callCount: 1, heardAt: 10, sentAt: 20, replyDueAt: 500 }

type Row = [
  what: string,
  facts: Partial<Waiting> & { isSilent?: true },
  silent: number | null,
  extended: number,
  due: number,
]

test.each<Row>([
  ['nothing was asked', {}, null, NONE, NEVER],
  ['all is answered', { heardAt: 30 }, null, NONE, NEVER],
  ['a call waits', CALL, 20, NONE, 500],
  ['the call has ended without an answer', { ...CALL, callCount: 0 }, 20, NONE, 500],
  ['only another call was answered', { callCount: 1, heardAt: 30 }, 30, NONE, NEVER],
  ['only a probe was answered', { ...CALL, sentAt: null }, 10, NONE, 500],
  ['a watch was sent', { heardAt: 10, sentAt: 20 }, 20, NONE, NEVER],
  ['a probe has no answer, and the calls have left', { heardAt: 10, isSilent: true }, 10, NONE, NEVER],
  ['a large request is on its way', { ...CALL, sendingUntil: 900 }, 900, NONE, 500],
  ['a large answer may take a while', { ...CALL, extendedByCallsUntil: 300 }, 300, 300, 500],
  ['it may take longer than the call', { ...CALL, extendedByCallsUntil: 900 }, 900, 900, 900],
  ['the answer to a repeat follows', { ...CALL, extendedByCallsUntil: 300, extendedUntil: 700 }, 700, 700, 700],
  ['an extension has ended before the call', { ...CALL, extendedUntil: 15 }, 20, 15, 500],
  ['nobody waits for the large answer', { heardAt: 30, extendedUntil: 700 }, null, 700, NEVER],
])('%s', (_, { isSilent = false, ...facts }, silentSince, timeoutsExtendedUntil, replyDueAt) => {
  expect(whenOverdue({ ...NOTHING_ASKED, ...facts }, isSilent)).toEqual({
    silentSince,
    timeoutsExtendedUntil,
    replyDueAt,
  })
})
