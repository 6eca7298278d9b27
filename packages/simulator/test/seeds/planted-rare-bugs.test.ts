import { Citizen, type WatchEvent } from '@paxon/citizen'
import { LegislatorCore } from '@paxon/synod'
import { Backlog } from '../../../citizen/src/lasting/backlog.ts'
import { LiveWatch } from '../../../citizen/src/watches/live-watch.ts'
import { KINDS } from '../../../citizen/src/watches/subscriber.ts'
import { PresidentWatch } from '../../../synod/src/election/president-watch.ts'
import { LinearizableInquiries } from '../../../synod/src/president/linearizable-inquiries.ts'
import { drawPlan, type Plan, simulate, simulatePrograms } from '../../src/index.ts'
import { planOfPrograms } from '../../src/programs/plan.ts'
import type { ServicePlan } from '../../src/programs/services.ts'
import { PROGRAMS, seedsOf, WHOLE } from './gate-seeds.ts'

/** Several seeds may have to run until one shows the bug. */
jest.setTimeout(300_000)

afterEach(() => jest.restoreAllMocks())

/** The plans are not changed. To save time, only those seeds run that can meet the bug. */
async function firstComplaint(run: typeof simulate, plans: readonly Plan[]): Promise<string> {
  for (const { seed } of plans) {
    const { why } = await run({ seed })
    if (why !== null) return why
  }
  return `all ${plans.length} seeds are clean`
}

const ofPrograms = (isFit: (service: ServicePlan) => boolean) =>
  firstComplaint(
    simulatePrograms,
    seedsOf(PROGRAMS)
      .map((seed) => planOfPrograms(drawPlan(seed)))
      .filter(({ programs }) => programs?.services.some(isFit)),
  )

const ofDepositions = () =>
  firstComplaint(
    simulate,
    seedsOf(WHOLE)
      .map(drawPlan)
      .filter(({ patient, rollChanges }) => patient !== null && rollChanges === null),
  )

describe("the gate's own seeds find a bug that only a rare case shows:", () => {
  test('consume forgets its count when it resumes within a split decree', async () => {
    const { first } = Backlog.prototype
    const begun = new WeakSet<Backlog>()
    jest.spyOn(Backlog.prototype, 'first').mockImplementation(function (this: Backlog) {
      if (!begun.has(this)) this.drop(0, 0)
      begun.add(this)
      return first.call(this)
    })
    expect(await ofPrograms(({ jobs }) => jobs.includes('consume'))).toMatch(/the consumer has committed .* twice/)
  })

  test('a mirror keeps deleted keys when the state comes again', async () => {
    const { next } = LiveWatch.prototype
    const known = new WeakMap<object, Map<string, unknown>>()
    jest.spyOn(LiveWatch.prototype, 'next').mockImplementation(async function (this: LiveWatch<WatchEvent>) {
      const result: IteratorResult<WatchEvent, undefined> = await next.call(this)
      if (this.kind !== KINDS.mirror || result.done) return result
      const [event, entries] = [result.value, known.get(this) ?? new Map()]
      known.set(this, entries)
      for (const entry of event.kind === 'state' ? event.entries : event.kind === 'change' ? event.changes : [])
        if (entry.value === null) entries.delete(entry.key)
        else entries.set(entry.key, entry)
      return event.kind === 'state' ? { value: { ...event, entries: [...entries.values()] } } : result
    })
    const isAbsent = ({ jobs, cutMs: [shortestMs] }: ServicePlan) => jobs.includes('mirror') && shortestMs > 1_000
    expect(await ofPrograms(isAbsent)).toMatch(/mirror .* it showed a state that decree \d+ did not leave/)
  })

  test('atomically drops its fence', async () => {
    const { atomically } = Citizen.prototype
    jest.spyOn(Citizen.prototype, 'atomically').mockImplementation(function (this: Citizen, work, options) {
      return atomically.call(this, work, { signal: options?.signal })
    })
    const isDeaf = ({ jobs, flaws }: ServicePlan) => jobs.includes('locks') && flaws['ignores its signal'] > 0
    expect(await ofPrograms(isDeaf)).toMatch(/atomically .* the fenced write has passed/)
  })

  test('a follower vouches after a higher promise', async () => {
    // It goes on hearing the old president, and does not compare that ballot with its promise.
    const { presidingBallot } = PresidentWatch.prototype
    jest.spyOn(PresidentWatch.prototype, 'presidingBallot').mockImplementation(function (this: PresidentWatch) {
      const { now, timing } = Reflect.get(this, 'context')
      return presidingBallot.call(Object.create(this, { context: { value: { now, timing, nextBal: null } } }))
    })
    jest.spyOn(LegislatorCore.prototype, 'vouchedBallot', 'get').mockImplementation(function (this: LegislatorCore) {
      return Reflect.get(this, 'participation').mayVote() ? this.presidingBallot : null
    })
    expect(await ofDepositions()).toMatch(/vouches for ballot \S+ after it has promised/)
  })

  test('a late answer to a heartbeat confirms later rounds of reads', async () => {
    const { advance } = LinearizableInquiries.prototype
    jest.spyOn(LinearizableInquiries.prototype, 'advance').mockImplementation(function (this: LinearizableInquiries) {
      const [oldest, ...later]: { beat: number }[] = Reflect.get(this, 'rounds')
      for (const round of later) round.beat = oldest?.beat ?? round.beat
      advance.call(this)
    })
    expect(await ofDepositions()).toMatch(/is not linearizable/)
  })
})
