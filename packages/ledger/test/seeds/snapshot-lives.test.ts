import { heldToOf } from '@paxon/synod'
import * as fc from 'fast-check'
import type { Ledger } from '../../src/index.ts'
import {
  CUT_FORMAT,
  digestOf,
  FOUNDING,
  finishSnapshot,
  lawAt,
  Machine,
  passedTo,
  readDigest,
  textOf,
  voted,
} from '../kit.ts'

/**
 * A ledger that is written, saved, cut, and left behind, whose process or machine ends between any two operations of
 * the disk. It must hold all that it reported as synced: each decree is in its pages, or in the snapshot from which the
 * law starts.
 */

const decree = (number: number): string => `${number}:`.padEnd(900, '.')
const law = (number: number): Uint8Array => lawAt(number, 2_000)

/** What happens in a life, each after the one before is done. */
type Act =
  /** Votes for so many further decrees, which then pass. */
  | { readonly do: 'pass'; readonly count: number }
  /** Votes for a decree that others pass later. */
  | { readonly do: 'vote'; readonly ahead: number }
  | { readonly do: 'save' }
  | { readonly do: 'agree' }
  | { readonly do: 'cut' }
  /** The priest was cut off: it receives a snapshot of so many decrees more than it has. */
  | { readonly do: 'receive'; readonly ahead: number }
  /** The next sync fails, of whichever file or folder. */
  | { readonly do: 'fail' }

/** What the ledger has reported as durable. */
interface Known {
  passed: number
  readonly votes: Set<number>
  round: number
}

class Life {
  readonly machine: Machine
  readonly known: Known = { passed: 0, votes: new Set(), round: 0 }

  /** Of the last ledger that carried out all its acts. */
  keptFrom = 1

  constructor(seed: number) {
    this.machine = new Machine(seed, 16 * 1024)
    const ledger = this.machine.open()
    this.machine.write(ledger, { type: 'Founded', founding: FOUNDING })
    ledger.close(() => undefined)
    this.machine.queue.run()
  }

  /** @returns whether the disk carried out all of it */
  run(acts: readonly Act[], steps: number): boolean {
    this.machine.disk.operationsLeft = steps
    const result = this.machine.tryOpen()
    if (result?.ok !== true) return false
    result.ledger.raiseFormat(CUT_FORMAT)
    for (const act of acts) if (this.isAlive) this.act(result.ledger, act)
    this.keptFrom = result.ledger.keptFrom
    return this.isAlive
  }

  end(how: 'killed' | 'crashed'): void {
    if (how === 'killed') this.machine.kill()
    else this.machine.crash()
  }

  expectSound(): void {
    const { machine, known } = this
    const ledger = machine.open()
    const { opened, durableState } = ledger
    expect(['whole', 'torn']).toContain(opened.case)
    expect(opened.lacksSnapshot).toBe(false)
    expect(durableState.nextBal?.round ?? 0).toBeGreaterThanOrEqual(known.round)
    const start = opened.snapshot?.number ?? 0
    if (opened.snapshot !== null) expect(readDigest(machine, ledger, start)).toBe(digestOf(law(start)))
    const heldTo = heldToOf(durableState)
    expect(heldTo).toBeGreaterThanOrEqual(Math.max(start, known.passed))
    for (let after = start; after < heldTo;) {
      const { decrees } = machine.read(ledger, after, 1_000_000)
      expect(decrees.length).toBeGreaterThan(0)
      for (const bytes of decrees) {
        after += 1
        expect(textOf(bytes)).toBe(decree(after))
      }
    }
    for (const number of known.votes) if (number > heldTo) expect(durableState.entries.has(number)).toBe(true)
    known.passed = heldTo
    ledger.close(() => undefined)
    machine.queue.run()
  }

  private get isAlive(): boolean {
    return this.machine.disk.operationsLeft > 0
  }

