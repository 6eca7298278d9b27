import type { PriestStatus } from '@paxon/citizen'
import { nameOf } from '@paxon/synod'
import { CLOSE } from '@paxon/wire'
import { legislator } from '../../../testing/wire/status.ts'
import { type Facts, isOutdated } from '../src/live/facts.ts'
import { changesText } from '../src/live/follower.ts'
import { PageHistory } from '../src/live/history.ts'
import { LetterReplay, STEP_MS } from '../src/live/letter-replay.ts'
import {
  isMissedByAll,
  type LivePriest,
  liveScene,
  pauseOf,
  presidentOf,
  wholeParliament,
} from '../src/live/live-scene.ts'
import { rollOf, stateOf, toneOf } from '../src/live/priest-rows.ts'
import { ReachAdvice } from '../src/live/reach-advice.ts'
import { shortened, shortNumber } from '../src/scene/labels.ts'

const KNOWN = { url: 'ws://127.0.0.1:4701', president: 'beta', ballot: [3, 'beta'], passed: 7, applied: 7 }
const STATUS = legislator('alpha', KNOWN as Partial<PriestStatus>)

const priest = (name: string, status: Partial<PriestStatus> = {}, silence: string | null = null): LivePriest => ({
  name,
  status: { ...STATUS, ...status, name } as PriestStatus,
  silence,
  ledger: [],
})

test('the president is the priest that says so of itself and answers', () => {
  const scene = liveScene([priest('alpha'), priest('beta'), priest('gamma')])
  expect(scene.priests.map(({ role }) => role)).toEqual(['none', 'presides', 'none'])
  const dead = [priest('alpha'), priest('beta', {}, 'no answer'), priest('gamma')]
  expect(presidentOf(dead)).toBeNull()
  expect(liveScene(dead).priests.map(({ isPresent }) => isPresent)).toEqual([true, false, true])
})

test('of two that think they preside, the one with the higher ballot is named', () => {
  const old = priest('beta')
  const next = priest('gamma', { president: 'gamma', ballot: [4, 'gamma'] })
  expect(presidentOf([old, next])?.name).toBe('gamma')
})

test('of older priests the picture says only whom they follow and what they hold', () => {
  const { tally, priests } = liveScene([priest('alpha', { passed: 9 }), priest('beta'), priest('gamma', { passed: 2 })])
  expect(tally).toEqual({ title: 'decree 7', note: 'held by', counted: ['alpha', 'beta'] })
  expect(priests[0]).toMatchObject({ promised: null, follows: 'beta' })
})

test('the voters of a decree are those that the president names, whoever holds it', () => {
  expect(liveScene(presiding(3, 7)).tally).toEqual({ title: 'decree 7', note: 'passed by', counted: ['beta', 'gamma'] })
})

test('a priest that hears no president keeps its promise, and gets no green tick', () => {
  const left = priest('alpha', { ...hearing('alpha'), ...LEADERLESS, promised: [3, 'beta'] })
  expect(liveScene([left, killed('beta'), killed('gamma')]).priests[0]?.promised).toMatchObject({ round: 3 })
  expect([left, priest('alpha')].map((one) => toneOf(one, false))).toEqual(['warn', 'good'])
})

test('priests without a seat are drawn, and count for no majority', () => {
  const seatsOf = (...names: string[]) => names.map((name) => ({ name: nameOf(name), present: true }))
  const removed = ['alpha', 'gamma'].map((name) =>
    priest(name, { passed: 2, applied: 2, seats: seatsOf('alpha', 'gamma') }, 'gone'),
  )
  const scene = liveScene([...removed, priest('beta', { seats: seatsOf('beta') }), priest('delta')])
  expect(scene.priests).toHaveLength(4)
  expect(scene.tally?.counted).toEqual(['beta'])
})

test('a priest that has lost its ledger once has the name that logs give it', () => {
  const again = priest('beta', { incarnation: 2, president: 'beta', ballot: [5, 'beta.2'] })
  expect(liveScene([again]).priests[0]).toMatchObject({ name: 'beta.2', role: 'presides' })
})

test('nothing is known of a priest that never answered', () => {
  const scene = liveScene([{ name: 'alpha', status: null, silence: null, ledger: [] }])
  expect(scene.priests[0]).toMatchObject({ name: 'alpha', isPresent: false, promised: null })
  expect(scene.tally).toBeNull()
})

