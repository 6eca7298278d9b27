/** `…` stands for lines that are left out. */
export type DiffLine = readonly [sign: ' ' | '-' | '+' | '…', text: string]

/** Beyond so many pairs of lines, all between the first and the last difference counts as replaced. */
const PAIRS_MAX = 1_000_000
const CONTEXT_LINES = 2
const LINES_MAX = 60
const LETTERS_MAX = 500

/** All lines of two values, with those marked that only one has. Null has no lines. */
export function lineDifference(before: string | null, after: string | null): DiffLine[] {
  const [old, now] = [before?.split('\n') ?? [], after?.split('\n') ?? []]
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

const marked = (sign: DiffLine[0], lines: readonly string[]): DiffLine[] => lines.map((line) => [sign, line])

/** By the longest common subsequence of each two ends. */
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

/** As much of a difference as a page shows: the changed lines with their neighbours. */
export function excerptOf(lines: readonly DiffLine[]): DiffLine[] {
  const shown: DiffLine[] = []
  for (const [at, [sign, text]] of lines.entries()) {
    if (shown.length >= LINES_MAX) return [...shown, ['…', `${lines.length - at} more lines`]]
    const isNear = lines.slice(Math.max(0, at - CONTEXT_LINES), at + CONTEXT_LINES + 1).some(([each]) => each !== ' ')
    const other = sign === ' ' ? undefined : lines[sign === '-' ? at + 1 : at - 1]
    if (isNear) shown.push([sign, shortened(text, other?.[1] ?? '')])
    else if (shown.at(-1)?.[0] !== '…') shown.push(['…', ''])
  }
  return shown
}

/** JSON is often one long line, so this shows the place where it begins to differ from its counterpart. */
function shortened(text: string, other: string): string {
  if (text.length <= LETTERS_MAX) return text
  let same = 0
  while (same < text.length && text[same] === other[same]) same++
  const from = Math.max(0, same - LETTERS_MAX / 10)
  return `${from > 0 ? '…' : ''}${text.slice(from, from + LETTERS_MAX)}${from + LETTERS_MAX < text.length ? '…' : ''}`
}
