import { createReadStream } from 'node:fs'
import { fileText, ParliamentError } from '@paxon/wire'
import { statOf } from '../stat-of.js'
import { IMPORT_BYTES_MAX, ImportEntries, tooManyBytes } from './entries.js'
import { readEnv } from './env-format.js'
import { readJson } from './json-formats.js'
import { propertiesText, readProperties } from './properties-format.js'

export const FORMATS = ['list', 'object', 'env', 'properties', 'consul', 'etcd'] as const
export type Format = (typeof FORMATS)[number]

interface Reading {
  /** Null to tell it from the file's name and text. */
  readonly format: Format | null
  /** Is put before each key. */
  readonly prefix: string
  /** Joins the names of nested JSON. The format is `object` then. */
  readonly separator?: string | null
  /** Called if the file gives keys a TTL or a lease, which are not read. */
  readonly onExpiring?: (count: number) => void
}

/**
 * Reads and checks all keys and values of a file.
 * @param file null for stdin
 * @throws ParliamentError USAGE
 */
export async function readEntries(file: string | null, reading: Reading): Promise<ReadonlyMap<string, string>> {
  const format = reading.format ?? (/\.properties$/i.test(file ?? '') ? 'properties' : null)
  try {
    return entriesIn(await bytesOf(file), { ...reading, format })
  } catch (error) {
    if (!(error instanceof RangeError)) throw error
    throw new ParliamentError('USAGE', `nothing was written, since ${file ?? 'stdin'} ${error.message}`)
  }
}

/** @throws RangeError which ends a sentence that begins with the name of the file */
export function entriesIn(
  bytes: Uint8Array,
  { format, prefix, separator = null, onExpiring }: Reading,
): ReadonlyMap<string, string> {
  const text = format === 'properties' ? propertiesText(bytes) : fileText(bytes)
  const entries = new ImportEntries(format === 'env' || format === 'properties' ? text : bareJson(text), prefix)
  const first = entries.text.trimStart().charAt(0)
  // In a pipe this mostly means that the command before has failed.
  if (first === '' && format !== 'list' && format !== 'env' && format !== 'properties')
    throw new RangeError('is empty: if it may have no keys, give --format list or --format env')
  if (separator !== null) readJson(entries, 'object', separator)
  else if (format === 'properties') readProperties(entries)
  else if (format === 'env' || (format === null && !'{['.includes(first))) readEnv(entries)
  else readJson(entries, format, null)
  if (entries.expiring > 0) onExpiring?.(entries.expiring)
  return entries.all
}

/** A comment or a fence of Markdown, on a line of its own. No line of JSON begins so. */
const NOTE = /(?<![^\r\n])[ \t]*(?:#|\/\/|```|~~~)[^\r\n]*/g

/** Empties the lines with notes if the rest is JSON. The other lines keep their numbers. */
function bareJson(text: string): string {
  if (!/^\s*[#/`~]/.test(text)) return text
  const bare = text.replace(NOTE, ' ')
  return /^\s*(?:\{\s*["}]|\[\s*[{\]])/.test(bare) ? bare : text
}

/** It stops at the limit, since a pipe may never end. @throws RangeError as {@link entriesIn} does */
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
