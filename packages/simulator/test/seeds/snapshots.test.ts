import { createHash } from 'node:crypto'
import { audit, auditProse } from '@paxon/archive'
import { encodeEnvelope, LawExecutor, SNAPSHOTS_LEVEL } from '@paxon/law'
import { type Disk, SimulatedDisk, type SnapshotInfo } from '@paxon/ledger'
import { birthOf, type Founding, nameOf } from '@paxon/synod'
import { SnapshotChecker } from '../../src/checkers/snapshots.ts'
import { drawPlan, failureText, type Plan, simulate } from '../../src/index.ts'
import { Verdict } from '../../src/outcome.ts'
import { SimulatedLaw } from '../../src/world/law.ts'
import { small } from './first-failure.ts'

/** For a busy machine. */
jest.setTimeout(60_000)

const SNAPSHOTS = { snapshotIntervals: { decrees: 5, bytes: 2_000 }, history: 1 }

/** Ledgers are cut after a few decrees, and nothing else happens but what a test adds. */
const cutOften = (more: Partial<Plan>) => ({
  seed: 3,
  changePlan: (plan: Plan): Plan => ({
    ...small(plan),
    leases: null,
    alpha: 2,
    snapshots: SNAPSHOTS,
    faults: {},
    safetyMs: 2_000,
    ...more,
  }),
})

test('many runs cut their ledgers, and many do not', () => {
  const plans = Array.from({ length: 100 }, (_, seed) => drawPlan(seed))
  const share = plans.filter(({ snapshots }) => snapshots !== null).length / plans.length
  expect(share).toBeGreaterThan(0.2)
  expect(share).toBeLessThan(0.6)
})

test('a parliament whose ledgers are cut again and again is clean, also if snapshots are damaged', async () => {
  const options = cutOften({ faults: { 'snapshot damage': 300, kill: 500, wipe: 1_000 } })
  // Not every seed wipes a ledger after the others have cut their first decrees.
  let hasBoth = false
  for (let seed = 1; seed <= 12 && !hasBoth; seed++) {
    const lines: string[] = []
    const outcome = await simulate({ ...options, seed, onLine: (line) => lines.push(line) })
    if (outcome.ending !== 'clean') throw new Error(failureText(outcome))
    const isReceived = lines.some((line) => line.includes('received the snapshot'))
    hasBoth = isReceived && (outcome.faults['snapshot damage'] ?? 0) > 0
  }
  expect(hasBoth).toBe(true)
})

test('so is one that loses power between the pieces of a restore, and between the syncs of a save', async () => {
  const options = cutOften({
    largeValues: { share: 1, bytes: [400_000, 600_000], bytesInAll: 3_000_000 },
    faults: { 'power loss': 150 },
  })
  const seen = { unfinishedRestores: 0, unsyncedSaves: 0 }
  const { restoreInPieces } = LawExecutor.prototype
  const { crash } = SimulatedDisk.prototype
  const spies = [
    jest.spyOn(LawExecutor.prototype, 'restoreInPieces').mockImplementation(function (this: LawExecutor, length) {
      const restoring = restoreInPieces.call(this, length)
      let hasBegun = false
      return {
        add(piece) {
          if (!hasBegun) seen.unfinishedRestores += 1
          hasBegun = true
          restoring.add(piece)
        },
        finish() {
          seen.unfinishedRestores -= 1
          restoring.finish()
        },
      }
    }),
    jest.spyOn(SimulatedDisk.prototype, 'crash').mockImplementation(function (this: SimulatedDisk) {
      const folder = `island/${this.list('island')?.[0]}/snapshots`
      const file = this.list(folder)?.find((name) => name.endsWith('.writing'))
      // The first frame has a sync of its own, and the next two may share one.
      if (file !== undefined && this.size(`${folder}/${file}`) > 2 * 2 ** 18) seen.unsyncedSaves += 1
      crash.call(this)
    }),
  ]
  const hasBoth = () => seen.unfinishedRestores > 0 && seen.unsyncedSaves > 0
  try {
    // Each run takes seconds, so the search begins at a seed that is known to reach both cases.
    for (let seed = 11; seed <= 40 && !hasBoth(); seed++) {
      const outcome = await simulate({ ...options, seed })
      if (outcome.ending !== 'clean') throw new Error(failureText(outcome))
    }
  } finally {
    for (const spy of spies) spy.mockRestore()
  }
  expect(hasBoth()).toBe(true)
})

