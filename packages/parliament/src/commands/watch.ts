import { setImmediate as nextIteration, setTimeout as sleep } from 'node:timers/promises'
import type { WatchEvent } from '@paxon/citizen'
import { jsonLine, withoutControls } from '@paxon/law'
import { ParliamentError, placeOf } from '@paxon/wire'
import { command } from '../define-command.ts'
import { flag, type Settings, value } from '../input/settings.ts'
import { decreeOrCursor, keyArgument, path } from '../input/value-parsers.ts'
import { EXIT, endDespiteReader, printLines, printNote, shown } from '../output/print-and-exit-codes.ts'
import { coalesced } from '../running/coalesce.ts'
import { CommandRunner } from '../running/command-runner.ts'
import { CursorFile } from '../running/cursor-file.ts'
import { KnownKeys } from '../running/known-keys.ts'
import { asCitizen, citizenSettings } from '../settings/priests.ts'
import { sharesTerminal } from '../signals.ts'

const settings = {
  ...citizenSettings,
  prefix: flag('follow all keys that begin with <key>'),
  after: value<number | string | null>(
    'go on after this decree, or after the event with this cursor',
    decreeOrCursor(placeOf),
    {
      default: null,
      defaultText: 'begin with the current state',
    },
  ),
  'cursor-file': value<string | null>(
    'keep the place in this file, and go on from there at the next start. A failed command is then repeated',
    path,
    {
      default: null,
    },
  ),
  coalesce: flag('run the command once for all changes that have waited for it'),
  'if-changed': flag('do not run the command for a write of the value that a key has already'),
} satisfies Settings

export const watch = command({
  usage: 'watch <key>',
  program: '[-- <command>]',
  describe: 'print the value of a key, and then each change, until it is interrupted; or run a command each time',
  settings,
  args: { key: 'the key, UTF-8' },
  examples: [
    ['watch colour', 'a line for its value, and one for each change'],
    ['watch cfg/ --prefix -- ./reload.sh', 'run a command at the start and for each change, one after the other'],
    ['watch cfg/ --prefix --coalesce -- ./reload.sh', 'the same, but once for all that changed while it ran'],
    ['watch colour --after 17 --json', 'only changes after decree 17, each as JSON'],
  ],
  run: async ({ values, origins, args, program, json }) => {
    const key = keyArgument(args.key ?? '')
    for (const name of ['coalesce', 'if-changed'] as const)
      if (values[name] && origins[name] === `--${name}` && program.length === 0)
        throw new ParliamentError('USAGE', `--${name} is for a command: write one after --, or leave the flag out`)
    const what = values.prefix ? { prefix: key } : { key }
    const file = values['cursor-file'] === null ? null : new CursorFile(values['cursor-file'])
    const after = file?.cursor ?? values.after ?? undefined
    await asCitizen(values, async (citizen, signal, onServed) => {
      const all = citizen.watch(what, { after, signal, deadlineMs: values.deadline })
      const runs: Runs = { failures: 0 }
      const isOwed = () => runs.failures > 0
      const isCoalesced = values.coalesce && program.length > 0
      const isUnhandled = () => signal.aborted || isOwed()
      const events = keepingPlace(isCoalesced ? coalesced(all, isOwed) : all, after, file, isUnhandled)
      const known = new KnownKeys({ comparesValues: values['if-changed'] })
      const job = { program, known, runs, isCoalesced, repeats: file !== null }
      if (program.length > 0) return await runForEach(events, job, signal, onServed)
      signal.addEventListener('abort', () => endDespiteReader(EXIT.DONE))
      for await (const event of events) {
        onServed()
        await printLines(json ? [jsonLine(event)] : linesOf(event, key))
      }
    })
    return EXIT.DONE
  },
})

/**
 * Passes `events` through, saving each one's cursor once the consumer asks for the next. Notes on stderr when the
 * history does not reach back to the cursor and the full state is sent instead.
 * @param isUnhandled whether the consumer was interrupted, or its command has failed
 */
async function* keepingPlace(
  events: AsyncIterable<WatchEvent>,
  after: number | string | undefined,
  file: CursorFile | null,
  isUnhandled: () => boolean,
): AsyncIterable<WatchEvent> {
  let place = after
  for await (const event of events) {
    if (event.kind === 'state' && event.first && place !== undefined)
      process.stderr.write(
        `parliament: the changes after ${shown(String(place))} are not in the history, so the state as of decree ${event.decree} comes instead\n`,
      )
    yield event
    if (isUnhandled() || (event.kind === 'state' && event.more)) continue
    place = event.cursor
    file?.store(place)
  }
}

