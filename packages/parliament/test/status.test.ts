import { nameOf } from '@paxon/synod'
import { standingOf } from '@paxon/wire'
import { legislator } from '../../../testing/wire/status.ts'
import { wantsColours } from '../src/output/print-and-exit-codes.ts'
import type { PriestAddresses } from '../src/settings/priests.ts'
import { type StatusAnswer, type StatusLine, statusLines, untoldLine } from '../src/survey/ask-all-priests.ts'
import { changeText, disputeText, problemTexts, redrawn, releaseText, statusTable } from '../src/survey/status-table.ts'

const PRESENT: StatusLine = {
  name: nameOf('alpha'),
  incarnation: 1,
  url: 'ws://127.0.0.1:4701',
  present: true,
  absent: false,
  role: 'legislator',
  state: 'legislator',
  why: null,
  president: 'gamma',
  ballot: [3, 'gamma'],
  passed: 1_200,
  applied: 1_199,
  law: { state: 'good', decrees: '', answers: '' },
  level: 10,
  latestLevel: 10,
  lag: 1,
  keptFrom: 101,
  snapshot: { decree: 1_000, bytes: 50, state: 'agreed' },
  store: { keys: 7, usedBytes: 16 * 2 ** 20, limitBytes: 128 * 2 ** 20, usedPercent: 12 },
  ledgerBytes: 3 * 2 ** 20,
  rss: 80 * 2 ** 20,
  pid: 4_242,
  parliament: 'ab'.repeat(16),
}
const UNREACHABLE = untoldLine('ws://127.0.0.1:4702', 'beta')
const LINES: readonly StatusLine[] = [PRESENT, UNREACHABLE, { ...PRESENT, name: nameOf('gamma'), lag: 0 }]

test('the table on a terminal', () => {
  expect(statusTable(LINES, false).join('\n')).toBe(
    `
       url                               role        president  ballot   passed  applied  lag  level  kept from  history from  snapshot  store   ledger    memory   pid  history since
alpha  ws://127.0.0.1:4701  present      legislator  gamma      3:gamma    1200     1199    1     10        101             -      1000    12%  3.0 MiB  80.0 MiB  4242  -
beta   ws://127.0.0.1:4702  unreachable
gamma  ws://127.0.0.1:4701  present      legislator  gamma      3:gamma    1200     1199    0     10        101             -      1000    12%  3.0 MiB  80.0 MiB  4242  -
`.slice(1, -1),
  )
})

test('seats, newcomers, removed priests and other learners are told apart, by the priest that has got furthest', () => {
  const seat = (name: string) => ({ name: nameOf(name), incarnation: 1, since: 1 })
  const former = (name: string, until: number) => ({ name: nameOf(name), until })
  const rollWith = (wanted: string[], isSettled: boolean) => ({
    seats: [seat('alpha'), seat('beta')],
    wanted: wanted.map(nameOf),
    changedAt: 900,
    isSettled,
    former: [former('gamma', 500), former('delta', 963)],
  })
  const stale = { seats: [seat('gamma')], wanted: [nameOf('gamma')], changedAt: 0, isSettled: true, former: [] }
  const linesWith = (roll: ReturnType<typeof rollWith>): StatusLine[] => [
    { ...PRESENT, name: nameOf('gamma'), applied: 400, roll: stale },
    { ...PRESENT, roll },
    ...['beta', 'delta', 'epsilon', 'zeta'].map((name) => untoldLine(`ws://${name}:4701`, name)),
  ]
  const waiting = linesWith(rollWith(['alpha', 'epsilon'], true))
  const standings = ['removed', 'seat', 'to be removed', 'removed', 'to be added', 'no seat']
  expect(waiting.map((line) => standingOf(line, waiting))).toEqual(standings)
  const [, ...rows] = statusTable(waiting, true)
  expect(rows.map((row, i) => row.includes(standings[i] ?? ''))).toEqual([true, false, true, true, true, true])
  expect(rows.map((row) => row.startsWith('\u001b[31m'))).toEqual([false, false, true, false, true, false])
  expect(changeText(waiting)).toContain('alpha, epsilon')
  const unsettled = linesWith(rollWith(['alpha', 'beta'], false))
  expect(unsettled.filter((line) => standingOf(line, unsettled) === 'still needed')).toMatchObject([{ name: 'delta' }])
  expect([changeText(unsettled), changeText(linesWith(rollWith(['alpha', 'beta'], true)))]).toEqual([
    expect.any(String),
    null,
  ])
})

