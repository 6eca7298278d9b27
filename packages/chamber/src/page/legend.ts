import { IDEAS, type Idea } from '../scene/ideas.ts'
import { byId, html, svg } from './elements.ts'

/** Each row: the paper's term, the usual term, how it is drawn, and its icon's CSS class and SVG path. */
const WORDS = [
  ['priest', 'server', 'a disc', 'solid', 'M3 10a7 7 0 1 0 14 0a7 7 0 1 0 -14 0'],
  ['president', 'leader', 'a wreath', 'leaves', 'M5 3a8 8 0 0 0 5 14a8 8 0 0 0 5 -14'],
  ['ballot', 'term', 'the colour of a ring', 'ring', 'M3 10a7 7 0 1 0 14 0a7 7 0 1 0 -14 0'],
  ['ledger', 'log', 'a page', '', 'M3 2h14v16h-14zM7 2v16'],
  ['decree', 'log entry', 'a line in a ledger', '', 'M2 10h2M7 10h11'],
  ['letter', 'message', 'a slip on an arrow', '', 'M1 5h14l4 4v6h-18zM15 5v4h4'],
] as const

export function showLegend(ideas: readonly Idea[] = IDEAS): void {
  const items = WORDS.filter(([word]) => ideas.includes(word)).map(([word, usual, look, style, d]) =>
    html(
      'li',
      { title: `In the drawing: ${look}` },
      svg('svg', { viewBox: '0 0 20 20', 'aria-hidden': true }, svg('path', { class: style, d })),
      html('b', {}, word),
      ` = ${usual}`,
    ),
  )
  byId('legend').replaceChildren(...items)
}
