import { KeyValueLaw, LawExecutor } from '@paxon/law'
import type { SnapshotStore } from '@paxon/ledger'
import { type RestoreOptions, restoreLaw } from '../../src/law/restore-law.ts'
import { silentLog } from '../../src/logging/log.ts'

/** A law is restored from two pieces, and is wanted for so many of them. The ledger stays open, as in a rebuild. */
function restoredWith(wantedPieces: number) {
  const saved = new LawExecutor(new KeyValueLaw())
  saved.apply(1, new Uint8Array(0))
  const bytes = saved.snapshot()
  let reads = 0
  const lend: SnapshotStore['lend'] = (_number, offset, _maxBytes, done) => {
    reads += 1
    done(bytes.subarray(offset, offset + Math.ceil(bytes.length / 2)), null)
  }
  const snapshots = { all: [{ number: 1, bytes: bytes.length, agreed: true }], lend }
  const ledger = { snapshots, keptFrom: 1, notes: { goOnFrom: () => {} } } as unknown as RestoreOptions['ledger']
  const executor = new LawExecutor(new KeyValueLaw())
  const isWanted = () => reads <= wantedPieces
  const ends: (Error | null)[] = []
  restoreLaw(
    { ledger, executor, firstState: executor.snapshot(), upTo: 1, log: silentLog, isWanted, onRead: () => {} },
    (error) => ends.push(error),
  )
  return { reads, number: executor.number, ends }
}

test('a restore that is not wanted any more reads no further, leaves the law as it is, and calls nobody back', () => {
  expect(restoredWith(0)).toEqual({ reads: 1, number: 0, ends: [] })
  expect(restoredWith(1)).toEqual({ reads: 2, number: 0, ends: [] })
  expect(restoredWith(2)).toEqual({ reads: 2, number: 1, ends: [null] })
})
