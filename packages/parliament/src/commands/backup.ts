import { type CallOptions, Citizen } from '@paxon/citizen'
import { BACKUP_DATE_LEVEL, jsonLine } from '@paxon/law'
import { BackupCheck, NewerBackupError } from '@paxon/ledger'
import { ParliamentError, sizeText } from '@paxon/wire'
import { command } from '../define-command.ts'
import { orNull, type Settings, value } from '../input/settings.ts'
import { keyTtl, path, wholeNumber } from '../input/value-parsers.ts'
import { addBackup, makeBackupFolder } from '../output/backup-folder.ts'
import { writeBackupFile } from '../output/backup-target.ts'
import { EXIT, printNote, printPieces, warn } from '../output/print-and-exit-codes.ts'
import { Progress } from '../output/progress.ts'
import { asCitizen, savingDeadlineOf, savingSettings } from '../settings/priests.ts'

const settings = {
  to: value<string | null>('the file to write, which is replaced only by a whole backup; FILE.gz is compressed', path, {
    defaultText: 'stdout',
    default: null,
  }),
  keep: orNull(
    'take --to as a folder, add a file to it, and then delete all but this many backups of this parliament',
    wholeNumber(1, 100_000),
    'one file',
  ),
  'if-older': orNull(
    'with --keep: do nothing if the folder has a younger backup of this parliament, or if there are no data yet',
    keyTtl,
    'always back up',
  ),
  ...savingSettings,
} satisfies Settings

export const backup = command({
  usage: 'backup',
  describe: 'write the whole state as of this moment, for "restore"; the parliament goes on meanwhile',
  settings,
  examples: [
    ['backup --to island.backup', 'the parliament of ./island, without risk for the last backup'],
    ['backup --to backups --keep 7', 'on a schedule: the folder has the last seven'],
    ['backup --to backups --keep 7 --if-older 1d', 'every few minutes: a backup each day, and after a restore'],
    ['backup --at ws://10.0.0.2:4701 | zstd > island.backup.zst', 'through another program'],
  ],
  run: async ({ values, origins, json }) => {
    const file = values.to === '-' ? null : values.to
    const { keep, 'if-older': ageMs } = values
    if (ageMs !== null && keep === null)
      throw new ParliamentError('USAGE', '--if-older needs a folder of backups: add --to backups --keep 7')
    if (keep !== null) {
      if (file === null) throw new ParliamentError('USAGE', '--keep needs a folder: give it one, such as --to backups')
      await makeBackupFolder(file)
      const skipped = ageMs === null ? null : await (await import('./backup-due.ts')).whyNotDue(file, ageMs, values)
      if (skipped !== null) {
        if (json) process.stderr.write(`${jsonLine({ skipped })}\n`)
        // Print only on a terminal: under cron the note would fill the log, or send a mail on each run.
        else if (process.stderr.isTTY) printNote(`no backup is due, since ${skipped}`)
        return EXIT.DONE
      }
    }
    if (file === null && process.stdout.isTTY)
      throw new ParliamentError(
        'USAGE',
        'a backup cannot be printed on a terminal: write it to a file, as with --to island.backup',
      )
    // Set a failure code in advance. If the reader of stdout quits early, the process exits at once with this code,
    // which shows that the backup is incomplete.
    process.exitCode = EXIT.NOT_DONE
    const { parliament, decree, bytes, digest, added } = await asCitizen(values, async (citizen, signal) => {
      const check = new BackupCheck()
      const pieces = checkedPieces(
        citizen,
        { signal, deadlineMs: savingDeadlineOf({ values, origins }) },
        check,
        new Progress(json),
      )
      let added: string | undefined
      if (file === null) await printPieces(pieces)
      else if (keep === null) await writeBackupFile(file, pieces)
      else {
        // The file is named after the parliament, whose id is in the first chunk.
        const first = await pieces.next()
        const { parliament } = check.head ?? check.finish()
        added = await addBackup({ folder: file, keep, parliament }, startingWith(first.value, pieces))
      }
      const made = check.finish()
      // What becomes of the bytes on stdout is unknown, so they must not keep the alert for an old backup quiet.
      if (file !== null) await report(citizen, signal)
      return { ...made, added }
    })
    const line = `backed up parliament ${parliament} as of decree ${decree}, ${bytes} bytes, digest ${digest}${added ? `, to ${added}` : ''}`
    process.stderr.write(`${json ? jsonLine({ parliament, decree, bytes, digest, file: added }) : line}\n`)
    return EXIT.DONE
  },
})

/** Tells the priests that a backup is on disk. The file is good even if that fails, so a failure only warns. */
async function report(citizen: Citizen, signal: AbortSignal): Promise<void> {
  try {
    const { level = 0 } = await citizen.status({ signal })
    if (level >= BACKUP_DATE_LEVEL) await Citizen.reportBackup(citizen, { signal })
  } catch (error) {
    if (!(error instanceof ParliamentError)) throw error
    warn(`the backup is complete, but the priests' metrics may not show it, since its report failed: ${error.message}`)
  }
}

async function* startingWith(first: Uint8Array | undefined, rest: AsyncIterable<Uint8Array>) {
  if (first !== undefined) yield first
  yield* rest
}

/**
 * Yields the chunks of a backup while verifying them.
 * @throws ParliamentError LEDGER_FAILED, at the latest after the last chunk, if the backup is corrupt
 */
async function* checkedPieces(
  citizen: Citizen,
  options: CallOptions,
  check: BackupCheck,
  progress: Progress,
): AsyncGenerator<Uint8Array, undefined> {
  try {
    progress.show('asking the priests to save the state')
    for await (const piece of citizen.backup(options)) {
      check.add(piece)
      if (check.head !== null) progress.show(`backing up ${sizeText(check.head.bytes)}`, check.length, check.head.bytes)
      yield piece
    }
    check.finish()
  } catch (error) {
    if (!(error instanceof RangeError)) throw error
    if (error instanceof NewerBackupError) throw new ParliamentError('USAGE', `the backup ${error.message}`)
    const why = `the backup did not arrive as it was sent, so run it again (it ${error.message.split(':')[0]})`
    throw new ParliamentError('LEDGER_FAILED', why, 'none')
  } finally {
    progress.clear()
  }
}