function* linesOf(event: WatchEvent, key: string): Iterable<string> {
  if (event.kind === 'state') {
    const since = `as of decree ${event.decree}${event.unconfirmed ? ', which no majority has confirmed' : ''}`
    if (event.first && event.entries.length === 0) yield `${withoutControls(key)} is absent\t(${since})`
    for (const { key: each, value: text, version } of event.entries)
      yield `${withoutControls(each)} = ${withoutControls(text)}\t(${since}, version ${version})`
  }
  if (event.kind === 'change')
    for (const { key: each, value: text } of event.changes)
      yield `${withoutControls(each)} ${text === null ? 'is deleted' : `= ${withoutControls(text)}`}\t(decree ${event.decree})`
}

/** If this process is killed, the time that its child command gets between SIGTERM and SIGKILL. */
const GRACE_MS = 5_000

/** The pause before a failed run is repeated. It doubles with each failure. */
const PAUSE_S = { first: 1, longest: 30 } as const

interface Runs {
  /** How many runs in a row have failed and must be repeated. The cursor moves only while this is 0. */
  failures: number
}

interface Job {
  readonly program: readonly string[]
  readonly known: KnownKeys
  readonly runs: Runs
  /** Whether a failed run is repeated until it succeeds. */
  readonly repeats: boolean
  /** Whether the event of a failed run comes again, merged with later changes, which may correct a bad value. */
  readonly isCoalesced: boolean
}

/**
 * Runs the command for each event in turn, with the event as JSON on stdin. The chunks of a large state are merged into
 * one event, since a command cannot act on a part.
 */
async function runForEach(
  events: AsyncIterable<WatchEvent>,
  { program, known, runs, repeats, isCoalesced }: Job,
  signal: AbortSignal,
  onServed: () => void,
): Promise<void> {
  // Run the command in our terminal session, so that sudo and ssh can prompt. That makes it harder to kill reliably,
  // which matters for `lock` but not here.
  const runner = new CommandRunner({ graceMs: GRACE_MS, sharesSession: sharesTerminal() })
  signal.addEventListener('abort', () => runner.signal('SIGTERM'))
  let input: Buffer[] = []
  try {
    for await (const event of events) {
      onServed()
      if (event.kind === 'seen' || signal.aborted) continue
      if (event.kind === 'change') input = [Buffer.from(`${jsonLine(event)}\n`)]
      else {
        // A large state comes in chunks, and may start over before it is complete. Drop the earlier chunks then.
        if (event.first) input = []
        addState(input, event)
      }
      if (!known.isNews(event) && runs.failures === 0) continue
      do {
        await runner.prepare()
        if (signal.aborted) return
        const { exit } = await runner.run(program, { variable: ['PARLIAMENT_DECREE', event.decree], input })
        // Ctrl-C reaches both processes, and a command that traps it may exit with 0. Node may report that exit first,
        // although our signal has arrived too. The event loop reads pending signals between these two iterations.
        await nextIteration()
        await nextIteration()
        if (signal.aborted) return
        runs.failures = exit !== 0 && repeats ? runs.failures + 1 : 0
        if (exit !== 0) await reportFailure(program, exit, event.decree, { runs, isCoalesced }, signal)
      } while (runs.failures > 0 && !isCoalesced && !signal.aborted)
      input = []
    }
  } finally {
    await runner.close()
  }
}

/** Says that a run has failed, and pauses if it is to be repeated. */
async function reportFailure(
  [file = '']: readonly string[],
  exit: number,
  decree: number,
  { runs: { failures }, isCoalesced }: Pick<Job, 'runs' | 'isCoalesced'>,
  signal: AbortSignal,
): Promise<void> {
  const failure = `${shown(file)} ended with exit code ${exit} for decree ${decree}`
  if (failures === 0) return printNote(failure)
  const seconds = Math.min(PAUSE_S.first * 2 ** (failures - 1), PAUSE_S.longest)
  const waysOut = isCoalesced
    ? ''
    : '. Later changes wait, even one that corrects a bad value: give --coalesce, or let the command exit with 0 to skip a change'
  printNote(`${failure}, so the cursor stays, and the run is repeated in ${seconds} s${waysOut}`)
  await sleep(1_000 * seconds, undefined, { signal }).catch(() => {})
}

const PART_ENTRIES = 64

/**
 * Appends a chunk to the JSON of a whole state. The JSON is kept in parts, since it may exceed the maximum string
 * length.
 */
function addState(
  parts: Buffer[],
  { decree, cursor, entries, first, more, unconfirmed }: WatchEvent & { readonly kind: 'state' },
): void {
  if (first)
    parts.push(Buffer.from(`{"kind":"state","decree":${decree},${unconfirmed ? '"unconfirmed":true,' : ''}"entries":[`))
  for (let at = 0; at < entries.length; at += PART_ENTRIES) {
    const json = jsonLine(entries.slice(at, at + PART_ENTRIES)).slice(1, -1)
    parts.push(Buffer.from((parts.length > 1 ? ',' : '') + json))
  }
  if (!more) parts.push(Buffer.from(`],"first":true,"more":false,"cursor":"${cursor}"}\n`))
}
