import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { ENTRY_BYTES } from '@paxon/law'
import { DISK_RESERVE_BYTES } from '@paxon/ledger'
import { LAW_IS_BEHIND, nameOf } from '@paxon/synod'
import {
  DISK_WARN_BYTES,
  type Evidence,
  isAtWork,
  judgeHealth,
  PROBLEM_SECTIONS,
  type Problem,
  type Trial,
} from '@paxon/wire'
import { type StatusLine, untoldLine } from '../src/survey/ask-all-priests.ts'

const PARLIAMENT = 'a'.repeat(32)
const NAMES = ['alpha', 'beta', 'gamma'].map(nameOf)
const PASSED: Trial = { passed: true, decree: 10, parliament: PARLIAMENT }
const LAW = { state: 'good', decrees: '0'.repeat(16), answers: '0'.repeat(16) } as const

type Told = Extract<StatusLine, { pid: number }>

const line = (name: string, more: Partial<Told> = {}): Told => ({
  name: nameOf(name),
  incarnation: 1,
  url: `ws://${name}:4701`,
  present: true,
  absent: false,
  parliament: PARLIAMENT,
  role: 'legislator',
  state: 'legislator',
  why: null,
  president: 'beta',
  ballot: [1, 'beta'],
  passed: 10,
  applied: 10,
  level: 10,
  law: LAW,
  lag: 0,
  seats: NAMES.map((name) => ({ name, present: true })),
  diskFreeBytes: DISK_WARN_BYTES,
  ledgerBytes: 1,
  rss: 1,
  pid: 1,
  ...more,
})
const [alpha, beta, gamma] = [line('alpha'), line('beta'), line('gamma')]
const dead = (name: string) => untoldLine(`ws://${name}:4701`, name)

test.each<[string, StatusLine[], string]>([
  ['does not answer', [dead('gamma')], 'absent'],
  ['has no known address', [], 'absent'],
  ['was made absent', [untoldLine('ws://gamma:4701', 'gamma', true)], 'absent'],
  ['answers for another parliament', [line('gamma', { parliament: 'b'.repeat(32) })], 'absent'],
  ['hears no president', [line('gamma', { president: null })], 'cut off'],
  ['has lost its ledger', [line('gamma', { role: 'learner', state: 'catching up' })], 'no vote'],
  ['has not carried out the decree', [line('gamma', { applied: 9 })], 'lags'],
  ['has not synced the decree', [line('gamma', { held: 9 })], 'lags'],
  ['has a law in doubt', [line('gamma', { law: { ...LAW, state: 'in doubt' } })], 'law'],
  ['has little room', [line('gamma', { diskFreeBytes: DISK_WARN_BYTES - 1 })], 'disk'],
  ['has no room for a snapshot', [line('gamma', { snapshot: { decree: 5, bytes: 1, state: 'agreed' } })], 'disk'],
])('a parliament is degraded if a priest with a seat %s', (_, lines, problem) => {
  expect(judgeHealth([alpha, beta, ...lines], { trial: PASSED })).toMatchObject({
    health: 'degraded',
    problems: [{ problem, priest: 'gamma' }],
    text: expect.stringContaining('gamma'),
  })
})

test('a priest that answers is cut off if the president does not hear it', () => {
  const seats = NAMES.map((name) => ({ name, present: name !== 'gamma' }))
  expect(judgeHealth([alpha, line('beta', { seats }), gamma], { trial: PASSED })).toMatchObject({
    present: 2,
    problems: [{ problem: 'cut off', priest: 'gamma' }],
  })
})

test.each([
  [null, {}],
  ['waits', { wanted: [...NAMES, nameOf('delta')] }],
  ['unsettled', { isSettled: false }],
])('a change of the roll is told as %s, and is no problem', (rollChange, more) => {
  const seats = NAMES.map((name) => ({ name, incarnation: 1, since: 1 }))
  const roll = { seats, wanted: NAMES, changedAt: 5, isSettled: true, former: [], ...more }
  const report = judgeHealth([alpha, line('beta', { roll }), gamma], { trial: PASSED })
  expect(report).toMatchObject({ health: 'healthy', rollChange })
  expect(report.text.includes('roll')).toBe(rollChange !== null)
})

