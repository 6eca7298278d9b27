import { spawn } from 'node:child_process'
import { join } from 'node:path'
import { readIsland } from '@paxon/god'
import { withoutControls } from '@paxon/law'
import { ParliamentError } from '@paxon/wire'
import { command } from '../define-command.ts'
import { flag, type Settings } from '../input/settings.ts'
import { stdinLines } from '../input/value-parsers.ts'
import { followLogs, jsonText, keptLines, LOG_FILE, type LogLine, parseLogLine } from '../output/log-reader.ts'
import { prettyLines } from '../output/logger.ts'
import { EXIT, printText, wantsColours } from '../output/print-and-exit-codes.ts'
import { islandDir } from '../settings/priests.ts'
import { statOf } from '../stat-of.ts'

const settings = {
  dir: islandDir,
  follow: flag('wait for new lines, until Ctrl-C'),
} satisfies Settings

export const logs = command({
  usage: 'logs [name]',
  describe: "print the priests' logs, readable on a terminal, else as JSON; - makes a log on stdin readable",
  settings,
  aliases: { f: 'follow' },
  args: { name: 'one priest only; - reads stdin' },
  examples: [
    ['logs', 'of all priests in ./island, by time'],
    ['logs -f alpha', 'of alpha, with each new line'],
    ['logs - < log.jsonl', 'any log, or a pipe from docker compose logs'],
  ],
  run: async ({ values, args: { name = '' }, json }) => {
    if (name === '-') {
      const printLine = await linePrinter(json ? 'json' : 'prose')
      for await (const line of stdinLines()) printLine(parseLogLine(line))
      return EXIT.DONE
    }
    const priests = priestsOf(values.dir)
    const files = filesOf(values.dir, name, priests)
    const printLine = await linePrinter(json || !process.stdout.isTTY ? 'json' : 'prose', priests)
    if (values.follow) {
      endWithReader()
      await followLogs(files, printLine)
    }
    for (const line of keptLines(files)) printLine(line)
    return EXIT.DONE
  },
})

const STDOUT = 1

/**
 * Exits when the reader of stdout's pipe has gone, as in `logs -f | grep -m1 presides`. Node only notices at its next
 * write, which may never come. GNU tail notices without writing, so we spawn an idle one on the same pipe and wait for
 * its SIGPIPE. Without GNU tail, the command exits at the next log line.
 */
function endWithReader(): void {
  if (!statOf(STDOUT).isFIFO()) return
  const watch = spawn('tail', ['-f', '-s', '0.2', `--pid=${process.pid}`, '/dev/null'], {
    stdio: ['ignore', 'inherit', 'ignore'],
  })
  watch.on('error', () => {}).on('exit', (_, signal) => signal === 'SIGPIPE' && process.exit())
}

async function linePrinter(format: 'json' | 'prose', priests?: readonly string[]): Promise<(line: LogLine) => void> {
  const pretty = await prettyLines(wantsColours(process.stdout), priests)
  const textOf = format === 'json' ? (line: LogLine) => `${jsonText(line)}\n` : ({ text }: LogLine) => pretty(text)
  return (line) => printText(process.stdout.isTTY ? withoutCommands(textOf(line)) : textOf(line))
}

/** Escapes terminal control sequences except colours, since a user's law may log anything. */
const withoutCommands = (text: string): string =>
  text
    .split(COLOURS)
    .map((part, index) => (index % 2 === 0 ? withoutControls(part, '\t\n') : part))
    .join('')

const COLOURS = new RegExp(`(${String.fromCharCode(27)}\\[[\\d;]*m)`)

function priestsOf(dir: string): string[] {
  const island = readIsland(dir)
  if (island === null)
    throw new ParliamentError(
      'USAGE',
      `there is no parliament in ${dir}: name the folder that it was started in with --dir`,
    )
  return island.priests.map((priest) => priest.name)
}

/** The log files, which may not exist yet. @throws ParliamentError USAGE */
function filesOf(dir: string, name: string, priests: readonly string[]): string[] {
  if (name !== '' && !priests.includes(name))
    throw new ParliamentError('USAGE', `there is no priest ${name} in ${dir}: its priests are ${priests.join(', ')}`)
  return (name === '' ? priests : [name]).map((each) => join(dir, each, LOG_FILE))
}
