import { type Citizen, commonPrefix } from '@paxon/citizen'
import { jsonLine, withoutControls } from '@paxon/law'
import { cleanText, counted, ParliamentError, quoted } from '@paxon/wire'
import { command } from '../define-command.ts'
import { putAbsent } from '../importing/put-absent.ts'
import { FORMATS, type Format, isPipe, readEntries } from '../importing/read-entries.ts'
import { isFolder, isSetting, sync } from '../importing/sync.ts'
import { flag, readOrRefuse, type Settings, type Values, value } from '../input/settings.ts'
import { oneOf, path, slipIn, utf8Argument, wholeNumber } from '../input/value-parsers.ts'
import { advice } from '../output/advice.ts'
import { EXIT, print, printLines, printNote, progressLine } from '../output/print-and-exit-codes.ts'
import { withUndoLine } from '../output/undo-line.ts'
import { fenced, lockOf } from '../settings/fenced.ts'
import { asCitizen, citizenSettings } from '../settings/priests.ts'

// `prefix` and `format` are flag-only, since in a config file they are meant for `watch` and `ledger`.
const settings = {
  prefix: value<string | null>('a text to put before each key, such as app/', (given) => given, {
    default: null,
    isFlagOnly: true,
  }),
  'strip-prefix': value<string | null>(
    'a text to take from the beginning of each key first, such as the prefix of an export',
    (given) => given,
    { default: null, isFlagOnly: true },
  ),
  format: value<Format | null>(
    'list (what list --json prints), object (JSON), yaml, env, properties, consul or etcd',
    oneOf(FORMATS),
    {
      default: null,
      defaultText: 'detected from the file',
      isFlagOnly: true,
    },
  ),
  separator: value<string | null>(
    'read nested JSON, and join its names with this text; YAML has / by default',
    (given) => given,
    {
      default: null,
      isFlagOnly: true,
    },
  ),
  document: value<readonly number[] | null>(
    'which document of a YAML or .properties file to read, from 1; with a list such as 1,3, later ones win',
    documentsFrom,
    { default: null, isFlagOnly: true },
  ),
  sync: {
    ...flag('make the keys under --prefix equal to the file: write what differs, and delete what the file lacks'),
    isFlagOnly: true,
  },
  yes: { ...flag('let --sync delete by input from a pipe, or delete over half of the keys'), isFlagOnly: true },
  'if-absent': {
    ...flag('write only the keys that do not exist, and say how many were skipped'),
    isFlagOnly: 'strictly',
  },
  expiring: { ...flag('also import keys that had a TTL or a lease, and make them permanent'), isFlagOnly: true },
  'dry-run': flag('write nothing. Print the keys of the file without asking a parliament, or with --sync its plan'),
  fenced,
  ...citizenSettings,
} satisfies Settings