test('an audit of ledgers that were cut at different places raises no false alarm, and says what it checked', async () => {
  const disks: SimulatedDisk[] = []
  const options = cutOften({ faults: { kill: 400, isolation: 500 } })
  const outcome = await simulate({
    ...options,
    wrapDisk: (disk) => {
      // It is asked at each start of a priest. At first all start in turn.
      if (!disks.includes(disk)) disks.push(disk)
      return disk
    },
  })
  const names = outcome.plan.priests.map(({ name }) => name)
  const report = audit(islandOf(new Map(names.map((name, i) => [name, disks[i]]))), 'island')
  expect(report).toMatchObject({ violations: [], passedTo: outcome.decrees })
  if (report === null) return
  expect(report.from).toBeGreaterThan(1)
  expect(report.priests.map(({ keptFrom }) => keptFrom > 1 && keptFrom <= report.from)).toContain(true)
  expect([...auditProse(report)]).toContainEqual(expect.stringMatching(`^Ledgers were cut.* decree ${report.from},`))
})

/** The folders of all priests, as if they were on one disk. */
function islandOf(disks: ReadonlyMap<string, SimulatedDisk | undefined>): Disk {
  const [first] = disks.values()
  if (first === undefined) throw new Error('there is no disk')
  const diskOf = (path: string) => disks.get(path.split('/')[1] ?? '') ?? first
  return new Proxy<Disk>(first, {
    get: (_, key) => {
      if (key === 'list') return (path: string) => (path === 'island' ? [...disks.keys()] : diskOf(path).list(path))
      if (key === 'read') return (path: string, from: number, bytes: number) => diskOf(path).read(path, from, bytes)
      if (key === 'size') return (path: string) => diskOf(path).size(path)
      return Reflect.get(first, key)
    },
  })
}

describe('the checker of snapshots', () => {
  const founding: Founding = {
    parliament: 'p',
    roll: [{ name: nameOf('alpha'), incarnation: 1, birth: birthOf('00000000000000aa'), weight: 1 }],
    alpha: 1,
    law: { name: 'witness', version: 1 },
    format: SNAPSHOTS_LEVEL,
  }
  const stateAfter = (decrees: readonly Uint8Array[]): string => {
    const { roll: seats, alpha, format: level } = founding
    const executor = new LawExecutor(new SimulatedLaw(() => {}), { seats, alpha, level })
    for (const [index, decree] of decrees.entries()) executor.apply(index + 1, decree)
    return createHash('sha256').update(executor.snapshot()).digest('hex').slice(0, 32)
  }
  const decrees = [encodeEnvelope({ kind: 'save' }), new Uint8Array(0)]
  const snapshot = (number: number, digest: string) => ({ number, digest, bytes: 1, agreed: true })

  function judge(...found: SnapshotInfo[][]): string | null {
    const verdict = new Verdict(() => {})
    const checker = new SnapshotChecker(verdict)
    for (const [index, snapshots] of found.entries()) checker.found(snapshots, `ledger ${index}`)
    checker.check(founding, decrees, new SimulatedLaw(() => {}))
    return verdict.why
  }

  it('accepts the state that follows from the decrees', () => {
    expect(judge([snapshot(1, stateAfter(decrees.slice(0, 1)))], [snapshot(2, stateAfter(decrees))])).toBeNull()
  })

  it('finds two that differ, and one that a majority has and that is wrong', () => {
    const right = stateAfter(decrees.slice(0, 1))
    const wrong = '0'.repeat(32)
    expect(judge([snapshot(1, right)], [snapshot(1, wrong)])).toMatch(/different snapshots as of decree 1/)
    expect(judge([snapshot(1, wrong)])).toMatch(/as of decree 1 is not the state/)
    expect(judge([{ ...snapshot(1, wrong), agreed: false }])).toBeNull()
  })
})
