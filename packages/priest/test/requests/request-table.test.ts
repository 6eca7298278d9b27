import {
  ENVELOPE_HEAD_BYTES_MAX,
  encodeEnvelope,
  leaseBody,
  lockBody,
  locksQuestion,
  readLocksAnswer,
  transactBody,
} from '@paxon/law'
import { BrokenInvariantError, nameOf } from '@paxon/synod'
import { DECREE_BYTES_MAX } from '@paxon/wire'
import { NO_TROUBLE, verdictOn } from '../../src/law/verdict.ts'
import { CITIZEN_BYTES_MAX, FORWARDED_BYTES_MAX } from '../../src/request-limits.ts'
import { pendingRequest } from '../../src/requests/request.ts'
import {
  BETA,
  Bench,
  GAMMA,
  inquiry,
  NO_BYTES,
  PARLIAMENT,
  petition,
  session,
  TestRequester,
} from './request-table-bench.ts'

test('a petition is proposed as soon as this priest presides, and answered when its decree is applied', () => {
  const bench = new Bench()
  bench.ask(session(7))
  bench.requestTable.dispatch()
  expect(bench.events).toEqual([])
  bench.presidesNow()
  bench.requestTable.writes.proposed(1, 1)
  bench.rule(1)
  expect(bench.citizen.told).toEqual(['7 answer as of 1'])
  bench.pass(5_000)
  bench.requestTable.end()
  expect(bench.citizen.told).toHaveLength(1)
})

test('the result of a write does not leave a law that has yet to reproduce its agreed past', () => {
  const bench = new Bench()
  bench.ask(petition(7))
  bench.presidesNow()
  bench.requestTable.writes.proposed(1, 1)
  // The law lags, and a peer's hello names a binding digest of a later decree.
  bench.keeper.verdict = verdictOn({ ...NO_TROUBLE, isChecked: false })
  bench.requestTable.verdictChanged()
  bench.applied(1, { kind: 'answered', number: 1, bytes: NO_BYTES })
  expect(bench.citizen.told).toEqual([])
  // The law fails to reproduce that digest.
  bench.keeper.verdict = verdictOn({ ...NO_TROUBLE, isChecked: false, isRebuilding: true })
  bench.requestTable.verdictChanged()
  expect(bench.citizen.told).toEqual(['7 OUTCOME_UNKNOWN unknown'])
})

test('no more petitions are given to the core than it has room for', () => {
  const bench = new Bench()
  bench.core.petitionRoom = 2
  for (let id = 1; id <= 5; id++) bench.ask(session(id))
  bench.presidesNow()
  expect(bench.tags).toHaveLength(2)
  bench.core.petitionRoom = 0
  bench.requestTable.dispatch()
  expect(bench.tags).toHaveLength(2)
})

test('nobody presides until the deadline: NO_PRESIDENT, none', () => {
  const bench = new Bench()
  for (const asked of [session(1), petition(2), inquiry(3), inquiry(4, 'decree')]) bench.ask(asked)
  bench.pass(999)
  expect(bench.citizen.told).toEqual([])
  bench.pass(1)
  expect(bench.citizen.told.sort()).toEqual([1, 2, 3, 4].map((id) => `${id} NO_PRESIDENT none`))
})

test('a petition was proposed or forwarded and has not passed in time: OUTCOME_UNKNOWN; an inquiry: NO_MAJORITY, none', () => {
  for (const send of [(bench: Bench) => bench.presidesNow(), (bench: Bench) => bench.hearsNow(BETA)]) {
    const bench = new Bench()
    for (const asked of [session(1), petition(2), inquiry(3), inquiry(4, 'decree')]) bench.ask(asked)
    send(bench)
    bench.pass(1_000)
    expect(bench.citizen.told.sort()).toEqual([
      '1 OUTCOME_UNKNOWN unknown',
      '2 OUTCOME_UNKNOWN unknown',
      '3 NO_MAJORITY none',
      '4 OUTCOME_UNKNOWN unknown',
    ])
    bench.requestTable.end()
    expect(bench.citizen.replies).toHaveLength(4)
  }
})

