import { existsSync, statSync } from 'node:fs'
import { type PastChange, PastStore } from '@paxon/archive'
import type { Citizen } from '@paxon/citizen'
import { BackupSource } from '@paxon/god'
import { jsonLine, withoutControls } from '@paxon/law'
import { archivesIn, NodeDisk } from '@paxon/ledger'
import { counted, countedPlaceOf, ParliamentError, quoted, sizeText } from '@paxon/wire'
import { command } from '../define-command.ts'
import { flag, type Settings, type Values, value } from '../input/settings.ts'
import { decreeOrCursor, keyArgument, utf8Argument, wholeNumber } from '../input/value-parsers.ts'
import { advice } from '../output/advice.ts'
import { EXIT, printLines, printNote } from '../output/print-and-exit-codes.ts'
import { Progress, withProgress } from '../output/progress.ts'
import { asCitizen, citizenSettings } from '../settings/priests.ts'

const historySettings = {
  prefix: { ...flag('show all keys that begin with <key>'), isFlagOnly: true },
  after: value<number | string | null>(
    'only the changes after this decree, or after this cursor of a watch or a consumer',
    decreeOrCursor(countedPlaceOf),
    { default: null, defaultText: 'all that the history has', isFlagOnly: true },
  ),
  ...citizenSettings,
} satisfies Settings

export const history = command({
  usage: 'history [folder] <key>',
  describe:
    "print each change of a key: decree, time, who, operation, key and value. It asks a priest, or reads a priest's folder if you name one",
  settings: historySettings,
  args: { folder: 'the folder of a priest, DIR/NAME, which may be running', key: 'the key, UTF-8' },
  needless: (args) => (args.length > 1 ? citizenSettings : {}),
  examples: [
    ['history flags/dark', 'a line for each change, the oldest first'],
    ['history flags/ --prefix --json', 'for all keys with a prefix; "value" is null for a deletion'],
    ['history orders/ --prefix --after "$(parliament get mailer)"', 'what the consumer "mailer" has not handled yet'],
    ['history island/alpha flags/dark', 'without a majority, and with TTLs and leases'],
  ],
  run: async ({ values, all, json }) => {
    const [given = '', folder] = all.toReversed()
    const key = keyArgument(given)
    if (key === '' && !values.prefix)
      throw new ParliamentError('USAGE', 'the key is empty: name one, or add --prefix for all keys')
    if (folder === undefined && !values.prefix && isFolderOfPriest(key))
      throw new ParliamentError('USAGE', `${key} is the folder of a priest: name a key after it`)
    if (folder !== undefined && values.after !== null)
      throw new ParliamentError('USAGE', '--after is for asking a priest: leave out either the flag or the folder')
    let count = 0
    const print: Printer = (changes) => {
      count += changes.length
      return printLines([changes.map((change) => (json ? jsonLine(change) : lineOf(change))).join('\n')])
    }
    const known =
      folder === undefined
        ? await printFromPriest(values, key, print)
        : await printFromFolder(folder, (each) => (values.prefix ? each.startsWith(key) : each === key), print, json)
    const hint = count === 0 && !values.prefix ? '; add --prefix for the keys that begin with this one' : ''
    printNote(`${known}; found ${counted(count, 'change')}${soughtIfNone(count, key)}${hint}`)
    return EXIT.DONE
  },
})

type Printer = (changes: readonly PastChange[]) => Promise<void>

/** Prints the history as a priest reports it. @returns a description of the range of decrees covered */
const printFromPriest = (values: Values<typeof historySettings>, key: string, print: Printer): Promise<string> =>
  asCitizen(values, async (citizen, signal) => {
    const changes = citizen.history(values.prefix ? { prefix: key } : { key }, {
      after: values.after ?? undefined,
      signal,
    })
    for await (const change of changes) await print([change])
    const { from, to, since } = await changes.reach()
    if (from > 1 && values.after === null)
      printNote(
        `for a value that was written before decree ${from} and replaced since, run "${advice('export', [key], { before: 'DECREE' })}" with the decree that has replaced it${values.prefix ? '' : '; that also prints longer keys which begin like this one'}`,
      )
    if (from > to) return `the history begins after decree ${from - 1}`
    return `the history has decrees ${from} to ${to}${since === null ? '' : `, since ${since}`}`
  })

