import { restore as restoreIsland } from '@paxon/god'
import { ParliamentError } from '@paxon/wire'
import { restoredFor } from '../charter/charter.js'
import { command } from '../define-command.js'
import { newestBackupIn } from '../output/backup-folder.js'
import { howToStart } from '../output/how-to-start.js'
import { oldLeasesText } from '../output/old-leases.js'
import { EXIT, print } from '../output/print-and-exit-codes.js'
import { restoredCharter } from '../settings/charter.js'
import { endLeases, islandDir, priestNames } from '../settings/priests.js'
import type { Settings } from '../settings/settings.js'

const settings = {
  charter: restoredCharter,
  dir: islandDir,
  priests: priestNames,
  'end-leases': endLeases,
} satisfies Settings

export const restore = command({
  usage: 'restore <file>',
  describe: 'found another parliament with the state of a backup, and say how to start it',
  settings,
  args: {
    file: 'what "parliament backup" has written, also compressed with gzip; the folder of --keep for its newest backup; - for stdin',
  },
  examples: [
    ['restore paxon.backup --charter charter --dir restored', 'a folder for each founder, for "serve --dir"'],
    [
      'restore island.backup --dir ./island2',
      'with priests of the same names, in a folder that is empty or does not exist yet',
    ],
    ['restore island.backup --priests ada,bob,eve', 'with other priests, in ./island'],
    ['restore - --end-leases < island.backup.gz', 'from stdin, with all locks free'],
  ],
  run: async ({ values, args: { file = '' }, json }) => {
    const { dir, 'end-leases': endLeases } = values
    const { charter, priests } = restoredFor(values)
    if (file === '-' && process.stdin.isTTY)
      throw new ParliamentError(
        'USAGE',
        'stdin is a terminal: name the file of the backup, or pipe it into the command',
      )
    const newest = file === '-' ? null : await newestBackupIn(file)
    const restored = await restoreIsland({
      file: file === '-' ? process.stdin : (newest ?? file),
      dir,
      endLeases,
      priests,
    })
    const { parliament, decree, from, leases } = restored
    print(
      json,
      { parliament, decree, priests: restored.priests, from, leases, file: newest ?? undefined },
      [
        ...(newest === null ? [] : [`The newest backup is ${newest}.`]),
        `Parliament ${parliament} is founded in ${dir}, with the state of parliament ${from.parliament} as of decree ${from.decree}.`,
        ...oldLeasesText(leases),
        howToStart(restored, dir, null, charter),
      ].join('\n'),
    )
    return EXIT.DONE
  },
})
