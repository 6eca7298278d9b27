import { Run } from './run.ts'
import type { LetterType, Setup } from './schedule.ts'

const SETUP: Setup = {
  founders: 3,
  spares: 1,
  hasLedgerFaults: true,
  alpha: 8,
  rankMs: 100,
  pageDecrees: 100,
  bounds: {},
  thresholds: {},
  firstLevel: 1,
  latestLevel: 1,
  lastResorts: 0,
  hasSlowLaws: false,
  hasLongIterations: false,
  hasMuteNewcomers: false,
  hasStepChecks: true,
}
const [ALPHA, BETA, GAMMA] = [0, 1, 2]
const OF_A_BALLOT: LetterType[] = ['NextBallot', 'LastVote', 'BeginBallot', 'Voted']

/** All messages of these types arrive and all ledgers are synced, often enough for a ballot and its first decrees. */
function exchange(run: Run, types: readonly LetterType[]): void {
  for (let round = 0; round < 12; round++)
    for (const priest of [ALPHA, BETA, GAMMA]) {
      run.act('sync', priest)
      for (const peer of [ALPHA, BETA, GAMMA]) for (const type of types) run.act('deliver', priest, peer, 0, type)
    }
}

/** Only gamma knows that decree 1 has passed, and its ledger loses it. The others' votes are of an earlier ballot. */
function damagedPresident(): Run {
  const run = new Run(SETUP)
  for (let ballot = 1; ballot <= 2; ballot++) {
    run.act('stand', GAMMA)
    exchange(run, OF_A_BALLOT)
    for (const priest of [ALPHA, BETA]) run.act('lose', priest, GAMMA)
  }
  run.act('decay', GAMMA, GAMMA, run.world.priest(GAMMA).ledger.state.writtenTo - 1)
  expect(run.world.priest(GAMMA).ledger.state.holes).toEqual([{ from: 1, to: 1 }])
  return run
}

test.each([
  ['stays', 'without a restart', [ALPHA, BETA, GAMMA]],
  ['shrinks to two', 'after its restart', [BETA, GAMMA]],
  ['shrinks to one', 'after its restart', [GAMMA]],
])('if the roll %s, a decree that its president has lost is recovered %s', (_, how, roll) => {
  const run = damagedPresident()
  const gamma = run.world.priest(GAMMA)
  const { core } = gamma
  const bits = roll.reduce((all, priest) => all | (1 << priest), 0)
  run.act('want', GAMMA, GAMMA, bits)
  for (let beats = 0; beats < 4; beats++) {
    run.act('tick', GAMMA, GAMMA, 100)
    exchange(run, [...OF_A_BALLOT, 'Beat', 'BeatAnswer'])
  }
  expect(core.roll).toHaveLength(roll.length)
  run.act('calm', GAMMA)
  expect([...run.world.cases]).toContain('recovers')
  expect(gamma.core === core ? 'without a restart' : 'after its restart').toBe(how)
})
