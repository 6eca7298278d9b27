import { type AmendEnvelope, TERMS_LEVEL } from '@paxon/law'
import { badRequest, ParliamentError } from '@paxon/wire'
import { type BackupCalls, SAVE_MS } from './backup.js'

export type LawMode = AmendEnvelope['mode']

/** Pauses or resumes a user-defined law. A pause completes once a majority has saved the state. */
export async function setLawMode({ status, call }: BackupCalls, law: LawMode): Promise<{ readonly decree: number }> {
  const { name, latestLevel = 1 } = await status()
  if (latestLevel < TERMS_LEVEL) throw olderRelease(name)
  const { decree, by, body } = await call((done) => ({ kind: 'save', law, done }))
  // An empty body means that the call was retried at an older priest, which mistook it for the start of a backup.
  if (body.length === 0) throw olderRelease(by)
  if (law === 'running') return { decree }
  const saved = await call((done) => ({ kind: 'saved', decree, offset: null, done }), SAVE_MS).catch(notSaved)
  // As a side effect, the `saved` request opened a backup, which would hold one of the priest's few backup slots for a
  // minute. Free the slot by reading past the backup's end.
  call((done) => ({ kind: 'saved', decree: saved.decree, offset: Number.MAX_SAFE_INTEGER, done })).catch(() => {})
  return { decree }
}

function notSaved(cause: unknown): never {
  if (!(cause instanceof ParliamentError)) throw cause
  const what = 'The law is paused, but its state may not be saved. Do not edit it yet: pause it again, or resume it.'
  throw new ParliamentError(cause.code, `${what} ${cause.message}`, 'unknown', { cause })
}

const olderRelease = (name: string) =>
  badRequest(
    `Pausing a law needs feature level ${TERMS_LEVEL}, and ${name} runs an older release: upgrade all priests with the law unchanged.`,
  )
