import { randomBytes } from 'node:crypto'
import { writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type NotingOptions, OWN_WRITES, OwnWrites, type Span, type Watched } from '@paxon/citizen'
import { jsonLine, withoutControls } from '@paxon/law'
import { posixWord, shellWord } from '@paxon/wire'
import { advice } from './advice.ts'
import { printNote } from './print-and-exit-codes.ts'

// Builds the `parliament undo` command line that is suggested after a command changes many keys.

/** A longer list of decrees goes into a file. Some terminals take only 1,024 characters in a pasted line. */
const DECREES_CHARS_MAX = 400

/**
 * Returns the command line that undoes exactly these writes, or null if there are none. A long list of decrees is saved
 * to a file.
 */
export function undoLine({ key, prefix }: Watched, { spans }: OwnWrites, isJson = false): string | null {
  if (spans.length === 0) return null
  const list = spans.map(spanText).join(',')
  const file = list.length > DECREES_CHARS_MAX ? savedInFile(list) : null
  if (file !== null)
    printNote(`the undo command needs the file ${file}: in a CI job or a container, copy it to a place that lasts`)
  const decrees = file === null ? { decrees: list } : { 'decrees-file': file }
  const quote = isJson ? posixWord : shellWord
  if (prefix === '') return advice('undo', [], { all: true, ...decrees }, quote)
  return advice('undo', [key ?? prefix], { prefix: key === undefined, ...decrees }, quote)
}

export const spanText = ({ from, to }: Span): string => (from === to ? `${from}` : `${from}-${to}`)

/**
 * Saves `list` in the temporary folder or, if that is not writable, as in some containers, the current one. Returns
 * null if both fail.
 */
function savedInFile(list: string): string | null {
  for (const folder of [tmpdir(), '.']) {
    const file = join(folder, `paxon-decrees-${randomBytes(6).toString('hex')}.txt`)
    try {
      writeFileSync(file, `${list}\n`, { flag: 'wx', mode: 0o600 })
      return file
    } catch {
      // Try the next folder; failing that, the list goes on the command line.
    }
  }
  return null
}

/** Warns about writes with an unknown outcome. The undo command cannot cover them, since their decrees are unknown. */
export function noteUnknown(topic: Watched, { unknown }: OwnWrites): void {
  if (unknown.length === 0) return
  const name = ({ key, prefix }: Watched) =>
    `${key === undefined ? 'more keys under ' : ''}${withoutControls(jsonLine(key ?? prefix))}`
  const history = advice('history', [topic.key ?? topic.prefix], { prefix: topic.key === undefined })
  printNote(`the outcome is unknown for ${unknown.map(name).join(', ')}`)
  printNote(`no undo command covers those writes; to see whether they have passed: ${history}`)
}

/** How long to wait after Ctrl-C for in-flight writes, so that the undo command can include their decrees. */
const ANSWERS_MS = 2_000

/**
 * Returns a recorder of this command's writes, and an abort signal for them that fires `ANSWERS_MS` after `interrupt`.
 */
export function notingUntil(interrupt: AbortSignal): { readonly own: OwnWrites; readonly signal: AbortSignal } {
  const later = new AbortController()
  interrupt.addEventListener('abort', () => setTimeout(() => later.abort(), ANSWERS_MS).unref())
  return { own: new OwnWrites(interrupt), signal: interrupt.aborted ? interrupt : later.signal }
}

/** Runs a plain import or a deletion, and says on stderr how to undo it, also if it fails. */
export async function withUndoLine<T>(
  topic: Watched,
  interrupt: AbortSignal,
  write: (options: NotingOptions & { readonly signal: AbortSignal }) => Promise<T>,
): Promise<T> {
  const { own, signal } = notingUntil(interrupt)
  try {
    return await write({ signal, [OWN_WRITES]: own })
  } finally {
    const line = undoLine(topic, own)
    noteUnknown(topic, own)
    if (line !== null) printNote(`to undo it: ${line}`)
  }
}
