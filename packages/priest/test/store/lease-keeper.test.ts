import { decodeEnvelope, type Envelope, EXPIRED_MAX } from '@paxon/law'
import { ManualClock } from '@paxon/messenger'
import { type Ballot, nameOf } from '@paxon/synod'
import { NO_TROUBLE, verdictOn } from '../../src/law/verdict.ts'
import { OwnDecrees } from '../../src/own-decrees.ts'
import { LeaseKeeper, type LeasesOfLaw } from '../../src/store/lease-keeper.ts'

const TTL_MS = 2_000
/** How often iterations end at most, as long as the process runs. */
const ITERATION_MS = 50

const ballot = (round: number): Ballot => ({ round, by: { name: nameOf('alpha'), incarnation: 1 } })
/** The same in a decree. */
const named = (round: number) => [round, 'alpha', 1]

class TestLeases implements LeasesOfLaw {
  readonly ttls = new Map<number, number>()
  isUnfinished = false

  hasLease(lease: number): boolean {
    return this.ttls.has(lease)
  }

  leasesFrom(number: number) {
    return [...this.ttls].flatMap(([lease, ttl]) => (lease >= number ? [{ lease, ttl }] : []))
  }
}

/** A president whose decrees pass when the test says so. */
class Bench {
  readonly clock = new ManualClock()
  readonly core = { presides: true, presidingBallot: ballot(1) as Ballot | null, petitionRoom: 10 }
  readonly leases = new TestLeases()
  readonly law = { verdict: verdictOn(NO_TROUBLE), number: 100, level: 10, namedBallot: null as Ballot | null }
  /** The ballots that the core was told to go above. */
  readonly above: Ballot[] = []
  /** What was proposed and has not passed. */
  proposed: Envelope[] = []
  private number = 100
  readonly keeper: LeaseKeeper = new LeaseKeeper(this.leases, {
    keeper: this.law,
    clock: this.clock,
    time: this.clock,
    own: new OwnDecrees(this.core, this.law, {
      step: (event) => {
        if (event.type === 'GoAbove') this.above.push(event.ballot)
        const envelope = event.type === 'Petition' && decodeEnvelope(event.petitions[0]?.decree ?? new Uint8Array(0))
        if (!envelope || this.core.petitionRoom === 0) return
        this.number += 1
        this.proposed.push(envelope)
        this.keeper.proposed(this.number)
      },
    }),
  })

  constructor(...leases: number[]) {
    for (const lease of leases) this.leases.ttls.set(lease, TTL_MS)
  }

  /** One in which the ballot is named. */
  static named(...leases: number[]): Bench {
    const bench = new Bench(...leases)
    bench.iteration()
    bench.passes()
    return bench
  }

  iteration(): void {
    this.keeper.advance()
  }

  /** Lets time pass while iterations end. */
  run(ms: number): void {
    for (let left = ms; left > 0; left -= ITERATION_MS) {
      this.clock.advance(Math.min(left, ITERATION_MS))
      this.iteration()
    }
  }

  /** What was proposed passes, and the law carries it out. @returns the leases that it has ended */
  passes(): readonly number[] {
    const ended = this.proposed.flatMap((envelope) => (envelope.kind === 'expire' ? envelope.leases : []))
    for (const lease of ended) this.leases.ttls.delete(lease)
    const [round = 0] = this.proposed.flatMap((envelope) => (envelope.kind === 'presides' ? [envelope.ballot[0]] : []))
    if (round > (this.law.namedBallot?.round ?? 0)) this.law.namedBallot = ballot(round)
    this.proposed = []
    this.keeper.applied(this.number)
    return ended
  }
}

test('nothing is proposed while there is no lease, nor by a priest that does not preside', () => {
  const idle = new Bench()
  idle.run(10 * TTL_MS)
  expect(idle.proposed).toEqual([])
  const other = new Bench(7)
  Object.assign(other.core, { presides: false, presidingBallot: null })
  other.run(10 * TTL_MS)
  expect(other.proposed).toEqual([])
  expect(other.keeper.renew([7])).toBe(false)
})