test('a decree’s text stays short, however much it has changed', () => {
  const change = (key: string, value: string | null) => ({ key, value, version: 1 })
  expect(changesText([change('a', 'b'), change('c', null)])).toBe('a = b, c deleted')
  expect(changesText([change('a', 'x'.repeat(1e6))]).length).toBeLessThanOrEqual(160)
  expect(changesText(Array.from({ length: 1_000 }, () => change('key', 'value'))).length).toBeLessThanOrEqual(160)
})

/** The roll of alpha, beta and gamma, as a priest sees it that hears these. */
const hearing = (...heard: string[]) => ({
  seats: ['alpha', 'beta', 'gamma'].map((name) => ({ name: nameOf(name), present: heard.includes(name) })),
})
const ALL = hearing('alpha', 'beta', 'gamma')
const LEADERLESS = { president: null, ballot: null }
const CUT_OFF = `closed (${CLOSE.ABSENT})`
const killed = (name: string): LivePriest => ({ ...priest(name, ALL, 'refused'), trouble: 'killed' })
const healthy = (status: Partial<PriestStatus> = {}) =>
  ['alpha', 'beta', 'gamma'].map((name) => priest(name, { ...ALL, ...status }))

describe('the majority', () => {
  test('is not lost because the page alone cannot reach two priests', () => {
    expect(pauseOf([priest('alpha', ALL), priest('beta', ALL, 'silent'), priest('gamma', ALL, 'silent')])).toBeNull()
  })

  test('is lost where all answer the page and none hears another', () => {
    const alone = ['alpha', 'beta', 'gamma'].map((name) => priest(name, { ...hearing(name), ...LEADERLESS }))
    expect(pauseOf(alone)).toBe('no majority')
  })

  test('stays lost while the last answer of a priest that has gone still names another', () => {
    const left = priest('alpha', { ...hearing('alpha'), ...LEADERLESS })
    expect(pauseOf([left, killed('beta'), priest('gamma', hearing('alpha', 'gamma'))])).toBe('no majority')
  })

  test('is judged by the president, since followers do not miss each other', () => {
    expect(pauseOf([priest('alpha', ALL), priest('beta', hearing('beta')), killed('gamma')])).toBe('no majority')
  })

  test('is not lost while the last answer of a dead president counts, and the others elect', () => {
    const left = { ...hearing('alpha', 'gamma'), ...LEADERLESS }
    expect(pauseOf([priest('alpha', left), priest('beta', ALL), priest('gamma', left)])).toBe('election')
  })

  test('is lost where all were killed, but not before anybody was asked', () => {
    expect(pauseOf(['alpha', 'beta', 'gamma'].map(killed))).toBe('no majority')
    expect(pauseOf([{ name: 'alpha', status: null, silence: null, ledger: [] }])).toBeNull()
  })
})

test('in an election nobody is drawn as standing, since no status tells who does', () => {
  const during = liveScene([priest('alpha', ALL), killed('beta'), priest('gamma', ALL)])
  expect([during.pause, ...during.priests.map(({ role }) => role)]).toEqual(['election', 'none', 'none', 'none'])
})

/** Beta presides on alpha's promise. */
function presiding(round: number, decree: number, voters = ['beta', 'gamma'], silence: string | null = null) {
  const all = { ...ALL, ballot: [round, 'beta'], promised: [round, 'beta'] } satisfies Partial<PriestStatus>
  const own = { ...all, quorum: ['alpha', 'beta'], lastPassed: { decree, voters } }
  return wholeParliament([priest('alpha', all), priest('beta', own, silence), priest('gamma', all)])
}

test('the ledger of a priest that does not answer is marked as last seen', () => {
  const ledger = [{ number: 7, decree: 'put a b', ballot: null, hasPassed: true }]
  const priests = [{ ...priest('alpha', ALL), ledger }, { ...killed('beta'), ledger }, killed('gamma')]
  expect(liveScene(priests).priests.map(({ isLastSeen }) => isLastSeen)).toEqual([false, true, false])
})

test('a priest counts as missed only on the word of one that answers', () => {
  expect(isMissedByAll('gamma', [priest('alpha', hearing('alpha', 'beta')), killed('gamma')])).toBe(true)
  expect(isMissedByAll('gamma', [killed('alpha'), killed('gamma')])).toBe(false)
})

const addressesOf = (...names: string[]) => names.map((name) => ({ name, url: `ws://${name}:4701` }))
const FACTS: Facts = { priests: addressesOf('alpha', 'beta', 'gamma'), hasSecret: false, changes: [] }

