import type { Got } from '@paxon/citizen'
import { KEY_TTL_MS_MAX, withoutControls } from '@paxon/law'
import { messageOf, timeText } from '@paxon/wire'
import { type Basis, changeKey, lineEndOf } from '../../live/keys.ts'
import { mayWrite, type Viewer } from '../../live/team.ts'
import { button, html } from '../elements.ts'
import { askFirst, openDialog, reopen, showUnderWay } from './dialog.ts'
import { showKeyPast } from './past.ts'
import { sendWrite } from './pending-writes.ts'

const MIXED = 'The lines of this value end in different ways, which a text field cannot keep. Change it with a client.'
const GONE = 'It does not exist now. Saving creates it, without a lease or a time to live.'
const FOREIGN_LEASE = 'Nothing was written: the lease belongs to another team, so you cannot keep it.'
const DROPS_LEASE =
  'Saving takes the lease away, so the key stays for ever. A program that has registered the key cannot change it until you delete it.'

const shown = (value: string): HTMLElement => html('pre', { tabindex: 0 }, withoutControls(value, '\t\n\r'))

/** A dialog that creates a key, or shows its whole value and changes it. */
class Editor {
  readonly dialog: HTMLDialogElement
  private readonly viewer: Viewer
  /**
   * The key being edited; null when creating one. It is not read from the name field, since a text field cannot hold
   * every key name.
   */
  private readonly key: string | null
  private basis: Basis = { version: null }
  private isEdited: boolean
  private lineEnd = '\n'
  private readonly name = html('input', { required: true, autocomplete: 'off' })
  private readonly value = html('textarea', { rows: 7, spellcheck: 'false' })
  private readonly ttl = html('input', {
    type: 'number',
    min: 0.001,
    max: KEY_TTL_MS_MAX / 1_000,
    step: 'any',
    placeholder: 'for ever',
  })
  private readonly keepsLease = html('input', { type: 'checkbox', checked: true })
  private readonly leaseChoice = html('label', { class: 'choice' }, this.keepsLease, 'Keep the lease')
  private readonly facts = html('p', { class: 'why', 'aria-live': 'polite' })
  private readonly answer = html('div', { role: 'alert', class: 'bad', tabindex: -1 })
  private readonly status = html('p', { role: 'status' })
  private readonly cancel = button('Cancel', () => this.dialog.close())
  private readonly save = html('button', { class: 'main' }, 'Save')

  constructor(viewer: Viewer, key: string, got: Got | null, draft: string | null) {
    this.viewer = viewer
    this.key = got === null ? null : key
    this.name.value = key
    this.isEdited = draft !== null
    this.value.oninput = () => {
      this.isEdited = true
    }
    this.value.value = draft ?? got?.value ?? ''
    const value = html('label', {}, 'Value', this.value)
    const fields = got
      ? [this.facts, value, this.leaseChoice]
      : [html('label', {}, 'Key', this.name), value, html('label', {}, 'Time to live, in seconds', this.ttl)]
    const isWritable = got === null || mayWrite(viewer, key)
    const buttons = [
      got && isWritable ? button('Delete…', () => this.askDelete(key), { class: 'danger' }) : '',
      got ? button('History', () => this.showPast(key)) : '',
      isWritable ? this.cancel : button('Close', () => this.dialog.close()),
      isWritable ? this.save : '',
    ]
    const form = html('form', {}, ...fields, this.status, this.answer, html('p', { class: 'buttons' }, ...buttons))
    form.onsubmit = (event) => {
      event.preventDefault()
      void this.write()
    }
    this.dialog = openDialog(got ? key : 'A new key', form)
    if (got) this.restOn(got)
    if (isWritable && draft !== null && typeof got?.value === 'string')
      this.answer.append(html('p', {}, 'This key exists. Saving replaces its value:'), shown(got.value))
  }

