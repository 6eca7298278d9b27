import { asSentence } from '../../scene/explain.js'
import { breakable, type Child, html } from '../elements.js'

/** What a link within the console leads to. It stands after the `#`, which browsers send to no server. */
export interface Place {
  readonly view: string
  /** What the view's list is narrowed to. */
  readonly prefix?: string | undefined
  /** The account or entry that the tab of clients is narrowed to. */
  readonly team?: string | undefined
  /** The key that is open. */
  readonly key?: string | undefined
  /** The key whose history is open. */
  readonly history?: string | undefined
}

export const addressFields = (): URLSearchParams => new URLSearchParams(location.hash.slice(1))

export function placeNow(): Place {
  const fields = addressFields()
  const [view = '', prefix, team, key, history] = ['view', 'prefix', 'team', 'key', 'history'].map(
    (at) => fields.get(at) || undefined,
  )
  return { view, prefix, team, key, history }
}

/** It never has a token or a secret, so a copied link gives away only the name of a key. */
export function hrefOf(place: Place): string {
  const fields = new URLSearchParams(Object.entries(place).filter(([, text]) => text))
  return `#${fields.toString().replaceAll('%2F', '/')}`
}

/** Lets the address say what is shown already, without a further step for the browser's Back. */
export const notePlace = (place: Place): void => history.replaceState(history.state, '', hrefOf(place))

/** @param act what a plain click does instead of following the link. With Ctrl and the like, the browser decides. */
export function link(place: Place, label: string, style = 'link', act?: () => void): HTMLAnchorElement {
  const element = html('a', { href: hrefOf(place), class: style }, ...breakable(label))
  if (act !== undefined)
    element.onclick = (event) => {
      if (event.ctrlKey || event.metaKey || event.shiftKey || event.altKey) return
      event.preventDefault()
      act()
    }
  return element
}

/** The build puts the runbook beside the page. @param runbook as a verdict names a section */
export function runbookLink(runbook: string | null | undefined): Child {
  const section = runbook?.split('#')[1]
  if (section === undefined) return ''
  const title = `Runbook: ${asSentence(section.replaceAll('-', ' '))}`
  return html('a', { class: 'runbook', href: `runbook.html#${section}`, target: '_blank' }, title)
}