describe('whether the page loads again', () => {
  const oneDead = [priest('alpha', ALL), priest('beta', ALL), killed('gamma')]
  const twoSeats = { seats: ALL.seats.slice(0, 2), applied: 9 }
  const without = (gamma: LivePriest) => [priest('alpha', twoSeats), priest('beta', twoSeats), gamma]
  const two = { priests: addressesOf('alpha', 'beta') }

  test.each<[string, Partial<Facts>, LivePriest[], boolean]>([
    ['a god that knows nobody yet', { priests: [] }, oneDead, false],
    ['a god that has not met a dead priest', two, oneDead, false],
    ['a god that has not met a learner yet', two, without(priest('gamma')), false],
    ['a new god while the secret is asked for', { priests: [] }, [], false],
    ['a priest that has left the roll', two, without(killed('gamma')), true],
    ['a new priest', { priests: addressesOf('delta') }, oneDead, true],
    ['a new address', { priests: [{ name: 'gamma', url: 'ws://gamma:4702' }] }, oneDead, true],
    ['another parliament', { parliament: 'other' }, oneDead, true],
    ['a new need of a secret', { hasSecret: true }, oneDead, true],
  ])('for %s', (_, told, priests, isDue) => {
    expect(isOutdated(FACTS, { ...FACTS, ...told }, priests)).toBe(isDue)
  })
})

describe('advice on a priest that the page cannot reach', () => {
  const stranger: LivePriest = { name: 'gamma', status: null, silence: 'no connection', ledger: [] }
  const beside = (gamma: LivePriest, heard = ALL) =>
    wholeParliament([priest('alpha', ALL), priest('beta', heard), gamma])
  const after = (ms: number, priests: LivePriest[]) => {
    const advice = new ReachAdvice(FACTS, 'http://god:4700')
    advice.on(priests, 0)
    return advice.on(priests, ms)
  }

  test('comes only when others have heard it for some seconds', () => {
    expect(after(5_000, beside(stranger))).toBeNull()
    expect(after(60_000, beside(stranger, hearing('alpha', 'beta')))).toBeNull()
    expect(after(6_000, beside(stranger))).toMatchObject({
      cure: expect.stringContaining('gamma with --allow-origin http://god:4700'),
      links: ['http://gamma:4701/live'],
    })
  })

  test('waits anew after the priest was absent', () => {
    const advice = new ReachAdvice(FACTS, 'http://god:4700')
    advice.on(beside(stranger), 0)
    advice.on(beside(stranger, hearing('alpha', 'beta')), 1_000)
    expect(advice.on(beside(stranger), 60_000)).toBeNull()
  })

  test('does not blame the origin if the priest has admitted the page before', () => {
    const { cure } = after(6_000, beside(priest('gamma', ALL, 'no connection'))) ?? {}
    expect([cure?.includes('firewall'), cure?.includes('--allow-origin')]).toEqual([true, false])
  })
})

describe('the replay', () => {
  /** What is drawn at each of these looks, which are `ms` apart. */
  function drawn(ms: number, ...looks: LivePriest[][]) {
    const replay = new LetterReplay()
    return looks.map((priests, index) => {
      const step = replay.advance(index * ms, priests)
      return step && `${step.tally.title}: ${step.letters.map(({ kind, from, to }) => `${kind} ${from}>${to}`)}`
    })
  }

  test('has the letters of the quorum and then those of the voters, once, and no others', () => {
    expect(drawn(STEP_MS, presiding(3, 7), ...Array(6).fill(presiding(4, 8)))).toEqual([
      null,
      'ballot 4:beta: NextBallot beta>alpha',
      'ballot 4:beta: LastVote alpha>beta',
      'decree 8: BeginBallot beta>gamma',
      'decree 8: Voted gamma>beta',
      null,
      null,
    ])
  })

  test('does not call a decree proposed, since the ledgers beside it already have that decree', () => {
    const replay = new LetterReplay()
    replay.advance(0, presiding(3, 7))
    expect(replay.advance(1, presiding(3, 8))?.tally).toMatchObject({ title: 'decree 8', note: 'replay' })
  })

  test('keeps its pace under load, and goes on with the latest decree', () => {
    expect(drawn(STEP_MS / 2, ...[1, 100, 200, 300, 400, 500].map((decree) => presiding(3, decree)))).toEqual([
      null,
      ...Array(2).fill('decree 100: BeginBallot beta>gamma'),
      ...Array(2).fill('decree 100: Voted gamma>beta'),
      'decree 500: BeginBallot beta>gamma',
    ])
  })

  test.each([
    ['gives way to an election', presiding(4, 9), 'ballot 4:beta: NextBallot beta>alpha'],
    ['ends with its president', [priest('alpha', ALL), killed('beta'), priest('gamma', ALL)], null],
    ['has no letters of an older president', healthy({ ballot: [4, 'beta'] }), null],
    ['does not trust the last status of a president that is out of sight', presiding(4, 9, undefined, 'silent'), null],
  ])('%s', (_, next, expected) => {
    expect(drawn(1, presiding(3, 7), presiding(3, 8), next).at(-1)).toBe(expected)
  })

  test('gives the letter of one ledger to no other ledger of that name', () => {
    expect(drawn(1, presiding(3, 7), presiding(3, 8, ['beta', 'gamma.2']))).toEqual([null, 'decree 8: '])
  })
})

