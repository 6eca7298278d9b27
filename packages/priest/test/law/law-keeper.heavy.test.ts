import { encodeEnvelope, getQuestion, KeyValueLaw, LawExecutor } from '@paxon/law'
import type { Ledger } from '@paxon/ledger'
import { birthOf, type Decree, nameOf, type Seat } from '@paxon/synod'
import { ParliamentError } from '@paxon/wire'
import * as fc from 'fast-check'
import { bufferBytes } from '../../../../testing/memory.ts'
import { digestText } from '../../src/law/digest-comparison.ts'
import { unguarded } from '../../src/law/law-guard.ts'
import { LawKeeper } from '../../src/law/law-keeper.ts'
import { ParliamentTime } from '../../src/law/parliament-time.ts'
import { type LawParts, Replay } from '../../src/law/replay.ts'
import { silentLog } from '../../src/logging/log.ts'
import { stopReasonOf } from '../../src/stopping.ts'
import { simulatedLedger } from '../simulated-ledger.ts'

const MIB = 1024 * 1024

const seat = (name: string, digit: string): Seat => ({
  name: nameOf(name),
  incarnation: 1,
  birth: birthOf(digit.repeat(16)),
  weight: 1,
})
const ROLL = [seat('alpha', 'a'), seat('beta', 'b'), seat('gamma', 'c')] as const
const [ALPHA, BETA, GAMMA] = ROLL
const BALLOT = { round: 1, by: ALPHA }

/** An inquiry of level `decree`, which needs no session. */
const question: Decree = encodeEnvelope({ kind: 'inquire', time: 0, uniqueId: 0, body: getQuestion('k') })

/** A key-value law whose answers a test can make wrong. */
class TwistedLaw extends KeyValueLaw {
  isTwisted = false

  override query(asked: Uint8Array): Uint8Array {
    return this.isTwisted ? new Uint8Array([1]) : super.query(asked)
  }
}

const partsOf = (executor: LawExecutor, ledger: Ledger): LawParts => ({
  executor,
  firstState: executor.snapshot(),
  guard: unguarded(executor),
  ledger,
  log: silentLog,
  onCarriedOut: () => {},
})

/** The law keeper of alpha, whose ledger holds these passed decrees. */
class Bench {
  readonly law = new TwistedLaw()
  readonly executor = new LawExecutor(this.law)
  readonly told: number[] = []
  readonly broken: Error[] = []
  readonly ledger: Ledger
  readonly keeper: LawKeeper
  private calls: (() => void)[] = []
  private nowMs = 0
  digestsTold = 0
  /** How long the law takes for a decree, ms. */
  rulingMs = 0

  constructor(decrees: readonly Decree[]) {
    const ledger = simulatedLedger({ me: ALPHA, later: (call) => this.calls.push(call) })
    this.ledger = ledger
    ledger.append([
      { type: 'Voted', ballot: BALLOT, from: 1, decrees },
      { type: 'PassedTo', number: decrees.length },
    ])
    ledger.flush()
    this.call()
    this.keeper = new LawKeeper({
      me: ALPHA.birth,
      lawName: 'key-value',
      ...partsOf(this.executor, ledger),
      isOwn: false,
      clock: { now: () => this.nowMs, after: () => () => {} },
      core: { roll: ROLL, wantsSeat: false },
      onDigests: () => {
        this.digestsTold += 1
      },
      onApplied: (number) => {
        this.told.push(number)
        this.nowMs += this.rulingMs
      },
      onVerdict: () => {},
      onDoubt: () => {},
      onBroken: (error) => this.broken.push(error),
    })
  }

  /** Reads of the ledger return. */
  call(): void {
    for (let i = 0; i < this.calls.length; i++) this.calls[i]?.()
    this.calls = []
  }

  apply(number: number, decree = question): void {
    if (this.keeper.apply(number, decree) !== null) this.told.push(number)
  }

  pass(ms: number): void {
    this.nowMs += ms
  }

  /** The law is idle, and the digests of both peers arrive, with other answers up to this decree. */
  disagree(upTo: number): void {
    this.keeper.tick(this.nowMs)
    this.nowMs += 1_000
    this.keeper.tick(this.nowMs)
    const theirs = new LawExecutor(new KeyValueLaw())
    for (let number = 1; number <= upTo; number++) theirs.apply(number, question)
    const digest = { number: upTo, decrees: digestText(theirs.decreesDigest), answers: digestText(theirs.digest) }
    for (const { birth } of [BETA, GAMMA]) this.keeper.receiveDigests(birth, [digest])
  }

  /** Begins a rebuild, because the answers to decrees 1 and 2 are wrong. */
  beginRebuild(): void {
    this.law.isTwisted = true
    this.apply(1)
    this.apply(2)
    this.law.isTwisted = false
    this.disagree(2)
  }
}