  private restOn(got: Got): void {
    const { value, version, ttlMs, lease } = got
    const lineEnd = lineEndOf(value ?? '')
    this.basis = got
    this.lineEnd = lineEnd ?? '\n'
    const isWritable = mayWrite(this.viewer, this.key ?? '')
    this.value.readOnly = this.save.disabled = lineEnd === null || !isWritable
    this.answer.textContent = lineEnd === null && isWritable ? MIXED : ''
    const ends = lease ? ` It ends with lease ${lease}.` : ttlMs === undefined ? '' : ` It ends in ${timeText(ttlMs)}.`
    const explain = () => {
      const isDropped = Boolean(lease) && !this.keepsLease.checked
      const saving = !isWritable
        ? ' Your team may only read this key.'
        : ends && (isDropped ? ` ${DROPS_LEASE}` : ' Saving keeps that.')
      this.facts.textContent = version === null ? GONE : `Version ${version}.${ends}${saving}`
      this.facts.classList.toggle('bad', isDropped)
    }
    this.leaseChoice.hidden = !lease || !isWritable
    this.keepsLease.onchange = explain
    explain()
  }

  private async write(): Promise<void> {
    const key = this.key ?? this.name.value
    const value = this.value.value.replaceAll('\n', this.lineEnd)
    const ttlMs = this.ttl.value === '' ? undefined : Math.round(1_000 * Number(this.ttl.value))
    const basis = this.keepsLease.checked ? this.basis : { version: this.basis.version }
    this.showSaving(true)
    let conflict: Got | undefined
    const failure = await sendWrite(`Saving ${key}`, async () => {
      const { writer, citizen } = this.viewer
      const decree = await changeKey(writer, key, basis, value, ttlMs).catch((error) => {
        throw error.code === 'LEASE_ENDED' ? new Error(FOREIGN_LEASE) : error
      })
      if (decree !== null) return null
      if (this.key === null) return 'Nothing was written: this key exists already.'
      conflict = await citizen.get(key).catch(() => undefined)
      return 'Nothing was written: this key has changed meanwhile.'
    })
    if (failure === null) return this.dialog.close()
    if (conflict === undefined) this.answer.textContent = failure
    else this.showConflict(conflict)
    this.showSaving(false)
    reopen(this.dialog)
    this.answer.focus()
  }

  /** Locks the fields during a save, since later typing would not be saved. */
  private showSaving(isSaving: boolean): void {
    this.save.disabled = this.value.readOnly = this.name.readOnly = this.ttl.readOnly = isSaving
    if (isSaving) this.answer.replaceChildren()
    showUnderWay(this.status, this.cancel, isSaving)
  }

  /** Shows a concurrent write, keeping the user's text. Saving keeps failing until the user agrees to overwrite it. */
  private showConflict(now: Got): void {
    const goOn = () => {
      this.restOn(now)
      this.value.focus()
    }
    const what = now.value === null ? 'this key was deleted' : `version ${now.version} was saved`
    this.answer.replaceChildren(
      html('p', {}, `Nothing was written: ${what} meanwhile.`),
      ...(now.value === null ? [] : [shown(now.value)]),
      button('I have seen it: go on with my text', goOn),
    )
  }

  /** Opens the history dialog. That may change the key, so the editor closes unless it has unsaved edits. */
  private showPast(key: string): void {
    if (!this.isEdited) this.dialog.close()
    showKeyPast(this.viewer, key)
  }

  private askDelete(key: string): void {
    askFirst({ title: 'Delete this key?', why: key, label: 'Delete', what: `Deleting ${key}` }, async () => {
      if ((await changeKey(this.viewer.writer, key, this.basis, null)) === null)
        return 'Nothing was deleted: this key has changed meanwhile. Open it again.'
      this.dialog.close()
      return null
    })
  }
}

/** @param prefix prefills the key's name */
export const createKey = (viewer: Viewer, prefix: string): unknown => new Editor(viewer, prefix, null, null)

/**
 * Reads a key and opens it in the editor.
 * @param draft text to show instead of the key's value
 */
export async function editKey(
  viewer: Viewer,
  key: string,
  level: 'linearizable' | 'local',
  draft?: string,
): Promise<HTMLDialogElement> {
  try {
    return new Editor(viewer, key, await viewer.citizen.get(key, { level }), draft ?? null).dialog
  } catch (error) {
    const close = button('Close', () => dialog.close())
    const dialog = openDialog(key, html('p', { role: 'alert', class: 'bad' }, messageOf(error)), close)
    return dialog
  }
}
