import { OLIVE_DAY } from '@paxon/synod'
import { decodePeerFrame, encodePeerFrame } from '@paxon/wire'
import { TICK_MS } from '../src/index.ts'
import { ALPHA, BALLOT, BETA, Bench } from './loop-bench.ts'

test('a promise and a vote leave only after their sync, in the order in which they were made', () => {
  const bench = new Bench()
  bench.hear({ type: 'NextBallot', ballot: BALLOT, after: 0 })
  bench.iteration()
  expect(bench.taken()).toEqual(['step NextBallot', 'flush', 'iteration ended'])
  bench.hear({
    type: 'BeginBallot',
    ballot: BALLOT,
    quorum: [ALPHA, BETA],
    upTo: 0,
    from: 1,
    decrees: [new Uint8Array(3)],
  })
  bench.iteration()
  expect(bench.taken().filter((line) => line.includes(' to '))).toEqual([])
  bench.sync()
  bench.iteration()
  expect(bench.taken()).toEqual(['step Synced', 'LastVote to beta', 'flush', 'iteration ended'])
  bench.sync()
  bench.iteration()
  expect(bench.taken()).toEqual(['step Synced', 'Voted to beta', 'flush', 'iteration ended'])
})

test('a message that needs no new sync does not overtake one that the last sync has released', () => {
  const bench = new Bench()
  bench.hear({ type: 'NextBallot', ballot: BALLOT, after: 0 })
  bench.iteration()
  bench.sync()
  bench.hear({ type: 'NextBallot', ballot: BALLOT, after: 3 })
  bench.iteration()
  expect(bench.said.filter(({ type }) => type === 'LastVote')).toMatchObject([
    { type: 'LastVote', after: 0 },
    { type: 'LastVote', after: 3 },
  ])
})

test('asking for an iteration within an iteration does not cause another one', () => {
  const bench = new Bench()
  bench.onIterationEnds = () => bench.loop.schedule()
  bench.loop.schedule()
  bench.iteration()
  expect(bench.iterations).toEqual([])
  bench.loop.schedule()
  expect(bench.iterations).toHaveLength(1)
})

test('a message waits for the sync of its own batch, not for an earlier one', () => {
  const bench = new Bench()
  bench.loop.write([{ type: 'Addresses', addresses: new Map() }])
  bench.iteration()
  bench.hear({ type: 'NextBallot', ballot: BALLOT, after: 0 })
  bench.iteration()
  bench.taken()
  bench.sync()
  bench.iteration()
  expect(bench.taken()).not.toContain('LastVote to beta')
  bench.sync()
  bench.iteration()
  expect(bench.taken()).toContain('LastVote to beta')
})

test('a decree is applied once, after it has passed and this ledger holds it', () => {
  const bench = new Bench()
  bench.hear({
    type: 'BeginBallot',
    ballot: BALLOT,
    quorum: [ALPHA, BETA],
    upTo: 0,
    from: 1,
    decrees: [new Uint8Array(3)],
  })
  bench.hear({ type: 'Success', ballot: BALLOT, upTo: 1 })
  bench.iteration()
  expect(bench.taken()).not.toContain('ruling 1')
  bench.sync()
  bench.iteration()
  expect(bench.taken().filter((line) => line.startsWith('ruling'))).toEqual(['ruling 1'])
})

/** Alpha has voted for decree 1, and gets decree 2 in the same message that says that decree 1 has passed. */
function hearNext(bench: Bench): void {
  const begin = (from: number, upTo: number) =>
    bench.hear({ type: 'BeginBallot', ballot: BALLOT, quorum: [ALPHA, BETA], upTo, from, decrees: [new Uint8Array(3)] })
  begin(1, 0)
  bench.iteration()
  bench.sync()
  bench.iteration()
  bench.taken()
  begin(2, 1)
}

test('the next decree is on its way to the disk before the law applies the last one', () => {
  const bench = new Bench()
  hearNext(bench)
  bench.iteration()
  expect(bench.taken()).toEqual(['step BeginBallot', 'flush', 'flush', 'iteration ended'])
  bench.sync()
  bench.iteration()
  const synced = ['step Synced', 'Voted to beta', 'flush', 'ruling 1', 'step Applied', 'flush', 'iteration ended']
  expect(bench.taken()).toEqual(synced)
})

test('a sync that hangs delays the law by one iteration only', () => {
  const bench = new Bench()
  hearNext(bench)
  bench.iteration()
  bench.taken()
  bench.nowMs += TICK_MS
  bench.fire()
  bench.iteration()
  expect(bench.taken()).toContain('ruling 1')
})