test('a petition that the core did not propose waits for the next president; one that it abandoned may still pass', () => {
  const bench = new Bench()
  bench.ask(session(1))
  bench.ask(session(2))
  bench.presidesNow()
  bench.requestTable.failed(1, 'unproposed')
  bench.requestTable.writes.proposed(2, 1)
  bench.requestTable.failed(2, 'abandoned')
  expect(bench.citizen.told).toEqual(['2 OUTCOME_UNKNOWN unknown'])
  bench.core.presides = false
  bench.hearsNow(BETA)
  expect(bench.carried.flatMap(({ requests }) => requests)).toMatchObject([{ type: 'session' }])
  bench.rule(1)
  expect(bench.citizen.replies).toHaveLength(1)
})

test('a request that the core turns down waits for the next iteration without asking for one', () => {
  const bench = new Bench()
  bench.onStep = (event) => {
    if (event.type === 'Inquiry') for (const tag of event.tags) bench.requestTable.failed(tag, 'unproposed')
  }
  bench.ask(inquiry(1))
  bench.iterationsAskedFor = 0
  bench.presidesNow()
  bench.presidesNow()
  expect(bench.events).toHaveLength(2)
  expect(bench.iterationsAskedFor).toBe(0)
})

test("a request is forwarded with a tenth less time than is left and a tag of this priest, and answered with the citizen's id", () => {
  const bench = new Bench()
  bench.ask(petition(77))
  bench.clock.advance(300)
  bench.hearsNow(BETA)
  const [{ to, requests } = { to: '', requests: [] }] = bench.carried
  expect([to, requests[0]]).toMatchObject(['beta', { id: 1, left: 630, seq: 77 }])
  bench.requestTable.forwardedReply(GAMMA, {
    type: 'answer',
    id: 1,
    parliament: PARLIAMENT,
    decree: 9,
    by: GAMMA,
    body: NO_BYTES,
  })
  expect(bench.citizen.told).toEqual([])
  const answer = { type: 'answer', id: 1, parliament: PARLIAMENT, decree: 9, by: BETA, body: NO_BYTES } as const
  bench.requestTable.forwardedReply(BETA, answer)
  bench.requestTable.forwardedReply(BETA, answer)
  expect(bench.citizen.told).toEqual(['77 answer as of 9'])
})

test('a later page of a list leaves for the priest that keeps its state in an iteration of its own', () => {
  const bench = new Bench()
  bench.ask({ ...inquiry(1), copy: { decree: 7, by: BETA } })
  expect(bench.iterationsAskedFor).toBe(1)
  bench.requestTable.dispatch()
  expect(bench.carried).toMatchObject([{ to: 'beta', requests: [{ type: 'inquiry' }] }])
})

test('a request is not forwarded to a president that is not connected', () => {
  const bench = new Bench()
  bench.connected = false
  bench.ask(session(1))
  bench.hearsNow(BETA)
  expect(bench.carried).toEqual([])
})

test('errors of the president reach the citizen with their outcome, except NO_PRESIDENT, after which the request waits for another one', () => {
  const bench = new Bench()
  bench.ask(session(1))
  bench.ask(session(2))
  bench.hearsNow(BETA)
  const error = { type: 'error', message: '', outcome: 'none' } as const
  bench.requestTable.forwardedReply(BETA, { ...error, id: 1, code: 'NO_PRESIDENT' })
  bench.requestTable.forwardedReply(BETA, { ...error, id: 2, code: 'OVERLOADED' })
  expect(bench.citizen.told).toEqual(['2 OVERLOADED none'])
  bench.hearsNow(GAMMA)
  expect(bench.carried.at(-1)).toMatchObject({ to: 'gamma', requests: [{ type: 'session' }] })
})

