import { jsonLine, withoutControls } from '@paxon/law'
import { command } from '../define-command.js'
import { EXIT, printLines } from '../output/print-and-exit-codes.js'
import { asCitizen, citizenSettings } from '../settings/priests.js'
import { flag, type Settings, value } from '../settings/settings.js'
import { utf8Argument, wholeNumber } from '../settings/value-parsers.js'

const settings = {
  ...citizenSettings,
  keys: flag('print the keys alone'),
  limit: value<number | null>('the most entries', wholeNumber(1, Number.MAX_SAFE_INTEGER), {
    default: null,
    defaultText: 'all',
  }),
} satisfies Settings

/** An entry is one line: line ends and other control characters are escaped. `--json` has the texts as they are. */
const line = (...parts: readonly string[]): string => parts.map((part) => withoutControls(part)).join('\t')

export const list = command({
  usage: 'list [prefix]',
  describe: 'print keys and their values, in the order of the bytes of the keys, all as of one decree',
  settings,
  args: { prefix: 'only keys that begin with this text, UTF-8' },
  examples: [
    ['list nodes/', 'a line for each key: the key, a tab, the value'],
    ['list --keys --limit 100', 'the first hundred keys'],
    ['list nodes/ --json', 'with versions, and with texts as they are'],
  ],
  run: async ({ values, args, json }) => {
    const prefix = utf8Argument('the prefix', args.prefix ?? '', 'leave its last character out')
    const limit = values.limit ?? undefined
    await asCitizen(values, async (citizen, signal) => {
      const what = { prefix }
      if (values.keys) {
        for await (const entry of citizen.list(what, { values: false, limit, signal }))
          await printLines([json ? jsonLine(entry) : line(entry.key)])
        return
      }
      for await (const entry of citizen.list(what, { limit, signal }))
        await printLines([json ? jsonLine(entry) : line(entry.key, entry.value)])
    })
    return EXIT.DONE
  },
})
