import { type Effects, LegislatorCore } from '@paxon/synod'
import { type Plan, simulate } from '../../src/index.ts'
import { Verdict } from '../../src/outcome.ts'
import { small } from './first-failure.ts'

/** Kills and isolated hosts cause many elections, and each new president has to find what earlier ones have begun. */
const withElections = (plan: Plan): Plan => ({
  ...small(plan),
  faults: { kill: 300, isolation: 600 },
  faultsFrom: 'founding',
  leases: null,
  safetyMs: 3_000,
})

/** Several seeds may have to run until one shows the bug. */
jest.setTimeout(120_000)

afterEach(() => jest.restoreAllMocks())

/** Changes the effects of each step. */
type Bug = (effects: Effects, me: LegislatorCore['me']) => Partial<Effects>

const BUGS: readonly [what: string, bug: Bug, messagebooks: RegExp, invariants: RegExp | null][] = [
  [
    'a LastVote does not contain the votes',
    ({ afterSync }) => ({
      afterSync: afterSync.map((out) =>
        out.message.type === 'LastVote' ? { ...out, message: { ...out.message, votes: [] } } : out,
      ),
    }),
    /step 2/,
    /^I[3467] /,
  ],
  [
    'a promise is told to others and not written',
    ({ writes }) => ({ writes: writes.filter(({ type }) => type !== 'NextBal') }),
    /./,
    // I1 to I7 do not show it, because a later vote raises the promise in the ledger before they are checked.
    null,
  ],
  [
    'a president proposes after its own LastVote, without those of a majority',
    ({ now }, me) => ({
      now: now.map((out) =>
        out.message.type === 'BeginBallot'
          ? { ...out, message: { ...out.message, quorum: out.message.quorum.filter(({ name }) => name === me.name) } }
          : out,
      ),
    }),
    /B2/,
    /^I6 /,
  ],
]

/** The first complaint of this kind in these seeds, ignoring all others; null if there is none. */
async function firstComplaint(bug: Bug, kind: RegExp, seeds: readonly number[]): Promise<string | null> {
  const { step } = LegislatorCore.prototype
  jest.spyOn(LegislatorCore.prototype, 'step').mockImplementation(function (this: LegislatorCore, event, now) {
    const effects = step.call(this, event, now)
    return Object.assign({}, effects, bug(effects, this.me))
  })
  const { wrong } = Verdict.prototype
  jest.spyOn(Verdict.prototype, 'wrong').mockImplementation(function (this: Verdict, why) {
    if (kind.test(why)) wrong.call(this, why)
  })
  for (const seed of seeds) {
    const { ending, why } = await simulate({ seed, changePlan: withElections })
    if (ending === 'wrong') return why
  }
  return null
}

const seedsOf = (first: number, step: number) => Array.from({ length: 12 }, (_, i) => first + i * step)

describe('a planted bug of the protocol is found by one checker alone:', () => {
  test.each(BUGS)('%s, in the messagebooks', async (_, bug, messagebooks) => {
    const kind = new RegExp(`^messagebooks: .*${messagebooks.source}`)
    expect(await firstComplaint(bug, kind, seedsOf(8, 8))).toMatch(messagebooks)
  })

  test.each(BUGS.filter(([, , , invariants]) => invariants !== null))(
    '%s, by I1 to I7',
    async (_, bug, __, invariants) => {
      expect(await firstComplaint(bug, /^I[1-7] for decree/, seedsOf(1, 4))).toMatch(invariants ?? /never/)
    },
  )
})
