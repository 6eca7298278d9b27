import { pastFault, plantedBug } from './entries.js'

const INQUIRIES = 'packages/synod/src/president/linearizable-inquiries.ts'
const LEGISLATOR = 'packages/synod/src/legislator.ts'
const STALE_READS = 'packages/synod/test/president/stale-reads.test.ts'
const INQUIRY_TESTS = 'packages/synod/test/president/linearizable-inquiries.test.ts'

/** @type {readonly import('./entries.js').SafetyRule[]} */
export const READS = [
  {
    name: 'heartbeat-before-read',
    edit: [INQUIRIES, 'const beat = heartbeats.lastBeat', 'const beat = this.lastBeat'],
    test: [STALE_READS, 'an answer to an earlier heartbeat arrives'],
  },
  plantedBug('beat-answers-of-any-ballot', [STALE_READS, 'an answer from an earlier ballot']),
  {
    name: 'heartbeat-below-promise',
    edit: [LEGISLATOR, 'if (compareBallots(message.ballot, context.nextBal) < 0) {', 'if (false) {'],
    test: [STALE_READS, 'reaches a follower of the new president'],
  },
  {
    name: 'vouch-below-promise',
    edit: [LEGISLATOR, ' || compareBallots(ballot, this.context.nextBal) < 0) return null', ') return null'],
    also: [['packages/synod/src/election/president-watch.ts', ' || compareBallots(heard.ballot, nextBal) < 0', '']],
    test: ['packages/synod/test/president/vouches-and-rounds.test.ts', 'until it promises a higher ballot'],
  },
  plantedBug('vouch-of-doubted', ['packages/synod/test/guarantees.test.ts', 'its follower has forgotten a promise']),
  plantedBug('early-reads', [INQUIRY_TESTS, 'passed in a lower ballot is not overlooked']),
  {
    name: 'read-by-old-roll',
    edit: [INQUIRIES, 'rolls.of(passedTo + 1)', 'rolls.current'],
    test: [INQUIRY_TESTS, 'the roll for the next decree confirms'],
  },
  {
    name: 'read-before-apply',
    edit: ['packages/priest/src/requests/reads.ts', 'Math.max(atLeast, asked.type', 'Math.max(0, asked.type'],
    test: ['packages/priest/test/requests/request-table.test.ts', 'a confirmed inquiry waits until'],
  },
  {
    name: 'read-goes-back',
    edit: [
      'packages/citizen/src/calls/caller.ts',
      'Math.max(lastSeen, options?.atLeast ?? 0)',
      'options?.atLeast ?? 0',
    ],
    test: ['packages/priest/test/requests/inquiries.heavy.test.ts', 'is never told afterwards that it is not'],
  },
  {
    name: 'pages-of-live-state',
    edit: ['packages/priest/src/store/kept-copies.ts', 'this.law.copyOfKeys()', 'this.law'],
    test: ['packages/citizen/test/watches/watches.heavy.test.ts', 'all pages show the state of the first one'],
  },
  {
    name: 'torn-read',
    edit: ['packages/citizen/src/keys/attempt.ts', '(version ?? decree) <= earliest', 'true'],
    test: [
      'packages/citizen/test/keys/atomically.heavy.test.ts',
      'that (?:returns|%s) because of a sum that never was',
    ],
  },
  pastFault('torn-read-across-restore'),
  {
    name: 'stale-unchanged-update',
    edit: [
      'packages/citizen/src/keys/updates.ts',
      ' || (first.decree > old.decree && first.version !== old.version)',
      '',
    ],
    test: ['packages/citizen/test/keys/updates.heavy.test.ts', 'a value that was overwritten before its call'],
  },
  {
    name: 'rounded-integer',
    edit: ['packages/citizen/src/json/json-codec.ts', 'guardRounded(text, value, roundedAt)', 'false'],
    test: ['packages/citizen/test/json/json.heavy.test.ts', 'is refused with'],
  },
  {
    name: 'rounded-decimal',
    edit: ['packages/citizen/src/json/stored-digits.ts', 'if (respelt.size === 0) return json', 'return json'],
    test: ['packages/citizen/test/json/typed-update.heavy.test.ts', 'digit for digit'],
  },
  {
    name: 'swapped-digits',
    edit: ['packages/citizen/src/json/stored-digits.ts', ' || mayBeAnother(source, target)', ''],
    test: ['packages/citizen/test/json/typed-update.heavy.test.ts', 'does not get its id'],
  },
  {
    name: 'list-skips-invalid',
    edit: ['packages/citizen/src/json/typed-entries.ts', 'if (this.#onInvalid === undefined) throw error', ''],
    test: ['packages/citizen/test/json/json.heavy.test.ts', 'fails a list and a page'],
  },
  {
    name: 'mirror-hides-invalid',
    edit: ['packages/citizen/src/watches/mirror.ts', ' || this.flaw !== undefined) return false', ') return false'],
    test: ['packages/citizen/test/json/json.heavy.test.ts', 'takes a mirror out of touch'],
  },
  {
    name: 'wait-skips-invalid',
    edit: ['packages/citizen/src/watches/wait-for.ts', 'if (mirror.flaw !== undefined) throw mirror.flaw', ''],
    test: ['packages/citizen/test/json/json.heavy.test.ts', 'fails a waitFor whose condition holds'],
  },
]
