import { withoutControls } from '@paxon/law'
import { type DiffLine, excerptOf, lineDifference } from '../../live/line-difference.ts'
import { countText } from '../../live/value-texts.ts'
import { button, html, remark } from '../elements.ts'

/** Values with more characters are diffed only on request, since a page of such diffs would take seconds. */
const LETTERS_AT_ONCE = 50_000

/** Renders a diff of two values. Null means that the key does not exist. */
export function difference(before: string | null, after: string | null): HTMLElement {
  if (before === after) return remark('The value stayed the same.')
  const [old, now] = [before?.length ?? 0, after?.length ?? 0]
  const drawn = () =>
    html('pre', { class: 'difference', tabindex: 0 }, ...runsOf(excerptOf(lineDifference(before, after))))
  if (old + now <= LETTERS_AT_ONCE) return drawn()
  const show = button(`Show the difference: ${countText(old)} characters before, ${countText(now)} after`, () => {
    const lines = drawn()
    show.replaceWith(lines)
    lines.focus()
  })
  return show
}

/** Renders consecutive lines with the same sign as one element, since there may be a million lines. */
function runsOf(lines: readonly DiffLine[]): HTMLElement[] {
  const runs: [sign: DiffLine[0], texts: string[]][] = []
  for (const [sign, text] of lines) {
    if (runs.at(-1)?.[0] !== sign) runs.push([sign, []])
    runs.at(-1)?.[1].push(`${sign} ${withoutControls(text.replace(/\r$/, '↵'), '\t')}`)
  }
  return runs.map(([sign, texts]) => html(sign === '+' ? 'ins' : sign === '-' ? 'del' : 'span', {}, texts.join('\n')))
}