test('when the link to the president is lost, petitions may have passed and inquiries are asked again', () => {
  const bench = new Bench()
  for (const asked of [session(1), petition(2), inquiry(3), inquiry(4, 'decree')]) bench.ask(asked)
  bench.hearsNow(BETA)
  bench.requestTable.peerLost(GAMMA)
  expect(bench.citizen.told).toEqual([])
  bench.requestTable.peerLost(BETA)
  expect(bench.citizen.told.sort()).toEqual([
    '1 OUTCOME_UNKNOWN unknown',
    '2 OUTCOME_UNKNOWN unknown',
    '4 OUTCOME_UNKNOWN unknown',
  ])
  bench.hearsNow(GAMMA)
  expect(bench.carried.at(-1)).toMatchObject({ to: 'gamma', requests: [{ type: 'inquiry', level: 'linearizable' }] })
})

test('a forwarded request is not forwarded again: NO_PRESIDENT, none', () => {
  const bench = new Bench()
  const priest = new TestRequester(true)
  bench.ask(session(5), priest)
  bench.hearsNow(GAMMA)
  expect(bench.carried).toEqual([])
  expect(priest.told).toEqual(['5 NO_PRESIDENT none'])
})

test('many and large requests are forwarded in parts that the other side can read', () => {
  const bench = new Bench()
  for (let id = 1; id <= 5_000; id++) bench.ask(petition(id))
  for (let id = 1; id <= 30; id++) bench.ask(petition(id, 1_000_000), new TestRequester())
  bench.hearsNow(BETA)
  for (let iteration = 1; iteration < 40; iteration++) bench.requestTable.dispatch()
  expect(bench.carried.flatMap(({ requests }) => requests)).toHaveLength(5_030)
  for (const { requests } of bench.carried) {
    expect(requests.reduce((sum, asked) => sum + ('body' in asked ? asked.body.length : 0), 0)).toBeLessThan(8_000_000)
  }
})

test('with too many requests waiting, or too many bytes of them, one more is OVERLOADED until they are gone', () => {
  for (const limits of [{ waitingMax: 3 }, { waitingBytesMax: 3 * 64 }]) {
    for (const level of ['linearizable', 'at-least'] as const) {
      const bench = new Bench(limits)
      for (let id = 1; id <= 4; id++) bench.ask(inquiry(id, level, 50))
      bench.requestTable.dispatch()
      expect(bench.citizen.told).toEqual(['4 OVERLOADED none'])
      bench.pass(1_000)
      expect(bench.citizen.replies).toHaveLength(4)
      bench.ask(inquiry(5, level, 50))
      expect(bench.citizen.replies).toHaveLength(4)
    }
  }
})

test('a body that would make its decree too large for peers is TOO_LARGE, and never proposed', () => {
  const bench = new Bench()
  bench.ask(petition(1, DECREE_BYTES_MAX))
  bench.ask(petition(2, DECREE_BYTES_MAX - ENVELOPE_HEAD_BYTES_MAX))
  bench.presidesNow()
  expect(bench.citizen.told).toEqual(['1 TOO_LARGE none'])
  const sizes = bench.events
    .flatMap((event) => (event.type === 'Petition' ? event.petitions : []))
    .map((p) => p.decree.length)
  expect(sizes).toEqual([DECREE_BYTES_MAX])
})

test('a president whose disk is nearly full refuses petitions and answers inquiries; any other priest forwards both', () => {
  const bench = new Bench()
  bench.core.refusesForDiskSpace = true
  bench.ask(session(1))
  bench.hearsNow(BETA)
  expect(bench.carried).toHaveLength(1)
  for (const asked of [session(2), petition(3), inquiry(4, 'local'), inquiry(5, 'decree')]) bench.ask(asked)
  bench.presidesNow()
  expect(bench.citizen.told.sort()).toEqual(['2 DISK_FULL none', '3 DISK_FULL none', '4 answer as of 0'])
  expect(bench.tags).toHaveLength(1)
})

