import { type ErrorCode, type ErrorReason, ParliamentError } from '@paxon/wire'
import { type FailedBatch, verdictOn } from '../../src/lasting/failed-batch.ts'

const coded = (code: ErrorCode, reason?: ErrorReason) => new ParliamentError(code, '', undefined, { reason })
const [late, conflict] = [coded('BAD_REQUEST', 'late-function'), coded('OVERLOADED', 'conflict')]

test.each<[Partial<FailedBatch>, string]>([
  [{ error: new Error() }, 'error, search, same'],
  [{ error: undefined, changes: 1 }, 'error, give up, same'],
  [{ error: new Error(), changes: 1, isTermOver: true }, 'term over, later, fewer changes'],
  [{ error: new Error(), changes: 1, isThrown: true, mayRetry: true }, 'error, retry, same'],
  [{ error: new Error(), isThrown: true, mayRetry: true }, 'error, search, same'],
  [{ error: coded('FORBIDDEN'), changes: 1, mayRetry: true }, 'error, give up, same'],
  [{ error: coded('UNREACHABLE'), changes: 1 }, 'error, later, fewer changes'],
  [{ error: coded('REFUSED_BY_LAW', 'prefix-full') }, 'error, later, fewer changes'],
  [{ error: coded('REFUSED_BY_LAW') }, 'error, search, same'],
  [{ error: coded('WRONG_PARLIAMENT'), changes: 1 }, 'error, give up, same'],
  [{ error: coded('WRONG_PARLIAMENT'), followsRestore: true }, 'error, later, fewer changes'],
  [{ error: coded('TOO_LARGE') }, 'too large, again, fewer changes'],
  [{ error: coded('BAD_REQUEST', 'too-many-steps'), changes: 1 }, 'too large, give up, fewer changes'],
  [{ error: conflict }, 'conflict, again, fewer decrees'],
  [{ error: conflict, isContended: true }, 'conflict, again, fewer changes'],
  [{ error: conflict, isThrown: true }, 'error, later, fewer changes'],
  [{ error: late, isThrown: true, changes: 1 }, 'error, give up, same'],
  [{ error: late, isTermOver: true, timesLate: 3 }, 'late, later, fewer changes'],
  [{ error: late, isTermOver: true, changes: 1, timesLate: 2 }, 'late, later, fewer changes'],
  [{ error: late, isTermOver: true, changes: 1, timesLate: 3 }, 'late, give up, fewer changes'],
])('case %#: %j → %s', (facts, verdict) => {
  const usual = {
    changes: 9,
    isThrown: false,
    mayRetry: false,
    isTermOver: false,
    timesLate: 1,
    isContended: false,
    followsRestore: false,
  }
  expect(Object.values(verdictOn({ error: null, ...usual, ...facts })).join(', ')).toBe(verdict)
})
