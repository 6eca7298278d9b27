import { type Fault, ManualClock } from '@paxon/messenger'
import { type Ballot, birthOf, nameOf, noEffects } from '@paxon/synod'
import { CLOSE } from '@paxon/wire'
import { Island } from '../../../../testing/priest/island.ts'
import { DecreeDebugLog } from '../../src/logging/decree-debug-log.ts'
import { FaultLog } from '../../src/logging/fault-log.ts'
import { type Log, silentLog } from '../../src/logging/log.ts'
import { NoticeLog, PresidentLog, StallLog } from '../../src/logging/notices-and-stalls-log.ts'

const lines: [Record<string, unknown>, string][] = []
beforeEach(() => {
  lines.length = 0
})
const tell = (fields: Readonly<Record<string, unknown>>, text: string) => void lines.push([fields, text])
const log: Log = { debug: tell, info: tell, warn: tell, error: tell }

const CONTENT = 'secret content'
const decree = new TextEncoder().encode(CONTENT)
const B: Ballot = { round: 3, by: { name: nameOf('beta'), incarnation: 1 } }

describe('each decree at level debug', () => {
  const begun = (from: number, count: number) => ({
    to: nameOf('alpha'),
    message: {
      type: 'BeginBallot' as const,
      ballot: B,
      quorum: [],
      upTo: 0,
      from,
      decrees: Array<Uint8Array>(count).fill(decree),
    },
  })

  test('is logged by its number from the petition to the answer, without its content', () => {
    const decrees = new DecreeDebugLog(log)
    decrees.add({
      ...noEffects(),
      proposed: [{ tag: 7, number: 17 }],
      now: [begun(17, 1), begun(17, 1)],
      writes: [{ type: 'Voted', ballot: B, from: 17, decrees: [decree] }],
    })
    decrees.add({ ...noEffects(), passed: [{ number: 17, decree }] })
    expect(lines.map(([fields]) => fields)).toEqual([
      { event: 'proposed', decree: 17 },
      { event: 'begun', decree: 17, ballot: '3:beta' },
      { event: 'voted', decree: 17, ballot: '3:beta' },
      { event: 'passed', decree: 17 },
      { event: 'answered', decree: 17 },
    ])
    expect(JSON.stringify(lines)).not.toContain(CONTENT)
  })

  test('has its own line also if several are sent together, and none if it is sent again', () => {
    const decrees = new DecreeDebugLog(log)
    decrees.add({ ...noEffects(), now: [begun(4, 2)] })
    decrees.add({ ...noEffects(), now: [begun(4, 3)] })
    expect(lines.map(([{ decree: number }]) => number)).toEqual([4, 5, 6])
  })

  test('is not answered if it was abandoned and passes all the same', () => {
    const decrees = new DecreeDebugLog(log)
    decrees.add({ ...noEffects(), proposed: [{ tag: 1, number: 5 }] })
    decrees.add({ ...noEffects(), failed: [{ tag: 1, why: 'abandoned' }], passed: [{ number: 5, decree }] })
    expect(lines.map(([{ event }]) => event)).toEqual(['proposed', 'failed', 'passed'])
  })
})

describe('stalled', () => {
  const ledger = { syncingSince: null as number | null }
  beforeEach(() => {
    ledger.syncingSince = null
  })

  test('an event loop that was blocked for half an election time is logged once, with the time', () => {
    const stalls = new StallLog(log, ledger)
    for (const now of [25, 50, 400, 425, 450]) stalls.tick(now, now === 400 ? 325 : 299)
    expect(lines).toEqual([[{ event: 'stalled', what: 'loop', ms: 325 }, expect.stringContaining('325 ms')]])
  })

  test('a sync that takes too long is logged once, and so is the next one', () => {
    const stalls = new StallLog(log, ledger)
    ledger.syncingSince = 0
    for (let now = 25; now <= 500; now += 25) stalls.tick(now, 0)
    ledger.syncingSince = 500
    for (let now = 525; now <= 1_000; now += 25) stalls.tick(now, 0)
    expect(lines.map(([fields]) => fields)).toEqual([
      { event: 'stalled', what: 'disk', ms: 300 },
      { event: 'stalled', what: 'disk', ms: 300 },
    ])
  })

  test('nothing is logged while a priest keeps time', () => {
    const stalls = new StallLog(log, ledger)
    for (let now = 25; now <= 2_000; now += 25) stalls.tick(now, 0)
    expect(lines).toEqual([])
  })
})

