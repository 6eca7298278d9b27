import { type LawFacts, NO_TROUBLE, verdictOn } from '../../src/law/verdict.ts'

const FACTS: Record<string, Partial<LawFacts>> = {
  unproven: { isUnproven: true },
  migrated: { mayHaveMigrated: true },
  dispute: { isDisputed: true },
  learner: { wantsSeat: true },
  rebuild: { isRebuilding: true },
  unchecked: { isChecked: false },
  boundary: { halt: { kind: 'needs a snapshot', why: '' } },
  lag: { halt: { kind: 'needs a snapshot', why: '', onlyLags: true } },
  halt: { halt: { kind: 'lacks a command', why: '' } },
  random: { isNotDeterministic: true },
  doubt: { isInDoubt: true },
}

const TABLE = `
facts            | action | why                    | status            | what is true
nothing          | answer | good                   | good              | mayRead isReady mayPreside maySave
unproven         | hold   | unconfirmed            | good              | holdsWrites mayRead isReady mayPreside maySave
migrated         | hold   | unconfirmed            | good              | holdsWrites mayRead isReady mayPreside maySave
dispute          | hold   | disputed               | good              | holdsWrites mayRead isDisputedSeat maySave
dispute unproven | hold   | disputed               | good              | holdsWrites mayRead isDisputedSeat maySave
dispute learner  | hold   | disputed               | good              | holdsWrites mayRead mayPreside maySave
rebuild          | wait   | rebuilding             | rebuilding        | maySave isSuspect
rebuild learner  | wait   | rebuilding             | rebuilding        | maySave isSuspect
rebuild unproven | wait   | rebuilding             | rebuilding        | holdsWrites maySave isSuspect
rebuild migrated | wait   | rebuilding             | rebuilding        | holdsWrites maySave isSuspect
unchecked        | wait   | rebuilding             | rebuilding        | holdsWrites
boundary         | wait   | waiting for a snapshot | rebuilding        | isSuspect
boundary random  | wait   | waiting for a snapshot | rebuilding        | isSuspect
lag              | wait   | waiting for a snapshot | rebuilding        |
lag rebuild      | wait   | waiting for a snapshot | rebuilding        | isSuspect
halt             | refuse | halted                 | not deterministic | hasFailed isSuspect
halt unchecked   | refuse | halted                 | not deterministic | hasFailed isSuspect
random dispute   | refuse | not deterministic      | not deterministic | maySave hasFailed isSuspect
random rebuild   | refuse | not deterministic      | not deterministic | maySave hasFailed isSuspect
doubt            | refuse | in doubt               | in doubt          | maySave isSuspect
doubt random     | refuse | in doubt               | in doubt          | maySave isSuspect`

test.each(TABLE.split('\n').slice(2))('%s', (row) => {
  const [facts = '', ...expected] = row.split('|').map((cell) => cell.trim())
  const verdict = verdictOn(Object.assign({}, NO_TROUBLE, ...facts.split(' ').map((name) => FACTS[name])))
  const flags = Object.entries(verdict).flatMap(([name, value]) => (value === true ? [name] : []))
  expect([verdict.action, verdict.why, verdict.status, flags.join(' ')]).toEqual(expected)
})
