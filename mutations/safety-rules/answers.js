import { pastFault } from './entries.js'

const CALLS = 'packages/citizen/src/calls/sending-and-retries.ts'
const RETRY_TEST = 'packages/citizen/test/calls/retry.test.ts'
const SESSIONS = 'packages/law/src/executor/sessions.ts'
const OFFERS_TEST = 'packages/law/test/executor/offered-sessions.test.ts'
const DOOR = 'packages/priest/src/requests/citizens-door.ts'
const DOOR_TEST = 'packages/priest/test/requests/citizens-door.test.ts'

/** @type {readonly import('./entries.js').SafetyRule[]} */
export const ANSWERS = [
  pastFault('answer-of-another-decree'),
  {
    name: 'reply-to-earlier-run',
    edit: [DOOR, 'if (ours?.life === forwarded.life)', 'if (ours !== undefined)'],
    test: [DOOR_TEST, 'a reply to an earlier life of this priest is ignored'],
  },
  {
    name: 'retry-applied-twice',
    edit: ['packages/law/src/executor/sessions.ts', "'acknowledged' : answer\n", "'acknowledged' : null\n"],
    test: ['packages/law/test/executor/law-executor.heavy.test.ts', 'a retry is carried out once'],
  },
  {
    name: 'retry-in-new-session',
    edit: [CALLS, 'call.isDoubtful || call.hasChangedSession', 'call.hasChangedSession'],
    test: [RETRY_TEST, 'may have passed in it fail with SESSION_ENDED'],
  },
  {
    name: 'session-reopened',
    edit: [SESSIONS, 'if (opensFrom <= this.withdrawnTo) return undefined', ''],
    test: [OFFERS_TEST, 'no petition reopens an evicted session'],
  },
  {
    name: 'offer-survives-restore',
    edit: ['packages/law/src/executor/law-executor.ts', 'this.featureLevel < OFFERED_SESSIONS_LEVEL ? 0 : number', '0'],
    test: [OFFERS_TEST, 'takes no offer of the former one'],
  },
  {
    name: 'first-write-elsewhere',
    edit: [CALLS, 'lastSeen.update(parliament, 0)', ''],
    test: ['packages/citizen/test/calls/first-write.heavy.test.ts', 'is not repeated in another parliament'],
  },
  {
    name: 'console-writes-elsewhere',
    edit: ['packages/chamber/src/live/follower.ts', 'this.firstParliament ?? this.reportedParliament ?? ', ''],
    test: ['packages/chamber/test/follower.heavy.test.ts', 'has not written yet'],
  },
  {
    name: 'none-after-proposal',
    edit: [
      'packages/priest/src/requests/request-table.ts',
      'const mayPass = becomesDecree(request.message)',
      'const mayPass = false',
    ],
    test: ['packages/priest/test/requests/request-table.test.ts', 'proposed or forwarded and has not passed in time'],
  },
  {
    name: 'duplicate-after-refusal',
    edit: [DOOR, 'if (!priest.isFirstArrival(asked.id)) continue', ''],
    test: [DOOR_TEST, 'a request that arrives twice is submitted once'],
  },
  {
    name: 'forgotten-attempt',
    edit: [CALLS, 'call.isDoubtful = true\n    call.lastError = why', 'call.lastError = why'],
    test: [RETRY_TEST, 'the last attempt was refused but an earlier one may have been forwarded'],
  },
  pastFault('unfenced-write'),
  {
    name: 'unsettled-release',
    edit: ['packages/citizen/src/calls/send-queue.ts', ' || this.isHeld(call)) continue', ') continue'],
    test: ['packages/citizen/test/calls/uncertain-writes.test.ts', 'a release that overtakes rate-limited writes'],
  },
  {
    name: 'voiding-settles-later',
    edit: ['packages/citizen/src/calls/uncertain-writes.ts', 'Math.max(this.#settledCount, count)', 'this.#count'],
    test: ['packages/citizen/test/calls/uncertain-writes.test.ts', 'settles no write that has failed since it began'],
  },
  {
    name: 'read-after-refused-voiding',
    edit: [
      'packages/citizen/src/calls/sending-and-retries.ts',
      'this.#queue.isHeld(call))) this.#failFinally(call, why)',
      'this.#queue.isHeld(call))) call.follows = null',
    ],
    test: ['packages/citizen/test/calls/uncertain-writes.heavy.test.ts', 'no read is contradicted'],
  },
  {
    name: 'write-overtakes',
    edit: ['packages/law/src/executor/law-executor.ts', '!session.isPast(seq)', 'seq < 0'],
    test: ['packages/citizen/test/calls/write-order.heavy.test.ts', 'overtakes no put'],
  },
  {
    name: 'order-ends-at-void',
    edit: [
      'packages/law/src/executor/sessions.ts',
      'this.decreeOf(seq) !== undefined',
      'this.answers.get(seq) !== undefined',
    ],
    test: ['packages/law/test/executor/write-order.test.ts', 'but a void one does'],
  },
  {
    name: 'order-across-sessions',
    edit: ['packages/citizen/src/calls/write-order.ts', 'id?.session === session &&', 'id !== null &&'],
    test: ['packages/citizen/test/calls/write-order.heavy.test.ts', 'enters the next session'],
  },
  {
    name: 'void-number-applied',
    edit: ['packages/law/src/executor/law-executor.ts', 'voidedIn(petition.body)', '[]'],
    test: ['packages/law/test/executor/voiding.test.ts', 'a void number is never applied'],
  },
  {
    name: 'rerun-after-unknown',
    edit: [
      'packages/citizen/src/keys/atomically.ts',
      "error.outcome === 'unknown') throw error",
      "error.outcome === 'unknown') return null",
    ],
    test: ['packages/citizen/test/keys/atomically.heavy.test.ts', 'is an unknown outcome, which is never tried again'],
  },
  {
    name: 'overtaking-in-turn',
    edit: ['packages/priest/src/requests/key-turns.ts', 'footprint.meets(write)', 'false'],
    test: ['packages/priest/test/requests/key-turns.heavy.test.ts', 'writes that share a key keep their order'],
  },
  {
    name: 'overtaking-unasked',
    edit: ['packages/priest/src/requests/key-turns.ts', 'own.parked.has(asked.session)', 'false'],
    test: ['packages/priest/test/requests/key-turns.heavy.test.ts', 'a turn that nobody has asked for'],
  },
  {
    name: 'release-before-parked-write',
    edit: ['packages/priest/src/requests/key-turns.ts', 'isRelease || ', ''],
    test: ['packages/priest/test/requests/key-turns.heavy.test.ts', 'a release follows its session'],
  },
  {
    name: 'lock-before-parked-release',
    edit: ['packages/priest/src/requests/footprint.ts', 'this.locks.has(lock)', 'false'],
    test: ['packages/priest/test/requests/key-turns.heavy.test.ts', 'a request for a lock does not overtake'],
  },
  {
    name: 'any-turn',
    edit: ['packages/priest/src/requests/key-turns.ts', 'awaited.get(write)?.some(', 'awaited.get(write)?.every('],
    test: ['packages/priest/test/requests/key-turns.heavy.test.ts', 'a write that waits for two turns'],
  },
  {
    name: 'uncounted-range',
    edit: ['packages/law/src/key-value/key-value-law.ts', 'count === range.count && ', ''],
    test: ['packages/law/test/key-value/range-condition.test.ts', 'a new key in place of a deleted one'],
  },
  {
    name: 'unversioned-range',
    edit: ['packages/law/src/key-value/key-value-law.ts', ' && newest === range.newest', ''],
    test: ['packages/law/test/key-value/range-condition.test.ts', 'a new key in place of a deleted one'],
  },
  {
    name: 'unchecked-plain-get',
    edit: [
      'packages/citizen/src/keys/plain-reads.ts',
      'attempt.adopt(key, { decree, version: versionOf(key) ?? null })',
      '',
    ],
    test: ['packages/citizen/test/keys/plain-reads.heavy.test.ts', 'two calls of 3.5 s both count'],
  },
  {
    name: 'two-versions-of-a-key',
    edit: ['packages/citizen/src/keys/attempt.ts', ' else if (known.version !== seen.version) this.torn.add(key)', ''],
    test: ['packages/citizen/test/keys/plain-reads.heavy.test.ts', 'does not hide that the first one'],
  },
  {
    name: 'get-cached-by-first-run',
    edit: ['packages/citizen/src/keys/plain-reads.ts', 'isOwn || run === this.#run', 'run === this.#run'],
    test: ['packages/citizen/test/keys/plain-reads.heavy.test.ts', 'takes the value from a cache'],
  },
  {
    name: 'unchecked-missing-key',
    edit: ['packages/citizen/src/keys/plain-reads.ts', '(isInRange(part, key) ? null : undefined)', 'undefined'],
    test: ['packages/citizen/test/keys/plain-reads.heavy.test.ts', 'list that lacks the key'],
  },
  {
    name: 'every-page-yields',
    edit: ['packages/citizen/src/keys/plain-reads.ts', 'isOfEarlierList(page) && ', ''],
    test: ['packages/citizen/test/keys/plain-reads.heavy.test.ts', 'although tx has read its key later'],
  },
  {
    name: 'reads-end-with-a-part',
    edit: ['packages/citizen/src/lasting/consumer.ts', ' && isPast(progress, job.begun.end)', ''],
    test: ['packages/citizen/test/keys/plain-reads.heavy.test.ts', 'a cached get is checked in the second part'],
  },
  {
    name: 'unchecked-tx-list',
    edit: ['packages/citizen/src/keys/attempt.ts', 'this.ranges.map(({ condition }) => condition)', '[]'],
    test: ['packages/citizen/test/keys/tx-list.heavy.test.ts', 'a key is added'],
  },
  {
    name: 'unknown-as-503',
    edit: ['packages/http/src/error-statuses.ts', "error.outcome === 'unknown' ? 504 : ", ''],
    test: ['packages/http/test/statuses.test.ts', 'is 504 if and only if its outcome is unknown'],
  },
  {
    name: 'no-record',
    edit: ['packages/law/src/key-value/idempotency-records.ts', 'if (known !== undefined) {', 'if (false) {'],
    test: ['packages/http/test/idempotency.heavy.test.ts', 'concurrent attempts count once'],
  },
  {
    name: 'old-attempt-after-pause',
    edit: ['packages/http/src/door.ts', 'this.host.hasJustWoken?.()', 'false'],
    test: ['packages/http/test/idempotency.heavy.test.ts', 'a priest that wakes after the record has ended'],
  },
  {
    name: 'granted-after-409',
    edit: ['packages/http/src/leases-and-locks.ts', 'request.once !== null || token !== null', 'token !== null'],
    test: ['packages/http/test/idempotency.heavy.test.ts', 'a repeat that gives up gets no 409'],
  },
  {
    name: 'late-acquire-after-409',
    edit: ['packages/law/src/key-value/key-value-law.ts', ' || seen < this.records.givenUpIn', ''],
    test: ['packages/http/test/lock-requests.heavy.test.ts', 'stuck on its way gets no lock after a 409'],
  },
  {
    name: 'closed-attempt-acquires',
    edit: ['packages/http/src/door.ts', 'if (exchange.connection.hasEnded) request.callerGone()', ''],
    test: ['packages/http/test/lock-requests.heavy.test.ts', 'with the end of its connection behind it'],
  },
  {
    name: 'shared-records-changed',
    edit: ['packages/law/src/key-value/packed-records.ts', 'if (chunk.isShared) Object', 'if (false) Object'],
    test: ['packages/law/test/key-value/packed-records.test.ts', 'a frozen list stays as it was'],
  },
  {
    name: 'replay-without-renewal',
    edit: ['packages/http/src/leases-and-locks.ts', 'if (first === answer) this.renewedAt', 'if (true) this.renewedAt'],
    test: ['packages/http/test/idempotency.heavy.test.ts', 'with time that it really has'],
  },
  {
    name: 'withdrawn-by-any-attempt',
    edit: ['packages/law/src/key-value/idempotency-records.ts', ' || known.askedIn !== askedIn', ''],
    test: ['packages/http/test/idempotency.heavy.test.ts', 'an attempt whose priest was frozen'],
  },
  {
    name: 'attempt-asks-again',
    edit: ['packages/http/src/leases-and-locks.ts', 'request.once === null && error instanceof', 'error instanceof'],
    test: ['packages/http/test/idempotency.heavy.test.ts', 'an attempt that still waits does not ask anew'],
  },
  {
    name: 'overtaken-attempt-withdraws',
    edit: ['packages/http/src/idempotency.ts', 'refusal.askedIn <= this.arrivedAfter', 'true'],
    test: ['packages/http/test/idempotency.heavy.test.ts', 'times out, and its repeat stays first'],
  },
  {
    name: 'late-attempt-locks-again',
    edit: ['packages/law/src/key-value/key-value-law.ts', 'this.leases.renewed(operation.lease) === null', 'false'],
    test: ['packages/http/test/idempotency.heavy.test.ts', 'does not take a freed lock again'],
  },
  {
    name: 'unwithdrawn-as-none',
    edit: ['packages/http/src/leases-and-locks.ts', 'if (!this.mayHavePlace) return cause', 'return cause'],
    test: ['packages/http/test/idempotency.heavy.test.ts', 'an outcome of none is true'],
  },
  {
    name: 'kept-result-replaced',
    edit: ['packages/citizen/src/locks/run-once.ts', 'refused === undefined ? [[]] : replaceable', '[[]]'],
    test: ['packages/citizen/test/locks/run-once.heavy.test.ts', 'a kept result stays'],
  },
  {
    name: 'windows-share-a-count',
    edit: ['packages/parliament/src/entries/express-rate-limit.ts', '{this.#windowMs}`', '{0}`'],
    test: ['packages/parliament/test/citizens/rate-limit.test.ts', 'share no count'],
  },
]