/** Prints the history from a priest's data folder. @returns a description of the range of decrees covered */
async function printFromFolder(
  folder: string,
  isWanted: (key: string) => boolean,
  print: Printer,
  json: boolean,
): Promise<string> {
  if (isFile(folder))
    throw new ParliamentError(
      'USAGE',
      `${folder} is a file: name the folder of a priest. A backup has no history, but "parliament export" prints its keys`,
    )
  const progress = new Progress(json)
  const store = openFolder(folder, progress)
  const remarks: string[] = []
  for (const changes of withArchives(folder, store, isWanted, progress)) {
    await print(changes)
    if (!json && remarks.length <= REMARKS_MAX) remarks.push(...changes.flatMap(remarksOn))
  }
  for (const remark of remarks.slice(0, REMARKS_MAX)) printNote(withoutControls(remark))
  if (remarks.length > REMARKS_MAX) printNote('more changes have a TTL, a lease or an older value: --json shows all')
  return knownIn(folder, store)
}

/** Yields the changes in a folder's archives, then those in its ledger, with a warning for each gap. */
function* withArchives(folder: string, latest: PastStore, isWanted: (key: string) => boolean, progress: Progress) {
  let readTo: number | null = null
  const tellGapBefore = ({ from }: PastStore) => {
    if (readTo !== null && from > readTo + 1)
      printNote(`warning: the changes of decrees ${readTo + 1} to ${from - 1} are missing`)
  }
  for (const archive of archivesIn(new NodeDisk(), folder)) {
    try {
      const store = openFolder(archive.folder, progress, true)
      // Avoid duplicates: a ledger that was started afresh may have received decrees that the archive also has.
      const to = Math.min(store.to, archive.before - 1, latest.from - 1)
      const after: number = readTo ?? 0
      if (to < store.from || to <= after) continue
      tellGapBefore(store)
      for (const _ of advance(store, after, null, progress));
      try {
        yield* advance(store, to, isWanted, progress)
      } finally {
        readTo = store.decree
      }
      printNote(`${archive.folder} knows decrees ${store.from} to ${to}`)
    } catch (error) {
      if (!(error instanceof ParliamentError)) throw error
      printNote(`warning: changes before decree ${archive.before} are missing, since ${error.message}`)
    }
  }
  tellGapBefore(latest)
  yield* advance(latest, latest.to, isWanted, progress)
}

/** Opens a folder's ledger, or one of its archives if the ledger does not reach back to decree `before`. */
function openBefore(folder: string, before: number | null, progress: Progress) {
  const store = openFolder(folder, progress)
  const archive =
    before !== null && before < store.from && archivesIn(new NodeDisk(), folder).find((each) => before < each.before)
  return archive ? { name: archive.folder, store: openFolder(archive.folder, progress, true) } : { name: folder, store }
}

const exportSettings = {
  before: value<number | null>('print the keys just before this decree', wholeNumber(1, Number.MAX_SAFE_INTEGER), {
    default: null,
    defaultText: 'the latest state',
    isFlagOnly: true,
  }),
  prefix: { ...flag('the last argument is a prefix, and not a misspelt source'), isFlagOnly: 'silently' },
  expiring: {
    ...flag('also print keys with a TTL or a lease, which import --expiring makes permanent'),
    isFlagOnly: true,
  },
  ...citizenSettings,
} satisfies Settings

