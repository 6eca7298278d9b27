import type { Citizen, Got, HistoryChange } from '@paxon/citizen'
import { type Past, readDeleted, readKeyPast, valueBefore } from '../../live/key-history.js'
import { changeKey } from '../../live/keys.js'
import { authorText, countText, dateText, oneLine } from '../../live/value-texts.js'
import { button, type Child, html, patch, remark } from '../elements.js'
import { askFirst, openDialog, textOf } from './dialog.js'
import { difference } from './difference.js'

// The dialogs for the history of a key, and for the deleted keys of a folder.

const CHANGES_SHOWN = 20
const OUT_OF_REACH =
  'The value before this is out of reach. On a priest’s machine, "parliament history FOLDER KEY" may still find it; otherwise look into a backup.'
const PERMANENT = 'The key comes back as a permanent one, without any lease or time to live that it had.'
const ENDINGS: Readonly<Record<string, string>> = { ttl: 'its time to live ended', leaseEnd: 'its lease ended' }

export function showKeyPast(citizen: Citizen, key: string): void {
  openPast(
    `History of ${key}`,
    'changes',
    (signal) => readKeyPast(citizen, key, signal),
    (change, place, past, { reload }) => {
      const { value, decree } = change
      const before = valueBefore(past, place)
      const putBack = (text: string) =>
        button('Put back…', () => askPutBack(citizen, key, past.now, text, reload), {
          title: `the value of decree ${decree}`,
        })
      const action = value === null ? '' : value === past.now.value ? html('b', {}, 'current value') : putBack(value)
      return [
        html('div', { class: 'head' }, causeOf(change), action),
        ...(value === null && before === undefined ? [] : [difference(before ?? null, value)]),
        ...(before === undefined ? [remark(OUT_OF_REACH)] : []),
      ]
    },
  )
}

export function showDeleted(citizen: Citizen, prefix: string): void {
  const title = prefix === '' ? 'Deleted keys' : `Deleted keys in ${prefix}`
  openPast(
    title,
    'deleted keys',
    (signal) => readDeleted(citizen, prefix, signal),
    (change, _, __, { reload, attempt }) => {
      const { key } = change
      const bringBack = async (signal: AbortSignal) => {
        const past = await readKeyPast(citizen, key, signal)
        const value = valueBefore(past, 0)
        if (past.now.value !== null || past.changes[0]?.value != null) return `${key} has been written again meanwhile.`
        if (typeof value !== 'string') return `${key} was deleted in decree ${change.decree}. ${OUT_OF_REACH}`
        askPutBack(citizen, key, past.now, value, reload)
        return ''
      }
      const name = button(oneLine(key), () => showKeyPast(citizen, key), { class: 'link' })
      return [
        html(
          'div',
          { class: 'head' },
          name,
          button('Bring back…', () => attempt(bringBack)),
        ),
        causeOf(change),
      ]
    },
  )
}

function askPutBack(citizen: Citizen, key: string, now: Got, value: string, onEnd: () => void): void {
  const keeps = now.lease || now.ttlMs !== undefined ? ' It keeps its present lease or time to live.' : ''
  const why = now.value === null ? `${key} does not exist now. ${PERMANENT}` : `${key} changes as shown.${keeps}`
  const write = async () => {
    const decree = await changeKey(citizen, key, now, value).finally(onEnd)
    return decree === null
      ? 'Nothing was written: somebody has changed this key meanwhile. Cancel, and look again.'
      : null
  }
  askFirst('Put this value back?', why, 'Put back', write, difference(now.value, value))
}

const causeOf = ({ time, who, operation, decree, value }: HistoryChange): HTMLElement =>
  remark(
    html('b', {}, dateText(time)),
    ` ${ENDINGS[operation] ?? `${value === null ? 'deleted' : 'written'} by ${authorText(who)}`}, decree ${decree}`,
  )

interface PastDialog {
  readonly reload: () => void
  /** Runs one reading at a time, and shows its error or what it resolves with. Closing the dialog ends it. */
  readonly attempt: (read: (signal: AbortSignal) => Promise<string>) => void
}

/** A dialog that reads a part of the history, and shows it page by page. */
function openPast<P extends Past>(
  title: string,
  what: string,
  read: (signal: AbortSignal) => Promise<P>,
  itemOf: (change: HistoryChange, place: number, past: P, dialog: PastDialog) => Child[],
): void {
  const [summary, answer] = [remark(), html('p', { role: 'status' })]
  const list = html('ol', { class: 'changes', tabindex: 0, 'aria-label': what })
  const pages = html('span', { class: 'pages' })
  const buttons = html(
    'p',
    { class: 'buttons' },
    pages,
    button('Close', () => dialog.close()),
  )
  const dialog = openDialog(title, summary, answer, list, buttons)
  dialog.className = 'past list'
  let reading = new AbortController()
  dialog.addEventListener('close', () => reading.abort())
  reload()

  async function attempt(act: (signal: AbortSignal) => Promise<string>): Promise<void> {
    reading.abort()
    reading = new AbortController()
    const { signal } = reading
    Object.assign(answer, { className: '', textContent: 'The history is being read…' })
    const text = await act(signal).catch((error) => `The history was not read: ${textOf(error)}`)
    if (!signal.aborted) Object.assign(answer, { className: 'bad', textContent: oneLine(text) })
  }

  function reload(): void {
    void attempt(async (signal) => {
      show(await read(signal), 0)
      // The button that had the focus may be gone.
      list.focus()
      return ''
    })
  }

  function show(past: P, first: number): void {
    const { changes } = past
    const items = changes
      .slice(first, first + CHANGES_SHOWN)
      .map((change, at) => html('li', {}, ...itemOf(change, first + at, past, { reload, attempt })))
    const range = `${countText(first + 1)} to ${countText(first + items.length)} of ${countText(changes.length)}`
    summary.textContent = `${items.length === 0 ? `There are no ${what}` : `Showing ${range}, the latest first`}. ${reachText(past)}`
    list.replaceChildren(...items)
    list.scrollTop = 0
    const turn = (label: string, to: number) => {
      const isThere = to !== first && to >= 0 && to < changes.length
      return button(label, () => isThere && show(past, to), { 'aria-disabled': `${!isThere}` })
    }
    const oldest = changes.length - 1 - ((changes.length - 1) % CHANGES_SHOWN)
    const turns = [turn('Newer', first - CHANGES_SHOWN), turn('Older', first + CHANGES_SHOWN), turn('Oldest', oldest)]
    patch(pages, ...(changes.length > CHANGES_SHOWN ? turns : []))
  }
}

function reachText({ reach: { from, since }, isCut }: Past): string {
  if (isCut) return 'Older ones do not fit into this page, but "parliament history" prints them.'
  if (from <= 1) return 'The history reaches back to the founding.'
  return `The history begins ${since === null ? `with decree ${from}` : `at ${dateText(since)}`}, and what is older is out of reach.`
}