function rebuilding(decrees: readonly Decree[]): Bench {
  const bench = new Bench(decrees)
  bench.beginRebuild()
  return bench
}

test('a rebuild does not apply a decree before its turn has come', () => {
  const bench = rebuilding([question, question, question])
  // Decree 3 has passed and is in the ledger, but the law was not asked to apply it yet.
  expect(bench.keeper.verdict.why).toBe('rebuilding')
  bench.call()
  expect(bench.keeper.verdict.why).toBe('good')
  expect(bench.told).toEqual([1, 2])
  bench.apply(3)
  expect(bench.told).toEqual([1, 2, 3])
  expect(bench.broken).toEqual([])
})

test('if the ledger cannot be read during a rebuild, the priest stops with LEDGER_FAILED', () => {
  const bench = new Bench([question, question, question])
  const unreadable = new ParliamentError('LEDGER_FAILED', 'decree 1 cannot be read from 00000001.page: EIO')
  bench.ledger.read = (after, _, done) => done({ from: after + 1, decrees: [] }, unreadable)
  bench.beginRebuild()
  expect(bench.broken).toEqual([unreadable])
  expect(stopReasonOf(unreadable)).toEqual([74, 'LEDGER_FAILED', unreadable.message])
  // After that the ledger is not read again.
  bench.broken.length = 0
  bench.apply(3)
  bench.keeper.tick(10_000)
  expect(bench.broken).toEqual([])
})

test('digests are sent once for each second of parliament time, and once for a whole night that is applied in an instant', () => {
  const bench = new Bench([])
  const ask = (number: number) =>
    bench.apply(number, encodeEnvelope({ kind: 'inquire', time: number * 100, uniqueId: 0, body: getQuestion('k') }))
  for (let number = 1; number <= 1_000; number++) ask(number)
  expect(bench.digestsTold).toBe(1)
  for (let number = 1_001; number <= 1_020; number++) {
    bench.pass(100)
    ask(number)
  }
  expect(bench.digestsTold).toBe(3)
})

test.each(['EMFILE', 'ENFILE', 'ENOMEM'])(
  'if there is no file descriptor or memory left for a rebuild, it goes on later (%s)',
  (code) => {
    const bench = new Bench([question, question, question])
    const { ledger } = bench
    const cause = Object.assign(new Error(code), { code })
    ledger.read = (after, _, done) =>
      done({ from: after + 1, decrees: [] }, new ParliamentError('LEDGER_FAILED', code, 'none', { cause }))
    bench.beginRebuild()
    Reflect.deleteProperty(ledger, 'read')
    bench.keeper.tick(10_000)
    bench.call()
    expect(bench.broken).toEqual([])
    expect(bench.keeper.verdict.why).toBe('good')
  },
)

test('if there is no memory left to read the snapshot from which a rebuild starts, it is read later', () => {
  const bench = new Bench([question, question, question])
  const { snapshots } = bench.ledger
  const rightLaw = new LawExecutor(new KeyValueLaw())
  rightLaw.apply(1, question)
  const writer = snapshots.write(1)
  writer.write(rightLaw.snapshot(), () => writer.finish(() => snapshots.agree(1)))
  bench.call()
  const cause = Object.assign(new Error('ENOMEM'), { code: 'ENOMEM' })
  snapshots.read = (_number, _offset, _maxBytes, done) =>
    done(null, new ParliamentError('LEDGER_FAILED', 'ENOMEM', 'none', { cause }))
  bench.beginRebuild()
  expect(bench.keeper.verdict.why).toBe('rebuilding')
  Reflect.deleteProperty(snapshots, 'read')
  bench.keeper.tick(10_000)
  bench.call()
  expect(bench.broken).toEqual([])
  expect(bench.keeper.verdict.why).toBe('good')
})

test('a law that throws stops the priest with INVARIANT_BROKEN and the stack of the error', () => {
  const error = new Error('the law is broken', { cause: new Error('no olives') })
  expect(stopReasonOf(error)).toEqual([
    70,
    'INVARIANT_BROKEN',
    expect.stringMatching(/broken[\s\S]+caused by [\s\S]+no olives/),
  ])
})

test('replay: if the ledger does not return a decree that it should hold, that is LEDGER_FAILED, with or without an error of the disk', () => {
  const { ledger } = new Bench([])
  const unreadable = new ParliamentError('LEDGER_FAILED', 'decree 1 cannot be read from 00000001.page: EIO')
  const ends: unknown[] = []
  const attempt = (error: ParliamentError | null): void => {
    ledger.read = (after, _, done) => done({ from: after + 1, decrees: [] }, error)
    const onEnd = (end: Error | null) => ends.push(end)
    const options = { upTo: () => 3, readBytes: MIB, isWanted: () => true, onStuck: onEnd, onEnd }
    new Replay(partsOf(new LawExecutor(new KeyValueLaw()), ledger), 3, options).goOn()
  }
  attempt(unreadable)
  attempt(null)
  expect(ends).toEqual([unreadable, expect.objectContaining({ code: 'LEDGER_FAILED' })])
})

