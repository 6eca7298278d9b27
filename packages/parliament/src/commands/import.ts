import { jsonLine, withoutControls } from '@paxon/law'
import { ParliamentError } from '@paxon/wire'
import { command } from '../define-command.js'
import { putAbsent } from '../importing/put-absent.js'
import { FORMATS, type Format, readEntries } from '../importing/read-entries.js'
import { counted, EXIT, print, printLines, printNote, progressLine } from '../output/print-and-exit-codes.js'
import { asCitizen, citizenSettings } from '../settings/priests.js'
import { flag, readOrRefuse, type Settings, value } from '../settings/settings.js'
import { oneOf, path, utf8Argument } from '../settings/value-parsers.js'

// In a config file, `prefix` and `format` are the settings of `watch` and `ledger`.
const settings = {
  prefix: value<string | null>('a text to put before each key, such as app/', (given) => given, {
    default: null,
    isFlagOnly: true,
  }),
  format: value<Format | null>(
    'list (what list --json prints), object (JSON), yaml, env, properties, consul or etcd',
    oneOf(FORMATS),
    {
      default: null,
      defaultText: 'told from the file',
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
  'if-absent': { ...flag('write only the keys that do not exist, and say how many were skipped'), isFlagOnly: true },
  'dry-run': flag('check the file, and print its keys and values as list would; no parliament is asked'),
  ...citizenSettings,
} satisfies Settings

export const importKeys = command({
  usage: 'import [file]',
  describe: 'write all keys of a file, after it has checked all of them. It can be repeated after an interruption',
  settings,
  args: {
    file: 'what list --json prints, a JSON object, a YAML, env or .properties file, or an export of Consul or etcd; by default stdin',
  },
  examples: [
    ['import .env --prefix app/', 'PORT=80 becomes the key app/PORT'],
    ['import flags.json --dry-run', 'show what {"dark":"on"} would write'],
    ['import app.json --separator /', '{"db":{"port":80}} becomes the key db/port'],
    ['import < keys.jsonl', 'what list --json has printed, or consul kv export'],
    ['import keys.jsonl --if-absent', 'bring back deleted keys from an export, and overwrite nothing'],
  ],
  run: async ({ values, args: { file: given = '-' }, json }) => {
    const file = given === '-' ? null : readOrRefuse({ read: () => path(given) }, 'the file', [given])
    if (file === null && process.stdin.isTTY)
      throw new ParliamentError('USAGE', 'stdin is a terminal: name a file, or pipe the keys into the command')
    const { format } = values
    const prefix = partOfKeys('--prefix', values.prefix) ?? ''
    const separator = partOfKeys('--separator', values.separator)
    if (separator !== null && format !== null && format !== 'object' && format !== 'yaml')
      throw new ParliamentError(
        'USAGE',
        `--separator is for a JSON object or YAML, not for --format ${format}: give one`,
      )
    const entries = await readEntries(file, { format, prefix, separator, onNote: printNote })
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
      const options = { signal, onProgress }
      const writing = values['if-absent'] ? putAbsent(citizen, entries, options) : citizen.putAll(entries, options)
      return await writing.finally(() => show(''))
    })
    const { decree, ...counts } = result
    const last = counts.written === 0 ? '' : `, the last by decree ${decree}`
    const skipped = 'skipped' in counts ? `; skipped ${counts.skipped} that already existed` : ''
    print(json, { decree, result: counts }, `wrote ${counted(counts.written, 'key')}${last}${skipped}`)
    return EXIT.DONE
  },
})

function partOfKeys(name: string, given: string | null): string | null {
  if (given === '')
    throw new ParliamentError('USAGE', `${name} is empty: leave it out, or see whether a variable is not set`)
  return given === null ? null : utf8Argument(name, given, 'choose another one')
}

function* linesOf(entries: ReadonlyMap<string, string>, json: boolean): Iterable<string> {
  for (const [key, value] of entries)
    yield json ? jsonLine({ key, value }) : `${withoutControls(key)}\t${withoutControls(value)}`
}