test('the law of a president does not wait for a sync, because citizens wait for it', () => {
  const bench = new Bench()
  bench.preside()
  const ballot = bench.core.lastTried
  if (ballot === null) throw new Error('alpha does not preside')
  const propose = (tag: number) =>
    bench.loop.post({ type: 'Petition', petitions: [{ decree: new Uint8Array(3), tag }] })
  propose(1)
  for (let iterations = 0; iterations < 2; iterations++) {
    bench.iteration()
    bench.sync()
  }
  bench.taken()
  propose(2)
  bench.hear({ type: 'Voted', ballot, from: 2, to: 2 })
  bench.iteration()
  expect(bench.ledger.syncingSince).not.toBeNull()
  expect(bench.taken()).toContain('ruling 2')
})

test('after a pause of 5 s the late tick comes before anything that has arrived meanwhile', () => {
  const bench = new Bench()
  bench.hear({ type: 'NextBallot', ballot: BALLOT, after: 0 })
  bench.nowMs += 5_000
  bench.hear({ type: 'Success', ballot: BALLOT, upTo: 0 })
  bench.iteration()
  const events = bench.taken().filter((line) => /^(tick|step)/.test(line))
  expect(events).toEqual([`tick late ${5_000 - TICK_MS}`, 'step NextBallot', 'step Success'])
})

test('a pause within a tick makes the next one late', () => {
  const bench = new Bench()
  bench.onTick = () => {
    bench.onTick = () => {}
    bench.nowMs += 2_000
  }
  bench.tick()
  bench.iteration()
  expect(bench.taken()).toContain('tick late 1800')
})

test('several timers that fire together after a pause make one late tick, and the next tick is in time', () => {
  const bench = new Bench()
  bench.nowMs += 5_000
  bench.hear({ type: 'Success', ballot: BALLOT, upTo: 0 })
  bench.fire()
  bench.fire()
  bench.iteration()
  bench.nowMs += TICK_MS
  bench.fire()
  expect(bench.taken().filter((line) => line.startsWith('tick'))).toEqual([
    `tick late ${5_000 - TICK_MS}`,
    'tick late 0',
  ])
})

test('without a president, ticks come every 25 ms, each with the end of an iteration', () => {
  const bench = new Bench()
  for (let ms = 0; ms < 100; ms++) {
    bench.nowMs += 1
    bench.fire()
    bench.iteration()
  }
  const trace = bench.taken()
  expect(trace.filter((line) => line === 'tick late 0')).toHaveLength(100 / TICK_MS)
  expect(trace.filter((line) => line === 'iteration ended')).toHaveLength(100 / TICK_MS)
})

test('all messages of an iteration leave in one flush', () => {
  const bench = new Bench()
  for (let i = 0; i < 5; i++) bench.hear({ type: 'Success', ballot: BALLOT, upTo: 0 })
  expect(bench.iterations).toHaveLength(1)
  bench.iteration()
  expect(bench.taken().filter((line) => line === 'flush')).toHaveLength(1)
  expect(bench.iterations).toHaveLength(0)
})

test('a petition that is given at the end of an iteration still belongs to it', () => {
  const bench = new Bench()
  bench.onIterationEnds = () => {
    bench.onIterationEnds = () => {}
    bench.loop.step({ type: 'Petition', petitions: [{ decree: new Uint8Array(1), tag: 7 }] })
  }
  bench.loop.schedule()
  bench.iteration()
  expect(bench.taken()).toEqual(['step Petition', 'failed 7 unproposed', 'flush', 'iteration ended'])
})

test('after a stop there are no more steps, messages or ticks, whatever was under way', () => {
  const bench = new Bench()
  bench.hear({ type: 'NextBallot', ballot: BALLOT, after: 0 })
  bench.iteration()
  bench.taken()
  bench.hear({ type: 'Success', ballot: BALLOT, upTo: 0 })
  bench.loop.stop()
  bench.iteration()
  bench.sync()
  bench.loop.schedule()
  bench.iteration()
  bench.nowMs += 1_000
  bench.fire()
  expect(bench.taken()).toEqual([])
  expect(bench.timers).toEqual([])
})

test('an error in an iteration or a tick is reported once, and nothing goes on after it', () => {
  for (const where of ['iteration', 'tick']) {
    const bench = new Bench()
    const fail = () => {
      throw new Error(`broken in a ${where}`)
    }
    if (where === 'iteration') bench.onIterationEnds = fail
    else bench.onTick = fail
    bench.nowMs += TICK_MS
    bench.fire()
    bench.loop.schedule()
    bench.iteration()
    expect(bench.broken.map(({ message }) => message)).toEqual([`broken in a ${where}`])
    expect(bench.taken()).not.toContain('flush')
    expect(bench.timers).toEqual([])
    bench.hear({ type: 'Success', ballot: BALLOT, upTo: 0 })
    bench.iteration()
    expect(bench.taken()).toEqual([])
  }
})

