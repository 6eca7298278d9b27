import { Citizen } from '@paxon/citizen'
import { type Effects, LegislatorCore } from '@paxon/synod'
import { drawPlan, EXIT, FAULTS, failureText, type Outcome, type Plan, simulate } from '../../src/index.ts'
import { Chance } from '../../src/world/chance.ts'
import { Trace } from '../../src/world/trace.ts'
import { RESTART_SHARE } from '../../src/world/watchers.ts'

/** Changes the text of each error. */
let mockReworded = (text: string) => text

jest.mock('../../../wire/src/error-codes.ts', () => {
  const actual = jest.requireActual<typeof import('../../../wire/src/error-codes.js')>(
    '../../../wire/src/error-codes.ts',
  )
  class ParliamentError extends actual.ParliamentError {
    constructor(...[code, message, outcome, options]: ConstructorParameters<typeof actual.ParliamentError>) {
      super(code, mockReworded(message), outcome, options)
    }
  }
  return { ...actual, ParliamentError }
})

/** For a busy machine. A run takes a tenth of a second on an idle one. */
jest.setTimeout(60_000)

/** A short run in which priests refuse some calls of citizens. */
const SHORT = { seed: 5, changePlan: (plan: Plan): Plan => ({ ...plan, rollChanges: null, safetyMs: 1_500 }) }
let short: Outcome
beforeAll(async () => {
  short = await simulate(SHORT)
})

afterEach(() => {
  jest.restoreAllMocks()
  mockReworded = (text) => text
})

describe('a parliament from one seed', () => {
  it('behaves the same in each run, and differently with another seed', async () => {
    expect(await simulate(SHORT)).toEqual(short)
    expect((await simulate({ ...SHORT, seed: 6 })).trace).not.toBe(short.trace)
  })

  it('restarts no watcher after the end of the faults', async () => {
    let isOver = false
    let asked = 0
    const { happens } = Chance.prototype
    jest.spyOn(Chance.prototype, 'happens').mockImplementation(function (this: Chance, share) {
      if (!isOver || share !== RESTART_SHARE) return happens.call(this, share)
      asked += 1
      return true
    })
    const watched = jest.spyOn(Citizen.prototype, 'watch')
    const onLine = (line: string) => {
      if (!line.endsWith('all faults end')) return
      isOver = true
      watched.mockClear()
    }
    const seed = Array.from({ length: 100 }, (_, i) => i + 1).find((each) => drawPlan(each).leases?.holders.length)
    const withWatchers = (plan: Plan): Plan => ({ ...SHORT.changePlan(plan), faults: {}, olderReleaseShare: 0 })
    expect((await simulate({ seed: seed ?? 0, onLine, changePlan: withWatchers })).ending).toBe('clean')
    expect(asked).toBeGreaterThan(0)
    // Each of the two watchers may have been in the middle of a restart.
    expect(watched.mock.calls.filter(([topic]) => 'prefix' in topic).length).toBeLessThanOrEqual(2)
  })

  it('passes its log to the caller, and explains a failure with the command that repeats it', async () => {
    const lines: string[] = []
    const outcome = await simulate({
      seed: 5,
      onLine: (line) => lines.push(line),
      changePlan: (plan) => ({ ...plan, rollChanges: null, safetyMs: 200, faults: {} }),
    })
    expect(outcome.ending).toBe('clean')
    expect(outcome.lastLines).toEqual(lines.slice(-outcome.lastLines.length))
    const text = failureText({ ...outcome, ending: 'wrong', why: 'two decrees passed' })
    expect(text).toMatch(/^seed 5: wrong: two decrees passed\nplan: \{"seed":5/)
    expect(text).toContain(outcome.lastLines.at(-1))
    expect(text).toContain('npx --no-install parliament simulate --seed 5 --verbose')
  })

  it('has an exit code for each ending', () => {
    expect(EXIT).toEqual({ clean: 0, wrong: 1, 'no progress': 4, crash: 5 })
  })

  it('has a plan with some faults, and other seeds have the others', () => {
    const plans = Array.from({ length: 24 }, (_, i) => drawPlan(i + 1))
    const drawn = new Set(plans.flatMap(({ faults }) => Object.keys(faults)))
    expect([...drawn].sort()).toEqual([...FAULTS].sort())
    // Three priests do not tolerate two wipes at a time, so with three the fault is drawn and never happens.
    const sizes = plans.filter(({ faults }) => 'wipe of two' in faults).map(({ priests }) => priests.length)
    expect(sizes).toContain(5)
    expect(plans.some(({ rival, godCalls }) => rival !== null && godCalls !== null)).toBe(true)
  })
})

it('about a third of the seeds change the roll', () => {
  const changing = Array.from({ length: 300 }, (_, seed) => drawPlan(seed)).filter(({ rollChanges }) => rollChanges)
  expect(changing.length).toBeGreaterThan(75)
  expect(changing.length).toBeLessThan(125)
})

describe('the trace hash', () => {
  it('does not change if a log text is reworded', async () => {
    const { log } = Trace.prototype
    const reworded = jest.spyOn(Trace.prototype, 'log').mockImplementation(function (this: Trace, timeMs, who, text) {
      log.call(this, timeMs, who, `${text}, in other words`)
    })
    expect((await simulate(SHORT)).trace).toBe(short.trace)
    expect(reworded).toHaveBeenCalled()
  })

  it('does not change if an error text is reworded', async () => {
    expect(short.calls.none).toBeGreaterThan(0)
    mockReworded = (text) => text.toUpperCase()
    expect((await simulate(SHORT)).trace).toBe(short.trace)
  })

  // Between priests a longer text can move a ping, since the messenger counts its bytes.
  it('does not change if an error for a citizen gets longer', async () => {
    const withOnePriest = (plan: Plan): Plan => ({
      ...SHORT.changePlan(plan),
      priests: plan.priests.slice(0, 1),
      citizens: plan.citizens.map((citizen) => ({ ...citizen, at: ['alpha'] })),
      faults: { kill: 300 },
      lastingFaults: null,
      gray: null,
      rival: null,
      limits: { bounds: {}, requestLimits: { waitingMax: 1 } },
    })
    const run = () => simulate({ ...SHORT, changePlan: withOnePriest })
    const { trace, calls } = await run()
    expect(calls.none).toBeGreaterThan(0)
    mockReworded = (text) => text + ', in many other words'.repeat(20)
    expect((await run()).trace).toBe(trace)
  })

  it('changes if a priest decides differently', async () => {
    const { step } = LegislatorCore.prototype
    let hasWithheldVote = false
    jest.spyOn(LegislatorCore.prototype, 'step').mockImplementation(function (this: LegislatorCore, event, now) {
      const effects = step.call(this, event, now)
      const isVote = ({ to, message }: Effects['afterSync'][number]) => message.type === 'Voted' && to !== this.me.name
      if (hasWithheldVote || !effects.afterSync.some(isVote)) return effects
      hasWithheldVote = true
      return { ...effects, afterSync: effects.afterSync.filter((out) => !isVote(out)) }
    })
    const { trace } = await simulate(SHORT)
    expect(hasWithheldVote).toBe(true)
    expect(trace).not.toBe(short.trace)
  })
})
