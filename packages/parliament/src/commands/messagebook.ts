import { bookFirst, bookJson, bookProse, openBook } from '@paxon/archive'
import { NodeDisk } from '@paxon/ledger'
import { command } from '../define-command.ts'
import { EXIT, printLines } from '../output/print-and-exit-codes.ts'
import { archiveFormat } from '../settings/shared-flags.ts'

export const messagebook = command({
  usage: 'messagebook <folder>',
  describe:
    'print the messages that a priest has received and sent, if it keeps a messagebook; the priest may be running',
  settings: { format: archiveFormat },
  args: { folder: 'the folder of the priest, DIR/NAME' },
  examples: [
    ['messagebook ./island/alpha', 'as prose, a line for each message'],
    ['messagebook ./island/alpha --json', 'each line that can be read, as JSON'],
    ['messagebook ./island/alpha --format csv', 'what it received, as comma-separated values'],
  ],
  run: async ({ values, args: { folder = '' }, json }) => {
    const book = openBook(new NodeDisk(), folder)
    const unread: number[] = []
    const printed = json ? bookJson : values.format === 'prose' ? bookProse : bookFirst
    await printLines(printed(book, (place) => void unread.push(place)))
    if (unread.length > 0)
      process.stderr.write(`${unread.length} lines of ${book.path} cannot be read, the first is line ${unread[0]}\n`)
    return EXIT.DONE
  },
})
