const SVG = 'http://www.w3.org/2000/svg'

type Attributes = Readonly<Record<string, string | number | boolean | null>>
export type Child = Element | string

/** Creates an HTML element. Strings become text, never markup, so untrusted input is safe. */
export function html<K extends keyof HTMLElementTagNameMap>(
  tag: K,
  attributes: Attributes = {},
  ...children: readonly Child[]
): HTMLElementTagNameMap[K] {
  return filled(document.createElement(tag), attributes, children)
}

/** Like {@link html}, for SVG. */
export function svg<K extends keyof SVGElementTagNameMap>(
  tag: K,
  attributes: Attributes = {},
  ...children: readonly Child[]
): SVGElementTagNameMap[K] {
  return filled(document.createElementNS(SVG, tag), attributes, children)
}

function filled<E extends Element>(element: E, attributes: Attributes, children: readonly Child[]): E {
  for (const [name, value] of Object.entries(attributes))
    if (value !== null && value !== false) element.setAttribute(name, value === true ? '' : `${value}`)
  element.append(...children)
  return element
}

export function button(label: string, act: () => void, attributes: Attributes = {}): HTMLButtonElement {
  const element = html('button', { type: 'button', ...attributes }, label)
  element.onclick = act
  return element
}

/** Creates a table. {@link patch} matches rows by `id`, and each row's first cell is its header. */
export function table(
  head: readonly string[],
  rows: readonly { readonly id: string; readonly cells: readonly Child[]; readonly attributes?: Attributes }[],
): HTMLTableElement {
  const body = rows.map(({ id, cells: [first = '', ...others], attributes }) =>
    html(
      'tr',
      { 'data-name': id, ...attributes },
      html('th', { scope: 'row' }, first),
      ...others.map((cell, index) => html('td', { 'data-head': head[index + 1] ?? null }, cell)),
    ),
  )
  const titles = head.map((title) => html('th', { scope: 'col' }, title))
  return html('table', {}, html('thead', {}, html('tr', {}, ...titles)), html('tbody', {}, ...body))
}

/**
 * Like `replaceChildren`, but reuses existing elements, so that focus, selection and button presses survive a redraw.
 * `onclick` is the only listener copied.
 */
export function patch(parent: Element, ...children: readonly (Node | string)[]): void {
  const spare = [...parent.childNodes]
  const nodes = children.map((child) => {
    const wanted = typeof child === 'string' ? document.createTextNode(child) : child
    const index = spare.findIndex((node) => node.nodeName === wanted.nodeName && nameOf(node) === nameOf(wanted))
    const [old] = index < 0 ? [] : spare.splice(index, 1)
    if (old === undefined) return wanted
    if (old instanceof Element && wanted instanceof Element) assimilate(old, wanted)
    else if (old.nodeValue !== wanted.nodeValue) old.nodeValue = wanted.nodeValue
    return old
  })
  for (const node of spare) node.remove()
  for (const [index, node] of nodes.entries())
    if (parent.childNodes[index] !== node) parent.insertBefore(node, parent.childNodes[index] ?? null)
}

const nameOf = (node: Node): string | null => (node instanceof Element ? node.getAttribute('data-name') : null)

function assimilate(old: Element, wanted: Element): void {
  for (const name of old.getAttributeNames()) if (!wanted.hasAttribute(name)) old.removeAttribute(name)
  for (const { name, value } of wanted.attributes) if (old.getAttribute(name) !== value) old.setAttribute(name, value)
  if (old instanceof HTMLElement && wanted instanceof HTMLElement) old.onclick = wanted.onclick
  patch(old, ...wanted.childNodes)
}

/** Allows line breaks after the slashes in a key. */
export const breakable = (text: string): Child[] =>
  text.split(/(?<=\/)/).flatMap((part, at) => (at === 0 ? [part] : [html('wbr'), part]))

export const remark = (...children: readonly Child[]): HTMLElement => html('p', { class: 'why' }, ...children)

export function byId(id: string): HTMLElement {
  const element = document.getElementById(id)
  if (element === null) throw new Error(`the page has no element ${id}`)
  return element
}
