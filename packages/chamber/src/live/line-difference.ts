import { diffArrays } from 'diff'

/** A line of a diff. `…` stands for omitted unchanged lines. */
export type DiffLine = readonly [sign: ' ' | '-' | '+' | '…', text: string]

/**
 * The time of a diff grows with the square of the lines that differ. Above this many, it just shows everything between
 * the first and last difference as replaced.
 */
const EDITS_MAX = 1_000
const CONTEXT_LINES = 2
const INDENTS_MAX = 16

/** Returns a full line diff of two values. Null has no lines. */
export function lineDifference(before: string | null, after: string | null): DiffLine[] {
  // Pretty-print JSON only if both values are one-liners. If they differ only in formatting, reformatting one could
  // make them look equal.
  const isJson = [before, after].every((value) => value === null || isOneLineJson(value))
  const linesOf = (value: string | null) => (value === null ? [] : (isJson ? broken(value) : value).split('\n'))
  const [old, now] = [linesOf(before), linesOf(after)]
  const shorter = Math.min(old.length, now.length)
  let [head, tail] = [0, 0]
  while (head < shorter && old[head] === now[head]) head++
  while (head + tail < shorter && old.at(-1 - tail) === now.at(-1 - tail)) tail++
  return [
    ...marked(' ', old.slice(0, head)),
    ...shortestEdit(old.slice(head, old.length - tail), now.slice(head, now.length - tail)),
    ...marked(' ', old.slice(old.length - tail)),
  ]
}

/** Whether a value is a JSON object or array on one line. A template such as `{{name}}, hello` only begins like one. */
function isOneLineJson(value: string): boolean {
  try {
    return /^[[{][^\n]*\n?$/.test(value) && JSON.parse(value) !== null
  } catch {
    return false
  }
}

/**
 * Puts each JSON field on its own line. Only adds whitespace, since parsing would round numbers and drop duplicate
 * fields.
 */
function broken(json: string): string {
  let [text, from, depth, isInString] = ['', 0, 0, false]
  const breakAt = (at: number) => {
    text += `${json.slice(from, at)}\n${'  '.repeat(Math.max(0, Math.min(depth, INDENTS_MAX)))}`
    from = at
  }
  for (let at = 0; at < json.length; at++) {
    const letter = json.charAt(at)
    if (letter === '"') isInString = !isInString
    else if (isInString) at += letter === '\\' ? 1 : 0
    else if (letter === ',') breakAt(at + 1)
    else if (['{}', '[]'].includes(json.slice(at, at + 2))) at++
    else if ('{[]}'.includes(letter)) {
      const opens = '{['.includes(letter)
      depth += opens ? 1 : -1
      breakAt(opens ? at + 1 : at)
    }
  }
  return text + json.slice(from)
}

const marked = (sign: DiffLine[0], lines: readonly string[]): DiffLine[] => lines.map((line) => [sign, line])

function shortestEdit(old: string[], now: string[]): DiffLine[] {
  const changes = diffArrays(old, now, { maxEditLength: EDITS_MAX })
  if (changes === undefined) return [...marked('-', old), ...marked('+', now)]
  return changes.flatMap(({ added, removed, value }) => marked(added ? '+' : removed ? '-' : ' ', value))
}

/** Returns the changed lines with their context. */
export function excerptOf(lines: readonly DiffLine[]): DiffLine[] {
  const shown: DiffLine[] = []
  for (const [at, line] of lines.entries()) {
    const isNear = lines.slice(Math.max(0, at - CONTEXT_LINES), at + CONTEXT_LINES + 1).some(([sign]) => sign !== ' ')
    if (isNear) shown.push(line)
    else if (shown.at(-1)?.[0] !== '…') shown.push(['…', ''])
  }
  return shown
}
