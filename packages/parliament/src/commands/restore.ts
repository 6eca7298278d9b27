import { restore as restoreIsland } from '@paxon/god'
import { counted, ParliamentError, sizeText } from '@paxon/wire'
import { restoredFor } from '../charter/charter.ts'
import { howToStart, warnOfOtherRoll } from '../charter/how-to-start.ts'
import { command } from '../define-command.ts'
import { readBackupName } from '../output/backup-folder.ts'
import { latestBackupIn } from '../output/choose-backup.ts'
import { oldLeasesText } from '../output/old-leases.ts'
import { EXIT, print } from '../output/print-and-exit-codes.ts'
import { withProgress } from '../output/progress.ts'
import { accessText } from '../output/restored-access.ts'
import { newParliament, newParliamentOptions } from '../settings/new-parliament.ts'

export const restore = command({
  usage: 'restore <file>',
  describe: 'found another parliament with the state of a backup, and say how to start it',
  settings: newParliament,
  args: {
    file: 'what "parliament backup" has written, also compressed with gzip; a folder for the backup with the highest decree in it or below; - for stdin',
  },
  examples: [
    ['restore paxon.backup --charter charter --dir restored', 'a folder for each founder, for "adopt"'],
    [
      'restore island.backup --dir ./island2',
      'with priests of the same names, in a folder that is empty or does not exist yet',
    ],
    ['restore paxon.backup --dir trial --new-secrets', 'a trial, in which the URLs of your accounts do not work'],
    ["restore island.backup --priests 'ada,bob,eve'", 'with other priests, in ./island'],
    ['restore - --end-leases < island.backup.gz', 'from stdin, with all locks free'],
  ],
  run: async ({ values, args: { file = '' }, json }) => {
    const options = newParliamentOptions(values)
    const { dir, secrets } = options
    const { charter, priests } = restoredFor(values)
    if (file === '-' && process.stdin.isTTY)
      throw new ParliamentError(
        'USAGE',
        'stdin is a terminal: name the file of the backup, or pipe it into the command',
      )
    const latest = file === '-' ? null : await latestBackupIn(file)
    const restored = await withProgress(json, (progress) =>
      restoreIsland({
        file: file === '-' ? process.stdin : (latest ?? file),
        ...options,
        priests,
        onRead: (bytes, of) =>
          bytes < of
            ? progress.show(`restoring ${sizeText(of)}`, bytes, of)
            : progress.show('checking the new folders'),
      }),
    )
    const { parliament, decree, from, leases, keys, revision, accounts } = restored
    const date = readBackupName(latest ?? file)?.date
    const facts = [`decree ${from.decree}`, date && `dated ${date}`, keys !== null && counted(keys, 'key')]
    print(
      json,
      {
        parliament,
        decree,
        priests: restored.priests,
        from,
        leases,
        file: latest ?? undefined,
        date,
        keys,
        revision,
        accounts,
        secrets,
      },
      [
        `The backup${latest === null ? '' : ' with the highest decree'} is ${latest ?? (file === '-' ? 'on stdin' : file)}: ${facts.filter(Boolean).join(', ')}.`,
        `Parliament ${parliament} is founded in ${dir}, with the state of parliament ${from.parliament} as of decree ${from.decree}.`,
        ...(revision === undefined ? [] : [revisionText(revision)]),
        ...oldLeasesText(leases),
        ...accessText(accounts, options, values),
        howToStart(restored, dir, null, charter, values.compose),
      ].join('\n'),
    )
    warnOfOtherRoll(restored, charter)
    return EXIT.DONE
  },
})

const revisionText = (revision: number): string =>
  `The state has revision ${revision} of its law. Start the priests with that revision to keep it as it is. A higher one runs its migrate at once, so correct a bad migrate first.`
