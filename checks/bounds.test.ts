import { execFileSync } from 'node:child_process'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'

/**
 * The chaos tests fail a run that misses their bounds. These tests show that each bound is noticed.
 */

interface Call {
  readonly wish: { readonly kind: string }
  readonly beganMs: number
  readonly ended: { readonly ms: number; readonly how: object } | null
}
interface Event {
  readonly ms: number
  readonly majority: boolean
}

/**
 * Calls a function with each of some inputs. The files are ES modules, which jest does not load, so another process
 * does.
 *
 * @param module path from the repository's folder
 * @param call an expression that uses `module` and `input`
 */
function resultsOf(module: string, call: string, inputs: readonly unknown[], TIMED = '1'): string[][] {
  const script = `
import * as module from ${JSON.stringify(pathToFileURL(join(__dirname, '..', module)).href)}
let text = ''
process.stdin.on('data', (part) => { text += part }).on('end', () => {
  console.log(JSON.stringify(JSON.parse(text).map((input) => [${call}].flat())))
})`
  const words = ['--input-type=module', '-e', script]
  const env = { ...process.env, TIMED }
  return JSON.parse(execFileSync(process.execPath, words, { input: JSON.stringify(inputs), encoding: 'utf8', env }))
}

const missedBounds = (...histories: { readonly calls: readonly Call[]; readonly events: readonly Event[] }[]) =>
  resultsOf('chaos/bounds.js', 'module.missedBounds(module.summarize(input))', histories)

const answered = (ms: number): Call => ({
  wish: { kind: 'put' },
  beganMs: ms,
  ended: { ms, how: { kind: 'answered', reply: { kind: 'put', number: ms } } },
})
const unknownAt = (ms: number): Call => ({
  wish: { kind: 'put' },
  beganMs: 1,
  ended: { ms, how: { kind: 'unknown', error: {} } },
})
const unknown = unknownAt(1)
const notEnded: Call = { wish: { kind: 'put' }, beganMs: 1, ended: null }
/** A write each 100 ms, except in the gap. */
const writes = (gap: { readonly from: number; readonly to: number }): Call[] =>
  Array.from({ length: 200 }, (_, at) => 100 * at)
    .filter((ms) => ms <= gap.from || ms >= gap.to)
    .map(answered)
const withoutGap = writes({ from: 0, to: 0 })
const withoutMajority = (from: number, to: number): Event[] => [
  { ms: from, majority: false },
  { ms: to, majority: true },
]

const OUTAGE = [expect.stringMatching(/^No decree passed for \d+ ms while a majority was up; at most 2000 ms /)]

test('without TIMED=1, only a stall fails a chaos test', () => {
  const runs = [8_000, 12_000].map((to) => ({ calls: writes({ from: 5_000, to }), events: [] }))
  const missed = resultsOf('chaos/bounds.js', 'module.missedBounds(module.summarize(input))', runs, '')
  expect(missed).toEqual([[], [expect.stringMatching(/^No decree passed for 7000 ms /)]])
})

test('a chaos test fails after an outage with a majority up, too many unknown outcomes, or no acknowledged decree', () => {
  const gap = writes({ from: 5_000, to: 8_000 })
  const shortGap = writes({ from: 5_000, to: 7_000 })
  const run = (calls: readonly Call[], events: readonly Event[] = []) => ({ calls, events })
  expect(
    missedBounds(
      run(withoutGap),
      run(shortGap),
      run(gap),
      // The time without a majority does not count. What is left of the gap is short enough in the first case only.
      run(gap, withoutMajority(5_050, 6_500)),
      run(gap, withoutMajority(5_050, 5_500)),
      run(gap, withoutMajority(1_000, 2_000)),
      run([...withoutGap, ...Array<Call>(10).fill(unknown)]),
      run([...withoutGap, ...Array<Call>(6).fill(unknown), ...Array<Call>(6).fill(notEnded)]),
      run([]),
    ),
  ).toEqual([
    [],
    [],
    OUTAGE,
    [],
    OUTAGE,
    OUTAGE,
    [],
    [expect.stringMatching(/\b12 of 212 .* unknown; at most 5 %/)],
    [expect.stringMatching(/^No decree was acknowledged/)],
  ])
})

