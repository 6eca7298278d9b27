/** A line of a diff. `…` stands for omitted unchanged lines. */
export type DiffLine = readonly [sign: ' ' | '-' | '+' | '…', text: string]

/**
 * The diff compares every old line with every new one. Above this many pairs, it just shows everything between the
 * first and last difference as replaced.
 */
const PAIRS_MAX = 1_000_000
const CONTEXT_LINES = 2
const INDENTS_MAX = 16
const ONE_LINE_JSON = /^[[{][^\n]*\n?$/

/** Returns a full line diff of two values. Null has no lines. */
export function lineDifference(before: string | null, after: string | null): DiffLine[] {
  // Pretty-print JSON only if both values are one-liners. If they differ only in formatting, reformatting one could
  // make them look equal.
  const isJson = [before, after].every((value) => value === null || ONE_LINE_JSON.test(value))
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

/** Computes a diff from the longest common subsequence. */
function shortestEdit(old: readonly string[], now: readonly string[]): DiffLine[] {
  const lines: DiffLine[] = []
  let [i, j] = [0, 0]
  if (old.length * now.length <= PAIRS_MAX) {
    const width = now.length + 1
    const lengths = new Uint16Array(old.length * width)
    const common = (a: number, b: number) => lengths[a * width + b] ?? 0
    for (let a = old.length - 1; a >= 0; a--)
      for (let b = now.length - 1; b >= 0; b--)
        lengths[a * width + b] =
          old[a] === now[b] ? 1 + common(a + 1, b + 1) : Math.max(common(a + 1, b), common(a, b + 1))
    while (i < old.length && j < now.length) {
      const sign = old[i] === now[j] ? ' ' : common(i + 1, j) >= common(i, j + 1) ? '-' : '+'
      lines.push([sign, (sign === '+' ? now[j] : old[i]) ?? ''])
      if (sign !== '+') i++
      if (sign !== '-') j++
    }
  }
  return [...lines, ...marked('-', old.slice(i)), ...marked('+', now.slice(j))]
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
