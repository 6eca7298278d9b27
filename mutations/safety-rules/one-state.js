import { pastFault } from './entries.js'

const LAW = 'packages/priest/src/law'
const DEFINE_LAW = 'packages/law/src/defined/define-law.ts'
const ONE_STATE_TESTS = 'packages/priest/test/law/one-state.heavy.test.ts'
const CHANGED_LAW = 'packages/parliament/test/citizens/changed-law.heavy.test.ts'

/** @type {readonly import('./entries.js').SafetyRule[]} */
export const ONE_STATE = [
  {
    name: 'uncompared-answers',
    edit: [`${LAW}/law-keeper.ts`, "if (comparison.kind !== 'other answers') return", 'return'],
    test: [ONE_STATE_TESTS, 'once an answer depends on it'],
  },
  {
    name: 'writes-not-in-checksum',
    edit: ['packages/law/src/defined/state.ts', 'this.wrote.addBytes(bytes)', ''],
    test: [ONE_STATE_TESTS, 'although its commands return the same'],
  },
  {
    name: 'unagreed-snapshot',
    edit: ['packages/priest/src/snapshots/snapshots.ts', 'this.agreement.judge(info, known.core.roll)', "'agreed'"],
    test: [ONE_STATE_TESTS, 'does not survive in a snapshot'],
  },
  {
    name: 'rewritten-past',
    edit: [`${LAW}/agreed-past.ts`, 'if (own.answers === digest.answers) return this.keep', 'return this.keep'],
    test: [ONE_STATE_TESTS, 'show no other past'],
  },
  {
    name: 'edited-last-answer',
    edit: [
      'packages/priest/src/law/agreed-past.ts',
      'own.decrees === owed.decrees && own.answers !== owed.answers',
      'false',
    ],
    test: ['packages/priest/test/law/one-state.heavy.test.ts', 'shows no other answer, and the old law goes on'],
  },
  {
    name: 'command-not-in-force',
    edit: [DEFINE_LAW, 'if (this.#inForce?.has(name) === false) return bytesOf(NOT_IN_FORCE)', ''],
    test: [CHANGED_LAW, 'is refused alike and ends nobody'],
  },
  {
    name: 'replay-before-pause',
    edit: [`${LAW}/agreed-past.ts`, 'if (this.base < boundary && (', 'if (false && ('],
    test: [ONE_STATE_TESTS, 'does not replay earlier commands'],
  },
  {
    name: 'missed-pause-answers',
    edit: [`${LAW}/replay-check.ts`, 'this.isPassed ? null : this.refusalOfPast', 'null'],
    test: ['packages/priest/test/law/missed-pause.heavy.test.ts', 'that the new code has made of old decrees'],
  },
  pastFault('late-pause'),
  {
    name: 'unproven-priest-answers',
    edit: [`${LAW}/verdict.ts`, 'return facts.isUnproven || ', 'return '],
    test: [CHANGED_LAW, 'confirms no call with the old law as president'],
  },
  pastFault('restarted-witness'),
  {
    name: 'state-of-other-revision',
    edit: [`${LAW}/agreed-past.ts`, 'if (unfit === null && (own === revision || mayMigrate))', 'if (unfit === null)'],
    also: [['packages/law/src/executor/law-executor.ts', 'this.defined.revision !== needed', 'false']],
    test: [ONE_STATE_TESTS, 'code of an older revision'],
  },
  {
    name: 'unconfirmed-migration',
    edit: [`${LAW}/verdict.ts`, 'facts.mayHaveMigrated || facts.owesAnswers ?', 'facts.owesAnswers ?'],
    test: ['packages/priest/test/law/revisions.heavy.test.ts', 'whose migrate is not deterministic'],
  },
  {
    name: 'disputed-priest-answers',
    edit: [
      `${LAW}/verdict.ts`,
      "action === 'hold' || (action === 'wait'",
      "why === 'unconfirmed' || (action === 'wait'",
    ],
    test: [CHANGED_LAW, 'hold their replies until it is back, if (?:beta|%s) presides'],
  },
]
