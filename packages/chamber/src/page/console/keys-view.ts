import { systemClock } from '@paxon/messenger'
import { ballotText } from '@paxon/synod'
import { timeText } from '@paxon/wire'
import type { Follower } from '../../live/follower.ts'
import { storeOf } from '../../live/history.ts'
import { type KeyPage, type KeyRow, leftOf, readKeys } from '../../live/keys.ts'
import { areAllAsked, pauseOf, presidentOf } from '../../live/live-scene.ts'
import { countText, oneLine } from '../../live/value-texts.ts'
import { button, byId, type Child, html, remark, table } from '../elements.ts'
import { createKey, editKey } from './editor.ts'
import { ListView } from './list-view.ts'
import { showDeleted, showFolderPast, showKeyPast } from './past.ts'
import { hrefOf, link, noteRoute, type Route, routeNow } from './route.ts'
import { SizesPanel } from './sizes.ts'

/** How long a changed row stays highlighted. */
const FRESH_MS = 1_500

export class KeysView extends ListView<KeyPage, string> {
  /** When each row last changed. Unset for rows unchanged since the page was opened. */
  private readonly changedAt = new WeakMap<KeyRow, number>()

  private readonly sizes: SizesPanel
  /**
   * The key or history that the URL asks to open. It waits until all priests were polled, since the read level depends
   * on whether there is a majority.
   */
  private wanted: Route | null = null
  /** The key that is being read for the editor. */
  private opening: string | null = null

  constructor(follower: Follower, onChange: () => void) {
    super('keys', follower, onChange)
    this.sizes = new SizesPanel((name, isFolder) => this.linkTo(name, isFolder), onChange)
    byId('keys').lastElementChild?.before(this.sizes.element)
  }

  override open(place: Route): void {
    super.open(place)
    this.wanted = place
  }

  override draw(): void {
    super.draw()
    this.sizes.draw()
    if (this.wanted === null || !areAllAsked(this.follower.priests)) return
    const { key, history } = this.wanted
    this.wanted = null
    if (key !== undefined) void this.openKey(key)
    else if (history !== undefined) this.noteWhileOpen({ history }, showKeyPast(this.follower, history))
  }

  protected override narrowTo(prefix: string): void {
    super.narrowTo(prefix)
    this.sizes.open(prefix)
  }

  protected override tools(): Child[] {
    return [
      button('Up', () =>
        location.assign(hrefOf({ view: 'keys', prefix: this.prefix.replace(/(?<![^/])[^/]*\/?$/, '') })),
      ),
      button('Sizes', () => void this.sizes.measure(this.follower.citizen, this.level), {
        class: 'reads',
        title: 'Read all keys of this folder, to see which take the most memory',
      }),
      button('Folder history', () => showFolderPast(this.follower, this.prefix), { class: 'reads' }),
      button('Deleted keys', () => showDeleted(this.follower, this.prefix), { class: 'reads' }),
      button('New key…', () => createKey(this.follower, this.prefix), { class: 'writes' }),
    ]
  }

  private get level(): 'linearizable' | 'local' {
    return pauseOf(this.follower.priests) === 'no majority' ? 'local' : 'linearizable'
  }

  protected async read(prefix: string, from: string | null, before: KeyPage | null): Promise<KeyPage> {
    const known = before?.rows ?? []
    const { citizen, priests } = this.follower
    // A null `ballot` stops the displayed TTL countdowns. Pass null only if decrees cannot pass. If this page merely
    // cannot reach the president, the TTLs are still running.
    const ballot = pauseOf(priests) === null ? ballotText(presidentOf(priests)?.ballot ?? null) : null
    const page = await readKeys(citizen, { prefix, from, level: this.level, known, ballot, now: systemClock.now })
    const isKnown = (row: KeyRow) =>
      row.isFolder || known.some((one) => !one.isFolder && one.key === row.key && one.version === row.version)
    for (const row of page.rows) if (before !== null && !isKnown(row)) this.changedAt.set(row, systemClock.now())
    return page
  }

  protected nextOf({ next }: KeyPage): string | null {
    return next
  }

  protected contents({ rows }: KeyPage): Child[] {
    const now = systemClock.now()
    const lines = rows.map((row) => {
      const { key: id } = row
      const name = this.linkTo(id, row.isFolder)
      if (row.isFolder) return { id, cells: [name, '', '', '', ''] }
      const ttl = row.ttl === null ? '' : timeText(leftOf(row.ttl, now))
      const isFresh = now - (this.changedAt.get(row) ?? -FRESH_MS) < FRESH_MS
      const cells = [name, html('code', {}, oneLine(row.value)), `${row.version}`, ttl, `${row.lease ?? ''}`]
      return { id, cells, attributes: { class: isFresh ? 'changed' : null } }
    })
    const count = storeOf(this.follower.priests)?.keys
    const all = count === undefined ? '' : `Keys in the whole store: ${countText(count)}. `
    const stale = this.level === 'local' ? 'This is what one priest knows, and may be out of date.' : ''
    if (rows.length === 0) return [remark(`No key is here. ${all}${stale}`)]
    return [table(['key', 'value', 'version', 'TTL', 'lease'], lines), remark(`${all}${stale}`)]
  }

  private linkTo(name: string, isFolder: boolean): Child {
    if (isFolder) return link({ view: 'keys', prefix: name }, oneLine(name), 'link folder')
    return link({ view: 'keys', prefix: this.prefix, key: name }, oneLine(name), 'link', () => void this.openKey(name))
  }

  private async openKey(key: string): Promise<void> {
    // The page takes clicks until the key is read, so a double click would open two editors.
    if (this.opening === key) return
    this.opening = key
    const dialog = await editKey(this.follower, key, this.level)
    this.opening = null
    this.noteWhileOpen({ key }, dialog)
  }

  /** Adds the dialog's key to the URL while it is open, so that the link can be shared. */
  private noteWhileOpen(what: Pick<Route, 'key' | 'history'>, dialog: HTMLDialogElement): void {
    const note = (shown: typeof what) =>
      routeNow().view === 'keys' && noteRoute({ view: 'keys', prefix: this.prefix, ...shown })
    note(what)
    dialog.addEventListener('close', () => note({}))
  }
}
