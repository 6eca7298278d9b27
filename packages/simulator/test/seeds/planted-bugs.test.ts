import type { Disk, SimulatedDisk } from '@paxon/ledger'
import { LegislatorCore, noEffects, OwnSeat } from '@paxon/synod'
import { SendQueue } from '../../../citizen/src/calls/send-queue.ts'
import { type Holder, KeyValueLaw } from '../../../law/src/index.ts'
import { IdempotencyRecords } from '../../../law/src/key-value/idempotency-records.ts'
import { Leases } from '../../../law/src/key-value/leases.ts'
import { Locks } from '../../../law/src/key-value/locks.ts'
import { PrefixLimits } from '../../../law/src/key-value/prefix-limits.ts'
import { RequestTable } from '../../../priest/src/requests/request-table.ts'
import { HistoryCopy } from '../../../priest/src/snapshots/history-copy.ts'
import { ChangeHistory } from '../../../priest/src/store/change-history.ts'
import { Sweeper } from '../../../priest/src/store/key-expiry-sweeper.ts'
import { LeaseKeeper } from '../../../priest/src/store/lease-keeper.ts'
import { Timeline } from '../../src/checkers/timeline.ts'
import type { HolderPlan } from '../../src/faults/plan.ts'
import { drawPlan, type Plan, simulate } from '../../src/index.ts'
import { firstFailure, small } from './first-failure.ts'

/** Several seeds may have to run until one shows the bug. */
jest.setTimeout(120_000)

afterEach(() => jest.restoreAllMocks())

/** Only these faults, and neither a second god nor lasting faults. */
const only =
  (faults: Plan['faults']) =>
  (plan: Plan): Plan => ({ ...small(plan), faults, faultsFrom: 'founding', safetyMs: 3_000 })

/** A disk that reports the end of each sync too early. */
const hasty = (disk: SimulatedDisk): Disk =>
  new Proxy<Disk>(disk, {
    get: (_, property) => {
      if (property === 'create')
        return (path: string) => {
          const file = disk.create(path)
          return {
            write: file.write,
            close: file.close,
            fill: file.fill,
            sync: (done: (error: null) => void) => {
              disk.readLater(path, 0, 0, () => done(null))
            },
          }
        }
      const value: unknown = Reflect.get(disk, property)
      return typeof value === 'function' ? value.bind(disk) : value
    },
  })

