import { createReadStream, statSync } from 'node:fs'
import { counted, fileText, ParliamentError, quoted } from '@paxon/wire'
import { statOf } from '../stat-of.ts'
import { IMPORT_BYTES_MAX, ImportEntries, tooManyBytes } from './entries.ts'
import { readEnv } from './env-format.ts'
import { strictJson } from './json-comments.ts'
import { readJson } from './json-formats.ts'
import { propertiesText, readProperties } from './properties-format.ts'

export const FORMATS = ['list', 'object', 'yaml', 'env', 'properties', 'consul', 'etcd'] as const
export type Format = (typeof FORMATS)[number]

interface Reading {
  /** Null to detect the format from the file's name and content. */
  readonly format: Format | null
  /** Prepended to each key. */
  readonly prefix: string
  /** Removed from the start of each key, before `prefix` is added. */
  readonly stripPrefix?: string
  /** Joins the names of nested settings. If set, any format but `yaml` is read as `object`. */
  readonly separator?: string | null
  /** The 1-based numbers of the documents to read from a YAML or properties file. Later ones override earlier ones. */
  readonly documents?: ReadonlySet<number> | null
  /** Called if the input is an export from a store, whose keys still have their original prefix. */
  readonly onExport?: () => void
  /** Whether to keep the keys that had a TTL or a lease, which become permanent. */
  readonly keepsExpiring?: boolean
  /** Called with the keys that are skipped because they had a TTL or a lease. */
  readonly onSkipped?: (keys: readonly string[]) => void
  /** Called with notes for the user: what was guessed, and which parts of the file were ignored. */
  readonly onNote?: (note: string) => void
}

/**
 * Reads and checks all keys and values of a file.
 * @param file null for stdin
 * @throws ParliamentError USAGE
 */
export async function readEntries(file: string | null, reading: Reading): Promise<ReadonlyMap<string, string>> {
  const extension = /\.(\w+)$/.exec(file ?? '')?.[1]?.toLowerCase() ?? ''
  const format = reading.format ?? (extension === 'properties' ? extension : null)
  try {
    const bytes = await bytesOf(file)
    if (format === 'yaml') return await yamlEntriesIn(bytes, reading)
    if (format !== null || !YAML_EXTENSION.test(extension)) return entriesIn(bytes, { ...reading, format }, extension)
    const line = firstLineOf(fileText(bytes))
    try {
      if (NOT_YAML.test(line)) return entriesIn(bytes, { ...reading, format }, extension)
    } catch (error) {
      // Fall back to YAML, whose flow mappings also begin with `{`.
      if (!(error instanceof RangeError && line.startsWith('{'))) throw error
    }
    return await yamlEntriesIn(bytes, reading)
  } catch (error) {
    if (!(error instanceof RangeError)) throw error
    throw new ParliamentError('USAGE', `nothing was written, since ${file ?? 'stdin'} ${error.message}`)
  }
}

/** Whether the input is anything but an ordinary file. @param file null for stdin */
export const isPipe = (file: string | null): boolean =>
  !(file === null ? statOf(0) : statSync(file, { bigint: true, throwIfNoEntry: false }))?.isFile()

async function yamlEntriesIn(bytes: Uint8Array, reading: Reading): Promise<ReadonlyMap<string, string>> {
  const entries = new ImportEntries(fileText(bytes), reading.prefix, reading.stripPrefix)
  if (entries.text.trim() === '') throw new RangeError('is empty: if it may have no keys, write {}')
  const { readYaml } = await import('./yaml-format.ts')
  readYaml(entries, reading.separator ?? '/', reading.documents ?? null, reading.onNote)
  return withNotes(entries, reading)
}

type ReadingWithoutYaml = Reading & { readonly format: Exclude<Format, 'yaml'> | null }

/** Parses any format but YAML. @throws RangeError whose message is meant to follow the file name */
export function entriesIn(bytes: Uint8Array, reading: ReadingWithoutYaml, extension = ''): ReadonlyMap<string, string> {
  const { format, separator = null, documents = null } = reading
  if (documents !== null && (format !== 'properties' || separator !== null))
    throw new RangeError('is read as a format without documents: leave --document out, or give --format yaml')
  const text = format === 'properties' ? propertiesText(bytes) : fileText(bytes)
  try {
    return entriesInText(text, reading, extension)
  } catch (error) {
    // Strip JSON comments only after parsing has failed, since `//host/:_auth=x` is a valid env line, and `// x` can be
    // YAML.
    const mayBeJson = format === null ? !YAML_EXTENSION.test(extension) : format !== 'env' && format !== 'properties'
    const json = error instanceof RangeError && mayBeJson ? strictJson(text) : null
    if (json === null) throw error
    return entriesInText(json, reading, extension)
  }
}