test('on full disks, where nothing is swept, a refused write with a TTL does not hold up a change of the roll', () => {
  const bench = new Bench()
  bench.raise()
  bench.core.refusesForDiskSpace = true
  bench.hasSwept = false
  const body = transactBody({ then: [{ put: 'k', value: 'v', ttlMs: 1_000 }] })
  bench.ask({ type: 'petition', id: 1, session: 1, seq: 1, acked: 0, left: 1_000, body })
  bench.ask({ type: 'want', id: 2, after: 0, names: [BETA], left: 1_000 })
  bench.presidesNow()
  expect(bench.citizen.told).toEqual(['1 DISK_FULL none'])
  expect(bench.tags).toHaveLength(1)
})

test('local: an answer from the law at the end of the iteration, or BEHIND if the citizen has seen more', () => {
  const bench = new Bench()
  bench.rule(1)
  bench.ask(inquiry(1, 'local', 1))
  bench.ask(inquiry(2, 'local', 2))
  bench.requestTable.dispatch()
  expect(bench.citizen.told).toEqual(['1 answer as of 1', '2 BEHIND none'])
})

test('at-least: an answer when the law has got there, or BEHIND at the deadline', () => {
  const bench = new Bench()
  bench.ask(inquiry(1, 'at-least', 2))
  bench.ask(inquiry(2, 'at-least', 3))
  bench.requestTable.dispatch()
  bench.rule(1)
  bench.rule(2)
  expect(bench.citizen.told).toEqual(['1 answer as of 2'])
  bench.pass(1_000)
  expect(bench.citizen.told).toEqual(['1 answer as of 2', '2 BEHIND none'])
})

test("a confirmed inquiry waits until this priest's law has applied what was confirmed and what the citizen has seen", () => {
  const bench = new Bench()
  bench.ask(inquiry(1))
  bench.ask(inquiry(2, 'linearizable', 3))
  bench.presidesNow()
  bench.requestTable.reads.confirmed(1, 2)
  bench.requestTable.reads.confirmed(2, 2)
  bench.rule(1)
  expect(bench.citizen.told).toEqual([])
  bench.rule(2)
  expect(bench.citizen.told).toEqual(['1 answer as of 2'])
  bench.rule(3)
  expect(bench.citizen.told).toEqual(['1 answer as of 2', '2 answer as of 3'])
})

test('the requests of a citizen that has gone are forgotten, wherever they wait', () => {
  const bench = new Bench({ waitingMax: 1 })
  bench.ask(inquiry(1))
  bench.ask(inquiry(2, 'at-least', 9))
  bench.requestTable.dispatch()
  bench.citizen.gone = true
  bench.pass(0)
  const next = new TestRequester()
  bench.ask(inquiry(3), next)
  bench.ask(inquiry(4, 'at-least', 9), next)
  expect(next.told).toEqual([])
})

test('petitions that arrive while a batch is under way are proposed together after it; inquiries do not wait', () => {
  const bench = new Bench()
  bench.ask(session(1))
  bench.presidesNow()
  expect(bench.tags).toEqual([1])
  bench.requestTable.writes.proposed(1, 1)
  bench.ask(session(2))
  bench.ask(inquiry(3))
  bench.requestTable.dispatch()
  bench.ask(session(4))
  bench.requestTable.dispatch()
  expect(bench.events.slice(1).map(({ type }) => type)).toEqual(['Inquiry'])
  bench.isSyncing = true
  bench.applied(1, { kind: 'session', number: 1 })
  bench.requestTable.dispatch()
  expect(bench.events).toHaveLength(2)
  bench.isSyncing = false
  bench.requestTable.dispatch()
  expect(bench.events.slice(2)).toMatchObject([{ type: 'Petition', petitions: [{}, {}] }])
})

test('petitions that wait for a batch get an iteration after four ms, even if nothing else happens', () => {
  const bench = new Bench()
  bench.ask(session(1))
  bench.presidesNow()
  bench.requestTable.writes.proposed(1, 1)
  bench.ask(session(2))
  bench.requestTable.dispatch()
  const { iterationsAskedFor } = bench
  bench.clock.advance(3)
  expect(bench.iterationsAskedFor).toBe(iterationsAskedFor)
  bench.clock.advance(1)
  expect(bench.iterationsAskedFor).toBe(iterationsAskedFor + 1)
  bench.requestTable.dispatch()
  expect(bench.tags).toEqual([1, 2])
})