test('a follower that hears heartbeats needs no timer, and misses its president in time', () => {
  const bench = new Bench()
  /** @returns how often the timer has fired */
  const pass = (ms: number) => {
    let fired = 0
    for (const end = bench.nowMs + ms; bench.nowMs < end;) {
      bench.nowMs += 1
      fired += bench.timers.filter(({ due }) => due <= bench.nowMs).length
      bench.fire()
      bench.iteration()
    }
    return fired
  }
  for (let beat = 1; beat < 10; beat++) {
    bench.hear({ type: 'Beat', ballot: BALLOT, beat, majority: true, upTo: 0, batch: 1 })
    bench.iteration()
    expect(pass(150)).toBe(0)
  }
  expect([pass(449), bench.core.presidentName]).toEqual([2, BALLOT.by.name])
  expect([pass(1), bench.core.presidentName]).toEqual([1, null])
  expect(pass(100)).toBe(100 / TICK_MS)
  expect(bench.timers).toHaveLength(1)
})

test('the core hears at once what a rebuild has applied, before any later decree', () => {
  const bench = new Bench()
  bench.hear({ type: 'Ask', round: 1, heldTo: 0 })
  bench.loop.appliedInRebuild(1, { kind: 'olive-day' })
  expect(bench.taken()).toEqual(['step Applied'])
  bench.iteration()
  expect(bench.taken()).toContain('step Ask')
})

test('a page of olive-day decrees has no more of them than fit into a frame (simulator seed 5002810)', () => {
  const bench = new Bench()
  bench.ledger.read = (after, _maxBytes, done) =>
    done({ from: after + 1, decrees: new Array(70_000).fill(OLIVE_DAY) }, null)
  bench.hear({ type: 'PageWanted', after: 0 })
  bench.iteration()
  const page = bench.said.find(({ type }) => type === 'Page')
  expect(page).toMatchObject({ from: 1 })
  expect(() =>
    decodePeerFrame(encodePeerFrame({ messages: page === undefined ? [] : [page], forwarded: [] })[0] ?? NOTHING),
  ).not.toThrow()
  expect(page?.type === 'Page' && page.decrees.length).toBe(16_384)
})

const NOTHING = new Uint8Array(0)

const KIB = 1024

test('one page at a time is read for a peer, however often it asks, and none while it has not taken the last one', () => {
  const bench = new Bench()
  let reads = 0
  let answer: () => void = () => {}
  bench.ledger.read = (after, _, done) => {
    reads += 1
    answer = () => done({ from: after + 1, decrees: [] }, null)
  }
  for (let n = 0; n < 1_000; n++) bench.hear({ type: 'PageWanted', after: 0 })
  bench.iteration()
  expect(reads).toBe(1)
  answer()
  bench.iteration()
  expect(bench.said.filter(({ type }) => type === 'Page')).toHaveLength(1)
  bench.bufferedBytes = 2 * KIB * KIB
  bench.hear({ type: 'PageWanted', after: 0 })
  bench.iteration()
  expect(reads).toBe(1)
  bench.bufferedBytes = 0
  bench.hear({ type: 'PageWanted', after: 0 })
  bench.iteration()
  expect(reads).toBe(2)
})

test.each([25, 100 * KIB])('a lost page of %i bytes is sent again, though later bytes wait for the peer', (bytes) => {
  const bench = new Bench()
  bench.ledger.read = (after, _, done) => done({ from: after + 1, decrees: [new Uint8Array(bytes)] }, null)
  const pagesAfterAsking = () => {
    bench.hear({ type: 'PageWanted', after: 0 })
    bench.iteration()
    return bench.said.filter(({ type }) => type === 'Page').length
  }
  bench.bufferedBytes = 2 * bytes
  expect(pagesAfterAsking()).toBe(1)
  bench.oldestSentAt = bench.nowMs
  expect(pagesAfterAsking()).toBe(1)
  bench.oldestSentAt += 1
  expect(pagesAfterAsking()).toBe(2)
})

test('a page for which there was no room is sent as soon as there is: the last that was asked for, and none that is on its way', () => {
  const bench = new Bench()
  const reads: number[] = []
  bench.ledger.read = (after, _, done) => {
    reads.push(after)
    done({ from: after + 1, decrees: [] }, null)
  }
  const ask = (after: number) => {
    bench.hear({ type: 'PageWanted', after })
    bench.iteration()
  }
  ask(0)
  bench.bufferedBytes = 2 * KIB * KIB
  ask(0)
  bench.tick()
  bench.bufferedBytes = 0
  bench.tick()
  expect(reads).toEqual([0])
  bench.bufferedBytes = 2 * KIB * KIB
  ask(5)
  ask(9)
  bench.tick()
  expect(reads).toEqual([0])
  bench.bufferedBytes = 0
  bench.tick()
  bench.tick()
  expect(reads).toEqual([0, 9])
  // Over a new connection the peer has to ask again.
  bench.bufferedBytes = 2 * KIB * KIB
  ask(12)
  bench.loop.post({ type: 'PeerLost', name: BETA.name, refused: false })
  bench.iteration()
  bench.bufferedBytes = 0
  bench.tick()
  expect(reads).toEqual([0, 9])
})
