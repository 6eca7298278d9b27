import { byId, html } from './elements.ts'

export interface MenuItem {
  readonly label: string
  /** If set, the item has an input with this initial text, which is passed to `act`. */
  readonly value?: string
  readonly act: (text: string) => void
}

/** Shows a popup menu next to `at`. */
export function showMenu(at: Element, lines: readonly string[], items: readonly MenuItem[]): void {
  const menu = byId('menu')
  const close = (act = () => {}) => {
    menu.hidePopover()
    act()
    // Return the keyboard focus to where the menu was opened. Look the priest up again, since each step redraws it.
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
  menu.querySelector('input')?.select()
}
