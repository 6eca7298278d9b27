import type { Citizen } from '@paxon/citizen'
import { BackupCheck, type BackupHead } from '@paxon/ledger'
import { ParliamentError } from '@paxon/wire'
import { command } from '../define-command.js'
import { writeBackupFile } from '../output/backup-target.js'
import { EXIT, printPieces, progressLine } from '../output/print-and-exit-codes.js'
import { asCitizen, citizenSettings } from '../settings/priests.js'
import { type Settings, value } from '../settings/settings.js'
import { path } from '../settings/value-parsers.js'

const settings = {
  to: value<string | null>('the file to write, which is replaced only by a whole backup; FILE.gz is compressed', path, {
    defaultText: 'stdout',
    default: null,
  }),
  ...citizenSettings,
} satisfies Settings

export const backup = command({
  usage: 'backup',
  describe: 'write the whole state as of this moment, for "restore"; the parliament goes on meanwhile',
  settings,
  examples: [
    ['backup --to island.backup', 'the parliament of ./island, without risk for the last backup'],
    ['backup --at ws://10.0.0.2:4701 | zstd > island.backup.zst', 'through another program'],
  ],
  run: async ({ values, json }) => {
    const file = values.to === '-' ? null : values.to
    if (file === null && process.stdout.isTTY)
      throw new ParliamentError('USAGE', 'a backup is no text for a terminal: write it to a file, --to island.backup')
    // If the reader stops before the end, the process ends with this code: what it has is no backup.
    process.exitCode = EXIT.NOT_DONE
    const { parliament, decree, bytes, digest } = await asCitizen(values, async (citizen, signal) => {
      const check = new BackupCheck()
      const pieces = checkedPieces(citizen, signal, check, progressLine(json))
      await (file === null ? printPieces(pieces) : writeBackupFile(file, pieces))
      return check.finish()
    })
    const line = `backed up parliament ${parliament} as of decree ${decree}, ${bytes} bytes, digest ${digest}`
    process.stderr.write(`${json ? JSON.stringify({ parliament, decree, bytes, digest }) : line}\n`)
    return EXIT.DONE
  },
})

/** @throws ParliamentError LEDGER_FAILED, at the latest after the last piece, if they are no intact backup */
async function* checkedPieces(
  citizen: Citizen,
  signal: AbortSignal,
  check: BackupCheck,
  show: (progress: string) => void,
): AsyncGenerator<Uint8Array, undefined> {
  try {
    for await (const piece of citizen.backup({ signal })) {
      check.add(piece)
      show(progressText(check.length, check.head))
      yield piece
    }
    check.finish()
  } catch (error) {
    if (!(error instanceof RangeError)) throw error
    const why = `the backup did not arrive as it was sent, so run it again (it ${error.message.split(':')[0]})`
    throw new ParliamentError('LEDGER_FAILED', why, 'none')
  } finally {
    show('')
  }
}

const progressText = (arrived: number, head: BackupHead | null): string =>
  head === null
    ? ''
    : `backing up ${Math.ceil(head.bytes / 2 ** 20)} MiB: ${Math.floor((100 * arrived) / head.bytes)} %`