test('a ballot is named before anything is renewed, and only once', () => {
  const bench = new Bench(7)
  expect(bench.keeper.renew([7])).toBe(false)
  bench.iteration()
  bench.iteration()
  expect(bench.proposed).toEqual([{ kind: 'presides', ballot: named(1) }])
  expect(bench.keeper.renew([7])).toBe(false)
  bench.passes()
  expect(bench.keeper.renew([7])).toBe(true)
  bench.iteration()
  expect(bench.proposed).toEqual([])
})

test('leases end when their TTL is over since they were renewed, many with one decree', () => {
  const bench = Bench.named(7, 8, 9)
  bench.run(TTL_MS / 2)
  bench.keeper.renew([8])
  bench.run(TTL_MS / 2 - ITERATION_MS)
  expect(bench.proposed).toEqual([])
  bench.run(ITERATION_MS)
  expect(bench.proposed).toEqual([{ kind: 'expire', ballot: named(1), leases: [7, 9] }])
  bench.passes()
  bench.run(TTL_MS / 2)
  expect(bench.passes()).toEqual([8])
  bench.run(2 * TTL_MS)
  expect(bench.proposed).toEqual([])
})

test('a lease that begins later has its own TTL', () => {
  const bench = Bench.named(7)
  bench.run(TTL_MS / 2)
  bench.leases.ttls.set(8, TTL_MS)
  bench.iteration()
  bench.run(TTL_MS / 2)
  expect(bench.passes()).toEqual([7])
  bench.run(TTL_MS / 2 - ITERATION_MS)
  expect(bench.proposed).toEqual([])
  bench.run(ITERATION_MS)
  expect(bench.passes()).toEqual([8])
})

test('while the end of a lease is under way, its renewals wait for the outcome', () => {
  const bench = Bench.named(7, 8)
  bench.run(TTL_MS - ITERATION_MS)
  bench.keeper.renew([8])
  bench.run(ITERATION_MS)
  expect(bench.proposed).toMatchObject([{ leases: [7] }])
  expect(bench.keeper.renew([7])).toBe(false)
  expect(bench.keeper.renew([8, 7])).toBe(false)
  expect(bench.keeper.renew([8])).toBe(true)
  bench.passes()
  expect(bench.keeper.renew([7])).toBe(true)
})

test('a renewal of leases that have ended waits for nothing', () => {
  const bench = new Bench()
  expect(bench.keeper.renew([7])).toBe(true)
  bench.leases.ttls.set(8, TTL_MS)
  expect(bench.keeper.renew([7])).toBe(true)
  expect(bench.keeper.renew([7, 8])).toBe(false)
})

test('a lease that the law has not come to is not renewed before the ballot is named', () => {
  const bench = new Bench()
  bench.law.number = 6
  bench.iteration()
  expect(bench.keeper.renew([7])).toBe(false)
  bench.law.number = 7
  bench.leases.ttls.set(7, TTL_MS)
  bench.iteration()
  expect(bench.keeper.renew([7])).toBe(false)
  bench.passes()
  expect(bench.keeper.renew([7])).toBe(true)
})

test('a lease that its owner has ended is forgotten', () => {
  const bench = Bench.named(7, 8)
  bench.leases.ttls.delete(7)
  bench.run(TTL_MS)
  expect(bench.passes()).toEqual([8])
})

test('what is left of leases that have ended is removed decree by decree', () => {
  const bench = Bench.named(7)
  bench.leases.isUnfinished = true
  for (let i = 0; i < 3; i++) {
    bench.iteration()
    bench.iteration()
    expect(bench.proposed).toEqual([{ kind: 'expire', ballot: named(1), leases: [] }])
    bench.passes()
  }
  bench.leases.isUnfinished = false
  bench.iteration()
  expect(bench.proposed).toEqual([])
})

test(`one decree ends ${EXPIRED_MAX} leases at most, and the next one the others`, () => {
  const bench = Bench.named(...Array.from({ length: EXPIRED_MAX + 5 }, (_, i) => i + 1))
  bench.run(TTL_MS)
  expect(bench.passes()).toHaveLength(EXPIRED_MAX)
  bench.iteration()
  expect(bench.passes()).toHaveLength(5)
})

test('a decree that found no room is proposed again', () => {
  const bench = Bench.named(7)
  bench.core.petitionRoom = 0
  bench.run(TTL_MS)
  expect(bench.proposed).toEqual([])
  bench.core.petitionRoom = 1
  bench.iteration()
  expect(bench.passes()).toEqual([7])
})