test('after the end the request table asks for no more iterations', () => {
  const bench = new Bench()
  bench.ask(session(1))
  bench.presidesNow()
  bench.requestTable.writes.proposed(1, 1)
  bench.ask(session(2))
  bench.requestTable.dispatch()
  bench.requestTable.end()
  const { iterationsAskedFor } = bench
  bench.clock.advance(10_000)
  expect(bench.iterationsAskedFor).toBe(iterationsAskedFor)
})

test('the four ms count from the last proposal, not from an iteration in which there was no room', () => {
  const bench = new Bench()
  bench.ask(session(1))
  bench.presidesNow()
  bench.requestTable.writes.proposed(1, 1)
  bench.core.petitionRoom = 0
  bench.ask(session(2))
  bench.clock.advance(8)
  bench.requestTable.dispatch()
  bench.core.petitionRoom = 1
  bench.clock.advance(1)
  bench.requestTable.dispatch()
  expect(bench.tags).toEqual([1, 2])
})

test('the deadline passes before the president could propose the petition: NO_MAJORITY, none', () => {
  const bench = new Bench()
  bench.ask(session(1))
  bench.presidesNow()
  bench.requestTable.writes.proposed(1, 1)
  bench.ask({ ...session(2), left: 2 })
  bench.requestTable.dispatch()
  bench.pass(3)
  expect(bench.citizen.told).toEqual(['2 NO_MAJORITY none'])
})

test('petitions wait for the batch before them for four ms at most, also when a sync hangs', () => {
  const bench = new Bench()
  let id = 0
  /** @returns whether a new petition waits */
  const after = (ms: number, isSyncing: boolean) => {
    bench.clock.advance(ms)
    bench.isSyncing = isSyncing
    bench.ask(session(++id))
    bench.presidesNow()
    return bench.tags.length < id
  }
  expect(after(0, false)).toBe(false)
  expect(after(0, true)).toBe(true)
  expect(after(3.5, true)).toBe(true)
  expect(after(0, false)).toBe(false)
  expect(after(3.5, true)).toBe(true)
  expect(after(0.5, true)).toBe(false)
  expect(after(0, true)).toBe(true)
})

test('when the priest leaves, every request gets a reply: unknown if the decree may pass, none otherwise', () => {
  const bench = new Bench()
  bench.ask(session(1))
  bench.ask(inquiry(2))
  bench.presidesNow()
  bench.core.presides = false
  for (const asked of [session(3), inquiry(4), inquiry(5, 'at-least', 9), inquiry(6, 'local')]) bench.ask(asked)
  bench.requestTable.end()
  bench.requestTable.end()
  expect(bench.citizen.told.sort()).toEqual([
    '1 OUTCOME_UNKNOWN unknown',
    '2 NO_PRESIDENT none',
    '3 NO_PRESIDENT none',
    '4 NO_PRESIDENT none',
    '5 NO_PRESIDENT none',
    '6 NO_PRESIDENT none',
  ])
})

test('forwarded requests do not delay votes and heartbeats by more than 256 KiB, and none are forwarded while the president reads nothing', () => {
  const bench = new Bench()
  const handed = () => bench.carried.flatMap(({ requests }) => requests).length
  for (let id = 1; id <= 12; id++) bench.ask(petition(id, 100_000))
  bench.hearsNow(BETA)
  expect(handed()).toBe(3)
  bench.buffered = FORWARDED_BYTES_MAX
  bench.requestTable.dispatch()
  expect(handed()).toBe(3)
  bench.buffered = FORWARDED_BYTES_MAX / 2
  bench.requestTable.dispatch()
  expect(handed()).toBe(5)
  bench.buffered = 0
  for (let iteration = 1; iteration < 4; iteration++) bench.requestTable.dispatch()
  expect(handed()).toBe(12)
})