export const exportKeys = command({
  usage: 'export [source] [prefix]',
  describe:
    "print keys as list --json does, for import, also as they were before a decree. It asks a priest, or reads a priest's folder or a backup if you name one",
  settings: exportSettings,
  args: {
    source: 'the folder of a priest, DIR/NAME, or a backup, also compressed with gzip; - for a backup on stdin',
    prefix: 'only keys that begin with this text, UTF-8',
  },
  needless: (args) => (namesSource(args) ? citizenSettings : {}),
  examples: [
    ['export flags/ --before 8121 > keys.jsonl', 'the keys just before decree 8121'],
    ['export island/alpha flags/ > keys.jsonl', "from a priest's folder, which needs no majority"],
    ['export paxon.backup flags/ > keys.jsonl', 'the keys of a backup'],
  ],
  run: async ({ values, origins, all, json }) => {
    const [first = '', second = ''] = all
    const hasAddress = (['url', 'charter', 'at', 'dir'] as const).some((name) => origins[name] === `--${name}`)
    if (values.prefix && all.length === 1 && namesSource(all))
      throw new ParliamentError('USAGE', `${quoted(first)} is a backup or a priest's folder: give the prefix after it`)
    const isSure = values.prefix || all.length === 0 || (hasAddress && (first === '' || first.endsWith('/')))
    // An argument that is not an existing path is either a key prefix or a misspelt backup name. Take it as a prefix
    // only if a flag or a trailing slash suggests so. Otherwise a typo would look like an empty export.
    const asksPriest = !namesSource(all) && (isSure || hasAddress || first.endsWith('/') || values.before !== null)
    const prefix = utf8Argument('the prefix', asksPriest ? first : second, 'leave its last character out')
    await withProgress(json, (progress) =>
      asksPriest
        ? exportFromPriest(values, prefix, isSure, progress)
        : exportFromSource(values, first, prefix, progress).catch(namesSource(all) ? undefined : mayBePrefix),
    )
    return EXIT.DONE
  },
})

type ExportValues = Values<typeof exportSettings>

function mayBePrefix(error: unknown): never {
  if (!(error instanceof ParliamentError)) throw error
  const advice = 'If you mean a prefix of keys, end it with /, or give --prefix'
  throw new ParliamentError(error.code, `${error.message}. ${advice}`)
}

const isFolderOfPriest = (path: string): boolean => existsSync(`${path}/ledger`) && existsSync(`${path}/lock`)

/**
 * Whether the first argument is a backup or a priest's folder, rather than a key prefix. Other folders do not count,
 * since keys under `config/` are often imported from a local folder of that name.
 */
const namesSource = ([first = '', second]: readonly string[]): boolean =>
  second !== undefined || first === '-' || (existsSync(first) && (isFile(first) || existsSync(`${first}/ledger`)))

/**
 * Exports keys from a running priest. Prints nothing until all of them have arrived.
 * @param isSure true if `prefix` cannot be a mistyped file name
 */
const exportFromPriest = (values: ExportValues, prefix: string, isSure: boolean, progress: Progress): Promise<void> =>
  asCitizen(values, async (citizen, signal, onServed) => {
    const before = values.before ?? (await citizen.page({ prefix }, { limit: 1, values: false, signal })).decree + 1
    const lines = new KeptLines()
    const leftOut = new LeftOut()
    progress.show('keys read', 0)
    for await (const { lifetime, ...entry } of citizen.past({ prefix }, { before, signal })) {
      onServed()
      if (lifetime === 'permanent') lines.add(jsonLine(entry))
      else if (values.expiring) lines.add(jsonLine({ ...entry, lifetime }))
      else leftOut.add(entry.key)
      progress.show('keys read', lines.count + leftOut.count)
    }
    if (!isSure && lines.count + leftOut.count === 0)
      throw new ParliamentError(
        'USAGE',
        `${quoted(prefix)} is neither a priest's folder nor a backup, and no key began with it before decree ${before}: check the spelling`,
      )
    const split = values.before === null ? null : await deletionAround(citizen, prefix, before, signal)
    progress.clear()
    await printLines(lines.inPieces())
    printNote(`exported ${counted(lines.count, 'key')}${soughtIfNone(lines.count, prefix)} as of decree ${before - 1}`)
    leftOut.note()
    if (split !== null)
      printNote(
        `warning: keys may be missing, since a deletion can take several decrees, and one began at ${split}: export with --before ${split} to get its keys too`,
      )
  })

