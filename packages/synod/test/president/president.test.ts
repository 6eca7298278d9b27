import {
  birthOf,
  type Event,
  emptyDurableState,
  type Founding,
  LegislatorCore,
  type Message,
  type Name,
  nameOf,
  type Seat,
} from '../../src/index.ts'
import { CoreParliament } from '../support/core-parliament.ts'
import { late } from '../support/scenarios.ts'

test.each(['looks at the clock first', 'is heard with its beats first', 'is heard with its ballots first'])(
  'a president that is deposed while it sleeps, and %s when it wakes, passes and confirms nothing',
  (how) => {
    const chamber = new CoreParliament({ silent: true })
    chamber.install('alpha', ['beta'])
    chamber.settleAll()
    const old = chamber.core('alpha').nextBal
    const x = chamber.petition('alpha', 'x')
    const asked = chamber.inquire('alpha')
    // While it sleeps, its vote is not synced, and the messages that it sent at once are still on their way.
    const said = chamber.letters('alpha', null)
    expect(said.map(({ message }) => message.type)).toEqual(expect.arrayContaining(['BeginBallot', 'Beat']))
    const isFirst = how === 'is heard with its beats first' ? 'Beat' : 'BeginBallot'
    const [first, rest] = [true, false].map((is) => said.filter(({ message }) => (message.type === isFirst) === is))
    const arrive = [first, rest].map((letters) => late(chamber, letters ?? []))

    chamber.preside('beta', ['gamma'])
    const y = chamber.petition('beta', 'y')
    chamber.vote('beta', 'gamma')
    const ballot = chamber.core('beta').presidingBallot
    const before = chamber.core('beta').passedTo

    if (how === 'looks at the clock first') chamber.tick('alpha', { lateMs: chamber.now })
    for (const arrives of arrive) {
      arrives()
      chamber.settleAll()
    }
    expect(chamber.presidents()).toEqual(['beta'])
    expect(chamber.core('beta').presidingBallot).toEqual(ballot)
    expect(chamber.answered.get(y)).toBeLessThanOrEqual(before)
    // Its petition has either passed through another president or not at all, and no citizen was answered
    // from its old state.
    expect(chamber.answered.get(x)).toBeUndefined()
    expect(chamber.failed.get(asked)).toBeDefined()
    expect(chamber.confirmed.get(asked)).toBeUndefined()
    expect(chamber.watcher.ballotsOf(2).filter((told) => told.startsWith('1:alpha'))).toEqual([
      '1:alpha x by alpha beta, voted: alpha',
    ])
    const z = chamber.petition('beta', 'z')
    chamber.vote('beta', 'gamma')
    chamber.settleAll()
    expect(chamber.answered.get(z)).toBeGreaterThan(before)
    expect(chamber.core('beta').presidingBallot).toEqual(ballot)
    expect(old).not.toEqual(ballot)
    chamber.watcher.checkConditions()
  },
)

const [ALPHA, BETA, GAMMA] = [nameOf('alpha'), nameOf('beta'), nameOf('gamma')]
const seat = (name: Name, digit: string, incarnation = 1): Seat => ({
  name,
  incarnation,
  birth: birthOf(digit.repeat(16)),
  weight: 1,
})
const OURS = seat(ALPHA, 'a')
const THEIRS = seat(ALPHA, 'b', 2)
const OTHERS = [seat(BETA, '1'), seat(GAMMA, '2')]
const FOUNDING: Founding = {
  parliament: '0'.repeat(32),
  roll: [OURS, ...OTHERS],
  alpha: 4,
  law: { name: 'x', version: 1 },
  format: 1,
}
/** Gives alpha's seat to another ledger from decree 5 on. */
const CHANGE = new Uint8Array([7])