test('priests without a seat count neither way', () => {
  const learners = [line('delta', { role: 'learner', state: 'learner', applied: 1 }), dead('epsilon')]
  expect(judgeHealth([alpha, beta, gamma, ...learners], { trial: PASSED })).toMatchObject({
    health: 'healthy',
    seats: 3,
    present: 3,
  })
})

test('of an older release, every priest that is known has a seat', () => {
  const older = [alpha, beta].map(({ seats: _, diskFreeBytes: __, ...rest }) => rest)
  expect(judgeHealth([...older, dead('gamma')], { trial: PASSED })).toMatchObject({
    health: 'degraded',
    seats: 3,
    present: 2,
  })
})

test('without a decree it is unavailable however the priests look, and the line has the reason', () => {
  const refused: Trial = { passed: false, code: 'DISK_FULL', why: 'as told' }
  expect(judgeHealth([alpha, beta, gamma], { trial: refused })).toMatchObject({
    health: 'unavailable',
    code: 'DISK_FULL',
    text: expect.stringContaining('as told'),
  })
  const { text } = judgeHealth([alpha, dead('beta'), dead('gamma')], { trial: { ...refused, code: 'NO_PRESIDENT' } })
  expect(text).toMatch(/1 of 3.* 2.*beta.*gamma/)
})

test.each([
  [9, /level is 9.* from 10 on.*UPGRADES/],
  [10, /stays 10 .* alpha$/],
  [11, /risen to 11 .* alpha; .*level 11/],
])('a hold on the feature level is explained at level %d, and is no problem', (level, text) => {
  const lines = NAMES.map((name) => line(name, { level, latestLevel: 11, ...(name === 'alpha' && { holdLevel: 10 }) }))
  expect(judgeHealth(lines, { trial: PASSED })).toMatchObject({ health: 'healthy', text: expect.stringMatching(text) })
})

const all = (more: Partial<Told>) => NAMES.map((name) => line(name, more))
const hears = (...names: string[]) => ({ seats: NAMES.map((name) => ({ name, present: names.includes(name) })) })
const LEADERLESS = { president: null, ballot: null }
const VOTELESS = { ...LEADERLESS, role: 'learner', state: 'learner', why: 'damaged' } as const
const ALONE = { ...VOTELESS, seats: [{ name: nameOf('alpha'), present: false }] }
const store = (usedPercent: number) => ({
  store: { keys: 1, usedBytes: usedPercent * 10_240, limitBytes: 1_024_000, usedPercent },
})

/** Beta has the only seat, and gamma runs beside it. */
function rollOfOne(ofGamma: Partial<Told>, ofRoll: Partial<NonNullable<Told['roll']>> = {}): Told[] {
  const { name } = beta
  const roll = {
    seats: [{ name, incarnation: 1, since: 1 }],
    wanted: [name],
    changedAt: 0,
    isSettled: true,
    former: [],
  }
  const known = { seats: [{ name, present: true }], roll: { ...roll, ...ofRoll } }
  return [line('beta', known), line('gamma', { ...known, role: 'learner', state: 'learner', ...ofGamma })]
}
const FOUNDERS = { trial: PASSED, founders: NAMES }

