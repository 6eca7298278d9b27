import { PROGRAM } from '../../../../testing/processes/command-server.ts'
import { Process } from '../../../../testing/processes/process.js'
import { drawsDuels } from '../../src/faults/duels.ts'
import { withDrawnLimits } from '../../src/faults/limits.ts'
import { drawPlan, type Plan } from '../../src/index.ts'
import { RARE_CASES, type RareCase } from '../../src/rare-cases.ts'
import { drawsDeploys } from '../../src/world/deploys.ts'
import { CORRUPTED, DRILLS, PROGRAMS, type Seeds, seedsOf, WHOLE } from './gate-seeds.ts'

/** The seeds take a few minutes of one processor. The command itself ends a seed that stands still. */
const RUN_MS = 1_800_000
jest.setTimeout(2 * RUN_MS)

/**
 * This case needs a change of the roll to pass without the olive-days that are proposed with it, and then an election
 * among priests that know no more. The scenario `laterRollOvertakes` in `synod` scripts it.
 */
const TOO_RARE: RareCase = 'B3 applies after a change of the roll'

/** The built command is quicker than the sources under jest, and uses all processors. */
async function reachedBy({ seed, seeds }: Seeds, ...flags: string[]) {
  const words = ['simulate', '--seed', `${seed}`, '--seeds', `${seeds}`, '--json', ...flags]
  const command = new Process([process.execPath, PROGRAM, ...words])
  const code = await command.end(RUN_MS)
  if (code !== 0) throw new Error(`parliament ${words.join(' ')} has exited with ${code}:\n${command.stderr}`)
  const summary = command.said.at(-1)
  expect(summary).toMatchObject({ seeds, failed: [], undecided: 0 })
  return summary?.reached as Record<string, number>
}

test("the gate's seeds are clean, and reach each rare case", async () => {
  const counts = [await reachedBy(WHOLE), await reachedBy(PROGRAMS, '--programs'), await reachedBy(DRILLS, '--drills')]
  // The command counts the rare cases only for several seeds.
  for (const seed of CORRUPTED) counts.push(await reachedBy({ seed, seeds: 2 }))
  const missed = RARE_CASES.filter((name) => !counts.some((reached) => (reached[name] ?? 0) > 0))
  expect(missed.filter((name) => name !== TOO_RARE)).toEqual([])
})

test.each<[string, (plan: Plan) => unknown]>([
  ['large values', ({ largeValues }) => largeValues],
  ['priests that are far apart', ({ links }) => links.distanceMs.alpha],
  ['low limits', ({ limits }) => limits?.requestLimits?.waitingMax],
  ['drawn limits', (plan) => withDrawnLimits(plan).drawnLimits?.PIECE_BYTES],
  ['slow processors', ({ priests }) => priests[0]?.processor],
  ['older releases', ({ olderReleaseShare }) => olderReleaseShare],
  ['data of an old feature level', ({ foundingLevel }) => foundingLevel],
  ['programs that hold locks under leases', ({ leases }) => leases],
  ['programs that write keys that expire, and counters', ({ writers }) => writers.length],
  ['programs that limit prefixes', ({ limiters }) => limiters.length],
  ['programs that repeat tagged writes', ({ repeaters }) => repeaters.length],
  ['programs that share, steal and free locks', ({ sharers }) => sharers.length],
  ['lasting faults of a minority', ({ lastingFaults }) => lastingFaults],
  ['a gray phase', ({ gray }) => gray],
  ['two gods that found the same roll', ({ rival, priests }) => rival && rival.names.length === priests.length],
  ['two gods that found different rolls', ({ rival, priests }) => rival && rival.names.length < priests.length],
  ['duels', drawsDuels],
  ['deploys of a law', ({ seed }) => drawsDeploys(seed)],
])("several of the gate's seeds have %s", (_, has) => {
  expect(seedsOf(WHOLE).map(drawPlan).filter(has).length).toBeGreaterThan(1)
})