/** The LastVotes of beta and gamma. gamma has voted for the change in a ballot that nobody finished. */
function answerOf(message: Message): Message | null {
  switch (message.type) {
    case 'Ask':
      return { type: 'AskAnswer', round: message.round, role: 'legislator', hears: null, promised: null, heldTo: 0 }
    case 'NextBallot': {
      const { ballot, after } = message
      const votes = [{ ballot: { round: 1, by: { name: GAMMA, incarnation: 1 } }, from: 1, decrees: [CHANGE] }]
      return { type: 'LastVote', ballot, after, passedTo: 0, from: after + 1, to: null, votes, passed: [] }
    }
    case 'BeginBallot': {
      const { ballot, from, decrees } = message
      return { type: 'Voted', ballot, from, to: from + decrees.length - 1 }
    }
    case 'Beat': {
      const { ballot, beat, upTo } = message
      return {
        type: 'BeatAnswer',
        ballot,
        beat,
        stalled: false,
        heldTo: upTo,
        full: 0,
        answers: true,
        hasRoom: true,
        lawBehind: 0,
        batch: 0,
      }
    }
    default:
      return null
  }
}

test('a president that passes a change which gives its seat to another ledger resigns once that is in force', () => {
  const { weight: _, ...me } = OURS
  const rolls = [{ from: 1, seats: FOUNDING.roll }]
  const core = new LegislatorCore({
    me,
    founding: FOUNDING,
    durableState: emptyDurableState(),
    batch: 0,
    lawAt: 0,
    rolls,
    encodeReadmission: () => new Uint8Array([9]),
    now: 0,
  })
  const coming: Event[] = []
  const notices: string[] = []
  let batch = 0
  let lawAt = 0
  const step = (event: Event, now: number): void => {
    const { writes, afterSync, now: atOnce, passed, notices: told } = core.step(event, now)
    for (const notice of told) notices.push(notice.event === 'resigned' ? notice.why : notice.event)
    if (writes.length + afterSync.length > 0) {
      batch += 1
      coming.push({ type: 'Synced', position: core.position, batch })
    }
    for (const { to, message } of [...afterSync, ...atOnce]) {
      const from = OTHERS.find(({ name }) => name === to) ?? me
      const said = from === me ? message : answerOf(message)
      if (said !== null) coming.push({ type: 'Received', from, message: said })
    }
    const upTo = passed.at(-1)?.number
    if (upTo === undefined) return
    coming.push({ type: 'Applied', upTo, rolls: lawAt === 0 ? [{ from: 5, seats: [THEIRS, ...OTHERS] }] : [] })
    lawAt = upTo
  }
  for (let now = 0; now < 5_000; now += 25) {
    step({ type: 'Tick', chance: 0.5, lateMs: 0, stalledMs: 0 }, now)
    for (let event = coming.shift(); event !== undefined; event = coming.shift()) step(event, now)
  }
  expect(lawAt).toBeGreaterThanOrEqual(4)
  expect(core.learnerReason).toBe('another ledger has its seat')
  expect(notices).toContain('presides')
  expect(notices.slice(-2)).toEqual(['another ledger has its seat', 'in doubt'])
  expect(core.presides).toBe(false)
})

test('a ledger with a seat is in no doubt while its own law has not reached the decree that gave it the seat', () => {
  const { weight: _, ...me } = THEIRS
  const core = new LegislatorCore({
    me,
    founding: FOUNDING,
    durableState: { ...emptyDurableState(), incarnation: 2 },
    batch: 0,
    lawAt: 0,
    rolls: [{ from: 1, seats: FOUNDING.roll }],
    encodeReadmission: () => new Uint8Array([9]),
    now: 0,
  })
  const tick = { type: 'Tick', chance: 0.5, lateMs: 0, stalledMs: 0 } as const
  expect(core.step(tick, 25).notices).toEqual([])
  expect(core.learnerReason).toBe('its law is behind the decree that gave it its seat')
  core.step({ type: 'Applied', upTo: 1, rolls: [{ from: 5, seats: [THEIRS, ...OTHERS] }] }, 50)
  expect(core.step(tick, 75).notices).toEqual([])
  expect(core.learnerReason).toBeNull()
})

test('a ledger that lost its seat before it noted that it had one is in doubt', () => {
  const core = new LegislatorCore({
    me: { name: ALPHA, incarnation: 3, birth: OURS.birth },
    founding: { ...FOUNDING, roll: [seat(ALPHA, 'c'), ...OTHERS] },
    durableState: emptyDurableState(),
    batch: 0,
    lawAt: 9,
    rolls: [{ from: 9, seats: [THEIRS, ...OTHERS] }],
    wasSeatedByLaw: true,
    encodeReadmission: () => new Uint8Array([9]),
    now: 0,
  })
  expect([core.learnerReason, core.wantsSeat]).toEqual(['another ledger has its seat', false])
  const { notices } = core.step({ type: 'Tick', chance: 0.5, lateMs: 0, stalledMs: 0 }, 25)
  expect(notices).toContainEqual({ event: 'in doubt', why: 'another ledger has its seat' })
})