test('the outcomes of decrees that pass during a rebuild are reported once, in the order of the numbers', () => {
  const bench = rebuilding([question, question, question])
  bench.apply(3)
  expect(bench.told).toEqual([1, 2])
  bench.call()
  expect(bench.keeper.verdict.why).toBe('good')
  expect(bench.told).toEqual([1, 2, 3])
  expect(bench.keeper.number).toBe(3)
})

test('a slow law is rebuilt in slices of time, so that its priest can vote in between', () => {
  const bench = rebuilding(new Array(100).fill(question))
  for (let number = 3; number <= 100; number++) bench.apply(number)
  bench.rulingMs = 10
  const { read } = bench.ledger
  const carriedOut: number[] = []
  bench.ledger.read = (...asked) => {
    carriedOut.push(bench.told.length)
    read.apply(bench.ledger, asked)
  }
  bench.call()
  expect(bench.told).toHaveLength(100)
  expect(carriedOut.slice(0, 3)).toEqual([8, 16, 24])
})

test('during a rebuild the most recent decrees are kept, 128 to 256 MiB of them', () => {
  const bench = rebuilding([question, question, question])
  bench.apply(3)
  const long = new Uint8Array(MIB)
  for (let number = 4; number < 1_000; number++) bench.apply(number, long)
  bench.call()
  expect(bench.told).toEqual([1, 2, 3])
  // The law catches up as soon as the ledger returns every decree that is not kept.
  let fromLedger = 700
  bench.ledger.read = (after, _, done) =>
    done({ from: after + 1, decrees: new Array(Math.max(0, fromLedger - after)).fill(question) }, null)
  for (; bench.keeper.number < 999; fromLedger++) bench.keeper.tick(0)
  expect(999 - fromLedger).toBeGreaterThanOrEqual(127)
  expect(999 - fromLedger).toBeLessThanOrEqual(256)
})

test('a decree that was applied during a rebuild is not kept any longer', () => {
  const bench = rebuilding([question, question])
  for (let number = 3; number < 60; number++) bench.apply(number, new Uint8Array(MIB))
  // Decree 60 is missing, so those behind it have to wait.
  for (let number = 61; number < 70; number++) bench.apply(number, new Uint8Array(MIB))
  const before = bufferBytes()
  bench.call()
  expect(bench.executor.number).toBe(59)
  expect(before - bufferBytes()).toBeGreaterThan(50 * MIB)
  expect(bench.keeper.verdict.why).toBe('rebuilding')
})

test('parliament time is never behind a decree that has passed, also during a rebuild', () => {
  const bench = rebuilding([question, question])
  bench.apply(3, encodeEnvelope({ kind: 'inquire', time: 9_000, uniqueId: 0, body: getQuestion('k') }))
  expect(bench.keeper.verdict.why).toBe('rebuilding')
  expect(bench.keeper.time).toBe(9_000)
})

test('if the law throws when it is put back to its first state, its priest is told to stop', () => {
  const bench = new Bench([question])
  bench.law.restore = () => {
    throw new Error('no room')
  }
  expect(bench.keeper.reset()).toBe(false)
  expect(bench.broken).toMatchObject([{ message: expect.stringContaining('no room') }])
})

const at = (time: number) => encodeEnvelope({ kind: 'session', time, uniqueId: 0 })

test('parliament time is whole, never falls over changes of president, and goes on from the largest time in any decree', async () => {
  const term = fc.record({
    law: fc.nat(1_000),
    above: fc.array(fc.nat(1_000)),
    passing: fc.array(fc.double({ min: 0, max: 50, noNaN: true })),
  })
  await fc.assert(
    fc.property(fc.array(term), (terms) => {
      let now = 0
      let last = 0
      const time = new ParliamentTime({ now: () => now, after: () => () => {} })
      for (const { law, above, passing } of terms) {
        time.presides(law, [...above.map(at), new Uint8Array([9, 9]), new Uint8Array(0)])
        for (const ms of [0, ...passing]) {
          now += ms
          const read = time.now()
          expect(Number.isSafeInteger(read)).toBe(true)
          expect(read).toBeGreaterThanOrEqual(Math.max(last, law, ...above))
          last = read
        }
        // Another priest presides for a while.
        now += 1_000
      }
    }),
  )
})

test('parliament time stands still while another presides', () => {
  let now = 100
  const time = new ParliamentTime({ now: () => now, after: () => () => {} })
  time.presides(5, [])
  now = 110
  expect(time.now()).toBe(15)
  now = 9_999
  time.presides(20, [at(30)])
  expect(time.now()).toBe(30)
})