describe('a planted bug is found:', () => {
  it('a call does not wait until a write of unknown outcome is settled', async () => {
    jest.spyOn(SendQueue.prototype, 'isHeld').mockReturnValue(false)
    // It takes concurrent writes with different deadlines, and a link between priests that stalls briefly.
    const changePlan = (plan: Plan): Plan => {
      const at = plan.priests.map(({ name }) => name)
      const busy = { at, learn: false, inFlight: 4, thinkMs: 50, deadlineMs: [20, 1_000], reconnectMs: null } as const
      const citizens = plan.citizens.slice(0, 3).map((citizen) => ({ ...citizen, ...busy }))
      return { ...only({ cut: 300 })(plan), faultMs: [200, 600], citizens }
    }
    expect((await firstFailure({ changePlan })).why).toMatch(/after the later call/)
  })

  it('a disk reports a sync before the data is durable, and the power fails', async () => {
    const { ending } = await firstFailure({ wrapDisk: hasty, changePlan: only({ 'power loss of all': 600 }) })
    expect(ending).toBe('wrong')
  })

  it('a priest tells others its promises and votes before the ledger holds them', async () => {
    const { step } = LegislatorCore.prototype
    jest.spyOn(LegislatorCore.prototype, 'step').mockImplementation(function (this: LegislatorCore, event, now) {
      const effects = step.call(this, event, now)
      return Object.assign({}, effects, { now: [...effects.now, ...effects.afterSync] })
    })
    const { ending, why } = await firstFailure({ changePlan: only({ 'power loss': 400, 'power loss of all': 1_000 }) })
    expect(ending).toBe('wrong')
    expect(why).toMatch(/said that it (promised|tried|voted)/)
  })

  it('a priest sends the state although it has the changes', async () => {
    jest.spyOn(ChangeHistory.prototype, 'read').mockImplementation((_, done) => done('cut'))
    expect((await firstFailure({ changePlan: only({ 'power loss': 600 }) })).why).toMatch(
      /each history has the changes/,
    )
  })

  it('a priest answers linearizable inquiries from its own state', async () => {
    const { submit } = RequestTable.prototype
    jest.spyOn(RequestTable.prototype, 'submit').mockImplementation(function (this: RequestTable, request) {
      const { message: asked } = request
      const weak = asked.type === 'inquiry' ? { ...asked, level: 'local' as const } : asked
      submit.call(this, { ...request, message: weak })
    })
    // A stale read shows only if other clients write meanwhile.
    const changePlan = (plan: Plan): Plan => ({ ...only({ isolation: 600 })(plan), citizens: plan.citizens })
    expect((await firstFailure({ changePlan })).why).toMatch(/a priest had answered with decree \d+ before it arrived/)
    // Without the replies of the priests, the calls of the clients show it.
    jest.spyOn(Timeline.prototype, 'tapOf').mockReturnValue({ sent() {} })
    const { ending, why } = await firstFailure({ changePlan })
    expect(ending).toBe('wrong')
    expect(why).toMatch(/is not linearizable|after the later call .*\(linearizable\)/)
  })

  const withWriters = Array.from({ length: 100 }, (_, i) => i).find((seed) => drawPlan(seed).writers.length > 1) ?? 0

  /** Keys that expire, and few other decrees, since each write makes the president sweep. */
  const writingEvery =
    (thinkMs: number) =>
    ({ seed }: Plan): Plan => {
      const { writers, leases, ...plan } = only({})(drawPlan(withWriters))
      return {
        ...plan,
        seed,
        priests: plan.priests.slice(0, 1),
        citizens: plan.citizens.slice(0, 1).map((one) => ({ ...one, at: ['alpha'], thinkMs: 3_600_000 })),
        lawError: null,
        olderReleaseShare: 0,
        leases: leases && {
          ...leases,
          holders: leases.holders.map((one) => ({ ...one, at: ['alpha'], thinkMs: 3_600_000 })),
        },
        sharers: [],
        writers: writers.map((one) => ({ ...one, at: ['alpha'], thinkMs, freezeEveryMs: null })),
      }
    }

  it('the clock of the keys runs too fast', async () => {
    const { sweep } = KeyValueLaw.prototype
    jest.spyOn(KeyValueLaw.prototype, 'sweep').mockImplementation(function (this: KeyValueLaw, number, time, isFirst) {
      return sweep.call(this, number, time + 300, isFirst)
    })
    const { why } = await firstFailure({ changePlan: writingEvery(40) })
    expect(why).toMatch(/sweeps t\/\S+ [\d.]+ ms after it was written for/)
  })

  it('a new key does not get the time since the last sweep, which the next sweep counts', async () => {
    const { apply } = KeyValueLaw.prototype
    jest.spyOn(KeyValueLaw.prototype, 'apply').mockImplementation(function (
      this: KeyValueLaw,
      decree,
      number,
      _,
      asker,
    ) {
      return apply.call(this, decree, number, this.sweptAt, asker)
    })
    const { why } = await firstFailure({ changePlan: writingEvery(400) })
    expect(why).toMatch(/sweeps t\/\S+ [\d.]+ ms after it was written for/)
  })

  it('a priest with a new disk takes the newest snapshot, and so skips what the others have', async () => {
    const changePlan = ({ seed }: Plan): Plan => ({
      ...only({ wipe: 1_500 })(drawPlan(withWriters)),
      seed,
      alpha: 2,
      sharers: [],
      olderReleaseShare: 0,
      mayLoseMajority: false,
      pageBytes: 32 * 1024,
      snapshots: { snapshotIntervals: { decrees: 5, bytes: 2_000 }, history: 30_000 },
    })
    expect(await firstFailure({ changePlan }, 3)).toMatchObject({ ending: 'clean' })
    jest
      .spyOn(HistoryCopy.prototype, 'startFor')
      .mockImplementation(({ lists }) =>
        Math.max(...lists.flatMap(({ snapshots }) => snapshots.map(({ number }) => number))),
      )
    expect((await firstFailure({ changePlan })).why).toMatch(/skips to the snapshot/)
  })

  it('a president does not sweep', async () => {
    jest.spyOn(Sweeper.prototype, 'advance').mockImplementation(() => {})
    jest.spyOn(Sweeper.prototype, 'sweepBeforeWrite').mockImplementation(() => {})
    expect((await simulate({ seed: withWriters, changePlan: only({}) })).why).toContain('has not ended')
  })

  /** Returns the first failure in four runs. In some runs no lock meets a limit. */
  async function withLimiters() {
    const seeds = Array.from({ length: 200 }, (_, i) => i).filter((each) => drawPlan(each).limiters.length > 1)
    for (const seed of seeds.slice(0, 4)) {
      const limiters = drawPlan(seed).limiters.map((one) => ({ ...one, thinkMs: 30, freezeEveryMs: null }))
      const { why } = await simulate({
        seed,
        changePlan: (plan) => ({ ...only({})(plan), olderReleaseShare: 0, limiters }),
      })
      if (why !== null) return why
    }
    return 'all runs are clean'
  }

  it('a transaction may exceed the limit of a prefix', async () => {
    jest.spyOn(PrefixLimits.prototype, 'refusalOfTransaction').mockReturnValue(null)
    expect(await withLimiters()).toContain('written; by the limits of prefixes: refused')
  })

  it('a lock may exceed the limit of a prefix', async () => {
    jest.spyOn(PrefixLimits.prototype, 'refusalForLock').mockReturnValue(null)
    expect(await withLimiters()).toContain('written; by the limits of prefixes: refused')
  })

  it('a prefix does not get back the memory of its keys', async () => {
    const { count } = PrefixLimits.prototype
    jest.spyOn(PrefixLimits.prototype, 'count').mockImplementation(function (this: PrefixLimits, key, moreBytes) {
      count.call(this, key, Math.max(0, moreBytes))
    })
    expect(await withLimiters()).toContain('by the limits of prefixes')
  })

  function withRepeaters() {
    const seed = Array.from({ length: 100 }, (_, i) => i).find((each) => drawPlan(each).repeaters.length > 1) ?? 0
    const repeaters = drawPlan(seed).repeaters.map((one) => ({ ...one, thinkMs: 100, freezeEveryMs: null }))
    return simulate({ seed, changePlan: (plan) => ({ ...only({})(plan), olderReleaseShare: 0, repeaters }) })
  }

  it('the law carries out a tagged write although it has a record', async () => {
    jest.spyOn(IdempotencyRecords.prototype, 'once').mockImplementation((_tag, _operation, _facts, run) => run())
    expect((await withRepeaters()).why).toContain('took effect in each of the decrees')
  })

  it('a repeat of a tagged write names its own decree', async () => {
    const { once } = IdempotencyRecords.prototype
    jest.spyOn(IdempotencyRecords.prototype, 'once').mockImplementation(function (this: IdempotencyRecords, ...given) {
      const answer = once.apply(this, given)
      return 'answer' in answer ? { ...answer, decree: given[2].number } : answer
    })
    expect((await withRepeaters()).why).toContain('the first result was')
  })

  /** One lock, and programs that meet there often. */
  function withSharers(shares: NonNullable<HolderPlan['shares']>, from = 0) {
    const seed = Array.from({ length: 100 }, (_, i) => from + i).find((each) => drawPlan(each).sharers.length > 1) ?? 0
    const changePlan = (plan: Plan): Plan => ({
      ...only({})(plan),
      olderReleaseShare: 0,
      writers: [],
      leases: { locks: 1, holders: plan.leases?.holders.map((holder) => ({ ...holder, thinkMs: 3_600_000 })) ?? [] },
      sharers: plan.sharers.map((sharer) => ({ ...sharer, thinkMs: 30, holdMs: 100, freezeEveryMs: null, shares })),
    })
    return simulate({ seed, changePlan })
  }

  it('a writer gets a lock beside readers', async () => {
    const locks = Locks.prototype as unknown as {
      hasRoomFor(name: string, lock: { holders: Holder[] }): boolean
      check(): void
    }
    // The law's own invariant would stop the priests before the checker sees the fault.
    jest.spyOn(locks, 'check').mockReturnValue()
    jest.spyOn(locks, 'hasRoomFor').mockImplementation((_, { holders }) => holders.every(({ shared }) => shared))
    // In some seeds only the replay of the ledger finds it. In this one the programs see it too.
    expect((await withSharers({ read: 0.6, steal: 0, free: 0 }, 46)).why).toMatch(/got lock1 .* while .* holds it/)
  })

  it('freeing hits whoever holds the lock by then', async () => {
    const { free } = Leases.prototype
    jest.spyOn(Leases.prototype, 'free').mockImplementation(function (this: Leases, operation, now) {
      return free.call(this, { ...operation, ...this.holdersOf(operation.lock)[0] }, now)
    })
    expect((await withSharers({ read: 0.5, steal: 0.1, free: 0.5 })).why).toContain('which it does not name')
  })

  it('a president answers renewals of leases and does not note them', async () => {
    jest.spyOn(LeaseKeeper.prototype, 'renew').mockReturnValue(true)
    const isWithLeases = (seed: number) => drawPlan(seed).leases !== null
    const seed = Array.from({ length: 100 }, (_, i) => i).find(isWithLeases) ?? 0
    // With so many locks none gets a second holder, which would be the first complaint.
    const { ending, why } = await simulate({
      seed,
      changePlan: (plan) => ({
        ...small(plan),
        faults: {},
        sharers: [],
        leases: plan.leases && { locks: 1_000, holders: plan.leases.holders },
      }),
    })
    expect(ending).toBe('wrong')
    expect(why).toContain('which was renewed in time')
  })

  it('abandon does not find the lease that acquire has begun', async () => {
    const hasRawHolder = (seed: number) => drawPlan(seed).leases?.holders.some(({ usesLibrary }) => !usesLibrary)
    const seed = Array.from({ length: 100 }, (_, i) => i).find(hasRawHolder) ?? 0
    const quick = { usesLibrary: false, ttlMs: 1_000, thinkMs: 10, holdMs: 10, freezeEveryMs: null }
    const changePlan = (plan: Plan): Plan => ({
      ...only({})(plan),
      olderReleaseShare: 0,
      sharers: [],
      leases: plan.leases && { locks: 1_000, holders: plan.leases.holders.map((one) => ({ ...one, ...quick })) },
    })
    expect((await simulate({ seed, changePlan })).ending).toBe('clean')
    jest.spyOn(Leases.prototype, 'withHandle').mockReturnValue(undefined)
    expect((await simulate({ seed, changePlan })).why).toMatch(/was told that lease \d+ has ended/)
  })

  it('priests stop reacting to the time', async () => {
    const { step } = LegislatorCore.prototype
    jest.spyOn(LegislatorCore.prototype, 'step').mockImplementation(function (this: LegislatorCore, event, now) {
      return event.type === 'Tick' && now > 1_500 ? noEffects() : step.call(this, event, now)
    })
    const { ending, why } = await firstFailure({ changePlan: only({ kill: 300 }) })
    expect(ending).toBe('no progress')
    expect(why).toMatch(/(no decree passed|did not become equal) within 10000 ms/)
  })

  it('a priest stops by itself', async () => {
    const { step } = LegislatorCore.prototype
    jest.spyOn(LegislatorCore.prototype, 'step').mockImplementation(function (this: LegislatorCore, event, now) {
      if (event.type === 'Petition') throw new Error('a planted error')
      return step.call(this, event, now)
    })
    const { ending, why } = await firstFailure({ changePlan: only({}) })
    expect(ending).toBe('crash')
    expect(why).toContain('a planted error')
  })
})

