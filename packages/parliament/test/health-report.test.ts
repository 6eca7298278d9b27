import { nameOf } from '@paxon/synod'
import { type StatusLine, untoldLine } from '../src/commands/ask-all-priests.js'
import { DISK_WARN_BYTES, judgeHealth, type Trial } from '../src/commands/health.js'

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
  expect(judgeHealth(PASSED, [alpha, beta, ...lines])).toMatchObject({
    health: 'degraded',
    problems: [{ problem, priest: 'gamma' }],
    text: expect.stringContaining('gamma'),
  })
})

test('a priest that answers is cut off if the president does not hear it', () => {
  const seats = NAMES.map((name) => ({ name, present: name !== 'gamma' }))
  expect(judgeHealth(PASSED, [alpha, line('beta', { seats }), gamma])).toMatchObject({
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
  const report = judgeHealth(PASSED, [alpha, line('beta', { roll }), gamma])
  expect(report).toMatchObject({ health: 'healthy', rollChange })
  expect(report.text.includes('roll')).toBe(rollChange !== null)
})

test('priests without a seat count neither way', () => {
  const learners = [line('delta', { role: 'learner', state: 'learner', applied: 1 }), dead('epsilon')]
  expect(judgeHealth(PASSED, [alpha, beta, gamma, ...learners])).toMatchObject({
    health: 'healthy',
    seats: 3,
    present: 3,
  })
})

test('of an older release, every priest that is known has a seat', () => {
  const older = [alpha, beta].map(({ seats: _, diskFreeBytes: __, ...rest }) => rest)
  expect(judgeHealth(PASSED, [...older, dead('gamma')])).toMatchObject({ health: 'degraded', seats: 3, present: 2 })
})

test('without a decree it is unavailable however the priests look, and the line has the reason', () => {
  const refused: Trial = { passed: false, code: 'DISK_FULL', why: 'as told' }
  expect(judgeHealth(refused, [alpha, beta, gamma])).toMatchObject({
    health: 'unavailable',
    code: 'DISK_FULL',
    text: expect.stringContaining('as told'),
  })
  const { text } = judgeHealth({ ...refused, code: 'NO_PRESIDENT' }, [alpha, dead('beta'), dead('gamma')])
  expect(text).toMatch(/1 of 3.* 2.*beta.*gamma/)
})

test.each([
  [4, /stays 4 .* alpha$/],
  [5, /risen to 5 .* alpha$/],
])('a hold on the feature level is explained at level %d, and is no problem', (level, text) => {
  const lines = NAMES.map((name) => line(name, { level, latestLevel: 5, ...(name === 'alpha' && { holdLevel: 4 }) }))
  expect(judgeHealth(PASSED, lines)).toMatchObject({ health: 'healthy', text: expect.stringMatching(text) })
})
