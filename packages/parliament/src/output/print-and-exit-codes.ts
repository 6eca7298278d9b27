import { fsyncSync, writeSync } from 'node:fs'
import { jsonLine, ownBytesJson, ownBytesText, withoutControls } from '@paxon/law'
import { badRequest, type ErrorCode, ParliamentError, showInvisible, withoutUrls } from '@paxon/wire'
import { runningCommand } from '../running-command.ts'
import { statOf } from '../stat-of.ts'
import { forCommandLine } from './advice.ts'
import { mayLackMajority } from './attendance.ts'
import { WAITING_MAX } from './log-writer.ts'
import { ownPipeStream } from './own-pipe.ts'

// What commands print, and the exit code of the process.

/**
 * The exit codes of the commands:
 * - NOT_DONE: it was certainly not done.
 * - UNKNOWN: it may have been done.
 * - ABSENT, NOT_MET, NO_ANSWER: nothing was done, because the key is absent, the condition did not hold, or the
 *   parliament did not answer. Only `get`, `put`, `delete`, `cas`, `increment`, `lock` and `unlock` use these.
 * - DEGRADED: `health` or `charter` found something that needs attention.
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

/** Installs the handlers for write errors on stdout and stderr. Call it before the first command runs. */
export function handleOutputErrors(): void {
  if (isHandled) return
  isHandled = true
  writeWholeToFiles()
  process.stdout.on('error', (error: NodeJS.ErrnoException) => {
    // The reader quit early, as `head` does. That is not a failure, so keep the exit code.
    if (error.code === 'EPIPE') process.exit()
    // The command may have succeeded, but the user cannot see its result.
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
 * Replaces Node's way of writing to a redirected stdout, which can lose data silently. For a file or character device,
 * Node calls write(2) once and ignores a short write, as on a disk that fills up. For a block device it writes nothing
 * at all.
 */
function writeWholeToFiles(): void {
  const { stdout } = process
  // In a worker thread the stream has no file descriptor.
  if (typeof stdout.fd !== 'number' || stdout.isTTY) return
  const stats = statOf(stdout.fd)
  if (!stats.isFile() && !stats.isCharacterDevice() && !stats.isBlockDevice()) return
  stdout._write = (bytes: Buffer, _encoding, done) => {
    try {
      for (let at = 0; at < bytes.length;) at += writeSync(stdout.fd, bytes, at)
    } catch (error) {
      return done(error as Error)
    }
    isUnsynced ||= bytes.length > 0 && !stats.isCharacterDevice()
    done()
  }
}

/** Waits until stdout is flushed and fsynced. A network file system may report a full disk only then. */
async function flushStdout(): Promise<void> {
  // The error of the last write is emitted after its callback, and before the next iteration of the event loop.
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

/** How long an exiting process waits for a stalled reader of its output. */
const READER_MS = 500
let outlivesReaders = false

/**
 * Lets a server keep running, and exit, whatever happens to stdout and stderr. Output is dropped if they are closed or
 * full, or if too much is buffered for a stalled reader.
 */
export function outliveReaders(): void {
  if (outlivesReaders) return
  outlivesReaders = true
  ignoreStdoutErrors()
  for (const stream of [process.stdout, process.stderr]) {
    const { write } = stream
    const own = ownPipeStream(stream)
    stream.write = (...args: unknown[]): boolean => {
      // `own` is our non-blocking copy of the pipe, and closes when the reader quits. Use the inherited stream from
      // then on, since a named pipe may get a new reader.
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
 * Makes writes to a pipe or terminal non-blocking, through a private Node API since there is no public one. Another
 * process that shares the pipe may make it blocking again at any time, so prefer reopening a pipe (own-pipe.ts).
 */
export function unblock(stream: NodeJS.WriteStream & { readonly _handle?: { setBlocking?(is: boolean): void } }): void {
  stream._handle?.setBlocking?.(false)
}

/** Exits after `READER_MS`, even if stdout has not drained by then. */
export function endDespiteReader(code: number): void {
  setTimeout(() => process.exit(code), READER_MS)
}

/** Prints a result: one JSON object in a line with `--json`, else a line for people. */
export function print(json: boolean, result: object, line: string): void {
  process.stdout.write(`${forReader(process.stdout, json ? jsonLine(result) : line)}\n`)
}

/**
 * Escapes control characters if the output goes to a terminal. Clients choose keys, values and names, which could
 * otherwise move the cursor, change the title, or fake output. Escaped JSON still parses to the same value. Lone
 * surrogates are escaped for every reader, since UTF-8 would iteration them into U+FFFD.
 */
function forReader({ isTTY }: { readonly isTTY?: boolean }, text: string): string {
  if (isTTY === true) return withoutControls(text, '\t\n')
  return text.isWellFormed() ? text : text.replace(/\p{Cs}/gu, (half) => withoutControls(half))
}

/** Formats a key or value for display. On a terminal, newlines and other control characters are escaped. */
export const shown = (text: string): string => (process.stdout.isTTY ? withoutControls(text) : text)

/**
 * Prints a bare value byte for byte, or on a terminal with control characters escaped and a newline.
 * @throws ParliamentError BAD_REQUEST if UTF-8 cannot encode it
 */
export function printValue(value: string): void {
  if (process.stdout.isTTY) print(false, {}, value)
  else if (value.isWellFormed()) process.stdout.write(value)
  else throw badRequest('The value has half of a character (a lone surrogate), which UTF-8 cannot encode: use --json.')
}

/** Prints a custom law's answer: bare, like {@link printValue}, or inside `result` with `--json`. */
export function printAnswer(json: boolean, result: object, answer: Uint8Array): void {
  if (json || process.stdout.isTTY) print(json, { ...result, answer: ownBytesJson(answer) }, ownBytesText(answer))
  else process.stdout.write(answer)
}

/**
 * Returns a function that replaces the progress line on stderr; '' removes it. It does nothing with `--json` or without
 * a terminal.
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

/** Prints a note on stderr, so that it stays out of redirected results. */
export function printNote(text: string): void {
  replaceProgress('')
  process.stderr.write(`parliament: ${forReader(process.stderr, text)}\n`)
}

export function printText(text: string): void {
  process.stdout.write(text)
}

/**
 * Prints many lines, respecting backpressure.
 * @param exit the exit code, which also applies if the reader quits early
 * @param colour colours a line after its control characters were escaped
 */
export async function printLines(
  lines: Iterable<string>,
  exit: number = EXIT.DONE,
  colour: (line: string) => string = (line) => line,
): Promise<void> {
  process.exitCode = exit
  for (const line of lines) if (!process.stdout.write(`${colour(forReader(process.stdout, line))}\n`)) await drained()
}

/** Prints bytes, respecting backpressure. Resolves once all are written. */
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
  // Reveal invisible characters: quoted input may contain a CR, as from a script saved on Windows.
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
  const text = error instanceof Error ? (error.stack ?? error.message) : String(error)
  return new ParliamentError('INVARIANT_BROKEN', `unexpected error, please report it: ${text}`)
}

/** Whether Node failed to get the working directory, which it needs for relative paths. */
const isFolderGone = (error: unknown): boolean =>
  typeof error === 'object' && error !== null && 'syscall' in error && error.syscall === 'uv_cwd'

/** Exits once all output is flushed, without waiting for sockets that are still closing. */
export async function endProcess(code: number): Promise<never> {
  // After a failure, keep its exit code even if stdout fails. After a success, the user must learn that the result was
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

export const warn = (text: string): void => void process.stderr.write(`parliament: warning: ${text}\n`)
