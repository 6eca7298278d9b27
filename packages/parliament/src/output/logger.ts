import { withoutControls } from '@paxon/law'
import { type DestinationStream, type Logger, pino } from 'pino'
import { value } from '../input/settings.ts'
import { oneOf } from '../input/value-parsers.ts'
import { statOf } from '../stat-of.ts'
import { isDetail, mayBeObject, prettyOptions } from './log-format.ts'
import { LogWriter, type Outlet, plainOutlet, RollingFile } from './log-writer.ts'
import { openOwnPipe } from './own-pipe.ts'
import { unblock, wantsColours } from './print-and-exit-codes.ts'
import { QuietStart } from './quiet-start.ts'

const LEVELS = ['trace', 'debug', 'info', 'warn', 'error', 'fatal', 'silent'] as const
export type LogLevel = (typeof LEVELS)[number]

const STDOUT = 1

export const logLevel = value<LogLevel>(LEVELS.join(', '), oneOf(LEVELS), {
  env: 'PARLIAMENT_LOG_LEVEL',
  defaultText: 'info',
  default: 'info',
})

const FORMATS = ['json', 'pretty', 'brief'] as const
type LogFormat = (typeof FORMATS)[number]
const FORMAT_HELP = 'json; pretty: lines for people, without the fields; brief: only the main ones of those lines'

export const logFormat = value<LogFormat>(FORMAT_HELP, oneOf(FORMATS), {
  env: 'PARLIAMENT_LOG_FORMAT',
  defaultText: 'json',
  default: 'json',
})

export const stderrLogFormat = value<LogFormat | null>(FORMAT_HELP, oneOf(FORMATS), {
  env: 'PARLIAMENT_LOG_FORMAT',
  defaultText: 'pretty on a terminal, else json',
  default: null,
})

interface LogValues<Format> {
  readonly 'log-level': LogLevel
  readonly 'log-format': Format
}

interface OpenLog {
  readonly log: Logger
  /** Writes the buffered lines. Call it before the process exits. */
  readonly flush: () => void
}

/**
 * Opens the non-blocking log of a priest or a citizen.
 * @param base the field added to each line
 * @param file null for stdout
 */
export async function openLog(
  { 'log-level': level, 'log-format': format }: LogValues<LogFormat>,
  base: { readonly priest: string } | { readonly citizen: string },
  file: string | null,
): Promise<OpenLog> {
  const outlet = file === null ? stdoutOutlet() : new RollingFile(file)
  const writer = new LogWriter(outlet)
  if (file !== null) redirectOutput(writer, outlet.fd)
  const stream = await formatInto(writer, format, file === null && wantsColours(process.stdout), 'priest' in base)
  return { log: pino({ level, base, hooks }, stream), flush: () => writer.flushSync() }
}

function stdoutOutlet(): Outlet {
  const own = openOwnPipe(STDOUT)
  return own === null ? { ...plainOutlet(STDOUT), unblock: () => unblock(process.stdout) } : plainOutlet(own)
}

/**
 * Routes stdout and stderr through the log writer if they point to the log file, as they do under `up`. Otherwise, what
 * a law prints would still go to the old file after a rotation.
 */
function redirectOutput(writer: LogWriter, logFd: number): void {
  const log = statOf(logFd)
  for (const stream of [process.stdout, process.stderr]) {
    // In a worker thread these streams have no file descriptor.
    if (typeof stream.fd !== 'number') continue
    const { dev, ino } = statOf(stream.fd)
    if (dev !== log.dev || ino !== log.ino) continue
    stream._write = (bytes: Buffer, _encoding, done) => {
      writer.print(bytes)
      done()
    }
  }
}

/** Opens the log of god, and of commands, on stderr. */
export async function openStderrLog(values: LogValues<LogFormat | null>): Promise<Logger> {
  const { stderr } = process
  const format = values['log-format'] ?? (stderr.isTTY ? 'pretty' : 'json')
  const stream = await formatInto(stderr, format, wantsColours(stderr))
  return pino({ level: values['log-level'], base: null, hooks }, stream)
}

async function formatInto(
  stream: DestinationStream,
  format: LogFormat,
  colorize: boolean,
  isPriest = false,
): Promise<DestinationStream> {
  if (format === 'json') return stream
  const pretty = await prettyLines(colorize)
  const show = (line: string) => stream.write(pretty(line))
  if (format === 'pretty') return { write: show }
  const start = isPriest ? new QuietStart((fields) => show(JSON.stringify(fields))) : null
  return {
    write(line) {
      const fields = JSON.parse(line)
      if (isDetail(fields) || start?.hides(fields)) return
      // The `brief` format hides the line that says that no president is heard. So add the reason for the election to
      // the candidate's line (`stood`).
      const { event, why, msg } = fields
      show(event === 'stood' && why !== undefined ? JSON.stringify({ ...fields, msg: `${why}, and ${msg}` }) : line)
    },
  }
}

/**
 * Returns a function that makes one line of pino's JSON human-readable; see {@link prettyOptions}. Non-JSON lines pass
 * through.
 * @param priests the names known in advance
 */
export async function prettyLines(colorize: boolean, priests?: readonly string[]): Promise<(line: string) => string> {
  const { prettyFactory } = (await import('pino-pretty')).default
  const pretty = prettyFactory({ ...prettyOptions(priests), colorize })
  return (line) => (mayBeObject(line) ? pretty(line) : `${line}\n`)
}

/**
 * Escapes the control characters that JSON leaves raw, since people read JSON logs too. The parsed values stay the
 * same.
 */
const hooks = { streamWrite: (line: string) => withoutControls(line, '\n') }
