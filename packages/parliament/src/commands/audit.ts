import { auditJson, audit as auditOf, auditProse, figure } from '@paxon/archive'
import { NodeDisk } from '@paxon/ledger'
import { ParliamentError } from '@paxon/wire'
import { command } from '../define-command.ts'
import { flag, type Settings, value } from '../input/settings.ts'
import { wholeNumber } from '../input/value-parsers.ts'
import { EXIT, print, printLines, wantsColours } from '../output/print-and-exit-codes.ts'
import { colouredAudit } from '../output/story-lines.ts'

const settings = {
  decree: value<number | null>(
    'draw the ballots for this decree, as Figure 1 of the paper',
    wholeNumber(1, Number.MAX_SAFE_INTEGER),
    {
      default: null,
    },
  ),
  trace: flag('replay the messagebooks too: each line must be a step that the protocol allows'),
} satisfies Settings

export const audit = command({
  usage: 'audit <folder>',
  describe: 'check the ledgers of an island, running or stopped. It takes no lock and writes nothing',
  settings,
  args: { folder: 'the folder of the island' },
  examples: [
    [
      'audit ./island',
      'exit code 0: no violations; 1: violations, with the ledgers and pages that show them; 2: nothing to check',
    ],
    ['audit ./island --trace', 'the messagebooks too, with the first line that the protocol does not allow'],
    ['audit ./island --decree 17', 'who was asked and who voted in each ballot'],
  ],
  run: async ({ values, args: { folder = '' }, json }) => {
    const disk = new NodeDisk()
    if (values.decree !== null) {
      if (values.trace)
        throw new ParliamentError('USAGE', '--decree draws ballots and checks nothing: leave out --trace, or --decree')
      const lines = figure(disk, folder, values.decree)
      if (json) print(true, { decree: values.decree, figure: lines }, '')
      else await printLines(lines)
      return EXIT.DONE
    }
    const report = auditOf(disk, folder, { trace: values.trace })
    if (report === null)
      throw new ParliamentError(
        'USAGE',
        `there are no ledgers to check in ${folder}: name the folder that a parliament was started in, such as ./island`,
      )
    const exit = report.violationCount === 0 ? EXIT.DONE : EXIT.NOT_DONE
    if (json) print(true, auditJson(report), '')
    else {
      const names = report.priests.map(({ name }) => name)
      await printLines(auditProse(report), exit, wantsColours(process.stdout) ? colouredAudit(names) : undefined)
    }
    return exit
  },
})