test('each change of the president is logged once, except when this priest itself presides', () => {
  const own: Ballot = { round: 4, by: { name: nameOf('alpha'), incarnation: 1 } }
  const core = {
    presidingBallot: null as Ballot | null,
    presides: false,
    nextBal: null,
    me: { ...own.by, birth: birthOf('a'.repeat(16)) },
  }
  const hearing = new PresidentLog(log, core)
  for (const [ballot, presides] of [
    [null, false],
    [B, false],
    [B, false],
    [null, false],
    [own, true],
    [B, false],
  ] as const) {
    core.presidingBallot = ballot
    core.presides = presides
    hearing.tick()
  }
  expect(lines.map(([fields]) => fields)).toEqual([
    { event: 'hears', president: 'beta', ballot: '3:beta' },
    { event: 'hears none' },
    { event: 'hears', president: 'beta', ballot: '3:beta' },
  ])
})

test.each([
  ['another presides', 'waits for the next president'],
  ['no majority answers its beats', 'hears no president'],
] as const)('a president that resigns because %s logs that it %s', (why, text) => {
  const me = { ...B.by, birth: birthOf('b'.repeat(16)) }
  const core = { presidingBallot: B as Ballot | null, presides: true, nextBal: B, me }
  const hearing = new PresidentLog(log, core)
  hearing.tick()
  hearing.stepped(
    { ...noEffects(), notices: [{ event: 'resigned', ballot: B, why }] },
    { type: 'Tick', chance: 0, lateMs: 0, stalledMs: 0 },
  )
  Object.assign(core, { presidingBallot: null, presides: false })
  hearing.tick()
  expect(lines).toEqual([[{ event: 'hears none' }, text]])
})

test('inquiries at which the law throws are logged at once, then every 10 s with a count, and never with their content', () => {
  const clock = new ManualClock()
  const faultLog = new FaultLog(log, clock)
  for (let ms = 0; ms < 20_001; ms += 100) {
    faultLog.unanswered('brittle', new SyntaxError(CONTENT))
    clock.advance(100)
  }
  const where = expect.stringMatching(/^SyntaxError at .*logs\.test\.ts/)
  expect(lines).toEqual([
    [{ event: 'unanswered', law: 'brittle', count: 1, where }, expect.stringContaining('no answer to a question: Syn')],
    [{ event: 'unanswered', law: 'brittle', count: 100, where }, expect.stringContaining('no answer to 100 questions')],
    [{ event: 'unanswered', law: 'brittle', count: 100, where }, expect.stringContaining('the last one: SyntaxError')],
  ])
  expect(JSON.stringify(lines)).not.toContain(CONTENT)
})

test('an inquiry is not logged either if it looks like a line of a stack', () => {
  new FaultLog(log, new ManualClock()).unanswered('brittle', new Error(`x\n    at ${CONTENT}`))
  expect(lines[0]?.[0].where).toMatch(/^Error at .*logs\.test\.ts/)
  expect(JSON.stringify(lines)).not.toContain(CONTENT)
})

test('each unreadable decree is logged once, and at most a hundred are', () => {
  const faultLog = new FaultLog(log, new ManualClock())
  const tellTwo = (i: number): void => {
    faultLog.unreadable(new Error(`decree ${i} cannot be read`))
    faultLog.unreadable(new Error('decree 1 cannot be read'))
  }
  for (let i = 1; i <= 3; i++) tellTwo(i)
  expect(lines.map(([{ why }]) => why)).toEqual([1, 2, 3].map((i) => `decree ${i} cannot be read`))
  for (let i = 4; i < 1_000; i++) tellTwo(i)
  expect(lines).toHaveLength(100)
})

