import { systemClock } from '@paxon/messenger'
import type { Follower } from '../../live/follower.js'
import { hasOwnLaw, pauseOf } from '../../live/live-scene.js'
import { RefreshedAnswer } from '../../live/refreshed-answer.js'
import { button, byId, type Child, html, patch, remark } from '../elements.js'
import { notePlace, type Place } from './place.js'

/** After a failure a list is read again so often. */
const RETRY_MS = 2_000

/** The buttons below a list with several pages, which are counted from 0. */
export function pageTurns(page: number, hasNext: boolean, turnTo: (page: number) => void): Child[] {
  if (page === 0 && !hasNext) return []
  const turn = (label: string, to: number, isThere: boolean) =>
    button(label, () => isThere && turnTo(to), { 'aria-disabled': `${!isThere}` })
  const turns = [turn('Previous', page - 1, page > 0), `Page ${page + 1}`, turn('Next', page + 1, hasNext)]
  return [html('p', { class: 'buttons', 'data-name': 'pages' }, ...turns)]
}

/** A view that lists what begins with a prefix, page by page. `P` says where a page begins. */
export abstract class ListView<T, P> {
  /** The field cannot hold every prefix, since it drops line ends. */
  prefix = ''
  protected readonly follower: Follower
  private readonly input: HTMLInputElement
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
    this.input.oninput = () => {
      this.narrowTo(this.input.value)
      notePlace({ view: id, prefix: this.prefix })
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

  protected tools(): Child[] {
    return []
  }

  open({ prefix = '' }: Place): void {
    if (prefix === this.prefix) return
    this.input.value = prefix
    // The link that has led here goes with its list.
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
    const applied = follower.priests.map(({ status }) => status?.applied)
    const retry = failure === null ? '' : Math.floor(systemClock.now() / RETRY_MS)
    void reading.refresh(`${applied} ${pauseOf(follower.priests)} ${retry}`)
    // What was shown stays for the moment until another page has come, and so does the focus.
    this.list.setAttribute('aria-busy', `${answer === null && failure === null}`)
    if (answer === null && failure === null) return
    const next = answer === null ? null : this.nextOf(answer)
    const turn = (page: number) => this.turnTo((next === null ? starts : [...starts, next]).slice(0, page))
    const advice = isForbidden ? '. Type a prefix that the rights of this secret allow.' : ''
    const stale = answer === null ? '' : ' This list may be out of date.'
    patch(
      this.list,
      html('p', { class: 'bad', 'data-name': 'failure' }, failure ? `Not read: ${failure}${advice}${stale}` : ''),
      ...(answer === null ? [] : this.contents(answer)),
      ...pageTurns(starts.length, next !== null, turn),
    )
  }

  protected narrowTo(prefix: string): void {
    this.prefix = prefix
    this.turnTo([])
  }

  private turnTo(starts: readonly P[]): void {
    this.starts = starts
    this.reading = this.readingOf()
    this.onChange()
  }

  private readingOf(): RefreshedAnswer<T> {
    const [prefix, start] = [this.prefix, this.starts.at(-1) ?? null]
    return new RefreshedAnswer((before) => this.read(prefix, start, before), this.onChange)
  }
}
