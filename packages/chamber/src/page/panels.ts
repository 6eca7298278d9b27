import { type BrokenInvariant, ballotText } from '@paxon/synod'
import { headingOf, invariantVerdicts, type Verdict, verdicts } from '../scene/conditions.ts'
import type { Idea } from '../scene/ideas.ts'
import { shortNumber } from '../scene/labels.ts'
import type { Recording } from '../scene/recording.ts'
import type { Scene } from '../scene/scene.ts'
import { byId, html } from './elements.ts'

/**
 * Shows whether the paper's safety conditions hold, and why.
 * @param broken the violated invariants (I1 to I7); null if the source lacks the data to check them
 */
export function showConditions(
  scene: Scene,
  broken: readonly BrokenInvariant[] | null,
  isComplete: boolean,
  ideas: readonly Idea[],
): void {
  const all = verdicts(scene, isComplete, ideas)
  const rows = all.map((verdict) =>
    html(
      'li',
      { class: verdict.holds === null ? 'unknown' : verdict.holds ? 'holds' : 'broken' },
      html('span', { class: 'claim' }, html('b', {}, verdict.name), verdict.claim),
      html('span', { class: 'why' }, verdict.why),
    ),
  )
  const ofProof = broken === null ? [] : invariantVerdicts(broken)
  const isDue = ideas.includes('invariants') || ofProof.some(({ holds }) => !holds)
  const invariants = broken === null || !isDue ? [] : [invariantRow(ofProof)]
  const title = headingOf([...all, ...ofProof])
  byId('conditions').replaceChildren(html('h2', {}, title), html('ul', {}, ...rows), ...invariants)
}

function invariantRow(all: readonly Verdict[]): HTMLElement {
  const breach = all.find(({ holds }) => !holds)
  const chips = all.map(({ name, claim, holds }) =>
    html(
      'span',
      {
        class: holds ? 'holds' : 'broken',
        title: claim,
        tabindex: 0,
        'aria-label': `${name} ${holds ? 'holds' : 'is broken'}: ${claim}`,
      },
      name,
    ),
  )
  const why = breach === undefined ? 'The invariant of the paper’s proof holds.' : `${breach.name}: ${breach.why}.`
  return html('div', { class: 'invariants' }, html('p', { class: 'chips' }, ...chips), html('p', { class: 'why' }, why))
}

/** Shows the ledgers as text, for phones and screen readers. */
export function showLedgers({ priests }: Scene): void {
  const tables = priests.map(({ name, ledger, isLastSeen }) =>
    html(
      'div',
      { class: 'ledger-words' },
      html('h3', {}, isLastSeen ? `${name}, as last seen` : name),
      ledger.length === 0
        ? html('p', { class: 'why' }, 'empty')
        : html(
            'ol',
            {},
            ...ledger.map(({ number, decree, ballot, hasPassed }) =>
              html(
                'li',
                { 'data-number': shortNumber(number), class: hasPassed ? 'passed' : 'voted' },
                decree,
                ...(hasPassed ? [] : [html('small', {}, ` vote in ${ballotText(ballot)}`)]),
              ),
            ),
          ),
    ),
  )
  byId('ledgers').replaceChildren(html('h2', {}, 'Ledgers'), ...tables)
}

/** The transcript of a recording, as `parliament synod` prints it. */
export class Words {
  private readonly onStep: (step: number) => void
  private readonly text = html('pre', { tabindex: 0 })
  private parts: HTMLElement[] = []
  private current: HTMLElement | null = null
  private shown = -1

  constructor(onStep: (step: number) => void) {
    this.onStep = onStep
    this.text.addEventListener('click', ({ target }) => {
      const step = this.parts.indexOf(target as HTMLElement)
      if (step >= 0 && document.getSelection()?.isCollapsed !== false) this.onStep(step)
    })
    byId('text').replaceChildren(html('h2', {}, 'In words'), this.text)
  }

  load({ frames }: Recording): void {
    this.parts = frames.map(({ lines }) => html('span', { class: 'later' }, lines.map((line) => `${line}\n`).join('')))
    this.text.replaceChildren(...this.parts)
    this.current = null
    this.shown = -1
  }

  show(step: number): void {
    this.current?.removeAttribute('aria-current')
    // Restyle only the steps between the previous and the new position.
    const [from, to] = [Math.min(this.shown, step), Math.max(this.shown, step)]
    for (let index = from + 1; index <= to; index++) this.parts[index]?.classList.toggle('later', step < index)
    this.shown = step
    const part = this.parts[step] ?? null
    this.current = part
    if (part === null) return
    part.setAttribute('aria-current', 'step')
    // Scroll only the transcript, not the page.
    this.text.scrollTop = part.offsetTop - this.text.offsetTop - this.text.clientHeight / 3
  }
}