test.each([
  ['put a', 'put a'],
  ['put a 12345', 'put…'],
  ['1234567', '1234…'],
  ['🐐🐐🐐', '🐐🐐…'],
])('the decree %s is shortened to fit one line of a ledger', (text, line) => {
  expect(shortened(text, ({ length }) => length <= 5)).toBe(line)
})

test('what god says of a process counts only while its priest is silent', () => {
  const back = { ...priest('delta'), trouble: 'frozen' } as const
  const scene = liveScene([priest('alpha', {}, CUT_OFF), killed('beta'), priest('gamma', {}, 'silent'), back])
  expect(scene.priests.map(({ absence }) => absence)).toEqual(['cut off', 'killed', 'no answer', null])
  expect(scene.cuts).toEqual([['alpha']])
})

test('the table has a word for each priest, and marks the president', () => {
  expect([...healthy(), killed('delta')].map(stateOf)).toEqual(['follower', 'presides', 'follower', 'killed'])
})

describe('the history', () => {
  test('does not lose the majority again while priests come back', () => {
    const history = new PageHistory()
    const hears = (name: string, ...others: string[]) => priest(name, { ...hearing(name, ...others), ...LEADERLESS })
    const moments = [
      [hears('alpha'), killed('beta'), killed('gamma')],
      [hears('alpha', 'beta'), killed('beta'), killed('gamma')],
      [hears('alpha', 'beta'), hears('beta'), killed('gamma')],
      healthy(),
    ]
    for (const [at, priests] of moments.entries()) history.add(at, priests)
    expect(history.happenings.filter(({ text }) => text.includes('majority')).map(({ at }) => at)).toEqual([3, 0])
  })

  test('says when the page was hidden or asleep, and so may have missed something', () => {
    const history = new PageHistory()
    for (const [at, wallMs] of [0, 9_000, 69_000].entries()) history.add(at, healthy(), wallMs)
    expect(history.happenings.filter(({ kind }) => kind === 'unseen')).toMatchObject([
      { at: 2, text: expect.stringMatching(/asleep for (60 s|1 min).*may be missing/) },
    ])
  })

  test('has each thing that happens once', () => {
    const history = new PageHistory()
    const next = { president: 'gamma', ballot: [4, 'gamma'] } satisfies Partial<PriestStatus>
    const electing = [priest('alpha', ALL), killed('beta'), priest('gamma', ALL)]
    const alone = [priest('alpha', { ...hearing('alpha'), ...LEADERLESS }), killed('beta'), killed('gamma')]
    const moments = [healthy(), healthy(), electing, electing, alone, healthy(next), healthy(next)]
    for (const [at, priests] of moments.entries()) history.add(at, priests)
    expect(history.happenings.map(({ at, kind }) => `${at} ${kind}`).reverse()).toEqual([
      ...['0 election', '2 absence', '2 election', '4 absence', '4 lost'],
      ...['5 return', '5 return', '5 return', '5 election'],
    ])
  })

  test('tells what was so already from what it saw happen', () => {
    const history = new PageHistory()
    history.add(0, [priest('alpha', ALL), priest('beta', ALL), killed('gamma')])
    history.add(1, healthy())
    expect(history.happenings).toMatchObject([
      { kind: 'return', isInitial: false },
      { kind: 'election', isInitial: true },
      { kind: 'absence', isInitial: true },
    ])
  })

  test('has the death of a president before its successor, whom the page hears of first', () => {
    const history = new PageHistory()
    const next = { ...ALL, president: 'gamma', ballot: [4, 'gamma'] } satisfies Partial<PriestStatus>
    const around = (beta: LivePriest) => [priest('alpha', next), beta, priest('gamma', next)]
    history.add(0, healthy())
    history.add(600, around(priest('beta', ALL)))
    history.add(1_300, around({ ...killed('beta'), askedAt: 250 }))
    expect(history.happenings.map(({ text }) => text).reverse()).toEqual([
      'Beta presides in ballot 3:beta.',
      'Beta is absent: killed.',
      'Gamma presides in ballot 4:gamma.',
    ])
  })

  test('is completed by what the priests tell of the time before it, which replaces what it has only found so', () => {
    const history = new PageHistory()
    history.add(9_000, healthy())
    const told = (at: number, text: string) =>
      ({ at, kind: 'election', subject: 'president', text, isInitial: false }) as const
    expect(history.completedBy([told(9_500, 'later')])).toMatchObject([{ kind: 'election', isInitial: true }])
    expect(history.completedBy([told(9_500, 'later'), told(5_000, 'earlier')])).toEqual([told(5_000, 'earlier')])
  })
})

