import type { Got, HistoryChange, Watched } from '@paxon/citizen'
import {
  burstAround,
  byFolders,
  type Deletion,
  type Past,
  readDeleted,
  readFolderPast,
  readKeyPast,
  valueBefore,
} from '../../live/key-history.ts'
import { changeKey } from '../../live/keys.ts'
import { verbOf } from '../../live/recent-writes.ts'
import { mayWrite, type Viewer } from '../../live/team.ts'
import { authorText, countText, dateText, oneLine } from '../../live/value-texts.ts'
import { button, type Child, html, remark } from '../elements.ts'
import { askFirst } from './dialog.ts'
import { difference } from './difference.ts'
import { PagedDialog } from './paged-dialog.ts'
import { showUndo } from './undo.ts'

// The dialogs for key history, folder history and deleted keys.

const OUT_OF_REACH = 'The value before this is out of reach: no priest has the state of that time. Look into a backup.'
const PERMANENT = 'The key comes back as a permanent one, without any lease or time to live that it had.'
const ENDINGS: Readonly<Record<string, string>> = { ttl: 'its time to live ended', leaseEnd: 'its lease ended' }

export function showKeyPast(viewer: Viewer, key: string): HTMLDialogElement {
  return openPast(
    `History of ${key}`,
    'changes',
    (signal) => readKeyPast(viewer.citizen, key, signal),
    (change, place, past, { reload }) => {
      const { value, decree } = change
      const before = valueBefore(past, place)
      const putBack = (text: string) =>
        !mayWrite(viewer, key)
          ? ''
          : button('Put back…', () => askPutBack(viewer, key, past.now, text, reload), {
              title: `the value of decree ${decree}`,
            })
      const action = value === null ? '' : value === past.now.value ? html('b', {}, 'current value') : putBack(value)
      const undo = before === undefined ? '' : undoButton(viewer, { key }, past, place, reload)
      return [
        html('div', { class: 'head' }, causeOf(change), html('span', {}, action, ' ', undo)),
        ...(value === null && before === undefined ? [] : [difference(before ?? null, value)]),
        ...(before === undefined ? [remark(OUT_OF_REACH)] : []),
      ]
    },
  )
}

export function showFolderPast(viewer: Viewer, prefix: string): void {
  openPast(
    prefix === '' ? 'History of all keys' : `History of ${prefix}`,
    'changes',
    (signal) => readFolderPast(viewer.citizen, prefix, signal),
    (change, place, past, { reload }) => {
      const { key, written, deleted } = change
      const text =
        written + deleted === 1
          ? `${verbOf(change)} ${key}`
          : `${countText(written)} written and ${countText(deleted)} deleted, among them ${key}`
      const name = button(oneLine(text), () => showKeyPast(viewer, key), { class: 'link' })
      return [
        html('div', { class: 'head' }, name, undoButton(viewer, { prefix }, past, place, reload)),
        causeOf(change),
      ]
    },
  )
}

const TOO_MANY = 'This page cannot hold all of this deletion, so take it back with "parliament undo".'

export function showDeleted(viewer: Viewer, prefix: string): void {
  openPast(
    prefix === '' ? 'Deleted keys' : `Deleted keys in ${prefix}`,
    'deleted keys',
    async (signal) => byFolders(await readDeleted(viewer.citizen, prefix, signal)),
    (deletion, place, deleted, dialog) =>
      deletion.keys.length === 1
        ? deletedKey(viewer, prefix, deletion, place, deleted, dialog)
        : deletedFolder(viewer, prefix, deletion, dialog),
  )
}

function deletedKey(
  viewer: Viewer,
  prefix: string,
  change: HistoryChange,
  place: number,
  deleted: Past,
  { reload, attempt }: PastDialog,
): Child[] {
  const { key } = change
  const putBack = async (signal: AbortSignal) => {
    const past = await readKeyPast(viewer.citizen, key, signal)
    const value = valueBefore(past, 0)
    if (past.now.value !== null || past.changes[0]?.value != null) return `${key} has been written again meanwhile.`
    if (typeof value !== 'string') return `${key} was deleted in decree ${change.decree}. ${OUT_OF_REACH}`
    askPutBack(viewer, key, past.now, value, reload)
    return ''
  }
  const name = button(oneLine(key), () => showKeyPast(viewer, key), { class: 'link' })
  const actions = [
    mayWrite(viewer, key) ? button('Put back…', () => attempt(putBack)) : '',
    ' ',
    undoButton(viewer, { prefix }, deleted, place, reload),
  ]
  return [html('div', { class: 'head' }, name, html('span', {}, ...actions)), causeOf(change)]
}