test.each([
  ['open two sessions', session],
  ['answer two inquiries', (id: number) => inquiry(id, 'decree')],
])('two priests never propose identical decrees to %s, whatever their clocks say', (_, asked) => {
  const proposed = ['00000000000000aa', '00000000000000bb'].map((life) => {
    const bench = new Bench({}, life)
    for (let id = 1; id <= 2; id++) bench.ask(asked(id))
    bench.presidesNow()
    return bench.events.flatMap((event) => (event.type === 'Petition' ? event.petitions : []))
  })
  expect(new Set(proposed.flat().map(({ decree }) => Buffer.from(decree).toString('hex'))).size).toBe(4)
})

test('an inquiry is forwarded before petitions that take all the room', () => {
  const bench = new Bench()
  for (let id = 1; id <= 12; id++) bench.ask(petition(id, 1_000_000))
  bench.ask(inquiry(13))
  bench.hearsNow(BETA)
  expect(bench.carried.flatMap(({ requests }) => requests).some(({ type }) => type === 'inquiry')).toBe(true)
})

test('each outcome of a decree has its error code for the citizen', () => {
  const rulings = [
    ['ended', 'SESSION_ENDED unknown'],
    ['full', 'SESSION_FULL none'],
    ['acknowledged', 'OUTCOME_UNKNOWN unknown'],
    ['unreadable', 'BAD_REQUEST unknown'],
    ['olive-day', 'BAD_REQUEST unknown'],
  ] as const
  for (const [kind, told] of rulings) {
    const bench = new Bench()
    bench.ask(petition(1))
    bench.presidesNow()
    bench.requestTable.writes.proposed(1, 4)
    bench.applied(4, { kind })
    expect(bench.citizen.told).toEqual([`1 ${told}`])
  }
})

test('an inquiry at which the law throws fails with the first hundred characters of its error', () => {
  const bench = new Bench()
  bench.ask(inquiry(1, 'decree'))
  bench.presidesNow()
  bench.requestTable.writes.proposed(1, 4)
  bench.applied(4, { kind: 'unanswered', why: new Error('\u0001'.repeat(101)) })
  const message = `the law key-value gave no answer to this question: ${'\u0001'.repeat(100)}`
  expect(bench.citizen.replies).toEqual([{ type: 'error', id: 1, code: 'REFUSED_BY_LAW', message, outcome: 'none' }])
})

test.each([
  ['petition', petition(1), false],
  ['session', session(1), false],
  ['inquiry', inquiry(1, 'decree'), false],
  ['save', { type: 'save', id: 1, left: 1_000 }, true],
  ['want', { type: 'want', id: 1, left: 1_000, after: 0, names: [BETA] }, true],
] as const)('a %s whose number went to another decree has an unknown outcome', (_, asked, isAnonymous) => {
  const bench = new Bench()
  bench.raise()
  bench.ask(asked as never)
  bench.presidesNow()
  expect(bench.petitions).toMatchObject([{ isAnonymous }])
  bench.requestTable.writes.proposed(1, 4)
  bench.applied(4, { kind: 'answered', number: 4, bytes: NO_BYTES }, Uint8Array.of(9))
  expect(bench.citizen.told).toEqual(['1 OUTCOME_UNKNOWN unknown'])
})

test.each([
  ['its own', '2 answer as of 4'],
  ['another', '2 OUTCOME_UNKNOWN unknown'],
])('a retry that waits for an overdue number, at which %s decree passes, gets %s', (whose, told) => {
  const bench = new Bench()
  bench.ask(petition(1))
  bench.presidesNow()
  bench.requestTable.writes.proposed(1, 4)
  bench.pass(1_000)
  bench.ask({ ...petition(1), id: 2 })
  bench.endIteration()
  expect(bench.petitions).toHaveLength(1)
  const decree = whose === 'another' ? Uint8Array.of(9) : bench.petitions[0]?.decree.slice()
  bench.applied(4, { kind: 'answered', number: 4, bytes: NO_BYTES }, decree)
  expect(bench.citizen.told).toEqual(['1 OUTCOME_UNKNOWN unknown', told])
})