function entriesInText(text: string, reading: ReadingWithoutYaml, extension: string): ReadonlyMap<string, string> {
  const { format, prefix, stripPrefix, separator = null } = reading
  const entries = new ImportEntries(
    format === 'env' || format === 'properties' ? text : bareJson(text),
    prefix,
    stripPrefix,
  )
  const first = entries.text.trimStart().charAt(0)
  // Reject empty input: in a pipe it usually means that the previous command failed.
  if (first === '' && format !== 'list' && format !== 'env' && format !== 'properties')
    throw new RangeError('is empty: if it may have no keys, give --format list or --format env')
  let read = format ?? 'env'
  try {
    if (separator !== null) readJson(entries, 'object', separator)
    else if (format === 'properties') readProperties(entries, reading)
    else if (format === 'env' || (format === null && !'{['.includes(first))) readEnv(entries)
    else read = readJson(entries, format, null)
  } catch (error) {
    throw (format === null && error instanceof RangeError && otherFormatError(entries.text, extension)) || error
  }
  if (['list', 'consul', 'etcd'].includes(read)) reading.onExport?.()
  if (format === null && separator === null && read !== extension) reading.onNote?.(`guessed --format ${read}`)
  return withNotes(entries, reading)
}

function withNotes(entries: ImportEntries, { keepsExpiring, onSkipped, onNote }: Reading): ReadonlyMap<string, string> {
  const { all, expiring, skipped, referring } = entries
  const [first] = expiring
  if (first !== undefined) {
    const keys = counted(expiring.length, 'key')
    if (keepsExpiring) onNote?.(`warning: import drops the TTL or lease of ${keys}, since what it writes never expires`)
    else {
      for (const key of expiring) all.delete(key)
      onSkipped?.(expiring)
      onNote?.(
        `skipped ${keys} with a TTL or a lease, such as ${quoted(first)}: --expiring imports such keys, and makes them permanent`,
      )
    }
  }
  if (skipped !== null)
    onNote?.(`skipped ${counted(skipped.count, 'setting')} with null, {} or [], such as ${quoted(skipped.first)}`)
  if (referring !== null) {
    const others = referring.count === 1 ? '' : ` and of ${counted(referring.count - 1, 'other key')}`
    onNote?.(
      `warning: import does not fill in \${…} in the value of ${quoted(referring.first)}${others}, and stores it as it is: write the value out, or put it in single quotation marks if you mean that text`,
    )
  }
  return all
}

const YAML_EXTENSION = /^ya?ml$/

/** Matches the first line of a JSON or env file, which is read as such even with a .yaml extension. */
const NOT_YAML = /^(?:\{\s*(?:"|$)|\[|(?:export\s+)?[^\s:=]+\s*=)/

const firstLineOf = (text: string): string => /^[ \t]*([^\s#;].{0,200})/m.exec(text)?.[1] ?? ''

/**
 * After a parse error: if the file seems to have another format, returns an error that says so, since advice to fix one
 * line would mislead. Otherwise returns null.
 */
function otherFormatError(text: string, extension: string): RangeError | null {
  const unread = (name: string) =>
    new RangeError(`looks like ${name}, which import does not read: convert it to JSON or YAML`)
  const line = firstLineOf(text)
  if (/^(?:toml|ini|xml|hcl|csv|tsv)$/.test(extension)) return unread(extension.toUpperCase())
  if (line.startsWith('<')) return unread('XML')
  if (/^(?:---|%YAML|[\w./-]+:(?:\s|$))/.test(line)) return new RangeError('looks like YAML: give --format yaml')
  return !line.startsWith('{') && /^\[\[?[a-z][\w. "-]*\]\]?[ \t]*$/im.test(text) ? unread('TOML or INI') : null
}

/** A comment or a fence of Markdown, on a line of its own. No line of JSON begins so. */
const NOTE = /(?<![^\r\n])[ \t]*(?:#|\/\/|```|~~~)[^\r\n]*/g

/** Blanks whole-line comments and Markdown fences if the rest looks like JSON, preserving line numbers. */
function bareJson(text: string): string {
  if (!/^\s*[#/`~]/.test(text)) return text
  const bare = text.replace(NOTE, ' ')
  return /^\s*(?:\{\s*["}]|\[\s*[{\]])/.test(bare) ? bare : text
}

/** Reads the file or stdin, stopping at the size limit since a pipe may never end. @throws RangeError */
async function bytesOf(file: string | null): Promise<Uint8Array> {
  // Node reads a folder as an empty stream.
  if (file === null && statOf(0).isDirectory()) throw new RangeError('is a folder: name a file in it')
  const parts: Buffer[] = []
  let length = 0
  try {
    for await (const part of file === null ? process.stdin : createReadStream(file)) {
      length += part.length
      if (length > IMPORT_BYTES_MAX) break
      parts.push(part)
    }
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException
    throw new RangeError(`${code === 'ENOENT' ? 'does not exist' : `cannot be read (${code})`}: name another file`)
  }
  if (length <= IMPORT_BYTES_MAX) return Buffer.concat(parts)
  throw tooManyBytes()
}