/** Three priests that lose ledgers within what a parliament tolerates. Each citizen knows only the first priest. */
const onlyLosses =
  (faults: Plan['faults']) =>
  (plan: Plan): Plan => ({
    ...only(faults)(plan),
    lastingFaults: plan.lastingFaults,
    priests: plan.priests.slice(0, 3),
    citizens: small(plan).citizens.map((citizen) => ({ ...citizen, at: [plan.priests[0]?.name ?? ''] })),
    godLeavesMs: null,
    mayLoseMajority: false,
  })

describe('a planted bug in the treatment of lost ledgers is found:', () => {
  it('a priest votes after its ledger was wiped, without a seat', async () => {
    jest.spyOn(OwnSeat.prototype, 'learnerReason', 'get').mockReturnValue(null)
    const { ending, why } = await firstFailure({ changePlan: onlyLosses({ wipe: 600, kill: 600 }) }, 60, 'no progress')
    expect(ending).toBe('wrong')
    expect(why).toMatch(/sent a (LastVote|Voted|NextBallot) without having a seat/)
  })

  it('a priest is never readmitted after its ledger was wiped', async () => {
    const { step } = LegislatorCore.prototype
    jest.spyOn(LegislatorCore.prototype, 'step').mockImplementation(function (this: LegislatorCore, event, now) {
      const isIgnored = event.type === 'Received' && event.message.type === 'SeatWanted'
      return step.call(this, isIgnored ? { type: 'Tick', chance: 0.5, lateMs: 0, stalledMs: 0 } : event, now)
    })
    const { ending, why } = await firstFailure({ changePlan: onlyLosses({ wipe: 600 }) })
    expect(ending).toBe('no progress')
    expect(why).toContain('not all priests have seats again')
  })

  it('a priest goes on with an old copy of its ledger, though a peer remembers more of it', async () => {
    const { step } = LegislatorCore.prototype
    jest.spyOn(LegislatorCore.prototype, 'step').mockImplementation(function (this: LegislatorCore, event, now) {
      return step.call(
        this,
        event.type === 'PeerMet' ? { ...event, remembers: 0, remembersBefore: 0, remembersLater: false } : event,
        now,
      )
    })
    const { ending, why } = await firstFailure({ changePlan: onlyLosses({ 'put back': 500, kill: 400 }) })
    expect(ending).toBe('wrong')
    expect(why).toContain('though a peer had told it that its ledger was rolled back')
  })
})
