import { readdir } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { asErrno, NewerBackupError } from '@paxon/ledger'
import { ParliamentError } from '@paxon/wire'
import type { Values } from '../input/settings.ts'
import { readBackupName } from '../output/backup-folder.ts'
import { checkBackupFile } from '../output/backup-target.ts'
import { printNote } from '../output/print-and-exit-codes.ts'
import { tlsFilesFrom } from '../reloading/certificates.ts'
import { type citizenSettings, priestAddresses } from '../settings/priests.ts'
import { countdown } from '../settings/shared-flags.ts'
import { accessWith, askStatus, isOver, surveyPriests } from '../survey/ask-all-priests.ts'

const ASK_AGAIN_MS = 500

/**
 * Returns the reason why `backup --if-older` has nothing to do, or null if a backup is due. Only intact backups of the
 * current parliament count, so one is due after a restore. Files dated in the future or in subfolders are ignored.
 * @throws ParliamentError NO_PRESIDENT if no priest with a president answers
 */
export async function whyNotDue(folder: string, ageMs: number, values: Values<typeof citizenSettings>) {
  const { parliament, store, ownLaw } = await workingPriest(values)
  const files = (await readdir(folder)).sort().flatMap((name) => {
    const named = readBackupName(name)
    return named !== null && parliament?.startsWith(named.parliament) ? { name, date: named.date } : []
  })
  if (files.length === 0 && (store ?? ownLaw?.memory)?.usedBytes === 0) return 'the parliament has no data yet'
  const now = Date.now()
  const recent = files.findLast(({ date }) => Date.parse(date) <= now && Date.parse(date) > now - ageMs)
  if (recent === undefined || (await isDamaged(join(folder, recent.name)))) return null
  return `the last one is from ${recent.date}`
}

/** Verifies a backup file. One that we may not read, or that a newer release wrote, is assumed to be intact. */
async function isDamaged(file: string): Promise<boolean> {
  try {
    await checkBackupFile(file, file.endsWith('.gz'))
    return false
  } catch (error) {
    const { code, message } = asErrno(error)
    if (error instanceof NewerBackupError || code === 'EACCES') return false
    printNote(`a backup is due, since ${file} ${error instanceof RangeError ? message : `cannot be read (${message})`}`)
    return true
  }
}

/**
 * Returns the status of the most up-to-date priest that knows a president. A priest without a president may still
 * belong to the old parliament after a restore. Status requests are cheap: they need no decree or snapshot.
 */
async function workingPriest(values: Values<typeof citizenSettings>) {
  const addresses = await priestAddresses(values)
  const access = accessWith(values['secret-file'], (await tlsFilesFrom(values)).tls, values.url)
  for (const leftMs = countdown(values.deadline); !isOver(leftMs); await sleep(ASK_AGAIN_MS)) {
    const lines = await surveyPriests(addresses, (url, parliament) => askStatus(url, parliament, access, leftMs))
    const working = lines.filter(({ president }) => president !== null)
    const [furthest] = working.sort((a, b) => (b.applied ?? 0) - (a.applied ?? 0))
    if (furthest !== undefined) return furthest
  }
  const why = 'no priest with a president answers, so no backup can be made: see what "parliament health" says'
  throw new ParliamentError('NO_PRESIDENT', why, 'none')
}