test.each<[string, StatusLine[], Evidence, code: string | null, problems: string[], isAtWork: boolean]>([
  ['all is well', all({}), {}, null, [], true],
  ['a founder has no seat', rollOfOne({ noSeat: false }), FOUNDERS, null, ['no seat'], false],
  ['a founder is of another parliament', rollOfOne({ parliament: 'b'.repeat(32) }), FOUNDERS, null, ['no seat'], false],
  [
    'a stranger has the name of a founder',
    [...all({}), line('gamma', { parliament: 'b'.repeat(32) })],
    FOUNDERS,
    null,
    [],
    true,
  ],
  [
    'two newcomers have not heard of their seats',
    [
      line('alpha', { ...LEADERLESS, ...hears('alpha') }),
      ...all({ ...ALONE, applied: 9, why: 'its name is not on the roll' }).slice(1),
    ],
    {},
    'NO_MAJORITY',
    ['no vote', 'no vote'],
    false,
  ],
  ['a founder wants no seat', rollOfOne({ noSeat: true }), FOUNDERS, null, [], true],
  ['a founder does not tell whether it wants a seat', rollOfOne({}), FOUNDERS, null, [], true],
  ['a founder is wanted', rollOfOne({ noSeat: false }, { wanted: NAMES }), FOUNDERS, null, [], true],
  [
    'a founder was removed',
    rollOfOne({ noSeat: false }, { former: [{ name: gamma.name, until: 5 }] }),
    FOUNDERS,
    null,
    [],
    true,
  ],
  ['a newcomer has no seat', rollOfOne({ noSeat: false }), { founders: ['beta'] }, null, [], true],
  ['the president went after the trial', all(LEADERLESS), { trial: PASSED }, null, ['load'], false],
  ['all seem to lag', all({ applied: 9 }), { trial: PASSED }, null, ['load'], false],
  ['one lacks a decree that is due', [alpha, beta, line('gamma', { held: 3 })], { due: 4 }, null, ['lags'], false],
  ['the only ledger is damaged', [line('alpha', ALONE)], {}, 'NO_MAJORITY', ['lost', 'no vote'], false],
  ['the only law is behind', [line('alpha', { ...ALONE, why: LAW_IS_BEHIND })], {}, 'NO_MAJORITY', ['no vote'], false],
  [
    'a silent priest may have a later roll',
    [line('alpha', ALONE), dead('beta')],
    {},
    'NO_MAJORITY',
    ['no vote'],
    false,
  ],
  [
    'two ledgers are lost',
    [dead('alpha'), ...all({ ...VOTELESS, ...hears() }).slice(1)],
    {},
    'NO_MAJORITY',
    ['lost', 'absent', 'no vote', 'no vote'],
    false,
  ],
  [
    'one ledger is lost',
    [line('gamma', { ...VOTELESS, ...hears() })],
    {},
    'NO_MAJORITY',
    ['absent', 'absent', 'no vote'],
    false,
  ],
  ['nobody answers', [dead('alpha')], {}, 'UNREACHABLE', ['absent'], false],
  ['only the observer misses two', [alpha], {}, null, ['absent', 'absent'], false],
  ['all are cut off', NAMES.map((name) => line(name, { ...LEADERLESS, ...hears(name) })), {}, 'NO_MAJORITY', [], false],
  ['they elect', all(LEADERLESS), {}, 'NO_PRESIDENT', [], false],
  [
    'the disks are full',
    all({ diskFreeBytes: DISK_RESERVE_BYTES - 1 }),
    {},
    'DISK_FULL',
    ['disk', 'disk', 'disk'],
    false,
  ],
  ['the disks are nearly full', all({ diskFreeBytes: DISK_RESERVE_BYTES }), {}, null, ['disk', 'disk', 'disk'], false],
  ['the store is nearly full', all(store(99)), {}, null, ['store'], true],
  ['the store is full', all(store(100)), { trial: PASSED }, 'REFUSED_BY_LAW', ['store'], true],
  ['a heap is small', [alpha, beta, line('gamma', { safeLimitBytes: 1 })], {}, null, ['memory'], true],
  ['a file is unusable', [alpha, beta, line('gamma', { unusableFiles: true })], {}, null, ['files'], false],
])('the verdict if %s', (_, lines, evidence, ...expected) => {
  const report = judgeHealth(lines, evidence)
  expect([report.code, report.problems.map(({ problem }) => problem), isAtWork(report)]).toEqual(expected)
})

test.each([
  [153, 'unavailable: writes are being refused'],
  [ENTRY_BYTES, 'unavailable: writes are being refused'],
  [ENTRY_BYTES + 1, 'degraded: writes pass'],
])('with %i bytes left in the store, the line begins with "%s"', (left, begins) => {
  const lines = all({ store: { keys: 9, usedBytes: 2 ** 20 - left, limitBytes: 2 ** 20, usedPercent: 99 } })
  expect(judgeHealth(lines, { trial: PASSED }).text).toMatch(new RegExp(`^${begins}`))
})