/**
 * Deleting a prefix can take several decrees. This detects whether decree `before` is in the middle of such a deletion.
 * It is a guess, since the history API does not show which decrees belong to one call.
 * @returns the decree at which that deletion seems to have begun, or null
 */
async function deletionAround(citizen: Citizen, prefix: string, before: number, signal: AbortSignal) {
  let isDeletion = false
  for await (const { decree, operation } of citizen.history({ prefix }, { after: before - 1, signal })) {
    isDeletion = decree === before && operation === 'deletePrefix'
    break
  }
  let first: number | null = null
  for await (const { decree, operation } of isDeletion ? citizen.history({ prefix }, { signal }) : []) {
    if (decree >= before) break
    first = operation === 'deletePrefix' ? (first ?? decree) : null
  }
  return first
}

async function exportFromSource(
  values: ExportValues,
  source: string,
  prefix: string,
  progress: Progress,
): Promise<void> {
  const file = source === '-' ? 'the backup' : source
  const { name, store } =
    source === '-' || isFile(source)
      ? { name: file, store: await openBackup(source, file, progress) }
      : openBefore(source, values.before, progress)
  const before = values.before ?? store.to + 1
  if (before < store.from || before > store.to + 1)
    throw new ParliamentError(
      'USAGE',
      `--before ${before} is out of reach, since ${knownIn(name, store)}: try another priest's folder or a backup from that time; priests with "--history all" keep every decree`,
    )
  for (const _ of advance(store, before - 1, null, progress));
  const leftOut = new LeftOut()
  let printed = 0
  function* lines(): Generator<string, undefined> {
    for (const entry of store.keys(prefix)) {
      if (!values.expiring && ('ttlMs' in entry || 'lease' in entry)) leftOut.add(entry.key)
      else {
        printed += 1
        // Show no progress when stdout is a terminal, where it would be mixed in with the keys.
        if (!process.stdout.isTTY && printed % SHOWN_EVERY === 0) progress.show('keys printed', printed)
        yield jsonLine(entry)
      }
    }
  }
  await printLines(lines())
  progress.clear()
  printNote(
    `${knownIn(name, store)}; exported ${counted(printed, 'key')}${soughtIfNone(printed, prefix)} as of decree ${store.decree}`,
  )
  leftOut.note()
  const split = store.splitDeletion(prefix)
  if (split !== undefined)
    printNote(
      `warning: keys are missing, since the deletion of ${quoted(split.prefix)} took several decrees and began at ${split.first}: export with --before ${split.first} to get all of them`,
    )
}

/**
 * The number of keys between progress updates. A shorter export shows no progress line, so that none gets in the way of
 * a pager.
 */
const SHOWN_EVERY = 50_000
const PIECE_CHARS = 64 * 1024

/** Buffers output lines outside the JavaScript heap, which may be far smaller than the store. */
class KeptLines {
  count = 0
  private readonly pieces: Buffer[] = []
  private text = ''

  add(line: string): void {
    this.count += 1
    this.text += this.text === '' ? line : `\n${line}`
    if (this.text.length < PIECE_CHARS) return
    this.pieces.push(Buffer.from(this.text))
    this.text = ''
  }

  *inPieces(): Generator<string, undefined> {
    for (const piece of this.pieces) yield piece.toString()
    if (this.text !== '') yield this.text
  }
}

/** Counts the keys that an export omits because they have a TTL or a lease. */
class LeftOut {
  count = 0
  private first = ''

