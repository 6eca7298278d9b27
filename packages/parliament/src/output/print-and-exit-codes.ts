import { fsyncSync, writeSync } from 'node:fs'
import { jsonLine, ownBytesJson, ownBytesText, withoutControls } from '@paxon/law'
import { type ErrorCode, ParliamentError, showInvisible, withoutUrls } from '@paxon/wire'
import { runningCommand } from '../running-command.js'
import { statOf } from '../stat-of.js'
import { forCommandLine } from './advice.js'
import { mayLackMajority } from './attendance.js'
import { WAITING_MAX } from './log-writer.js'
import { ownPipeStream } from './own-pipe.js'

// What commands print, and the exit code of the process.

/**
 * 0: done. 1: certainly not done. 2: wrong use. 3: it is not known whether it was done. Only `get`, `put`, `delete`,
 * `cas`, `lock` and `unlock` have the next three, which all mean that nothing was done. 4: the key does not exist. 5:
 * the condition did not hold. 6: the parliament did not answer. Only `health` has 7: writes pass, but not all is well.
 */
export const EXIT = {
  DONE: 0,
  NOT_DONE: 1,
  USAGE: 2,
  UNKNOWN: 3,
  ABSENT: 4,
  NOT_MET: 5,
  NO_ANSWER: 6,
  DEGRADED: 7,
} as const

let isHandled = false

/**
 * Decides what becomes of a command whose stdout or stderr cannot be written. To be called before the first command
 * runs.
 */
export function handleOutputErrors(): void {
  if (isHandled) return
  isHandled = true
  writeWholeToFiles()
  process.stdout.on('error', (error: NodeJS.ErrnoException) => {
    // The reader has stopped before the end, as `head` does. That is no failure, and does not change the exit code.
    if (error.code === 'EPIPE') process.exit()
    // The command may have been carried out, but the user does not see its result.
    process.stderr.write(
      `parliament: the result cannot be written to stdout (${error.code}): make room where it goes\n`,
    )
    process.exit(EXIT.UNKNOWN)
  })
  // If stderr is full or closed, the message is lost. The exit code still says how the command ended.
  process.stderr.on('error', () => {})
}

/** Whether stdout is a file with bytes from this process that were not synced yet. */
let isUnsynced = false

/**
 * For a file or a device Node calls write(2) once and ignores how much was written. A disk that fills takes a part
 * without an error, and only the next call fails. For a block device Node writes nothing at all.
 */
function writeWholeToFiles(): void {
  const { stdout } = process
  // In a worker thread the stream has no file descriptor.
  if (typeof stdout.fd !== 'number' || stdout.isTTY) return
  const stats = statOf(stdout.fd)
  if (!stats.isFile() && !stats.isCharacterDevice() && !stats.isBlockDevice()) return
  stdout._write = (bytes: Buffer, _encoding, done) => {
    try {
      for (let at = 0; at < bytes.length; ) at += writeSync(stdout.fd, bytes, at)
    } catch (error) {
      return done(error as Error)
    }
    isUnsynced ||= bytes.length > 0 && !stats.isCharacterDevice()
    done()
  }
}

/** Waits until all that was printed is taken, and on the disk. A network file system may only then say that it is full. */
async function flushStdout(): Promise<void> {
  // The error of the last write is emitted after its callback, and before the next turn of the event loop.
  await new Promise<void>((resolve) => process.stdout.write('', () => setImmediate(resolve)))
  if (!isUnsynced) return
  isUnsynced = false
  try {
    fsyncSync(process.stdout.fd)
  } catch (error) {
    // Some files cannot be synced, such as those in /proc.
    if (!['EINVAL', 'ENOTSUP'].includes(String((error as NodeJS.ErrnoException).code)))
      process.stdout.emit('error', error)
  }
}

function ignoreStdoutErrors(): void {
  process.stdout.removeAllListeners('error').on('error', () => {})
}

/** How long a process that has to end waits for a reader that takes nothing. */
const READER_MS = 500
let outlivesReaders = false