test('on a narrow terminal the less important columns are left out', () => {
  expect(statusTable(LINES, false, 80).join('\n')).toBe(
    `
                    role        president  ballot   passed  applied  lag  store
alpha  present      legislator  gamma      3:gamma    1200     1199    1    12%
beta   unreachable
gamma  present      legislator  gamma      3:gamma    1200     1199    0    12%
`.slice(1, -1),
  )
  const widths = Array.from({ length: 120 }, (_, columns) => {
    const lengths = statusTable(LINES, false, columns).map((line) => line.length)
    return { columns, fits: Math.max(...lengths) < columns }
  })
  expect(widths.filter(({ columns, fits }) => !fits && columns > 30)).toEqual([])
  expect(statusTable(LINES, false, 183)).toEqual(statusTable(LINES, false))
})

test('80 columns have room for numbers of 16 digits, and long reasons stand below the table', () => {
  const passed = 3_771_553_369_227_266
  const restored = { ...PRESENT, name: nameOf('parliament-0'), president: 'parliament-0', passed, applied: passed }
  const why = 'its birth is not on the roll'
  const law = { state: 'not deterministic', decrees: '', answers: '' } as const
  const learner = { ...restored, name: nameOf('parliament-1'), state: 'catching up', why, law } as const
  expect(statusTable([restored, learner, UNREACHABLE], false, 80).join('\n')).toBe(
    `
                           role         president               passed  lag
parliament-0  present      legislator   parliament-0  3771553369227266    1
parliament-1  present      catching up  parliament-0  3771553369227266    1
beta          unreachable
parliament-1: catching up (it has a new ledger, so it does not vote yet), law not deterministic
`.slice(1, -1),
  )
})

test('it says who runs an older release, and whether that keeps the level or the priest back', () => {
  const newer = { ...PRESENT, name: nameOf('gamma'), latestLevel: 11 }
  const behind = expect.stringMatching(/ 10 .*alpha\.$/)
  expect(releaseText(LINES)).toBeNull()
  expect(releaseText([newer, UNREACHABLE])).toBeNull()
  expect(releaseText([PRESENT, UNREACHABLE, newer])).toEqual(behind)
  expect(releaseText([PRESENT, { ...newer, level: 11 }])).toEqual(expect.stringMatching(/level 11 .*alpha\. Start/))
})

test('it says that no majority has the same state', () => {
  expect(disputeText(LINES)).toBeNull()
  const disputed: StatusLine = { ...PRESENT, snapshot: { decree: 900, bytes: 50, state: 'disputed' } }
  expect(disputeText([{ ...PRESENT, name: nameOf('beta') }, disputed, UNREACHABLE])).toContain('as alpha,')
})

