import { failureText, type Plan, simulate } from '../../src/index.ts'
import { GodHost } from '../../src/world/god-host.ts'
import { small } from './first-failure.ts'

/** For a busy machine. */
jest.setTimeout(60_000)

afterEach(() => jest.restoreAllMocks())

/** Two gods found the same roll and stay up until the safety phase is over, and nothing else goes wrong. */
const undisturbed = (plan: Plan): Plan => ({
  ...small(plan),
  rival: { names: plan.priests.map(({ name }) => name), alpha: plan.alpha },
  priests: plan.priests.map((priest, index) => ({
    ...priest,
    gods: index % 2 === 0 ? ['god', 'rival'] : ['rival', 'god'],
    disk: { ...priest.disk, syncMs: 200, slowProbability: 0 },
  })),
  citizens: plan.citizens.slice(0, 1).map((citizen) => ({ ...citizen, inFlight: 1, thinkMs: 1_000 })),
  leases: null,
  faults: {},
  godLeavesMs: null,
  safetyMs: 10_000,
})

it.each([1, 2, 3, 4])('two gods that stay up found one parliament over slow disks (seed %i)', async (seed) => {
  const lines: string[] = []
  const { leave } = GodHost.prototype
  let withBoth: readonly string[] = []
  jest.spyOn(GodHost.prototype, 'leave').mockImplementation(function (this: GodHost) {
    withBoth = [...lines]
    leave.call(this)
  })
  const outcome = await simulate({ seed, changePlan: undisturbed, onLine: (line) => lines.push(line) })
  if (outcome.ending !== 'clean') throw new Error(failureText(outcome))
  // Each priest logs the id of its parliament, which has 32 hex digits, when it is founded.
  const names = outcome.plan.priests.map(({ name }) => name)
  const founded = withBoth.flatMap((line) => {
    const [, who = '', parliament] = /^ *[\d.]+ (\w+) .*\b([0-9a-f]{32})\b/.exec(line) ?? []
    return names.includes(who) && parliament !== undefined ? [[who, parliament] as const] : []
  })
  expect(new Set(founded.map(([who]) => who))).toEqual(new Set(names))
  expect(new Set(founded.map(([, parliament]) => parliament)).size).toBe(1)
})