/**
 * For servers, which must go on and must be able to end whatever becomes of stdout and stderr. If those are closed or
 * full, or if too much waits for a reader that takes nothing, what is printed is lost.
 */
export function outliveReaders(): void {
  if (outlivesReaders) return
  outlivesReaders = true
  ignoreStdoutErrors()
  for (const stream of [process.stdout, process.stderr]) {
    const { write } = stream
    const own = ownPipeStream(stream)
    stream.write = (...args: unknown[]): boolean => {
      // A named pipe may get a new reader, and only the inherited stream outlives the old one.
      const target = own?.writable ? own : stream
      if (target === stream) unblock(stream)
      if (target.writableLength < WAITING_MAX) return Reflect.apply(target === own ? own.write : write, target, args)
      const done = args.at(-1)
      if (typeof done === 'function') process.nextTick(done)
      return false
    }
  }
}

/**
 * Lets writes to a pipe or a terminal fail instead of waiting. Node lets those to a terminal wait, and has no public
 * way to change that. Another process may undo it even before the next write, so a pipe is better opened again
 * (own-pipe.ts).
 */
export function unblock(stream: NodeJS.WriteStream & { readonly _handle?: { setBlocking?(is: boolean): void } }): void {
  stream._handle?.setBlocking?.(false)
}

/** Ends the process shortly, even if it still waits for the reader of stdout then. */
export function endDespiteReader(code: number): void {
  setTimeout(() => process.exit(code), READER_MS)
}

/** Prints a result: one JSON object in a line with `--json`, else a line for people. */
export function print(json: boolean, result: object, line: string): void {
  process.stdout.write(`${forReader(process.stdout, json ? jsonLine(result) : line)}\n`)
}

/**
 * Any client chooses what is in keys, values and names. On a terminal their control characters are escaped: they could
 * move the cursor, change the title, or show something that is not there. JSON stays the same value.
 */
const forReader = ({ isTTY }: { readonly isTTY?: boolean }, text: string): string =>
  isTTY === true ? withoutControls(text, '\t\n') : text

/** A key or a value as a part of a line for people. On a terminal it stays on that line. */
export const shown = (text: string): string => (process.stdout.isTTY ? withoutControls(text) : text)

/** Prints a value alone: as it is, byte for byte; on a terminal without control characters, and with a line end. */
export function printValue(value: string): void {
  if (process.stdout.isTTY) print(false, {}, value)
  else process.stdout.write(value)
}

/** Prints what a law of the user's own has answered, alone as {@link printValue} does, or with `--json` in a result. */
export function printAnswer(json: boolean, result: object, answer: Uint8Array): void {
  if (json || process.stdout.isTTY) print(json, { ...result, answer: ownBytesJson(answer) }, ownBytesText(answer))
  else process.stdout.write(answer)
}

/**
 * Shows progress in one line of stderr, if a person looks at it.
 * @returns replaces the text of that line; the empty text removes it
 */
export function progressLine(json: boolean): (text: string) => void {
  return json || !takesEscapeCodes(process.stderr) ? () => {} : replaceProgress
}

/** Whether a stream is a terminal that can show colours and redraw lines. */
export const takesEscapeCodes = ({ isTTY }: { readonly isTTY?: boolean }, env = process.env): boolean =>
  isTTY === true && env.TERM !== 'dumb'

let shownProgress = ''

function replaceProgress(text: string): void {
  if (text !== shownProgress) process.stderr.write(`\r\x1b[K${text}`)
  shownProgress = text
}

/** Says something beside the result, on stderr, so that it stays out of a file or a pipe. */
export function printNote(text: string): void {
  replaceProgress('')
  process.stderr.write(`parliament: ${forReader(process.stderr, text)}\n`)
}

/** Such as `1 key` and `2 keys`. */
export const counted = (count: number, noun: string): string => `${count} ${noun}${count === 1 ? '' : 's'}`

export function printText(text: string): void {
  process.stdout.write(text)
}

/**
 * Prints many lines, no faster than the reader takes them.
 * @param exit the exit code, which also holds if the reader stops before the end
 * @param colour gives a line its colours, after control characters in it were escaped
 */