test('each ballot names itself, and gives each lease its whole TTL again', () => {
  const bench = Bench.named(7)
  bench.run(TTL_MS - ITERATION_MS)
  bench.core.presidingBallot = ballot(3)
  expect(bench.keeper.renew([7])).toBe(false)
  bench.run(ITERATION_MS)
  expect(bench.proposed).toEqual([{ kind: 'presides', ballot: named(3) }])
  bench.passes()
  bench.run(TTL_MS - ITERATION_MS)
  expect(bench.proposed).toEqual([])
  bench.run(ITERATION_MS)
  expect(bench.proposed).toEqual([{ kind: 'expire', ballot: named(3), leases: [7] }])
})

test('an end that an earlier ballot has proposed holds no renewal up', () => {
  const bench = Bench.named(7)
  bench.run(TTL_MS)
  expect(bench.proposed).toMatchObject([{ kind: 'expire' }])
  bench.proposed = []
  bench.core.presidingBallot = ballot(3)
  bench.iteration()
  bench.passes()
  expect(bench.keeper.renew([7])).toBe(true)
})

test('a lease that only the rebuilt law knows ends too', () => {
  const bench = Bench.named(8)
  bench.law.verdict = verdictOn({ ...NO_TROUBLE, isRebuilding: true })
  bench.iteration()
  bench.leases.ttls.clear()
  for (const lease of [7, 8]) bench.leases.ttls.set(lease, TTL_MS)
  bench.law.verdict = verdictOn(NO_TROUBLE)
  bench.run(TTL_MS + ITERATION_MS)
  expect(bench.passes()).toEqual([7, 8])
})

describe('no lease ends early', () => {
  test('when the process was frozen, or its clock jumps forward', () => {
    const bench = Bench.named(7)
    bench.run(TTL_MS / 4)
    bench.clock.advance(1_000 * TTL_MS)
    bench.run(TTL_MS / 2)
    expect(bench.proposed).toEqual([])
    expect(bench.keeper.renew([7])).toBe(true)
    bench.run(TTL_MS - ITERATION_MS)
    expect(bench.proposed).toEqual([])
    bench.run(ITERATION_MS)
    expect(bench.passes()).toEqual([7])
  })

  test('while the law is rebuilt and knows no lease', () => {
    const bench = Bench.named(7)
    bench.run(TTL_MS / 2)
    bench.law.verdict = verdictOn({ ...NO_TROUBLE, isRebuilding: true })
    bench.leases.ttls.clear()
    bench.run(TTL_MS)
    expect(bench.keeper.renew([7])).toBe(false)
    bench.law.verdict = verdictOn(NO_TROUBLE)
    bench.leases.ttls.set(7, TTL_MS)
    bench.run(TTL_MS / 2)
    expect(bench.proposed).toEqual([])
  })
})

test('a president whose ballot is below one that the law has named renews nothing, and goes above it', () => {
  const bench = new Bench(7)
  bench.iteration()
  // A decree of the earlier roll was still on its way to the law.
  bench.law.namedBallot = ballot(5)
  bench.passes()
  expect(bench.keeper.renew([7])).toBe(false)
  bench.iteration()
  expect([bench.above, bench.proposed]).toEqual([[ballot(5)], []])
  bench.core.presidingBallot = ballot(6)
  bench.iteration()
  expect(bench.proposed).toEqual([{ kind: 'presides', ballot: named(6) }])
  bench.passes()
  expect(bench.keeper.renew([7])).toBe(true)
})

test('a ballot is not named if another decree has passed in place of the one that names it', () => {
  const bench = new Bench(7)
  bench.iteration()
  bench.proposed = []
  bench.passes()
  expect(bench.keeper.renew([7])).toBe(false)
})

test('a TTL counts from when the ballot is named, since a president of a new roll may have renewed until then', () => {
  const bench = new Bench(7)
  bench.run(TTL_MS / 2)
  bench.passes()
  bench.run(TTL_MS - ITERATION_MS)
  expect(bench.proposed).toEqual([])
  bench.run(ITERATION_MS)
  expect(bench.passes()).toEqual([7])
})
