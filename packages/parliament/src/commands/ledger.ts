import { ledgerLines, openArchive, rollIn } from '@paxon/archive'
import { NodeDisk } from '@paxon/ledger'
import { command } from '../define-command.js'
import { EXIT, printLines } from '../output/print-and-exit-codes.js'
import { type Settings, value } from '../settings/settings.js'
import { oneOf } from '../settings/value-parsers.js'

const settings = {
  format: value<'prose' | 'first'>('prose, or first: as the first program wrote it', oneOf(['prose', 'first']), {
    defaultText: 'prose',
    default: 'prose',
  }),
} satisfies Settings

export const ledger = command({
  usage: 'ledger <folder>',
  describe: "print a priest's ledger. It takes no lock and writes nothing, so the priest may be running",
  settings,
  args: { folder: 'the folder of the priest, DIR/NAME' },
  examples: [
    ['ledger ./island/alpha', 'as prose'],
    ['ledger ./island/alpha --json', 'the priest it belongs to, then one line for each decree'],
    ['ledger ./island/alpha --format first', 'the passed decrees as comma-separated values'],
  ],
  run: async ({ values, args: { folder = '' }, json }) => {
    const disk = new NodeDisk()
    const reading = openArchive(disk, folder)
    const format = json ? 'json' : values.format
    await printLines(ledgerLines(reading, format, format === 'first' ? null : rollIn(disk, folder, reading)))
    for (const finding of new Set(reading.findings)) process.stderr.write(`${finding}\n`)
    return EXIT.DONE
  },
})