test('an outage that lasts until the end of the load counts', () => {
  const begun = (kind: string, beganMs: number): Call => ({ wish: { kind }, beganMs, ended: null })
  const readUntil = (ms: number): Call => ({
    wish: { kind: 'get' },
    beganMs: 1,
    ended: { ms, how: { kind: 'answered', reply: {} } },
  })
  const events: Event[] = []
  expect(
    missedBounds(
      { calls: [...withoutGap, unknownAt(40_000)], events },
      { calls: [...withoutGap, begun('put', 40_000)], events },
      { calls: [...withoutGap, begun('get', 40_000)], events },
      { calls: [...withoutGap, unknownAt(21_000)], events },
      // There was no majority for most of the time.
      { calls: [...withoutGap, unknownAt(40_000)], events: withoutMajority(20_000, 39_000) },
      // A read that ends late does not show that anybody still wanted to write.
      { calls: [...withoutGap, readUntil(40_000)], events },
    ),
  ).toEqual([OUTAGE, OUTAGE, OUTAGE, [], [], []])
})

test('a majority is up once its priests can vote, not when a client first hears of them', () => {
  const [readsLedger, canVote] = resultsOf('chaos/faults.js', 'module.hasOpenedLedger(input)', [
    { law: null },
    { law: { state: 'sound' } },
  ])
  expect([readsLedger, canVote]).toEqual([[false], [true]])
})

test('two priests count as down at the same time only if the first was certainly still down when the second failed', () => {
  const event = (what: string, name: string, ms: number, wasPresident = false) => ({ what, name, wasPresident, ms })
  const up = (name: string, ms: number) => event('up', name, ms)
  const together = [event('killed', 'a', 0, true), event('killed', 'b', 99), up('a', 900), up('b', 950)]
  // God may have restarted the first priest already, since its return is noticed late.
  const apart = [event('killed', 'a', 0), event('killed', 'b', 100), up('a', 900), up('b', 950)]
  const inTurn = [event('killed', 'a', 0), up('a', 50), event('killed', 'b', 60), up('b', 700)]
  const three = [...together.slice(0, 2), event('killed', 'c', 99), ...together.slice(2), up('c', 960)]
  // A frozen priest is down until it is continued.
  const frozen = [event('frozen', 'a', 0), event('killed', 'b', 600), up('b', 1_300), up('a', 2_000)]
  const runs = [
    { events: together, minimum: { pairs: 1, presidentShare: 0.5 } },
    { events: together, minimum: { pairs: 2 } },
    { events: [...together, ...frozen, ...frozen], minimum: { pairs: 3, presidentShare: 0.5 } },
    { events: apart, minimum: { pairs: 1 } },
    { events: inTurn, minimum: { pairs: 1 } },
    { events: three, minimum: { pairs: 1 } },
    { events: [...frozen, ...inTurn], minimum: { pairShare: 1 / 3 } },
    { events: [...frozen, ...inTurn, ...apart], minimum: { pairShare: 1 / 3 } },
    { events: [], minimum: {} },
  ]
  const call = 'module.missedFaults(module.countFaults(input.events), input.minimum)'
  const none = [expect.stringMatching(/^Two priests .* 0 times; .* at least 1\.$/)]
  expect(resultsOf('chaos/bounds.js', call, runs)).toEqual([
    [],
    [expect.stringMatching(/^Two priests .* 1 times; .* at least 2\.$/)],
    [expect.stringMatching(/^The president .* 1 of 3 faults; at least 50 %/)],
    none,
    none,
    none,
    [],
    [expect.stringMatching(/^Two priests .* 1 of 4 faults; at least 33 %/)],
    [],
  ])
})

test('a chaos test fails if the audit found a violation or did not have all messagebooks', () => {
  const checked = { priests: 3, ballots: 1_000, votes: 2, promises: 3, books: 3, lines: 4 }
  const reports = [
    { ok: true, checked },
    { ok: false, checked, violations: [{ check: 'B1' }] },
    { ok: true, checked: { ...checked, lines: 0 } },
    { ok: true, checked: { ...checked, lines: undefined } },
    { ok: true, checked: { ...checked, books: 1 } },
    { error: { code: 'USAGE' } },
  ]
  const call =
    "(() => { try { return module.auditSummary(input) } catch (error) { return 'Error: ' + error.message } })()"
  expect(resultsOf('chaos/bounds.js', call, reports).flat()).toEqual([
    expect.stringMatching(/^audit: 1,000 ballots, 2 votes, 3 promises and 4 lines/),
    expect.stringMatching(/^Error: .*violations.*"B1"/s),
    expect.stringMatching(/^Error: .*no line/),
    expect.stringMatching(/^Error: .*no line/),
    expect.stringMatching(/^Error: .*1 of 3 priests/),
    expect.stringMatching(/^Error: .*"USAGE"/s),
  ])
})