export const importKeys = command({
  usage: 'import [file]',
  describe: 'write all keys of a file, after it has checked all of them. It can be repeated after an interruption',
  settings,
  args: {
    file: 'what list --json prints, a JSON object (also with comments), a YAML, env or .properties file, or an export of Consul or etcd; by default stdin',
  },
  examples: [
    ['import .env --prefix app/', 'PORT=80 becomes the key app/PORT'],
    ['import flags.json --dry-run', 'show what {"dark":"on"} would write'],
    ['import app.json --separator /', '{"db":{"port":80}} becomes the key db/port'],
    ['import shop.yaml --prefix shop/ --sync', 'at each deploy: afterwards shop/ has what the file has'],
    ['import keys.jsonl --strip-prefix staging/ --prefix shop/ --sync', 'make shop/ equal to an export of staging/'],
    ['import < keys.jsonl', 'what list --json has printed, or consul kv export'],
    ['import keys.jsonl --if-absent', 'bring back deleted keys from an export, and overwrite nothing'],
  ],
  run: async ({ values, json, args: { file: given = '-' } }) => {
    const file = given === '-' ? null : readOrRefuse({ read: () => path(given) }, 'the file', [given])
    if (file === null && process.stdin.isTTY)
      throw new ParliamentError('USAGE', 'stdin is a terminal: name a file, or pipe the keys into the command')
    const { format, document } = values
    const lock = lockOf(values)
    const prefix = partOfKeys('--prefix', values.prefix) ?? ''
    const stripPrefix = partOfKeys('--strip-prefix', values['strip-prefix']) ?? ''
    const separator = partOfKeys('--separator', values.separator)
    if (separator !== null && format !== null && format !== 'object' && format !== 'yaml')
      throw new ParliamentError(
        'USAGE',
        `--separator is for a JSON object or YAML, not for --format ${format}: give one`,
      )
    const slip = slipIn(prefix)
    if (slip !== null) printNote(`warning: each key will begin with ${slip}`)
    checkSync(values, prefix, separator)
    let isExport = false
    let expiring: readonly string[] = []
    const entries = await readEntries(file, {
      ...{ format, prefix, stripPrefix, separator, documents: document && new Set(document) },
      keepsExpiring: values.expiring,
      onSkipped: (keys) => {
        expiring = keys
      },
      onNote: printNote,
      onExport: () => {
        isExport = true
      },
    })
    const isDoubled = noteDoubledPrefix(prefix, entries)
    if (values.sync) {
      if (entries.size === 0 && expiring.length > 0)
        throw new ParliamentError('USAGE', `nothing was written, since all keys of ${file ?? 'stdin'} are skipped`)
      if (![...entries.keys()].some((key) => isSetting(key, entries)))
        throw new ParliamentError(
          'USAGE',
          `nothing was written, since ${file ?? 'stdin'} has no keys${entries.size === 0 ? '' : ' but cursors and notes'}; to delete all under the prefix: ${advice('delete', [prefix], { prefix: true })}`,
        )
      const lineToStrip = (stripped: string) =>
        advice('import', file === null ? [] : [file], {
          'strip-prefix': stripPrefix + stripped,
          ...{ prefix, format, separator, document: document?.join(',') ?? null },
          ...{ sync: true, yes: values.yes, expiring: values.expiring, 'dry-run': values['dry-run'], json },
          fenced: values.fenced,
        })
      const wish = {
        prefix,
        entries,
        skipped: expiring,
        isPiped: isPipe(file),
        isDryRun: values['dry-run'],
        isConfirmed: values.yes,
        json,
        lock,
        lineToStrip: isExport || isDoubled ? lineToStrip : null,
        isStripped: stripPrefix !== '',
      }
      return await asCitizen(values, (citizen, signal, onServed) => sync(citizen, wish, signal, onServed))
    }
    noteGluedPrefix(prefix, entries)
    const keys = counted(entries.size, 'key')
    if (values['dry-run']) {
      await printLines(linesOf(entries, json))
      printNote(`${keys} would be written${values['if-absent'] ? ', except for those that exist' : ''}`)
      return EXIT.DONE
    }
    const show = progressLine(json)
    const result = await asCitizen(values, async (citizen, signal, onServed) => {
      const onProgress = (written: number) => {
        if (written === 1) onServed()
        show(`writing ${keys}: ${Math.floor((100 * written) / entries.size)} %`)
      }
      const written = await withUndoLine({ prefix: prefix || sharedPrefix(entries) }, signal, (noting) => {
        const options = { onProgress, lock, ...noting }
        const writing = values['if-absent'] ? putAbsent(citizen, entries, options) : citizen.putAll(entries, options)
        return writing.finally(() => show(''))
      })
      const wasSkipped = new Set(expiring)
      const isInInput = (key: string) => entries.has(key) || wasSkipped.has(key)
      if (prefix !== '') await noteOtherKeys(citizen, prefix, isInInput, signal, isFolder(prefix, separator))
      return written
    })
    const { decree, ...counts } = result
    const last = counts.written === 0 ? '' : `, the last by decree ${decree}`
    const skipped = 'skipped' in counts ? `; skipped ${counts.skipped} that already existed` : ''
    const all = { ...counts, ...(expiring.length > 0 && { expiring: expiring.length }) }
    const left = expiring.length === 0 ? '' : `; skipped ${expiring.length} with a TTL or a lease`
    print(json, { decree, result: all }, `wrote ${counted(counts.written, 'key')}${last}${skipped}${left}`)
    return EXIT.DONE
  },
})

