import { SNAPSHOTS_LEVEL } from '@paxon/law'
import { badRequest, type PriestStatus } from '@paxon/wire'
import type { Answer, Operation } from './calls/call.js'

/** What `backup` needs of a citizen. */
export interface BackupCalls {
  status(): Promise<PriestStatus>
  /** @param leastMs this call may take so long, unless the user gave a deadline for the backup */
  call(build: (done: (answer: Answer) => void) => Operation, leastMs?: number): Promise<Answer>
}

/** A large state takes long to be written to the disks of a majority. */
export const SAVE_MS = 600_000

/** Has the state saved, and reads it. The pieces together are a backup file. */
export async function* readBackup({ status, call }: BackupCalls): AsyncGenerator<Uint8Array, void, undefined> {
  // A priest of an older release does not know the requests, and would close the connection.
  const { name, latestLevel = 1 } = await status()
  if (latestLevel < SNAPSHOTS_LEVEL)
    throw badRequest(
      `Backups need feature level ${SNAPSHOTS_LEVEL}, and ${name} runs an older release: upgrade all priests, which "parliament status" shows.`,
    )
  const saved = await call((done) => ({ kind: 'save', done }))
  // Where a later state was saved meanwhile, that one may be sent instead.
  const { decree, body: start } = await call(
    (done) => ({ kind: 'saved', decree: saved.decree, offset: null, done }),
    SAVE_MS,
  )
  yield start.slice()
  for (let offset = 0; ; ) {
    const { body } = await call((done) => ({ kind: 'saved', decree, offset, done }))
    if (body.length === 0) return
    yield body.slice()
    offset += body.length
  }
}
