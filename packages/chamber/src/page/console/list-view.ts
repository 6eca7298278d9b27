import { reachesInto } from '@paxon/law'
import { systemClock } from '@paxon/messenger'
import type { Follower } from '../../live/follower.ts'
import { hasOwnLaw, pauseOf } from '../../live/live-scene.ts'
import { RefreshedAnswer } from '../../live/refreshed-answer.ts'
import { mayWrite, operates, topFolders } from '../../live/team.ts'
import { oneLine } from '../../live/value-texts.ts'
import { button, byId, type Child, html, patch, remark, table } from '../elements.ts'
import { link, noteRoute, type Route } from './route.ts'

const RETRY_MS = 2_000

/** Returns the pagination buttons. `page` counts from 0. */
export function pageButtons(page: number, hasNext: boolean, goTo: (page: number) => void): Child[] {
  if (page === 0 && !hasNext) return []
  const pageButton = (label: string, to: number, isThere: boolean) =>
    button(label, () => isThere && goTo(to), { 'aria-disabled': `${!isThere}` })
  const buttons = [
    pageButton('Previous', page - 1, page > 0),
    `Page ${page + 1}`,
    pageButton('Next', page + 1, hasNext),
  ]
  return [html('p', { class: 'buttons', 'data-name': 'pages' }, ...buttons)]
}

/** Returns the error message for a failed read, or an empty element. */
export function failureNote({ answer, failure }: { answer: unknown; failure: string | null }): Child {
  const stale = answer === null ? '' : ' This list may be out of date.'
  const text = failure === null ? '' : `Not read: ${failure.replace(/\.$/, '')}.${stale}`
  return html('p', { class: 'bad', 'data-name': 'failure' }, text)
}

/** A paginated list filtered by a prefix. `P` is the type of a page's start position. */
export abstract class ListView<T, P> {
  /** Stored separately from the input field, which drops line breaks. */
  prefix = ''
  protected readonly follower: Follower
  private readonly id: string
  private readonly input: HTMLInputElement
  /** The start positions of the pages from the second to the current one. Empty on the first page. */
  private starts: readonly P[] = []
  private reading: RefreshedAnswer<T>
  private readonly bar: HTMLElement
  private readonly list = html('div', { class: 'list' }, remark('The list is being read…'))
  private readonly onChange: () => void

  constructor(id: string, follower: Follower, onChange: () => void) {
    this.id = id
    this.follower = follower
    this.onChange = onChange
    this.input = html('input', { type: 'search', placeholder: 'all', spellcheck: 'false', autocomplete: 'off' })
    this.input.oninput = () => {
      this.narrowTo(this.input.value)
      noteRoute({ view: id, prefix: this.prefix })
    }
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

  /**
   * Returns the toolbar's buttons. One with the CSS class `reads` is shown only if the user may read the whole prefix.
   * One with `writes` is shown only if the user may write somewhere under it.
   */
  protected tools(): Child[] {
    return []
  }

  open({ prefix = '' }: Route): void {
    if (prefix === this.prefix) return
    this.input.value = prefix
    // The clicked link disappears with the old list, so move the focus.
    this.input.focus()
    this.narrowTo(prefix)
  }

  draw(): void {
    const { reading, starts, follower } = this
    const { answer, failure, isForbidden } = reading
    const isOwn = hasOwnLaw(follower.priests)
    this.bar.hidden = isOwn
    if (isOwn) return patch(this.list, remark('This parliament has a law of its own, with neither keys nor locks.'))
    if (follower.priests.every(({ status }) => status === null)) return
    const folders = this.id === 'locks' && operates(follower.team) ? null : topFolders(follower.team, this.prefix)
    for (const tool of this.bar.querySelectorAll('button.reads')) tool.toggleAttribute('hidden', folders !== null)
    const isWritable = reachesInto(follower.team?.rights ?? { write: [''] }, this.prefix)
    this.bar.querySelector('button.writes')?.toggleAttribute('hidden', !isWritable)
    if (folders !== null) return this.showFolders(folders)
    const applied = follower.priests.map(({ status }) => status?.applied)
    const retry = failure === null ? '' : Math.floor(systemClock.now() / RETRY_MS)
    void reading.refresh(`${applied} ${pauseOf(follower.priests)} ${retry}`)
    // While a page loads, keep the previous contents and the focus.
    this.list.setAttribute('aria-busy', `${answer === null && failure === null}`)
    if (answer === null && failure === null) return
    const next = answer === null ? null : this.nextOf(answer)
    const goTo = (page: number) => this.goTo((next === null ? starts : [...starts, next]).slice(0, page))
    // Access was refused, and the team's rights are unknown, so the user must type one.
    if (isForbidden) return patch(this.list, remark(oneLine(`Type a prefix of your team, since ${failure}.`)))
    patch(
      this.list,
      failureNote(reading),
      ...(answer === null ? [] : this.contents(answer)),
      ...pageButtons(starts.length, next !== null, goTo),
    )
  }

  protected narrowTo(prefix: string): void {
    this.prefix = prefix
    this.goTo([])
  }

  private showFolders(folders: readonly string[]): void {
    const { team } = this.follower
    const rows = (folders.length > 0 ? folders : (topFolders(team, '') ?? [])).map((prefix) => ({
      id: prefix,
      cells: [
        link({ view: this.id, prefix }, oneLine(prefix), 'link folder'),
        mayWrite({ team }, prefix) ? 'read and write' : 'read',
      ],
    }))
    const said =
      rows.length === 0
        ? 'Your team may read nothing.'
        : folders.length === 0
          ? 'Your team may read nothing with this prefix, but only these folders.'
          : 'These are the folders of your team.'
    this.list.setAttribute('aria-busy', 'false')
    patch(this.list, ...(rows.length === 0 ? [] : [table(['folder', 'your team may'], rows)]), remark(said))
  }

  private goTo(starts: readonly P[]): void {
    this.starts = starts
    this.reading = this.readingOf()
    this.onChange()
  }

  private readingOf(): RefreshedAnswer<T> {
    const [prefix, start] = [this.prefix, this.starts.at(-1) ?? null]
    return new RefreshedAnswer((before) => this.read(prefix, start, before), this.onChange)
  }
}
