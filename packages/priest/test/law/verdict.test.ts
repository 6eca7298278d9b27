import type { Halt } from '../../src/law/law-guard.js'
import { type LawFacts, NO_TROUBLE, verdictOn } from '../../src/law/verdict.js'

const halt: Halt = { kind: 'lacks a command', why: '' }
const behindBoundary: Halt = { kind: 'needs a snapshot', why: '' }

// biome-ignore format: it is a table
const CASES: [facts: Partial<LawFacts>, action: string, why: string, status: string, whatIsTrue: string][] = [
  [{},                                                 'answer', 'good',                   'good',              'mayRead isReady mayPreside maySave'],
  [{ isUnproven: true },                               'hold',   'unconfirmed',            'good',              'holdsWrites mayRead isReady mayPreside maySave'],
  [{ mayHaveMigrated: true },                          'hold',   'unconfirmed',            'good',              'holdsWrites mayRead isReady mayPreside maySave'],
  [{ isDisputed: true },                               'hold',   'disputed',               'good',              'holdsWrites mayRead maySave'],
  [{ isDisputed: true, isUnproven: true },             'hold',   'disputed',               'good',              'holdsWrites mayRead maySave'],
  [{ isDisputed: true, wantsSeat: true },              'hold',   'disputed',               'good',              'holdsWrites mayRead mayPreside maySave'],
  [{ isRebuilding: true },                             'wait',   'rebuilding',             'rebuilding',        'maySave'],
  [{ isRebuilding: true, wantsSeat: true },            'wait',   'rebuilding',             'rebuilding',        'maySave'],
  [{ isRebuilding: true, isUnproven: true },           'wait',   'rebuilding',             'rebuilding',        'holdsWrites maySave'],
  [{ isRebuilding: true, mayHaveMigrated: true },      'wait',   'rebuilding',             'rebuilding',        'holdsWrites maySave'],
  [{ isChecked: false },                               'wait',   'rebuilding',             'rebuilding',        ''],
  [{ halt: behindBoundary },                           'wait',   'waiting for a snapshot', 'rebuilding',        ''],
  [{ halt: behindBoundary, isNotDeterministic: true }, 'wait',   'waiting for a snapshot', 'rebuilding',        ''],
  [{ halt },                                           'refuse', 'halted',                 'not deterministic', 'hasFailed'],
  [{ halt, isRebuilding: true, isChecked: false },     'refuse', 'halted',                 'not deterministic', 'hasFailed'],
  [{ isNotDeterministic: true, isDisputed: true },     'refuse', 'not deterministic',      'not deterministic', 'maySave hasFailed'],
  [{ isNotDeterministic: true, isRebuilding: true },   'refuse', 'not deterministic',      'not deterministic', 'maySave hasFailed'],
  [{ isInDoubt: true },                                'refuse', 'in doubt',               'in doubt',          'maySave'],
  [{ isInDoubt: true, isNotDeterministic: true },      'refuse', 'in doubt',               'in doubt',          'maySave'],
]

test.each(CASES)('%j: %s, since the law is %s', (facts, action, why, status, whatIsTrue) => {
  const verdict = verdictOn({ ...NO_TROUBLE, ...facts })
  expect(verdict).toMatchObject({ action, why, status })
  const flags = Object.entries(verdict).flatMap(([name, value]) => (value === true ? [name] : []))
  expect(flags.join(' ')).toBe(whatIsTrue)
})