/**
 * Renders the row for a deleted folder.
 *
 * @param within the list's prefix. The folder is narrowed to it, since the user may have no access outside it.
 */
function deletedFolder(viewer: Viewer, within: string, deletion: Deletion, { reload }: PastDialog): Child[] {
  const prefix = deletion.folder.length > within.length ? deletion.folder : within
  const decrees = [...new Set(deletion.keys.map(({ decree }) => decree))].reverse()
  const title = `${deletion.isCut ? 'At least ' : ''}${countText(deletion.keys.length)} keys${prefix && ` in ${prefix}`}`
  const showKeys = () => {
    const read = async (signal: AbortSignal) => {
      const past = await readDeleted(viewer.citizen, prefix, signal)
      return { ...past, changes: past.changes.filter(({ decree }) => decrees.includes(decree)) }
    }
    const title = `Keys that were deleted together${prefix && ` in ${prefix}`}`
    const keys = openPast(title, 'deleted keys', read, (...item) => deletedKey(viewer, prefix, ...item))
    keys.addEventListener('close', () => reload())
  }
  const burst = { from: decrees[0] ?? 0, to: deletion.decree }
  const undo = () => showUndo(viewer, { what: { prefix }, decrees, latest: burst.to, burst, onWritten: reload })
  const name = button(oneLine(title), showKeys, { class: 'link folder' })
  if (deletion.isCut) return [html('div', { class: 'head' }, name), causeOf(deletion), remark(TOO_MANY)]
  return [
    html('div', { class: 'head' }, name, mayWrite(viewer, deletion.key) ? button('Undo…', undo) : ''),
    causeOf(deletion),
  ]
}

function undoButton(viewer: Viewer, what: Watched, past: Past, place: number, onWritten: PastDialog['reload']) {
  if (!mayWrite(viewer, past.changes[place]?.key ?? '')) return ''
  const [latest = 0, decree = 0] = [past.changes[0]?.decree, past.changes[place]?.decree]
  const open = () => {
    const burst = what.key === undefined ? burstAround(past, place) : { from: decree, to: decree }
    showUndo(viewer, { what, decrees: [decree], latest, burst, onWritten })
  }
  return button('Undo…', open, { title: `all that decree ${decree} has changed here` })
}

function askPutBack(viewer: Viewer, key: string, now: Got, value: string, onEnd: () => void): void {
  const keeps = now.lease || now.ttlMs !== undefined ? ' It keeps its present lease or time to live.' : ''
  const why = now.value === null ? `${key} does not exist now. ${PERMANENT}` : `${key} changes as shown.${keeps}`
  const write = async () => {
    const decree = await changeKey(viewer.writer, key, now, value).finally(onEnd)
    return decree === null ? 'Nothing was written: this key has changed meanwhile. Cancel, and look again.' : null
  }
  askFirst(
    { title: 'Put this value back?', why, label: 'Put back', what: `Putting back ${key}` },
    write,
    difference(now.value, value),
  )
}

const causeOf = ({ time, who, operation, decree, value }: HistoryChange): HTMLElement =>
  remark(
    html('b', {}, dateText(time)),
    ` ${ENDINGS[operation] ?? `${value === null ? 'deleted' : 'written'} by ${authorText(who)}`}, decree ${decree}`,
  )

interface PastDialog {
  /** @param news a success message to show */
  readonly reload: (news?: string) => void
  readonly attempt: PagedDialog['attempt']
}

function openPast<P extends Past>(
  title: string,
  what: string,
  read: (signal: AbortSignal) => Promise<P>,
  itemOf: (change: P['changes'][number], place: number, past: P, dialog: PastDialog) => Child[],
): HTMLDialogElement {
  const dialog = new PagedDialog({ title, label: what, pageLabels: ['Newer', 'Older', 'Oldest'] })
  const attempt = dialog.attempt.bind(dialog)
  reload()
  return dialog.element

  function reload(news = ''): void {
    void attempt(async (signal) => {
      const past = await read(signal)
      const { length } = past.changes
      const range = (first: number, last: number) =>
        `Showing ${countText(first)} to ${countText(last)} of ${countText(length)}, the latest first`
      dialog.show(
        past.changes,
        (change, place) => itemOf(change, place, past, { reload, attempt }),
        (first, last) => `${length === 0 ? `There are no ${what}` : range(first, last)}. ${reachText(past)}`,
      )
      return ''
    }, news)
  }
}

function reachText({ reach: { from, since }, isCut }: Past): string {
  if (isCut) return 'Older ones do not fit into this page, but "parliament history" prints them.'
  if (from <= 1) return 'The history reaches back to the founding.'
  return `The history begins ${since === null ? `with decree ${from}` : `at ${dateText(since)}`}, and older changes are out of reach.`
}
