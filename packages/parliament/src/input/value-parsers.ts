import { closeSync, existsSync, openSync, readSync } from 'node:fs'
import { homedir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { addressesFrom } from '@paxon/citizen'
import { decodeUtf8, KEY_TTL_MS_MAX, VALUE_BYTES_MAX } from '@paxon/law'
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
import { statOf } from '../stat-of.ts'
import type { Reader } from './settings.ts'

// Parsers for setting values. Each takes the user's raw text, and throws a RangeError that says what to write instead.
// Surrounding white space and quotes are ignored, since env files may keep them.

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

/** Parses `500ms`, `10 s`, `1m` or `1h` into whole ms, from 1 up to an hour. */
export const duration = Object.assign(durationUpTo(MS.h, '1h'), { write: writeMs })

/** Like `duration`, but up to a year, such as `30d`. */
export const keyTtl = durationUpTo(KEY_TTL_MS_MAX, `${KEY_TTL_MS_MAX / MS.d}d`)

/** Like `duration`, but also accepts `0`, with or without a unit. */
export const durationOrNone = (text: string): number =>
  /^0\s*(?:ms|s|m|h)?$/i.test(cleanText(text)) ? 0 : duration(text)

/** Parses `800ms`, `0.8s`, or ping's `412.7 ms`, rounding to whole ms. */
export function roundTripTime(text: string): number {
  const [, number, unit] = /^(\d{1,9}(?:\.\d{1,9})?)\s*(ms|s)$/.exec(cleanText(text).toLowerCase()) ?? []
  const ms = Number(number) * (unit === 's' ? MS.s : MS.ms)
  if (ms > 0 && ms <= ROUND_TRIP_MS_MAX) return Math.max(1, Math.round(ms))
  throw new RangeError(`write a duration such as 800ms or 1.5s, up to ${ROUND_TRIP_MS_MAX / MS.s}s`)
}
roundTripTime.write = writeMs

export const wholeNumber =
  (from: number, to: number, advice = `write a whole number from ${from} to ${to}`) =>
  (given: string): number => {
    const text = cleanText(given)
    const number = (from < 0 ? /^[-+]?\d{1,16}$/ : /^\d{1,16}$/).test(text) ? Number(text) : Number.NaN
    if (!(number >= from && number <= to)) throw new RangeError(advice)
    return number
  }

const MIB = 1024 * 1024
const UNITS = { mib: MIB, gib: 1024 * MIB, mb: 1_000_000, gb: 1_000_000_000 } as const

/**
 * Returns a parser of sizes such as `512MiB`, `2 GiB` or `500MB`, of at least `least` bytes.
 * @param or another word that the setting accepts, for the error message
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

/** Parses addresses of the form `ws://host:port`. */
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
 * Parses a path. It expands `~` and rejects other shell syntax, since `--dir=~/island` and env files reach the program
 * unexpanded. A path that exists as written is accepted unchanged.
 */
export const path: Reader<string> = Object.assign(
  (given: string): string => {
    if (given !== '' && existsSync(given)) return given
    const text = cleanText(given)
    if (text === '') throw new RangeError('it must not be empty')
    if (/^~(?=[/\\]|$)/.test(text)) return join(homedir(), text.slice(1))
    const [upToIt, sign] = FOR_SHELLS.exec(text) ?? []
    // Accept apparent shell syntax if a folder of that literal name exists.
    if (upToIt === undefined || sign === undefined || existsSync(upToIt)) return text
    throw new RangeError(`${sign} is expanded only by a shell: write the whole path, or make such a folder first`)
  },
  { isPath: true },
)

/** Matches unexpanded shell syntax: `~user`, a variable, a trailing comment, or an unmatched quote. */
const FOR_SHELLS = /^.*?(^~[^/\\]+|\$\{\w+\}|(?<![^/\\])\$\w+|%\w+%|(?<=\s)#|^["'])[^/\\]*/s

/** Parses the path of a secret or key file. Errors do not quote the input, since it may be the secret itself. */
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

/** A shorter string cannot be a secret or a key. */
const HARMLESS_BYTES = 16

/**
 * Masks the path of a secret or key file for messages, since people sometimes pass the secret itself. The path is shown
 * only if it is too short to be a secret, or if it or its first folder exists.
 */
export function shownPath(path: string): string {
  const [first = path] = /^\/?[^/]+\//.exec(path) ?? []
  return Buffer.byteLength(path) < HARMLESS_BYTES || existsSync(first) ? path : '********'
}

/** Node substitutes this for invalid UTF-8 in arguments, which could turn two different keys into one. */
const REPLACED = '\u{FFFD}'

/**
 * Rejects an argument that may have been invalid UTF-8.
 * @param what names the argument in the message: `the key`
 * @param instead the advice in the message
 * @throws ParliamentError USAGE
 */
export function utf8Argument(what: string, text: string, instead: string): string {
  if (!text.includes(REPLACED)) return text
  throw new ParliamentError('USAGE', `${what} is not UTF-8, or contains U+FFFD, which marks invalid bytes: ${instead}`)
}

/** @throws ParliamentError USAGE, as for {@link utf8Argument} */
export const keyArgument = (key: string): string => utf8Argument('the key', key, 'encode it, for example as base64')

/** Describes a likely typo in a prefix (a trailing `*`, or surrounding space), or returns null. */
export function slipIn(prefix: string): string | null {
  if (/\*\/?$/.test(prefix)) return `${quoted(prefix)}: a prefix is not a pattern, so leave out the * at its end`
  if (prefix === prefix.trim()) return null
  return `${quoted(prefix)}: remove the space or invisible character around it, which may come from a file`
}

/**
 * Returns the argument, or for `-` all of stdin, byte for byte.
 * @throws ParliamentError USAGE; TOO_LARGE as soon as the limit is exceeded, since stdin may never end
 */
export async function valueOrStdin(given: string): Promise<string> {
  if (given !== '-') return utf8Argument('the value', given, 'write - and give it on stdin')
  const bytes = await stdinBytes('the value')
  const value = decodeUtf8(bytes)
  if (value !== null) return value
  const why =
    encodingOf(bytes) === 'utf-8'
      ? 'is not UTF-8: encode it, for example as base64'
      : 'begins with the byte order mark of UTF-16: save it as UTF-8, or encode it, for example as base64'
  throw new ParliamentError('USAGE', `the value on stdin ${why}`)
}

/**
 * Like {@link valueOrStdin}, but returns bytes, for a custom law.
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
 * Reads a small file. It stops one byte after the limit, so that an endless file is rejected too.
 * @throws RangeError whose message is meant to follow the file name; file system errors
 */
export function fileBytes(path: string, bytesMax: number): Uint8Array {
  const bytes = new Uint8Array(bytesMax + 1)
  const fd = openSync(path, 'r')
  try {
    for (let length = 0; length <= bytesMax;) {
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

/** Returns a parser for a decree number or a watch cursor. @param placeIn returns null for an invalid cursor */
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