test('the line names the room that is left, the cure, and a founder that neither runs nor has a seat', () => {
  expect(judgeHealth(all(store(99))).text).toContain('10 KiB')
  expect(judgeHealth([line('alpha', ALONE)]).text).toMatch(/parliament refound.*no vote$/)
  expect(judgeHealth(rollOfOne({}), FOUNDERS).text).toMatch(/charter.*alpha/)
})

test('rights files that differ are a problem, also at a learner, and a priest that tells no digest is not compared', () => {
  const having = (name: string, rightsDigest: string) => line(name, { rightsDigest })
  const same = [having('alpha', 'a'), having('beta', 'a'), gamma]
  expect(judgeHealth(same).health).toBe('healthy')
  const report = judgeHealth([...same, { ...having('delta', 'b'), role: 'learner' }])
  expect([report.health, isAtWork(report), report.problems]).toMatchObject([
    'degraded',
    false,
    [{ problem: 'rights', text: expect.stringMatching(/alpha and beta, .*delta$/) }],
  ])
})

test('the fullest prefixes are named, and are no problem', () => {
  const prefixes = [79, 80, 100, 90, 95].map((used) => ({
    prefix: `${used}\n`,
    usedBytes: used,
    limitBytes: 100,
    usedPercent: used,
  }))
  const report = judgeHealth(all({ store: { keys: 9, usedBytes: 999, limitBytes: 2 ** 20, usedPercent: 0, prefixes } }))
  expect(report).toMatchObject({ health: 'healthy', problems: [] })
  expect(report.text).toMatch(/^[^\n"]*"100\\n" is 100%[^"]*"95\\n"[^"]*"90\\n".* 1 more$/)
  expect(report.notes.map(({ runbook }) => runbook?.split('#')[1])).toEqual(Array(4).fill('a-full-prefix'))
})

/** Null: MONITORING says why there is none. */
const ALERTS: Record<Problem['problem'], string | null> = {
  absent: 'PaxonPriestDown',
  'cut off': 'PaxonSeatAbsent',
  'no vote': 'PaxonPriestNotReady',
  lags: 'PaxonPriestNotReady',
  lost: 'PaxonNoPresident',
  'no seat': null,
  load: 'PaxonRefusingLoad',
  law: 'PaxonLawSilent',
  disk: 'PaxonDiskNearlyFull',
  store: 'PaxonStoreNearlyFull',
  memory: 'PaxonMemoryTooSmall',
  files: 'PaxonFilesUnusable',
  rights: null,
}

test.each(Object.keys(ALERTS) as Problem['problem'][])(
  '"%s" has a section of the runbook, which its alert names',
  (kind) => {
    const read = (path: string) => readFileSync(join(__dirname, '../../..', path), 'utf8')
    const section = PROBLEM_SECTIONS[kind]
    expect(read('docs/operations/RUNBOOK.md').toLowerCase()).toContain(`\n## ${section.replaceAll('-', ' ')}\n`)
    const rule = read('deploy/monitoring/alerts.yml')
      .split('- alert: ')
      .find((text) => text.startsWith(`${ALERTS[kind]}\n`))
    expect(ALERTS[kind] === null ? read('docs/operations/MONITORING.md') : rule).toContain(`RUNBOOK.md#${section}`)
  },
)

test.each([
  [240, /standby delta .* 0\.3 s/, false],
  [31_000, /standby delta .* 31 s/, true],
  [null, /standby delta is absent/, true],
])('a standby that lags by %s ms is a note, which leaves the parliament healthy', (standbyLagMs, text, hasSteps) => {
  const report = judgeHealth([alpha, line('beta', { standby: 'delta', standbyLagMs }), gamma], { trial: PASSED })
  const runbook = hasSteps ? 'docs/operations/RUNBOOK.md#the-standby-lags' : null
  expect(report).toMatchObject({ health: 'healthy', notes: [{ text: expect.stringMatching(text), runbook }] })
})
