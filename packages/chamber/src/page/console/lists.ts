import type { ListedLock, LockHolder } from '@paxon/citizen'
import { systemClock } from '@paxon/messenger'
import { ballotText } from '@paxon/synod'
import type { Follower } from '../../live/follower.js'
import { storeOf } from '../../live/history.js'
import { type KeyPage, type KeyRow, leftOf, ROWS, readKeys } from '../../live/keys.js'
import { hasOwnLaw, pauseOf, presidentOf } from '../../live/live-scene.js'
import { RefreshedAnswer } from '../../live/refreshed-answer.js'
import { countText, oneLine, timeText } from '../../live/value-texts.js'
import { button, byId, type Child, html, patch, remark, table } from '../elements.js'
import { askFirst } from './dialog.js'
import { createKey, editKey } from './editor.js'
import { showDeleted, showFolderPast } from './past.js'

/** So many of those who hold one lock, and of those who wait for it, are named. */
const NAMED_MAX = 20
/** After a failure a list is read again so often. */
const RETRY_MS = 2_000
/** A row is marked for so long after it has changed. */
const FRESH_MS = 1_500

/** A view that lists what begins with a prefix, page by page. `P` says where a page begins. */
abstract class ListView<T, P> {
  protected readonly follower: Follower
  protected readonly input: HTMLInputElement
  /** Where the page that is shown begins, and before it those of the earlier pages. It is empty for the first one. */
  private starts: readonly P[] = []
  private reading: RefreshedAnswer<T>
  private readonly bar: HTMLElement
  private readonly list = html('div', { class: 'list' }, remark('The list is being read…'))
  private readonly onChange: () => void

  constructor(id: string, follower: Follower, onChange: () => void) {
    this.follower = follower
    this.onChange = onChange
    this.input = html('input', { type: 'search', placeholder: 'all', spellcheck: 'false', autocomplete: 'off' })
    this.input.oninput = () => this.turnTo([])
    this.reading = this.readingOf()
    this.bar = html(
      'div',
      { class: 'tools' },
      html('label', { class: 'prefix' }, 'Prefix', this.input),
      ...this.tools(),
    )
    byId(id).replaceChildren(this.bar, this.list)
  }

  protected abstract read(prefix: string, start: P | null, before: T | null): Promise<T>
  protected abstract contents(answer: T): Child[]
  protected abstract nextOf(answer: T): P | null

  protected tools(): Child[] {
    return []
  }

  draw(): void {
    const { reading, starts, follower } = this
    const { answer, failure, isForbidden } = reading
    const isOwn = hasOwnLaw(follower.priests)
    this.bar.hidden = isOwn
    if (isOwn) return patch(this.list, remark('This parliament has a law of its own, with neither keys nor locks.'))
    if (follower.priests.every(({ status }) => status === null)) return
    const applied = follower.priests.map(({ status }) => status?.applied)
    const retry = failure === null ? '' : Math.floor(systemClock.now() / RETRY_MS)
    void reading.refresh(`${applied} ${pauseOf(follower.priests)} ${retry}`)
    // What was shown stays for the moment until another page has come, and so does the focus.
    this.list.setAttribute('aria-busy', `${answer === null && failure === null}`)
    if (answer === null && failure === null) return
    const next = answer === null ? null : this.nextOf(answer)
    const turn = (label: string, to: readonly P[] | null) =>
      button(label, () => to && this.turnTo(to), { 'aria-disabled': `${to === null}` })
    const pages = html(
      'p',
      { class: 'buttons', 'data-name': 'pages' },
      turn('Previous', starts.length === 0 ? null : starts.slice(0, -1)),
      `Page ${starts.length + 1}`,
      turn('Next', next === null ? null : [...starts, next]),
    )
    const advice = isForbidden ? '. Type a prefix that the rights of this secret allow.' : ''
    const stale = answer === null ? '' : ' This list may be out of date.'
    patch(
      this.list,
      html('p', { class: 'bad', 'data-name': 'failure' }, failure ? `Not read: ${failure}${advice}${stale}` : ''),
      ...(answer === null ? [] : this.contents(answer)),
      ...(starts.length === 0 && next === null ? [] : [pages]),
    )
  }

  protected turnTo(starts: readonly P[]): void {
    this.starts = starts
    this.reading = this.readingOf()
    this.onChange()
  }

  private readingOf(): RefreshedAnswer<T> {
    const [prefix, start] = [this.input.value, this.starts.at(-1) ?? null]
    return new RefreshedAnswer((before) => this.read(prefix, start, before), this.onChange)
  }
}