function documentsFrom(text: string): number[] {
  const numbers = cleanText(text).split(',').map(wholeNumber(1, 1_000_000))
  if (numbers.every((number, at) => number > (numbers[at - 1] ?? 0))) return numbers
  throw new RangeError('name each document once, in the order of the file, as in 1,3')
}

/**
 * Returns the keys' common prefix, for the `undo` command that we suggest after an import. An undo of all keys would be
 * refused for a client with limited rights. The prefix ends before any character that cannot be passed on a command
 * line.
 */
const sharedPrefix = (entries: ReadonlyMap<string, string>): string =>
  commonPrefix(entries.keys()).split(/[\p{Cc}\uFFFD]/u, 1)[0] ?? ''

function checkSync(values: Values<typeof settings>, prefix: string, separator: string | null): void {
  const refusal = (message: string) => new ParliamentError('USAGE', message)
  if (!values.sync) {
    if (values.yes) throw refusal('--yes is for --sync: add that, or leave the flag out')
    return
  }
  if (values['if-absent']) throw refusal('--sync overwrites keys, and --if-absent does not: give one of them')
  if (prefix === '') throw refusal('--sync needs a --prefix such as app/, since it deletes all other keys under it')
  if (!isFolder(prefix, separator))
    throw refusal(
      `--sync would also delete any keys in a folder with a longer name, like ${quoted(`${prefix}2/`)}: end the --prefix with / or with the --separator`,
    )
}

/**
 * Warns, and returns true, if every key would get `prefix` twice. This happens with the output of `export` and `list`,
 * which has full keys.
 */
function noteDoubledPrefix(prefix: string, entries: ReadonlyMap<string, string>): boolean {
  const [first] = entries.keys()
  if (prefix === '' || first === undefined) return false
  for (const key of entries.keys()) if (!key.startsWith(prefix, prefix.length)) return false
  printNote(
    `warning: all keys of the input have the prefix already, so they get it twice, as in ${quoted(first)}: if that is not meant, give it as --strip-prefix too`,
  )
  return true
}

/** Warns about a prefix without a separator: `--prefix config` usually means `config/`. */
function noteGluedPrefix(prefix: string, entries: ReadonlyMap<string, string>): void {
  const [first = ''] = entries.keys()
  if (/[\p{L}\p{N}]$/u.test(prefix) && /^[\p{L}\p{N}]/u.test(first.slice(prefix.length)))
    printNote(`nothing is put between --prefix and a name, as in ${quoted(first)}: for a folder, end it with /`)
}

/**
 * Reports keys under `prefix` that were not in the input. A denied or failed read is ignored, since the import has
 * already succeeded.
 */
async function noteOtherKeys(
  citizen: Citizen,
  prefix: string,
  isInInput: (key: string) => boolean,
  signal: AbortSignal,
  canSync: boolean,
): Promise<void> {
  let others = 0
  try {
    for await (const { key } of citizen.list({ prefix }, { values: false, signal })) if (!isInInput(key)) others += 1
  } catch (error) {
    if (error instanceof ParliamentError) return
    throw error
  }
  if (others > 0)
    printNote(
      `${quoted(prefix)} also has ${counted(others, 'key')} that the input lacks${canSync ? '; --sync deletes such keys' : ''}`,
    )
}

function partOfKeys(name: string, given: string | null): string | null {
  if (given === '')
    throw new ParliamentError('USAGE', `${name} is empty: leave it out, or see whether a variable is not set`)
  return given === null ? null : utf8Argument(name, given, 'choose another one')
}

function* linesOf(entries: ReadonlyMap<string, string>, json: boolean): Iterable<string> {
  for (const [key, value] of entries)
    yield json ? jsonLine({ key, value }) : `${withoutControls(key)}\t${withoutControls(value)}`
}