describe('a ballot that was raised above a higher promise left over from isolation', () => {
  test('it carries on with the petitions that were under way', () => {
    const chamber = new CoreParliament()
    chamber.quietly(() => {
      chamber.install('alpha', ['beta'])
      chamber.petition('alpha', 'x')
      chamber.settle('alpha')
      chamber.wait(10)
    })
    const stray = { round: 9, by: chamber.priestOf('gamma') }
    const transcript = chamber.transcriptOf(() => {
      const refused = { type: 'Refused', of: 'BeginBallot', promised: stray, hears: false } as const
      chamber.forge('gamma', 'alpha', { ...refused, ballot: { round: 1, by: chamber.priestOf('alpha') } })
      chamber.deliver('gamma', 'alpha', 'Refused')
      chamber.quietly(() => chamber.settle('alpha'))
      chamber.deliver('alpha', 'beta', 'NextBallot')
      chamber.quietly(() => chamber.settle('beta'))
      chamber.deliver('beta', 'alpha', 'LastVote')
      chamber.quietly(() => chamber.vote('alpha', 'beta'))
    })
    expect(transcript).toMatchInlineSnapshot(`
alpha receives from gamma: Refused BeginBallot 1:alpha: promised 9:gamma
  alpha was refused in ballot 1:alpha by gamma, which had promised the higher ballot 9:gamma
  alpha stands for president in ballot 10:alpha
  alpha writes: lastTried 10:alpha
  alpha sends after its sync to itself beta gamma: NextBallot 10:alpha, after 1
beta receives from alpha: NextBallot 10:alpha, after 1
  beta writes: nextBal 10:alpha
  beta sends after its sync to alpha: LastVote 10:alpha, for 2 on; passed up to 0; no vote
alpha receives from beta: LastVote 10:alpha, for 2 on; passed up to 0; no vote
  alpha is president in ballot 10:alpha
  x is proposed as decree 2
  alpha writes: begun 10:alpha from 2 by the LastVotes of alpha beta
  alpha writes: vote in 10:alpha for 2 x
  alpha sends to beta gamma: BeginBallot 10:alpha: 2 x; quorum alpha beta; passed up to 1
  alpha sends to beta gamma: Beat 2 of 10:alpha; passed up to 1
  alpha sends after its sync to itself: Voted 10:alpha: 2
`)
    expect(chamber.answered.get(1)).toBe(2)
  })

  /** alpha presides in 1:alpha with x under way as 2; gamma presided meanwhile, and voted for y as 2 in 2:gamma. */
  function xUnderWay(): CoreParliament {
    const chamber = new CoreParliament({ priests: 5 })
    chamber.quietly(() => {
      chamber.preside('alpha', ['beta', 'delta'])
      chamber.vote('alpha', 'beta', 'gamma')
      chamber.petition('alpha', 'x')
      chamber.settle('alpha')
      chamber.wait(50)
      chamber.tick('alpha')
      for (const name of ['beta', 'delta']) chamber.deliver('alpha', name, 'Beat', { nth: 1 })
      chamber.drop('alpha', null)
      chamber.preside('gamma', ['delta', 'epsilon'])
      chamber.vote('gamma', 'delta', 'epsilon')
      chamber.petition('gamma', 'y')
      chamber.settle('gamma')
    })
    return chamber
  }

  /** alpha, whose earlier beats a majority answers late, goes above the ballot of gamma. */
  function raise(chamber: CoreParliament): void {
    for (const name of ['beta', 'delta']) chamber.deliver(name, 'alpha', 'BeatAnswer')
    const refused = { type: 'Refused', of: 'BeginBallot', hears: false } as const
    const promised = { round: 2, by: chamber.priestOf('gamma') }
    chamber.forge('delta', 'alpha', { ...refused, promised, ballot: { round: 1, by: chamber.priestOf('alpha') } })
    chamber.deliver('delta', 'alpha', 'Refused')
    chamber.settle('alpha')
  }

  test('a petition is abandoned if the new ballot is bound to another decree', () => {
    const chamber = xUnderWay()
    const transcript = chamber.transcriptOf(() => {
      chamber.quietly(() => {
        raise(chamber)
        for (const name of ['beta', 'gamma']) {
          chamber.deliver('alpha', name, 'NextBallot')
          chamber.settle(name)
        }
      })
      for (const name of ['beta', 'gamma']) chamber.deliver(name, 'alpha', 'LastVote')
      chamber.quietly(() => chamber.vote('alpha', 'beta', 'gamma'))
    })
    expect(transcript).toMatchInlineSnapshot(`
alpha receives from beta: LastVote 3:alpha, for 2 on; passed up to 1; no vote
alpha receives from gamma: LastVote 3:alpha, for 2 on; passed up to 1; voted in 2:gamma for 2 y
  alpha is president in ballot 3:alpha
  alpha writes: begun 3:alpha from 2 by the LastVotes of alpha beta gamma
  alpha writes: vote in 3:alpha for 2 y
  alpha sends to beta gamma delta epsilon: BeginBallot 3:alpha: 2 y; quorum alpha beta gamma; passed up to 1
  alpha sends to beta gamma delta epsilon: Beat 3 of 3:alpha; passed up to 1
  alpha sends after its sync to itself: Voted 3:alpha: 2
  x is abandoned
`)
    expect(chamber.law('alpha')).toEqual(['olive-day', 'y'])
  })

  test('a petition is abandoned before another decree is learnt as its number', () => {
    const chamber = xUnderWay()
    const transcript = chamber.transcriptOf(() => {
      chamber.quietly(() => {
        chamber.vote('gamma', 'delta', 'epsilon')
        chamber.wait(50)
        chamber.tick('gamma')
        chamber.deliver('gamma', 'alpha', 'Beat', { nth: 1 })
        raise(chamber)
        chamber.deliver('alpha', 'gamma', 'PageWanted')
        chamber.settle('gamma')
      })
      chamber.deliver('gamma', 'alpha', 'Page')
      chamber.sync('alpha')
    })
    expect(transcript).toMatchInlineSnapshot(`
alpha receives from gamma: Page: 2 y; passed up to 2
  alpha writes: learnt 2 y
  alpha writes: passed up to 2
  x is abandoned
alpha syncs
  alpha has caught up: it has all decrees up to 2
  alpha carries out 2 y
`)
  })
})

