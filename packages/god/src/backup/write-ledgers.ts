import { type Disk, type FileLedger, finished, openLedger, type SnapshotWriter } from '@paxon/ledger'
import type { Founding, LedgerRecord, Seat } from '@paxon/synod'

export interface LedgerWriterOptions {
  readonly disk: Disk
  /** Schedules `call` for a later event loop iteration. */
  readonly later: (call: () => void) => void
}

/** The initial contents of a new parliament's ledgers. */
export interface Beginning {
  readonly founding: Founding
  /** The snapshot's decree number. */
  readonly decree: number
  readonly snapshot: AsyncIterable<Uint8Array>
}

/**
 * Writes a ledger for each priest of a new parliament. No priest runs yet, so no vote is needed: each ledger records
 * the founding decree as passed, and the snapshot as agreed by a majority. The snapshot is read once and streamed to
 * all ledgers.
 */
export async function writeLedgers(
  dir: string,
  { founding, decree, snapshot }: Beginning,
  options: LedgerWriterOptions,
): Promise<void> {
  const ledgers: FileLedger[] = []
  const writers: SnapshotWriter[] = []
  try {
    for (const seat of founding.roll) {
      const ledger = await opened(dir, seat, options)
      ledgers.push(ledger)
      ledger.raiseFormat(founding.format)
      await written(ledger, [{ type: 'Founded', founding }])
      writers.push(ledger.snapshots.write(decree))
    }
    for await (const piece of snapshot)
      await Promise.all(writers.map((writer) => finished((done) => writer.write(piece, done))))
    await Promise.all(writers.map((writer) => finished((done) => writer.finish((_, error) => done(error)))))
    for (const { snapshots } of ledgers) await new Promise<void>((done) => snapshots.agree(decree, done))
  } finally {
    await Promise.all(ledgers.map(closed))
  }
  // Reopening advances each ledger to its snapshot, so that it can be read and audited before any priest has run.
  for (const seat of founding.roll) {
    const ledger = await opened(dir, seat, options)
    const { passedTo } = ledger.durableState
    await closed(ledger)
    if (passedTo !== decree)
      throw new Error(`the ledger of ${seat.name} begins at decree ${passedTo}, not at ${decree}`)
  }
}

const opened = (dir: string, { name, birth }: Seat, { disk, later }: LedgerWriterOptions): Promise<FileLedger> =>
  new Promise((resolve, reject) => {
    openLedger({ disk, folder: `${dir}/${name}`, name, later, drawBirth: () => birth, now: () => 0 }, (result) => {
      if (result.ok) resolve(result.ledger)
      else reject(result.error)
    })
  })

const written = (ledger: FileLedger, records: readonly LedgerRecord[]): Promise<void> =>
  new Promise((resolve, reject) => {
    ledger.onSynced = () => resolve()
    ledger.onFailed = reject
    ledger.append(records)
    ledger.flush()
  })

const closed = (ledger: FileLedger): Promise<void> => new Promise((done) => ledger.close(done))
