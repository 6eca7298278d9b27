import {
  LEFT_OUT,
  type Plan,
  type PlannedChange,
  type PlanPart,
  partsOf,
  planUndo,
  type Span,
  type Watched,
  writePlan,
} from '@paxon/citizen'
import { messageOf } from '@paxon/wire'
import type { Viewer } from '../../live/team.ts'
import { countText, oneLine } from '../../live/value-texts.ts'
import { button, type Child, html, remark } from '../elements.ts'
import { reopen } from './dialog.ts'
import { difference } from './difference.ts'
import { PagedDialog } from './paged-dialog.ts'
import { sendWrite, UNDER_WAY } from './pending-writes.ts'

export interface UndoWish {
  readonly what: Watched
  /** The decrees to undo, oldest first. Those in between are left alone unless the user picks another range. */
  readonly decrees: readonly number[]
  /** The last decree that has changed these keys. */
  readonly latest: number
  /** The decrees that came in quick succession around `decrees`, and so may be part of the same import or deletion. */
  readonly burst: Span
  /**
   * Called after each attempt to write the undo.
   * @param news a success message, or empty if the undo did not complete
   */
  readonly onWritten: (news: string) => void
}

/** Shows the plan for undoing a range of decrees, and writes exactly that plan when the user confirms. */
export function showUndo(viewer: Viewer, { what, decrees: given, latest, burst, onWritten }: UndoWish): void {
  const [oldest = 0, newest = 0] = [given[0], given.at(-1)]
  const field = (value: number) => html('input', { class: 'decree', type: 'number', min: 1, step: 1, value })
  const [from, to] = [field(oldest), field(newest)]
  const widen = (label: string, first: number | null, last: number) => {
    const act = () => {
      from.value = `${first ?? from.value}`
      to.value = `${last}`
      plan()
    }
    return button(label, act, { class: 'widen' })
  }
  const hint = html(
    'p',
    { class: 'bad' },
    `Decrees ${burst.from} to ${burst.to} came in quick succession, and may be one import or deletion. `,
    widen('Choose all of them', burst.from, burst.to),
  )
  const span = html(
    'fieldset',
    { class: 'span', 'aria-label': 'Decrees' },
    html('label', {}, 'From decree', from),
    html('label', {}, 'To decree', to),
    latest > newest ? widen('Up to the latest', null, latest) : '',
    hint,
  )
  const confirm = button('Undo', () => void write(), { class: 'danger main' })
  const status = html('p', { role: 'status' })
  const keys = (what.key ?? what.prefix) || 'all keys'
  const dialog = new PagedDialog({
    title: `Undo changes of ${keys}`,
    label: 'plan',
    pageLabels: ['Previous', 'Next', 'Last'],
    head: [span, status],
    buttons: [confirm],
  })
  /** The displayed undo plan, split into parts that are each written as one decree. */
  let parts: readonly PlanPart[] = []
  from.oninput = to.oninput = () => plan()
  plan()
  dialog.list.focus()

  /** @param trouble the failure that caused replanning */
  function plan(trouble = ''): void {
    const decrees = { from: from.valueAsNumber, to: to.valueAsNumber }
    hint.hidden = !(decrees.from > burst.from || decrees.to < burst.to)
    confirm.disabled = true
    dialog.show([], itemOf, () => '')
    void dialog.attempt(async (signal) => {
      if (!(from.validity.valid && to.validity.valid && decrees.from <= decrees.to))
        return 'Give the first and the last decree that are to be undone.'
      const isGiven = decrees.from === oldest && decrees.to === newest
      const spans = isGiven ? given.map((decree) => ({ from: decree, to: decree })) : decrees
      const made = await planUndo(viewer.citizen, what, spans, { signal }).catch((error) => {
        throw trouble === '' ? error : new Error(`${messageOf(error)} ${trouble}`)
      })
      signal.throwIfAborted()
      parts = partsOf(made)
      // List skipped keys first, so that they are not overlooked on a later page.
      dialog.show([...made.leftOut, ...made.changes], itemOf, () => summaryOf(made, parts.length))
      confirm.disabled = parts.length === 0
      return trouble && `${trouble} This is the new plan.`
    })
  }

  async function write(): Promise<void> {
    confirm.disabled = span.disabled = true
    dialog.list.focus()
    status.textContent = UNDER_WAY
    const trouble = await sendWrite(`Undoing changes of ${keys}`, () =>
      writePlan(viewer.writer, parts).then(
        ({ changes, conflict }) =>
          conflict &&
          `${conflict.key === null ? 'A key' : `The key ${conflict.key}`} has changed meanwhile, so ${changes.length === 0 ? 'nothing was undone' : `the undo has stopped after ${keysText(changes.length)}`}.`,
      ),
    )
    status.textContent = ''
    onWritten(
      trouble === null ? `The undo has changed ${keysText(parts.flatMap(({ changes }) => changes).length)}.` : '',
    )
    span.disabled = false
    if (trouble === null) return dialog.element.close()
    reopen(dialog.element)
    plan(trouble)
  }
}

function itemOf(item: PlannedChange | Plan['leftOut'][number]): Child[] {
  const name = html('b', {}, oneLine(item.key))
  if ('why' in item) return [html('p', { class: 'bad' }, name, ` ${LEFT_OUT[item.why]}, and is left out.`)]
  const verb = item.before === null ? 'comes back' : item.after === null ? 'is deleted' : 'changes'
  return [remark(name, ` ${verb}`), difference(item.before, item.after)]
}

function summaryOf({ changes, unchanged, leftOut }: Plan, decrees: number): string {
  if (changes.length + unchanged.length + leftOut.length === 0) return 'These decrees have changed no key here.'
  const how = decrees === 1 ? 'in one decree' : `in ${countText(decrees)} decrees, so others can see a part of it`
  return [
    changes.length === 0 ? 'There is nothing to undo.' : `The undo changes ${keysText(changes.length)} ${how}.`,
    leftOut.length === 0 ? '' : `It leaves out ${keysText(leftOut.length)}, so check those that belong together.`,
    unchanged.length === 0 ? '' : `It finds ${keysText(unchanged.length)} as before already.`,
  ].join(' ')
}

const keysText = (count: number): string => `${countText(count)} ${count === 1 ? 'key' : 'keys'}`