test('it warns of a store that is 80% full at the priest that has got furthest', () => {
  const at = (applied: number, usedPercent: number): StatusLine => ({
    ...PRESENT,
    applied,
    store: { keys: 1, usedBytes: usedPercent * 2 ** 20, limitBytes: 100 * 2 ** 20, usedPercent },
  })
  const older = { ...PRESENT, applied: 9, store: undefined }
  expect(problemTexts([at(1, 99), at(2, 79), UNREACHABLE]).join()).not.toContain('store')
  expect(problemTexts([at(1, 5), at(2, 80), older]).join()).toMatch(/80% .*20 MiB.*#a-full-store/)
  expect(problemTexts([older, UNREACHABLE]).join()).not.toContain('store')
})

test('it tells of a slow lookup and of a full store also if no parliament answers, or two', () => {
  const unasked = { ...untoldLine('ws://gamma:4701', 'gamma'), unresolved: 'its lookup is slow' }
  const store = { keys: 1, usedBytes: 100, limitBytes: 100, usedPercent: 100 }
  const other = { ...PRESENT, parliament: 'f'.repeat(32), applied: 1, store }
  const note = expect.stringContaining('gamma was not asked, since its lookup is slow')
  expect(problemTexts([unasked, UNREACHABLE])).toEqual([note])
  expect(problemTexts([PRESENT, other, unasked])).toEqual([note, expect.stringMatching(/ffffffff.*100% full/)])
})

test('the URL of a priest is never left out if its name is not known', () => {
  const [, , line] = statusTable([PRESENT, untoldLine('ws://127.0.0.1:4702', null)], false, 60)
  expect(line).toBe('?      ws://127.0.0.1:4702  unreachable')
})

test.each([
  [
    { role: 'learner', state: 'learner', why: 'its birth is not on the roll' },
    'learner (it has a new ledger, so it does not vote yet)',
  ],
  [
    { role: 'learner', state: 'catching up', why: 'its birth is not on the roll' },
    'catching up (it has a new ledger, so it does not vote yet)',
  ],
  [{ role: 'legislator', state: 'catching up' }, 'catching up'],
  [{ role: 'learner', state: 'readmitted', why: 'from decree 70 on' }, 'readmitted (from decree 70 on)'],
] as const)('a priest that does not vote yet shows why: %j', (more, told) => {
  expect(statusTable([{ ...PRESENT, ...more }], false).join('\n')).toContain(`  ${told}  `)
})

test('if the priests that answer belong to several parliaments, each shows its own', () => {
  const roles = (other: string | null) =>
    statusTable([PRESENT, UNREACHABLE, { ...PRESENT, parliament: other }], false).map((line) =>
      line.slice(41, 77).trim(),
    )
  expect(roles('cd'.repeat(16))).toEqual([
    'role',
    'legislator of parliament abababab…',
    '',
    'legislator of parliament cdcdcdcd…',
  ])
  expect(roles(null)[1]).not.toContain('parliament')
})

test('the president is bold, and a priest that cannot be reached is red', () => {
  const [, alpha, beta, gamma] = statusTable(LINES, true)
  expect([alpha, beta, gamma].map((line) => line?.slice(0, 5))).toEqual(['alpha', '\u001b[31m', '\u001b[1mg'])
})

test('it is redrawn in place: from the top, and the rest of each line and of the terminal is cleared', () => {
  expect(redrawn(['a', 'b'])).toBe('\u001b[Ha\u001b[K\nb\u001b[K\n\u001b[J')
})

test.each([
  ['a terminal', { isTTY: true }, {}, true],
  ['no terminal', {}, {}, false],
  ['a dumb terminal', { isTTY: true }, { TERM: 'dumb' }, false],
  ['NO_COLOR', { isTTY: true }, { NO_COLOR: '1' }, false],
  ['an empty NO_COLOR', { isTTY: true }, { NO_COLOR: '' }, true],
])('colours with %s: %s %s %s', (_, stream, env, wanted) => {
  expect(wantsColours(stream, env)).toBe(wanted)
})

const [ALPHA, BETA, GAMMA] = [nameOf('alpha'), nameOf('beta'), nameOf('gamma')]
const statusOf = (name: string) => legislator(name, { url: `ws://${name}:1` })

/** Priests by the address at which they answer. Each knows the addresses of the others. */
function world(
  answering: Record<string, typeof ALPHA>,
  priests: Record<string, string>,
  parliament: string | null = null,
) {
  const asked: string[] = []
  const ask = async (url: string): Promise<StatusAnswer | null> => {
    asked.push(url)
    const name = answering[url]
    return name === undefined ? null : { status: { ...statusOf(name), url: priests[name] ?? url }, parliament, priests }
  }
  return { ask, asked }
}
const addresses = (urls: string[], more: Partial<PriestAddresses> = {}): PriestAddresses => ({
  urls,
  names: new Map(),
  guessed: false,
  folder: null,
  parliament: null,
  ...more,
})
const all = { alpha: 'ws://alpha:1', beta: 'ws://beta:1', gamma: 'ws://gamma:1' }

test('from one priest all others are found, and each is asked once; one that does not answer is shown by its name', async () => {
  const { ask, asked } = world({ 'ws://alpha:1': ALPHA, 'ws://gamma:1': GAMMA }, all)
  const lines = await statusLines(addresses(['ws://alpha:1']), ask)
  expect(lines.map(({ name, present, pid }) => [name, present, pid])).toEqual([
    ['alpha', true, 1],
    ['beta', false, null],
    ['gamma', true, 1],
  ])
  expect(asked.sort()).toEqual(['ws://alpha:1', 'ws://beta:1', 'ws://gamma:1'])
})

test('a priest that was reached at another address than it advertises is shown once, and as present', async () => {
  const { ask } = world(
    { 'ws://localhost:1': ALPHA, 'ws://localhost:2': BETA },
    { alpha: 'ws://alpha:1', beta: 'ws://beta:1' },
  )
  const lines = await statusLines(addresses(['ws://localhost:1', 'ws://localhost:2']), ask)
  expect(lines.map(({ name, present }) => [name, present])).toEqual([
    ['alpha', true],
    ['beta', true],
  ])
})

test('a priest that answers at two addresses is shown once', async () => {
  const { ask } = world({ 'ws://alpha:1': ALPHA, 'ws://localhost:1': ALPHA }, { alpha: 'ws://alpha:1' })
  expect(await statusLines(addresses(['ws://alpha:1', 'ws://localhost:1']), ask)).toHaveLength(1)
})

test('addresses that were only guessed are not shown when nobody answers there', async () => {
  const { ask } = world({ 'ws://127.0.0.1:4701': ALPHA }, {})
  const guesses = ['ws://127.0.0.1:4701', 'ws://127.0.0.1:4702']
  expect((await statusLines(addresses(guesses, { guessed: true }), ask)).map(({ name }) => name)).toEqual(['alpha'])
  expect((await statusLines(addresses(guesses), ask)).map(({ name, url }) => name ?? url)).toEqual([
    'alpha',
    'ws://127.0.0.1:4702',
  ])
})

test('when nobody answers, the priests of an island are shown by name, with nulls', async () => {
  const { ask } = world({}, {})
  const [line] = await statusLines(addresses(['ws://beta:1'], { names: new Map([['ws://beta:1', BETA]]) }), ask)
  expect(line).toMatchObject({ name: 'beta', url: 'ws://beta:1', present: false, role: null, passed: null, pid: null })
})

test('a priest that was made absent is shown as absent, even at an address that was guessed', async () => {
  const ask = async (url: string) => (url === 'ws://127.0.0.1:4701' ? 'absent' : null)
  const guesses = ['ws://127.0.0.1:4701', 'ws://127.0.0.1:4702']
  const lines = await statusLines(addresses(guesses, { guessed: true }), ask)
  expect(lines).toMatchObject([{ url: 'ws://127.0.0.1:4701', present: false, absent: true, pid: null }])
  expect(statusTable(lines, false)[1]).toMatch(/4701 +absent$/)
})

test('a priest that is known inside by its host and outside by a port is shown as missing once', async () => {
  const outside = { alpha: 'ws://127.0.0.1:1', beta: 'ws://127.0.0.1:2', gamma: 'ws://127.0.0.1:3' }
  const { ask } = world({ 'ws://alpha:1': ALPHA, 'ws://gamma:1': GAMMA }, outside)
  const lines = await statusLines(addresses(['ws://alpha:1', 'ws://beta:1', 'ws://gamma:1']), ask)
  expect(lines.map(({ name, pid }) => [name, pid])).toEqual([
    ['alpha', 1],
    ['beta', null],
    ['gamma', 1],
  ])
})

test('a frozen priest is shown at the address that keeps us waiting, not at one that refuses at once', async () => {
  const { ask } = world({ 'ws://alpha:1': ALPHA }, { beta: 'ws://127.0.0.1:2' })
  const frozenAt = async (frozen: string) => {
    const askFrozen = (url: string) => (url === frozen ? Promise.resolve('silent' as const) : ask(url))
    return (await statusLines(addresses(['ws://alpha:1', 'ws://beta:1']), askFrozen)).slice(1).map(({ url }) => url)
  }
  expect(await frozenAt('ws://beta:1')).toEqual(['ws://beta:1'])
  expect(await frozenAt('ws://127.0.0.1:2')).toEqual(['ws://127.0.0.1:2'])
})

test('a priest is shown as missing although all advertise one load balancer, which does not answer', async () => {
  const balancer = 'ws://balancer:1'
  const { ask } = world({ [all.alpha]: ALPHA, [all.beta]: BETA }, { alpha: balancer, beta: balancer, gamma: balancer })
  const lines = await statusLines(addresses([all.alpha, all.beta]), ask)
  expect(lines.map(({ name, pid }) => [name, pid])).toEqual([
    ['alpha', 1],
    ['beta', 1],
    ['gamma', null],
  ])
})

test('a priest with an empty disk does not hide the priest of the same name in the parliament', async () => {
  const fresh = world({ 'ws://fresh:1': BETA }, {})
  const founded = world({ [all.alpha]: ALPHA, [all.beta]: BETA }, { alpha: all.alpha, beta: all.beta }, 'aa')
  const ask = (url: string) => (url === 'ws://fresh:1' ? fresh : founded).ask(url)
  const lines = await statusLines(addresses(['ws://fresh:1', all.alpha]), ask)
  expect(lines.map(({ url }) => url)).toEqual([all.alpha, all.beta, 'ws://fresh:1'])
})

describe('of two parliaments that both have an alpha and a beta', () => {
  const near = { alpha: 'ws://near:1', beta: 'ws://near:2' }
  const far = { alpha: 'ws://far:1', beta: 'ws://far:2' }
  const both = (nearby: Record<string, typeof ALPHA>, away: Record<string, typeof ALPHA>) => {
    const [here, there] = [world(nearby, near, 'aa'), world(away, far, 'bb')]
    return (url: string) => (url.startsWith('ws://near') ? here : there).ask(url)
  }
  const shown = async (ask: ReturnType<typeof both>) =>
    (await statusLines(addresses([near.alpha, far.alpha]), ask)).map(({ name, url, parliament }) => [
      name,
      url,
      parliament,
    ])

  test('all are shown', async () => {
    const ask = both({ [near.alpha]: ALPHA, [near.beta]: BETA }, { [far.alpha]: ALPHA, [far.beta]: BETA })
    expect(await shown(ask)).toEqual([
      ['alpha', far.alpha, 'bb'],
      ['alpha', near.alpha, 'aa'],
      ['beta', far.beta, 'bb'],
      ['beta', near.beta, 'aa'],
    ])
  })

  test('a priest that cannot be reached is missing, although one of the same name answers in the other', async () => {
    expect(await shown(both({ [near.alpha]: ALPHA }, { [far.alpha]: ALPHA, [far.beta]: BETA }))).toEqual([
      ['alpha', far.alpha, 'bb'],
      ['alpha', near.alpha, 'aa'],
      ['beta', far.beta, 'bb'],
      ['beta', near.beta, null],
    ])
  })
})

test('the table says how far a priest has got with its state', () => {
  const [, row] = statusTable([{ ...PRESENT, progress: { step: 'loading', done: 30, of: 120 } }], false)
  expect(row).toMatch(/loading.* 25 %/)
})