/** The keys with a prefix. */
export class KeysView extends ListView<KeyPage, string> {
  /** When each row was first seen as it is, unless that was when its page was opened. */
  private readonly changedAt = new WeakMap<KeyRow, number>()

  protected override tools(): Child[] {
    return [
      button('Up', () => this.open(this.input.value.replace(/(?<![^/])[^/]*\/?$/, ''))),
      button('Folder history', () => showFolderPast(this.follower.citizen, this.input.value)),
      button('Deleted keys', () => showDeleted(this.follower.citizen, this.input.value)),
      button('New key…', () => createKey(this.follower.citizen, this.input.value), { class: 'main' }),
    ]
  }

  private get level(): 'linearizable' | 'local' {
    return pauseOf(this.follower.priests) === 'no majority' ? 'local' : 'linearizable'
  }

  protected async read(prefix: string, from: string | null, before: KeyPage | null): Promise<KeyPage> {
    const known = before?.rows ?? []
    const { citizen, priests } = this.follower
    // Time also runs under a president that only the page cannot reach.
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
      if (row.isFolder)
        return { id, cells: [button(oneLine(id), () => this.open(id), { class: 'link folder' }), '', '', '', ''] }
      const name = button(oneLine(id), () => void editKey(this.follower.citizen, id, this.level), { class: 'link' })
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

  private open(prefix: string): void {
    this.input.value = prefix
    this.input.focus()
    this.turnTo([])
  }
}

interface LockPage {
  readonly locks: readonly ListedLock[]
  /** How many locks come before the next page; null for the last one. */
  readonly next: number | null
  readonly readAt: number
}

/** The locks with a prefix, their holders, and who waits. */
export class LocksView extends ListView<LockPage, number> {
  protected async read(prefix: string, start: number | null): Promise<LockPage> {
    const locks: ListedLock[] = []
    let count = 0
    for await (const lock of this.follower.citizen.listLocks({ prefix })) {
      if (locks.length === ROWS) return { locks, next: count, readAt: systemClock.now() }
      if (count++ >= (start ?? 0)) locks.push(lock)
    }
    return { locks, next: null, readAt: systemClock.now() }
  }

  protected nextOf({ next }: LockPage): number | null {
    return next
  }

  protected contents({ locks, readAt }: LockPage): Child[] {
    const isLost = pauseOf(this.follower.priests) === 'no majority'
    const stale = isLost ? [remark('This was read while there was a majority, and may be out of date.')] : []
    if (locks.length === 0) return [remark('Nobody holds a lock here, or waits for one.'), ...stale]
    const rows = locks.map(({ name, holders, waiting }) => {
      const holding = named('ul', holders, (holder) => [
        `, token ${holder.token}, held for ${timeText(holder.heldMs + systemClock.now() - readAt)} `,
        button('Free…', () => this.askFree(name, holder), { 'aria-label': `Free ${name}, token ${holder.token}` }),
      ])
      return { id: name, cells: [oneLine(name), holding, waiting.length === 0 ? '' : named('ol', waiting, () => [])] }
    })
    return [table(['lock', 'held by', 'waiting'], rows), ...stale]
  }

  private askFree(name: string, { token, lease, value }: LockHolder): void {
    const why = `${value || `Lease ${lease}`} holds ${name} with token ${token}. If it still runs, it gets no time to stop, and may go on working while the next one has the lock.`
    askFirst('Free this lock?', why, 'Free', async () => {
      const { freed } = await this.follower.citizen.freeLock(name, { token, lease })
      return freed > 0 ? null : 'Nothing was freed: this holder does not have the lock any more.'
    })
  }
}

/** The first of those who hold a lock or wait for it. */
function named<W extends ListedLock['waiting'][number]>(
  tag: 'ul' | 'ol',
  all: readonly W[],
  more: (one: W) => Child[],
): HTMLElement {
  const items = all.slice(0, NAMED_MAX).map((one) => {
    const who = `${one.value && ' '}${one.mode === 'shared' ? 'shared, ' : ''}lease ${one.lease}`
    return html('li', { 'data-name': one.lease }, html('b', {}, oneLine(one.value)), who, ...more(one))
  })
  const rest = all.length > NAMED_MAX ? [remark(`and ${countText(all.length - NAMED_MAX)} more`)] : []
  return html('div', {}, html(tag, {}, ...items), ...rest)
}
