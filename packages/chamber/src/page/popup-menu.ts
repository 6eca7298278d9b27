import { byId, html } from './elements.js'

export interface MenuItem {
  readonly label: string
  /** If given, the user may change this text before it is passed on. */
  readonly value?: string
  readonly act: (text: string) => void
}

/** Shows what can be done with a letter or a priest, beside it. */
export function showMenu(at: Element, lines: readonly string[], items: readonly MenuItem[]): void {
  const menu = byId('menu')
  const close = (act = () => {}) => {
    menu.hidePopover()
    act()
    // A priest is drawn anew in each step. Who works by keyboard goes on where the menu was opened.
    const { priest } = (at as SVGElement).dataset
    const again = priest === undefined ? at : document.querySelector(`[data-priest="${CSS.escape(priest)}"]`)
    if (again instanceof SVGElement) again.focus()
  }
  menu.onkeydown = ({ key }) => {
    if (key === 'Escape') close()
  }
  menu.replaceChildren(
    ...lines.map((line) => html('p', {}, line)),
    ...items.map((item) => {
      const button = html('button', { type: 'submit' }, item.label)
      const input =
        item.value === undefined ? null : html('input', { value: item.value, maxlength: 200, 'aria-label': 'Decree' })
      const form = html('form', {}, ...(input === null ? [] : [input]), button)
      form.addEventListener('submit', (event) => {
        event.preventDefault()
        close(() => item.act(input?.value.trim() || (item.value ?? '')))
      })
      return form
    }),
  )
  menu.showPopover()
  const { left, bottom, top, width } = at.getBoundingClientRect()
  const { offsetWidth, offsetHeight } = menu
  const below = bottom + 6 + offsetHeight < innerHeight ? bottom + 6 : Math.max(6, top - offsetHeight - 6)
  menu.style.left = `${Math.min(Math.max(6, left + width / 2 - offsetWidth / 2), innerWidth - offsetWidth - 6)}px`
  menu.style.top = `${below}px`
  menu.querySelector<HTMLElement>('input, button')?.focus()
}