/** When alpha sends beats within this time, in ms, while the others answer. */
function beats(chamber: CoreParliament, ms: number): number[] {
  const at: number[] = []
  for (const end = chamber.now + ms; chamber.now < end;) {
    chamber.wait(10)
    for (const name of chamber.names) chamber.tick(name)
    if (chamber.letters('alpha', 'beta', 'Beat').length > 0) at.push(chamber.now)
    chamber.settleAll()
  }
  return at
}

const gaps = (at: readonly number[]) => at.slice(1).map((ms, i) => ms - (at[i] ?? 0))

describe('a quiet parliament', () => {
  test('after an election time without decrees there is a beat every 150 ms, and nobody else stands', () => {
    const chamber = new CoreParliament({ silent: true })
    chamber.preside('alpha', ['beta', 'gamma'])
    chamber.settleAll()
    expect(gaps(beats(chamber, 500)).every((gap) => gap === 50)).toBe(true)
    beats(chamber, 400)
    expect(gaps(beats(chamber, 3_000)).every((gap) => gap === 150)).toBe(true)
    expect(chamber.presidents()).toEqual(['alpha'])
    expect(chamber.core('gamma').presidentName).toBe('alpha')
  })

  test('with the first petition there is a beat every 50 ms again', () => {
    const chamber = new CoreParliament({ silent: true })
    chamber.preside('alpha', ['beta', 'gamma'])
    chamber.settleAll()
    beats(chamber, 1_000)
    chamber.petition('alpha', 'x')
    expect(gaps(beats(chamber, 400)).every((gap) => gap === 50)).toBe(true)
  })
})
