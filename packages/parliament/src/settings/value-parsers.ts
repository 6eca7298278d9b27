import { closeSync, existsSync, openSync, readSync } from 'node:fs'
import { homedir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { addressesFrom } from '@paxon/citizen'
import { KEY_TTL_MS_MAX, VALUE_BYTES_MAX } from '@paxon/law'
import { isName, type Name, nameOf, SEATS_MAX } from '@paxon/synod'
import {
  cleanText,
  encodingOf,
  hideCredentials,
  LEVELS,
  type Level,
  ParliamentError,
  quoted,
  ROUND_TRIP_MS_MAX,
} from '@paxon/wire'
import { statOf } from '../stat-of.js'
import type { Reader } from './settings.js'

// Readers of settings come first. Each takes a text as the user gave it, and throws a RangeError that says what to
// write instead. White space and quotation marks around it do not count: files of environment variables keep them.

const MS = { ms: 1, s: 1_000, m: 60_000, h: 3_600_000, d: 86_400_000 } as const

const durationUpTo =
  (mostMs: number, most: string) =>
  (text: string): number => {
    const parts = /^(\d{1,12})\s*(ms|s|m|h|d)$/.exec(cleanText(text).toLowerCase())
    const ms = parts === null ? 0 : Number(parts[1]) * MS[parts[2] as keyof typeof MS]
    if (ms < 1 || ms > mostMs) throw new RangeError(`write a duration such as 500ms, 10s or 1m, up to ${most}`)
    return ms
  }

const writeMs = (ms: number): string => `${ms}ms`

/** `500ms`, `10 s`, `1m`, `1h`: whole ms from 1 up to an hour. */
export const duration = Object.assign(durationUpTo(MS.h, '1h'), { write: writeMs })

/** The same up to a year, also in days: `30d`. */
export const keyTtl = durationUpTo(KEY_TTL_MS_MAX, `${KEY_TTL_MS_MAX / MS.d}d`)

/** The same, or `0` with any unit or none. */
export const durationOrNone = (text: string): number =>
  /^0\s*(?:ms|s|m|h)?$/i.test(cleanText(text)) ? 0 : duration(text)

/** `800ms`, `0.8s`, `412.7 ms` as ping prints it: rounded to whole ms. */
export function roundTripTime(text: string): number {
  const [, number, unit] = /^(\d{1,9}(?:\.\d{1,9})?)\s*(ms|s)$/.exec(cleanText(text).toLowerCase()) ?? []
  const ms = Number(number) * (unit === 's' ? MS.s : MS.ms)
  if (ms > 0 && ms <= ROUND_TRIP_MS_MAX) return Math.max(1, Math.round(ms))
  throw new RangeError(`write a duration such as 800ms or 1.5s, up to ${ROUND_TRIP_MS_MAX / MS.s}s`)
}
roundTripTime.write = writeMs

export const wholeNumber =
  (from: number, to: number) =>
  (given: string): number => {
    const text = cleanText(given)
    const number = (from < 0 ? /^[-+]?\d{1,16}$/ : /^\d{1,16}$/).test(text) ? Number(text) : Number.NaN
    if (!(number >= from && number <= to)) throw new RangeError(`write a whole number from ${from} to ${to}`)
    return number
  }

const MIB = 1024 * 1024
const UNITS = { mib: MIB, gib: 1024 * MIB, mb: 1_000_000, gb: 1_000_000_000 } as const

/**
 * `512MiB`, `2 GiB`, `500MB`: whole bytes from `least` on.
 * @param or another word that the setting takes
 */
export const size =
  (least: number, or?: string) =>
  (text: string): number => {
    const [, digits, unit] = /^(\d{1,9})\s*(mib|gib|mb|gb)$/i.exec(cleanText(text)) ?? []
    const bytes = Number(digits) * (UNITS[unit?.toLowerCase() as keyof typeof UNITS] ?? Number.NaN)
    const limits = `${least === 0 ? '' : `, at least ${least / MIB}MiB`}${or === undefined ? '' : `, or ${or}`}`
    if (!(bytes >= least)) throw new RangeError(`write a size such as 512MiB or 2GiB${limits}`)
    return bytes
  }

/** From 0 to 1, such as `0.25`. */
export function probability(given: string): number {
  const text = cleanText(given)
  const number = /^(0|1|[01]?\.\d{1,9})$/.test(text) ? Number(text) : Number.NaN
  if (!(number <= 1)) throw new RangeError('write a number from 0 to 1, such as 0.8')
  return number
}

export interface HostPort {
  readonly host: string
  readonly port: number
}

/** `127.0.0.1:4701`, `[::1]:4701`, `alpha:4701`; port 0 stands for any free port. */
export function hostPort(text: string): HostPort {
  const parts = /^(?:\[([0-9a-f:.]+)\]|([^[\]:/\s]+)):(\d{1,5})$/i.exec(cleanText(text))
  const host = parts?.[1] ?? parts?.[2]
  const port = Number(parts?.[3])
  if (host === undefined || port > 65_535) throw new RangeError('write HOST:PORT, such as 127.0.0.1:4701 or [::1]:4701')
  return { host, port }
}

/** The text that {@link hostPort} reads. */
export const hostPortText = ({ host, port }: HostPort): string => `${host.includes(':') ? `[${host}]` : host}:${port}`
hostPort.write = hostPortText

/** Whether the host stands for all addresses of this machine. Others cannot connect to such an address. */
export const isWildcard = (host: string): boolean => host === '0.0.0.0' || host === '::'

/** Each `ws://host:port`. */
export function urls(texts: readonly string[]): readonly string[] {
  try {
    return addressesFrom(texts)
  } catch (error) {
    throw error instanceof ParliamentError ? new RangeError(error.message) : error
  }
}

export function url(text: string): string {
  const [only, second] = urls([text])
  if (only === undefined || second !== undefined) throw new RangeError('write one address')
  return only
}

export function name(given: string): Name {
  const text = cleanText(given)
  if (!isName(text)) throw new RangeError('write a name of lower-case letters, digits and dashes, such as alpha')
  return nameOf(text)
}

export function names(texts: readonly string[]): readonly Name[] {
  const read = texts.map(name)
  if (new Set(read).size !== read.length) throw new RangeError('name each priest once')
  if (read.length > SEATS_MAX) throw new RangeError(`name at most ${SEATS_MAX} priests`)
  return read
}

export const oneOf = <T extends string>(choices: readonly T[]): Reader<T> => {
  const read = (text: string): T => {
    const choice = choices.find((each) => each === cleanText(text).toLowerCase())
    if (choice === undefined) throw new RangeError(`write one of ${choices.join(', ')}`)
    return choice
  }
  return Object.assign(read, { choices })
}

export const level: Reader<Level> = oneOf(LEVELS)

/**
 * The path of a file or folder. What a shell would have replaced is replaced or refused here, since flags like
 * `--dir=~/island` and files of environment variables reach the program as they are. A path that exists as it is
 * written is taken as it is.
 */
export const path: Reader<string> = Object.assign(
  (given: string): string => {
    if (given !== '' && existsSync(given)) return given
    const text = cleanText(given)
    if (text === '') throw new RangeError('it must not be empty')
    if (/^~(?=[/\\]|$)/.test(text)) return join(homedir(), text.slice(1))
    const [upToIt, sign] = FOR_SHELLS.exec(text) ?? []
    // A folder may have such a name, also one that the path goes through.
    if (upToIt === undefined || sign === undefined || existsSync(upToIt)) return text
    throw new RangeError(`${sign} is expanded only by a shell: write the whole path, or make such a folder first`)
  },
  { isPath: true },
)

/** Another user's home, a variable, a comment behind the value, or a single quotation mark. */
const FOR_SHELLS = /^.*?(^~[^/\\]+|\$\{\w+\}|(?<![^/\\])\$\w+|%\w+%|(?<=\s)#|^["'])[^/\\]*/s

/** The path of a file with a secret or a key. Its refusal quotes no part of it, since it may be the secret itself. */
export const secretPath: Reader<string> = Object.assign(
  (given: string): string => {
    try {
      return path(given)
    } catch (error) {
      if (shownPath(given) === given) throw error
      throw new RangeError('write the whole path of the file, and not what is in it')
    }
  },
  { isPath: true },
)

/** A text of fewer bytes is no secret and no key. */
const HARMLESS_BYTES = 16

/**
 * How a message names a file with a secret or a key. People give the secret itself in its place, so the path is shown
 * only if it is too short for that, or if it or its first folder exists.
 */
export function shownPath(path: string): string {
  const [first = path] = /^\/?[^/]+\//.exec(path) ?? []
  return Buffer.byteLength(path) < HARMLESS_BYTES || existsSync(first) ? path : '********'
}

/**
 * Node puts this character in place of bytes of a command line that are not UTF-8. Two different keys would become one.
 */
const REPLACED = '\u{FFFD}'

/**
 * Refuses an argument where it is not certain which bytes the user gave.
 * @param what names the argument in the message: `the key`
 * @param instead says what to do
 * @throws ParliamentError USAGE
 */
export function utf8Argument(what: string, text: string, instead: string): string {
  if (!text.includes(REPLACED)) return text
  throw new ParliamentError('USAGE', `${what} is not UTF-8, or contains U+FFFD, which marks invalid bytes: ${instead}`)
}

/** @throws ParliamentError USAGE, as for {@link utf8Argument} */
export const keyArgument = (key: string): string => utf8Argument('the key', key, 'encode it, for example as base64')

/** The prefix and why it is probably not what was meant, although keys may begin with it; null if nothing says so. */
export function slipIn(prefix: string): string | null {
  if (/\*\/?$/.test(prefix)) return `${quoted(prefix)}: a prefix is not a pattern, so leave out the * at its end`
  if (prefix === prefix.trim()) return null
  return `${quoted(prefix)}: remove the space or invisible character around it, which may come from a file`
}

/**
 * A value as it was given; `-` stands for all that comes on stdin, byte for byte.
 * @throws ParliamentError USAGE; TOO_LARGE at the limit already, since stdin may never end
 */
export async function valueOrStdin(given: string): Promise<string> {
  if (given !== '-') return utf8Argument('the value', given, 'write - and give it on stdin')
  const bytes = await stdinBytes('the value')
  try {
    return new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(bytes)
  } catch {
    const why =
      encodingOf(bytes) === 'utf-8'
        ? 'is not UTF-8: encode it, for example as base64'
        : 'begins with the byte order mark of UTF-16: save it as UTF-8, or encode it, for example as base64'
    throw new ParliamentError('USAGE', `the value on stdin ${why}`)
  }
}

/**
 * The bytes of a text for a law of the user's own; `-` stands for all that comes on stdin.
 * @param what names them in messages: `the decree`
 * @throws ParliamentError as {@link valueOrStdin} does
 */
export const bytesOrStdin = async (what: string, given: string): Promise<Uint8Array> =>
  given === '-' ? await stdinBytes(what) : Buffer.from(utf8Argument(what, given, 'write - and give it on stdin'))

async function stdinBytes(what: string): Promise<Buffer> {
  const parts: Buffer[] = []
  let bytes = 0
  // Node reads a folder as an empty stream.
  if (statOf(0).isDirectory()) throw new ParliamentError('USAGE', 'stdin is a folder: name a file in it after <')
  for await (const part of process.stdin) {
    parts.push(part as Buffer)
    bytes += (part as Buffer).length
    if (bytes > VALUE_BYTES_MAX)
      throw new ParliamentError('TOO_LARGE', `${what} on stdin has more than ${VALUE_BYTES_MAX} bytes: send less`)
  }
  return Buffer.concat(parts)
}

/**
 * Reads a small file. It stops one byte after the limit, so that a file without an end is refused too.
 * @throws RangeError which ends a sentence that begins with the name of the file; errors of the file system
 */
export function fileBytes(path: string, bytesMax: number): Uint8Array {
  const bytes = new Uint8Array(bytesMax + 1)
  const fd = openSync(path, 'r')
  try {
    for (let length = 0; length <= bytesMax; ) {
      const more = readSync(fd, bytes, length, bytes.length - length, null)
      if (more === 0) return bytes.subarray(0, length)
      length += more
    }
  } finally {
    closeSync(fd)
  }
  throw new RangeError(`has more than ${bytesMax} bytes: check that it is the right file`)
}

export const stdinLines = (): AsyncIterable<string> => createInterface({ input: process.stdin })

/** The name of a priest, given as an argument. @throws ParliamentError USAGE */
export function priestArgument(text: string): Name {
  try {
    return name(text)
  } catch (error) {
    if (!(error instanceof RangeError)) throw error
    throw new ParliamentError('USAGE', `"${hideCredentials(text)}" is not the name of a priest: ${error.message}`)
  }
}

/** @param placeIn gives null for a text that is no cursor */
export const decreeOrCursor =
  (placeIn: (text: string) => object | null) =>
  (text: string): number | string => {
    if (placeIn(text) !== null) return text
    if (text === '') throw new RangeError('give a decree or a cursor, and see whether its key or variable exists')
    try {
      return wholeNumber(0, Number.MAX_SAFE_INTEGER)(text)
    } catch (error) {
      throw new RangeError(`${(error as Error).message}, or the cursor of an event`)
    }
  }