export async function printLines(
  lines: Iterable<string>,
  exit: number = EXIT.DONE,
  colour: (line: string) => string = (line) => line,
): Promise<void> {
  process.exitCode = exit
  for (const line of lines) if (!process.stdout.write(`${colour(forReader(process.stdout, line))}\n`)) await drained()
}

/** Prints bytes no faster than the reader takes them. It resolves only once all of them were written. */
export async function printPieces(pieces: AsyncIterable<Uint8Array>): Promise<void> {
  for await (const piece of pieces) if (!process.stdout.write(piece)) await drained()
  await flushStdout()
}

const drained = (): Promise<void> => new Promise((resolve) => process.stdout.once('drain', resolve))

/**
 * Prints why a command failed: as JSON on stdout with `--json`, else as a sentence on stderr.
 * @param more further fields of that JSON
 * @returns the exit code
 */
export function printFailure(error: unknown, json: boolean, more: object = {}): number {
  const { code, message: said, outcome, reason } = asParliamentError(error)
  const message = forCommandLine(withoutUrls(said))
  const count = mayLackMajority(error) && runningCommand.attendance !== null ? ` ${runningCommand.attendance}` : ''
  if (json) print(true, { error: { code, message, outcome, ...(reason && { reason }) }, ...more }, '')
  // What a message quotes may have come with a line end, as from a script that was saved on Windows.
  else
    process.stderr.write(
      `parliament: ${error instanceof ParliamentError ? showInvisible(message + count) : forReader(process.stderr, message)}\n`,
    )
  return EXIT_OF_CODE[code] ?? (outcome === 'unknown' ? EXIT.UNKNOWN : EXIT.NOT_DONE)
}

const EXIT_OF_CODE: Partial<Record<ErrorCode, number>> = { USAGE: EXIT.USAGE }

function asParliamentError(error: unknown): ParliamentError {
  if (error instanceof ParliamentError) return error
  if (isFolderGone(error))
    return new ParliamentError('USAGE', 'the current folder does not exist any more: change to another one with cd')
  if (error instanceof SyntaxError && isNodeTooOld(process.version))
    return new ParliamentError(
      'USAGE',
      `Node ${process.version} is too old: install 20.19 or later, 22.12 or later, or 24`,
    )
  const text = error instanceof Error ? (error.stack ?? error.message) : String(error)
  return new ParliamentError('INVARIANT_BROKEN', `unexpected error, please report it: ${text}`)
}

/** Node cannot say in which folder it is, which it needs for a relative path. */
const isFolderGone = (error: unknown): boolean =>
  typeof error === 'object' && error !== null && 'syscall' in error && error.syscall === 'uv_cwd'

/** As `engines` in package.json says. npm only warns of an older one, in which some modules cannot be loaded. */
export function isNodeTooOld(version: string): boolean {
  const [major = 0, minor = 0] = version.slice(1).split('.').map(Number)
  return major < 20 || (major === 20 && minor < 19) || major === 21 || (major === 22 && minor < 12)
}

/** Ends the process once everything printed has been taken. It does not wait for sockets that are still closing. */
export async function endProcess(code: number): Promise<never> {
  // After a failure its exit code matters more than a full disk. After a success the user must learn that the result is
  // lost.
  if (code !== EXIT.DONE) ignoreStdoutErrors()
  if (outlivesReaders) {
    endDespiteReader(code)
    await new Promise((resolve) => process.stderr.write('', resolve))
  }
  await flushStdout()
  process.exit(code)
}

/** Whether to colour the output: only on a terminal, and not where NO_COLOR is set (no-color.org). */
export const wantsColours = (stream: { readonly isTTY?: boolean }, env = process.env): boolean =>
  takesEscapeCodes(stream, env) && (env.NO_COLOR === undefined || env.NO_COLOR === '')

/** Says on stderr that the command goes on with something that the user may not have meant. */
export const warn = (text: string): void => void process.stderr.write(`parliament: warning: ${text}\n`)