test('a petition that names the session of another owner does not get the answer to its overdue decree', () => {
  const bench = new Bench()
  bench.raise()
  const askAs = (owner: string, id: number) =>
    bench.requestTable.submit(pendingRequest(bench.citizen, { ...petition(1), id }, bench.clock.now() + 1_000, owner))
  askAs('billing', 1)
  bench.presidesNow()
  bench.requestTable.writes.proposed(1, 4)
  bench.pass(1_000)
  askAs('shop', 2)
  bench.endIteration()
  bench.applied(4, { kind: 'answered', number: 4, bytes: NO_BYTES }, bench.petitions[0]?.decree)
  expect([bench.citizen.told, bench.petitions.length]).toEqual([['1 OUTCOME_UNKNOWN unknown'], 2])
})

test("forwarded petitions that name the session of another owner do not use up that client's share", () => {
  const bench = new Bench()
  const follower = new TestRequester(true)
  const askAs = (owner: string | null, id: number) =>
    bench.requestTable.submit(
      pendingRequest(follower, petition(id, CITIZEN_BYTES_MAX / 16), bench.clock.now() + 1_000, owner),
    )
  for (let id = 1; id <= 17; id++) askAs('shop', id)
  askAs('billing', 18)
  askAs(null, 19)
  expect(follower.told).toEqual(['17 OVERLOADED none'])
})

test('a retry is answered with the number of its first execution', () => {
  const bench = new Bench()
  bench.ask(petition(1))
  bench.presidesNow()
  bench.requestTable.writes.proposed(1, 8)
  bench.applied(8, { kind: 'answered', number: 5, bytes: NO_BYTES })
  expect(bench.citizen.told).toEqual(['1 answer as of 5'])
})

test('a petition that is proposed again under another number is answered by that one', () => {
  const bench = new Bench()
  bench.ask(petition(1))
  bench.presidesNow()
  bench.requestTable.writes.proposed(1, 4)
  bench.requestTable.writes.proposed(1, 6)
  bench.applied(4, { kind: 'olive-day' })
  expect(bench.citizen.told).toEqual([])
  bench.applied(6, { kind: 'answered', number: 6, bytes: NO_BYTES })
  expect(bench.citizen.told).toEqual(['1 answer as of 6'])
})

const KIB = 1024

test('the requests forwarded at once are limited in number and bytes; the rest waits, and one more is OVERLOADED', () => {
  for (const [limits, bytes] of [
    [{ waitingMax: 3 }, 0],
    [{ waitingBytesMax: 3 * (100 + 64) }, 100],
  ] as const) {
    const bench = new Bench(limits)
    bench.core.presidentName = BETA
    for (let id = 1; id <= 7; id++) {
      bench.ask(petition(id, bytes))
      bench.requestTable.dispatch()
    }
    expect(bench.carried.flatMap(({ requests }) => requests)).toHaveLength(3)
    expect(bench.citizen.told).toEqual(['7 OVERLOADED none'])
    bench.requestTable.forwardedReply(BETA, {
      type: 'error',
      id: 1,
      code: 'SESSION_FULL',
      message: '',
      outcome: 'none',
    })
    bench.requestTable.dispatch()
    expect(bench.carried.flatMap(({ requests }) => requests)).toHaveLength(4)
  }
})

test('petitions are given to the core in steps of a MiB, each within the room that the last one has left', () => {
  const bench = new Bench()
  for (let id = 1; id <= 10; id++) bench.ask(petition(id, 400 * KIB))
  bench.onStep = () => {
    bench.core.petitionRoom -= 30
  }
  bench.presidesNow()
  const steps = bench.events.flatMap((event) => (event.type === 'Petition' ? [event.petitions.length] : []))
  expect(steps).toEqual([3, 3, 3, 1])
})

test('no more bytes are given to the core at once than it has room for', () => {
  const bench = new Bench()
  for (let id = 1; id <= 10; id++) bench.ask(petition(id, 40 * KIB))
  bench.core.petitionRoomBytes = 100 * KIB
  bench.onStep = () => {
    bench.core.petitionRoom = 0
  }
  bench.presidesNow()
  expect(bench.events).toMatchObject([{ type: 'Petition', petitions: { length: 3 } }])
})

