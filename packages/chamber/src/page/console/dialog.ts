import { oneLine } from '../../live/value-texts.js'
import { breakable, button, byId, type Child, html } from '../elements.js'

/** Opens a dialog above the page. Escape closes it, and the focus goes back to where it was. */
export function openDialog(title: string, ...children: readonly Child[]): HTMLDialogElement {
  const dialog = html('dialog', { 'aria-label': title }, html('h2', {}, ...breakable(oneLine(title))), ...children)
  dialog.addEventListener('close', () => {
    dialog.remove()
    // The button that has opened it may be gone with its key or lock.
    if (document.activeElement === document.body) byId('views').focus()
  })
  document.body.append(dialog)
  dialog.showModal()
  return dialog
}

/** The user must hear of a failure even after closing its dialog. */
export function reopen(dialog: HTMLDialogElement): void {
  if (dialog.open) return
  document.body.append(dialog)
  dialog.showModal()
}

export const textOf = (error: unknown): string => (error instanceof Error ? error.message : String(error))

/**
 * Asks before something is done that may do harm. The focus is on the button that does nothing.
 * @param act resolves with why it has had no effect, or with null
 */
export function askFirst(
  title: string,
  why: string,
  label: string,
  act: () => Promise<string | null>,
  ...details: readonly Child[]
): void {
  const answer = html('p', { role: 'alert', class: 'bad' })
  const yes = button(label, () => void run(), { class: 'danger main' })
  const no = button('Cancel', () => dialog.close(), { autofocus: true })
  const dialog = openDialog(
    title,
    html('p', {}, oneLine(why)),
    ...details,
    answer,
    html('p', { class: 'buttons' }, no, yes),
  )
  async function run(): Promise<void> {
    yes.disabled = true
    const failure = await act().catch(textOf)
    if (failure === null) return dialog.close()
    reopen(dialog)
    answer.textContent = oneLine(failure)
    yes.disabled = false
    no.focus()
  }
}