test('the roll tells seats from learners, and what a change waits for', () => {
  const seats = ['alpha', 'beta'].map((name) => ({ name, since: 1 }))
  const told = { decree: 9, president: 'beta', seats, leaving: ['zeta'], learners: ['delta', 'epsilon'], unready: [] }
  const { rows, change } = rollOf({ ...told, wanted: ['alpha', 'delta'], waitsFor: 'delta lags' }, healthy())
  expect(Object.fromEntries(rows.map(({ name, place }) => [name, place]))).toEqual({
    alpha: 'legislator',
    beta: 'legislator, to be removed',
    gamma: 'no vote',
    delta: 'to become a legislator',
    epsilon: 'learner',
    zeta: 'leaving',
  })
  expect(change).toContain('delta lags')
  expect(rollOf(null, healthy())).toMatchObject({ change: null, rows: Array(3).fill({ place: 'legislator' }) })
})

describe('the whole parliament', () => {
  const unreached = (name: string): LivePriest => ({ name, status: null, silence: 'no connection', ledger: [] })
  const absences = (...asked: LivePriest[]) => liveScene(wholeParliament(asked)).priests.map(({ absence }) => absence)

  test('has its president and its decrees where the browser reaches only one follower', () => {
    const priests = wholeParliament([priest('alpha', ALL), unreached('beta'), unreached('gamma')])
    const scene = liveScene(priests)
    expect(scene.priests.map(({ isPresent }) => isPresent)).toEqual([true, true, true])
    expect([scene.pause, scene.tally?.title]).toEqual([null, 'decree 7'])
    const history = new PageHistory()
    history.add(0, priests)
    expect(history.happenings.map(({ text }) => text)).toEqual(['Beta presides in ballot 3:beta.'])
  })

  test('tells a priest that the others hear from one that they miss, and from one that nobody can judge', () => {
    const others = [unreached('beta'), unreached('gamma')]
    expect(absences(priest('alpha', hearing('alpha', 'beta')), ...others)).toEqual([null, 'out of sight', 'absent'])
    expect(absences(priest('alpha', ALL, 'silent'), ...others)).toEqual(Array(3).fill('no answer'))
  })

  test('believes the president and god more than a follower', () => {
    const [follower, president] = [priest('alpha', ALL), priest('beta', hearing('alpha', 'beta'))]
    expect(absences(follower, president, unreached('gamma'))).toEqual([null, null, 'absent'])
    expect(absences(follower, killed('beta'), priest('gamma', ALL))).toEqual([null, 'killed', null])
  })

  test('has a seat whose address is unknown, as after a restore', () => {
    const two = hearing('alpha', 'beta')
    expect(absences(priest('alpha', two), priest('beta', two))).toEqual([null, null, 'absent'])
  })

  test('sits in the order of the Greek alphabet', () => {
    const names = ['alpha', 'beta', 'gamma', 'delta', 'epsilon', 'a2', 'a10']
    expect(wholeParliament([...names].sort().map(unreached)).map(({ name }) => name)).toEqual(names)
  })
})

test('only the end of a long decree number is shown', () => {
  expect([52, 99_999_999, 1_798_416_000_000_052].map(shortNumber)).toEqual(['52', '99999999', '…00052'])
})
