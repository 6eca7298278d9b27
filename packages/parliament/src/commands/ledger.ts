import { ledgerLines, openArchive, rollIn } from '@paxon/archive'
import { NodeDisk } from '@paxon/ledger'
import { command } from '../define-command.ts'
import { EXIT, printLines } from '../output/print-and-exit-codes.ts'
import { archiveFormat } from '../settings/shared-flags.ts'

export const ledger = command({
  usage: 'ledger <folder>',
  describe: "print a priest's ledger. It takes no lock and writes nothing, so the priest may be running",
  settings: { format: archiveFormat },
  args: { folder: 'the folder of the priest, DIR/NAME' },
  examples: [
    ['ledger ./island/alpha', 'as prose'],
    ['ledger ./island/alpha --json', 'the priest it belongs to, then one line for each decree'],
    ['ledger ./island/alpha --format csv', 'the passed decrees as comma-separated values'],
  ],
  run: async ({ values, args: { folder = '' }, json }) => {
    const disk = new NodeDisk()
    const reading = openArchive(disk, folder)
    const format = json ? 'json' : values.format === 'prose' ? 'prose' : 'first'
    await printLines(ledgerLines(reading, format, format === 'first' ? null : rollIn(disk, folder, reading)))
    for (const finding of new Set(reading.findings)) process.stderr.write(`${finding}\n`)
    return EXIT.DONE
  },
})
