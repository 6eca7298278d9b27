import { type Citizen, type Entry, HELD_VIEW, LIFETIMES } from '@paxon/citizen'
import { jsonLine, withoutControls } from '@paxon/law'
import { ParliamentError } from '@paxon/wire'
import { command } from '../define-command.ts'
import { flag, type Settings, value } from '../input/settings.ts'
import { keyArgument, utf8Argument, wholeNumber } from '../input/value-parsers.ts'
import { advice } from '../output/advice.ts'
import { EXIT, printLines } from '../output/print-and-exit-codes.ts'
import { asCitizen, citizenSettings } from '../settings/priests.ts'
import { prefixAnyway } from '../settings/shared-flags.ts'

const settings = {
  ...citizenSettings,
  prefix: prefixAnyway,
  keys: flag('print the keys alone'),
  folders: flag(
    'show one level: each deeper part is one line that ends in /. Such a list is not as of one decree, since it skips over each folder',
  ),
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

/** Formats an entry as one line, escaping newlines and other control characters. `--json` keeps the exact strings. */
const line = (...parts: readonly string[]): string => parts.map((part) => withoutControls(part)).join('\t')

export const list = command({
  usage: 'list [prefix]',
  describe:
    'print keys and their values, in the order of the bytes of the keys; without --folders, all as of one decree',
  settings,
  args: { prefix: 'only keys that begin with this text, UTF-8' },
  examples: [
    ['list nodes/', 'a line for each key: the key, a tab, the value'],
    ['list app/ --folders', 'the keys directly in app/, and a line such as app/db/ for each folder'],
    ['list --keys --limit 100', 'the first hundred keys'],
    ['list nodes/ --json', 'with versions, and with texts as they are'],
  ],
  run: async ({ values, args, json }) => {
    const prefix = utf8Argument('the prefix', args.prefix ?? '', 'leave its last character out')
    const { keys } = values
    let { after, limit } = values
    const lineOf = (entry: Entry | Folder) => {
      if (json) return jsonLine(entry)
      return 'folder' in entry ? line(entry.folder) : keys ? line(entry.key) : line(entry.key, entry.value)
    }
    await asCitizen(values, async (citizen, signal) => {
      if (values.folders) {
        for await (const entries of oneLevel(citizen, { prefix, after, limit, keys }, signal))
          await printLines(entries.map(lineOf))
        return
      }
      const what = { prefix, from: after === null ? undefined : `${after}\0` }
      const options = { values: !keys, limit: limit ?? undefined, signal, [HELD_VIEW]: true, [LIFETIMES]: true }
      try {
        for await (const entry of citizen.list(what, options)) {
          await printLines([lineOf(entry)])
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

/** Stands for all keys that begin with `folder`, which ends in a slash. */
interface Folder {
  readonly folder: string
}

interface Level {
  readonly prefix: string
  readonly after: string | null
  readonly limit: number | null
  /** Whether the values are left out. */
  readonly keys: boolean
}

/**
 * Yields the keys and folders directly under a prefix. Each page of keys is read from the current state. If a page ends
 * inside a folder, the next page skips the rest of that folder.
 *
 * All keys of a folder make just one line, so large pages could be mostly wasted. The page size is therefore twice the
 * number of lines from the previous page, which keeps the reads proportional to the output.
 */
export async function* oneLevel(
  citizen: Pick<Citizen, 'page'>,
  { prefix, after, limit, keys }: Level,
  signal?: AbortSignal,
): AsyncGenerator<readonly (Entry | Folder)[]> {
  const folderOf = (key: string) => {
    const slash = key.startsWith(prefix) ? key.indexOf('/', prefix.length) : -1
    return slash < 0 ? null : key.slice(0, slash + 1)
  }
  // Returns the position just past a key, or past its whole folder: '0' is the character after '/'.
  const behind = (key: string) => folderOf(key)?.replace(/\/$/, '0') ?? `${key}\0`
  let from = after === null ? undefined : behind(after)
  let left = limit ?? Number.POSITIVE_INFINITY
  for (let size = 16; left > 0;) {
    const options = { values: !keys, limit: Math.min(size, left), signal, [LIFETIMES]: true }
    const { entries, next } = await citizen.page({ prefix, from }, options)
    const lines = new Map<string, Entry | Folder>()
    for (const entry of entries) {
      const folder = folderOf(entry.key)
      lines.set(folder ?? entry.key, folder === null ? entry : { folder })
    }
    yield [...lines.values()]
    const last = entries.at(-1)
    if (next === null || last === undefined) return
    from = behind(last.key)
    left -= lines.size
    size = 2 * lines.size
  }
}