  private act(ledger: Ledger, act: Act): void {
    const { machine, known } = this
    const { snapshots } = ledger
    const { passedTo: passed, writtenTo } = ledger.durableState
    switch (act.do) {
      case 'pass':
        for (let number = passed + 1; number <= passed + act.count; number++)
          this.write(ledger, [voted(1, number, decree(number)), passedTo(number)], () => {
            known.passed = Math.max(known.passed, number)
          })
        return
      case 'vote': {
        const number = passed + act.ahead
        const round = known.round + 1
        this.write(ledger, [voted(round, number, decree(number))], () => {
          known.round = round
          known.votes.add(number)
        })
        return
      }
      case 'save':
        if (writtenTo > 0) finishSnapshot(machine, snapshots.write(writtenTo), law(writtenTo))
        return
      case 'agree':
        for (const { number } of snapshots.all) snapshots.agree(number)
        return machine.queue.run()
      case 'fail':
        return machine.disk.failNextSync()
      case 'cut':
        return ledger.cut(writtenTo)
      case 'receive': {
        const number = passed + act.ahead
        const bytes = law(number)
        const writer = snapshots.receive({ number, digest: digestOf(bytes), bytes: bytes.length })
        finishSnapshot(machine, writer, bytes)
      }
    }
  }

  private write(ledger: Ledger, records: Parameters<Ledger['append']>[0], synced: () => void): void {
    const position = ledger.append(records)
    ledger.onSynced = (upTo) => upTo >= position && synced()
    ledger.flush()
    this.machine.queue.run()
  }
}

/** Two of the decrees fill a page, so that the last ones let the first page go. */
const SCRIPT: readonly Act[] = [
  { do: 'pass', count: 2 },
  { do: 'save' },
  { do: 'agree' },
  { do: 'vote', ahead: 2 },
  { do: 'pass', count: 1 },
  { do: 'save' },
  { do: 'agree' },
  { do: 'cut' },
  { do: 'pass', count: 1 },
  { do: 'vote', ahead: 9 },
  { do: 'receive', ahead: 6 },
]

test.each(['killed', 'crashed'] as const)('loses nothing when it is %s at any step', (how) => {
  for (let steps = 0; ; steps++) {
    const life = new Life(steps)
    const isThrough = life.run(SCRIPT, steps)
    life.end(how)
    life.expectSound()
    life.machine.loseUnsynced()
    life.expectSound()
    if (!isThrough) continue
    expect(steps).toBeGreaterThan(50)
    expect(life.keptFrom).toBeGreaterThan(1)
    return
  }
})

test('loses nothing in many lives', async () => {
  const act: fc.Arbitrary<Act> = fc.oneof(
    { weight: 4, arbitrary: fc.record({ do: fc.constant('pass' as const), count: fc.integer({ min: 1, max: 5 }) }) },
    { weight: 1, arbitrary: fc.record({ do: fc.constant('vote' as const), ahead: fc.integer({ min: 1, max: 9 }) }) },
    { weight: 2, arbitrary: fc.constant({ do: 'save' as const }) },
    { weight: 2, arbitrary: fc.constant({ do: 'agree' as const }) },
    { weight: 2, arbitrary: fc.constant({ do: 'cut' as const }) },
    { weight: 1, arbitrary: fc.constant({ do: 'fail' as const }) },
    { weight: 1, arbitrary: fc.record({ do: fc.constant('receive' as const), ahead: fc.integer({ min: 1, max: 9 }) }) },
  )
  const life = fc.record({
    acts: fc.array(act, { maxLength: 9 }),
    steps: fc.oneof(fc.integer({ min: 0, max: 150 }), fc.constant(Number.POSITIVE_INFINITY)),
    end: fc.constantFrom('killed' as const, 'crashed' as const),
    /** Whether the next process ends while it opens the ledger. */
    stopsAt: fc.option(fc.integer({ min: 0, max: 12 })),
  })
  await fc.assert(
    fc.property(fc.nat(), fc.array(life, { minLength: 1, maxLength: 5 }), (seed, lives) => {
      const lived = new Life(seed)
      for (const { acts, steps, end, stopsAt } of lives) {
        lived.run(acts, steps)
        lived.end(end)
        if (stopsAt !== null) {
          lived.run([], stopsAt)
          lived.end(end)
        }
        lived.expectSound()
      }
    }),
    { seed: 1990, numRuns: 30 },
  )
})