  add(key: string): void {
    if (this.count++ === 0) this.first = key
  }

  note(): void {
    if (this.count === 0) return
    printNote(
      `left out ${counted(this.count, 'key')} with a TTL or a lease, such as ${quoted(this.first)}, so import --sync would delete their copies; --expiring includes such keys`,
    )
  }
}

/** A pipe counts as a file. */
function isFile(path: string): boolean {
  try {
    return !statSync(path).isDirectory()
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException
    const why = code === 'ENOENT' ? 'does not exist' : `cannot be read (${code})`
    throw new ParliamentError('USAGE', `"${path}" ${why}: check the path, and run this on the machine that has it`)
  }
}

function openFolder(folder: string, progress: Progress, isArchive = false): PastStore {
  const onLoaded = (bytes: number, of: number) =>
    progress.show(`loading the oldest state of ${sizeText(of)}`, bytes, of)
  progress.show('checking the ledger')
  try {
    const store = PastStore.ofFolder(new NodeDisk(), folder, isArchive, onLoaded)
    progress.clear()
    if (store.missingEnd !== null)
      printNote(`warning: ${folder} lacks the writes after decree ${store.to}, since ${store.missingEnd}`)
    return store
  } finally {
    progress.clear()
  }
}

async function openBackup(file: string, name: string, progress: Progress): Promise<PastStore> {
  if (file === '-' && process.stdin.isTTY)
    throw new ParliamentError('USAGE', 'stdin is a terminal: name the file of the backup, or pipe it into the command')
  const backup = new BackupSource(file === '-' ? process.stdin : file)
  const onRead = (bytes: number, of: number) => progress.show(`reading the backup of ${sizeText(of)}`, bytes, of)
  try {
    return await PastStore.ofBackup(name, await backup.head(), backup.snapshot(onRead))
  } finally {
    progress.clear()
    await backup.close()
  }
}

/**
 * Replays `store` up to decree `to`, yielding each non-empty batch of changes. If stdout is a terminal, the progress
 * bar is cleared before each batch.
 */
function* advance(store: PastStore, to: number, isWanted: ((key: string) => boolean) | null, progress: Progress) {
  const first = store.decree
  try {
    for (const changes of store.advance(to, isWanted)) {
      if (changes.length > 0) {
        if (process.stdout.isTTY) progress.clear()
        yield changes
      }
      progress.show(`reading ${counted(to - first, 'decree')}`, store.decree - first, to - first)
    }
  } finally {
    progress.clear()
  }
}

/** Quotes the search text if nothing was found, to reveal a typo or an invisible character. */
const soughtIfNone = (count: number, text: string): string => (count === 0 && text !== '' ? ` for ${quoted(text)}` : '')

const knownIn = (source: string, { from, to, hasLater }: PastStore): string =>
  `${source} knows ${from > to ? `only the state after decree ${to}` : `decrees ${from} to ${to}`}${hasLater ? ' (later ones may have passed)' : ''}`

const REMARKS_MAX = 20

/** Returns the details of a change that have no column. They go to stderr, since scripts rely on stdout's format. */
function remarksOn({ decree, key, previous, ttlMs, lease }: PastChange): string[] {
  return [
    previous && `before decree ${decree}, ${key} was ${jsonLine(previous.value)} (version ${previous.version})`,
    ttlMs && `after decree ${decree}, ${key} had a TTL of ${ttlMs} ms`,
    lease && `after decree ${decree}, ${key} belonged to lease ${lease}`,
  ].filter((remark) => typeof remark === 'string')
}

/** Formats one change. The value is quoted, so that it cannot be mistaken for `(deleted)`. */
const lineOf = ({ decree, time, who, operation, key, value }: PastChange): string =>
  [`${decree}`, time ?? '-', who ?? '-', operation, key, value === null ? '(deleted)' : jsonLine(value)]
    .map((part) => withoutControls(part))
    .join('\t')