test('a citizen that does not read its replies gets errors: OVERLOADED for inquiries, OUTCOME_UNKNOWN for petitions', () => {
  const bench = new Bench()
  bench.ask(session(1))
  bench.presidesNow()
  bench.requestTable.writes.proposed(1, 1)
  bench.citizen.isCongested = true
  bench.copies.keepFor(Buffer.from('{"entries":[["a","v",1]],"next":"a"}'), 0)
  bench.ask({ ...inquiry(4, 'local'), copy: { decree: 0, by: nameOf('alpha') } })
  bench.ask(inquiry(2, 'local'))
  bench.requestTable.dispatch()
  bench.applied(1, { kind: 'answered', number: 1, bytes: new Uint8Array(1) })
  expect(bench.citizen.told).toEqual(['4 OVERLOADED none', '2 OVERLOADED none', '1 OUTCOME_UNKNOWN unknown'])
  bench.citizen.isCongested = false
  bench.ask(inquiry(3, 'local'))
  bench.requestTable.dispatch()
  expect(bench.citizen.told).toContain('3 answer as of 0')
})

test('the later pages of the list of locks tell for how long they are held, as the first one does', () => {
  const bench = new Bench()
  const { executor } = bench
  bench.raise()
  executor.apply(2, encodeEnvelope({ kind: 'session', time: 0, uniqueId: 1 }))
  const pass = (body: Uint8Array, time = 0) => {
    const seq = executor.number
    executor.apply(seq + 1, encodeEnvelope({ kind: 'decree', session: 2, seq, acked: seq - 1, time, body }))
  }
  pass(leaseBody(1_000))
  const value = 'v'.repeat(1_000)
  for (let i = 0; i < 600; i++) pass(lockBody(value + i, { lease: 3, permits: 1, value, wait: false }))
  pass(leaseBody(1_000), 7_000)
  const page = (asked: Parameters<Bench['ask']>[0]) => {
    bench.ask(asked)
    bench.requestTable.dispatch()
    const reply = bench.citizen.replies.at(-1)
    const answer = readLocksAnswer(reply?.type === 'answer' ? reply.body : NO_BYTES)
    if ('refused' in answer) throw new Error(answer.refused)
    return answer
  }
  const first = page({ ...inquiry(1, 'local'), body: locksQuestion({}), keep: true })
  const copy = { decree: executor.number, by: nameOf('alpha') }
  const second = page({ ...inquiry(2, 'local'), body: locksQuestion({ ...first.next }), copy })
  expect(first.next).not.toBeNull()
  expect([first, second].map(({ places }) => places[0]?.[6])).toEqual([7_000, 7_000])
})

test('the inquiries of an iteration go to the core in one step, so that they share a round', () => {
  const bench = new Bench()
  for (const id of [1, 2, 3]) bench.ask(inquiry(id))
  bench.presidesNow()
  expect(bench.events).toEqual([{ type: 'Inquiry', tags: [1, 2, 3], canWait: false }])
})

describe('a mistake of the program stops the priest', () => {
  test('before a petition is answered without its decree', () => {
    const bench = new Bench()
    bench.ask(petition(1))
    bench.presidesNow()
    expect(() => bench.requestTable.reads.confirmed(bench.tags[0] ?? 0, 0)).toThrow(BrokenInvariantError)
    expect(bench.citizen.told).toEqual([])
  })

  test('before a request is proposed a second time', () => {
    const bench = new Bench()
    bench.ask(petition(1))
    const requests = [...bench.requestTable.writes.queue]
    bench.presidesNow()
    for (const request of requests) bench.requestTable.writes.push(request)
    expect(() => bench.presidesNow()).toThrow(BrokenInvariantError)
    expect(bench.tags).toEqual([1])
  })

  test('when a request is lost without a reply', () => {
    const bench = new Bench()
    bench.ask(petition(1))
    bench.requestTable.writes.queue.remove()
    expect(() => bench.presidesNow()).toThrow(BrokenInvariantError)
  })
})
