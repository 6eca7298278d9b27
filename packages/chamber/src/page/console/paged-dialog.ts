import { messageOf } from '@paxon/wire'
import { oneLine } from '../../live/value-texts.ts'
import { button, type Child, html, patch, remark } from '../elements.ts'
import { openDialog } from './dialog.ts'

const ITEMS_SHOWN = 20

export interface PagedOptions {
  readonly title: string
  /** The list's label for screen readers. */
  readonly label: string
  /** The labels of the previous, next and last page buttons. */
  readonly pageLabels: readonly [string, string, string]
  /** Content above the list. */
  readonly head?: readonly Child[]
  /** Extra buttons beside Close. */
  readonly buttons?: readonly Child[]
}

/** A dialog that reads from the history, and shows a list page by page. */
export class PagedDialog {
  readonly element: HTMLDialogElement
  readonly list: HTMLElement
  private readonly pageLabels: PagedOptions['pageLabels']
  private readonly summary = remark()
  private readonly answer = html('p', { role: 'status' })
  private readonly pages = html('span', { class: 'pages' })
  private reading = new AbortController()

  constructor({ title, label, pageLabels, head = [], buttons = [] }: PagedOptions) {
    this.pageLabels = pageLabels
    this.list = html('ol', { class: 'changes', tabindex: 0, 'aria-label': label })
    const close = button('Close', () => this.element.close())
    const foot = html('p', { class: 'buttons' }, this.pages, close, ...buttons)
    this.element = openDialog(title, ...head, this.summary, this.answer, this.list, foot)
    this.element.className = 'past list'
    this.element.addEventListener('close', () => this.reading.abort())
  }

  /**
   * Runs `read`, aborting any earlier read, and shows its error or the message that it returns. Closing the dialog
   * aborts it.
   * @param news text to show before that message
   */
  async attempt(read: (signal: AbortSignal) => Promise<string>, news = ''): Promise<void> {
    this.reading.abort()
    this.reading = new AbortController()
    const { signal } = this.reading
    Object.assign(this.answer, { className: '', textContent: `${news} The history is being read…` })
    const text = await read(signal).catch((error) => `The history was not read: ${messageOf(error)}`)
    if (!signal.aborted)
      Object.assign(this.answer, { className: text && 'bad', textContent: oneLine(`${news} ${text}`.trim()) })
  }

  /** @param summaryOf receives the 1-based positions of the page's first and last item */
  show<Item>(
    all: readonly Item[],
    itemOf: (item: Item, place: number) => Child[],
    summaryOf: (first: number, last: number) => string,
    first = 0,
  ): void {
    const items = all.slice(first, first + ITEMS_SHOWN).map((item, at) => html('li', {}, ...itemOf(item, first + at)))
    this.summary.textContent = summaryOf(first + 1, first + items.length)
    this.list.replaceChildren(...items)
    // Focus the list only if the focused button was just removed. Otherwise leave the focus, since the user may be
    // about to press a key.
    if (document.activeElement === document.body) this.list.focus()
    this.list.scrollTop = 0
    const starts = [first - ITEMS_SHOWN, first + ITEMS_SHOWN, all.length - 1 - ((all.length - 1) % ITEMS_SHOWN)]
    const pageButtons = starts.map((to, at) => {
      const isThere = to !== first && to >= 0 && to < all.length
      const go = () => isThere && this.show(all, itemOf, summaryOf, to)
      return button(this.pageLabels[at] ?? '', go, { 'aria-disabled': `${!isThere}` })
    })
    patch(this.pages, ...(all.length > ITEMS_SHOWN ? pageButtons : []))
  }
}