const fault = (by: { peer?: string; remote?: string; code?: number; reason?: string } = {}): Fault => ({
  peer: by.peer === undefined ? null : nameOf(by.peer),
  remote: by.remote ?? '10.0.0.9:5000',
  code: by.code ?? CLOSE.BAD_FRAME,
  reason: by.reason ?? 'head: Invalid input',
  by: 'us',
})

function faults() {
  const clock = new ManualClock()
  const lines: string[] = []
  const log = new FaultLog({ ...silentLog, warn: (_fields, text) => void lines.push(text) }, clock)
  return { clock, lines, log }
}

test('the first fault is logged at once, and those of the same kind after it as a count every 10 s', () => {
  const { clock, lines, log } = faults()
  for (let port = 1; port <= 500; port++) log.add(fault({ remote: `10.0.0.9:${port}`, reason: `the ${port}th` }))
  expect(lines).toEqual(['lost a connection with 10.0.0.9:1: the 1th'])
  clock.advance(9_999)
  expect(lines).toHaveLength(1)
  clock.advance(1)
  const count = 'lost 499 more connections of the same kind, the last with 10.0.0.9:500: the 500th'
  expect(lines.splice(0)).toEqual(['lost a connection with 10.0.0.9:1: the 1th', count])
  log.add(fault())
  expect(lines).toEqual([])
  clock.advance(10_000)
  expect(lines.splice(0)).toEqual([expect.stringMatching(/ 1 more .* the same kind/)])
  clock.advance(10_000)
  expect(clock.pending).toBe(0)
  log.add(fault())
  expect(lines).toHaveLength(1)
})

test('faults of other peers, hosts and codes are logged at once as well', () => {
  const { lines, log } = faults()
  const each = [fault(), fault({ remote: '10.0.0.8:1' }), fault({ code: CLOSE.LATE }), fault({ peer: 'beta' })]
  for (const one of [...each, ...each]) log.add(one)
  expect(lines).toHaveLength(each.length)
})

test('at most 256 kinds of faults are counted apart, and all others as one', () => {
  const { clock, lines, log } = faults()
  for (let host = 0; host < 10_000; host++) log.add(fault({ remote: `10.0.${host >> 8}.${host & 255}:1` }))
  expect(lines).toHaveLength(257)
  expect(clock.pending).toBe(257)
  clock.advance(10_000)
  expect(lines.slice(257)).toEqual([expect.stringMatching(/ 9743 more .* other kinds, the last /)])
  log.close()
  expect(clock.pending).toBe(0)
})

test('a closed log of faults logs what it has counted, and has no timer left', () => {
  const { clock, lines, log } = faults()
  for (let i = 0; i < 3; i++) log.add(fault())
  log.close()
  log.add(fault({ peer: 'gamma' }))
  expect(lines).toEqual([
    expect.stringMatching(/ a connection with/),
    expect.stringMatching(/ 2 more .* the same kind/),
  ])
  expect(clock.pending).toBe(0)
})

test('a peer that is refused again and again does not fill the log of a priest', async () => {
  const { island, beta } = await Island.ofTwoParliaments()
  await island.pass(9_000)
  expect(beta.log.filter((line) => line.startsWith('fault:')).length).toBeLessThanOrEqual(4)
})

test('a priest that catches up again and again logs the first time at once, and the last a few seconds later', () => {
  const notices = new NoticeLog(log)
  for (let page = 1; page <= 20; page++) notices.noticed({ event: 'caught up', heldTo: page }, page * 100)
  expect(lines.map(([{ decree }]) => decree)).toEqual([1])
  for (const now of [3_100, 10_000]) notices.tick(now)
  expect(lines.map(([{ decree }]) => decree)).toEqual([1, 20])
})
