import { oneLine } from '../../live/value-texts.ts'
import { breakable, button, byId, type Child, html } from '../elements.ts'
import { sendWrite, UNDER_WAY } from './pending-writes.ts'

/** Opens a modal dialog. Escape closes it and restores the focus. */
export function openDialog(title: string, ...children: readonly Child[]): HTMLDialogElement {
  const dialog = html('dialog', { 'aria-label': title }, html('h2', {}, ...breakable(oneLine(title))), ...children)
  dialog.addEventListener('close', () => {
    dialog.remove()
    // The browser returns the focus to the button that opened the dialog. If that button is gone, as after deleting its
    // key, focus the main area.
    if (document.activeElement === document.body) byId('views').focus()
  })
  document.body.append(dialog)
  dialog.showModal()
  return dialog
}

/** Reopens a dialog, so that the user sees a result that arrives after closing it. */
export function reopen(dialog: HTMLDialogElement): void {
  if (dialog.open) return
  document.body.append(dialog)
  dialog.showModal()
}

/** Tells the user that a write is under way. `close` is the dialog's button that would otherwise say "Cancel". */
export function showUnderWay(status: HTMLElement, close: HTMLElement, isUnderWay: boolean): void {
  status.textContent = isUnderWay ? UNDER_WAY : ''
  close.textContent = isUnderWay ? 'Close' : 'Cancel'
}

/**
 * Asks for confirmation of a destructive action, with the focus on Cancel. `what` names the write while it is under
 * way.
 * @param act resolves with a failure message, or null on success
 */
export function askFirst(
  { title, why, label, what }: Readonly<Record<'title' | 'why' | 'label' | 'what', string>>,
  act: () => Promise<string | null>,
  ...details: readonly Child[]
): void {
  const answer = html('p', { role: 'alert', class: 'bad' })
  const status = html('p', { role: 'status' })
  const yes = button(label, () => void run(), { class: 'danger main' })
  const no = button('Cancel', () => dialog.close(), { autofocus: true })
  const dialog = openDialog(
    title,
    html('p', {}, oneLine(why)),
    ...details,
    status,
    answer,
    html('p', { class: 'buttons' }, no, yes),
  )
  async function run(): Promise<void> {
    yes.disabled = true
    answer.textContent = ''
    showUnderWay(status, no, true)
    const failure = await sendWrite(what, act)
    if (failure === null) return dialog.close()
    showUnderWay(status, no, false)
    reopen(dialog)
    answer.textContent = oneLine(failure)
    yes.disabled = false
    no.focus()
  }
}
