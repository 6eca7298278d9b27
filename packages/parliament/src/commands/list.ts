import { HELD_VIEW } from '@paxon/citizen'
import { jsonLine, withoutControls } from '@paxon/law'
import { ParliamentError } from '@paxon/wire'
import { command } from '../define-command.js'
import { advice } from '../output/advice.js'
import { EXIT, printLines } from '../output/print-and-exit-codes.js'
import { asCitizen, citizenSettings } from '../settings/priests.js'
import { flag, type Settings, value } from '../settings/settings.js'
import { keyArgument, utf8Argument, wholeNumber } from '../settings/value-parsers.js'

const settings = {
  ...citizenSettings,
  keys: flag('print the keys alone'),
  after: value<string | null>('only the keys after this one', keyArgument, {
    default: null,
    defaultText: 'all',
    isFlagOnly: true,
  }),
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
    const { keys } = values
    let { after, limit } = values
    await asCitizen(values, async (citizen, signal) => {
      const what = { prefix, from: after === null ? undefined : `${after}\0` }
      const options = { values: !keys, limit: limit ?? undefined, signal, [HELD_VIEW]: true }
      try {
        for await (const entry of citizen.list(what, options)) {
          await printLines([json ? jsonLine(entry) : keys ? line(entry.key) : line(entry.key, entry.value)])
          after = entry.key
          if (limit !== null) limit -= 1
        }
      } catch (cause) {
        if (!(cause instanceof ParliamentError && cause.code === 'STATE_GONE')) throw cause
        const rest = advice('list', prefix === '' ? [] : [prefix], { after, keys, limit, json })
        const message = `The list is incomplete, because its priest no longer keeps that state or cannot be reached. This prints the other keys as they are now: ${rest}`
        throw new ParliamentError('STATE_GONE', message, 'none', { cause })
      }
    })
    return EXIT.DONE
  },
})
